//! Spawns the entities of map objects, and keeps each in step with its object.

use std::collections::{BTreeMap, BTreeSet};

use glam::{Vec2, Vec3, Vec3Swizzles};
use marchland_proto::storage::Area;
use marchland_region_core::{Ground, World};

use super::values::{is_edit, old_initial};
use crate::data::Stored;
use crate::hook::{EntityHook, Named};
use crate::map::blueprint::MapEntity;
use crate::map::saved::SavedObject;
use crate::record::{Record, record};
use crate::stored::encode;
use crate::work::tasks::Task;
use crate::{App, Bytes, Change, Ctx, Entity, Error, MapObject, Message, OrRefuse, Result, WallHeight};

/// Marks the recorded key of an object outside its map. It is spawned once the map has grown around it.
const OFF_MAP: u64 = 1 << 63;
/// Marks a second key of each object, which has the kind of its entity instead of its selector. By that key, the entity
/// survives when its layer is renamed, or another selector takes it.
const BY_KIND: u64 = 1 << 62;

fn key_by_kind(kind: u32, object: u32) -> u64 {
    BY_KIND | u64::from(kind) << 32 | u64::from(object)
}

impl MapEntity {
    fn key_by_kind(&self) -> u64 {
        key_by_kind(self.blueprint.kind, self.object.id)
    }
}

/// What an entity was made from.
#[derive(Message, Clone)]
#[message(name = "MarchlandLink")]
pub(crate) struct Link {
    pub(super) key: u64,
    pub(super) object: SavedObject,
    place: Vec3,
    /// The stored forms of its initial components, by code.
    values: BTreeMap<u32, Bytes>,
}

impl Link {
    pub(super) fn to(wanted: &MapEntity, app: &App) -> Self {
        let mut values = wanted.blueprint.values.clone();
        if let Some(height) = wanted.wall_height(app) {
            values.entry(WallHeight::CODE).or_insert(encode(&height).into());
        }
        let object = SavedObject::of(&wanted.object, app.sees_shapes());
        Self { key: wanted.key, object, place: wanted.place(app), values }
    }
}

/// Extends a region's area without end on the sides where it has no neighbour. The map may have grown there.
pub(crate) fn with_outskirts(world: &World, [low, high]: [Vec2; 2]) -> [Vec2; 2] {
    let Area { min_x, min_z, max_x, max_z } = Area::around(world.map().1);
    [
        Vec2::select(low.cmple(Vec2::new(min_x, min_z)), Vec2::MIN, low),
        Vec2::select(high.cmpge(Vec2::new(max_x, max_z)), Vec2::MAX, high),
    ]
}

pub(crate) fn contains([low, high]: [Vec2; 2], position: Vec2) -> bool {
    position.cmpge(low).all() && position.cmplt(high).all()
}

impl App {
    /// Runs when an upgrade has moved or edited an entity's [map object](App::map_object), and the entity has followed.
    /// Use it for what the rules have derived from the object. If it fails, the upgrade is refused.
    pub fn on_object_changed<F>(&mut self, hook: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, Entity, &MapObject) -> Result + Send + Sync + 'static,
    {
        self.hooks.object_changed.push(Named { name: self.name_of::<F>(), run: Box::new(hook) });
        self
    }

    /// Runs before an entity is despawned because its map object or its map is gone. It can give the entity's goods to
    /// their owner. What it leaves waits for a game master, who finds it with `admin ledger unclaimed`.
    pub fn on_removal(&mut self, hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static) -> &mut Self {
        self.hooks.removal.push(EntityHook::new(self.handler_name, hook));
        self
    }
}

impl<'a> Ctx<'a> {
    pub(crate) fn map_entities(&self) -> &'a [MapEntity] {
        self.plan().map_or(&self.rules.map_entities, |plan| &plan.map_entities)
    }

    pub(super) fn map_entity(&self, key: u64) -> Option<&'a MapEntity> {
        let all = self.map_entities();
        let keys = || all.iter().zip(0..).flat_map(|(it, at)| [(it.key, at), (it.key_by_kind(), at)]).collect();
        Some(&all[*self.land().entity_index.get_or_init(keys).get(&key)?])
    }

    /// What the rules now make of an entity's object.
    fn wanted_for(&self, entity: Entity, link: &Link) -> Option<&'a MapEntity> {
        self.map_entity(link.key).or_else(|| {
            let key = key_by_kind(self.raw.own(entity)?.identity.kind, link.object.id);
            Record::of(&self.raw)?.map_objects.get(&key).and_then(|key| self.map_entity(*key))
        })
    }

    fn has_room_for(&self, wanted: &MapEntity) -> bool {
        self.is_on_map(wanted.place(&self.rules.app).xz())
    }

    /// Whether a position is in a region's area. Each position of the map is in exactly one.
    pub(crate) fn owns(&self, area: Option<[Vec2; 2]>, position: Vec2) -> bool {
        let [low, high] = self.raw.ground().bounds().map(Vec2::from);
        let position = position.min(Vec2::new(high.x.next_down(), high.y.next_down())).max(low);
        area.is_some_and(|area| contains(area, position))
    }

    /// Records all map objects, and returns those that are new.
    pub(crate) fn record_map_objects(&mut self) -> Vec<&'a MapEntity> {
        let all = self.map_entities();
        let keys = Vec::from_iter(all.iter().map(|it| if self.has_room_for(it) { it.key } else { it.key | OFF_MAP }));
        let placed = all.iter().filter(|it| self.in_force(Change::FollowedRules) && self.has_room_for(it));
        let recorded = keys.iter().copied().chain(placed.map(MapEntity::key_by_kind)).collect();
        let mut known = std::mem::replace(&mut record(self).map_objects, recorded);
        let mut new = Vec::new();
        for (wanted, key) in all.iter().zip(keys) {
            if known.contains(&key) || known.contains(&wanted.key) {
                known.remove(&wanted.key_by_kind());
            } else {
                new.push(wanted);
            }
        }
        new.retain(|wanted| !known.remove(&wanted.key_by_kind()));
        new
    }

    /// Spawns the new objects in an area. `failed` learns of each one that fails now, which is also logged.
    pub(crate) fn spawn_map_objects(
        &mut self,
        area: Option<[Vec2; 2]>,
        mut failed: impl FnMut(&Self, &MapObject, Error),
    ) {
        let mut new = self.record_map_objects();
        new.retain(|wanted| {
            let position = wanted.object.position;
            (self.raw.is_pooled() || self.owns(area, position)) && (!wanted.is_added || self.is_on_map(position))
        });
        if self.in_force(Change::OwedWork) {
            let tasks = new.iter().map(|wanted| Task::MapObject { key: wanted.key });
            return self.start_checked_tasks(None, tasks, |ctx, task, error| {
                if let Task::MapObject { key } = task
                    && let Some(wanted) = ctx.map_entity(*key)
                {
                    failed(ctx, &wanted.object, error);
                }
            });
        }
        for wanted in new {
            match wanted.spawn(self) {
                Ok(entity) => self.link(entity, wanted),
                Err(error) => {
                    self.log_failure("spawning a map object", &error);
                    failed(self, &wanted.object, error);
                }
            }
        }
    }

    pub(crate) fn spawn_map_object(&mut self, key: u64) -> Result {
        let Some(wanted) = self.map_entity(key) else { return Ok(()) };
        let entity = wanted.spawn(self)?;
        self.link(entity, wanted);
        Ok(())
    }

    /// The area in which an upgrade spawns new objects.
    pub(crate) fn area_to_fill(&self) -> Option<[Vec2; 2]> {
        self.area().map(|area| with_outskirts(&self.raw, area))
    }

    pub(crate) fn link(&mut self, entity: Entity, wanted: &MapEntity) {
        self.raw.set(entity, Stored(Link::to(wanted, &self.rules.app)));
    }

    pub(crate) fn move_to_object(&mut self, entity: Entity, wanted: &MapEntity) -> Result {
        let to = wanted.place_on_ground(self)?;
        self.carry_cells_now_or_later(entity, to.xz());
        self.raw.jump(entity, to.into()).then_some(()).ok_or(Error::Blocked(to.xz()))
    }

    pub(crate) fn follow_object(&mut self, entity: Entity) -> Result {
        let Some(Stored(mut old)) = self.raw.get::<Stored<Link>>(entity).cloned() else { return Ok(()) };
        let app = &self.rules.app;
        let Some(wanted) = self.wanted_for(entity, &old).filter(|wanted| self.has_room_for(wanted)) else {
            app.hooks.removal.iter().try_for_each(|hook| (hook.run)(self, entity))?;
            (app.goods.is_on || self.raw.items(entity).is_empty())
                .or_refuse("it holds items, and the game has no assets; move them in `app.on_removal`")?;
            return self.discard(entity);
        };
        let mut new = Link::to(wanted, app);
        let mut codes = BTreeSet::from_iter(old.values.keys().chain(new.values.keys()).copied());
        let is_same = if self.in_force(Change::FollowedRules) {
            let is_drawn_alike = new.object.is_like(&old.object);
            let is_unchanged = new.values == old.values && new.key == old.key;
            for (code, value) in &mut new.values {
                let Some((earlier, it)) = old.values.get_mut(code).zip(app.components.get(code)) else { continue };
                *earlier = old_initial(&it.ty, earlier, value, is_drawn_alike)?;
                if self.rules.inherited.partly_shelved.contains(code) {
                    // Otherwise their return would look like an edit.
                    *value = it.ty.with_kept_fields(earlier, value)?.into();
                }
            }
            codes.retain(|code| {
                let values = [old.values.get(code), new.values.get(code)];
                app.components.get(code).is_some_and(|it| is_edit(&it.ty, values))
            });
            if self.raw.own(entity).is_some_and(|view| view.identity.kind != wanted.blueprint.kind) {
                self.raw.set_kind(entity, wanted.blueprint.kind);
            }
            if !is_unchanged {
                self.raw.set(entity, Stored(new.clone()));
            }
            is_drawn_alike && codes.is_empty()
        } else {
            new.object == old.object || new.object.is_like(&old.object) && new.values == old.values
        };
        if is_same && new.place == old.place {
            return Ok(());
        }
        if new.place != old.place {
            self.move_to_object(entity, wanted)?;
        }
        for code in &codes {
            if let Some(component) = app.components.get(code) {
                (component.follow)(self, entity, &component.ty, [old.values.get(code), new.values.get(code)])?;
            }
        }
        self.raw.set(entity, Stored(new));
        (0..app.hooks.object_changed.len())
            .try_for_each(|position| self.run_or_postpone_object_hook(entity, position, &wanted.object))
    }

    /// An entity in words, for game masters and designers.
    pub(crate) fn describe_entity(&self, entity: Entity) -> String {
        let kind = self.raw.own(entity).and_then(|it| self.rules.app.components.get(&it.identity.kind));
        match self.raw.get::<Stored<Link>>(entity) {
            Some(Stored(link)) => format!("object {}, entity {entity}", link.object.label(self.map_name())),
            None => format!("{} on {}, entity {entity}", kind.map_or("an entity", |it| it.ty.name), self.map_name()),
        }
    }

    /// Despawns an entity without burning its goods, unless a hook has already despawned it.
    fn discard(&mut self, entity: Entity) -> Result {
        if self.goods(entity).is_ok_and(|goods| !goods.is_empty()) {
            self.salvage(entity, &self.describe_entity(entity))?;
        }
        if self.raw.slot_of(entity).is_some() { self.despawn(entity) } else { Ok(()) }
    }

    /// Removes the entities of a map that ends. Returns false if some must wait for room in a channel.
    pub(crate) fn empty_map(&mut self) -> bool {
        let remove = |ctx: &mut Self, entity| {
            for hook in &ctx.rules.app.hooks.removal {
                match ctx
                    .attempt_guarded(entity, |ctx| if ctx.exists(entity) { (hook.run)(ctx, entity) } else { Ok(()) })
                {
                    Err(Error::Congested) => return Err(Error::Congested),
                    Err(error) => ctx.log_failure(hook.name, &error),
                    Ok(()) => {}
                }
            }
            ctx.discard(entity)
        };
        let all = Vec::from_iter(self.raw.entities().map(|view| view.identity.entity));
        let result = all.into_iter().try_for_each(|entity| self.attempt(|ctx| remove(ctx, entity)));
        result.inspect_err(|error| self.log_failure("emptying a map", error)).is_ok()
    }
}
