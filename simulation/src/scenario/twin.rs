//! A restored or cloned copy of the cluster starts next to it, and can reach it. Then the original's nodes fail and
//! return. Its members and its state must be unaffected.

use super::stack::{Variation, run};
use super::{Expected, Scenario, expected, lost_folder};
use crate::plan::Plan;
use crate::seed::Seed;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "twin",
    purpose: "full stack: a restored or cloned copy of the cluster can reach the original, whose nodes then fail",
    draw,
    run: |seed, plan, outcome| {
        run(seed, plan, outcome, &Variation { has_twin: true, verified: true, ..Variation::SMALL })
    },
    expects,
};

/// The twin makes its first contact before this. A copy that first calls while its original is down cannot be told
/// from a node that has moved.
const FAULTS_FROM_MS: u64 = 3_000;

fn draw(seed: Seed, faults: Option<usize>) -> Plan {
    Plan((0..faults.unwrap_or(3)).map(|number| lost_folder::stumble(seed, number, FAULTS_FROM_MS)).collect())
}

fn expects() -> Vec<Expected> {
    ["cloned twins", "restored twins", "machines with a number in use", "strangers reported"]
        .map(|name| expected(name, 40))
        .into()
}
