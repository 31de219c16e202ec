//! Pooled regions, which host one instance at a time, and the way into and out of them.
//!
//! Such a region has no neighbours and ignores the map. The game decides who goes where. This file only guarantees that
//! an entity travels whole, and that nothing of one instance is left for the next.

use std::convert::Infallible;
use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::{Genesis, Instance, Neighbour};
use marchland_types::{EntityId, GroupId, RegionId, planted};

use crate::component::RESOURCE_SLOT;
use crate::doing::Handler;
use crate::effects::Effects;
use crate::game::{BadParameters, Game};
use crate::goods::Destruction;
use crate::record::Record;
use crate::region::Region;

/// See [`Context::send_away`](crate::Context::send_away) and [`Context::hand_over`](crate::Context::hand_over).
#[derive(Clone, Copy, Debug)]
pub(crate) struct Journey {
    pub(crate) entity: EntityId,
    pub(crate) region: RegionId,
    /// `None` if it stays in its place, and only gets another region.
    pub(crate) position: Option<[f32; 3]>,
}

/// See [`Context::open_instance`](crate::Context::open_instance).
#[derive(Debug)]
pub(crate) enum Reuse {
    Open(Instance, Bytes),
    End,
    Park,
}

/// The ground of the region's instance if it hosts one, and otherwise the world's.
pub(crate) fn ground_of<G: Game>(game: &G, genesis: &Genesis) -> Result<G::Ground, BadParameters> {
    match &genesis.instance {
        Some(instance) => game.instance_ground(&genesis.parameters, &instance.template),
        None => game.ground(&genesis.parameters),
    }
}

impl<G: Game> Region<G> {
    pub(crate) fn start_journeys(&mut self, effects: &mut Effects<G>) {
        for Journey { entity, region, position } in std::mem::take(&mut self.journeys) {
            let group = GroupId::region(self.world.world(), region);
            let Some(slot) = self.world.slot_of(entity) else { continue };
            if group == self.world.group() {
                continue;
            }
            if position.is_some() {
                let to = Neighbour { region: region.0, group: group.0, ..Neighbour::default() };
                let shown = effects.handed.len();
                self.hand_off_at(slot, &to, position, effects);
                // Onlookers would otherwise keep seeing it until it appears next door.
                effects.handed.truncate(shown);
            } else if let Some(to) = self.world.state.map.iter().find(|it| it.group == group.0).copied() {
                self.hand_off_on_request(slot, &to, effects);
            }
        }
    }

    pub(crate) fn reuse(&mut self, reuse: Reuse, effects: &mut Effects<G>) {
        let Some(mut genesis) = self.genesis_entry().filter(|genesis| genesis.pooled).cloned() else { return };
        let (instance, opening) = match reuse {
            Reuse::Open(instance, body) => (Some(instance), Some(body)),
            Reuse::End => (None, None),
            Reuse::Park => {
                self.release_parked();
                (None, None)
            }
        };
        genesis.instance = instance;
        let Ok(ground) = ground_of(&*self.game, &genesis) else {
            self.world.state.core.counters.messages_refused += 1;
            return;
        };
        // Planted: what an instance has spawned is still there for the next one.
        let holders = if planted!("instance-not-cleared") { Vec::new() } else { self.clear() };
        self.set_ground(Arc::new(ground));
        self.world.state.genesis = Some(Arc::new(genesis));
        self.world.map_changed = true;
        // It has grown to the size of the largest resource, which a standby does not have.
        self.world.scratch = crate::Writer::new();
        self.report_destroyed(holders, Destruction::Cleared, effects);
        self.world.forget_missed_turns();
        if let Some(body) = opening {
            let _ = self.handle(effects, Handler::Genesis, |game, ctx| {
                game.instance_opened(ctx, &body);
                Ok::<_, Infallible>(())
            });
        }
    }

    /// The game has posted a copy of every entity except the characters.
    fn release_parked(&mut self) {
        let others = self.world.entities().filter(|view| view.identity.character.is_none());
        for (slot, entity) in Vec::from_iter(others.map(|view| (view.slot, view.identity.entity))) {
            self.note_sent(slot, entity);
            self.world.state.core.ledger.left += self.world.items(entity).len() as u64;
            self.world.put_inventory(slot, None);
            self.world.despawn(slot);
        }
    }

    /// Removes everything except characters and what belongs to them. Returns the entities that held goods.
    fn clear(&mut self) -> Vec<Record> {
        let mut holders = Vec::new();
        let others = self.world.entities().filter(|view| view.identity.character.is_none());
        for (slot, entity) in others.map(|view| (view.slot, view.identity.entity)).collect::<Vec<_>>() {
            holders.extend(self.world.holder_at(slot));
            self.note_destroyed(slot, entity);
            self.world.despawn(slot);
        }
        let timers = self.world.state.timers.iter().filter(|(_, timer)| timer.entity.is_none());
        for timer in timers.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.world.put_timer(timer, None);
        }
        let registry = &mut self.world.state.components;
        for (_, column) in registry.resources.iter_mut().filter(|(tag, _)| !registry.lasting.contains(tag)) {
            column.remove(RESOURCE_SLOT);
        }
        self.world.obstacles.take();
        self.world.clear_land();
        holders
    }
}
