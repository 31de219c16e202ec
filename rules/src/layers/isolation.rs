//! Decides whether a handler may commit although it has read copies of other regions' plots.
//!
//! A copy is late, so two handlers could each miss what the other has written. One that changes cells must therefore
//! hold all that it has read. So must one that moves goods, unless it is a system, which would borrow in every tick.
//! Any other handler uses copies as it uses ghosts, but a call never uses one that lacks its own player's edits.

use glam::IVec2;
use marchland_region_core::{Chunk, World};
use marchland_types::grid::Plot;

use super::edits::LOAN_LAPSE_MS;
use crate::data::Stored;
use crate::{Ctx, Entity, Message};

/// The chunks that a character remembers. A copy is late by a few ticks, in which a player edits far fewer.
const REMEMBERED_CHUNKS_MAX: usize = 32;

/// The chunks that a character's calls have changed, and of which other regions have copies. The character can reach
/// such a region before the new copy does.
#[derive(Message, Default)]
#[message(name = "MarchlandOwnEdits")]
pub(crate) struct OwnEdits {
    /// Oldest first.
    chunks: Vec<EditedChunk>,
}

#[derive(Message)]
#[message(name = "MarchlandEditedChunk")]
struct EditedChunk {
    plot: IVec2,
    layer: u32,
    version: u64,
}

impl EditedChunk {
    fn current(world: &World, plot: Plot, layer: u32) -> Self {
        let version = world.chunk(plot, layer).map_or(0, Chunk::version);
        Self { plot: IVec2::new(plot.x, plot.z), layer, version }
    }
}

impl Ctx<'_> {
    /// Whether the running handler will be rolled back and run again, because it lacks land.
    #[doc(hidden)]
    #[must_use]
    pub fn lacks_land(&self, has_succeeded: bool) -> bool {
        let handler = &self.edits.handler;
        if handler.plots.is_empty() {
            return false;
        }
        handler.is_rehearsal || self.misses_own_edit() || (has_succeeded && self.depends_on_copy())
    }

    fn depends_on_copy(&self) -> bool {
        let handler = &self.edits.handler;
        let mut copies = handler.plots.iter().filter(|plot| !self.raw.holds(**plot));
        if !handler.changed.is_empty() {
            return copies.next().is_some();
        }
        let moves_goods = self.moves.line_count() > handler.first_line;
        moves_goods && copies.any(|plot| !handler.is_system || !self.raw.hears_of(*plot))
    }

    /// The character whose call is running.
    pub(super) fn calling_character(&self) -> Option<Entity> {
        self.route.and(self.edits.handler.subject)
    }

    fn misses_own_edit(&self) -> bool {
        let Some(Stored(own)) = self.calling_character().and_then(|who| self.raw.get::<Stored<OwnEdits>>(who)) else {
            return false;
        };
        own.chunks.iter().any(|edited| {
            let plot = Plot { x: edited.plot.x, z: edited.plot.y };
            self.edits.handler.plots.binary_search(&plot).is_ok()
                && !self.raw.holds(plot)
                && EditedChunk::current(&self.raw, plot, edited.layer).version < edited.version
        })
    }

    /// For a handler that has changed cells, and is about to commit.
    pub(super) fn follow_up_changes(&mut self) {
        if let Some(who) = self.calling_character() {
            self.remember_own_edits(who);
        } else if self.edits.handler.is_system {
            self.keep_read_plots();
        }
    }

    fn remember_own_edits(&mut self, who: Entity) {
        let copied = self.edits.handler.changed.iter().filter(|(plot, _)| self.raw.is_copied(*plot));
        let new = Vec::from_iter(copied.map(|(plot, layer)| EditedChunk::current(&self.raw, *plot, *layer)));
        if new.is_empty() {
            return;
        }
        if self.raw.get::<Stored<OwnEdits>>(who).is_none() {
            self.raw.set(who, Stored(OwnEdits::default()));
        }
        let Some(Stored(OwnEdits { chunks })) = self.raw.get_mut::<Stored<OwnEdits>>(who) else { return };
        chunks.retain(|old| !new.iter().any(|it| it.plot == old.plot && it.layer == old.layer));
        chunks.extend(new);
        chunks.drain(..chunks.len().saturating_sub(REMEMBERED_CHUNKS_MAX));
    }

    /// A system would borrow the same plots again in a few ticks. Those that it has changed go home all the same,
    /// because only then do other regions see the change.
    fn keep_read_plots(&mut self) {
        let handler = &self.edits.handler;
        for plot in &handler.plots {
            if !handler.changed.iter().any(|(changed, _)| changed == plot) {
                self.raw.extend_loan(*plot, LOAN_LAPSE_MS);
            }
        }
    }
}
