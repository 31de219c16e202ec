//! An operator at a terminal.

use std::cell::RefCell;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Cluster, DIRECTORY};
use marchland_proto::cluster::{GroupStatus, StatusReply};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, BufReader};

use crate::scene::Scene;

pub const WITHIN: Duration = Duration::from_secs(90);

pub struct Desk<'a> {
    scene: &'a Scene,
    ready_file: String,
}

impl<'a> Desk<'a> {
    pub fn of(scene: &'a Scene, cluster: &Cluster) -> Self {
        Self { scene, ready_file: cluster.ready_file().display().to_string() }
    }

    /// Runs `marchland LINE`, where `~` is the test's folder. Fails with what it printed, unless it succeeds.
    pub async fn run(&self, line: &str) -> anyhow::Result<String> {
        // Each command is a process, and waiting for a result must leave the processors to the nodes.
        tokio::time::sleep(Duration::from_millis(150)).await;
        let folder = self.scene.folder.display().to_string();
        let words: Vec<_> =
            line.split(' ').map(|word| word.replace('~', &folder).replace("READY", &self.ready_file)).collect();
        let (status, text) =
            self.scene.binary.run(&words.iter().map(String::as_str).collect::<Vec<_>>(), WITHIN).await?;
        ensure!(status.success(), "{line}: {text}");
        Ok(text)
    }

    pub async fn fails(&self, line: &str, why: &str) -> anyhow::Result<()> {
        let answer = self.run(line).await;
        // The error begins with the command line, which may contain the same words.
        let has_why = |error: &anyhow::Error| error.to_string().replacen(line, "", 1).contains(why);
        ensure!(answer.as_ref().is_err_and(has_why), "{line}: {answer:?}");
        Ok(())
    }

    pub async fn admin(&self, line: &str) -> anyhow::Result<Value> {
        let text = self.run(&format!("admin --ready-file READY --json {line}")).await?;
        serde_json::from_str(&text).with_context(|| format!("not one JSON document: {text}"))
    }

    pub async fn refuses(&self, order: &str, why: &str) -> anyhow::Result<()> {
        self.fails(&format!("admin --ready-file READY {order}"), why).await
    }

    /// Replays the newest failure, which must be a panic with this text. Returns its id.
    pub async fn replay_panic(&self, cluster: &Cluster, text: &str) -> anyhow::Result<String> {
        let list = async || self.run("replay --ready-file READY --failures").await;
        cluster.until("a failed tick is kept", async || Ok(list().await?.contains("panic"))).await?;
        let id = list().await?[..8].to_owned();
        self.replay(&id, &["PANIC", text]).await.map(|()| id)
    }

    /// The failure must be reproduced, with these parts in the output.
    pub async fn replay(&self, id: &str, parts: &[&str]) -> anyhow::Result<()> {
        let printed = self.run(&format!("replay --ready-file READY --failure {id}")).await?;
        ensure!(parts.iter().chain(&["Reproduced"]).all(|part| printed.contains(part)), "{printed}");
        Ok(())
    }

    /// Waits until a finding of this kind has the command that replays it, and returns the failure's id.
    pub async fn failure_of(&self, cluster: &Cluster, kind: &str) -> anyhow::Result<String> {
        let id = RefCell::new(String::new());
        let is_offered = async || {
            let admin = cluster.admin()?;
            let findings = serde_json::to_value(marchland_admin::client::ask_all(&admin).await.health().findings)?;
            let found = findings.as_array().into_iter().flatten().find(|it| it["kind"] == kind);
            let (failure, remedy) = found
                .and_then(|it| it["failure"].as_str().zip(it["remedy"].as_str()))
                .with_context(|| findings.to_string())?;
            id.replace(failure.to_owned());
            Ok(remedy.contains(&format!("`marchland replay --failure {failure}`")))
        };
        cluster.until(&format!("{kind} has a command"), is_offered).await?;
        Ok(id.into_inner())
    }

    /// The replay of a finding's failure must get as far as running the rules that hang.
    pub async fn replay_hang(&self, cluster: &Cluster, kind: &str) -> anyhow::Result<()> {
        let mut command = self.scene.binary.command();
        command.args(["replay", "--ready-file", &self.ready_file, "--failure", &self.failure_of(cluster, kind).await?]);
        let mut child = command.stdout(Stdio::piped()).spawn()?;
        let mut lines = BufReader::new(child.stdout.take().context("no output")?).lines();
        while !lines.next_line().await?.context("the replay has ended")?.contains("attach a debugger to process") {}
        Ok(child.kill().await?)
    }

    pub async fn regions(&self) -> anyhow::Result<usize> {
        Ok(self.admin("region list").await?["regions"].as_array().context("no regions")?.len())
    }

    /// Waits until `health` finds nothing, and every group has its voters on so many nodes.
    pub async fn until_well(&self, cluster: &Cluster, nodes: usize) -> anyhow::Result<()> {
        let is_well = async || {
            let admin = cluster.admin()?.current().await;
            for node in &admin.nodes {
                let StatusReply { groups, placement, .. } = node.status().await?;
                let voters = placement.as_ref().map_or(nodes, |table| nodes.min(table.replicas as usize));
                // A placed world's directory has a learner on each further node.
                let learners = |group| if group == DIRECTORY.0 { nodes - voters } else { 0 };
                let is_seated = |it: &GroupStatus| (it.voters.len(), it.learners.len()) == (voters, learners(it.group));
                ensure!(groups.iter().all(is_seated), "{groups:?}");
            }
            Ok(self.admin("health").await?["serving"] == nodes)
        };
        cluster.until(&format!("{nodes} nodes are well"), is_well).await
    }

    /// Waits until a bot has changed its region twice. It turns back once its frames have shown the first crossing.
    pub async fn until_crossing(&self, cluster: &Cluster, bot: &str) -> anyhow::Result<()> {
        let regions = RefCell::new(Vec::new());
        let has_returned = async || {
            let shown = self.admin(&format!("player show {bot}")).await?;
            let mut regions = regions.borrow_mut();
            regions.push(shown["characters"][0]["region"].as_u64().context("it is in no region")?);
            regions.dedup();
            Ok(regions.len() > 2)
        };
        cluster.until(&format!("{bot} crosses a border twice"), has_returned).await
    }

    /// Waits until a node that was just started could be added.
    pub async fn until_addable(&self, cluster: &Cluster, node: u32) -> anyhow::Result<()> {
        let dry_run = format!("node add {node} --dry-run");
        cluster.until("the node can be added", async || self.admin(&dry_run).await.map(|_| true)).await
    }
}
