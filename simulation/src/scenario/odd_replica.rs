//! Replicas compute different states from the same log, while owners move. Every invariant must still hold.
//!
//! Machines crash or lose power at the first divergence, and a node with another executable also meets all standard
//! faults. One outcome is excused: see [`is_state_lost`].

use marchland_types::NodeId;
use rand::RngExt;

use super::stack::{GoesWrong, LOAD_MS, SHARDS, Variation, region, run, run_game};
use super::{Expected, Outcome, Scenario, borders, economy, expected, standard};
use crate::fault::{Fault, Kill, PassOn, PowerLoss};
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

/// From a divergence to a crash. The first values hit the tick before a majority has its hash, and the last its repair.
const DELAYS_MS: [u64; 8] = [0, 1, 3, 8, 20, 60, 150, 400];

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
    let crashes = plan.0.iter().filter(|it| matches!(it.fault, Fault::Kill(_) | Fault::PowerLoss(_))).count();
    let one_goes_wrong = mistake == Mistake::FlippedBit;
    let result = if trades(seed) {
        let variation =
            Variation { players: 4, verified: true, borders_move: 0.0, one_goes_wrong, ..borders::VARIATION };
        run_game::<economy::Economy>(seed, plan, outcome, &variation)
    } else {
        run(seed, plan, outcome, &Variation { one_goes_wrong, ..Variation::SMALL })
    };
    let is_excused = result.as_ref().is_err_and(|violation| is_state_lost(mistake, crashes, violation));
    odd::make(None);
    if is_excused {
        outcome.sometimes.insert("halted for a lost state".into(), 1);
        return Ok(());
    }
    result
}

/// Nondeterministic rules have agreed by chance on a majority, and all of those replicas have crashed. Nothing can
/// compute that state again, so the region must halt, and say so. Its players then wait, but nothing is taken back.
fn is_state_lost(mistake: Mistake, crashes: usize, violation: &Violation) -> bool {
    let only_waits = ["served-again", "served-at-end", "commands-answered"].contains(&violation.invariant.as_str());
    mistake == Mistake::HashMap && 2 * crashes > SHARDS as usize && odd::has_halted() && only_waits
}

fn draw(seed: Seed, faults: Option<usize>) -> Plan {
    let mut stream = seed.stream("odd plan");
    let regions = if trades(seed) { 4 } else { 1 };
    let mut plan = match mistake(seed) {
        Mistake::OtherExecutable(_) if regions == 4 => (economy::SCENARIO.draw)(seed, faults),
        Mistake::OtherExecutable(_) => standard::draw(seed, faults),
        Mistake::FlippedBit | Mistake::HashMap | Mistake::Clock => Plan::default(),
    };
    plan.0.extend(crashes(seed).into_iter().take(faults.unwrap_or(usize::MAX)));
    let moves = (0..faults.unwrap_or(6)).map(|_| Planned {
        when: When::AtMs(stream.random_range(0..LOAD_MS - 500)),
        target: Target::leader_of(region(stream.random_range(1..=regions))),
        fault: Fault::PassOn(PassOn),
        lasts_ms: 300,
    });
    plan.0.extend(moves);
    plan
}

/// Of one, two or all three replicas.
fn crashes(seed: Seed) -> Vec<Planned> {
    let mut stream = seed.stream("crashes");
    let first = stream.random_range(0..SHARDS);
    let count = [1, 1, 2, SHARDS][stream.random_range(0..4)];
    let crash = |number: u32| {
        let delay_ms = DELAYS_MS[stream.random_range(0..DELAYS_MS.len())];
        let at_point = When::AfterPoint { point: odd::DIVERGES.into(), hit: 1, after_ms: 0, delay_ms };
        let machine = Target::Machine(format!("n{}", (first + number) % SHARDS + 1));
        let (when, target) = match mistake(seed) {
            // Only one machine meets the point.
            Mistake::FlippedBit if number > 0 => (When::AtMs(GoesWrong::draw(seed).at_ms + 50 + delay_ms), machine),
            Mistake::FlippedBit => (at_point, Target::Whoever),
            // That is usually the owner.
            _ if count == 1 => (at_point, Target::Whoever),
            Mistake::OtherExecutable(_) | Mistake::HashMap | Mistake::Clock => (at_point, machine),
        };
        let fault = if stream.random_bool(0.5) { Fault::Kill(Kill) } else { Fault::PowerLoss(PowerLoss) };
        Planned { when, target, fault, lasts_ms: [20, 300, 1_500][stream.random_range(0..3)] }
    };
    (0..count).map(crash).collect()
}
