//! The game's side of `marchland publish`: its files, and what their changes mean for clients.

#[cfg(feature = "tools")]
mod game;

use std::io::{IsTerminal, Read};
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, ensure};
use marchland_admin::command::PublishArgs;
use marchland_admin::files::{BUNDLE_MAX_BYTES, Files, read_bundle, to_bundle};
use marchland_rules::schema::Schema;
use marchland_types::output::println;
use marchland_types::text;

#[cfg(feature = "tools")]
pub(crate) use self::game::{files_of, to_local_worlds};
use crate::command::{block_on, exit};

pub(crate) fn run(args: &PublishArgs) -> anyhow::Result<ExitCode> {
    let files = match &args.from {
        Some(path) => read(path).with_context(|| format!("cannot use --from {}", path.display()))?,
        None if args.needs_files() => files_of(Path::new("."), args.export.is_some())?,
        None => Files::new(),
    };
    if let Some(path) = &args.export {
        ensure!(path != Path::new("-"), "--export needs the name of a file");
        std::fs::write(path, to_bundle(&files)).with_context(|| format!("cannot write {}", path.display()))?;
        println!("wrote {}; nothing was published", path.display());
        return Ok(ExitCode::SUCCESS);
    }
    block_on(async { Ok(exit(args.print(files, compare).await?)) })
}

#[cfg(not(feature = "tools"))]
fn files_of(_game: &Path, _shows_warnings: bool) -> anyhow::Result<Files> {
    anyhow::bail!("a game's own server needs --from: use the stock `marchland publish` in the game's folder")
}

fn read(path: &Path) -> anyhow::Result<Files> {
    if path != Path::new("-") {
        return Ok(read_bundle(&text::read_at_most(path, BUNDLE_MAX_BYTES >> 20)?.into())?);
    }
    let mut bundle = Vec::new();
    if !std::io::stdin().is_terminal() {
        std::io::stdin().take(BUNDLE_MAX_BYTES + 1).read_to_end(&mut bundle)?;
    }
    ensure!(bundle.len() as u64 <= BUNDLE_MAX_BYTES, "it is larger than the limit of {} MiB", BUNDLE_MAX_BYTES >> 20);
    ensure!(!bundle.is_empty(), "standard input has no bundle: add `< FILE`, and give `kubectl exec` the option -i");
    Ok(read_bundle(&bundle.into())?)
}

fn compare(old: &str, new: &str) -> Result<Vec<String>, String> {
    let read =
        |json| serde_json::from_str::<Schema>(json).map_err(|error| format!("a node's schema is damaged: {error}"));
    let (old, new) = (read(old)?, read(new)?);
    if old.name != new.name {
        return Err(format!("the world runs the game {:?}, but this is {:?}: check --profile", old.name, new.name));
    }
    Ok(old.breaks_with(&new))
}
