//! Gives a run its own namespaces for processes, mounts and networks, so that it leaves nothing on the machine.
//!
//! The program starts itself again inside. That inner process is the first of its namespace: however it exits, the
//! kernel ends all others, and their networks and mounts with them. The outer process holds a pipe to it, which closes
//! on Ctrl-C and SIGTERM, and when the outer process is killed. Without root, the run stays outside, on loopback.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;

use anyhow::Context;
use marchland_server::signals::stop_requested;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::power::run;
use crate::run::Run;

/// Tells the inner process its folder.
const FOLDER: &str = "MARCHLAND_JEPSEN_FOLDER";
/// How long the inner process may take to stop its nodes and write its report.
const ENDS_WITHIN: Duration = Duration::from_secs(60);
const NAMESPACES: [&str; 5] = ["--mount", "--net", "--pid", "--fork", "--mount-proc"];
const INTERRUPTED: u8 = 130;

/// Where a run takes place.
pub struct Place {
    /// For the machines. It is removed after a run that passes.
    pub folder: PathBuf,
    /// Whether it has its own namespaces.
    pub is_isolated: bool,
    /// Becomes true when the run should stop early.
    pub interrupted: watch::Receiver<bool>,
}

/// Runs `work` in a sandbox if the machine permits one. It first sweeps what earlier runs have left.
pub async fn enter(work: impl AsyncFnOnce(Place) -> anyhow::Result<ExitCode>) -> anyhow::Result<ExitCode> {
    let (interrupt, interrupted) = watch::channel(false);
    if let Some(folder) = std::env::var_os(FOLDER) {
        // Nothing is ever written to the pipe.
        std::thread::Builder::new().spawn(move || (std::io::stdin().read(&mut [0]), interrupt.send_replace(true)))?;
        ip("link set lo up")?;
        return work(Place { folder: folder.into(), is_isolated: true, interrupted }).await;
    }
    let (session, stop) = (Run::begin()?, stop_requested()?);
    let folder = session.folder("world")?;
    let can_isolate =
        run(Command::new("unshare").args(NAMESPACES).args(["--", "ip", "link", "set", "lo", "up"])).is_ok();
    let code = if can_isolate {
        restart_inside(&folder, stop).await
    } else {
        let signals = async {
            stop.await;
            interrupt.send_replace(true);
            std::future::pending().await
        };
        tokio::select! {
            code = work(Place { folder, is_isolated: false, interrupted }) => code,
            code = signals => code,
        }
    };
    session.finish(std::env::var_os("MARCHLAND_KEEP").is_some());
    code
}

async fn restart_inside(folder: &Path, stop: impl Future<Output = ()>) -> anyhow::Result<ExitCode> {
    let mut command = tokio::process::Command::new("unshare");
    command
        .args(NAMESPACES)
        .args(["--kill-child", "--"])
        .arg(std::env::current_exe()?)
        .args(std::env::args_os().skip(1));
    // The terminal's Ctrl-C is for this process alone.
    command.env(FOLDER, folder).stdin(Stdio::piped()).process_group(0);
    let mut inner = command.spawn().context("cannot start unshare")?;
    let pipe = inner.stdin.take();
    tokio::select! {
        status = inner.wait() => return Ok(u8::try_from(status?.code().unwrap_or(1)).unwrap_or(1).into()),
        () = stop => drop(pipe),
    }
    if timeout(ENDS_WITHIN, inner.wait()).await.is_err() {
        inner.kill().await?;
    }
    Ok(INTERRUPTED.into())
}

/// Runs `ip` with these words.
pub fn ip(arguments: &str) -> anyhow::Result<()> {
    run(Command::new("ip").args(arguments.split(' '))).map(drop)
}

/// Mounts a file system in memory. Only what is written takes space.
pub fn mount_memory(on: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(on)?;
    run(Command::new("mount").args(["-t", "tmpfs", "marchland"]).arg(on)).map(drop)
}
