//! Doors and walls that rules place at run time.

use glam::Vec2;

use crate::data::Stored;
use crate::limits::{WALL_SIDE_MAX_M, WALLS_MAX};
use crate::{App, Component, Ctx, Entity, Error, MapObject, Message, OrRefuse, Result};

pub(crate) const HIDDEN_WALL: Error = Error::Misused("a Wall stops everyone, so it cannot be hidden with `show_to`");

/// Blocks movement, paths and sight in a rectangle around its entity.
#[derive(Component, Clone, Copy, Debug, PartialEq)]
#[component(seen_by = everyone, colour = "#8a6a45")]
pub struct Wall {
    /// In metres, to the east and to the south.
    pub size: Vec2,
    /// An open door blocks nothing.
    pub is_open: bool,
}

/// How far a [`Wall`] in a 3D level reaches above its entity, instead of 2.5 m. A map object's wall gets its height.
#[derive(Component, Clone, Copy, Debug, PartialEq)]
#[component(seen_by = everyone)]
pub struct WallHeight {
    /// Up to [`WALL_SIDE_MAX_M`].
    pub metres: f32,
}

impl Wall {
    /// A closed one. Each side can be up to [`WALL_SIDE_MAX_M`].
    #[must_use]
    pub fn new(size: Vec2) -> Self {
        Self { size, is_open: false }
    }

    /// One that covers the bounding box of a map object. It is closed unless the object's property `open` is true.
    pub fn of(object: &MapObject) -> Result<Self> {
        let [low, high] = object.bounds();
        Self { size: high - low, is_open: object.property_or("open", false)? }.checked()
    }

    fn checked(self) -> Result<Self> {
        let Vec2 { x, y } = self.size;
        let fits = [x, y].iter().all(|side| (0.0..=WALL_SIDE_MAX_M).contains(side)) && self.size != Vec2::ZERO;
        fits.then_some(self).or_refuse(format!("a wall needs a size of up to {WALL_SIDE_MAX_M} m, not {x} by {y}"))
    }

    /// Passes a change to the engine when its transaction commits.
    pub(crate) fn settle(ctx: &mut Ctx<'_>, entity: Entity) -> Result {
        let Some(view) = ctx.raw.own(entity) else { return Ok(()) };
        let wall = ctx.raw.get::<Stored<Self>>(entity).map(|wall| wall.0.checked()).transpose()?;
        match wall {
            Some(_) if view.identity.character.is_some() => return Err(Error::Misused("a character cannot be a Wall")),
            Some(_) if view.is_hidden() => return Err(HIDDEN_WALL),
            _ => {}
        }
        let height = ctx.level_3d().and_then(|_| ctx.raw.get::<Stored<WallHeight>>(entity)).map(|it| it.0.metres);
        let is_full =
            !ctx.raw.set_wall_3d(entity, wall.filter(|wall| !wall.is_open).map(|wall| wall.size.into()), height);
        Error::check_limit(WALLS_MAX + usize::from(is_full), WALLS_MAX, || "the closed walls of a region".into())
    }
}

impl App {
    /// A game may have a component of its own with the same name.
    pub(crate) fn has_walls(&self) -> bool {
        self.components.get(&Wall::CODE).is_some_and(|component| component.ty.is::<Wall>())
    }
}
