//! Tracks which peers are alive, and which are slow.
//!
//! Two nodes that share groups exchange one pulse per heartbeat interval. If both want pulses, the one with the lower
//! replica id sends them, and the other counts those that it receives.
//!
//! A peer is *strained* for a while after a pulse that came, but more than an interval late. All peers are, after this
//! node was that late itself. A peer that simply falls silent is not, so its failure is detected as quickly as ever.
//! The gaps between pulses also show which peer keeps stalling (see [`crate::stalls`]).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::cluster::RaftPulse;
use marchland_proto::cluster::raft_envelope::Body;
use marchland_types::{GroupId, ReplicaId};
use tokio::time::Instant;

use crate::node::NodeInner;
use crate::stalls::Stalls;

/// A peer counts as gone after this many heartbeat intervals without a pulse.
pub(crate) const LOST_AFTER_BEATS: u32 = 3;
/// How long pulses continue to a peer that no group needs any more.
const WANTED_FOR: Duration = Duration::from_secs(10);
/// How long a late pulse counts. A longer gap is an outage, and not a sign of load.
const STRAINED_FOR: Duration = Duration::from_secs(2);

/// A peer, as it answers pulses.
#[derive(Debug)]
struct Peer {
    /// When it last answered.
    heard_at: Option<Instant>,
    /// When its own pulse last arrived, if that replaces ours.
    received_at: Option<Instant>,
    late_at: Option<Instant>,
    stalls: Stalls,
    /// Unknown until it is heard first, or has had the time to answer.
    live: Option<bool>,
    first_wanted_at: Instant,
    wanted_at: Instant,
    /// A group that both have: admission is by group.
    group: GroupId,
}

impl Peer {
    /// How overdue its next pulse is, if by a whole interval or more.
    fn overdue(&self, now: Instant, every: Duration) -> Option<Duration> {
        now.saturating_duration_since(self.heard_at?).checked_sub(every).filter(|overdue| *overdue >= every)
    }

    /// Includes a stall that has not ended.
    fn stalls_until(&self, now: Instant, every: Duration) -> Stalls {
        let mut stalls = self.stalls.clone();
        if let Some(overdue) = self.overdue(now, every) {
            stalls.add(now, overdue);
        }
        stalls
    }
}

/// What a node knows of its peers' pulses.
#[derive(Debug)]
pub(crate) struct Pulses {
    peers: Mutex<BTreeMap<ReplicaId, Peer>>,
    /// Until when a follower waits for its leader before it wakes, if any does.
    wakes_until: Mutex<Option<Instant>>,
    /// When this node last missed a whole beat.
    late_at: Mutex<Option<Instant>>,
    own_stalls: Mutex<Stalls>,
    pub(crate) every: Duration,
}

/// A peer that went, or came back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Change(pub(crate) ReplicaId);

fn is_recent(at: Option<Instant>, now: Instant, within: Duration) -> bool {
    at.is_some_and(|at| now.saturating_duration_since(at) < within)
}

impl Pulses {
    pub(crate) fn new(every: Duration) -> Self {
        Self {
            peers: Mutex::default(),
            wakes_until: Mutex::default(),
            late_at: Mutex::default(),
            own_stalls: Mutex::default(),
            every,
        }
    }

    fn peers(&self) -> MutexGuard<'_, BTreeMap<ReplicaId, Peer>> {
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// From now on this peer's pulse is wanted. `heard` tells that it was heard just now. Returns whether it lives, if
    /// that is known.
    pub(crate) fn want(&self, peer: ReplicaId, group: GroupId, now: Instant, heard: bool) -> Option<bool> {
        let mut peers = self.peers();
        let entry = peers.entry(peer).or_insert(Peer {
            heard_at: None,
            received_at: None,
            late_at: None,
            stalls: Stalls::default(),
            live: None,
            first_wanted_at: now,
            wanted_at: now,
            group,
        });
        entry.wanted_at = now;
        if heard {
            entry.heard_at = Some(now);
            // One that was gone comes back in `changes`, so that the groups wake that rested without it.
            entry.live.get_or_insert(true);
        }
        entry.live
    }

    /// A follower wakes then.
    pub(crate) fn wakes_at(&self, at: Instant) {
        let mut until = self.wakes_until.lock().unwrap_or_else(PoisonError::into_inner);
        *until = (*until).max(Some(at));
    }

    /// Whether a follower may have to be woken, now or later.
    pub(crate) fn any_wakes(&self, now: Instant) -> bool {
        let mut until = self.wakes_until.lock().unwrap_or_else(PoisonError::into_inner);
        let any = until.is_some();
        // This time it is.
        if until.is_some_and(|until| until <= now) {
            *until = None;
        }
        any
    }

    /// What is asked goes on.
    pub(crate) fn stay_wanted(&self, now: Instant) {
        for peer in self.peers().values_mut() {
            peer.wanted_at = now;
        }
    }

    pub(crate) fn is_live(&self, peer: ReplicaId) -> bool {
        self.peers().get(&peer).is_some_and(|peer| peer.live == Some(true))
    }

    fn late_at(&self) -> MutexGuard<'_, Option<Instant>> {
        self.late_at.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes when this node ran the beat that was `due`.
    pub(crate) fn woke(&self, due: Instant, now: Instant) {
        if now > due + self.every {
            *self.late_at() = Some(now);
            self.own_stalls().add(now, now - due);
        }
    }

    fn own_stalls(&self) -> MutexGuard<'_, Stalls> {
        self.own_stalls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a peer keeps stalling, while this node and a majority of `voters` are alive and lose far less time.
    pub(crate) fn is_stalling(&self, peer: ReplicaId, me: ReplicaId, voters: &[ReplicaId], now: Instant) -> bool {
        let peers = self.peers();
        let Some(suspect) = peers.get(&peer).map(|peer| peer.stalls_until(now, self.every)) else { return false };
        if !suspect.are_repeated(now) || !self.own_stalls().are_far_below(&suspect, now) {
            return false;
        }
        let is_healthy =
            |peer: &Peer| peer.live == Some(true) && peer.stalls_until(now, self.every).are_far_below(&suspect, now);
        let healthy = voters.iter().filter(|voter| **voter == me || peers.get(voter).is_some_and(is_healthy));
        2 * healthy.count() > voters.len()
    }

    /// Whether a peer is strained although this node is on time.
    pub(crate) fn was_late_alone(&self, peer: ReplicaId, now: Instant) -> bool {
        let is_late_too = is_recent(*self.late_at(), now, STRAINED_FOR);
        !is_late_too && self.is_strained(peer, now)
    }

    pub(crate) fn is_strained(&self, peer: ReplicaId, now: Instant) -> bool {
        let own = *self.late_at();
        is_recent(own.max(self.peers().get(&peer).and_then(|peer| peer.late_at)), now, STRAINED_FOR)
    }

    fn answered(&self, peer: ReplicaId, now: Instant) {
        let mut peers = self.peers();
        let Some(peer) = peers.get_mut(&peer) else { return };
        if let Some(overdue) = peer.overdue(now, self.every) {
            peer.stalls.add(now, overdue);
            if overdue + self.every < STRAINED_FOR {
                peer.late_at = Some(now);
            }
        }
        peer.heard_at = Some(now);
    }

    /// Counts a peer's own pulse. If our responses do not reach that peer, it wakes the shared groups itself.
    pub(crate) fn received(&self, peer: ReplicaId, now: Instant) {
        self.answered(peer, now);
        self.peers().entry(peer).and_modify(|peer| peer.received_at = Some(now));
    }

    /// The peers that get a pulse now.
    fn asked(&self, now: Instant) -> Vec<(ReplicaId, GroupId)> {
        let is_asked = |peer: &Peer| !is_recent(peer.received_at, now, self.every * 5 / 4);
        self.peers().iter().filter(|(_, peer)| is_asked(peer)).map(|(id, peer)| (*id, peer.group)).collect()
    }

    /// Who went, or came back, since the last call.
    pub(crate) fn changes(&self, now: Instant) -> Vec<Change> {
        let lost_after = self.every * LOST_AFTER_BEATS;
        let mut changes = Vec::new();
        let late_at = *self.late_at();
        let mut peers = self.peers();
        for (id, peer) in peers.iter_mut() {
            // Waking all quiescent groups would add to the load.
            let is_excused = peer.live == Some(true) && is_recent(late_at.max(peer.late_at), now, STRAINED_FOR);
            let patience = if is_excused { lost_after.max(STRAINED_FOR) } else { lost_after };
            let live = is_recent(peer.heard_at.or(Some(peer.first_wanted_at)), now, patience);
            if live && peer.heard_at.is_none() {
                continue;
            }
            if peer.live.replace(live).is_some_and(|before| before != live) {
                changes.push(Change(*id));
            }
        }
        changes
    }

    /// Nothing is at rest: who was not wanted of late is asked no more.
    pub(crate) fn forget(&self, now: Instant) {
        self.peers().retain(|_, peer| now.saturating_duration_since(peer.wanted_at) < WANTED_FOR);
    }
}

impl NodeInner {
    pub(crate) fn send_pulses(self: &Arc<Self>, now: Instant) {
        for (peer, group) in self.pulses().asked(now) {
            let node = self.clone();
            tokio::spawn(async move {
                let answer = node.links().ask(peer, group, Body::Pulse(RaftPulse::default()), STRAINED_FOR).await;
                if matches!(answer, Ok(Body::Pulse(_))) {
                    node.pulses().answered(peer, Instant::now());
                }
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVERY: Duration = Duration::from_millis(100);
    const PEER: ReplicaId = ReplicaId(2);
    const GROUP: GroupId = GroupId(7);

    #[test]
    fn a_peer_lives_while_it_answers_and_each_change_is_told_once() {
        let pulses = Pulses::new(EVERY);
        let began = Instant::now();
        assert!(pulses.peers().is_empty());
        assert_eq!(pulses.want(PEER, GROUP, began, false), None, "nothing was heard yet");
        assert_eq!(pulses.changes(began), [], "who was never heard did not go");
        pulses.answered(PEER, began);
        assert_eq!(pulses.changes(began), [], "nor did it come back");
        assert!(pulses.want(PEER, GROUP, began, false) == Some(true) && pulses.is_live(PEER));
        assert_eq!(pulses.changes(began + EVERY * 2), []);
        assert_eq!(pulses.changes(began + EVERY * 3), [Change(PEER)], "it is gone");
        assert_eq!(pulses.changes(began + EVERY * 4), []);
        pulses.answered(PEER, began + EVERY * 5);
        assert_eq!(pulses.changes(began + EVERY * 5), [Change(PEER)], "it is back");
    }

    #[test]
    fn a_peer_that_never_answered_is_gone_after_its_time_and_comes_back_however_it_is_heard() {
        let pulses = Pulses::new(EVERY);
        let began = Instant::now();
        pulses.want(PEER, GROUP, began, false);
        assert_eq!(pulses.changes(began + EVERY * 2), []);
        assert_eq!(pulses.want(PEER, GROUP, began + EVERY * 2, false), None);
        assert_eq!(pulses.changes(began + EVERY * 3), []);
        assert_eq!(pulses.want(PEER, GROUP, began + EVERY * 3, false), Some(false));
        pulses.want(PEER, GROUP, began + EVERY * 4, true);
        assert_eq!(pulses.changes(began + EVERY * 4), [Change(PEER)]);
    }

    #[test]
    fn a_late_pulse_is_a_strain_and_silence_is_not() {
        let (pulses, began) = (Pulses::new(EVERY), Instant::now());
        let at = |beats: u32| began + EVERY * beats;
        pulses.want(PEER, GROUP, began, true);
        pulses.answered(PEER, at(1));
        assert!(!pulses.is_strained(PEER, at(5)));
        pulses.answered(PEER, at(5));
        assert!(pulses.is_strained(PEER, at(24)) && pulses.changes(at(24)).is_empty());
        assert!(!pulses.is_strained(PEER, at(25)) && pulses.changes(at(25)) == [Change(PEER)]);
        pulses.answered(PEER, at(50));
        assert!(!pulses.is_strained(PEER, at(50)), "that was an outage");
        pulses.woke(at(51), at(53));
        assert!(pulses.is_strained(PEER, at(53)), "this node is late");
    }

    #[test]
    fn a_peer_is_not_asked_while_its_own_pulses_arrive() {
        let (pulses, began) = (Pulses::new(EVERY), Instant::now());
        pulses.want(PEER, GROUP, began, false);
        pulses.received(PEER, began);
        assert!(pulses.asked(began + EVERY).is_empty() && pulses.changes(began + EVERY).is_empty());
        assert!(pulses.is_live(PEER));
        assert_eq!(pulses.asked(began + EVERY * 2), [(PEER, GROUP)]);
    }

    #[test]
    fn a_group_that_wakes_is_looked_for_until_after_its_time() {
        let pulses = Pulses::new(EVERY);
        let now = Instant::now();
        assert!(!pulses.any_wakes(now));
        pulses.wakes_at(now + EVERY * 3);
        pulses.wakes_at(now + EVERY);
        assert!(pulses.any_wakes(now) && pulses.any_wakes(now + EVERY * 2), "the last of them is waited for");
        assert!(pulses.any_wakes(now + EVERY * 3), "it is its time");
        assert!(!pulses.any_wakes(now + EVERY * 4));
    }

    #[test]
    fn a_peer_that_nobody_wants_is_asked_no_more() {
        let pulses = Pulses::new(EVERY);
        let began = Instant::now();
        assert_eq!(pulses.want(PEER, GROUP, began, true), Some(true), "heard just now");
        assert_eq!(pulses.asked(began), [(PEER, GROUP)]);
        let later = began + WANTED_FOR / 2;
        pulses.answered(PEER, later);
        pulses.forget(later);
        pulses.stay_wanted(later);
        pulses.forget(began + WANTED_FOR);
        assert!(!pulses.peers().is_empty());
        assert_eq!(
            pulses.changes(later + WANTED_FOR),
            [Change(PEER)],
            "a node that stood still has not forgotten whom it watches"
        );
        pulses.forget(later + WANTED_FOR);
        assert!(pulses.peers().is_empty());
    }
}
