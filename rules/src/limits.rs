//! The limits that rules can reach. A handler that exceeds one fails with [`Error::Limit`](crate::Error::Limit), and
//! has no effect. All sizes are those of the encoded data.

use std::time::Duration;

use marchland_region_core::INVENTORY_MAX_ITEMS;
pub use marchland_region_core::{WALL_SIDE_MAX_M, WALLS_MAX};
#[doc(hidden)]
pub use marchland_types::headroom::{Headroom, Limited};
use marchland_types::limits::{CARRIED_MAX_BYTES, CHANNEL_MESSAGE_MAX_BYTES, KEPT_REPLIES_MAX_BYTES};
pub use marchland_types::limits::{CELL_VALUE_MAX_BYTES, CELL_WRITES_MAX, LAYERS_MAX};

/// A route's request.
pub const REQUEST_MAX_BYTES: usize = marchland_types::limits::ACTION_MAX_BYTES;
/// A reply, an event to one player, or a message to an entity.
pub const MESSAGE_MAX_BYTES: usize = marchland_region_core::REPLY_MAX_BYTES;
/// An event to all players nearby.
pub const ANNOUNCEMENT_MAX_BYTES: usize = marchland_region_core::AREA_EVENT_MAX_BYTES;
/// All components of one entity that everyone sees.
pub const PUBLIC_MAX_BYTES: usize = marchland_region_core::LOOK_MAX_BYTES;
/// One component that its owner sees. It must fit into an event.
pub const OWNED_MAX_BYTES: usize = 8_000;
/// The newest shapes that an event or a component lists as its readers, once a patch has moved its fields. Each takes 4
/// bytes of every value.
pub const LISTED_SHAPES_MAX: usize = 8;
/// All components of one entity, and the messages of its timers.
pub const ENTITY_MAX_BYTES: usize = 32 * 1024;
/// The timers of one entity.
pub const ENTITY_TIMERS_MAX: usize = 256;
/// One resource. It is copied and hashed whenever it changes.
pub const RESOURCE_MAX_BYTES: usize = 1024 * 1024;
/// A resource that a merge hands to another region. If its hook fails, it is kept in a row.
pub const MERGED_MAX_BYTES: usize = 24 * 1024;
/// How far from its handler's entity a search may reach on a map that can be split. A region sees 40 m beyond its
/// borders, and keeps its entities until they are 4 m beyond them.
pub const SEARCH_MAX_M: f32 = marchland_region_core::GHOST_BAND_M - marchland_region_core::HYSTERESIS_M;
/// Messages to entities that one route, timer or tick may cause. It ends handlers that answer each other forever.
pub const MESSAGES_MAX: usize = 65_536;
/// The steps of scripts that timers take in one tick of a region. Further ones wait for the next tick. Messages have as
/// many, and so have map objects together with the hooks for a new world, a new character and a sign-in.
pub const LANE_TICK_STEPS_MAX: u64 = 10_000_000;
/// The steps of one player's calls in one tick. Further calls of that tick are refused.
pub const CALLER_TICK_STEPS_MAX: u64 = 5_000_000;
/// The same for all players together.
pub const CALLS_TICK_STEPS_MAX: u64 = 30_000_000;
/// The steps of all runs of one system or other hook in one tick. Its further runs in that tick fail at once.
pub const HANDLER_TICK_STEPS_MAX: u64 = 15_000_000;
/// The same for all of them together. The sum of these limits keeps a tick below the node's watchdog.
pub const SYSTEMS_TICK_STEPS_MAX: u64 = 30_000_000;
/// All refunds of one message, over all its hops.
pub const REFUNDS_MAX_BYTES: usize = 16 * 1024;
/// The pause between two attempts to deliver a message doubles from one second up to this.
pub const RETRY_EVERY_MAX: Duration = Duration::from_secs(30);
/// The attempts of a refund or an order that waits for room: about a day. It then waits for an operator.
pub const REFUND_ATTEMPTS_MAX: u32 = 2880;
/// The [refused](crate::KeptState::Refused) messages that a world with services keeps.
pub const KEPT_REFUSED_MAX: u64 = 100_000;
/// Their size.
pub const KEPT_REFUSED_MAX_BYTES: u64 = 256 * 1024 * 1024;
/// The refused messages that a region keeps itself, and also its other kept messages of one type.
pub const REGION_KEPT_MAX: u64 = 4096;
/// The events that wait for a slow client, with 12 bytes added for each. Later ones are dropped, and it gets `resync`.
pub const BACKLOG_MAX_BYTES: usize = 64 * 1024;
/// A table's file.
pub const TABLE_MAX_BYTES: usize = 16 * 1024 * 1024;

/// The key of a service, or the name of a topic. A longer one is a refusal, because it may come from a player.
pub const KEY_MAX_BYTES: usize = 64;
/// The state of one key, or one row.
pub const STATE_MAX_BYTES: usize = 32 * 1024;
/// The key of a row. A number takes 8 bytes, and a string one more than its length.
pub const ROW_KEY_MAX_BYTES: usize = 256;
/// The rows that one read returns, and the events of one page of the event log.
pub const ROWS_READ_MAX: usize = 256;
/// The reads of one handler of a service. Each may make the handler run again.
pub const SERVICE_READS_MAX: usize = 256;
/// The rows and other records that one handler of a service writes.
pub const SERVICE_WRITES_MAX: usize = 1024;
/// Their size.
pub const SERVICE_WRITES_MAX_BYTES: usize = 1024 * 1024;
/// The messages that one handler of a service sends, and also its pushes.
pub const SERVICE_SENDS_MAX: usize = 256;
/// A timer of a service runs no earlier than this after it is started.
pub const SERVICE_TIMER_MIN: Duration = Duration::from_millis(50);
/// The handlers of services in one chain of messages. It ends handlers that answer each other forever.
pub const HOPS_MAX: usize = 8;
/// The calls of one character that services have not answered yet.
pub const OPEN_CALLS_MAX: usize = 64;
/// The messages of one type that wait for one character, from other players together or from any one service.
pub const LETTERS_MAX: u64 = 1024;
/// An event that is pushed.
pub const PUSH_MAX_BYTES: usize = marchland_types::limits::PUSH_MAX_BYTES;
/// The characters that one push names.
pub const PUSH_RECIPIENTS_MAX: usize = 256;
/// One character's subscriptions and muted speakers, in each service group.
pub const SUBSCRIPTIONS_MAX: usize = 256;
/// The entities that are pinned for one character.
pub const PINNED_MAX: usize = 16;
/// An event for the event log.
pub const EXPORT_MAX_BYTES: usize = 2 * 1024;
/// See [`App::keep_events`](crate::App::keep_events).
pub const EVENTS_KEPT_DEFAULT: u64 = 1_000_000;
/// See [`App::service_groups`](crate::App::service_groups).
pub const SERVICE_GROUPS_DEFAULT: u32 = 4;
/// An idempotency key.
pub const IDEMPOTENCY_KEY_MAX_BYTES: usize = 255;
/// How long an idempotency key is remembered after its call has run. Payment providers retry for up to three days.
pub const IDEMPOTENCY_KEPT: Duration = Duration::from_secs(7 * 24 * 3600);

/// See [`App::instance_limits`](crate::App::instance_limits). A world also has at most 4,096 regions of all kinds.
pub const INSTANCES_DEFAULT: u32 = 2048;
/// While a world has no more instances than this, idle ones keep their regions.
pub const INSTANCES_UNPARKED: u32 = 64;
/// The entities and resources of a parked instance. They travel in one message.
pub const PARKED_MAX_BYTES: usize = CHANNEL_MESSAGE_MAX_BYTES - 16 * 1024;
/// The same for each character.
pub const INSTANCES_PER_CHARACTER_DEFAULT: u32 = 16;
/// See [`App::standbys`](crate::App::standbys).
pub const STANDBYS_DEFAULT: u32 = 2;
/// The most that [`Template::players_max`](crate::instances::Template::players_max) can be.
pub const INSTANCE_PLAYERS_MAX: u32 = 1000;
/// The parameters of an instance.
pub const PARAMETERS_MAX_BYTES: usize = 512;
/// The properties of an instance.
pub const PROPERTIES_MAX: usize = 16;
/// The name and the value of one property.
pub const PROPERTY_MAX_BYTES: usize = 96;
/// How long an instance waits for a region before its requests are refused.
pub const INSTANCE_WAIT: Duration = Duration::from_secs(10);
/// How long an instance keeps the seat of a character that is on its way.
pub const SEAT_KEPT: Duration = Duration::from_secs(15);

/// The kinds of movers besides `walker`. Like that and sight, each has a bit in a cell's mask.
pub const MOVERS_MAX: usize = u16::BITS as usize - 2;
/// How long a call, a message, a portal or a sign-out waits for another region's land.
pub const LOAN_WAIT_MAX: Duration = Duration::from_millis(marchland_region_core::LOAN_WAIT_MAX_MS);
/// The calls of one character that wait for another region's land, or behind such a call.
pub const WAITING_CALLS_MAX: usize = 256;
/// See [`App::keep_cell_history_for`](crate::App::keep_cell_history_for).
pub const CELL_HISTORY_KEPT: Duration = Duration::from_hours(30 * 24);

/// No speed factor or dash makes an entity faster than this, in metres per second.
pub const SPEED_MAX: f32 = 50.0;
/// The [factors](crate::Ctx::scale_speed) of one character's speed.
pub const SPEED_FACTORS_MAX: usize = 16;
/// A [dash](crate::Ctx::dash).
pub const DASH_MAX: Duration = Duration::from_secs(2);

/// An amount of an asset. JavaScript can represent every integer up to it.
pub const AMOUNT_MAX: u64 = (1 << 53) - 1;
/// The id of an asset.
pub const ASSET_ID_MAX_BYTES: usize = 32;
/// The former ids of one asset. A search of the market asks for each.
pub const FORMER_IDS_MAX: usize = 32;
/// The ledger cuts a longer cause.
pub const CAUSE_MAX_BYTES: usize = 40;
/// The different currencies and stacks on one entity.
pub const HELD_ASSETS_MAX: usize = 128;
/// The data of one item.
pub const ITEM_DATA_MAX_BYTES: usize = 256;
/// The data of all items on one entity.
pub const HELD_DATA_MAX_BYTES: usize = INVENTORY_MAX_ITEMS * marchland_region_core::ITEM_DATA_MAX_BYTES;
/// The lots that one handler encloses in a message.
pub const ENCLOSED_LOTS_MAX: usize = 32;
/// The lots in one slot of a service.
pub const SLOT_LOTS_MAX: usize = 128;
/// The routine lines that each part of the ledger keeps by default. They take a few hundred megabytes.
pub const LEDGER_ROUTINE_LINES_KEPT: u64 = 10_000_000;
/// How long the ledger keeps routine lines by default.
pub const LEDGER_ROUTINE_KEPT: Duration = Duration::from_hours(30 * 24);
/// The same for purchases and trades.
pub const LEDGER_KEPT: Duration = Duration::from_hours(400 * 24);
/// The same for grants, and for the lines from before behaviour 6.
pub const LEDGER_GRANTS_KEPT: Duration = Duration::from_hours(3653 * 24);

// A character that reaches every limit must still fit into a vault, and so into the larger handoff.
const _: () = assert!(
    ENTITY_MAX_BYTES + PUBLIC_MAX_BYTES + ENTITY_TIMERS_MAX * 32 + INVENTORY_MAX_ITEMS * 16 + HELD_DATA_MAX_BYTES
        < CARRIED_MAX_BYTES
);
const _: () = assert!(CARRIED_MAX_BYTES + KEPT_REPLIES_MAX_BYTES + BACKLOG_MAX_BYTES < CHANNEL_MESSAGE_MAX_BYTES);
// A letter and a kept message are rows.
const _: () = assert!(MESSAGE_MAX_BYTES + REFUNDS_MAX_BYTES + 4096 < STATE_MAX_BYTES);
