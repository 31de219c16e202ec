//! What other plugins need from these: block lists, the chat's rules for text, and a guild's own key.

use marchland::Setting;
use marchland::goods::Custody;
use marchland::limits::MESSAGE_MAX_BYTES;
use marchland::prelude::*;

use crate::contacts::{Contacts, Relation};
use crate::groups::{GroupKind, GroupRank, Memberships};
use crate::rosters::Roster;
use crate::text::check_text;
pub use crate::text::text_length;
use crate::{Chat, blocks};

/// Marks a game that has block lists.
pub(crate) struct HasBlocks;

/// Checks text that another player will read: its [length](text_length), its author's mutes, and the chat's filter if
/// there is one. It may have several lines.
pub fn screen_text(ctx: &Ctx<'_>, author: Entity, text: &str, max: usize) -> Result<String> {
    if text.trim().is_empty() {
        return Ok(String::new());
    }
    ctx.check_unmuted(author)?;
    let screen = |line: &str| match ctx.setting::<Chat>() {
        Ok(chat) if !line.trim().is_empty() => chat.filtered(ctx, line, max),
        _ => Ok(line.to_owned()),
    };
    let lines = text.lines().map(screen).collect::<Result<Vec<_>>>()?;
    check_text(ctx, &lines.join(" "), max).map(|()| lines.join("\n"))
}

/// As many entries as fit a message besides `reserved_bytes`, at most `limit`, and the first of the rest.
pub fn fitting<M: Message>(
    all: impl IntoIterator<Item = M>,
    limit: usize,
    reserved_bytes: usize,
) -> (Vec<M>, Option<M>) {
    let (mut page, mut size) = (Vec::new(), reserved_bytes);
    for entry in all {
        size += entry.encode().len() + 4;
        if page.len() == limit || size > MESSAGE_MAX_BYTES {
            return (page, Some(entry));
        }
        page.push(entry);
    }
    (page, None)
}

/// A reply with entries from other characters. Register it with the plugin [`authored`].
pub trait Authored: Message {
    /// The character of each entry.
    fn authors(&self) -> Vec<CharacterId>;

    /// Removes the entries of one of them.
    fn remove_all_by(&mut self, author: CharacterId);

    /// Replies without the entries of the characters that the caller has blocked.
    fn without_blocked(self, cx: &ServiceCtx<'_>) -> Result<Forward<Self>> {
        if cx.setting::<HasBlocks>().is_err() || self.authors().is_empty() {
            return Ok(Forward::reply(self));
        }
        Ok(forward(hide_blocked::<Self>, cx.caller()?.id, self))
    }
}

/// Registers an [`Authored`] reply. It also works in a game without block lists.
pub fn authored<M: Authored>(app: &mut App) {
    app.serve(hide_blocked::<M>);
}

fn hide_blocked<M: Authored>(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, mut reply: M) -> Result<M> {
    // All reads come before the first error, so that one more run is enough.
    let judged = Vec::from_iter(reply.authors().into_iter().map(|author| (author, contacts.hides(cx, author))));
    for (author, is_hidden) in judged {
        if is_hidden? {
            reply.remove_all_by(author);
        }
    }
    Ok(reply)
}

/// A call that a character's block list can stop. Register it with the plugin [`blockable`].
pub trait Blockable: Message {
    /// Passes the call on to its handler.
    fn pass(self, to: CharacterId) -> Forward<()>;

    /// Passes it on unless `to` has blocked the caller. If only their accounts are, it succeeds without an effect.
    fn unless_blocked(self, cx: &ServiceCtx<'_>, to: CharacterId) -> Forward<()> {
        if cx.setting::<HasBlocks>().is_ok() { forward(check_blocks::<Self>, to, self) } else { self.pass(to) }
    }
}

/// Registers a [`Blockable`] call. It also works in a game without block lists.
pub fn blockable<M: Blockable>(app: &mut App) {
    app.serve(check_blocks::<M>);
}

fn check_blocks<M: Blockable>(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, call: M) -> Result<Forward<()>> {
    (contacts.relation(cx.caller()?.id) != Relation::Blocked).or_refuse("this character is ignoring you")?;
    Ok(if blocks::shuns(cx, cx.caller()?.id)? { Forward::reply(()) } else { call.pass(cx.key_character()?) })
}

/// A member's call that runs in its guild's own key, so that no kick or demotion can come between the check and the
/// effect. It can use the key's rows, slots and subscribers. Register it with the plugin [`guild_call`].
pub trait GuildCall: Message {
    /// What the caller receives.
    type Reply: Message;

    /// `rank` is the caller's.
    fn run(self, cx: &mut ServiceCtx<'_>, rank: GroupRank) -> Result<Self::Reply>;

    /// Forwards a route's call to the caller's guild.
    fn in_guild_of(self, ctx: &Ctx<'_>, who: Entity) -> Result<Forward<Self::Reply>> {
        Ok(forward(run::<Self>, Memberships::need(ctx, who, GroupKind::Guild)?.key, self))
    }
}

/// Registers a [`GuildCall`].
pub fn guild_call<M: GuildCall>(app: &mut App) {
    app.serve(run::<M>);
}

fn run<M: GuildCall>(cx: &mut ServiceCtx<'_>, roster: &mut Roster, call: M) -> Result<M::Reply> {
    let at = roster.position(cx.caller()?.id).or_refuse("you are not in the guild")?;
    call.run(cx, roster.members[at].rank)
}

/// A [setting](App::setting) that runs in a guild's key when the guild ends, with its last leader. It must remove what
/// calls have stored, because a new guild with the same name gets the same key. A game can add several.
pub struct OnGuildEnded(pub fn(&mut ServiceCtx<'_>, CharacterId) -> Result);

impl Setting for OnGuildEnded {
    /// A function cannot be compared.
    fn track(&self, _: &mut App) {}
}

pub(crate) fn end_guild(cx: &mut ServiceCtx<'_>, leader: CharacterId) -> Result {
    cx.settings::<OnGuildEnded>().try_for_each(|hook| hook.0(cx, leader))
}

/// A [setting](App::setting) that runs in a guild's key after a game master has confiscated from the named slot.
pub struct OnGuildConfiscated(pub fn(&mut ServiceCtx<'_>, &str) -> Result);

impl Setting for OnGuildConfiscated {
    /// A function cannot be compared.
    fn track(&self, _: &mut App) {}
}

impl Custody for Roster {
    const IS_SHARED: bool = true;

    fn key_name(_: &ServiceCtx<'_>, key: &str) -> Result<String> {
        Ok(format!("bank of {key}"))
    }

    fn confiscated(&mut self, cx: &mut ServiceCtx<'_>, slot: &str) -> Result {
        cx.settings::<OnGuildConfiscated>().try_for_each(|hook| hook.0(cx, slot))
    }
}

struct OnRetired(fn(&mut ServiceCtx<'_>, CharacterId) -> Result);

/// Like [`App::on_retired`], for a plugin that keeps goods in the keys of guilds. The hook gets a guild's leader.
pub fn on_retired_in_guilds(app: &mut App, hook: fn(&mut ServiceCtx<'_>, CharacterId) -> Result) {
    if app.is_retiring() {
        app.untracked_setting(OnRetired(hook)).on_retired(|cx: &mut ServiceCtx<'_>, roster: &mut Roster, _| {
            let Some(leader) = roster.members.iter().max_by_key(|member| member.rank) else { return Ok(()) };
            cx.settings::<OnRetired>().try_for_each(|hook| hook.0(cx, leader.character.id))
        });
    }
}
