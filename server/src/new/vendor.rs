//! Copies the sources that are built into the binary into a game.
//!
//! The game's repository then builds on any machine and in a container, and installing another Marchland does not
//! change it.

use std::path::Path;

use anyhow::{Context, ensure};
use marchland_types::output::println;

use super::{are_sources, copy_addon, write};

/// The path and content of each source file.
pub type Embedded<'a> = &'a [(&'a str, &'a [u8])];

/// The copy's folder in a game. It is not below `vendor`, where `cargo vendor` would delete it.
pub(super) const FOLDER: &str = "marchland";

/// Runs `marchland vendor`.
///
/// # Errors
/// There is no game in the current folder, it still has a copy, or a file cannot be written.
pub fn vendor(files: Embedded<'_>) -> anyhow::Result<()> {
    let game = Path::new(".");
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
    ensure!(
        !game.join(FOLDER).read_dir().is_ok_and(|mut files| files.next().is_some()),
        "the folder {FOLDER} exists: delete it first, unless you have changed something in it"
    );
    unpack(files, game)?;
    println!("Copied Marchland {} to {FOLDER}.", env!("CARGO_PKG_VERSION"));
    if game.join(super::ADDON).is_dir() {
        copy_addon(&game.join(FOLDER), game)?;
        println!("Updated {}.", super::ADDON);
    }
    let is_in_copy = |path: &str| game.join(path).starts_with(game.join(FOLDER));
    if !engine.iter().all(|it| it.get("path").and_then(toml::Value::as_str).is_some_and(is_in_copy)) {
        println!(
            "To use the copy, change Cargo.toml:\n\n  [workspace]\n  exclude = [\"{FOLDER}\"]\n\n  [dependencies]\n  \
             marchland = {{ path = \"{FOLDER}/sdk\" }}"
        );
    }
    Ok(())
}

pub(super) fn unpack(files: Embedded<'_>, game: &Path) -> anyhow::Result<()> {
    ensure!(!files.is_empty(), "this binary does not contain the Marchland sources");
    files.iter().try_for_each(|(name, content)| write(&game.join(FOLDER).join(name), content))
}
