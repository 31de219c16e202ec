//! An owner makes sure that a majority has its state before it publishes a tick.
//!
//! While the replicas seem to agree, it has its hash [attested](marchland_raft::Group::attest), which takes no log
//! entry. If they may differ, or that fails, the hash goes through the log, where it makes the others repair
//! themselves:
//!
//! ```text
//! owner      apply tick -- commit its hash -- ask ------------- publish -- next tick
//! follower   apply tick ------- check: equal ------- answer --^
//! follower   apply tick ------- check: differs -- repair -- answer
//! ```
//!
//! Either way, every later owner finds the hash. The majority makes sure that one of the voters that elect such an
//! owner can supply the state. An owner that takes the way through the log still attests the hash itself before it
//! publishes. If the replicas crash and the state is gone, their disks then show whether players have seen it.

use std::time::Duration;

use marchland_proto::cluster::Authority;
use marchland_proto::storage::StateCheck;
use marchland_raft::Attestation;
use marchland_types::{Position, ReplicaId, Term};
use tokio::time::sleep;

use super::arbiter::{Answer, Answers, RETRY_PAUSE, is_majority};
use super::{Arbiter, Point};

/// How long the other voters may take to adopt the state, before the owner gives way to one of them.
const PATIENCE: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Confirmed,
    /// This voter and others do not adopt the state, because they cannot decode it.
    Rejected(ReplicaId),
    /// Too few have answered.
    Open,
}

impl Arbiter {
    /// Returns when a majority has the state at `point`.
    pub(super) async fn confirm(&self, applied: Position, point: Point, is_unpublished: bool) {
        let attestation = Attestation { term: applied.term, index: point.index, hash: point.hash };
        let tries_attestation = self.agreement.attests() && !self.group.may_diverge();
        if !(tries_attestation && self.group.attest(applied, attestation).await) {
            // Boxed, because every tick would allocate the memory for it.
            Box::pin(self.confirm_by_log(applied.term, point, is_unpublished)).await;
        }
        // A repaired replica has a checkpoint. This one needs its own, because a replay may not give the same state.
        if self.agreement.take_dispute()
            && let Err(error) = self.group.persist_now().await
        {
            tracing::warn!(group = %self.group.id(), %error, "cannot write a checkpoint after a divergence");
        }
    }

    async fn confirm_by_log(&self, term: Term, point: Point, is_unpublished: bool) {
        loop {
            let check = StateCheck { index: point.index.0, hash: point.hash, build: self.executable, is_unpublished };
            let index = self.commit_check(check).await;
            let Some(checked) = self.agreement.history().at_index(index) else { continue };
            let question = self.question(index);
            match self.poll(question, |all, waited| judge(term, checked, all, waited >= PATIENCE)).await {
                Verdict::Confirmed => {
                    let attestation = Attestation { term, index, hash: checked.hash };
                    if !self.agreement.attests() || self.group.attest_alone(attestation).await {
                        return;
                    }
                    sleep(RETRY_PAUSE).await;
                }
                Verdict::Open => {}
                Verdict::Rejected(heir) => {
                    // Or the heir would ask for this state.
                    self.agreement.history().authority = Authority::Restored;
                    self.hand_over(heir, "the other replicas cannot adopt this replica's state").await;
                }
            }
        }
    }
}

/// Judges the answers about the state `checked`, which follows the check.
fn judge(term: Term, checked: Point, answers: &Answers, is_overdue: bool) -> Option<Verdict> {
    let confirms = |answer: &Answer| match answer {
        // A voter in a later term may already have told a new leader that it lacks the state.
        Answer::Report(hash, report) => {
            report.term == term.0 && (*hash == Some(checked.hash) || report.loaded >= checked.index.0)
        }
        Answer::Pending | Answer::Silent | Answer::Waits => false,
    };
    let count = |is_meant: &dyn Fn(&Answer) -> bool| answers.values().filter(|answer| is_meant(answer)).count();
    let confirmed = count(&confirms);
    // During an upgrade, the replicas that run the rules may be a minority.
    let waiting = count(&|answer| *answer == Answer::Waits);
    let has_all = confirmed + waiting + count(&|answer| *answer == Answer::Silent) == answers.len();
    if is_majority(confirmed, answers) || (has_all && is_majority(confirmed + waiting, answers)) {
        return Some(Verdict::Confirmed);
    }
    if !is_overdue {
        return None;
    }
    let stopped = answers.iter().find(|(_, answer)| matches!(answer, Answer::Report(_, report) if report.is_stopped));
    Some(stopped.map_or(Verdict::Open, |(heir, _)| Verdict::Rejected(*heir)))
}

#[cfg(test)]
mod tests {
    use marchland_proto::cluster::ReplicaReport;
    use marchland_types::LogIndex;

    use super::super::arbiter::testing::{answers, report, stopped};
    use super::*;

    const CONFIRMED: Option<Verdict> = Some(Verdict::Confirmed);

    fn verdict<const N: usize>(others: [Answer; N], is_overdue: bool) -> Option<Verdict> {
        let checked = Point { index: LogIndex(10), hash: 1, ..Point::default() };
        judge(Term(5), checked, &answers(others), is_overdue)
    }

    fn has(hash: u64) -> Answer {
        Answer::Report(Some(hash), report(10, Authority::Follower))
    }

    #[test]
    fn a_majority_of_the_same_term_must_have_the_state() {
        assert_eq!(verdict([], false), CONFIRMED);
        assert_eq!(verdict([has(1), Answer::Silent], false), CONFIRMED);
        assert_eq!(verdict([has(2), stopped(9)], false), None);
        assert_eq!(verdict([has(1), stopped(9), Answer::Silent, Answer::Pending], false), None);
        let later = ReplicaReport { term: 6, ..report(10, Authority::Follower) };
        assert_eq!(verdict([Answer::Report(Some(1), later), Answer::Silent], false), None);
        let repaired = ReplicaReport { loaded: 11, ..report(11, Authority::Restored) };
        assert_eq!(verdict([Answer::Report(None, repaired), stopped(9)], false), CONFIRMED);
        assert_eq!(verdict([Answer::Silent, Answer::Silent], true), Some(Verdict::Open));
    }

    #[test]
    fn replicas_that_wait_for_rules_count_only_if_no_other_can_answer() {
        assert_eq!(verdict([Answer::Waits, stopped(9)], false), None);
        assert_eq!(verdict([Answer::Waits, Answer::Silent], false), CONFIRMED);
    }

    #[test]
    fn an_owner_gives_way_to_replicas_that_will_not_follow_it() {
        let rejected = Some(Verdict::Rejected(ReplicaId(2)));
        assert_eq!(verdict([stopped(9), stopped(9)], false), None);
        assert_eq!(verdict([stopped(9), stopped(9)], true), rejected);
    }
}
