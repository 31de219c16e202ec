//! `marchland replay`, and the trait through which all commands reach the game.

use std::process::ExitCode;

use marchland_bots::Drilled;
use marchland_region_core::Game;
pub use marchland_replay::*;

use crate::config::WorldConfig;
use crate::seams::Production;
use crate::served::{AnyServed, Serve};

/// [`Serve`], for commands that do not know the game's type.
pub trait AnyServe {
    /// Makes the game that a node runs.
    ///
    /// # Errors
    /// Those of [`Serve`].
    fn serve(&self, world: &WorldConfig) -> anyhow::Result<AnyServed<Production>>;
    /// Runs `marchland replay`.
    ///
    /// # Errors
    /// Those of [`main`].
    fn replay(&self, args: &ReplayArgs) -> anyhow::Result<ExitCode>;
    /// Makes the game for `marchland drill`.
    ///
    /// # Errors
    /// Those of [`Serve`].
    fn drilled(&self, _world: &WorldConfig) -> anyhow::Result<Box<dyn Drilled>> {
        anyhow::bail!("this server does not support drills")
    }
}

impl<G: Game> AnyServe for Serve<G> {
    fn serve(&self, world: &WorldConfig) -> anyhow::Result<AnyServed<Production>> {
        Ok(self(world)?.into())
    }

    fn replay(&self, args: &ReplayArgs) -> anyhow::Result<ExitCode> {
        main(args, *self)
    }

    fn drilled(&self, world: &WorldConfig) -> anyhow::Result<Box<dyn Drilled>> {
        Ok(Box::new(self(world)?.game))
    }
}
