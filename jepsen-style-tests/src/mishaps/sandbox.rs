//! Namespaces of the program's own, for processes, mounts and networks, so that nothing of a run is left on the machine.
//!
//! The program starts itself again inside. That inner process is the first of its namespace: when it ends, however it ends, the kernel ends all
//! others, and with them go their networks and mounts. The outer one waits for it and holds a pipe to it. The pipe closes on Ctrl-C and SIGTERM,
//! and when the outer process is killed; the inner one then sums up and ends.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command as Once, ExitCode, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};
use tokio::process::Command;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::host::libfaketime;
use crate::run::Run;

/// Tells the inner process where its folder is, and that it is the inner one.
const FOLDER: &str = "MARCHLAND_MISHAPS_FOLDER";
/// Longest time for the inner process to end its nodes and sum up.
const ENDS_WITHIN: Duration = Duration::from_secs(20);
/// What `unshare` makes anew for the inner process.
const NAMESPACES: [&str; 5] = ["--mount", "--net", "--pid", "--fork", "--mount-proc"];
/// Exit code of a program that was interrupted.
const INTERRUPTED: u8 = 130;

/// What the machine lacks, if it lacks anything.
fn lacks() -> Option<&'static str> {
    let runs = |program: &str, arguments: &[&str]| {
        let mut command = Once::new(program);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        command.status().is_ok_and(|status| status.success())
    };
    // SAFETY: plain system call without arguments.
    if unsafe { libc::geteuid() } != 0 {
        return Some("root");
    }
    [
        (runs("unshare", &["--version"]), "unshare (Debian's package util-linux)"),
        (runs("ip", &["-V"]), "ip (Debian's package iproute2)"),
        (runs("nft", &["--version"]), "nft (Debian's package nftables)"),
        (libfaketime().is_some(), "libfaketime (Debian's package faketime)"),
        // Root in a container may not have it.
        (runs("unshare", &[&NAMESPACES[..], &["--", "true"]].concat()), "the right to make namespaces and mounts"),
    ]
    .into_iter()
    .find_map(|(is_there, what)| (!is_there).then_some(what))
}

/// The folder of this run, if this is the inner process.
#[must_use]
pub fn inside() -> Option<PathBuf> {
    std::env::var_os(FOLDER).map(PathBuf::from)
}

/// Sweeps what earlier runs left, runs the program inside, and waits for it. The folder stays if it fails.
pub async fn enter() -> anyhow::Result<ExitCode> {
    if let Some(what) = lacks() {
        println!("skipped: it needs {what}");
        return Ok(ExitCode::SUCCESS);
    }
    let run = Run::begin()?;
    let folder = run.folder("world")?;
    let mut inner = Command::new("unshare")
        .args(NAMESPACES)
        .args(["--kill-child", "--"])
        .arg(std::env::current_exe()?)
        .args(std::env::args_os().skip(1))
        .env(FOLDER, &folder)
        .stdin(Stdio::piped())
        // The terminal's Ctrl-C is for this process alone.
        .process_group(0)
        .spawn()
        .context("cannot start unshare")?;
    let pipe = inner.stdin.take();
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let ended = tokio::select! {
        status = inner.wait() => Some(status?),
        _ = interrupt.recv() => None,
        _ = terminate.recv() => None,
    };
    let code = match ended {
        Some(status) => u8::try_from(status.code().unwrap_or(1)).unwrap_or(1),
        None => {
            drop(pipe);
            if timeout(ENDS_WITHIN, inner.wait()).await.is_err() {
                // Takes everything inside with it.
                inner.kill().await?;
            }
            INTERRUPTED
        }
    };
    run.finish(code != 0 && code != INTERRUPTED);
    Ok(code.into())
}

/// Changes to `true` when the outer process wants an end, or is gone.
#[must_use]
pub fn wanted_end() -> watch::Receiver<bool> {
    let (end, wanted) = watch::channel(false);
    #[allow(clippy::disallowed_methods, reason = "waits for the outer process all the time")]
    std::thread::spawn(move || {
        // Nothing is ever written to it.
        let _ = std::io::stdin().read(&mut [0]);
        end.send_replace(true);
    });
    wanted
}

/// Runs a command to its end.
pub fn run(command: &str, arguments: &[&str]) -> anyhow::Result<()> {
    let output =
        Once::new(command).args(arguments).stdin(Stdio::null()).output().with_context(|| command.to_owned())?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command} {}: {}", arguments.join(" "), said.trim());
    Ok(())
}

/// Mounts a file system in memory, of so many MiB.
pub fn mount_memory(on: &Path, size_mb: u32) -> anyhow::Result<()> {
    std::fs::create_dir_all(on)?;
    run("mount", &["-t", "tmpfs", "-o", &format!("size={size_mb}m"), "marchland", &on.to_string_lossy()])
}
