//! One region's view of an upgrade: what it changes, how much that affects here, and why it must be refused.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::codes::PARKED_REASON;
use marchland_region_core::{RulesId, World};

use super::changes::item;
use super::manifest::{Manifest, SavedMap, all_tables};
use super::objects::Link;
use super::{PatchChange, PatchItem, PatchSubject as Subject};
use crate::data::Stored;
use crate::instances::packing::ParkedTemplates;
use crate::instances::travel::WORLD;
use crate::layers::postponed::AwaitingLand;
use crate::map::areas::Entered;
use crate::map::saved::SavedObject;
use crate::record::{KEEPER, Record, key};
use crate::schema::{Role, StoredType};
use crate::{Change, Rules, Vec2, code_of};

/// The changes that are listed. With the counts, which are smaller, they must fit into one message.
pub(crate) const ITEMS_MAX: usize = 4096;

/// Of their names and details together.
const TEXT_MAX_BYTES: usize = 1 << 20;

pub(crate) fn note(text: impl Into<String>) -> PatchItem {
    item(Subject::Note, text, PatchChange::Added, Vec::new())
}

struct Planner<'a> {
    rules: &'a Rules,
    world: &'a World,
    record: &'a Record,
    /// As the region knows it now.
    map: &'a str,
    items: Vec<PatchItem>,
    refusals: Vec<String>,
}

impl Rules {
    pub(crate) fn plan_patch(
        &self,
        world: &World,
        from: RulesId,
        running: Option<&Self>,
    ) -> Result<Vec<PatchItem>, String> {
        let empty = Record::default();
        let record = Record::of(world).unwrap_or(&empty);
        let map = world.instance().map_or(WORLD, |instance| &instance.template);
        let adoption = self.plan_adoption(world, record, map);
        let mut planner =
            Planner { rules: self, world, record, map, items: adoption.items, refusals: adoption.refusals };
        // With unchanged rules, nothing is lost that the world has not lost already.
        if from.fits(self) {
            return Ok(planner.items);
        }
        planner.refusals.extend(self.check_asset_history(world, record));
        planner.check_exits();
        planner.refusals.extend(AwaitingLand::check_patch(world, &self.app).err());
        if Change::FollowedRules.is_in(world.behaviour()) {
            planner.refusals.extend(self.try_region(world, record).err());
        }
        if world.region() == KEEPER {
            planner.check_parked();
            planner.refusals.extend(self.try_generators(world).err());
            planner.compare(running.filter(|running| from.fits(*running)));
        }
        planner.count();
        if planner.refusals.is_empty() && world.resource::<Stored<ParkedTemplates>>().is_some_and(|it| it.0.is_behind())
        {
            return Err(PARKED_REASON.into());
        }
        let refusals = Vec::from_iter(BTreeSet::from_iter(planner.refusals).into_iter().take(10));
        if refusals.is_empty() { Ok(planner.items) } else { Err(refusals.join("; ")) }
    }
}

impl Planner<'_> {
    fn check_parked(&mut self) {
        let parked = self.world.resource::<Stored<ParkedTemplates>>().into_iter().flat_map(|it| &it.0.names);
        self.refusals.extend(parked.filter(|name| self.rules.app.templates.named(name).is_err()).map(|name| {
            format!(
                "an instance of {name} is parked, but the game has no such template. Close it with \
                 `admin instance despawn`"
            )
        }));
    }

    fn compare(&mut self, running: Option<&Rules>) {
        let Self { rules, record, .. } = *self;
        self.items.extend(rules.warnings().iter().flat_map(|warning| warning.lines()).map(note));
        for StoredType { name, .. } in rules.app.stored.iter().filter(|it| rules.app.past.has_edited_migration(it)) {
            self.items.push(note(format!(
                "a `migrate` of {name}, or code that it uses, has changed. That concerns only the values that are not \
                 migrated yet, such as those of offline characters. To change all values, add another migration"
            )));
        }
        let Some(mut old) = Manifest::stored_in(self.world) else {
            self.items
                .push(note("the world has not recorded its rows, objects and settings yet, so they are not compared"));
            return self.items.extend(rules.unrecorded_changes(record));
        };
        let mut new = Manifest::of(rules);
        if let Some(running) = running {
            old.tables = all_tables(running);
            new.tables = all_tables(rules);
        }
        self.check_time_zones(&old, &new);
        self.check_parked_cells(&old);
        self.refusals.extend(rules.revealed_tiles(&old.layers));
        self.refusals.extend(rules.app.shown_classes.lost_values(&old.variables));
        let mut heirs = BTreeMap::new();
        for (name, was) in &old.maps {
            let current = rules.current_map(name);
            let Some(is) = new.maps.get(current) else { continue };
            if let Some(other) = heirs.insert(current, name) {
                self.refusals.push(format!("the maps {other} and {name} cannot both become {current}; remove one"));
            }
            self.refusals.extend(self.check_origin(current, was, is));
        }
        self.list(rules.changes(record, &old, &new));
    }

    /// A region refuses another size for its own cells. A parked instance could only fail to wake.
    fn check_parked_cells(&mut self, old: &Manifest) {
        for name in self.world.resource::<Stored<ParkedTemplates>>().into_iter().flat_map(|it| &it.0.names) {
            if let Some(was_m) = old.maps.get(name).and_then(|map| map.cell_m)
                && let Ok((_, plan)) = self.rules.app.templates.named(name)
                && plan.land.cell_m() != was_m
            {
                let is_m = plan.land.cell_m();
                self.refusals.push(format!(
                    "a parked instance of {name} has stored layers with cells of {was_m} m, so they cannot change to \
                     {is_m} m"
                ));
            }
        }
    }

    /// If there are too many changes, rows are left out first.
    fn list(&mut self, mut changes: Vec<PatchItem>) {
        changes.sort_by_key(|change| change.subject() == Subject::Row);
        let all = changes.len();
        let mut bytes = 0;
        let fitting = changes.iter().take(ITEMS_MAX).take_while(|change| {
            bytes += change.name.len() + change.details.iter().map(String::len).sum::<usize>();
            bytes <= TEXT_MAX_BYTES
        });
        let listed = fitting.count();
        if listed < all {
            self.items.push(note(format!("only {listed} of {all} changes are listed")));
        }
        self.items.extend(changes.into_iter().take(listed));
    }

    /// The timers of offline characters and of services can follow a zone too, so it is not enough to look at regions.
    fn check_time_zones(&mut self, old: &Manifest, new: &Manifest) {
        let retired = &self.rules.app.retired;
        for zone in old.time_zones.difference(&new.time_zones).filter(|zone| !retired.contains(&zone.as_str())) {
            self.refusals.push(format!(
                "the time zone {zone} is gone, but timers may still follow it. Add it again with `marchland \
                 time-zones {zone}`, or let them ignore daylight saving with `app.retire(\"{zone}\")`"
            ));
        }
    }

    /// An editor shifts everything when it resizes a map on its west or north side. Stored positions would not follow.
    fn check_origin(&self, map: &str, was: &SavedMap, is: &SavedMap) -> Option<String> {
        if [was.low, was.high] == [is.low, is.high] {
            return None;
        }
        let atlas = self.rules.atlas();
        let (_, land) = atlas.map(atlas.code(map).ok()?);
        let ground = &land.tiled()?.0.ground;
        let new = is.by_id();
        let drawn = was.objects.iter().filter(|old| old.id != 0 && land.added.iter().all(|added| added.id != old.id));
        let shift = |old: &SavedObject| Some((new.get(&old.id)?.position - old.position) / ground.tile_m());
        let mut counts = BTreeMap::<_, usize>::new();
        drawn
            .filter_map(shift)
            .for_each(|by: Vec2| *counts.entry(by.round().to_array().map(|it| it as i32)).or_default() += 1);
        let all: usize = counts.values().sum();
        let ([east, south], _) = counts.into_iter().find(|(by, count)| *by != [0, 0] && 2 * count > all)?;
        Some(format!(
            "{} was resized, and most of its objects moved {east} tiles east and {south} south, but stored positions \
             would not. Set the map's properties grown_west to {} and grown_north to {}, or move the objects in a \
             separate patch",
            land.file(),
            east - ground.first()[0],
            south - ground.first()[1],
        ))
    }

    /// A character inside an area would keep its effect for good without the handler for leaving.
    fn check_exits(&mut self) {
        let app = &self.rules.app;
        for saved in self.world.with::<Stored<Entered>>().flat_map(|(_, entered)| &entered.0.objects) {
            let object = saved.clone().restore();
            if !app.areas.has_exit(&object) && !app.retired.iter().any(|name| object.is(name)) {
                self.refusals.push(format!(
                    "a character is inside the area {}, but its `on_area_left` is gone. Keep the handler for one more \
                     patch, and pass its class or layer to `app.retire`",
                    saved.label(self.map)
                ));
            }
        }
    }

    /// Only one region knows what changes, so each counts what any change would affect.
    fn count(&mut self) {
        let Self { world, map, .. } = *self;
        let goods_on = crate::goods::history::counter(self.record);
        let types = self.record.types();
        let components = types.iter().filter(|ty| ty.role == Role::Component);
        let components = Vec::from_iter(components.map(|ty| (code_of(&ty.name), key(ty))));
        let mut counts = BTreeMap::<_, PatchItem>::new();
        for view in world.entities() {
            let entity = view.identity.entity;
            let is_character = view.identity.character.is_some();
            let mut add = |subject: Subject, name: &str, goods: u64| {
                let count = counts.entry((subject == Subject::Object, subject, name.to_owned())).or_default();
                *(if is_character { &mut count.characters } else { &mut count.entities }) += 1;
                count.goods = count.goods.saturating_add(goods);
            };
            let held = goods_on(world, entity);
            held.iter().for_each(|(asset, count)| add(Subject::Asset, asset, *count));
            let left_behind = if is_character { 0 } else { held.values().copied().fold(0, u64::saturating_add) };
            add(Subject::Map, map, left_behind);
            let areas = world.get::<Stored<Entered>>(entity).into_iter().flat_map(|entered| &entered.0.objects);
            for object in areas.chain(world.get::<Stored<Link>>(entity).map(|link| &link.0.object)) {
                add(Subject::Object, &object.label(map), left_behind);
            }
            let own = components.iter().filter(|(code, _)| world.has_component(entity, *code));
            own.for_each(|(_, name)| add(Subject::Type, name, 0));
        }
        let counts = counts.into_iter().take(4 * ITEMS_MAX);
        self.items.extend(counts.map(|((_, subject, name), it)| PatchItem { subject: subject.into(), name, ..it }));
    }
}
