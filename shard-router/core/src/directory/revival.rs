//! A world goes on from one data folder: a restored backup, or the last survivor's.

use marchland_proto::codes::Code;
use marchland_proto::storage::{DirectoryAnswer, DirectoryGenesis, DirectoryUpkeep, NodeRegistration, Revival};
use marchland_types::{Era, ReplicaId};

use super::operation;
use crate::group::node::{Fresh, Registration};
use crate::group::{Abort, refuse};
use crate::keys::Key;
use crate::txn::Txn;

pub(super) fn handle(txn: &mut Txn<'_>, revival: Revival) -> Result<DirectoryAnswer, Abort> {
    let Revival { roster, folder_id, name, token_key, ancestry } = revival;
    let (Some(world), Some(roster)) = (txn.world()?, roster) else {
        return refuse(Code::Malformed, "no world, or no roster");
    };
    // A node without a section for sign-ins has no key of its own.
    let token_key = if token_key.iter().all(|byte| *byte == 0) { world.token_key.clone() } else { token_key };
    txn.put(&Key::World, &DirectoryGenesis { name, token_key, ancestry, ..world });
    let survivor = ReplicaId(roster.survivor);
    let order = NodeRegistration { node: survivor.node().0, folder_id, ..NodeRegistration::default() };
    Registration::read(txn, order, 0)?.settle(txn, |_, _| Ok(Fresh::Bound(survivor.incarnation().0)))?;
    let skipped = Era(roster.era).serial_floor().saturating_sub(txn.counters.last_character);
    txn.counters.last_character += skipped;
    txn.counters.skipped_characters += skipped;
    // The world may belong to another realm now, whose notices have other positions.
    if let Some(upkeep) = txn.message(&Key::Upkeep)? {
        txn.put(&Key::Upkeep, &DirectoryUpkeep { followed: String::new(), ..upkeep });
    }
    operation::revive(txn, roster)?;
    Ok(DirectoryAnswer::default())
}
