//! A placed world of 3 to 50 nodes. An operator moves replicas there and back, adds and drains nodes, and splits and
//! merges regions, while players cross borders and machines fail. Some worlds begin with every group on every node.
//!
//! In some seeds a node stays down for so long that its replicas are rebuilt elsewhere, or loses its data folder.

use marchland_node::config::GridConfig;
use rand::RngExt;

use super::borders;
use super::economy::run_with_trade;
use super::rebalance::Plain;
use super::stack::{Fleet, LOAD_MS, Phases, Variation};
use super::standard::{self, PLACEMENT_POINTS};
use super::{Expected, Scenario, expected};
use crate::fault::{Fault, FolderLoss, PowerLoss};
use crate::plan::{Plan, Planned, Target, When};
use crate::seed::Seed;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "placement",
    purpose: "full stack: 3 to 50 nodes, with replicas that move during play; standard faults",
    draw,
    run: |seed, plan, outcome| run_with_trade::<Plain>(seed, plan, outcome, &variation(seed)),
    expects,
};

/// Longer than the shortest time after which a silent node is repaired.
const REPAIR_LOAD_MS: u64 = 16_000;

/// What befalls one node for good.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Loss {
    None,
    Machine,
    Folder,
}

fn loss(seed: Seed) -> Loss {
    [Loss::Machine, Loss::Folder, Loss::None, Loss::None, Loss::None][seed.stream("loss").random_range(0..5)]
}

fn fleet(seed: Seed) -> Fleet {
    let mut random = seed.stream("fleet");
    let joiners = random.random_range(1..=2);
    let (founders, is_placed) = match random.random_range(0..40) {
        0 => (50 - joiners, true),
        1..=2 => (random.random_range(10..30), true),
        3..=12 => ([3, 5][random.random_range(0..2)], false),
        _ => (random.random_range(3..=8), true),
    };
    Fleet { founders, joiners, is_placed }
}

/// Only the regions of a single row are large enough to be split.
fn grid(seed: Seed) -> GridConfig {
    GridConfig { columns: 2, rows: seed.stream("grid").random_range(1..=2) }
}

fn variation(seed: Seed) -> Variation {
    let load_ms = if loss(seed) == Loss::Machine { REPAIR_LOAD_MS } else { LOAD_MS };
    let phases = Phases { load_ms, ..borders::VARIATION.phases };
    Variation {
        fleet: Some(fleet(seed)),
        grid: grid(seed),
        players: 4,
        borders_move: 0.0,
        phases,
        ..borders::VARIATION
    }
}

fn draw(seed: Seed, faults: Option<usize>) -> Plan {
    let mut plan =
        standard::draw_on(seed, faults, standard::Ground { regions: grid(seed).regions(), points: PLACEMENT_POINTS });
    let mut random = seed.stream("lost node");
    let target = Target::Machine(format!("n{}", random.random_range(1..=fleet(seed).founders.min(8))));
    let (fault, at_ms, lasts_ms) = match loss(seed) {
        Loss::None => return plan,
        Loss::Machine => (Fault::PowerLoss(PowerLoss), random.random_range(500..2_000), REPAIR_LOAD_MS),
        Loss::Folder => (Fault::FolderLoss(FolderLoss), random.random_range(500..5_000), 500),
    };
    plan.0.push(Planned { when: When::AtMs(at_ms), target, fault, lasts_ms });
    plan
}

fn expects() -> Vec<Expected> {
    let rare =
        ["replicas repaired", "replica moves cancelled", "worlds converted", "worlds of 50 nodes", "regions split"];
    let rare = PLACEMENT_POINTS.iter().map(|point| point.name).chain(rare);
    let often = [
        "replicas moved",
        "replicas that returned",
        "nodes added",
        "nodes taken out",
        "borders crossed",
        "goods counted",
    ];
    rare.map(|name| expected(name, 300)).chain(often.map(|name| expected(name, 30))).collect()
}
