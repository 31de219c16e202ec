//! Currencies, stacks and unique items that cannot be duplicated or lost. `docs/economy.md` is the manual.
//!
//! Rules never hold goods as values. A [`Goods`] only describes some, and each method that takes one moves real goods
//! from one [`Place`] to another, or fails. Copying or forging a description therefore creates nothing.
//!
//! | File | Job |
//! |---|---|
//! | `ctx.rs`, `slots.rs` | what the handlers of regions and of services can do |
//! | `setup.rs`, `assets.rs`, `history.rs` | the assets of a game, and how a patch may change them |
//! | `lot.rs`, `item_data.rs`, `binding.rs` | descriptions of goods, and the details of unique items |
//! | `holdings.rs`, `region.rs` | the goods on an entity, and their movements |
//! | `enclosure.rs`, `fee.rs` | goods in messages, and those that a refused call gets back |
//! | `waiting.rs`, `depot.rs`, `unclaimed.rs` | goods that wait for room, or for a game master |
//! | `line.rs`, `journal.rs`, `ledger/` | the ledger's lines, their way from a region, and their store |
//! | `statement.rs`, `supply.rs`, `trail.rs`, `count.rs` | what staff and `verify` read from the ledger |
//! | `orders.rs`, `custody/` | grants and confiscations |

mod assets;
mod binding;
pub(crate) mod count;
mod ctx;
pub(crate) mod custody;
mod depot;
pub(crate) mod enclosure;
pub(crate) mod fee;
pub(crate) mod history;
pub(crate) mod holdings;
mod item_data;
pub(crate) mod journal;
pub(crate) mod ledger;
pub(crate) mod line;
mod lot;
pub(crate) mod orders;
pub(crate) mod region;
pub(crate) mod setup;
pub(crate) mod slots;
mod statement;
mod supply;
mod trail;
pub(crate) mod unclaimed;
mod waiting;

pub(crate) use self::assets::AssetRow;
pub use self::assets::{Asset, AssetForm, Assets, Binding};
pub use self::binding::BoundTo;
pub use self::custody::Custody;
pub use self::holdings::Wallet;
pub use self::ledger::class::LineClass;
pub use self::lot::{Goods, Lot};
pub use Place::Enclosed;

use crate::Entity;

/// Where goods are. An [`Entity`] and the name of a slot convert to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// In the message that is being handled.
    Enclosed,
    /// On an entity of this region.
    Entity(Entity),
    /// In a slot of the service's key whose handler is running. A slot exists while it has goods.
    Slot(String),
}

impl From<Entity> for Place {
    fn from(entity: Entity) -> Self {
        Self::Entity(entity)
    }
}

impl From<&str> for Place {
    fn from(slot: &str) -> Self {
        Self::Slot(slot.to_owned())
    }
}

impl From<String> for Place {
    fn from(slot: String) -> Self {
        Self::Slot(slot)
    }
}
