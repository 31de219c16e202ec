//! The limits that rules can reach. A handler that exceeds one fails with [`Error::Limit`](crate::Error::Limit), and
//! has no effect. All sizes are those of the encoded data.

use marchland_region_core::{INVENTORY_MAX_ITEMS, ITEM_DATA_MAX_BYTES};
use marchland_types::limits::CARRIED_MAX_BYTES;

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
/// All components of one entity, and the messages of its timers.
pub const ENTITY_MAX_BYTES: usize = 32 * 1024;
/// The timers of one entity.
pub const ENTITY_TIMERS_MAX: usize = 256;
/// One resource. It is copied and hashed whenever it changes.
pub const RESOURCE_MAX_BYTES: usize = 1024 * 1024;
/// Messages to entities that one route, timer or tick may cause. It ends handlers that answer each other forever.
pub const MESSAGES_MAX: usize = 65_536;
/// A table's file.
pub const TABLE_MAX_BYTES: usize = 16 * 1024 * 1024;

// A character that reaches every limit must still fit into a vault, and so into the larger handoff.
const _: () = assert!(
    ENTITY_MAX_BYTES + PUBLIC_MAX_BYTES + ENTITY_TIMERS_MAX * 32 + INVENTORY_MAX_ITEMS * (ITEM_DATA_MAX_BYTES + 16)
        < CARRIED_MAX_BYTES
);
