//! The goods of a service's key. A slot is a row of a type that rules cannot write.

use std::collections::BTreeMap;

use super::Line;
use super::enclosure::Enclosures;
use crate::data::Goods;
use crate::{CharacterId, Message};

#[derive(Message, Clone, Default)]
#[message(name = "MarchlandSlot")]
pub(crate) struct Slot {
    pub(crate) name: String,
    pub(crate) goods: Goods,
    /// That of its last line.
    pub(crate) order: u64,
    /// The character that all its goods came from, if there is one. Statements name it as their sender.
    pub(crate) source: Option<CharacterId>,
}

/// What one handler has done with goods.
#[derive(Default)]
pub(crate) struct Moves {
    pub(crate) enclosed: Enclosures,
    pub(crate) lines: Vec<Line>,
    /// The slots that the current movement has changed. They are written if it succeeds.
    pub(crate) slots: BTreeMap<String, Slot>,
}
