//! The entries that store a world's published rules.
//!
//! ```text
//! order ─▶ preparing ── store, forget ── redraw ─▶ handing off (the regions switch) ── done
//!             └─▶ cancelled, failed: the rules are as they were
//! ```
//!
//! One entry makes the rules those of the world and of its services. The regions' owners follow by themselves.

use marchland_proto::storage::{
    DirectoryAnswer, FileChunks, GameVersion, Operation, OperationState, Publication, Publications, Publish,
};

use super::{Desk, answer, refused};
use crate::group::Abort;
use crate::keys::Key;
use crate::operation::{Objection, add_publication, running_publish, running_upgrade};
use crate::txn::Txn;

/// `world upgrade` gives the world the rules of a build. A world that has never published records nothing.
pub(in crate::directory) fn upgraded(txn: &mut Txn<'_>, version: GameVersion) -> Result<DirectoryAnswer, Abort> {
    let mut desk = Desk::open(txn)?;
    if let Some((id, _)) = running_publish(&desk.all) {
        return Err(refused(Objection::Publishing(id)));
    }
    let last = desk.publications()?.kept.pop().and_then(|last| last.version);
    let id = |version: GameVersion| (version.rules_version, version.content_hash);
    if last.is_some_and(|last| id(last) != id(version)) {
        let order = running_upgrade(&desk.all).and_then(|(operation, _)| operation.order.clone());
        desk.add_publication(version, &order.unwrap_or_default().actor, "world upgrade")?;
        desk.save();
    }
    answer(None)
}

impl Desk<'_, '_> {
    fn publications(&self) -> Result<Publications, Abort> {
        Ok(self.txn.message(&Key::Publications)?.unwrap_or_default())
    }

    fn add_publication(&mut self, version: GameVersion, actor: &str, reason: &str) -> Result<(), Abort> {
        let mut all = self.publications()?;
        let publication = Publication {
            version: Some(version),
            at_ms: self.txn.counters.now_ms,
            actor: actor.to_owned(),
            reason: reason.to_owned(),
            ..Publication::default()
        };
        add_publication(&mut self.all, &mut all, publication);
        self.txn.put(&Key::Publications, &all);
        Ok(())
    }

    pub(super) fn store_files(&mut self, FileChunks { chunks }: FileChunks) {
        for chunk in &chunks {
            self.txn.put(&Key::File(chunk.digest, chunk.index), chunk);
        }
    }

    pub(super) fn forget_files(&mut self, FileChunks { chunks }: FileChunks) {
        for chunk in &chunks {
            self.txn.remove(&Key::File(chunk.digest, chunk.index));
        }
    }

    pub(super) fn publish(&mut self, operation: &mut Operation, wanted: Publish) -> Result<(), Abort> {
        let version = wanted.version.ok_or_else(|| refused("the order names no rules"))?;
        if let Some(former) = wanted.former.filter(|former| self.all.published == 0 && *former != version) {
            self.add_publication(former, "", "built into the server")?;
        }
        let order = operation.order.clone().unwrap_or_default();
        self.add_publication(version, &order.actor, &order.reason)?;
        self.set_service_rules(version.rules_version, version.content_hash);
        operation.set_state(OperationState::HandingOff);
        Ok(())
    }
}
