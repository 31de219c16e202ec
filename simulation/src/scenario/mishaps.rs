//! What happens to machines that run for years, and lasts: disks that are full or hang for a minute, no descriptors
//! left, replicas that stall, clocks that are an hour off, a site that is dark for days, disks that are not mounted
//! after a reboot.
//!
//! Short faults end before anything that is done every few seconds falls into them. These last across every such job,
//! and over queues that hold what half a minute brings. Nobody may have to do anything about them but give the machine
//! back what it lacks: everything goes on by itself, nothing is lost, and what each node says of its health is true all
//! the time.
//!
//! Nodes serve their players themselves here, as `marchland up` has them, so what a node says can be compared with what
//! its players see.

use std::ops::Range;

use rand::RngExt;
use rand_pcg::Pcg64Mcg;

use super::stack::{Phases, REGION, SHARDS, Variation, Weather, run};
use super::{Expected, Scenario, expected};
use crate::fault::{
    DaysDown, Fault, FaultKind, FullDisk, HangingDisk, Isolate, Kill, MissingMounts, NoDescriptors, Pause, PowerLoss,
    StalledWorkers, WrongClock,
};
use crate::plan::{Plan, Planned, Target, When};
use crate::seed::Seed;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "mishaps",
    purpose: "full stack: full, hung and missing disks, file descriptor exhaustion, stalls, clock skew, multi-day \
        outages; seconds to minutes of each",
    draw,
    run: |seed, plan, outcome| {
        let phases = Phases { load_ms: end_of(&plan), quiet_ms: QUIET_MS };
        run(seed, plan, outcome, &Variation { phases, ..VARIATION })
    },
    expects,
};

const VARIATION: Variation = Variation {
    edges: 0,
    players: 4,
    players_leave: true,
    weather: Weather::of,
    nodes_serve: true,
    is_operated: true,
    ..Variation::SMALL
};
/// Every node is asked whether it has recovered.
const QUIET_MS: u64 = 12_000;
/// The first mishap comes within this time, and so does each one after the beginning of the one before.
const NEXT_WITHIN_MS: u64 = 25_000;
/// Most mishaps of a seed, unless more are asked for.
const MISHAPS_MAX: usize = 3;
/// How long they last, in milliseconds: over a few jobs that come every second, over queues of some seconds, over all
/// of them.
const LASTS_MS: [Range<u64>; 3] = [2_000..10_000, 10_000..40_000, 40_000..100_000];
/// How often something short happens to a node meanwhile.
const STUMBLES: f64 = 0.4;

/// Kinds of mishaps.
const KINDS: [&str; 8] = [
    FullDisk::NAME,
    NoDescriptors::NAME,
    HangingDisk::NAME,
    StalledWorkers::NAME,
    Pause::NAME,
    DaysDown::NAME,
    WrongClock::NAME,
    MissingMounts::NAME,
];

fn expects() -> Vec<Expected> {
    let often = ["nodes that said they were not ready", "resumed sessions", "goodbyes"];
    let rare = ["nodes that missed their world", "nodes that were told to rejoin"];
    let kinds = KINDS.iter().map(|kind| expected(kind, 60));
    kinds
        .chain(often.iter().map(|name| expected(name, 20)))
        .chain(rare.iter().map(|name| expected(name, 200)))
        .collect()
}

/// When the last mishap of a plan is over.
fn end_of(plan: &Plan) -> u64 {
    plan.0.iter().map(|planned| planned.from_ms() + planned.lasts_ms).max().unwrap_or(0) + 1_000
}

fn draw(seed: Seed, faults: Option<usize>) -> Plan {
    let mut stream = seed.stream("mishaps");
    let few = stream.random_range(1..=MISHAPS_MAX);
    let mut begins_ms = 0;
    let mishaps = (0..faults.unwrap_or(few)).flat_map(|number| {
        let mut stream = seed.stream(&format!("mishap {number}"));
        begins_ms += stream.random_range(500..NEXT_WITHIN_MS);
        mishap(&mut stream, begins_ms, seed.stream(&format!("quota {number}")).random())
    });
    Plan(mishaps.collect())
}

fn mishap(stream: &mut Pcg64Mcg, at_ms: u64, is_quota: bool) -> Vec<Planned> {
    let length = [0, 0, 1, 1, 2][stream.random_range(0..5)];
    let lasts_ms = stream.random_range(LASTS_MS[length].clone());
    let kind = KINDS[stream.random_range(0..KINDS.len())];
    let (fault, lasts_ms) = match kind {
        FullDisk::NAME => {
            let full = FullDisk {
                room_bytes: [0, 80_000][stream.random_range(0..2)],
                writes_nothing: stream.random(),
                is_quota,
            };
            // The log goes on in its files, and so the keyed store is the first to be refused.
            let full = if is_quota { FullDisk { room_bytes: 0, writes_nothing: false, ..full } } else { full };
            (Fault::FullDisk(full), lasts_ms)
        }
        HangingDisk::NAME => (Fault::HangingDisk(HangingDisk { for_ms: lasts_ms }), lasts_ms),
        MissingMounts::NAME => {
            let missing =
                MissingMounts { back_after_ms: (0..SHARDS).map(|_| stream.random_range(500..lasts_ms)).collect() };
            (Fault::MissingMounts(missing), lasts_ms + 1_000)
        }
        // A player who waits for a site without power sees nothing, and nothing happens there.
        DaysDown::NAME => (Fault::DaysDown(DaysDown { days: stream.random_range(1..=3) }), lasts_ms.min(20_000)),
        WrongClock::NAME => {
            (Fault::WrongClock(WrongClock { by_ms: [-3_600_000, 3_600_000][stream.random_range(0..2)] }), lasts_ms)
        }
        NoDescriptors::NAME => (Fault::NoDescriptors(NoDescriptors), lasts_ms),
        Pause::NAME => (Fault::Pause(Pause), lasts_ms),
        _ => (Fault::StalledWorkers(StalledWorkers), lasts_ms),
    };
    let plan = |target, fault, at_ms, lasts_ms| Planned { when: When::AtMs(at_ms), target, fault, lasts_ms };
    // What comes from a common cause, as a full volume or one limit for all, befalls every node.
    let is_common = matches!(fault, Fault::FullDisk(_) | Fault::NoDescriptors(_)) && stream.random_bool(0.35);
    let targets: Vec<Target> = if is_common {
        (1..=SHARDS).map(|node| Target::Machine(format!("n{node}"))).collect()
    } else {
        vec![any_node(stream)]
    };
    let mut planned: Vec<Planned> =
        targets.into_iter().map(|target| plan(target, fault.clone(), at_ms, lasts_ms)).collect();
    if stream.random_bool(STUMBLES) {
        let stumbles = [Fault::Kill(Kill), Fault::PowerLoss(PowerLoss), Fault::Isolate(Isolate)];
        let (stumble, at_ms) = (stumbles[stream.random_range(0..3)].clone(), at_ms + stream.random_range(0..lasts_ms));
        planned.push(plan(any_node(stream), stumble, at_ms, stream.random_range(200..5_000)));
    }
    planned
}

/// The owner of the region as often as one of the others.
fn any_node(stream: &mut Pcg64Mcg) -> Target {
    match stream.random_range(0..4) {
        0 | 1 => Target::leader_of(REGION),
        _ => Target::FollowerOf(REGION.0, stream.random_range(0..SHARDS - 1)),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_kind_is_drawn_and_some_last_for_more_than_a_minute() {
        let plans: Vec<Plan> = (0..500).map(|seed| draw(Seed(seed), None)).collect();
        let entries = || plans.iter().flat_map(|plan| &plan.0);
        let kinds: BTreeSet<&str> = entries().map(|planned| planned.fault.name()).collect();
        assert!(KINDS.iter().all(|kind| kinds.contains(kind)), "{kinds:?}");
        for kind in KINDS.iter().filter(|kind| **kind != DaysDown::NAME) {
            let longest =
                entries().filter(|planned| planned.fault.name() == *kind).map(|planned| planned.lasts_ms).max();
            assert!(longest > Some(60_000), "{kind}: {longest:?}");
        }
        assert!(plans.iter().all(|plan| end_of(plan) < 200_000));
    }
}
