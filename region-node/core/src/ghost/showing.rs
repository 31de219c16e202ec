//! What a region shows to its neighbours. All of it reads the state alone.
//!
//! Silence could mean an empty border, a sleeping neighbour or one that is down. A search must tell them apart, so a
//! region that is awake asks each silent neighbour, whose owner answers without waking it.

use marchland_proto::storage::{GhostBatch, Neighbour};
use marchland_types::GroupId;
use marchland_types::behaviour::Change;
use marchland_types::exact::Exact;

use super::{ASK_AFTER_MS, GHOST_BAND_M, is_lively, pack};
use crate::entity::Body;
use crate::game::Game;
use crate::region::Region;
use crate::world::EntityView;

impl<G: Game> Region<G> {
    /// The regions with which this one exchanges ghosts.
    pub fn neighbours(&self) -> impl Iterator<Item = &Neighbour> {
        let map = if self.world.is_spare() { &[][..] } else { self.world.map().1 };
        map.iter().filter(|neighbour| neighbour.region != self.world.region().0)
    }

    /// Whether a tick at this time needs news of a neighbour.
    #[must_use]
    pub fn asks(&self, neighbour: &Neighbour, now_ms: u64) -> bool {
        let heard_ms = self.world.state.borders.ghosts.heard_ms(GroupId(neighbour.group));
        Change::AllGhosts.is_in(self.world.behaviour()) && heard_ms.is_none_or(|at| at + ASK_AFTER_MS <= now_ms)
    }

    /// The batch for a neighbour after a tick. `None` if neither shows the other anything, and this one need not ask.
    #[must_use]
    pub fn ghosts_for(&self, neighbour: &Neighbour) -> Option<GhostBatch> {
        let (found, walls) = (self.near_to(neighbour), self.world.walls_for(neighbour));
        let asks = self.asks(neighbour, self.world.now_ms());
        let replies = self.world.state.borders.ghosts.shows(GroupId(neighbour.group));
        if found.is_empty() && walls.is_none() && !replies && !asks {
            return None;
        }
        Some(GhostBatch { asks, ..self.batch(&found, walls) })
    }

    /// The batch for a neighbour that has asked.
    #[must_use]
    pub fn answer_to(&self, neighbour: &Neighbour) -> GhostBatch {
        let (found, walls) = (self.near_to(neighbour), self.world.walls_for(neighbour));
        if self.asleep_until_ms().is_none() {
            return self.batch(&found, walls);
        }
        // Nothing moves in a sleeping region, and what seemed to would keep the neighbour awake.
        let bodies = Vec::from_iter(found.iter().map(|view| Body { velocity: [0.0; 3], ..*view.body }));
        let still = Vec::from_iter(found.iter().zip(&bodies).map(|(view, body)| EntityView { body, ..*view }));
        GhostBatch { lively: false, ..self.batch(&still, walls) }
    }

    /// Everything within 40 m of a neighbour's ground, in the order of ids.
    fn near_to(&self, neighbour: &Neighbour) -> Vec<EntityView<'_>> {
        let near = |position: [f32; 3]| {
            let by = |low: f32, high: f32, at: f32| (low - at).exact_max(at - high).exact_max(0.0);
            let (x, z) =
                (by(neighbour.min_x, neighbour.max_x, position[0]), by(neighbour.min_z, neighbour.max_z, position[2]));
            x * x + z * z <= GHOST_BAND_M * GHOST_BAND_M
        };
        // A border opens when the neighbour answers, so it is also shown what only passes through it.
        let passes =
            |body: &Body| self.world.reach().is_far_out(body) && self.next_stop(body.position) == Some(*neighbour);
        let mut found: Vec<_> =
            self.world.entities().filter(|view| near(view.body.position) || passes(view.body)).collect();
        found.sort_unstable_by_key(|view| view.identity.entity);
        found
    }

    fn batch(&self, found: &[EntityView<'_>], walls: Option<bytes::Bytes>) -> GhostBatch {
        let comes = |view: &EntityView<'_>| self.world.belongs_elsewhere(view.slot, view.body.position);
        GhostBatch {
            from_group: self.world.group().0,
            tick: self.tick().0,
            ghosts: pack(found, &self.world.state.components),
            lively: found.iter().any(|view| is_lively(view.identity.character, view.body) || comes(view)),
            walls: walls.unwrap_or_default(),
            ..GhostBatch::default()
        }
    }
}
