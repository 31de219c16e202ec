//! Brings an occupant to a region whose handler must change it.
//!
//! An occupant can be much larger than the distance over which a character can be handed to the occupant's region. It
//! then visits the character's region instead, by an ordinary handoff, and goes home when it is no longer invited.

use std::collections::{BTreeMap, BTreeSet};

use marchland_types::{EntityId, GroupId};

use super::Holdings;
use super::coded::coded_struct;
use super::exchange::{Exchange, Urgency};
use super::message::Message;
use super::requests::{REMEMBERED_MS, REPEAT_MS};
use crate::context::Context;
use crate::game::Game;
use crate::world::World;

/// The entities in each list. Further ones get their turn when they are invited again.
const VISITS_MAX: usize = 256;

/// This region's need for an entity.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Guest {
    until_ms: u64,
    ask_at_ms: u64,
}

/// A neighbour's need for an entity of this region.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Invitation {
    by: GroupId,
    until_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Visits {
    guests: BTreeMap<EntityId, Guest>,
    invitations: BTreeMap<EntityId, Invitation>,
}

coded_struct!(Guest { until_ms, ask_at_ms });
coded_struct!(Invitation { by, until_ms });
coded_struct!(Visits { guests, invitations });

impl Visits {
    pub(super) fn is_idle(&self) -> bool {
        self.guests.is_empty() && self.invitations.is_empty()
    }

    /// The entities that neighbours wait for.
    pub(super) fn invited(&self) -> impl Iterator<Item = &EntityId> {
        self.invitations.keys()
    }
}

impl World {
    /// The region whose handler needs an entity. Of two that keep needing it, each has it for a second in turn.
    pub(super) fn host_of(&self, entity: EntityId) -> Option<GroupId> {
        let Visits { guests, invitations } = &self.resource::<Holdings>()?.visits;
        let inviter = invitations.get(&entity).map(|invitation| invitation.by);
        let stays =
            guests.contains_key(&entity) && (inviter.is_none() || self.state.borders.entered.contains_key(&entity));
        if stays { Some(self.group()) } else { inviter }
    }
}

impl<G: Game> Context<'_, G> {
    /// Asks for a ghost that occupies cells to be handed to this region, or keeps such an entity here.
    ///
    /// The request outlasts a rollback, and lapses after a second. Repeat it while the work waits.
    pub fn invite(&mut self, occupant: EntityId) {
        self.world.plot_needs.invited.insert(occupant);
    }
}

impl Exchange<'_> {
    /// Adds the entities that the running entry has invited, and forgets the requests that have ended.
    pub(super) fn note_guests(&mut self, invited: BTreeSet<EntityId>) {
        let now_ms = self.world.now_ms();
        let Visits { guests, invitations } = &mut self.holdings.visits;
        for entity in invited {
            if guests.len() < VISITS_MAX || guests.contains_key(&entity) {
                guests.entry(entity).or_default().until_ms = now_ms.saturating_add(REMEMBERED_MS);
            }
        }
        guests.retain(|_, guest| guest.until_ms > now_ms);
        invitations.retain(|entity, invitation| invitation.until_ms > now_ms && self.world.slot_of(*entity).is_some());
    }

    /// An invitation can miss an entity that is on the move, so it is repeated.
    pub(super) fn send_invitations(&mut self) {
        let now_ms = self.world.now_ms();
        let mut by_owner = BTreeMap::<GroupId, Vec<EntityId>>::new();
        for (entity, guest) in &mut self.holdings.visits.guests {
            if guest.ask_at_ms <= now_ms
                && let Some(owner) = self.world.ghost_of(*entity)
            {
                guest.ask_at_ms = now_ms.saturating_add(REPEAT_MS);
                by_owner.entry(owner).or_default().push(*entity);
            }
        }
        for (to, entities) in by_owner {
            if self.has_room(to, Urgency::Prompt) {
                self.post(to, &Message::Invitations(entities));
            }
        }
    }

    /// Of several neighbours, the first one gets an entity.
    pub(super) fn take_invitations(&mut self, by: GroupId, entities: Vec<EntityId>) {
        let until_ms = self.world.now_ms().saturating_add(REMEMBERED_MS);
        let invitations = &mut self.holdings.visits.invitations;
        for entity in entities {
            let is_first = match invitations.get(&entity) {
                Some(earlier) => earlier.by == by,
                None => invitations.len() < VISITS_MAX,
            };
            if is_first && self.world.footprint(entity).is_some() {
                invitations.insert(entity, Invitation { by, until_ms });
            }
        }
    }
}
