//! Links the entities that a world spawned before it recorded their map objects.
//!
//! Such a world knows only the ids of the objects. An entity of the right kind is taken for an object's if it is
//! exactly in its place, or else if the two are the only ones in their region with these values.

use std::collections::{BTreeMap, BTreeSet};

use glam::Vec2;
use marchland_region_core::{World, Writer};

use crate::data::Stored;
use crate::instances::travel::WORLD_CODE;
use crate::map::areas::Inside;
use crate::map::blueprint::MapEntity;
use crate::map::saved::SavedObject;
use crate::patch::changes::item;
use crate::patch::objects::{Link, contains, with_outskirts};
use crate::patch::plan::{ITEMS_MAX, note};
use crate::patch::{PatchChange, PatchItem, PatchSubject};
use crate::record::Record;
use crate::{App, Bytes, Ctx, Entity, Rules};

/// The first behaviour whose entities have links.
const LINKED_SINCE: u32 = 6;
const UPDATE_FIRST: &str =
    "The world is from an earlier release: upgrade it once with its current content, and then patch it";
/// Tells the storeys of a level apart.
const SAME_HEIGHT_M: f32 = 1.0;

#[derive(Default)]
struct Adoption<'a> {
    in_place: Vec<(Entity, &'a MapEntity)>,
    elsewhere: Vec<(Entity, &'a MapEntity)>,
    /// The objects in this region whose entities were not found.
    missing: Vec<&'a MapEntity>,
}

impl<'a> Adoption<'a> {
    fn find(world: &World, app: &App, all: &'a [MapEntity]) -> Self {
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
    let area = if world.is_spare() { None } else { world.own_ground().map(|area| area.map(Vec2::from)) };
    let area = area.map(|area| if wanted.is_added { area } else { with_outskirts(world, area) });
    world.is_pooled() || area.is_some_and(|area| contains(area, wanted.object.position))
}

fn stored(world: &World, slot: u32, code: u32) -> Option<Bytes> {
    let mut out = Writer::new();
    world.put_component_at(slot, code, &mut out).then(|| out.into_vec().into())
}

/// What an adoption adds to the plan of an upgrade.
#[derive(Default)]
pub(crate) struct AdoptionPlan {
    pub(crate) items: Vec<PatchItem>,
    pub(crate) refusals: Vec<String>,
}

impl AdoptionPlan {
    /// `map` is the name by which the region knows its map.
    pub(super) fn new(rules: &Rules, world: &World, record: &Record, map: &str) -> Self {
        let mut result = Self::default();
        let plan = rules.app.templates.named(map).ok();
        if world.is_pooled() && plan.is_none() {
            return result;
        }
        let (_, land) = rules.atlas().map(plan.map_or(WORLD_CODE, |(code, _)| code));
        let mut inside = world.with::<Stored<Inside>>().flat_map(|(_, inside)| &inside.0.ids);
        if rules.app.areas.has_exits()
            && let Some(id) = inside.find(|id| !land.areas.by_id.contains_key(id))
        {
            result.refusals.push(format!("a character is inside the deleted area {map}/{id}. {UPDATE_FIRST}"));
        }
        if plan.is_some_and(|(_, plan)| plan.is_removed()) {
            return result;
        }
        let all = plan.map_or(&rules.map_entities, |(_, plan)| &plan.map_entities);
        if let Some(key) = record.map_objects.difference(&all.iter().map(|it| it.key).collect()).next() {
            let id = *key as u32;
            result.refusals.push(format!("the entity of the deleted object {map}/{id} is unknown. {UPDATE_FIRST}"));
        }
        let Adoption { elsewhere, missing, .. } = Adoption::find(world, &rules.app, all);
        let label = |object| SavedObject::of(object, false).label(map);
        for (_, wanted) in elsewhere {
            let moved = item(PatchSubject::Object, label(&wanted.object), PatchChange::Moved, Vec::new());
            result.items.push(PatchItem { entities: 1, ..moved });
        }
        if let Some(door) = missing.iter().find(|wanted| wanted.is_wall(&rules.app)) {
            let door = label(&door.object);
            result.refusals.push(format!("the wall of object {door} is not in its place. {UPDATE_FIRST}"));
        }
        let lost = |label| note(format!("object {label} has no entity in its place, so none will follow its changes"));
        result.items.extend(missing.iter().take(ITEMS_MAX).map(|wanted| lost(label(&wanted.object))));
        result
    }
}

impl Rules {
    /// It is empty for a region whose entities have links.
    pub(crate) fn plan_adoption(&self, world: &World, record: &Record, map: &str) -> AdoptionPlan {
        if world.behaviour() < LINKED_SINCE {
            AdoptionPlan::new(self, world, record, map)
        } else {
            AdoptionPlan::default()
        }
    }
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
