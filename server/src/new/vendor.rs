//! Copies the sources that are built into the binary into a game.
//!
//! The game's repository then builds on any machine and in a container, and installing another Marchland does not
//! change it.

use std::io::{IsTerminal, stderr, stdin};
use std::path::Path;

use anyhow::{Context, ensure};
use clap::Args;
use marchland_types::output::{eprintln, println};
use marchland_vendor::{ADDON, Addon, Conflicts, FOLDER, Update};

use super::{Language, are_sources, update_lock_file};
use crate::VERSION;

/// The path and content of each source file.
pub type Embedded<'a> = &'a [(&'a str, &'a [u8])];

/// Without checksums, hundreds of files differ only because they are older. Known edits are all listed.
const UNKNOWN_LISTED_MAX: usize = 20;

/// What a game without Rust gets: the client libraries, and the manual with the files that it uses.
const FOR_SCRIPTS: [&str; 7] =
    ["LICENSE", "README.md", "clients/godot/addons/", "clients/web/", "deploy/", "docs/", "sdk/examples/"];

/// Options of `marchland vendor`.
#[derive(Args, Debug, Default)]
pub struct VendorArgs {
    /// Replace edited files without asking, and a copy of a newer release too.
    #[arg(long)]
    force: bool,
}

/// Runs `marchland vendor`.
///
/// # Errors
/// There is no game in the current folder, edits would be lost without consent, or a file cannot be written.
pub fn vendor_with(args: &VendorArgs, files: Embedded<'_>) -> anyhow::Result<()> {
    let game = Path::new(".");
    if crate::scripts::is_game(game) {
        return copy(args, files, Language::GdScript);
    }
    let manifest = marchland_types::text::read(&game.join("Cargo.toml"));
    let manifest = manifest.context("cannot read Cargo.toml: run this command in a game's folder")?;
    let manifest: toml::Table = manifest.parse().context("cannot parse Cargo.toml")?;
    let sections = [manifest.get("dependencies"), manifest.get("workspace").and_then(|it| it.get("dependencies"))];
    let dependencies = sections.into_iter().flatten().filter_map(toml::Value::as_table).flatten();
    let engine = dependencies.filter(|(name, _)| name.starts_with("marchland")).map(|(_, it)| it);
    // The copy belongs next to the manifest that has the path, not to one that inherits it.
    let engine = Vec::from_iter(engine.filter(|it| it.get("workspace").is_none()));
    let name = manifest.get("package").and_then(|it| it.get("name")?.as_str()).unwrap_or_default();
    let is_engine = are_sources(game) || name.starts_with("marchland");
    ensure!(!engine.is_empty() && !is_engine, "this is not the top folder of a game that depends on Marchland");
    copy(args, files, Language::Rust)?;
    let is_in_copy = |path: &str| game.join(path).starts_with(game.join(FOLDER));
    if engine.iter().all(|it| it.get("path").and_then(toml::Value::as_str).is_some_and(is_in_copy)) {
        update_lock_file(game, &game.join(FOLDER));
    } else {
        println!(
            "To use the copy, change Cargo.toml:\n\n  [workspace]\n  exclude = [\"{FOLDER}\"]\n\n  [dependencies]\n  \
             marchland = {{ path = \"{FOLDER}/sdk\" }}"
        );
    }
    Ok(())
}

fn copy(args: &VendorArgs, files: Embedded<'_>, language: Language) -> anyhow::Result<()> {
    let game = Path::new(".");
    let addon = if game.join(ADDON).is_dir() { Addon::Install } else { Addon::Skip };
    let update = plan(files, game, addon, language)?;
    let previous = marchland_types::text::read(&game.join(FOLDER).join("VERSION")).unwrap_or_default();
    let previous = previous.trim();
    if !args.force {
        ensure!(
            release(previous) <= release(VERSION),
            "nothing was changed: the game has Marchland {previous}, which is newer than this program, {VERSION}. \
             An older release may be unable to run its world. Update this program, or pass --force"
        );
        confirm(update.conflicts())?;
    }
    update.apply()?;
    println!("Copied Marchland {VERSION} to {FOLDER}.");
    if !previous.is_empty() && previous != VERSION {
        println!("It replaces version {previous}.");
    }
    if addon == Addon::Install {
        println!("Updated {ADDON}.");
    }
    Ok(())
}

/// The numbers at the start of a version such as `0.2.0 (abc1234)`.
fn release(version: &str) -> Vec<u32> {
    version.split(['.', ' ', '-']).map_while(|part| part.parse().ok()).collect()
}

pub(super) fn plan(files: Embedded<'_>, game: &Path, addon: Addon, language: Language) -> anyhow::Result<Update> {
    ensure!(!files.is_empty(), "this binary does not contain the Marchland sources");
    let mut selected = marchland_vendor::select(files)?;
    selected.retain(|path, _| language == Language::Rust || FOR_SCRIPTS.iter().any(|start| path.starts_with(start)));
    Ok(Update::plan(game, selected, VERSION, addon)?)
}

/// Fails unless nothing would be lost, or the user agrees to lose it.
fn confirm(conflicts: &Conflicts) -> anyhow::Result<()> {
    let (heading, paths, listed_max) = match conflicts {
        Conflicts::None => return Ok(()),
        Conflicts::Edited(paths) => ("These files were edited, and would be replaced or removed:", paths, usize::MAX),
        Conflicts::Unknown(paths) => (
            "This game has no checksums of its copy of Marchland, so edits cannot be told from older code.\n\
             These files differ from the new version, and would be replaced or removed:",
            paths,
            UNKNOWN_LISTED_MAX,
        ),
    };
    eprintln!("{heading}");
    for path in paths.iter().take(listed_max) {
        eprintln!("  {path}");
    }
    if paths.len() > listed_max {
        eprintln!("  and {} more", paths.len() - listed_max);
    }
    ensure!(
        stdin().is_terminal() && stderr().is_terminal(),
        "nothing was changed: commit or save any edits, then run `marchland vendor --force`"
    );
    eprintln!("Discard any edits to these files? [y/N]");
    let mut answer = String::new();
    stdin().read_line(&mut answer).context("cannot read the answer")?;
    ensure!(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()), "nothing was changed");
    Ok(())
}
