//! The project of a game, from which its server is built.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, bail, ensure};
use serde::Deserialize;
use tokio::process::Command;

#[cfg(feature = "tools")]
use crate::scripts;

/// The project in the current folder.
#[derive(Debug)]
pub(crate) struct Project {
    release: bool,
    bin: Option<String>,
    /// What cargo notes beside the program: all files that it was made of. Known after the first build.
    made_of: std::cell::OnceCell<PathBuf>,
}

/// A line of `cargo build --message-format json`, as far as it matters.
#[derive(Deserialize)]
struct Message {
    reason: String,
    target: Option<Target>,
    executable: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Target {
    name: String,
}

impl Project {
    pub(crate) fn here(release: bool, bin: Option<String>) -> anyhow::Result<Self> {
        ensure!(
            Path::new("Cargo.toml").is_file() || Path::new("marchland.toml").is_file(),
            "no Cargo.toml or marchland.toml in this folder: create a game with `marchland new mygame`"
        );
        Ok(Self { release, bin, made_of: std::cell::OnceCell::new() })
    }

    /// Every file whose change is one of the game.
    pub(super) fn watched(&self) -> Vec<PathBuf> {
        #[cfg(feature = "tools")]
        if scripts::is_game(Path::new(".")) {
            // A folder's time changes when it gains or loses a file. The next build reports what cannot be listed.
            let listed = scripts::watched(Path::new(".")).unwrap_or_else(|_| vec!["rules".into(), "content".into()]);
            return listed.into_iter().chain([scripts::MANIFEST.into()]).map(PathBuf::from).collect();
        }
        let mut files = vec![PathBuf::from("Cargo.toml")];
        // Before the first build that succeeds nobody knows more.
        below(Path::new("src"), &mut files);
        if let Some(text) = self.made_of.get().and_then(|path| marchland_types::text::read(path).ok()) {
            files.extend(parts(&text));
        }
        files
    }

    /// Returns the server, or nothing if the game does not compile. The errors are then already printed.
    pub(crate) async fn build(&self) -> anyhow::Result<Option<PathBuf>> {
        #[cfg(feature = "tools")]
        if scripts::is_game(Path::new(".")) {
            return Ok(scripts::build().inspect_err(|error| marchland_types::output::eprintln!("{error:#}")).ok());
        }
        let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
        let mut command = Command::new(cargo);
        command.args(["build", "--message-format", "json-render-diagnostics"]);
        command.args(self.release.then_some("--release"));
        if let Some(bin) = &self.bin {
            command.args(["--bin", bin]);
        }
        let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).kill_on_drop(true).spawn();
        let output = child.context("cannot start cargo")?.wait_with_output().await?;
        if !output.status.success() {
            return Ok(None);
        }
        let program = program(&output.stdout)?;
        let _ = self.made_of.set(program.with_extension("d"));
        Ok(Some(program))
    }
}

/// The program that cargo says it has built.
fn program(said: &[u8]) -> anyhow::Result<PathBuf> {
    let messages = said.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice::<Message>(line).ok());
    let artifacts = messages.filter(|message| message.reason == "compiler-artifact");
    let mut programs = artifacts.filter_map(|message| Some((message.target?.name, message.executable?)));
    let Some((name, program)) = programs.next() else { bail!("the project in this folder has no binary target") };
    if let Some((other, _)) = programs.next() {
        bail!("the project has several binaries: choose one, for example --bin {name} or --bin {other}");
    }
    Ok(program)
}

/// Files of a folder and all below it.
fn below(folder: &Path, files: &mut Vec<PathBuf>) {
    let Ok(entries) = std::fs::read_dir(folder) else { return };
    for path in entries.filter_map(|entry| Some(entry.ok()?.path())) {
        if path.is_dir() { below(&path, files) } else { files.push(path) }
    }
}

/// What a program was made of, out of cargo's note: `program: file file …`, with a backslash before each blank in a
/// name.
fn parts(note: &str) -> Vec<PathBuf> {
    let files = note.split_once(": ").map_or("", |(_, files)| files.trim_end());
    let names = files.replace("\\ ", "\0");
    names.split(' ').filter(|name| !name.is_empty()).map(|name| name.replace('\0', " ").into()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cargo_names_the_program_and_what_it_is_made_of() {
        let artifact = |name: &str, executable: &str| {
            let target = format!(r#"{{"name":"{name}","kind":["bin"]}}"#);
            format!(r#"{{"reason":"compiler-artifact","target":{target},"executable":{executable}}}"#)
        };
        let (library, game) = (artifact("rules", "null"), artifact("game", r#""/built/game""#));
        let said = |lines: &[&str]| program(format!("{}\nno JSON\n", lines.join("\n")).as_bytes());
        assert_eq!(
            said(&[&library, &game, r#"{"reason":"build-finished","success":true}"#]).unwrap(),
            Path::new("/built/game")
        );
        assert!(said(&[&library]).unwrap_err().to_string().contains("no binary target"));
        let other = artifact("tool", r#""/built/tool""#);
        assert!(said(&[&game, &other]).unwrap_err().to_string().contains("--bin game or --bin tool"));

        let note = "/built/game: /my\\ games/src/main.rs /my\\ games/content/map.tmx\n";
        assert_eq!(parts(note), ["/my games/src/main.rs", "/my games/content/map.tmx"].map(PathBuf::from));
        assert_eq!(parts(""), Vec::<PathBuf>::new());
    }
}
