//! Operators publish patches, some with a migration, while nodes crash at each step.
//!
//! A seed runs one of three worlds: players trade, regions split and merge, or players visit instances. In half of the
//! seeds the nodes have no rules of their own, like the stock server.

use std::cell::Cell;
use std::marker::PhantomData;

use frontier::map::FrontierMap;
use frontier::{Edition, Frontier, open_parameters};
use marchland_region_core::Files;
use marchland_rules::prelude::*;
use marchland_rules::{Bytes, Publishable, Rules};
use rand::RngExt;

use super::economy::{self, Economy, Trading};
use super::instances::{self, Rooms};
use super::rebalance::{self, Plain};
use super::stack::publishing::{self, Patch};
use super::stack::{Variation, run_game};
use super::standard::{self, PUBLISH_POINTS};
use super::{Expected, Outcome, Scenario, borders, expected};
use crate::oracle::Violation;
use crate::plan::Plan;
use crate::seed::Seed;
use crate::studio::{Served, Studio};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "publish",
    purpose: "full stack: operators publish patches during trades, splits and instances; standard faults",
    draw: |seed, faults| {
        let regions = if Setting::of(seed) == Setting::Splits { 1 } else { 4 };
        standard::draw_on(seed, faults, standard::Ground { regions, points: PUBLISH_POINTS })
    },
    run,
    expects,
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Setting {
    Trade,
    Splits,
    Instances,
}

impl Setting {
    fn of(seed: Seed) -> Self {
        [Self::Trade, Self::Splits, Self::Instances][seed.stream("setting").random_range(0..3)]
    }

    fn parameters(self) -> Bytes {
        open_parameters(if self == Self::Splits { rebalance::SIDE_M } else { borders::SIDE_M }, 24).into()
    }
}

thread_local! {
    static SETTING: Cell<Setting> = const { Cell::new(Setting::Trade) };
    static IS_STOCK_SERVER: Cell<bool> = const { Cell::new(false) };
}

fn run(seed: Seed, plan: Plan, outcome: &mut Outcome) -> Result<(), Violation> {
    SETTING.set(Setting::of(seed));
    IS_STOCK_SERVER.set(seed.stream("stock server").random());
    let variation = Variation { is_published: true, ..borders::with_moves(seed, 4) };
    match SETTING.get() {
        Setting::Trade => {
            let gains_groups = seed.stream("growth").random_bool(0.25);
            run_game::<Patched<Economy>>(seed, plan, outcome, &Variation { gains_groups, ..variation })
        }
        Setting::Splits => {
            let variation = Variation { is_published: true, ..rebalance::VARIATION };
            run_game::<Patched<Trading<Plain>>>(seed, plan, outcome, &variation)
        }
        Setting::Instances => run_game::<Patched<Rooms>>(seed, plan, outcome, &variation),
    }
}

fn expects() -> Vec<Expected> {
    let others = ["goods counted", "regions split", "regions merged", "instances entered", "replicas moved"];
    let often = publishing::OUTCOMES.into_iter().chain(others).map(|name| expected(name, 100));
    PUBLISH_POINTS.iter().map(|point| expected(point.name, 300)).chain(often).collect()
}

/// It grows by the price in every tick, so a replica that switches at another entry has another state.
#[derive(Resource, Default)]
struct Rent {
    total: u64,
}

fn set_up(setting: Setting, mut map: FrontierMap, Patch { edition, price }: Patch) -> App {
    map.edition = Edition(edition);
    let mut app = match setting {
        Setting::Trade | Setting::Splits => economy::app(Frontier::on(map), setting.parameters()),
        Setting::Instances => instances::app(Frontier::on(map), setting.parameters()),
    };
    app.version(edition).track_setting("price", price);
    app.on_merged(|ctx, other: Rent| ctx.resource_mut::<Rent>().map(|rent| rent.total += other.total));
    app.every(Duration::from_millis(1), move |ctx| ctx.resource_mut::<Rent>().map(|rent| rent.total += price));
    app
}

/// The players of `S`, in a world that can be published to.
struct Patched<S>(PhantomData<S>);

impl<S: Studio> Studio for Patched<S> {
    const NAME: &'static str = S::NAME;
    const PURPOSE: &'static str = S::PURPOSE;
    type Game = Rules;
    type Player = S::Player;

    fn served() -> anyhow::Result<Served<Rules>> {
        let setting = SETTING.get();
        let map = FrontierMap::aurora()?;
        let files = if IS_STOCK_SERVER.get() { Files::new() } else { Patch::FIRST.files() };
        let game = Publishable::of_files(files, move |files| set_up(setting, map.clone(), Patch::of(files)));
        Ok(Served::new(game.app().build()?, setting.parameters()))
    }

    fn player(number: u64) -> S::Player {
        S::player(number)
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        S::conclude()
    }
}
