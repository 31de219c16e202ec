//! Followers' progress and disk space, which they report with every append that they answer.
//!
//! A member whose log is complete and whose state is far behind is no hot standby: if it came to lead, it would first
//! apply what it missed. A proposer can therefore ask how far behind the majority is, and propose less.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Mutex, PoisonError};

use marchland_types::{LogIndex, ReplicaId};
use tokio::sync::watch;

use crate::api::{Determinism, Fit};
use crate::log_hold::LogHold;

/// What a member says of itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Word {
    /// The last entry that it has applied; index 0 is unsaid.
    pub(crate) applied: LogIndex,
    /// Its disk has no room for new work, or its node gets no sockets.
    pub(crate) short_of_room: bool,
    /// Whether its build can go on from its state.
    pub(crate) fit: Fit,
    pub(crate) determinism: Determinism,
}

/// What the members of one group said last.
#[derive(Debug, Default)]
pub(crate) struct Standby {
    words: Mutex<BTreeMap<ReplicaId, Word>>,
    /// Set while a member receives a large snapshot.
    pub(crate) log_hold: LogHold,
    /// [`Machine::is_cheap`](crate::Machine::is_cheap), as of the last proposal.
    pub(crate) is_cheap: AtomicBool,
    /// Changes when followers should learn of the latest commit at once.
    pub(crate) hurry: watch::Sender<()>,
    /// See [`Group::expect_attestations`](crate::Group::expect_attestations).
    pub(crate) attests: AtomicBool,
    /// The replica that last attested a hash in time, and is asked first.
    pub(crate) attester: AtomicU64,
}

impl Standby {
    /// A member answered.
    pub(crate) fn heard(&self, from: ReplicaId, word: Word) {
        let mut heard = self.words.lock().unwrap_or_else(PoisonError::into_inner);
        let known = heard.entry(from).or_default();
        let applied = match word.applied {
            // The leader does not wait for a replica that applies nothing.
            _ if word.fit.waits() => LogIndex(0),
            LogIndex(0) => known.applied,
            applied => applied,
        };
        *known = Word { applied, ..word };
    }

    /// Whether a member said that it has no room.
    pub(crate) fn is_short_of_room(&self, member: ReplicaId) -> bool {
        self.words.lock().unwrap_or_else(PoisonError::into_inner).get(&member).is_some_and(|word| word.short_of_room)
    }

    /// Whether all other voters have applied an entry, as far as they said.
    pub(crate) fn have_applied(&self, me: ReplicaId, index: LogIndex, voters: &[ReplicaId]) -> bool {
        let heard = self.words.lock().unwrap_or_else(PoisonError::into_inner);
        voters.iter().all(|id| *id == me || heard.get(id).is_some_and(|word| word.applied >= index))
    }

    /// What a member said of its build.
    pub(crate) fn fit(&self, member: ReplicaId) -> Fit {
        self.words.lock().unwrap_or_else(PoisonError::into_inner).get(&member).map(|word| word.fit).unwrap_or_default()
    }

    /// Whether any of `members` applies entries, and may compute another state than a replica with `own`.
    pub(crate) fn may_differ(&self, own: Determinism, mut members: impl Iterator<Item = ReplicaId>) -> bool {
        let heard = self.words.lock().unwrap_or_else(PoisonError::into_inner);
        let may_differ = |word: &Word| {
            let other = word.determinism;
            !word.fit.waits() && (own.has_doubts || other.has_doubts || other.executable != own.executable)
        };
        members.any(|member| heard.get(&member).is_some_and(may_differ))
    }

    /// By how many entries a member's state is behind `own`; 0 as long as it has not said how far it is.
    pub(crate) fn lag_of(&self, member: ReplicaId, own: LogIndex) -> u64 {
        let heard = self.words.lock().unwrap_or_else(PoisonError::into_inner);
        let applied = heard.get(&member).map(|word| word.applied).filter(|applied| *applied > LogIndex(0));
        applied.map_or(0, |applied| own.0.saturating_sub(applied.0))
    }

    /// By how many entries the majority of `voters` is behind `own`, what this replica has applied. Who said nothing is
    /// not held to be behind: a leader that just came to lead has heard nothing yet.
    pub(crate) fn lag(&self, me: ReplicaId, own: LogIndex, voters: &[ReplicaId]) -> u64 {
        let mut heard = self.words.lock().unwrap_or_else(PoisonError::into_inner);
        heard.retain(|id, _| voters.contains(id));
        let behind = |id: &ReplicaId| match heard.get(id) {
            Some(Word { applied, .. }) if *id != me && *applied > LogIndex(0) => own.0.saturating_sub(applied.0),
            _ => 0,
        };
        let mut lags: Vec<u64> = voters.iter().map(behind).collect();
        lags.sort_unstable();
        lags.get(voters.len() / 2).copied().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ME: ReplicaId = ReplicaId(1);
    const VOTERS: [ReplicaId; 3] = [ME, ReplicaId(2), ReplicaId(3)];

    fn at(index: u64) -> Word {
        Word { applied: LogIndex(index), ..Word::default() }
    }

    #[test]
    fn the_majority_is_as_far_as_its_slowest_member() {
        let standby = Standby::default();
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS), 0, "nobody said anything yet");
        standby.heard(ReplicaId(2), at(90));
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS), 0, "the other one may be quicker");
        standby.heard(ReplicaId(3), at(70));
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS), 10);
        assert_eq!([1, 2, 3].map(|id| standby.lag_of(ReplicaId(id), LogIndex(100))), [0, 10, 30]);
        standby.heard(ReplicaId(3), at(0));
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS), 10, "no word");
        assert!(!standby.have_applied(ME, LogIndex(71), &VOTERS) && standby.have_applied(ME, LogIndex(70), &VOTERS));
        standby.heard(ReplicaId(3), at(101));
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS), 0);
    }

    #[test]
    fn a_lone_voter_does_not_wait_and_strangers_do_not_count() {
        let standby = Standby::default();
        standby.heard(ReplicaId(2), at(1));
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS[..1]), 0);
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS[..2]), 0, "what a member said that has left is forgotten");
        standby.heard(ReplicaId(2), at(1));
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS[..2]), 99, "both are the majority of two");
    }

    #[test]
    fn a_replica_that_begins_again_is_behind_again() {
        let standby = Standby::default();
        standby.heard(ReplicaId(2), at(100));
        standby.heard(ReplicaId(2), at(40));
        standby.heard(ReplicaId(3), at(50));
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS), 50);
    }

    #[test]
    fn nobody_waits_for_whose_build_is_another() {
        let standby = Standby::default();
        standby.heard(ReplicaId(2), at(10));
        standby.heard(ReplicaId(3), at(10));
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS), 90);
        standby.heard(ReplicaId(2), Word { fit: Fit::Waits, ..at(10) });
        standby.heard(ReplicaId(3), Word { fit: Fit::Refuses, ..at(0) });
        assert_eq!(standby.lag(ME, LogIndex(100), &VOTERS), 0);
        assert_eq!([2, 3, 4].map(|id| standby.fit(ReplicaId(id))), [Fit::Waits, Fit::Refuses, Fit::Fits]);
    }

    #[test]
    fn another_executable_or_a_doubt_counts_only_in_a_member_that_applies_entries() {
        let own = Determinism { executable: 7, has_doubts: false };
        let may_differ = |own, word| {
            let standby = Standby::default();
            standby.heard(ReplicaId(2), word);
            standby.may_differ(own, [ReplicaId(2), ReplicaId(3)].into_iter())
        };
        let with = |determinism| Word { determinism, ..at(1) };
        let doubting = Determinism { has_doubts: true, ..own };
        assert!(!may_differ(own, with(own)), "member 3 has said nothing");
        assert!(may_differ(own, with(Determinism { executable: 8, ..own })));
        assert!(may_differ(own, with(Determinism::default())), "an earlier release");
        assert!(may_differ(own, with(doubting)) && may_differ(doubting, with(own)));
        assert!(!may_differ(own, Word { fit: Fit::Waits, ..with(Determinism::default()) }));
    }

    #[test]
    fn a_replica_reports_a_full_disk_until_there_is_room() {
        let standby = Standby::default();
        assert!(!standby.is_short_of_room(ReplicaId(2)), "nobody said anything yet");
        standby.heard(ReplicaId(2), Word { short_of_room: true, ..at(5) });
        assert!(standby.is_short_of_room(ReplicaId(2)) && !standby.is_short_of_room(ReplicaId(3)));
        standby.heard(ReplicaId(2), at(5));
        assert!(!standby.is_short_of_room(ReplicaId(2)));
    }
}
