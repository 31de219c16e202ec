//! Rewrites the records of earlier releases, as the leader has found them.

use marchland_proto::storage::{
    DirectoryRequest, DirectoryUpkeep, IndexedName, Operation, Publications, RedactedOperation,
};
use marchland_types::CharacterId;

use crate::directory::names;
use crate::group::Abort;
use crate::keys::{Key, RequestDigest};
use crate::txn::Txn;

/// Adds names to the index of lookalikes.
pub(crate) fn index_names(txn: &mut Txn<'_>, upkeep: &mut DirectoryUpkeep, all: Vec<IndexedName>) -> Result<(), Abort> {
    let characters = all.iter().map(|name| Key::Character(CharacterId(name.character)));
    txn.want(characters.chain(all.iter().flat_map(|name| names::keys(&name.skeletons))))?;
    for name in all {
        let id = CharacterId(name.character);
        // It may have been renamed or erased since the leader read it.
        if let Some(mut character) = txn.character(id)?.filter(|it| it.skeletons.is_empty() && it.erased_index == 0) {
            names::index(txn, &mut character, name.skeletons)?;
            txn.put(&Key::Character(id), &character);
        }
        upkeep.indexed = upkeep.indexed.max(id.0);
    }
    Ok(())
}

/// Removes a character's name from the kept answers to sign-ins.
pub(crate) fn redact_answers(txn: &mut Txn<'_>, digests: &[bytes::Bytes]) -> Result<(), Abort> {
    let digests = digests.iter().filter_map(|digest| RequestDigest::try_from(&digest[..]).ok());
    txn.want(digests.clone().map(Key::Request))?;
    for digest in digests {
        if let Some(kept) = txn.request(digest)? {
            let reason = "the name belongs to another account".into();
            txn.put(&Key::Request(digest), &DirectoryRequest { reason, ..kept });
        }
    }
    Ok(())
}

/// Replaces the texts of audit records, and the copies of them that running operations and publications have.
pub(crate) fn redact_operations(txn: &mut Txn<'_>, all: Vec<RedactedOperation>) -> Result<(), Abort> {
    txn.want(all.iter().map(|redacted| Key::Operation(redacted.id)))?;
    for RedactedOperation { id, command, reason } in all {
        let Some(mut operation) = txn.message::<Operation>(&Key::Operation(id))? else { continue };
        let Some(order) = &mut operation.order else { continue };
        if let Some(mut publications) = txn.message::<Publications>(&Key::Publications)? {
            for publication in publications.kept.iter_mut().filter(|it| it.reason == order.reason) {
                publication.reason.clone_from(&reason);
            }
            txn.put(&Key::Publications, &publications);
        }
        order.command = command;
        order.reason = reason;
        let mut operations = txn.operations()?;
        if let Some(running) = operations.running.iter_mut().find(|running| running.id == id) {
            running.order.clone_from(&operation.order);
            txn.put(&Key::Operations, &operations);
        }
        txn.put(&Key::Operation(id), &operation);
    }
    Ok(())
}
