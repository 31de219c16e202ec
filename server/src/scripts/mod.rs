//! Games whose rules are all GDScript, and which therefore need no Rust.

pub(crate) mod program;
pub(crate) mod test;

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, anyhow, ensure};
use clap::Args;
use marchland_rules::Rules;
use marchland_script::limits::PACK_MAX_BYTES;
use marchland_script::{Pack, RULES_FOLDER, SHARED_FOLDER, STUBS_FOLDER, is_game_file};
use marchland_types::output::{eprintln, println};
use marchland_types::text;
use serde::Deserialize;

use crate::names::file_stem;

/// Marks the folder of such a game.
pub(crate) const MANIFEST: &str = "marchland.toml";
const CONTENT_FOLDER: &str = "content";
/// Links to folders can form a cycle.
const FOLDER_DEPTH_MAX: usize = 24;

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

/// The folders and the files of a game that a build reads, by their paths within `game`.
pub(crate) fn list(game: &Path) -> anyhow::Result<Vec<String>> {
    list_in(game, &[RULES_FOLDER, CONTENT_FOLDER], is_game_file)
}

/// The path of a folder ends with `/`.
fn list_in(game: &Path, folders: &[&str], is_wanted: fn(&str) -> bool) -> anyhow::Result<Vec<String>> {
    let mut found = Vec::new();
    let mut left = Vec::from_iter(folders.iter().map(ToString::to_string));
    left.retain(|folder| game.join(folder).is_dir());
    while let Some(folder) = left.pop() {
        ensure!(folder.split('/').count() < FOLDER_DEPTH_MAX, "{folder} is nested too deeply; is it a link to itself?");
        for entry in game.join(&folder).read_dir().with_context(|| format!("cannot list {folder}"))? {
            let name = entry.with_context(|| format!("cannot list {folder}"))?.file_name();
            let path = format!("{folder}/{}", name.display());
            if game.join(&path).is_dir() {
                left.extend((!name.as_encoded_bytes().starts_with(b".")).then_some(path));
            } else if is_wanted(&path) {
                found.push(path);
            }
        }
        found.push(folder + "/");
    }
    found.sort();
    Ok(found)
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
    let mut files = Vec::new();
    let mut total = 0;
    for path in list(game)?.into_iter().filter(|path| !path.ends_with('/')) {
        let limit_mib = PACK_MAX_BYTES as u64 >> 20;
        let bytes = text::read_at_most(&game.join(&path), limit_mib).with_context(|| format!("cannot read {path}"))?;
        total += bytes.len();
        ensure!(total < PACK_MAX_BYTES / 2, "the scripts, maps and tables are larger than {} MiB", limit_mib / 2);
        files.push((path, bytes));
    }
    Pack::compile(name, files.iter().map(|(path, bytes)| (path.as_str(), &bytes[..]))).map_err(|mistakes| {
        match ignored_class(game, &mistakes.to_string()) {
            Some(note) => anyhow!("{mistakes}\n{note}"),
            None => mistakes.into(),
        }
    })
}

/// A note on a class that the errors name, and that a script in `addons` declares. Godot would find it there.
fn ignored_class(game: &Path, errors: &str) -> Option<String> {
    let addons = format!("{RULES_FOLDER}/addons");
    let scripts = list_in(game, &[&addons], is_script).ok()?;
    scripts.iter().filter(|path| !path.starts_with(&format!("{RULES_FOLDER}/{STUBS_FOLDER}"))).find_map(|path| {
        let script = text::read(&game.join(path)).ok()?;
        let class = script.lines().find_map(|line| line.strip_prefix("class_name ")?.split_whitespace().next())?;
        let note = format!("note: `{class}` is in {path}, but {addons} is ignored; move it to another folder");
        errors.contains(&format!("`{class}`")).then_some(note)
    })
}

fn is_script(path: &str) -> bool {
    Path::new(path).extension().is_some_and(|it| it == "gd")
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
    Ok((pack, rules))
}

/// Writes the server of the game in the current folder, and returns its path.
pub(crate) fn build() -> anyhow::Result<PathBuf> {
    build_to(&BuildArgs { out: None, base: None })
}

fn build_to(BuildArgs { out, base }: &BuildArgs) -> anyhow::Result<PathBuf> {
    let (pack, rules) = load(Path::new("."))?;
    print_warnings(&rules);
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

/// The first line of a client's copy of a shared script. Without it, the file is the client's own.
const COPY_HEADER: &str = "# Generated by `marchland generate`. Do not edit: change the script in rules/shared.";

/// The stubs for the editor, and the client's copies of the shared scripts. Each is a content and a path.
pub(crate) fn generated_files(game: &Path) -> anyhow::Result<Vec<(String, PathBuf)>> {
    let rules = game.join(RULES_FOLDER);
    if !rules.join("project.godot").is_file() {
        return Ok(Vec::new());
    }
    let mut files =
        Vec::from_iter(marchland_script::stubs().iter().map(|(path, text)| (text.clone(), rules.join(path))));
    let shared = format!("{RULES_FOLDER}/{SHARED_FOLDER}/");
    for path in list(game)?.iter().filter(|path| !path.ends_with('/') && game.join("godot/project.godot").is_file()) {
        let Some(inside) = path.strip_prefix(&shared) else { continue };
        let script = text::read(&game.join(path)).with_context(|| format!("cannot read {path}"))?;
        let copy = format!("{COPY_HEADER}\n{}", script.replace("\r\n", "\n"));
        files.push((copy, game.join("godot").join(SHARED_FOLDER).join(inside)));
    }
    Ok(files)
}

/// The client's copies of shared scripts that were deleted or renamed. Their class names would clash with the new ones.
pub(crate) fn orphaned_copies(game: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let client = game.join("godot");
    let copies = list_in(&client, &[SHARED_FOLDER], is_script)?;
    let orphans = copies.into_iter().filter(|path| !game.join(RULES_FOLDER).join(path).exists());
    let is_copy = |path: &PathBuf| text::read(path).is_ok_and(|text| text.starts_with(COPY_HEADER));
    Ok(orphans.map(|path| client.join(path)).filter(is_copy).collect())
}
