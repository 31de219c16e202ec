//! A character's open invitations and requests to join, for a client that has missed their events or has reloaded.
//!
//! ```text
//! groups.pending ─▶ the character's key ─▶ each group that it remembers ─▶ the character's key
//! ```
//!
//! Only a group knows whether an entry still holds, so the character's key need not hear of every way in which one
//! ends. Nothing is recorded before a world has [`Change::PendingLists`], because a node of the previous release may
//! still lead the character's key.

use std::cmp::Reverse;

use marchland::Change;
use marchland::prelude::*;

use crate::contacts::{Contacts, Relation, unless_blocked};
use crate::groups::{GroupInvitation, GroupKind};
use crate::guild_tools;
use crate::rosters::Roster;

/// The invitations and requests in one reply: those of friends, and then the newest. A call visits the key of each.
pub const PENDING_MAX: usize = 20;
/// The invitations and requests that a character's key keeps. Answering a listed one makes room for the next.
pub const KEPT_MAX: usize = 100;

/// The reply of `groups.pending`.
#[derive(Message, Debug, Default)]
#[message(name = "SocialPending")]
pub struct GroupsPending {
    /// Those of friends first, and otherwise oldest first. Those of blocked characters are left out.
    pub invitations: Vec<GroupInvitation>,
    /// The guilds that the character has asked to join.
    pub requests: Vec<OwnRequest>,
}

/// A request to join that a guild has not answered.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "SocialOwnRequest")]
pub struct OwnRequest {
    /// For `groups.decline`.
    pub key: String,
    /// The guild's name.
    pub name: String,
}

/// The request of `groups.decline`.
#[derive(Message, Clone, Debug)]
#[message(name = "SocialGroupDecline")]
pub struct GroupDecline {
    /// From the invitation, or from the character's own request.
    pub key: String,
}

#[derive(Message, Clone, PartialEq, Eq)]
#[message(name = "SocialPendingEntry")]
pub(crate) struct Entry {
    key: String,
    /// `None` for the character's own request.
    inviter: Option<CharacterId>,
    /// Sets it apart from a later entry for the same group, which a survey must not remove.
    since: Time,
}

/// A row of a character's key. It has only ids, so renames and erasures need not reach it.
#[derive(Message, Default)]
#[message(name = "SocialPendingEntries")]
pub(crate) struct Entries {
    /// Oldest first.
    all: Vec<Entry>,
}

#[derive(Message)]
#[message(name = "SocialPendingSurvey")]
struct Survey {
    answers: Vec<Answer>,
    /// The first group that has not been asked.
    next: u32,
}

#[derive(Message)]
#[message(name = "SocialPendingAnswer")]
struct Answer {
    entry: Entry,
    /// The group's name, if the entry still holds.
    name: Option<String>,
}

#[derive(Message)]
#[message(name = "SocialPendingClear")]
struct Clear {
    key: String,
}

#[derive(Message)]
#[message(name = "SocialPendingList")]
struct List;

pub(crate) fn register(app: &mut App) {
    app.serve(remember).serve(forget).serve(list).serve(ask).serve(report).serve(decline);
    app.route("groups.pending", |ctx, who, (): ()| Ok(forward(list, ctx.character(who)?.id, List)));
    app.route("groups.decline", |_, _, request: GroupDecline| Ok(forward(decline, request.key.clone(), request)));
    app.plugin(rate_limit("groups.pending", 30, Duration::from_secs(10)));
}

impl Entry {
    /// Entries with a higher priority are listed and kept first, so strangers cannot crowd out a friend.
    fn priority(&self, contacts: &Contacts) -> u8 {
        match self.inviter.map_or(Relation::None, |inviter| contacts.relation(inviter)) {
            Relation::Blocked => 0,
            Relation::None | Relation::Incoming => 1,
            Relation::Friend | Relation::Outgoing => 2,
        }
    }
}

impl Entries {
    fn change(cx: &mut ServiceCtx<'_>, change: impl FnOnce(&mut Vec<Entry>)) -> Result {
        let Self { mut all } = cx.row(())?.unwrap_or_default();
        change(&mut all);
        if all.is_empty() { cx.remove_row::<Self>(()) } else { cx.put_row((), &Self { all }) }
    }
}

/// Ends an invitation's call in the key of the invited character.
pub(crate) fn invited(
    cx: &mut ServiceCtx<'_>,
    contacts: &mut Contacts,
    invitation: GroupInvitation,
) -> Result<Forward<()>> {
    let inviter = cx.caller()?.id;
    if cx.in_force(Change::PendingLists) && !contacts.hides(cx, inviter)? {
        remember(cx, contacts, Entry { key: invitation.key.clone(), inviter: Some(inviter), since: cx.now() })?;
    }
    unless_blocked(cx, contacts, invitation)
}

/// Ends a request's call, which the guild's key has accepted.
pub(crate) fn requested(cx: &ServiceCtx<'_>) -> Result<Forward<()>> {
    if !cx.in_force(Change::PendingLists) {
        return Ok(Forward::reply(()));
    }
    Ok(forward(remember, cx.caller()?.id, Entry { key: cx.key().to_owned(), inviter: None, since: cx.now() }))
}

fn remember(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, entry: Entry) -> Result {
    Entries::change(cx, |all| {
        all.retain(|other| other.key != entry.key || other.inviter.is_some() != entry.inviter.is_some());
        all.push(entry);
        if all.len() > KEPT_MAX
            && let Some(least) = (0..all.len()).min_by_key(|at| all[*at].priority(contacts))
        {
            all.remove(least);
        }
    })
}

/// Runs in the key of a group that has ended, or that a character has joined or declined. Without it, a client that
/// never lists would keep its entries.
pub(crate) fn clear(cx: &mut ServiceCtx<'_>, characters: &[CharacterId]) {
    if !cx.in_force(Change::PendingLists) {
        return;
    }
    let key = cx.key();
    // This must not fail the group's handler. An entry that stays is removed by the next survey.
    _ = characters.iter().try_for_each(|id| cx.send(To::key(forget, *id), Clear { key: key.to_owned() }.or_drop()));
}

fn forget(cx: &mut ServiceCtx<'_>, _: &mut Contacts, Clear { key }: Clear) -> Result {
    Entries::change(cx, |all| all.retain(|entry| entry.key != key))
}

fn list(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, _: List) -> Result<Forward<GroupsPending>> {
    let Some(Entries { mut all }) = cx.row(())? else { return Ok(Forward::reply(GroupsPending::default())) };
    all.sort_by_key(|entry| entry.priority(contacts));
    all.drain(..all.len().saturating_sub(PENDING_MAX));
    all.sort_by_key(|entry| Reverse(entry.priority(contacts)));
    pass_on(cx, Survey { answers: all.into_iter().map(|entry| Answer { entry, name: None }).collect(), next: 0 })
}

fn pass_on(cx: &mut ServiceCtx<'_>, survey: Survey) -> Result<Forward<GroupsPending>> {
    cx.reset_hops();
    Ok(match survey.answers.get(survey.next as usize).map(|answer| answer.entry.key.clone()) {
        Some(key) => forward(ask, key, survey),
        None => forward(report, cx.caller()?.id, survey),
    })
}

fn ask(cx: &mut ServiceCtx<'_>, roster: &mut Roster, mut survey: Survey) -> Result<Forward<GroupsPending>> {
    let (id, answer) = (cx.caller()?.id, &mut survey.answers[survey.next as usize]);
    let is_open = match answer.entry.inviter {
        Some(_) => roster.invited.contains(&id),
        None => guild_tools::applicants(cx)?.contains(&id),
    };
    answer.name = is_open.then(|| roster.name.clone());
    survey.next += 1;
    pass_on(cx, survey)
}

fn report(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, Survey { answers, .. }: Survey) -> Result<GroupsPending> {
    let inviters = answers.iter().filter_map(|answer| answer.entry.inviter);
    // All reads come before the first error, so that one more run is enough.
    let standings = Vec::from_iter(inviters.map(|id| Ok((id, cx.standing(id)?.and_then(|found| found.name)))));
    let names = standings.into_iter().collect::<Result<BTreeMap<_, _>>>()?;
    let (mut pending, mut ended) = (GroupsPending::default(), Vec::new());
    for Answer { entry, name } in answers {
        match (name, entry.inviter) {
            (Some(name), None) => pending.requests.push(OwnRequest { key: entry.key, name }),
            (Some(_), Some(inviter)) if contacts.hides(cx, inviter)? => {}
            (Some(name), Some(inviter)) if let Some(by) = names[&inviter].clone() => {
                let is_guild = entry.key.starts_with(GroupKind::Guild.word());
                let kind = if is_guild { GroupKind::Guild } else { GroupKind::Party };
                pending.invitations.push(GroupInvitation { kind, key: entry.key, name, by });
            }
            _ => ended.push(entry),
        }
    }
    if !ended.is_empty() {
        Entries::change(cx, |all| all.retain(|entry| !ended.contains(entry)))?;
    }
    Ok(pending)
}

fn decline(cx: &mut ServiceCtx<'_>, roster: &mut Roster, _: GroupDecline) -> Result {
    let id = cx.caller()?.id;
    roster.invited.retain(|other| *other != id);
    clear(cx, &[id]);
    if roster.is_guild { guild_tools::drop_requests(cx, Some(id)) } else { Ok(()) }
}
