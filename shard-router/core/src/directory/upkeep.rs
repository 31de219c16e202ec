//! Applies the leader's background work, and records its progress.

use marchland_proto::storage::{DirectoryAnswer, DirectoryUpkeep, UpkeepOrder};

use super::{characters, sanctions};
use crate::group::Abort;
use crate::keys::Key;
use crate::migrate;
use crate::migrate::versions::MAINTENANCE_VERSION;
use crate::txn::Txn;

pub(super) fn handle(txn: &mut Txn<'_>, order: UpkeepOrder) -> Result<DirectoryAnswer, Abort> {
    if !txn.has_upkeep()? {
        characters::enable(txn, MAINTENANCE_VERSION)?;
    }
    let mut upkeep: DirectoryUpkeep = txn.message(&Key::Upkeep)?.unwrap_or_default();
    migrate::upkeep::index_names(txn, &mut upkeep, order.names)?;
    migrate::upkeep::redact_answers(txn, &order.requests)?;
    migrate::upkeep::redact_operations(txn, order.redacted)?;
    sanctions::tidy(txn, &order.ended_sanctions)?;
    upkeep.is_migrated |= order.is_migrated;
    upkeep.reserves_names |= order.reserves_names;
    upkeep.is_redacted |= order.is_redacted;
    upkeep.followed = upkeep.followed.max(order.followed);
    txn.put(&Key::Upkeep, &upkeep);
    Ok(DirectoryAnswer::default())
}
