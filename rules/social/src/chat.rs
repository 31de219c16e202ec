//! Chat: with those nearby, the world, a named channel, a party, a guild, or one character.
//!
//! A channel is a key, and its members are the key's subscribers. The same key checks who may speak and read, so a
//! character that has left or was kicked gets no later line.

use std::cmp::Reverse;
use std::sync::Arc;

use marchland::prelude::*;
use marchland::{CharacterChanged, Staff};

use crate::contacts::{Contacts, friends, unless_blocked};
use crate::extend::{Authored, authored, fitting};
use crate::groups::{GroupKind, Memberships};
use crate::mutes::{self, Muted};
use crate::names::{self, CHANNELS, Claim, key_of_name};
use crate::rosters::Roster;
use crate::text::check_text;
use crate::{ByName, find_live, history, migrate, reports};

/// The [length](crate::extend::text_length) of one line.
pub const LINE_MAX: usize = 256;
/// The lines that a channel keeps.
pub const HISTORY_MAX: u64 = 100;
/// The lines in one reply of `chat.history`, unless they are too long for it.
pub const HISTORY_PAGE: usize = 20;
/// How long a character's last local lines and whispers are kept for reports.
pub const EVIDENCE_KEPT: Duration = Duration::from_hours(7 * 24);
pub(crate) const WORLD: &str = "world";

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

/// The event for a line that a game master has removed. Its fields are those of the [`ChatLine`].
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "SocialLineRemoved")]
pub struct LineRemoved {
    /// Where it was said.
    pub channel: ChatChannel,
    /// The name of a named channel.
    pub to: String,
    /// Its number in that channel.
    pub number: u64,
}

/// The world's channel, or a named one.
#[derive(Message, Default)]
#[message(name = "SocialChannel")]
pub(crate) struct Channel {
    pub(crate) members: u64,
}

/// Undoes joining a channel whose name is refused.
#[derive(Message)]
#[message(name = "SocialEvict")]
struct Evict {
    id: CharacterId,
}

/// Has one stateless key for each channel as a game master named it.
#[derive(Message, Default)]
#[message(name = "SocialChatDesk")]
struct Desk;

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

type Filter = Arc<dyn Fn(&str) -> Result<String> + Send + Sync>;

/// Adds the routes `chat.say`, `chat.history`, `chat.join`, `chat.leave` and `chat.report`, and commands for game
/// masters. It requires [`friends`], which has the block lists.
#[derive(Clone)]
pub struct Chat {
    radius_m: f32,
    rate: (u32, Duration),
    filter: Filter,
}

impl Default for Chat {
    fn default() -> Self {
        Self { radius_m: 30.0, rate: (10, Duration::from_secs(5)), filter: Arc::new(|text| Ok(text.to_owned())) }
    }
}

impl Chat {
    /// Sets how far local chat carries, which is 30 m by default, and at most [`Ctx::search_max_m`].
    #[must_use]
    pub fn radius(self, radius_m: f32) -> Self {
        Self { radius_m, ..self }
    }

    /// Sets how many lines a character may say in a period, which is 10 in 5 s by default.
    #[must_use]
    pub fn rate_limit(self, lines: u32, period: Duration) -> Self {
        Self { rate: (lines, period), ..self }
    }

    /// Passes every line and message of the day through a function, which returns the text to send or refuses it. A new
    /// name of a character, a guild or a channel is refused if the function refuses or censors it.
    #[must_use]
    pub fn filter(self, filter: impl Fn(&str) -> Result<String> + Send + Sync + 'static) -> Self {
        Self { filter: Arc::new(filter), ..self }
    }

    pub(crate) fn filtered(&self, ctx: &Ctx<'_>, text: &str, max: usize) -> Result<String> {
        check_text(ctx, text, max)?;
        let text = (self.filter)(text.trim())?;
        check_text(ctx, &text, max).map(|()| text)
    }

    /// A filter that only changes the case, or adds to every line, has found nothing wrong.
    pub(crate) fn check_name(&self, name: &str) -> Result {
        (self.filter)(name)?.to_lowercase().contains(&name.to_lowercase()).or_refuse("this name is not allowed")
    }
}

impl Plugin for Chat {
    fn build(self, app: &mut App) {
        app.track_setting("Chat.radius", self.radius_m);
        app.requires(friends).plugin(rate_limit("chat.say", self.rate.0, self.rate.1)).untracked_setting(self.clone());
        app.check_names(move |name| self.check_name(name));
        app.route("chat.say", say).route("chat.history", history).plugin(mutes::register_command);
        for (route, is_wanted) in [("chat.join", true), ("chat.leave", false)] {
            app.route(route, move |ctx, _, ByName { name }| {
                Ok(forward(listen, key_of_name(ctx, "#", &name)?, Listen { is_wanted }))
            });
        }
        app.serve(post::<Channel>).serve(post::<Roster>).serve(recall::<Channel>).serve(recall::<Roster>);
        app.serve(listen).serve(relay).plugin(authored::<ChatHistory>).serve(unless_blocked::<ChatLine>);
        app.on_character_changed(changed).component::<Muted>().event::<ChatLine>();
        app.plugin(history::keep).open_to(Staff::GameMaster, "chat.mute").extend(moderation);
    }
}

fn moderation(app: &mut App) {
    app.plugin(names::register)
        .plugin(reports::register)
        .serve(evict)
        .serve(migrate::reindex_channel)
        .serve(history::expire);
    app.plugin(mutes::register);
    app.track_all::<Channel>(|_| vec![WORLD.into()]).on_character_event(history::hear::<Channel>);
    app.on_character_export("chat", history::export::<Channel>).on_character_export("chat", history::export::<Roster>);
    app.on_character_export("chat", history::export::<Contacts>);
    app.serve(history::remove::<Channel>).serve(history::remove::<Roster>).event::<LineRemoved>();
    app.staff_command(Staff::GameMaster, "chat.remove", |cx: &mut ServiceCtx<'_>, _: &mut Desk, line| {
        Ok(match Place::of_key(cx.key().to_lowercase()) {
            Place::Channel(key) => forward(history::remove::<Channel>, key, line),
            Place::Roster(key) => forward(history::remove::<Roster>, key, line),
        })
    });
    app.serve(history::numbers::<Channel>).serve(history::numbers::<Roster>);
    app.staff_command(Staff::GameMaster, "chat.numbers", |cx: &mut ServiceCtx<'_>, _: &mut Desk, request| {
        Ok(match Place::of_key(cx.key().to_lowercase()) {
            Place::Channel(key) => forward(history::numbers::<Channel>, key, request),
            Place::Roster(key) => forward(history::numbers::<Roster>, key, request),
        })
    });
}

/// For a route of your own that shows a player's text to others, such as an emote or a sign. It applies mutes and the
/// word filter, and returns the text to show. It also calls [`Ctx::speak_for`], and keeps the text for reports.
pub fn screen(ctx: &mut Ctx<'_>, who: Entity, text: &str) -> Result<String> {
    let line = line_of(ctx, who, ChatChannel::Local, text)?;
    ctx.speak_for(who);
    match ctx.send(To::key(relay, line.from), Relay { line: line.clone(), nearby: Vec::new() }.or_drop()) {
        Ok(()) | Err(Error::Congested) => Ok(line.text),
        Err(error) => Err(error),
    }
}

/// The key of a channel with a history.
pub(crate) enum Place {
    Channel(String),
    Roster(String),
}

impl Place {
    pub(crate) fn of_key(key: String) -> Self {
        if key == WORLD || key.starts_with('#') { Self::Channel(key) } else { Self::Roster(key) }
    }
}

pub(crate) fn place(ctx: &Ctx<'_>, who: Entity, channel: ChatChannel, name: &str) -> Result<Place> {
    match channel {
        ChatChannel::World => Ok(Place::Channel(WORLD.into())),
        ChatChannel::Named => key_of_name(ctx, "#", name).map(Place::Channel),
        ChatChannel::Party => Memberships::need(ctx, who, GroupKind::Party).map(|seat| Place::Roster(seat.key)),
        ChatChannel::Guild => Memberships::need(ctx, who, GroupKind::Guild).map(|seat| Place::Roster(seat.key)),
        ChatChannel::Local | ChatChannel::Whisper => refuse("this channel has no history"),
    }
}

fn line_of(ctx: &Ctx<'_>, who: Entity, channel: ChatChannel, text: &str) -> Result<ChatLine> {
    let (chat, Character { id, name }) = (ctx.setting::<Chat>()?, ctx.character(who)?);
    ctx.check_unmuted(who)?;
    let text = chat.filtered(ctx, text, LINE_MAX)?;
    (!text.is_empty()).or_refuse("the line is empty")?;
    Ok(ChatLine { channel, to: String::new(), from: id, name, text, time: ctx.now(), number: 0 })
}

fn say(ctx: &mut Ctx<'_>, who: Entity, ChatSay { channel, to, text }: ChatSay) -> Result<Forward<()>> {
    let mut line = line_of(ctx, who, channel, &text)?;
    let (chat, id) = (ctx.setting::<Chat>()?, line.from);
    Ok(match channel {
        ChatChannel::Local => {
            let radius_m = chat.radius_m.exact_min(ctx.search_max_m());
            let near = ctx.near_3d(ctx.position_3d(who)?, radius_m).into_iter().filter(|it| ctx.can_see(*it, who));
            let near = near.filter_map(|it| ctx.character_id(it));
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
        let Character { id, name: to } = find_live(cx, &line.to)?;
        history::keep_evidence(cx, &line, Some(id))?;
        return Ok(forward(unless_blocked::<ChatLine>, id, ChatLine { to, ..line }));
    }
    history::keep_evidence(cx, &line, None)?;
    cx.speak_for(line.from);
    cx.tell(To::online(nearby), line).map(Forward::reply)
}

fn check_member(cx: &ServiceCtx<'_>) -> Result {
    (cx.key() == WORLD || cx.is_subscribed(cx.caller()?.id)?).or_refuse("you are not in this channel")
}

fn post<S>(cx: &mut ServiceCtx<'_>, _: &mut S, line: ChatLine) -> Result {
    check_member(cx)?;
    let line = history::append(cx, line)?;
    if cx.key() != WORLD {
        cx.track(line.from)?;
    }
    cx.speak_for(line.from);
    history::push(cx, line)
}

fn recall<S>(cx: &mut ServiceCtx<'_>, _: &mut S, request: ChatRecall) -> Result<Forward<ChatHistory>> {
    check_member(cx)?;
    let newest: Vec<ChatLine> = cx.rows(Reverse(request.before.wrapping_sub(1)), HISTORY_PAGE + 1)?;
    let (mut lines, older) = fitting(newest, HISTORY_PAGE, 16);
    lines.reverse();
    ChatHistory { lines, before: older.map_or(0, |older| older.number + 1) }.without_blocked(cx)
}

impl Authored for ChatHistory {
    fn authors(&self) -> Vec<CharacterId> {
        self.lines.iter().map(|line| line.from).collect()
    }

    fn remove_all_by(&mut self, author: CharacterId) {
        self.lines.retain(|line| line.from != author);
    }
}

fn listen(cx: &mut ServiceCtx<'_>, channel: &mut Channel, Listen { is_wanted }: Listen) -> Result<Forward<()>> {
    let (id, name) = (cx.caller()?.id, &cx.key()[1..]);
    if !is_wanted {
        return evict(cx, channel, Evict { id }).map(Forward::reply);
    }
    let is_new = channel.members == 0;
    channel.members += u64::from(cx.subscribe(id)?);
    if is_new {
        names::check_new(cx, name)?;
    }
    // Every member claims the name, because the first one's claim may still be refused.
    let claim = Claim { key: cx.key().to_owned(), name: name.to_owned() };
    Ok(forward(names::claim, CHANNELS, claim).or_undo(Evict { id }))
}

fn evict(cx: &mut ServiceCtx<'_>, channel: &mut Channel, Evict { id }: Evict) -> Result {
    if cx.unsubscribe(id)? { shrink(cx, channel) } else { Ok(()) }
}

fn shrink(cx: &mut ServiceCtx<'_>, channel: &mut Channel) -> Result {
    channel.members = channel.members.saturating_sub(1);
    if channel.members == 0 { history::forget(cx).and_then(|()| names::announce(cx, CHANNELS, None)) } else { Ok(()) }
}

/// Only a named channel has subscribers.
fn changed(cx: &mut ServiceCtx<'_>, channel: &mut Channel, change: CharacterChanged) -> Result {
    if change.name.is_some() || channel.members == 0 { Ok(()) } else { shrink(cx, channel) }
}
