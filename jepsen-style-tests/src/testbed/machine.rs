//! A machine with one node: its process, disk and clock.

use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_server::up::NodeProcess;

use super::network::namespace;
use super::{Need, Setup};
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
    node: Option<NodeProcess>,
}

impl Machine {
    pub fn make(number: u32, folder: &Path, setup: &Setup) -> anyhow::Result<Self> {
        let (folder, mut disk) = (folder.to_owned(), None);
        std::fs::create_dir_all(folder.join("data"))?;
        if setup.needs.contains(&Need::Disks) {
            // The node is root here, and would use reserved blocks of a full disk.
            let image = folder.join(format!("../../images/{number}"));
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

    /// Replaces these keys and sections of the node's configuration.
    pub fn configure(&self, changes: toml::Table) -> anyhow::Result<()> {
        let mut settings: toml::Table = std::fs::read_to_string(self.file("node.toml"))?.parse()?;
        settings.extend(changes);
        Ok(std::fs::write(self.file("node.toml"), settings.to_string())?)
    }

    pub fn start(&mut self) -> anyhow::Result<()> {
        ensure!(self.node.is_none(), "node {} is already running", self.number);
        let (mut launch, mut prefix) = (self.setup.binary.launch(), Vec::new());
        if self.setup.needs.contains(&Need::Network) {
            // `ip netns exec` would also copy the mounts, and keep other machines' disks mounted after a power cut.
            prefix.extend(["nsenter".into(), format!("--net=/run/netns/{}", namespace(self.number))]);
        }
        if self.setup.needs.contains(&Need::Clocks) {
            // Setting a real clock does not change how long a process sleeps.
            prefix.extend(["env", "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_CACHE_DURATION=1"].map(String::from));
            prefix.push(format!("LD_PRELOAD={}", libfaketime().context("libfaketime is gone")?.display()));
            prefix.push(format!("FAKETIME_TIMESTAMP_FILE={}", self.file("clock").display()));
        }
        launch.command.splice(..0, prefix.into_iter().map(Into::into));
        launch.options.extend((self.rules > 1).then(|| "--await-rules".into()));
        launch.environment.push((RULES_VARIABLE.into(), self.rules.to_string()));
        launch.environment.extend(self.setup.plant.map(|bug| (PLANT_VARIABLE.into(), bug.into())));
        self.node = Some(NodeProcess::launch(self.number, &self.file("node.toml"), &self.log(), launch)?);
        Ok(())
    }

    pub fn pid(&self) -> anyhow::Result<u32> {
        self.node.as_ref().and_then(NodeProcess::pid).with_context(|| format!("node {} is not running", self.number))
    }

    /// How the node exited, if it has done so by itself since the last call.
    pub async fn exited(&mut self) -> anyhow::Result<Option<ExitStatus>> {
        let Some(mut node) = self.node.take_if(NodeProcess::has_ended) else { return Ok(None) };
        Ok(Some(node.ended().await?))
    }

    /// Stops the node as its service manager would.
    pub async fn stop(&mut self) -> anyhow::Result<()> {
        self.node.take().context("it is not running")?.terminate(STOP_WITHIN).await
    }

    /// Returns whether the node was still running.
    pub async fn kill(&mut self) -> anyhow::Result<bool> {
        let Some(mut node) = self.node.take() else { return Ok(false) };
        Ok(node.kill().await?)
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
