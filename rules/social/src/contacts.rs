//! Friends, presence and blocks. Each character has one key, with its own view of its contacts.
//!
//! ```text
//! Ada: Outgoing ── Asked ──▶ Bo: Incoming      a request
//! Ada: Friend ◀─── Asked ─── Bo: Outgoing      Bo accepts, which is the same as a request of his own
//! Ada: Friend ──── Agreed ─▶ Bo: Friend
//! ```
//!
//! Whatever one player sends to another passes the receiver's key, which is where blocks apply.

use marchland::prelude::*;
use marchland::{CharacterChanged, Presence};

use crate::{ByName, blocks, crossings, find, find_live, history};

/// Friends and outgoing requests of one character.
pub const FRIENDS_MAX: usize = 100;
/// Requests that wait for one character's answer.
pub const REQUESTS_MAX: usize = 20;
/// Characters that one character has blocked.
pub const BLOCKED_MAX: usize = 40;
/// The same for all characters of an account together. Each block takes a subscription.
pub const ACCOUNT_BLOCKS_MAX: usize = 120;

/// What another character is to this one.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    /// Nothing. It appears only in an event, when a contact is removed.
    None,
    /// Both have agreed.
    Friend,
    /// It has asked this character.
    Incoming,
    /// This character has asked it.
    Outgoing,
    /// Its chat, requests and invitations do not reach this character.
    Blocked,
}

/// An entry of a character's list. It is also the event that is pushed when the entry changes.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct Contact {
    /// The other character.
    pub id: CharacterId,
    /// Its name.
    pub name: String,
    /// What it is to this character.
    pub relation: Relation,
    /// The region of a friend who is online, or else 0.
    pub region: u32,
}

/// The reply of `friends.list`.
#[derive(Message, Debug)]
pub struct ContactList {
    /// By id.
    pub contacts: Vec<Contact>,
}

#[derive(Message, Default)]
#[message(name = "SocialContacts")]
pub(crate) struct Contacts {
    region: u32,
    all: Vec<Contact>,
}

#[derive(Message)]
#[message(name = "SocialRelate")]
struct Relate {
    name: String,
    wish: Wish,
}

#[derive(Message, Clone, Copy, PartialEq, Eq)]
#[message(name = "SocialWish")]
enum Wish {
    Add,
    Remove,
    Block,
    Unblock,
}

#[derive(Message)]
#[message(name = "SocialAsked")]
struct Asked {
    to: CharacterId,
}

/// From one key to another.
#[derive(Message)]
#[message(name = "SocialNews")]
struct News {
    from: CharacterId,
    what: Happened,
    region: u32,
}

#[derive(Message, Clone, Copy, PartialEq, Eq)]
#[message(name = "SocialHappened")]
enum Happened {
    Agreed,
    SignedIn,
    Moved,
    Removed,
}

/// Adds the routes `friends.add`, `friends.remove`, `friends.block`, `friends.unblock` and `friends.list`.
pub fn friends(app: &mut App) {
    let wishes = [
        ("friends.add", Wish::Add),
        ("friends.remove", Wish::Remove),
        ("friends.block", Wish::Block),
        ("friends.unblock", Wish::Unblock),
    ];
    for (route, wish) in wishes {
        app.route(route, move |ctx, who, ByName { name }| {
            Ok(forward(relate, ctx.character(who)?.id, Relate { name, wish }))
        });
    }
    app.route("friends.list", |ctx, who, (): ()| Ok(forward(list, ctx.character(who)?.id, ())));
    app.untracked_setting(crate::extend::HasBlocks);
    // Each request notifies another player.
    app.plugin(rate_limit("friends.add", 20, Duration::from_secs(60)));
    app.serve(relate).serve(asked).serve_returned(not_asked).serve(hear).serve(list).on_presence(moved);
    app.on_character_changed(changed).event::<Contact>();
    app.extend(crossings::register);
    app.extend(|app| {
        app.plugin(blocks::register).plugin(history::keep).on_character_export("contacts", |cx, all: &Contacts, id| {
            Ok((cx.key_character()? == id && !all.all.is_empty()).then(|| ContactList { contacts: all.all.clone() }))
        });
    });
}

impl Contacts {
    pub(crate) fn relation(&self, other: CharacterId) -> Relation {
        self.all.iter().find(|contact| contact.id == other).map_or(Relation::None, |contact| contact.relation)
    }

    pub(crate) fn blocked(&self) -> Vec<CharacterId> {
        self.all.iter().filter(|contact| contact.relation == Relation::Blocked).map(|contact| contact.id).collect()
    }

    /// Whether this key's player must not see the text of `other`.
    pub(crate) fn hides(&self, cx: &ServiceCtx<'_>, other: CharacterId) -> Result<bool> {
        Ok(self.relation(other) == Relation::Blocked || blocks::shuns(cx, other)?)
    }

    fn count(&self, relations: &[Relation]) -> usize {
        self.all.iter().filter(|contact| relations.contains(&contact.relation)).count()
    }

    /// Adds, changes or removes an entry, and tells the player.
    pub(crate) fn set(
        &mut self,
        cx: &mut ServiceCtx<'_>,
        Character { id, name }: Character,
        relation: Relation,
    ) -> Result {
        let contact = Contact { id, name, relation, region: 0 };
        self.all.retain(|other| other.id != id);
        if relation != Relation::None {
            self.all.insert(self.all.partition_point(|other| other.id < id), contact.clone());
        }
        cx.tell(To::online([cx.key_character()?]), contact)
    }

    fn tell(&self, cx: &mut ServiceCtx<'_>, to: CharacterId, what: Happened) -> Result {
        // No push follows a removal, so blocking a stranger needs no row.
        if !matches!(what, Happened::Removed) {
            crossings::note_message(cx, self.region)?;
        }
        cx.send(To::key(hear, to), News { from: cx.key_character()?, what, region: self.region })
    }
}

fn list(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, (): ()) -> Result<ContactList> {
    // All reads come before the first error, so that one more run is enough.
    let located = Vec::from_iter(contacts.all.iter().map(|contact| crossings::located(cx, contact)));
    Ok(ContactList { contacts: located.into_iter().collect::<Result<_>>()? })
}

fn relate(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, Relate { name, wish }: Relate) -> Result<Forward<()>> {
    // The list can have a name that the directory no longer knows.
    let blocked =
        contacts.all.iter().find(|it| wish == Wish::Unblock && it.relation == Relation::Blocked && it.name == name);
    let find = if wish == Wish::Add { find_live } else { find };
    let other = blocked.map_or_else(|| find(cx, &name), |it| Ok(Character { id: it.id, name: it.name.clone() }))?;
    let me = cx.key_character()?;
    (other.id != me).or_refuse("that is your own name")?;
    let (id, was) = (other.id, contacts.relation(other.id));
    // The character that set the block may be deleted.
    if wish == Wish::Unblock && cx.caller().is_ok() {
        for sibling in blocks::siblings(cx)? {
            cx.send(To::key(relate, sibling), Relate { name: name.clone(), wish }.or_drop())?;
        }
    }
    match (wish, was) {
        (Wish::Add, Relation::Blocked) => return refuse("you have blocked this character"),
        (Wish::Add, Relation::Outgoing) => return Ok(forward(asked, id, Asked { to: id })),
        (Wish::Add, Relation::None | Relation::Incoming) => {
            let has_room = contacts.count(&[Relation::Friend, Relation::Outgoing]) < FRIENDS_MAX;
            has_room.or_refuse(format!("you cannot have more than {FRIENDS_MAX} friends"))?;
            contacts.set(cx, other, Relation::Outgoing)?;
            // If a block drops the request, the other key does not know this one.
            cx.track(id)?;
            return Ok(forward(asked, id, Asked { to: id }));
        }
        (Wish::Remove, Relation::Friend | Relation::Incoming | Relation::Outgoing) => {
            contacts.set(cx, other, Relation::None)?;
            contacts.tell(cx, id, Happened::Removed)?;
        }
        (Wish::Block, Relation::None | Relation::Friend | Relation::Incoming | Relation::Outgoing) => {
            let has_room = contacts.count(&[Relation::Blocked]) < BLOCKED_MAX;
            has_room.or_refuse(format!("you cannot block more than {BLOCKED_MAX} characters"))?;
            contacts.set(cx, other, Relation::Blocked)?;
            contacts.tell(cx, id, Happened::Removed)?;
            cx.mute(me, id, true)?;
            blocks::check_room(cx).and_then(|()| blocks::update(cx, contacts))?;
        }
        (Wish::Unblock, Relation::Blocked) => {
            contacts.set(cx, other, Relation::None)?;
            cx.mute(me, id, false)?;
            blocks::update(cx, contacts)?;
        }
        (Wish::Add, Relation::Friend)
        | (Wish::Remove, Relation::None | Relation::Blocked)
        | (Wish::Block, Relation::Blocked)
        | (Wish::Unblock, _) => {}
    }
    Ok(Forward::reply(()))
}

fn asked(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, _: Asked) -> Result {
    let by = cx.caller()?.clone();
    match contacts.relation(by.id) {
        // A blocked player cannot tell this from a request that is not answered.
        Relation::Blocked | Relation::Incoming => Ok(()),
        Relation::None if blocks::shuns(cx, by.id)? => Ok(()),
        Relation::None => {
            (contacts.count(&[Relation::Incoming]) < REQUESTS_MAX).or_refuse("this character has too many requests")?;
            contacts.set(cx, by, Relation::Incoming)
        }
        Relation::Outgoing | Relation::Friend => {
            contacts.tell(cx, by.id, Happened::Agreed)?;
            contacts.set(cx, by, Relation::Friend)
        }
    }
}

fn not_asked(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, Asked { to }: Asked) -> Result {
    let request = contacts.all.iter().find(|contact| contact.id == to && contact.relation == Relation::Outgoing);
    match request.map(|contact| contact.name.clone()) {
        Some(name) => contacts.set(cx, Character { id: to, name }, Relation::None),
        None => Ok(()),
    }
}

fn hear(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, News { from, what, region }: News) -> Result {
    let Some(contact) = contacts.all.iter_mut().find(|it| it.id == from && it.relation != Relation::Blocked) else {
        return Ok(());
    };
    let before = contact.clone();
    match (what, contact.relation) {
        (Happened::Removed, _) => {
            crossings::correct(cx, from)?;
            return contacts.set(cx, Character { id: from, name: before.name }, Relation::None);
        }
        (Happened::Agreed, Relation::Outgoing) | (_, Relation::Friend) => {
            (contact.relation, contact.region) = (Relation::Friend, region);
        }
        // It has taken an agreement to an earlier request for one to its present request.
        (Happened::SignedIn | Happened::Moved, Relation::Incoming) => {
            contacts.tell(cx, from, Happened::Removed)?;
            return contacts.set(cx, Character { id: from, name: before.name }, Relation::None);
        }
        _ => return Ok(()),
    }
    if *contact != before {
        cx.tell(To::online([cx.key_character()?]), contact.clone())?;
    }
    if what == Happened::Moved { Ok(()) } else { contacts.tell(cx, from, Happened::Moved) }
}

/// Offline friends are not told of moves. They ask when they sign in.
fn moved(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, presence: Presence) -> Result {
    let was_offline = std::mem::replace(&mut contacts.region, presence.region.unwrap_or(0)) == 0;
    if was_offline {
        unless_congested(blocks::signed_in(cx))?;
    }
    let is_told = |contact: &&Contact| contact.relation == Relation::Friend && (was_offline || contact.region != 0);
    match presence.region {
        Some(region) if !was_offline => {
            return crossings::announce(cx, contacts.all.iter().filter(is_told).map(|it| it.id).collect(), region);
        }
        Some(_) => {}
        None => crossings::note_message(cx, 0)?,
    }
    for friend in contacts.all.iter().filter(is_told) {
        unless_congested(contacts.tell(cx, friend.id, if was_offline { Happened::SignedIn } else { Happened::Moved }))?;
    }
    Ok(())
}

/// Missing one update is better than this key forgetting where its character is.
pub(crate) fn unless_congested(result: Result) -> Result {
    if result == Err(Error::Congested) { Ok(()) } else { result }
}

/// The character's own key passes the change on to its contacts.
fn changed(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, change: CharacterChanged) -> Result {
    let me = cx.key_character()?;
    if change.id == me {
        contacts.all.iter().try_for_each(|contact| cx.send(To::key(changed, contact.id), change.clone()))?;
        if change.name.is_none() {
            crossings::note_message(cx, 0)?;
            let blocked = std::mem::take(contacts).all.into_iter().filter(|it| it.relation == Relation::Blocked);
            blocked.into_iter().try_for_each(|contact| cx.mute(me, contact.id, false))?;
        }
        return Ok(());
    }
    let Some(contact) = contacts.all.iter_mut().find(|contact| contact.id == change.id) else { return Ok(()) };
    if contact.relation == Relation::Blocked {
        // See `blocks.rs`.
        return Ok(());
    }
    let Some(name) = change.name else {
        let gone = Character { id: contact.id, name: contact.name.clone() };
        return cx.mute(me, gone.id, false).and_then(|()| contacts.set(cx, gone, Relation::None));
    };
    contact.name = name;
    cx.tell(To::online([me]), crossings::located(cx, contact)?)
}

/// Ends a call by sending an event to this key's player, unless the player has blocked the caller.
pub(crate) fn unless_blocked<E: Message>(
    cx: &mut ServiceCtx<'_>,
    contacts: &mut Contacts,
    event: E,
) -> Result<Forward<()>> {
    (contacts.relation(cx.caller()?.id) != Relation::Blocked).or_refuse("this character is ignoring you")?;
    Ok(if blocks::shuns(cx, cx.caller()?.id)? { Forward::reply(()) } else { forward_event(cx.key_character()?, event) })
}
