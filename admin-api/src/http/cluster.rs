//! The whole world's health and nodes. The node that is asked collects them from its peers, and needs no leader.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use marchland_proto::cluster::{GroupStatus, StatusReply, WorldStatus};
use marchland_proto::role::ReplicaRole;
use marchland_proto::storage::NodeState;
use marchland_types::{GroupId, GroupKind};
use schemars::JsonSchema;
use serde::Serialize;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::Backend;
use super::api::{Answer, Problem, malformed, unavailable};
use crate::client::{AdminCluster, CallError, ask_each};
use crate::handlers::{HandlerTime, handler_times};
use crate::health::{Finding, KeptMessages, Level, Told};
use crate::operations::Membership;
use crate::operator::Operator;
use crate::status::{NodeView, ReplicaView};
use crate::{AdminBackend, KnownNode, failure_text};

/// However many consoles are open, the other nodes are asked no more often than this.
const RECENT_FOR: Duration = Duration::from_secs(1);
/// A node that lags this soon after its start is not slow. It has to apply what it has missed.
const CATCHES_UP_FOR_MS: u64 = 60_000;
const FAILING_REGIONS_MAX: usize = 100;

type Collected = Arc<Mutex<Option<(Instant, Cluster)>>>;

#[derive(Clone, Default)]
pub(super) struct Recent {
    /// It lacks the causes of the game's failures.
    for_viewers: Collected,
    for_others: Collected,
}

#[derive(Clone, Serialize, JsonSchema)]
pub(super) struct Cluster {
    world: String,
    /// The node that has answered.
    node: u32,
    /// The world's clock, as Unix time.
    now_ms: u64,
    /// Nodes that may still fail before some group has no majority.
    may_fail: usize,
    /// The findings of `health`, the worst first.
    problems: Vec<Trouble>,
    /// They need attention, but the world is unaffected.
    notices: Vec<Trouble>,
    nodes: Vec<Machine>,
    /// Characters in the world.
    players: u32,
    /// Regions that tick, including instances.
    awake: usize,
    backup_ms_ago: Option<u64>,
    kept_messages: KeptMessages,
    /// One replica of each service group: its leader, if it has one.
    services: Vec<ReplicaView>,
    /// The same for up to 100 regions in which handlers have panicked.
    failing_regions: Vec<ReplicaView>,
    /// The most expensive come first.
    handlers: Vec<HandlerTime>,
}

#[derive(Clone, Serialize, JsonSchema)]
struct Trouble {
    level: Level,
    /// The nodes that report it.
    nodes: Vec<u32>,
    summary: String,
    cause: String,
    remedy: String,
}

#[derive(Clone, Serialize, JsonSchema)]
struct Machine {
    node: u32,
    state: Membership,
    zone: String,
    grpc: String,
    /// Its console. Empty unless `members[].http` is set.
    http: String,
    /// Null if it does not respond.
    vitals: Option<Vitals>,
    /// It responds, but refuses to report to this node.
    refuses: bool,
}

#[derive(Clone, Serialize, JsonSchema)]
struct Vitals {
    ready: bool,
    version: String,
    rules_version: Option<u64>,
    uptime_ms: u64,
    /// Of one core.
    cpu_percent: Option<u32>,
    memory_bytes: Option<u64>,
    disk_free_bytes: Option<u64>,
    /// Without those of the directory and the realm, as in `node list`.
    replicas: usize,
    regions_owned: usize,
    /// Connections to its edge.
    clients: u32,
    /// When the first of its certificates expires, as Unix time.
    certificate_ends_ms: Option<u64>,
}

fn machine((known, reply): (&KnownNode, Result<&StatusReply, &CallError>)) -> Machine {
    let vitals = reply.ok().map(|status| Vitals {
        ready: status.ready,
        version: status.version.clone(),
        rules_version: status.rules.map(|rules| rules.rules_version),
        uptime_ms: status.uptime_ms,
        cpu_percent: status.cpu_percent,
        memory_bytes: status.resident_bytes,
        disk_free_bytes: status.disk.map(|disk| disk.free_bytes),
        replicas: status.groups.iter().filter(|it| !is(it, GroupKind::Directory) && !is(it, GroupKind::Realm)).count(),
        regions_owned: status.groups.iter().filter(|it| it.owner && is(it, GroupKind::Region)).count(),
        clients: status.clients,
        certificate_ends_ms: status.certificates.iter().map(|certificate| certificate.ends_ms).min(),
    });
    let (card, refuses) = (known.card.clone(), matches!(reply, Err(CallError::Refused { .. })));
    let state = known.state.into();
    Machine { node: card.node, state, zone: card.zone, grpc: card.grpc, http: card.http, vitals, refuses }
}

fn is(replica: &GroupStatus, kind: GroupKind) -> bool {
    GroupId(replica.group).kind() == Some(kind)
}

/// The nodes that `health` counts, and the others.
pub(super) fn members(backend: &dyn AdminBackend) -> Result<(Vec<KnownNode>, Vec<KnownNode>), Problem> {
    let counts = |node: &KnownNode| matches!(node.state, NodeState::Active | NodeState::Leaving);
    let nodes = Some(backend.nodes()).filter(|nodes| !nodes.is_empty());
    let why = "this process is only an edge, or is starting: open the console of a node with replicas";
    Ok(nodes.ok_or_else(|| unavailable(why))?.into_iter().partition(counts))
}

/// The words of `health` about a node without a reply are meant for a tool, which knows only addresses.
fn trouble(Told { nodes, level, finding, cause, mut remedy }: Told, known: &[Machine]) -> Trouble {
    let number = |address: &str| known.iter().find(|it| it.grpc == address).map_or(0, |it| it.node);
    let is_new = |it: &&Machine| it.vitals.as_ref().is_some_and(|vitals| vitals.uptime_ms < CATCHES_UP_FOR_MS);
    let mut summary = finding.summary();
    if let Finding::Silent { address, .. } = &finding {
        summary = format!("node {} is not responding", number(address));
        remedy = "Start the node, or repair its network. If the machine is lost, replace the node.".into();
    } else if let Finding::Refused { address, .. } = &finding {
        summary = format!("node {} does not report to the console", number(address));
        remedy = "Update it. Until then, check the world with `marchland admin health`.".into();
    } else if let Finding::Behind { .. } = &finding
        && let Some(Machine { node, .. }) = known.iter().filter(is_new).find(|it| nodes == [it.node])
    {
        summary = format!("node {node} has just started, and is catching up");
        remedy = "Wait. If you did not start it, look for the cause of its crash in its log.".into();
    }
    Trouble { level, nodes, summary, cause, remedy }
}

async fn collect(backend: &Arc<dyn AdminBackend>, operator: &Operator) -> Result<Cluster, Problem> {
    let (counted, others) = members(&**backend)?;
    let clients = [&counted, &others].map(|nodes| AdminCluster::inside(backend, nodes));
    let (mut words, other_words) = tokio::join!(ask_each(&clients[0]), ask_each(&clients[1]));
    if !operator.moderates {
        words.replies_mut().for_each(failure_text::hide_in_status);
    }
    let all = counted.iter().zip(words.replies()).chain(others.iter().zip(other_words.replies()));
    let own = all.clone().find(|(known, _)| known.is_own).and_then(|(_, reply)| reply.ok());
    let own = own.ok_or_else(|| unavailable("this node has no status"))?;
    let mut nodes: Vec<_> = all.map(machine).collect();
    nodes.sort_by_key(|it| it.node);
    let mut groups = BTreeMap::new();
    for replica in words.replies().flatten().flat_map(|status| &status.groups) {
        let best = groups.entry(replica.group).or_insert(replica);
        *best = std::cmp::max_by_key(*best, replica, |it| (it.term, it.has_role(ReplicaRole::Leader)));
    }
    let (health, of_kind) = (words.health(), |kind| groups.values().copied().filter(move |it| is(it, kind)));
    let troubles = |all: Vec<Told>| all.into_iter().map(|told| trouble(told, &nodes)).collect();
    let failing = of_kind(GroupKind::Region).filter(|it| it.panics + it.dead_letters + it.skipped_entries > 0);
    Ok(Cluster {
        world: own.world_name.clone(),
        node: own.node,
        now_ms: own.wall_ms,
        may_fail: health.may_fail,
        problems: troubles(health.findings),
        notices: troubles(health.notices),
        nodes,
        players: of_kind(GroupKind::Region).map(|region| region.sessions).sum(),
        awake: of_kind(GroupKind::Region).filter(|region| region.owner && !region.asleep).count(),
        backup_ms_ago: health.backup_ms_ago,
        kept_messages: health.kept_messages,
        services: of_kind(GroupKind::Service).map(Into::into).collect(),
        handlers: handler_times(words.replies().flatten()),
        failing_regions: failing.take(FAILING_REGIONS_MAX).map(Into::into).collect(),
    })
}

pub(super) async fn show(
    State(backend): Backend,
    Extension(recent): Extension<Recent>,
    operator: Operator,
) -> Answer<Cluster> {
    let recent = if operator.moderates { recent.for_others } else { recent.for_viewers };
    let mut recent = recent.lock().await;
    if let Some((_, cluster)) = recent.as_ref().filter(|(at, _)| at.elapsed() < RECENT_FOR) {
        return Ok(Json(cluster.clone()));
    }
    let cluster = collect(&backend, &operator).await?;
    *recent = Some((Instant::now(), cluster.clone()));
    Ok(Json(cluster))
}

pub(super) async fn node(
    State(backend): Backend,
    operator: Operator,
    id: Result<Path<u32>, PathRejection>,
) -> Answer<NodeView> {
    let Path(id) = id.map_err(malformed)?;
    let known = backend.nodes().into_iter().find(|known| known.card.node == id);
    let known = known.ok_or_else(|| Problem(StatusCode::NOT_FOUND, format!("there is no node {id}")))?;
    let mut status = AdminCluster::inside(&backend, &[known]).nodes[0].status().await.map_err(unavailable)?;
    if !operator.moderates {
        failure_text::hide_in_status(&mut status);
    }
    Ok(Json(NodeView::from(&status)))
}

#[derive(Serialize, JsonSchema)]
pub(super) struct ListedWorld {
    id: u32,
    name: String,
    /// It has reported recently.
    online: bool,
    players: u32,
    /// The notice for players, while only staff may enter.
    maintenance: Option<String>,
    /// The console of one of its nodes. Empty unless `members[].http` is set.
    console: String,
    /// It is this node's world.
    here: bool,
}

pub(super) async fn worlds(State(backend): Backend, operator: Operator) -> Answer<Vec<ListedWorld>> {
    let api = backend.accounts().ok_or_else(|| unavailable("this node has no open replicas"))?;
    let mut worlds = api.worlds().await.map_err(|problem| unavailable(problem.error))?;
    worlds.retain(|it| !it.removed && operator.is_for(marchland_types::WorldId(it.world)));
    let listed = |WorldStatus { world: id, name, edges, players, maintenance, console, .. }| {
        let (maintenance, here) = (maintenance.map(|it| it.notice), id == backend.world().0);
        ListedWorld { id, name, online: !edges.is_empty(), players, maintenance, console, here }
    };
    Ok(Json(worlds.into_iter().map(listed).collect()))
}
