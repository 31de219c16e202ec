//! The counter's preferred leader keeps stalling, alone or together with all other nodes.
//!
//! Alone, it must lose the group, and get it back only after it has recovered. If all nodes stall, an election would
//! help nobody, and the leader must stay.

use std::time::Duration;

use marchland_raft::{Group, Role};
use marchland_types::ReplicaId;
use rand::RngExt;

use super::node::{is_stopped, replica};
use super::{GROUP, NODES, Variation, run};
use crate::director::Director;
use crate::fault::{Fault, FaultKind, Stalls};
use crate::oracle::{self, Violation};
use crate::plan::{Plan, Planned, Target, When};
use crate::scenario::{Scenario, nothing};
use crate::seed::Seed;
use crate::world::World;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "stalls",
    purpose: "raft's timers: the counter's leader keeps stalling and must be replaced, unless all nodes stall",
    draw,
    run: |seed, plan, outcome| run(seed, plan, outcome, Variation::Stalls),
    expects: nothing,
};

const PREFERRED: u32 = 1;
const BEGIN_MS: u64 = 4_000;
/// Makes followers tolerate the longer stalls that follow. Without it, an ordinary election replaces the leader.
const FIRST_STALL: Stalls = Stalls { paused_ms: 300, runs_ms: 200 };
/// The first stalls of a node look like a failure or like overload.
const JUDGED_FROM_MS: u64 = 12_000;
const END_MS: u64 = 24_000;
const RECOVERED_MS: u64 = 35_000;
const CHECK_EVERY_MS: usize = 10;

/// The number of faults is part of the scenario.
fn draw(seed: Seed, _: Option<usize>) -> Plan {
    let mut stream = seed.stream("plan");
    let is_alone = stream.random();
    let stalling = if is_alone { PREFERRED..=PREFERRED } else { 1..=NODES };
    let planned = stalling.flat_map(|node| {
        let stalls = if is_alone {
            Stalls::draw(&mut stream)
        } else {
            // A round trip spans two pauses, and followers support a silent leader for only three seconds.
            Stalls { paused_ms: stream.random_range(400..900), runs_ms: stream.random_range(100..400) }
        };
        let during = |stalls, at_ms, until_ms| Planned {
            when: When::AtMs(at_ms),
            target: Target::Machine(format!("n{node}")),
            fault: Fault::Stalls(stalls),
            lasts_ms: until_ms - at_ms,
        };
        let at_ms = BEGIN_MS + stream.random_range(0..500);
        let first = is_alone.then(|| during(FIRST_STALL, at_ms - 500, at_ms - 50));
        first.into_iter().chain([during(stalls, at_ms, END_MS)])
    });
    Plan(planned.collect())
}

/// Hands the group to the preferred node whenever raft allows it, as a node does with its regions.
pub(super) async fn hand_back(group: Group) {
    loop {
        tokio::time::sleep(Duration::from_millis(250)).await;
        let leads = matches!(group.status().role, Role::Leader(_));
        if leads && !is_stopped() && group.can_take_over(replica(PREFERRED)) {
            // A refused transfer is tried again.
            let _ = group.transfer_leadership(replica(PREFERRED)).await;
        }
    }
}

/// Runs the faults, and checks who leads meanwhile.
pub(super) fn watch(world: &mut World, director: &mut Director, plan: &Plan) -> Result<(), Violation> {
    let stalls = |node: u32| plan.0.iter().any(|planned| planned.target == Target::Machine(format!("n{node}")));
    let stalling = (1..=NODES).filter(|node| stalls(*node)).count();
    let leader = || oracle::leader_of(GROUP).map(ReplicaId::node).map(|node| node.0);
    director.run(world, JUDGED_FROM_MS)?;
    let first = leader();
    for at_ms in (JUDGED_FROM_MS..END_MS).step_by(CHECK_EVERY_MS) {
        director.run(world, at_ms)?;
        if stalling == 1 && leader().is_some_and(stalls) {
            return Err(Violation::new("healthy-node-leads", format!("the stalling node leads at {at_ms} ms")));
        }
        if stalling == NODES as usize && leader() != first {
            return Err(Violation::new("no-needless-election", format!("the leader changed at {at_ms} ms")));
        }
    }
    director.run(world, RECOVERED_MS)?;
    if leader() != Some(PREFERRED) {
        return Err(Violation::new("healthy-node-leads", "the preferred node has recovered, and does not lead"));
    }
    Ok(())
}
