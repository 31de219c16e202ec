//! Links the entities that a world spawned before it recorded their map objects.
//!
//! Such a world knows only the ids of the objects. An entity of the right kind is taken for an object's if it is
//! exactly in its place, or else if the two are the only ones in their region with these values.

use std::collections::{BTreeMap, BTreeSet};

use glam::Vec2;
use marchland_region_core::{World, Writer};

use super::objects::{Link, contains, with_outskirts};
use crate::data::Stored;
use crate::map::blueprint::MapEntity;
use crate::rules::record::Record;
use crate::{App, Bytes, Ctx, Entity};

/// Tells the storeys of a level apart.
const SAME_HEIGHT_M: f32 = 1.0;

#[derive(Default)]
pub(super) struct Adoption<'a> {
    in_place: Vec<(Entity, &'a MapEntity)>,
    pub(super) elsewhere: Vec<(Entity, &'a MapEntity)>,
    /// The objects in this region whose entities were not found.
    pub(super) missing: Vec<&'a MapEntity>,
}

impl<'a> Adoption<'a> {
    pub(super) fn find(world: &World, app: &App, all: &'a [MapEntity]) -> Self {
        let mut adoption = Self::default();
        let Some(record) = Record::of(world) else { return adoption };
        let spot = |kind: u32, [x, _, z]: [f32; 3]| [kind, x.to_bits(), z.to_bits()];
        let mut unlinked = BTreeMap::<_, Vec<_>>::new();
        for view in world.entities().filter(|view| world.get_at::<Stored<Link>>(view.slot).is_none()) {
            unlinked.entry(spot(view.identity.kind, view.body.position)).or_default().push(view);
        }
        // Those that the rules have spawned in the same place are younger.
        unlinked.values_mut().for_each(|views| views.sort_by_key(|view| view.identity.entity));

        let mut by_values = BTreeMap::<_, (Vec<_>, Vec<_>)>::new();
        for wanted in all.iter().filter(|it| record.map_objects.contains(&it.key)) {
            let place = wanted.place(app);
            let is_level = |y: f32| wanted.object.heights.is_none() || (y - place.y).abs() < SAME_HEIGHT_M;
            let there = unlinked.entry(spot(wanted.blueprint.kind, place.into())).or_default();
            if let Some(view) = there.extract_if(.., |view| is_level(view.body.position[1])).next() {
                adoption.in_place.push((view.identity.entity, wanted));
            } else if is_here(world, wanted) {
                by_values.entry((wanted.blueprint.kind, wanted.blueprint.values.clone())).or_default().0.push(wanted);
            }
        }

        let bundles =
            BTreeSet::from_iter(by_values.keys().map(|(kind, it)| (*kind, Vec::from_iter(it.keys().copied()))));
        for view in unlinked.values().flatten() {
            for (kind, codes) in bundles.iter().filter(|(kind, _)| *kind == view.identity.kind) {
                let values = codes.iter().filter_map(|code| Some((*code, stored(world, view.slot, *code)?))).collect();
                by_values.entry((*kind, values)).and_modify(|(_, entities)| entities.push(view.identity.entity));
            }
        }
        for (objects, entities) in by_values.into_values() {
            match (&objects[..], &entities[..]) {
                (&[wanted], &[entity]) => adoption.elsewhere.push((entity, wanted)),
                _ => adoption.missing.extend(objects),
            }
        }
        adoption
    }
}

fn is_here(world: &World, wanted: &MapEntity) -> bool {
    let area = world.own_ground().filter(|_| !world.is_spare()).map(|area| area.map(Vec2::from));
    let area = area.map(|area| if wanted.is_added { area } else { with_outskirts(world, area) });
    world.is_pooled() || area.is_some_and(|area| contains(area, wanted.object.position))
}

fn stored(world: &World, slot: u32, code: u32) -> Option<Bytes> {
    let mut out = Writer::new();
    world.put_component_at(slot, code, &mut out).then(|| out.into_vec().into())
}

impl Ctx<'_> {
    pub(crate) fn adopt_entities(&mut self) {
        let Adoption { in_place, elsewhere, .. } = Adoption::find(&self.raw, &self.rules.app, self.map_entities());
        in_place.into_iter().for_each(|(entity, wanted)| self.link(entity, wanted));
        for (entity, wanted) in elsewhere {
            if self.move_to_object(entity, wanted).is_ok() {
                self.link(entity, wanted);
            }
        }
    }
}
