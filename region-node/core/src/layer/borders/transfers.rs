//! Sends home whatever a region holds outside its own home, one piece in each tick.
//!
//! This one rule covers splits, merges, moved borders, several of those in a row, and the return of loans. A piece
//! leaves in one tick with all of its chunks, and the sender can write the rest until its turn comes.

use std::collections::{BTreeMap, BTreeSet};

use marchland_types::{GroupId, Plot, planted};

use super::Holdings;
use super::area::Area;
use super::batch::{first_piece, pack_plots, unpack};
use super::coded::coded_struct;
use super::exchange::{Exchange, Urgency};
use super::message::{Chunks, Message};
use crate::codec::CodecError;
use crate::world::World;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Transfers {
    /// Whether ground is still to be sent because of a new map.
    pub(super) is_moving: bool,
    /// The receivers that have been told what is coming.
    announced: BTreeSet<GroupId>,
    /// The parts of this region's home that other regions are known to hold. It only speeds requests up.
    pub(super) away: BTreeMap<GroupId, Area>,
    /// The senders of which a part has arrived, but not yet its deed.
    pub(super) partial: BTreeSet<GroupId>,
}

coded_struct!(Transfers { is_moving, announced, away, partial });

impl Transfers {
    pub(super) fn begin_move(&mut self) {
        self.is_moving = true;
        self.announced.clear();
    }

    pub(super) fn follow_map(&mut self, home: &Area) {
        self.begin_move();
        self.change_away(|away| away.intersection(home));
    }

    fn change_away(&mut self, change: impl Fn(&Area) -> Area) {
        self.away.retain(|_, away| {
            *away = change(away);
            !away.is_empty()
        });
    }
}

impl Exchange<'_> {
    /// Stores those of the chunks that are newer than this region's, or none if one cannot be read.
    fn store(&mut self, chunks: &Chunks) -> Result<(), CodecError> {
        for (plot, chunk) in unpack(self.world, chunks)? {
            self.world.store_chunk(plot, chunk);
        }
        Ok(())
    }

    pub(super) fn take_part(&mut self, from: GroupId, chunks: &Chunks) -> Result<(), CodecError> {
        self.store(chunks)?;
        self.holdings.transfers.partial.insert(from);
        Ok(())
    }

    pub(super) fn take_deed(
        &mut self,
        from: GroupId,
        area: &Area,
        is_move: bool,
        chunks: &Chunks,
    ) -> Result<(), CodecError> {
        self.store(chunks)?;
        self.holdings.transfers.partial.remove(&from);
        if let Some(repair) = &mut self.repair {
            repair.deeds += 1;
        }
        let Holdings { held, routes, transfers, .. } = &mut self.holdings;
        *held = held.union(area);
        transfers.change_away(|away| away.without(area));
        if is_move && !area.without(&routes.home).is_empty() {
            transfers.begin_move();
        }
        self.free_released_cells();
        Ok(())
    }

    pub(super) fn note_away(&mut self, holder: GroupId, area: &Area) {
        let Holdings { routes, transfers, .. } = &mut self.holdings;
        let area = area.intersection(&routes.home);
        transfers.change_away(|away| away.without(&area));
        if !area.is_empty() {
            let away = transfers.away.entry(holder).or_default();
            *away = away.union(&area);
        }
    }

    /// Sends the first piece of an area that this region holds, if the channel has room. Returns that piece.
    pub(super) fn give(&mut self, to: GroupId, area: &Area, is_move: bool, urgency: Urgency) -> Area {
        if area.is_empty() || !self.has_room(to, urgency) {
            return Area::default();
        }
        let (piece, plots) = first_piece(self.world, self.grid, area);
        // Planted: a new map moves the right to generate, but not the chunks.
        let is_bare = is_move && planted!("chunk-generated-again");
        let mut parts = pack_plots(self.world, self.grid, if is_bare { &[] } else { &plots });
        let chunks = parts.pop().unwrap_or_default();
        let mut messages =
            parts.into_iter().map(Message::Part).chain([Message::Deed { area: piece.clone(), is_move, chunks }]);
        if !messages.all(|message| self.post(to, &message)) {
            return Area::default();
        }
        self.holdings.held = self.holdings.held.without(&piece);
        for plot in plots {
            if !self.keeps_copy(plot) {
                self.world.remove_plot(plot);
            }
        }
        piece
    }

    /// Sends the plots that a handler or a character waits for, and then a piece of the rest.
    pub(super) fn send_home(&mut self, pinned: &BTreeSet<Plot>) {
        let is_move = self.holdings.transfers.is_moving;
        let surplus = self.holdings.surplus();
        let mut is_done = true;
        if !surplus.is_empty() {
            let pinned = self.area_of(pinned);
            let requested = self.area_of(self.holdings.loans.asked_plots().chain(self.holdings.wishes.plots()));
            let awaited = requested.union(&self.holdings.copies.around_leavers);
            for (to, hop) in self.holdings.routes.hops.clone() {
                let mut left = surplus.intersection(&hop);
                let prompt = if is_move { left.intersection(&awaited) } else { left.clone() };
                left = left.without(&self.give(to, &prompt.without(&pinned), is_move, Urgency::Prompt));
                left = left.without(&self.give(to, &left.without(&pinned), is_move, Urgency::Bulk));
                is_done &= left.without(&pinned).is_empty();
                if is_move {
                    self.announce(to, left);
                }
            }
        }
        if is_done {
            self.holdings.transfers.is_moving = false;
            self.holdings.transfers.announced.clear();
        }
    }

    fn announce(&mut self, to: GroupId, area: Area) {
        if !area.is_empty() && !self.holdings.transfers.announced.contains(&to) && self.has_room(to, Urgency::Prompt) {
            self.holdings.transfers.announced.insert(to);
            self.post(to, &Message::Coming(area));
        }
    }
}

impl World {
    /// Whether a new map has given ground to other regions, which have not acknowledged all of it.
    #[must_use]
    pub fn sends_land(&self) -> bool {
        let Some(holdings) = self.resource::<Holdings>() else { return false };
        let mut waiting = self.state.channels.outboxes().flat_map(|(_, messages)| messages);
        ((holdings.transfers.is_moving || self.is_spare()) && !holdings.surplus().is_empty())
            || waiting.any(|message| matches!(Message::of(message), Some(Message::Deed { is_move: true, .. })))
    }
}
