//! What a region's handlers can do with instances and further maps.

use std::fmt::Display;

use glam::{Vec2, Vec3, Vec3Swizzles};
use marchland_region_core::level::Level;

use super::InstanceInfo;
use super::host::Phase;
use super::journey::{Journey, Stage};
use super::travel::{WORLD, WORLD_CODE};
use super::visit::Visit;
use crate::data::Stored;
use crate::limits::{PROPERTIES_MAX, PROPERTY_MAX_BYTES};
use crate::map::portals::Destination;
use crate::map::{at_zero, is_free};
use crate::stored::decode;
use crate::{Ctx, Entity, Error, Message, OrRefuse, Result, refuse};

impl Ctx<'_> {
    /// The instance in which this handler runs, or `None` in the world and on its further maps.
    #[must_use]
    pub fn instance(&self) -> Option<&InstanceInfo> {
        if self.is_further_map() { None } else { self.info() }
    }

    /// The parameters of this instance. In the world and in other templates it is a refusal, so a route can use it to
    /// check where it was called.
    pub fn parameters<P: Message>(&self) -> Result<P> {
        decode(self.stored_parameters(P::CODE)?)
    }

    /// Publishes a property of this instance, which lists show and can filter by.
    pub fn set_property(&mut self, name: &str, value: impl Display) -> Result {
        let (known, value) = (&self.info().or_refuse("this is not an instance")?.properties, value.to_string());
        if known.get(name) == Some(&value) {
            return Ok(());
        }
        let count = known.len() + usize::from(!known.contains_key(name));
        Error::check_limit(count, PROPERTIES_MAX, || "the properties of the instance".into())?;
        Error::check_limit(name.len() + value.len(), PROPERTY_MAX_BYTES, || format!("the bytes of property {name}"))?;
        self.change_info(|info| drop(info.properties.insert(name.to_owned(), value)));
        Ok(())
    }

    /// Closes this instance at the end of the tick. Its players return to where they entered.
    pub fn close_instance(&mut self) -> Result {
        self.instance().or_refuse("this is not an instance")?;
        if self.hosted().is_some_and(|hosted| hosted.phase == Phase::Open) {
            self.hosted_mut().phase = Phase::Closing;
        }
        Ok(())
    }

    /// The characters in this instance or on this further map. In the world there are none.
    #[must_use]
    pub fn visitors(&self) -> Vec<Entity> {
        let serial = self.info().map(|instance| instance.serial);
        let inside = self.raw.with_wanted::<Stored<Visit>>(|visit| Some(visit.0.inside) == serial);
        inside.map(|(who, _)| who).collect()
    }

    /// Whether a character's client has called `instance.ready` since it entered this instance.
    #[must_use]
    pub fn is_ready(&self, character: Entity) -> bool {
        self.visit(character).is_some_and(|visit| visit.is_ready)
    }

    /// Returns a character from its instance to the map and place that it came from, at the end of this tick.
    pub fn lead_out(&mut self, character: Entity) -> Result {
        self.character(character)?;
        (self.raw.is_pooled() && !self.is_further_map()).or_refuse("you are not in an instance")?;
        self.visit_mut(character).is_led_out = true;
        Ok(())
    }

    /// Like [`Ctx::lead_out`], to any free place of the world's map, such as a graveyard. It also works on a
    /// further map.
    pub fn lead_out_to(&mut self, character: Entity, to: Vec2) -> Result {
        let land = &self.rules.land;
        let floor = |level: &Level| land.marked_at(to).next().or_else(|| level.floors(to.into()).pop().map(Vec3::from));
        self.lead_out_to_3d(character, land.level_3d().and_then(floor).unwrap_or(at_zero(to)))
    }

    /// Like [`Ctx::lead_out_to`], which takes the lowest floor of a 3D level.
    pub fn lead_out_to_3d(&mut self, character: Entity, to: Vec3) -> Result {
        let has_room = match (self.raw.ground().of_world(), self.rules.land.level()) {
            (Some(ground), _) => is_free(ground, to.xz()),
            (None, Some(level)) => level.landing(to.into(), &[]).is_some(),
            (None, None) => self.rules.land.is_free(to.xz()),
        };
        if !has_room {
            return Err(Error::Blocked(to.xz()));
        }
        if self.is_further_map() {
            return self.go(character, Destination { map: WORLD_CODE, at: Some(to) });
        }
        self.lead_out(character).map(|()| self.visit_mut(character).exit = Some(to))
    }

    /// The name of the map on which this handler runs: "world", that of a [further map](crate::App::maps), or that of
    /// an instance's template.
    #[must_use]
    pub fn map_name(&self) -> &'static str {
        self.plan().map_or(WORLD, |plan| plan.name)
    }

    /// Sends a character to the object with the name `point` on a [map](crate::App::maps), as a portal does. Without a
    /// point, it arrives at the map's spawn point, or where it left the world. It follows within a few ticks, or else
    /// its player gets [`EntryRefused`](super::EntryRefused).
    pub fn travel(&mut self, character: Entity, map: &str, point: Option<&str>) -> Result {
        let atlas = self.rules.atlas();
        let to = match atlas.code(map).and_then(|map| atlas.destination(map, point)) {
            // The text lists the game's maps or points.
            Err(_) if self.rules.hides_details(self.behaviour()) => return refuse("there is no such place"),
            found => found?,
        };
        self.attempt(|ctx| ctx.go(character, to))
    }

    /// Keeps a character that has just touched a portal from passing through it. A teleport and
    /// [`Ctx::travel`] do that too.
    pub fn cancel_portal(&mut self, character: Entity) {
        if self.stage_of(character) == Stage::AtPortal {
            self.set_journey(character, Journey::default());
        }
    }
}
