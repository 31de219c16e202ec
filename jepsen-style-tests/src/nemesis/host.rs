//! Wrong clocks, too few file descriptors, and certificates that expire.

use std::time::Duration;

use marchland_proto::net::Lifetime;
use marchland_server::drill::name_nodes;
use marchland_server::seams::SystemClock;
use marchland_types::seam::Clock;
use rand::RngExt;

use super::{Stage, log_uniform};
use crate::host::{limit_open_files, limit_that_leaves};

const DAY: Duration = Duration::from_hours(24);
/// A node must still be able to start with its certificate.
const LAST_MOMENTS: Duration = Duration::from_secs(8);

pub async fn clock_jump(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (node, sign) = (stage.one_node(), if stage.random.random() { 1 } else { -1 });
    let ahead_s = sign * log_uniform(&mut stage.random, 3.0, DAY.as_secs_f64()) as i64;
    (stage.fault.what, stage.fault.is_tolerated) = (format!("set the clock of node {node} by {ahead_s:+} s"), true);
    stage.bed.machine(node).await.set_clock(ahead_s)?;
    stage.hold_for_health(&[node], &[("clock_off", "")]).await;
    stage.bed.machine(node).await.set_clock(0)
}

pub async fn descriptors(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (nodes, free, mut limits) = (stage.some_nodes(), stage.random.random_range(2..=4), Vec::new());
    stage.fault.what = format!("leave {free} file descriptors to {}", name_nodes(&nodes));
    for node in &nodes {
        let pid = stage.bed.machine(*node).await.pid()?;
        limits.push((pid, limit_open_files(pid, limit_that_leaves(pid, free)?)?));
    }
    stage.hold_for_health(&nodes, &[("descriptors_low", "")]).await;
    limits.into_iter().try_for_each(|(pid, limit)| limit_open_files(pid, limit).map(drop))
}

pub async fn renewal(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (node, days) = (stage.one_node(), stage.random.random_range(1..=13));
    stage.fault.what = format!("give node {node} a certificate for {days} days, and renew it");
    certify(stage, node, Some(DAY * days)).await?;
    stage.hold_for_health(&[node], &[("certificate_ends", "")]).await;
    certify(stage, node, None).await
}

pub async fn expiry(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let node = stage.one_node();
    stage.fault.what = format!("let the certificate of node {node} expire");
    certify(stage, node, Some(LAST_MOMENTS)).await?;
    // The admin command refuses the certificate too.
    stage.hold_for_health(&[node], &[("certificate_ended", ""), ("silent", "certificate")]).await;
    certify(stage, node, None).await
}

async fn certify(stage: &Stage<'_>, node: u32, lasts: Option<Duration>) -> anyhow::Result<()> {
    let mut machine = stage.bed.machine(node).await;
    machine.stop().await?;
    let now = Duration::from_millis(SystemClock::start().wall_ms());
    stage.bed.certify(&machine, lasts.map(|lasts| Lifetime { not_before: now - 2 * DAY, not_after: now + lasts }))?;
    machine.start()
}
