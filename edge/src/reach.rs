//! Finds out when this edge is cut off from all other nodes, so that its clients are sent to another edge.
//!
//! While a region is silent, the edge asks every node for its owner. A reachable node answers at once. An edge that
//! hears only from the node in its own process is cut off, and tells its clients to use another edge. An election does
//! not trigger this, because nodes still answer during one.
//!
//! An edge may also reach some nodes, but not a region's owner. Their answers then show that the region goes on. Its
//! players must leave before the owner takes them for gone.
//!
//! Pure: time and answers go in.

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_types::NodeId;

/// How long all other nodes may be silent after they were asked.
const CUT_OFF: Duration = Duration::from_millis(400);
/// How often they are asked.
const ASK_EVERY: Duration = Duration::from_millis(100);
/// A new owner is heard in less.
const OWNER_UNHEARD: Duration = Duration::from_secs(3);
/// More entries than were under way when an owner died: a second of ticks.
const GOES_ON_ENTRIES: u64 = 20;

/// What is known of the other nodes.
#[derive(Debug, Default)]
pub(crate) struct Reach {
    /// The node of this process, if it is one.
    own: Option<NodeId>,
    heard_at: BTreeMap<NodeId, Duration>,
    asking: Option<Asking>,
}

#[derive(Clone, Copy, Debug)]
struct Asking {
    since: Duration,
    next: Duration,
}

/// What is to be done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Look {
    /// Nothing.
    Wait,
    /// Every node is asked.
    Ask,
    /// Clients are told to go elsewhere.
    CutOff,
}

impl Reach {
    pub(crate) fn new(own: Option<NodeId>) -> Self {
        Self { own, ..Self::default() }
    }

    /// A node said something, whatever it was.
    pub(crate) fn heard(&mut self, now: Duration, node: NodeId) {
        self.heard_at.insert(node, now);
    }

    /// Whether a region goes on without this edge. A follower names its owner, and is `ahead` of the last tick here.
    pub(crate) fn is_left_out(&self, now: Duration, served_at: Duration, owner: NodeId, ahead: u64) -> bool {
        let last = self.heard_at.get(&owner).map_or(served_at, |at| served_at.max(*at));
        ahead >= GOES_ON_ENTRIES && now.saturating_sub(last) >= OWNER_UNHEARD
    }

    /// Time passed, and some region is silent or none is.
    pub(crate) fn look(&mut self, now: Duration, silent: bool, nodes: &[NodeId]) -> Look {
        if !silent {
            self.asking = None;
            return Look::Wait;
        }
        let asking = self.asking.get_or_insert(Asking { since: now, next: now });
        let mut others = nodes.iter().filter(|node| Some(**node) != self.own).peekable();
        // A world of one node has nobody else to hear.
        let alone = others.peek().is_some()
            && !others.any(|node| self.heard_at.get(node).is_some_and(|at| *at >= asking.since));
        if alone && now.saturating_sub(asking.since) >= CUT_OFF {
            self.asking = None;
            return Look::CutOff;
        }
        if now < asking.next {
            return Look::Wait;
        }
        asking.next = now + ASK_EVERY;
        Look::Ask
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn an_edge_that_hears_no_other_node_is_cut_off() {
        let mut reach = Reach::new(Some(NodeId(1)));
        reach.heard(ms(999), NodeId(2));
        assert_eq!(reach.look(ms(1_000), true, &NODES), Look::Ask);
        assert_eq!(reach.look(ms(1_020), true, &NODES), Look::Wait);
        reach.heard(ms(1_030), NodeId(1));
        assert_eq!(reach.look(ms(1_100), true, &NODES), Look::Ask);
        assert_eq!(reach.look(ms(1_400), true, &NODES), Look::CutOff);
        assert_eq!(reach.look(ms(1_420), true, &NODES), Look::Ask, "the next node gets as much time");
    }

    #[test]
    fn a_region_that_goes_on_at_an_unheard_owner_has_left_this_edge_out() {
        let mut reach = Reach::new(Some(NodeId(1)));
        assert!(reach.is_left_out(ms(4_000), ms(1_000), NodeId(2), 60));
        assert!(!reach.is_left_out(ms(3_999), ms(1_000), NodeId(2), 60));
        assert!(!reach.is_left_out(ms(60_000), ms(1_000), NodeId(2), 2), "it stands still for every edge");
        reach.heard(ms(3_900), NodeId(2));
        assert!(!reach.is_left_out(ms(4_000), ms(1_000), NodeId(2), 60), "its owner answers");
    }

    #[test]
    fn an_election_is_no_reason_to_leave() {
        let mut reach = Reach::new(Some(NodeId(1)));
        assert_eq!(reach.look(ms(0), true, &NODES), Look::Ask);
        reach.heard(ms(5), NodeId(3));
        assert_eq!(reach.look(ms(5_000), true, &NODES), Look::Ask);
        assert_eq!(reach.look(ms(5_010), false, &NODES), Look::Wait);
        assert_eq!(reach.look(ms(9_000), true, &NODES), Look::Ask);
        assert_eq!(reach.look(ms(9_400), true, &NODES), Look::CutOff, "what was heard before the silence says nothing");
    }

    #[test]
    fn a_world_of_one_node_has_nobody_else() {
        let mut reach = Reach::new(Some(NodeId(1)));
        assert_eq!(reach.look(ms(0), true, &NODES[..1]), Look::Ask);
        assert_eq!(reach.look(ms(9_000), true, &NODES[..1]), Look::Ask);
        let mut apart = Reach::new(None);
        assert_eq!(apart.look(ms(0), true, &NODES[..1]), Look::Ask);
        assert_eq!(apart.look(ms(400), true, &NODES[..1]), Look::CutOff);
    }
}
