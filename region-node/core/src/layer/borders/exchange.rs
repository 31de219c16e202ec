//! Runs a region's side of the exchange of plots: its messages as they arrive, and its own work at the end of a tick.
//!
//! Nothing is queued for sending. Each step looks at the state, and posts what its channel has room for. So a neighbour
//! can be down for any time, and plots never take the room that handoffs need.

use std::collections::BTreeSet;

use bytes::Bytes;
use marchland_types::limits::{CHANNEL_MESSAGES_MAX, PLOT_MAX_M};
use marchland_types::{Grid, GroupId, Plot};

use super::area::Area;
use super::batch::BATCH_BYTES;
use super::coded::Coded as _;
use super::message::Message;
use super::routes::Routes;
use super::{Holdings, PlotNeeds, Repair};
use crate::channel::Body;
use crate::codec::CodecError;
use crate::component::{Cell, RESOURCE_SLOT};
use crate::world::World;

/// The messages about plots that may wait in one channel.
const WAITING_MAX: usize = CHANNEL_MESSAGES_MAX / 8;
/// The places in a channel that stay free. All parts of the largest plot fit into them.
const FREE_MIN: usize = CHANNEL_MESSAGES_MAX / 16;

/// How long a message can wait for room.
#[derive(Clone, Copy)]
pub(super) enum Urgency {
    /// A player or a handler waits for it.
    Prompt,
    /// It leaves room for the others.
    Bulk,
}

impl Urgency {
    /// The bytes about plots that may be ahead of it. An acknowledgement takes about four ticks.
    const fn window_bytes(self) -> usize {
        match self {
            Self::Prompt => 8 * BATCH_BYTES,
            Self::Bulk => 4 * BATCH_BYTES,
        }
    }
}

/// A world with a working copy of its holdings. [`World::holds`] answers from the stored ones meanwhile.
pub(super) struct Exchange<'a> {
    pub(super) world: &'a mut World,
    pub(super) holdings: Holdings,
    pub(super) repair: Option<Repair>,
    pub(super) grid: Grid,
    /// The groups that would have got a message if their channel had been proven.
    doubted: BTreeSet<GroupId>,
}

impl Exchange<'_> {
    /// Must not be called within a handler, because its writes are not journaled.
    pub(super) fn run<T>(world: &mut World, work: impl FnOnce(&mut Exchange<'_>) -> T) -> T {
        let stored = world.resource::<Holdings>().cloned();
        let is_new = stored.is_none();
        // A level has no chunks, so any grid will do.
        let grid = world.state.land.grid.unwrap_or(Grid::new(PLOT_MAX_M));
        let repair = world.resource::<Repair>().cloned();
        let was_repairing = repair.is_some();
        let holdings = stored.unwrap_or_default();
        let mut exchange = Exchange { world, holdings, repair, grid, doubted: BTreeSet::new() };
        if is_new {
            exchange.follow_map();
        }
        let result = work(&mut exchange);
        for group in std::mem::take(&mut exchange.doubted) {
            exchange.post(group, &exchange.probe());
        }
        let Exchange { world, holdings, repair, .. } = exchange;
        if let Some(table) = world.state.components.resource_mut::<Holdings>() {
            table.replace(RESOURCE_SLOT, Some(Cell(holdings)));
        }
        if (was_repairing || repair.is_some())
            && let Some(table) = world.state.components.resource_mut::<Repair>()
        {
            table.replace(RESOURCE_SLOT, repair.map(Cell));
        }
        if was_repairing && !world.is_repairing() {
            world.drop_lost_footprints();
        }
        result
    }

    pub(super) fn follow_map(&mut self) {
        self.holdings.routes = Routes::of(self.world);
        self.holdings.transfers.follow_map(&self.holdings.routes.home);
        self.watch_new_map();
        self.find_all_strays();
    }

    /// It fails, without any change, if the message's chunks cannot be read.
    fn take(&mut self, from: GroupId, message: Message) -> Result<(), CodecError> {
        match message {
            Message::Watch { area, fresh } => self.holdings.copies.take_watch(from, area, &fresh),
            Message::Copies(chunks) => self.take_copies(&chunks)?,
            Message::Part(chunks) => self.take_part(from, &chunks)?,
            Message::Deed { area, is_move, chunks } => self.take_deed(from, &area, is_move, &chunks)?,
            Message::Coming(area) => self.note_away(from, &area),
            Message::Request(request) => self.take_request(&request),
            Message::Releases(releases) => self.take_releases(releases),
            Message::Invitations(entities) => self.take_invitations(from, entities),
            Message::Probe(era) => self.echo(from, era),
            Message::Echo(era) => {
                if era == self.holdings.era {
                    self.holdings.proven.insert(from);
                }
            }
            Message::Resume => {}
            Message::Notice { era, regions } => self.take_notice(from, era, regions),
            Message::Poll { era, round } => self.take_poll(from, era, round),
            Message::Idle(idle) => self.take_idle(from, idle),
            Message::Repaired(era) => self.end_repair(era),
        }
        Ok(())
    }

    /// Without room, a later probe gets the answer.
    pub(super) fn echo(&mut self, to: GroupId, era: u64) {
        if self.world.fits_plots(to, Urgency::Prompt) {
            self.post(to, &Message::Echo(era));
        }
    }

    fn end_entry(&mut self, PlotNeeds { unknown, borrowed, invited, .. }: PlotNeeds, is_tick: bool) {
        self.keep_far_copies(borrowed.keys().flatten());
        self.note_wants(borrowed);
        self.note_guests(invited);
        self.note_footprints();
        if !is_tick {
            return self.note_changed_chunks();
        }
        if self.repair.is_some() {
            return self.tick_repair();
        }
        self.free_released_cells();
        self.send_releases();
        self.note_changed_chunks();
        self.update_watches();
        let pinned = self.pinned_plots();
        self.lend(&pinned);
        self.send_home(&pinned);
        self.ask_for_loans();
        self.send_invitations();
        self.ask_to_explore(unknown);
        self.serve_watchers();
    }

    pub(super) fn holds(&self, plot: Plot) -> bool {
        self.holdings.held.contains(self.grid.plot_center(plot)) && self.repair.is_none()
    }

    pub(super) fn is_home(&self, plot: Plot) -> bool {
        self.holdings.routes.home.contains(self.grid.plot_center(plot))
    }

    /// The ground under some plots.
    pub(super) fn area_of<'p>(&self, plots: impl IntoIterator<Item = &'p Plot>) -> Area {
        plots.into_iter().map(|plot| self.grid.plot_bounds(*plot)).collect()
    }

    /// Whether a message may be posted to a group now.
    pub(super) fn has_room(&mut self, to: GroupId, urgency: Urgency) -> bool {
        if !self.world.fits_plots(to, urgency) {
            return false;
        }
        if self.holdings.era != 0 && !self.holdings.proven.contains(&to) {
            self.doubted.insert(to);
            return false;
        }
        true
    }

    /// Returns false if the message is too large, or the channel is full.
    pub(super) fn post(&mut self, to: GroupId, message: &Message) -> bool {
        self.world.post_message(to, Body::Plots(message.encode()))
    }
}

impl World {
    /// Whether a channel has room for a message about plots. It may not be proven yet.
    pub(super) fn fits_plots(&self, to: GroupId, urgency: Urgency) -> bool {
        let channels = &self.state.channels;
        let waiting = channels.outboxes().filter(|(group, _)| *group == to).flat_map(|(_, messages)| messages);
        let (mut count, mut size_bytes) = (0, 0);
        for message in waiting {
            if let Some(Body::Plots(bytes)) = &message.body {
                count += 1;
                size_bytes += bytes.len();
            }
        }
        count < WAITING_MAX
            && size_bytes < urgency.window_bytes()
            && channels.waiting(to) + FREE_MIN < CHANNEL_MESSAGES_MAX
    }

    /// Takes another region's message about plots. It works under any rules, also under those without layers.
    pub(crate) fn take_plots_message(&mut self, from: GroupId, bytes: &Bytes) -> Result<(), CodecError> {
        let message = Message::decode(bytes);
        if self.is_pooled() {
            let message = message?;
            if let Message::Poll { era, round } = message {
                self.answer_poll(from, era, round);
            } else if !matches!(message, Message::Resume | Message::Repaired(_)) {
                return Err(CodecError::Invalid("a pooled region has no neighbours"));
            }
            return Ok(());
        }
        let is_taken = message.is_ok_and(|message| {
            !self.follows_unread_part(from, &message)
                && Exchange::run(self, |exchange| exchange.take(from, message)).is_ok()
        });
        if !is_taken {
            self.keep_unread(from, bytes.clone());
        }
        Ok(())
    }

    /// Ends an entry. Only a tick sends anything.
    pub(crate) fn exchange_plots(&mut self, is_tick: bool) {
        let needs = std::mem::take(&mut self.plot_needs);
        let Some(holdings) = self.resource::<Holdings>() else { return };
        let has_news = !needs.unknown.is_empty()
            || !needs.borrowed.is_empty()
            || !needs.invited.is_empty()
            || !self.cells.changes.writes.is_empty()
            || !self.changed_footprints().is_empty();
        if (has_news && !holdings.is_alone()) || (is_tick && self.has_plot_work()) {
            Exchange::run(self, |exchange| exchange.end_entry(needs, is_tick));
        }
    }
}
