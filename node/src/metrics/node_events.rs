//! When the world's nodes started, crashed and stopped responding, for the console.
//!
//! Each node keeps what it has seen in memory, so the survivors of a crash can report it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use marchland_admin::health::REACHED_WITHIN;
use marchland_admin::health::facts::PeerFacts;
use marchland_admin::http::NODE_EVENTS_MAX;
use marchland_proto::cluster::{NodeEvent, NodeEventKind};
use marchland_types::NodeId;

/// Cheap to clone; clones share.
#[derive(Clone, Default)]
pub(crate) struct NodeEvents(Arc<Mutex<Seen>>);

#[derive(Default)]
struct Seen {
    events: VecDeque<NodeEvent>,
    /// The last start of each node, including this one.
    starts: BTreeMap<NodeId, NodeEvent>,
    silent: BTreeSet<NodeId>,
}

impl Seen {
    fn push(&mut self, event: NodeEvent) {
        self.events.push_front(event);
        self.events.truncate(NODE_EVENTS_MAX);
    }
}

impl NodeEvents {
    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Newest first.
    pub(crate) fn all(&self) -> Vec<NodeEvent> {
        self.seen().events.iter().copied().collect()
    }

    pub(crate) fn start_of(&self, node: NodeId) -> Option<NodeEvent> {
        self.seen().starts.get(&node).copied()
    }

    /// A node repeats its start in every reply.
    pub(crate) fn hear(&self, start: NodeEvent) {
        let (mut seen, node) = (self.seen(), NodeId(start.node));
        if seen.starts.insert(node, start) != Some(start) {
            seen.silent.remove(&node);
            seen.push(start);
        }
    }

    pub(crate) fn watch(&self, now_ms: u64, peers: &[PeerFacts]) {
        let mut seen = self.seen();
        for &PeerFacts { node, answered_ago } in peers {
            let (is_new, kind) = match answered_ago > REACHED_WITHIN {
                true => (seen.silent.insert(node), NodeEventKind::Silent),
                false => (seen.silent.remove(&node), NodeEventKind::Responds),
            };
            if is_new {
                let at_ms = now_ms.saturating_sub(answered_ago.as_millis() as u64);
                seen.push(NodeEvent { at_ms, node: node.0, kind: kind.into() });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::NodeEventKind::{Responds, Silent, StartedAfterCrash};
    use super::*;

    #[test]
    fn each_change_is_listed_once() {
        let events = NodeEvents::default();
        let watch = |s| events.watch(60_000, &[PeerFacts { node: NodeId(2), answered_ago: Duration::from_secs(s) }]);
        [1, 8, 13, 1, 1, 8].into_iter().for_each(watch);
        for _ in 0..2 {
            events.hear(NodeEvent { at_ms: 59_000, node: 2, kind: StartedAfterCrash.into() });
            watch(1);
        }
        let kinds = Vec::from_iter(events.all().iter().map(NodeEvent::kind));
        assert_eq!(kinds, [StartedAfterCrash, Silent, Responds, Silent]);
    }
}
