//! Assembles the demo's `App`. The server, the simulator, the bots and the code generator all get it here.
//!
//! New worlds have every feature. The switches exist for worlds that were created before a feature, which gain it by an
//! upgrade. Do not add another: a later change to the demo comes with a behaviour.

use marchland::{App, Bytes};
use prost::Message;

use crate::parameters_schema::parameters::Ground;
use crate::{Frontier, Parameters, economy, instances, movement, social};

/// The parts of the demo that a world has. The default is the current world.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Features {
    /// See [`social`]. Without it, a world runs [`Frontier`] alone, and has none of the others.
    pub social: bool,
    /// See [`instances`].
    pub instances: bool,
    /// See [`economy`].
    pub economy: bool,
    /// See [`movement`]. Only the built-in map has the inn.
    pub movement: bool,
}

/// The feature of this name is on, but `social` is off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("world.{0} needs world.social")]
pub struct NeedsSocial(&'static str);

impl Default for Features {
    fn default() -> Self {
        Self { social: true, instances: true, economy: true, movement: true }
    }
}

impl Features {
    /// Each switch, by its key in the `[world]` section.
    #[must_use]
    pub fn switches(self) -> [(&'static str, bool); 4] {
        [("social", self.social), ("economy", self.economy), ("instances", self.instances), ("movement", self.movement)]
    }

    /// Checks the dependencies between features.
    pub fn check(self) -> Result<(), NeedsSocial> {
        let orphan = self.switches().into_iter().find(|(_, is_on)| *is_on && !self.social);
        orphan.map_or(Ok(()), |(name, _)| Err(NeedsSocial(name)))
    }

    /// Every combination that makes an `App`, the current one first.
    pub fn of_all_apps() -> impl Iterator<Item = Self> {
        let both = || [true, false].into_iter();
        both().flat_map(move |movement| {
            both().flat_map(move |economy| {
                both().map(move |instances| Self { social: true, instances, economy, movement })
            })
        })
    }

    /// The game of a world that is created from these parameters. It always has [`social`].
    #[must_use]
    pub fn app(self, game: Frontier, parameters: impl Into<Bytes>) -> App {
        self.assemble(game, parameters.into())
    }

    /// Not generic, or each caller would compile the plugins again.
    fn assemble(self, game: Frontier, parameters: Bytes) -> App {
        let ground = Parameters::decode(&*parameters).ok().and_then(|parameters| parameters.ground);
        let has_inn = game.aurora().is_built_in() && matches!(ground, Some(Ground::Map(_)));
        let mut app = social::app(game, parameters);
        if self.instances {
            app.plugin(instances::plugin);
        }
        if self.economy {
            app.plugin(economy::plugin);
        }
        if self.movement {
            app.plugin(movement::plugin);
        }
        if self.movement && has_inn {
            app.plugin(movement::inn);
        }
        app
    }
}
