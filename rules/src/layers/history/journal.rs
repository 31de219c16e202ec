//! A region's side of the history: which character is responsible for an edit, and the edits that are not sent yet.

use glam::IVec2;
use marchland_region_core::{OCCUPANCY, hash};
use marchland_types::grid::CellRect;

use super::store::{ANONYMOUS, Batch, Edit, History};
use crate::data::Stored;
use crate::delivery::batches::{Batches, Packed};
use crate::mail::{Address, Mail};
use crate::wire::Field;
use crate::{Bytes, CharacterId, Ctx, Entity, Error, Message, Result};

/// With so many unsent batches, about 65,000 edits, the region refuses those of players.
const UNSENT_MAX: usize = 1024;

/// The character that has caused an entity to be spawned. It is responsible for what the entity's handlers do.
#[derive(Message)]
#[message(name = "MarchlandAuthor")]
pub(crate) struct Author {
    character: CharacterId,
}

#[derive(Message, Default)]
#[message(name = "MarchlandCellJournal")]
pub(crate) struct CellJournal {
    /// Each is a [`Batch`].
    unsent: Vec<Packed>,
}

impl Batches for CellJournal {
    fn batches(&self) -> &[Packed] {
        &self.unsent
    }

    fn batches_mut(&mut self) -> &mut Vec<Packed> {
        &mut self.unsent
    }

    fn mails(_: &Ctx<'_>, batch: &Packed) -> Vec<Mail> {
        // Any group sorts the edits by block, which saves the tick that work. The hash spreads it over all of them.
        let mail = Mail::encoded(Address::of::<History>(""), Batch::CODE, batch.body.clone());
        vec![mail.placed_by(hash(0, &batch.body))]
    }
}

impl Ctx<'_> {
    /// The character that is responsible for the running handler. It is always `None` in a game without layers.
    pub(crate) fn author(&self) -> Option<CharacterId> {
        self.raw.grid()?;
        let handler = &self.edits.handler;
        self.edits.cause.or(self.caller).or(handler.despawned_author).or_else(|| self.author_of(handler.subject?))
    }

    /// The responsible character, unless an entity's handlers are credited to that one anyway.
    pub(crate) fn other_author_than(&self, entity: Entity) -> Option<CharacterId> {
        self.author().filter(|author| self.author_of(entity) != Some(*author))
    }

    pub(super) fn author_of(&self, entity: Entity) -> Option<CharacterId> {
        self.character_id(entity).or_else(|| Some(self.raw.get::<Stored<Author>>(entity)?.0.character))
    }

    /// Makes a character responsible for the handlers in `work`, whatever entities they run for.
    #[inline]
    pub(crate) fn caused_by<T>(&mut self, author: Option<CharacterId>, work: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::replace(&mut self.edits.cause, author);
        let result = work(self);
        self.edits.cause = outer;
        result
    }

    pub(crate) fn note_spawn(&mut self, entity: Entity) {
        if let Some(character) = self.author() {
            self.raw.set(entity, Stored(Author { character }));
        }
    }

    /// The entity still exists.
    pub(crate) fn note_despawn(&mut self, entity: Entity) {
        if self.raw.grid().is_some() && self.edits.handler.subject == Some(entity) {
            self.edits.handler.despawned_author = self.author_of(entity);
        }
        self.note_vacating(entity);
    }

    /// The entity still has its cells.
    pub(in crate::layers) fn note_vacating(&mut self, entity: Entity) {
        if let Some(cells) = self.raw.footprint(entity) {
            self.note_footprint(entity, cells, true);
        }
    }

    pub(in crate::layers) fn note_footprint(&mut self, entity: Entity, cells: CellRect, is_vacating: bool) {
        let Some(by) = self.author() else { return };
        let id = Bytes::copy_from_slice(&entity.0.to_le_bytes());
        let (before, after) = if is_vacating { (id, Bytes::new()) } else { (Bytes::new(), id) };
        for cell in cells.cells() {
            let mut edit = self.edit(by, OCCUPANCY, cell.into(), before.clone(), after.clone());
            edit.order += u64::from(is_vacating);
            edit.footprint = Some(cells.into());
            self.edits.made.push(edit);
        }
    }

    /// Describes a write that has just been made.
    pub(in crate::layers) fn edit(
        &self,
        by: CharacterId,
        layer: u32,
        cell: IVec2,
        before: Bytes,
        after: Bytes,
    ) -> Edit {
        let chunk = self.raw.grid().and_then(|grid| self.raw.chunk(grid.plot_of(cell.into()), layer));
        let order = 2 * chunk.map_or(1, |chunk| chunk.version());
        Edit {
            map: self.serial(),
            layer,
            cell,
            order,
            time: self.now(),
            by,
            before,
            after,
            footprint: None,
            undoes: 0,
            is_by_game: false,
        }
    }

    /// The game has just overwritten a player's edit. If the history has no room for that, the cell's cleared mark
    /// still protects it until a player edits it again.
    pub(in crate::layers) fn note_overwriting(&mut self, layer: u32, cell: IVec2) {
        if CellJournal::waiting(&self.raw).len() < UNSENT_MAX {
            let edit = self.edit(ANONYMOUS, layer, cell, Bytes::new(), Bytes::new());
            self.edits.made.push(Edit { is_by_game: true, ..edit });
        }
    }

    /// Fails the handler if the history has no room for a player's edit.
    pub(in crate::layers) fn check_history(&mut self) -> Result {
        if CellJournal::waiting(&self.raw).len() >= UNSENT_MAX && self.author().is_some() {
            return Err(self.edits.handler.fail(Error::Congested));
        }
        Ok(())
    }

    /// Stores the edits of one call from the engine, with one copy of the resource.
    pub(in crate::layers) fn store_edits(&mut self) {
        let edits = std::mem::take(&mut self.edits.made);
        let journal = self.batches_mut::<CellJournal>();
        let mut record = Vec::with_capacity(64);
        for edit in edits {
            record.clear();
            edit.write_field(Batch::EDITS_FIELD, true, &mut record);
            Packed::add(&mut journal.unsent, &record);
        }
        // Each edit copies the list of batches, so full ones leave at once.
        if journal.unsent.len() > 1 || journal.unsent.iter().any(Packed::is_full) {
            self.send_edits(true);
        } else {
            self.send_batches_soon::<CellJournal>();
        }
    }

    pub(crate) fn send_edits(&mut self, are_due: bool) {
        // A patch can remove the services with the last layer.
        if self.rules.has_services() {
            self.send_batches::<CellJournal>(are_due);
        }
    }
}
