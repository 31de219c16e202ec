//! Reads what worlds stored before behaviour 6.
//!
//! When such a world is migrated, each key gets [`Reindex`], and adds what it has stored to the indexes that it lacked.

use marchland::Reindex;
use marchland::prelude::*;

use crate::chat::Channel;
use crate::contacts::Contacts;
use crate::matchmaking::Ticket;
use crate::names::{self, CHANNELS, GUILDS};
use crate::ranking::Ranking;
use crate::rosters::Roster;
use crate::{blocks, history, mutes, seasons};

/// The state of matchmaking. New tickets are rows, and those in here stay until they are matched or cancelled.
#[derive(Message, Default)]
#[message(name = "SocialQueues")]
pub(crate) struct Queues {
    /// Oldest first.
    tickets: Vec<Ticket>,
}

impl Queues {
    pub(crate) fn old_tickets(&self) -> &[Ticket] {
        &self.tickets
    }

    pub(crate) fn old_ticket_of(&self, member: CharacterId) -> Option<&Ticket> {
        self.tickets.iter().find(|ticket| ticket.members.contains(&member))
    }

    /// Returns whether the ticket was an old one.
    pub(crate) fn remove_old(&mut self, ticket: &Ticket) -> bool {
        self.tickets.extract_if(.., |other| other == ticket).count() > 0
    }
}

/// Lists a running mute, and extends the character's blocks to whole accounts.
pub(crate) fn reindex_contacts(cx: &mut ServiceCtx<'_>, contacts: &mut Contacts, _: Reindex) -> Result {
    if let Some(mute) = mutes::running(cx)? {
        mutes::announce(cx, mute.until)?;
    }
    if contacts.blocked().is_empty() { Ok(()) } else { blocks::update(cx, contacts) }
}

/// Lists the name of a channel that has members.
pub(crate) fn reindex_channel(cx: &mut ServiceCtx<'_>, channel: &mut Channel, _: Reindex) -> Result {
    track_speakers(cx)?;
    let name = if channel.members > 0 { cx.key().strip_prefix('#') } else { None };
    names::announce(cx, CHANNELS, name)
}

/// Lists the name of a guild, or tells the regions the members of a party.
pub(crate) fn reindex_roster(cx: &mut ServiceCtx<'_>, roster: &mut Roster, _: Reindex) -> Result {
    track_speakers(cx)?;
    if roster.is_guild { names::announce(cx, GUILDS, Some(&roster.name)) } else { roster.seat_party(cx) }
}

/// Starts the timer for the rewards of a season that has not ended.
pub(crate) fn reindex_season(cx: &mut ServiceCtx<'_>, _: &mut Ranking, _: Reindex) -> Result {
    seasons::schedule_end(cx, cx.now()).map(drop)
}

/// Lets renames and erasures reach the stored lines.
fn track_speakers(cx: &mut ServiceCtx<'_>) -> Result {
    history::all(cx)?.iter().try_for_each(|line| cx.track(line.from))
}
