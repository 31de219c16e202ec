//! Orders about an account and its characters: what players do on the selection screen, and what game masters do.
//!
//! ```text
//! create ─▶ live ── delete ─▶ deleted ── the grace period ends ─▶ erased
//!            ▲─── undelete ────┘
//! ```
//!
//! A deleted character keeps its name and takes no slot. Erasing is a sign-in of a special kind, so it reaches the
//! character wherever that is, and a region destroys it. Its record stays without a name: late messages still find it,
//! and `verify` can tell it from a lost one.

use bytes::Bytes;
use marchland_proto::codes::Code;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::character_order::What;
use marchland_proto::storage::{
    Admit, CharacterName, CharacterNews, CharacterOrder, Directive, DirectoryAccount, DirectoryAnswer,
    DirectoryCharacter, GameMessage, Rename, Sanction, SignInAnswer,
};
use marchland_types::limits::{CHARACTER_NEWS_CODE, NAME_MAX_BYTES};
use marchland_types::names::FOLDED_NAME_MAX_BYTES;
use marchland_types::{CharacterId, GroupId, planted};
use prost::Message;

use super::sign_in::{SIGN_IN_CHANNEL_MESSAGES_MAX, answer, decided};
use super::{directive, names, operation, place, sanctions};
use crate::accounts::{CHARACTERS_PER_ACCOUNT_MAX, check_account, excluding, in_force, slots_of};
use crate::group::post::post;
use crate::group::{Abort, ApplyFault, refuse};
use crate::keys::Key;
use crate::map::RegionMap;
use crate::migrate::versions::{CHARACTERS_VERSION, ERRANDS_VERSION, MAINTENANCE_VERSION};
use crate::records::order_digest;
use crate::txn::Txn;

/// How long a player cannot rename a character that a game master has renamed.
const NAME_LOCK_MS: u64 = 30 * DAY_MS;
const DAY_MS: u64 = 24 * 3600 * 1000;
const KICKED: &str = "A game master has removed you.";

pub(super) fn handle(txn: &mut Txn<'_>, mut order: CharacterOrder) -> Result<DirectoryAnswer, Abort> {
    let digest = order_digest(&order);
    // Errands are repeated on purpose, so their answers are not kept.
    let is_errand = matches!(order.what, Some(What::Errand(_)));
    if !is_errand && let Some(kept) = txn.request(digest)? {
        return Ok(answer(kept.answer.unwrap_or_default(), kept.reason));
    }
    let Some(map) = txn.map()? else { return refuse(Code::Unavailable, "the world has not begun") };
    let record = order.record.take();
    let character = carry_out(txn, &map, order)?;
    if let Some(record) = record {
        operation::order(txn, record)?;
    }
    if is_errand {
        return Ok(DirectoryAnswer::default());
    }
    decided(txn, digest, SignInAnswer { character, ..SignInAnswer::default() }, String::new())
}

/// Returns the character that the order is about, or 0.
fn carry_out(txn: &mut Txn<'_>, map: &RegionMap, order: CharacterOrder) -> Result<u64, Abort> {
    let CharacterOrder { account: owner, character: id, slots, by_player, keeps_names, what, .. } = order;
    let Some(what) = what else { return refuse(Code::Malformed, "the order names no change") };
    if !matches!(
        what,
        What::Enable(_) | What::EnableMaintenance(_) | What::Announce(_) | What::Maintenance(_) | What::Errand(_)
    ) {
        check_account(&owner).or_else(|bad| refuse(Code::Malformed, bad.to_string()))?;
    }
    let (mut account, now_ms) = (txn.account(&owner)?, txn.counters.now_ms);
    if by_player && let Some(ban) = in_force(&account.ban, now_ms) {
        return refuse(Code::Banned, &ban.notice);
    }
    let owned = |txn: &Txn<'_>| match account.characters.contains(&id) || account.deleted.contains(&id) {
        true => listed(txn, id),
        false => refuse(Code::NoCharacter, format!("the account has no character {id}")),
    };
    let character = match what {
        What::Create(name) => {
            check_allowed(&account, &name)?;
            check_free(txn, &name, 0)?;
            names::check_distinct(txn, &name, &[])?;
            names::check_unreserved(txn, &name, &account)?;
            create(txn, map, (&owner, slots), name)?
        }
        What::Rename(name) => rename(txn, owned(txn)?, name, by_player, keeps_names)?,
        What::Delete(grace_ms) => delete(txn, owned(txn)?, grace_ms)?,
        What::Undelete(_) => undelete(txn, owned(txn)?, slots)?,
        What::EraseDue(_) => match owned(txn)? {
            due if (1..=now_ms).contains(&due.erase_at_ms) => erase(txn, map, due, true)?,
            _ => return refuse(Code::Refused, format!("character {id} is not due to be erased")),
        },
        What::Kick(notice) => {
            let kicked = owned(txn)?;
            // The reason can name a player, and would wait here until the character's next sign-in.
            let notice = if !kicked.present && txn.reserves_names()? { KICKED.to_owned() } else { notice };
            directive::end_session(txn, kicked, Code::Kicked, notice)?
        }
        What::EndLogin(ended) => match owned(txn)? {
            it if it.login == ended.login => {
                directive::end_session(txn, DirectoryCharacter { login: 0, ..it }, Code::Kicked, ended.notice)?
            }
            signed_in_again => signed_in_again,
        },
        What::MoveTo(point) if point.map.is_empty() && map.at(point.x, point.z).is_none() => {
            return refuse(Code::Refused, format!("the position {}, {} is outside the world", point.x, point.z));
        }
        What::MoveTo(point) => {
            let text = "A game master has moved your character.".into();
            directive::send(txn, owned(txn)?, Directive { move_to: Some(point), text, ..Directive::default() })?
        }
        What::Ban(ban) => {
            sanctions::forget_notice(txn, &account, account.ban.as_ref())?;
            account.ban = unless_lifted(&ban);
            let ends = in_force(&account.ban, now_ms).is_some();
            return change_account(txn, &owner, &account, |txn, character| match ends {
                true => directive::end_session(txn, character, Code::Banned, ban.notice.clone()),
                false => Ok(character),
            });
        }
        What::Mute(mute) => {
            sanctions::forget_notice(txn, &account, account.mute.as_ref())?;
            account.mute = unless_lifted(&mute);
            let told = Directive { text: mute.notice, ..Directive::default() };
            return change_account(txn, &owner, &account, |txn, it| directive::send(txn, it, told.clone()));
        }
        What::GrantSlots(granted) => {
            account.granted_slots = granted;
            return change_account(txn, &owner, &account, |_, character| Ok(character));
        }
        What::AccountDeleted(deleted) => {
            account.is_deleted = deleted;
            return change_account(txn, &owner, &account, |txn, it| {
                tell_services(txn, &CharacterNews { deleted, undeleted: !deleted, ..news_of(&it) }).map(|()| it)
            });
        }
        What::EraseAll(_) => {
            for id in account.characters.iter().chain(&account.deleted) {
                let erased = erase(txn, map, listed(txn, *id)?, false)?;
                txn.put(&Key::Character(CharacterId(*id)), &erased);
            }
            // Otherwise a request for erasure would lift a ban.
            let ban = in_force(&account.ban, now_ms).cloned();
            put_account(txn, &owner, &DirectoryAccount { ban, ..DirectoryAccount::default() });
            return Ok(0);
        }
        What::Announce(text) => return directive::announce(txn, map, &text).map(|()| 0),
        What::Staff(is_staff) => {
            account.staff = is_staff;
            let notice = excluding(txn.message(&Key::Maintenance)?, &account);
            return change_account(txn, &owner, &account, |txn, character| match &notice {
                Some(notice) => directive::end_session(txn, character, Code::Kicked, notice.clone()),
                None => Ok(character),
            });
        }
        // One entry cannot visit every character, so the leader ends the sessions.
        What::Maintenance(maintenance) => {
            txn.want([Key::Maintenance])?;
            match maintenance.notice.is_empty() {
                true => txn.remove(&Key::Maintenance),
                false => txn.put(&Key::Maintenance, &maintenance),
            }
            return Ok(0);
        }
        What::Errand(errand) => {
            place::send_errand(txn, map, CharacterId(id), errand)?;
            return enable(txn, ERRANDS_VERSION);
        }
        What::Enable(_) => return enable(txn, CHARACTERS_VERSION),
        What::EnableMaintenance(_) => return enable(txn, MAINTENANCE_VERSION),
    };
    txn.put(&Key::Character(CharacterId(character.character)), &character);
    Ok(character.character)
}

pub(super) fn enable(txn: &mut Txn<'_>, version: u32) -> Result<u64, Abort> {
    let mut all = txn.operations()?;
    all.version = all.version.max(version);
    txn.put(&Key::Operations, &all);
    Ok(0)
}

/// A character that a name or an account refers to.
pub(super) fn listed(txn: &Txn<'_>, id: u64) -> Result<DirectoryCharacter, Abort> {
    txn.character(CharacterId(id))?.ok_or(Abort::Fault(ApplyFault::Damaged { key: Key::Character(CharacterId(id)) }))
}

fn unless_lifted(sanction: &Sanction) -> Option<Sanction> {
    (sanction.until_ms != 0).then(|| sanction.clone())
}

pub(super) fn put_account(txn: &mut Txn<'_>, owner: &str, account: &DirectoryAccount) {
    let key = Key::Account(owner.to_owned());
    if *account == DirectoryAccount::default() { txn.remove(&key) } else { txn.put(&key, account) }
}

/// Stores an account, and then changes each of its live characters.
pub(super) fn change_account(
    txn: &mut Txn<'_>,
    owner: &str,
    account: &DirectoryAccount,
    change: impl Fn(&mut Txn<'_>, DirectoryCharacter) -> Result<DirectoryCharacter, Abort>,
) -> Result<u64, Abort> {
    txn.want(account.characters.iter().map(|id| Key::Character(CharacterId(*id))))?;
    put_account(txn, owner, account);
    for id in &account.characters {
        let changed = change(txn, listed(txn, *id)?)?;
        txn.put(&Key::Character(CharacterId(*id)), &changed);
    }
    Ok(0)
}

/// What needs no Unicode tables. The proposer checks the rest of a name's rules.
pub(super) fn check_name(shown: &str, folded: &str) -> Result<(), Abort> {
    let (shown, folded) = (shown.len(), folded.len());
    if shown == 0 || shown > NAME_MAX_BYTES || folded == 0 || folded > FOLDED_NAME_MAX_BYTES {
        return refuse(Code::BadName, format!("name of {shown} bytes, folded {folded}"));
    }
    Ok(())
}

fn check_free(txn: &Txn<'_>, name: &CharacterName, own_id: u64) -> Result<(), Abort> {
    check_name(&name.name, &name.folded_name)?;
    match txn.name_holder(&name.folded_name)? {
        Some(holder) if holder.0 != own_id && !planted!("name-given-twice") => {
            refuse(Code::NameTaken, format!("the name {:?} is taken", name.name))
        }
        _ => Ok(()),
    }
}

fn check_allowed(account: &DirectoryAccount, name: &CharacterName) -> Result<(), Abort> {
    match account.former_names.iter().any(|former| former.is_forbidden && names::resembles(former, name)) {
        true => refuse(Code::BadName, format!("a game master has taken the name {:?} from this account", name.name)),
        false => Ok(()),
    }
}

fn take_slot(txn: &mut Txn<'_>, (owner, default): (&str, u32), id: u64) -> Result<(), Abort> {
    let mut account = txn.account(owner)?;
    let (used, slots) = (account.characters.len(), slots_of(&account, default));
    if used >= slots && !planted!("slots-not-checked") {
        return refuse(
            Code::TooManyCharacters,
            format!("the account has {} characters", used.min(CHARACTERS_PER_ACCOUNT_MAX)),
        );
    }
    account.checked_slots = if account.granted_slots == 0 { default } else { account.granted_slots };
    account.deleted.retain(|other| *other != id);
    account.characters.insert(account.characters.partition_point(|other| *other < id), id);
    put_account(txn, owner, &account);
    Ok(())
}

fn hold_name(txn: &mut Txn<'_>, folded: &str, id: u64) {
    txn.put_bytes(&Key::Name(folded.to_owned()), Bytes::copy_from_slice(&id.to_be_bytes()));
}

/// A new character with a free name, at its entrance to the world. The caller stores it. It is refused, before anything
/// is written, only if the account has no free slot.
pub(super) fn create(
    txn: &mut Txn<'_>,
    map: &RegionMap,
    (owner, slots): (&str, u32),
    CharacterName { name, folded_name, options, skeletons }: CharacterName,
) -> Result<DirectoryCharacter, Abort> {
    let id = CharacterId(txn.counters.last_character).next();
    take_slot(txn, (owner, slots), id.0)?;
    txn.counters.last_character = id.0;
    hold_name(txn, &folded_name, id.0);
    let entrance = map.entrance_for(id);
    let mut character = DirectoryCharacter {
        character: id.0,
        name,
        folded_name,
        options,
        account: owner.to_owned(),
        move_number: 1,
        group: entrance.group.0,
        region: entrance.region.0,
        created_ms: txn.counters.now_ms,
        last_region: entrance.region.0,
        ..DirectoryCharacter::default()
    };
    if txn.has_upkeep()? {
        names::index(txn, &mut character, skeletons)?;
    }
    Ok(character)
}

fn rename(
    txn: &mut Txn<'_>,
    mut old: DirectoryCharacter,
    new: CharacterName,
    by_player: bool,
    keeps_names: bool,
) -> Result<DirectoryCharacter, Abort> {
    check_free(txn, &new, old.character)?;
    if old.name == new.name {
        return Ok(old);
    }
    let mut news = news_of(&old);
    let old_name = std::mem::replace(&mut news.name, new.name.clone());
    if txn.has_upkeep()? {
        let (mut account, now_ms) = (txn.account(&old.account)?, txn.counters.now_ms);
        match (by_player, old.name_locked_until_ms.saturating_sub(now_ms).div_ceil(DAY_MS)) {
            (false, _) => old.name_locked_until_ms = now_ms.saturating_add(NAME_LOCK_MS),
            (true, 0) => check_allowed(&account, &new)?,
            (true, days) => {
                return refuse(Code::Refused, format!("a game master chose this name: it can change in {days} days"));
            }
        }
        names::check_distinct(txn, &new, &old.skeletons)?;
        // A game master can give a name back to the player whom it belongs to.
        if by_player && new.folded_name != old.folded_name {
            names::check_unreserved(txn, &new, &account)?;
        }
        let rename = keeps_names.then(|| Rename { from: old.name.clone(), to: new.name.clone(), at_ms: now_ms });
        names::retire(txn, &mut account, &old, &new, !by_player, rename)?;
        put_account(txn, &old.account, &account);
        names::index(txn, &mut old, new.skeletons)?;
        news.old_name = old_name;
    }
    txn.remove(&Key::Name(old.folded_name.clone()));
    hold_name(txn, &new.folded_name, old.character);
    tell_services(txn, &news)?;
    // Its client would otherwise sign in again with the old name.
    let notice = format!("Your character is now called {}. Enter the world again to play.", new.name);
    let renamed = DirectoryCharacter { name: new.name, folded_name: new.folded_name, renamed: true, ..old };
    directive::end_session(txn, renamed, Code::Kicked, notice)
}

fn delete(txn: &mut Txn<'_>, mut character: DirectoryCharacter, grace_ms: u64) -> Result<DirectoryCharacter, Abort> {
    let (id, mut account) = (character.character, txn.account(&character.account)?);
    if character.erase_at_ms != 0 {
        return Ok(character);
    }
    // Deleted characters keep their names.
    if account.deleted.len() >= CHARACTERS_PER_ACCOUNT_MAX {
        let reason = format!("the account has {CHARACTERS_PER_ACCOUNT_MAX} deleted characters that are not erased yet");
        return refuse(Code::TooManyCharacters, reason);
    }
    account.characters.retain(|other| *other != id);
    account.deleted.push(id);
    put_account(txn, &character.account, &account);
    character.erase_at_ms = txn.counters.now_ms.saturating_add(grace_ms).max(1);
    txn.put_bytes(&Key::Doomed(character.erase_at_ms, CharacterId(id)), character.account.clone().into());
    if txn.has_upkeep()? {
        tell_services(txn, &CharacterNews { deleted: true, ..news_of(&character) })?;
    }
    directive::end_session(txn, character, Code::Kicked, "Your character was deleted.".into())
}

fn undelete(txn: &mut Txn<'_>, character: DirectoryCharacter, slots: u32) -> Result<DirectoryCharacter, Abort> {
    if character.erase_at_ms != 0 {
        take_slot(txn, (&character.account, slots), character.character)?;
        txn.remove(&Key::Doomed(character.erase_at_ms, CharacterId(character.character)));
        if txn.has_upkeep()? {
            tell_services(txn, &CharacterNews { undeleted: true, ..news_of(&character) })?;
        }
    }
    Ok(DirectoryCharacter { erase_at_ms: 0, ..character })
}

fn erase(
    txn: &mut Txn<'_>,
    map: &RegionMap,
    mut old: DirectoryCharacter,
    account_remains: bool,
) -> Result<DirectoryCharacter, Abort> {
    let (id, mut account) = (old.character, txn.account(&old.account)?);
    account.characters.retain(|other| *other != id);
    account.deleted.retain(|other| *other != id);
    account.former_names.iter().filter(|it| it.character == id).try_for_each(|it| names::release(txn, it))?;
    account.former_names.retain(|former| former.is_forbidden || former.character != id);
    account.former_names.iter_mut().filter(|it| it.character == id).for_each(|forbidden| forbidden.rename = None);
    names::index(txn, &mut old, Vec::new())?;
    put_account(txn, &old.account, &account);
    txn.remove(&Key::Name(old.folded_name));
    txn.remove(&Key::Doomed(old.erase_at_ms, CharacterId(id)));
    let account_remains = account_remains && txn.has_upkeep()?;
    tell_services(txn, &CharacterNews { character: id, account_remains, ..CharacterNews::default() })?;
    let DirectoryCharacter { move_number, group, region, last_region, located_index, .. } = old;
    let mut erased = DirectoryCharacter {
        character: id,
        epoch: old.epoch + 1,
        erased_index: txn.index.0,
        move_number,
        group,
        region,
        last_region,
        located_index,
        ..DirectoryCharacter::default()
    };
    let admit = Admit { character: id, epoch: erased.epoch, erase: true, ..Admit::default() };
    place::admit(txn, map, &mut erased, admit, SIGN_IN_CHANNEL_MESSAGES_MAX)?;
    Ok(erased)
}

fn news_of(character: &DirectoryCharacter) -> CharacterNews {
    CharacterNews { character: character.character, name: character.name.clone(), ..CharacterNews::default() }
}

fn tell_services(txn: &mut Txn<'_>, news: &CharacterNews) -> Result<(), Abort> {
    let (Some(sender), Some(setup)) = (txn.sender, txn.operations()?.services) else { return Ok(()) };
    let body = news.encode_to_vec().into();
    let news = Body::Game(GameMessage { code: CHARACTER_NEWS_CODE, body, ..GameMessage::default() });
    // Each passes it on to its children, so a key that is moving gets it exactly once.
    let groups = (1..=setup.first_groups()).map(|number| GroupId::service(sender.group.world(), number));
    groups.into_iter().try_for_each(|group| post(txn, group, SIGN_IN_CHANNEL_MESSAGES_MAX, news.clone()))
}

#[cfg(test)]
mod tests;
