//! The service behind parties and guilds. Each group is one key, and its members are that key's subscribers.

use marchland::CharacterChanged;
use marchland::dynamic::{Encoded, Key};
use marchland::prelude::*;

use crate::extend::end_guild;
use crate::groups::{
    GUILD_MAX, GroupChange, GroupChanged, GroupInfo, GroupInvitation, GroupKind, GroupMember, GroupRank, PARTY_MAX,
    Seat,
};
use crate::names::{self, Claim, GUILDS, Names};
use crate::party::Party;
use crate::roster_notes::{self, Notes};
use crate::{ByName, absence, find, find_live, guild_tools, history, matchmaking, pending};

/// The open invitations of one group. A further one replaces the oldest.
const INVITATIONS_MAX: usize = 50;

#[derive(Message, Clone)]
#[message(name = "SocialMember")]
pub(crate) struct Member {
    pub(crate) character: Character,
    entity: Entity,
    pub(crate) rank: GroupRank,
    ticket: u64,
}

#[derive(Message, Default)]
#[message(name = "SocialRoster")]
pub(crate) struct Roster {
    pub(crate) is_guild: bool,
    pub(crate) name: String,
    pub(crate) motd: String,
    /// In the order in which they joined.
    pub(crate) members: Vec<Member>,
    /// Oldest first.
    pub(crate) invited: Vec<CharacterId>,
}

#[derive(Message)]
#[message(name = "SocialJoin")]
pub(crate) struct Join {
    pub(crate) seat: Seat,
    /// The name of the group, if the caller creates it.
    pub(crate) founds: Option<String>,
}

#[derive(Message)]
#[message(name = "SocialAct")]
pub(crate) struct Act {
    pub(crate) seat: Seat,
    pub(crate) action: Action,
}

#[derive(Message)]
#[message(name = "SocialAction")]
pub(crate) enum Action {
    Leave,
    Invite {
        name: String,
    },
    Kick {
        name: String,
    },
    Promote {
        name: String,
        rank: GroupRank,
    },
    SetMotd {
        text: String,
    },
    /// Undoes the creation of a party whose first invitation was refused.
    LeaveIfUnused,
}

/// To a character's region: what the roster says about one of its seats.
#[derive(Message)]
#[message(name = "SocialSeated")]
pub(crate) struct Seated {
    pub(crate) seat: Seat,
    pub(crate) is_member: bool,
    /// The other members of a party.
    pub(crate) companions: Vec<Entity>,
}

/// Takes a new guild's name to the list of names, and brings the answer back.
#[derive(Message, Clone)]
#[message(name = "SocialFounding")]
struct Founding {
    seat: Seat,
    founder: CharacterId,
    /// `None` if it was refused.
    name: Option<String>,
}

pub(crate) fn register(app: &mut App) {
    app.serve(join).serve(act).serve(info).serve(pending::invited).on_character_changed(changed);
    app.event::<GroupInvitation>().event::<GroupChanged>().plugin(history::keep).custody::<Roster>();
    app.extend(|app| _ = app.serve(claim).serve(founded).plugin(roster_notes::register));
    app.extend_with(marchland::Change::PendingLists, pending::register);
}

impl Roster {
    fn kind(&self) -> GroupKind {
        if self.is_guild { GroupKind::Guild } else { GroupKind::Party }
    }

    pub(crate) fn position(&self, id: CharacterId) -> Option<usize> {
        self.members.iter().position(|member| member.character.id == id)
    }

    /// All members, if this character is their leader.
    pub(crate) fn led_by(&self, id: CharacterId) -> Option<Vec<CharacterId>> {
        let leads = self.members[self.position(id)?].rank == GroupRank::Leader;
        leads.then(|| self.members.iter().map(|member| member.character.id).collect())
    }

    fn named(&self, cx: &ServiceCtx<'_>, name: &str) -> Result<usize> {
        self.position(find(cx, name)?.id).or_refuse(format!("this character is not in the {}", self.kind().word()))
    }

    pub(crate) fn check_room(&self) -> Result {
        let most = if self.is_guild { GUILD_MAX } else { PARTY_MAX };
        (self.members.len() < most).or_refuse(format!("a {} cannot have more than {most} members", self.kind().word()))
    }

    fn announce(&self, cx: &mut ServiceCtx<'_>, change: GroupChange, about: &Member) -> Result {
        cx.tell(To::subscribers(), GroupChanged { kind: self.kind(), change, name: about.character.name.clone() })
    }

    fn seat(&self, cx: &mut ServiceCtx<'_>, member: &Member, is_member: bool) -> Result {
        let seat = Seat { kind: self.kind(), key: cx.key().to_owned(), ticket: member.ticket };
        let others = self.members.iter().map(|other| other.entity).filter(|it| !self.is_guild && *it != member.entity);
        if is_member && !self.is_guild {
            let members = self.members.iter().map(|it| it.character.id).collect();
            cx.send(member.character.id, Party { seat: seat.clone(), members }.or_drop())?;
        }
        cx.send(member.character.id, Seated { seat, is_member, companions: others.collect() })
    }

    /// Tells each member of a party whom to keep in view.
    pub(crate) fn seat_party(&self, cx: &mut ServiceCtx<'_>) -> Result {
        if self.is_guild {
            return Ok(());
        }
        self.members.iter().try_for_each(|member| self.seat(cx, member, true))
    }

    /// Removes a member that has neither asked for it nor been kicked.
    pub(crate) fn dismiss(&mut self, cx: &mut ServiceCtx<'_>, at: usize) -> Result {
        self.seat(cx, &self.members[at], false)?;
        self.remove(cx, at, GroupChange::Left)
    }

    fn remove(&mut self, cx: &mut ServiceCtx<'_>, at: usize, change: GroupChange) -> Result {
        let member = self.members.remove(at);
        self.announce(cx, change, &member)?;
        cx.unsubscribe(member.character.id)?;
        Notes::change(cx, |notes| _ = notes.deleted.remove(&member.character.id))?;
        if !self.is_guild {
            absence::forget(cx, member.character.id)?;
            matchmaking::withdraw_party_of(cx, member.character.id)?;
        }
        if change == GroupChange::Kicked {
            self.seat(cx, &member, false)?;
        }
        if self.members.is_empty() {
            if self.is_guild {
                end_guild(cx, member.character.id)?;
            }
            return self.disband(cx, false);
        }
        self.find_leader(cx)?;
        self.seat_party(cx)
    }

    /// Makes the earliest member of the highest rank the leader. A deleted character leads only if all are deleted.
    pub(crate) fn find_leader(&mut self, cx: &mut ServiceCtx<'_>) -> Result {
        let deleted = Notes::of(cx)?.deleted;
        // `max_by_key` returns the last of equals.
        let heir = self.members.iter().rev().max_by_key(|it| (!deleted.contains(&it.character.id), it.rank));
        let Some(heir) = heir.filter(|heir| heir.rank != GroupRank::Leader).cloned() else { return Ok(()) };
        for member in &mut self.members {
            let is_heir = member.character.id == heir.character.id;
            member.rank = if is_heir { GroupRank::Leader } else { member.rank.min(GroupRank::Officer) };
        }
        self.announce(cx, GroupChange::Ranked, &heir)
    }

    /// Removes all members, and all that the key has stored.
    pub(crate) fn disband(&mut self, cx: &mut ServiceCtx<'_>, tells_members: bool) -> Result {
        for member in &self.members {
            if self.is_guild && member.rank == GroupRank::Leader {
                end_guild(cx, member.character.id)?;
            }
            let Character { id, name } = member.character.clone();
            cx.tell(
                To::online(tells_members.then_some(id)),
                GroupChanged { kind: self.kind(), change: GroupChange::Kicked, name },
            )?;
            cx.unsubscribe(id)?;
            self.seat(cx, member, false)?;
        }
        let Self { is_guild, invited: mut waiting, .. } = std::mem::take(self);
        if is_guild {
            waiting.extend(guild_tools::applicants(cx)?);
            guild_tools::drop_requests(cx, None)?;
            names::announce(cx, GUILDS, None)?;
            Notes::of(cx)?.motd_by.into_iter().for_each(|author| cx.untrack(author));
            cx.remove_row::<Notes>(())?;
        }
        history::forget(cx)?;
        pending::clear(cx, &waiting);
        Ok(())
    }
}

pub(crate) fn join(cx: &mut ServiceCtx<'_>, roster: &mut Roster, Join { seat, founds }: Join) -> Result<Forward<()>> {
    let (character, entity) = (cx.caller()?.clone(), cx.caller_entity()?);
    let mut member = Member { character, entity, rank: GroupRank::Member, ticket: seat.ticket };
    let id = member.character.id;
    let claims_name = founds.is_some() && seat.kind == GroupKind::Guild;
    match founds {
        Some(name) => {
            roster.members.is_empty().or_refuse("a guild with this name exists")?;
            let name = if claims_name { names::check_new(cx, &name)? } else { name };
            (roster.is_guild, roster.name, member.rank) = (seat.kind == GroupKind::Guild, name, GroupRank::Leader);
        }
        None => {
            (roster.invited.extract_if(.., |other| *other == id).count() > 0).or_refuse("you are not invited")?;
            roster.check_room()?;
            pending::clear(cx, &[id]);
        }
    }
    roster.members.push(member.clone());
    cx.subscribe(id)?;
    if claims_name {
        let refused = Founding { seat, founder: id, name: None };
        let founding = Founding { name: Some(roster.name.clone()), ..refused.clone() };
        return Ok(forward(claim, GUILDS, founding).or_undo(refused));
    }
    welcome(cx, roster, &member).map(Forward::reply)
}

fn welcome(cx: &mut ServiceCtx<'_>, roster: &mut Roster, member: &Member) -> Result {
    roster.announce(cx, GroupChange::Joined, member)?;
    if !roster.is_guild {
        return roster.seat_party(cx);
    }
    guild_tools::drop_requests(cx, Some(member.character.id))?;
    roster.seat(cx, member, true).and_then(|()| roster.find_leader(cx))
}

fn claim(cx: &mut ServiceCtx<'_>, list: &mut Names, founding: Founding) -> Result<Forward<()>> {
    let key = founding.seat.key.clone();
    names::claim(cx, list, Claim { key: key.clone(), name: founding.name.clone().unwrap_or_default() })?;
    Ok(forward(founded, key, founding))
}

fn founded(cx: &mut ServiceCtx<'_>, roster: &mut Roster, Founding { seat, founder, name }: Founding) -> Result {
    // The founder may have left, and another guild may have taken the key.
    let founder = roster.position(founder).map(|at| roster.members[at].clone()).filter(|it| it.ticket == seat.ticket);
    match (founder, name) {
        (Some(founder), Some(_)) => welcome(cx, roster, &founder),
        (Some(_), None) => roster.disband(cx, false),
        (None, _) => Ok(()),
    }
}

pub(crate) fn act(cx: &mut ServiceCtx<'_>, roster: &mut Roster, Act { seat, action }: Act) -> Result<Forward<()>> {
    let Some(me) = roster.position(cx.caller()?.id).filter(|me| roster.members[*me].ticket == seat.ticket) else {
        matches!(action, Action::Leave | Action::LeaveIfUnused)
            .or_refuse(format!("you are not in the {}", seat.kind.word()))?;
        return Ok(Forward::reply(()));
    };
    let actor = roster.members[me].clone();
    let need = |rank| (actor.rank >= rank).or_refuse("your rank does not allow this");
    match action {
        Action::Leave => roster.remove(cx, me, GroupChange::Left)?,
        Action::LeaveIfUnused if roster.members.len() == 1 && roster.invited.is_empty() => roster.dismiss(cx, me)?,
        Action::LeaveIfUnused => {}
        Action::Invite { name } => {
            need(GroupRank::Officer).and_then(|()| roster.check_room())?;
            let id = find_live(cx, &name)?.id;
            if roster.is_guild {
                guild_tools::drop_requests(cx, Some(id))?;
            }
            roster.position(id).is_none().or_refuse("this character is a member already")?;
            roster.invited.retain(|other| *other != id);
            roster.invited.drain(..(roster.invited.len() + 1).saturating_sub(INVITATIONS_MAX));
            roster.invited.push(id);
            let (kind, key, name, by) = (seat.kind, seat.key, roster.name.clone(), actor.character.name);
            return Ok(forward(pending::invited, id, GroupInvitation { kind, key, name, by }));
        }
        Action::Kick { name } => {
            let other = roster.named(cx, &name)?;
            (actor.rank > roster.members[other].rank).or_refuse("you can only kick members of a lower rank")?;
            roster.remove(cx, other, GroupChange::Kicked)?;
        }
        Action::Promote { name, rank } => {
            need(GroupRank::Leader)?;
            let other = find_live(cx, &name).and_then(|_| roster.named(cx, &name))?;
            (other != me).or_refuse("make another member the leader instead")?;
            if rank == GroupRank::Leader {
                roster.members[me].rank = GroupRank::Officer;
            }
            roster.members[other].rank = rank;
            roster.announce(cx, GroupChange::Ranked, &roster.members[other])?;
        }
        Action::SetMotd { text } => {
            need(GroupRank::Officer)?;
            roster.motd = text;
            cx.track(actor.character.id)?;
            Notes::change(cx, |notes| notes.motd_by = Some(actor.character.id))?;
            roster.announce(cx, GroupChange::Motd, &actor)?;
        }
    }
    Ok(Forward::reply(()))
}

pub(crate) fn lead<P: Message>(cx: &mut ServiceCtx<'_>, roster: &mut Roster, parameters: P) -> Result<Forward<()>> {
    lead_encoded(cx, roster, &Encoded::of(&parameters))
}

pub(crate) fn lead_encoded(cx: &mut ServiceCtx<'_>, roster: &Roster, parameters: &Encoded) -> Result<Forward<()>> {
    let caller = cx.caller()?.id;
    roster.position(caller).or_refuse("you are not in the party")?;
    let followers = absence::present(cx, roster.led_by(caller).unwrap_or_default())?;
    Ok(instances::encoded::lead_with(vec![caller], Vec::from_iter(followers), Key::of(cx.key()), parameters))
}

/// An operator has no caller, and sees any group.
pub(crate) fn info(cx: &mut ServiceCtx<'_>, roster: &mut Roster, (): ()) -> Result<Forward<GroupInfo>> {
    match cx.caller() {
        Ok(caller) if roster.position(caller.id).is_none() => return Ok(Forward::reply(GroupInfo::default())),
        Ok(_) => {}
        Err(_) => (!roster.members.is_empty()).or_refuse("there is no guild with this name")?,
    }
    let member = |Member { character, rank, .. }: Member| GroupMember { id: character.id, name: character.name, rank };
    let members = roster.members.iter().cloned().map(member).collect();
    roster_notes::show(cx, GroupInfo { name: roster.name.clone(), motd: roster.motd.clone(), members })
}

pub(crate) fn expel(cx: &mut ServiceCtx<'_>, roster: &mut Roster, ByName { name }: ByName) -> Result {
    (!roster.members.is_empty()).or_refuse("there is no guild with this name")?;
    roster.remove(cx, roster.named(cx, &name)?, GroupChange::Kicked)
}

fn changed(cx: &mut ServiceCtx<'_>, roster: &mut Roster, CharacterChanged { id, name }: CharacterChanged) -> Result {
    match (roster.position(id), name) {
        (Some(at), Some(name)) => roster.members[at].character.name = name,
        (Some(at), None) => roster.remove(cx, at, GroupChange::Left)?,
        (None, _) => {}
    }
    Ok(())
}
