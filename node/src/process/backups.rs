//! Takes the backups of `[backup]` while this node is in charge of them, and those that operators request.
//!
//! They run on their own thread, so a slow store blocks nothing else. Being in charge only avoids duplicate work: it
//! is safe for two nodes to write at once.

mod bootstrap;
mod watch;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Duration;

use marchland_admin::backup::{self, Destination, Made, Origin, PublicKeys, Retention, Shelf, Source};
use marchland_admin::client::AdminCluster;
use marchland_admin::upgrade::publish;
use marchland_proto::cluster::BackupReply;
use marchland_types::seam::Clock;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::sync::watch::Sender;
use tokio::time::{sleep, timeout};

use self::watch::StoreWatch;
use crate::admin::NodeAdmin;
use crate::admin::backups::{Runs, Schedule};
use crate::config::{NodeConfig, Outside};
use crate::seams::SystemClock;

const THREAD: &str = "backup";
const CHECK_EVERY: Duration = Duration::from_millis(250);
const FIRST_RETRY: Duration = Duration::from_secs(2);
const RETRY_MAX: Duration = Duration::from_secs(300);
const RULES_STORED_WITHIN: Duration = Duration::from_secs(30);
/// With the rest of a stop, it fits the minute that systemd and Kubernetes are told to allow.
const LAST_BACKUP_WITHIN: Duration = Duration::from_secs(10);
/// One backup answers all requests that are waiting.
const REQUESTS_MAX: usize = 16;
/// How much of a delay counts towards the age of backups. Otherwise a long outage of the store would expire them all.
const DELAY_COUNTED: Duration = Duration::from_secs(3600);

struct Runner {
    admin: Arc<NodeAdmin<SystemClock>>,
    node: u32,
    cluster_name: String,
    /// The configured id and names.
    world: Source,
    runtime: Handle,
    destination: Destination,
    every: Duration,
    keep_days: u32,
    is_published: bool,
    /// No other node sees the store.
    is_local: bool,
    state: Sender<Runs>,
}

pub(super) fn start(node: &NodeConfig, admin: &Arc<NodeAdmin<SystemClock>>) -> anyhow::Result<()> {
    if !node.is_shard() {
        return Ok(());
    }
    let Some(config) = node.backup.clone() else { return Ok(()) };
    let runner = Runner {
        admin: admin.clone(),
        node: node.node,
        cluster_name: node.cluster.clone(),
        world: Source {
            cluster: Some(node.cluster.clone()),
            id: node.world.id,
            name: node.world.name.clone(),
            ..Source::default()
        },
        runtime: Handle::current(),
        destination: Destination {
            shelf: Shelf::at(&config.to),
            keys: PublicKeys::parse(&config.encrypt_to)?,
            retention: Retention::Days(config.keep_days),
        },
        every: Duration::from_millis(config.every_ms()),
        keep_days: config.keep_days,
        is_published: node.world.published,
        is_local: config.is_local(),
        state: Sender::new(Runs { bootstrap_waits_for: Some("the list of its backups".into()), ..Runs::default() }),
    };
    let (requests, waiting) = sync_channel(REQUESTS_MAX);
    drop(admin.schedule.set(Schedule {
        config,
        keys: runner.destination.keys.fingerprint(),
        runs_in_copy: node.copy_may_use.contains(&Outside::Backups),
        requests,
        state: runner.state.clone(),
    }));
    let data = node.data.clone();
    std::thread::Builder::new().name(THREAD.into()).spawn(move || {
        bootstrap::guard(&runner, &data);
        runner.run(&waiting);
    })?;
    Ok(())
}

/// Has the world take a backup before this node stops, so that a restore knows of the latest bans and erasures.
///
/// Every node asks, because none can know whether the others are about to stop too.
pub(super) async fn before_stop(node: &NodeConfig, admin: &Arc<NodeAdmin<SystemClock>>) {
    let (Some(schedule), Some(_)) = (admin.schedule.get(), admin.backup_schedule()) else { return };
    schedule.state.send_modify(|runs| runs.is_stopping = true);
    let has_majority = || {
        let active = admin.members.active();
        2 * (&active & &admin.members.heard()).len() > active.len()
    };
    let majority_lost = async {
        while has_majority() {
            sleep(CHECK_EVERY).await;
        }
    };
    let cluster = AdminCluster::of_node(&(admin.clone() as _), &node.cluster);
    tokio::select! {
        biased;
        () = majority_lost => tracing::info!("no last backup is taken, because most nodes are down"),
        () = sleep(LAST_BACKUP_WITHIN) => tracing::warn!("the last backup did not finish in time"),
        made = backup::request(&cluster) => match made {
            Ok(made) => tracing::info!(made.backup, "took a last backup"),
            Err(error) => tracing::warn!(%error, "the last backup failed"),
        },
    }
}

/// A running backup is abandoned when the node exits. Its timers then panic, which must not look like a crash.
pub(super) fn abandon() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if std::thread::current().name() != Some(THREAD) {
            report(panic);
        }
    }));
}

impl Runner {
    fn cluster(&self) -> AdminCluster {
        AdminCluster::of_node(&(self.admin.clone() as _), &self.cluster_name)
    }

    fn run(&self, waiting: &Receiver<oneshot::Sender<BackupReply>>) {
        let NodeAdmin { clock, last_backup, .. } = &*self.admin;
        let mut store = StoreWatch::default();
        let mut not_before = Duration::ZERO;
        let mut pause = FIRST_RETRY;
        // The last backup of any node, by the wall clock and by this node's monotonic one.
        let mut last_ms = 0;
        let mut last_seen = clock.monotonic();
        loop {
            let asked = Vec::from_iter(waiting.recv_timeout(CHECK_EVERY).into_iter().chain(waiting.try_iter()));
            let began = clock.monotonic();
            if last_ms != last_backup.by_node_ms() {
                last_ms = last_backup.by_node_ms();
                last_seen = began;
            }
            let Some(schedule) = self.admin.backup_schedule() else { continue };
            // A last backup in the future, after a wrong clock, must not suspend the schedule.
            let age = Duration::from_millis(clock.wall_ms().abs_diff(last_ms)).max(began - last_seen);
            let is_due = schedule.is_in_charge && began >= not_before && age >= self.every;
            if is_due || !asked.is_empty() {
                store.identify(self);
                // A requested backup reads every object that it reuses, for which a stop has no time.
                let is_stopping = self.state.borrow().is_stopping;
                let origin = if asked.is_empty() || is_stopping { Origin::Schedule } else { Origin::Request };
                let mut reply = BackupReply::default();
                match self.back_up(origin, (began - last_seen).min(self.every + DELAY_COUNTED)) {
                    Ok(made) => {
                        not_before = began + self.every;
                        pause = FIRST_RETRY;
                        last_ms = last_backup.by_node_ms();
                        last_seen = began;
                        store.check_soon();
                        reply.made = serde_json::json!(made).to_string();
                    }
                    Err(error) => {
                        not_before = clock.monotonic() + pause.min(self.every);
                        pause = RETRY_MAX.min(2 * pause);
                        reply.error = error;
                    }
                }
                asked.into_iter().for_each(|done| drop(done.send(reply.clone())));
            }
            store.check_if_due(self, schedule.is_in_charge);
        }
    }

    async fn until_rules_are_stored(&self) {
        // Any other failure is the backup's to report.
        while publish::list(&self.cluster()).await.is_ok_and(|all| all.is_empty()) {
            sleep(CHECK_EVERY).await;
        }
    }

    fn back_up(&self, origin: Origin, elapsed: Duration) -> Result<Made, String> {
        self.state.send_modify(|runs| runs.is_running = true);
        let work = async {
            // Without them, a restore would need the game's folder as it is now.
            if self.is_published && timeout(RULES_STORED_WITHIN, self.until_rules_are_stored()).await.is_err() {
                return Err("the world has not stored its first rules yet".to_owned());
            }
            self.destination.back_up_after(&self.cluster(), origin, elapsed).await.map_err(|error| error.to_string())
        };
        let made = guarded(|| self.runtime.block_on(work));
        let failure = log(&made).map(|why| (why, self.admin.last_backup.by_node_ms()));
        self.state.send_modify(|runs| {
            runs.is_running = false;
            runs.failure = failure;
        });
        made
    }
}

/// Turns an error or a panic into text for `health`, so that the thread keeps running.
fn guarded<T, E: ToString>(work: impl FnOnce() -> Result<T, E>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|_| "it panicked")?.map_err(|error| error.to_string())
}

/// Returns what an operator must attend to.
fn log(made: &Result<Made, String>) -> Option<String> {
    let failure = match made {
        Ok(made) => {
            tracing::info!(made.backup, made.cut, made.bytes, made.new_bytes, "backup complete");
            made.flaw().or(made.not_removed.as_ref().map(|why| format!("cannot delete old backups: {why}")))
        }
        Err(error) => Some(error.clone()),
    };
    if let Some(reason) = &failure {
        tracing::warn!(reason, "the backup schedule is failing");
    }
    failure
}
