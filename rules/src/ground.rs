//! Hides the type of a game's ground.
//!
//! [`Rules`](crate::Rules) is therefore not generic, and the engine is compiled once for all games instead of after
//! every change.

use std::any::Any;

use marchland_region_core::{Game, Ground};

trait SomeGround: Ground + Any {}

impl<G: Ground> SomeGround for G {}

/// The ground of [`Rules`](crate::Rules): a map, an open square, or the ground of a wrapped game.
#[doc(hidden)]
pub struct AnyGround(Box<dyn SomeGround>, Option<Box<dyn SomeGround>>);

impl AnyGround {
    pub(crate) fn new(ground: impl Ground) -> Self {
        Self(Box::new(ground), None)
    }

    /// An instance's ground. A wrapped game knows only its own type of ground, so its handlers still get the world's.
    pub(crate) fn within(self, world: Self) -> Self {
        Self(self.0, Some(world.0))
    }

    /// In an instance of a wrapped game, the ground of the world.
    pub(crate) fn of_world(&self) -> Option<&dyn Ground> {
        Some(&**self.1.as_ref()?)
    }

    /// The ground that a wrapped game has made.
    pub(crate) fn of<G: Game>(&self) -> &G::Ground {
        (&**self.1.as_ref().unwrap_or(&self.0) as &dyn Any).downcast_ref().expect("the wrapped game made the ground")
    }
}

impl Ground for AnyGround {
    fn walk(&self, from: [f32; 2], by: [f32; 2]) -> [f32; 2] {
        self.0.walk(from, by)
    }

    fn is_free(&self, at: [f32; 2]) -> bool {
        self.0.is_free(at)
    }

    fn height(&self, at: [f32; 2]) -> f32 {
        self.0.height(at)
    }

    fn sight(&self, from: [f32; 2], to: [f32; 2]) -> f32 {
        self.0.sight(from, to)
    }

    fn way(&self, from: [f32; 2], to: [f32; 2], within_m: f32) -> Option<[f32; 2]> {
        self.0.way(from, to, within_m)
    }

    fn bounds(&self) -> [[f32; 2]; 2] {
        self.0.bounds()
    }

    fn level(&self) -> Option<&marchland_region_core::level::Level> {
        self.0.level()
    }

    fn has_tile_paths(&self) -> bool {
        self.0.has_tile_paths()
    }

    fn tiles(&self) -> Option<&marchland_region_core::TileGround> {
        self.0.tiles()
    }
}
