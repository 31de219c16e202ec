//! Positions with a height, and gravity. A `Vec3` is in metres east, up and south, as in Godot.
//!
//! These methods also work on 2D maps and in side views, which ignore `y`, so one rule can serve all maps of a game.

use glam::{Vec2, Vec3, Vec3Swizzles};
use marchland_region_core::Ground;
use marchland_region_core::level::Level;
use marchland_types::exact::Exact;

use super::Ctx;
use crate::data::Stored;
use crate::hook::{EntityHook, Named, run_hooks};
use crate::map::at_zero;
use crate::{App, Entity, Error, Result, Walk};

/// A hit is this far before the surface, so that it is clear on which side it is.
const SHORT_M: f32 = 0.05;
const STEPS_PER_SEARCHED_CELL: usize = 8;
const SEVERAL_FLOORS: Error =
    Error::Misused("this place has several floors; give its height to the method's `_3d` form");

impl App {
    /// Runs when an entity lands in a level, with its downward speed in metres per second.
    pub fn on_landed<F>(&mut self, hook: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, Entity, f32) -> Result + Send + Sync + 'static,
    {
        self.hooks.landed.push(Named { name: self.name_of::<F>(), run: Box::new(hook) });
        self
    }

    /// Runs when an entity has fallen out of a level. Unless a hook teleports it, a character then returns to a spawn
    /// point, and any other entity is despawned.
    pub fn on_fell_out(&mut self, hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static) -> &mut Self {
        self.hooks.fell_out.push(EntityHook::new(self.handler_name, hook));
        self
    }
}

impl Ctx<'_> {
    pub(crate) fn level_3d(&self) -> Option<&Level> {
        self.raw.level().filter(|level| !level.is_side_view())
    }

    /// Finds the height of a place. In 3D it is that of an entity or map object exactly there, or else that of the
    /// floor. Among several, the one nearest to the handler's own entity counts.
    pub(crate) fn on_ground(&self, at: Vec2) -> Result<Vec3> {
        if !self.is_on_map(at) {
            return Err(Error::Blocked(at));
        }
        let Some(level) = self.level_3d() else { return Ok(at_zero(at).with_y(self.raw.ground().height(at.into()))) };
        let mut places = Vec::new();
        self.raw.each_in_column(at_zero(at).into(), 0.0, |near| places.extend(self.position_3d(near.entity)));
        if places.is_empty() {
            places.extend(self.land().marked_at(at));
        }
        if places.is_empty() {
            // A place in the wall next to the entity does not mean the top of that wall.
            let own = self.subject.and_then(|own| self.position_3d(own).ok());
            let is_in_reach = |floor: &Vec3| own.is_none_or(|own| floor.y - own.y <= own.xz().distance(at) + 0.5);
            places.extend(level.floors(at.into()).into_iter().map(Vec3::from).filter(is_in_reach));
        }
        let (first, own) = (*places.first().ok_or(Error::Blocked(at))?, self.own_height());
        match own {
            Some(y) => Ok(places.into_iter().fold(first, |a, b| if (b.y - y).abs() < (a.y - y).abs() { b } else { a })),
            None => places.iter().all(|it| (it.y - first.y).abs() < 0.5).then_some(first).ok_or(SEVERAL_FLOORS),
        }
    }

    fn own_height(&self) -> Option<f32> {
        Some(self.raw.position(self.subject?)?[1])
    }

    /// For the queries, which cannot fail.
    pub(super) fn best_guess(&self, at: Vec2) -> Vec3 {
        let Some(level) = self.level_3d() else { return at_zero(at) };
        if !self.is_on_map(at) {
            return at_zero(at);
        }
        self.on_ground(at)
            .unwrap_or_else(|_| at_zero(at).with_y(self.own_height().unwrap_or_else(|| level.height(at.into()))))
    }

    pub(super) fn at_chest(&self, at: Vec2) -> Vec3 {
        self.chest_above(self.best_guess(at))
    }

    fn chest_above(&self, at: Vec3) -> Vec3 {
        self.level_3d().map_or(at, |level| level.chest(at.into()).into())
    }

    /// Checks a position against the bounds. Outside 3D, the ground decides its height.
    pub(super) fn on_map(&self, at: Vec3) -> Result<Vec3> {
        let Some(level) = self.level_3d() else { return self.on_ground(at.xz()) };
        level.contains(at.into()).then_some(at).ok_or(Error::Blocked(at.xz()))
    }

    /// Where the feet of an entity or a ghost are.
    pub fn position_3d(&self, entity: Entity) -> Result<Vec3> {
        self.raw.position(entity).map(Vec3::from).ok_or(Error::NoEntity(entity))
    }

    /// Where an entity's shots begin, and where others aim at it.
    pub fn chest(&self, entity: Entity) -> Result<Vec3> {
        self.position_3d(entity).map(|at| self.chest_above(at))
    }

    /// Like [`Ctx::spawn_point`].
    pub fn spawn_point_3d(&mut self) -> Vec3 {
        let places = &self.land().spawn_points;
        let drawn = places[self.random().below(places.len() as u32) as usize];
        let ([x, z], searched) = self.raw.beside_blocking_cells(self.raw.ground(), drawn.xz().into());
        self.effort.add(searched * STEPS_PER_SEARCHED_CELL);
        Vec3::new(x, drawn.y, z)
    }

    /// Whether a character fits at a position, which may be in the air.
    #[must_use]
    pub fn is_free_3d(&self, at: Vec3) -> bool {
        let Some(level) = self.raw.level() else { return self.is_free(at.xz()) };
        level.has_room(at.into(), &self.raw.blocks(at.into(), 0.0))
    }

    /// Where a character would land from a position. `None` if it does not fit there, or would fall out of the level.
    #[must_use]
    pub fn floor_below(&self, at: Vec3) -> Option<Vec3> {
        let Some(level) = self.raw.level() else { return self.is_free(at.xz()).then_some(at) };
        level.landing(at.into(), &self.raw.blocks(at.into(), 50.0)).map(Vec3::from)
    }

    /// The point of a line just before it hits a wall or a floor, or leaves the map.
    #[must_use]
    pub fn first_hit(&self, from: Vec3, to: Vec3) -> Option<Vec3> {
        if self.on_map(from).is_err() || !from.distance(to).is_finite() {
            return Some(from);
        }
        let [low, high] = self.raw.ground().bounds().map(Vec2::from);
        let inside = (to.xz().clamp(low, high) - from.xz()) / (to - from).xz();
        let inside = 1.0_f32.exact_min(inside.x).exact_min(inside.y);
        let (end, [a, b]) = (from.lerp(to, inside), [from, from.lerp(to, inside)].map(|at| at.xz().into()));
        let share = match self.raw.level() {
            Some(_) => self.raw.sight_3d(from.into(), end.into()),
            None => self.raw.sight_on(self.raw.ground(), a, b),
        };
        (share.exact_min(inside) < 1.0).then(|| from.lerp(end, share).move_towards(from, SHORT_M))
    }

    /// Whether nothing is between two points. Any bump hides a foot, so use [`Ctx::has_sight_of`] for entities.
    #[must_use]
    pub fn line_of_sight_3d(&self, from: Vec3, to: Vec3) -> bool {
        self.first_hit(from, to).is_none()
    }

    /// Whether nothing is between the [chests](Ctx::chest) of two entities or ghosts.
    pub fn has_sight_of(&self, a: Entity, b: Entity) -> Result<bool> {
        let [from, to] = [self.chest(a)?, self.chest(b)?];
        if self.raw.grid().is_some() {
            return Ok(self.line_of_sight(from.xz(), to.xz()));
        }
        Ok(self.line_of_sight_3d(from, to))
    }

    /// Like [`Ctx::teleport`]. A character falls from a position in the air.
    pub fn teleport_3d(&mut self, entity: Entity, to: Vec3) -> Result {
        self.local(entity)?;
        if self.is_led_out(entity) {
            return self.lead_out_to_3d(entity, to);
        }
        let to = self.on_map(to)?;
        let fitted =
            self.raw.level().and_then(|level| level.fit(to.into(), &[])).map_or(to.into(), |pose| pose.position);
        if self.subject == Some(entity) && self.began_at.is_none() {
            self.began_at = self.position(entity).ok();
        }
        if !self.admits(entity, to) {
            return Err(Error::Blocked(to.xz()));
        }
        self.carry_cells(entity, to.xz())?;
        if !self.raw.jump(entity, fitted) {
            return Err(Error::Blocked(to.xz()));
        }
        self.cancel_portal(entity);
        Ok(())
    }

    /// Whether an entity can be teleported to a place on the map. The cells of another region, or of unexplored land,
    /// are unknown here, so they move a character aside when it has arrived.
    fn admits(&self, entity: Entity, to: Vec3) -> bool {
        if self.raw.level().is_some() {
            return self.is_free_3d(to);
        }
        let (ground, at) = (self.raw.ground(), to.xz().into());
        ground.is_free(at) && self.raw.obstacles().is_free(at) && !self.raw.is_in_blocking_cell(ground, entity, at)
    }

    /// Like [`Ctx::walk_towards`], to the floor below a target. A path takes slopes and stairs, but no jump or fall.
    pub fn walk_towards_3d(&mut self, entity: Entity, target: Vec3, speed: f32) -> Result<Walk> {
        let from = self.position(entity)?;
        let reach = 0.0_f32.exact_max(self.scaled_speed(entity, speed)? * self.delta().as_secs_f32());
        if self.raw.get::<Stored<crate::Wall>>(entity).is_some_and(|wall| !wall.0.is_open) {
            return Err(Error::Misused("a closed Wall blocks its own path; move it with `walk` or `dash`"));
        }
        if self.raw.level().is_none() {
            self.check_mobile(entity)?;
            return self.walk_on_map(entity, target.xz(), reach);
        }
        self.local(entity)?;
        let walk = self.raw.follow_path(entity, target.into(), reach).ok_or(Error::NoEntity(entity))?;
        self.face(entity, self.position(entity)? - from).map(|()| walk)
    }

    /// Moves a projectile or a bird in a straight line, as a point without gravity. Returns false if it has stopped at
    /// a wall, a floor or the edge of the map.
    pub fn fly(&mut self, entity: Entity, by: Vec3) -> Result<bool> {
        self.local(entity)?;
        if self.character_id(entity).is_some() {
            return Err(Error::Misused("a character cannot `fly`; use `launch`, `dash` or `teleport_3d`"));
        }
        self.check_mobile(entity)?;
        let from = self.position_3d(entity)?;
        let hit = self.first_hit(from, from + by + by.normalize_or_zero() * SHORT_M);
        let to = self.on_map(hit.unwrap_or(from + by));
        Ok(to.is_ok_and(|to| self.raw.glide(entity, to.into())) && hit.is_none())
    }

    /// Throws any entity upward, at up to 50 metres per second, also in mid-air. With 0 it simply falls. Add a
    /// [`Ctx::dash`] to throw it sideways. On a map without gravity it does nothing.
    pub fn launch(&mut self, entity: Entity, speed: f32) -> Result {
        self.local(entity).map(|_| _ = self.raw.launch(entity, speed))
    }

    /// Whether an entity is jumping or falling.
    pub fn is_airborne(&self, entity: Entity) -> Result<bool> {
        self.local(entity).map(|_| self.raw.pose(entity).is_some_and(|pose| pose.rise.is_some()))
    }

    pub(crate) fn land_entity(&mut self, who: Entity, speed: f32) {
        for hook in &self.rules.app.hooks.landed {
            self.run_moment(hook.name, Some(who), |ctx| (hook.run)(ctx, who, speed));
        }
    }

    /// Returns whether the hooks have left it at the bottom. They do not run for a character that cells have walled in.
    pub(crate) fn run_fell_out(&mut self, who: Entity) -> bool {
        if self.raw.level().is_none() {
            return true;
        }
        run_hooks(self, &self.rules.app.hooks.fell_out, who);
        self.raw.pose(who).zip(self.raw.level()).is_some_and(|(pose, level)| level.is_out(pose.position))
    }

    pub(crate) fn rescue(&mut self, who: Entity) {
        if self.character_id(who).is_some() {
            let at = self.spawn_point_3d();
            let _ = self.raw.jump(who, at.into());
        } else {
            self.run_logged("removing a fallen entity", None, |ctx| ctx.despawn(who));
        }
    }
}
