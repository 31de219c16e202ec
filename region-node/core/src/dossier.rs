//! Describes a character from its record, for the selection screen and for game masters.

use bytes::Bytes;
use marchland_types::CharacterId;

use crate::codec::CodecError;
use crate::component::Registry;
use crate::game::Game;
use crate::inventory::Item;
use crate::record::Record;
use crate::region::Region;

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
}

impl Dossier {
    /// Reads a record that a region or a vault holds.
    pub fn of(game: &impl Game, record: &[u8]) -> Result<Self, CodecError> {
        let (record, registry) = (Record::take(record)?, Registry::of(game));
        let describe = |(tag, bytes): &(u32, Bytes)| {
            let name = registry.columns.get(tag).map_or_else(|| format!("tag {tag}"), |column| column.name().into());
            (name, bytes.clone(), game.component_json(*tag, bytes))
        };
        let (map, position) = game.map_of(&record).unzip();
        let [x, height, z] = position.unwrap_or(record.body.position);
        Ok(Self {
            map,
            position: [x, z],
            height,
            summary: game.summary(&record),
            components: record.components.iter().map(describe).collect(),
            items: record.inventory.items,
        })
    }
}

impl<G: Game> Region<G> {
    /// The record of a character that is in the world or kept here.
    #[must_use]
    pub fn record_of(&self, character: CharacterId) -> Option<Bytes> {
        match self.world.slot_of_character(character) {
            Some(slot) => Record::of(&self.world, slot, false).map(|record| record.put()),
            None => self.world.state.dormants.get(character).map(|dormant| dormant.record.clone()),
        }
    }
}
