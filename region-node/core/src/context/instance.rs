//! The means from which the typed API builds instances.

use bytes::Bytes;
use marchland_proto::storage::Instance;
use marchland_types::{EntityId, GroupId, RegionId};

use super::Context;
use crate::game::Game;
use crate::step::{Journey, Reuse, free_place};

impl<G: Game> Context<'_, G> {
    /// Hands an entity to any existing region after this tick's [`Game::tick`]. It arrives at `position`. It stays if
    /// the channel is full, and comes back with that position if the other region is full.
    pub fn send_away(&mut self, entity: EntityId, region: RegionId, position: [f32; 3]) {
        if position.iter().all(|metres| metres.is_finite()) {
            self.outputs.journeys.push(Journey { entity, region, position: Some(position) });
        }
    }

    /// Like [`Context::retry_in`], for a call that the game itself runs again in [`Game::tick`]. The character is
    /// handed to the neighbour after that, unless the game holds it or the channel is full.
    pub fn hand_over(&mut self, character: EntityId, to: GroupId) {
        self.outputs.journeys.push(Journey { entity: character, region: RegionId(to.serial()), position: None });
    }

    /// Once the handler has succeeded, a [pooled](crate::World::is_pooled) region loses all its resources, timers and
    /// entities except characters. It then gets the template's ground, and [`Game::instance_opened`] runs with `body`.
    pub fn open_instance(&mut self, serial: u64, template: &str, body: Bytes) {
        self.outputs.reuse = Some(Reuse::Open(Instance { serial, template: template.to_owned() }, body));
    }

    /// Clears the region like [`Context::open_instance`], and leaves it without an instance.
    pub fn end_instance(&mut self) {
        self.outputs.reuse = Some(Reuse::End);
    }

    /// Gives the open instance's template another name. It is for [`Game::upgraded`], and is not rolled back.
    pub fn rename_instance(&mut self, template: &str) {
        let genesis = self.world.state.genesis.as_mut().map(std::sync::Arc::make_mut);
        if let Some(instance) = genesis.and_then(|genesis| genesis.instance.as_mut()) {
            template.clone_into(&mut instance.template);
            self.world.map_changed = true;
        }
    }

    /// Makes a character's queued moves count as done, without moving it.
    pub fn cancel_moves(&mut self, character: EntityId) {
        let Some(slot) = self.slot_of(character) else { return };
        let Some(mut mover) = self.world.state.movers.get(slot).cloned() else { return };
        for queued in &mut mover.queue {
            queued.direction = [0.0; 2];
            queued.jumps = false;
            queued.left_ms = 0;
        }
        self.world.put_mover(slot, Some(mover));
    }

    /// The nearest place within 64 m where a character can stand, or else `position`. In a level it is the floor
    /// below, which may be a closed trapdoor, or else the nearest one within 16 m.
    #[must_use]
    pub fn free_place(&self, position: [f32; 3]) -> [f32; 3] {
        let Some(level) = self.level() else { return free_place(self.ground(), position) };
        let ([low, high], [x, y, z]) = (crate::Ground::bounds(level), position.map(crate::world::within_reach));
        let at = [x.clamp(low[0], high[0]), y, z.clamp(low[1], high[1])];
        let below = level.landing(at, &self.blocks(at, 0.0)).or_else(|| level.landing(at, &[]));
        below.or_else(|| level.nearest_floor(at, 16.0)).unwrap_or(at)
    }
}
