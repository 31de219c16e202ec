//! Reads components and resources.

use std::collections::BTreeSet;

use marchland_types::EntityId;

use super::query::Among;
use super::write::Undo;
use super::{GHOST_SLOT, Near, World};
use crate::codec::Writer;
use crate::component::{Cell, Component, RESOURCE_SLOT};

/// What has a limit on its size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Measured {
    /// All components of the entity in this slot.
    Slot(u32),
    /// The resource with this tag.
    Resource(u32),
}

impl World {
    /// A component of an entity.
    #[must_use]
    pub fn get<C: Component>(&self, entity: EntityId) -> Option<&C> {
        let table = self.state.components.typed::<C>().filter(|table| table.len() > 0)?;
        table.get(self.slot_of(entity)?).map(|row| &row.0)
    }

    /// The same for the entity in a slot.
    #[must_use]
    pub fn get_at<C: Component>(&self, slot: u32) -> Option<&C> {
        self.state.components.typed::<C>()?.get(slot).map(|row| &row.0)
    }

    /// Like [`World::nearest`], among the entities and ghosts that have a component. `wanted` also gets its value,
    /// unless that is on a ghost which does not carry it.
    pub fn nearest_with<C: Component>(
        &self,
        center: [f32; 3],
        radius_m: f32,
        mut wanted: impl FnMut(EntityId, Option<&C>) -> bool,
    ) -> Option<EntityId> {
        let table = self.state.components.typed::<C>()?;
        let among = Among { has_slot: |slot| table.get(slot).is_some(), tag: Some(C::TAG) };
        self.nearest_by(among, center, radius_m, |Near { entity, slot, .. }| match slot {
            GHOST_SLOT => wanted(entity, self.get_on_ghost(entity)),
            slot => table.get(slot).is_some_and(|row| wanted(entity, Some(&row.0))),
        })
    }

    /// All entities that have a component, by slot.
    pub fn with<C: Component>(&self) -> impl Iterator<Item = (EntityId, &C)> {
        self.state.components.typed::<C>().into_iter().flat_map(|table| {
            table.iter().filter_map(|(slot, row)| Some((self.state.identities.get(slot)?.entity, &row.0)))
        })
    }

    /// All entities whose component passes a test, by slot. The other entities cost only that test.
    pub fn with_wanted<C: Component>(&self, wanted: impl Fn(&C) -> bool) -> impl Iterator<Item = (EntityId, &C)> {
        let rows = self.state.components.typed::<C>().into_iter().flat_map(|table| table.iter());
        let wanted = rows.filter(move |(_, row)| wanted(&row.0));
        wanted.filter_map(|(slot, row)| Some((self.state.identities.get(slot)?.entity, &row.0)))
    }

    /// Whether an entity has the component with this tag. A ghost shows only those that
    /// [`Registry::add_on_ghosts`](crate::Registry::add_on_ghosts) registered.
    #[must_use]
    pub fn has_component(&self, entity: EntityId, tag: u32) -> bool {
        match self.slot_of(entity) {
            Some(slot) => self.state.components.columns.get(&tag).is_some_and(|column| column.has_row(slot)),
            None => self.state.borders.ghosts.details(entity).is_some_and(|details| details.has(tag)),
        }
    }

    /// The value of a component that a ghost carries.
    #[must_use]
    pub fn get_on_ghost<C: Component>(&self, entity: EntityId) -> Option<&C> {
        let row = self.state.borders.ghosts.details(entity)?.value(C::TAG, &self.state.components)?;
        row.downcast_ref::<Cell<C>>().map(|row| &row.0)
    }

    /// Appends the encoded component of the entity in a slot. Returns whether the entity has it.
    pub fn put_component_at(&self, slot: u32, tag: u32, out: &mut Writer) -> bool {
        self.state.components.columns.get(&tag).is_some_and(|column| column.put_row(slot, out))
    }

    /// The encoded size of all components of the entity in a slot, in bytes.
    #[must_use]
    pub fn components_len(&self, slot: u32) -> usize {
        let mut out = Writer::new();
        for column in self.state.components.columns.values() {
            column.put_row(slot, &mut out);
        }
        out.as_slice().len()
    }

    /// Whether something takes more bytes than it did at a [`World::write_count`] of the running handler.
    #[must_use]
    pub fn has_grown_since(&self, count: usize, measured: Measured) -> bool {
        let registry = &self.state.components;
        let (mut seen, mut before, mut now) = (BTreeSet::new(), 0, Writer::new());
        for write in self.journal.as_ref().and_then(|journal| journal.get(count..)).unwrap_or_default() {
            let (columns, tag, slot, old) = match write {
                Undo::Component(tag, slot, old) if measured == Measured::Slot(*slot) => {
                    (&registry.columns, tag, *slot, old)
                }
                Undo::Resource(tag, old) if measured == Measured::Resource(*tag) => {
                    (&registry.resources, tag, RESOURCE_SLOT, old)
                }
                _ => continue,
            };
            if seen.insert(*tag) {
                before += columns[tag].old_row_len(old);
                columns[tag].put_row(slot, &mut now);
            }
        }
        now.as_slice().len() > before
    }

    /// A resource, once it has been written.
    #[must_use]
    pub fn resource<R: Component>(&self) -> Option<&R> {
        self.state.components.resource()
    }
}
