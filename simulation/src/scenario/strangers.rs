//! Strangers who know all that can be counted of the players' sessions, and not their secrets, while players come, go
//! and change edges and machines fail: nobody gets in, and no player loses a session over it.

use super::stack::{Variation, run};
use super::{Expected, Scenario, expected, standard};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "strangers",
    purpose: "full stack: other clients try to resume players' sessions without their secrets; standard faults",
    draw: standard::draw,
    run: |seed, plan, outcome| run(seed, plan, outcome, &VARIATION),
    expects,
};

const VARIATION: Variation =
    Variation { edges: standard::EDGES, strangers: 2, players_leave: true, players_wander: 0.3, ..Variation::SMALL };

fn expects() -> Vec<Expected> {
    ["strangers refused", "resumed sessions", "goodbyes"].map(|name| expected(name, 20)).into()
}
