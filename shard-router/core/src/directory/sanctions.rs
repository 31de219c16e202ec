//! Forgets the text of a ban or a mute that is over. Its reason may name another player, who can ask to be erased.

use marchland_proto::storage::{DirectoryAccount, DirectoryUpkeep, Sanction};
use marchland_types::CharacterId;

use super::characters::{listed, put_account};
use crate::group::Abort;
use crate::keys::Key;
use crate::txn::Txn;

/// An account may have got a new sanction since the leader read it. That one stays.
pub(super) fn remove_ended(txn: &mut Txn<'_>, owners: &[String]) -> Result<(), Abort> {
    txn.want(owners.iter().cloned().map(Key::Account))?;
    let now_ms = txn.counters.now_ms;
    for owner in owners {
        let mut account = txn.account(owner)?;
        let ban = account.ban.take_if(|ban| ban.until_ms <= now_ms);
        let mute = account.mute.take_if(|mute| mute.until_ms <= now_ms);
        forget_notice(txn, &account, ban.as_ref())?;
        forget_notice(txn, &account, mute.as_ref())?;
        put_account(txn, owner, &account);
    }
    Ok(())
}

/// Removes a sanction's notice from the directives that wait for the account's offline characters.
pub(super) fn forget_notice(
    txn: &mut Txn<'_>,
    account: &DirectoryAccount,
    sanction: Option<&Sanction>,
) -> Result<(), Abort> {
    let Some(sanction) = sanction else { return Ok(()) };
    // Replicas of release 0.2.0 keep the notice.
    if !txn.message::<DirectoryUpkeep>(&Key::Upkeep)?.is_some_and(|upkeep| upkeep.reserves_names) {
        return Ok(());
    }
    let ids = account.characters.iter().chain(&account.deleted);
    txn.want(ids.clone().map(|id| Key::Character(CharacterId(*id))))?;
    for id in ids {
        let mut character = listed(txn, *id)?;
        let Some(pending) = &mut character.pending else { continue };
        if pending.text == sanction.notice {
            pending.text.clear();
        }
        // A directive that a region has returned has a copy of the mute. It is read again before each delivery.
        pending.mute = None;
        txn.put(&Key::Character(CharacterId(*id)), &character);
    }
    Ok(())
}
