//! Leaves a node's groups to other nodes before it stops, so that nobody waits for an election.
//!
//! Only a replica that answers and has caught up is asked; where none is, the group stays, and its members elect
//! another leader when this node is gone. Nothing here is needed for safety.

use std::time::Duration;

use futures::future::join_all;
use marchland_proto::cluster::MoveOwnerReply;
use marchland_proto::codes::Code;
use marchland_raft::{Group, ProposeError, RaftNode, Role};
use marchland_types::{GroupId, GroupKind, NodeId, ReplicaId};
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Time for all groups together.
const WITHIN: Duration = Duration::from_secs(3);
/// Pause before the members of a group are asked again: a replica that has just started may still be behind.
const PAUSE: Duration = Duration::from_millis(100);

/// How often a node looks whether its disk has room, and how long it may have none before others take over what it
/// leads.
const LOOK_EVERY: Duration = Duration::from_millis(250);
const SHORT_FOR: Duration = Duration::from_millis(500);
/// More than an owner has in flight: another owner has applied them.
const STALLED_ENTRIES: u64 = 20;
const STALLED_FOR: Duration = Duration::from_secs(2);
/// Time for one group that an operator moves.
const MOVE_WITHIN: Duration = Duration::from_secs(3);

/// Why a node cannot lead a group.
pub(crate) fn no_replica(node: NodeId, group: GroupId) -> String {
    format!(
        "node {node} has no voting replica of {group}: see its hosts in `region list`, or use `region move-replica`"
    )
}

/// Hands one group to the replica of a node, or to the most up-to-date one.
pub(crate) async fn move_owner(group: &Group, to: Option<NodeId>) -> MoveOwnerReply {
    let status = group.status();
    let answer = |code: Code, leader: Option<ReplicaId>, reason: String| MoveOwnerReply {
        code: code as u32,
        reason,
        leader: leader.map_or(0, |l| l.0),
    };
    if !leads(group) {
        return answer(Code::NotLeader, status.leader, format!("this node does not lead {}", group.id()));
    }
    let Some(node) = to else {
        return match timeout(MOVE_WITHIN, find_heir(group)).await {
            Ok(heir) => answer(Code::Ok, Some(heir), String::new()),
            Err(_) => answer(Code::Refused, status.leader, "no other replica is reachable and caught up".into()),
        };
    };
    let Some(heir) = status.voters.iter().copied().find(|id| id.node() == node) else {
        return answer(Code::Refused, status.leader, no_replica(node, group.id()));
    };
    match group.transfer_leadership(heir).await {
        Ok(()) => answer(Code::Ok, Some(heir), String::new()),
        Err(ProposeError::NotLeader { leader, .. }) => {
            answer(Code::NotLeader, leader, format!("this node does not lead {}", group.id()))
        }
        Err(error @ ProposeError::Refused { .. }) => answer(Code::Refused, status.leader, error.to_string()),
        Err(error) => answer(Code::Unavailable, None, error.to_string()),
    }
}

/// What became of the groups that this node led.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HandedOver {
    /// Another node leads them now.
    pub handed_over: usize,
    /// Nobody took them in time.
    pub kept: usize,
}

/// Hands each of these groups that this node leads to another replica, if one can take it.
pub(crate) async fn hand_over(groups: Vec<Group>) -> HandedOver {
    let end = Instant::now() + WITHIN;
    let led = groups.into_iter().filter(leads);
    let outcomes = join_all(led.map(|group| async move {
        let taken = timeout_at(end, find_heir(&group)).await;
        match &taken {
            Ok(heir) => tracing::info!(group = %group.id(), %heir, "leadership transferred"),
            Err(_) => tracing::warn!(
                group = %group.id(), "no replica could take over this group; its members will elect a leader"
            ),
        }
        taken.is_ok()
    }))
    .await;
    let handed_over = outcomes.iter().filter(|taken| **taken).count();
    HandedOver { handed_over, kept: outcomes.len() - handed_over }
}

/// Leaves what this node leads to others while its disk has no room for new work, or it gets no sockets, or a region
/// is stalled here. Runs until it is dropped.
pub(crate) async fn make_way(raft: RaftNode) {
    let mut short_since = None;
    loop {
        raft.pause(LOOK_EVERY).await;
        let groups = raft.groups();
        // All of them write to one log.
        if !groups.first().is_some_and(Group::is_short_of_room) {
            if short_since.take().is_some() {
                tracing::info!("the data folder's disk has free space again; accepting new work");
                metrics::gauge!("marchland_disk_short").set(0.0);
            }
        } else if short_since.is_none() {
            short_since = Some(Instant::now());
            tracing::error!("the data folder's disk is nearly full; this node refuses new work until space is freed");
            metrics::gauge!("marchland_disk_short").set(1.0);
        }
        let lacks = match short_since {
            Some(since) if since.elapsed() >= SHORT_FOR => Some("disk full"),
            _ if raft.is_short_of_descriptors() => Some("out of file descriptors"),
            _ => None,
        };
        for group in groups.iter().filter(|group| (lacks.is_some() || is_stalled(group)) && leads(group)) {
            let lacks = lacks.unwrap_or("replica is lagging");
            for heir in group.heirs() {
                match group.transfer_leadership(heir).await {
                    Ok(()) => {
                        tracing::warn!(group = %group.id(), %heir, "leadership transferred: {lacks}");
                        break;
                    }
                    Err(error) => tracing::debug!(group = %group.id(), %heir, %error, "leadership transfer failed"),
                }
            }
        }
    }
}

/// Raft elects by the log, so a replica can win that has applied nothing for long. One that halts has a rescue of its
/// own.
fn is_stalled(group: &Group) -> bool {
    let lag = group.lag();
    let waits = lag.entries >= STALLED_ENTRIES && lag.waits >= STALLED_FOR;
    waits && group.id().kind() == Some(GroupKind::Region) && group.status().halted.is_none()
}

fn leads(group: &Group) -> bool {
    matches!(group.status().role, Role::Leader(_))
}

/// Asks the other voters, the most up-to-date first, until one leads.
async fn find_heir(group: &Group) -> ReplicaId {
    loop {
        let status = group.status();
        if let Some(leader) = status.leader
            && !leads(group)
        {
            return leader;
        }
        for heir in group.heirs() {
            match group.transfer_leadership(heir).await {
                Ok(()) => return heir,
                Err(error) => tracing::info!(group = %group.id(), %heir, %error, "leadership transfer failed"),
            }
        }
        sleep(PAUSE).await;
    }
}
