//! The cluster under test: nodes on machines of their own, with the folders that `init` writes.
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

use anyhow::{Context, ensure};
use marchland_proto::net::{Authority, Lifetime, PeerIdentity, Role, make_node_certificate_for};
use marchland_server::bots::Target;
use marchland_server::drill::history::{Kind, Recorder};
use marchland_types::{NodeId, WorldId};
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::{sleep, timeout};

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
            Need::SpareNode => unless(self.nodes > 3, "at least four nodes"),
            Need::Borders => unless(self.grid > 1, "several regions"),
        }
    }
}

pub struct Testbed {
    pub setup: Setup,
    /// The output of `init`.
    deployment: PathBuf,
    base_port: u16,
    network: Option<Arc<Network>>,
    machines: Vec<Mutex<Machine>>,
}

impl Testbed {
    /// Makes the machines, and starts their nodes.
    pub async fn start(folder: &Path, setup: Setup) -> anyhow::Result<Self> {
        let network = setup.needs.contains(&Need::Network).then(|| Network::make(setup.nodes)).transpose()?;
        if setup.needs.contains(&Need::Disks) {
            // Otherwise all nodes would wait for one real disk.
            sandbox::mount_memory(&folder.join("images"))?;
        }
        let (deployment, base_port) = (folder.join("deployment"), free_base_port()?);
        let mut bed = Self { setup, deployment, base_port, network, machines: Vec::new() };
        let hosts = Vec::from_iter(bed.nodes().map(|node| bed.grpc(node))).join(",");
        let (grid, out) = (format!("{0}x{0}", bed.setup.grid), bed.deployment.to_string_lossy());
        let mut init = bed.setup.binary.command();
        init.args(["init", "--cluster", CLUSTER, "--hosts", &hosts, "--grid", &grid, "--out", &out]);
        // The disks are small, and only this machine can reach the nodes.
        init.args(["--no-backups", "--plain-text"]);
        if bed.setup.needs.contains(&Need::Clocks)
            && let Some(library) = libfaketime()
        {
            // A node whose clock is a day behind would rightly refuse certificates that were issued today.
            init.env("LD_PRELOAD", library).env("FAKETIME", "-2d");
        }
        let output = timeout(PATIENCE, init.output()).await??;
        ensure!(output.status.success(), "init: {}", String::from_utf8_lossy(&output.stderr));
        // It guards a test world that only this machine can reach.
        std::fs::write(bed.deployment.join("token.key"), "fedcba9876543210".repeat(4))?;
        for node in bed.nodes() {
            let mut machine = Machine::make(node, &bed.deployment.join(format!("node-{node}")), &bed.setup)?;
            // The disks are small, and clients sign in without passwords.
            machine.configure(toml::toml! {
                storage = { segment_mb = 8, retain_mb = 32, reserve_mb = 64 }
                development = { token_key = "../token.key", tokens_for = "anyone" }
            })?;
            machine.start()?;
            bed.machines.push(Mutex::new(machine));
        }
        Ok(bed)
    }

    /// Gives a node a new certificate for its next start. Without a lifetime it does not expire.
    pub fn certify(&self, machine: &Machine, lifetime: Option<Lifetime>) -> anyhow::Result<()> {
        let (roles, worlds) = ([Role::Shard, Role::Edge].into(), Some([WorldId(1)].into()));
        let identity = PeerIdentity { cluster: CLUSTER.into(), node: NodeId(machine.number), roles, worlds };
        let read = |name| std::fs::read_to_string(self.deployment.join(name));
        let authority = Authority { certificate_pem: read("authority.pem")?, key_pem: read("authority.key")? };
        let (certificate, key) = make_node_certificate_for(&authority, &identity, lifetime)?;
        std::fs::write(machine.file("node.pem"), certificate)?;
        Ok(std::fs::write(machine.file("node.key"), key)?)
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
                let Some(status) = machine.exited().await? else { continue };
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
