//! The typed rules API. Games use it through the crate `marchland`, which adds the server.
//!
//! An [`App`] collects what plugins register, and [`App::build`] turns it into [`Rules`], which the engine runs. Each
//! handler gets a [`Ctx`]. Everything here is a deterministic function of a region's state.
//!
//! # Reading order
//!
//! 1. `data/mod.rs`: messages, components and resources.
//! 2. `app/mod.rs` and `app/build.rs`: what a game registers, and the checks at startup.
//! 3. `rules/dispatch.rs` and `rules/calls.rs`: the way from a tick or a player's call to its handler.
//! 4. `ctx/mod.rs` and `ctx/transaction.rs`: what a handler can do, and how it is undone.
//! 5. `mail/mod.rs` and `delivery/mod.rs`: what a message is, and what becomes of it.
//! 6. `service/mod.rs` and `rules/services.rs`: world-wide state, and the way from a message to its handler there.
//! 7. The `mod.rs` of the feature that you want to change.
//!
//! # Layers
//!
//! | Layer | Module | Job |
//! |---|---|---|
//! | 1 | [`limits`], `time`, `code`, `content`, `spelling`, `effort`, `ground` | plain values |
//! | | `protobuf`, `error` | the wire format, and why a handler fails |
//! | 2 | [`schema`], `wire`, `data`, `stored`, `type_info` | a game's types, their description and their codec |
//! | | `schedule`, `table`, `setup_error` | the schedules of timers, tables, and mistakes at startup |
//! | 3 | `log`, `hook`, `plugin`, `bundle`, `record`, `saved_character` | what the features share |
//! | | `land_wait` | how long work has waited for another region's cells |
//! | | [`references`] | checks of names in tables and maps |
//! | | `mail`, `shipment` | the stored forms of messages, of their addresses, and of goods on their way |
//! | 4 | `service` | world-wide services, and what their handlers can do |
//! | | `delivery` | the way of a message, and its fate if it fails |
//! | | [`goods`] | currencies, stacks and unique items, and their ledger |
//! | | `home`, `outside` | the services that keep a character's letters, and the calls of the website |
//! | | `map` | maps, their objects, trigger areas and doors |
//! | | `work` | timers and hooks that wait for their turn |
//! | | [`instances`] | dungeons, rooms and matches |
//! | | [`layers`] | land that players change, cell by cell |
//! | 5 | `ctx`, `time_zone` | what a handler can do, and the transaction around it |
//! | | `route`, [`filters`] | the calls of players and operators, and their rate limits |
//! | | [`patch`] | how a live world follows a change of its content |
//! | | `inspection` | stored values as operators see them |
//! | | `audit`, [`drill`] | counts of all messages and goods, and a game's own bots and invariants |
//! | 6 | `rules` | dispatches the engine's calls to handlers and features |
//! | | `migrate` | reads what earlier releases stored |
//! | | `app` | registration |
//! | 7 | `dynamic` | what scripts use instead of Rust types |
//! | | [`testing`], `examples` | a world for tests of rules, and the types in these pages' examples |
//!
//! A module imports only from those that are declared above it, which `tests/all/layers.rs` checks. [`App`], [`Rules`]
//! and [`Ctx`] are exempt: an app holds handlers that take a `Ctx`, which refers to the rules that hold the app, and
//! each feature adds its methods to them. `ctx/mod.rs` lists those of `Ctx` by topic.

// The derives refer to `::marchland`.
extern crate self as marchland;

// Layer 1: plain values.

pub mod limits;

mod time;

mod code;

mod content;

mod spelling;

mod effort;

mod ground;

mod protobuf;

mod error;

// Layer 2: types and their encoding.

pub mod schema;

#[doc(hidden)]
pub mod wire;

mod data;

mod stored;

mod type_info;

mod schedule;

mod table;

mod setup_error;

// Layer 3: what the features share.

mod reruns;

mod log;

mod explanations;

mod hook;

mod land_wait;

mod plugin;

mod bundle;

mod record;

mod saved_character;

pub mod references;

mod mail;

mod shipment;

// Layer 4: the features.

mod service;

mod delivery;

pub mod goods;

mod home;

mod outside;

mod map;

mod work;

pub mod instances;

pub mod layers;

// Layer 5: what a handler can do, and what builds on it.

mod ctx;

mod route;

pub mod filters;

mod time_zone;

pub mod patch;

mod inspection;

mod audit;

pub mod drill;

// Layer 6: the game as a whole.

mod rules;

mod migrate;

mod app;

// Layer 7: for scripts and tests.

#[doc(hidden)]
pub mod dynamic;

pub mod testing;

#[doc(hidden)]
pub mod examples;

pub use bytes::Bytes;
pub use glam::{self, IVec2, Vec2, Vec3};
pub use jiff::civil::Weekday;
pub use libm;
pub use marchland_derive::{Component, Message, Resource, content_folder, game_files};
/// Reads Tiled maps, for a game that [`App::wrap`] runs.
#[doc(hidden)]
pub use marchland_maps as maps;
pub use marchland_maps::{LevelFile, LevelObject, Reader as MapReader};
/// The engine below this crate. Only a game that [`App::wrap`] runs may use it.
#[doc(hidden)]
pub use marchland_region_core as engine;
#[doc(hidden)]
pub use marchland_region_core::Item;
pub use marchland_region_core::{Audience, Pcg, Walk};
#[doc(hidden)]
pub use marchland_types::behaviour::Change;
pub use marchland_types::exact::Exact;
pub use marchland_types::{CharacterId, EntityId as Entity, ItemId, names};
pub use serde_json::json;
pub use tracing;

pub use crate::app::{App, Publishable, Setting};
pub use crate::bundle::Bundle;
pub use crate::code::code_of;
pub use crate::content::Content;
#[doc(hidden)]
pub use crate::content::{keep, keep_bytes};
pub use crate::ctx::Ctx;
pub use crate::ctx::mail::Postponed;
#[doc(hidden)]
pub use crate::data::codec::decode_version;
pub use crate::data::{Component, Message, Outgoing, Resource, Sendable};
pub use crate::delivery::kept::{KeptMessage, KeptState};
pub use crate::error::{Error, OrRefuse, Result, refuse};
pub use crate::goods::retired::PluginRetired;
#[doc(hidden)]
pub use crate::ground::AnyGround;
pub use crate::instances::journey::Arrival;
pub use crate::mail::home::Presence;
pub use crate::mail::{Answer, Character, Forward, InstanceTarget, Recipients, Target, To, forward_event};
pub use crate::map::MapObject;
pub use crate::map::wall::{Wall, WallHeight};
pub use crate::migrate::Reindex;
#[doc(hidden)]
pub use crate::migrate::encodings::to_utf8;
pub use crate::plugin::Plugin;
pub use crate::route::Call;
pub use crate::rules::Rules;
pub use crate::saved_character::SavedCharacter;
pub use crate::schedule::Schedule;
pub use crate::schema::seen_by::SeenBy;
pub use crate::service::{
    CharacterChanged, CharacterEvent, Fate, Handler, LoggedEvent, RowKey, ServiceCtx, Staff, Standing, Task, TaskError,
    forward,
};
pub use crate::setup_error::{SetupError, SetupErrors};
pub use crate::table::{Table, TableError};
pub use crate::time::Time;
pub use crate::time_zone::TimeZone;

/// The version of this layer's behaviour that new worlds get. An existing world keeps its own until its next upgrade.
pub const BEHAVIOUR: u32 = marchland_types::behaviour::LATEST;

/// What most rules need.
pub mod prelude {
    pub use std::collections::{BTreeMap, BTreeSet};
    pub use std::time::Duration;

    pub use tracing::{debug, error, info, warn};

    pub use crate::drill::{Bot, Snapshot};
    pub use crate::filters::{cooldown, rate_limit};
    pub use crate::instances::{self, Template};
    pub use crate::layers::{Chunk, IRect, Tile};
    pub use crate::testing::TestWorld;
    pub use crate::{
        App, Call, Character, CharacterId, Component, Ctx, Entity, Error, Exact, Forward, IVec2, ItemId, MapObject,
        Message, OrRefuse, Plugin, Resource, Result, SavedCharacter, Schedule, ServiceCtx, Time, To, Vec2, Walk,
        Weekday, content, content_folder, forward, forward_event, refuse,
    };
}
