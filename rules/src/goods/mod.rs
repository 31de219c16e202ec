//! Currencies, stacks and unique items that cannot be duplicated or lost. `docs/economy.md` is the manual.
//!
//! Rules never hold goods as values. A [`Goods`] only describes some, and each method that takes one moves real goods
//! from one [`Place`] to another, or fails. Copying or forging a description therefore creates nothing.
//!
//! The descriptions are in `data/lot.rs`, and the stored forms of goods on their way in `shipment/`.
//!
//! | File | Job |
//! |---|---|
//! | `ctx.rs`, `slots.rs` | what the handlers of regions and of services can do |
//! | `setup.rs`, `assets.rs`, `history.rs` | the assets of a game, and how a patch may change them |
//! | `item_data.rs`, `binding.rs` | the details of unique items |
//! | `holdings.rs`, `region.rs` | the goods on an entity, and their movements |
//! | `enclosure.rs`, `fee.rs` | goods in messages, and those that a refused call gets back |
//! | `waiting.rs`, `depot.rs`, `unclaimed.rs` | goods that wait for room, or for a game master |
//! | `line.rs`, `journal.rs`, `ledger/` | the ledger's lines, their way from a region, and their store |
//! | `statement.rs`, `supply.rs`, `trail.rs` | what staff read from the ledger |
//! | `orders.rs`, `custody/` | grants and confiscations |
//! | `retired.rs` | returns the goods of retired plugins |

mod asset_list;
mod assets;
mod binding;
mod ctx;
pub(crate) mod custody;
mod depot;
mod enclosure;
pub(crate) mod fee;
pub(crate) mod history;
pub(crate) mod holdings;
mod item_data;
pub(crate) mod journal;
pub(crate) mod ledger;
pub(crate) mod line;
pub(crate) mod orders;
pub(crate) mod region;
pub(crate) mod retired;
pub(crate) mod setup;
mod slots;
mod statement;
pub(crate) mod supply;
mod trail;
pub(crate) mod unclaimed;
mod waiting;

pub(crate) use self::assets::AssetRow;
pub use self::assets::{Asset, AssetForm, Assets, Binding};
pub use self::binding::BoundTo;
pub use self::custody::Custody;
pub use self::holdings::Wallet;
pub use crate::data::Place::Enclosed;
pub use crate::data::{Goods, Lot, Place};
pub use crate::shipment::LineClass;
