//! `marchland generate`: writes typed client code for the game in the current folder.
//!
//! It writes only files whose content changes, and never replaces a file that it did not generate.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::Args;
use marchland_codegen::bindings::{Bindings, is_generated};
use marchland_types::output::println;
use tokio::process::Command;

use crate::dev::Project;
use crate::names::{class_name, file_stem};
use crate::scripts;

/// Far more than the client of any game.
const GENERATED_MAX_MIB: u64 = 64;
/// The files that one report names. A game can share thousands of resources.
const NAMED_MAX: usize = 50;

/// Printing the schema takes milliseconds, but a game's own `main` may do anything before that.
const SCHEMA_TIMEOUT: Duration = Duration::from_secs(60);

/// Arguments of `marchland generate`.
#[derive(Args, Debug, Default)]
#[command(after_help = "Example: marchland generate --typescript client/src/game.ts\n\n\
    Run this in your game's folder. `marchland dev` keeps the default files up to date.")]
pub(crate) struct GenerateArgs {
    /// File for the GDScript. [default: godot/NAME.gd, if godot/project.godot exists]
    #[arg(long, value_name = "FILE")]
    gdscript: Option<PathBuf>,
    /// File for the TypeScript. [default: web/NAME.ts, if the folder web exists]
    #[arg(long, value_name = "FILE")]
    typescript: Option<PathBuf>,
    /// Write nothing, and fail if a file is out of date.
    #[arg(long)]
    check: bool,
    /// Build in release mode.
    #[arg(long)]
    release: bool,
    /// Binary to build, if the project has more than one.
    #[arg(long, value_name = "NAME")]
    bin: Option<String>,
}

impl GenerateArgs {
    /// The GDScript file and the TypeScript file of the game in `folder`.
    fn paths(&self, folder: &Path, game: &str) -> [Option<PathBuf>; 2] {
        let default = |marker: &str, file: String| folder.join(marker).exists().then(|| folder.join(file));
        let stem = file_stem(game);
        [
            self.gdscript.clone().or_else(|| default("godot/project.godot", format!("godot/{stem}.gd"))),
            self.typescript.clone().or_else(|| default("web/", format!("web/{stem}.ts"))),
        ]
    }

    fn has_files(&self) -> bool {
        self.paths(Path::new(""), "").iter().any(Option::is_some) || Path::new("rules/project.godot").is_file()
    }
}

pub(crate) async fn run(args: GenerateArgs) -> anyhow::Result<()> {
    let project = Project::here(args.release, args.bin.clone())?;
    ensure!(
        args.has_files(),
        "found neither godot/project.godot nor a folder web: create one, or name a file with --gdscript or --typescript"
    );
    // The editor needs its stubs most while the scripts have mistakes.
    let stubs = report(write_stale(&args, scripts::generated_files(Path::new(""))?)?);
    let program = project.build().await?.context("the game does not compile")?;
    if stubs + update(&args, Path::new(""), &schema_of(&program).await?)? == 0 {
        println!("the generated code is up to date");
    }
    Ok(())
}

/// For `marchland dev`, which must keep running whatever happens here.
pub(crate) async fn after_build(program: &Path) {
    let args = GenerateArgs::default();
    // A game need not have a schema, and `dev` itself reports a game that cannot start.
    if args.has_files()
        && let Ok(schema) = schema_of(program).await
        && let Err(error) = update(&args, Path::new(""), &schema)
    {
        println!("cannot generate the client code: {error:#}");
    }
}

/// Writes the generated files of a GDScript game, without building its server.
pub(crate) fn for_new_game(folder: &Path) -> anyhow::Result<()> {
    let (args, schema) = (GenerateArgs::default(), serde_json::to_string(scripts::load(folder)?.1.client_schema())?);
    write_stale(&args, files(&args, folder, &schema)?)?;
    write(scripts::shared::changes(folder)?.written).map(drop)
}

async fn schema_of(program: &Path) -> anyhow::Result<String> {
    let command = format!("`{} schema`", program.display());
    let output = Command::new(program).arg("schema").stdin(Stdio::null()).kill_on_drop(true).output();
    let output = tokio::time::timeout(SCHEMA_TIMEOUT, output)
        .await
        .with_context(|| format!("{command} did not finish within {} s", SCHEMA_TIMEOUT.as_secs()))?
        .with_context(|| format!("cannot run {command}"))?;
    let complaint = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command} failed: {}", complaint.trim().trim_start_matches("marchland: "));
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Brings the files of the game in `folder` up to date, and returns how many it wrote.
fn update(args: &GenerateArgs, folder: &Path, schema: &str) -> anyhow::Result<usize> {
    let written = write_stale(args, files(args, folder, schema)?).map(report)?;
    let copies = scripts::shared::changes(folder)?;
    let stale = Vec::from_iter(copies.written.iter().map(|(_, path)| path).chain(&copies.removed).cloned());
    check_current(args, &stale)?;
    // First, because a file that was renamed to another case is the same file on Windows and macOS.
    for path in &copies.removed {
        marchland_os::remove_file(path).with_context(|| format!("cannot remove {}", path.display()))?;
    }
    report_as("removed", &copies.removed);
    write(copies.written).map(report)?;
    Ok(written + stale.len())
}

fn report(written: Vec<PathBuf>) -> usize {
    report_as("wrote", &written);
    written.len()
}

fn report_as(verb: &str, paths: &[PathBuf]) {
    named(paths).iter().for_each(|name| println!("{verb} {name}"));
}

fn named(paths: &[PathBuf]) -> Vec<String> {
    let more = paths.len().saturating_sub(NAMED_MAX);
    let names = paths.iter().take(NAMED_MAX).map(|path| path.display().to_string());
    names.chain((more > 0).then(|| format!("{more} more files"))).collect()
}

fn check_current(args: &GenerateArgs, stale: &[PathBuf]) -> anyhow::Result<()> {
    let names = named(stale).join(", ");
    ensure!(!args.check || stale.is_empty(), "out of date: {names}; run `marchland generate` without --check");
    Ok(())
}

/// The content and the path of each generated file.
fn files(args: &GenerateArgs, folder: &Path, schema: &str) -> anyhow::Result<Vec<(String, PathBuf)>> {
    let bindings = Bindings::parse(schema)?;
    let class = class_name(bindings.name());
    let [gdscript, typescript] = args.paths(folder, bindings.name());
    ensure!(gdscript.is_none() || gdscript != typescript, "--gdscript and --typescript name the same file");
    let has_shared = gdscript.as_ref().is_some_and(|path| scripts::shared::reach(folder, path));
    let bindings = if has_shared { bindings } else { bindings.without_shared_scripts() };
    let gdscript = gdscript.map(|path| bindings.gdscript(&class).map(|text| (text, path))).transpose()?;
    let typescript = typescript.map(|path| bindings.typescript(&class).map(|text| (text, path))).transpose()?;
    Ok(gdscript.into_iter().chain(typescript).chain(scripts::generated_files(folder)?).collect())
}

/// Returns the paths that it has written.
fn write_stale(args: &GenerateArgs, files: Vec<(String, PathBuf)>) -> anyhow::Result<Vec<PathBuf>> {
    let mut stale = Vec::new();
    for (content, path) in files {
        match marchland_types::text::read_at_most(&path, GENERATED_MAX_MIB) {
            // Git may have checked it out with CRLF.
            Ok(found) if String::from_utf8_lossy(&found).lines().eq(content.lines()) => continue,
            Ok(found) => ensure!(
                is_generated(&found),
                "{} exists and was not written by `marchland generate`: move it, or choose another file",
                path.display()
            ),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => bail!("cannot read {}: {error}", path.display()),
        }
        stale.push((content, path));
    }
    check_current(args, &Vec::from_iter(stale.iter().map(|(_, path)| path.clone())))?;
    write(stale)
}

/// Returns the paths.
fn write(files: Vec<(impl AsRef<[u8]>, PathBuf)>) -> anyhow::Result<Vec<PathBuf>> {
    for (content, path) in &files {
        std::fs::create_dir_all(path.parent().unwrap_or(path))
            .and_then(|()| std::fs::write(path, content))
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(files.into_iter().map(|(_, path)| path).collect())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn schema(component: &str) -> String {
        format!(
            r#"{{"format": 1, "name": "mygame", "routes": [], "events": [],
                "types": {{"{component}": {{"doc": "", "kind": "struct", "fields": []}}}},
                "components": [{{"name": "{component}", "code": 7, "seen_by": "owner", "type": "{component}"}}]}}"#
        )
    }

    fn game(files: &[(&str, &str)]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = folder.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        folder
    }

    #[test]
    fn only_the_clients_that_exist_and_have_changed_are_written() {
        let folder = game(&[("godot/project.godot", "")]);
        let (write, check) = (GenerateArgs::default(), GenerateArgs { check: true, ..GenerateArgs::default() });
        let update = |args, component| update(args, folder.path(), &schema(component)).map_err(|e| e.to_string());
        assert!(update(&check, "Purse").unwrap_err().contains("godot/mygame.gd"));
        assert_eq!([update(&write, "Purse"), update(&write, "Purse")], [Ok(1), Ok(0)]);
        let script = folder.path().join("godot/mygame.gd");
        fs::write(&script, fs::read_to_string(&script).unwrap().replace('\n', "\r\n")).unwrap();
        fs::create_dir(folder.path().join("web")).unwrap();
        assert_eq!([update(&write, "Purse"), update(&check, "Purse")], [Ok(1), Ok(0)]);
        assert!(update(&check, "Bag").unwrap_err().contains("web/mygame.ts"));
        assert_eq!(update(&write, "Bag"), Ok(2));
    }

    #[test]
    fn a_client_has_exactly_the_shared_scripts() {
        let folder = game(&[
            ("godot/project.godot", ""),
            ("godot/shared/own.gd", "# mine"),
            ("rules/project.godot", ""),
            ("rules/shared/old.gd", "class_name Damage\r\n"),
        ]);
        let path = |path| folder.path().join(path);
        update(&GenerateArgs::default(), folder.path(), &schema("Purse")).unwrap();
        assert!(path("godot/shared/old.gd").exists() && path("rules/addons/marchland/ctx.gd").exists());
        fs::rename(path("rules/shared/old.gd"), path("rules/shared/new.gd")).unwrap();
        assert_eq!(update(&GenerateArgs::default(), folder.path(), &schema("Purse")).unwrap(), 2);
        assert!(fs::read_to_string(path("godot/shared/new.gd")).unwrap().ends_with("\nclass_name Damage\n"));
        assert!(!path("godot/shared/old.gd").exists() && path("godot/shared/own.gd").exists());
    }

    #[test]
    fn a_client_gets_shared_resources_with_their_uids_and_keeps_its_own_work() {
        let folder = game(&[
            ("godot/project.godot", ""),
            ("godot/shared/item.gd.uid", "uid://clientitem"),
            ("godot/shared/limits.gd.uid", "uid://clientlimits"),
            ("godot/shared/own.json", "[]"),
            ("rules/project.godot", ""),
            ("rules/secret.tres", "drop rates"),
            ("rules/shared/item.gd.uid", "uid://item"),
            ("rules/shared/limits.gd.uid", "uid://limits"),
            ("rules/shared/items/sword.tres", "uid://item\n"),
            ("rules/shared/items/sword.png", "art"),
            ("rules/shared/items/sword.png.import", "uid://art"),
            ("rules/shared/old/.gdignore", ""),
            ("rules/shared/old/axe.tres", ""),
        ]);
        let path = |path: &str| folder.path().join(path);
        let copy = |name: &str| fs::read_to_string(path("godot/shared").join(name)).ok();
        let update = |check| {
            let args = GenerateArgs { check, ..GenerateArgs::default() };
            update(&args, folder.path(), &schema("Purse")).map_err(|error| error.to_string())
        };
        update(false).unwrap();
        let names = ["item.gd.uid", "limits.gd.uid", "items/sword.png", "items/sword.png.import"];
        assert_eq!(names.map(|it| copy(it).unwrap()), ["uid://item", "uid://clientlimits", "art", "uid://art"]);
        assert_eq!([copy("old/axe.tres"), copy("../secret.tres")], [None, None]);

        fs::write(path("godot/shared/items/sword.tres"), "uid://item\r\n").unwrap();
        fs::write(path("godot/shared/items/sword.png.import"), "uid://art, imported").unwrap();
        assert_eq!(update(true), Ok(0));
        fs::write(path("rules/shared/items/sword.tres"), "cheaper").unwrap();
        fs::remove_file(path("rules/shared/items/sword.png")).unwrap();
        assert!(update(true).unwrap_err().contains("sword.tres"));
        update(false).unwrap();
        let copies = ["items/sword.tres", "items/sword.png", "own.json"].map(copy);
        assert_eq!(copies, [Some("cheaper".into()), None, Some("[]".into())]);

        fs::write(path("godot/shared/items/sword.tres"), "edited here").unwrap();
        assert!(update(false).unwrap_err().contains("move it there to keep its changes"));
        assert_eq!(copy("items/sword.tres").unwrap(), "edited here");
    }

    #[test]
    fn a_client_gets_the_addons_that_shared_files_use_unless_it_has_them() {
        let folder = game(&[
            ("godot/project.godot", ""),
            ("godot/addons/own/own.gd", "# installed"),
            ("rules/project.godot", ""),
            ("rules/main.gd", "var drops: Drops"),
            ("rules/shared/ogre.gd", "var loot: Loot\nvar own: Own"),
            ("rules/shared/ogre.tscn", "[gd_scene]\n[ext_resource path=\"res://addons/art/ogre.png\" id=\"1\"]"),
            ("rules/addons/art/ogre.png", "art"),
            ("rules/addons/dice/dice.gd", "# dice"),
            ("rules/addons/drops/drops.gd", "class_name Drops"),
            ("rules/addons/kit/icon.svg", "icon"),
            ("rules/addons/kit/loot.gd", "class_name Loot\nconst DICE := preload('../dice/dice.gd')"),
            ("rules/addons/own/own.gd", "class_name Own"),
        ]);
        let path = |path: &str| folder.path().join(path);
        let update = || update(&GenerateArgs::default(), folder.path(), &schema("Purse")).unwrap();
        let names =
            ["art/ogre.png", "dice/dice.gd", "kit/icon.svg", "own/own.gd", "drops/drops.gd", "marchland/ctx.gd"];
        let copies = || names.map(|name| fs::read_to_string(path("godot/addons").join(name)).unwrap_or_default());
        update();
        assert_eq!(copies(), ["art", "# dice", "icon", "# installed", "", ""]);
        assert_eq!(update(), 0);

        fs::write(path("rules/addons/art/ogre.png"), "new art").unwrap();
        fs::remove_file(path("rules/shared/ogre.gd")).unwrap();
        update();
        assert_eq!(copies(), ["new art", "", "", "# installed", "", ""]);
    }

    #[test]
    fn only_a_client_with_the_shared_scripts_uses_their_enums() {
        let folder = game(&[("godot/project.godot", ""), ("rules/project.godot", "")]);
        let schema = r#"{"format": 1, "name": "mygame", "routes": [], "events": [], "components": [],
            "types": {"Job": {"doc": "", "kind": "enum",
                "fields": [{"name": "Bard", "number": 0, "doc": "", "type": "unit"}]}},
            "shared_enums": {"Job": {"script": "shared/jobs.gd", "path": ["Job"]}}}"#;
        for (file, expected) in [
            ("godot/net/game.gd", "const Job := preload(\"res://shared/jobs.gd\").Job"),
            ("other/game.gd", "enum Job {"),
        ] {
            let script = folder.path().join(file);
            let args = GenerateArgs { gdscript: Some(script.clone()), ..GenerateArgs::default() };
            update(&args, folder.path(), schema).unwrap();
            assert!(fs::read_to_string(script).unwrap().contains(expected), "{file}");
        }
    }

    #[test]
    fn a_file_that_someone_else_wrote_stops_everything() {
        let folder = game(&[("godot/project.godot", ""), ("web/mygame.ts", "// mine")]);
        let error = update(&GenerateArgs::default(), folder.path(), &schema("Purse")).unwrap_err().to_string();
        assert!(error.contains("mygame.ts exists and was not written by"), "{error}");
        assert_eq!(fs::read_to_string(folder.path().join("web/mygame.ts")).unwrap(), "// mine");
        assert!(!folder.path().join("godot/mygame.gd").exists());
    }

    #[test]
    fn messages_keep_their_names_next_to_the_projects_own_classes() {
        let folder = game(&[
            ("godot/project.godot", "[autoload]\n\nBag=\"*res://bag.gd\"\n\n[other]\nPurse=1\n"),
            ("godot/scenes/well.gd", "@tool class_name Well extends Node2D\n# class_name Purse\n"),
        ]);
        let script = folder.path().join("godot/net/game.gd");
        let args = GenerateArgs { gdscript: Some(script.clone()), ..GenerateArgs::default() };
        for component in ["Well", "Bag", "Purse"] {
            update(&args, folder.path(), &schema(component)).unwrap();
            let text = fs::read_to_string(&script).unwrap();
            assert!(text.contains(&format!("\nconst {component} := _{component}\n")), "{component}");
            assert!(!text.contains(&format!("\nclass {component}:")), "{component}");
        }
    }

    #[test]
    fn a_schema_that_would_not_give_valid_code_is_refused() {
        let folder = game(&[("godot/project.godot", "")]);
        for (schema, expected) in [
            ("Listening".to_owned(), "not JSON"),
            (schema("Purse").replace("\"format\": 1", "\"format\": 2"), "has format 2"),
            (schema("Two words"), "\"Two words\" is not an identifier"),
            (schema("Purse").replace("\"type\": \"Purse\"", "\"type\": \"Bag\""), "no type \"Bag\""),
        ] {
            let error = update(&GenerateArgs::default(), folder.path(), &schema).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
