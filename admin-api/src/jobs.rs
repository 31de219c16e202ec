//! Backups and runs of `verify` that an operator starts, as operations.
//!
//! The process that does the work reports it, so that the record does not depend on any other: a node directly, and a
//! tool through any node. Scheduled backups are not recorded, and neither is a viewer's `verify`, because a viewer
//! changes nothing.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use marchland_proto::cluster::job_report::Outcome;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{BackupNote, BackupReply, JobReport, OperateReply, OperateRequest, VerifyNote};
use marchland_proto::codes::Code;
use tokio::time::{sleep, timeout};

use crate::AdminBackend;
use crate::audit::{Audit, RENEW_EVERY};
use crate::backup::Made;
use crate::client::AdminCluster;
use crate::operations::random_id;
use crate::operator::{Operator, refuse};
use crate::verify::VerifyReport;

/// More than a node's own attempt to write a record.
const REPORT_WITHIN: Duration = Duration::from_secs(3);

/// The commands in the records.
const BACKUP: &str = "backup";
pub(crate) const VERIFY: &str = "verify";

/// The result of a job that has run to its end.
pub(crate) trait Conclusion {
    /// Selects the command in the record.
    const IS_BACKUP: bool;

    /// The note of an operation that is done, or why it has failed.
    fn conclusion(&self) -> Result<String, String>;
}

impl Conclusion for Made {
    const IS_BACKUP: bool = true;

    fn conclusion(&self) -> Result<String, String> {
        match self.flaw() {
            Some(flaw) => Err(flaw),
            None => Ok(format!("backup {}, with {} characters", self.backup, self.characters)),
        }
    }
}

impl Conclusion for VerifyReport {
    const IS_BACKUP: bool = false;

    fn conclusion(&self) -> Result<String, String> {
        if self.sound() { Ok("the world is sound".into()) } else { Err("the world is not sound".into()) }
    }
}

pub(crate) fn conclude<T: Conclusion>(result: &Result<T, impl Display>) -> Result<String, String> {
    result.as_ref().map_err(ToString::to_string).and_then(T::conclusion)
}

/// Runs a job in a tool. It runs even if no node takes its reports.
pub(crate) async fn run_in_tool<T: Conclusion, E: Display>(
    cluster: &AdminCluster,
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let Some(id) = random_id() else { return work.await };
    let running = JobReport { id, is_backup: T::IS_BACKUP, outcome: None };
    send(cluster, &running).await;
    let renewing = tokio::spawn(renew(cluster.clone(), running.clone()));
    let result = work.await;
    renewing.abort();
    let outcome = Some(conclude(&result).map_or_else(Outcome::Failed, Outcome::Done));
    send(cluster, &JobReport { outcome, ..running }).await;
    result
}

async fn renew(cluster: AdminCluster, running: JobReport) {
    loop {
        sleep(RENEW_EVERY).await;
        send(&cluster, &running).await;
    }
}

/// Stops at the first node that gives a definite answer.
async fn send(cluster: &AdminCluster, report: &JobReport) {
    for node in &cluster.nodes {
        let request = OperateRequest { what: Some(What::Job(report.clone())) };
        if let Ok(Ok(reply)) = timeout(REPORT_WITHIN, node.operate(request)).await
            && reply.code != Code::Unavailable as u32
        {
            return;
        }
    }
}

/// Records what a tool reports.
pub(crate) async fn take_report(
    backend: Arc<dyn AdminBackend>,
    audit: Audit,
    operator: Operator,
    JobReport { id, is_backup, outcome }: JobReport,
) -> OperateReply {
    if !operator.gives_orders {
        return refuse(Code::Forbidden, operator.lacks_admin("recording an operation requires"));
    }
    let ended = outcome.map(|outcome| match outcome {
        Outcome::Done(note) => Ok(note),
        Outcome::Failed(why) => Err(why),
    });
    let (id, command) = (operator.call_id(&id.to_string()), if is_backup { BACKUP } else { VERIFY });
    audit.progress(&backend, operator.name(), id, command, ended).await;
    OperateReply::default()
}

/// Writes a backup to this node's destination. With an `actor`, it is an operation, even if the caller hangs up.
pub async fn back_up_here(backend: Arc<dyn AdminBackend>, actor: Option<String>) -> BackupReply {
    let Some(actor) = actor else { return backend.back_up().await };
    let recorded = tokio::spawn(async move {
        let mut reply = BackupReply::default();
        let work = async {
            reply = backend.back_up().await;
            conclude(&serde_json::from_str::<Made>(&reply.made).map_err(|_| &reply.error))
        };
        Audit::default().during(&backend, &actor, BACKUP, work).await;
        reply
    });
    recorded.await.unwrap_or_else(|error| BackupReply { error: error.to_string(), ..BackupReply::default() })
}

/// Gives the result of `verify` to every node, so that it outlasts any one of them.
pub(crate) async fn publish_verdict(cluster: &AdminCluster, by: &str, result: &Result<VerifyReport, impl Display>) {
    let mut verified = VerifyNote { by: by.to_owned(), ..VerifyNote::default() };
    match result {
        Ok(report) => verified.report = serde_json::json!(report).to_string(),
        Err(error) => verified.error = error.to_string(),
    }
    let note = BackupNote { verified: Some(verified), ..BackupNote::default() };
    futures::future::join_all(cluster.nodes.iter().map(|node| node.note(note.clone()))).await;
}
