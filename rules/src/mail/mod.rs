//! The messages between regions and the keys of services, and their addresses. All of them are stored, so fields are
//! only ever added. Nothing here sends or handles one: [`crate::service`] and [`crate::delivery`] do that.
//!
//! | File | Job |
//! |---|---|
//! | `address.rs`, `target.rs` | keys and handlers, and the receivers of `send` and `tell` |
//! | `to_key.rs`, `letter.rs`, `envelope.rs` | a message to a key, to a character and to an entity |
//! | `parcel.rs` | one view of those three |
//! | `fallback.rs` | what a message carries in case it fails |
//! | `forward.rs` | a message that is not checked yet, and a call that is passed on |
//! | `home.rs`, `instance.rs`, `outside.rs` | the built-in services through which messages and replies pass |

mod address;
pub(crate) mod envelope;
mod fallback;
mod forward;
pub(crate) mod home;
pub(crate) mod instance;
mod letter;
pub(crate) mod outside;
mod parcel;
mod target;
mod to_key;

pub(crate) use self::address::{Address, HandlerId, Selector, check_key};
pub use self::address::{Character, Key, To};
pub(crate) use self::fallback::{Fallback, History, Prepared, Refund, Sender};
pub use self::forward::{Answer, Forward, forward_event};
pub(crate) use self::forward::{Draft, Outcome};
pub(crate) use self::letter::{Content, Letter};
pub(crate) use self::parcel::Parcel;
pub(crate) use self::target::{Destination, Listeners, Players};
pub use self::target::{InstanceTarget, Recipients, Target};
pub(crate) use self::to_key::{Mail, ReplyTo};
