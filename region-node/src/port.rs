//! What a node's services can do with a region, independent of its game.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::{
    CallAnswer, CellPicture, CompareReply, CompareRequest, EdgePlayers, EdgeToRegion, GoodsCount, InspectReply,
    NodeToEdge,
};
use marchland_proto::patch::PatchItem;
use marchland_proto::storage::{AdminOrder, Area, ChannelAck, ChannelMessage};
use marchland_raft::{BoxFuture, MachineFault, Snapshot};
use marchland_region_core::service::KeptCounts;
use marchland_region_core::{AnyView, Census, RulesId};
use marchland_types::{CharacterId, CutNumber, GroupId, LogIndex, NodeId, RegionId, ReplicaId, Tick};
use tokio::sync::{mpsc, watch};

use crate::backlog::BacklogGauge;
use crate::divergence::Point;
use crate::usage::Usage;

/// One stream of an edge to this node, for as long as it lasts. Never reused within a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EdgeId(pub u64);

/// What became of messages from another group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeliverOutcome {
    /// Committed up to this number, and the newest cut that was taken by then.
    Taken(u64, CutNumber),
    /// This node does not own the region.
    NotOwner(Option<ReplicaId>),
    /// Not committed within the time; the sender sends them again.
    Busy,
}

/// A region as status pages show it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RegionFacts {
    /// Last tick that was applied.
    pub tick: Tick,
    /// When that was, by the node's monotonic clock; `None` if none was since the process started.
    pub ticked_at: Option<Duration>,
    /// Its recent ticks; `None` until it has been awake for a whole window.
    pub ticks: Option<marchland_proto::cluster::TickCount>,
    /// How long its oldest unsent line has waited for the ledger; of an owner.
    pub ledger_wait: Option<Duration>,
    /// The limits that it is close to.
    pub low_headroom: Vec<marchland_types::headroom::Headroom>,
    /// The newest cut that was taken.
    pub cut: CutNumber,
    /// Sessions in it.
    pub sessions: u32,
    /// Entities in it.
    pub entities: u32,
    /// Percent of real time at which ticks come; of an owner.
    pub time_rate: u32,
    /// Whether this replica performs effects.
    pub owner: bool,
    /// Whether it does not tick, because nobody wants anything of it.
    pub asleep: bool,
    /// Whether its state differs from the one that the log names, and the repair is taking long.
    pub diverged: bool,
    /// The newest state that it has published, or that has matched the log.
    pub checked: Point,
    /// Handlers of the game that panicked; each had no effect.
    pub panics: u64,
    /// Messages, orders and timers that were taken and had no effect.
    pub dead_letters: u64,
    /// Entries that were skipped.
    pub skipped: u64,
    /// The last one of them.
    pub last_skipped: Option<SkippedFact>,
    /// Entries that took longer than they should, on this node, since it started.
    pub overruns: u64,
    /// What its ticks cost.
    pub usage: Usage,
    /// Undelivered messages that wait here.
    pub kept: KeptCounts,
    /// Describes the hooks and map objects that have failed here.
    pub failed_work: Option<String>,
    /// Describes the characters that could not be loaded here.
    pub locked_out: Option<String>,
    /// The region for which the read-only land waits after a recovery.
    pub awaited_by_repair: Option<GroupId>,
}

/// An entry that was skipped, as every replica remembers it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SkippedFact {
    /// Its position in the group's log.
    pub index: LogIndex,
    /// The number that stands in for its tick.
    pub tick: Tick,
    /// Why, once the order to skip it is applied as well.
    pub reason: String,
    /// Who ordered it.
    pub actor: String,
}

/// The rules of a region's replica: those of its build, and those of its state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RulesFacts {
    /// What this build has, or the published rules that the replica runs.
    pub build: RulesId,
    /// The newest behaviour that this build has.
    pub build_behaviour: u32,
    /// The behaviour in force, or 0 while this replica has no state.
    pub behaviour: u32,
    /// Whether that is older than this build runs, so that the region waits for its migration.
    pub is_outdated: bool,
    /// What the state has; as of its beginning, there is none.
    pub state: Option<RulesId>,
    /// What the state had before that, if it has changed since this replica was opened.
    pub former: Option<RulesId>,
    /// What the region waits for: ticks have no effect meanwhile.
    pub awaited: Option<RulesId>,
    /// Whether this build cannot go on from the state, so that the replica applies nothing.
    pub waits: bool,
    /// Whether a replica that waits has all of the region in its newest checkpoint: then it needs no other to get this
    /// build's rules.
    pub complete: bool,
    /// Whether the region had this build's rules and got others.
    pub outgrown: bool,
    /// Why this build could not take over the last state that waited for it.
    pub refused: Option<String>,
}

/// A region's replica on this node, for services that do not know its game.
pub trait RegionPort: Send + Sync + 'static {
    /// The region's group.
    fn group(&self) -> GroupId;

    /// The region.
    fn region(&self) -> RegionId;

    /// How long the queue for the next tick is.
    fn backlog(&self) -> BacklogGauge;

    /// A stream of a node's edge opened; batches for it go to `out`.
    fn edge_joined(self: Arc<Self>, edge: EdgeId, node: NodeId, out: mpsc::Sender<NodeToEdge>);

    /// A stream of an edge closed.
    fn edge_left(self: Arc<Self>, edge: EdgeId);

    /// What an edge sent.
    fn edge_message(self: Arc<Self>, edge: EdgeId, message: EdgeToRegion);

    /// Messages of another group, consecutive. Resolves when they are committed or cannot be.
    fn deliver(self: Arc<Self>, messages: Vec<ChannelMessage>) -> BoxFuture<'static, DeliverOutcome>;

    /// Groups with unacknowledged messages of this one.
    fn receivers(self: Arc<Self>) -> BoxFuture<'static, Vec<GroupId>>;

    /// Unacknowledged messages for `to`, oldest first, at most `limit`.
    fn pending(self: Arc<Self>, to: GroupId, limit: usize) -> BoxFuture<'static, Vec<ChannelMessage>>;

    /// The number of the newest unacknowledged message for `to`.
    fn last_posted(self: Arc<Self>, to: GroupId) -> BoxFuture<'static, Option<u64>>;

    /// Another group took messages of this one: goes into the next tick.
    fn acked(self: Arc<Self>, ack: ChannelAck);

    /// What a neighbour shows: goes into the next tick, unless a newer one comes before. `players`: who plays there. An
    /// error: this node does not own the region, and who does as far as is known.
    fn shown(&self, ghosts: crate::ReceivedGhosts, players: Vec<EdgePlayers>) -> Result<(), Option<ReplicaId>>;

    /// Runs an admin command, and resolves when its tick is committed. Without `since`, it only returns the tick to
    /// pass there. `None` if this replica is not the owner or the commit takes too long: the command may still run, and
    /// the same request can be repeated safely.
    fn call(self: Arc<Self>, order: AdminOrder, since: Option<Tick>) -> BoxFuture<'static, Option<CallAnswer>>;

    /// What this replica held at a cut, or holds now for cut 0.
    fn inspect(self: Arc<Self>, cut: CutNumber) -> BoxFuture<'static, InspectReply>;

    /// The encoded state at a cut, or now for cut 0, and the hash that it has when it is decoded again.
    fn state_at(self: Arc<Self>, cut: CutNumber) -> BoxFuture<'static, Result<(Bytes, u64), MachineFault>>;

    /// The goods that it had at a cut.
    fn goods_at(self: Arc<Self>, cut: CutNumber) -> BoxFuture<'static, Result<GoodsCount, MachineFault>>;

    /// Answers another replica that asks for a state hash.
    fn compare(&self, request: &CompareRequest) -> CompareReply;

    /// Where its entities stand. `None` while this replica has no state.
    fn census(self: Arc<Self>) -> BoxFuture<'static, Option<Census>>;

    /// See [`marchland_region_core::World::picture`]. `None` if the replica has failed.
    fn picture(&self, layer: String, area: Area, within: Area) -> BoxFuture<'static, Option<CellPicture>>;

    /// The state as it is now, to be read on another thread. `None` if the replica has failed.
    fn view(&self) -> BoxFuture<'static, Option<Box<dyn AnyView>>>;

    /// The record of a character that this replica has.
    fn record_of(self: Arc<Self>, character: CharacterId) -> BoxFuture<'static, Option<Bytes>>;

    /// For status pages.
    fn facts(&self) -> RegionFacts;

    /// The time that its handlers have taken here since the last call.
    fn take_handler_times(&self) -> marchland_region_core::HandlerTimes {
        Default::default()
    }

    /// The rules of its build and of its state, as they change.
    fn rules(&self) -> watch::Receiver<RulesFacts>;

    /// Tries on a copy whether this build's rules can take over a state of the region: a peer's, or the newest
    /// checkpoint here. The error says why not.
    fn try_rules(self: Arc<Self>, state: Option<Snapshot>) -> BoxFuture<'static, Result<Vec<PatchItem>, String>>;

    /// The encoded state that [`Self::try_rules`] would try.
    fn read_state(&self, state: Option<Snapshot>) -> BoxFuture<'_, Result<Bytes, String>>;

    /// The same for rules that the node has loaded to publish them, on this replica's own state. `None` for any others.
    fn try_published(&self, _rules: RulesId) -> BoxFuture<'_, Option<Result<Vec<PatchItem>, String>>> {
        Box::pin(std::future::ready(None))
    }

    /// Takes up a newer copy of the rules in force, if the node has one.
    fn refresh_rules(&self) {}

    /// The entry at which the replica is halted, unless that only took too long. It fails on every replica.
    fn failed_entry(&self) -> Option<LogIndex> {
        None
    }
}
