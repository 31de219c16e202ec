//! Trigger areas and portals: the map objects that react to characters.
//!
//! Each tick tests the line that a character has moved along, so that no speed skips a thin area. The character carries
//! the list of its areas, so a border or a failover repeats no handler.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glam::{Vec2, Vec3, Vec3Swizzles};
use marchland_region_core::WALKER_RADIUS_M;
use marchland_region_core::boxes::{Boxes, around};
use marchland_region_core::level::Level;
use marchland_types::exact::Exact;

use super::portals::Destination;
use super::saved::SavedObject;
use crate::data::Stored;
use crate::hook::Named;
use crate::{App, Ctx, Entity, MapObject, Message, Result, Time};

/// A character counts as this much larger, so that it also touches a door that is drawn on a wall.
const MARGIN_M: f32 = 0.02;
/// A character that has asked for another map asks again only after this long.
const PORTAL_PAUSE: Duration = Duration::from_secs(1);

pub(crate) type Hook = Named<dyn Fn(&mut Ctx<'_>, Entity, &MapObject) -> Result + Send + Sync>;

/// Each hook has its selector.
#[derive(Default)]
pub(crate) struct AreaHooks {
    pub(crate) entered: Vec<(&'static str, Hook)>,
    left: Vec<(&'static str, Hook)>,
}

/// Whether a character has entered an area or left it.
#[derive(Message, Clone, Copy)]
#[message(name = "MarchlandPassing")]
pub(crate) enum Passing {
    In,
    Out,
}

impl AreaHooks {
    pub(crate) fn of(&self, passing: Passing) -> &[(&'static str, Hook)] {
        match passing {
            Passing::In => &self.entered,
            Passing::Out => &self.left,
        }
    }

    pub(crate) fn has_exits(&self) -> bool {
        !self.left.is_empty()
    }

    pub(crate) fn has_exit(&self, object: &MapObject) -> bool {
        self.left.iter().any(|(selector, _)| object.is(selector))
    }

    pub(crate) fn selectors(&self) -> impl Iterator<Item = &'static str> {
        self.entered.iter().chain(&self.left).map(|(selector, _)| *selector)
    }
}

pub(crate) struct Area {
    pub(crate) object: MapObject,
    pub(crate) outline: Vec<Vec2>,
    pub(crate) portal: Option<Destination>,
}

/// Those of one map, by the ids of their objects.
#[derive(Default)]
pub(crate) struct Areas {
    pub(crate) by_id: BTreeMap<u32, Area>,
    index: Boxes<u32>,
    /// The radius and height of a character.
    size: [f32; 2],
    is_side_view: bool,
}

impl Areas {
    pub(crate) fn new(by_id: BTreeMap<u32, Area>, level: Option<&Level>) -> Self {
        let index = by_id.iter().map(|(id, area)| (area.object.bounds().map(Into::into), *id)).collect();
        let [radius, height] = level.map_or([WALKER_RADIUS_M, 0.0], Level::character_size);
        Self { by_id, index, size: [radius + MARGIN_M, height], is_side_view: level.is_some_and(Level::is_side_view) }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    fn touched(&self, line: [Vec3; 2]) -> BTreeSet<u32> {
        let near = self.index.within(around(line.map(|at| at.xz().into()), self.size[0] + self.size[1]));
        near.map(|(_, id)| *id).filter(|id| self.touches(&self.by_id[id], line)).collect()
    }

    fn touches(&self, Area { object, outline, .. }: &Area, line @ [from, to]: [Vec3; 2]) -> bool {
        let ([radius, height], line) = (self.size, line.map(Vec3::xz));
        // Feet on top of a pressure plate touch it. On top of a room, they are on the next storey.
        let is_level = |[bottom, top]: [f32; 2]| {
            let margin = if top - bottom < height { MARGIN_M } else { -MARGIN_M };
            from.y.exact_min(to.y) <= top + margin && from.y.exact_max(to.y) + height >= bottom
        };
        // In a side view, the head and the feet touch it too.
        let half = Vec2::Y * (height / 2.0 + MARGIN_M - radius);
        let body = || [line.map(|at| at - half), line.map(|at| at + half), [line[1] - half, line[1] + half]];
        object.heights.is_none_or(is_level) && touches(outline, line, radius)
            || self.is_side_view && body().into_iter().any(|line| touches(outline, line, radius))
    }
}

/// The share of a line, from 0 to 1, at which it is nearest to a point.
pub(super) fn nearest_share(point: Vec2, [a, b]: [Vec2; 2]) -> f32 {
    ((point - a).dot(b - a) / (b - a).length_squared().exact_max(f32::MIN_POSITIVE)).clamp(0.0, 1.0)
}

fn touches(outline: &[Vec2], line @ [from, to]: [Vec2; 2], radius: f32) -> bool {
    let is_near = |point: Vec2, [a, b]: [Vec2; 2]| {
        point.distance_squared(a + (b - a) * nearest_share(point, [a, b])) < radius * radius
    };
    let divides = |[a, b]: [Vec2; 2], [c, d]: [Vec2; 2]| (b - a).perp_dot(c - a) * (b - a).perp_dot(d - a) < 0.0;
    let meets = |edge @ [a, b]: [Vec2; 2]| {
        divides(edge, line) && divides(line, edge)
            || [(from, edge), (to, edge), (a, line), (b, line)].into_iter().any(|(point, other)| is_near(point, other))
    };
    // A point is inside if a ray from it crosses an odd number of edges.
    let is_east =
        |[a, b]: &[Vec2; 2]| (a.y > to.y) != (b.y > to.y) && to.x < a.x + (to.y - a.y) / (b.y - a.y) * (b.x - a.x);
    let edges = || outline.windows(2).map(|edge| [edge[0], edge[1]]);
    outline.first() == outline.last() && edges().filter(is_east).count() % 2 == 1 || edges().any(meets)
}

#[derive(Message, Clone, Default, PartialEq)]
#[message(name = "MarchlandAreas")]
pub(crate) struct Inside {
    /// The serial of the instance whose map has the areas, or 0 in the world.
    serial: u64,
    pub(crate) ids: BTreeSet<u32>,
    portals_from: Time,
    /// A portal that it has walked into, and that takes it once the door or the pause is out of the way.
    waits_at: Option<u32>,
}

/// The objects of a character's areas that have a handler for leaving, as they were when it entered them.
#[derive(Message, Clone)]
#[message(name = "MarchlandEntered")]
pub(crate) struct Entered {
    pub(crate) objects: Vec<SavedObject>,
}

impl App {
    /// Runs when a character begins to touch a map object whose class or layer is `selector`, on any map. That includes
    /// a teleport or a sign-in.
    pub fn on_area_entered<F>(&mut self, selector: &'static str, hook: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, Entity, &MapObject) -> Result + Send + Sync + 'static,
    {
        self.areas.entered.push((selector, Named { name: self.name_of::<F>(), run: Box::new(hook) }));
        self
    }

    /// Runs when a character no longer touches such an object, also because it signs out or leaves the map. If an
    /// upgrade deletes or edits the object, this gets the old one.
    pub fn on_area_left<F>(&mut self, selector: &'static str, hook: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, Entity, &MapObject) -> Result + Send + Sync + 'static,
    {
        self.areas.left.push((selector, Named { name: self.name_of::<F>(), run: Box::new(hook) }));
        self
    }
}

impl Ctx<'_> {
    fn inside(&self, who: Entity) -> Option<&Inside> {
        self.raw.get::<Stored<Inside>>(who).map(|inside| &inside.0).filter(|inside| inside.serial == self.serial())
    }

    pub(crate) fn cross_areas(&mut self, before: &[(Entity, [f32; 3])]) {
        // All lines come first, because a handler can teleport any character.
        let line = |&(who, from): &(Entity, [f32; 3])| Some((who, [from.into(), self.position_3d(who).ok()?]));
        for (who, line) in Vec::from_iter(before.iter().filter_map(line)) {
            let touched = self.land().areas.touched(line);
            if !touched.is_empty() || self.inside(who).is_some_and(|inside| !inside.ids.is_empty()) {
                self.cross(who, line, &touched);
            }
        }
    }

    fn cross(&mut self, who: Entity, [from, to]: [Vec3; 2], touched: &BTreeSet<u32>) {
        // It has left its areas already.
        if self.waits_to_depart(who) {
            return;
        }
        let areas = &self.land().areas;
        let was = self.inside(who).cloned().unwrap_or_default();
        let (entered, ids) = (touched - &was.ids, areas.touched([to; 2]));
        if self.has_full_hook_queue(who) {
            // A teleport is not undone. Its hooks run once there is room.
            let has_walked = from != to && self.position_3d(who) == Ok(to);
            if has_walked && (!entered.is_empty() || ids != was.ids) {
                let _ = self.raw.jump(who, from.into());
            }
            return;
        }
        self.run_area_hooks(Passing::Out, who, &(&was.ids - &ids));
        self.run_area_hooks(Passing::In, who, &entered);
        self.run_area_hooks(Passing::Out, who, &(&entered - &ids));
        // A character that has arrived on a portal must first step off it.
        let is_new = |id: &&u32| {
            was.waits_at == Some(**id) || entered.contains(id) && !areas.touches(&areas.by_id[id], [from; 2])
        };
        let portal =
            touched.iter().filter(is_new).map(|id| &areas.by_id[id]).find_map(|it| Some((&it.object, it.portal?)));
        let mut inside = Inside { serial: self.serial(), ids, waits_at: None, ..was };
        if let Some((portal, destination)) = portal
            && !self.is_sent_elsewhere(who, to)
        {
            if self.now() < was.portals_from || self.is_locked(portal, [from, to]) {
                inside.waits_at = Some(portal.id).filter(|id| inside.ids.contains(id));
            } else if self.use_portal(who, portal, destination, from) && destination.map != self.map_code() {
                inside.portals_from = self.now() + PORTAL_PAUSE;
            }
        }
        if inside != was {
            self.set_inside(who, inside);
        }
    }

    fn set_inside(&mut self, who: Entity, inside: Inside) {
        let objects = inside.ids.iter().filter_map(|id| Some(&self.land().areas.by_id.get(id)?.object));
        let objects = objects.filter(|it| self.rules.app.areas.has_exit(it));
        let objects = Vec::from_iter(objects.map(|object| SavedObject::of(object, true)));
        self.raw.remove::<Stored<Entered>>(who);
        if !objects.is_empty() {
            self.raw.set(who, Stored(Entered { objects }));
        }
        self.raw.set(who, Stored(inside));
    }

    /// Takes a character out of the areas that these rules do not have as it entered them. If it touches the new form
    /// of one, it enters that in the next tick.
    pub(crate) fn leave_changed_areas(&mut self, who: Entity) {
        let Some(mut inside) = self.inside(who).filter(|inside| !inside.ids.is_empty()).cloned() else { return };
        let areas = &self.land().areas.by_id;
        for old in self.raw.get::<Stored<Entered>>(who).map(|it| it.0.objects.clone()).unwrap_or_default() {
            if areas.get(&old.id).is_none_or(|new| SavedObject::of(&new.object, true) != old)
                && inside.ids.remove(&old.id)
            {
                self.run_hooks_of(Passing::Out, who, &old.restore());
            }
        }
        inside.ids.retain(|id| areas.contains_key(id));
        self.set_inside(who, inside);
    }

    /// The character is about to sign out, or to leave this map.
    pub(crate) fn leave_areas(&mut self, who: Entity) {
        let ids = self.inside(who).map(|inside| inside.ids.clone()).unwrap_or_default();
        self.raw.remove::<Stored<Inside>>(who);
        self.raw.remove::<Stored<Entered>>(who);
        self.run_area_hooks(Passing::Out, who, &ids);
    }

    fn run_area_hooks(&mut self, passing: Passing, who: Entity, ids: &BTreeSet<u32>) {
        let areas = &self.land().areas;
        for Area { object, .. } in ids.iter().filter_map(|id| areas.by_id.get(id)) {
            self.run_hooks_of(passing, who, object);
        }
    }

    fn run_hooks_of(&mut self, passing: Passing, who: Entity, object: &MapObject) {
        let hooks = self.rules.app.areas.of(passing).iter().enumerate();
        for (position, (_, hook)) in hooks.filter(|(_, (selector, _))| object.is(selector)) {
            if let Err(error) = self.run_or_postpone_area_hook(who, passing, position, object) {
                self.list_failure(hook.name, Some(who), &error);
            }
        }
    }

    pub(crate) fn run_area_hook(&mut self, hook: &Hook, who: Entity, object: &MapObject) -> Result {
        self.timed(hook.name, |ctx| ctx.attempt_guarded(who, |ctx| (hook.run)(ctx, who, object)))
    }
}
