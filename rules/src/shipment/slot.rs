//! The goods of a service's key. A slot is a row of a type that rules cannot write.

use std::collections::BTreeMap;

use super::Line;
use super::enclosure::Enclosures;
use crate::data::Goods;
use crate::{CharacterId, Message};

/// Each takes room in its slot, and a write when the slot becomes empty.
const GIVERS_MAX: usize = 64;

#[derive(Message, Clone, Default)]
#[message(name = "MarchlandSlot")]
pub(crate) struct Slot {
    pub(crate) name: String,
    pub(crate) goods: Goods,
    /// That of its last line.
    pub(crate) order: u64,
    /// The character that all its goods came from, if there is one. Statements name it as their sender.
    pub(crate) source: Option<CharacterId>,
    /// In a game's own service, if there is no single source: the last characters that have added goods.
    pub(crate) givers: Vec<CharacterId>,
}

impl Slot {
    /// Notes where further goods come from, before they are added. `giver` is an empty slot with their sources.
    pub(crate) fn add_sources(&mut self, giver: &Self, keeps_givers: bool) {
        if self.goods.is_empty() {
            self.source = giver.source;
            self.givers.clone_from(&giver.givers);
        } else if self.source.is_none() || self.source != giver.source {
            for id in self.source.take().into_iter().chain(giver.sources()) {
                if keeps_givers && !self.givers.contains(&id) {
                    self.givers.push(id);
                }
            }
            self.givers.drain(..self.givers.len().saturating_sub(GIVERS_MAX));
        }
    }

    pub(crate) fn sources(&self) -> impl Iterator<Item = CharacterId> {
        self.source.into_iter().chain(self.givers.iter().copied())
    }

    /// Whether it may have had more givers than it names. Only the index then knows the earlier ones.
    pub(crate) fn is_crowded(&self) -> bool {
        self.givers.len() == GIVERS_MAX
    }
}

/// What one handler has done with goods.
#[derive(Default)]
pub(crate) struct Moves {
    pub(crate) enclosed: Enclosures,
    pub(crate) lines: Vec<Line>,
    /// The slots that the current movement has changed. They are written if it succeeds.
    pub(crate) slots: BTreeMap<String, Slot>,
}
