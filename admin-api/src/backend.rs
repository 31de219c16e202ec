//! The trait through which a node reports its state. The server implements it for the pages and the admin service.
//!
//! Object-safe, so that pages and services need no type parameter for the whole node. Every answer must come in bounded
//! time: callers give up after [`crate::http::RESPOND_WITHIN`] (pages) or their own deadline (gRPC).

use std::future::Future;
use std::pin::Pin;

use futures::stream::BoxStream;
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::cluster::{
    BackupNote, BackupReply, ChangeMapReply, ChangeMapRequest, ChangeRulesReply, ChangeRulesRequest, DivergenceReport,
    DivergenceReports, GoodsCount, InspectReply, InspectRequest, Journal, MoveOwnerReply, OperateReply, OperateRequest,
    RulesReply, RulesRequest, SeedCharactersReply, SeedCharactersRequest, SkipEntryReply, StatusReply, TakeCutReply,
};
use marchland_proto::storage::{NodeCard, NodeState};
use marchland_types::{CutNumber, GroupId, LogIndex, NodeId, WorldId};
use serde::Serialize;
use tonic::Status;

use crate::failed_tick::FailureId;
use crate::health::Finding;
use crate::tickets::Tickets;

/// An answer that is on its way.
pub type Answer<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A group's state at a cut, on its way.
pub type Pieces = BoxStream<'static, Result<Piece, Status>>;

/// The goods in a group at a cut, in parts.
pub type Counts = BoxStream<'static, Result<GoodsCount, Status>>;

/// A sign-in token for the browser client, with what it needs to use it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MintedToken {
    /// The signed token.
    pub token: String,
    /// Name of the world that it is for.
    pub world: String,
    /// Where to connect, `ws://host:port` or `wss://host:port`.
    pub ws: String,
    /// Every edge of the world, this one too: where to go when it fails.
    pub edges: Vec<String>,
}

/// Where another node of the cluster shows its pages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MemberPages {
    /// Its number.
    pub node: u32,
    /// `http://host:port`, without a path.
    pub http: String,
}

/// A node of the same world, as this one knows it.
#[derive(Clone)]
pub struct KnownNode {
    /// With the cluster address at which this node reaches it.
    pub card: NodeCard,
    /// Its place in the roster.
    pub state: NodeState,
    /// It is this node.
    pub is_own: bool,
    /// Connects on first use, with this node's certificate.
    pub channel: tonic::transport::Channel,
    /// For long transfers.
    pub reconnect: Reconnect,
}

/// Makes a channel with a connection of its own.
pub type Reconnect = std::sync::Arc<dyn Fn() -> tonic::transport::Channel + Send + Sync>;

/// Which metrics are meant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MetricNames {
    /// All, those among them that were renamed and are kept for dashboards that use them.
    #[default]
    All,
    /// Without those.
    Current,
}

/// One node, as far as operators may look into it.
pub trait AdminBackend: Send + Sync + 'static {
    /// The node's world. An operator's certificate must list it.
    fn world(&self) -> WorldId;

    /// The node and every replica on it.
    fn status(&self) -> Answer<'_, StatusReply>;

    /// Commits a cut in `group`, which this node must own; number 0 is the next one. A group that has taken this number
    /// or a higher one already answers with the highest. The reply's code is a [`marchland_proto::codes::Code`].
    fn take_cut(&self, group: GroupId, number: CutNumber) -> Answer<'_, TakeCutReply>;

    /// What this node's replica of `group` looked like at `cut`; cut 0 is now.
    fn inspect(&self, group: GroupId, cut: CutNumber) -> Answer<'_, InspectReply>;

    /// The whole state of that replica at the cut. A directory or a vault must be asked before it takes the cut.
    fn read_cut(&self, request: InspectRequest) -> Pieces;

    /// [`Self::inspect`], which may leave out the lists if the request allows it.
    fn inspect_as(&self, request: InspectRequest) -> Answer<'_, InspectReply> {
        self.inspect(GroupId(request.group), CutNumber(request.cut))
    }

    /// Writes a backup to this node's own destination.
    fn back_up(&self) -> Answer<'_, BackupReply> {
        Box::pin(async { BackupReply { error: "it takes no backups".into(), ..BackupReply::default() } })
    }

    /// Removes these findings from the node, and returns those that remain.
    fn acknowledge_divergences(&self, _seen: &DivergenceReports) -> Vec<DivergenceReport> {
        Vec::new()
    }

    /// The goods in that state.
    fn count_goods(&self, _request: InspectRequest) -> Counts {
        Box::pin(futures::stream::iter([Err(Status::unimplemented("this node cannot count goods"))]))
    }

    /// Remembers that a backup of this Unix time is complete. Returns the time of the newest one.
    fn note_backup(&self, taken_ms: u64) -> u64;

    /// Adds a backup, or a result of `verify`, to the journal.
    fn note(&self, _note: BackupNote) {}

    /// Does both, and returns the reply to the report.
    fn take_note(&self, note: BackupNote) -> BackupNote {
        let taken_ms = self.note_backup(note.taken_ms);
        self.note(note);
        BackupNote { taken_ms, ..BackupNote::default() }
    }

    /// What this node remembers for the console.
    fn journal(&self) -> Journal {
        Journal::default()
    }

    /// The file of a [failed tick](crate::failed_tick), in pieces. `None` if this node does not keep it.
    fn failed_tick(&self, _id: FailureId) -> Option<BoxStream<'static, std::io::Result<bytes::Bytes>>> {
        None
    }

    /// The world's nodes, and running nodes that can be added. Empty on a node that is only an edge.
    fn nodes(&self) -> Vec<KnownNode> {
        Vec::new()
    }

    /// The address that the pages are served on.
    fn http_address(&self) -> Option<std::net::SocketAddr> {
        None
    }

    /// Has a region that halts at entry `index` go on without it; this node must lead its group. Answered when the
    /// region went on here. The reply's code is a [`marchland_proto::codes::Code`].
    fn skip_entry(&self, group: GroupId, index: LogIndex, reason: &str, actor: &str) -> Answer<'_, SkipEntryReply>;

    /// Hands a region that this node owns to the replica of `node`, or to the one that is furthest. Answered when that
    /// one leads. The reply's code is a [`marchland_proto::codes::Code`].
    fn move_owner(&self, group: GroupId, node: Option<NodeId>) -> Answer<'_, MoveOwnerReply>;

    /// Does a part of making many characters: names them in a directory, or makes them in a vault, that this node
    /// leads. The reply's code is a [`marchland_proto::codes::Code`].
    fn seed(&self, request: SeedCharactersRequest) -> Answer<'_, SeedCharactersReply>;

    /// Tells the region map (map epoch 0), or gives the regions of a world other rectangles; this node must lead the
    /// directory. The same order again changes nothing. The reply's code is a [`marchland_proto::codes::Code`].
    fn change_map(&self, request: ChangeMapRequest) -> Answer<'_, ChangeMapReply>;

    /// Tries on a copy whether this node's build can take over a region of which it has a replica, or has a region that
    /// this node owns wait for other rules. The reply's code is a [`marchland_proto::codes::Code`].
    fn change_rules(&self, request: ChangeRulesRequest) -> Answer<'_, ChangeRulesReply>;

    /// Takes the files of `marchland publish`, and builds rules from them. The caller has checked the operator.
    fn published_rules(&self, _request: RulesRequest) -> Answer<'_, RulesReply> {
        let (code, reason) = (marchland_proto::codes::Code::Refused as u32, "this node has no rules".to_owned());
        Box::pin(std::future::ready(RulesReply { code, reason, ..RulesReply::default() }))
    }

    /// Orders or lists operations, or shows the regions. The caller has checked the operator.
    fn operate(&self, request: OperateRequest) -> Answer<'_, OperateReply>;

    /// Replaces the node's certificate file, or says why it does not.
    fn renew_certificate(&self, _pem: String) -> Answer<'_, Result<(), String>> {
        Box::pin(std::future::ready(Err("this node has no certificate file".into())))
    }

    /// The addresses at which players connect.
    fn edges(&self) -> Vec<String> {
        Vec::new()
    }

    /// The players' API, which game masters use too. `None` on a node without open replicas.
    fn accounts(&self) -> Option<std::sync::Arc<marchland_accounts::Api>> {
        None
    }

    /// Who is signed in to the HTTP API.
    fn tickets(&self) -> &Tickets;

    /// The keys of the studio's website.
    fn api_keys(&self) -> &[crate::ApiKey] {
        &[]
    }

    /// Everything that is wrong with the node, the worst first. Answered at any time, its start included.
    fn findings(&self) -> Vec<Finding>;

    /// Metrics of these names, in the text format of Prometheus.
    fn metrics_text(&self, names: MetricNames) -> String;

    /// The world's ground for the browser client, as JSON.
    fn map_json(&self) -> String;

    /// The file of one of the game's levels.
    fn level_file(&self, _id: &str) -> Option<bytes::Bytes> {
        None
    }

    /// What the browser client is told of a game that it does not know, as JSON; `null` if it knows the game.
    fn guide_json(&self) -> String {
        "null".to_owned()
    }

    /// Signs a token for `account`. `None` unless this is a development cluster.
    fn mint_token(&self, account: &str) -> Option<MintedToken>;

    /// Whether tokens are handed out to any caller, or only to those on this machine.
    fn mints_for_anyone(&self) -> bool {
        false
    }

    /// Other web pages that may read tokens and what a game tells of itself, as browsers name them:
    /// `https://host:port`.
    fn origins(&self) -> Vec<String> {
        Vec::new()
    }

    /// Pages of every node that is known, this one included. May be empty.
    fn members(&self) -> Vec<MemberPages>;
}
