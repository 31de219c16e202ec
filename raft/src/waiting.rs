//! Handles a replica whose build cannot use its stored state, because another version of the state machine wrote it.
//!
//! ```text
//! log       … 41  42  43  44  45  46 …     is kept, and what is committed is passed over
//! a peer    … 41  42  43  44               has what is wanted from 43 on
//! here      … 41              44  45  46   its state is taken, and 45 is the next entry that is applied here
//! ```
//!
//! The replica still votes and acknowledges entries, so nodes with the older build can be taken down one at a time. It
//! asks its peers for a usable state at long intervals, and at once after a command is appended that may produce one.
//! If it leads, it hands over to a replica that can apply entries.
//!
//! The backlog is bounded. When the log above its old state grows long, the replica installs a newer state, even an
//! unusable one, so that the log below can be purged.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use marchland_types::ReplicaId;

use crate::api::Role;
use crate::group::{Group, GroupInner};

/// After a command that may lead to the wanted state. Each pause is twice the one before it, up to the longest.
const FIRST: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(4);
/// Between two attempts to hand over, while nobody else can.
const HAND_OVER_AGAIN: Duration = Duration::from_millis(100);
/// The part of what may wait, in entries and in bytes, at which a newer state is taken.
const PART: u64 = 4;

/// Runs until the machine can go on.
pub(crate) async fn run(group: Weak<GroupInner>) {
    let Some(called) = group.upgrade().map(|group| {
        tracing::warn!(
            group = %group.id(), "this build is incompatible with the state; the replica keeps the log and waits"
        );
        group.state.halts().called()
    }) else {
        return;
    };
    let mut pause = FIRST;
    loop {
        let Some(open) = group.upgrade() else { return };
        if open.fault().is_some() {
            return;
        }
        let leads = matches!(open.status().role, Role::Leader(_));
        if leads {
            hand_over(&open).await;
        } else if ask(&open).await {
            pause = PAUSE_MAX;
        }
        if !open.state.waits() {
            tracing::warn!(
                group = %open.id(), applied = ?open.state.applied(),
                "the replica now has a state that is compatible with its build"
            );
            return;
        }
        // What is below the state that it has is of no use.
        if let Err(reason) = open.persist().await {
            tracing::debug!(group = %open.id(), reason, "cannot compact the log");
        }
        drop(open);
        tokio::select! {
            biased;
            () = called.notified() => pause = FIRST,
            () = tokio::time::sleep(if leads { HAND_OVER_AGAIN } else { pause }) => pause = (pause * 2).min(PAUSE_MAX),
        }
    }
}

/// Nothing is applied while this replica leads.
async fn hand_over(group: &Arc<GroupInner>) {
    let group = Group(group.clone());
    for heir in group.heirs() {
        match group.transfer_leadership(heir).await {
            Ok(()) => return tracing::info!(group = %group.id(), %heir, "leadership transferred to a compatible build"),
            Err(error) => tracing::debug!(group = %group.id(), %heir, %error, "leadership transfer failed"),
        }
    }
}

/// Asks all peers for the wanted state. Tells whether one was given.
async fn ask(group: &Arc<GroupInner>) -> bool {
    let Some(node) = group.node.upgrade() else { return false };
    let id = group.id();
    let wants = if holds_much(group) { Bytes::new() } else { group.state.machine().wants() };
    let status = group.status();
    let mut peers: Vec<ReplicaId> = status.voters.into_iter().filter(|voter| *voter != node.me()).collect();
    // Its state is the newest.
    peers.sort_by_key(|peer| Some(*peer) != status.leader);
    for peer in peers {
        let fetch = |at_least| node.fetch(id, peer, at_least, wants.clone());
        match group.state.take_wanted(fetch).await {
            Ok(()) => {
                tracing::info!(group = %id, %peer, applied = ?group.state.applied(), "installed a peer's snapshot");
                return true;
            }
            Err(reason) => tracing::debug!(group = %id, %peer, reason, "no state from this peer"),
        }
    }
    false
}

/// Whether so much of the log waits that it has to become less.
fn holds_much(group: &GroupInner) -> bool {
    let limits = &group.limits;
    group.state.behind().now().entries > limits.unapplied_entries / PART
        || group.store.memory_bytes() > limits.log_memory_bytes / PART
}
