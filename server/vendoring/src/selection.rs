//! Chooses the files of Marchland that a game gets.
//!
//! The copy has the code that the crate `marchland` can compile under any of its features. It lacks tests, and all
//! that only the `marchland` binary needs: the demo, the benchmarks, the templates and the simulator's scenarios.

mod modules;
mod packages;

use std::collections::{BTreeMap, BTreeSet};

use toml::{Table, Value};

use crate::{Files, below};

const MANIFEST: &str = "Cargo.toml";
/// Parts of a package that its library does not read.
const OTHER_TARGETS: [&str; 6] = ["benches", "examples", "proptest-regressions", "src/bin", "src/main.rs", "tests"];
/// `cargo fmt --all` in a game also visits its path dependencies, and would miss the modules that are left out.
const RUSTFMT_SETTINGS: &str = "disable_all_formatting = true\n";

/// Files and folders that are needed besides the packages.
const ALSO: &[&str] = &[
    ".gitattributes",
    ".gitignore",
    "Cargo.lock",
    "LICENSE",
    // The server's build script includes it.
    "server/vendoring/src/commit.rs",
    // A node serves the web client, and a game's own clients are built on these two.
    "clients/godot/addons",
    "clients/web",
    // A game's README links to the manual, which uses the examples and the deployment files.
    "README.md",
    "deploy",
    "docs",
    "sdk/examples",
];
/// Parts of [`ALSO`] that only Marchland's own developers use.
const EXCEPT: &[&str] =
    &["clients/web/test", "deploy/packaging", "deploy/test", "docs/design", "docs/jepsen-report.html", "docs/site"];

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
    let packages = packages::needed(&sources, &root)?;
    let all_packages = BTreeSet::from_iter(sources.keys().filter_map(|path| path.strip_suffix("/Cargo.toml")));

    let mut files = Files::new();
    let mut unused_modules = Vec::new();
    for (path, content) in &sources {
        // Packages are nested, and the innermost one sorts last.
        let owner = all_packages.iter().rev().find_map(|folder| Some((*folder, below(path, folder)?)));
        if let Some((folder, rest)) = owner
            && let Some(package) = packages.get(folder)
            && !is_in(rest, &OTHER_TARGETS)
        {
            unused_modules.extend(modules::unused(path, content, &package.features));
            files.insert((*path).to_owned(), content.to_vec());
        } else if is_in(path, ALSO) && !is_in(path, EXCEPT) {
            files.insert((*path).to_owned(), content.to_vec());
        }
    }
    let unused_modules = Vec::from_iter(unused_modules.iter().map(String::as_str));
    files.retain(|path, _| !is_in(path, &unused_modules));

    if let Some(workspace) = root.get_mut("workspace").and_then(Value::as_table_mut) {
        workspace.insert("members".into(), Vec::from_iter(packages.keys().cloned()).into());
    }
    files.insert(MANIFEST.into(), root.to_string().into());
    files.insert("rustfmt.toml".into(), RUSTFMT_SETTINGS.into());
    for (folder, package) in packages {
        files.insert(format!("{folder}/{MANIFEST}"), package.into_pruned_manifest().to_string().into());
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

/// Resolves `..` and `.` in `relative`.
fn join(folder: &str, relative: &str) -> String {
    let mut parts = Vec::from_iter(folder.split_terminator('/'));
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
