//! The demo world as the simulation plays it: players who walk to ore, gather it, drop some and pick it up again.

use std::f32::consts::TAU;
use std::marker::PhantomData;
use std::sync::Arc;

use anyhow::Context;
use frontier::gatherer::Gatherer;
use frontier::{Edition, Features, Frontier, action, map_parameters};
use marchland_rules::Rules;
use marchland_types::ItemId;
use rand::RngExt;

use super::{Outcome, Plan, Seed, Variation, Violation, WorldKind, installed_edition, run_game};
use crate::studio::{Action, Code, Deeds, Moment, Move, Player, RegionInvariant, Reply, Served, Studio};

/// Runs a world of the demo, as an `App` unless this run's kind of world has the bare trait.
pub(in crate::scenario) fn run_demo<S: Studio<Game = Frontier>>(
    seed: Seed,
    plan: Plan,
    outcome: &mut Outcome,
    variation: &Variation,
) -> Result<(), Violation> {
    let run = if WorldKind::current().is_app() { run_game::<AsApp<S>> } else { run_game::<S> };
    run(seed, plan, outcome, variation)
}

/// The same world with all of the demo's features, as `init` deploys it.
pub(in crate::scenario) struct AsApp<S>(PhantomData<S>);

impl<S: Studio<Game = Frontier>> Studio for AsApp<S> {
    const NAME: &'static str = S::NAME;
    const PURPOSE: &'static str = S::PURPOSE;
    const PLAYERS_TRADE: bool = false;
    type Game = Rules;
    type Player = S::Player;

    fn served() -> anyhow::Result<Served<Rules>> {
        let Served { game, parameters, .. } = S::served()?;
        let game = Arc::into_inner(game).context("the game is shared")?;
        Ok(Served::new(Features::default().app(game, parameters.clone()).build()?, parameters))
    }

    fn player(number: u64) -> S::Player {
        S::player(number)
    }

    fn invariants() -> Vec<Box<dyn RegionInvariant<Rules>>> {
        vec![Box::new(Edition(installed_edition()))]
    }
}

/// The demo world.
pub(super) struct Demo;

impl Studio for Demo {
    const NAME: &'static str = "demo";
    const PURPOSE: &'static str = "the demo world";
    type Game = Frontier;
    type Player = Forager;

    fn served() -> anyhow::Result<Served<Frontier>> {
        Ok(Served::new(Frontier::new()?, map_parameters()))
    }

    fn player(_number: u64) -> Forager {
        Forager::default()
    }
}

/// Gathers ore.
#[derive(Default)]
pub(in crate::scenario) struct Forager(Gatherer);

impl Player for Forager {
    fn act(&mut self, Moment { view, random, .. }: &mut Moment<'_>) -> Deeds {
        let others = view.others().map(|(_, other)| (other.kind, other.position()));
        let choice = self.0.choose([view.own().x, view.own().z], others, || random.random());
        let [x, z] = choice.heading;
        let step = Move { x, z, yaw: (z.atan2(x).rem_euclid(TAU) / TAU * 256.0) as u32 & 255 };
        Deeds { step, actions: Vec::from_iter(choice.action.map(|(code, body)| Action { code, body: body.into() })) }
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        let Some(code) = code else { return Ok(Vec::new()) };
        if reply.code != Code::Ok as u32 {
            return Ok(Vec::new());
        }
        let item = self.0.succeeded(code, &reply.body).map_err(|error| error.to_string())?;
        match item {
            Some(item) if code == action::GATHER => Ok(vec![ItemId(item)]),
            _ => Ok(Vec::new()),
        }
    }
}

#[cfg(test)]
mod tests {
    use marchland_region_core::Game;

    use super::*;

    #[test]
    fn the_shipped_world_has_the_schema_of_a_new_one() {
        let current = Features::default().app(Frontier::new().unwrap(), map_parameters()).build().unwrap();
        let shipped = AsApp::<Demo>::served().unwrap().game;
        assert_eq!((shipped.schema(), shipped.content_hash()), (current.schema(), current.content_hash()));
    }
}
