//! What reaches a guild by its name: search, requests to join, and the commands of game masters.

use marchland::Staff;
use marchland::prelude::*;

use crate::contacts::Contacts;
use crate::groups::{GroupInfo, GroupKind, GroupRank, Memberships};
use crate::names::{self, Claim, GUILDS, GuildSearch, Names};
use crate::rosters::{self, Roster};
use crate::{ByName, find, pending};

/// The requests that wait for one guild's answer. A further one replaces the oldest.
pub const REQUESTS_MAX: usize = 50;

/// The reply of `guild.requests`.
#[derive(Message, Debug, Default)]
#[message(name = "SocialGuildRequests")]
pub struct GuildRequests {
    /// Oldest first.
    pub requests: Vec<Character>,
}

/// The event that tells a guild's officers of a request to join.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "SocialGuildRequest")]
pub struct GuildRequest {
    /// The character that asks.
    pub name: String,
}

/// The event that tells a guild's members that a game master has renamed it.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "SocialGuildRenamed")]
pub struct GuildRenamed {
    /// The new name.
    pub name: String,
}

/// Has one stateless key for each name as an operator typed it.
#[derive(Message, Default)]
#[message(name = "SocialGuildNames")]
struct GuildNames;

/// A row of a guild. It has only ids, so renames and erasures need not reach it.
#[derive(Message, Default)]
#[message(name = "SocialApplicants")]
struct Applicants {
    ids: Vec<CharacterId>,
}

#[derive(Message)]
#[message(name = "SocialGuildErrand")]
enum Errand {
    Request,
    Disband,
    Decline { name: String },
    Expel { name: String },
    Rename { name: String },
}

/// An errand for the guild of this name.
#[derive(Message)]
#[message(name = "SocialGuildLookup")]
struct Lookup {
    guild: String,
    errand: Errand,
}

#[derive(Message)]
#[message(name = "SocialGuildList")]
struct List {
    text: Option<String>,
    after: Option<String>,
}

#[derive(Message)]
#[message(name = "SocialGuildDisband")]
struct Disband;

pub(crate) fn register(app: &mut App) {
    app.service_command("guild.show", |cx: &mut ServiceCtx<'_>, _: &mut GuildNames, (): ()| {
        Ok(forward(show, GUILDS, ByName { name: cx.key().to_owned() }))
    });
    let expel =
        |cx: &mut ServiceCtx<'_>, _: &mut GuildNames, ByName { name }| by_name(cx.key(), Errand::Expel { name });
    app.serve(rosters::expel).service_command("guild.expel", expel).open_to(Staff::GameMaster, "guild.expel");
    app.open_to(Staff::Viewer, "guild.show").read_only("guild.show").extend(extension);
}

fn extension(app: &mut App) {
    let own = |ctx: &Ctx<'_>, who| Memberships::need(ctx, who, GroupKind::Guild).map(|seat| seat.key);
    app.plugin(names::register)
        .serve(show)
        .serve(look_up)
        .serve(run)
        .serve(requests)
        .serve(describe)
        .rows::<Applicants>();
    app.event::<GuildRequest>().event::<GuildRenamed>();
    app.route("guild.search", |_, _, search| Ok(forward(names::search, GUILDS, search)));
    app.route("guild.request", move |ctx, who, ByName { name }| {
        own(ctx, who).is_err().or_refuse("you are already in a guild").and_then(|()| by_name(&name, Errand::Request))
    });
    app.route("guild.requests", move |ctx, who, (): ()| Ok(forward(requests, own(ctx, who)?, Applicants::default())));
    app.route("guild.decline", move |ctx, who, ByName { name }| {
        Ok(forward(run, own(ctx, who)?, Errand::Decline { name }))
    });
    app.plugin(rate_limit("guild.search", 30, Duration::from_secs(10)));
    app.plugin(rate_limit("guild.request", 10, Duration::from_secs(60)));
    app.staff_command(
        Staff::Viewer,
        "guild.list",
        |_: &mut ServiceCtx<'_>, _: &mut GuildNames, List { text, after }| {
            Ok(forward(
                names::search,
                GUILDS,
                GuildSearch { text: text.unwrap_or_default(), after: after.unwrap_or_default() },
            ))
        },
    );
    let rename = |cx: &mut ServiceCtx<'_>, _: &mut GuildNames, GuildRenamed { name }| {
        by_name(cx.key(), Errand::Rename { name: names::check_new(cx, &name)? })
    };
    let disband = |cx: &mut ServiceCtx<'_>, _: &mut GuildNames, Disband| by_name(cx.key(), Errand::Disband);
    app.staff_command(Staff::GameMaster, "guild.rename", rename).staff_command(
        Staff::GameMaster,
        "guild.disband",
        disband,
    );
}

fn by_name(guild: &str, errand: Errand) -> Result<Forward<()>> {
    Ok(forward(look_up, GUILDS, Lookup { guild: guild.to_owned(), errand }))
}

fn show(cx: &mut ServiceCtx<'_>, _: &mut Names, ByName { name }: ByName) -> Result<Forward<GroupInfo>> {
    // A character's seat has only the key, which a rename does not change.
    let key = name.strip_prefix("key:").map_or_else(|| names::resolve(cx, &name), |key| Ok(format!("guild {key}")))?;
    Ok(forward(rosters::info, key, ()))
}

fn look_up(cx: &mut ServiceCtx<'_>, list: &mut Names, Lookup { guild, errand }: Lookup) -> Result<Forward<()>> {
    let key = names::resolve(cx, &guild)?;
    if let Errand::Rename { name } = &errand {
        names::claim(cx, list, Claim { key: key.clone(), name: name.clone() })?;
    }
    Ok(forward(run, key, errand))
}

fn run(cx: &mut ServiceCtx<'_>, roster: &mut Roster, errand: Errand) -> Result<Forward<()>> {
    (!roster.members.is_empty()).or_refuse("there is no guild with this name")?;
    match errand {
        Errand::Request => {
            let (Character { id, name }, Applicants { mut ids }) =
                (cx.caller()?.clone(), cx.row(())?.unwrap_or_default());
            if ids.contains(&id) {
                return pending::requested(cx);
            }
            roster.check_room()?;
            ids.drain(..(ids.len() + 1).saturating_sub(REQUESTS_MAX));
            ids.push(id);
            cx.put_row((), &Applicants { ids })?;
            cx.speak_for(id);
            cx.tell(To::online(officers(roster)), GuildRequest { name })?;
            return pending::requested(cx);
        }
        Errand::Decline { name } => {
            check_officer(cx, roster)?;
            drop_requests(cx, Some(find(cx, &name)?.id))?;
        }
        Errand::Expel { name } => rosters::expel(cx, roster, ByName { name })?,
        Errand::Rename { name } => {
            roster.name.clone_from(&name);
            cx.tell(To::subscribers(), GuildRenamed { name })?;
        }
        Errand::Disband => roster.disband(cx, true)?,
    }
    Ok(Forward::reply(()))
}

fn officers(roster: &Roster) -> Vec<CharacterId> {
    roster.members.iter().filter(|member| member.rank >= GroupRank::Officer).map(|it| it.character.id).collect()
}

fn check_officer(cx: &ServiceCtx<'_>, roster: &Roster) -> Result {
    officers(roster).contains(&cx.caller()?.id).or_refuse("your rank does not allow this")
}

fn requests(cx: &mut ServiceCtx<'_>, roster: &mut Roster, _: Applicants) -> Result<Forward<GuildRequests>> {
    check_officer(cx, roster)?;
    Ok(forward(describe, cx.caller()?.id, cx.row::<Applicants>(())?.unwrap_or_default()))
}

fn describe(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, Applicants { ids }: Applicants) -> Result<GuildRequests> {
    let live = |id| {
        let (found, is_hidden) = (cx.standing(id)?, contacts.hides(cx, id)?);
        Ok(found.filter(|it| !it.is_deleted && !is_hidden).and_then(|it| Some(Character { id, name: it.name? })))
    };
    // All reads come before the first error, so that one more run is enough.
    let found: Vec<Result<_>> = ids.into_iter().map(live).collect();
    Ok(GuildRequests { requests: found.into_iter().filter_map(Result::transpose).collect::<Result<_>>()? })
}

pub(crate) fn applicants(cx: &ServiceCtx<'_>) -> Result<Vec<CharacterId>> {
    Ok(cx.row::<Applicants>(())?.unwrap_or_default().ids)
}

/// Removes one character's request, or with `None` all of them.
pub(crate) fn drop_requests(cx: &mut ServiceCtx<'_>, of: Option<CharacterId>) -> Result {
    let Applicants { mut ids } = cx.row(())?.unwrap_or_default();
    ids.retain(|id| of.is_some_and(|of| of != *id));
    if ids.is_empty() { cx.remove_row::<Applicants>(()) } else { cx.put_row((), &Applicants { ids }) }
}
