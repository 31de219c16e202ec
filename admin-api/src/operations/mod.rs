//! Operations as operators' tools order and watch them. Any node that answers will do.

pub mod drill;
mod view;

use std::time::Duration;

use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{LookRequest, OperateReply, OperateRequest, OperationFilter, OperationPage};
use marchland_proto::codes::Code;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{OperationOrder, ReplicaMove};
use marchland_types::{GroupId, RegionId, WorldId};
use tokio::time::{Instant, sleep, timeout};

pub use self::view::{
    BalancerView, CharacterView, Kind, MemberView, Membership, Mode, OperationView, RegionView, State, WorldView,
    describe,
};
use crate::client::{AdminCluster, CallError};

/// Operations in one answer.
pub const PAGE_MAX: u32 = 100;
/// How long nodes are asked in turn: several elections.
const ASK_FOR: Duration = Duration::from_secs(10);
/// A record is tried for about one election. Its change is made, and the operator may be in a hurry.
const RECORD_FOR: Duration = Duration::from_millis(1_500);
pub(crate) const PAUSE: Duration = Duration::from_millis(100);

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub enum OperateError {
    /// Nothing was done.
    #[error("refused: {0}")]
    Refused(String),
    /// A node refuses this caller.
    #[error(transparent)]
    Call(#[from] CallError),
    /// An order may or may not have been taken.
    #[error("no response: {0}; if you requested a change, `operation list` will show whether it was accepted")]
    Unknown(String),
    /// It was never ordered, or is forgotten.
    #[error("there is no operation {0}")]
    NoOperation(u64),
}

/// 128 random bits in hex. `None` if the system's generator fails.
pub(crate) fn random_key() -> Option<String> {
    let bytes = ring::rand::generate(&ring::rand::SystemRandom::new()).ok()?;
    Some(format!("{:032x}", u128::from_le_bytes(bytes.expose())))
}

pub(crate) async fn ask(cluster: &AdminCluster, what: What) -> Result<OperateReply, OperateError> {
    ask_for(cluster, what, ASK_FOR).await
}

async fn ask_for(cluster: &AdminCluster, what: What, time: Duration) -> Result<OperateReply, OperateError> {
    ask_until(cluster, what, Instant::now() + time).await
}

/// Asks the nodes in turn until one has a definite answer.
pub(crate) async fn ask_until(cluster: &AdminCluster, what: What, end: Instant) -> Result<OperateReply, OperateError> {
    ask_counting(cluster, what, end, &mut 0).await
}

/// The same, and adds the number of requests that it sends to `attempts`.
pub(crate) async fn ask_counting(
    cluster: &AdminCluster,
    what: What,
    end: Instant,
    attempts: &mut u32,
) -> Result<OperateReply, OperateError> {
    // A node's reason is more useful than another node's timeout.
    let (mut said, mut silence) = (None, "timed out".to_owned());
    while Instant::now() < end {
        for node in &cluster.nodes {
            *attempts += 1;
            match node.operate(OperateRequest { what: Some(what.clone()) }).await {
                Ok(reply) => match Code::from_u32(reply.code) {
                    Some(Code::Ok) => return Ok(reply),
                    Some(Code::Unavailable) => said = Some(reply.reason),
                    _ => return Err(OperateError::Refused(reply.reason)),
                },
                Err(error @ CallError::Refused { .. }) => return Err(error.into()),
                Err(error @ CallError::NoAnswer { .. }) => silence = error.to_string(),
            }
        }
        sleep(PAUSE).await;
    }
    Err(OperateError::Unknown(said.unwrap_or(silence)))
}

/// Identifies a request that may be repeated.
pub(crate) fn random_id() -> Option<u64> {
    u64::from_str_radix(&random_key()?[..16], 16).ok()
}

/// The move of a region's replica. The directory's leader fills in the world.
#[must_use]
pub fn replica_move(region: u32, from: u32, to: u32) -> Change {
    Change::Replica(ReplicaMove { group: GroupId::region(WorldId(0), RegionId(region)).0, from, to })
}

/// Begins an operation, or only shows it. The order needs a key, because it may reach the directory twice.
pub async fn order(
    cluster: &AdminCluster,
    order: OperationOrder,
    dry_run: bool,
) -> Result<OperationView, OperateError> {
    let mut reply = ask(cluster, if dry_run { What::DryRun(order) } else { What::Order(order) }).await?;
    reply.operations.pop().map(Into::into).ok_or_else(|| OperateError::Unknown("the response is empty".into()))
}

/// Puts a direct change into the audit log. Returns its operation's id, or why there is none.
pub async fn record(cluster: &AdminCluster, order: OperationOrder) -> Result<u64, String> {
    match timeout(2 * RECORD_FOR, ask_for(cluster, What::Order(order), RECORD_FOR)).await {
        Ok(Ok(reply)) => {
            reply.operations.first().map(|operation| operation.id).ok_or_else(|| "the response is empty".into())
        }
        Ok(Err(OperateError::Refused(why) | OperateError::Unknown(why))) => Err(why),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("the directory is not responding: see `health`".into()),
    }
}

/// Which operations a list has.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Selection {
    /// Also list what staff have only read, such as `player show`.
    #[arg(long)]
    pub(crate) lookups: bool,
    /// List only those that are running or queued.
    #[arg(long, conflicts_with = "lookups")]
    pub(crate) pending: bool,
}

impl Selection {
    pub(crate) const ALL: Self = Self { lookups: true, pending: false };
}

/// The request for a page of operations with their players' names.
pub(crate) fn page(up_to: Option<u64>, count: u32, selection: Selection) -> What {
    let (hides_lookups, only_pending) = (!selection.lookups, selection.pending);
    let filter = Some(OperationFilter { hides_lookups, only_pending, ..OperationFilter::default() });
    What::List(OperationPage { up_to, count, filter })
}

/// The newest operations, or those up to an id, newest first. Lookups are among them.
pub async fn list(cluster: &AdminCluster, up_to: Option<u64>, count: u32) -> Result<Vec<OperationView>, OperateError> {
    ask(cluster, page(up_to, count, Selection::ALL)).await.map(OperationView::all)
}

/// Waits for an operation's end, at most so long, and returns it as it is then. `seen` is shown its progress.
pub async fn watch(
    cluster: &AdminCluster,
    id: u64,
    within: Duration,
    mut seen: impl FnMut(&OperationView),
) -> Result<OperationView, OperateError> {
    let end = Instant::now() + within;
    loop {
        let operation = list(cluster, Some(id), 1)
            .await?
            .pop()
            .filter(|found| found.id == id)
            .ok_or(OperateError::NoOperation(id))?;
        if operation.has_ended() || Instant::now() >= end {
            return Ok(operation);
        }
        seen(&operation);
        sleep(PAUSE).await;
    }
}

/// The regions and the balancer, as the directory's leader sees them.
pub async fn world(cluster: &AdminCluster) -> Result<WorldView, OperateError> {
    Ok(ask(cluster, What::Look(LookRequest::default())).await?.world.unwrap_or_default().into())
}

/// The world's nodes, and those that run and could be added.
pub async fn nodes(cluster: &AdminCluster) -> Result<Vec<MemberView>, OperateError> {
    Ok(ask(cluster, What::Nodes(true)).await?.nodes.into_iter().map(Into::into).collect())
}

/// The regions, with a sample of where their players stand.
pub async fn world_with_players(cluster: &AdminCluster) -> Result<WorldView, OperateError> {
    Ok(ask(cluster, What::Look(LookRequest { positions: true, local: false })).await?.world.unwrap_or_default().into())
}
