//! The rules by which a node admits a peer. [`super::gate`] applies them to every connection.
//!
//! | The peer is | It is recognised by |
//! |---|---|
//! | of a release before 0.2.0 | [what it lacks](super::release) |
//! | from another restore, recovery or fork | its lineage |
//! | from a world that was bootstrapped separately | its data folder, which is not the one on record |
//! | meant for another world | its world name, unless it has data and answers at the node's address |
//! | a copy of another world, in search of its realm | the flag that `restore` or `fork` has set |
//! | a copy of a data folder | its [runs](super::runs), or the original answering at its address |
//! | empty, with a node number that is in use | the holder of the number answering at its address |

use marchland_proto::cluster::{Introduction, Stage, Verdict};
use marchland_proto::net::{Meeting, Role};
use marchland_proto::storage::{MetNode, NodeState};
use marchland_raft::{FolderTag, Standing};
use marchland_router_core::roster::{self, ROSTER_MAX};
use marchland_types::{Incarnation, NodeId, ReplicaId};

use super::{Members, runs};

/// Refused runs that are remembered for each node.
const REFUSED_MAX: usize = 16;

fn replica(node: NodeId, said: &Introduction) -> ReplicaId {
    ReplicaId::new(node, Incarnation(said.incarnation))
}

fn has_run(said: &Introduction, run: u64) -> bool {
    said.run == run || said.runs.as_ref().is_some_and(|runs| runs.ids.contains(&run))
}

/// Whether a copy of one world calls an original of another. Worlds call each other only for the realm.
pub(super) fn borrows_realm(Meeting { own, theirs, dialled, .. }: &Meeting) -> bool {
    let (caller, callee) = if dialled.is_some() { (own, theirs) } else { (theirs, own) };
    caller.is_copy && !callee.is_copy && caller.world != callee.world && callee.stage() == Stage::Settled
}

impl Members {
    /// The verdict that follows from an introduction alone.
    pub(super) fn examine(&self, own: &Introduction, node: NodeId, theirs: &Introduction) -> Verdict {
        let (stages, is_same_world) = ([own.stage(), theirs.stage()], own.world == theirs.world);
        let are_settled = stages == [Stage::Settled; 2];
        if stages.contains(&Stage::Opening) {
            Verdict::Later
        } else if is_same_world && are_settled && own.lineage != theirs.lineage {
            Verdict::OtherLineage
        } else if is_same_world && !are_settled && own.world_name != theirs.world_name {
            Verdict::OtherName
        } else if own.stage() != Stage::Settled {
            Verdict::Admitted
        } else if self.registry.folder(replica(node, theirs)).contradicts(FolderTag(theirs.folder)) {
            Verdict::OtherFolder
        } else {
            self.learnt.borrow().met.get(&node).map_or(Verdict::Admitted, |met| recall(met, theirs))
        }
    }

    /// Whether another process could hold the peer's node number, so that its addresses must be probed.
    pub(super) fn is_in_doubt(&self, meeting: &Meeting) -> bool {
        let Meeting { own, peer, theirs, .. } = meeting;
        own.stage() == Stage::Settled
            && peer.roles.contains(&Role::Shard)
            && !matches!(theirs.stage(), Stage::Tool | Stage::Edge)
            && !theirs.replaces
            && !self.is_last_met(peer.node, theirs)
    }

    fn is_last_met(&self, node: NodeId, said: &Introduction) -> bool {
        let learnt = self.learnt.borrow();
        learnt.met.get(&node).and_then(|met| met.runs.as_ref()).is_some_and(|runs| runs.ids == [said.run])
    }

    /// The verdict on a peer in doubt. `answers` came from its node's addresses, the configured one first.
    pub(super) fn contest(&self, meeting: &Meeting, answers: &[Introduction]) -> Verdict {
        let Meeting { own, peer, theirs, .. } = meeting;
        let node = peer.node;
        let is_eligible =
            |said: &&Introduction| said.stage() == Stage::Opening || self.examine(own, node, said) == Verdict::Admitted;
        let holder = answers.iter().filter(is_eligible).min_by_key(|said| !self.is_last_met(node, said));
        let holder = match holder {
            Some(holder) if holder.run != theirs.run => holder,
            // A node may be renamed in place, or move. One that does both is a copy that was not forked.
            None if own.world == theirs.world && own.world_name != theirs.world_name => return Verdict::OtherName,
            Some(_) | None => return Verdict::Admitted,
        };
        let is_same_folder = theirs.folder != 0 && holder.folder == theirs.folder;
        let is_removed =
            roster::entry(&self.registry.roster(), node).is_some_and(|entry| entry.state() == NodeState::Removed);
        let is_on_record = self.registry.standing(replica(node, theirs)) == Standing::Issued;
        // The peer may be a process that has just exited, and the holder its successor.
        if holder.stage() == Stage::Opening || theirs.run != 0 && has_run(holder, theirs.run) {
            return Verdict::Later;
        }
        if !is_same_folder && (is_on_record || is_removed) {
            return Verdict::Admitted;
        }
        // Otherwise the peer would take over the next time that the holder restarts.
        if is_same_folder || theirs.stage() == Stage::Empty && holder.stage() != Stage::Empty {
            self.update_met(node, |met| {
                met.refused.insert(0, theirs.run);
                met.refused.truncate(REFUSED_MAX);
            });
        }
        if is_same_folder { Verdict::Copy } else { Verdict::InUse }
    }

    /// Remembers the run of a peer. Both sides have admitted each other.
    pub(super) fn remember(&self, meeting: &Meeting) {
        let Meeting { own, peer, theirs, .. } = meeting;
        let Some(runs) = theirs.runs.as_ref().filter(|_| own.stage() == Stage::Settled) else { return };
        // A node of another world can be restored without this one, unless both host the realm.
        let is_known = own.world == theirs.world || self.settings.realm.contains_key(&peer.node);
        // A later run may have been admitted while this one was being judged.
        if is_known && self.examine(own, peer.node, theirs) == Verdict::Admitted {
            self.update_met(peer.node, |met| (met.folder, met.runs) = (theirs.folder, Some(runs::last(runs))));
        }
    }

    fn update_met(&self, node: NodeId, change: impl FnOnce(&mut MetNode)) {
        let inside = self.inside();
        self.learnt.send_if_modified(|learnt| {
            if learnt.met.len() >= ROSTER_MAX {
                learnt.met.retain(|node, _| inside.contains(node));
            }
            let met = learnt.met.entry(node).or_insert_with(|| MetNode { node: node.0, ..MetNode::default() });
            let before = met.clone();
            change(met);
            *met != before
        });
    }
}

/// The verdict that follows from earlier meetings with the peer's node.
fn recall(met: &MetNode, theirs: &Introduction) -> Verdict {
    let was_refused = met.refused.iter().any(|run| has_run(theirs, *run));
    let is_behind = theirs.runs.as_ref().zip(met.runs.as_ref()).is_some_and(|(runs, met)| runs::lacks(runs, met));
    match theirs.stage() {
        Stage::Empty if was_refused => Verdict::InUse,
        Stage::Settled if met.folder == theirs.folder && (was_refused || is_behind) => Verdict::Copy,
        Stage::Unspecified | Stage::Tool | Stage::Edge | Stage::Opening | Stage::Empty | Stage::Settled => {
            Verdict::Admitted
        }
    }
}

#[cfg(test)]
mod tests;
