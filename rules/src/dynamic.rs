//! What the crate `marchland-script` uses instead of Rust types. It is not a stable interface.
//!
//! A type is a [`TypeInfo`], and a value is [`Encoded`]. Each generic method that scripts need has a hidden form that
//! takes these, and the generic one calls it wherever that costs nothing.

pub use crate::app::{CallKind, ComponentOptions, Description, TypeInfo};
pub use crate::delivery::target::Encoded;
pub use crate::rules::log::{add_details, set_load_failure, take_details, with_details};
pub use crate::service::chat_mutes::{ChatMutes, MuteChange, MuteChanges};
pub use crate::service::personal::Key;
use crate::{Rules, code_of};

impl Rules {
    /// The types of a route's request and reply.
    #[doc(hidden)]
    #[must_use]
    pub fn route_types(&self, route: &str) -> Option<[&TypeInfo; 2]> {
        self.app.routes.get(&code_of(route)).map(|route| [&route.request, &route.reply])
    }
}

/// Decodes a value of a Rust type from its stored form.
pub fn decode_stored<M: crate::Message>(stored: &[u8]) -> crate::Result<M> {
    crate::service::decode(stored)
}
