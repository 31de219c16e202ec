//! Measures the bare server, which runs in a process of its own on the servers' processor.

use std::path::Path;
use std::process::Stdio;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, bail};
use hdrhistogram::Histogram;
use indicatif::ProgressBar;
use marchland_up::ports::free_base_port;
use tokio::time::sleep;

use super::bare;
use super::walker::Counts;
use crate::pass;
use crate::process::cpu_us;

/// The clients of the bare server.
#[derive(Clone, Copy)]
pub(crate) struct BareLoad {
    pub(crate) players: usize,
    pub(crate) seconds: u64,
    pub(crate) servers_on: Option<usize>,
    /// Ten a second each, as a crowd does.
    pub(crate) send_commands: bool,
}

/// What the bare server took.
pub(crate) struct Bare {
    pub(crate) cpu_us_per_update: f64,
    pub(super) p50_ms: u64,
    pub(super) p99_ms: u64,
    pub(super) updates: u64,
}

/// Frames of the same size at the same rate from a bare server, to as many players.
pub(crate) async fn bare(load: BareLoad, dir: &Path, frame_bytes: usize, talk: bool) -> anyhow::Result<Bare> {
    let port = free_base_port()?;
    let mut command = tokio::process::Command::new(std::env::current_exe()?);
    command
        .args(["bench", "bare", "--port", &port.to_string(), "--frame-bytes", &frame_bytes.to_string()])
        .arg("--sync")
        .arg(dir.join("bare"))
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .kill_on_drop(true);
    marchland_up::pin_child(&mut command, load.servers_on);
    let mut server = command.spawn().context("cannot start the bare server")?;
    let pid = server.id().context("the bare server exited immediately")?;
    sleep(Duration::from_millis(300)).await;
    let measured = bare_load(load, port, pid, talk).await;
    server.kill().await.context("cannot stop the bare server")?;
    measured
}

async fn bare_load(load: BareLoad, port: u16, pid: u32, talk: bool) -> anyhow::Result<Bare> {
    let counts = Arc::new(Counts::default());
    let times = Arc::new(Mutex::new(Histogram::<u64>::new(3)?));
    let mut players = bare::players(port, load, counts.clone(), times.clone()).await?;
    let bar = if talk { ProgressBar::new(2 + load.seconds) } else { ProgressBar::hidden() };
    pass(&bar, 2).await;
    let total = || cpu_us(pid).map(|threads| threads.values().sum::<f64>());
    let before = total()?;
    counts.measuring.store(true, Ordering::Relaxed);
    pass(&bar, load.seconds).await;
    counts.measuring.store(false, Ordering::Relaxed);
    let cpu = total()? - before;
    bar.finish_and_clear();
    players.shutdown().await;
    let updates = counts.frames.load(Ordering::Relaxed);
    if updates == 0 {
        bail!("the bare server sent nothing");
    }
    let times = times.lock().unwrap_or_else(PoisonError::into_inner);
    Ok(Bare {
        cpu_us_per_update: cpu / updates as f64,
        p50_ms: times.value_at_quantile(0.5),
        p99_ms: times.value_at_quantile(0.99),
        updates,
    })
}
