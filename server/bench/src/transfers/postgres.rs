//! The baseline: PostgreSQL under `pgbench`, with a primary and two standbys. As in a raft group of three, a commit
//! waits for two disks.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, bail, ensure};
use marchland_bots::histogram;
use marchland_node::seams::SystemEntropy;
use marchland_os::Access;
use marchland_types::seam::Entropy;
use tokio::process::{Child, Command};
use tokio::time::{Duration, Instant, sleep, timeout};

use super::game::{ACCOUNTS, OPENING};
use super::search::{AMOUNT_MAX, HOT_ACCOUNTS, HOT_PERCENT, Mix, Step, peaks};
use super::{Figures, Totals, TransfersArgs};
use crate::SETTLED_WITHIN;

/// Debian keeps the programs of each major version in `VERSION/bin` below this folder.
pub(super) const VERSIONS: &str = "/usr/lib/postgresql";
const CLIENTS_MAX: u32 = 512;
const STEADY_CLIENTS: u32 = 16;
/// PostgreSQL refuses to run as root, who therefore uses `nobody`.
const NOBODY: &str = "65534";
/// The signal for a fast shutdown.
const STOP: i32 = marchland_os::SIGINT;

/// The table stays in memory, and no checkpoint falls into a run.
const SETTINGS: &str = "
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
fsync = on
synchronous_commit = on
synchronous_standby_names = 'ANY 1 (*)'
hot_standby = off
max_connections = 600
shared_buffers = 256MB
wal_buffers = 64MB
max_wal_size = 16GB
checkpoint_timeout = 1d
jit = off
# An index scan locks the two rows in the order of their ids, so transfers cannot deadlock.
enable_seqscan = off
enable_bitmapscan = off
";

/// One prepared statement. It is faster than a PL/pgSQL function, and than a pipeline of such transactions.
const TRANSFER: &str = "
UPDATE accounts
SET balance = balance + CASE id WHEN :payer THEN -:amount::bigint ELSE :amount::bigint END,
    debits = debits + (id = :payer)::int
WHERE id IN (:payer, :payee);
";

/// The folder with the programs of the newest installed version.
pub(super) fn find() -> Option<PathBuf> {
    let version = |folder: &PathBuf| folder.file_name()?.to_str()?.parse::<u32>().ok();
    let folders = fs::read_dir(VERSIONS).ok()?.flatten().map(|entry| entry.path());
    let is_whole = |folder: &PathBuf| ["bin/postgres", "bin/pgbench"].iter().all(|name| folder.join(name).exists());
    folders.filter(is_whole).max_by_key(version).map(|folder| folder.join("bin"))
}

/// Returns the server's version too.
pub(super) async fn measure(args: &TransfersArgs, programs: PathBuf, dir: &Path) -> anyhow::Result<(String, Figures)> {
    let mut postgres = Postgres {
        programs,
        folder: std::path::absolute(dir.join("postgres"))?,
        port: args.base_port()? + 101,
        password: format!("{:x}{:x}", SystemEntropy.next_u64(), SystemEntropy.next_u64()),
        is_root: output(Command::new("id").arg("-u")).await? == "0",
        servers: Vec::new(),
        acknowledged: 0,
    };
    let figures = postgres.measure(args).await;
    let stopped = postgres.stop().await;
    figures.and_then(|figures| stopped.map(|()| figures))
}

struct Postgres {
    programs: PathBuf,
    folder: PathBuf,
    /// The primary's. The standbys have the next two.
    port: u16,
    /// Without one, any local user could run programs as the server's user.
    password: String,
    is_root: bool,
    servers: Vec<Child>,
    acknowledged: u64,
}

impl Postgres {
    async fn measure(&mut self, args: &TransfersArgs) -> anyhow::Result<(String, Figures)> {
        self.start().await?;
        // Half of each page stays free, so that an update does not have to change the index.
        self.query(&format!(
            "CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL CHECK (balance >= 0), \
             debits bigint NOT NULL) WITH (fillfactor = 50); \
             INSERT INTO accounts SELECT id, {}, 0 FROM generate_series(0, {ACCOUNTS} - 1) id",
            OPENING.balance
        ))
        .await?;
        self.query("VACUUM ANALYZE accounts").await?;
        let steady = self.bench(STEADY_CLIENTS, Mix::Uniform, args.seconds, Some(args.rate)).await?;
        let most = CLIENTS_MAX.min(args.clients_max);
        let peaks =
            peaks(8, 2.0, most, async |clients, mix| self.bench(clients, mix, args.seconds, None).await).await?;
        let sum = self.query("SELECT sum(balance) FROM accounts").await?.parse()?;
        let applied = self.query("SELECT sum(debits) FROM accounts").await?.parse()?;
        let totals = Totals { acknowledged: self.acknowledged, refused: 0, applied, sum };
        ensure!(self.has_standbys().await?, "a standby was lost during the run");
        Ok((self.query("SHOW server_version").await?, Figures { peaks, steady, cost: None, totals }))
    }

    async fn start(&mut self) -> anyhow::Result<()> {
        marchland_os::private_folder().create(&self.folder)?;
        fs::write(self.folder.join("password"), &self.password)?;
        if self.is_root {
            marchland_os::set_access(self.folder.parent().context("the folder has no parent")?, Access::Executable)?;
            output(Command::new("chown").args(["-R", NOBODY]).arg(&self.folder)).await?;
            let reached = output(self.command("/usr/bin/test").arg("-w").arg(&self.folder)).await;
            reached.context("PostgreSQL runs as `nobody`, who cannot enter the folder: choose another --dir")?;
        }
        // Connecting with SCRAM would take seconds of each step.
        let initdb = ["--username=bench", "--auth=md5", "--pwfile=password", "--no-locale", "0"];
        output(self.command("initdb").args(initdb)).await?;
        let settings = self.folder.join("0/postgresql.conf");
        fs::write(&settings, fs::read_to_string(&settings)? + SETTINGS)?;
        self.launch()?;
        self.until("the primary", async || self.query("SELECT 1").await.is_ok()).await?;
        for standby in ["1", "2"] {
            let copy = ["--write-recovery-conf", "--checkpoint=fast", "--pgdata", standby];
            output(self.command("pg_basebackup").args(copy)).await?;
            self.launch()?;
        }
        self.until("a standby", async || self.has_standbys().await.unwrap_or(false)).await
    }

    /// Starts the next server.
    fn launch(&mut self) -> anyhow::Result<()> {
        let number = self.servers.len() as u16;
        let log = File::options().create(true).append(true).open(self.folder.join("log"))?;
        let mut command = self.command("postgres");
        command.args(["-D", &number.to_string(), "-p", &(self.port + number).to_string()]);
        self.servers.push(command.stdout(Stdio::null()).stderr(log).spawn().context("cannot start PostgreSQL")?);
        Ok(())
    }

    async fn until(&self, what: &str, is_ready: impl AsyncFn() -> bool) -> anyhow::Result<()> {
        let deadline = Instant::now() + SETTLED_WITHIN;
        while !is_ready().await {
            let log = fs::read_to_string(self.folder.join("log"))?;
            if Instant::now() > deadline || log.contains("database system is shut down") {
                bail!("{what} has not started:\n{log}");
            }
            sleep(Duration::from_millis(100)).await;
        }
        Ok(())
    }

    async fn has_standbys(&self) -> anyhow::Result<bool> {
        let sql = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'";
        Ok(self.query(sql).await? == "2")
    }

    async fn stop(&mut self) -> anyhow::Result<()> {
        for pid in self.servers.iter().filter_map(Child::id) {
            marchland_os::send_signal(pid, STOP)?;
        }
        for server in &mut self.servers {
            timeout(SETTLED_WITHIN, server.wait()).await.context("PostgreSQL did not stop")??;
        }
        Ok(())
    }

    async fn bench(&mut self, clients: u32, mix: Mix, seconds: u32, rate: Option<u32>) -> anyhow::Result<Step> {
        let percent = if mix == Mix::Hot { HOT_PERCENT } else { 0 };
        let script = format!(
            "\\set among CASE WHEN random(0, 99) < {percent} THEN {HOT_ACCOUNTS} ELSE {ACCOUNTS} END\n\
             \\set payee {ACCOUNTS} - random(1, :among)\n\
             \\set payer (:payee + random(1, {ACCOUNTS} - 1)) % {ACCOUNTS}\n\
             \\set amount random(1, {AMOUNT_MAX}){TRANSFER}"
        );
        let path = self.folder.join("transfer.sql");
        fs::write(&path, script)?;
        marchland_os::set_access(&path, Access::Public)?;
        let threads = std::thread::available_parallelism()?.get().min(clients as usize);
        let mut command = self.command("pgbench");
        command.args(["--no-vacuum", "--protocol=prepared", "--file=transfer.sql", "--log", "--log-prefix=times"]);
        command.args([format!("--client={clients}"), format!("--jobs={threads}"), format!("--time={seconds}")]);
        command.args(rate.map(|rate| format!("--rate={rate}")));
        let report = output_within(SETTLED_WITHIN + Duration::from_secs(seconds.into()), &mut command).await?;
        let tps = report.lines().find_map(|line| line.strip_prefix("tps = ")?.split(' ').next()?.parse().ok());

        // Each thread has logged a line for each transaction. The third field is its latency, or `failed`.
        let mut latency_us = histogram();
        for entry in fs::read_dir(&self.folder)? {
            let path = entry?.path();
            if path.file_prefix() == Some(OsStr::new("times")) {
                for line in fs::read_to_string(&path)?.lines() {
                    let us = line.split(' ').nth(2).and_then(|field| field.parse().ok());
                    latency_us.record(us.with_context(|| format!("a transfer has failed: {line}"))?)?;
                }
                fs::remove_file(path)?;
            }
        }
        self.acknowledged += latency_us.len();
        Ok(Step::new(clients, tps.with_context(|| format!("pgbench printed no rate:\n{report}"))?, &latency_us))
    }

    async fn query(&self, sql: &str) -> anyhow::Result<String> {
        output(self.command("psql").args(["--no-psqlrc", "--tuples-only", "--no-align", "--command", sql])).await
    }

    /// One of PostgreSQL's programs, or any absolute path. It ignores the user's own `PG` variables.
    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(if self.is_root { "setpriv".into() } else { self.programs.join(program) });
        if self.is_root {
            command.args(["--reuid", NOBODY, "--regid", NOBODY, "--clear-groups", "--pdeathsig", "keep"]);
            command.arg(self.programs.join(program));
        }
        command.env_clear().env("PATH", "/usr/bin:/bin").env("HOME", &self.folder).current_dir(&self.folder);
        command.envs([("PGHOST", "127.0.0.1"), ("PGUSER", "bench"), ("PGDATABASE", "postgres")]);
        command.env("PGPORT", self.port.to_string()).env("PGPASSWORD", &self.password).stdin(Stdio::null());
        marchland_os::stop_with_parent(command.as_std_mut(), STOP);
        command
    }
}

async fn output(command: &mut Command) -> anyhow::Result<String> {
    output_within(SETTLED_WITHIN, command).await
}

/// Runs a program that must succeed, and returns what it has printed.
async fn output_within(limit: Duration, command: &mut Command) -> anyhow::Result<String> {
    let line = std::iter::once(command.as_std().get_program()).chain(command.as_std().get_args());
    let line = line.map(OsStr::to_string_lossy).collect::<Vec<_>>().join(" ");
    let ended = timeout(limit, command.kill_on_drop(true).output()).await;
    let output =
        ended.with_context(|| format!("`{line}` timed out"))?.with_context(|| format!("cannot run `{line}`"))?;
    ensure!(output.status.success(), "`{line}` has failed: {}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
