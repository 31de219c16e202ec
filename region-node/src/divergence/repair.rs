//! A diverged replica takes the state of a voter that has passed the check.
//!
//! If no voter has it, the replica that got furthest goes on with its own state, and the others are repaired from that
//! one. If players may have seen the missing state, the region halts instead, until an operator accepts the loss.

use std::collections::BTreeSet;
use std::time::Duration;

use marchland_proto::cluster::{CompareRequest, ComponentHash};
use marchland_types::{ReplicaId, Term, planted};
use tokio::time::sleep;

use super::arbiter::{Answer, Answers, RETRY_PAUSE, is_majority};
use super::{Arbiter, Mismatch};

/// How long a voter that cannot be reached is waited for, if it may have a state that was published.
const SILENT_FOR: Duration = Duration::from_secs(3);
/// The same for a voter that is still replaying its log.
const BEHIND_FOR: Duration = Duration::from_secs(20);
/// Parts of the state that a finding names.
const NAMED_MAX: usize = 8;

/// What a stopped replica knows of itself.
struct Stopped<'a> {
    mismatch: Mismatch,
    me: ReplicaId,
    applied: u64,
    term: Term,
    /// The last entry that its log had when it started.
    logged: u64,
    /// Whether the state could be published only with an attestation on one of the present voters, and this one has
    /// none.
    is_unattested: bool,
    leader: Option<ReplicaId>,
    is_voter: bool,
    /// Voters whose states this executable cannot decode.
    unusable: &'a BTreeSet<ReplicaId>,
    /// Fetches that have failed. Each tries another voter.
    failures: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Fetch(ReplicaId),
    KeepOwnState,
    /// The same, although players may have seen the other state.
    AcceptLoss,
    HandOver(ReplicaId),
}

impl Arbiter {
    pub(super) async fn repair(&self, mismatch: Mismatch) {
        let Mismatch { entry, check, own, .. } = mismatch;
        let question = self.question(own.index);
        let question = CompareRequest { is_repair: true, ..question };
        let own_parts = self.agreement.history().parts_at(own.index);
        if self.group.attestation().is_none_or(|attested| attested.index < entry.index) {
            self.agreement.history().unattested = entry.index;
        }
        let mut unusable = BTreeSet::new();
        // Planted: two followers that agree outvote the owner.
        if planted!("majority-overrules-owner") && self.outvotes(question.clone(), own.hash).await {
            return self.machine.waive(mismatch, self.group.status().last.unwrap_or(entry.index));
        }
        for failures in 0.. {
            let loss = self.loss(own.tick, mismatch.other_executable);
            let decide = |answers: &Answers, waited| {
                let stopped = self.stopped(mismatch, &unusable, failures);
                let step = match next_step(&stopped, answers, waited)? {
                    Step::KeepOwnState if !mismatch.is_history && may_be_published(&stopped, answers) => {
                        loss.is_accepted().then_some(Step::AcceptLoss)?
                    }
                    step => step,
                };
                Some((step, differing(&own_parts, check.hash, answers)))
            };
            match self.poll(question.clone(), decide).await {
                (Step::Fetch(source), components) => match self.fetch(source, mismatch).await {
                    Ok(Some(state)) => {
                        if self.report(own.tick, components, mismatch.other_executable, mismatch.has_published) {
                            self.retire_checkpoints(source);
                        }
                        let group = self.group.id().to_string();
                        metrics::counter!("marchland_replicas_rebuilt_total", "group" => group).increment(1);
                        return self.group.adopt(state);
                    }
                    Ok(None) => drop(unusable.insert(source)),
                    Err(error) => {
                        tracing::debug!(group = %self.group.id(), %source, error, "no state from this peer");
                        sleep(RETRY_PAUSE).await;
                    }
                },
                (Step::HandOver(heir), _) => self.hand_over(heir, "this replica cannot be repaired").await,
                (step @ (Step::KeepOwnState | Step::AcceptLoss), components) => {
                    // Otherwise the replica refuses the entry, and nothing has changed.
                    if !mismatch.is_history {
                        self.report(own.tick, components, mismatch.other_executable, step == Step::AcceptLoss);
                    }
                    return self.machine.waive(mismatch, self.group.status().last.unwrap_or(entry.index));
                }
            }
        }
    }

    /// Only for a planted bug: whether a majority has this replica's hash.
    async fn outvotes(&self, question: CompareRequest, hash: u64) -> bool {
        let agrees = |answer: &&Answer| matches!(answer, Answer::Report(Some(theirs), _) if *theirs == hash);
        let decide = |answers: &Answers, waited| {
            let has_majority = is_majority(answers.values().filter(agrees).count(), answers);
            (has_majority || waited > RETRY_PAUSE * 4).then_some(has_majority)
        };
        self.poll(question, decide).await
    }

    fn stopped<'a>(&self, mismatch: Mismatch, unusable: &'a BTreeSet<ReplicaId>, failures: usize) -> Stopped<'a> {
        let status = self.group.status();
        // Another executable may be an earlier release, which attests nothing.
        let needs_attestation = self.agreement.attests() && mismatch.check.build == self.executable;
        let has_same_members = self.group.members_since() < mismatch.entry.index;
        let history = self.agreement.history();
        Stopped {
            mismatch,
            me: self.me,
            applied: history.latest().index.0,
            logged: history.logged.0,
            is_unattested: needs_attestation && has_same_members && history.unattested == mismatch.entry.index,
            term: history.term,
            leader: status.leader,
            is_voter: status.voters.contains(&self.me),
            unusable,
            failures,
        }
    }

    /// `None` if this executable cannot decode the state.
    async fn fetch(&self, source: ReplicaId, mismatch: Mismatch) -> Result<Option<marchland_raft::Snapshot>, String> {
        let state = self.group.fetch_state(source, mismatch.entry.index).await.map_err(|error| error.to_string())?;
        self.machine.screen(state).await.map_err(|fault| fault.reason)
    }

    /// The old checkpoints lead to the wrong state, so `marchland replay` must not start from them.
    fn retire_checkpoints(&self, source: ReplicaId) {
        let group = self.group.id();
        tracing::warn!(%group, %source, "replacing this replica's state with the one that the log names");
        if let Err(error) = self.machine.set_checkpoints_aside("diverged") {
            tracing::warn!(%group, %error, "cannot set the diverged checkpoints aside");
        }
    }
}

fn next_step(own: &Stopped<'_>, answers: &Answers, waited: Duration) -> Option<Step> {
    let Mismatch { entry, check, is_history, .. } = own.mismatch;
    let has_passed = |(_, answer): &(&ReplicaId, &Answer)| match answer {
        Answer::Report(_, report) => !report.is_stopped && report.applied >= entry.index.0,
        Answer::Pending | Answer::Silent | Answer::Waits => false,
    };
    let is_complete = !answers.values().any(|answer| *answer == Answer::Pending);
    let passed = answers.iter().filter(has_passed).map(|(voter, _)| *voter);
    let (unusable, sources): (Vec<_>, Vec<_>) = passed.partition(|voter| own.unusable.contains(voter));
    if !sources.is_empty() {
        return (own.failures == 0 || is_complete).then(|| Step::Fetch(sources[own.failures % sources.len()]));
    }
    let may_have_it = |answer: &Answer| match answer {
        Answer::Pending => true,
        Answer::Silent => !check.is_unpublished && waited < SILENT_FOR,
        Answer::Report(..) => answer.is_behind(entry.index) && waited < BEHIND_FOR,
        Answer::Waits => false,
    };
    if answers.values().any(may_have_it) {
        return None;
    }
    if is_history || ((unusable.is_empty() || check.is_unpublished) && may_keep_own_state(own, answers)) {
        return Some(Step::KeepOwnState);
    }
    if own.leader == Some(own.me) { unusable.first().map(|heir| Step::HandOver(*heir)) } else { None }
}

/// Whether a majority lacks the state and can no longer confirm it, and this replica got further than the others.
fn may_keep_own_state(own: &Stopped<'_>, answers: &Answers) -> bool {
    let entry = own.mismatch.entry;
    let cannot_confirm = |term: Term| term > entry.term || (own.leader == Some(own.me) && term == own.term);
    let lacks_it = |answer: &&Answer| match answer {
        Answer::Report(_, report) => report.applied < entry.index.0 && cannot_confirm(Term(report.term)),
        Answer::Waits => true,
        Answer::Pending | Answer::Silent => false,
    };
    let rank = |replica: ReplicaId, applied: u64| (applied, own.leader == Some(replica), replica);
    let is_further = |(voter, answer): (&ReplicaId, &Answer)| {
        let Answer::Report(_, report) = answer else { return false };
        report.is_stopped && rank(*voter, report.applied) > rank(own.me, own.applied)
    };
    own.is_voter
        && cannot_confirm(own.term)
        && is_majority(answers.values().filter(lacks_it).count(), answers)
        && !answers.iter().any(is_further)
}

/// Whether players may have seen the missing state. They have not if a majority cannot have confirmed it, or if no
/// voter has attested it. A replica that has restarted since may have confirmed the state and lost it.
fn may_be_published(own: &Stopped<'_>, answers: &Answers) -> bool {
    let Mismatch { entry, check, .. } = own.mismatch;
    let never_had_it = |answer: &&Answer| match answer {
        Answer::Report(_, report) => report.applied.max(report.logged) < entry.index.0,
        Answer::Waits => true,
        Answer::Pending | Answer::Silent => false,
    };
    let witnesses = answers.values().filter(never_had_it).count() + usize::from(own.logged < entry.index.0);
    let is_unconfirmed = 2 * witnesses > answers.len();
    let never_attested = |answer: &Answer| match answer {
        Answer::Report(_, report) => report.unattested == entry.index.0 && report.applied < entry.index.0,
        Answer::Pending | Answer::Silent | Answer::Waits => false,
    };
    let is_unattested = own.is_unattested && answers.values().all(never_attested);
    !(check.is_unpublished && (is_unconfirmed || is_unattested))
}

/// The parts in which this replica differs from the state with `hash`, or else from any other.
fn differing(own: &[ComponentHash], hash: u64, answers: &Answers) -> Vec<String> {
    let against = |answer: &Answer| {
        let Answer::Report(Some(theirs), report) = answer else { return None };
        // Reversed, because the game's components come last and are the likeliest cause.
        let parts = report.parts.iter().rev().filter(|part| !own.contains(part));
        let names: Vec<String> = parts.map(|part| part.name.clone()).take(NAMED_MAX).collect();
        (!names.is_empty()).then_some((*theirs == hash, names))
    };
    answers.values().filter_map(against).max_by_key(|(is_right, _)| *is_right).unwrap_or_default().1
}

#[cfg(test)]
mod tests {
    use marchland_proto::cluster::{Authority, ReplicaReport};
    use marchland_proto::storage::StateCheck;
    use marchland_types::{LogIndex, Position};

    use super::super::Point;
    use super::super::arbiter::testing::{answers, report, stopped};
    use super::*;

    const ME: ReplicaId = ReplicaId(1);
    const AT_ONCE: Duration = Duration::ZERO;
    static NONE: BTreeSet<ReplicaId> = BTreeSet::new();

    /// The leader of term 5, stopped before entry 10 of term 4.
    fn leader(is_unpublished: bool) -> Stopped<'static> {
        let mismatch = Mismatch {
            entry: Position { term: Term(4), index: LogIndex(10) },
            check: StateCheck { index: 9, hash: 7, build: 1, is_unpublished },
            own: Point::default(),
            other_executable: 1,
            is_history: false,
            has_published: false,
            since: Duration::ZERO,
        };
        Stopped {
            mismatch,
            me: ME,
            applied: 9,
            logged: 0,
            is_unattested: false,
            term: Term(5),
            leader: Some(ME),
            is_voter: true,
            unusable: &NONE,
            failures: 0,
        }
    }

    fn passed() -> Answer {
        Answer::Report(Some(7), report(10, Authority::Follower))
    }

    #[test]
    fn any_voter_that_passed_the_check_supplies_the_state() {
        let step = |others| next_step(&leader(false), &answers(others), AT_ONCE);
        assert_eq!(step([Answer::Pending, passed()]), Some(Step::Fetch(ReplicaId(3))));
        assert_eq!(step([passed(), stopped(9)]), Some(Step::Fetch(ReplicaId(2))));
        assert_eq!(step([stopped(9), Answer::Report(None, report(9, Authority::Follower))]), None);
        let again = Stopped { failures: 1, ..leader(false) };
        assert_eq!(next_step(&again, &answers([passed(), passed()]), AT_ONCE), Some(Step::Fetch(ReplicaId(3))));
    }

    #[test]
    fn a_silent_voter_is_waited_for_only_if_its_state_may_be_published() {
        let others = answers([Answer::Silent, stopped(9)]);
        assert_eq!(next_step(&leader(true), &others, AT_ONCE), Some(Step::KeepOwnState));
        assert_eq!(next_step(&leader(false), &others, AT_ONCE), None);
        assert_eq!(next_step(&leader(false), &others, SILENT_FOR), Some(Step::KeepOwnState));
    }

    #[test]
    fn only_the_furthest_replica_of_a_majority_in_a_later_term_keeps_its_state() {
        let step = |own: &Stopped<'_>, others| next_step(own, &answers(others), BEHIND_FOR);
        assert_eq!(step(&leader(true), [Answer::Silent, Answer::Silent]), None);
        assert_eq!(step(&leader(true), [stopped(9), stopped(12)]), None);
        let old_term = ReplicaReport { term: 4, is_stopped: true, ..report(9, Authority::Follower) };
        assert_eq!(step(&leader(true), [Answer::Silent, Answer::Report(None, old_term)]), None);
        let follower = Stopped { leader: Some(ReplicaId(3)), ..leader(true) };
        assert_eq!(step(&follower, [Answer::Silent, stopped(9)]), None);
        assert_eq!(step(&follower, [Answer::Silent, stopped(8)]), Some(Step::KeepOwnState));
    }

    #[test]
    fn a_majority_that_never_restarted_proves_that_a_state_was_not_published() {
        let restarted = Answer::Report(None, ReplicaReport { logged: 10, ..report(9, Authority::Restored) });
        assert!(!may_be_published(&leader(true), &answers([Answer::Silent, stopped(9)])));
        assert!(may_be_published(&leader(false), &answers([stopped(9), stopped(9)])));
        assert!(may_be_published(&leader(true), &answers([Answer::Silent, restarted])));
        assert!(may_be_published(&Stopped { logged: 10, ..leader(true) }, &answers([Answer::Silent, stopped(9)])));
    }

    #[test]
    fn restarted_voters_prove_it_if_all_answer_and_none_has_attested_the_state() {
        let restarted = |unattested| {
            Answer::Report(None, ReplicaReport { logged: 10, unattested, ..report(9, Authority::Restored) })
        };
        let own = |is_unpublished| Stopped { logged: 10, is_unattested: true, ..leader(is_unpublished) };
        assert!(!may_be_published(&own(true), &answers([restarted(10), restarted(10)])));
        assert!(may_be_published(&own(false), &answers([restarted(10), restarted(10)])));
        assert!(may_be_published(&own(true), &answers([restarted(10), restarted(0)])));
        assert!(may_be_published(&own(true), &answers([restarted(10), Answer::Silent])));
        let has_attested = Stopped { is_unattested: false, ..own(true) };
        assert!(may_be_published(&has_attested, &answers([restarted(10), restarted(10)])));
    }

    #[test]
    fn a_state_that_cannot_be_decoded_is_given_up_only_if_it_cannot_have_been_published() {
        let unusable = BTreeSet::from([ReplicaId(2), ReplicaId(3)]);
        let step = |is_unpublished, others| {
            next_step(&Stopped { unusable: &unusable, ..leader(is_unpublished) }, &answers(others), AT_ONCE)
        };
        assert_eq!(step(true, [passed(), stopped(9)]), Some(Step::KeepOwnState));
        assert_eq!(step(true, [passed(), passed()]), Some(Step::HandOver(ReplicaId(2))));
        assert_eq!(step(false, [passed(), stopped(9)]), Some(Step::HandOver(ReplicaId(2))));
    }
}
