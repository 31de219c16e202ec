//! Decides which edges receive hidden entities, which only a limited audience may see.
//!
//! A cell's part is built once for all edges that follow the cell, so it holds nothing hidden. A hidden entity goes to
//! the edges that have a client in its audience, in this region or an adjacent one. Such entities are few, so each is
//! always sent as a whole record.
//!
//! Invariant: an edge without such a client receives nothing about the entity, not even that it moved or left. An edge
//! that could see the entity until then is told that it left.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::cluster::{CellEvent, CellPart, EntityRecord, HandedOff, RegionBatch};
use marchland_types::{CellId, CharacterId};

use super::TickChanges;

/// Entities that have an audience, by slot.
#[derive(Debug, Default)]
pub(super) struct Hidden(BTreeMap<u32, Veiled>);

#[derive(Debug)]
struct Veiled {
    audience: Vec<u64>,
    cell: CellId,
}

/// Hidden entities that an edge knows, with the cell in which it has each.
pub(super) type Shown = BTreeMap<u32, CellId>;

/// What a tick did to hidden entities.
#[derive(Debug, Default)]
pub(super) struct Secrets {
    /// Came, moved, or look otherwise.
    changed: BTreeSet<u32>,
    left: Vec<u32>,
    handed: Vec<HandedOff>,
    /// Are for everybody from now on.
    revealed: Vec<u32>,
    events: Vec<(CellEvent, CellId)>,
}

impl Hidden {
    /// Of a region that this node has just come to own.
    pub(super) fn new(entities: impl Iterator<Item = (EntityRecord, CellId)>) -> Self {
        let veiled = entities.filter_map(|(record, cell)| {
            let audience = record.audience?.characters;
            Some((record.slot, Veiled { audience, cell }))
        });
        Self(veiled.collect())
    }

    /// Takes out of a tick's changes what is not for everybody.
    pub(super) fn take(&mut self, changes: &mut TickChanges) -> Secrets {
        let mut secrets = Secrets::default();
        let TickChanges { moved, entities, appeared_hidden, left, handed, events, .. } = changes;
        // Edges know these: to clients that may not see them any more, they leave.
        let mut covered = BTreeSet::new();
        entities.retain(|(record, cell)| {
            let slot = record.slot;
            let Some(audience) = &record.audience else {
                secrets.revealed.extend(self.0.remove(&slot).map(|_| slot));
                return true;
            };
            let veiled = Veiled { audience: audience.characters.clone(), cell: *cell };
            if self.0.insert(slot, veiled).is_none() && !appeared_hidden.contains(&slot) {
                covered.insert(slot);
                left.push((slot, *cell));
            }
            secrets.changed.insert(slot);
            false
        });
        if !self.0.is_empty() {
            moved.retain(|(motion, cell, previous)| {
                let Some(veiled) = self.0.get_mut(&motion.slot) else { return true };
                veiled.cell = *cell;
                secrets.changed.insert(motion.slot);
                if let Some(previous) = *previous
                    && covered.contains(&motion.slot)
                {
                    left.push((motion.slot, previous));
                }
                false
            });
            left.retain(|(slot, _)| {
                let is_hidden = !covered.contains(slot) && self.0.remove(slot).is_some();
                if is_hidden {
                    secrets.left.push(*slot);
                }
                !is_hidden
            });
            handed.retain(|(handed, _)| {
                let is_hidden = self.0.remove(&handed.slot).is_some();
                if is_hidden {
                    secrets.handed.push(*handed);
                }
                !is_hidden
            });
        }
        let (hidden, public) = std::mem::take(events).into_iter().partition(|(event, _)| event.audience.is_some());
        (secrets.events, *events) = (hidden, public);
        secrets
    }

    /// Adds to an edge's batch what its clients may see. `all`: not only what changed, for a client may see more or
    /// less than before.
    pub(super) fn show(&self, secrets: &Secrets, all: bool, edge: Edge<'_>, batch: &mut RegionBatch) {
        let Edge { cells, shown, has, record } = edge;
        for slot in &secrets.revealed {
            shown.remove(slot);
        }
        for slot in &secrets.left {
            if let Some(cell) = shown.remove(slot) {
                part(batch, cell).left.push(*slot);
            }
        }
        for handed in &secrets.handed {
            if let Some(cell) = shown.remove(&handed.slot) {
                part(batch, cell).handed.push(*handed);
            }
        }
        let may_see = |audience: &[u64]| audience.iter().any(|character| has(CharacterId(*character)));
        let mut look_at = |slot: u32, veiled: &Veiled| {
            if cells.contains(&veiled.cell) && may_see(&veiled.audience) {
                let is_news = secrets.changed.contains(&slot) || !shown.contains_key(&slot);
                if let Some(record) = is_news.then(|| record(slot)).flatten() {
                    part(batch, veiled.cell).entities.push(record);
                    shown.insert(slot, veiled.cell);
                }
            } else if let Some(cell) = shown.remove(&slot) {
                part(batch, cell).left.push(slot);
            }
        };
        if all {
            self.0.iter().for_each(|(slot, veiled)| look_at(*slot, veiled));
        } else {
            let changed = secrets.changed.iter().filter_map(|slot| Some((*slot, self.0.get(slot)?)));
            changed.for_each(|(slot, veiled)| look_at(slot, veiled));
        }
        for (event, cell) in &secrets.events {
            if cells.contains(cell) && event.audience.as_ref().is_some_and(|audience| may_see(&audience.characters)) {
                part(batch, *cell).events.push(event.clone());
            }
        }
    }
}

/// An edge, as far as hidden things are concerned.
pub(super) struct Edge<'a> {
    /// It follows these.
    pub(super) cells: &'a BTreeSet<CellId>,
    /// It knows these.
    pub(super) shown: &'a mut Shown,
    /// Whether it has this client.
    pub(super) has: &'a dyn Fn(CharacterId) -> bool,
    /// An entity as it is now.
    pub(super) record: &'a dyn Fn(u32) -> Option<EntityRecord>,
}

/// A cell's part of a batch, which may have none yet.
fn part(batch: &mut RegionBatch, cell: CellId) -> &mut CellPart {
    let packed = cell.pack();
    let at = batch.cells.iter().position(|part| part.cell == packed).unwrap_or_else(|| {
        batch.cells.push(CellPart { cell: packed, ..CellPart::default() });
        batch.cells.len() - 1
    });
    &mut batch.cells[at]
}
