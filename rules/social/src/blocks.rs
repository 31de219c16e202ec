//! Extends a character's blocks to whole accounts.
//!
//! The key of each character has its own list of blocked accounts, and a copy of each sibling's. No reply and no list
//! depends on those, because that would reveal which characters share an account: what they stop is dropped silently.

use marchland::prelude::*;
use marchland::{CharacterEvent, Fate};

use crate::contacts::{ACCOUNT_BLOCKS_MAX, Contacts, Relation};
use crate::mutes::{self, Mute};
use crate::{history, migrate, pending};

/// An account has at most 32 live characters, and as many deleted ones.
const LISTS_MAX: usize = 64;

/// A row by its owner, and the message that copies it to a sibling.
#[derive(Message, Clone)]
#[message(name = "SocialBlockList")]
struct List {
    owner: CharacterId,
    /// By the character that was blocked.
    accounts: BTreeMap<CharacterId, u64>,
}

/// From a sibling that signs in, and may be new.
#[derive(Message)]
#[message(name = "SocialCatchUp")]
struct CatchUp {
    sibling: CharacterId,
}

pub(crate) fn register(app: &mut App) {
    app.serve(store)
        .serve(mutes::spread)
        .serve(catch_up)
        .serve(migrate::reindex_contacts)
        .rows::<List>()
        .rows::<Mute>()
        .rows::<pending::Entries>()
        .on_character_event(hear);
}

pub(crate) fn siblings(cx: &ServiceCtx<'_>) -> Result<Vec<CharacterId>> {
    Ok(cx.standing(cx.key_character()?)?.map(|me| me.siblings).unwrap_or_default())
}

/// The accounts that any character of this key's account has blocked.
fn blocked(cx: &ServiceCtx<'_>) -> Result<BTreeSet<u64>> {
    Ok(cx.rows::<List>((), LISTS_MAX)?.into_iter().flat_map(|list| list.accounts.into_values()).collect())
}

/// Whether this key's account has blocked the account of `other`.
pub(crate) fn shuns(cx: &ServiceCtx<'_>, other: CharacterId) -> Result<bool> {
    let all = blocked(cx)?;
    Ok(!all.is_empty() && cx.standing(other)?.is_some_and(|other| all.contains(&other.account)))
}

pub(crate) fn check_room(cx: &ServiceCtx<'_>) -> Result {
    let count: usize = cx.rows::<List>((), LISTS_MAX)?.iter().map(|list| list.accounts.len()).sum();
    (count < ACCOUNT_BLOCKS_MAX).or_refuse(format!("an account cannot block more than {ACCOUNT_BLOCKS_MAX} characters"))
}

/// Makes the character's own list match its contacts.
pub(crate) fn update(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts) -> Result {
    let owner = cx.key_character()?;
    let Some(me) = cx.standing(owner)? else { return Ok(()) };
    let mut accounts = cx.row::<List>(owner)?.map(|list| list.accounts).unwrap_or_default();
    accounts.extract_if(.., |id, _| contacts.relation(*id) != Relation::Blocked).for_each(|(id, _)| cx.untrack(id));
    for id in contacts.blocked() {
        if !accounts.contains_key(&id) {
            cx.track(id)?;
            let other = cx.standing(id)?.filter(|other| other.name.is_some() && other.account != me.account);
            accounts.extend(other.map(|other| (id, other.account)));
        }
    }
    let list = List { owner, accounts };
    me.siblings.into_iter().try_for_each(|sibling| cx.send(To::key(store, sibling), list.clone()))?;
    store(cx, contacts, list)
}

fn store(cx: &mut ServiceCtx<'_>, _: &mut Contacts, list: List) -> Result {
    // Blocks from before the limit existed can exceed it.
    let muted =
        |cx: &ServiceCtx<'_>| blocked(cx).map(|all| BTreeSet::from_iter(all.into_iter().take(ACCOUNT_BLOCKS_MAX)));
    let (me, before) = (cx.key_character()?, muted(cx)?);
    if list.accounts.is_empty() {
        cx.remove_row::<List>(list.owner)?;
    } else {
        if list.owner != me {
            cx.track(list.owner)?;
        }
        cx.put_row(list.owner, &list)?;
    }
    let after = muted(cx)?;
    before.symmetric_difference(&after).try_for_each(|account| cx.mute_account(me, *account, after.contains(account)))
}

pub(crate) fn signed_in(cx: &mut ServiceCtx<'_>) -> Result {
    let sibling = cx.key_character()?;
    siblings(cx)?.into_iter().try_for_each(|other| cx.send(To::key(catch_up, other), CatchUp { sibling }))
}

fn catch_up(cx: &mut ServiceCtx<'_>, _: &mut Contacts, CatchUp { sibling }: CatchUp) -> Result {
    if let Some(running) = mutes::running(cx)? {
        cx.send(To::key(mutes::spread, sibling), running)?;
    }
    cx.row::<List>(cx.key_character()?)?.map_or(Ok(()), |list| cx.send(To::key(store, sibling), list))
}

fn hear(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, event: CharacterEvent) -> Result {
    let (id, is_own) = (event.id, event.id == cx.key_character()?);
    let is_blocked = contacts.relation(id) == Relation::Blocked;
    let is_asked = contacts.relation(id) == Relation::Outgoing;
    match event.fate {
        Fate::Renamed { to, .. } if is_asked => contacts.set(cx, Character { id, name: to }, Relation::Outgoing),
        Fate::Renamed { to, .. } if is_blocked => contacts.set(cx, Character { id, name: to }, Relation::Blocked),
        Fate::Renamed { .. } if is_own => history::hear(cx, contacts, event),
        Fate::Erased { .. } if is_own => {
            for list in cx.rows::<List>((), LISTS_MAX)? {
                cx.untrack(list.owner);
                store(cx, contacts, List { accounts: BTreeMap::new(), ..list })?;
            }
            contacts.blocked().into_iter().for_each(|other| cx.untrack(other));
            cx.remove_row::<pending::Entries>(())?;
            mutes::forget(cx).and_then(|()| history::forget(cx))
        }
        Fate::Erased { with_account } => {
            if is_blocked || is_asked {
                // A player must not end a block by deleting the character. No new name starts with `#`.
                let relation = if with_account || is_asked { Relation::None } else { Relation::Blocked };
                contacts.set(cx, Character { id, name: format!("#{id}") }, relation)?;
                cx.mute(cx.key_character()?, id, false)?;
                update(cx, contacts)?;
            }
            store(cx, contacts, List { owner: id, accounts: BTreeMap::new() })
        }
        Fate::Renamed { .. } | Fate::Deleted | Fate::Undeleted => Ok(()),
    }
}
