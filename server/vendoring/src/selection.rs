//! Chooses the files of Marchland that a game gets.
//!
//! The copy must build with every feature, because a game may turn on `simulation`, the first template uses the demo,
//! and `cargo install --path marchland/server` builds a `marchland` that creates games in turn. Selecting from a copy
//! therefore gives the same copy.

use std::collections::{BTreeMap, BTreeSet};

use toml::{Table, Value};

use crate::{Files, below};

const MANIFEST: &str = "Cargo.toml";
/// A game can use this package, and every package that it depends on under any feature.
const SDK: &str = "sdk";
/// Folders of a package that its library and binaries do not read. Unit tests in `src` stay, because
/// `cargo fmt --all` in a game follows every module of its path dependencies.
const DEVELOPMENT_FOLDERS: [&str; 4] = ["benches", "examples", "proptest-regressions", "tests"];
/// The keys of a manifest that belong to those folders.
const DEVELOPMENT_KEYS: [&str; 4] = ["bench", "dev-dependencies", "example", "test"];

/// Files and folders that are needed besides the packages.
const ALSO: &[&str] = &[
    // The workspace's settings.
    ".cargo",
    ".gitattributes",
    ".gitignore",
    "Cargo.lock",
    "LICENSE",
    "clippy.toml",
    "rustfmt.toml",
    // A node serves the web client, and a game's own clients are built on these two.
    "clients/godot/addons",
    "clients/web",
    // The templates are compiled into the server.
    "games/hills",
    "games/meadow",
    // A game's README links to the manual, which uses the examples and the deployment files.
    "README.md",
    "deploy",
    "docs",
    "sdk/examples",
];
/// Parts of [`ALSO`] that only Marchland's own developers use.
const EXCEPT: &[&str] = &[
    "clients/web/test",
    "deploy/packaging",
    "deploy/test",
    "docs/design",
    "docs/jepsen-report.html",
    "docs/site",
    "games/hills/Cargo.toml",
    "games/meadow/Cargo.toml",
    "games/meadow/page",
];

/// The sources are not a complete Marchland workspace.
#[derive(Debug, thiserror::Error)]
pub enum SelectError {
    /// There is no manifest at this path.
    #[error("the Marchland sources lack {0}")]
    Missing(String),
    /// The manifest at this path is not TOML.
    #[error("cannot parse {0} of the Marchland sources")]
    Malformed(String, #[source] toml::de::Error),
}

type Sources<'a> = BTreeMap<&'a str, &'a [u8]>;

/// Takes the path and content of every file of the workspace. Manifests are rewritten, so that they name nothing that
/// is left out.
///
/// # Errors
/// See [`SelectError`].
pub fn select(sources: &[(&str, &[u8])]) -> Result<Files, SelectError> {
    let sources = Sources::from_iter(sources.iter().copied());
    let mut root = parse(&sources, MANIFEST)?;
    let packages = needed_packages(&sources, &root)?;
    let all_packages = BTreeSet::from_iter(sources.keys().filter_map(|path| path.strip_suffix("/Cargo.toml")));
    let is_compiled = |path: &str| {
        // Packages are nested, and the innermost one sorts last.
        let owner = all_packages.iter().rev().find_map(|package| Some((*package, below(path, package)?)));
        owner.is_some_and(|(package, rest)| packages.contains_key(package) && !is_in(rest, &DEVELOPMENT_FOLDERS))
    };
    let needed = sources.iter().filter(|(path, _)| is_compiled(path) || is_in(path, ALSO) && !is_in(path, EXCEPT));
    let mut files: Files = needed.map(|(path, content)| ((*path).to_owned(), content.to_vec())).collect();

    if let Some(workspace) = root.get_mut("workspace").and_then(Value::as_table_mut) {
        workspace.insert("members".into(), Vec::from_iter(packages.keys().cloned()).into());
    }
    files.insert(MANIFEST.into(), root.to_string().into());
    for (package, manifest) in packages {
        files.insert(format!("{package}/{MANIFEST}"), manifest.to_string().into());
    }
    Ok(files)
}

fn is_in(path: &str, places: &[&str]) -> bool {
    places.iter().any(|place| path == *place || below(path, place).is_some())
}

fn parse(sources: &Sources<'_>, path: &str) -> Result<Table, SelectError> {
    let content = sources.get(path).ok_or_else(|| SelectError::Missing(path.to_owned()))?;
    String::from_utf8_lossy(content).parse().map_err(|error| SelectError::Malformed(path.to_owned(), error))
}

/// Manifests without their [`DEVELOPMENT_KEYS`], by the package's folder.
fn needed_packages(sources: &Sources<'_>, root: &Table) -> Result<BTreeMap<String, Table>, SelectError> {
    let mut packages = BTreeMap::new();
    let mut pending = vec![SDK.to_owned()];
    while let Some(folder) = pending.pop() {
        if packages.contains_key(&folder) {
            continue;
        }
        let mut manifest = parse(sources, &format!("{folder}/{MANIFEST}"))?;
        manifest.retain(|key, _| !DEVELOPMENT_KEYS.contains(&key));
        for (name, dependency) in dependencies(&manifest) {
            let path = if dependency.get("workspace").is_some() {
                let inherited = root.get("workspace").and_then(|it| it.get("dependencies")?.get(name)?.get("path"));
                inherited.and_then(Value::as_str).map(str::to_owned)
            } else {
                dependency.get("path").and_then(Value::as_str).map(|path| join(&folder, path))
            };
            pending.extend(path);
        }
        packages.insert(folder, manifest);
    }
    Ok(packages)
}

/// For all platforms, including optional ones.
fn dependencies(manifest: &Table) -> impl Iterator<Item = (&String, &Value)> {
    let platforms = manifest.get("target").and_then(Value::as_table).into_iter().flat_map(Table::values);
    let sections = platforms.filter_map(Value::as_table).chain([manifest]);
    let lists = sections.flat_map(|section| [section.get("dependencies"), section.get("build-dependencies")]);
    lists.flatten().filter_map(Value::as_table).flatten()
}

/// Resolves `..` and `.` in `relative`.
fn join(folder: &str, relative: &str) -> String {
    let mut parts = Vec::from_iter(folder.split('/'));
    for part in relative.split('/') {
        match part {
            ".." => _ = parts.pop(),
            "." | "" => {}
            name => parts.push(name),
        }
    }
    parts.join("/")
}

#[cfg(test)]
mod tests;
