//! What a split or a merge needs to know of a region.

use marchland_proto::storage::{Genesis, Neighbour};
use marchland_types::MapEpoch;
use marchland_types::behaviour::is_bare;

use crate::channel::Body;
use crate::game::Game;
use crate::record::Record;
use crate::region::Region;

/// About so many positions of each kind are told: enough to find a median, or to draw a crowd.
const POSITIONS_MAX: usize = 1_024;

/// A region at one moment.
#[derive(Clone, Debug, PartialEq)]
pub struct Census {
    /// Its genesis, with the rules in force.
    pub model: Genesis,
    /// The map that it goes by.
    pub map_epoch: MapEpoch,
    /// What it knows of that map.
    pub map: Vec<Neighbour>,
    /// A sample of where players stand: east, south.
    pub players: Vec<[f32; 2]>,
    /// The same of all entities.
    pub entities: Vec<[f32; 2]>,
    /// Entities that a new map has left beyond the region's authority, and that no neighbour has taken yet.
    pub leaving: usize,
    /// See [`World::land_bytes`](crate::World::land_bytes).
    pub land_bytes: u64,
    /// See [`World::sends_land`](crate::World::sends_land).
    pub sends_land: bool,
    /// Whether any timer runs.
    pub has_timers: bool,
    /// See [`Game::check_merge`].
    pub unmergeable: Option<String>,
}

impl<G: Game> Region<G> {
    /// `None` before the genesis.
    #[must_use]
    pub fn census(&self) -> Option<Census> {
        let world = &self.world;
        let sample = |count: usize, only_players: bool| {
            let views = world.entities().filter(|view| !only_players || view.identity.character.is_some());
            views
                .step_by(count / POSITIONS_MAX + 1)
                .map(|view| [view.body.position[0], view.body.position[2]])
                .collect()
        };
        let posted = self.outbox().flat_map(|(_, messages)| messages);
        let under_way = posted.filter(|message| match &message.body {
            // Who merely walks over a border does not count: at a busy one a character always does.
            Some(Body::Handoff(handoff)) => {
                world.is_spare()
                    || Record::take(&handoff.record).is_ok_and(|record| world.reach().is_far_out(&record.body))
            }
            _ => false,
        });
        Some(Census {
            model: Genesis {
                rules_version: self.rules_version(),
                content_hash: self.content_hash(),
                behaviour: if is_bare(world.behaviour()) { 0 } else { world.behaviour() },
                ..self.genesis_entry()?.clone()
            },
            map_epoch: world.map().0,
            map: world.map().1.to_vec(),
            players: sample(world.session_count(), true),
            entities: sample(world.entity_count(), false),
            leaving: self.left_behind() + under_way.count(),
            land_bytes: world.land_bytes(),
            sends_land: world.sends_land(),
            has_timers: self.next_due_ms().is_some(),
            unmergeable: self.game.check_merge(world).err(),
        })
    }

    /// Entities beyond the region's authority.
    #[must_use]
    pub fn left_behind(&self) -> usize {
        let world = &self.world;
        let is_far_out =
            |slot: &&u32| world.state.bodies.get(**slot).is_some_and(|body| world.reach().is_far_out(body));
        if world.is_spare() { world.entity_count() } else { world.outside().iter().filter(is_far_out).count() }
    }
}
