//! Searches for entities. Each gives the same answer wherever the borders are, or fails its handler.
//!
//! ```text
//!              border │ +4 m                          │ +40 m
//!   own entities      │  ● handler's entity ── 36 m ──▶  the last ghosts
//! ```

use glam::{Vec2, Vec3, Vec3Swizzles};
use marchland_region_core::{Ground, Sight};
use marchland_types::exact::Exact;
use marchland_types::limits::SIDE_MIN_M;

use super::Ctx;
use crate::data::Stored;
use crate::limits::SEARCH_MAX_M;
use crate::{Change, Component, Entity, Error, Result};

/// A centre that a rule has computed from a position may be off by rounding.
const TOLERANCE_M: f32 = 0.01;

impl Ctx<'_> {
    /// How far from the handler's entity a search may reach here: [`SEARCH_MAX_M`], or infinity in an instance, on a
    /// further map, and on a map that is too small to be split.
    #[must_use]
    pub fn search_max_m(&self) -> f32 {
        let [low, high] = self.raw.ground().bounds().map(Vec2::from);
        let can_be_split = !self.raw.is_pooled() && (high - low).cmpge(Vec2::splat(2.0 * SIDE_MIN_M)).any();
        if can_be_split && self.in_force(Change::BoundedQueries) { SEARCH_MAX_M } else { f32::INFINITY }
    }

    /// Checks a search within `radius` of a point, or of the line between two.
    #[doc(hidden)]
    pub fn check_search(&self, points: &[Vec2], radius: f32) -> Result {
        self.check_reach_and_sight(points, radius, radius)
    }

    /// Checks a search for the nearest entity. Nothing beyond the one that it has found could have changed the result.
    #[doc(hidden)]
    pub fn check_nearest(&self, centre: Vec3, radius: f32, found: Option<Entity>) -> Result {
        // The call's first run has found it too, in a region that saw all around the character.
        let is_known = found.is_some() && found == self.moved_for;
        let distance = found.and_then(|found| self.raw.position(found)).map(|at| centre.distance(at.into()));
        let needed_m = if is_known { 0.0 } else { distance.map_or(radius, |distance| distance.exact_min(radius)) };
        self.check_reach_and_sight(&[centre.xz()], radius, needed_m)
    }

    /// The result depends on the entities within `needed_m`.
    fn check_reach_and_sight(&self, points: &[Vec2], radius: f32, needed_m: f32) -> Result {
        if self.raw.is_pooled() || !self.in_force(Change::BoundedQueries) {
            return Ok(());
        }
        // After a teleport, the region may see nothing of the new place.
        let own = self.began_at.or_else(|| self.position(self.subject?).ok());
        let origin = own.unwrap_or(points[0]);
        for point in points {
            let reach_m = origin.distance(*point) + radius;
            // Nothing is near such a place, in any region.
            if reach_m.is_nan() {
                return Ok(());
            }
            if reach_m > SEARCH_MAX_M + TOLERANCE_M && self.search_max_m().is_finite() {
                return Err(Error::TooFar { reach_m: libm::ceilf(reach_m) as u32 });
            }
        }
        let is_outside = |own: Vec2| self.area().is_none_or(|[low, high]| own.clamp(low, high) != own);
        points.iter().try_for_each(|point| match self.raw.sight((*point).into(), needed_m - TOLERANCE_M) {
            Sight::Whole => Ok(()),
            Sight::OutOfRange if !own.is_some_and(is_outside) => Err(Error::Unseen),
            Sight::OutOfRange | Sight::Unheard => Err(Error::Crossing),
        })
    }

    /// A search has no `Result`, so its failure is kept for the end of the transaction.
    fn note_failure(&self, checked: Result) {
        if let Err(error) = checked {
            self.failed_search.set(Some(error.into()));
        }
    }

    fn note_search(&self, points: &[Vec2], radius: f32) {
        self.note_failure(self.check_search(points, radius));
    }

    /// The entities and ghosts within a radius, nearest first.
    ///
    /// Like every search, it fails its handler if it reaches farther than [`Ctx::search_max_m`].
    #[must_use]
    pub fn near(&self, centre: Vec2, radius: f32) -> Vec<Entity> {
        self.near_3d(self.best_guess(centre), radius)
    }

    /// Like [`Ctx::near`], by the measure of [`Ctx::distance`].
    #[must_use]
    pub fn near_3d(&self, centre: Vec3, radius: f32) -> Vec<Entity> {
        self.note_search(&[centre.xz()], radius);
        self.known_near(centre, radius)
    }

    /// Like [`Ctx::near_3d`], but only those that this region happens to have.
    pub(crate) fn known_near(&self, centre: Vec3, radius: f32) -> Vec<Entity> {
        let mut found = Vec::new();
        self.raw.each_near(centre.into(), radius, |near| found.push((near.distance_sq, near.entity)));
        found.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
        found.into_iter().map(|(_, entity)| entity).collect()
    }

    fn nearest(&self, to: Entity, radius: f32, find: impl FnOnce([f32; 3]) -> Option<Entity>) -> Option<Entity> {
        let centre = self.raw.position(to)?;
        let found = find(centre);
        self.note_failure(self.check_nearest(centre.into(), radius, found));
        found
    }

    /// The nearest other entity or ghost within a radius that has a component.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, wolf| {
    /// let target = ctx.nearest_with::<Wolf>(who, 3.0).or_refuse("no wolf is near")?;
    /// ctx.send(target, Bite { damage: 10 })?;
    /// # Ok(()) });
    /// ```
    #[must_use]
    pub fn nearest_with<C: Component>(&self, to: Entity, radius: f32) -> Option<Entity> {
        self.nearest(to, radius, |centre| self.raw.nearest_with::<Stored<C>>(centre, radius, |near, _| near != to))
    }

    /// The nearest other entity or ghost within a radius whose component passes a test.
    ///
    /// The component must be [`Component::ON_GHOSTS`], or the result would depend on where the borders are.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// let patient = ctx.nearest_where(who, 10.0, |health: &Health| health.left < 50);
    /// ctx.send(patient.or_refuse("nobody is wounded")?, Heal)?;
    /// # Ok(()) });
    /// ```
    #[must_use]
    pub fn nearest_where<C: Component>(&self, to: Entity, radius: f32, test: impl Fn(&C) -> bool) -> Option<Entity> {
        const { assert!(C::ON_GHOSTS, "`nearest_where` reads across borders; add `#[component(on_ghosts)]`") };
        let passes = |near, value: Option<&Stored<C>>| near != to && value.is_some_and(|value| test(&value.0));
        self.nearest(to, radius, |centre| self.raw.nearest_with(centre, radius, passes))
    }

    /// The entities and ghosts within `radius` of a line, up to the first wall, nearest first.
    #[must_use]
    pub fn raycast(&self, from: Vec2, to: Vec2, radius: f32) -> Vec<Entity> {
        if self.raw.level().is_some() {
            return self.raycast_3d(self.at_chest(from), self.at_chest(to), radius);
        }
        if !self.is_on_map(from) {
            return Vec::new();
        }
        self.note_search(&[from, to], radius);
        let [low, high] = self.raw.ground().bounds().map(Vec2::from);
        let (start, length) = ([from.x, 0.0, from.y], from.distance(to).exact_min(low.distance(high)));
        let hits = self.raw.along_ray(self.raw.ground(), start, (to - from).into(), length, radius);
        hits.into_iter().map(|hit| hit.entity).collect()
    }

    /// Like [`Ctx::raycast`]. In a level, each entity counts as an upright line as tall as a character.
    #[must_use]
    pub fn raycast_3d(&self, from: Vec3, to: Vec3, radius: f32) -> Vec<Entity> {
        if self.raw.level().is_none() {
            return self.raycast(from.xz(), to.xz(), radius);
        }
        self.note_search(&[from.xz(), to.xz()], radius);
        self.raw.along_ray_3d(from.into(), to.into(), radius).into_iter().map(|hit| hit.entity).collect()
    }
}
