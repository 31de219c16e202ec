//! Positions, walls and movement. Positions are in metres: `x` is east, and `y` is south.
//!
//! In a level, each method finds the height of its positions, and continues in `space_3d.rs`.

use std::f32::consts::TAU;

use glam::Vec2;
use marchland_region_core::{Ground, WALKER};

use super::Ctx;
use crate::effort::MAP_OBJECTS_PER_STEP;
use crate::{Entity, Error, MapObject, Result, Walk};

/// How far [`Ctx::walk_towards`] looks for a path.
const PATH_WITHIN_M: f32 = 50.0;

fn flat([x, _, z]: [f32; 3]) -> Vec2 {
    Vec2::new(x, z)
}

impl<'a> Ctx<'a> {
    /// Positions can come from clients, and the ground's arithmetic overflows far outside the map.
    pub(crate) fn is_on_map(&self, at: Vec2) -> bool {
        let [low, high] = self.raw.ground().bounds().map(Vec2::from);
        at.cmpge(low).all() && at.cmple(high).all()
    }

    /// Where an entity or a ghost is.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, wolf| {
    /// let towards_wolf = ctx.position(wolf)? - ctx.position(who)?;
    /// ctx.face(who, towards_wolf)?;
    /// # Ok(()) });
    /// ```
    #[inline]
    pub fn position(&self, entity: Entity) -> Result<Vec2> {
        self.raw.position(entity).map(flat).ok_or(Error::NoEntity(entity))
    }

    /// The unit vector in which an entity looks.
    pub fn facing(&self, entity: Entity) -> Result<Vec2> {
        Ok(self.raw.entity(entity).ok_or(Error::NoEntity(entity))?.body.facing().into())
    }

    /// The distance between two entities. In a level it includes height, and is over 10 m if a floor is between them.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, wolf| {
    /// (ctx.distance(who, wolf)? < 3.0).or_refuse("too far away")?;
    /// # Ok(()) });
    /// ```
    pub fn distance(&self, a: Entity, b: Entity) -> Result<f32> {
        let (a, b) = (self.position_3d(a)?.into(), self.position_3d(b)?.into());
        Ok(self.raw.separation(a, b).unwrap_or_else(|| flat(a).distance(flat(b))))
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
    pub fn map_objects<'s>(&self, selector: &'s str) -> impl Iterator<Item = &'a MapObject> + use<'a, 's> {
        self.effort.add(self.land().objects().count() / MAP_OBJECTS_PER_STEP);
        self.land().objects().filter(move |object| object.is(selector))
    }

    /// One of the places where new characters appear, at random. If cells block a walker there, it is the nearest free
    /// place.
    pub fn spawn_point(&mut self) -> Vec2 {
        flat(self.spawn_point_3d().into())
    }

    /// Whether a walker can stand at a position.
    #[must_use]
    pub fn is_free(&self, at: Vec2) -> bool {
        if self.raw.level().is_some() {
            return self.on_ground(at).is_ok_and(|at| self.is_free_3d(at));
        }
        self.is_on_map(at) && self.raw.is_free_for(self.raw.ground(), WALKER, at.into())
    }

    /// Like [`Ctx::is_free`], for the [kind of mover](Ctx::set_mover) of one of this region's entities.
    pub fn is_free_for(&self, entity: Entity, at: Vec2) -> Result<bool> {
        self.local(entity)?;
        if self.raw.level().is_some() {
            return Ok(self.is_free(at));
        }
        Ok(self.is_on_map(at) && self.raw.is_free_for(self.raw.ground(), self.raw.mover(entity), at.into()))
    }

    /// Whether two positions are on the map, with no wall between them.
    #[must_use]
    pub fn line_of_sight(&self, from: Vec2, to: Vec2) -> bool {
        if self.raw.level().is_some() {
            return self.line_of_sight_3d(self.at_chest(from), self.at_chest(to));
        }
        self.is_on_map(from) && self.is_on_map(to) && self.raw.sees(self.raw.ground(), from.into(), to.into())
    }

    /// Moves an entity at once to a free position anywhere in the world, or anywhere in its instance.
    ///
    /// After [`Ctx::lead_out`], the place is one of the world.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// let home = ctx.spawn_point();
    /// ctx.teleport(who, home)?;
    /// # Ok(()) });
    /// ```
    pub fn teleport(&mut self, entity: Entity, to: Vec2) -> Result {
        self.local(entity)?;
        if self.is_led_out(entity) {
            return self.lead_out_to(entity, to);
        }
        self.teleport_3d(entity, self.on_ground(to)?)
    }

    /// Moves an entity by an offset. It stops at walls, and slides along them. In a level it climbs and falls.
    #[inline]
    pub fn walk(&mut self, entity: Entity, by: Vec2) -> Result {
        self.check_mobile(entity)?;
        if by.is_finite() && self.raw.amble(entity, by.into()) {
            return Ok(());
        }
        self.local(entity).and(Err(Error::Blocked(by)))
    }

    /// Takes one tick's step towards a target, around walls, at a speed in metres per second.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, wolf| {
    /// // In a system, so that it runs on every tick:
    /// if ctx.walk_towards(wolf, ctx.position(who)?, 3.0)? == Walk::NoPath {
    ///     ctx.tell(To::near(wolf), Howl)?;
    /// }
    /// # Ok(()) });
    /// ```
    pub fn walk_towards(&mut self, entity: Entity, target: Vec2, speed: f32) -> Result<Walk> {
        self.walk_towards_3d(entity, self.best_guess(target), speed)
    }

    pub(super) fn walk_on_map(&mut self, entity: Entity, target: Vec2, reach: f32) -> Result<Walk> {
        let from = self.position(entity)?;
        if !self.is_on_map(target) {
            return Ok(Walk::NoPath);
        }
        let next = match self.raw.next_waypoint(entity, target.into(), PATH_WITHIN_M) {
            Ok(next) => Vec2::from(next),
            Err(walk) => return Ok(walk),
        };
        self.walk(entity, (next - from).clamp_length_max(reach))?;
        self.face(entity, next - from)?;
        Ok(if next == target && from.distance(target) <= reach { Walk::Arrived } else { Walk::Walking })
    }

    /// Turns an entity to look in a direction. A zero vector changes nothing.
    pub fn face(&mut self, entity: Entity, direction: Vec2) -> Result {
        let yaw = yaw_of(libm::atan2f(direction.y, direction.x));
        if direction != Vec2::ZERO && self.raw.turn(entity, yaw) { Ok(()) } else { self.local(entity).map(drop) }
    }
}

/// The engine's form of an angle in radians from east to south.
pub(crate) fn yaw_of(radians: f32) -> u8 {
    libm::roundf(radians * (256.0 / TAU)) as i32 as u8
}
