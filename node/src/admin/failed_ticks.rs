//! Keeps the ticks in which handlers have failed, and serves them to `marchland replay --failure`.
//!
//! A region does nothing for it but log the failure. The newest checkpoint before it, the entries since then and the
//! files of their rules are copied in the background. A service's leader hands over the job's arguments instead. Only a
//! real process collects failures, so this needs no seams.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::ensure;
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use marchland_admin::failed_tick::{FILE_MAX_BYTES, FailureId, encode};
use marchland_admin::files::to_bundle;
use marchland_proto::storage::{CheckpointHeader, FailedTick, KeptCommand, KeptFailure, KeptRules};
use marchland_raft::{Payload, logged_entry};
use marchland_region::RunningEntry;
use marchland_region_core::{RulesId, rules_given_by, skipped_by};
use marchland_storage::checkpoint::Checkpoints;
use marchland_storage::disk::{Disk, DiskFile, RealDisk};
use marchland_storage::folder::checkpoints_dir;
use marchland_storage::log::SharedLog;
use marchland_storage::raft_log::RaftLog;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, LogIndex};
use prost::Message;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::NodeAdmin;
use crate::metrics::failures::Occasion;
use crate::settings::NodeSettings;
use crate::storage::failed_ticks::{id_of, rules_of};
use crate::storage::failure_text::is_kept_message;
use crate::storage::sweeper::log_retention;

const PIECE_BYTES: u64 = 256 << 10;
/// Without a deadline for erased data.
const AGE_MAX: Duration = Duration::from_hours(8 * 24);
/// A mistake that recurs gets a newer tick after this part of the retention, so that a finding's id never expires soon.
const RENEWALS: u64 = 8;
const EXPIRE_EVERY: Duration = Duration::from_secs(10);
/// For each mistake. An attempt to keep it reads a whole checkpoint, and its command would otherwise flood the log.
const AGAIN_AFTER_MS: u64 = 60_000;

/// It subscribes to the failures at once, because a node that starts applies its log again.
pub(crate) struct Keeper<C> {
    admin: Weak<NodeAdmin<C>>,
    failures: mpsc::Receiver<(String, Occasion)>,
    data: PathBuf,
    max_bytes: u64,
    /// That of the log, whose data the files hold. The sweeper's deadline therefore covers them.
    age_max_ms: u64,
}

fn age_max_ms(erase_within: Option<Duration>) -> u64 {
    erase_within.map_or(AGE_MAX, log_retention).as_millis() as u64
}

#[expect(clippy::disallowed_methods, reason = "the disk blocks, and the simulation keeps no failed ticks")]
async fn on_disk<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(io::Error::other)
}

impl<C: Clock> Keeper<C> {
    pub(crate) fn new(admin: &Arc<NodeAdmin<C>>, settings: &NodeSettings) -> Self {
        Self {
            admin: Arc::downgrade(admin),
            failures: admin.failures.subscribe(),
            data: settings.data.clone(),
            max_bytes: settings.checkpoints.retain_bytes.min(FILE_MAX_BYTES),
            age_max_ms: age_max_ms(settings.erase_within),
        }
    }

    /// For a node that has started. It runs until the node is gone.
    pub(crate) async fn run(mut self) {
        let (mut is_loaded, mut seen_at) = (false, BTreeMap::new());
        let mut next = None;
        while let Some(admin) = self.admin.upgrade() {
            let (ticks, now_ms, age_max_ms) = (admin.failed_ticks.clone(), admin.clock.wall_ms(), self.age_max_ms);
            admin.failures.expire(age_max_ms);
            let tidied = on_disk(move || {
                if !is_loaded {
                    ticks.load(&RealDisk)?;
                }
                ticks.expire(&RealDisk, now_ms, age_max_ms)
            });
            let tidied = tidied.await.flatten();
            is_loaded = tidied.is_ok();
            if let Err(error) = tidied {
                tracing::warn!(%error, "cannot delete the old ticks of failed handlers");
            }
            let renew_after_ms = age_max_ms / RENEWALS;
            seen_at.retain(|_, at_ms: &mut u64| now_ms.abs_diff(*at_ms) < AGAIN_AFTER_MS.min(renew_after_ms));
            if let Some((text, occasion)) = next.take()
                && let failure = describe(&admin, text, &occasion)
                && let Entry::Vacant(unseen) = seen_at.entry((failure.id, is_kept_message(&failure.text)))
            {
                unseen.insert(now_ms);
                let (id, group) = (FailureId(failure.id), GroupId(failure.group));
                if admin.failed_ticks.wants(&failure, now_ms.saturating_sub(renew_after_ms))
                    && let Err(error) = self.keep(&admin, failure.clone(), occasion).await
                {
                    tracing::warn!(%group, "cannot keep the tick of a failed handler: {error:#}");
                }
                if admin.failed_ticks.file_of(id).is_some() {
                    tracing::info!(%group, failure = failure.text, "to replay this failure, run `{}`", id.command());
                }
            }
            drop(admin);
            let pause = EXPIRE_EVERY.min(Duration::from_millis(renew_after_ms));
            next = timeout(pause, self.failures.recv()).await.ok().flatten();
        }
    }

    async fn keep(&self, admin: &NodeAdmin<C>, failure: KeptFailure, occasion: Occasion) -> anyhow::Result<()> {
        let Some(groups) = admin.groups.get() else { return Ok(()) };
        let (data, log) = (self.data.clone(), groups.log.clone());
        let mut tick = match occasion {
            Occasion::Entry(entry) => on_disk(move || collect(&data, &log, entry)).await??,
            Occasion::Job(job) => FailedTick { job: Some(job.run.to_kept()), ..FailedTick::default() },
        };
        let first = tick.checkpoint.iter().map(|it| RulesId::from((it.rules_version, it.content_hash)));
        let later = tick.commands.iter().filter_map(|command| rules_given_by(&command.entry, true));
        let mut versions = Vec::new();
        for rules in BTreeSet::from_iter(first.chain(later).chain([rules_of(&failure)])) {
            versions.push((rules, groups.library.files_of(rules).await?));
        }
        let (ticks, data, max_bytes) = (admin.failed_ticks.clone(), self.data.clone(), self.max_bytes);
        let reserve_bytes = admin.reserve_bytes;
        on_disk(move || {
            for (RulesId { rules_version, content_hash }, files) in versions {
                if !files.is_empty() {
                    tick.rules.push(KeptRules { rules_version, content_hash, bundle: to_bundle(&files).into() });
                }
            }
            let file = encode(&FailedTick { failure: Some(failure.clone()), ..tick });
            // The log stops at the reserve, and this must not take it there.
            ensure!(RealDisk.free_bytes(&data)? > 2 * reserve_bytes + file.len() as u64, "the disk is nearly full");
            Ok(ticks.add(&RealDisk, failure, &file, max_bytes)?)
        })
        .await?
    }
}

fn describe<C: Clock>(admin: &NodeAdmin<C>, text: String, occasion: &Occasion) -> KeptFailure {
    let (group, rules, has_hung) = match occasion {
        Occasion::Entry(entry) => (entry.group, entry.rules, entry.has_hung),
        Occasion::Job(job) => (job.group, job.rules, job.run.conditions.is_abandoned),
    };
    KeptFailure {
        id: id_of(group.world(), rules, &text).0,
        text,
        at_ms: admin.clock.wall_ms(),
        group: group.0,
        rules_version: rules.rules_version,
        content_hash: rules.content_hash,
        build: admin.version.to_owned(),
        has_hung,
    }
}

/// The state and the commands that lead to an entry.
fn collect(
    data: &Path,
    log: &SharedLog,
    RunningEntry { group, index, .. }: RunningEntry,
) -> anyhow::Result<FailedTick> {
    let checkpoints = Checkpoints::looked_at(RealDisk, &checkpoints_dir(data));
    let before = checkpoints.candidates(group)?.into_iter().find(|info| info.position.index < index);
    let first = before.as_ref().map_or(LogIndex(0), |info| info.position.index.next());
    // An order to skip an entry stands later in the log, maybe after the failure.
    let end = log.state(group).last.map_or(index, |last| last.index).next();
    let entries = log.entries(group, first..end);
    ensure!(entries.first().is_some_and(|it| it.position.index == first), "the log no longer has entry {first}");
    let mut tick = FailedTick::default();
    for logged in &entries {
        if let Payload::Command(entry) = logged_entry(logged)?.payload {
            if let Some(about) = skipped_by(&entry)
                && let Some(command) = tick.commands.iter_mut().rfind(|command| command.index == about.0)
            {
                command.is_skipped = about < index;
            }
            tick.commands.push(KeptCommand { index: logged.position.index.0, entry, is_skipped: false });
        }
    }
    tick.commands.retain(|command| command.index <= index.0);
    if let Some(info) = before {
        let reader = checkpoints.read(&info)?;
        tick.checkpoint = Some(CheckpointHeader::decode(reader.header().meta.clone())?);
        tick.state = reader.body()?.concat().into();
    }
    Ok(tick)
}

/// The file stays open, so a newer tick that replaces it does not disturb the stream.
pub(super) fn read(path: PathBuf) -> BoxStream<'static, io::Result<Bytes>> {
    let next = move |(file, offset): (Option<<RealDisk as Disk>::File>, u64)| {
        let path = path.clone();
        let piece = move || {
            let file = file.map_or_else(|| RealDisk.open(&path), Ok)?;
            let mut piece = vec![0; PIECE_BYTES.min(file.len()?.saturating_sub(offset)) as usize];
            file.read_exact_at(&mut piece, offset)?;
            let end = offset + piece.len() as u64;
            io::Result::Ok((end > offset).then(|| (Bytes::from(piece), (Some(file), end))))
        };
        async { on_disk(piece).await? }
    };
    stream::try_unfold((None, 0), next).boxed()
}

#[cfg(test)]
mod tests {
    use marchland_proto::cluster::HandlerFailure;

    use super::*;
    use crate::config::{StorageConfig, period_ms};
    use crate::storage::failed_ticks::FailedTicks;

    #[test]
    fn a_tick_expires_after_eight_days_and_is_then_offered_to_no_replay() {
        const EIGHT_DAYS_MS: u64 = 8 * 24 * 3_600_000;
        let configured = Duration::from_millis(period_ms(&StorageConfig::default().erase_within));
        for erase_within in [Some(configured), None] {
            let data = tempfile::tempdir().unwrap();
            let ticks = FailedTicks::new(data.path());
            let failure = KeptFailure { id: 7, text: "dig failed: no ore".into(), at_ms: 5, ..KeptFailure::default() };
            let logged = HandlerFailure { text: failure.text.clone(), ..HandlerFailure::default() };
            ticks.add(&RealDisk, failure, b"a tick", u64::MAX).unwrap();
            let file = ticks.file_of(FailureId(7)).unwrap();
            let after = |age_ms: u64| {
                ticks.expire(&RealDisk, 5 + age_ms, age_max_ms(erase_within)).unwrap();
                let listed = ticks.complete(vec![logged.clone()]).iter().any(|it| it.failure == 7);
                [listed, ticks.file_of(FailureId(7)).is_some(), RealDisk.exists(&file).unwrap()]
            };
            assert_eq!([after(EIGHT_DAYS_MS), after(EIGHT_DAYS_MS + 1)], [[true; 3], [false; 3]]);
        }
    }
}
