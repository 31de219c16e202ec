//! Real goods between two places, and the records of their movements. Messages and handlers carry these values, and
//! [`crate::goods`] decides what to do with them.
//!
//! | File | Job |
//! |---|---|
//! | `line.rs` | the lines of the ledger, and the parties to a movement |
//! | `enclosure.rs` | goods in a message |
//! | `slot.rs` | goods in a service's key |

mod enclosure;
mod line;
mod slot;

pub(crate) use self::enclosure::{Enclosure, Enclosures};
pub use self::line::LineClass;
pub(crate) use self::line::{LEDGER_PART, Line, Party, Stage};
pub(crate) use self::slot::{Moves, Slot};
use crate::data::{Goods, Lot};
use crate::limits::CAUSE_MAX_BYTES;
use crate::{Message, Time};

/// Real goods between two places. As a message, it brings them to an entity or a slot.
#[derive(Message, Clone)]
#[message(name = "MarchlandShipment")]
pub(crate) struct Shipment {
    pub(crate) goods: Goods,
    pub(crate) from: Party,
    /// That of their last line.
    pub(crate) order: u64,
    /// Whether they have a line that says so.
    pub(crate) is_sent: bool,
    /// For the line of their arrival.
    pub(crate) cause: String,
}

impl Shipment {
    pub(crate) fn new(goods: Goods, from: Party, order: u64) -> Self {
        Self { goods, from, order, is_sent: false, cause: String::new() }
    }

    pub(crate) fn lines(&mut self, stage: Stage, to: &Party, cause: &str, now: Time) -> Vec<Line> {
        self.order = now.unix_ms().saturating_mul(1000).max(self.order.saturating_add(1));
        let line = |lot: &Lot| Line {
            order: self.order,
            from: self.from.clone(),
            to: to.clone(),
            stage,
            cause: cause[..cause.floor_char_boundary(CAUSE_MAX_BYTES)].to_owned(),
            lot: lot.clone(),
            has_data: lot.item.is_some(),
            is_pending: false,
            class: None,
            note: String::new(),
            by_engine: false,
        };
        self.goods.lots.iter().map(line).collect()
    }

    /// Goods that only pass from one message to the next need no line.
    pub(crate) fn depart(&mut self, to: &Party, cause: &str, now: Time) -> Vec<Line> {
        if std::mem::replace(&mut self.is_sent, true) { Vec::new() } else { self.lines(Stage::Sent, to, cause, now) }
    }

    /// `after` is the order of the receiver's last line.
    pub(crate) fn arrive(&mut self, to: &Party, after: u64, cause: &str, now: Time) -> Vec<Line> {
        self.order = self.order.max(after);
        self.lines(if self.is_sent { Stage::Received } else { Stage::Direct }, to, cause, now)
    }
}
