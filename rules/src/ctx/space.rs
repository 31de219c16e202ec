//! Positions, movement and spatial queries. Positions are in metres: `x` is east, and `y` is south.

use std::f32::consts::TAU;

use glam::Vec2;
use marchland_region_core::Ground;

use super::Ctx;
use crate::data::Stored;
use crate::{Component, Entity, Error, MapObject, Result};

/// How far [`Ctx::walk_towards`] looks for a path.
const PATH_WITHIN_M: f32 = 50.0;

/// The outcome of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Walk {
    /// The entity is on its way.
    Walking,
    /// It stands on its target.
    Arrived,
    /// There is no path within 50 m, so it did not move.
    NoPath,
}

fn flat([x, _, z]: [f32; 3]) -> Vec2 {
    Vec2::new(x, z)
}

impl<'a> Ctx<'a> {
    /// Positions can come from clients, and the ground's arithmetic overflows far outside the map.
    pub(crate) fn is_on_map(&self, at: Vec2) -> bool {
        let [low, high] = self.raw.ground().bounds().map(Vec2::from);
        at.cmpge(low).all() && at.cmple(high).all()
    }

    pub(super) fn on_ground(&self, at: Vec2) -> [f32; 3] {
        [at.x, self.raw.ground().height(at.into()), at.y]
    }

    /// Where an entity or a ghost is.
    #[inline]
    pub fn position(&self, entity: Entity) -> Result<Vec2> {
        self.raw.position(entity).map(flat).ok_or(Error::NoEntity(entity))
    }

    /// The unit vector in which an entity looks.
    pub fn facing(&self, entity: Entity) -> Result<Vec2> {
        Ok(self.raw.entity(entity).ok_or(Error::NoEntity(entity))?.body.facing().into())
    }

    /// The distance between two entities.
    pub fn distance(&self, a: Entity, b: Entity) -> Result<f32> {
        Ok(self.position(a)?.distance(self.position(b)?))
    }

    /// The corners of this region's area, north-west first. `None` if it was merged into another region.
    #[must_use]
    pub fn area(&self) -> Option<[Vec2; 2]> {
        let area = self.raw.own_ground().unwrap_or_else(|| self.raw.ground().bounds());
        (!self.raw.is_spare()).then(|| area.map(Vec2::from))
    }

    pub(crate) fn land(&self) -> &'a crate::map::Land {
        self.plan().map_or(&self.rules.land, |plan| &plan.land)
    }

    /// The objects of the whole map, or of this instance's map, whose class or layer is `selector`.
    pub fn map_objects(&self, selector: &'a str) -> impl Iterator<Item = &'a MapObject> + use<'a> {
        self.land().objects().filter(move |object| object.is(selector))
    }

    /// One of the places where new characters appear, at random.
    pub fn spawn_point(&mut self) -> Vec2 {
        let places = &self.land().spawn_points;
        places[self.random().below(places.len() as u32) as usize]
    }

    /// Whether an entity can stand at a position.
    #[must_use]
    pub fn is_free(&self, at: Vec2) -> bool {
        crate::map::is_free(self.raw.ground(), at) && self.raw.obstacles().is_free(at.into())
    }

    /// Whether two positions are on the map, with no wall between them.
    #[must_use]
    pub fn line_of_sight(&self, from: Vec2, to: Vec2) -> bool {
        self.is_on_map(from)
            && self.is_on_map(to)
            && self.raw.ground().sight(from.into(), to.into()) >= 1.0
            && self.raw.obstacles().sight(from.into(), to.into()) >= 1.0
    }

    /// The entities and ghosts within a radius, nearest first.
    #[must_use]
    pub fn near(&self, centre: Vec2, radius: f32) -> Vec<Entity> {
        let mut found = Vec::new();
        self.raw.each_near([centre.x, 0.0, centre.y], radius, |near| found.push((near.distance_sq, near.entity)));
        found.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
        found.into_iter().map(|(_, entity)| entity).collect()
    }

    /// The nearest other entity or ghost within a radius that has a component.
    #[must_use]
    pub fn nearest_with<C: Component>(&self, to: Entity, radius: f32) -> Option<Entity> {
        self.raw.nearest_with::<Stored<C>>(self.raw.position(to)?, radius, |near, _| near != to)
    }

    /// The nearest other entity or ghost within a radius whose component passes a test.
    ///
    /// The component must be [`Component::ON_GHOSTS`], or the result would depend on where the borders are.
    #[must_use]
    pub fn nearest_where<C: Component>(&self, to: Entity, radius: f32, test: impl Fn(&C) -> bool) -> Option<Entity> {
        const { assert!(C::ON_GHOSTS, "`nearest_where` reads across borders; add `#[component(on_ghosts)]`") };
        let passes = |near, value: Option<&Stored<C>>| near != to && value.is_some_and(|value| test(&value.0));
        self.raw.nearest_with(self.raw.position(to)?, radius, passes)
    }

    /// The entities and ghosts within `radius` of a line, up to the first wall, nearest first.
    #[must_use]
    pub fn raycast(&self, from: Vec2, to: Vec2, radius: f32) -> Vec<Entity> {
        if !self.is_on_map(from) {
            return Vec::new();
        }
        let [low, high] = self.raw.ground().bounds().map(Vec2::from);
        let (start, length) = ([from.x, 0.0, from.y], from.distance(to).min(low.distance(high)));
        let hits = self.raw.along_ray(self.raw.ground(), start, (to - from).into(), length, radius);
        hits.into_iter().map(|hit| hit.entity).collect()
    }

    /// Moves an entity at once to a free position anywhere in the world, or anywhere in its instance.
    ///
    /// After [`Ctx::lead_out`], the place is one of the world.
    pub fn teleport(&mut self, entity: Entity, to: Vec2) -> Result {
        self.local(entity)?;
        if self.is_led_out(entity) && self.behaviour() >= 2 {
            return self.lead_out_to(entity, to);
        }
        if self.is_free(to) && self.raw.jump(entity, self.on_ground(to)) { Ok(()) } else { Err(Error::Blocked(to)) }
    }

    /// Moves an entity by an offset. It stops at walls, and slides along them.
    #[inline]
    pub fn walk(&mut self, entity: Entity, by: Vec2) -> Result {
        if by.is_finite() && self.raw.amble(entity, by.into()) {
            return Ok(());
        }
        self.local(entity).and(Err(Error::Blocked(by)))
    }

    /// Takes one tick's step towards a target, around walls, at a speed in metres per second.
    pub fn walk_towards(&mut self, entity: Entity, target: Vec2, speed: f32) -> Result<Walk> {
        let from = self.position(entity)?;
        if self.raw.get::<Stored<crate::Wall>>(entity).is_some_and(|wall| !wall.0.is_open) {
            return Err(Error::Misused("a closed Wall blocks its own path; move it with `walk` or `dash`"));
        }
        let next = self
            .is_on_map(target)
            .then(|| self.raw.obstacles().way(self.raw.ground(), from.into(), target.into(), PATH_WITHIN_M));
        let Some(next) = next.flatten().map(Vec2::from) else { return Ok(Walk::NoPath) };
        let reach = (speed * self.delta().as_secs_f32()).max(0.0);
        self.walk(entity, (next - from).clamp_length_max(reach))?;
        self.face(entity, next - from)?;
        Ok(if next == target && from.distance(target) <= reach { Walk::Arrived } else { Walk::Walking })
    }

    /// Turns an entity to look in a direction. A zero vector changes nothing.
    pub fn face(&mut self, entity: Entity, direction: Vec2) -> Result {
        let yaw = libm::roundf(libm::atan2f(direction.y, direction.x) * (256.0 / TAU)) as i32 as u8;
        if direction != Vec2::ZERO && self.raw.turn(entity, yaw) { Ok(()) } else { self.local(entity).map(drop) }
    }
}
