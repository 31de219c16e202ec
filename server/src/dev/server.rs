//! The game's server: `up`, with one node, from a copy of the program. The copy stays when cargo writes the next one,
//! and is there to go back to.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use marchland_os as os;
use marchland_types::output::println;
use marchland_types::{output, text};
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

/// A world stops within this, or is killed.
const STOP_WITHIN: Duration = Duration::from_secs(40);
const HELP_WITHIN: Duration = Duration::from_secs(10);
const CHECK_WITHIN: Duration = Duration::from_secs(30);
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// The file with the name of the copy that ran the world last.
const LAST: &str = "last-server";

/// What runs the world.
#[derive(Debug)]
pub(super) struct Server {
    data: PathBuf,
    options: Vec<String>,
    /// A further flag for `up`, which servers built on older sources do not have.
    flag: &'static str,
    child: Option<Child>,
    /// The program that ran it last.
    program: Option<PathBuf>,
}

impl Server {
    pub(super) fn new(data: &Path, options: Vec<String>, flag: &'static str) -> Self {
        // After a crash, only the build that wrote the log may be able to replay it.
        let program = text::read(&data.join(LAST)).ok().map(|name| data.join(name));
        Self { data: data.to_owned(), options, flag, child: None, program: program.filter(|program| program.is_file()) }
    }

    pub(super) fn runs(&self) -> bool {
        self.child.is_some()
    }

    pub(super) fn ready_file(&self) -> PathBuf {
        self.data.join("ready.json")
    }

    /// Has the world run by this program. Returns whether it does; if not, the previous one runs if it can.
    pub(super) async fn replace(&mut self, program: &Path) -> anyhow::Result<bool> {
        // An `App` reports mistakes in its setup before it reads its arguments, so the world need not stop for them.
        let check = Command::new(program).arg("--version").stdout(Stdio::null()).kill_on_drop(true).status();
        if matches!(timeout(CHECK_WITHIN, check).await, Ok(Ok(status)) if status.code() == Some(1)) {
            return Ok(false);
        }
        let [first, second] = [1, 2].map(|number| format!("server-{number}{}", std::env::consts::EXE_SUFFIX));
        let name = if self.program == Some(self.data.join(&first)) { second } else { first };
        let copy = self.data.join(&name);
        // A file that is being run cannot be written to.
        if copy.exists() {
            os::remove_file(&copy).with_context(|| format!("cannot remove {}", copy.display()))?;
        }
        std::fs::copy(program, &copy)
            .with_context(|| format!("cannot copy {} to {}", program.display(), copy.display()))?;
        self.stop().await?;
        if self.start(&copy, true).await? {
            let last = self.data.join(LAST);
            std::fs::write(&last, name).with_context(|| format!("cannot write {}", last.display()))?;
            self.program = Some(copy);
            return Ok(true);
        }
        let before = self.program.clone().context("the server failed to start")?;
        // The previous copy of a GDScript game is older than the rules that were published to its world since.
        self.start(&before, Path::new("Cargo.toml").exists()).await.map(|_| false)
    }

    /// Returns whether the world runs: if not, the program has said why.
    async fn start(&mut self, program: &Path, upgrades: bool) -> anyhow::Result<bool> {
        let ready = self.ready_file();
        if ready.exists() {
            os::remove_file(&ready).with_context(|| format!("cannot remove {}", ready.display()))?;
        }
        let mut command = Command::new(program);
        command
            .arg("up")
            .args(upgrades.then_some("--upgrade"))
            .arg("--data")
            .arg(self.data.join("world"))
            .arg("--ready-file")
            .arg(&ready);
        if !self.options.iter().any(|option| option.starts_with("--nodes")) {
            command.args(["--nodes", "1"]);
        }
        if !self.options.iter().any(|option| option == self.flag) && has_flag(program, self.flag).await {
            command.arg(self.flag);
        }
        // Ctrl-C is for this process, which then stops that one.
        os::shield_from_terminal(command.args(&self.options).kill_on_drop(true).as_std_mut());
        crate::up::pin_child(&mut command, None);
        let mut child = command.spawn().with_context(|| format!("cannot start {}", program.display()))?;
        while !ready.exists() {
            if child.try_wait()?.is_some() {
                return Ok(false);
            }
            sleep(LOOK_EVERY).await;
        }
        self.child = Some(child);
        Ok(true)
    }

    /// Waits for its end, which nobody asked for. Never returns while there is none.
    pub(super) async fn ended(&mut self) -> anyhow::Result<()> {
        let Some(child) = &mut self.child else { return std::future::pending().await };
        let status = child.wait().await?;
        // `up` shares this process's output, and stops when nothing reads it.
        println!("the server has exited");
        ensure!(output::is_closed(), "the server exited unexpectedly ({status})");
        Ok(())
    }

    /// Stops it, if it runs. Everything is kept.
    pub(super) async fn stop(&mut self) -> anyhow::Result<()> {
        let Some(mut child) = self.child.take() else { return Ok(()) };
        if let Some(pid) = child.id() {
            // It fails only if the process is exiting.
            let _ = os::send_signal(pid, os::SIGTERM);
        }
        if timeout(STOP_WITHIN, child.wait()).await.is_err() {
            child.kill().await?;
            bail!("the server did not stop within {} s and was killed", STOP_WITHIN.as_secs());
        }
        Ok(())
    }
}

/// Whether the program's `up` has this flag.
async fn has_flag(program: &Path, flag: &str) -> bool {
    let help = timeout(HELP_WITHIN, Command::new(program).args(["up", "--help"]).kill_on_drop(true).output()).await;
    help.is_ok_and(|help| help.is_ok_and(|help| String::from_utf8_lossy(&help.stdout).contains(flag)))
}
