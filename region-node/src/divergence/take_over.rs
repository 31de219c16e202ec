//! A new owner makes sure that it continues from the state that players have seen.
//!
//! The log has no hash for the previous owner's last ticks, but their effects may be published. If one was attested,
//! that decides. Otherwise the new owner asks the voters for their hashes, and trusts the replica with most authority.
//! If the right hash is not its own, it writes that hash to the log, stops there like any diverged replica, and is
//! repaired.

use std::pin::pin;
use std::time::Duration;

use marchland_proto::cluster::Authority;
use marchland_proto::storage::StateCheck;
use marchland_types::{LogIndex, Position, planted};
use tokio::time::timeout;

use super::arbiter::{Answer, Answers, is_majority};
use super::{Arbiter, Point};

/// The longest wait for a voter that may have the published state. The region does not tick meanwhile.
const PATIENCE: Duration = Duration::from_secs(3);
/// The same after a restart of all nodes, when two states are equally likely and a missing node would break the tie.
const RESTART_PATIENCE: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Candidate {
    hash: u64,
    authority: Authority,
    executable: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Choice {
    best: Candidate,
    /// A replica with another state.
    rival: Option<Candidate>,
    /// Nothing shows that `best` is the published state and the rival's is not.
    is_guess: bool,
}

impl Arbiter {
    pub(super) async fn take_over(&self, applied: Position, point: Point, is_asleep: bool) {
        // Planted: a new owner goes on from its own state.
        let keeps_own = planted!("new-owner-asks-nobody") || planted!("majority-overrules-owner");
        // The entry by which a region falls asleep carries a check.
        let attests = self.agreement.attests() && !is_asleep;
        if attests && !keeps_own && self.has_attested_state(applied, point).await {
            return self.confirm(applied, point, false).await;
        }
        let authority = self.agreement.history().authority;
        let own = Candidate { hash: point.hash, authority, executable: self.executable };
        let may_diverge = self.group.may_diverge();
        // Otherwise the previous owner has published nothing that the log or an attestation does not name.
        let may_be_exposed = !self.agreement.attests() && !may_diverge;
        let loss = self.loss(point.tick, self.executable);
        let decide = |answers: &Answers, waited| {
            let choice = choose(own, point.index, answers, waited)?;
            (!(choice.is_guess && may_be_exposed) || loss.is_accepted()).then_some(choice)
        };
        let mut asking = pin!(self.poll(self.question(point.index), decide));
        let choice = match timeout(PATIENCE, &mut asking).await {
            Ok(choice) => choice,
            Err(_) => {
                tracing::warn!(group = %self.group.id(), "waiting for a replica that may have the right state");
                asking.await
            }
        };
        if let Some(rival) = choice.rival
            && choice.is_guess
            && may_be_exposed
        {
            self.report(point.tick, Vec::new(), rival.executable, true);
        }
        if choice.best.hash != own.hash && !keeps_own {
            let Candidate { hash, executable: build, .. } = choice.best;
            return self.adopt(StateCheck { index: point.index.0, hash, build, is_unpublished: attests }).await;
        }
        if choice.rival.is_some() || attests || (may_diverge && !is_asleep) {
            self.confirm(applied, point, attests).await;
        }
    }

    /// Makes this replica stop at a hash that it lacks. It never returns, because the repair replaces the duty.
    pub(super) async fn adopt(&self, check: StateCheck) {
        self.commit_check(check).await;
        std::future::pending().await
    }
}

/// The state after `index` from which the region continues, or `None` while a better answer may still come.
fn choose(own: Candidate, index: LogIndex, answers: &Answers, waited: Duration) -> Option<Choice> {
    let others = answers.values().filter_map(|answer| match answer {
        Answer::Report(Some(hash), report) if !report.is_stopped => {
            Some(Candidate { hash: *hash, authority: report.authority(), executable: report.executable })
        }
        Answer::Report(..) | Answer::Pending | Answer::Silent | Answer::Waits => None,
    });
    // This replica comes last, so it wins a tie.
    let candidates: Vec<Candidate> = others.chain([own]).collect();
    let support = |hash: u64| candidates.iter().filter(|other| other.hash == hash).count();
    let rank = |candidate: &Candidate| (candidate.authority, support(candidate.hash));
    let best = candidates.iter().copied().max_by_key(rank)?;
    let rival = candidates.iter().copied().filter(|other| other.hash != best.hash).max_by_key(rank);
    let is_published = best.authority == Authority::Publisher;
    let is_guess = !is_published && rival.is_some_and(|rival| rank(&rival) == rank(&best));
    let is_weak = best.authority < Authority::SameExecutable && !is_majority(support(best.hash) - 1, answers);
    let is_in_time = waited < PATIENCE;
    let breaks_tie = is_guess && best.authority == Authority::Restored && waited < RESTART_PATIENCE;
    let may_matter = |answer: &Answer| match answer {
        Answer::Pending => is_in_time || breaks_tie,
        Answer::Report(_, report) if answer.is_behind(index) => {
            breaks_tie || (is_in_time && (is_weak || report.authority() == Authority::Publisher))
        }
        Answer::Silent => breaks_tie,
        Answer::Report(..) | Answer::Waits => false,
    };
    (is_published || !answers.values().any(may_matter)).then_some(Choice { best, rival, is_guess })
}

#[cfg(test)]
mod tests {
    use Authority::{Follower, Publisher, Restored, SameExecutable};

    use super::super::arbiter::testing::{answers, report};
    use super::*;

    const OWN: u64 = 1;

    fn has(hash: u64, authority: Authority) -> Answer {
        Answer::Report(Some(hash), report(10, authority))
    }

    fn behind(authority: Authority) -> Answer {
        Answer::Report(None, report(9, authority))
    }

    fn chosen(authority: Authority, others: [Answer; 2], is_overdue: bool) -> Option<(u64, bool)> {
        let own = Candidate { hash: OWN, authority, executable: 0 };
        let waited = if is_overdue { RESTART_PATIENCE } else { Duration::ZERO };
        choose(own, LogIndex(10), &answers(others), waited).map(|choice| (choice.best.hash, choice.is_guess))
    }

    #[test]
    fn the_previous_owner_outweighs_a_majority_and_is_waited_for() {
        let agrees = || has(OWN, SameExecutable);
        assert_eq!(chosen(SameExecutable, [has(2, Publisher), agrees()], false), Some((2, false)));
        assert_eq!(chosen(SameExecutable, [has(2, Publisher), Answer::Pending], false), Some((2, false)));
        assert_eq!(chosen(SameExecutable, [Answer::Pending, agrees()], false), None);
        assert_eq!(chosen(SameExecutable, [behind(Publisher), agrees()], false), None);
        assert_eq!(chosen(SameExecutable, [behind(Publisher), agrees()], true), Some((OWN, false)));
    }

    #[test]
    fn an_ordinary_failover_waits_neither_for_the_dead_owner_nor_for_a_slow_follower() {
        assert_eq!(chosen(SameExecutable, [Answer::Silent, behind(SameExecutable)], false), Some((OWN, false)));
    }

    #[test]
    fn the_dead_owners_executable_decides_what_its_last_ticks_did() {
        assert_eq!(chosen(Follower, [Answer::Silent, behind(SameExecutable)], false), None);
        assert_eq!(chosen(Follower, [Answer::Silent, has(2, SameExecutable)], false), Some((2, false)));
        assert_eq!(chosen(SameExecutable, [Answer::Silent, has(2, SameExecutable)], false), Some((OWN, true)));
    }

    #[test]
    fn after_a_restart_the_majority_decides() {
        assert_eq!(chosen(Restored, [has(2, Restored), has(2, Restored)], false), Some((2, false)));
        assert_eq!(chosen(Restored, [has(2, Restored), Answer::Silent], false), None);
        assert_eq!(chosen(Restored, [has(2, Restored), Answer::Silent], true), Some((OWN, true)));
        assert_eq!(chosen(Restored, [has(OWN, Restored), Answer::Silent], false), Some((OWN, false)));
    }
}
