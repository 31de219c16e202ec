//! `marchland new`: creates a game outside this repository, which builds, runs and passes its tests as it is.

mod templates;
mod vendor;

use std::path::{MAIN_SEPARATOR, Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Args;
use marchland_os::{canonicalize, is_valid_on_windows};
use marchland_types::output::{eprintln, println};
use marchland_vendor::{ADDON, Addon, FOLDER};

use self::templates::{HILLS, Language, MEADOW, SANDBOX, Template};
pub use self::vendor::{Embedded, VendorArgs, vendor_with};
use crate::names::{class_name, file_stem};

/// Stands in the template for the folder with Marchland's sources.
const SOURCES: &str = "MARCHLAND";

/// Options of `marchland new`.
#[derive(Args, Debug)]
pub struct NewArgs {
    /// Folder to create. The last path component is the game's name, which may contain lower-case letters, digits, -
    /// and _.
    folder: PathBuf,
    /// Depend on the Marchland sources in this folder, instead of copying them into the game. Such a game builds only
    /// where that path exists.
    #[arg(long, value_name = "FOLDER")]
    sources: Option<PathBuf>,
    /// Start from a 3D game with gravity, instead of a top-down one.
    #[arg(long = "3d")]
    is_3d: bool,
    /// Write the rules in GDScript. Such a game needs no Rust.
    #[arg(long)]
    gdscript: bool,
    /// Start from a game in which players dig, build and farm on generated land. It needs --gdscript.
    #[arg(long, requires = "gdscript", conflicts_with = "is_3d")]
    sandbox: bool,
}

impl NewArgs {
    fn template(&self) -> Template {
        if self.sandbox {
            SANDBOX
        } else if self.is_3d {
            HILLS
        } else {
            MEADOW
        }
    }
}

/// Runs `marchland new`. Without `embedded` sources to copy, the game depends on those near this binary.
///
/// # Errors
/// The name is invalid, the folder exists, or a file cannot be written.
pub fn run_with(args: &NewArgs, embedded: Embedded<'_>) -> anyhow::Result<()> {
    let name = args.folder.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    check_name(name)?;
    let language = if args.gdscript { Language::GdScript } else { Language::Rust };
    let linked = match &args.sources {
        Some(folder) => Some(canonicalize(folder).with_context(|| format!("cannot find folder {}", folder.display()))?),
        None if embedded.is_empty() => {
            let found = sources_beside(&std::env::current_exe()?);
            Some(found.context("cannot find the Marchland sources; specify their folder with --sources")?)
        }
        None => None,
    };
    let written = linked.as_deref().map_or(Ok(FOLDER.into()), in_manifest)?;
    std::fs::create_dir(&args.folder).with_context(|| format!("cannot create folder {}", args.folder.display()))?;
    match &linked {
        Some(sources) => copy_addon(sources, &args.folder)?,
        None => vendor::plan(embedded, &args.folder, Addon::Install, language)?.apply()?,
    }
    for ((path, bytes), template) in args.template().files(language) {
        let content = match str::from_utf8(bytes) {
            Ok(text) if !path.ends_with(".level") => {
                let text = text_for(text, template, name, &written);
                if args.gdscript { text.replace("cargo run", "marchland dev") } else { text }.into()
            }
            Ok(_) | Err(_) => bytes.to_vec(),
        };
        write(&args.folder.join(path_for(path, template, name)), &content)?;
    }
    let start = match language {
        Language::Rust => {
            update_lock_file(&args.folder, &linked.unwrap_or_else(|| args.folder.join(FOLDER)));
            "cargo run"
        }
        Language::GdScript => {
            crate::generate::for_new_game(&args.folder)?;
            "marchland dev"
        }
    };
    let folder = args.folder.display();
    let quote = if folder.to_string().contains(' ') { "\"" } else { "" };
    println!(
        "Created a new game in {folder}. To start a world:\n\n  cd {quote}{folder}{quote}\n  {start}\n\n\
         See README.md for the project layout."
    );
    Ok(())
}

/// The path of the sources, escaped for a TOML string.
fn in_manifest(sources: &Path) -> anyhow::Result<String> {
    ensure!(are_sources(sources), "{} does not contain the Marchland sources", sources.display());
    let path = sources.to_str().context("the path to the Marchland sources is not valid UTF-8")?;
    Ok(path.replace(MAIN_SEPARATOR, "/").replace('\\', "\\\\").replace('"', "\\\""))
}

/// A failure is only a warning, because the game is complete without it.
fn update_lock_file(game: &Path, sources: &Path) {
    if let Err(error) = marchland_vendor::update_lock_file(game, sources) {
        eprintln!(
            "warning: run `cargo update --workspace` in the game's folder before you build with --locked: {error}"
        );
    }
}

fn write(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    let written = std::fs::create_dir_all(path.parent().unwrap_or(path)).and_then(|()| std::fs::write(path, content));
    written.with_context(|| format!("cannot write {}", path.display()))
}

fn copy_addon(sources: &Path, game: &Path) -> anyhow::Result<()> {
    let addon = sources.join("clients").join(ADDON);
    copy_folder(&addon, &game.join(ADDON))
        .with_context(|| format!("cannot copy {} to {}", addon.display(), game.display()))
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
    let text = ["--bin ", "--tag ", "release/"].into_iter().fold(text.replace("\r\n", "\n"), rename);
    text.replace(&class_name(template), &class_name(name))
        .replace(&format!("res://{template}.gd"), &format!("res://{}.gd", file_stem(name)))
        .replace(&package, &format!("name = \"{name}\""))
        .replace(&format!("App::publishable(\"{template}\""), &format!("App::publishable(\"{name}\""))
        .replace(&format!("{template}::"), &format!("{}::", name.replace('-', "_")))
        .replace(&format!("# {template}\n"), &format!("# {name}\n"))
        .replace(SOURCES, sources)
}

/// Accepts the names that are valid for a package, a crate and a binary.
fn check_name(name: &str) -> anyhow::Result<()> {
    const CRATES: &str = "test core std alloc proc-macro proc_macro bytes anyhow proptest rand simulation";
    const CARGO_FOLDERS: &str = "build deps examples incremental";
    const KEYWORDS: &str = "abstract as async await become box break const continue crate do dyn else enum extern \
        false final fn for gen if impl in let loop macro match mod move mut override priv pub ref return self static \
        struct super trait true try type typeof unsafe unsized use virtual where while yield";
    ensure!(!name.is_empty(), "name a new folder for the game, as in `marchland new mygame`");
    let first = name.starts_with(|c: char| c.is_ascii_lowercase());
    let others = name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-' || c == '_');
    if !first || !others || name.len() > 64 {
        bail!(
            "invalid game name {name:?}: it must start with a lower-case letter, contain only lower-case letters, \
             digits, - and _, and be at most 64 characters long"
        );
    }
    let is_taken = [CRATES, CARGO_FOLDERS, KEYWORDS].iter().any(|names| names.split(' ').any(|taken| taken == name));
    ensure!(!is_taken && !name.starts_with("marchland"), "the name {name:?} is reserved; choose another");
    ensure!(is_valid_on_windows(name), "the name {name:?} is reserved on Windows; choose another");
    Ok(())
}

fn are_sources(folder: &Path) -> bool {
    ["server/Cargo.toml", "region-node/core/Cargo.toml", "region-node/maps/Cargo.toml"]
        .iter()
        .all(|file| folder.join(file).is_file())
}

/// A package has them in `share/marchland` beside `bin`, a checkout above `target`.
fn sources_beside(program: &Path) -> Option<PathBuf> {
    let program = canonicalize(program).ok()?;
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

    fn check_template(is_3d: bool, template: &Template) {
        let folder = tempfile::tempdir().unwrap();
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let folder = folder.path().join("my-game");
        let args = NewArgs { folder, sources: Some(sources.clone()), is_3d, gdscript: false, sandbox: false };
        run_with(&args, &[]).unwrap();
        let read = |path: &str| {
            String::from_utf8_lossy(&std::fs::read(args.folder.join(path_for(path, template.name, "my-game"))).unwrap())
                .into_owned()
        };
        assert!(
            read("Cargo.toml").contains("name = \"my-game\"")
                && read("src/main.rs").contains("App::publishable(\"my-game\", my_game::game)")
        );
        for ((path, _), name) in template.files(Language::Rust) {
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
        let again = run_with(&args, &[]).unwrap_err().to_string();
        assert!(again.contains("cannot create folder"), "{again}");
    }

    #[test]
    fn the_sandbox_has_all_its_files_and_its_client_has_the_shared_ones() {
        let parent = tempfile::tempdir().unwrap();
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let folder = parent.path().join("mine");
        let original = sources.join("games/sandbox");
        let args = NewArgs { folder, sources: Some(sources), is_3d: false, gdscript: true, sandbox: true };
        run_with(&args, &[]).unwrap();
        let mut left = vec![PathBuf::from("godot"), PathBuf::from("rules")];
        while let Some(path) = left.pop() {
            assert!(args.folder.join(&path).exists(), "{} is not listed", path.display());
            left.extend(
                original.join(&path).read_dir().into_iter().flatten().map(|it| path.join(it.unwrap().file_name())),
            );
        }
        let read = |path: &str| std::fs::read_to_string(args.folder.join(path)).unwrap();
        assert!(read("godot/main.tscn").contains("\"res://mine.gd\"") && read("godot/mine.gd").contains("LAYERS"));
        assert!(read("godot/shared/plans/wall.tres").contains("res://shared/icons/wall.png"));
    }

    #[test]
    fn names_that_cargo_or_rust_refuse_are_refused_at_once() {
        for name in ["", "My-Game", "9lives", "a b", "é", "marchland-maps", "test", "fn", "deps", "aux", "a/b/../.."] {
            assert!(check_name(name).is_err(), "{name}");
        }
        for name in ["my-game", "wolves_2", "a"] {
            check_name(name).unwrap();
        }
    }

    #[test]
    fn sources_are_found_beside_a_package_and_above_a_checkouts_target() {
        let root = tempfile::tempdir().unwrap();
        let root = canonicalize(&root).unwrap();
        let sources = |folder: &Path| {
            for file in ["server/Cargo.toml", "region-node/core/Cargo.toml", "region-node/maps/Cargo.toml"] {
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
