//! Chat: with those nearby, the world, a named channel, a party, a guild, or one character.
//!
//! A channel is a key, and its members are the key's subscribers. The same key checks who may speak and read, so a
//! character that has left or was kicked gets no later line.

use std::cmp::Reverse;

use marchland::CharacterChanged;
use marchland::prelude::*;

use crate::contacts::{Contacts, Relation, friends, unless_blocked};
use crate::groups::{GroupKind, Memberships};
use crate::rosters::Roster;
use crate::{ByName, check_text, find, key_of_name};

/// The text of one line.
pub const LINE_MAX_BYTES: usize = 256;
/// The lines that a channel keeps.
pub const HISTORY_MAX: u64 = 100;
/// The lines in one reply of `chat.history`.
pub const HISTORY_PAGE: usize = 20;
const WORLD: &str = "world";

/// Where a line is said.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChatChannel {
    /// To the characters nearby. It has no history.
    Local,
    /// To every player.
    World,
    /// To those who have joined the channel of this name.
    Named,
    /// To the speaker's party.
    Party,
    /// To the speaker's guild.
    Guild,
    /// To the character of this name. It waits while that character is offline.
    Whisper,
}

/// The request of `chat.say`.
#[derive(Message, Clone, Debug)]
pub struct ChatSay {
    /// Where.
    pub channel: ChatChannel,
    /// The name of the channel or the character, if `channel` needs one.
    pub to: String,
    /// One line of plain text.
    pub text: String,
}

/// The event for a line. Its speaker gets it too, unless it is a whisper.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct ChatLine {
    /// Where it was said.
    pub channel: ChatChannel,
    /// The name of the channel, in lower case, or of a whisper's receiver.
    pub to: String,
    /// The speaker.
    pub from: CharacterId,
    /// The speaker's name.
    pub name: String,
    /// Plain text. A client must not interpret it as markup.
    pub text: String,
    /// When it was said.
    pub time: Time,
    /// Counts the lines of a channel with a history, from 1. Otherwise 0.
    pub number: u64,
}

/// The request of `chat.history`.
#[derive(Message, Clone, Debug)]
pub struct ChatRecall {
    /// Which channel.
    pub channel: ChatChannel,
    /// Its name, if it is a named one.
    pub to: String,
    /// Only lines with lower numbers. 0 stands for the newest.
    pub before: u64,
}

/// The reply of `chat.history`.
#[derive(Message, Debug)]
pub struct ChatHistory {
    /// Oldest first, without those of blocked characters.
    pub lines: Vec<ChatLine>,
    /// The `before` of the previous page, or 0 if there is none.
    pub before: u64,
}

#[derive(Message)]
struct ChatMute {
    minutes: u32,
}

#[derive(Component)]
#[component(name = "SocialMuted")]
struct Muted {
    until: Time,
}

/// The world's channel, or a named one.
#[derive(Message, Default)]
#[message(name = "SocialChannel")]
struct Channel {
    members: u64,
}

/// A row instead of a part of the state, so that a line does not rewrite a guild's roster.
#[derive(Message)]
#[message(name = "SocialLineCount")]
struct LineCount {
    last: u64,
}

#[derive(Message)]
#[message(name = "SocialListen")]
struct Listen {
    is_wanted: bool,
}

/// A line that passes its speaker's own key.
#[derive(Message)]
#[message(name = "SocialRelay")]
struct Relay {
    line: ChatLine,
    nearby: Vec<CharacterId>,
}

type Filter = Box<dyn Fn(&str) -> Result<String> + Send + Sync>;

/// Adds the routes `chat.say`, `chat.history`, `chat.join` and `chat.leave`, and the character command `chat.mute`. It
/// requires [`friends`], which has the block lists.
pub struct Chat {
    radius_m: f32,
    rate: (u32, Duration),
    filter: Filter,
}

impl Default for Chat {
    fn default() -> Self {
        Self { radius_m: 30.0, rate: (10, Duration::from_secs(5)), filter: Box::new(|text| Ok(text.to_owned())) }
    }
}

impl Chat {
    /// Sets how far local chat carries, which is 30 m by default.
    #[must_use]
    pub fn radius(self, radius_m: f32) -> Self {
        Self { radius_m, ..self }
    }

    /// Sets how many lines a character may say in a period, which is 10 in 5 s by default.
    #[must_use]
    pub fn rate_limit(self, lines: u32, period: Duration) -> Self {
        Self { rate: (lines, period), ..self }
    }

    /// Passes every line through a function, which returns the text to send or refuses it.
    #[must_use]
    pub fn filter(self, filter: impl Fn(&str) -> Result<String> + Send + Sync + 'static) -> Self {
        Self { filter: Box::new(filter), ..self }
    }
}

impl Plugin for Chat {
    fn build(self, app: &mut App) {
        app.requires(friends).plugin(rate_limit("chat.say", self.rate.0, self.rate.1)).setting(self);
        app.route("chat.say", say).route("chat.history", history).character_command("chat.mute", mute);
        for (route, is_wanted) in [("chat.join", true), ("chat.leave", false)] {
            app.route(route, move |_, _, ByName { name }| {
                Ok(forward(listen, key_of_name("#", &name)?, Listen { is_wanted }))
            });
        }
        app.serve(post::<Channel>).serve(post::<Roster>).serve(recall::<Channel>).serve(recall::<Roster>);
        app.serve(listen).serve(relay).serve(without_blocked).serve(unless_blocked::<ChatLine>);
        app.on_character_changed(changed).component::<Muted>().event::<ChatLine>();
        keep_history(app);
    }
}

/// Registers what [`forget`] needs.
pub(crate) fn keep_history(app: &mut App) {
    app.rows::<ChatLine>().rows::<LineCount>();
}

fn mute(ctx: &mut Ctx<'_>, who: Entity, ChatMute { minutes }: ChatMute) -> Result {
    ctx.insert(who, Muted { until: ctx.now() + Duration::from_mins(minutes.into()) })
}

pub(crate) fn check_unmuted(ctx: &Ctx<'_>, who: Entity) -> Result {
    ctx.check_unmuted(who)?;
    let muted_for = ctx.get::<Muted>(who).map_or(Duration::ZERO, |muted| muted.until - ctx.now());
    muted_for.is_zero().or_refuse(format!("you are muted for {} more minutes", muted_for.as_secs().div_ceil(60)))
}

/// The key of a channel with a history.
enum Place {
    Channel(String),
    Roster(String),
}

fn place(ctx: &Ctx<'_>, who: Entity, channel: ChatChannel, name: &str) -> Result<Place> {
    match channel {
        ChatChannel::World => Ok(Place::Channel(WORLD.into())),
        ChatChannel::Named => key_of_name("#", name).map(Place::Channel),
        ChatChannel::Party => Memberships::need(ctx, who, GroupKind::Party).map(|seat| Place::Roster(seat.key)),
        ChatChannel::Guild => Memberships::need(ctx, who, GroupKind::Guild).map(|seat| Place::Roster(seat.key)),
        ChatChannel::Local | ChatChannel::Whisper => refuse("this channel has no history"),
    }
}

fn say(ctx: &mut Ctx<'_>, who: Entity, ChatSay { channel, to, text }: ChatSay) -> Result<Forward<()>> {
    let (chat, now, Character { id, name }) = (ctx.setting::<Chat>()?, ctx.now(), ctx.character(who)?);
    check_unmuted(ctx, who)?;
    check_text(&text, LINE_MAX_BYTES)?;
    let text = (chat.filter)(text.trim())?;
    (!text.is_empty()).or_refuse("the line is empty")?;
    check_text(&text, LINE_MAX_BYTES)?;
    let mut line = ChatLine { channel, to: String::new(), from: id, name, text, time: now, number: 0 };
    Ok(match channel {
        ChatChannel::Local => {
            let near = ctx.near(ctx.position(who)?, chat.radius_m).into_iter().filter_map(|it| ctx.character_id(it));
            let others = near.filter(|other| *other != id).take(marchland::limits::PUSH_RECIPIENTS_MAX - 1);
            forward(relay, id, Relay { line, nearby: others.chain([id]).collect() })
        }
        ChatChannel::Whisper => forward(relay, id, Relay { line: ChatLine { to, ..line }, nearby: Vec::new() }),
        ChatChannel::World | ChatChannel::Named | ChatChannel::Party | ChatChannel::Guild => {
            match place(ctx, who, channel, &to)? {
                Place::Roster(key) => forward(post::<Roster>, key, line),
                Place::Channel(key) => {
                    key.strip_prefix('#').unwrap_or_default().clone_into(&mut line.to);
                    forward(post::<Channel>, key, line)
                }
            }
        }
    })
}

fn history(ctx: &mut Ctx<'_>, who: Entity, request: ChatRecall) -> Result<Forward<ChatHistory>> {
    Ok(match place(ctx, who, request.channel, &request.to)? {
        Place::Channel(key) => forward(recall::<Channel>, key, request),
        Place::Roster(key) => forward(recall::<Roster>, key, request),
    })
}

fn relay(cx: &mut ServiceCtx<'_>, _: &mut Contacts, Relay { line, nearby }: Relay) -> Result<Forward<()>> {
    if line.channel == ChatChannel::Whisper {
        let Character { id, name: to } = find(cx, &line.to)?;
        return Ok(forward(unless_blocked::<ChatLine>, id, ChatLine { to, ..line }));
    }
    cx.speak_for(line.from);
    cx.push(nearby, line).map(Forward::reply)
}

fn check_member(cx: &ServiceCtx<'_>) -> Result {
    (cx.key() == WORLD || cx.is_subscribed(cx.caller()?.id)?).or_refuse("you are not in this channel")
}

fn post<S>(cx: &mut ServiceCtx<'_>, _: &mut S, line: ChatLine) -> Result {
    check_member(cx)?;
    let number = cx.row::<LineCount>(())?.map_or(0, |count| count.last) + 1;
    let line = ChatLine { number, ..line };
    cx.put_row((), &LineCount { last: number })?;
    cx.put_row(Reverse(number), &line)?;
    if number > HISTORY_MAX {
        cx.remove_row::<ChatLine>(Reverse(number - HISTORY_MAX))?;
    }
    cx.speak_for(line.from);
    if cx.key() == WORLD { cx.broadcast(line) } else { cx.publish(line) }
}

fn recall<S>(cx: &mut ServiceCtx<'_>, _: &mut S, request: ChatRecall) -> Result<Forward<ChatHistory>> {
    check_member(cx)?;
    let mut lines: Vec<ChatLine> = cx.rows(Reverse(request.before.wrapping_sub(1)), HISTORY_PAGE + 1)?;
    let before = lines.get(HISTORY_PAGE).map_or(0, |older| older.number + 1);
    lines.truncate(HISTORY_PAGE);
    lines.reverse();
    Ok(forward(without_blocked, cx.caller()?.id, ChatHistory { lines, before }))
}

fn without_blocked(_: &mut ServiceCtx<'_>, contacts: &mut Contacts, mut page: ChatHistory) -> Result<ChatHistory> {
    page.lines.retain(|line| contacts.relation(line.from) != Relation::Blocked);
    Ok(page)
}

fn listen(cx: &mut ServiceCtx<'_>, channel: &mut Channel, Listen { is_wanted }: Listen) -> Result {
    let who = cx.caller()?.id;
    if is_wanted {
        channel.members += u64::from(cx.subscribe(who)?);
    } else {
        channel.members -= u64::from(cx.unsubscribe(who)?);
    }
    if channel.members == 0 { forget(cx) } else { Ok(()) }
}

/// Only a named channel has subscribers.
fn changed(cx: &mut ServiceCtx<'_>, channel: &mut Channel, change: CharacterChanged) -> Result {
    if change.name.is_some() || channel.members == 0 {
        return Ok(());
    }
    channel.members -= 1;
    if channel.members == 0 { forget(cx) } else { Ok(()) }
}

/// Deletes a key's history, so that the next group with its name cannot read it.
pub(crate) fn forget(cx: &mut ServiceCtx<'_>) -> Result {
    let Some(LineCount { last }) = cx.row(())? else { return Ok(()) };
    cx.remove_row::<LineCount>(())?;
    (last.saturating_sub(HISTORY_MAX) + 1..=last).try_for_each(|number| cx.remove_row::<ChatLine>(Reverse(number)))
}
