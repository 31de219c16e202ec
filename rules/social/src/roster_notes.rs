//! What deletion, erasure, export and blocks need from a party or a guild.

use marchland::prelude::*;
use marchland::{CharacterEvent, Fate};

use crate::contacts::Contacts;
use crate::groups::{GroupInfo, GroupRank};
use crate::rosters::Roster;
use crate::{history, migrate};

/// A row, because the roster's own type is part of every game's content hash.
#[derive(Message, Default, PartialEq)]
#[message(name = "SocialRosterNotes")]
pub(crate) struct Notes {
    /// Members in their grace period. They keep their place, but are not shown.
    pub(crate) deleted: BTreeSet<CharacterId>,
    pub(crate) motd_by: Option<CharacterId>,
}

#[derive(Message)]
#[message(name = "SocialShowGroup")]
struct Show {
    info: GroupInfo,
    motd_by: CharacterId,
}

#[derive(Message)]
struct Exported {
    guild: Option<String>,
    rank: Option<GroupRank>,
    motd: Option<String>,
}

impl Notes {
    pub(crate) fn of(cx: &ServiceCtx<'_>) -> Result<Self> {
        Ok(cx.row(())?.unwrap_or_default())
    }

    pub(crate) fn change(cx: &mut ServiceCtx<'_>, change: impl FnOnce(&mut Self)) -> Result {
        let mut notes = Self::of(cx)?;
        change(&mut notes);
        if notes == Self::default() { cx.remove_row::<Self>(()) } else { cx.put_row((), &notes) }
    }
}

pub(crate) fn register(app: &mut App) {
    app.rows::<Notes>()
        .serve(screen_motd)
        .serve(migrate::reindex_roster)
        .on_character_event(hear)
        .on_character_export("groups", export);
}

/// Replies without what the caller must not see.
pub(crate) fn show(cx: &ServiceCtx<'_>, mut info: GroupInfo) -> Result<Forward<GroupInfo>> {
    let Notes { deleted, motd_by } = Notes::of(cx)?;
    info.members.retain(|member| !deleted.contains(&member.id));
    Ok(match (cx.caller(), motd_by) {
        (Ok(caller), Some(motd_by)) => forward(screen_motd, caller.id, Show { info, motd_by }),
        _ => Forward::reply(info),
    })
}

fn screen_motd(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, Show { info, motd_by }: Show) -> Result<GroupInfo> {
    Ok(if contacts.hides(cx, motd_by)? { GroupInfo { motd: String::new(), ..info } } else { info })
}

fn hear(cx: &mut ServiceCtx<'_>, roster: &mut Roster, event: CharacterEvent) -> Result {
    let id = event.id;
    match (&event.fate, roster.position(id)) {
        (Fate::Deleted, Some(at)) if !roster.is_guild => roster.dismiss(cx, at)?,
        (Fate::Deleted, Some(_)) => Notes::change(cx, |notes| _ = notes.deleted.insert(id))?,
        (Fate::Undeleted, Some(_)) => Notes::change(cx, |notes| _ = notes.deleted.remove(&id))?,
        (Fate::Erased { .. }, _) if Notes::of(cx)?.motd_by == Some(id) => {
            roster.motd.clear();
            Notes::change(cx, |notes| notes.motd_by = None)?;
        }
        (Fate::Deleted | Fate::Undeleted | Fate::Renamed { .. } | Fate::Erased { .. }, _) => {}
    }
    roster.find_leader(cx).and_then(|()| history::hear(cx, roster, event))
}

fn export(cx: &ServiceCtx<'_>, roster: &Roster, id: CharacterId) -> Result<Option<Exported>> {
    let rank = roster.position(id).map(|at| roster.members[at].rank);
    let motd = (Notes::of(cx)?.motd_by == Some(id)).then(|| roster.motd.clone());
    let guild = roster.is_guild.then(|| roster.name.clone());
    Ok((rank.is_some() || motd.is_some()).then_some(Exported { guild, rank, motd }))
}
