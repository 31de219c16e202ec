//! Games whose rules are all GDScript, and which therefore need no Rust.

mod art;
mod files;
pub(crate) mod program;
pub(crate) mod shared;
pub(crate) mod test;

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, ensure};
use clap::Args;
use marchland_rules::Rules;
use marchland_script::{Pack, RULES_FOLDER};
use marchland_types::output::{eprintln, println};
use marchland_types::text;
use serde::Deserialize;

use crate::names::file_stem;

/// Marks the folder of such a game.
pub(crate) const MANIFEST: &str = "marchland.toml";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Manifest {
    name: String,
}

/// Arguments of `marchland build`.
#[derive(Args, Debug)]
#[command(after_help = "Example: marchland build --out server\n\n\
    Run this in the folder of a GDScript game. The result is one file with Marchland, the rules and the content.")]
pub(crate) struct BuildArgs {
    /// File to write. [default: target/NAME]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Build for another system, from the `marchland` program of the same version for that system.
    #[arg(long, value_name = "FILE", requires = "out")]
    base: Option<PathBuf>,
}

/// With a `Cargo.toml`, it is a Rust game, which may load scripts itself.
pub(crate) fn is_game(folder: &Path) -> bool {
    folder.join(MANIFEST).is_file() && !folder.join("Cargo.toml").exists()
}

/// The folders and the files that a build reads or that clients get, by their paths within `game`.
pub(crate) fn watched(game: &Path) -> anyhow::Result<Vec<String>> {
    let mut paths = [files::list(game)?, shared::list(game)?].concat();
    paths.sort();
    paths.dedup();
    Ok(paths)
}

pub(crate) fn compile(game: &Path) -> anyhow::Result<Pack> {
    ensure!(
        is_game(game),
        "there is no {MANIFEST} here: run this in the top folder of a GDScript game, or create one with `marchland new \
         mygame --gdscript`. For a game in Rust, use cargo"
    );
    compile_as(game, &name(game)?)
}

pub(crate) fn name(game: &Path) -> anyhow::Result<String> {
    let manifest = text::read(&game.join(MANIFEST)).with_context(|| format!("cannot read {MANIFEST}"))?;
    let Manifest { name } = toml::from_str(&manifest).with_context(|| format!("cannot parse {MANIFEST}"))?;
    Ok(name)
}

/// Also reads the folders of a Rust game, which need not have scripts.
pub(crate) fn compile_as(game: &Path, name: &str) -> anyhow::Result<Pack> {
    let files = files::read(game)?;
    Ok(Pack::compile(name, files.iter().map(|(path, bytes)| (path.as_str(), &bytes[..])))?)
}

/// A publish shows the same.
pub(crate) fn print_warnings(rules: &Rules) {
    for warning in rules.warnings() {
        eprintln!("warning: {}", Vec::from_iter(warning.lines().map(text::printable)).join("\n"));
    }
}

/// Also finds the mistakes in the game's set-up, and shows them with their sources.
pub(crate) fn load(game: &Path) -> anyhow::Result<(Pack, Rules)> {
    let pack = compile(game)?;
    let rules = pack.rules()?;
    warn_of_missing_art(game, &pack);
    Ok((pack, rules))
}

fn warn_of_missing_art(game: &Path, pack: &Pack) {
    if let Some(warning) = art::warning(game, &pack.art()) {
        eprintln!("warning: {}", text::printable(&warning));
    }
}

/// Writes the server of the game in the current folder, and returns its path.
pub(crate) fn build() -> anyhow::Result<PathBuf> {
    build_to(&BuildArgs { out: None, base: None })
}

fn build_to(BuildArgs { out, base }: &BuildArgs) -> anyhow::Result<PathBuf> {
    let (pack, rules) = load(Path::new("."))?;
    print_warnings(&rules);
    // A world of release 0.2.0 needs a server with exactly its scripts.
    if let Err(mistakes) = pack.check_names() {
        eprintln!("{mistakes}\nwarning: `test` and `publish` refuse the game until these names are changed");
    }
    let name = format!("{}{}", file_stem(pack.name()), std::env::consts::EXE_SUFFIX);
    let out = out.clone().unwrap_or_else(|| Path::new("target").join(name));
    let base = base.clone().map_or_else(std::env::current_exe, Ok).context("cannot find this program")?;
    program::write(&base, &pack.encode(), &out)?;
    Ok(std::path::absolute(out)?)
}

pub(crate) fn run_build(args: &BuildArgs) -> anyhow::Result<()> {
    println!("Built {}.", build_to(args)?.display());
    Ok(())
}

/// Lets the game's own server run the command that this program was given.
pub(crate) fn pass_on() -> anyhow::Result<ExitCode> {
    let program = build()?;
    let mut command = Command::new(&program);
    marchland_os::exec(command.args(std::env::args_os().skip(1)))
        .with_context(|| format!("cannot start {}", program.display()))
}

/// The stubs for the editor, and the client's copies of the shared scripts. Each is a content and a path.
pub(crate) fn generated_files(game: &Path) -> anyhow::Result<Vec<(String, PathBuf)>> {
    let rules = game.join(RULES_FOLDER);
    if !rules.join("project.godot").is_file() {
        return Ok(Vec::new());
    }
    let stubs = marchland_script::stubs().iter().map(|(path, text)| (text.clone(), rules.join(path)));
    Ok(stubs.chain(shared::scripts(game)?).collect())
}
