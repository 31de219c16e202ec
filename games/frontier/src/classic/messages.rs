//! The game's messages, generated from `schema/` by `cargo run -p marchland-codegen`.

mod generated {
    #![allow(missing_docs, clippy::all, rustdoc::all)]
    pub mod frontier {
        include!("../../generated/marchland.frontier.v1.rs");
    }
    pub mod parameters {
        include!("../../generated/marchland.frontier.parameters.v1.rs");
    }
}

pub(crate) use generated::frontier::{Action as ActionCode, Event as EventKind, Kind as EntityKind};
pub use generated::frontier::{Drop, Form, Gather, Gathered, Inventory, Item, Items, Look, Nothing, PickUp, Said, Say};
pub use generated::parameters::{self, Map, Open, Parameters};
