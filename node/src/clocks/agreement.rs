//! Computes a world's agreed time: the median of its nodes' clocks.
//!
//! One clock of three that is wrong by an hour has no effect. With an even number of clocks, any time between the
//! middle two may be right. The previously agreed time then continues. If there is none, the earlier of the two is
//! used, because time can catch up later but does not go back.
//!
//! Clocks are compared with this node's monotonic time, which cannot be set. A clock that is set, even this node's own,
//! therefore counts as wrong until the others follow.

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_types::NodeId;

/// A peer that was not heard for so long has no say.
const FORGOTTEN: Duration = Duration::from_secs(10);
/// How fast what was heard becomes doubtful: a millisecond in so many. Quartz is better.
const AGES_BY: u128 = 1_000;

/// What a peer's clock said.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Heard {
    /// This node's monotonic time in the middle between question and answer.
    pub(super) at: Duration,
    /// The peer's clock less that.
    pub(super) ahead_ms: i64,
    /// By how much that may be wrong: half of the time that the answer took.
    pub(super) uncertainty_ms: u64,
}

impl Heard {
    /// Whether this one is to be believed rather than an `older` one.
    fn replaces(&self, older: &Self) -> bool {
        let aged_ms = older.uncertainty_ms + (self.at.saturating_sub(older.at).as_millis() / AGES_BY) as u64;
        // A clock that was set, or runs at another rate: the older one is wrong by now.
        let contradicts = self.ahead_ms.abs_diff(older.ahead_ms) > self.uncertainty_ms + aged_ms + 1;
        self.uncertainty_ms <= aged_ms || contradicts
    }
}

#[derive(Debug)]
struct Peer {
    answered_at: Duration,
    heard: Heard,
}

/// What a node knows of the clocks of its world.
#[derive(Debug)]
pub(super) struct Agreement {
    /// Nodes of the world.
    nodes: usize,
    /// Whether this node is one of them.
    is_one: bool,
    peers: BTreeMap<NodeId, Peer>,
    /// The agreed time less this node's monotonic time, in milliseconds.
    ahead_ms: Option<i64>,
    offset_ms: Option<i64>,
}

impl Agreement {
    pub(super) fn new(nodes: usize, is_one: bool) -> Self {
        Self { nodes, is_one, peers: BTreeMap::new(), ahead_ms: None, offset_ms: None }
    }

    /// The world has so many nodes from here on.
    pub(super) fn count(&mut self, nodes: usize, is_one: bool) {
        (self.nodes, self.is_one) = (nodes, is_one);
    }

    /// A peer has answered at `now`.
    pub(super) fn answered(&mut self, node: NodeId, now: Duration, heard: Heard) {
        let heard = match self.peers.get(&node) {
            Some(peer) if !heard.replaces(&peer.heard) => peer.heard,
            Some(_) | None => heard,
        };
        self.peers.insert(node, Peer { answered_at: now, heard });
    }

    /// Agrees anew, if a majority is known. `wall_ms` is this node's own clock at `now`.
    pub(super) fn settle(&mut self, now: Duration, wall_ms: u64) {
        self.peers.retain(|_, peer| now.saturating_sub(peer.answered_at) < FORGOTTEN);
        let own_ms = (wall_ms as i64).saturating_sub(now.as_millis() as i64);
        let present = self.peers.len() + usize::from(self.is_one);
        let mut clocks: Vec<i64> = self.peers.values().map(|peer| peer.heard.ahead_ms).collect();
        clocks.extend(self.is_one.then_some(own_ms));
        if present * 2 <= self.nodes {
            return;
        }
        clocks.sort_unstable();
        let (low_ms, high_ms) = (clocks[(clocks.len() - 1) / 2], clocks[clocks.len() / 2]);
        self.ahead_ms = Some(self.ahead_ms.map_or(low_ms, |before_ms| before_ms.clamp(low_ms, high_ms)));
        // Of two that differ nobody knows which is wrong: each differs from the other.
        self.offset_ms = Some(match own_ms {
            own_ms if own_ms >= high_ms => own_ms - low_ms,
            own_ms if own_ms <= low_ms => own_ms - high_ms,
            _ => 0,
        });
    }

    /// Whether a majority of the nodes has answered at or after `since`, counting this one.
    pub(super) fn has_majority_since(&self, since: Duration) -> bool {
        let answered = self.peers.values().filter(|peer| peer.answered_at >= since).count();
        (answered + usize::from(self.is_one)) * 2 > self.nodes
    }

    /// The agreed time less this node's monotonic time, in milliseconds; `None` until a majority was heard.
    pub(super) fn ahead_ms(&self) -> Option<i64> {
        self.ahead_ms
    }

    /// By how many milliseconds this node's own clock is ahead of the others; negative when it is behind.
    pub(super) fn offset_ms(&self) -> Option<i64> {
        self.offset_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WALL_MS: i64 = 1_700_000_000_000;
    const HOUR_MS: i64 = 3_600_000;

    /// Node 1 of three, whose clock is off by the first number, and who hears the others.
    struct Nodes {
        agreement: Agreement,
        now_ms: u64,
    }

    impl Nodes {
        fn new(nodes: usize) -> Self {
            Self { agreement: Agreement::new(nodes, true), now_ms: 5_000 }
        }

        /// The agreed time after another two seconds, less the true one, and the offset of this node's clock.
        fn after(&mut self, own_ms: i64, others_ms: &[(u32, i64)]) -> (Option<i64>, Option<i64>) {
            self.now_ms += 2_000;
            let at = Duration::from_millis(self.now_ms);
            for (node, off_ms) in others_ms {
                let heard = Heard { at, ahead_ms: WALL_MS + off_ms, uncertainty_ms: 1 };
                self.agreement.answered(NodeId(*node), at, heard);
            }
            self.agreement.settle(at, (WALL_MS + own_ms) as u64 + self.now_ms);
            (self.agreement.ahead_ms().map(|ahead_ms| ahead_ms - WALL_MS), self.agreement.offset_ms())
        }
    }

    #[test]
    fn one_wrong_clock_of_three_is_outvoted_wherever_it_is() {
        for off_ms in [HOUR_MS, -HOUR_MS] {
            assert_eq!(Nodes::new(3).after(off_ms, &[(2, 0), (3, 0)]), (Some(0), Some(off_ms)));
            assert_eq!(Nodes::new(3).after(0, &[(2, off_ms), (3, 0)]), (Some(0), Some(0)));
        }
    }

    #[test]
    fn a_minority_agrees_on_nothing_and_keeps_what_was_agreed() {
        let mut nodes = Nodes::new(3);
        assert_eq!(nodes.after(HOUR_MS, &[]), (None, None));
        assert_eq!(nodes.after(HOUR_MS, &[(2, 0), (3, 0)]).0, Some(0));
        for _ in 0..10 {
            assert_eq!(nodes.after(HOUR_MS, &[]).0, Some(0));
        }
        assert_eq!(Nodes::new(1).after(HOUR_MS, &[]), (Some(HOUR_MS), Some(0)), "who is alone is right");
    }

    #[test]
    fn of_two_that_differ_none_moves_what_was_agreed() {
        for wrong_ms in [HOUR_MS, -HOUR_MS] {
            let mut nodes = Nodes::new(3);
            nodes.after(0, &[(2, wrong_ms), (3, 0)]);
            let later: Vec<_> = (0..10).map(|_| nodes.after(0, &[(2, wrong_ms)])).collect();
            assert!(later.iter().all(|(agreed_ms, _)| *agreed_ms == Some(0)), "{later:?}");
            assert_eq!(later[9].1, Some(-wrong_ms), "the third is forgotten by then");
        }
        assert_eq!(Nodes::new(3).after(0, &[(2, HOUR_MS)]).0, Some(0), "at first, the earlier one");
        assert_eq!(Nodes::new(3).after(HOUR_MS, &[(2, 0)]).0, Some(0));
    }

    #[test]
    fn a_clock_that_is_set_is_wrong_until_the_others_follow() {
        let mut nodes = Nodes::new(3);
        assert_eq!(nodes.after(0, &[(2, 0), (3, 0)]).0, Some(0));
        assert_eq!(nodes.after(HOUR_MS, &[(2, 0), (3, 0)]), (Some(0), Some(HOUR_MS)));
        assert_eq!(nodes.after(HOUR_MS, &[(2, HOUR_MS), (3, 0)]), (Some(HOUR_MS), Some(0)));
    }

    #[test]
    fn an_answer_that_took_long_does_not_replace_a_quick_one() {
        let heard = |at_s, ahead_ms, uncertainty_ms| Heard { at: Duration::from_secs(at_s), ahead_ms, uncertainty_ms };
        let quick = heard(10, 1_000, 1);
        assert!(!heard(12, 1_200, 300).replaces(&quick));
        assert!(heard(12, 1_001, 1).replaces(&quick));
        assert!(heard(400, 1_200, 300).replaces(&quick), "until that is too old");
        assert!(heard(12, 5_000, 300).replaces(&quick), "or it was set");
    }
}
