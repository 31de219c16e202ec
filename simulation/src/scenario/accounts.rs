//! Built-in accounts on four regions. Patrons sign up and compete for a few names, a game master moves and bans them,
//! and machines fail. Ordinary players cross borders meanwhile, and an operator verifies the world.

use super::borders::{self, Corner};
use super::stack::{Variation, run_demo};
use super::{Expected, Scenario, expected};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "accounts",
    purpose: "full stack: accounts, characters and a game master on four regions; standard faults",
    draw: borders::SCENARIO.draw,
    run: |seed, plan, outcome| run_demo::<Corner>(seed, plan, outcome, &VARIATION),
    expects,
};

const VARIATION: Variation =
    Variation { players: 2, patrons: 5, verified: true, borders_move: 0.0, ..borders::VARIATION };

fn expects() -> Vec<Expected> {
    let names = [
        "accounts created",
        "characters created",
        "characters deleted",
        "characters undeleted",
        "characters erased",
        "names refused",
        "slots refused",
        "sessions ended by a ban",
        "sessions ended by a deletion",
        "account requests without an answer",
        "verified",
    ];
    names.map(|name| expected(name, 30)).into()
}
