//! Removes from a proposed tick what its region will already know of the neighbours' batches.
//!
//! The previous tick may still be in flight. If it is lost, changes against it count as a lost batch.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_proto::storage::GhostBatch;
use marchland_types::GroupId;
use marchland_types::behaviour::is_bare;
use marchland_types::limits::TICKS_IN_FLIGHT;

use super::{GHOSTS_MAX_BYTES, WholeBatch, is_silent};
use crate::world::World;

const _: () = assert!(TICKS_IN_FLIGHT <= 2, "only one earlier tick is remembered");

/// What an owner has logged of its neighbours' batches. It is not part of the state.
#[derive(Default)]
pub struct LoggedGhosts {
    /// The batches of the previous tick, by sender.
    previous: BTreeMap<GroupId, GhostBatch>,
    /// The region time of the previous tick.
    previous_ms: u64,
    /// The last reports of walls that were no news, and [`World::foreign_walls_sum`] at that time.
    known_walls: BTreeMap<GroupId, Bytes>,
    walls_sum: u64,
}

impl LoggedGhosts {
    /// The batches for the entry of a tick at `now_ms`. Call it for every tick, just before that is proposed.
    pub fn shrink(&mut self, world: &World, now_ms: u64, batches: Vec<WholeBatch>) -> Vec<GhostBatch> {
        let mut previous = std::mem::take(&mut self.previous);
        let previous_ms = std::mem::replace(&mut self.previous_ms, now_ms);
        if is_bare(world.behaviour()) {
            return batches.iter().map(|whole| whole.encode(&WholeBatch::default())).collect();
        }
        let ghosts = &world.state.borders.ghosts;
        let mut logged = Vec::new();
        let mut size_bytes = 0;
        for mut whole in batches {
            let from = GroupId(whole.batch.from_group);
            // A sleeping neighbour repeats its tick, so the tick alone does not show whether a batch was applied.
            let is_in_flight = |batch: &GhostBatch| world.now_ms() < previous_ms || ghosts.is_new(from, batch.tick);
            let in_flight = previous.remove(&from).filter(is_in_flight);
            if in_flight.as_ref().is_none_or(|it| it.walls.is_empty()) && self.knows_walls(world, &whole.batch) {
                whole.batch.walls = Bytes::new();
            }
            let base = match in_flight {
                Some(batch) => WholeBatch::decode(&batch, &ghosts.base(from)).unwrap_or_default(),
                // The tick in flight may expire them.
                None if ghosts.0.get(&from).is_some_and(|shown| is_silent(shown, previous_ms)) => WholeBatch::default(),
                None => ghosts.base(from),
            };
            whole.pages = whole.pages.map(|pages| pages.next_piece(base.pages.as_deref()));
            let batch = whole.encode(&base);
            // A large batch is small once its base is known, so the ones that are left out fit into a later tick.
            let batch_bytes = batch.ghosts.len() + batch.changes.len();
            if size_bytes == 0 || size_bytes + batch_bytes <= GHOSTS_MAX_BYTES {
                size_bytes += batch_bytes;
                self.previous.insert(from, batch.clone());
                logged.push(batch);
            }
        }
        logged
    }

    fn knows_walls(&mut self, world: &World, batch: &GhostBatch) -> bool {
        if batch.walls.is_empty() {
            return true;
        }
        if self.walls_sum != world.foreign_walls_sum() {
            self.walls_sum = world.foreign_walls_sum();
            self.known_walls.clear();
        }
        let from = GroupId(batch.from_group);
        if self.known_walls.get(&from) == Some(&batch.walls) {
            return true;
        }
        let is_known = world.knows_walls(from, &batch.walls);
        if is_known {
            // A copy does not keep the whole message in memory.
            self.known_walls.insert(from, Bytes::copy_from_slice(&batch.walls));
        }
        is_known
    }
}
