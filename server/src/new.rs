//! `marchland new`: a game of one's own, as a project outside of this repository that builds, runs and is tested as it
//! stands.
//!
//! What is written is the game in `games/meadow`, which is built and tested with everything else.

mod embedded;

use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Args;
use marchland_types::output::println;

pub use self::embedded::Embedded;
use crate::schema::{class_name, file_stem};

/// Stands in the template for the folder with Marchland's sources.
const SOURCES: &str = "MARCHLAND";
/// The template's own name.
const TEMPLATE: &str = "meadow";
/// The Godot addon: in a game's folder, and in `clients` of the sources.
const ADDON: &str = "godot/addons/marchland";
/// The template's output of `marchland generate`. The file and its class are named after the game.
const GENERATED: &str = "godot/meadow.gd";

/// Where each file goes, and what is in it.
const FILES: &[(&str, &str)] = &[
    ("Cargo.toml", include_str!("../../games/meadow/project.toml")),
    ("README.md", include_str!("../../games/meadow/project-readme.txt")),
    ("build.rs", include_str!("../../games/meadow/build.rs")),
    ("content/assets.csv", include_str!("../../games/meadow/content/assets.csv")),
    ("content/map.tmx", include_str!("../../games/meadow/content/map.tmx")),
    ("godot/project.godot", include_str!("../../games/meadow/godot/project.godot")),
    ("godot/main.gd", include_str!("../../games/meadow/godot/main.gd")),
    (GENERATED, include_str!("../../games/meadow/godot/meadow.gd")),
    ("godot/main.tscn", include_str!("../../games/meadow/godot/main.tscn")),
    ("src/lib.rs", include_str!("../../games/meadow/src/lib.rs")),
    ("src/main.rs", include_str!("../../games/meadow/src/main.rs")),
    ("src/purse.rs", include_str!("../../games/meadow/src/purse.rs")),
    ("src/chat.rs", include_str!("../../games/meadow/src/chat.rs")),
    ("src/drill.rs", include_str!("../../games/meadow/src/drill.rs")),
    ("src/well.rs", include_str!("../../games/meadow/src/well.rs")),
    ("tests/rules.rs", include_str!("../../games/meadow/tests/rules.rs")),
    ("tests/simulated.rs", include_str!("../../games/meadow/tests/simulated.rs")),
    ("clippy.toml", include_str!("../../games/meadow/clippy.toml")),
    ("rustfmt.toml", include_str!("../../rustfmt.toml")),
    (".cargo/config.toml", include_str!("../../.cargo/config.toml")),
    ("Containerfile", include_str!("../../games/meadow/Containerfile")),
    (".dockerignore", "*\n!target/release/meadow\n"),
    (".gitignore", "/target\n/marchland-data\n/godot/.godot\n/web/node_modules\n"),
];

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
    for (path, text) in FILES {
        let path = args.folder.join(path_for(path, name));
        std::fs::create_dir_all(path.parent().unwrap_or(&args.folder))
            .and_then(|()| std::fs::write(&path, text_for(text, name, written)))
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

fn path_for(path: &str, name: &str) -> String {
    if path == GENERATED { format!("godot/{}.gd", file_stem(name)) } else { path.to_owned() }
}

fn text_for(text: &str, name: &str, sources: &str) -> String {
    let package = format!("name = \"{TEMPLATE}\"");
    let rename = |text: String, before| text.replace(&format!("{before}{TEMPLATE}"), &format!("{before}{name}"));
    let text = ["--bin ", "--tag ", "release/"].into_iter().fold(text.to_owned(), rename);
    text.replace(&class_name(TEMPLATE), &class_name(name))
        .replace(SOURCES, sources)
        .replace(&package, &format!("name = \"{name}\""))
        .replace(&format!("App::new(\"{TEMPLATE}\")"), &format!("App::new(\"{name}\")"))
        .replace(&format!("{TEMPLATE}::"), &format!("{}::", name.replace('-', "_")))
        .replace(&format!("# {TEMPLATE}\n"), &format!("# {name}\n"))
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
        let folder = tempfile::tempdir().unwrap();
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let args = NewArgs { folder: folder.path().join("my-game"), sources: Some(sources.clone()) };
        run(&args).unwrap();
        let read = |path: &str| std::fs::read_to_string(args.folder.join(path_for(path, "my-game"))).unwrap();
        assert!(
            read("Cargo.toml").contains("name = \"my-game\"")
                && read("src/main.rs").contains("App::new(\"my-game\").plugin(my_game::game)")
        );
        for (path, _) in FILES {
            assert!(!read(path).contains(SOURCES) && !read(path).contains("meadow::"), "{path}");
        }
        assert!(read("godot/my-game.gd").contains("class_name MyGame\n") && read("godot/main.gd").contains("MyGame."));
        assert!(read("godot/addons/marchland/session/world.gd").contains("entities"));
        assert!(["Containerfile", ".dockerignore"].map(read).iter().all(|text| !text.contains(TEMPLATE)));
        // Whatever the template has.
        let template = sources.join("games/meadow");
        for part in ["src", "tests", "content", "godot"] {
            for file in std::fs::read_dir(template.join(part)).unwrap() {
                let path = format!("{part}/{}", file.unwrap().file_name().display());
                assert!(args.folder.join(path_for(&path, "my-game")).is_file(), "{path} is missing in FILES");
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
