//! A game's own bots and invariants, which `marchland drill` runs on a cluster whose nodes fail.
//!
//! Neither is part of the rules, so changing them needs no upgrade.

mod bot;
mod queues;
mod snapshot;

use marchland_region_core::{BotPlayer, WholeWorld};

pub use self::bot::{Bot, component_in_look};
pub use self::snapshot::Snapshot;
use crate::{App, Result};

type Behaviour = Box<dyn FnMut(&mut Bot<'_>)>;
type Check = Box<dyn Fn(&Snapshot<'_>) -> Result + Send + Sync>;

#[derive(Default)]
pub(crate) struct Drill {
    pub(crate) bots: Vec<Box<dyn Fn() -> Behaviour + Send + Sync>>,
    invariants: Vec<(&'static str, Check)>,
}

impl App {
    /// Adds a kind of bot for drills and the simulator. `behaviour` runs about ten times a second, and each bot has its
    /// own clone of it. The bots are divided evenly among all kinds and the built-in one, which acts at random.
    pub fn bot(&mut self, behaviour: impl FnMut(&mut Bot<'_>) + Clone + Send + Sync + 'static) -> &mut Self {
        self.drill.bots.push(Box::new(move || Box::new(behaviour.clone())));
        self
    }

    /// Adds a condition that the whole world must meet whenever its players are at rest. A refusal is a violation.
    /// Drills check it, and so does [`TestWorld::check_invariants`](crate::testing::TestWorld::check_invariants).
    pub fn invariant(
        &mut self,
        name: &'static str,
        check: impl Fn(&Snapshot<'_>) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.drill.invariants.push((name, Box::new(check)));
        self
    }
}

impl crate::Rules {
    pub(crate) fn check_invariants(&self, world: &WholeWorld<'_>) -> Vec<(&'static str, Result<(), String>)> {
        let mut snapshot = Snapshot::new(self, world);
        let mut run = |check: &Check| match (check(&snapshot), snapshot.incomplete.take()) {
            (Err(error), Some(name)) => Err(format!("{error} (the {name} of closed instances was too large to keep)")),
            (result, _) => result.map_err(|error| error.to_string()),
        };
        self.app.drill.invariants.iter().map(|(name, check)| (*name, run(check))).collect()
    }

    pub(crate) fn bot_player(&self, number: usize) -> BotPlayer<'_> {
        let kinds = &self.app.drill.bots;
        let mut behaviour = match kinds.get(number % (kinds.len() + 1)) {
            Some(make) => make(),
            None => Box::new(|bot: &mut Bot<'_>| bot.play_randomly()),
        };
        let mut memory = bot::Memory::default();
        Box::new(move |turn| behaviour(&mut Bot::new(self, turn, &mut memory)))
    }
}
