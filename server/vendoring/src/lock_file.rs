//! Makes a game's `Cargo.lock` match its dependencies, so that `cargo build --locked` works.
//!
//! Marchland's own lock file lists more packages than a game uses, and `--locked` rejects that. Only cargo can tell
//! which ones remain, because it depends on the features of every dependency.

use std::path::Path;
use std::process::Command;
use std::{env, fs, io};

const FILE: &str = "Cargo.lock";

/// Why the lock file is not up to date. The next build without `--locked` updates it.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// Marchland's lock file could not be copied.
    #[error("cannot write {FILE}: {0}")]
    Copy(io::Error),
    /// Cargo is probably not installed.
    #[error("cannot run cargo: {0}")]
    Start(io::Error),
    /// Cargo failed with this output, for example because it cannot reach the registry.
    #[error("cargo failed: {0}")]
    Cargo(String),
}

/// Keeps the versions that the game has locked. A game without a lock file starts from that of `sources`, which has
/// the versions that Marchland is tested with. The registry is contacted only if cargo's cache is not enough.
///
/// # Errors
/// See [`LockError`].
pub fn update_lock_file(game: &Path, sources: &Path) -> Result<(), LockError> {
    if !game.join(FILE).exists() && sources.join(FILE).exists() {
        // `fs::copy` would also copy the permissions of read-only sources.
        fs::read(sources.join(FILE)).and_then(|lock| fs::write(game.join(FILE), lock)).map_err(LockError::Copy)?;
    }
    resolve(game, &["--offline"]).or_else(|_| resolve(game, &[]))
}

fn resolve(game: &Path, options: &[&str]) -> Result<(), LockError> {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["update", "--workspace", "--quiet"]).args(options).current_dir(game);
    let output = cargo.output().map_err(LockError::Start)?;
    if output.status.success() {
        return Ok(());
    }
    Err(LockError::Cargo(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
}
