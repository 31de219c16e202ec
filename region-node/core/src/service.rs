//! The interface between a node and a game's services.
//!
//! A service group stores opaque records. Its leader gives each [`Job`] to the game's [`Services`], and commits the
//! [`Output`]. A job is a pure function of the [`Reads`] that it is given. If it needs more, it returns the queries,
//! and the leader runs it again with their answers.

mod split;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{KeptStatus, Notice, OutsideCall, ServiceReply, ServiceRequest};
use marchland_proto::storage::CharacterNews;
pub use marchland_types::limits::EVENTS_DROPPED;
use marchland_types::{CharacterId, Era, GroupId, ServiceLayout, WorldId};

pub use self::split::{Placement, SPLIT_CODE, SPLIT_KEY, Share, fence, split_message};
use crate::hash::hash;

/// The code of every `GameMessage` to or from a service group.
pub const MESSAGE_CODE: u32 = 1_000_001;
/// The built-in service that remembers calls from outside.
pub const OUTSIDE: u32 = 218_768_916;
/// The built-in service that lists the instances.
pub const INSTANCES: u32 = 239_323_907;
/// The built-in service that keeps the event log.
pub const EVENTS: u32 = 142_004_212;

/// The first byte of a record's key. The values are on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Space {
    /// The state of a key.
    State = 0,
    /// A row of a key.
    Row = 1,
    /// A timer, ordered by its due time. See [`timers_until`].
    Timer = 2,
    /// The due time of a key's timer, by which it is found to be replaced or cancelled.
    Due = 3,
    /// A character's `Subscriptions`.
    Subscriptions = 4,
    /// Marks a key that stores something about a character, ordered by the character.
    Tracked = 5,
    /// Marks a slot whose goods came from a character or are kept for it, ordered by the character.
    Custody = 6,
    /// Marks a sender whose fence has reached an added group. A split copies only the spaces before this one.
    Fence = 7,
}

impl Space {
    /// A record's key in this space.
    #[must_use]
    pub fn key(self, parts: &[&[u8]]) -> Bytes {
        [self as u8].into_iter().chain(parts.iter().copied().flatten().copied()).collect()
    }
}

/// The record with a character's subscriptions in one group.
#[must_use]
pub fn subscriptions_key(character: CharacterId) -> Bytes {
    Space::Subscriptions.key(&[&character.0.to_be_bytes()])
}

/// The records of the timers that are due before `end_ms`, earliest first.
#[must_use]
pub fn timers_until(end_ms: u64) -> Range<Bytes> {
    Space::Timer.key(&[])..Space::Timer.key(&[&end_ms.to_be_bytes()])
}

/// When the timer with this record key is due.
#[must_use]
pub fn due_ms(timer: &[u8]) -> u64 {
    timer.get(1..).and_then(<[u8]>::first_chunk).map_or(0, |due| u64::from_be_bytes(*due))
}

/// Selects the group of a service's key. Stored data depends on it.
#[must_use]
pub fn hash_of(service: u32, key: &str) -> u64 {
    if service == EVENTS { 0 } else { hash(service.into(), key.as_bytes()) }
}

/// The group that stores a key of a service, in a world that has only its first `groups`.
#[must_use]
pub fn group_of(world: WorldId, groups: u32, service: u32, key: &str) -> GroupId {
    GroupId::service(world, ServiceLayout::new(groups, 0).group_of(hash_of(service, key)))
}

/// The refusal of a queued call that was cancelled or confiscated before it ran.
pub const CANCELLED: &str = "a game master has cancelled it";
/// The longest reason of a grant or a confiscation.
pub const REASON_MAX_BYTES: usize = 200;

/// The key of [`OUTSIDE`] that remembers a call. The length keeps one actor from reaching another's keys.
#[must_use]
pub fn call_key(call: &OutsideCall) -> String {
    format!("{} {}{}", call.actor.len(), call.actor, call.idempotency_key)
}

/// Selects the group that answers a request.
#[must_use]
pub fn hash_of_request(request: &ServiceRequest) -> u64 {
    match &request.what {
        Some(What::Call(call) | What::Progress(call)) => hash_of(OUTSIDE, &call_key(call)),
        Some(What::Export(export)) => ServiceLayout::hash_in(export.group),
        Some(What::Keys(query)) => ServiceLayout::hash_in(query.group),
        Some(What::Instance(_)) => hash_of(INSTANCES, ""),
        Some(What::Events(_) | What::Webhook(_) | What::Save(_) | What::List(_)) | None => hash_of(EVENTS, ""),
    }
}

/// That group, in a world that has only its first `groups`.
#[must_use]
pub fn group_of_request(world: WorldId, groups: u32, request: &ServiceRequest) -> GroupId {
    GroupId::service(world, ServiceLayout::new(groups, 0).group_of(hash_of_request(request)))
}

/// Something for a handler to do.
#[derive(Clone, Debug)]
pub enum Job {
    /// The body of a message from a region or a service group.
    Message(Bytes),
    /// The record of a timer that is due: its key and its value.
    Timer(Bytes, Bytes),
    /// A request from outside the game.
    Request(ServiceRequest),
    /// A character was renamed, deleted, undeleted or erased. Every group gets this, and is named here.
    News(GroupId, CharacterNews),
}

/// Something that a job reads.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Query {
    /// One record.
    Get(Bytes),
    /// The first records from the first key up to the second, at most this many.
    Range(Bytes, Bytes, usize),
    /// The character with this name, in any spelling. The answer is its id, big-endian, and its name.
    Named(String),
    /// The same by id.
    Character(CharacterId),
    /// The answer is a character's encoded `DirectoryCharacter` and `DirectoryAccount`, even if it was erased.
    Standing(CharacterId),
    /// The answer's key is the region in which the directory last saw a character, big-endian, or 0.
    Region(CharacterId),
    /// The answer has 32 random bytes as its key.
    Random,
}

/// Keys and values, in key order.
pub type Pairs = Vec<(Bytes, Bytes)>;
/// The queries that have been answered for a job.
pub type Reads = BTreeMap<Query, Pairs>;

/// New values by key; `None` removes a record.
#[derive(Clone, Debug, Default)]
pub struct Writes(pub BTreeMap<Bytes, Option<Bytes>>);

impl Writes {
    /// How many stored records must be read, so that `limit` are left after [`Writes::merge`].
    #[must_use]
    pub fn widen(&self, range: Range<&Bytes>, limit: usize) -> usize {
        limit + self.0.range::<Bytes, _>(range).filter(|(_, value)| value.is_none()).count()
    }

    /// The first `limit` records of a range, once these writes are applied to the stored ones.
    #[must_use]
    pub fn merge(&self, range: Range<&Bytes>, limit: usize, stored: Pairs) -> Pairs {
        let mut records: BTreeMap<_, _> = stored.into_iter().map(|(key, value)| (key, Some(value))).collect();
        records.extend(self.0.range::<Bytes, _>(range).map(|(key, value)| (key.clone(), value.clone())));
        records.into_iter().filter_map(|(key, value)| Some((key, value?))).take(limit).collect()
    }
}

/// The circumstances of a job.
#[derive(Clone, Debug, Default)]
pub struct Conditions {
    /// The world of the group.
    pub world: WorldId,
    /// The group's own number.
    pub group: u32,
    /// The groups that it knows, if they are more than the rules ask for.
    pub groups: u32,
    /// New ids must lie above its floor.
    pub era: Era,
    /// Milliseconds since 1970. It never goes back within a group.
    pub now_ms: u64,
    /// Service groups that have so many messages to take that handlers may not send them more.
    pub congested: BTreeSet<GroupId>,
    /// The game's handler must not run, because it has hung. The job fails as if it had panicked.
    pub is_abandoned: bool,
}

/// What is known about a job before it runs.
#[derive(Debug, Default)]
pub struct Plan {
    /// The name of the game's handler. `None` if only the framework's own code runs, which needs no watchdog.
    pub handler: Option<&'static str>,
    /// What it will certainly read.
    pub reads: Vec<Query>,
    /// Where a message or news must run.
    pub placement: Placement,
}

/// The effects of a job. None is visible before the writes are committed.
#[derive(Debug, Default)]
pub struct Output {
    /// Changes to the group's records.
    pub writes: Writes,
    /// The bodies of messages to other groups, in order.
    pub posts: Vec<(GroupId, Bytes)>,
    /// For edges, in order.
    pub notices: Vec<Notice>,
    /// The reply to a [`Job::Request`].
    pub reply: Option<ServiceReply>,
    /// The world should have at least this many regions for instances. The wish is not stored, so it must be repeated.
    pub pool_wanted: u32,
    /// For the region that can reach each character, online or not. They can be lost, so they must be repeated. One for
    /// character 0 only prepares the directory.
    pub errands: Vec<(CharacterId, Bytes)>,
    /// The handler has failed, as opposed to refusing its message. Only for metrics.
    pub has_failed: bool,
    /// The world's behaviour, as far as this group knows it. Every replica's build has at least that.
    pub behaviour: u32,
}

/// The undelivered messages that a group keeps, by their state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeptCounts {
    /// The receiver refused them or is gone, and the sender asked for no refund.
    pub refused: u64,
    /// They are retried automatically.
    pub retrying: u64,
    /// They wait for an operator.
    pub failed: u64,
}

impl From<KeptCounts> for KeptStatus {
    fn from(KeptCounts { refused, retrying, failed }: KeptCounts) -> Self {
        Self { refused, retrying, failed }
    }
}

/// A game's services. [`Game::services`](crate::Game::services) returns them.
pub trait Services: Send + Sync + 'static {
    /// How many raft groups store the keys of a new world. No upgrade may change it.
    fn groups(&self) -> u32;

    /// Looks at a job without running the game's code.
    fn plan(&self, job: &Job) -> Plan;

    /// Runs a job, or returns the queries that it needs first. It does not panic.
    fn run(&self, job: &Job, conditions: &Conditions, reads: &Reads) -> Result<Output, Vec<Query>>;

    /// Adds to a region's message what this node knows of a failure, but the region's state must not contain.
    fn explain(&self, _message: &[u8]) -> Option<Bytes> {
        None
    }

    /// Where a record goes when its group is split.
    fn placement_of(&self, _key: &[u8]) -> Placement {
        Placement::Local
    }

    /// One side's part of a record that is placed [everywhere](Placement::Everywhere).
    fn divide(&self, _key: &[u8], value: &Bytes, _share: Share) -> Option<Bytes> {
        Some(value.clone())
    }

    /// The game's background tasks, by name.
    fn tasks(&self) -> Vec<(String, TaskBody)>;

    /// Whether the game declares assets, so that `verify` must count goods.
    fn has_assets(&self) -> bool {
        false
    }

    /// A new counter of goods.
    fn goods_counter(&self) -> Option<Box<dyn crate::GoodsCounter + '_>> {
        None
    }

    /// The keys of the records that count something limited.
    fn headroom_keys(&self) -> Vec<Bytes> {
        Vec::new()
    }

    /// Decodes one of those records.
    fn headroom(&self, _key: &Bytes, _record: &[u8]) -> Option<marchland_types::headroom::Headroom> {
        None
    }

    /// The keys of the parcels that a patch has left without an owner, if the game has goods.
    fn unclaimed_keys(&self) -> Option<Range<Bytes>> {
        None
    }

    /// The key of the record that counts kept messages, if the game keeps any. At most one group has the record.
    fn kept_key(&self) -> Option<Bytes> {
        None
    }

    /// Decodes that record.
    fn kept_counts(&self, _record: &[u8]) -> KeptCounts {
        KeptCounts::default()
    }
}

/// The code of a background task. The error is shown to operators.
pub type TaskBody = Arc<dyn Fn(&dyn TaskHost) -> Result<(), String> + Send + Sync>;

/// What a node does for a background task. Every method may block.
pub trait TaskHost {
    /// The task works, so an earlier failure is no longer reported.
    fn ready(&self);

    /// Sleeps, and returns false early if the task must stop.
    fn wait(&self, duration: Duration) -> bool;

    /// Repeats a request until a service group has accepted it. `None` if the task must stop.
    fn request(&self, request: ServiceRequest) -> Option<ServiceReply>;
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_groups_of_keys_never_change() {
        let group = |service, key| group_of(WorldId(1), 4, service, key).serial();
        assert_eq!(["", "a", "b", "1", "2", "knights"].map(|key| group(7, key)), [2, 3, 4, 3, 3, 2]);
        assert_eq!(group(EVENTS, ""), 1);
    }

    proptest! {
        #[test]
        fn a_merged_range_equals_the_range_after_the_writes(
            stored in prop::collection::btree_set(0u8..20, 0..20),
            changes in prop::collection::btree_map(0u8..20, any::<bool>(), 0..10),
            from in 0u8..20,
            limit in 0usize..8,
        ) {
            let bytes = |byte: u8| Bytes::from(vec![byte]);
            let writes = Writes(changes.iter().map(|(key, puts)| (bytes(*key), puts.then(|| bytes(1)))).collect());
            let range = &bytes(from)..&bytes(20);
            let read = stored.range(from..).take(writes.widen(range.clone(), limit));
            let merged = writes.merge(range, limit, read.map(|key| (bytes(*key), bytes(0))).collect());
            let after = (from..20).filter_map(|key| match changes.get(&key) {
                Some(puts) => puts.then(|| (bytes(key), bytes(1))),
                None => stored.contains(&key).then(|| (bytes(key), bytes(0))),
            });
            prop_assert_eq!(merged, after.take(limit).collect::<Vec<_>>());
        }
    }
}
