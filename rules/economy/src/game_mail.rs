//! Letters from the game: receipts, rewards and compensation.
//!
//! Such a letter only promises its goods. The receiver's region mints them when they are taken, so a service can send
//! one, and a letter to everyone costs nothing for the characters that never return.

use std::cmp::Reverse;

use marchland::goods::{Assets, Goods, Lot};
use marchland::limits::{CAUSE_MAX_BYTES, ROWS_READ_MAX};
use marchland::prelude::*;
use marchland::{Staff, engine};
use marchland_social::extend::text_length;

use crate::mail::{LOTS_MAX, Mail, MailArrived, MailLetter, TEXT_MAX};
use crate::mailbox::Mailbox;
use crate::{Exchange, Way, bulletin, deals};

const SENDER_PREFIX: &str = "Game: ";
const SENDER_MAX_BYTES: usize = 64;
/// The game's letters in one mailbox. A further one makes the oldest expire.
pub(crate) const KEPT_MAX: usize = 200;

/// A letter from the game. Send it with `ctx.dispatch(letter.to(id))`, from a region or a service.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "EconomyGameLetter")]
pub struct GameLetter {
    from: String,
    text: String,
    goods: Goods,
    cause: String,
}

impl GameLetter {
    /// The sender is shown as `Game: ` and `from`. No new character can have a colon in its name.
    pub fn new(from: &str, text: impl Into<String>) -> Self {
        Self {
            from: format!("{SENDER_PREFIX}{from}"),
            text: text.into(),
            goods: Goods::default(),
            cause: String::new(),
        }
    }

    /// Attaches goods. They are minted with this cause when the player takes them, or when the letter expires.
    #[must_use]
    pub fn with(self, goods: impl Into<Goods>, cause: &str) -> Self {
        Self { goods: self.goods.and(goods), cause: cause[..cause.floor_char_boundary(CAUSE_MAX_BYTES)].into(), ..self }
    }

    /// To one character. Neither a full mailbox nor a block stops it.
    pub fn to(self, character: CharacterId) -> Forward<()> {
        forward(receive, character, self)
    }

    /// To every character that exists now. A letter is sent once for each `name`, so every region may send the same.
    pub fn to_everyone(self, name: &str) -> Forward<()> {
        bulletin::publication(name, self, false)
    }

    pub(crate) fn arrival(&self) -> MailArrived {
        MailArrived { from: self.from.clone() }
    }

    pub(crate) fn check(&self, assets: &Assets) -> Result {
        (self.from.len() <= SENDER_MAX_BYTES + SENDER_PREFIX.len())
            .or_refuse(format!("a sender has at most {SENDER_MAX_BYTES} bytes"))?;
        (text_length(&self.text) <= TEXT_MAX).or_refuse(format!("a letter has at most {TEXT_MAX} characters"))?;
        (!self.text.trim().is_empty() || !self.goods.is_empty()).or_refuse("the letter is empty")?;
        (self.goods.lots.len() <= LOTS_MAX).or_refuse(format!("a letter has at most {LOTS_MAX} things"))?;
        check_mintable(assets, &self.goods)
    }
}

fn check_mintable(assets: &Assets, goods: &Goods) -> Result {
    let mut items = 0;
    for lot in &goods.lots {
        (lot.item.is_none() && lot.data.is_empty()).or_refuse("a letter from the game has only new goods")?;
        lot.check_count().and(assets.check_mintable(&lot.asset))?;
        items += if assets.need(&lot.asset)?.form == marchland::goods::AssetForm::Unique { lot.count } else { 1 };
    }
    let most = engine::INVENTORY_MAX_ITEMS;
    (items <= most as u64).or_refuse(format!("a letter has at most {most} items"))
}

/// Has one stateless key for each name as it was typed.
#[derive(Message, Default)]
#[message(name = "EconomyMailDesk")]
struct Desk;

/// The request of the command `mail.post`.
#[derive(Message)]
#[message(name = "EconomyMailCommand")]
pub(crate) struct Command {
    /// By default `Staff`.
    from: Option<String>,
    text: String,
    /// Such as `100 gold + 1 sword`.
    goods: Option<String>,
}

impl Command {
    pub(crate) fn letter(self, assets: &Assets) -> Result<GameLetter> {
        let goods = self.goods.filter(|text| !text.trim().is_empty());
        let lots = goods.map_or(Ok(Vec::new()), |text| deals::parse(assets, &text, 1))?;
        Ok(GameLetter::new(self.from.as_deref().unwrap_or("Staff"), self.text).with(Goods { lots }, "granted by mail"))
    }
}

#[derive(Message)]
#[message(name = "EconomyGameLetterRow")]
struct Received {
    id: u64,
    letter: GameLetter,
    expires: Time,
    /// The letter to everyone of which it is a copy.
    notice: Option<u64>,
}

#[derive(Message)]
#[message(name = "EconomyGameLetterExpire")]
struct Expire {
    id: u64,
}

#[derive(Message)]
#[message(name = "EconomyGameLetterReward")]
struct Reward {
    goods: Goods,
    cause: String,
}

#[derive(Message)]
struct Exported {
    letters: Vec<MailLetter>,
}

pub(crate) fn register(app: &mut App) {
    app.rows::<Received>().serve(receive).serve(expire).plugin(bulletin::register);
    app.on(|ctx, who, Reward { goods, cause }| {
        ctx.with_ledger_class(marchland::goods::LineClass::Grant, |ctx| {
            ctx.grant(who, available(ctx.assets()?, goods), &cause)
        })
    });
    app.on(|ctx, who, Expire { id }| bulletin::start_fetch(ctx, who, bulletin::Then::Close { id }));
    app.staff_command(Staff::GameMaster, "mail.post", |cx: &mut ServiceCtx<'_>, _: &mut Desk, command: Command| {
        let to = cx.named_character()?;
        (!cx.is_deleted(to)?).or_refuse("the character is deleted")?;
        Ok(command.letter(cx.assets()?)?.to(to))
    });
    app.on_character_export("mail_from_the_game", |cx, _: &Mailbox, id| {
        let letters = if id == cx.key_character()? { letters(cx, Reverse(u64::MAX), KEPT_MAX)? } else { Vec::new() };
        Ok((!letters.is_empty()).then_some(Exported { letters }))
    });
}

fn receive(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, letter: GameLetter) -> Result {
    letter.check(cx.assets()?)?;
    let to = cx.character(cx.key_character()?)?.or_refuse("there is no such character")?;
    cx.tell(To::online([to.id]), letter.arrival())?;
    store(cx, mailbox, letter, None)
}

pub(crate) fn store(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, letter: GameLetter, notice: Option<u64>) -> Result {
    if let Some(&Received { id, .. }) = cx.rows((), KEPT_MAX)?.get(KEPT_MAX - 1) {
        close(cx, mailbox, id)?;
    }
    let id = mailbox.next_id(cx.now());
    let expires = cx.now() + cx.setting::<Mail>()?.kept_for;
    cx.start_timer(expire, id, Schedule::at(expires), Expire { id })?;
    cx.put_row(Reverse(id), &Received { id, letter, expires, notice })
}

pub(crate) fn letters(cx: &ServiceCtx<'_>, from: Reverse<u64>, limit: usize) -> Result<Vec<MailLetter>> {
    let assets = cx.assets()?;
    let show = |Received { id, letter: GameLetter { from, text, goods, .. }, expires, .. }| MailLetter {
        id,
        from,
        text,
        lots: available(assets, goods).lots,
        price: 0,
        expires,
    };
    Ok(cx.rows(from, limit)?.into_iter().map(show).collect())
}

/// A patch may have retired an asset since it was promised.
fn available(assets: &Assets, goods: Goods) -> Goods {
    let lots = assets.current(goods).lots.into_iter();
    lots.filter(|lot| assets.get(&lot.asset).and(assets.check_mintable(&lot.asset)).is_ok()).collect()
}

fn find(cx: &ServiceCtx<'_>, id: u64) -> Result<Received> {
    let mut found: Received = cx.row(Reverse(id))?.or_refuse("there is no such letter")?;
    found.letter.goods = available(cx.assets()?, found.letter.goods);
    Ok(found)
}

pub(crate) fn take(cx: &mut ServiceCtx<'_>, id: u64, wanted: Goods) -> Result {
    let mut found = find(cx, id)?;
    let goods = found.letter.goods.select(cx.assets()?.current(wanted))?;
    found.letter.goods = found.letter.goods.without(&goods)?;
    cx.send(cx.key_character()?, Reward { goods: goods.clone(), cause: found.letter.cause.clone() })?;
    Exchange::new(Way::Mail, Goods::default(), goods).report(cx, cx.key_character()?)?;
    cx.put_row(Reverse(id), &found)
}

pub(crate) fn delete(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, id: u64) -> Result {
    find(cx, id)?.letter.goods.is_empty().or_refuse("take the letter's goods first")?;
    close(cx, mailbox, id)
}

/// A letter with goods stays until its character is online, so that game masters can still see and revoke them.
fn expire(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, Expire { id }: Expire) -> Result {
    match cx.row::<Received>(Reverse(id))? {
        Some(found) if !found.letter.goods.is_empty() => cx.send(cx.key_character()?, Expire { id }.or_drop()),
        Some(_) | None => close(cx, mailbox, id),
    }
}

/// Deletes a letter, and grants the rest of its goods.
pub(crate) fn close(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, id: u64) -> Result {
    mailbox.shrink(cx.now());
    // An erasure leaves the timers.
    let Some(Received { letter: GameLetter { goods, cause, .. }, .. }) = cx.row(Reverse(id))? else { return Ok(()) };
    if !goods.is_empty() {
        cx.send(cx.key_character()?, Reward { goods, cause })?;
    }
    remove(cx, id)
}

fn remove(cx: &mut ServiceCtx<'_>, id: u64) -> Result {
    cx.stop_timer::<Expire>(id).and_then(|()| cx.remove_row::<Received>(Reverse(id)))
}

pub(crate) fn remove_copy(cx: &mut ServiceCtx<'_>, notice: u64) -> Result {
    let copy = cx.rows::<Received>((), KEPT_MAX)?.into_iter().find(|it| it.notice == Some(notice));
    copy.map_or(Ok(()), |copy| remove(cx, copy.id))
}

/// The sum of what a mailbox's letters still promise.
pub(crate) fn promised(cx: &ServiceCtx<'_>) -> Result<Goods> {
    let mut totals = BTreeMap::<String, u64>::new();
    for lot in letters(cx, Reverse(u64::MAX), KEPT_MAX)?.into_iter().flat_map(|letter| letter.lots) {
        let total = totals.entry(lot.asset).or_default();
        *total = total.saturating_add(lot.count);
    }
    Ok(totals.into_iter().map(|(asset, count)| Lot::new(asset, count)).collect())
}

/// The newest letters lose their goods first.
pub(crate) fn revoke(cx: &mut ServiceCtx<'_>, mut wanted: Goods) -> Result {
    for mut found in cx.rows::<Received>((), KEPT_MAX)? {
        let goods = available(cx.assets()?, found.letter.goods);
        let part = |lot: &Lot| Goods::of(&lot.asset, lot.count.min(goods.count(&lot.asset))).lots;
        let taken = Goods::from_iter(wanted.lots.iter().flat_map(part));
        if !taken.is_empty() {
            wanted = wanted.without(&taken)?;
            found.letter.goods = goods.without(taken)?;
            cx.put_row(Reverse(found.id), &found)?;
        }
    }
    Ok(())
}

pub(crate) fn erase(cx: &mut ServiceCtx<'_>) -> Result {
    cx.rows::<Received>((), ROWS_READ_MAX)?.iter().try_for_each(|it| cx.remove_row::<Received>(Reverse(it.id)))?;
    bulletin::forget(cx)
}
