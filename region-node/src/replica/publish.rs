//! Sends edges what an applied entry changed.

use std::collections::BTreeMap;

use marchland_proto::cluster::{self, EntityRecord, SessionBatch, SessionMoved, StoredReply};
use marchland_proto::records::OwnState;
use marchland_region_core::{Game, HandedOff, Region};
use marchland_types::{CellId, CharacterId, GroupId, point};

use super::Replica;
use crate::hub::{Land, TickChanges, ViewSource};

impl<G: Game> Replica<G> {
    /// The one way out of a region.
    pub(super) fn publish(&mut self) {
        let changes = self.changes();
        for (neighbour, players) in self.outlets.ghosts.take_players() {
            self.hub.play_next_door(GroupId(neighbour), &players);
        }
        let stamp = self.stamp();
        point!("region.before_publish");
        self.hub.publish(stamp, changes, &Source(&self.region));
        point!("region.published");
        self.show_neighbours();
    }

    fn changes(&mut self) -> TickChanges {
        let world = self.region.world();
        let mut changes = TickChanges { is_between_ticks: self.effects.tick.is_none(), ..TickChanges::default() };
        let record = |slot: u32| world.at_slot(slot).map(|view| world.record(view));
        for change in self.effects.appeared.iter().chain(&self.effects.looks) {
            changes.entities.extend(record(change.slot).map(|r| (r, change.cell)));
        }
        let is_hidden = |slot: &u32| world.at_slot(*slot).is_some_and(|view| view.is_hidden());
        changes.appeared_hidden = self.effects.appeared.iter().map(|change| change.slot).filter(is_hidden).collect();
        for moved in &self.effects.moved {
            let crossed = (moved.previous != moved.cell).then_some(moved.previous);
            if crossed.is_some() {
                changes.entities.extend(record(moved.motion.slot).map(|r| (r, moved.cell)));
            }
            changes.moved.push((moved.motion, moved.cell, crossed));
        }
        let handed: BTreeMap<u32, HandedOff> =
            self.effects.handed.iter().map(|handed| (handed.slot, *handed)).collect();
        for gone in &self.effects.vanished {
            match handed.get(&gone.slot).filter(|handed| handed.entity == gone.entity) {
                Some(handed) => changes.handed.push((wire(handed), gone.cell)),
                None => changes.left.push((gone.slot, gone.cell)),
            }
        }
        changes.gone_on = std::mem::take(&mut self.effects.sessions_moved);
        changes.arrived = std::mem::take(&mut self.effects.arrived);
        changes.regrouped = std::mem::take(&mut self.effects.regrouped);
        changes.own = std::mem::take(&mut self.effects.own);
        let mut sessions: BTreeMap<CharacterId, SessionBatch> = BTreeMap::new();
        for reply in self.effects.replies.drain(..) {
            let batch = sessions.entry(reply.character).or_insert_with(|| SessionBatch {
                character: reply.character.0,
                epoch: reply.epoch.0,
                pinned: pinned(&self.region, reply.character),
                audiences: world.groups_of(reply.character).to_vec(),
                ..SessionBatch::default()
            });
            batch.replies.push(reply.reply);
        }
        changes.sessions = sessions.into_values().collect();
        changes.attached = std::mem::take(&mut self.effects.attached);
        changes.ended = std::mem::take(&mut self.effects.ended);
        changes.events = self.effects.area_events.drain(..).map(|event| (event.event, event.cell)).collect();
        changes.land = super::land::changes(&mut self.effects);
        changes
    }
}

fn pinned<G: Game>(region: &Region<G>, character: CharacterId) -> Vec<u64> {
    let who = region.world().entity_of(character);
    who.into_iter().flat_map(|who| region.game().pinned(region.world(), who)).map(|entity| entity.0).collect()
}

fn wire(handed: &HandedOff) -> cluster::HandedOff {
    let HandedOff { slot, entity, move_number, to, .. } = *handed;
    cluster::HandedOff { slot, entity: entity.0, move_number: move_number.0, to_group: to.0 }
}

/// Full views for the hub.
pub(super) struct Source<'a, G: Game>(pub(super) &'a Region<G>);

impl<G: Game> ViewSource for Source<'_, G> {
    fn cell(&self, cell: CellId) -> Vec<EntityRecord> {
        self.0.cell_entities(cell).map(|view| self.0.world().record(view)).collect()
    }

    fn own(&self, character: CharacterId) -> Option<OwnState> {
        self.0.own_state(character)
    }

    fn session(&self, character: CharacterId) -> Option<SessionBatch> {
        let session = self.0.session(character)?;
        let replies: Vec<StoredReply> = session.session.replies.iter().cloned().collect();
        let move_number = self.0.world().at_slot(session.slot)?.identity.move_number.0;
        Some(SessionBatch {
            character: character.0,
            epoch: session.epoch.0,
            replies,
            pinned: pinned(self.0, character),
            audiences: self.groups(character).to_vec(),
            move_number,
        })
    }

    fn moved(&self, character: CharacterId) -> Option<SessionMoved> {
        self.0.where_to(character, self.0.world().stub(character)?.epoch.0)
    }

    fn entity(&self, slot: u32) -> Option<EntityRecord> {
        self.0.world().at_slot(slot).map(|view| self.0.world().record(view))
    }

    fn groups(&self, character: CharacterId) -> &[u64] {
        self.0.world().groups_of(character)
    }

    fn land(&self) -> Option<&dyn Land> {
        self.0.world().grid().is_some().then_some(self)
    }

    fn proves(&self, character: CharacterId, hash: &[u8]) -> bool {
        self.0.session(character).is_some_and(|known| known.session.is_proved_by(hash))
    }
}
