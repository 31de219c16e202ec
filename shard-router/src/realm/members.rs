//! Puts new replicas into the place of lost ones, and gives groups the members that the roster and the placement name.
//!
//! Every node runs this. It acts in the groups that its replica leads, one step at a time ([`next_replacement`]), from
//! the newest incarnations that this node's directory knows: nothing is remembered here, so a leader that dies half-way
//! is followed by one that goes on. A directory that is behind only makes it act later, for incarnations never go back.
//! An outdated placement could undo a move, so it is confirmed with the directory's leader before each step.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::StreamExt;
use marchland_raft::{
    Group, GroupStatus, ProposeError, RaftNode, Replacement, Role, Seat, next_replacement, next_seating,
};
use marchland_types::{GroupId, NodeId, point};
use tokio::time::timeout;

use crate::realm::registry::Registry;

/// Between two looks at the groups.
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// Groups at rest are looked at so many times more rarely, each at its own turn, unless something is new.
const LOOKS_AT_REST: usize = 50;
/// How long one step is waited for. It is not withdrawn: the next look finds it done, or under way.
const STEP_WITHIN: Duration = Duration::from_secs(10);
/// Between two steps in a placed world, where a move takes four and a new directory one for each node.
const STEP_EVERY: Duration = Duration::from_millis(20);
/// In a world that is not placed, with more voters than this one may go although another has not come.
const ENOUGH: usize = 3;
/// Each step wakes its group, and a handover stops it for a moment.
const STEPS_AT_ONCE: usize = 16;

/// Keeps the members of every group that is led here at the newest replicas of their nodes. Runs until it is dropped.
///
/// `confirm` resolves to whether the registry's placement has every change that was committed before the call.
pub async fn keep_members<F: Future<Output = bool>>(raft: RaftNode, registry: Registry, confirm: impl Fn() -> F) {
    // What was said last about a group, so that waiting is told once.
    let mut said: BTreeMap<GroupId, Replacement> = BTreeMap::new();
    let mut news = registry.watch();
    for look in 0..usize::MAX {
        let is_news = news.has_changed().unwrap_or(false);
        news.mark_unchanged();
        let mut steps = Vec::new();
        for (place, group) in raft.groups().iter().enumerate() {
            // There may be a thousand of them, and hardly ever anything to do.
            let is_turn = || is_news || (place + look).is_multiple_of(LOOKS_AT_REST);
            let goes_on = || said.get(&group.id()).is_some_and(|said| *said != Replacement::None);
            if group.is_at_rest() && !is_turn() && !goes_on() {
                continue;
            }
            let step = next_step(group, &registry);
            let before = said.insert(group.id(), step.clone());
            let new = before.as_ref() != Some(&step);
            match step {
                Replacement::None => {}
                Replacement::Wait(reason) => {
                    if new {
                        tracing::warn!(group = %group.id(), %reason, "group membership change is waiting");
                    }
                }
                step => steps.push((group.clone(), step, new)),
            }
        }
        let is_placed = registry.roster().placed;
        // An outdated table may name a host that has since deleted its replica.
        if is_placed && !steps.is_empty() {
            let is_current = confirm().await;
            // A lost folder is replaced on the same node, which needs no placement.
            let is_repair = |group: &Group| next_replacement(&group.status(), |node| registry.newest(node));
            let is_allowed = |group: &Group, step: &Replacement| is_current || is_repair(group) == *step;
            steps.retain(|(group, step, _)| is_allowed(group, step) && next_step(group, &registry) == *step);
        }
        let (table, is_fresh) = (registry.placement(), steps.iter().any(|(.., new)| *new));
        let perform = |(group, step, new): (Group, _, _)| {
            let preferred = table.as_ref().and_then(|table| table.get(group.id())).map(|entry| NodeId(entry.owner));
            perform(group, step, preferred, new)
        };
        futures::stream::iter(steps).for_each_concurrent(STEPS_AT_ONCE, perform).await;
        let open = raft.groups();
        said.retain(|id, _| open.binary_search_by_key(id, Group::id).is_ok());
        raft.pause(if is_placed && is_fresh { STEP_EVERY } else { LOOK_EVERY }).await;
    }
}

fn next_step(group: &Group, registry: &Registry) -> Replacement {
    let status = group.status();
    if !matches!(status.role, Role::Leader(_)) {
        return Replacement::None;
    }
    let seats = registry.seats(group.id());
    let hosts = registry.placement().and_then(|table| Some(table.get(group.id())?.hosts.clone()));
    let stays = |node| seats.get(&node) != Some(&Seat::None);
    match next_replacement(&status, |node| if stays(node) { registry.newest(node) } else { None }) {
        idle @ (Replacement::None | Replacement::Wait(_)) if !seats.is_empty() => {
            let step = group
                .joint_goal()
                .map_or_else(|| seat_next(&status, &seats, hosts.as_deref()), Replacement::ChangeVoters);
            if step == Replacement::None { idle } else { step }
        }
        step => step,
    }
}

/// A host that has not registered yet has no seat, so nothing else would keep its predecessor from leaving.
fn seat_next(status: &GroupStatus, seats: &BTreeMap<NodeId, Seat>, hosts: Option<&[u32]>) -> Replacement {
    let enough = hosts.map_or(ENOUGH, <[u32]>::len);
    let unseated = hosts.into_iter().flatten().find(|host| !matches!(seats.get(&NodeId(**host)), Some(Seat::Voter(_))));
    match (next_seating(status, seats, enough), unseated) {
        (Replacement::ChangeVoters(voters), Some(host)) if voters.len() < enough.min(status.voters.len()) => {
            Replacement::Wait(format!("node {host} has not registered"))
        }
        (step, _) => step,
    }
}

async fn perform(group: Group, step: Replacement, preferred: Option<NodeId>, new: bool) {
    let nodes = |group: &Group| group.status().voters.iter().map(|voter| voter.node()).collect::<BTreeSet<_>>();
    let before = nodes(&group);
    point!("members.before_change");
    let done = timeout(STEP_WITHIN, take(&group, &step, preferred)).await;
    point!("members.changed");
    match done {
        Ok(Ok(())) => {
            tracing::warn!(group = %group.id(), ?step, "group membership changed");
            if matches!(step, Replacement::ChangeVoters(_)) && nodes(&group) == before {
                metrics::counter!("marchland_replicas_replaced_total", "group" => group.id().to_string()).increment(1);
            }
        }
        Ok(Err(error)) if new => {
            tracing::warn!(group = %group.id(), ?step, %error, "membership change failed; retrying")
        }
        Err(_) if new => {
            tracing::warn!(
                group = %group.id(), ?step, "membership change did not finish within {STEP_WITHIN:?}; retrying"
            )
        }
        Ok(Err(_)) | Err(_) => {}
    }
}

async fn take(group: &Group, step: &Replacement, preferred: Option<NodeId>) -> Result<(), ProposeError> {
    match step {
        Replacement::None | Replacement::Wait(_) => Ok(()),
        Replacement::AddLearner(replica) => group.add_learner(*replica).await,
        Replacement::ChangeVoters(voters) => group.change_voters(voters).await,
        Replacement::Remove(replica) => group.remove(*replica).await,
        Replacement::HandOver(staying) => {
            let mut heirs = group.heirs();
            heirs.retain(|heir| staying.contains(heir));
            // Each group begins with another heir, so that they spread.
            let first = group.id().serial() as usize % heirs.len().max(1);
            heirs.rotate_left(first);
            heirs.sort_by_key(|heir| Some(heir.node()) != preferred);
            for heir in heirs {
                match group.transfer_leadership(heir).await {
                    Err(ProposeError::Refused { .. }) => {}
                    handed => return handed,
                }
            }
            Err(ProposeError::Refused { group: group.id(), reason: "no other voter is reachable and caught up".into() })
        }
    }
}

#[cfg(test)]
mod tests {
    use marchland_types::{Incarnation, LogIndex, ReplicaId, Term};

    use super::*;

    #[test]
    fn an_old_host_stays_until_its_successor_has_registered() {
        let id = |node| ReplicaId::new(NodeId(node), Incarnation::FIRST);
        let (voters, last) = ([1, 2, 3].map(id), Some(LogIndex(9)));
        let status = GroupStatus {
            role: Role::Leader(Term(1)),
            term: Term(1),
            leader: Some(id(2)),
            last,
            committed: last,
            applied: last,
            durable: None,
            voters: voters.into(),
            learners: Vec::new(),
            matched: voters.map(|voter| (voter, last)).into(),
            fault: None,
            halted: None,
        };
        let mut seats: BTreeMap<_, _> = [2, 3].map(|node| (NodeId(node), Seat::Voter(id(node)))).into();
        seats.insert(NodeId(1), Seat::None);
        let hosts = Some(&[5, 2, 3][..]);
        assert_eq!(seat_next(&status, &seats, hosts), Replacement::Wait("node 5 has not registered".into()));
        seats.insert(NodeId(5), Seat::Voter(id(5)));
        assert_eq!(seat_next(&status, &seats, hosts), Replacement::AddLearner(id(5)));
    }
}
