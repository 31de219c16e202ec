//! What operators see of the backup schedule, and their requests to it. `process/backups.rs` runs it.

use std::sync::mpsc::SyncSender;

use marchland_admin::backup::is_url;
use marchland_proto::cluster::{BackupChecks, BackupReply, BackupSchedule, Trouble, TroubleKind};
use marchland_raft::Role;
use marchland_types::GroupId;
use marchland_types::seam::Clock;
use tokio::sync::{oneshot, watch};

use super::NodeAdmin;
use crate::config::{BackupConfig, Outside};

/// A backup is overdue after two intervals and this. One interval is spare, because a node can miss a report.
const GRACE_MS: u64 = 60_000;

pub(crate) struct Schedule {
    pub(crate) config: BackupConfig,
    /// The fingerprint of `encrypt_to`.
    pub(crate) keys: String,
    pub(crate) runs_in_copy: bool,
    pub(crate) requests: SyncSender<oneshot::Sender<BackupReply>>,
    pub(crate) state: watch::Sender<Runs>,
}

#[derive(Default)]
pub(crate) struct Runs {
    pub(crate) is_running: bool,
    /// The node has requested a last backup, and exits after it.
    pub(crate) is_stopping: bool,
    /// Why this node may not bootstrap a world yet.
    pub(crate) bootstrap_waits_for: Option<String>,
    /// Why this node's last one failed, and the time of the newest backup that it knew afterwards.
    pub(crate) failure: Option<(String, u64)>,
    /// This node's `backup.to` lacks the backups that other nodes have written.
    pub(crate) lacks_backups: bool,
    /// Why the last probe or step of the scrub failed.
    pub(crate) store_error: Option<String>,
    pub(crate) checks: Option<BackupChecks>,
    /// The backups that this node wrote to its own disk while it stood in for another.
    pub(crate) left_over: Vec<u32>,
}

impl<C: Clock> NodeAdmin<C> {
    fn usable_schedule(&self) -> Option<&Schedule> {
        if self.waits_for().is_some() || self.members.is_outside() {
            return None;
        }
        let schedule = self.schedule.get()?;
        (schedule.runs_in_copy || !self.members.registry.roster().is_copy).then_some(schedule)
    }

    pub(crate) fn bootstrap_waits_for(&self) -> Option<String> {
        self.schedule.get()?.state.borrow().bootstrap_waits_for.clone()
    }

    /// `None` unless this node may write backups.
    pub(crate) fn backup_schedule(&self) -> Option<BackupSchedule> {
        let Schedule { config, keys, state, .. } = self.usable_schedule()?;
        let is_in_charge = if config.is_local() {
            // Leadership moves, which would scatter the backups over all machines.
            (&self.members.active() & &self.members.heard()).first() == Some(&self.node)
        } else {
            let directory = self.hosted(GroupId::directory(self.world));
            directory.is_some_and(|(raft, _)| matches!(raft.status().role, Role::Leader(_)))
        };
        let runs = state.borrow();
        let checks = if is_in_charge {
            runs.checks.clone()
        } else if runs.left_over.is_empty() {
            None
        } else {
            Some(BackupChecks { overdue: runs.left_over.clone(), ..BackupChecks::default() })
        };
        Some(BackupSchedule {
            to: config.to.display().to_string(),
            every_ms: config.every_ms(),
            keep_days: config.keep_days,
            is_encrypted: !config.encrypt_to.is_empty(),
            is_local: config.is_local(),
            is_in_charge,
            is_running: runs.is_running,
            keys: keys.clone(),
            checks,
            store_error: runs.store_error.clone().unwrap_or_default(),
        })
    }

    /// It does not depend on the schedule's thread, which may hang on a disk.
    pub(super) fn backup_trouble(&self) -> Option<Trouble> {
        let trouble = |kind: TroubleKind, detail| Trouble {
            kind: kind.into(),
            name: "the backup schedule".into(),
            detail,
            failure: 0,
        };
        if !self.schedule.get()?.runs_in_copy && self.members.registry.roster().is_copy {
            return Some(trouble(TroubleKind::Muted, Outside::Backups.name().into()));
        }
        let (Schedule { config, state, .. }, last_ms) = (self.usable_schedule()?, self.last_backup.by_node_ms());
        // A later backup by another node clears it.
        let failure = state.borrow().failure.clone().filter(|(_, known_ms)| *known_ms == last_ms).map(|(why, _)| why);
        let uptime_ms = self.clock.monotonic().saturating_sub(self.started).as_millis() as u64;
        let is_overdue = self.clock.wall_ms().abs_diff(last_ms).min(uptime_ms) > 2 * config.every_ms() + GRACE_MS;
        let overdue = is_overdue.then(|| format!("one is due every {}, and the last two are overdue", config.every));
        let unshared = state.borrow().lacks_backups.then(|| {
            let remedy = if is_url(&config.to) { "use the same endpoint" } else { "mount the same folder" };
            format!("on some node, {} lacks the latest backups: all must {remedy}", config.to.display())
        });
        Some(trouble(TroubleKind::Backup, failure.or(overdue).or(unshared)?))
    }

    pub(super) async fn request_backup(&self) -> BackupReply {
        let (done, reply) = oneshot::channel();
        drop(self.usable_schedule().map(|schedule| schedule.requests.try_send(done)));
        let error = "it has no usable [backup] section, or too many requests are waiting".into();
        reply.await.unwrap_or(BackupReply { error, ..BackupReply::default() })
    }
}
