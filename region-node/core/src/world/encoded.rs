//! Components and resources by their tags, for rules whose types are known only at run time.

use bytes::Bytes;
use marchland_types::{CellId, EntityId};

use super::World;
use super::query::Among;
use super::write::Undo;
use crate::codec::Writer;
use crate::component::{Column, OldRow, Opaque, RESOURCE_SLOT, Typed};
use crate::{Context, Game};

/// A column without a Rust type trusts the rules' own bytes. `None` if a typed one cannot decode them.
fn replace(column: &mut dyn Column, slot: u32, bytes: Bytes) -> Option<OldRow> {
    match column.as_any_mut().downcast_mut::<Typed<Opaque>>() {
        Some(column) => Some(column.table.replace(slot, Some(Opaque(bytes))).map(|old| Box::new(old) as _)),
        None => column.take_row(slot, &bytes).ok(),
    }
}

fn encoded(column: &dyn Column, slot: u32) -> Option<Bytes> {
    if let Some(column) = column.as_any().downcast_ref::<Typed<Opaque>>() {
        return column.table.get(slot).map(|row| row.0.clone());
    }
    let mut out = Writer::new();
    column.put_row(slot, &mut out).then(|| out.into_vec().into())
}

impl World {
    /// The stored form of a component of an entity, or of a ghost that carries its value.
    #[must_use]
    pub fn encoded(&self, entity: EntityId, tag: u32) -> Option<Bytes> {
        match self.slot_of(entity) {
            Some(slot) => encoded(&**self.state.components.columns.get(&tag)?, slot),
            None => self.state.borders.ghosts.details(entity)?.encoded(tag).map(Bytes::copy_from_slice),
        }
    }

    /// The stored form of a resource, once it has been written.
    #[must_use]
    pub fn encoded_resource(&self, tag: u32) -> Option<Bytes> {
        encoded(&**self.state.components.resources.get(&tag)?, RESOURCE_SLOT)
    }

    /// Like [`World::with`].
    #[must_use]
    pub fn with_tag(&self, tag: u32) -> Vec<EntityId> {
        let slots = self.state.components.columns.get(&tag).map(|column| column.slots()).unwrap_or_default();
        slots.into_iter().filter_map(|slot| Some(self.state.identities.get(slot)?.entity)).collect()
    }

    /// Like [`World::nearest_with`].
    pub fn nearest_with_tag(
        &self,
        tag: u32,
        center: [f32; 3],
        radius_m: f32,
        wanted: impl Fn(EntityId) -> bool,
    ) -> Option<EntityId> {
        let column = self.state.components.columns.get(&tag)?;
        let among = Among { has_slot: |slot| column.has_row(slot), tag: Some(tag) };
        self.nearest_by(among, center, radius_m, |near| wanted(near.entity))
    }

    /// All that [`World::nearest_with_tag`] chooses from, in the order in which it would choose them.
    #[must_use]
    pub fn near_with_tag(&self, tag: u32, center: [f32; 3], radius_m: f32) -> Vec<EntityId> {
        let Some(column) = self.state.components.columns.get(&tag) else { return Vec::new() };
        let among = Among { has_slot: |slot| column.has_row(slot), tag: Some(tag) };
        let mut found = Vec::new();
        self.each_among(among, center, radius_m, |near| found.extend(self.separated(center, radius_m, near)));
        // Floats that are not negative have the order of their bits.
        found.sort_unstable_by_key(|near| (near.distance_sq.to_bits(), near.slot, near.entity));
        found.into_iter().map(|near| near.entity).collect()
    }

    /// The most entities and ghosts that a search around a place looks at. All replicas get the same number.
    #[must_use]
    pub fn search_size(&self, [x, z]: [f32; 2], radius_m: f32) -> usize {
        let mut count = self.state.borders.ghosts.iter().map(|(_, shown)| shown.count()).sum::<usize>();
        let [low, high] = [-radius_m, radius_m].map(|offset| CellId::of(x + offset, z + offset));
        self.index.in_rectangle(low, high, |_| count += 1);
        count
    }

    /// A position in the running handler's writes, for [`World::written_since`].
    #[must_use]
    pub fn write_count(&self) -> usize {
        self.journal_len()
    }

    /// The tag of each component that the running handler has written since then, with its entity. A resource has none.
    pub fn written_since(&self, count: usize) -> impl Iterator<Item = (Option<EntityId>, u32)> {
        let writes = self.journal.as_ref().and_then(|journal| journal.get(count..)).unwrap_or_default();
        writes.iter().filter_map(|write| match write {
            Undo::Component(tag, slot, _) => Some((Some(self.state.identities.get(*slot)?.entity), *tag)),
            Undo::Resource(tag, _) => Some((None, *tag)),
            Undo::Slot(_) | Undo::Identity(..) | Undo::Body(..) | Undo::Mover(..) | Undo::Session(..) => None,
            Undo::Inventory(..) | Undo::TimerStarted(_) | Undo::TimerStopped(..) | Undo::Stream(..) => None,
            Undo::Land(_) => None,
        })
    }
}

impl<G: Game> Context<'_, G> {
    /// Sets a component to bytes that these rules have encoded, or removes it. False if the entity is not here, or the
    /// component is not registered.
    pub fn replace_encoded(&mut self, entity: EntityId, tag: u32, bytes: Option<Bytes>) -> bool {
        let Some(slot) = self.world.slot_of(entity) else { return false };
        let Some(column) = self.world.state.components.columns.get_mut(&tag) else { return false };
        let old = match bytes {
            Some(bytes) => replace(&mut **column, slot, bytes),
            None => Some(column.remove(slot)),
        };
        old.map(|old| self.world.note(|| Undo::Component(tag, slot, old))).is_some()
    }

    /// The same for a resource.
    pub fn replace_encoded_resource(&mut self, tag: u32, bytes: Bytes) -> bool {
        let column = self.world.state.components.resources.get_mut(&tag);
        let old = column.and_then(|column| replace(&mut **column, RESOURCE_SLOT, bytes));
        old.map(|old| self.world.note(|| Undo::Resource(tag, old))).is_some()
    }
}
