//! Further maps, and the way from one to another.
//!
//! Each map is a template with one persistent instance, which opens with its first visitor. `visit.rs` returns a
//! character to its map after a dungeon or a sign-out.

use glam::Vec3;
use marchland_region_core::Record;

use super::registry::Registry;
use super::template::Templates;
use super::visit::Visit;
use crate::data::{Stored, Terms};
use crate::mail::Draft;
use crate::mail::instance::{Members, Name, Passage, Request};
use crate::map::portals::Destination;
use crate::map::{Land, name_of};
use crate::spelling::suggest;
use crate::stored::encode;
use crate::{Ctx, Entity, Error, MapObject, Result, Rules, refuse};

/// The name of the main map.
pub(crate) const WORLD: &str = "world";
/// Its code. The others have the codes of their templates.
pub(crate) const WORLD_CODE: u32 = 0;

/// Finds maps and their points by name.
pub(crate) struct Atlas<'a> {
    pub(crate) world: &'a Land,
    pub(crate) templates: &'a Templates,
}

impl<'a> Atlas<'a> {
    /// The world, and then all templates.
    pub(crate) fn lands(&self) -> impl Iterator<Item = (u32, &'a Land)> + use<'a> {
        [(WORLD_CODE, self.world)]
            .into_iter()
            .chain(self.templates.plans.iter().map(|(code, plan)| (*code, &plan.land)))
    }

    /// The main map also answers to the name of its file.
    pub(crate) fn names(&self) -> impl Iterator<Item = (&'static str, u32, &'a Land)> {
        let file = self.world.map.as_ref().map(|map| name_of(map.path)).filter(|name| *name != WORLD);
        let world = [WORLD].into_iter().chain(file).map(|name| (name, WORLD_CODE, self.world));
        world.chain(self.templates.maps().map(|(code, plan)| (plan.name, code, &plan.land)))
    }

    /// `map` is a name or a path.
    pub(crate) fn code(&self, map: &str) -> Result<u32> {
        let former =
            || self.templates.maps().flat_map(|(code, plan)| plan.former_names.iter().map(move |it| (*it, code)));
        let all = || self.names().map(|(name, code, _)| (name, code)).chain(former());
        let find = |wanted: String| all().find(|(name, _)| name.to_lowercase() == wanted).map(|(_, code)| code);
        find(map.to_lowercase()).or_else(|| find(name_of(map).to_lowercase())).ok_or_else(|| {
            let mut names = Vec::from_iter(self.names().map(|(name, ..)| name));
            names.sort_unstable();
            Error::Invalid(format!("there is no map {map:?}; the game has {}", names.join(", ")).into())
        })
    }

    /// The name and the land for a code.
    pub(crate) fn map(&self, code: u32) -> (&'static str, &'a Land) {
        self.templates.get(code).map_or((WORLD, self.world), |plan| (plan.name, &plan.land))
    }

    /// For checks at startup: a refusal has the nearest name. Without a `map`, it is the one with the code `on`.
    pub(crate) fn check_destination(&self, on: u32, map: Option<&str>, point: Option<&str>) -> Result<Destination> {
        if let Some((_, plan)) = map.and_then(|map| self.templates.named(name_of(map)).ok())
            && plan.is_removed()
        {
            return refuse(format!("the map {:?} was removed", plan.name));
        }
        let maps = || self.names().map(|(name, ..)| name);
        let find = |map| self.code(map).or_else(|error| refuse(format!("{error}{}", suggest(name_of(map), maps()))));
        let map = map.map_or(Ok(on), find)?;
        let points = || self.map(map).1.objects().map(MapObject::name);
        self.destination(map, point).or_else(|error| {
            let unknown = point.filter(|point| points().all(|name| name != *point));
            refuse(format!("{error}{}", unknown.map(|point| suggest(point, points())).unwrap_or_default()))
        })
    }

    pub(crate) fn destination(&self, map: u32, point: Option<&str>) -> Result<Destination> {
        let (_, land) = self.map(map);
        Ok(Destination { map, at: point.map(|name| land.point(name)).transpose()? })
    }
}

impl Rules {
    pub(crate) fn atlas(&self) -> Atlas<'_> {
        Atlas { world: &self.land, templates: &self.app.templates }
    }

    pub(crate) fn has_levels(&self) -> bool {
        self.atlas().lands().any(|(_, land)| land.level().is_some())
    }

    pub(crate) fn stay_of(&self, record: &Record) -> Option<(&'static str, [f32; 3])> {
        let Stored(Visit { stay, inside, .. }) = record.get()?;
        let (position, stay) = (record.body.position, stay.filter(|stay| [0, stay.serial].contains(&inside))?);
        Some((
            self.app.templates.get(stay.passage?.map).ok().filter(|plan| !plan.is_removed())?.name,
            if inside == 0 { stay.at.into() } else { position },
        ))
    }
}

impl Ctx<'_> {
    pub(crate) fn map_code(&self) -> u32 {
        self.plan().and_then(|plan| self.rules.app.templates.named(plan.name).ok()).map_or(WORLD_CODE, |(code, _)| code)
    }

    pub(crate) fn serial(&self) -> u64 {
        self.raw.instance().map_or(0, |instance| instance.serial)
    }

    /// Moves a character within this map, or starts its way to another one.
    pub(crate) fn set_out(&mut self, who: Entity, Destination { map, at }: Destination, from: Option<Vec3>) -> Result {
        let id = self.character(who)?.id;
        let is_signing_in = !self.raw.is_pooled() && self.visit(who).is_some_and(|visit| visit.stay.is_some());
        if is_signing_in {
            self.raw.remove::<Stored<Visit>>(who);
        }
        if map == self.map_code() {
            let at = at.or_else(|| (!is_signing_in).then(|| self.spawn_point_3d()));
            if let Some(at) = at {
                self.put_at(who, at);
            }
            return Ok(());
        }
        if map == WORLD_CODE {
            let visit = self.visit_mut(who);
            (visit.is_led_out, visit.exit, visit.stay, visit.lead) = (true, at, None, None);
            return Ok(());
        }
        let passage = Some(Passage { map, at, origin: self.serial(), from });
        let members = Members { ids: [id].into(), passage, ..Members::default() };
        let request = Request::new(Name { template: map, id: String::new() }, encode(&()), Some(members));
        self.send_draft(Draft::to_key::<Registry, _>("", &request), Terms { may_drop: true, ..Terms::default() })
    }

    /// See [`Game::move_to_map`](marchland_region_core::Game::move_to_map).
    pub(crate) fn move_to_map(&mut self, who: Entity, map: &str, at: Option<Vec3>) -> bool {
        if !map.is_empty() {
            self.run_logged("moving a character to a map", Some(who), |ctx| {
                ctx.go(who, Destination { map: ctx.rules.atlas().code(map)?, at })
            });
            return true;
        }
        self.cancel_portal(who);
        // It is signing in, and has not returned to its map yet.
        let stay = self.visit(who).filter(|visit| visit.inside == 0).and_then(|visit| visit.stay);
        let (Some(stay), Some(at)) = (stay, at) else { return false };
        self.visit_mut(who).lead = Some(super::visit::Lead { at, ..stay });
        true
    }
}
