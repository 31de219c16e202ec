//! The counter's leader is deposed behind a partition, and then receives old replies while it is being read.

use rand::RngExt;

use super::{GROUP, LOAD_MS, Variation, run};
use crate::fault::{Fault, FaultKind, LateReplies};
use crate::plan::{Plan, Planned, Target, When};
use crate::scenario::{Scenario, nothing};
use crate::seed::Seed;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "late-replies",
    purpose: "raft's reads: the counter's leader is cut off, and receives old replies after the next election",
    draw,
    run: |seed, plan, outcome| run(seed, plan, outcome, Variation::LateReplies),
    expects: nothing,
};

/// Leaves the group time to recover from one partition before the next.
const APART_MS: u64 = 3_500;

fn draw(seed: Seed, faults: Option<usize>) -> Plan {
    let mut stream = seed.stream("plan");
    let planned = (0..faults.unwrap_or(3) as u64).map(|number| Planned {
        when: When::AtMs((1_500 + number * APART_MS + stream.random_range(0..500)) % LOAD_MS),
        target: Target::leader_of(GROUP),
        fault: Fault::LateReplies(LateReplies::draw(&mut stream)),
        lasts_ms: stream.random_range(1_500..2_500),
    });
    Plan(planned.collect())
}
