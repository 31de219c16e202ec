//! A machine with one node: its process, disk and clock.

use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::network::namespace;
use super::{Need, Setup};
use crate::cluster::signal;
use crate::host::libfaketime;
use crate::power::Disk;
use crate::workload::{PLANT_VARIABLE, RULES_VARIABLE};

const STOP_WITHIN: Duration = Duration::from_secs(25);

pub struct Machine {
    pub number: u32,
    /// The version of the rules at its next start.
    pub rules: u64,
    /// Whether its node may exit by itself now.
    pub may_exit: bool,
    folder: PathBuf,
    setup: Setup,
    disk: Option<Disk>,
    node: Option<Child>,
}

impl Machine {
    pub fn make(number: u32, folder: &Path, setup: &Setup) -> anyhow::Result<Self> {
        let (folder, mut disk) = (folder.to_owned(), None);
        std::fs::create_dir_all(folder.join("data"))?;
        if setup.needs.contains(&Need::Disks) {
            // The node is root here, and would use reserved blocks of a full disk.
            let image = folder.join(format!("../images/{number}"));
            disk = Some(Disk::make_with(&image, &folder.join("data"), &["-m", "0"])?);
        }
        let machine = Self { number, rules: 1, may_exit: false, folder, setup: setup.clone(), disk, node: None };
        machine.set_clock(0)?;
        Ok(machine)
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    pub fn log(&self) -> PathBuf {
        self.setup.out.join(format!("node-{}.log", self.number))
    }

    pub fn disk(&self) -> anyhow::Result<&Disk> {
        self.disk.as_ref().context("the machine has no disk of its own")
    }

    pub fn start(&mut self) -> anyhow::Result<()> {
        ensure!(self.node.is_none(), "node {} is already running", self.number);
        let mut command = Command::new("env");
        if self.setup.needs.contains(&Need::Network) {
            // `ip netns exec` would also copy the mounts, and keep other machines' disks mounted after a power cut.
            command.args(["nsenter", &format!("--net=/run/netns/{}", namespace(self.number)), "env"]);
        }
        if self.setup.needs.contains(&Need::Clocks) {
            // Setting a real clock does not change how long a process sleeps.
            command.args(["FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_CACHE_DURATION=1"]);
            command.arg(format!("LD_PRELOAD={}", libfaketime().context("libfaketime is gone")?.display()));
            command.arg(format!("FAKETIME_TIMESTAMP_FILE={}", self.file("clock").display()));
        }
        command.arg(self.setup.binary.path()).args(["node", "--config"]).arg(self.file("node.toml"));
        command.args((self.rules > 1).then_some("--await-rules")).env(RULES_VARIABLE, self.rules.to_string());
        command.envs(self.setup.plant.map(|bug| (PLANT_VARIABLE, bug)));
        let log = std::fs::OpenOptions::new().create(true).append(true).open(self.log())?;
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).kill_on_drop(true).process_group(0);
        // SAFETY: the call is async-signal-safe. Outside a sandbox, nothing else would end the nodes of a killed run.
        unsafe { command.pre_exec(|| Ok(_ = libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL))) };
        self.node = Some(command.spawn().context("cannot start the node")?);
        Ok(())
    }

    pub fn pid(&self) -> anyhow::Result<u32> {
        self.node.as_ref().and_then(Child::id).with_context(|| format!("node {} is not running", self.number))
    }

    /// How the node exited, if it has done so by itself since the last call.
    pub fn exited(&mut self) -> anyhow::Result<Option<ExitStatus>> {
        let status = self.node.as_mut().map(Child::try_wait).transpose()?.flatten();
        self.node.take_if(|_| status.is_some());
        Ok(status)
    }

    /// Stops the node as its service manager would.
    pub async fn stop(&mut self) -> anyhow::Result<()> {
        signal(self.pid()?, libc::SIGTERM)?;
        let (number, mut node) = (self.number, self.node.take().context("it is not running")?);
        let status = timeout(STOP_WITHIN, node.wait()).await;
        let status = status.with_context(|| format!("node {number} did not stop within {STOP_WITHIN:?}"))??;
        ensure!(status.success(), "node {number} stopped with {status}");
        Ok(())
    }

    /// Returns whether the node was still running.
    pub async fn kill(&mut self) -> anyhow::Result<bool> {
        let Some(mut node) = self.node.take() else { return Ok(false) };
        node.start_kill()?;
        Ok(node.wait().await?.code().is_none())
    }

    /// Empties the data folder, as if the disk had been replaced.
    pub fn wipe(&self) -> anyhow::Result<()> {
        for entry in std::fs::read_dir(self.file("data"))? {
            match entry?.path() {
                path if path.ends_with("lost+found") => {}
                path if path.is_dir() => std::fs::remove_dir_all(path)?,
                path => std::fs::remove_file(path)?,
            }
        }
        Ok(())
    }

    /// The node notices it within a second.
    pub fn set_clock(&self, ahead_s: i64) -> anyhow::Result<()> {
        // The library may read the file at any time.
        let new = self.file("clock.new");
        std::fs::write(&new, format!("{ahead_s:+}\n"))?;
        Ok(std::fs::rename(new, self.file("clock"))?)
    }
}
