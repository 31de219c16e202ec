//! A world of two regions gets other rules, with a migration, while players cross their border and nodes crash at each
//! step. Whatever happens, an operator who gives the order again comes to an end.

use marchland_node::config::GridConfig;

use super::borders::{self, Corner};
use super::economy::run_with_trade;
use super::stack::Variation;
use super::standard::{self, UPGRADE_POINTS};
use super::{Expected, Scenario, expected};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "upgrade",
    purpose: "full stack: two regions upgrade their rules while nodes are replaced one at a time; standard faults",
    draw: |seed, faults| {
        standard::draw_on(seed, faults, standard::Ground { regions: GRID.columns * GRID.rows, points: UPGRADE_POINTS })
    },
    run: |seed, plan, outcome| run_with_trade::<Corner>(seed, plan, outcome, &VARIATION),
    expects,
};

const GRID: GridConfig = GridConfig { columns: 2, rows: 1 };
const VARIATION: Variation =
    Variation { grid: GRID, players: 4, borders_move: 0.0, is_upgraded: true, ..borders::VARIATION };

fn expects() -> Vec<Expected> {
    let points = UPGRADE_POINTS.iter().map(|point| expected(point.name, 200));
    points
        .chain(
            ["upgrades", "upgrades ordered again", "borders crossed", "goods counted"].map(|name| expected(name, 20)),
        )
        .collect()
}
