//! A new owner looks for the hash that a majority has attested for the last tick.
//!
//! If there is none, the tick was never published. If there may be one, the region continues only from that state.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use marchland_proto::storage::StateCheck;
use marchland_raft::Attestation;
use marchland_types::{Position, ReplicaId};
use tokio::sync::watch;
use tokio::time::sleep;

use super::arbiter::{Answer, Answers};
use super::{Arbiter, Point};

/// The pause before a voter is asked again for its attestation.
const ASK_AGAIN: Duration = Duration::from_millis(10);
/// How long the state may be missing before the region reports that it has halted.
const MISSING_FOR: Duration = Duration::from_secs(3);

/// What each voter that has answered has stored for the last tick, including this one.
type Stored = BTreeMap<ReplicaId, Option<Attestation>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Evidence {
    /// Too few voters have answered.
    Open,
    /// No majority has attested anything.
    Unpublished,
    /// A majority has attested this, or may have.
    MayBePublished(Attestation),
}

enum Outcome {
    Unpublished,
    Own,
    Elsewhere(StateCheck),
    Lost,
}

impl Arbiter {
    /// Whether this replica's state at `point` is an attested one. If another one is, it is repaired instead.
    pub(super) async fn has_attested_state(&self, applied: Position, point: Point) -> bool {
        let own_hash = |attested: &Attestation| {
            let history = self.agreement.history();
            // The log has a hash for any earlier tick, and may have one for this state.
            let own = history.at_index(attested.index).filter(|own| own.index > history.settled)?;
            (own.tick == point.tick).then_some(own.hash)
        };
        let of_last_tick = |stored: Option<Attestation>| stored.filter(|attested| own_hash(attested).is_some());
        let others = self.group.other_voters();
        let stored = watch::Sender::new(Stored::from([(self.me, of_last_tick(self.group.attestation()))]));
        let ask = async |voter: &ReplicaId| loop {
            if let Some(theirs) = self.group.attestation_of(*voter, applied).await {
                return stored.send_modify(|stored| _ = stored.insert(*voter, of_last_tick(theirs)));
            }
            sleep(ASK_AGAIN).await;
        };
        let asking = async {
            join_all(others.iter().map(&ask)).await;
            std::future::pending().await
        };
        let deciding = async {
            let mut answers = stored.subscribe();
            loop {
                let evidence = weigh(&answers.borrow_and_update(), others.len() + 1);
                let searching = async {
                    match evidence {
                        Evidence::Open => std::future::pending().await,
                        Evidence::Unpublished => Outcome::Unpublished,
                        Evidence::MayBePublished(it) if own_hash(&it) == Some(it.hash) => Outcome::Own,
                        Evidence::MayBePublished(it) => self.search(it, point).await,
                    }
                };
                tokio::select! {
                    biased;
                    outcome = searching => return outcome,
                    _ = answers.changed() => {}
                }
            }
        };
        let outcome = tokio::select! {
            biased;
            outcome = deciding => outcome,
            never = asking => never,
        };
        match outcome {
            Outcome::Own => return true,
            Outcome::Unpublished => {}
            Outcome::Elsewhere(check) => self.adopt(check).await,
            Outcome::Lost => _ = self.report(point.tick, Vec::new(), self.executable, true),
        }
        false
    }

    /// Waits for a voter that has the state, or for an operator who gives it up.
    async fn search(&self, Attestation { index, hash, .. }: Attestation, point: Point) -> Outcome {
        let loss = self.loss(point.tick, self.executable);
        let decide = |answers: &Answers, waited| {
            for answer in answers.values() {
                if let Answer::Report(theirs, report) = answer
                    && *theirs == Some(hash)
                {
                    let check = StateCheck { index: index.0, hash, build: report.executable, is_unpublished: false };
                    return Some(Outcome::Elsewhere(check));
                }
            }
            let is_replaying = answers.values().any(|answer| answer.is_behind(index));
            (waited >= MISSING_FOR && !is_replaying && loss.is_accepted()).then_some(Outcome::Lost)
        };
        self.poll(self.question(index), decide).await
    }
}

/// Finds the latest attestation that a majority of `voters` has, or would have if all silent voters had it.
fn weigh(stored: &Stored, voters: usize) -> Evidence {
    let is_majority = |count: usize| 2 * count > voters;
    if !is_majority(stored.len()) {
        return Evidence::Open;
    }
    // A voter with a later attestation may have had this one before.
    let lacking = |attested: &Attestation| stored.values().filter(|theirs| **theirs < Some(*attested)).count();
    // An owner attests another state only once it knows that the earlier one was never published.
    let is_replaced = |attested: &Attestation| {
        let mut later = stored.values().flatten().filter(|other| other.term > attested.term);
        later.any(|other| other.index == attested.index && other.hash != attested.hash)
    };
    let possible = stored.values().flatten().filter(|it| is_majority(voters - lacking(it)) && !is_replaced(it));
    possible.max().map_or(Evidence::Unpublished, |attested| Evidence::MayBePublished(*attested))
}

#[cfg(test)]
mod tests {
    use marchland_types::{LogIndex, Term};

    use super::*;

    fn of_term(term: u64) -> Attestation {
        Attestation { term: Term(term), index: LogIndex(9), hash: 100 }
    }

    /// Of three voters. Term 0 stands for no attestation.
    fn evidence(terms: &[u64]) -> Evidence {
        weigh(&(1..).map(ReplicaId).zip(terms.iter().map(|term| (*term > 0).then(|| of_term(*term)))).collect(), 3)
    }

    #[test]
    fn a_hash_counts_until_a_majority_is_known_to_lack_it() {
        assert_eq!(evidence(&[4]), Evidence::Open);
        assert_eq!(evidence(&[0, 0]), Evidence::Unpublished);
        assert_eq!(evidence(&[0, 4]), Evidence::MayBePublished(of_term(4)));
        assert_eq!(evidence(&[0, 4, 4]), Evidence::MayBePublished(of_term(4)));
        assert_eq!(evidence(&[0, 4, 0]), Evidence::Unpublished);
    }

    #[test]
    fn a_later_owner_that_found_no_majority_does_not_hide_an_earlier_hash() {
        assert_eq!(evidence(&[4, 5]), Evidence::MayBePublished(of_term(5)));
        assert_eq!(evidence(&[4, 5, 0]), Evidence::MayBePublished(of_term(4)));
    }

    #[test]
    fn two_owners_that_each_attested_their_own_state_alone_have_published_nothing() {
        let with_later = |later| weigh(&(1..).map(ReplicaId).zip([Some(of_term(4)), Some(later), None]).collect(), 3);
        assert_eq!(with_later(Attestation { hash: 7, ..of_term(5) }), Evidence::Unpublished);
        let maybe_the_same = Attestation { hash: 7, index: LogIndex(10), ..of_term(5) };
        assert_eq!(with_later(maybe_the_same), Evidence::MayBePublished(of_term(4)));
    }
}
