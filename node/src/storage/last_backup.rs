//! The world's backups and its last `verify`, as tools have reported them to this node.
//!
//! The file `last-backup` in the data folder has the time of the newest backup, and `backup-notes` has the rest. Only
//! `health`, a metric and the console depend on them, so a damaged file counts as empty.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use marchland_admin::backup::add_note;
use marchland_proto::cluster::{BackupNote, Journal, VerifyNote};
use marchland_region::Executor;
use marchland_storage::disk::{Disk, read_small_file, replace_file};
use marchland_types::GroupId;
use marchland_types::seam::Clock;
use prost::Message;
use tokio::sync::{oneshot, watch};

pub(crate) const FILES: [&str; 2] = ["last-backup", "backup-notes"];
const FILE_MAX_BYTES: u64 = 1 << 20;
/// A report that is this far in the future was made under a wrong clock.
const AHEAD_MAX_MS: u64 = 60_000;

/// Clones share what they know.
#[derive(Clone, Default)]
pub(crate) struct LastBackup {
    /// The newest backup's Unix time in milliseconds, or 0 if none is known, and the notes.
    known: watch::Sender<(u64, Journal)>,
    /// Its monotonic time, if it was reported since this node started.
    taken: watch::Sender<Option<Duration>>,
}

impl LastBackup {
    /// Returns the time of the newest backup. A time of 0 only asks for that.
    pub(crate) fn note(&self, taken_ms: u64, clock: &impl Clock) -> u64 {
        let now_ms = clock.wall_ms();
        // A time in the future would hide every later backup.
        let taken_ms = taken_ms.min(now_ms);
        self.known.send_modify(|(newest, _)| {
            if taken_ms != 0 && !(taken_ms..=now_ms).contains(newest) {
                *newest = taken_ms;
                self.taken.send_replace(clock.monotonic().checked_sub(Duration::from_millis(now_ms - taken_ms)));
            }
        });
        self.known.borrow().0
    }

    pub(crate) fn describe(&self, note: BackupNote, now_ms: u64) {
        self.known.send_modify(|(_, notes)| match note.verified {
            Some(verified) => notes.verified = Some(VerifyNote { at_ms: now_ms, ..verified }),
            None => {
                let latest_ms = now_ms.max(note.taken_ms).saturating_add(AHEAD_MAX_MS);
                notes.backups.retain(|known| known.taken_ms <= latest_ms);
                add_note(&mut notes.backups, note);
            }
        });
    }

    pub(crate) fn notes(&self) -> Journal {
        self.known.borrow().1.clone()
    }

    /// The Unix time of the newest backup that a node took, or 0.
    pub(crate) fn by_node_ms(&self) -> u64 {
        self.known.borrow().1.backups.iter().rfind(|note| note.is_by_node).map_or(0, |note| note.taken_ms)
    }

    /// `None` if no backup is known, or only one whose time is in the future.
    pub(crate) fn age(&self, clock: &impl Clock) -> Option<Duration> {
        let taken_ms = Some(self.known.borrow().0).filter(|taken_ms| *taken_ms != 0)?;
        match *self.taken.borrow() {
            Some(taken) => Some(clock.monotonic().saturating_sub(taken)),
            None => clock.wall_ms().checked_sub(taken_ms).map(Duration::from_millis),
        }
    }

    /// Reads the files and keeps them up to date, with the background jobs of `group`. Runs until it is dropped.
    pub(crate) async fn keep(self, disk: impl Disk, executor: impl Executor, data: PathBuf, group: GroupId) {
        let paths = FILES.map(|file| data.join(file));
        let [time, notes] = paths.each_ref().map(|it| read_small_file(&disk, it, FILE_MAX_BYTES).unwrap_or_default());
        let time = String::from_utf8_lossy(&time).trim().parse().unwrap_or(0);
        let mut written = (time, Journal::decode(&notes[..]).unwrap_or_default());
        self.known.send_modify(|(newest, notes)| {
            *newest = time.max(*newest);
            written.1.backups.iter().for_each(|note| add_note(&mut notes.backups, note.clone()));
            notes.verified = notes.verified.take().or(written.1.verified.clone());
        });
        let mut known = self.known.subscribe();
        while let Ok(changed) = known.wait_for(|known| *known != written).await.map(|known| known.clone()) {
            written = changed;
            let contents = [format!("{}\n", written.0).into_bytes(), written.1.encode_to_vec()];
            let (disk, paths, (done, result)) = (disk.clone(), paths.clone(), oneshot::channel());
            let write = move || paths.iter().zip(contents).try_for_each(|(to, bytes)| replace_file(&disk, to, &bytes));
            // A job that is not taken drops its sender.
            let _ = executor.submit_background(group, Box::new(move || drop(done.send(write()))));
            if let Err(error) = result.await.map_err(io::Error::other).flatten() {
                tracing::warn!(%error, path = %data.display(), "cannot save the time of the last backup");
            }
        }
    }
}
