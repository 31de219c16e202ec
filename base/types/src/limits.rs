//! The limits that crates share, with the relations between them proved at compile time. Those of the rules API are in
//! `rules/src/limits.rs`.
//!
//! Units stand last in the name. A queue without a limit here has its limit, with the reason, beside it.

/// Length of a tick with players, in milliseconds of game time. Twenty ticks a second.
pub const TICK_MS: u64 = 50;
/// Ticks that an owner may have proposed but not yet applied. Past that, time dilates.
pub const TICKS_IN_FLIGHT: usize = 2;
/// Ticks by which the majority of a region's replicas may be behind the owner. Past that, time dilates: a standby is to
/// be hot.
pub const STANDBY_LAG_MAX: u64 = 4;
/// Side of a cell of ground, in metres.
pub const CELL_SIZE_M: f32 = 25.0;
/// One metre in the packed position records: positions are multiples of 1/64 m.
pub const QUANTA_PER_M: f32 = 64.0;
/// Most entities that a client is shown at a time, unless its `Hello` accepts more.
pub const VISIBLE_MAX: usize = 64;
/// The same for a client that does. An alias is one byte.
pub const VISIBLE_WIDE_MAX: usize = 256;
/// Most still entities that a client is shown, besides the others.
pub const STILL_MAX: usize = 65_536;
/// The priority of an entity that no crowd displaces from a player's view.
pub const PRIORITY_ALWAYS: u32 = u32::MAX;
/// An id in an audience names a group instead of a character if it has this bit.
pub const GROUP_AUDIENCE: u64 = 1 << 63;
/// The placed walls that a client knows at a time.
pub const OBSTACLES_MAX: usize = 256;
/// Entities shown unless the configuration says otherwise.
pub const VISIBLE_DEFAULT: usize = 32;
/// Radius within which a client is shown entities unless the configuration says otherwise, in metres.
pub const VIEW_RADIUS_M: f32 = 50.0;
/// The largest radius that the configuration may ask for.
pub const VIEW_RADIUS_MAX_M: f32 = 1000.0;
/// A region knows the regions within this distance of its area. It is farther than authority and ghosts reach.
pub const NEIGHBOURS_WITHIN_M: f32 = 64.0;
/// The least that a split leaves on either side. A player is shown at most 16 regions, which must cover the view.
pub const SIDE_MIN_M: f32 = 64.0;

/// The layers of one game, without the built-in layer of occupants.
pub const LAYERS_MAX: usize = 16;
/// The stored value of one cell of a layer, and also the part of it that clients see.
pub const CELL_VALUE_MAX_BYTES: usize = 64;
/// The cells that one handler may write.
pub const CELL_WRITES_MAX: u32 = 4096;
/// The side of a plot, in cells.
pub const PLOT_SIDE_MAX: u32 = 32;
/// The side of a plot with more than one cell. Its centre is then never far from its cells.
pub const PLOT_MAX_M: f32 = 32.0;
/// The land within this distance of a character, along each axis, is explored.
pub const EXPLORED_WITHIN_M: f32 = 64.0;
const _: () = assert!(VIEW_RADIUS_M < EXPLORED_WITHIN_M, "land is generated before it comes into view");

/// Largest WebSocket message that a client may send, except for `Hello`.
pub const CLIENT_MESSAGE_MAX_BYTES: usize = 4 * 1024;
/// Largest `Hello`: a sign-in token of 16 KiB, and the other fields.
pub const HELLO_MAX_BYTES: usize = 17 * 1024;
/// Inputs in one client message. More than a slow frame of a 144 Hz client gathers in a second is abuse.
pub const INPUTS_PER_MESSAGE_MAX: usize = 64;
/// Body of one game action, in bytes.
pub const ACTION_MAX_BYTES: usize = 1024;
/// Commands of one session that its edge holds until they are acknowledged: five seconds at 20 Hz leaves room for a
/// failover.
pub const UNACKED_COMMANDS_MAX: usize = 128;
/// The bit of a move's `yaw` that asks for a jump. A new field would break the games that construct moves.
pub const JUMP: u32 = 1 << 12;
/// The bit of a move's `yaw` that releases the jump button.
pub const RELEASE_JUMP: u32 = 1 << 13;
/// Movement inputs that a region keeps for one character until their time has passed.
pub const QUEUED_MOVES_MAX: usize = 32;
/// Replies and events that a region keeps for one session until the client acknowledged them.
pub const KEPT_REPLIES_MAX: usize = 256;
/// Bytes of those.
pub const KEPT_REPLIES_MAX_BYTES: usize = 64 * 1024;
/// Longest character name, in bytes of UTF-8.
pub const NAME_MAX_BYTES: usize = 32;
/// The same as a keyboard may spell it: a letter and its accents, or its parts, one by one, take up to three times as
/// much.
pub const TYPED_NAME_MAX_BYTES: usize = 3 * NAME_MAX_BYTES;
/// Length of a session's resume secret, in bytes.
pub const RESUME_SECRET_BYTES: usize = 32;
/// Longest appearance of an entity, in bytes.
pub const LOOK_MAX_BYTES: usize = 1024;
/// Characters of one account in one world. Bounds the account's record, and what one token holder can claim of the
/// names.
pub const CHARACTERS_PER_ACCOUNT_MAX: usize = 32;
/// The options that a player chooses for a new character, in bytes of JSON.
pub const CHARACTER_OPTIONS_MAX_BYTES: usize = 1024;
/// A notice from a game master, or the sentence about a ban or a mute, in bytes.
pub const NOTICE_MAX_BYTES: usize = 512;
/// The code of the event with a notice for a player. Its body is UTF-8.
pub const NOTICE_EVENT: u32 = 1_000_002;
/// The code of the `GameMessage` with which a directory tells services that a character was renamed or erased.
pub const CHARACTER_NEWS_CODE: u32 = 1_000_003;
/// The code of the directory's message that tells a region of more vaults and service groups.
pub const GROUP_COUNTS_CODE: u32 = 1_000_011;
/// The code and body of the event after which an edge sets `resync`, because the region has dropped events. Clients
/// read it as the removal of a component that does not exist.
pub const EVENTS_DROPPED: (u32, &[u8]) = (1_000_000, &[0x08, 0]);
/// Largest WebSocket message that a client is sent: a reply that goes alone, everything in view, and what happens near.
pub const SERVER_MESSAGE_MAX_BYTES: usize = 160 * 1024;
/// The same for a client that accepts more than [`VISIBLE_MAX`] entities.
pub const WIDE_MESSAGE_MAX_BYTES: usize = 384 * 1024;
/// Largest compressed wall bitmap that a client is sent. With larger walls, clients play without predicting them.
pub const WALLS_MAX_BYTES: usize = 128 * 1024;
const _: () = assert!(WALLS_MAX_BYTES + 1024 <= SERVER_MESSAGE_MAX_BYTES);
/// Longest free text with which a client names itself in `Hello`, in bytes.
pub const CLIENT_NAME_MAX_BYTES: usize = 64;
/// Most movement time that one input may cover, and the most that a character may have saved up, in milliseconds.
pub const INPUT_MAX_MS: u32 = 250;
/// Messages a second that a client may send for as long as it likes.
pub const CLIENT_MESSAGES_PER_S: u32 = 60;
/// Messages that a client may send at once after a silence: two seconds' worth.
pub const CLIENT_MESSAGES_BURST: u32 = 120;
/// Game actions a second that go on to the region for as long as a client likes: more than a hand does. The rest waits.
pub const ACTIONS_PER_S: u32 = 30;
/// Seconds whose actions may go on at once after a silence: what a click can set off, such as emptying a chest.
pub const ACTIONS_BURST_S: u32 = 2;
/// `Ping`s a second that a client may send.
pub const PINGS_PER_S: u32 = 5;
/// `Ping`s that a client may send at once after a silence.
pub const PINGS_BURST: u32 = 10;
/// Time from the end of the WebSocket handshake within which `Hello` must arrive, in milliseconds.
pub const HELLO_DEADLINE_MS: u64 = 5_000;
/// Time within which a `Hello` is answered, in milliseconds. Longer than a failover, so that one does not cost a
/// sign-in.
pub const JOIN_DEADLINE_MS: u64 = 10_000;
/// A client of which nothing was heard for this long is closed, in milliseconds.
pub const IDLE_TIMEOUT_MS: u64 = 30_000;
/// How long a character stays in the world after its last client was lost, unless the region says otherwise, in
/// milliseconds.
pub const LINGER_MS: u64 = 15_000;
/// Sessions that one region admits.
pub const SESSIONS_PER_REGION_MAX: usize = 4096;

/// Inputs of one tick, over all sessions and channels. Twice what full regions of 20 Hz clients send in a tick at 10 %
/// rate.
pub const INPUTS_PER_TICK_MAX: usize = 65_536;
/// Encoded size of one log entry. A tick that would be larger leaves inputs for the next one.
pub const LOG_ENTRY_MAX_BYTES: usize = 8 * 1024 * 1024;
/// One message between groups. A character with all that belongs to it, kept replies included, fits in one.
pub const CHANNEL_MESSAGE_MAX_BYTES: usize = 256 * 1024;
/// What a character takes into its vault and out again, with 10 bytes for each item: a value of the keyed store, in few
/// pieces.
pub const CARRIED_MAX_BYTES: usize = 64 * 1024 - 512;
/// Messages that an outbox holds for one receiver. When it is full, the sender refuses or closes the border.
pub const CHANNEL_MESSAGES_MAX: usize = 1024;
/// One gRPC message of the cluster, in bytes.
pub const CLUSTER_MESSAGE_MAX_BYTES: usize = 16 * 1024 * 1024;
/// A chunk of a snapshot on the wire.
pub const SNAPSHOT_CHUNK_BYTES: usize = 256 * 1024;
/// Entries of a group's log that may wait in memory above its last checkpoint, in bytes, before new proposals are
/// refused.
pub const LOG_MEMORY_MAX_BYTES: usize = 256 * 1024 * 1024;
/// Largest value that is given to the keyed store in one piece; larger ones are split.
pub const KEYED_VALUE_MAX_BYTES: usize = 32 * 1024;

/// Service groups of one world. An edge keeps one bit for each.
pub const SERVICE_GROUPS_MAX: u32 = 64;
/// Body of one push from a service to clients.
pub const PUSH_MAX_BYTES: usize = 1024;

/// Longest key, operator's name or reason of an operation.
pub const ORDER_TEXT_MAX_BYTES: usize = 256;
/// Regions whose ground the audit log shows for one change of borders.
pub const GROUNDS_RECORDED_MAX: usize = 32;

const _: () = assert!(VISIBLE_DEFAULT <= VISIBLE_MAX);
const _: () = assert!(VISIBLE_MAX <= 128, "an alias is seven bits");
const _: () = assert!(LOG_ENTRY_MAX_BYTES + 64 * 1024 <= CLUSTER_MESSAGE_MAX_BYTES, "an entry travels in one append");
const _: () = assert!(SNAPSHOT_CHUNK_BYTES + 1024 <= CLUSTER_MESSAGE_MAX_BYTES);
const _: () = assert!(ACTION_MAX_BYTES + 64 <= CLIENT_MESSAGE_MAX_BYTES, "an action fits in a message");
const _: () = assert!(QUEUED_MOVES_MAX < UNACKED_COMMANDS_MAX);
const _: () = assert!(INPUTS_PER_MESSAGE_MAX <= UNACKED_COMMANDS_MAX);
const _: () = assert!(INPUT_MAX_MS as u64 >= TICK_MS, "a client that sends once a tick can cover it");
const _: () = assert!(HELLO_DEADLINE_MS < IDLE_TIMEOUT_MS && JOIN_DEADLINE_MS < IDLE_TIMEOUT_MS);
const _: () = assert!(CHANNEL_MESSAGE_MAX_BYTES <= LOG_ENTRY_MAX_BYTES);
const _: () = assert!(CARRIED_MAX_BYTES * 2 <= CHANNEL_MESSAGE_MAX_BYTES);
const _: () = assert!(KEPT_REPLIES_MAX_BYTES * 2 <= CHANNEL_MESSAGE_MAX_BYTES, "a session crosses a border");
const _: () = assert!(SESSIONS_PER_REGION_MAX * 8 <= INPUTS_PER_TICK_MAX);
