//! What the crate `marchland-script` uses instead of Rust types. It is not a stable interface.
//!
//! A type is a [`TypeInfo`], and a value is [`Encoded`]. Each generic method that scripts need has a hidden form that
//! takes these. The files here add those forms to `App`, `Ctx` and the other types, by topic.

mod characters;
mod components;
mod drill;
mod goods;
mod hooks;
mod instances;
mod layers;
mod maps;
mod messages;
mod routes;
mod service_handlers;
mod services;
mod steps;
mod tables;
mod types;

pub use self::routes::CallKind;
pub use self::types::ComponentOptions;
pub use crate::app::archive::to_archives;
pub use crate::data::Encoded;
pub use crate::goods::custody::{Confiscated, CustodyHooks, KeyName, Owners};
pub use crate::home::chat_mutes::{ChatMutes, MuteChange, MuteChanges};
pub use crate::layers::catalogue::{Blocked, ConvertTile, Generate, LayerSpec, TestCell};
pub use crate::layers::chunk::{EncodedChunk, ValueNumber};
pub use crate::log::{FailureCount, add_details, logs_everything, set_load_failure, take_details, with_details};
pub use crate::mail::Key;
pub use crate::reruns::{ask_for_last_run, unless_repeated};
pub use crate::table::{ShownClasses, ShownRow, StaleProperty, TableSource, Tables, TextCell, TextField, TextRow};
pub use crate::type_info::{Description, TypeInfo};

/// Decodes a value of a Rust type from its stored form.
pub fn decode_stored<M: crate::Message>(stored: &[u8]) -> crate::Result<M> {
    crate::stored::decode(stored)
}
