//! Finds the oldest message in any queue of each group that this node leads.

use std::collections::BTreeMap;

use marchland_admin::health::facts::ReplicaFacts;
use marchland_proto::cluster::{QueueAge, QueueKind};
use marchland_router::Stalls;

/// Adds the channels to the queues that the replicas have reported themselves.
pub(super) fn add_channels(replicas: &mut [ReplicaFacts], stalls: &Stalls) {
    let stuck = stalls.stuck();
    let mut channels = BTreeMap::<_, Vec<_>>::new();
    for (from, to, age) in stalls.oldest() {
        let stuck = stuck.contains(&(from, to));
        let age_ms = age.as_millis() as u64;
        let queue = QueueAge { kind: QueueKind::Channel.into(), to_group: to.0, age_ms, stuck };
        channels.entry(from).or_default().push(queue);
    }
    for replica in replicas {
        let all = channels.remove(&replica.group).into_iter().flatten().chain(replica.queue);
        replica.queue = if replica.leads { all.max_by_key(|queue| queue.age_ms) } else { None };
    }
}
