//! Tells friends of a crossing with one push, instead of one message to each friend's key.
//!
//! Those keys then know only whether the character is online, so they ask the directory where it is. A push and a
//! message can overtake each other. So a crossing soon after a message takes the same way as that, and a removal soon
//! after a push is shown again.

use marchland::prelude::*;

use crate::contacts::{Contact, Contacts, Relation, unless_congested};

/// Longer than a failover.
const DELIVERED_WITHIN: Duration = Duration::from_secs(5);

/// A row: when its key last used each way.
#[derive(Message, Default)]
#[message(name = "SocialLastTold")]
struct LastTold {
    by_message: Time,
    by_push: Time,
}

/// Has a key push its entry for a character, whether or not that has changed.
#[derive(Message)]
#[message(name = "SocialShowContact")]
struct Show {
    contact: Contact,
}

pub(crate) fn register(app: &mut App) {
    app.serve(show).rows::<LastTold>();
}

fn last_told(cx: &ServiceCtx<'_>) -> Result<LastTold> {
    cx.row(()).map(Option::unwrap_or_default)
}

fn own_entry(cx: &ServiceCtx<'_>, relation: Relation, region: u32) -> Result<Option<Contact>> {
    Ok(cx.character(cx.key_character()?)?.map(|Character { id, name }| Contact { id, name, relation, region }))
}

/// The current key is sending its region to another one. An offline character needs no row.
pub(crate) fn note_message(cx: &mut ServiceCtx<'_>, region: u32) -> Result {
    match region {
        0 => cx.remove_row::<LastTold>(()),
        _ => cx.put_row((), &LastTold { by_message: cx.now(), ..last_told(cx)? }),
    }
}

pub(crate) fn announce(cx: &mut ServiceCtx<'_>, friends: Vec<CharacterId>, region: u32) -> Result {
    if friends.is_empty() {
        return Ok(());
    }
    // Both reads come before the first error, so that one more run is enough.
    let last = last_told(cx);
    let Some(contact) = own_entry(cx, Relation::Friend, region)? else { return Ok(()) };
    let last = last?;
    if cx.now() >= last.by_message + DELIVERED_WITHIN {
        cx.put_row((), &LastTold { by_push: cx.now(), ..last })?;
        return cx.tell(To::online(friends), contact);
    }
    note_message(cx, region)?;
    for friend in friends {
        unless_congested(cx.send(To::key(show, friend), Show { contact: contact.clone() }))?;
    }
    Ok(())
}

/// A former friend may have got a push after it had removed this character.
pub(crate) fn correct(cx: &mut ServiceCtx<'_>, former_friend: CharacterId) -> Result {
    if cx.now() < last_told(cx)?.by_push + DELIVERED_WITHIN
        && let Some(contact) = own_entry(cx, Relation::None, 0)?
    {
        return unless_congested(cx.send(To::key(show, former_friend), Show { contact }));
    }
    Ok(())
}

fn show(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, Show { contact }: Show) -> Result {
    let relation = contacts.relation(contact.id);
    if (relation == Relation::Friend) != (contact.relation == Relation::Friend) {
        return Ok(());
    }
    cx.tell(To::online([cx.key_character()?]), Contact { relation, ..contact })
}

/// The entry with a friend's current region.
pub(crate) fn located(cx: &ServiceCtx<'_>, contact: &Contact) -> Result<Contact> {
    let found = if contact.region == 0 { None } else { cx.region_of(contact.id)? };
    Ok(Contact { region: found.unwrap_or(contact.region), ..contact.clone() })
}
