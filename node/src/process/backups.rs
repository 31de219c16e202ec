//! Takes the backups of `[backup]` while this node leads the directory, and those that operators request.
//!
//! They run on their own thread, so a slow store blocks nothing else. Leadership only avoids duplicate work: it is
//! safe for two nodes to write at once.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use marchland_admin::backup::{Destination, Made, Origin, PublicKeys, Retention, Shelf, is_url};
use marchland_admin::client::AdminCluster;
use marchland_proto::cluster::{BackupNote, BackupReply};
use marchland_types::seam::Clock;
use tokio::sync::watch;

use crate::admin::NodeAdmin;
use crate::admin::backups::{Runs, Schedule};
use crate::config::{NodeConfig, Outside};
use crate::seams::SystemClock;

const CHECK_EVERY: Duration = Duration::from_millis(250);
const FIRST_RETRY: Duration = Duration::from_secs(2);
const RETRY_MAX: Duration = Duration::from_secs(300);
/// One backup answers all requests that are waiting.
const REQUESTS_MAX: usize = 16;
const CHECK_FOLDER_EVERY: Duration = Duration::from_secs(5);
/// By default, an NFS client may not see a new file for this long.
const VISIBLE_AFTER_MS: u64 = 60_000;

pub(super) fn start(node: &NodeConfig, admin: &Arc<NodeAdmin<SystemClock>>) -> anyhow::Result<()> {
    let Some(config) = node.backup.clone().filter(|_| node.is_shard()) else { return Ok(()) };
    let (keys, retention) = (PublicKeys::parse(&config.encrypt_to)?, Retention::Days(config.keep_days));
    let (destination, every_ms) = (Destination { shelf: Shelf::at(&config.to), keys, retention }, config.every_ms());
    let ((requests, waiting), state) = (std::sync::mpsc::sync_channel(REQUESTS_MAX), watch::Sender::<Runs>::default());
    let folder = Some(config.to.clone()).filter(|to| !is_url(to));
    let runs_in_copy = node.copy_may_use.contains(&Outside::Backups);
    drop(admin.schedule.set(Schedule { config, runs_in_copy, requests, state: state.clone() }));
    let (admin, name, runtime) = (admin.clone(), node.cluster.clone(), tokio::runtime::Handle::current());
    let run = move || {
        let (mut not_before, mut pause, mut checked) = (Duration::ZERO, FIRST_RETRY, Duration::ZERO);
        loop {
            let asked = Vec::from_iter(waiting.recv_timeout(CHECK_EVERY).into_iter().chain(waiting.try_iter()));
            let began = admin.clock.monotonic();
            if let Some(folder) = folder.as_ref().filter(|_| began >= checked + CHECK_FOLDER_EVERY) {
                let lacks =
                    lacks_backups(&destination.shelf, folder, admin.last_backup.notes().backups, admin.clock.wall_ms());
                state.send_modify(|runs| runs.lacks_backups = lacks);
                if !lacks {
                    checked = began;
                }
            }
            // A last backup in the future, after a wrong clock, must not suspend the schedule.
            let is_due =
                began >= not_before && admin.clock.wall_ms().abs_diff(admin.last_backup.by_node_ms()) >= every_ms;
            if asked.is_empty() && !(is_due && admin.backup_schedule().is_some_and(|it| it.is_in_charge)) {
                continue;
            }
            state.send_modify(|runs| runs.is_running = true);
            let origin = if asked.is_empty() { Origin::Schedule } else { Origin::Request };
            let work = async {
                let cluster = AdminCluster::of_node(&(admin.clone() as _), &name);
                destination.back_up(&cluster, origin).await.map_err(|error| error.to_string())
            };
            let made = catch_unwind(AssertUnwindSafe(|| runtime.block_on(work))).unwrap_or(Err("it panicked".into()));
            let failure = log(&made).map(|why| (why, admin.last_backup.by_node_ms()));
            state.send_modify(|runs| (runs.is_running, runs.failure) = (false, failure));
            let (every, mut reply) = (Duration::from_millis(every_ms), BackupReply::default());
            match made {
                Ok(made) => {
                    (not_before, pause, reply.made) = (began + every, FIRST_RETRY, serde_json::json!(made).to_string())
                }
                Err(error) => {
                    not_before = admin.clock.monotonic() + pause.min(every);
                    (pause, reply.error) = (RETRY_MAX.min(2 * pause), error);
                }
            }
            asked.into_iter().for_each(|done| drop(done.send(reply.clone())));
        }
    };
    std::thread::Builder::new().name("backup".into()).spawn(run)?;
    Ok(())
}

/// Detects a folder that is local to each machine, whose backups would be lost with the machine that wrote them.
fn lacks_backups(shelf: &Shelf, folder: &Path, notes: Vec<BackupNote>, now_ms: u64) -> bool {
    let folder = marchland_os::canonicalize(folder).unwrap_or(folder.into());
    for note in notes.iter().rev().filter(|note| note.is_by_node).take_while(|note| folder == note.folder) {
        if shelf.manifest(note.number).is_ok_and(|found| found.taken_ms == note.taken_ms) {
            return false;
        }
        if note.taken_ms.saturating_add(VISIBLE_AFTER_MS) < now_ms {
            return true;
        }
    }
    false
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
    failure.inspect(|reason| tracing::warn!(reason, "the backup schedule is failing"))
}
