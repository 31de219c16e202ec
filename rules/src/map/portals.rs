//! Decides whether a character that touches a portal may pass: doors, checks and tolls.

use glam::{Vec2, Vec3, Vec3Swizzles};

use super::areas::{Hook, nearest_share};
use super::at_zero;
use crate::hook::Named;
use crate::{App, Ctx, Entity, Error, MapObject, Message, Result, Wall};

/// A closed wall locks a portal if it is this near to the character, on the way into the portal.
const DOOR_WITHIN_M: f32 = 2.0;
/// The two leaves of a gate meet at its centre, so the test for a door there looks this far to each side.
const LEAF_M: f32 = 0.05;

type Check = Box<dyn Fn(&Ctx<'_>, Entity, &MapObject) -> Result + Send + Sync>;

/// A map by its code, and a place on it. Without a place, a character arrives where that map decides.
#[derive(Message, Clone, Copy)]
#[message(name = "MarchlandDestination")]
pub(crate) struct Destination {
    pub(crate) map: u32,
    pub(crate) at: Option<Vec3>,
}

/// The event that tells a player who was to be led into an instance why that has failed.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct EntryRefused {
    /// One line of English.
    pub reason: String,
}

#[derive(Default)]
pub(crate) struct PortalHooks {
    checks: Vec<Check>,
    passing: Vec<Hook>,
}

impl App {
    /// Decides whether a character may use a portal. Its player gets a refusal as the event
    /// [`EntryRefused`].
    pub fn check_portal(
        &mut self,
        check: impl Fn(&Ctx<'_>, Entity, &MapObject) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.portals.checks.push(Box::new(check));
        self.event::<EntryRefused>()
    }

    /// Runs in the tick in which a character leaves through a portal, once the other map has room for it. It can take
    /// a toll or a key. If it refuses, it has no effect, the character stays, and its player gets
    /// [`EntryRefused`].
    pub fn on_portal<F>(&mut self, hook: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, Entity, &MapObject) -> Result + Send + Sync + 'static,
    {
        self.portals.passing.push(Named { name: self.name_of::<F>(), run: Box::new(hook) });
        self.event::<EntryRefused>()
    }
}

impl Ctx<'_> {
    /// Whether a door stops a character that has touched a portal on this line.
    pub(super) fn is_locked(&self, portal: &MapObject, [from, to]: [Vec3; 2]) -> bool {
        let middle = portal.middle();
        // The way in leads to the nearest point of the portal's long axis.
        let [low, high] = portal.bounds();
        let half_axis = (high - low - (high - low).min_element()) / 2.0;
        let on_axis = |at: Vec3| at.xz().clamp(middle - half_axis, middle + half_axis);
        let approach = |at| from.lerp(to, nearest_share(on_axis(at), [from.xz(), to.xz()]));
        let contact = approach(approach(from));
        let aside = half_axis.clamp_length_max(LEAF_M);
        self.is_door_between(contact, contact.xz().move_towards(on_axis(contact), DOOR_WITHIN_M))
            || [middle - aside, middle + aside].into_iter().all(|at| self.is_door_at(at, portal.heights))
            || self.awaits_door(portal)
    }

    fn is_door_at(&self, at: Vec2, heights: Option<[f32; 2]>) -> bool {
        let Some([bottom, top]) = heights else { return self.raw.obstacles().sight(at.into(), at.into()) < 1.0 };
        let at = at_zero(at).with_y(bottom.midpoint(top));
        let contains = |[low, high]: &[[f64; 3]; 2]| (0..3).all(|it| (low[it]..=high[it]).contains(&at[it].into()));
        self.raw.blocks(at.into(), 0.0).iter().any(contains)
    }

    /// A patch may have moved a portal that is also a door, whose entity is still in another region.
    fn awaits_door(&self, portal: &MapObject) -> bool {
        if !self.has_upgrading_neighbours() {
            return false;
        }
        let app = &self.rules.app;
        let mut doors = self.map_entities().iter().filter(|it| it.object.id == portal.id && it.is_wall(app));
        doors.any(|door| !self.known_near(door.place(app), DOOR_WITHIN_M).into_iter().any(|it| self.has::<Wall>(it)))
    }

    fn is_door_between(&self, at: Vec3, ahead: Vec2) -> bool {
        let Some(level) = self.level_3d() else {
            return self.raw.obstacles().sight(at.xz().into(), ahead.into()) < 1.0;
        };
        let from = level.chest(at.into());
        let to = [ahead.x, from[1], ahead.y];
        self.raw.sight_3d(from, to) < level.ray(from, to, &[])
    }

    /// Returns whether the character may.
    pub(super) fn use_portal(&mut self, who: Entity, portal: &MapObject, to: Destination, from: Vec3) -> bool {
        let result = self.attempt_guarded(who, |ctx| {
            ctx.rules.app.portals.checks.iter().try_for_each(|check| check(ctx, who, portal))?;
            let from = ctx.without_hills(from);
            ctx.begin_passage(who, portal, to, from)
        });
        match &result {
            Ok(()) => {}
            // It has passed the checks, which cannot touch cells.
            Err(Error::Elsewhere) => _ = self.wait_at_portal(who, portal, to),
            Err(error) => self.refuse_passage(who, error),
        }
        result.is_ok()
    }

    pub(crate) fn run_portal_hooks(&mut self, who: Entity, portal: &MapObject) -> Result {
        self.rules.app.portals.passing.iter().try_for_each(|hook| (hook.run)(self, who, portal))
    }

    pub(crate) fn refuse_passage(&mut self, who: Entity, error: &Error) {
        self.log_failure("using a portal", error);
        self.tell_refusal(who, error);
    }
}
