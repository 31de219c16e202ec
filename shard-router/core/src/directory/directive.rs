//! Brings a kick, a ban, a mute or a move to a character, wherever it is.
//!
//! A directive goes to the region in which the character was last reported. A region that does not have it returns the
//! directive, and the directory keeps that until the character is reported in the world, or signs in.

use marchland_proto::codes::Code;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{Directive, DirectoryAccount, DirectoryCharacter};
use marchland_types::limits::CHANNEL_MESSAGES_MAX;
use marchland_types::{CharacterId, GroupId, GroupKind, RegionId, planted};

use super::sign_in::SIGN_IN_CHANNEL_MESSAGES_MAX;
use crate::accounts::in_force;
use crate::group::Abort;
use crate::group::post::post;
use crate::keys::Key;
use crate::map::RegionMap;
use crate::txn::Txn;

/// Ends a character's session, so that it cannot be resumed.
pub(super) fn end_session(
    txn: &mut Txn<'_>,
    mut character: DirectoryCharacter,
    code: Code,
    text: String,
) -> Result<DirectoryCharacter, Abort> {
    if character.epoch == 0 {
        return Ok(character);
    }
    (character.epoch, character.waiting) = (character.epoch + 1, None);
    let ends = Directive { epoch: character.epoch, code: code as u32, text, ..Directive::default() };
    send(txn, character, ends)
}

/// Returns the character, for the caller to store.
pub(super) fn send(
    txn: &mut Txn<'_>,
    mut character: DirectoryCharacter,
    directive: Directive,
) -> Result<DirectoryCharacter, Abort> {
    character.pending = Some(merge(character.pending.take(), directive));
    post_pending(txn, &mut character, SIGN_IN_CHANNEL_MESSAGES_MAX)?;
    Ok(character)
}

/// A place has been reported for the character.
pub(super) fn follow(txn: &mut Txn<'_>, character: &mut DirectoryCharacter) -> Result<(), Abort> {
    if character.present {
        return post_pending(txn, character, CHANNEL_MESSAGES_MAX);
    }
    // A reason can name a player, and the next session would not be shown it.
    if let Some(pending) = &mut character.pending
        && txn.reserves_names()?
    {
        pending.text.clear();
        pending.mute = None;
    }
    Ok(())
}

/// A directive came back from a place that did not have the character. Returns whether the character is known.
pub(super) fn returned(txn: &mut Txn<'_>, from: GroupId, directive: Directive) -> Result<bool, Abort> {
    let id = CharacterId(directive.character);
    let Some(mut character) = txn.character(id)? else { return Ok(false) };
    // Planted: a directive that misses its character is dropped.
    if character.erased_index != 0 || planted!("directive-not-resent") {
        return Ok(true);
    }
    character.pending = Some(match character.pending.take() {
        Some(newer) => merge(Some(directive), newer),
        None => directive,
    });
    // Otherwise the next report comes behind this message, or from another place.
    if character.group != from.0 {
        follow(txn, &mut character)?;
    }
    txn.put(&Key::Character(id), &character);
    Ok(true)
}

/// What a new session starts with. A pending end was meant for an earlier one.
pub(super) fn for_new_session(
    character: &mut DirectoryCharacter,
    account: &DirectoryAccount,
    now_ms: u64,
) -> Option<Directive> {
    let directive = Directive {
        move_to: character.pending.take().and_then(|pending| pending.move_to),
        mute: in_force(&account.mute, now_ms).cloned(),
        name: if character.renamed { character.name.clone() } else { String::new() },
        ..Directive::default()
    };
    (directive != Directive::default()).then_some(directive)
}

pub(super) fn announce(txn: &mut Txn<'_>, map: &RegionMap, text: &str) -> Result<(), Abort> {
    let pool = txn.operations()?.pool.into_iter().map(|region| GroupId::region(map.world(), RegionId(region)));
    let groups: Vec<_> = map.regions().iter().map(|region| region.group).chain(pool).collect();
    txn.want(groups.iter().copied().map(Key::Channel))?;
    let notice = Body::Directive(Directive { text: text.to_owned(), ..Directive::default() });
    for group in groups {
        match post(txn, group, SIGN_IN_CHANNEL_MESSAGES_MAX, notice.clone()) {
            // A region that is down must not keep the others from hearing of it.
            Ok(()) | Err(Abort::Refused(..)) => {}
            Err(halt) => return Err(halt),
        }
    }
    Ok(())
}

fn merge(older: Option<Directive>, newer: Directive) -> Directive {
    let Some(older) = older else { return newer };
    let move_to = newer.move_to.as_ref().or(older.move_to.as_ref()).cloned();
    // Only a directive that ends a session has an epoch.
    Directive { move_to, ..if older.epoch > newer.epoch { older } else { newer } }
}

fn post_pending(txn: &mut Txn<'_>, character: &mut DirectoryCharacter, limit: usize) -> Result<(), Abort> {
    let place = GroupId(character.group);
    let Some(pending) = character.pending.take_if(|_| place.kind() == Some(GroupKind::Region)) else { return Ok(()) };
    // Read now, so that a directive that is sent again cannot bring back a mute that was lifted.
    let mute = in_force(&txn.account(&character.account)?.mute, txn.counters.now_ms).cloned();
    post(txn, place, limit, Body::Directive(Directive { character: character.character, mute, ..pending }))
}
