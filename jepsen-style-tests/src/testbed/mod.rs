//! The cluster under test: nodes on machines of their own, set up by hand as in `docs/operations.md`.
//!
//! It has only the equipment that the run's nemeses [`Need`], so the simple ones also work without root.

mod machine;
pub mod network;
mod operator;
pub mod sandbox;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use marchland_proto::net::{Authority, Lifetime, PeerIdentity, Role, make_authority, make_node_certificate_for};
use marchland_server::bots::Target;
use marchland_server::drill::history::{Kind, Recorder};
use marchland_types::{NodeId, WorldId};
use serde_json::json;
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::sleep;

pub use self::machine::Machine;
use self::network::Network;
pub use self::operator::{Health, Sign};
use self::sandbox::Place;
use crate::cluster::{Binary, free_base_port};
use crate::host::libfaketime;

/// What has not happened after this time will not happen.
pub const PATIENCE: Duration = Duration::from_secs(90);
/// Where cgroup v1 limits the use of block devices.
pub const BLKIO: &str = "/sys/fs/cgroup/blkio";
const CLUSTER: &str = "jepsen";
/// Between the exit of a node and its next start, as in the systemd unit.
const RESTART_AFTER: Duration = Duration::from_secs(2);

/// What a nemesis needs of the machine or of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    Network,
    Disks,
    Throttling,
    Clocks,
    SpareNode,
    Borders,
}

#[derive(Clone)]
pub struct Setup {
    pub binary: Binary,
    pub nodes: u32,
    /// Whether each group has three replicas, instead of one on every node.
    pub is_placed: bool,
    /// Regions along each side.
    pub grid: u32,
    pub plant: Option<&'static str>,
    pub needs: BTreeSet<Need>,
    /// For the nodes' logs.
    pub out: PathBuf,
}

impl Setup {
    /// Why a need cannot be met, if it cannot.
    pub fn lacks(&self, need: Need, place: &Place) -> Option<String> {
        let unless = |is_met: bool, what: &str| (!is_met).then(|| format!("it needs {what}"));
        match need {
            Need::Network | Need::Disks | Need::Throttling if !place.is_isolated => {
                unless(false, "root, unshare and ip (Debian's package iproute2)")
            }
            Need::Network => network::open_device("trial").err().map(|error| format!("{error:#}")),
            Need::Disks => crate::power::permitted(&place.folder).err(),
            Need::Throttling => {
                let limits = std::fs::File::options().write(true).open(Path::new(BLKIO).join("cgroup.procs"));
                unless(limits.is_ok(), "the blkio controller of cgroup v1")
            }
            Need::Clocks => unless(libfaketime().is_some(), "libfaketime (Debian's package faketime)"),
            Need::SpareNode => unless(self.is_placed && self.nodes > 3, "at least four nodes"),
            Need::Borders => unless(self.grid > 1, "several regions"),
        }
    }
}

pub struct Testbed {
    pub setup: Setup,
    ready_file: PathBuf,
    authority: Authority,
    base_port: u16,
    network: Option<Arc<Network>>,
    machines: Vec<Mutex<Machine>>,
}

impl Testbed {
    /// Makes the machines, and starts their nodes.
    pub fn start(folder: &Path, setup: Setup) -> anyhow::Result<Self> {
        let network = setup.needs.contains(&Need::Network).then(|| Network::make(setup.nodes)).transpose()?;
        if setup.needs.contains(&Need::Disks) {
            // Otherwise all nodes would wait for one real disk.
            sandbox::mount_memory(&folder.join("images"))?;
        }
        let (authority, ready_file, base_port) =
            (make_authority(CLUSTER)?, folder.join("ready.json"), free_base_port()?);
        let mut testbed = Self { setup, ready_file, authority, base_port, network, machines: Vec::new() };
        testbed.write_credentials(folder)?;
        for node in testbed.nodes() {
            let mut machine = Machine::make(node, &folder.join(format!("machine-{node}")), &testbed.setup)?;
            testbed.certify(&machine, None)?;
            testbed.configure(&machine, false)?;
            machine.start()?;
            testbed.machines.push(Mutex::new(machine));
        }
        Ok(testbed)
    }

    fn write_credentials(&self, folder: &Path) -> anyhow::Result<()> {
        let identity =
            PeerIdentity { cluster: CLUSTER.into(), node: NodeId(0), roles: [Role::Admin].into(), worlds: None };
        let (certificate, key) = make_node_certificate_for(&self.authority, &identity, None)?;
        // They guard a test world that only this machine can reach.
        let (admin_token, token_key) = ("0123456789abcdef".repeat(4), "fedcba9876543210".repeat(4));
        let ready = json!({
            "nodes": Vec::from_iter(self.nodes().map(|node| json!({ "grpc": self.grpc(node) }))),
            "admin_token": admin_token,
            "authority": folder.join("authority.pem"),
            "admin_certificate": folder.join("admin.pem"),
            "admin_key": folder.join("admin.key"),
        });
        let names = ["authority.pem", "admin.pem", "admin.key", "admin.token", "token.key", "ready.json"];
        let texts =
            [self.authority.certificate_pem.clone(), certificate, key, admin_token, token_key, ready.to_string()];
        Ok(names.into_iter().zip(texts).try_for_each(|(name, text)| std::fs::write(folder.join(name), text))?)
    }

    /// Gives a node a new certificate for its next start. Without a lifetime it does not expire.
    pub fn certify(&self, machine: &Machine, lifetime: Option<Lifetime>) -> anyhow::Result<()> {
        let (roles, worlds) = ([Role::Shard, Role::Edge].into(), Some([WorldId(1)].into()));
        let identity = PeerIdentity { cluster: CLUSTER.into(), node: NodeId(machine.number), roles, worlds };
        let (certificate, key) = make_node_certificate_for(&self.authority, &identity, lifetime)?;
        std::fs::write(machine.file("node.pem"), certificate)?;
        Ok(std::fs::write(machine.file("node.key"), key)?)
    }

    /// Writes a node's configuration. Its small disk retains little history.
    pub fn configure(&self, machine: &Machine, joins: bool) -> anyhow::Result<()> {
        let (node, Setup { grid, is_placed, .. }) = (machine.number, &self.setup);
        let [grpc, http, ws] = [100, 200, 300].map(|port| self.address(node, port));
        let (join, replicas) = (if joins { "join = true" } else { "" }, if *is_placed { "replicas = 3" } else { "" });
        let mut text = format!(
            r#"cluster = "{CLUSTER}"
node = {node}
data = "data"
{join}
listen = {{ grpc = "{grpc}", http = "{http}", ws = "{ws}" }}
tls = {{ authority = "../authority.pem", certificate = "node.pem", key = "node.key" }}
storage = {{ segment_mb = 8, retain_mb = 32, reserve_mb = 64 }}
admin = {{ token_file = "../admin.token" }}
development = {{ token_key = "../token.key", tokens_for = "anyone" }}

[world]
id = 1
name = "aurora"
grid = {{ columns = {grid}, rows = {grid} }}
{replicas}
"#
        );
        for member in self.nodes() {
            let (grpc, ws, http) = (self.grpc(member), self.address(member, 300), self.http(member));
            text +=
                &format!("\n[[members]]\nnode = {member}\ngrpc = \"{grpc}\"\nws = \"ws://{ws}\"\nhttp = \"{http}\"\n");
        }
        Ok(std::fs::write(machine.file("node.toml"), text)?)
    }

    pub fn nodes(&self) -> RangeInclusive<u32> {
        1..=self.setup.nodes
    }

    fn address(&self, node: u32, port: u16) -> String {
        let host = if self.network.is_some() { network::address(node) } else { "127.0.0.1".into() };
        format!("{host}:{}", self.base_port + port + node as u16)
    }

    fn grpc(&self, node: u32) -> String {
        self.address(node, 100)
    }

    pub fn http(&self, node: u32) -> String {
        format!("http://{}", self.address(node, 200))
    }

    pub fn edges(&self) -> Arc<[Target]> {
        self.nodes()
            .map(|node| Target { address: self.address(node, 300), tls: false, http: self.http(node) })
            .collect()
    }

    pub fn network(&self) -> anyhow::Result<&Network> {
        self.network.as_deref().context("the machines have no network of their own")
    }

    /// A machine. While it is locked, the exit of its node goes unnoticed.
    pub async fn machine(&self, node: u32) -> MutexGuard<'_, Machine> {
        self.machines[node as usize - 1].lock().await
    }

    /// Restarts nodes that exit, as their service manager would, and reports those that should not have.
    pub async fn supervise(&self, recorder: &Recorder) -> anyhow::Error {
        let supervise = async |machine: &Mutex<Machine>| -> anyhow::Result<()> {
            loop {
                sleep(Duration::from_millis(200)).await;
                let mut machine = machine.lock().await;
                let Some(status) = machine.exited()? else { continue };
                if !machine.may_exit {
                    let log = std::fs::read_to_string(machine.log()).unwrap_or_default();
                    let last = Vec::from_iter(log.lines().rev().take(3)).join(" / ");
                    recorder.alarm(Kind::Crash, format!("node {} exited with {status}: {last}", machine.number));
                }
                sleep(RESTART_AFTER).await;
                machine.start()?;
            }
        };
        let failure = futures::future::try_join_all(self.machines.iter().map(&supervise)).await.err();
        failure.unwrap_or_else(|| anyhow::anyhow!("there are no machines"))
    }

    /// The size of all nodes' logs.
    pub async fn log_bytes(&self) -> u64 {
        let mut bytes = 0;
        for node in self.nodes() {
            bytes += self.machine(node).await.log().metadata().map_or(0, |log| log.len());
        }
        bytes
    }

    /// Stops every node, cleanly if the run was in order, and reports the panics in their logs.
    pub async fn stop(&self, is_orderly: bool, recorder: &Recorder) {
        let stop = async |node| {
            let mut machine = self.machine(node).await;
            let stopped = if is_orderly { machine.stop().await } else { machine.kill().await.map(drop) };
            stopped.unwrap_or_else(|error| recorder.alarm(Kind::Crash, error));
            let log = std::fs::read(machine.log()).unwrap_or_default();
            marchland_server::drill::report_panics(recorder, node, &String::from_utf8_lossy(&log));
        };
        futures::future::join_all(self.nodes().map(&stop)).await;
    }
}
