//! The copies of cells that a handler has read. It fails if it has changed one and not stored it.
//!
//! A cell is not [live](crate::live) like a component, because a changed copy can be meant for its own cell or as a
//! template for others. A guess would either pay for a vein twice, or overwrite the template's cell.

use std::sync::Arc;

use marchland::{Bytes, IVec2, code_of};
use marchland_gdscript::{Handle, Value, WATCHER_ALL};
use rustc_hash::FxHashMap;

use crate::game::Class;
use crate::run::{Env, Outcome, misuse};

/// That of the first copy. The lower watchers are those of components and resources.
const FIRST_WATCHER: u32 = 1 << 31;

/// The code of a layer's name, and a cell.
type Place = (u32, IVec2);

#[derive(Default)]
pub(crate) struct CellCopies {
    copies: Vec<CellCopy>,
    by_object: FxHashMap<Handle, usize>,
    /// For each cell that was set to another object: the number of copies then. Those of that cell are out of date.
    replaced: FxHashMap<Place, usize>,
    /// Whether the script has written to a value that has several watchers, which can be a part of any copy.
    has_shared_write: bool,
}

struct CellCopy {
    place: Place,
    class: Arc<Class>,
    object: Value,
    read: Bytes,
    /// The values with which it was passed to `set_cell`. A failed attempt can bring it back to any of them.
    stored: Vec<Vec<u8>>,
    is_written: bool,
}

impl CellCopies {
    pub(crate) fn clear(&mut self) {
        // Clearing a map takes as long as its capacity, and most handlers read no cell.
        if !self.copies.is_empty() {
            self.copies.clear();
            self.by_object.clear();
            self.replaced.clear();
        }
        self.has_shared_write = false;
    }

    /// Takes the watchers of copies out of those that the machine has notified.
    pub(crate) fn take_writes(&mut self, notified: &mut Vec<u32>) {
        self.has_shared_write |= notified.contains(&WATCHER_ALL);
        for watcher in notified.extract_if(.., |watcher| (FIRST_WATCHER..WATCHER_ALL).contains(watcher)) {
            if let Some(copy) = self.copies.get_mut((watcher - FIRST_WATCHER) as usize) {
                copy.is_written = true;
            }
        }
    }

    /// The script has set a cell to an object, whose stored form is `stored`.
    pub(crate) fn note_stored(&mut self, layer: &str, cell: IVec2, object: Value, stored: Vec<u8>) {
        if self.copies.is_empty() {
            return;
        }
        let place = (code_of(layer), cell);
        if let Value::Object(_, handle) = object
            && let Some(&at) = self.by_object.get(&handle)
        {
            self.copies[at].stored.push(stored);
            if self.copies[at].place == place {
                return;
            }
        }
        self.replaced.insert(place, self.copies.len());
    }
}

impl Env<'_, '_, '_> {
    /// Makes the object for a cell that has been read.
    pub(crate) fn copy_cell(&mut self, layer: &str, cell: IVec2, class: Arc<Class>, read: Bytes) -> Outcome<Value> {
        let at = self.host.session.live.cells.copies.len();
        let object = self.watching_as(FIRST_WATCHER + at as u32, |e| e.decode(&class.layout, &read))?;
        let cells = &mut self.host.session.live.cells;
        if let Value::Object(_, handle) = object {
            cells.by_object.insert(handle, at);
        }
        let place = (code_of(layer), cell);
        cells.copies.push(CellCopy { place, class, object, read, stored: Vec::new(), is_written: false });
        Ok(object)
    }

    /// For the end of a handler, after [`Env::write_back`].
    pub(crate) fn check_cell_copies(&mut self) -> Outcome<()> {
        for at in 0..self.host.session.live.cells.copies.len() {
            let cells = &self.host.session.live.cells;
            let CellCopy { place, ref class, object, is_written, .. } = cells.copies[at];
            let may_differ = is_written || cells.has_shared_write;
            if !may_differ || cells.replaced.get(&place).is_some_and(|count| at < *count) {
                continue;
            }
            let class = class.clone();
            let present = self.encode(&class.layout, object)?;
            let copy = &self.host.session.live.cells.copies[at];
            if present != copy.read && !copy.stored.contains(&present) {
                let (name, IVec2 { x, y }) = (class.ty.name, place.1);
                return misuse(format!(
                    "the {name} of cell ({x}, {y}) was changed, but not stored; `ctx.cell` returns a copy, so pass \
                     it to `ctx.set_cell` after the change"
                ));
            }
        }
        Ok(())
    }
}
