//! The command `chat.mute`, and what the `player` commands need to list and lift it.
//!
//! Each character of a muted account has the mute in three places: in a component, which routes check; in its key, for
//! siblings that sign in later; and in the world's list, for game masters.

use marchland::Staff;
use marchland::prelude::*;

use crate::blocks::siblings;
use crate::contacts::Contacts;

/// The key of the world's list.
const LIST: &str = "all";
/// The rows that one call reads.
const PAGE: usize = 100;

#[derive(Message)]
struct ChatMute {
    minutes: u32,
}

#[derive(Component)]
#[component(name = "SocialMuted")]
pub(crate) struct Muted {
    until: Time,
}

/// The newest `chat.mute` of any character of the account. It is a row and a message.
///
/// A restore reads it from backups, in `rules/src/home/chat_mutes.rs`.
#[derive(Message, Clone, Copy)]
#[message(name = "SocialAccountMute")]
pub(crate) struct Mute {
    ordered: Time,
    pub(crate) until: Time,
}

#[derive(Message, Default)]
#[message(name = "SocialMuteList")]
struct List;

/// Has one stateless key for each call of `social.mutes`, whatever key its caller names.
#[derive(Message, Default)]
#[message(name = "SocialMuteDesk")]
struct Desk;

/// A row of the list by character, and the message that updates it.
#[derive(Message)]
#[message(name = "SocialMuteEntry")]
struct Entry {
    character: CharacterId,
    until: Time,
}

#[derive(Message)]
#[message(name = "SocialMuteQuery")]
struct Query {
    from: Option<CharacterId>,
}

#[derive(Message)]
#[message(name = "SocialMutePage")]
struct Page {
    mutes: Vec<Running>,
    next: Option<CharacterId>,
}

#[derive(Message)]
#[message(name = "SocialRunningMute")]
struct Running {
    character: CharacterId,
    /// Not a time, because the world's clock can lag behind the caller's.
    left_ms: u64,
}

#[derive(Message)]
#[message(name = "SocialUnmute")]
struct Unmute;

/// The names of the last two commands are known to the `player` commands, in `admin-api/accounts/src/chat_mutes.rs`.
pub(crate) fn register(app: &mut App) {
    app.on(|ctx, who, muted: Muted| ctx.insert(who, muted)).check_mutes(check_chat_mute);
    app.serve(record).serve(page).rows::<Entry>();
    app.staff_command(Staff::GameMaster, "social.unmute", unmute);
    app.staff_command(Staff::GameMaster, "social.mutes", |_: &mut ServiceCtx<'_>, _: &mut Desk, query| {
        Ok(forward(page, LIST, query))
    });
}

/// Unlike [`register`], this part is in the content hash.
pub(crate) fn register_command(app: &mut App) {
    app.character_command("chat.mute", |ctx, who, ChatMute { minutes }| {
        let ordered = ctx.now();
        let until = ordered + Duration::from_mins(minutes.into());
        ctx.send(To::key(spread, ctx.character(who)?.id), Mute { ordered, until })?;
        ctx.insert(who, Muted { until })
    });
}

fn check_chat_mute(ctx: &Ctx<'_>, who: Entity) -> Result {
    let muted_for = ctx.get::<Muted>(who).map_or(Duration::ZERO, |muted| muted.until - ctx.now());
    muted_for.is_zero().or_refuse(format!("you are muted for {} more minutes", muted_for.as_secs().div_ceil(60)))
}

pub(crate) fn spread(cx: &mut ServiceCtx<'_>, _: &mut Contacts, new: Mute) -> Result {
    if cx.row::<Mute>(())?.is_some_and(|old| old.ordered > new.ordered) {
        return Ok(());
    }
    cx.put_row((), &new)?;
    announce(cx, new.until)?;
    // The original comes from the character's region, which has applied it.
    if cx.caller().is_ok() {
        return siblings(cx)?.into_iter().try_for_each(|sibling| cx.send(To::key(spread, sibling), new));
    }
    cx.send(cx.key_character()?, Muted { until: new.until }.or_drop())
}

/// Lifts the mute of this key's character only.
fn unmute(cx: &mut ServiceCtx<'_>, _: &mut Contacts, _: Unmute) -> Result {
    let until = Time::default();
    if let Some(old) = running(cx)? {
        // The row stays, so that a copy of the old mute that is still on its way is ignored.
        let ordered = cx.now().max(old.ordered + Duration::from_millis(1));
        cx.put_row((), &Mute { ordered, until })?;
        announce(cx, until)?;
    }
    cx.send(cx.key_character()?, Muted { until }.or_drop())
}

/// The mute of this key's character, unless it has expired.
pub(crate) fn running(cx: &ServiceCtx<'_>) -> Result<Option<Mute>> {
    Ok(cx.row::<Mute>(())?.filter(|mute| mute.until > cx.now()))
}

/// Called when this key's character is erased.
pub(crate) fn forget(cx: &mut ServiceCtx<'_>) -> Result {
    if cx.row::<Mute>(())?.is_some() {
        announce(cx, Time::default())?;
    }
    cx.remove_row::<Mute>(())
}

/// Updates this key's character in the world's list.
pub(crate) fn announce(cx: &mut ServiceCtx<'_>, until: Time) -> Result {
    cx.send(To::key(record, LIST), Entry { character: cx.key_character()?, until })
}

fn record(cx: &mut ServiceCtx<'_>, _: &mut List, entry: Entry) -> Result {
    // Each change removes the expired rows near it, which needs no timers.
    for old in cx.rows::<Entry>(entry.character, PAGE)? {
        if old.until <= cx.now() {
            cx.remove_row::<Entry>(old.character)?;
        }
    }
    if entry.until > cx.now() { cx.put_row(entry.character, &entry) } else { cx.remove_row::<Entry>(entry.character) }
}

fn page(cx: &mut ServiceCtx<'_>, _: &mut List, Query { from }: Query) -> Result<Page> {
    let mut rows = cx.rows::<Entry>(from.unwrap_or_default(), PAGE + 1)?;
    let next = rows.get(PAGE).map(|row| row.character);
    rows.truncate(PAGE);
    let running = rows.into_iter().map(|Entry { character, until }| {
        let left_ms = until.unix_ms().saturating_sub(cx.now().unix_ms());
        Running { character, left_ms }
    });
    Ok(Page { mutes: running.filter(|mute| mute.left_ms > 0).collect(), next })
}
