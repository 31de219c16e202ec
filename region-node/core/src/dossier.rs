//! Describes a character from its record, for the selection screen and for game masters.

use bytes::Bytes;
use marchland_proto::storage::ChannelMessage;
use marchland_types::CharacterId;

use crate::channel::Body;
use crate::checkpoint::DecodeError;
use crate::codec::CodecError;
use crate::component::Registry;
use crate::game::Game;
use crate::inventory::Item;
use crate::record::Record;
use crate::region::Region;
use crate::world::World;
use crate::world::state::State;

/// The built-in character command of an `App` that sets components to their values in a backup.
pub const RESTORE_COMMAND: &str = "marchland.character.restore";

/// No character has this id. A region answers a request for its record with [`Game::instance_json`].
pub const HOSTED_INSTANCE: CharacterId = CharacterId(0);

/// Whether [`RESTORE_COMMAND`] takes a component.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restorable {
    /// It does.
    Yes,
    /// It does not, for this reason.
    No(&'static str),
    /// It belongs to the framework, and is not compared either.
    Internal,
}

/// A character as it is now, online or not.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Dossier {
    /// East and south, in metres.
    pub position: [f32; 2],
    /// In a 3D level, metres up.
    pub height: f32,
    /// The further map that the position is on.
    pub map: Option<&'static str>,
    /// See [`Game::summary`].
    pub summary: Option<String>,
    /// Each with its name, its stored bytes, and its JSON if [`Game::component_json`] knows it.
    pub components: Vec<(String, Bytes, Option<String>)>,
    /// Oldest first.
    pub items: Vec<Item>,
    /// One for each of `components`.
    pub restorable: Vec<Restorable>,
    /// Assets and counts, including goods that wait for room. An asset can appear more than once.
    pub goods: Vec<(String, u64)>,
}

impl Dossier {
    /// Reads a record that a region or a vault holds.
    pub fn of(game: &impl Game, record: &[u8]) -> Result<Self, CodecError> {
        let (record, registry) = (Record::take(record)?, Registry::of(game));
        let names = crate::Inspector::of(game).components;
        let describe = |(tag, bytes): &(u32, Bytes)| {
            let name = names.get(tag).cloned().unwrap_or_else(|| format!("tag {tag}"));
            (name, bytes.clone(), game.component_json(*tag, bytes))
        };
        let restorable = |(tag, _): &(u32, Bytes)| match registry.columns.get(tag) {
            Some(column) if column.name().starts_with("Marchland") => Restorable::Internal,
            Some(_) => game.restorable(*tag),
            None => Restorable::No("the game no longer has it"),
        };
        let (map, position) = game.map_of(&record).unzip();
        let [x, height, z] = position.unwrap_or(record.body.position);
        Ok(Self {
            map,
            position: [x, z],
            height,
            summary: game.summary(&record),
            components: record.components.iter().map(describe).collect(),
            restorable: record.components.iter().map(restorable).collect(),
            goods: game.goods_of(&record),
            items: record.inventory.items,
        })
    }
}

impl<G: Game> Region<G> {
    /// The record of a character that is in the world or kept here.
    #[must_use]
    pub fn record_of(&self, character: CharacterId) -> Option<Bytes> {
        if character == HOSTED_INSTANCE {
            return self.game.instance_json(&self.world).map(Bytes::from);
        }
        record_in(&self.world, character)
    }
}

fn record_in(world: &World, character: CharacterId) -> Option<Bytes> {
    match world.slot_of_character(character) {
        Some(slot) => Record::of(world, slot, false).map(|record| record.put()),
        None => world.state.dormants.get(character).map(|dormant| dormant.record.clone()),
    }
}

/// Finds a character's record among the states of one cut, in any order and without the game's rules.
///
/// A message stays in its outbox after it has arrived, so it counts only if no group or later message has the record.
#[derive(Debug)]
pub struct CharacterSearch {
    character: CharacterId,
    /// The record that a region or a vault holds. Once it is set, the search is over.
    pub held: Option<Bytes>,
    /// With its move number.
    in_flight: Option<(u64, Bytes)>,
}

impl CharacterSearch {
    /// A search that has found nothing yet.
    #[must_use]
    pub fn new(character: CharacterId) -> Self {
        Self { character, held: None, in_flight: None }
    }

    /// Searches the encoded state of a region.
    pub fn region(&mut self, state: &[u8]) -> Result<(), DecodeError> {
        let world = World::new(State::decode(Registry::default(), state)?);
        self.held = self.held.take().or_else(|| record_in(&world, self.character));
        world.state.channels.outboxes().flat_map(|(_, messages)| messages).for_each(|message| self.message(message));
        Ok(())
    }

    /// Searches a message between two groups.
    pub fn message(&mut self, message: &ChannelMessage) {
        let mut offer = |character, move_number, record: &Bytes| {
            if character == self.character.0 && !record.is_empty() {
                self.in_flight = self.in_flight.take().max(Some((move_number, record.clone())));
            }
        };
        match &message.body {
            Some(Body::Admit(admit)) => offer(admit.character, admit.move_number, &admit.carried),
            Some(Body::Deposit(deposit)) => offer(deposit.character, deposit.move_number, &deposit.record),
            Some(Body::Handoff(handoff)) => {
                for bytes in handoff.attached.iter().chain([&handoff.record]) {
                    if let Ok(Record { identity, .. }) = Record::take(bytes)
                        && let Some(character) = identity.character
                    {
                        offer(character.0, identity.move_number.0, bytes);
                    }
                }
            }
            Some(Body::Moved(moved)) => moved.message.iter().for_each(|returned| self.message(returned)),
            _ => {}
        }
    }

    /// The record, without its session.
    #[must_use]
    pub fn finish(self) -> Option<Record> {
        let record = Record::take(&self.held.or(self.in_flight.map(|(_, record)| record))?).ok()?;
        Some(Record { session: None, ..record })
    }
}
