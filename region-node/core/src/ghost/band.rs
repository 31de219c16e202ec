//! Indexes the entities near each neighbour, so that a batch costs only as much as has moved or changed.
//!
//! The index is not part of the state. It is built on first use, so followers have none.

use std::collections::BTreeMap;
use std::sync::Arc;

use marchland_proto::storage::Neighbour;
use marchland_types::EntityId;
use rustc_hash::{FxHashMap, FxHashSet};

use super::list::List;
use super::pages::{Pages, page_number};
use super::{is_lively, pack};
use crate::component::Component as _;
use crate::layer::Footprint;
use crate::world::state::State;
use crate::world::{EntityView, World};

#[derive(Default)]
pub(crate) struct Bands {
    bands: Vec<Band>,
    /// The slots that have changed since the bands were updated. Their order does not affect the result.
    changed: FxHashSet<u32>,
    /// It affects how ghosts are packed.
    behaviour: u32,
}

/// The entities that one neighbour is shown.
#[derive(Default)]
pub(super) struct Band {
    neighbour: Neighbour,
    /// By slot. It is never iterated.
    members: FxHashMap<u32, EntityId>,
    /// The slots of the members. Each is in one of these two.
    lively: BTreeMap<EntityId, u32>,
    still: BTreeMap<(u8, EntityId), u32>,
    /// The pages that have not changed since they were packed.
    packed: BTreeMap<u8, Arc<List>>,
    /// Those of the last batch, unless one has changed.
    pages: Option<Arc<Pages>>,
}

impl Bands {
    /// Runs whenever the state has settled. Writes alone do not count, because a leap of time writes every component.
    pub(crate) fn note_changes(&mut self, state: &State, map_changed: bool) {
        if map_changed || self.behaviour != state.behaviour() {
            *self = Self { behaviour: state.behaviour(), ..Self::default() };
        }
        if self.bands.is_empty() {
            return;
        }
        self.changed.extend(state.identities.changed());
        self.changed.extend(state.bodies.changed());
        let tags = state.components.on_ghosts.keys().chain([&Footprint::TAG]);
        for column in tags.filter_map(|tag| state.components.columns.get(tag)) {
            self.changed.extend(column.changed());
        }
    }

    /// A neighbour's band, up to date. `is_near` must depend only on the map, and an entity's body and footprint.
    pub(super) fn get(
        &mut self,
        world: &World,
        neighbour: &Neighbour,
        is_near: impl Fn(&Neighbour, EntityView<'_>) -> bool,
    ) -> &mut Band {
        let changed = Vec::from_iter(self.changed.drain());
        for band in &mut self.bands {
            // All removals come first, because an entity may have left and returned to another slot.
            changed.iter().for_each(|slot| band.remove(*slot));
            band.add(changed.iter().filter_map(|slot| world.at_slot(*slot)), &is_near);
        }
        let at = self.bands.iter().position(|band| band.neighbour == *neighbour).unwrap_or_else(|| {
            let mut band = Band { neighbour: *neighbour, ..Band::default() };
            band.add(world.entities(), &is_near);
            self.bands.push(band);
            self.bands.len() - 1
        });
        &mut self.bands[at]
    }
}

impl Band {
    fn add<'a>(
        &mut self,
        views: impl Iterator<Item = EntityView<'a>>,
        is_near: impl Fn(&Neighbour, EntityView<'_>) -> bool,
    ) {
        let neighbour = self.neighbour;
        for view in views.filter(|view| is_near(&neighbour, *view)) {
            let entity = view.identity.entity;
            self.members.insert(view.slot, entity);
            if is_lively(view.identity.character, view.body) {
                self.lively.insert(entity, view.slot);
            } else {
                self.still.insert((page_number(entity), entity), view.slot);
                self.drop_page_of(entity);
            }
        }
    }

    fn remove(&mut self, slot: u32) {
        if let Some(entity) = self.members.remove(&slot)
            && self.lively.remove(&entity).is_none()
        {
            self.still.remove(&(page_number(entity), entity));
            self.drop_page_of(entity);
        }
    }

    fn drop_page_of(&mut self, entity: EntityId) {
        self.packed.remove(&page_number(entity));
        self.pages = None;
    }

    pub(super) fn has(&self, slot: u32) -> bool {
        self.members.contains_key(&slot)
    }

    /// Their slots, in the order of their ids.
    pub(super) fn lively(&self) -> impl ExactSizeIterator<Item = u32> {
        self.lively.values().copied()
    }

    /// Their slots.
    pub(super) fn still(&self) -> impl ExactSizeIterator<Item = u32> {
        self.still.values().copied()
    }

    /// The still members, without the pages that would exceed `room_bytes`.
    pub(super) fn pages(&mut self, world: &World, mut room_bytes: usize) -> Arc<Pages> {
        if let Some(pages) = self.pages.as_ref().filter(|pages| !pages.is_truncated && pages.size_bytes <= room_bytes) {
            return pages.clone();
        }
        let mut is_truncated = false;
        let lists = std::array::from_fn(|number| {
            let list = self.page(world, number as u8);
            if list.bytes.len() > room_bytes {
                is_truncated = true;
                return Arc::default();
            }
            room_bytes -= list.bytes.len();
            list
        });
        self.pages.insert(Pages::new(lists, is_truncated, false)).clone()
    }

    fn page(&mut self, world: &World, number: u8) -> Arc<List> {
        let packed = self.packed.entry(number).or_insert_with(|| {
            let members = self.still.range((number, EntityId(0))..=(number, EntityId(u64::MAX)));
            let views = Vec::from_iter(members.filter_map(|(_, slot)| world.at_slot(*slot)));
            // Only a body that is not finite would be refused, and the state has none.
            Arc::new(List::read(&pack(&views, &world.state.components)).unwrap_or_default())
        });
        packed.clone()
    }
}
