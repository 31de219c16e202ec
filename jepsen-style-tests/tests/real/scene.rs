//! What every test starts with: the binary and a folder.

use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;

use anyhow::Context;
use marchland_jepsen::cluster::{Binary, Cluster};
pub use marchland_jepsen::load::Load;

/// A test under way.
pub type Running<'a> = Pin<Box<dyn Future<Output = anyhow::Result<Outcome>> + 'a>>;

/// How a test ended that did not fail.
pub enum Outcome {
    /// It showed this.
    Shown(String),
    /// The machine does not permit it.
    Skipped(String),
}

/// A test's surroundings.
pub struct Scene {
    pub binary: Binary,
    pub folder: PathBuf,
}

impl Scene {
    pub fn new(built: &str, folder: PathBuf) -> anyhow::Result<Self> {
        Ok(Self { binary: Binary::find(built)?, folder })
    }

    /// The same folder, with one of the games in `broken-services/main.rs`.
    pub fn with_game(&self, game: &'static str) -> anyhow::Result<Self> {
        let binary = Binary::at(env!("CARGO_BIN_EXE_marchland-broken-services"))?.with_game(game);
        Ok(Self { binary, folder: self.folder.clone() })
    }

    pub fn cluster(&self, options: &[&str]) -> anyhow::Result<Cluster> {
        Cluster::new(&self.binary, &self.folder, options)
    }
}

/// A number from the environment.
pub fn setting(name: &str, default: u64) -> anyhow::Result<u64> {
    match std::env::var(name) {
        Ok(text) => text.parse().with_context(|| format!("{name}={text} is not a number")),
        Err(_) => Ok(default),
    }
}
