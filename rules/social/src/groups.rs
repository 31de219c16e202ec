//! Parties and guilds, as clients and regions see them. Both are a roster with ranks, which `rosters.rs` keeps.
//!
//! A route takes the character's seat before it asks the roster, so that two calls cannot join two groups. The seat is
//! given back if the roster refuses. Each attempt has its own ticket, so a late message about an earlier seat in the
//! same group changes nothing.

use marchland::dynamic::{Encoded, Key, TypeInfo};
use marchland::prelude::*;

use crate::contacts::friends;
use crate::names::key_of_name;
use crate::rosters::Roster;
use crate::rosters::{self, Act, Action, Join, Seated};
use crate::switching::{self, Switch};
use crate::text::check_text;
use crate::{ByName, Chat, absence, guild_tools, party};

/// The members of a party.
pub const PARTY_MAX: usize = 8;
/// How long a party keeps a member that has left the world.
pub const PARTY_WAITS: Duration = Duration::from_secs(60);
/// The members of a guild.
pub const GUILD_MAX: usize = 100;
/// The [length](crate::extend::text_length) of a guild's message of the day.
pub const MOTD_MAX: usize = 512;

/// A character is in at most one group of each kind.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupKind {
    /// Its members stay visible to each other, and leave it a minute after they sign out.
    Party,
    /// It has a name and a message of the day, and lasts until its last member leaves.
    Guild,
}

/// What a member may do.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GroupRank {
    /// It may speak and leave.
    Member,
    /// It may also invite, kick members, and set the message of the day.
    Officer,
    /// It may also kick officers and set ranks. A group has exactly one.
    Leader,
}

/// One member.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct GroupMember {
    /// Its character.
    pub id: CharacterId,
    /// The character's name.
    pub name: String,
    /// Its rank.
    pub rank: GroupRank,
}

/// The reply of `party.info` and `guild.info`. It is empty for a character that is in no such group.
#[derive(Message, Debug, Default)]
pub struct GroupInfo {
    /// A guild's name.
    pub name: String,
    /// A guild's message of the day.
    pub motd: String,
    /// In the order in which they joined.
    pub members: Vec<GroupMember>,
}

/// The event that invites a character. It waits while the character is offline.
#[derive(Message, Clone, Debug)]
pub struct GroupInvitation {
    /// To a party or to a guild.
    pub kind: GroupKind,
    /// For the request that accepts it.
    pub key: String,
    /// A guild's name.
    pub name: String,
    /// The name of the member who invites.
    pub by: String,
}

/// The request of `party.accept` and `guild.accept`.
#[derive(Message, Clone, Debug)]
pub struct GroupAccept {
    /// From the invitation.
    pub key: String,
}

/// The request of `party.promote` and `guild.promote`.
#[derive(Message, Clone, Debug)]
pub struct GroupPromote {
    /// The member.
    pub name: String,
    /// Its new rank, which may be lower. `Leader` makes the present leader an officer.
    pub rank: GroupRank,
}

/// The request of `guild.set_motd`.
#[derive(Message, Clone, Debug)]
pub struct GuildMotd {
    /// One line of plain text.
    pub text: String,
}

/// What has happened in a group.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupChange {
    /// The character has joined.
    Joined,
    /// It has left.
    Left,
    /// It was removed.
    Kicked,
    /// It has another rank.
    Ranked,
    /// It has set the message of the day.
    Motd,
}

/// The event that is pushed to a group's members, and to one that has just left. A client then calls `info`.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct GroupChanged {
    /// In which of the player's groups.
    pub kind: GroupKind,
    /// What has happened.
    pub change: GroupChange,
    /// The name of the character that it is about.
    pub name: String,
}

#[derive(Message, Clone, PartialEq, Eq)]
#[message(name = "SocialSeat")]
pub(crate) struct Seat {
    pub(crate) kind: GroupKind,
    pub(crate) key: String,
    pub(crate) ticket: u64,
}

/// The groups of a character. It can be a few ticks ahead of their rosters, or behind them.
#[derive(Component, Default)]
#[component(name = "SocialMemberships", on_ghosts)]
pub struct Memberships {
    pub(crate) seats: Vec<Seat>,
    tickets: u64,
}

impl Memberships {
    /// The key of the character's party or guild. Two characters with the same key are in the same group.
    #[must_use]
    pub fn key(&self, kind: GroupKind) -> Option<&str> {
        self.seats.iter().find(|seat| seat.kind == kind).map(|seat| seat.key.as_str())
    }

    pub(crate) fn need(ctx: &Ctx<'_>, who: Entity, kind: GroupKind) -> Result<Seat> {
        let seat = ctx.get::<Self>(who).ok().and_then(|all| all.seats.iter().find(|seat| seat.kind == kind));
        seat.cloned().or_refuse(format!("you are not in a {}", kind.word()))
    }

    pub(crate) fn next_ticket(&mut self) -> u64 {
        self.tickets += 1;
        self.tickets
    }

    fn take(ctx: &mut Ctx<'_>, who: Entity, kind: GroupKind, key: String) -> Result<Seat> {
        let all = ctx.get_mut::<Self>(who)?;
        all.key(kind).is_none().or_refuse(format!("you are already in a {}", kind.word()))?;
        Ok(all.add(kind, key))
    }

    fn add(&mut self, kind: GroupKind, key: String) -> Seat {
        let seat = Seat { kind, key, ticket: self.next_ticket() };
        self.seats.push(seat.clone());
        seat
    }

    /// Takes a second seat in a party, which counts once the first is given up.
    fn switch(&mut self, old: String, new: String) -> Result<Forward<()>> {
        let is_only = self.seats.iter().filter(|seat| seat.kind == GroupKind::Party).count() == 1;
        (is_only && old != new).or_refuse("you are already in a party")?;
        let new = self.add(GroupKind::Party, new);
        let refund = Seated { seat: new.clone(), is_member: false, companions: Vec::new() };
        Ok(forward(switching::switch, old.clone(), Switch { old, new }).or_undo(refund))
    }

    fn give_up(ctx: &mut Ctx<'_>, who: Entity, seat: &Seat) -> Result {
        let seats = &mut ctx.get_mut::<Self>(who)?.seats;
        let is_current = seats.extract_if(.., |other| other == seat).count() > 0;
        let is_last = seats.iter().all(|other| other.kind != seat.kind);
        party::forget(ctx, who, seat)?;
        if is_current && is_last && seat.kind == GroupKind::Party { ctx.pin(who, Vec::new()) } else { Ok(()) }
    }
}

impl GroupKind {
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Party => "party",
            Self::Guild => "guild",
        }
    }
}

/// Adds the routes `party.invite`, `party.accept`, `party.leave`, `party.kick`, `party.promote` and `party.info`, and
/// those of [`pending`](crate::pending). The first invitation creates the party. It requires [`friends`], which has the
/// block lists.
pub fn parties(app: &mut App) {
    let routes = ["party.accept", "party.leave", "party.kick", "party.promote", "party.info"];
    add_common(app, GroupKind::Party, routes).plugin(rate_limit("party.invite", 20, Duration::from_secs(60)));
    app.route("party.invite", |ctx, who, ByName { name }| {
        if Memberships::need(ctx, who, GroupKind::Party).is_err() {
            let key = format!("party {} {}", ctx.character(who)?.id, ctx.get::<Memberships>(who)?.tickets);
            let seat = Memberships::take(ctx, who, GroupKind::Party, key)?;
            ctx.send(To::key(rosters::join, &seat.key), Join { seat, founds: Some(String::new()) })?;
        }
        act(ctx, who, GroupKind::Party, Action::Invite { name })
    });
    app.on_returned(|ctx, _, Act { seat, action }| match (seat.kind, action) {
        (GroupKind::Party, Action::Invite { .. }) => {
            ctx.send(To::key(rosters::act, &seat.key), Act { seat, action: Action::LeaveIfUnused })
        }
        _ => Ok(()),
    });
    app.extend(switching::register).plugin(absence::register);
}

/// Adds the routes `guild.create`, `guild.invite`, `guild.accept`, `guild.leave`, `guild.kick`, `guild.promote`,
/// `guild.set_motd` and `guild.info`, and the routes and commands of [`guild_tools`] and [`pending`](crate::pending).
/// It requires [`friends`], which has the block lists.
pub fn guilds(app: &mut App) {
    let routes = ["guild.accept", "guild.leave", "guild.kick", "guild.promote", "guild.info"];
    add_common(app, GroupKind::Guild, routes).plugin(rate_limit("guild.invite", 20, Duration::from_secs(60)));
    app.route("guild.create", |ctx, who, ByName { name }| {
        // A guild's name is a player's text, and an invitation carries it to another player.
        ctx.check_unmuted(who)?;
        let key = key_of_name(ctx, "guild ", &name)?;
        let seat = Memberships::take(ctx, who, GroupKind::Guild, key)?;
        Ok(forward(rosters::join, seat.key.clone(), Join { seat, founds: Some(name.trim().to_owned()) }))
    });
    app.route("guild.invite", |ctx, who, ByName { name }| {
        ctx.check_unmuted(who)?;
        act(ctx, who, GroupKind::Guild, Action::Invite { name })
    });
    app.route("guild.set_motd", |ctx, who, GuildMotd { mut text }| {
        check_text(ctx, &text, MOTD_MAX)?;
        ctx.check_unmuted(who)?;
        if !text.is_empty()
            && let Ok(chat) = ctx.setting::<Chat>()
        {
            text = chat.filtered(ctx, &text, MOTD_MAX)?;
        }
        act(ctx, who, GroupKind::Guild, Action::SetMotd { text })
    });
    app.plugin(guild_tools::register);
}

/// Lets parties enter the template whose parameters are `P`. See [`lead_party`]. A character that leaves the party
/// or is kicked also leaves the party's instance.
pub fn party_instances<P: Message>(app: &mut App) {
    watch_attendance(app.serve(rosters::lead::<P>), P::CODE);
}

#[doc(hidden)]
pub fn party_instances_of(app: &mut App, parameters: &TypeInfo) {
    let ty = parameters.clone();
    app.serve_encoded([&TypeInfo::of::<Roster>(), parameters], move |cx, stored| {
        cx.with_encoded_state(&Encoded::of(&Roster::default()), |cx, state| {
            let roster = marchland::dynamic::decode_stored(state)?;
            let call = rosters::lead_encoded(cx, &roster, &Encoded::new(&ty, stored.to_vec()))?;
            Ok((state.to_vec().into(), call.untyped()))
        })
    });
    watch_attendance(app, parameters.code);
}

#[doc(hidden)]
pub fn lead_party_encoded(ctx: &Ctx<'_>, who: Entity, parameters: Encoded) -> Result<Forward<Encoded>> {
    let id = ctx.character(who)?.id;
    Ok(match Memberships::need(ctx, who, GroupKind::Party) {
        Ok(seat) => marchland::Outgoing::new(parameters).forward(Roster::CODE, Key::of(&seat.key)),
        Err(_) => instances::encoded::lead_with(vec![id], Vec::new(), Key::of(format!("character {id}")), &parameters)
            .untyped(),
    })
}

fn watch_attendance(app: &mut App, parameters: u32) {
    app.requires(parties).every(Duration::from_millis(250), move |ctx| {
        let Some(party) = ctx.instance().map(|instance| instance.id.clone()).filter(|id| is_party_key(id)) else {
            return Ok(());
        };
        if ctx.encoded_parameters(parameters).is_err() {
            return Ok(());
        }
        // Looking again and again also covers a member that was kicked on its way in.
        let mut former = ctx.visitors();
        former.retain(|who| !Memberships::need(ctx, *who, GroupKind::Party).is_ok_and(|seat| seat.key == party));
        former.into_iter().try_for_each(|who| ctx.lead_out(who))
    });
}

fn is_party_key(id: &str) -> bool {
    let numbers = id.strip_prefix("party ").and_then(|rest| rest.split_once(' '));
    numbers.is_some_and(|(founder, ticket)| founder.parse::<u64>().is_ok() && ticket.parse::<u64>().is_ok())
}

/// Leads a character into its party's instance, or into one of its own if it has no party. The leader brings all
/// members along that are not in a match, and any other member enters alone. It needs the plugin [`party_instances`].
pub fn lead_party<P: Message>(ctx: &Ctx<'_>, who: Entity, parameters: P) -> Result<Forward<()>> {
    let id = ctx.character(who)?.id;
    Ok(match Memberships::need(ctx, who, GroupKind::Party) {
        Ok(seat) => forward(rosters::lead::<P>, seat.key, parameters),
        Err(_) => instances::lead([id], format!("character {id}"), parameters),
    })
}

/// Marks that the handlers of both kinds are registered.
struct Registered;

fn add_common<'a>(app: &'a mut App, kind: GroupKind, routes: [&'static str; 5]) -> &'a mut App {
    let [accept, leave, kick, promote, info] = routes;
    app.route(accept, move |ctx, who, GroupAccept { key }| {
        key.starts_with(kind.word()).or_refuse("you are not invited")?;
        if kind == GroupKind::Party
            && let Ok(old) = Memberships::need(ctx, who, kind)
        {
            return ctx.get_mut::<Memberships>(who)?.switch(old.key, key);
        }
        let seat = Memberships::take(ctx, who, kind, key)?;
        Ok(forward(rosters::join, seat.key.clone(), Join { seat, founds: None }))
    });
    app.route(leave, move |ctx, who, (): ()| {
        let (seat, leaves) = (Memberships::need(ctx, who, kind)?, act(ctx, who, kind, Action::Leave)?);
        Memberships::give_up(ctx, who, &seat).map(|()| leaves)
    });
    app.route(kick, move |ctx, who, ByName { name }| act(ctx, who, kind, Action::Kick { name }));
    app.route(promote, move |ctx, who, GroupPromote { name, rank }| {
        act(ctx, who, kind, Action::Promote { name, rank })
    });
    app.route(info, move |ctx, who, (): ()| match Memberships::need(ctx, who, kind) {
        Ok(seat) => Ok(forward(rosters::info, seat.key, ())),
        Err(_) => Ok(Forward::reply(GroupInfo::default())),
    });
    if !app.has_setting::<Registered>() {
        app.untracked_setting(Registered).every_character::<Memberships>().plugin(rosters::register).on(seated);
        app.gained_on_ghosts::<Memberships>().extend(party::register);
        app.on_returned(|ctx, who, join: Join| Memberships::give_up(ctx, who, &join.seat));
    }
    app.requires(friends)
}

fn act(ctx: &Ctx<'_>, who: Entity, kind: GroupKind, action: Action) -> Result<Forward<()>> {
    let seat = Memberships::need(ctx, who, kind)?;
    Ok(forward(rosters::act, seat.key.clone(), Act { seat, action }))
}

fn seated(ctx: &mut Ctx<'_>, who: Entity, Seated { seat, is_member, companions }: Seated) -> Result {
    match (is_member, ctx.get::<Memberships>(who)?.seats.contains(&seat)) {
        (false, _) => Memberships::give_up(ctx, who, &seat),
        (true, true) if seat.kind == GroupKind::Party => ctx.pin(who, companions),
        (true, true) => Ok(()),
        // The character signed out while it was joining, and that message came first.
        (true, false) => ctx.send(To::key(rosters::act, &seat.key), Act { seat, action: Action::Leave }),
    }
}
