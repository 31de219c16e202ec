//! `marchland new`: creates a game outside this repository, which builds, runs and passes its tests as it is.

mod embedded;
mod templates;

use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Args;
use marchland_types::output::println;

pub use self::embedded::Embedded;
use self::templates::{HILLS, MEADOW};
use crate::schema::{class_name, file_stem};

/// Stands in the template for the folder with Marchland's sources.
const SOURCES: &str = "MARCHLAND";
/// The Godot addon: in a game's folder, and in `clients` of the sources.
const ADDON: &str = "godot/addons/marchland";

/// Options of `marchland new`.
#[derive(Args, Debug)]
pub struct NewArgs {
    /// Folder to create. The last path component is the game's name, which may contain lower-case letters, digits, -
    /// and _.
    folder: PathBuf,
    /// Path to the Marchland sources. [default: the checkout or package that this binary is in, or else its built-in
    /// copy, which is unpacked to ~/.local/share/marchland]
    #[arg(long, value_name = "FOLDER")]
    sources: Option<PathBuf>,
    /// Start from a 3D game with gravity, instead of a top-down one.
    #[arg(long = "3d")]
    is_3d: bool,
}

/// Writes the project.
///
/// # Errors
/// Why there is none, for a person to read. Nothing that exists is touched.
pub fn run(args: &NewArgs) -> anyhow::Result<()> {
    run_with(args, &[])
}

/// [`run`], with sources to unpack if there are none near the binary.
///
/// # Errors
/// As for [`run`].
pub fn run_with(args: &NewArgs, embedded: Embedded<'_>) -> anyhow::Result<()> {
    let name = args.folder.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    check_name(name)?;
    let sources = match &args.sources {
        Some(folder) => folder.canonicalize().with_context(|| format!("cannot find folder {}", folder.display()))?,
        None => sources_beside(&std::env::current_exe()?).map_or_else(|| embedded::unpack(embedded), Ok)?,
    };
    ensure!(are_sources(&sources), "{} does not contain the Marchland sources", sources.display());
    let written = sources.to_str().context("the path to the Marchland sources is not valid UTF-8")?;
    ensure!(
        !written.contains(['"', '\\']),
        "cannot use {written} in Cargo.toml: the path to the Marchland sources contains a quote or backslash"
    );
    std::fs::create_dir(&args.folder).with_context(|| format!("cannot create folder {}", args.folder.display()))?;
    for ((path, bytes), template) in if args.is_3d { HILLS } else { MEADOW }.files() {
        let content =
            str::from_utf8(bytes).map_or(bytes.to_vec(), |text| text_for(text, template, name, written).into());
        let path = args.folder.join(path_for(path, template, name));
        std::fs::create_dir_all(path.parent().unwrap_or(&args.folder))
            .and_then(|()| std::fs::write(&path, content))
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    let addon = sources.join("clients").join(ADDON);
    copy_folder(&addon, &args.folder.join(ADDON))
        .with_context(|| format!("cannot copy {} to {}", addon.display(), args.folder.display()))?;
    // The versions that Marchland is tested with.
    if let Ok(lock) = std::fs::read(sources.join("Cargo.lock")) {
        let path = args.folder.join("Cargo.lock");
        std::fs::write(&path, lock).with_context(|| format!("cannot write {}", path.display()))?;
    }
    let folder = args.folder.display();
    println!(
        "Created a new game in {folder}. To start a world:\n\n  cd {folder}\n  cargo run\n\n\
         See README.md for the project layout."
    );
    Ok(())
}

fn copy_folder(from: &Path, to: &Path) -> std::io::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in from.read_dir()? {
        let name = entry?.file_name();
        let (from, to) = (from.join(&name), to.join(&name));
        if from.is_dir() { copy_folder(&from, &to)? } else { std::fs::write(to, std::fs::read(from)?)? }
    }
    Ok(())
}

/// The output of `marchland generate` is named after the game.
fn path_for(path: &str, template: &str, name: &str) -> String {
    if path == format!("godot/{template}.gd") { format!("godot/{}.gd", file_stem(name)) } else { path.to_owned() }
}

fn text_for(text: &str, template: &str, name: &str, sources: &str) -> String {
    let package = format!("name = \"{template}\"");
    let rename = |text: String, before| text.replace(&format!("{before}{template}"), &format!("{before}{name}"));
    let text = ["--bin ", "--tag ", "release/"].into_iter().fold(text.to_owned(), rename);
    text.replace(&class_name(template), &class_name(name))
        .replace(SOURCES, sources)
        .replace(&package, &format!("name = \"{name}\""))
        .replace(&format!("App::new(\"{template}\")"), &format!("App::new(\"{name}\")"))
        .replace(&format!("{template}::"), &format!("{}::", name.replace('-', "_")))
        .replace(&format!("# {template}\n"), &format!("# {name}\n"))
}

/// Names that cargo takes for a package, and Rust for a crate.
fn check_name(name: &str) -> anyhow::Result<()> {
    const TAKEN: [&str; 12] = [
        "test",
        "core",
        "std",
        "alloc",
        "proc-macro",
        "bytes",
        "anyhow",
        "proptest",
        "rand",
        "simulation",
        "crate",
        "self",
    ];
    let first = name.starts_with(|c: char| c.is_ascii_lowercase());
    let others = name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-' || c == '_');
    if !first || !others || name.len() > 64 {
        bail!(
            "invalid game name {name:?}: it must start with a lower-case letter, contain only lower-case letters, \
             digits, - and _, and be at most 64 characters long"
        );
    }
    ensure!(!TAKEN.contains(&name) && !name.starts_with("marchland"), "the name {name:?} is reserved; choose another");
    Ok(())
}

fn are_sources(folder: &Path) -> bool {
    ["server/Cargo.toml", "region-node/core/Cargo.toml", "maps/Cargo.toml"]
        .iter()
        .all(|file| folder.join(file).is_file())
}

/// A package has them in `share/marchland` beside `bin`, a checkout above `target`.
fn sources_beside(program: &Path) -> Option<PathBuf> {
    let program = program.canonicalize().ok()?;
    program
        .ancestors()
        .skip(1)
        .flat_map(|folder| [folder.join("share/marchland"), folder.to_owned()])
        .find(|f| are_sources(f))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_of_the_template_is_written_under_the_games_name() {
        check_template(false, &MEADOW);
        check_template(true, &HILLS);
    }

    fn check_template(is_3d: bool, template: &templates::Template) {
        let folder = tempfile::tempdir().unwrap();
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let args = NewArgs { folder: folder.path().join("my-game"), sources: Some(sources.clone()), is_3d };
        run(&args).unwrap();
        let read = |path: &str| {
            String::from_utf8_lossy(&std::fs::read(args.folder.join(path_for(path, template.name, "my-game"))).unwrap())
                .into_owned()
        };
        assert!(
            read("Cargo.toml").contains("name = \"my-game\"")
                && read("src/main.rs").contains("App::new(\"my-game\").plugin(my_game::game)")
        );
        for ((path, _), name) in template.files() {
            assert!(!read(path).contains(SOURCES) && !read(path).contains(&format!("{name}::")), "{path}");
        }
        assert!(read("godot/my-game.gd").contains("class_name MyGame\n") && read("godot/main.gd").contains("MyGame."));
        assert!(read("godot/addons/marchland/session/world.gd").contains("entities"));
        assert!(["Containerfile", ".dockerignore"].map(read).iter().all(|text| !text.contains(MEADOW.name)));
        // Whatever the template has.
        let original = sources.join("games").join(template.name);
        for part in ["src", "tests", "content", "godot"] {
            for file in std::fs::read_dir(original.join(part)).unwrap() {
                let path = format!("{part}/{}", file.unwrap().file_name().display());
                assert!(args.folder.join(path_for(&path, template.name, "my-game")).is_file(), "{path} is not listed");
            }
        }
        let again = run(&args).unwrap_err().to_string();
        assert!(again.contains("cannot create folder"), "{again}");
    }

    #[test]
    fn names_that_cargo_or_rust_refuse_are_refused_at_once() {
        for name in ["", "My-Game", "9lives", "a b", "é", "marchland-maps", "test", "a/b/../.."] {
            assert!(check_name(name).is_err(), "{name}");
        }
        for name in ["my-game", "wolves_2", "a"] {
            check_name(name).unwrap();
        }
    }

    #[test]
    fn sources_are_found_beside_a_package_and_above_a_checkouts_target() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path().canonicalize().unwrap();
        let sources = |folder: &Path| {
            for file in ["server/Cargo.toml", "region-node/core/Cargo.toml", "maps/Cargo.toml"] {
                std::fs::create_dir_all(folder.join(file).parent().unwrap()).unwrap();
                std::fs::write(folder.join(file), "").unwrap();
            }
        };
        let program = |path: &str| {
            let path = root.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(&path, "").unwrap();
            path
        };
        assert_eq!(sources_beside(&program("alone/marchland")), None);
        sources(&root.join("usr/share/marchland"));
        assert_eq!(sources_beside(&program("usr/bin/marchland")), Some(root.join("usr/share/marchland")));
        sources(&root.join("checkout"));
        assert_eq!(sources_beside(&program("checkout/target/release/marchland")), Some(root.join("checkout")));
    }
}
