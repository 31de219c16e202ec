//! Removes from a proposed tick what its region will already know of the neighbours' batches.
//!
//! The previous tick may still be in flight. If it is lost, changes against it count as a lost batch.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_proto::storage::{GhostBatch, TickEntry};
use marchland_types::GroupId;
use marchland_types::behaviour::is_bare;
use marchland_types::limits::TICKS_IN_FLIGHT;

use super::{GHOSTS_MAX_BYTES, is_silent, shrink_ghosts, whole_ghosts};
use crate::world::World;

const _: () = assert!(TICKS_IN_FLIGHT <= 2, "only one earlier tick is remembered");

/// The batches of an owner's previous tick, by sender. They are not part of the state.
#[derive(Default)]
pub struct LoggedGhosts(BTreeMap<GroupId, GhostBatch>);

impl LoggedGhosts {
    /// Call it for every tick, just before that is proposed.
    pub fn shrink(&mut self, world: &World, tick: &mut TickEntry) {
        let mut previous = std::mem::take(&mut self.0);
        if is_bare(world.behaviour()) {
            return;
        }
        let ghosts = &world.state.borders.ghosts;
        let (now_ms, mut size_bytes) = (tick.now_ms, 0);
        tick.ghosts.retain_mut(|batch| {
            let from = GroupId(batch.from_group);
            // The tick in flight may expire them.
            let shown = ghosts.0.get(&from).filter(|shown| !is_silent(shown, now_ms));
            let applied = shown.map(|shown| shown.bytes.clone()).unwrap_or_default();
            let in_flight = previous.remove(&from).filter(|it| ghosts.is_new(from, it.tick));
            if in_flight.as_ref().is_none_or(|it| it.walls.is_empty()) && world.knows_walls(from, &batch.walls) {
                batch.walls = Bytes::new();
            }
            if let Some(base) = in_flight.map_or(Some(applied.clone()), |it| whole_ghosts(&it, &applied)) {
                shrink_ghosts(batch, &base);
            }
            // A large batch is small once its base is known, so the ones that are left out fit into a later tick.
            let batch_bytes = batch.ghosts.len() + batch.changes.len();
            if size_bytes > 0 && size_bytes + batch_bytes > GHOSTS_MAX_BYTES {
                return false;
            }
            size_bytes += batch_bytes;
            self.0.insert(from, batch.clone());
            true
        });
    }
}
