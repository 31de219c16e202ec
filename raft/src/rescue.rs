//! Recovers a replica that cannot apply an entry which its peers have applied, by installing a peer's state.
//!
//! ```text
//! log       … 41  42  43  44 …
//! here      … 41                  42 cannot be applied
//! a peer    … 41  42  43  44      its state is fetched, installed, and 45 is the next entry that is applied here
//! ```
//!
//! A leader hands over first, because the effects of the entries that it passes over would never be published. If no
//! other member can apply the entry either, the entry is at fault and no peer's state helps. A group that
//! [halts](crate::halt) then waits for an order, and a machine that failed stops.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::RaftRefusal;
use marchland_types::{LogIndex, ReplicaId};

use crate::api::Role;
use crate::group::{Group, GroupInner};
use crate::link::LinkError;

/// Before the first look. Each pause is twice the one before it, up to the longest.
const FIRST: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(4);
/// So many times in a row all others must say that they have no better state.
const ROUNDS: u32 = 3;

/// Looks for help for as long as the group stands still at this entry.
pub(crate) async fn run(group: Weak<GroupInner>, index: LogIndex) {
    let mut pause = FIRST;
    let mut hopeless = 0;
    loop {
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(PAUSE_MAX);
        let Some(group) = group.upgrade() else { return };
        if group.state.halts().stuck() != Some(index) || group.fault().is_some() {
            return;
        }
        // Not every peer's state would do, so the machine chooses one.
        if group.state.halts().is_diverged() {
            continue;
        }
        match look(&group, index).await {
            Rescue::Helped => return,
            Rescue::Later => hopeless = 0,
            Rescue::Nowhere => {
                hopeless += 1;
                if hopeless == ROUNDS {
                    group.state.halts().give_up_hope(index);
                }
            }
        }
    }
}

enum Rescue {
    /// A state was given.
    Helped,
    /// A peer did not answer, or has not reached the entry yet.
    Later,
    /// All others stand still as well.
    Nowhere,
}

async fn look(group: &Arc<GroupInner>, index: LogIndex) -> Rescue {
    let Some(node) = group.node.upgrade() else { return Rescue::Later };
    let others: Vec<ReplicaId> = group.status().voters.into_iter().filter(|voter| *voter != node.me()).collect();
    let mut found = Rescue::Nowhere;
    for peer in others {
        match node.fetch(group.id(), peer, index, Bytes::new()).await {
            Ok(_) if matches!(group.status().role, Role::Leader(_)) => {
                match Group(group.clone()).transfer_leadership(peer).await {
                    Ok(()) => {
                        tracing::warn!(
                            group = %group.id(), heir = %peer, "leadership transferred: only this replica is stalled"
                        )
                    }
                    Err(error) => {
                        tracing::info!(group = %group.id(), heir = %peer, %error, "leadership transfer failed")
                    }
                }
                return Rescue::Later;
            }
            Ok(snapshot) => {
                tracing::warn!(
                    group = %group.id(), %peer, at = ?snapshot.applied.position,
                    "installing a peer's snapshot: only this replica is stalled"
                );
                group.state.halts().give(snapshot);
                return Rescue::Helped;
            }
            Err(LinkError::Refused(refusal)) if refusal.code() != RaftRefusal::Busy => {}
            Err(error) => {
                tracing::debug!(group = %group.id(), %peer, %error, "no state from this peer");
                found = Rescue::Later;
            }
        }
    }
    found
}
