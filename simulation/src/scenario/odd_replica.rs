//! Replicas compute different states from the same log, while owners move. Every invariant must still hold.
//!
//! A node with another executable meets all standard faults. Rules that are not deterministic, and a flipped bit, meet
//! one power loss. It does not coincide with the first divergence, because the README lists that as a limit.

use marchland_types::NodeId;
use rand::RngExt;

use super::stack::{GoesWrong, LOAD_MS, SHARDS, Variation, region, run, run_game};
use super::{Expected, Outcome, Scenario, borders, economy, expected, standard};
use crate::fault::{Fault, PassOn, PowerLoss};
use crate::oracle::Violation;
use crate::plan::{Plan, Planned, Target, When};
use crate::seed::Seed;
use crate::studio::odd::{self, Mistake};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "odd-replica",
    purpose: "full stack: replicas diverge, by another executable, a clock, a HashMap or a flipped bit",
    draw,
    run: run_with_mistake,
    expects,
};

/// By then, a divergence has been repaired.
const REPAIRED_WITHIN_MS: u64 = 1_500;
/// By then, rules that are not deterministic have diverged once.
const NOTICED_BY_MS: u64 = 5_000;

fn expects() -> Vec<Expected> {
    let often =
        ["owner's state went wrong", "follower's state went wrong", "odd state noticed", "odd executable owned"];
    often.into_iter().chain(["goods counted", "leadership-transfer"]).map(|name| expected(name, 40)).collect()
}

fn mistake(seed: Seed) -> Mistake {
    let mut stream = seed.stream("mistake");
    match stream.random_range(0..5) {
        0 => Mistake::FlippedBit,
        1 => Mistake::HashMap,
        2 => Mistake::Clock,
        // Leadership is passed on between the first two nodes.
        _ => Mistake::OtherExecutable(NodeId(stream.random_range(1..=2))),
    }
}

/// Whether the players trade on four regions, instead of gathering in one.
fn trades(seed: Seed) -> bool {
    seed.stream("trades").random_bool(0.25)
}

fn run_with_mistake(seed: Seed, plan: Plan, outcome: &mut Outcome) -> Result<(), Violation> {
    let mistake = mistake(seed);
    odd::make(Some(mistake));
    crate::trace::world("mistake", format_args!("{mistake:?}"));
    let one_goes_wrong = mistake == Mistake::FlippedBit;
    let result = if trades(seed) {
        let variation =
            Variation { players: 4, verified: true, borders_move: 0.0, one_goes_wrong, ..borders::VARIATION };
        run_game::<economy::Economy>(seed, plan, outcome, &variation)
    } else {
        run(seed, plan, outcome, &Variation { one_goes_wrong, ..Variation::SMALL })
    };
    odd::make(None);
    result
}

fn draw(seed: Seed, faults: Option<usize>) -> Plan {
    let mut stream = seed.stream("odd plan");
    let regions = if trades(seed) { 4 } else { 1 };
    let mut plan = match mistake(seed) {
        Mistake::OtherExecutable(_) if regions == 4 => (economy::SCENARIO.draw)(seed, faults),
        Mistake::OtherExecutable(_) => standard::draw(seed, faults),
        Mistake::FlippedBit => power_loss(seed, faults, GoesWrong::draw(seed).at_ms + REPAIRED_WITHIN_MS),
        Mistake::HashMap | Mistake::Clock => power_loss(seed, faults, NOTICED_BY_MS),
    };
    let moves = (0..faults.unwrap_or(6)).map(|_| Planned {
        when: When::AtMs(stream.random_range(0..LOAD_MS - 500)),
        target: Target::leader_of(region(stream.random_range(1..=regions))),
        fault: Fault::PassOn(PassOn),
        lasts_ms: 300,
    });
    plan.0.extend(moves);
    plan
}

fn power_loss(seed: Seed, faults: Option<usize>, from_ms: u64) -> Plan {
    let mut stream = seed.stream("plan");
    let few = stream.random_range(0..=2_usize);
    let loss = |_| Planned {
        when: When::AtMs(stream.random_range(from_ms..LOAD_MS)),
        target: Target::Machine(format!("n{}", stream.random_range(1..=SHARDS))),
        fault: Fault::PowerLoss(PowerLoss),
        lasts_ms: [20, 300, 1_500][stream.random_range(0..3)],
    };
    Plan((0..faults.unwrap_or(few).min(1)).map(loss).collect())
}
