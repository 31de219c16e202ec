//! A world of one region is split, merged and moved by orders that cross each other, and by the balancer. Players come
//! and go, and nodes crash at each step. Every operation ends, and the map covers the ground at all times.

use std::time::Duration;

use frontier::map::FrontierMap;
use frontier::{Frontier, open_parameters};
use rand::RngExt;

use super::borders::{self, Wayfarer};
use super::economy::run_with_trade;
use super::stack::{ONE_REGION, Variation};
use super::standard::{self, OPERATION_POINTS};
use super::{Expected, Scenario, expected};
use crate::studio::{Served, Studio};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "rebalance",
    purpose: "full stack: regions split, merge and move, and nodes join and leave, during play; standard faults",
    draw: |seed, faults| standard::draw_on(seed, faults, standard::Ground { regions: 1, points: OPERATION_POINTS }),
    run: |seed, plan, outcome| run_with_trade::<Plain>(seed, plan, outcome, &VARIATION),
    expects,
};

pub(super) const VARIATION: Variation =
    Variation { grid: ONE_REGION, players: 4, borders_move: 0.0, is_rebalanced: true, ..borders::VARIATION };
/// Room for three regions in a row.
pub(super) const SIDE_M: f32 = 200.0;

fn expects() -> Vec<Expected> {
    let rare = OPERATION_POINTS.iter().map(|point| point.name).chain([
        "operations cancelled",
        "operations of the balancer",
        "nodes added",
        "nodes taken out",
    ]);
    let often =
        ["regions split", "regions merged", "regions moved", "orders refused", "borders crossed", "goods counted"];
    rare.map(|name| expected(name, 200)).chain(often.map(|name| expected(name, 20))).collect()
}

/// Open land.
pub(super) struct Plain;

impl Studio for Plain {
    const NAME: &'static str = "plain";
    const PURPOSE: &'static str = "open land to be divided";
    type Game = Frontier;
    type Player = Wayfarer;

    fn served() -> anyhow::Result<Served<Frontier>> {
        Ok(Served::new(Frontier::on(FrontierMap::aurora()?), open_parameters(SIDE_M, 48)))
    }

    fn player(_number: u64) -> Wayfarer {
        // Where the lines are drawn.
        Wayfarer::going(Duration::from_secs(8), |_, random| [0, 1].map(|_| SIDE_M * random.random_range(0.3..0.7)))
    }
}
