//! The simulation of one region: a pure, deterministic function from log entries to state and effects.
//!
//! A region is a raft group whose state machine is the world itself. Every replica gives the same committed entries to
//! [`Region::apply`] and comes to the same state, to the bit; the owner alone performs the [`Effects`]. A studio's
//! rules are a [`Game`] that acts through a [`Context`].
//!
//! What is deliberately absent: threads, clocks, entropy, files, sockets, and the platform's mathematics. Time is the
//! tick's number and the time in its entry; chance comes from a secret in that entry ([`Pcg`]); whatever is iterated
//! is in an order that the state alone decides.

mod audience;
mod behaviour;
mod built_in;
mod census;
mod chance;
mod channel;
mod checkpoint;
mod codec;
mod component;
mod context;
mod dead_letters;
mod deed;
mod doing;
mod dormant;
mod dossier;
mod downtime;
mod drill;
mod effects;
mod entity;
mod game;
mod ghost;
mod goods;
mod ground;
mod guide;
mod hash;
mod inspector;
mod invariants;
mod inventory;
mod layer;
pub mod level;
mod locked_out;
mod migrate;
mod mover_kind;
mod muted;
mod picture;
mod profile;
mod random;
mod rebuild;
mod record;
mod region;
mod revoke;
pub mod service;
mod session;
mod step;
mod stub;
mod table;
mod template;
pub mod testing;
mod timer;
mod upgrade;
mod view;
mod wall;
mod world;

pub use marchland_proto::codes::Code;
pub use marchland_types::exact::Exact;
pub use marchland_types::{
    CellId, CellRect, CharacterId, CutNumber, EntityId, Grid, GroupId, ItemId, LogIndex, Plot, RegionId, Tick,
};

pub use crate::audience::GROUPS_MAX;
pub use crate::behaviour::{NewerBehaviour, entry_format};
pub use crate::census::Census;
pub use crate::chance::SECRET_BYTES;
pub use crate::channel::PostError;
pub use crate::checkpoint::{DecodeError, SharedState, StoredState};
pub use crate::codec::{CodecError, Reader, Row, Writer};
pub use crate::component::{Component, Loader, OnGhosts, Registry};
pub use crate::context::packing::Packed;
pub use crate::context::{AREA_EVENT_MAX_BYTES, AREA_EVENTS_MAX, Context, InventoryError, Savepoint, TellError, Walk};
pub use crate::dead_letters::{CAUSE_PANIC, CAUSE_SKIPPED, DEAD_LETTERS_MAX, DEAD_LETTERS_MAX_BYTES, SKIPPED_MAX};
pub use crate::deed::{Deed, DeedAnswer, DeedOutcome, Holder, ItemMove};
pub use crate::doing::{Doing, Handler};
pub use crate::dossier::{CharacterSearch, Dossier, HOSTED_INSTANCE, RESTORE_COMMAND, Restorable};
pub use crate::drill::{BotPlayer, Sighted, Turn, WholeWorld};
pub use crate::effects::{
    Applied, AreaEvent, Awake, Change, Divergence, Effects, HandedOff, Moved, OrderOutcome, SessionReply, TakenCut,
};
pub use crate::entity::{AUDIENCE_MAX, Audience, Body, ENTITIES_MAX, Identity, LOOK_MAX_BYTES, POSITION_MAX_M, Spawn};
pub use crate::game::{Action, ActionName, BadParameters, Entrance, Game, LINGER_DEFAULT_MS, Letter, Order, Refusal};
pub use crate::ghost::{GHOST_BAND_M, GHOSTS_MAX_BYTES, Ghost, LoggedGhosts, NEIGHBOUR_SILENT_MS, WholeBatch};
pub use crate::goods::{Destruction, GoodsChange, GoodsCounter};
pub use crate::ground::{Ground, Obstacles, OpenGround, TileGround, WALKER_RADIUS_M, boxes};
pub use crate::guide::{ActionGuide, EventGuide, Field, Form, Guide, KindGuide, OwnGuide};
pub use crate::hash::{hash, mix};
pub use crate::inspector::{AnyView, Describe, Inspector, Survey};
pub use crate::invariants::InvariantViolation;
pub use crate::inventory::{INVENTORY_MAX_ITEMS, ITEM_DATA_MAX_BYTES, Inventory, Item, Ledger};
pub use crate::layer::{
    BLOCKS_ALL, BLOCKS_SIGHT, BLOCKS_WALKER, CellError, CellLoader, CellValue, Chunk, ChunkChange, Draft, Generator,
    LAND_MAX_BYTES, LOAN_WAIT_MAX_MS, Layer, OCCUPANCY, PlotChunks, layer_faults,
};
pub use crate::migrate::{OutdatedLog, migrate_state};
pub use crate::mover_kind::WALKER;
pub use crate::picture::Picture;
pub use crate::profile::{HandlerTimes, Stopwatch, Timing};
pub use crate::random::Pcg;
pub use crate::rebuild::{Files, Rebuild, RulesTrial, Succession};
pub use crate::record::Record;
pub use crate::region::{ApplyFault, ENTRY_FORMAT, ERA_ENTRY_FORMAT, Region, SessionInfo};
pub use crate::revoke::revoke_sessions_in;
pub use crate::session::{
    MOVE_CREDIT_MAX_MS, MOVE_DURATION_MAX_MS, Mover, Presence, QueuedMove, REPLY_MAX_BYTES, Session,
};
pub use crate::step::{ATTACHED_MAX, DWELL_MS, HYSTERESIS_M, SKIP_REASON_MAX_BYTES, skip_entry, skipped_by};
pub use crate::stub::Stub;
pub use crate::template::{NoTemplate, character_template};
pub use crate::timer::{TIMERS_MAX, Timer, TimerId};
pub use crate::upgrade::{
    DEFAULT_SEED, RulesId, StateFacts, Untaken, activate_rules, activate_rules_at, asks_for_rules, order_rules,
    preview_publish, preview_rules, rules_given_by, state_facts, try_rules, upgrade_state,
};
pub use crate::view::RegionView;
pub use crate::wall::{WALL_SIDE_MAX_M, WALLS_MAX};
pub use crate::world::core::ORDERS_REMEMBERED;
pub use crate::world::{AUTHORITY_MAX_M, Counters, EntityView, GHOST_SLOT, Lane, Measured, Near, RayHit, Sight, World};
pub use marchland_proto::patch::{BACK_FILE, GAME_FILE, PAST_FILE};

/// The name of each `tracing` event that reports a failed handler. Nodes collect these for the console.
///
/// The message names the handler before its first colon. If the rules are at fault, the field `times` counts the
/// failures since the handler's last event.
pub const HANDLER_FAILED: &str = "handler failed";
/// Follows a message's type in the [`HANDLER_FAILED`] event that reports it as kept and failed.
pub const MESSAGE_KEPT: &str = " is kept for an operator";
