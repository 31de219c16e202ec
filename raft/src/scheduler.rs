//! Decides which group writes its next checkpoint and purges its log. One group at a time, so that many checkpoints
//! do not load the disk together. The group with the most unpersisted bytes above the limit comes first, then the one
//! that has waited longest. A few are chosen at a time, because there may be thousands.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

use marchland_types::GroupId;
use marchland_types::limits::LOG_MEMORY_MAX_BYTES;
use tokio::time::Instant;

use crate::group::Group;
use crate::node::NodeInner;

/// What decides about a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Candidate {
    group: GroupId,
    unpersisted_bytes: u64,
    /// Since it was first seen to have something to persist.
    age: Duration,
    /// See [`Machine::bulk_bytes`](crate::Machine::bulk_bytes).
    bulk_bytes: u64,
}

impl Candidate {
    fn is_heavy(&self, limit_bytes: u64) -> bool {
        let for_bulk = (self.bulk_bytes / BULK_PER_LOG_BYTE).min(LOG_MEMORY_MAX_BYTES as u64 / 4);
        self.unpersisted_bytes >= limit_bytes.max(for_bulk)
    }

    fn is_old(&self, limit_age: Duration) -> bool {
        let periods = (1 + self.bulk_bytes / BULK_PER_PERIOD_BYTES).min(PERIODS_MAX);
        self.unpersisted_bytes > 0 && self.age >= limit_age * periods as u32
    }
}

/// Longest pause after checkpoints that failed: as long as the disk may have had room again before it is noticed.
const PAUSE_MAX: Duration = Duration::from_secs(4);
/// What an idle group may leave unpersisted: about a day of backups' cuts.
const IDLE_BYTES: u64 = 16 * 1024;
/// Groups that are chosen before all are looked at again.
const AT_ONCE: usize = 16;
/// A checkpoint that is due to the size of the log writes at most this many bytes of bulk for each byte of the log.
const BULK_PER_LOG_BYTE: u64 = 8;
/// One that is due to age waits a further period for each such amount of bulk.
const BULK_PER_PERIOD_BYTES: u64 = 8 * 1024 * 1024;
/// Bounds the ticks that a restart replays.
const PERIODS_MAX: u64 = 15;

/// At most [`AT_ONCE`] groups, in the order of their turns.
fn choose(mut candidates: Vec<Candidate>, limit_bytes: u64, limit_age: Duration) -> Vec<GroupId> {
    let is_heavy = |c: &Candidate| c.is_heavy(limit_bytes);
    candidates.retain(|c| is_heavy(c) || c.is_old(limit_age));
    candidates.sort_by_key(|c| Reverse(if is_heavy(c) { (c.unpersisted_bytes, Duration::ZERO) } else { (0, c.age) }));
    candidates.iter().map(|c| c.group).take(AT_ONCE).collect()
}

/// Runs until the node is dropped.
pub(crate) async fn run(node: Weak<NodeInner>) {
    let Some(first) = node.upgrade() else { return };
    let pause = Duration::from_millis(first.timings().persist_check_ms);
    let (limit_bytes, limit_age) =
        (first.limits().persist_bytes, Duration::from_millis(first.timings().persist_age_ms));
    drop(first);
    // Since when groups have something to persist.
    let mut since: BTreeMap<GroupId, Instant> = BTreeMap::new();
    let mut wait = pause;
    loop {
        let Some(due) = node.upgrade().map(|node| node.beat.after(wait)) else { return };
        tokio::time::sleep_until(due).await;
        // Until something fails.
        let after_failure = (wait * 2).min(PAUSE_MAX.max(pause));
        wait = pause;
        loop {
            let Some(node) = node.upgrade() else { return };
            let groups = node.groups();
            drop(node);
            let now = Instant::now();
            since.retain(|id, _| {
                groups.binary_search_by_key(id, Group::id).is_ok_and(|at| groups[at].0.state.unpersisted_bytes() > 0)
            });
            let candidates: Vec<Candidate> = groups
                .iter()
                .map(|group| &group.0)
                .filter(|group| {
                    group.state.unpersisted_bytes() > if group.state.machine().is_idle() { IDLE_BYTES } else { 0 }
                })
                .filter(|group| group.fault().is_none() && group.state.halts().stuck().is_none())
                .map(|group| Candidate {
                    group: group.id(),
                    unpersisted_bytes: group.state.unpersisted_bytes(),
                    age: now - *since.entry(group.id()).or_insert(now),
                    bulk_bytes: group.state.machine().bulk_bytes(),
                })
                .collect();
            let chosen = choose(candidates, limit_bytes, limit_age);
            if chosen.is_empty() {
                break;
            }
            let mut failed = false;
            for id in chosen {
                let Ok(at) = groups.binary_search_by_key(&id, Group::id) else { continue };
                match groups[at].0.persist().await {
                    Ok(durable) => {
                        since.remove(&id);
                        tracing::debug!(group = %id, ?durable, "persisted");
                    }
                    Err(reason) => {
                        tracing::warn!(group = %id, %reason, "cannot persist the group's state");
                        failed = true;
                    }
                }
            }
            if failed {
                wait = after_failure;
                break;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn candidate(group: u64, unpersisted_bytes: u64, age_s: u64) -> Candidate {
        Candidate { group: GroupId(group), unpersisted_bytes, age: Duration::from_secs(age_s), bulk_bytes: 0 }
    }

    #[test]
    fn a_group_with_much_bulk_waits_for_a_longer_log_or_for_a_limited_time() {
        let is_due = |bulk_mb: u64, log_mb: u64, age_s| {
            let group = Candidate { bulk_bytes: bulk_mb << 20, ..candidate(1, log_mb << 20, age_s) };
            !choose(vec![group], 1 << 20, Duration::from_secs(60)).is_empty()
        };
        assert_eq!([is_due(7, 1, 0), is_due(96, 11, 779), is_due(96, 12, 0)], [true, false, true]);
        assert_eq!([is_due(96, 1, 780), is_due(700, 63, 899)], [true, false]);
        assert_eq!([is_due(700, 64, 0), is_due(700, 1, 900)], [true, true]);
    }

    #[test]
    fn the_heaviest_then_the_oldest_then_nobody() {
        let minute = Duration::from_secs(60);
        let all = [
            candidate(1, 100, 90),
            candidate(2, 900, 1),
            candidate(3, 1200, 1),
            candidate(4, 0, 999),
            candidate(5, 1, 91),
        ];
        let groups = |numbers: &[u64]| numbers.iter().map(|number| GroupId(*number)).collect::<Vec<_>>();
        assert_eq!(choose(all.to_vec(), 800, minute), groups(&[3, 2, 5, 1]));
        assert_eq!(choose(all.to_vec(), 5000, minute), groups(&[5, 1]));
        assert_eq!(choose(all[1..4].to_vec(), 5000, minute), []);
        let many = (0..100).map(|group| candidate(group, 1, 60 + group)).collect();
        assert_eq!(choose(many, 5000, minute), (84..100).rev().map(GroupId).collect::<Vec<_>>());
    }
}
