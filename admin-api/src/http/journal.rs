//! History, node events, failed handlers and backups. The nodes' journals are merged, so a restart leaves no gap.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::{Extension, Json};
use futures::future::join_all;
use marchland_proto::cluster::{
    BackupNote, HandlerFailure, Journal, LoadSample, NodeEventKind, TroubleKind, VerifyNote,
};
use schemars::JsonSchema;
use serde::Serialize;
use tokio::sync::{Mutex, oneshot};

use super::Backend;
use super::api::{Answer, Problem, require_admin};
use super::cluster::members;
use crate::audit::Audit;
use crate::backup::add_note;
use crate::client::{AdminCluster, AdminNode};
use crate::failed_tick::FailureId;
use crate::health::CheckedBackups;
use crate::operator::Operator;
use crate::verify::{VerifyReport, verify};
use crate::{AdminBackend, failure_text, jobs};

/// How far a node's history reaches back.
pub const HISTORY_MS: u64 = 3_600_000;
/// The times of samples are multiples of this.
pub const SAMPLE_EVERY_MS: u64 = 10_000;
/// Of the events that a node keeps, and that the console lists.
pub const NODE_EVENTS_MAX: usize = 200;
/// How long `verify` repeats attempts that fail. An attempt itself may take longer.
const VERIFY_WITHIN: Duration = Duration::from_secs(20);

async fn journals(backend: &Arc<dyn AdminBackend>) -> Result<Vec<Journal>, Problem> {
    let cluster = AdminCluster::inside(backend, &members(&**backend)?.0);
    Ok(join_all(cluster.nodes.iter().map(AdminNode::journal)).await.into_iter().flatten().collect())
}

/// Times are the mean and the maximum over the regions that tick.
#[derive(Serialize, JsonSchema)]
pub(super) struct Sample {
    at_ms: u64,
    players: u32,
    /// The time to apply a tick.
    tick_us: u64,
    tick_max_us: u32,
    /// The time from proposing a tick until it is committed and applied.
    commit_us: u64,
    commit_max_us: u32,
    handoffs_per_min: u32,
}

pub(super) async fn history(State(backend): Backend, _: Operator) -> Answer<Vec<Sample>> {
    let mut all: Vec<_> = journals(&backend).await?.into_iter().flat_map(|journal| journal.history).collect();
    // A node that was cut off has seen too little, and one may have counted a region that moved twice.
    all.sort_by_key(|sample| (sample.at_ms, sample.players));
    let medians = all.chunk_by(|a, b| a.at_ms == b.at_ms).map(|same| same[same.len() / 2]);
    let sample = |it: LoadSample| Sample {
        at_ms: it.at_ms,
        players: it.players,
        tick_us: it.step_sum_us / u64::from(it.awake.max(1)),
        tick_max_us: it.step_max_us,
        commit_us: it.commit_sum_us / u64::from(it.awake.max(1)),
        commit_max_us: it.commit_max_us,
        handoffs_per_min: it.handoffs_per_min,
    };
    Ok(Json(medians.map(sample).collect()))
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum NodeChange {
    Started,
    /// Its previous process was killed, failed or lost power.
    RestartedAfterCrash,
    /// To at least one other node.
    StoppedResponding,
    RespondingAgain,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub(super) struct NodeEvent {
    node: u32,
    at_ms: u64,
    kind: NodeChange,
}

pub(super) async fn node_events(State(backend): Backend, _: Operator) -> Answer<Vec<NodeEvent>> {
    let seen = journals(&backend).await?.into_iter().flat_map(|journal| journal.node_events);
    let mut all = Vec::from_iter(seen.filter_map(|event| {
        let kind = match event.kind() {
            NodeEventKind::Started => NodeChange::Started,
            NodeEventKind::StartedAfterCrash => NodeChange::RestartedAfterCrash,
            NodeEventKind::Silent => NodeChange::StoppedResponding,
            NodeEventKind::Responds => NodeChange::RespondingAgain,
            NodeEventKind::Unspecified => return None,
        };
        Some(NodeEvent { node: event.node, at_ms: event.at_ms, kind })
    }));
    all.sort();
    // All nodes report the same time for a start, but each has its own for an outage.
    all.dedup_by(|event, before| match event.kind {
        NodeChange::Started | NodeChange::RestartedAfterCrash => event == before,
        NodeChange::StoppedResponding | NodeChange::RespondingAgain => {
            (event.node, event.kind) == (before.node, before.kind)
        }
    });
    all.sort_by_key(|event| Reverse(event.at_ms));
    all.truncate(NODE_EVENTS_MAX);
    Ok(Json(all))
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Failure {
    text: String,
    last_ms: u64,
    /// The most times that one node has logged it.
    count: u64,
    /// The command that replays it, if a node keeps its tick.
    replay: Option<String>,
}

pub(super) async fn failures(State(backend): Backend, operator: Operator) -> Answer<Vec<Failure>> {
    let mut merged = BTreeMap::new();
    let mut logged = Vec::from_iter(journals(&backend).await?.into_iter().flat_map(|journal| journal.failures));
    if !operator.moderates {
        failure_text::hide_in_failures(&mut logged);
    }
    for HandlerFailure { text, last_ms, count, failure } in logged {
        let known = merged.entry(text.clone()).or_insert(Failure { text, last_ms, count, replay: None });
        known.replay = known.replay.take().or(FailureId::of(failure).map(FailureId::command));
        (known.last_ms, known.count) = (known.last_ms.max(last_ms), known.count.max(count));
    }
    let mut all: Vec<_> = merged.into_values().collect();
    all.sort_by_key(|failure| Reverse(failure.last_ms));
    Ok(Json(all))
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Backups {
    /// Up to 50 sound backups, newest first.
    backups: Vec<Backup>,
    verified: Option<Verified>,
    /// This node is running `verify`.
    verifying: bool,
    /// Absent if the world does not back itself up.
    schedule: Option<BackupSchedule>,
}

#[derive(Serialize, JsonSchema)]
struct BackupSchedule {
    to: String,
    every_ms: u64,
    keep_days: u32,
    encrypted: bool,
    /// The node that takes the backups, if the directory has a leader.
    node: Option<u32>,
    running: bool,
    /// Why the last one failed, or that one is overdue.
    failure: Option<String>,
    /// Absent until the node in charge has checked the destination.
    checks: Option<CheckedBackups>,
}

async fn schedule(cluster: &AdminCluster) -> Option<BackupSchedule> {
    let said = Vec::from_iter(join_all(cluster.nodes.iter().map(AdminNode::status)).await.into_iter().flatten());
    let all = || said.iter().filter_map(|status| Some((status, status.backup.as_ref()?)));
    let (status, shown) = all().max_by_key(|(_, schedule)| schedule.is_in_charge)?;
    let mut troubles = [status].into_iter().chain(&said).flat_map(|status| &status.troubles);
    Some(BackupSchedule {
        to: shown.to.clone(),
        every_ms: shown.every_ms,
        keep_days: shown.keep_days,
        encrypted: shown.is_encrypted,
        node: shown.is_in_charge.then_some(status.node),
        running: all().any(|(_, schedule)| schedule.is_running),
        checks: CheckedBackups::of([shown].into_iter()),
        failure: troubles.find(|it| it.kind() == TroubleKind::Backup).map(|it| it.detail.clone()),
    })
}

/// Of a backup by an earlier release, only the time is known.
#[derive(Serialize, JsonSchema)]
struct Backup {
    taken_ms: u64,
    number: u32,
    /// On the machine that wrote it.
    folder: String,
    bytes: u64,
    /// What the folder did not have yet.
    new_bytes: u64,
    characters: u64,
    /// A node wrote it to the scheduled destination.
    by_node: bool,
    files: Files,
}

#[derive(Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "BackupFiles")]
#[serde(rename_all = "snake_case")]
enum Files {
    Intact,
    Damaged,
    /// Something other than Marchland has removed it.
    Vanished,
    /// Only the presence of its files is known.
    NotChecked,
    /// It has expired, or an operator has deleted it.
    Deleted,
    /// No node has checked it since. Nodes check only the scheduled destination.
    IntactWhenWritten,
}

impl Files {
    /// `checked` is the scheduled destination, as notes name it, with the results of its checks.
    fn of(note: &BackupNote, checked: Option<(&str, &CheckedBackups)>) -> Self {
        let Some((_, checks)) = checked.filter(|(folder, _)| *folder == note.folder) else {
            return Self::IntactWhenWritten;
        };
        let lists = [
            (&checks.damaged, Self::Damaged),
            (&checks.vanished, Self::Vanished),
            (&checks.intact, Self::Intact),
            (&checks.unchecked, Self::NotChecked),
        ];
        let has_later = lists.iter().any(|(numbers, _)| numbers.iter().any(|number| *number > note.number));
        match lists.into_iter().find(|(numbers, _)| numbers.contains(&note.number)) {
            Some((_, files)) => files,
            None if has_later => Self::Deleted,
            None => Self::IntactWhenWritten,
        }
    }
}

#[derive(Serialize, JsonSchema)]
struct Verified {
    at_ms: u64,
    by: String,
    sound: bool,
    report: Option<VerifyReport>,
    /// Why there is no report.
    error: String,
}

/// Locked while this node runs `verify`.
#[derive(Clone, Default)]
pub(super) struct Verifying(Arc<Mutex<()>>);

pub(super) async fn backups(
    State(backend): Backend,
    Extension(verifying): Extension<Verifying>,
    _: Operator,
) -> Answer<Backups> {
    // First, or a run that ends meanwhile would be shown with the result of the one before.
    let verifying = verifying.0.try_lock().is_err();
    let cluster = AdminCluster::inside(&backend, &members(&*backend)?.0);
    let (schedule, journals) = tokio::join!(schedule(&cluster), journals(&backend));
    let journals = journals?;
    let by_time: BTreeMap<_, _> = journals.iter().flat_map(|it| &it.backups).map(|it| (it.taken_ms, it)).collect();
    let mut notes = Vec::new();
    by_time.into_values().for_each(|note| add_note(&mut notes, note.clone()));
    let scheduled = notes.iter().rfind(|note| note.is_by_node).map(|note| note.folder.clone());
    let checks = schedule.as_ref().filter(|schedule| schedule.node.is_some()).and_then(|it| it.checks.clone());
    let backups = notes.into_iter().rev().map(|note| {
        let files = Files::of(&note, scheduled.as_deref().zip(checks.as_ref()));
        let BackupNote { taken_ms, number, folder, bytes, new_bytes, characters, is_by_node, .. } = note;
        Backup { taken_ms, number, folder, bytes, new_bytes, characters, by_node: is_by_node, files }
    });
    let newest = journals.into_iter().filter_map(|journal| journal.verified).max_by_key(|note| note.at_ms);
    let verified = newest.map(|VerifyNote { at_ms, by, report, error }| {
        let report = serde_json::from_str(&report).ok();
        Verified { at_ms, by, sound: report.as_ref().is_some_and(VerifyReport::sound), report, error }
    });
    Ok(Json(Backups { backups: backups.collect(), verified, verifying, schedule }))
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Started {
    /// False if it was running already.
    started: bool,
}

pub(super) async fn start_backup(State(backend): Backend, operator: Operator) -> Answer<Started> {
    require_admin(&operator, "creating a backup requires")?;
    let cluster = AdminCluster::inside(&backend, &members(&*backend)?.0);
    if schedule(&cluster).await.is_none() {
        return Err(Problem(StatusCode::CONFLICT, "no node has a [backup] section that it may use".into()));
    }
    tracing::warn!(%operator, "audit: backup");
    tokio::spawn(async move {
        if let Err(error) = crate::backup::request_as(&cluster, Some(operator.name().to_owned())).await {
            tracing::warn!(%error, "the requested backup has failed");
        }
    });
    Ok(Json(Started { started: true }))
}

pub(super) async fn start_verify(
    State(backend): Backend,
    Extension(verifying): Extension<Verifying>,
    Extension(audit): Extension<Audit>,
    operator: Operator,
) -> Answer<Started> {
    require_admin(&operator, "running verify on a node requires")?;
    let cluster = AdminCluster::inside(&backend, &members(&*backend)?.0);
    let Ok(running) = verifying.0.try_lock_owned() else { return Ok(Json(Started { started: false })) };
    tracing::info!(%operator, "audit: verify");
    tokio::spawn(async move {
        let work = async {
            let result = verify_on_thread(cluster.clone()).await;
            jobs::publish_verdict(&cluster, operator.name(), &result).await;
            jobs::conclude(&result)
        };
        audit.during(&backend, operator.name(), jobs::VERIFY, work).await;
        drop(running);
    });
    Ok(Json(Started { started: true }))
}

/// Comparing millions of items must not delay the health probes, which the caller's thread answers.
async fn verify_on_thread(cluster: AdminCluster) -> Result<VerifyReport, String> {
    let runtime = tokio::runtime::Handle::current();
    let (done, result) = oneshot::channel();
    let work = move || drop(done.send(runtime.block_on(verify(&cluster, VERIFY_WITHIN))));
    std::thread::Builder::new().name("verify".into()).spawn(work).map_err(|error| error.to_string())?;
    result.await.map_err(|_| "it panicked")?.map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_apply_to_the_backups_in_the_checked_destination() {
        let checks = CheckedBackups { intact: vec![3], damaged: vec![2], ..CheckedBackups::default() };
        let files = |folder: &str, number| {
            let note = BackupNote { folder: folder.into(), number, ..BackupNote::default() };
            Files::of(&note, Some(("scheduled", &checks)))
        };
        let expected = [Files::Deleted, Files::Damaged, Files::Intact, Files::IntactWhenWritten];
        assert_eq!([1, 2, 3, 4].map(|number| files("scheduled", number)), expected);
        assert_eq!(files("by hand", 2), Files::IntactWhenWritten);
    }
}
