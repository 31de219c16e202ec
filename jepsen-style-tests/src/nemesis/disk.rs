//! Disks that lose power, fill up, slow down, break or go missing.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use futures::future::join_all;
use marchland_server::drill::name_nodes;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::process::start;
use super::{SILENT, Stage};
use crate::testbed::BLKIO;

/// Written just before a power cut and never synced, so it should not survive.
const CANARY: &str = "data/lost+found/canary";

pub async fn power_loss(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let nodes = stage.some_nodes();
    cut_power(stage, &nodes).await
}

pub async fn power_cut(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let nodes = Vec::from_iter(stage.bed.nodes());
    cut_power(stage, &nodes).await
}

async fn cut_power(stage: &mut Stage<'_>, nodes: &[u32]) -> anyhow::Result<()> {
    (stage.fault.what, stage.fault.is_tolerated) =
        (format!("cut the power of {}", name_nodes(nodes)), nodes.len() == 1);
    let mut machines = join_all(nodes.iter().map(|node| stage.bed.machine(*node))).await;
    for machine in &machines {
        std::fs::write(machine.file(CANARY), "not synced")?;
    }
    machines.iter().try_for_each(|machine| machine.disk()?.cut())?;
    for machine in &mut machines {
        machine.kill().await?;
    }
    for machine in machines {
        machine.disk()?.restore()?;
        if std::fs::read(machine.file(CANARY)).unwrap_or_default().is_empty() {
            stage.fault.effect = Some("a write that was not synced is gone".into());
        }
        let _ = std::fs::remove_file(machine.file(CANARY));
    }
    stage.hold(nodes, SILENT).await;
    start(stage, nodes).await
}

pub async fn full(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (nodes, left_kb) = (stage.some_nodes(), *[0, 64, 4 << 10].choose(&mut stage.random).unwrap_or(&0));
    stage.fault.what = format!("leave {left_kb} KiB on the disk of {}", name_nodes(&nodes));
    for node in &nodes {
        stage.bed.machine(*node).await.disk()?.fill(left_kb << 10)?;
    }
    stage.hold_for_health(&nodes, &[("disk_full", ""), ("disk_low", "")]).await;
    for node in &nodes {
        stage.bed.machine(*node).await.disk()?.drain()?;
    }
    Ok(())
}

/// A control group below this process's. Dropping it lifts its limits.
struct Throttle(PathBuf);

impl Throttle {
    fn create(id: u64) -> anyhow::Result<Self> {
        let groups = std::fs::read_to_string("/proc/self/cgroup")?;
        let own = groups.lines().find_map(|line| line.split_once(":blkio:/")).context("no blkio group")?.1;
        let folder = Path::new(BLKIO).join(own).join(format!("marchland-jepsen-{id:x}"));
        std::fs::create_dir_all(&folder)?;
        Ok(Self(folder))
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.0.join(file)).unwrap_or_default()
    }
}

impl Drop for Throttle {
    fn drop(&mut self) {
        for pid in self.read("cgroup.procs").lines() {
            let _ = std::fs::write(self.0.with_file_name("cgroup.procs"), pid);
        }
        let _ = std::fs::remove_dir(&self.0);
    }
}

pub async fn slow(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (nodes, rate) = (stage.some_nodes(), stage.random.random_range(5..=30));
    stage.fault.what = format!("limit the disk of {} to {rate} writes a second", name_nodes(&nodes));
    let throttle = Throttle::create(stage.random.random::<u64>() ^ stage.fault.start_ns)?;
    for node in &nodes {
        let machine = stage.bed.machine(*node).await;
        let device = machine.file("data").metadata()?.dev();
        let limit = format!("{}:{} {rate}", libc::major(device), libc::minor(device));
        std::fs::write(throttle.0.join("blkio.throttle.write_iops_device"), limit)?;
        std::fs::write(throttle.0.join("cgroup.procs"), machine.pid()?.to_string())?;
    }
    stage.hold(&[], &[]).await;
    let serviced = throttle.read("blkio.throttle.io_serviced");
    let writes: u64 = serviced.lines().filter_map(|line| line.split_once(" Write ")?.1.parse::<u64>().ok()).sum();
    stage.fault.effect = (writes > 0).then(|| format!("{writes} writes passed the limit"));
    Ok(())
}

pub async fn replace(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let node = stage.one_node();
    stage.fault.what = format!("replace the disk of node {node}");
    let mut machine = stage.bed.machine(node).await;
    machine.kill().await?;
    stage.fault.effect = machine.file("data/log").exists().then(|| "its raft log is gone".into());
    machine.wipe()?;
    drop(machine);
    stage.hold(&[node], SILENT).await;
    start(stage, &[node]).await
}

/// A minority without disks would join the world as new replicas, which is what `replace` tests.
pub async fn lose_mounts(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (bed, spared) = (stage.bed, stage.random.random_ratio(1, 3) && stage.bed.setup.nodes == 3);
    let nodes = stage.nodes(bed.setup.nodes - u32::from(spared));
    stage.fault.what = format!("start {} without their disks", name_nodes(&nodes));
    let remount = async |is_mounted: bool| {
        let mut machines = join_all(nodes.iter().map(|node| bed.machine(*node))).await;
        for machine in &mut machines {
            machine.kill().await?;
            if is_mounted {
                machine.disk()?.mount()?
            } else {
                machine.disk()?.unmount()?
            }
            machine.may_exit = !is_mounted;
        }
        machines.iter_mut().try_for_each(|machine| machine.start())
    };
    remount(false).await?;
    stage.hold_for_health(&nodes, &[("starts", "the disk mounted?")]).await;
    remount(true).await
}
