//! The last hour of a world's load, for the console's charts.
//!
//! Each node measures its replicas, and adds that to its replies in the comparison of clocks. Every node therefore has
//! the whole world's history without any further message.
//!
//! Times come from the regions' owners. Players and handoffs come from each region's most advanced replica, because the
//! last sample of an owner that dies may never arrive.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use marchland_admin::http::{HISTORY_MS, SAMPLE_EVERY_MS};
use marchland_proto::cluster::{LoadSample, ReplicaLoad};
use marchland_region::RegionFacts;
use marchland_types::limits::TICK_MS;
use marchland_types::{GroupId, NodeId};

/// Cheap to clone; clones share.
#[derive(Clone, Default)]
pub(crate) struct History(Arc<Mutex<Samples>>);

#[derive(Default)]
struct Samples {
    /// Of the regions that this node owns.
    own: Option<LoadSample>,
    /// Its replicas that tick, and have players or handoffs.
    busy: Vec<ReplicaLoad>,
    /// Each replica's tick and count of handoffs at that time.
    counters: BTreeMap<GroupId, (u64, u64)>,
    /// Of the nodes that have answered since then.
    peers: BTreeMap<NodeId, (LoadSample, Vec<ReplicaLoad>)>,
    world: VecDeque<LoadSample>,
}

fn add(sum: LoadSample, other: LoadSample) -> LoadSample {
    LoadSample {
        at_ms: sum.at_ms,
        players: sum.players.saturating_add(other.players),
        awake: sum.awake.saturating_add(other.awake),
        step_sum_us: sum.step_sum_us.saturating_add(other.step_sum_us),
        step_max_us: sum.step_max_us.max(other.step_max_us),
        commit_sum_us: sum.commit_sum_us.saturating_add(other.commit_sum_us),
        commit_max_us: sum.commit_max_us.max(other.commit_max_us),
        handoffs_per_min: sum.handoffs_per_min.saturating_add(other.handoffs_per_min),
    }
}

impl History {
    fn samples(&self) -> MutexGuard<'_, Samples> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn own(&self) -> (Option<LoadSample>, Vec<ReplicaLoad>) {
        let samples = self.samples();
        (samples.own, samples.busy.clone())
    }

    pub(crate) fn hear(&self, node: NodeId, sample: Option<LoadSample>, replicas: Vec<ReplicaLoad>) {
        self.samples().peers.extend(sample.map(|sample| (node, (sample, replicas))));
    }

    pub(crate) fn world(&self) -> Vec<LoadSample> {
        self.samples().world.iter().copied().collect()
    }

    /// Takes a sample. `regions` has every replica on this node, with its commit time in microseconds.
    pub(crate) fn record(&self, at_ms: u64, regions: &[(GroupId, RegionFacts, u32)]) {
        let Samples { own, busy, counters, peers, world } = &mut *self.samples();
        let passed_ms = own.map_or(0, |last| at_ms.saturating_sub(last.at_ms));
        let (mut owned, mut replicas) = (LoadSample { at_ms, ..LoadSample::default() }, Vec::new());
        busy.clear();
        for &(group, RegionFacts { usage, sessions: players, tick, owner, asleep, .. }, commit_us) in regions {
            let (ticks, handed) = counters
                .get(&group)
                .map_or((0, 0), |before| (tick.0.saturating_sub(before.0), usage.handoffs.saturating_sub(before.1)));
            // A replica that catches up applies the handoffs of minutes within seconds.
            let handoffs_per_min = (handed * 60_000 / passed_ms.max(ticks * TICK_MS).max(1)) as u32;
            let replica = ReplicaLoad { group: group.0, tick: tick.0, players, handoffs_per_min };
            replicas.push(replica);
            busy.extend((ticks > 0 && (players > 0 || handed > 0)).then_some(replica));
            if owner && !asleep {
                let sample = LoadSample {
                    at_ms,
                    players,
                    awake: 1,
                    step_sum_us: usage.step_us.into(),
                    step_max_us: usage.step_us,
                    commit_sum_us: commit_us.into(),
                    commit_max_us: commit_us,
                    handoffs_per_min,
                };
                owned = add(owned, sample);
            }
        }
        *counters = regions.iter().map(|(group, facts, _)| (*group, (facts.tick.0, facts.usage.handoffs))).collect();
        // The peers' samples are as old as this node's previous one.
        let Some(previous) = own.replace(owned) else { return };
        let (at_ms, peers) = (at_ms - at_ms % SAMPLE_EVERY_MS, std::mem::take(peers));
        let mut sum = peers.values().map(|(sample, _)| *sample).fold(LoadSample { at_ms, ..previous }, add);
        replicas.extend(peers.into_values().flat_map(|(_, busy)| busy));
        replicas.sort_by_key(|replica| (replica.group, std::cmp::Reverse(replica.tick)));
        replicas.dedup_by_key(|replica| replica.group);
        let total = |count: fn(&ReplicaLoad) -> u32| replicas.iter().map(count).fold(0, u32::saturating_add);
        sum.players = total(|replica| replica.players);
        sum.handoffs_per_min = total(|replica| replica.handoffs_per_min);
        world.retain(|earlier| (at_ms.saturating_sub(HISTORY_MS)..at_ms).contains(&earlier.at_ms));
        world.push_back(sum);
    }
}

#[cfg(test)]
mod tests {
    use marchland_region::Usage;
    use marchland_types::Tick;

    use super::*;

    fn region(id: u64, owner: bool, tick: u64, handoffs: u64) -> (GroupId, RegionFacts, u32) {
        let usage = Usage { step_us: 100, entry_bytes: 0, handoffs };
        (GroupId(id), RegionFacts { owner, tick: Tick(tick), sessions: 5, usage, ..RegionFacts::default() }, 900)
    }

    fn seen(history: &History) -> Vec<(u32, u32, u32)> {
        history.world().iter().map(|it| (it.players, it.step_max_us, it.handoffs_per_min)).collect()
    }

    #[test]
    fn owners_are_counted_once_and_a_silent_node_drops_out() {
        let history = History::default();
        history.record(10_000, &[region(1, true, 0, 50), region(2, false, 0, 80)]);
        let busy = vec![ReplicaLoad { group: 3, players: 7, ..ReplicaLoad::default() }];
        history.hear(NodeId(2), Some(LoadSample { players: 7, step_max_us: 300, ..LoadSample::default() }), busy);
        history.record(20_000, &[region(1, true, 200, 50), region(2, true, 200, 80)]);
        history.record(30_000, &[region(1, true, 400, 52), region(2, true, 400, 81)]);
        assert_eq!(seen(&history), [(17, 300, 0), (10, 100, 18)]);
    }

    #[test]
    fn players_count_once_whether_no_node_or_two_report_as_the_owner() {
        for owner in [false, true] {
            let (host, other) = (History::default(), History::default());
            host.record(10_000, &[region(1, owner, 0, 0)]);
            host.record(20_000, &[region(1, owner, 200, 1)]);
            other.record(20_000, &[]);
            (2..=3).for_each(|node| other.hear(NodeId(node), host.own().0, host.own().1));
            other.record(30_000, &[]);
            assert_eq!([seen(&host), seen(&other)], [[(5, if owner { 100 } else { 0 }, 6)]; 2]);
        }
    }

    #[test]
    fn a_replayed_log_is_no_spike_of_handoffs() {
        let history = History::default();
        history.record(10_000, &[region(1, false, 0, 0)]);
        history.record(20_000, &[region(1, true, 6_000, 50)]);
        assert_eq!((seen(&history)[0].2, history.own().0.unwrap().handoffs_per_min), (10, 10));
    }

    #[test]
    fn one_hour_is_kept_even_if_the_clock_goes_back() {
        let history = History::default();
        (0..2_000).for_each(|step| history.record(step * 5_000, &[]));
        assert_eq!(history.world().len(), 361);
        history.record(0, &[]);
        assert_eq!(history.world().len(), 1);
    }
}
