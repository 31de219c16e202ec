//! The demo workload, for a test that injects its own faults.

use std::time::Duration;

use anyhow::ensure;
use marchland_server::drill::history::{Fault, History, Line, Outcome, Plan, Recorder};
use marchland_server::drill::report_unsoundness;
use marchland_server::up::ready::ReadyNode;
use tokio::time::{Instant, sleep};

use crate::cluster::Cluster;
use crate::runner::players::Players;
use crate::workload::{self, Course, demo};

const HAPPENS_WITHIN: Duration = Duration::from_secs(60);

/// Players in a cluster. Dropping it stops them.
pub struct Load {
    recorder: Recorder,
    players: Players,
}

impl Load {
    /// Spreads `count` players over all edges. Their history is in the cluster's folder, below `players`.
    pub fn start(cluster: &Cluster, count: usize) -> anyhow::Result<Self> {
        let edges = cluster.ready()?.nodes.iter().map(ReadyNode::target).collect::<anyhow::Result<_>>()?;
        let plan = Plan { workloads: vec![demo::WORKLOAD.name.into()], ..Plan::default() };
        let recorder = Recorder::create(&cluster.data().with_file_name("players"), plan)?;
        let players = Players::start(vec![&demo::WORKLOAD], count, Course::new(1, 1), edges, &recorder)?;
        Ok(Self { recorder, players })
    }

    /// Marks a fault in the history, for a person who reads it.
    pub fn fault(&self, what: &str) {
        let now_ns = self.recorder.now_ns();
        self.recorder.add(Line::Fault(Fault {
            what: what.into(),
            start_ns: now_ns,
            end_ns: now_ns,
            ..Fault::default()
        }));
    }

    /// Marks its end.
    pub fn healed(&self) {
        self.fault("healed");
    }

    /// Waits until `count` has grown by `more`.
    async fn until(&self, what: &str, more: usize, count: impl Fn(&History) -> usize) -> anyhow::Result<()> {
        let (begun, enough) = (Instant::now(), self.recorder.look(&count) + more);
        while self.recorder.look(&count) < enough {
            ensure!(begun.elapsed() < HAPPENS_WITHIN, "not within {HAPPENS_WITHIN:?}: {what}");
            sleep(Duration::from_millis(50)).await;
        }
        Ok(())
    }

    /// Waits until `more` operations are answered.
    pub async fn until_acknowledged(&self, more: usize) -> anyhow::Result<()> {
        self.until("players are served", more, answered).await
    }

    /// Waits until `more` items are gathered.
    pub async fn until_gathered(&self, more: usize) -> anyhow::Result<()> {
        self.until("players reach ore", more, |history| succeeded(history, "gather")).await
    }

    /// The operations that have been answered.
    #[must_use]
    pub fn acknowledged(&self) -> usize {
        self.recorder.look(answered)
    }

    /// Lets the players make their final reads.
    pub async fn settle(&mut self) -> anyhow::Result<()> {
        self.players.finish().await
    }

    /// How often the players, who have settled, resumed a session.
    #[must_use]
    pub fn resumes(&self) -> u64 {
        self.recorder
            .look(|it| it.ops.iter().filter(|op| op.name == demo::SETTLED).flat_map(|op| op.input.as_u64()).sum())
    }

    /// Checks the history and the replicas, and returns a summary. Each `required` operation must have succeeded.
    pub async fn judge(&self, cluster: &Cluster, required: &[&str]) -> anyhow::Result<String> {
        demo::inspect(&cluster.admin()?.current().await, &self.recorder).await?;
        report_unsoundness(&self.recorder, &cluster.admin()?).await;
        self.recorder.add(Line::End);
        self.recorder.look(|history| {
            let found = [history.anomalies.clone(), workload::check(history)].concat();
            ensure!(found.is_empty(), "{} anomalies: {:#?}", found.len(), &found[..found.len().min(20)]);
            let missing = Vec::from_iter(required.iter().filter(|name| succeeded(history, name) == 0));
            ensure!(missing.is_empty(), "{missing:?} never succeeded");
            Ok(format!("{} operations answered, {} items gathered", answered(history), succeeded(history, "gather")))
        })
    }
}

fn answered(history: &History) -> usize {
    history.ops.iter().filter(|op| op.outcome != Outcome::Info).count()
}

fn succeeded(history: &History, name: &str) -> usize {
    history.ops.iter().filter(|op| op.name == name && op.outcome == Outcome::Ok).count()
}
