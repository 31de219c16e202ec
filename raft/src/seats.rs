//! Decides how a group takes a node in or lets one go, one step at a time.
//!
//! ```text
//! in    add learner ─▶ caught up ─▶ voter
//! out   hand over, if it leads ─▶ no voter
//! ```
//!
//! New members join before any member leaves. Nodes that are not named keep their membership, so a leader that has not
//! heard of a new node yet does not remove it.

use std::collections::{BTreeMap, BTreeSet};

use marchland_types::{NodeId, ReplicaId, planted};

use crate::api::{GroupStatus, Role};
use crate::replacement::{Replacement, change};

/// What a node is to have in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seat {
    /// This replica votes.
    Voter(ReplicaId),
    /// This replica receives the log.
    Learner(ReplicaId),
    /// This replica receives the log, and gives up its vote if it has one.
    Standby(ReplicaId),
    /// No replica.
    None,
}

/// Whether a node has what it is to have.
#[must_use]
pub fn has_seat(status: &GroupStatus, node: NodeId, seat: Seat) -> bool {
    let mut members = status.voters.iter().chain(&status.learners);
    match seat {
        Seat::Voter(replica) => status.voters.contains(&replica),
        Seat::Learner(replica) => members.any(|member| *member == replica),
        Seat::Standby(replica) => status.learners.contains(&replica),
        Seat::None => members.all(|member| member.node() != node),
    }
}

/// What a leader with this status does next. With more than `enough` voters, one may go before another has come.
#[must_use]
pub fn next_seating(status: &GroupStatus, seats: &BTreeMap<NodeId, Seat>, enough: usize) -> Replacement {
    if !matches!(status.role, Role::Leader(_)) {
        return Replacement::None;
    }
    let voters: BTreeSet<ReplicaId> = status.voters.iter().copied().collect();
    let mut waits = Replacement::None;
    for (node, seat) in seats {
        let step = match *seat {
            Seat::Voter(new) | Seat::Learner(new) | Seat::Standby(new) if has_seat(status, *node, Seat::None) => {
                Replacement::AddLearner(new)
            }
            // With a voter of an older folder it is a replacement.
            Seat::Voter(new) if status.learners.contains(&new) && voters.iter().all(|voter| voter.node() != *node) => {
                change(status, &voters | &[new].into())
            }
            Seat::Voter(_) | Seat::Learner(_) | Seat::Standby(_) | Seat::None => continue,
        };
        match step {
            Replacement::Wait(_) => waits = step,
            _ => return step,
        }
    }
    let goes = |member: &ReplicaId| match seats.get(&member.node()) {
        Some(Seat::None) => true,
        // It is taken out, and then added as a learner.
        Some(Seat::Standby(_)) => voters.contains(member),
        Some(Seat::Voter(_) | Seat::Learner(_)) | None => false,
    };
    match status.learners.iter().chain(&voters).copied().find(goes) {
        Some(old) if !voters.contains(&old) => Replacement::Remove(old),
        // Planted: a voter goes although its successor has not caught up.
        Some(_) if waits != Replacement::None && voters.len() <= enough && !planted!("leaves-before-seated") => waits,
        // Planted: a leader waits for another one to put it out.
        Some(old) if status.leader == Some(old) && planted!("leaving-leader-stays") => waits,
        Some(old) if status.leader == Some(old) => {
            Replacement::HandOver(voters.iter().copied().filter(|id| !goes(id)).collect())
        }
        Some(old) => change(status, &voters - &[old].into()),
        None => waits,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replacement::tests::{ALL, id, led};

    fn next_seating(status: &GroupStatus, seats: &BTreeMap<NodeId, Seat>) -> Replacement {
        super::next_seating(status, seats, 3)
    }

    #[test]
    fn a_standby_loses_its_vote_and_keeps_the_log() {
        let [one, two, three, four] = [1, 2, 3, 4].map(|node| id(node, 1));
        let (seats, staying) = ([(NodeId(4), Seat::Standby(four))].into(), [(one, ALL), (two, ALL), (three, ALL)]);
        let votes = led(&[&staying[..], &[(four, ALL)]].concat(), &[]);
        assert_eq!(next_seating(&votes, &seats), Replacement::ChangeVoters([one, two, three].into()));
        assert_eq!(next_seating(&led(&staying, &[]), &seats), Replacement::AddLearner(four));
        assert_eq!(next_seating(&led(&staying, &[(four, ALL)]), &seats), Replacement::None);
    }

    #[test]
    fn a_node_learns_and_votes_before_another_goes() {
        let [one, two, three, four] = [1, 2, 3, 4].map(|node| id(node, 1));
        let old = [(one, ALL), (two, ALL), (three, ALL)];
        let seats = |out| [(NodeId(4), Seat::Voter(four)), (NodeId(out), Seat::None)].into();
        assert_eq!(next_seating(&led(&old, &[]), &seats(3)), Replacement::AddLearner(four));
        assert!(matches!(next_seating(&led(&old, &[(four, Some(7))]), &seats(3)), Replacement::Wait(_)));
        let caught_up = led(&old, &[(four, ALL)]);
        assert_eq!(next_seating(&caught_up, &[(NodeId(4), Seat::Learner(four))].into()), Replacement::None);
        assert_eq!(next_seating(&caught_up, &[(NodeId(4), Seat::None)].into()), Replacement::Remove(four));
        assert_eq!(next_seating(&caught_up, &seats(3)), Replacement::ChangeVoters([one, two, three, four].into()));
        let all = led(&[(one, ALL), (two, ALL), (three, ALL), (four, ALL)], &[]);
        assert_eq!(next_seating(&all, &seats(3)), Replacement::ChangeVoters([one, two, four].into()));
        assert_eq!(next_seating(&all, &seats(1)), Replacement::HandOver(vec![two, three, four]));
        assert_eq!(next_seating(&all, &BTreeMap::new()), Replacement::None, "who is not named stays");
    }
}
