//! A cluster of the real binary: started by `marchland up`, killed and resumed by process id.
//!
//! Everything is in one folder, named on every process's command line, so that nothing of it can be taken for something
//! else and nothing outlives the run unseen. Every wait has an end; what ends it says what the processes said last.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use marchland_admin::client::{AdminCluster, AdminEndpoint, Worlds};
use marchland_admin::verify::{VerifyReport, verify};
use marchland_proto::cluster::{GroupStatus, InspectReply, StatusReply};
use marchland_proto::net::TokioTransport;
use marchland_proto::role::ReplicaRole;
pub use marchland_server::up::ports::free_base_port;
pub use marchland_server::up::ready::{ReadyFile, ReadyNode};
use marchland_server::up::{Launch, NodeProcess};
use marchland_types::{CutNumber, GroupId, GroupKind, RegionId, WorldId};
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep, timeout};

use crate::broken::GAME_VARIABLE;
use crate::wall::Wall;

/// Longest time from the start to the ready file: longer than `up` itself waits, because it can say more.
const READY_WITHIN: Duration = Duration::from_secs(75);
/// Longest time for a clean stop.
const STOP_WITHIN: Duration = Duration::from_secs(40);
/// Longest time for a killed process to be gone.
const GONE_WITHIN: Duration = Duration::from_secs(10);
/// Longest time for a verdict.
const VERIFY_WITHIN: Duration = Duration::from_secs(60);

/// The directory of the world.
pub const DIRECTORY: GroupId = GroupId::directory(WorldId(1));
/// The only region of a world.
pub const REGION: GroupId = GroupId::region(WorldId(1), RegionId(1));

/// The binary under test and where its clusters are.
#[derive(Clone, Debug)]
pub struct Binary {
    path: PathBuf,
    environment: Vec<(String, String)>,
}

impl Binary {
    /// `MARCHLAND_BIN` if it is set, else the one that was built with the tests. A relative path is taken from the
    /// workspace's folder: that is where people are when they write it, and not where cargo runs tests.
    pub fn find(built: &str) -> anyhow::Result<Self> {
        let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let path = std::env::var_os("MARCHLAND_BIN").map_or_else(|| PathBuf::from(built), |path| workspace.join(path));
        ensure!(path.is_file(), "{} is not there", path.display());
        Ok(Self { path, environment: Vec::new() })
    }

    /// One that no setting replaces.
    pub fn at(path: &str) -> anyhow::Result<Self> {
        ensure!(Path::new(path).is_file(), "{path} is not there");
        Ok(Self { path: path.into(), environment: Vec::new() })
    }

    /// Chooses one of the games in `broken-services/main.rs`.
    #[must_use]
    pub fn with_game(self, game: &str) -> Self {
        self.with_variable(GAME_VARIABLE, game)
    }

    /// Sets a variable in the environment of each of its processes.
    #[must_use]
    pub fn with_variable(mut self, name: &str, value: &str) -> Self {
        self.environment.push((name.into(), value.into()));
        self
    }

    /// Shifts its wall clock, with the library that [`crate::host::libfaketime`] finds.
    #[must_use]
    pub fn with_clock(mut self, library: &Path, offset_s: i64) -> Self {
        self.environment.extend([
            ("LD_PRELOAD".into(), library.display().to_string()),
            ("FAKETIME".into(), format!("{offset_s:+}s")),
            ("FAKETIME_DONT_FAKE_MONOTONIC".into(), "1".into()),
        ]);
        self
    }

    /// Its file.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// A call of it, without input.
    #[must_use]
    pub fn command(&self) -> Command {
        let mut command = Command::new(&self.path);
        command.stdin(Stdio::null()).kill_on_drop(true).envs(self.environment.clone());
        command
    }

    /// How a test starts it as a node.
    #[must_use]
    pub fn launch(&self) -> Launch {
        let environment = self.environment.clone();
        Launch { command: vec![self.path.clone().into()], environment, is_disposable: true, ..Launch::default() }
    }

    /// Runs it to its end, within `within`; returns status and everything that it printed.
    pub async fn run(&self, arguments: &[&str], within: Duration) -> anyhow::Result<(ExitStatus, String)> {
        let output = self.command().args(arguments).output();
        let output =
            timeout(within, output).await.with_context(|| format!("{arguments:?} did not end within {within:?}"))??;
        let text = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).concat();
        // Callers parse the text as JSON.
        Ok((output.status, text.split_inclusive('\n').filter(|line| !line.starts_with("using cluster ")).collect()))
    }
}

/// A cluster in a folder.
pub struct Cluster {
    binary: Binary,
    folder: PathBuf,
    base_port: u16,
    options: Vec<String>,
    is_placed: bool,
    up: Option<Child>,
    /// Nodes that were started one by one.
    by_hand: BTreeMap<u32, NodeProcess>,
    ready: Option<ReadyFile>,
}

impl Cluster {
    /// A cluster in `folder`, not running. `options` go to `marchland up` as they are.
    pub fn new(binary: &Binary, folder: &Path, options: &[&str]) -> anyhow::Result<Self> {
        Ok(Self {
            binary: binary.clone(),
            folder: folder.to_owned(),
            base_port: free_base_port()?,
            options: options.iter().map(ToString::to_string).collect(),
            is_placed: true,
            up: None,
            by_hand: BTreeMap::new(),
            ready: None,
        })
    }

    /// Makes a new world with a replica of every group on every node.
    #[must_use]
    pub fn unplaced(mut self) -> Self {
        self.is_placed = false;
        self
    }

    /// Starts, or resumes, and waits until every region has an owner. Returns how long that took.
    pub async fn start(&mut self) -> anyhow::Result<Duration> {
        ensure!(self.up.is_none(), "the cluster runs already");
        let begun = Instant::now();
        let ready_file = self.ready_file();
        if ready_file.exists() {
            std::fs::remove_file(&ready_file)?;
        }
        let log = std::fs::OpenOptions::new().create(true).append(true).open(self.folder.join("up.log"))?;
        let mut command = self.binary.command();
        command
            .args(["up", "--bots", "0", "--no-restart", "--data"])
            .arg(self.data())
            .arg("--ready-file")
            .arg(&ready_file)
            .args(["--base-port", &self.base_port.to_string()])
            .args(&self.options)
            .stdout(log.try_clone()?)
            .stderr(log)
            .process_group(0);
        if !self.data().exists() && !self.is_placed {
            command.arg("--unplaced");
        }
        let mut up = command.spawn().context("cannot start the binary")?;
        loop {
            if let Some(status) = up.try_wait()? {
                bail!("up ended with {status} before it was ready:\n{}", self.last_words());
            }
            if let Ok(text) = std::fs::read(&ready_file) {
                self.ready = Some(serde_json::from_slice(&text).context("ready file")?);
                self.up = Some(up);
                return Ok(begun.elapsed());
            }
            if begun.elapsed() > READY_WITHIN {
                up.start_kill()?;
                bail!("not ready within {READY_WITHIN:?}:\n{}", self.last_words());
            }
            sleep(Duration::from_millis(20)).await;
        }
    }

    /// Makes the cluster with `up`, and runs its nodes without it from here on, each to be killed and started alone.
    pub async fn start_by_hand(&mut self) -> anyhow::Result<()> {
        self.make().await?;
        self.start_all_by_hand().await
    }

    /// The same, with a wall between the nodes.
    pub async fn start_behind_wall(&mut self) -> anyhow::Result<Wall> {
        self.make().await?;
        let nodes: Vec<_> = self.ready()?.nodes.iter().map(|node| (node.id, node.grpc.clone())).collect();
        let wall = Wall::between(&nodes).await?;
        for node in self.numbers()? {
            wall.stands_around(node, &self.node_config(node))?;
        }
        self.start_all_by_hand().await?;
        Ok(wall)
    }

    /// Lets `up` make the cluster.
    pub async fn make(&mut self) -> anyhow::Result<()> {
        self.start().await?;
        let (ready, file) = (self.ready.clone(), std::fs::read(self.ready_file())?);
        self.stop().await?;
        self.ready = ready;
        // Where admin clients find the nodes. Its process ids are not looked at.
        std::fs::write(self.ready_file(), file)?;
        Ok(())
    }

    /// Starts the nodes that [`Cluster::make`] has made, and waits until they are ready.
    pub async fn start_all_by_hand(&mut self) -> anyhow::Result<()> {
        for node in self.numbers()? {
            self.start_node(node)?;
        }
        for node in self.numbers()? {
            self.node_ready(node).await?;
        }
        Ok(())
    }

    /// The process of a node that was started by hand.
    pub fn pid(&self, number: u32) -> anyhow::Result<u32> {
        self.by_hand.get(&number).and_then(NodeProcess::pid).with_context(|| format!("node {number} does not run"))
    }

    /// Stops all nodes that were started by hand, at once: there is nobody to hand anything to.
    pub async fn stop_all(&mut self) -> anyhow::Result<()> {
        for number in self.by_hand.keys() {
            signal(self.pid(*number)?, libc::SIGINT)?;
        }
        for number in self.by_hand.keys().copied().collect::<Vec<_>>() {
            let status = self.node_ended(number, STOP_WITHIN).await?;
            ensure!(status.success(), "node {number} stopped with {status}:\n{}", self.last_words());
        }
        Ok(())
    }

    fn numbers(&self) -> anyhow::Result<Vec<u32>> {
        Ok(self.ready()?.nodes.iter().map(|node| node.id).collect())
    }

    /// Starts a node of a cluster that is run by hand.
    pub fn start_node(&mut self, number: u32) -> anyhow::Result<()> {
        self.start_node_with(number, &[])
    }

    /// The same, with more in its environment.
    pub fn start_node_with(&mut self, number: u32, environment: &[(&str, String)]) -> anyhow::Result<()> {
        self.launch(number, environment, &[])
    }

    /// The same for a build with other rules, which waits until the world has them.
    pub fn start_node_awaiting_rules(&mut self, number: u32) -> anyhow::Result<()> {
        self.launch(number, &[], &["--await-rules"])
    }

    /// The same, with more in its environment and more arguments.
    pub fn launch(&mut self, number: u32, environment: &[(&str, String)], arguments: &[&str]) -> anyhow::Result<()> {
        let mut launch = self.binary.launch();
        launch.options.extend(arguments.iter().map(Into::into));
        launch.environment.extend(environment.iter().map(|(name, value)| (name.to_string(), value.clone())));
        self.launch_as(number, launch)
    }

    /// The same with any executable.
    pub fn launch_as(&mut self, number: u32, launch: Launch) -> anyhow::Result<()> {
        ensure!(!self.by_hand.contains_key(&number), "node {number} runs already");
        let config = self.node_config(number);
        let child = NodeProcess::launch(number, &config, &config.with_extension("log"), launch)?;
        let ready = self.ready.as_mut().context("the cluster does not run")?;
        // One that was added later is not in the ready file.
        if let Some(node) = ready.nodes.iter_mut().find(|node| node.id == number) {
            node.pid = child.pid().context("ended at once")?;
        }
        self.by_hand.insert(number, child);
        Ok(())
    }

    /// Kills a node that was started by hand, without any warning, and waits until it is gone.
    pub async fn kill_node(&mut self, number: u32) -> anyhow::Result<()> {
        let mut child = self.by_hand.remove(&number).context("it does not run")?;
        timeout(GONE_WITHIN, child.kill()).await.context("it does not go")??;
        Ok(())
    }

    /// Waits for the end of a node that was started by hand.
    pub async fn node_ended(&mut self, number: u32, within: Duration) -> anyhow::Result<ExitStatus> {
        let child = self.by_hand.get_mut(&number).context("it does not run")?;
        let status = timeout(within, child.ended())
            .await
            .with_context(|| format!("node {number} goes on after {within:?}"))??;
        self.by_hand.remove(&number);
        Ok(status)
    }

    /// Asks a node for a clean stop and waits for it.
    pub async fn stop_node(&mut self, number: u32) -> anyhow::Result<()> {
        self.by_hand.remove(&number).context("it does not run")?.terminate(STOP_WITHIN).await
    }

    /// Waits until a node serves players.
    pub async fn node_ready(&self, number: u32) -> anyhow::Result<()> {
        self.until(&format!("node {number} is ready"), async || Ok(self.status(number).await?.ready)).await
    }

    /// What a node says of itself.
    pub async fn status(&self, number: u32) -> anyhow::Result<StatusReply> {
        let at = self.ready()?.nodes.iter().position(|node| node.id == number).context("no such node")?;
        let all = AdminEndpoint::from_ready_file(&self.ready_file(), Worlds::All)?.connect(&TokioTransport)?;
        Ok(all.nodes[at].status().await?)
    }

    /// A node's replica of a group, as it says itself.
    pub async fn replica(&self, number: u32, group: GroupId) -> anyhow::Result<GroupStatus> {
        let status = self.status(number).await?;
        status.groups.into_iter().find(|g| g.group == group.0).with_context(|| format!("node {number} has no {group}"))
    }

    /// The node that leads a group.
    pub async fn leader(&self, group: GroupId) -> anyhow::Result<u32> {
        // Of nodes that are started by hand, some may not run.
        let numbers = if self.by_hand.is_empty() { self.numbers()? } else { self.by_hand.keys().copied().collect() };
        for _ in 0..600 {
            for number in &numbers {
                if self.replica(*number, group).await.is_ok_and(|replica| replica.has_role(ReplicaRole::Leader)) {
                    return Ok(*number);
                }
            }
            sleep(Duration::from_millis(50)).await;
        }
        bail!("nobody leads {group}:\n{}", self.last_words())
    }

    /// Waits until something is so. How long that takes is the machine's affair; that it happens is the cluster's. What
    /// cannot be asked yet is not so yet.
    pub async fn until(&self, what: &str, so: impl AsyncFn() -> anyhow::Result<bool>) -> anyhow::Result<()> {
        let begun = Instant::now();
        let mut last = String::new();
        while begun.elapsed() < READY_WITHIN {
            match so().await {
                Ok(true) => return Ok(()),
                Ok(false) => last.clear(),
                Err(error) => last = format!("{error:#}"),
            }
            sleep(Duration::from_millis(20)).await;
        }
        bail!("not within {READY_WITHIN:?}: {what} {last}\n{}", self.last_words())
    }

    /// Everything that a node has said.
    pub fn said(&self, number: u32) -> anyhow::Result<String> {
        Ok(std::fs::read_to_string(self.data().join(format!("node-{number}/node.log")))?)
    }

    /// The running cluster's ready file.
    pub fn ready(&self) -> anyhow::Result<&ReadyFile> {
        self.ready.as_ref().context("the cluster does not run")
    }

    /// Where that file is.
    #[must_use]
    pub fn ready_file(&self) -> PathBuf {
        self.folder.join("ready.json")
    }

    /// The folder given to `--data`.
    #[must_use]
    pub fn data(&self) -> PathBuf {
        self.folder.join("cluster")
    }

    /// Data folder of node `number`.
    #[must_use]
    pub fn node_data(&self, number: u32) -> PathBuf {
        self.data().join(format!("node-{number}")).join("data")
    }

    /// Configuration of node `number`.
    #[must_use]
    pub fn node_config(&self, number: u32) -> PathBuf {
        self.data().join(format!("node-{number}")).join("node.toml")
    }

    /// Kills every node at once, without any warning, and waits until all are gone.
    pub async fn kill_all(&mut self) -> anyhow::Result<()> {
        let nodes = self.ready()?.nodes.clone();
        for node in &nodes {
            kill(node.pid)?;
        }
        self.gone().await
    }

    /// Waits until `up` has noticed that every node is gone, and has ended.
    async fn gone(&mut self) -> anyhow::Result<()> {
        let mut up = self.up.take().context("the cluster does not run")?;
        self.ready = None;
        if timeout(GONE_WITHIN, up.wait()).await.is_err() {
            up.kill().await?;
            bail!("up did not end after its nodes were killed:\n{}", self.last_words());
        }
        Ok(())
    }

    /// Asks for a clean stop and waits for it.
    pub async fn stop(&mut self) -> anyhow::Result<()> {
        if !self.by_hand.is_empty() {
            for number in self.by_hand.keys().copied().collect::<Vec<_>>() {
                self.stop_node(number).await?;
            }
            self.ready = None;
            return Ok(());
        }
        let mut up = self.up.take().context("the cluster does not run")?;
        self.ready = None;
        signal(up.id().context("up has ended by itself")?, libc::SIGTERM)?;
        let status =
            timeout(STOP_WITHIN, up.wait()).await.with_context(|| format!("no stop:\n{}", self.last_words()))??;
        ensure!(status.success(), "stopped with {status}:\n{}", self.last_words());
        Ok(())
    }

    /// Fails when a node has ended or said that it panicked.
    pub fn unharmed(&self) -> anyhow::Result<()> {
        for node in &self.ready()?.nodes {
            ensure!(is_alive(node.pid), "node {} has ended:\n{}", node.id, self.last_words());
        }
        let said = self.everything_said();
        ensure!(!said.contains("panicked at"), "a node panicked:\n{}", self.last_words());
        Ok(())
    }

    /// Clients of the admin service of every node.
    pub fn admin(&self) -> anyhow::Result<AdminCluster> {
        Ok(AdminEndpoint::from_ready_file(&self.ready_file(), Worlds::Only)?.connect(&TokioTransport)?)
    }

    /// Compares all replicas.
    pub async fn verify(&self) -> anyhow::Result<VerifyReport> {
        Ok(verify(&self.admin()?.current().await, VERIFY_WITHIN).await?)
    }

    /// The region as its owner has it now.
    pub async fn region(&self) -> anyhow::Result<InspectReply> {
        regions(&self.admin()?).await?.remove(&REGION).context("there is no region 1")
    }

    /// The last lines of everything that the processes said.
    #[must_use]
    pub fn last_words(&self) -> String {
        let tail = |text: &str| {
            let lines: Vec<_> = text.lines().collect();
            lines[lines.len().saturating_sub(12)..].join("\n")
        };
        self.logs().iter().map(|(name, text)| format!("--- {name}\n{}\n", tail(text))).collect()
    }

    fn everything_said(&self) -> String {
        self.logs().into_iter().map(|(_, text)| text).collect()
    }

    fn logs(&self) -> Vec<(String, String)> {
        let nodes = (1..=9).map(|k| self.data().join(format!("node-{k}/node.log")));
        let files = std::iter::once(self.folder.join("up.log")).chain(nodes);
        files.filter_map(|path| Some((path.display().to_string(), std::fs::read_to_string(&path).ok()?))).collect()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // A test that failed half-way. The nodes are told by the kernel when `up` is gone, but must not be waited for.
        for node in self.ready.iter().flat_map(|ready| &ready.nodes) {
            if self.up.is_some() {
                let _ = kill(node.pid);
            }
        }
    }
}

/// Every region, as its owner has it now.
pub async fn regions(admin: &AdminCluster) -> anyhow::Result<BTreeMap<GroupId, InspectReply>> {
    let mut regions = BTreeMap::new();
    for _ in 0..100 {
        for node in &admin.nodes {
            for replica in node.status().await.map(|status| status.groups).unwrap_or_default() {
                let group = GroupId(replica.group);
                if group.kind() == Some(GroupKind::Region)
                    && regions.entry(group).or_insert(None).is_none()
                    && replica.owner
                {
                    regions.insert(group, node.inspect(group, CutNumber(0)).await.ok().filter(|it| it.code == 0));
                }
            }
        }
        if !regions.is_empty() && regions.values().all(Option::is_some) {
            return Ok(regions.into_iter().filter_map(|(group, region)| Some((group, region?))).collect());
        }
        sleep(Duration::from_millis(100)).await;
    }
    bail!("not every region has an owner that can be inspected")
}

/// Whether a process is there and not merely waiting to be reaped.
#[must_use]
pub fn is_alive(pid: u32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // The state stands after the name, which is in parentheses and may hold anything.
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with('Z'))
}

/// Sends a signal to a child of the caller's that was not waited for.
pub fn signal(pid: u32, signal: i32) -> anyhow::Result<()> {
    // SAFETY: plain system call; by what the caller promises, the id is still the child's own.
    let sent = unsafe { libc::kill(i32::try_from(pid)?, signal) };
    ensure!(sent == 0, "signal {signal} to {pid}: {}", std::io::Error::last_os_error());
    Ok(())
}

/// Kills a node. Its id comes from the ready file of a running `up`, which has not reaped it.
pub fn kill(pid: u32) -> anyhow::Result<()> {
    ensure!(pid > 1, "no process id: {pid}");
    signal(pid, libc::SIGKILL)
}
