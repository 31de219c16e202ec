//! A world of three nodes on machines of their own, run as `docs/operations.md` says, and what its operator does and sees.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use marchland_admin::client::{AdminCluster, AdminEndpoint, Worlds};
use marchland_proto::net::{
    Authority, Lifetime, PeerIdentity, Role, TokioTransport, make_authority, make_node_certificate,
    make_node_certificate_for,
};
use marchland_types::{NodeId, WorldId};
use serde::Deserialize;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::machine::Machine;
use super::mishap::{Mishap, NODES, Sign};
use super::network::{Network, address};
use crate::cluster::Binary;
use crate::player::Door;
use crate::web;

/// Name of the cluster.
const CLUSTER: &str = "mishaps";
/// How long a certificate goes on that nobody renews: its node starts meanwhile.
const LAST_MOMENTS: Duration = Duration::from_secs(8);
/// Longest time for an answer about health: the nodes that do not answer are waited for.
const HEALTH_WITHIN: Duration = Duration::from_secs(20);
/// Longest time for a verdict.
const VERIFY_WITHIN: Duration = Duration::from_secs(60);
/// Between the end of a node and its next start, as in the unit of systemd.
const RESTART_AFTER: Duration = Duration::from_secs(2);

/// What `marchland admin health --json` says.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Health {
    /// Nothing is wrong.
    pub well: bool,
    /// The answer in one line.
    pub line: String,
    /// What is wrong.
    pub findings: Vec<Told>,
}

/// One thing that is wrong.
#[derive(Clone, Debug, Deserialize)]
pub struct Told {
    kind: String,
    nodes: Vec<u32>,
    /// Of a node that did not answer.
    #[serde(default)]
    address: String,
    cause: String,
}

impl Health {
    /// Whether it says this.
    #[must_use]
    pub fn shows(&self, sign: &Sign) -> bool {
        let concerns = |told: &Told| told.nodes.contains(&sign.node) || told.address == cluster_address(sign.node);
        let names =
            |told: &Told| sign.any_of.iter().any(|(kind, word)| told.kind == *kind && told.cause.contains(word));
        self.findings.iter().any(|told| concerns(told) && names(told))
    }

    /// Everything that is wrong, in words.
    #[must_use]
    pub fn causes(&self) -> String {
        let causes: Vec<_> =
            self.findings.iter().map(|told| format!("{:?} {}: {}", told.nodes, told.kind, told.cause)).collect();
        if causes.is_empty() { self.line.clone() } else { causes.join("; ") }
    }
}

/// The world and whoever runs it.
pub struct World {
    ready_file: PathBuf,
    binary: Binary,
    authority: Authority,
    network: Network,
    machines: Vec<Machine>,
    /// Nodes that their service starts again, and when.
    restarts: Vec<(u32, Instant)>,
    /// Up to here the logs were looked through, by node.
    read: Vec<usize>,
}

impl World {
    /// Makes machines and configurations. Nothing is started.
    pub fn make(folder: &Path, binary: &Binary) -> anyhow::Result<Self> {
        let network = Network::make(NODES)?;
        let authority = make_authority(CLUSTER)?;
        std::fs::write(folder.join("authority.pem"), &authority.certificate_pem)?;
        let identity =
            PeerIdentity { cluster: CLUSTER.into(), node: NodeId(0), roles: [Role::Admin].into(), worlds: None };
        let (certificate, key) = make_node_certificate(&authority, &identity)?;
        std::fs::write(folder.join("admin.pem"), certificate)?;
        std::fs::write(folder.join("admin.key"), key)?;
        // They guard a network that nobody else can reach, for as long as the run lasts.
        let admin_token = "0123456789abcdef".repeat(4);
        std::fs::write(folder.join("admin.token"), &admin_token)?;
        std::fs::write(folder.join("token.key"), "fedcba9876543210".repeat(4))?;
        // What `marchland up` writes for operators' tools, as far as they read it.
        let ready = json!({
            "nodes": (1..=NODES).map(|node| json!({"grpc": cluster_address(node)})).collect::<Vec<_>>(),
            "admin_token": admin_token,
            "authority": folder.join("authority.pem"),
            "admin_certificate": folder.join("admin.pem"),
            "admin_key": folder.join("admin.key"),
        });
        let ready_file = folder.join("ready.json");
        std::fs::write(&ready_file, ready.to_string())?;
        let machines =
            (1..=NODES).map(|node| Machine::make(node, &folder.join(format!("machine-{node}")), binary.path()));
        let world = Self {
            ready_file,
            binary: binary.clone(),
            authority,
            network,
            machines: machines.collect::<Result<_, _>>()?,
            restarts: Vec::new(),
            read: vec![0; NODES as usize],
        };
        for node in 1..=NODES {
            world.certify(node, None)?;
            std::fs::write(world.machine(node).file("node.toml"), configuration(node))?;
        }
        Ok(world)
    }

    fn machine(&self, node: u32) -> &Machine {
        &self.machines[node as usize - 1]
    }

    fn machine_mut(&mut self, node: u32) -> &mut Machine {
        &mut self.machines[node as usize - 1]
    }

    /// Puts a new certificate where the node finds it at its start. Without a lifetime it does not end.
    fn certify(&self, node: u32, lifetime: Option<Lifetime>) -> anyhow::Result<()> {
        let (roles, worlds) = ([Role::Shard, Role::Edge].into(), Some([WorldId(1)].into()));
        let identity = PeerIdentity { cluster: CLUSTER.into(), node: NodeId(node), roles, worlds };
        let (certificate, key) = make_node_certificate_for(&self.authority, &identity, lifetime)?;
        std::fs::write(self.machine(node).file("node.pem"), certificate)?;
        Ok(std::fs::write(self.machine(node).file("node.key"), key)?)
    }

    /// Where players go.
    #[must_use]
    pub fn doors(&self) -> Vec<Door> {
        let door = |node| Door { players: format!("{}:7301", address(node)), http: pages(node) };
        (1..=NODES).map(door).collect()
    }

    /// Starts every node.
    pub fn start(&mut self) -> anyhow::Result<()> {
        self.restarts.clear();
        self.machines.iter_mut().try_for_each(Machine::start)
    }

    /// Stops every node.
    pub async fn stop(&mut self) -> anyhow::Result<()> {
        let stops = self.machines.iter_mut().map(Machine::stop);
        futures::future::join_all(stops).await.into_iter().collect()
    }

    /// Ends and starts every node, whatever it does: an operator's last resort.
    pub async fn start_over(&mut self) -> anyhow::Result<()> {
        for machine in &mut self.machines {
            machine.kill().await?;
        }
        self.start()
    }

    /// Starts nodes again that have ended by themselves, as their service would. Returns which have, and what they said last.
    pub fn look_after(&mut self) -> anyhow::Result<Vec<String>> {
        let mut ended = Vec::new();
        for node in 1..=NODES {
            if let Some(status) = self.machine_mut(node).ended()? {
                let said = self.machine(node).said(0);
                let last: Vec<_> = said.lines().rev().take(3).collect();
                ended.push(format!("node {node} ended with {status}: {}", last.join(" / ")));
                self.restarts.push((node, Instant::now() + RESTART_AFTER));
            }
        }
        let now = Instant::now();
        for (node, _) in self.restarts.extract_if(.., |(_, at)| *at <= now).collect::<Vec<_>>() {
            self.machine_mut(node).start()?;
        }
        Ok(ended)
    }

    /// Panics in the nodes' logs since this was asked last, and how many bytes they have written to them.
    pub fn read_logs(&mut self) -> (Vec<String>, usize) {
        let (mut panics, mut bytes) = (Vec::new(), 0);
        for (machine, read) in self.machines.iter().zip(&mut self.read) {
            let said = machine.said(*read);
            *read += said.len();
            bytes += said.len();
            panics.extend(said.lines().filter(|line| line.contains("panicked at")).map(str::to_owned));
        }
        (panics, bytes)
    }

    /// Lets it happen.
    pub async fn begin(&mut self, mishap: &Mishap) -> anyhow::Result<()> {
        match mishap {
            Mishap::DiskFull { nodes, left_kb } => {
                nodes.iter().try_for_each(|node| self.machine(*node).leave_room(Some(*left_kb)))
            }
            Mishap::FewDescriptors { nodes, free } => {
                nodes.iter().try_for_each(|node| self.machine_mut(*node).leave_descriptors(Some(*free)))
            }
            Mishap::WrongClock { node, ahead_s } => self.machine(*node).set_clock(*ahead_s),
            Mishap::NoMounts { nodes } => {
                for node in nodes {
                    self.machine_mut(*node).kill().await?;
                    self.machine(*node).unmount()?;
                }
                nodes.iter().try_for_each(|node| self.machine_mut(*node).start())
            }
            Mishap::NewDisk { node } => {
                self.machine_mut(*node).kill().await?;
                self.machine(*node).replace_disk()
            }
            Mishap::Partition(partition) => self.network.lose(&partition.lost()),
            Mishap::CertificateEnds { node, days } => {
                self.renew(*node, Some(Duration::from_secs(86_400) * *days)).await
            }
            Mishap::CertificateEnded { node } => self.renew(*node, Some(LAST_MOMENTS)).await,
            Mishap::Frozen { nodes } => nodes.iter().try_for_each(|node| self.machine(*node).freeze(true)),
            Mishap::NoPower { nodes } => {
                for node in nodes {
                    self.machine_mut(*node).kill().await?;
                }
                Ok(())
            }
        }
    }

    /// The operator puts right what has happened. From now on the world has to be well by itself.
    pub async fn end(&mut self, mishap: &Mishap) -> anyhow::Result<()> {
        match mishap {
            Mishap::DiskFull { nodes, .. } => nodes.iter().try_for_each(|node| self.machine(*node).leave_room(None)),
            Mishap::FewDescriptors { nodes, .. } => {
                nodes.iter().try_for_each(|node| self.machine_mut(*node).leave_descriptors(None))
            }
            Mishap::WrongClock { node, .. } => self.machine(*node).set_clock(0),
            Mishap::NoMounts { nodes } => {
                self.restarts.clear();
                for node in nodes {
                    // A node that ends because of it may do so at this very moment.
                    self.machine_mut(*node).kill().await?;
                    self.machine(*node).mount()?;
                }
                nodes.iter().try_for_each(|node| self.machine_mut(*node).start())
            }
            Mishap::NewDisk { node } => self.machine_mut(*node).start(),
            Mishap::Partition(_) => self.network.lose(&BTreeSet::new()),
            Mishap::CertificateEnds { node, .. } | Mishap::CertificateEnded { node } => self.renew(*node, None).await,
            Mishap::Frozen { nodes } => nodes.iter().try_for_each(|node| self.machine(*node).freeze(false)),
            Mishap::NoPower { nodes } => nodes.iter().try_for_each(|node| self.machine_mut(*node).start()),
        }
    }

    /// A new certificate, which the node has from its next start on.
    async fn renew(&mut self, node: u32, lasts: Option<Duration>) -> anyhow::Result<()> {
        let lifetime = |lasts: Duration| {
            #[allow(clippy::disallowed_methods, reason = "certificates go by the real time")]
            let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
            Lifetime { not_before: now.saturating_sub(Duration::from_secs(60)), not_after: now + lasts }
        };
        self.certify(node, lasts.map(lifetime))?;
        self.machine_mut(node).stop().await?;
        self.machine_mut(node).start()
    }

    /// What the operator's tool says of the world.
    pub async fn health(&self) -> anyhow::Result<Health> {
        let (_, said) = self.operate("admin", &["--json", "health"], HEALTH_WITHIN).await?;
        serde_json::from_str(&said).with_context(|| format!("marchland admin health said: {said}"))
    }

    /// Waits until all nodes are ready and nothing is wrong; returns how long that took.
    pub async fn until_well(&mut self, within: Duration) -> anyhow::Result<Duration> {
        let begun = Instant::now();
        loop {
            let mut not_ready = String::new();
            for node in 1..=NODES {
                match web::get(&pages(node), "/readyz").await {
                    Ok((200, _)) => {}
                    Ok((_, reason)) => not_ready += &format!("node {node}: {}; ", reason.trim()),
                    Err(error) => not_ready += &format!("node {node}: {error:#}; "),
                }
            }
            let health = self.health().await?;
            if health.well && not_ready.is_empty() {
                return Ok(begun.elapsed());
            }
            if begun.elapsed() > within {
                bail!("after {:.0} s: {not_ready}{}", begun.elapsed().as_secs_f32(), health.causes());
            }
            let ended = self.look_after()?;
            ensure!(ended.is_empty(), "{}", ended.join("; "));
            sleep(Duration::from_millis(200)).await;
        }
    }

    /// Whether all replicas agree, as the operator's tool sees it.
    pub async fn verify(&self) -> anyhow::Result<()> {
        let (is_sound, said) = self.operate("verify", &[], VERIFY_WITHIN).await?;
        ensure!(is_sound, "marchland verify: {said}");
        Ok(())
    }

    async fn operate(&self, command: &str, more: &[&str], within: Duration) -> anyhow::Result<(bool, String)> {
        let ready_file = self.ready_file.to_string_lossy();
        let arguments: Vec<&str> =
            [command, "--ready-file", &ready_file].into_iter().chain(more.iter().copied()).collect();
        let (status, said) = self.binary.run(&arguments, within).await?;
        Ok((status.success(), said))
    }

    /// The same nodes for what no tool shows.
    pub fn admin(&self) -> anyhow::Result<AdminCluster> {
        let endpoint = AdminEndpoint::from_ready_file(&self.ready_file, Worlds::Only)?;
        Ok(endpoint.connect(&TokioTransport)?)
    }
}

fn cluster_address(node: u32) -> String {
    format!("{}:7101", address(node))
}

fn pages(node: u32) -> String {
    format!("http://{}:7201", address(node))
}

/// The configuration of a node. Its small disk holds little of the past.
fn configuration(node: u32) -> String {
    let own = address(node);
    let mut text = format!(
        r#"cluster = "{CLUSTER}"
node = {node}
data = "mounted"

[listen]
grpc = "{own}:7101"
http = "{own}:7201"
ws = "{own}:7301"

[tls]
authority = "../authority.pem"
certificate = "node.pem"
key = "node.key"

[world]
id = 1
name = "aurora"

[storage]
segment_mb = 8
retain_mb = 32
reserve_mb = 64

[admin]
token_file = "../admin.token"

[development]
token_key = "../token.key"
tokens_for = "anyone"
"#
    );
    for member in 1..=NODES {
        let there = address(member);
        text += &format!(
            "\n[[members]]\nnode = {member}\ngrpc = \"{there}:7101\"\nws = \"ws://{there}:7301\"\nhttp = \"http://{there}:7201\"\n"
        );
    }
    text
}
