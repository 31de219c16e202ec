//! A game's own bots and invariants, which `marchland drill` runs on a cluster whose nodes fail.
//!
//! Neither is part of the rules, so changing them needs no upgrade.

mod bot;

use marchland_region_core::{BotPlayer, WholeWorld};

pub use self::bot::{Bot, component_in_look};
use crate::data::Stored;
use crate::{App, Component, Entity, Item, Resource, Result};

type Behaviour = Box<dyn FnMut(&mut Bot<'_>)>;
type Check = Box<dyn Fn(&Snapshot<'_>) -> Result + Send + Sync>;

#[derive(Default)]
pub(crate) struct Drill {
    bots: Vec<Box<dyn Fn() -> Behaviour + Send + Sync>>,
    invariants: Vec<(&'static str, Check)>,
}

/// The entities and resources of all regions at one moment. See [`App::invariant`].
pub struct Snapshot<'a>(&'a WholeWorld<'a>);

impl Snapshot<'_> {
    /// Every entity that has this component.
    pub fn all<C: Component>(&self) -> impl Iterator<Item = (Entity, C)> {
        self.0.entities.iter().filter_map(|record| Some((record.entity(), record.get::<Stored<C>>()?.0)))
    }

    /// This resource, of each region that has changed it.
    pub fn resources<R: Resource>(&self) -> impl Iterator<Item = &R> {
        self.0.regions.iter().filter_map(|region| Some(&region.resource::<Stored<R>>()?.0))
    }

    /// Every item, with its holder.
    pub fn items(&self) -> impl Iterator<Item = (Entity, &Item)> {
        self.0.entities.iter().flat_map(|record| record.inventory.items.iter().map(|item| (record.entity(), item)))
    }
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
        let checks = self.app.drill.invariants.iter();
        checks.map(|(name, check)| (*name, check(&Snapshot(world)).map_err(|error| error.to_string()))).collect()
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
