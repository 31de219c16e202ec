//! The service behind mail. Each receiver has a key, with a row, a slot and a timer for each letter of a player.
//!
//! Payments and returned goods go straight to the sender's character, so a full mailbox never stops them.

use std::cmp::Reverse;

use marchland::goods::{BoundTo, Custody, Enclosed, Goods};
use marchland::prelude::*;
use marchland::{CharacterEvent, Fate, PluginRetired};
use marchland_social::extend::{Blockable, blockable};

use crate::hooks::check_as_named;
use crate::mail::{
    FROM_ONE_MAX, LETTERS_MAX, Mail, MailArrived, MailBrowse, MailLetter, MailPage, MailReturned, MailTake,
};
use crate::{Exchange, Way, bulletin, check_payable, game_mail, key_owner, name_of, next_id, read_all, unseen};

const PAGE_MAX: usize = 20;

#[derive(Message, Default)]
#[message(name = "EconomyMailbox")]
pub(crate) struct Mailbox {
    last: u64,
    /// The sender of each letter.
    pub(crate) senders: BTreeMap<u64, CharacterId>,
}

#[derive(Message)]
#[message(name = "EconomyLetter")]
struct Letter {
    id: u64,
    from: CharacterId,
    text: String,
    /// With its currency, which an upgrade may change.
    price: Goods,
    expires: Time,
}

#[derive(Message)]
#[message(name = "EconomyMailAddress")]
pub(crate) struct Addressed {
    pub(crate) to: String,
    pub(crate) post: Post,
}

#[derive(Message)]
#[message(name = "EconomyMailPost")]
pub(crate) struct Post {
    pub(crate) text: String,
    pub(crate) price: Goods,
    pub(crate) postage: Goods,
}

#[derive(Message)]
#[message(name = "EconomyMailRemove")]
pub(crate) struct Remove {
    pub(crate) id: u64,
    pub(crate) returns_goods: bool,
}

impl Blockable for Post {
    fn pass(self, to: CharacterId) -> Forward<()> {
        forward(store, to, self)
    }
}

pub(crate) fn register(app: &mut App) {
    app.plugin(blockable::<Post>).rows::<Letter>().custody::<Mailbox>();
    app.serve(address).serve(store).serve(list).serve(take).serve(remove);
    app.on_character_event(hear).on_character_export("mail", export).on_retired(return_all);
}

impl Custody for Mailbox {
    fn key_name(cx: &ServiceCtx<'_>, key: &str) -> Result<String> {
        Ok(format!("mailbox of {}", key_owner(cx, key)?))
    }

    /// The goods can still return to the sender, and are not the receiver's until it has paid for them.
    fn owners(cx: &ServiceCtx<'_>, slot: &str, _: Option<CharacterId>) -> Result<Vec<CharacterId>> {
        let letter = find(cx, slot.parse().unwrap_or_default())?;
        Ok(letter.price.is_empty().then_some(cx.key_character()?).into_iter().chain([letter.from]).collect())
    }

    /// The receiver must not pay the full price for a part, so the rest goes back.
    fn confiscated(&mut self, cx: &mut ServiceCtx<'_>, slot: &str) -> Result {
        let Letter { id, price, .. } = find(cx, slot.parse().unwrap_or_default())?;
        if price.is_empty() { Ok(()) } else { remove(cx, self, Remove { id, returns_goods: true }) }
    }

    fn promised(cx: &ServiceCtx<'_>) -> Result<Goods> {
        game_mail::promised(cx)
    }

    fn revoke(cx: &mut ServiceCtx<'_>, goods: Goods) -> Result {
        game_mail::revoke(cx, goods)
    }
}

impl Mailbox {
    pub(crate) fn next_id(&mut self, now: Time) -> u64 {
        next_id(&mut self.last, now)
    }

    /// An empty mailbox needs no record, once the clock has passed its ids.
    pub(crate) fn shrink(&mut self, now: Time) {
        if self.senders.is_empty() && self.last < now.unix_ms() * 1000 {
            *self = Self::default();
        }
    }
}

/// Runs in the sender's key.
pub(crate) fn address(
    cx: &mut ServiceCtx<'_>,
    _: &mut Mailbox,
    Addressed { to, post }: Addressed,
) -> Result<Forward<()>> {
    let to = marchland_social::find_live(cx, &to)?.id;
    (to != cx.caller()?.id).or_refuse("you cannot send mail to yourself").map(|()| post.unless_blocked(cx, to))
}

fn store(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, Post { text, price, postage }: Post) -> Result {
    let (Character { id: from, name }, to) = (cx.caller()?.clone(), cx.key_character()?);
    cx.character(to)?.or_refuse("there is no character with this name")?;
    let has_room = mailbox.senders.values().filter(|sender| **sender == from).count() < FROM_ONE_MAX;
    (has_room && mailbox.senders.len() < LETTERS_MAX).or_refuse("the mailbox is full")?;
    for owner in cx.goods(Enclosed)?.lots.iter().filter_map(|lot| lot.bound_to()) {
        let BoundTo::Account { number } = owner else { continue };
        cx.standing(to)?.is_some_and(|it| it.account == number).or_refuse("it is bound to your account")?;
    }
    let id = mailbox.next_id(cx.now());
    let expires = cx.now() + cx.setting::<Mail>()?.kept_for;
    mailbox.senders.insert(id, from);
    cx.burn(Enclosed, postage, "postage")?;
    cx.transfer(Enclosed, id.to_string(), cx.goods(Enclosed)?, "posted")?;
    cx.put_row(Reverse(id), &Letter { id, from, text, price, expires })?;
    cx.start_timer(remove, id, Schedule::at(expires), Remove { id, returns_goods: true })?;
    cx.track(from)?;
    Exchange::new(Way::Mail, cx.goods(id.to_string())?, Goods::default()).with(to).report(cx, from)?;
    cx.tell(To::online([to]), MailArrived { from: name })
}

fn show(cx: &ServiceCtx<'_>, Letter { id, from, text, price, expires }: Letter) -> Result<MailLetter> {
    let (from, goods, price) =
        (name_of(cx, from), cx.goods(id.to_string()), price.lots.iter().map(|it| it.count).sum());
    Ok(MailLetter { id, from: from?, text, lots: goods?.lots, price, expires })
}

pub(crate) fn list(
    cx: &mut ServiceCtx<'_>,
    _: &mut Mailbox,
    MailBrowse { from }: MailBrowse,
) -> Result<Forward<MailPage>> {
    match from {
        None => bulletin::fetch(cx, bulletin::Then::List),
        Some(_) => page(cx, from).map(Forward::reply),
    }
}

pub(crate) fn page(cx: &ServiceCtx<'_>, from: Option<u64>) -> Result<MailPage> {
    let from = Reverse(from.unwrap_or(u64::MAX));
    let from_game = game_mail::letters(cx, from, PAGE_MAX + 1);
    let mut all = read_all(cx.rows(from, PAGE_MAX + 1)?.into_iter().map(|letter| show(cx, letter)))?;
    all.extend(from_game?);
    all.sort_by_key(|letter| Reverse(letter.id));
    let (letters, next) = crate::page(all, PAGE_MAX);
    Ok(MailPage { letters, next: next.map(|letter| letter.id) })
}

fn find(cx: &ServiceCtx<'_>, id: u64) -> Result<Letter> {
    cx.row(Reverse(id))?.or_refuse("there is no such letter")
}

pub(crate) fn take(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, MailTake { id, lots, .. }: MailTake) -> Result {
    if !mailbox.senders.contains_key(&id) {
        return game_mail::take(cx, id, Goods { lots });
    }
    let mut letter = find(cx, id)?;
    letter.price = cx.assets()?.current(letter.price);
    let all = cx.goods(id.to_string())?;
    let wanted = cx.assets()?.current(Goods { lots });
    letter.price.lots.iter().try_for_each(|lot| check_payable(cx, &lot.asset, cx.setting::<Mail>()?.currency))?;
    // What is paid for must not return to the sender later.
    let taken = all.select(&wanted).map(|part| if letter.price.is_empty() { part } else { all })?;
    check_as_named(cx, &wanted, &taken)?;
    let receiver = cx.key_character()?;
    cx.give(id.to_string(), receiver, &taken, "mail")?;
    cx.goods(Enclosed)?.select(&letter.price).or_refuse(format!("the letter costs {}", letter.price))?;
    cx.give(Enclosed, letter.from, &letter.price, "cash on delivery")?;
    Exchange::new(Way::Mail, &letter.price, taken).with(letter.from).report(cx, receiver)?;
    if !letter.price.is_empty() {
        Exchange::new(Way::Mail, Goods::default(), &letter.price).with(receiver).report(cx, letter.from)?;
    }
    cx.put_row(Reverse(id), &Letter { price: Goods::default(), ..letter })
}

pub(crate) fn remove(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, Remove { id, returns_goods }: Remove) -> Result {
    let Some(from) = mailbox.senders.remove(&id) else { return game_mail::delete(cx, mailbox, id) };
    let goods = cx.goods(id.to_string())?;
    if !goods.is_empty() {
        returns_goods.or_refuse("take the letter's goods first, or send it back")?;
        cx.give(id.to_string(), from, &goods, "mail returned")?;
        if !name_of(cx, from)?.is_empty() {
            cx.tell(from, MailReturned { lots: goods.lots })?;
        }
    }
    if mailbox.senders.values().all(|sender| *sender != from) {
        cx.untrack(from);
    }
    mailbox.shrink(cx.now());
    cx.stop_timer::<Remove>(id).and_then(|()| cx.remove_row::<Letter>(Reverse(id)))
}

fn return_all(cx: &mut ServiceCtx<'_>, _: &mut Mailbox, _: PluginRetired) -> Result {
    let mut ids = cx.slots("", LETTERS_MAX)?.into_iter().flat_map(|(slot, _)| slot.parse());
    // A timer replaces the letter's own, so a repetition is harmless.
    ids.try_for_each(|id| cx.start_timer(remove, id, Schedule::at(cx.now()), Remove { id, returns_goods: true }))
}

fn hear(cx: &mut ServiceCtx<'_>, _: &mut Mailbox, event: CharacterEvent) -> Result {
    let Fate::Erased { .. } = event.fate else { return Ok(()) };
    if event.id == cx.key_character()? {
        game_mail::erase(cx)?;
        cx.remove_row::<unseen::Listed>(())?;
    }
    for letter in cx.rows::<Letter>((), LETTERS_MAX)? {
        if event.id == cx.key_character()? {
            cx.send(To::key(remove, event.id), Remove { id: letter.id, returns_goods: true })?;
        } else if event.id == letter.from {
            cx.put_row(Reverse(letter.id), &Letter { text: String::new(), ..letter })?;
        }
    }
    Ok(())
}

#[derive(Message)]
struct Exported {
    letters: Vec<Letter>,
}

/// The letters that a character has received or sent.
fn export(cx: &ServiceCtx<'_>, _: &Mailbox, id: CharacterId) -> Result<Option<Exported>> {
    let (mut letters, is_own) = (cx.rows::<Letter>((), LETTERS_MAX)?, id == cx.key_character()?);
    letters.retain(|letter| is_own || letter.from == id);
    Ok((!letters.is_empty()).then_some(Exported { letters }))
}
