//! Starts, watches and stops the nodes of a cluster's folder.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use crate::children::{Launch, NodeProcess};
use crate::cluster::Cluster;
use crate::first_start::NotReadyYet;
use crate::layout::Layout;
use crate::ready::{self, ReadyFile, ReadyNode};
use crate::{rules, standstill};

/// How long nodes may take from their start until every region has an owner.
const READY_WITHIN: Duration = Duration::from_secs(60);
/// A new region costs three nodes about 30 ms of CPU time, and they may share two cores with a compiler.
const READY_PER_REGION: Duration = Duration::from_millis(240);

/// The node processes of a cluster on this machine.
pub struct LocalCluster {
    /// Its folder.
    pub layout: Layout,
    pub(super) nodes: Vec<NodeProcess>,
    ready_file: Option<PathBuf>,
}

fn launch(layout: &Layout, pin: Option<usize>, options: &[OsString]) -> Launch {
    let command = layout.server.iter().map(Into::into).collect();
    Launch { command, options: options.to_vec(), pin, ..Launch::default() }
}

impl LocalCluster {
    /// Starts every node. With `pin`, each node's process is kept on that processor.
    pub fn start(layout: Layout, ready_file: Option<PathBuf>, pin: Option<usize>) -> anyhow::Result<Self> {
        Self::start_with(layout, ready_file, pin, &[])
    }

    /// Starts every node. They go on if their worlds have other rules or content, and wait for an upgrade.
    pub fn start_awaiting_rules(layout: Layout) -> anyhow::Result<Self> {
        Self::start_with(layout, None, None, &["--await-rules".into()])
    }

    /// Gives every node another map from its next start on.
    pub fn set_map(&mut self, map: &Path) -> anyhow::Result<()> {
        for (path, config) in &mut self.layout.nodes {
            config.world.map = Some(map.to_owned());
            std::fs::write(&path, config.to_toml()?).with_context(|| format!("cannot write {}", path.display()))?;
        }
        Ok(())
    }

    pub(super) fn start_with(
        layout: Layout,
        ready_file: Option<PathBuf>,
        pin: Option<usize>,
        options: &[OsString],
    ) -> anyhow::Result<Self> {
        ready::write_profile(&layout)?;
        let mut nodes = Vec::new();
        for (path, config) in &layout.nodes {
            let log = layout.data.join(format!("node-{}", config.node)).join("node.log");
            let process = NodeProcess::launch(config.node, path, &log, launch(&layout, pin, options));
            nodes.push(process.with_context(|| format!("cannot start node {}", config.node))?);
        }
        Ok(Self { layout, nodes, ready_file })
    }

    /// Starts one more node, which waits to be added. Returns its number.
    pub fn start_newcomer(&mut self) -> anyhow::Result<u32> {
        let (path, config) = self.layout.add_node()?;
        let launch = launch(&self.layout, None, &[]);
        self.nodes.push(NodeProcess::launch(config.node, &path, &path.with_extension("log"), launch)?);
        Ok(config.node)
    }

    /// Starts the next node that `up --add-node` has written.
    pub(super) fn start_added(&mut self, options: &[OsString]) -> anyhow::Result<&NodeProcess> {
        let (path, config) = &self.layout.load_added()?;
        let process =
            NodeProcess::launch(config.node, path, &path.with_extension("log"), launch(&self.layout, None, options));
        self.nodes.push(process.with_context(|| format!("cannot start node {}", config.node))?);
        ready::write_profile(&self.layout)?;
        self.write_ready_file()?;
        Ok(&self.nodes[self.nodes.len() - 1])
    }

    /// The cluster as tools see it.
    pub fn ready(&self) -> ReadyFile {
        let data = &self.layout.data;
        let node = |process: &NodeProcess| {
            let config = &self.layout.nodes[process.node as usize - 1].1;
            ReadyNode {
                id: process.node,
                world: config.world.name.clone(),
                pid: process.pid().unwrap_or(0),
                grpc: config.listen.grpc.clone(),
                http: format!("http://{}", config.listen.http),
                // A node of `up` is among its own members.
                ws: config.members.iter().find(|m| m.node == process.node).map(|m| m.ws.clone()).unwrap_or_default(),
            }
        };
        ReadyFile {
            nodes: self.nodes.iter().map(node).collect(),
            worlds: self.layout.cluster.worlds.clone(),
            admin_token: self.layout.admin_token.clone(),
            authority: data.join("authority.pem"),
            admin_certificate: data.join("admin.pem"),
            admin_key: data.join("admin.key"),
        }
    }

    pub(super) fn write_ready_file(&self) -> anyhow::Result<()> {
        let Some(path) = &self.ready_file else { return Ok(()) };
        self.ready().write(path).with_context(|| format!("cannot write {}", path.display()))
    }

    /// Waits until every world has the rules of its nodes.
    pub(super) async fn take_over(&mut self, view: &ReadyFile) -> anyhow::Result<()> {
        let progress = Notify::new();
        // The trial takes time for each offline character, so only a stall is limited.
        let stalled = async { while timeout(READY_WITHIN, progress.notified()).await.is_ok() {} };
        tokio::select! {
            given = rules::give(view, &progress) => given,
            () = stalled => bail!("the upgrade has made no progress for {} s", READY_WITHIN.as_secs()),
            (index, status) = self.any_ended() => {
                let node = &self.nodes[index];
                bail!("node {} exited before it was ready ({}):\n{}", node.node, status?, node.last_words());
            }
        }
    }

    /// Waits until every region has an owner. A node that ends meanwhile is an error with its last words.
    pub async fn until_ready(&mut self) -> anyhow::Result<()> {
        let regions = self.layout.nodes.first().map_or(0, |(_, config)| config.world.grid.regions());
        self.until_ready_within(READY_WITHIN + READY_PER_REGION * regions).await
    }

    /// The same for a cluster that may take longer or shorter.
    pub async fn until_ready_within(&mut self, within: Duration) -> anyhow::Result<()> {
        let cluster = Cluster::of(&self.ready())?;
        let deadline = Instant::now() + within;
        loop {
            for node in &mut self.nodes {
                if let Ok(status) = timeout(Duration::ZERO, node.ended()).await {
                    let status = status.context("cannot wait for a node")?;
                    bail!("node {} exited before it was ready ({status}):\n{}", node.node, node.last_words());
                }
            }
            let Err(reason) = cluster.ready().await else { return self.write_ready_file() };
            if Instant::now() > deadline {
                bail!(NotReadyYet(format!("cluster is not ready after {} s: {reason}", within.as_secs())));
            }
            sleep(Duration::from_millis(50)).await;
        }
    }

    /// Waits until some node ends; returns its index.
    pub(super) async fn any_ended(&mut self) -> (usize, std::io::Result<std::process::ExitStatus>) {
        let waits: Vec<_> = self.nodes.iter_mut().map(|n| Box::pin(n.ended())).collect();
        let (status, index, _) = futures::future::select_all(waits).await;
        (index, status)
    }

    /// Stops every node. Tells whether all stopped cleanly.
    pub async fn stop(&mut self) -> bool {
        // With a node missing, the replicas cannot all come to the same entry.
        if self.nodes.len() == self.layout.nodes.len() {
            standstill::bring_about(&self.ready(), &mut self.nodes).await;
        }
        for node in &self.nodes {
            node.ask_to_stop();
        }
        let mut clean = true;
        for node in &mut self.nodes {
            clean &= node.stopped().await;
        }
        clean
    }

    /// The process of a node.
    pub fn node(&mut self, number: u32) -> Option<&mut NodeProcess> {
        self.nodes.iter_mut().find(|process| process.node == number)
    }

    /// Process ids of the nodes that run.
    pub fn pids(&self) -> Vec<u32> {
        self.nodes.iter().filter_map(NodeProcess::pid).collect()
    }
}
