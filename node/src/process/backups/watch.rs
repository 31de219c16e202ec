//! Watches the store between backups. The writer scrubs it, and the other nodes check that they could take over.

use std::collections::BTreeSet;
use std::time::Duration;

use marchland_admin::backup::{Condition, Effort, History, Manifest, Origin, Scrub, ShelfError, draft};
use marchland_proto::cluster::{BackupChecks, BackupNote};
use marchland_types::seam::Clock;

use super::{Runner, guarded};

/// Slightly more than the default interval of backups, so that the step after each backup is the only one.
const CHECK_EVERY: Duration = Duration::from_secs(65);
/// So that `health` soon shows a repair.
const RECHECK_AFTER: Duration = Duration::from_secs(3);
/// By default, an NFS client may not see a new file for this long.
const VISIBLE_AFTER_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 3_600_000;

#[derive(Default)]
pub(super) struct StoreWatch {
    /// A draft of the world's manifest. Its identity and lineage cannot change while the node runs.
    world: Option<Manifest>,
    /// Only while this node is the writer, because it holds the names of all chunks.
    scrub: Option<Scrub>,
    was_in_charge: bool,
    /// Monotonic time.
    next: Duration,
}

impl StoreWatch {
    pub(super) fn check_soon(&mut self) {
        self.next = Duration::ZERO;
    }

    /// Learns which world this is. It must precede the first backup, or a store that was emptied would look new.
    pub(super) fn identify(&mut self, runner: &Runner) {
        if self.world.is_some() {
            return;
        }
        self.world = runner.runtime.block_on(async { draft(&runner.cluster()).await.ok() });
        if let Some((world, last)) = self.world.as_ref().zip(reports(runner).first())
            && last.folder == location(runner)
            && !runner.is_local
        {
            runner.destination.shelf.expect(world, last.number);
        }
    }

    pub(super) fn check_if_due(&mut self, runner: &Runner, is_in_charge: bool) {
        let clock = &runner.admin.clock;
        if clock.monotonic() < self.next && is_in_charge == self.was_in_charge {
            return;
        }
        self.was_in_charge = is_in_charge;
        let mut left_over = Vec::new();
        let checks = if is_in_charge {
            guarded(|| self.step(runner))
        } else {
            self.scrub = None;
            guarded(|| {
                left_over = expire_left_over(runner)?;
                runner.destination.shelf.probe(runner.node).map(|()| None)
            })
        };
        let lacks_backups = checks.is_ok() && !is_in_charge && !runner.is_local && lacks_backups(runner);
        let is_settled = checks.as_ref().is_ok_and(|it| it.is_some() == is_in_charge) && !lacks_backups;
        self.next = clock.monotonic() + if is_settled { CHECK_EVERY.min(2 * runner.every) } else { RECHECK_AFTER };
        runner.state.send_modify(|runs| {
            if let Ok(Some(BackupChecks { damaged, vanished, damage, .. })) = &checks
                && damaged.len() + vanished.len()
                    > runs.checks.as_ref().map_or(0, |it| it.damaged.len() + it.vanished.len())
            {
                tracing::error!(?damaged, ?vanished, damage, "stored backups cannot be restored");
            }
            runs.lacks_backups = lacks_backups;
            runs.left_over = left_over;
            runs.store_error = checks.as_ref().err().cloned();
            runs.checks = checks.ok().flatten();
        });
    }

    fn step(&mut self, runner: &Runner) -> Result<Option<BackupChecks>, ShelfError> {
        self.identify(runner);
        let Some(world) = &self.world else { return Ok(None) };
        let shelf = &runner.destination.shelf;
        let scrub = self.scrub.get_or_insert_with(|| Scrub::of(world));
        let report = scrub.step(shelf, Effort::Paced, runner.admin.clock.wall_ms())?;
        let mut checks = BackupChecks { vanished: Vec::from_iter(report.vanished), ..BackupChecks::default() };
        for (number, condition) in report.backups {
            match condition {
                Condition::Intact { checked_ms } => {
                    checks.intact.push(number);
                    checks.checked_ms = Some(checked_ms.min(checks.checked_ms.unwrap_or(u64::MAX)));
                }
                Condition::Damaged { damage } => {
                    checks.damaged.push(number);
                    checks.damage = damage;
                }
                Condition::Unchecked => checks.unchecked.push(number),
            }
        }
        if let Some(last) = reports(runner).first() {
            let all = shelf.readable()?;
            let history = History::new(&all);
            checks.overdue = history.overdue(last.number, runner.keep_days).iter().map(|it| it.number).collect();
            checks.overdue.sort_unstable();
            checks.rivals = history.rivals(last.number).iter().map(|it| it.number).collect();
            checks.rivals.sort_unstable();
        }
        Ok(Some(checks))
    }
}

/// The store as reports of backups name it.
fn location(runner: &Runner) -> String {
    let location = runner.destination.shelf.location();
    marchland_os::canonicalize(location).as_deref().unwrap_or(location).display().to_string()
}

/// The backups that nodes have reported, newest first.
fn reports(runner: &Runner) -> Vec<BackupNote> {
    runner.admin.last_backup.notes().backups.into_iter().rev().filter(|note| note.is_by_node).collect()
}

/// Deletes the backups on this node's own disk that are past `keep_days`, and returns the others. No schedule expires
/// them once another node has taken over, and they would keep erased players for ever.
fn expire_left_over(runner: &Runner) -> Result<Vec<u32>, ShelfError> {
    if !runner.is_local {
        return Ok(Vec::new());
    }
    let shelf = &runner.destination.shelf;
    let mut own = shelf.named_like(&runner.world)?;
    own.retain(|(_, manifest)| manifest.origin != Origin::Command);
    let last_ms = reports(runner).first().map_or(0, |note| note.taken_ms);
    let (expired, kept) = split_left_over(&own, last_ms, runner.keep_days);
    if !expired.is_empty() {
        shelf.delete(&expired, runner.admin.clock.wall_ms())?;
    }
    Ok(kept)
}

/// The expired backups, and the others. None is left over until the world's last one, at `last_ms`, is elsewhere.
fn split_left_over(own: &[(u32, Manifest)], last_ms: u64, keep_days: u32) -> (BTreeSet<u32>, Vec<u32>) {
    let mut expired = BTreeSet::new();
    let mut kept = Vec::new();
    if own.iter().all(|(_, manifest)| manifest.taken_ms < last_ms) {
        for (number, manifest) in own {
            if last_ms - manifest.taken_ms > u64::from(keep_days) * DAY_MS {
                expired.insert(*number);
            } else {
                kept.push(*number);
            }
        }
    }
    (expired, kept)
}

/// Detects a folder that is local to each machine, or another server with a bucket of the same name.
fn lacks_backups(runner: &Runner) -> bool {
    let is_visible_by_now =
        |note: &BackupNote| note.taken_ms.saturating_add(VISIBLE_AFTER_MS) < runner.admin.clock.wall_ms();
    let is_there = |note: &BackupNote| {
        runner.destination.shelf.manifest(note.number).is_ok_and(|found| found.taken_ms == note.taken_ms)
    };
    let reports = reports(runner);
    // Earlier ones went to a previous destination.
    let mut current = reports.iter().take_while(|note| note.folder == reports[0].folder);
    current.find(|note| is_visible_by_now(note)).is_some_and(|settled| !is_there(&reports[0]) && !is_there(settled))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_backups_expire_only_while_newer_ones_are_elsewhere() {
        let own = [1, 20].map(|day| (day, Manifest { taken_ms: u64::from(day) * DAY_MS, ..Manifest::default() }));
        assert_eq!(split_left_over(&own, 20 * DAY_MS, 7), ([].into(), vec![]));
        assert_eq!(split_left_over(&own, 21 * DAY_MS, 7), ([1].into(), vec![20]));
        assert_eq!(split_left_over(&own, 28 * DAY_MS, 7), ([1, 20].into(), vec![]));
    }
}
