//! Letters with goods. Each receiver has a key, with a row, a slot and a timer for each letter.
//!
//! Payments and returned goods go straight to the sender's character, so a full mailbox never stops them.

use std::cmp::Reverse;

use marchland::goods::{Enclosed, Goods, Lot};
use marchland::prelude::*;
use marchland::{CharacterEvent, Fate, PluginRetired};
use marchland_social::extend::{Blockable, blockable, screen_text};

use crate::{catalogue, check_currency, check_payable, check_some, name_of, next_id, product, read_all, tradable};

/// The letters in one mailbox.
pub const LETTERS_MAX: usize = 100;
/// Those from one sender, so that no player can fill another's mailbox.
pub const FROM_ONE_MAX: usize = 20;
/// The lots of one letter. A request can name all of them.
pub const LOTS_MAX: usize = 8;
/// The text of one letter.
pub const TEXT_MAX_BYTES: usize = 500;
const PAGE_MAX: usize = 20;

/// Adds the routes `mail.send`, `mail.list`, `mail.take`, `mail.send_back`, `mail.delete` and `mail.terms`.
#[derive(Clone, Debug)]
pub struct Mail {
    /// The asset for postage and for cash on delivery.
    pub currency: &'static str,
    /// It is burned. None by default.
    pub postage: u64,
    /// A letter is then deleted and its goods return, after 30 days by default.
    pub kept_for: Duration,
}

impl Mail {
    /// With the default settings.
    #[must_use]
    pub fn new(currency: &'static str) -> Self {
        Self { currency, postage: 0, kept_for: Duration::from_secs(30 * 24 * 3600) }
    }
}

/// The request of `mail.send`.
#[derive(Message, Clone, Debug, Default)]
pub struct MailSend {
    /// A character's name.
    pub to: String,
    /// Plain text.
    pub text: String,
    /// What to attach.
    pub lots: Vec<Lot>,
    /// Cash on delivery, or 0.
    pub price: u64,
}

/// The request of `mail.list`.
#[derive(Message, Clone, Debug, Default)]
pub struct MailBrowse {
    /// `next` of the previous page.
    pub from: Option<u64>,
}

/// Its reply.
#[derive(Message, Clone, Debug)]
pub struct MailPage {
    /// Newest first.
    pub letters: Vec<MailLetter>,
    /// Absent on the last page.
    pub next: Option<u64>,
}

/// A letter in a mailbox.
#[derive(Message, Clone, Debug)]
pub struct MailLetter {
    /// Unique in its mailbox.
    pub id: u64,
    /// The sender's name. It is empty if that character was erased.
    pub from: String,
    /// Plain text.
    pub text: String,
    /// What is still attached.
    pub lots: Vec<Lot>,
    /// What is still to be paid.
    pub price: u64,
    /// When it is deleted.
    pub expires: Time,
}

/// The request of `mail.take`.
#[derive(Message, Clone, Debug)]
pub struct MailTake {
    /// The letter.
    pub id: u64,
    /// All of its lots, or some. Paying a price takes all, and what does not fit waits.
    pub lots: Vec<Lot>,
    /// The letter's, so that no player pays by accident.
    pub price: u64,
}

/// The request of `mail.send_back` and `mail.delete`.
#[derive(Message, Clone, Debug)]
pub struct MailId {
    /// The letter.
    pub id: u64,
}

/// The event for a connected receiver.
#[derive(Message, Clone, Debug)]
pub struct MailArrived {
    /// The sender's name.
    pub from: String,
}

/// The event for a sender whose goods have come back.
#[derive(Message, Clone, Debug)]
pub struct MailReturned {
    /// They are in its bag, or wait for room.
    pub lots: Vec<Lot>,
}

#[derive(Message, Default)]
#[message(name = "EconomyMailbox")]
struct Mailbox {
    last: u64,
    /// The sender of each letter.
    senders: BTreeMap<u64, CharacterId>,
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
struct Addressed {
    to: String,
    post: Post,
}

#[derive(Message)]
#[message(name = "EconomyMailPost")]
struct Post {
    text: String,
    price: Goods,
    postage: Goods,
}

#[derive(Message)]
#[message(name = "EconomyMailRemove")]
struct Remove {
    id: u64,
    returns_goods: bool,
}

impl Blockable for Post {
    fn pass(self, to: CharacterId) -> Forward<()> {
        forward(store, to, self)
    }
}

/// The reply of `mail.terms`, for a client to show.
#[derive(Message, Clone, Debug)]
pub struct MailTerms {
    /// For each letter.
    pub postage: Lot,
}

impl Plugin for Mail {
    fn build(self, app: &mut App) {
        let Self { currency, postage, kept_for } = self;
        app.track_setting("Mail.currency", currency).track_setting("Mail.postage", postage);
        app.track_setting("Mail.kept_for", crate::seconds(kept_for)).on_retired(return_all);
        check_currency(app, currency);
        app.setting(self).plugin(catalogue::plugin).plugin(blockable::<Post>).rows::<Letter>();
        app.serve(address).serve(store).serve(list).serve(take).serve(remove);
        app.on_character_event(hear).on_character_export("mail", export).event::<MailArrived>().event::<MailReturned>();
        app.route("mail.send", send).plugin(rate_limit("mail.send", 30, Duration::from_secs(60)));
        app.route("mail.terms", move |_, _, (): ()| Ok(MailTerms { postage: Lot::new(currency, postage) }));
        app.route("mail.list", |ctx, who, browse| Ok(forward(list, ctx.character(who)?.id, browse)));
        app.route("mail.take", move |ctx, who, request: MailTake| {
            let (goods, price) = (Goods { lots: request.lots.clone() }, Goods::of(currency, request.price));
            check_some(&goods).and(ctx.check_room(who, goods))?;
            Ok(forward(take, ctx.character(who)?.id, request).enclose(who, price))
        });
        for (route, returns_goods) in [("mail.send_back", true), ("mail.delete", false)] {
            app.route(route, move |ctx, who, MailId { id }| {
                Ok(forward(remove, ctx.character(who)?.id, Remove { id, returns_goods }))
            });
        }
    }
}

fn send(ctx: &mut Ctx<'_>, who: Entity, MailSend { to, text, lots, price }: MailSend) -> Result<Forward<()>> {
    let &Mail { currency, postage, .. } = ctx.setting()?;
    let (goods, text) = (tradable(ctx, who, Goods { lots })?, screen_text(ctx, who, &text, TEXT_MAX_BYTES)?);
    (goods.lots.len() <= LOTS_MAX).or_refuse(format!("a letter has at most {LOTS_MAX} things"))?;
    (price == 0 || !goods.is_empty()).or_refuse("cash on delivery needs goods")?;
    (!text.is_empty() || !goods.is_empty()).or_refuse("the letter is empty")?;
    let post = Post { text, price: Goods::of(currency, product(price, 1)?), postage: Goods::of(currency, postage) };
    let goods = goods.and(&post.postage);
    Ok(forward(address, ctx.character(who)?.id, Addressed { to, post }).enclose(who, goods))
}

/// Runs in the sender's key.
fn address(cx: &mut ServiceCtx<'_>, _: &mut Mailbox, Addressed { to, post }: Addressed) -> Result<Forward<()>> {
    let to = marchland_social::find_live(cx, &to)?.id;
    (to != cx.caller()?.id).or_refuse("you cannot send mail to yourself").map(|()| post.unless_blocked(cx, to))
}

fn store(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, Post { text, price, postage }: Post) -> Result {
    let (Character { id: from, name }, to) = (cx.caller()?.clone(), cx.key_character()?);
    cx.character(to)?.or_refuse("there is no character with this name")?;
    let has_room = mailbox.senders.values().filter(|sender| **sender == from).count() < FROM_ONE_MAX;
    (has_room && mailbox.senders.len() < LETTERS_MAX).or_refuse("the mailbox is full")?;
    let (id, expires) = (next_id(&mut mailbox.last, cx.now()), cx.now() + cx.setting::<Mail>()?.kept_for);
    mailbox.senders.insert(id, from);
    cx.burn(Enclosed, postage, "postage")?;
    cx.transfer(Enclosed, id.to_string(), cx.goods(Enclosed)?, "posted")?;
    cx.put_row(Reverse(id), &Letter { id, from, text, price, expires })?;
    cx.start_timer(remove, id, Schedule::at(expires), Remove { id, returns_goods: true })?;
    cx.track(from)?;
    cx.tell(To::online([to]), MailArrived { from: name })
}

fn show(cx: &ServiceCtx<'_>, Letter { id, from, text, price, expires }: Letter) -> Result<MailLetter> {
    let (from, goods, price) =
        (name_of(cx, from), cx.goods(id.to_string()), price.lots.iter().map(|it| it.count).sum());
    Ok(MailLetter { id, from: from?, text, lots: goods?.lots, price, expires })
}

fn list(cx: &mut ServiceCtx<'_>, _: &mut Mailbox, MailBrowse { from }: MailBrowse) -> Result<MailPage> {
    let rows = cx.rows(Reverse(from.unwrap_or(u64::MAX)), PAGE_MAX + 1)?;
    let (letters, next) = crate::page(read_all(rows.into_iter().map(|letter| show(cx, letter)))?, PAGE_MAX);
    Ok(MailPage { letters, next: next.map(|letter| letter.id) })
}

fn find(cx: &ServiceCtx<'_>, id: u64) -> Result<Letter> {
    cx.row(Reverse(id))?.or_refuse("there is no such letter")
}

fn take(cx: &mut ServiceCtx<'_>, _: &mut Mailbox, MailTake { id, lots, .. }: MailTake) -> Result {
    let mut letter = find(cx, id)?;
    letter.price = cx.assets()?.current(letter.price);
    let all = cx.goods(id.to_string())?;
    let wanted = cx.assets()?.current(Goods { lots });
    letter.price.lots.iter().try_for_each(|lot| check_payable(cx, &lot.asset, cx.setting::<Mail>()?.currency))?;
    // What is paid for must not return to the sender later.
    let taken = all.select(wanted).map(|part| if letter.price.is_empty() { part } else { all })?;
    cx.give(id.to_string(), cx.key_character()?, taken, "mail")?;
    cx.goods(Enclosed)?.select(&letter.price).or_refuse(format!("the letter costs {}", letter.price))?;
    cx.give(Enclosed, letter.from, &letter.price, "cash on delivery")?;
    cx.put_row(Reverse(id), &Letter { price: Goods::default(), ..letter })
}

fn remove(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, Remove { id, returns_goods }: Remove) -> Result {
    let (from, goods) = (mailbox.senders.remove(&id).or_refuse("there is no such letter")?, cx.goods(id.to_string())?);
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
    if mailbox.senders.is_empty() && mailbox.last < cx.now().unix_ms() * 1000 {
        *mailbox = Mailbox::default();
    }
    cx.stop_timer::<Remove>(id).and_then(|()| cx.remove_row::<Letter>(Reverse(id)))
}

fn return_all(cx: &mut ServiceCtx<'_>, _: &mut Mailbox, _: PluginRetired) -> Result {
    let mut ids = cx.slots("", LETTERS_MAX)?.into_iter().flat_map(|(slot, _)| slot.parse());
    // A timer replaces the letter's own, so a repetition is harmless.
    ids.try_for_each(|id| cx.start_timer(remove, id, Schedule::at(cx.now()), Remove { id, returns_goods: true }))
}

fn hear(cx: &mut ServiceCtx<'_>, _: &mut Mailbox, event: CharacterEvent) -> Result {
    let Fate::Erased { .. } = event.fate else { return Ok(()) };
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
