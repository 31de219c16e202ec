//! The load of `bench log` and `bench commit`: a log, and three raft nodes, in this process.

use std::path::Path;
use std::time::Duration;

use anyhow::anyhow;
use futures::future::LocalBoxFuture;
use marchland_proto::net::{ClusterSecurity, PeerIdentity, Role, TokioTransport, make_authority, make_node_certificate};
use marchland_raft::testkit::{CommitFigures, commit_latencies};
use marchland_seams::SystemClock;
use marchland_storage::bench::{LogBench, LogBenchResult, bench_log};
use marchland_storage::disk::RealDisk;
use marchland_storage::log::{LogOptions, SharedLog};
use marchland_types::{NodeId, WorldId};

/// Appends to a log in `dir`, in turns with the bare disk.
pub fn appends(dir: &Path, bench: LogBench) -> anyhow::Result<LogBenchResult> {
    Ok(bench_log(dir, bench, SystemClock::start())?)
}

/// What is committed.
#[derive(Clone, Copy, Debug)]
pub struct CommitLoad {
    /// Raft groups, each with three replicas.
    pub groups: u32,
    /// Bytes of one command.
    pub payload_bytes: usize,
    /// Between two commands of a group.
    pub pause: Duration,
    /// How long.
    pub duration: Duration,
}

/// Commits on three nodes over mutual TLS, with their logs in `dir`.
pub fn commits(dir: &Path, load: CommitLoad) -> LocalBoxFuture<'_, anyhow::Result<CommitFigures>> {
    Box::pin(commit(dir, load))
}

async fn commit(dir: &Path, load: CommitLoad) -> anyhow::Result<CommitFigures> {
    let authority = make_authority("bench")?;
    let mut securities = Vec::new();
    for node in 1..=3 {
        let identity = PeerIdentity {
            cluster: "bench".into(),
            node: NodeId(node),
            roles: [Role::Shard].into(),
            worlds: Some([WorldId(1)].into()),
        };
        let (certificate, key) = make_node_certificate(&authority, &identity)?;
        let authority = authority.certificate_pem.as_bytes();
        securities.push(ClusterSecurity::from_pem(authority, certificate.as_bytes(), key.as_bytes())?);
    }
    let mut logs = Vec::new();
    for node in 1..=3 {
        let (log, writer) = SharedLog::open(RealDisk, &dir.join(node.to_string()), LogOptions::default())?;
        writer.run_thread()?;
        logs.push(log);
    }
    let logs = <[SharedLog; 3]>::try_from(logs).map_err(|_| anyhow!("three logs"))?;
    commit_latencies(
        &TokioTransport,
        &|node: NodeId| securities[node.0 as usize - 1].clone(),
        logs,
        load.groups,
        load.payload_bytes,
        load.pause,
        load.duration,
    )
    .await
    .map_err(|e| anyhow!(e))
}
