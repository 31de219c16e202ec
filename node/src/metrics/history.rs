//! The last hour of a world's load, for the console's charts.
//!
//! Each node measures the regions that it owns, and adds that to its replies in the comparison of clocks. Every node
//! therefore has the whole world's history without any further message.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use marchland_admin::http::{HISTORY_MS, SAMPLE_EVERY_MS};
use marchland_proto::cluster::LoadSample;
use marchland_region::RegionFacts;
use marchland_types::{GroupId, NodeId};

/// Cheap to clone; clones share.
#[derive(Clone, Default)]
pub(crate) struct History(Arc<Mutex<Samples>>);

#[derive(Default)]
struct Samples {
    own: Option<LoadSample>,
    /// Each region's counter at that time.
    handoffs: BTreeMap<GroupId, u64>,
    /// Of the nodes that have answered since then. A dead node's regions have other owners by now.
    peers: BTreeMap<NodeId, LoadSample>,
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

    pub(crate) fn own(&self) -> Option<LoadSample> {
        self.samples().own
    }

    pub(crate) fn hear(&self, node: NodeId, sample: Option<LoadSample>) {
        self.samples().peers.extend(sample.map(|sample| (node, sample)));
    }

    pub(crate) fn world(&self) -> Vec<LoadSample> {
        self.samples().world.iter().copied().collect()
    }

    /// Takes a sample. `regions` has every replica on this node, with its commit time in microseconds.
    pub(crate) fn record(&self, at_ms: u64, regions: &[(GroupId, RegionFacts, u32)]) {
        let Samples { own, handoffs, peers, world } = &mut *self.samples();
        let passed_ms = own.map_or(0, |last| at_ms.saturating_sub(last.at_ms));
        let of_region = |(group, RegionFacts { usage, sessions, .. }, commit_us): &(GroupId, RegionFacts, u32)| {
            let handed = handoffs.get(group).map_or(0, |before| usage.handoffs.saturating_sub(*before));
            LoadSample {
                at_ms,
                players: *sessions,
                awake: 1,
                step_sum_us: usage.step_us.into(),
                step_max_us: usage.step_us,
                commit_sum_us: (*commit_us).into(),
                commit_max_us: *commit_us,
                handoffs_per_min: (handed * 60_000).checked_div(passed_ms).unwrap_or(0) as u32,
            }
        };
        let awake = regions.iter().filter(|(_, facts, _)| facts.owner && !facts.asleep);
        let previous = own.replace(awake.map(of_region).fold(LoadSample { at_ms, ..LoadSample::default() }, add));
        *handoffs = regions.iter().map(|(group, facts, _)| (*group, facts.usage.handoffs)).collect();
        // The peers' samples are as old as this node's previous one.
        let Some(sample) = previous else { return };
        let at_ms = at_ms - at_ms % SAMPLE_EVERY_MS;
        world.retain(|earlier| (at_ms.saturating_sub(HISTORY_MS)..at_ms).contains(&earlier.at_ms));
        world.push_back(std::mem::take(peers).into_values().fold(LoadSample { at_ms, ..sample }, add));
    }
}

#[cfg(test)]
mod tests {
    use marchland_region::Usage;

    use super::*;

    fn region(id: u64, owner: bool, handoffs: u64) -> (GroupId, RegionFacts, u32) {
        let usage = Usage { step_us: 100, entry_bytes: 0, handoffs };
        (GroupId(id), RegionFacts { owner, sessions: 5, usage, ..RegionFacts::default() }, 900)
    }

    #[test]
    fn owners_are_counted_once_and_a_silent_node_drops_out() {
        let history = History::default();
        history.record(10_000, &[region(1, true, 50), region(2, false, 80)]);
        history.hear(NodeId(2), Some(LoadSample { players: 7, step_max_us: 300, ..LoadSample::default() }));
        history.record(20_000, &[region(1, true, 52), region(2, true, 81)]);
        history.record(30_000, &[]);
        let seen = Vec::from_iter(history.world().iter().map(|it| (it.players, it.step_max_us, it.handoffs_per_min)));
        assert_eq!(seen, [(12, 300, 0), (10, 100, 18)]);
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
