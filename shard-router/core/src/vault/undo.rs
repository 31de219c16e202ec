//! A vault's undo list: the previous values of records that changed after a cut.
//!
//! A vault is far larger than memory, so a cut makes no copy. Instead, each later change appends the old value to a
//! bounded list. Reading the list backwards to the cut's position turns the current state into the state at the cut.
//! Once the list has overrun the newest cut, nothing is recorded until the next cut. `docs/design/realm-and-vaults.md`
//! says why.

use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::vault_undo::What;
use marchland_proto::storage::{ChannelMessage, VaultBefore, VaultTrimmed, VaultUndo};
use marchland_types::{CharacterId, GroupId};

use crate::group::Abort;
use crate::keys::Key;
use crate::txn::Txn;

/// Changes that are listed: half a minute's worth at 3,000 log-ins and log-outs a second over four vaults.
pub const UNDO_MAX: u64 = 65_536;

/// To be called before a character that is kept is changed, or a new one kept.
pub(super) fn character(txn: &mut Txn<'_>, id: CharacterId) -> Result<(), Abort> {
    if !is_wanted(txn) {
        return Ok(());
    }
    let kept = txn.kept(id)?;
    let before =
        VaultBefore { character: id.0, held: kept.is_some(), items: kept.map(|kept| kept.items).unwrap_or_default() };
    push(txn, What::Character(before))
}

/// A message has left the outbox.
pub(super) fn trimmed(txn: &mut Txn<'_>, to: GroupId, message: ChannelMessage) -> Result<(), Abort> {
    match message.body {
        Some(Body::Admit(admit)) if is_wanted(txn) => {
            let (character, items) = (admit.character, admit.items);
            push(txn, What::Trimmed(VaultTrimmed { to_group: to.0, seq: message.seq, character, items }))
        }
        _ => Ok(()),
    }
}

/// Whether there is a cut that the list still leads back to.
fn is_wanted(txn: &Txn<'_>) -> bool {
    txn.counters.cut > 0 && txn.counters.cut_undo >= txn.counters.undo_begin
}

fn push(txn: &mut Txn<'_>, what: What) -> Result<(), Abort> {
    txn.put(&Key::Undo(txn.counters.undo_end), &VaultUndo { what: Some(what) });
    txn.counters.undo_end += 1;
    if txn.counters.undo_end - txn.counters.undo_begin > UNDO_MAX {
        txn.remove(&Key::Undo(txn.counters.undo_begin));
        txn.counters.undo_begin += 1;
    }
    Ok(())
}
