//! Heights and jumps in a [`TestWorld`].

use glam::{Vec2, Vec3, Vec3Swizzles};

use super::TestWorld;
use crate::{Bundle, Entity};

/// A minute.
const FLIGHT_TICKS_MAX: u32 = 1200;

impl TestWorld {
    /// Where an entity's feet are.
    #[must_use]
    #[track_caller]
    pub fn position_3d(&self, entity: Entity) -> Vec3 {
        self.world_of(entity).position(entity).unwrap_or_default().into()
    }

    /// Like [`TestWorld::spawn`].
    #[track_caller]
    pub fn spawn_3d<B: Bundle>(&mut self, at: Vec3, components: B) -> Entity {
        self.spawn_near(at.xz(), move |ctx| ctx.spawn_3d(at, components.copy()))
    }

    /// Like [`TestWorld::place`].
    #[track_caller]
    pub fn place_3d(&mut self, entity: Entity, at: Vec3) {
        self.run(entity, move |ctx| ctx.teleport_3d(entity, at)).expect("cannot teleport");
        self.settle_at_home(entity);
    }

    /// Jumps as a player would, and holds a direction until the character has landed. In a side view, `Vec2::Y` drops
    /// through a one-way platform instead.
    #[track_caller]
    pub fn jump(&mut self, who: Entity, direction: Vec2) {
        self.client(who).jumps = true;
        for _ in 0..FLIGHT_TICKS_MAX {
            self.step(who, direction);
            self.tick();
            self.wait_for(who);
            if self.world_of(who).pose(who).is_none_or(|pose| pose.rise.is_none()) {
                return self.settle();
            }
        }
        panic!("character {who} does not land");
    }
}
