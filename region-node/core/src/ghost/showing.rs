//! What a region shows to its neighbours. All of it depends on the state alone.
//!
//! Silence could mean an empty border, a sleeping neighbour or one that is down. A search must tell them apart, so a
//! region that is awake asks each silent neighbour, whose owner answers without waking it.

use std::sync::PoisonError;

use marchland_proto::storage::{GhostBatch, Neighbour};
use marchland_types::GroupId;
use marchland_types::behaviour::Change;
use marchland_types::exact::Exact;

use super::{ASK_AFTER_MS, GHOST_BAND_M, GHOSTS_MAX_BYTES, WholeBatch, pack};
use crate::entity::Body;
use crate::game::Game;
use crate::region::Region;
use crate::world::EntityView;

/// Up to this many still ghosts are cheaper in the batch's list than in pages.
const LISTED_STILL_MAX: usize = 256;

impl<G: Game> Region<G> {
    /// The regions with which this one exchanges ghosts.
    pub fn neighbours(&self) -> impl Iterator<Item = &Neighbour> {
        let map = if self.world.is_spare() { &[][..] } else { self.world.map().1 };
        map.iter().filter(|neighbour| neighbour.region != self.world.region().0)
    }

    /// Whether a tick at this time needs news of a neighbour.
    #[must_use]
    pub fn asks(&self, neighbour: &Neighbour, now_ms: u64) -> bool {
        let (ghosts, from) = (&self.world.state.borders.ghosts, GroupId(neighbour.group));
        let is_due = ghosts.heard_ms(from).is_none_or(|at| at + ASK_AFTER_MS <= now_ms);
        Change::AllGhosts.is_in(self.world.behaviour()) && (is_due || ghosts.is_arriving(from))
    }

    /// The batch for a neighbour after a tick. `None` if neither shows the other anything, and this one need not ask.
    #[must_use]
    pub fn ghosts_for(&self, neighbour: &Neighbour) -> Option<WholeBatch> {
        let mut whole = self.batch(neighbour, false);
        whole.batch.asks = self.asks(neighbour, self.world.now_ms());
        let shows = whole.pages.is_some() || !whole.batch.ghosts.is_empty() || !whole.batch.walls.is_empty();
        let replies = self.world.state.borders.ghosts.shows(GroupId(neighbour.group));
        (shows || replies || whole.batch.asks).then_some(whole)
    }

    /// The batch for a neighbour that has asked.
    #[must_use]
    pub fn answer_to(&self, neighbour: &Neighbour) -> WholeBatch {
        self.batch(neighbour, self.asleep_until_ms().is_some())
    }

    /// Whether an entity, or a cell that it occupies, is within 40 m of a neighbour's ground.
    fn is_near(&self, neighbour: &Neighbour, view: EntityView<'_>) -> bool {
        let position = view.body.position;
        let by = |low: f32, high: f32, at: f32| (low - at).exact_max(at - high).exact_max(0.0);
        let x = by(neighbour.min_x, neighbour.max_x, position[0]);
        let z = by(neighbour.min_z, neighbour.max_z, position[2]);
        // A border opens when the neighbour answers, so it is also shown what only passes through it.
        let passes = || self.world.reach().is_far_out(view.body) && self.next_stop(position) == Some(*neighbour);
        x * x + z * z <= GHOST_BAND_M * GHOST_BAND_M || passes() || self.world.occupies_near(view.slot, neighbour)
    }

    fn batch(&self, neighbour: &Neighbour, is_asleep: bool) -> WholeBatch {
        let world = &self.world;
        let mut bands = world.bands.lock().unwrap_or_else(PoisonError::into_inner);
        let band = bands.get(world, neighbour, |neighbour, view| self.is_near(neighbour, view));
        let is_paged = Change::AllGhosts.is_in(world.behaviour()) && band.still().len() > LISTED_STILL_MAX;

        let mut listed = Vec::from_iter(band.lively().filter_map(|slot| world.at_slot(slot)));
        if !is_paged {
            listed.extend(band.still().filter_map(|slot| world.at_slot(slot)));
            listed.sort_by_key(|view| view.identity.entity);
        }
        let ghosts = if is_asleep {
            // Nothing moves in a sleeping region, and what seemed to would keep the neighbour awake.
            let bodies = Vec::from_iter(listed.iter().map(|view| Body { velocity: [0.0; 3], ..*view.body }));
            let stopped = Vec::from_iter(listed.iter().zip(&bodies).map(|(view, body)| EntityView { body, ..*view }));
            pack(&stopped, &world.state.components)
        } else {
            pack(&listed, &world.state.components)
        };
        let pages = is_paged.then(|| band.pages(world, GHOSTS_MAX_BYTES.saturating_sub(ghosts.len())));

        let comes = |view: EntityView<'_>| world.belongs_elsewhere(view.slot, view.body.position);
        let mut leaving = world.may_leave().filter(|slot| band.has(*slot)).filter_map(|slot| world.at_slot(slot));
        let batch = GhostBatch {
            from_group: world.group().0,
            tick: self.tick().0,
            ghosts,
            lively: !is_asleep && (band.lively().next().is_some() || leaving.any(comes)),
            walls: world.walls_for(neighbour).unwrap_or_default(),
            ..GhostBatch::default()
        };
        WholeBatch { batch, pages }
    }
}
