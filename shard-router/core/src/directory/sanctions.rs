//! Removes players' names from bans and mutes: the whole text of one that is over, and the names of erased characters
//! from one that is in force.

use std::collections::BTreeSet;

use marchland_proto::storage::{Directive, DirectoryAccount, Sanction};
use marchland_types::CharacterId;

use super::characters::{change_account, listed, put_account};
use super::directive;
use crate::group::Abort;
use crate::keys::Key;
use crate::reason;
use crate::txn::Txn;

/// The leader has found these accounts, but they may have changed since, so each is judged as it is now.
pub(super) fn tidy(txn: &mut Txn<'_>, owners: &[String]) -> Result<(), Abort> {
    txn.want(owners.iter().cloned().map(Key::Account))?;
    for owner in owners {
        remove_ended(txn, owner)?;
        match txn.attempt(|txn| remove_erased_names(txn, owner)) {
            // A full channel must not hold up other accounts. The leader finds this one again.
            Ok(()) | Err(Abort::Refused(..)) => {}
            Err(halt @ (Abort::Missing(_) | Abort::Fault(_))) => return Err(halt),
        }
    }
    Ok(())
}

fn remove_ended(txn: &mut Txn<'_>, owner: &str) -> Result<(), Abort> {
    let now_ms = txn.counters.now_ms;
    let mut account = txn.account(owner)?;
    let ban = account.ban.take_if(|ban| ban.until_ms <= now_ms);
    let mute = account.mute.take_if(|mute| mute.until_ms <= now_ms);
    forget_notice(txn, &account, ban.as_ref())?;
    forget_notice(txn, &account, mute.as_ref())?;
    put_account(txn, owner, &account);
    Ok(())
}

fn remove_erased_names(txn: &mut Txn<'_>, owner: &str) -> Result<(), Abort> {
    let before = txn.account(owner)?;
    txn.want(reason::named(&before).map(|id| Key::Character(CharacterId(id))))?;
    let mut erased = BTreeSet::new();
    for id in reason::named(&before) {
        // A restore can keep a later ban, but not the character that it names.
        if txn.character(CharacterId(id))?.is_none_or(|character| character.erased_index != 0) {
            erased.insert(id);
        }
    }
    if erased.is_empty() {
        return Ok(());
    }
    let mut account = before.clone();
    reason::forget(&mut account, &erased);
    forget_notice(txn, &account, before.ban.as_ref())?;
    forget_notice(txn, &account, before.mute.as_ref())?;
    // A region has a copy of the mute, which any directive replaces.
    change_account(txn, owner, &account, |txn, character| {
        if account.mute == before.mute { Ok(character) } else { directive::send(txn, character, Directive::default()) }
    })?;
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
    if !txn.reserves_names()? {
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
