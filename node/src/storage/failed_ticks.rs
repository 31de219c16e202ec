//! The folder `failures` of a data folder: one [file](marchland_admin::failed_tick) for each mistake of the rules.
//!
//! A busy world purges its log within hours, so a failed tick is copied out of it. Each replica keeps its own copy,
//! under an id that follows from the mistake and not from the tick. Any of them can therefore serve a finding's id.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use marchland_admin::failed_tick::{FailureId, START_BYTES, failure_of};
use marchland_admin::files::digest;
use marchland_proto::cluster::HandlerFailure;
use marchland_proto::storage::KeptFailure;
use marchland_region_core::RulesId;
use marchland_storage::disk::{Disk, DiskFile, create_dir_synced, replace_file};
use marchland_types::WorldId;

use super::failure_text::{handler_in, is_kept_message, mistake, same_handler};
use crate::metrics::failures::TEXT_MAX_BYTES;

const FOLDER: &str = "failures";
const FILES_MAX: usize = 64;
/// Of one handler in one version of the rules. A text that quotes a player would otherwise displace all others.
const MISTAKES_MAX: usize = 4;

/// Clones share it. The methods with a [`Disk`] block, and only one task may call them.
#[derive(Clone)]
pub(crate) struct FailedTicks {
    folder: PathBuf,
    /// Oldest first, each with the size of its file.
    kept: Arc<Mutex<Vec<(KeptFailure, u64)>>>,
}

pub(crate) fn rules_of(failure: &KeptFailure) -> RulesId {
    (failure.rules_version, failure.content_hash).into()
}

pub(crate) fn id_of(world: WorldId, rules: RulesId, text: &str) -> FailureId {
    FailureId((digest(format!("{world} {rules} {}", mistake(text)).as_bytes()) as u32).max(1))
}

impl FailedTicks {
    /// It is empty until it is [loaded](Self::load).
    pub(crate) fn new(data: &Path) -> Self {
        Self { folder: data.join(FOLDER), kept: Arc::default() }
    }

    fn kept(&self) -> MutexGuard<'_, Vec<(KeptFailure, u64)>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn path(&self, id: u32) -> PathBuf {
        self.folder.join(FailureId(id).to_string())
    }

    /// `None` if the tick is not kept.
    pub(crate) fn file_of(&self, id: FailureId) -> Option<PathBuf> {
        self.kept().iter().any(|(kept, _)| kept.id == id.0).then(|| self.path(id.0))
    }

    fn newest(&self, is_wanted: impl Fn(&KeptFailure) -> bool) -> Option<FailureId> {
        self.kept().iter().rfind(|(kept, _)| is_wanted(kept)).map(|(kept, _)| FailureId(kept.id))
    }

    /// The newest tick with the mistake of this text.
    pub(crate) fn of_mistake(&self, text: &str) -> Option<FailureId> {
        let wanted = mistake(&text[..text.floor_char_boundary(TEXT_MAX_BYTES)]);
        self.newest(|kept| mistake(&kept.text) == wanted)
    }

    /// The newest tick with this mistake, or else with another one of the same handler.
    pub(crate) fn of_handler(&self, text: &str) -> Option<FailureId> {
        self.of_mistake(text).or_else(|| self.newest(|kept| same_handler(&kept.text, text)))
    }

    /// The newest job from which the handler with this name has not returned.
    pub(crate) fn of_hang(&self, name: &str) -> Option<FailureId> {
        self.newest(|kept| kept.has_hung && same_handler(&kept.text, name))
    }

    /// The newest tick in which these rules have failed on a message. Those of earlier rules have been retried.
    pub(crate) fn of_kept_message(&self, rules: RulesId) -> Option<FailureId> {
        self.newest(|kept| rules_of(kept) == rules && is_kept_message(&kept.text))
    }

    /// Gives the logged failures their ids, and adds those that only the folder remembers.
    pub(crate) fn complete(&self, mut logged: Vec<HandlerFailure>) -> Vec<HandlerFailure> {
        for failure in &mut logged {
            failure.failure = self.of_mistake(&failure.text).map_or(0, |id| id.0);
        }
        for (KeptFailure { id, text, at_ms, .. }, _) in self.kept().iter().rev() {
            if logged.iter().all(|failure| failure.failure != *id) {
                logged.push(HandlerFailure { text: text.clone(), last_ms: *at_ms, count: 1, failure: *id });
            }
        }
        logged
    }

    /// Whether a failure adds anything to those that were kept since `since_ms`.
    pub(crate) fn wants(&self, new: &KeptFailure, since_ms: u64) -> bool {
        let (name, all) = (handler_in(&new.text), self.kept());
        let recent = || all.iter().map(|(kept, _)| kept).filter(|kept| kept.at_ms >= since_ms);
        let has_rules = |kept: &&KeptFailure| rules_of(kept) == rules_of(new);
        // The finding about kept messages needs a tick in which one was kept.
        let is_covered = |kept: &KeptFailure| is_kept_message(&kept.text) || !is_kept_message(&new.text);
        !recent().any(|kept| kept.id == new.id && is_covered(kept))
            && recent().filter(has_rules).filter(|kept| handler_in(&kept.text) == name).count() < MISTAKES_MAX
    }

    /// Lists the folder. Unfinished and damaged files are deleted, because they would never expire.
    pub(crate) fn load(&self, disk: &impl Disk) -> io::Result<()> {
        let mut all = Vec::new();
        for path in if disk.exists(&self.folder)? { disk.list(&self.folder)? } else { Vec::new() } {
            let file = disk.open(&path)?;
            let size_bytes = file.len()?;
            let mut start = vec![0; size_bytes.min(START_BYTES as u64) as usize];
            file.read_exact_at(&mut start, 0)?;
            drop(file);
            match failure_of(&start) {
                Some(failure) if self.path(failure.id) == path => all.push((failure, size_bytes)),
                Some(_) | None => disk.remove(&path)?,
            }
        }
        all.sort_by_key(|(failure, _)| failure.at_ms);
        *self.kept() = all;
        Ok(())
    }

    /// Adds or replaces a file, and deletes the oldest ones so that all fit into `max_bytes`.
    pub(crate) fn add(&self, disk: &impl Disk, failure: KeptFailure, file: &[u8], max_bytes: u64) -> io::Result<()> {
        let size_bytes = file.len() as u64;
        let Some(room_bytes) = max_bytes.checked_sub(size_bytes) else {
            return Err(io::Error::other(format!("its {size_bytes} bytes exceed storage.retain_mb")));
        };
        let mut others = self.kept().clone();
        others.retain(|(kept, _)| kept.id != failure.id);
        while others.len() >= FILES_MAX || others.iter().map(|(_, size_bytes)| size_bytes).sum::<u64>() > room_bytes {
            self.remove(disk, others.remove(0).0.id)?;
        }
        create_dir_synced(disk, &self.folder)?;
        if let Err(error) = replace_file(disk, &self.path(failure.id), file) {
            // That deletes the part which was written.
            return self.load(disk).and(Err(error));
        }
        others.push((failure, size_bytes));
        *self.kept() = others;
        Ok(())
    }

    /// Deletes the files that are too old. After a change of the clock, that includes those from the far future.
    pub(crate) fn expire(&self, disk: &impl Disk, now_ms: u64, age_max_ms: u64) -> io::Result<()> {
        let all = self.kept().clone();
        let mut old = all.iter().filter(|(kept, _)| now_ms.abs_diff(kept.at_ms) > age_max_ms);
        old.try_for_each(|(kept, _)| self.remove(disk, kept.id))
    }

    fn remove(&self, disk: &impl Disk, id: u32) -> io::Result<()> {
        if disk.exists(&self.path(id))? {
            disk.remove(&self.path(id))?;
        }
        self.kept().retain(|(kept, _)| kept.id != id);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use marchland_admin::failed_tick::encode;
    use marchland_proto::storage::FailedTick;
    use marchland_region_core::MESSAGE_KEPT;
    use marchland_storage::disk::RealDisk;

    use super::*;

    fn failure(text: &str, at_ms: u64) -> KeptFailure {
        let id = id_of(WorldId(1), RulesId::default(), text).0;
        KeptFailure { id, text: text.into(), at_ms, ..KeptFailure::default() }
    }

    /// Each file has a little over 1,000 bytes.
    fn add(ticks: &FailedTicks, failure: &KeptFailure, max_bytes: u64) -> io::Result<()> {
        let tick = FailedTick { failure: Some(failure.clone()), state: vec![0; 1000].into(), ..FailedTick::default() };
        ticks.add(&RealDisk, failure.clone(), &encode(&tick), max_bytes)
    }

    fn on_disk(data: &Path) -> Vec<String> {
        let ticks = FailedTicks::new(data);
        ticks.load(&RealDisk).unwrap();
        ticks.complete(Vec::new()).into_iter().map(|failure| failure.text).collect()
    }

    #[test]
    fn an_id_names_the_mistake_and_not_the_entity() {
        let id = |text| failure(text, 0).id;
        assert_eq!(id("a failed: entity 7 at -3 (main.gd:14)"), id("a failed: entity 812 at 40 (main.gd:14)"));
        assert_ne!(id("a failed: entity 7 (main.gd:14)"), id("a failed: entity 7 (main.gd:15)"));
        assert_ne!(id_of(WorldId(1), (1, 2).into(), "a"), id_of(WorldId(1), (1, 3).into(), "a"));
        assert_eq!(
            handler_in("tame failed and was rolled back: no"),
            handler_in("tame has failed: no; 3 more have failed")
        );
    }

    #[test]
    fn all_reports_of_a_failure_share_one_tick() {
        let data = tempfile::tempdir().unwrap();
        let ticks = FailedTicks::new(data.path());
        let cause = "assertion failed: no ore, in give (rules/main.gd:9)";
        let undone = format!("gift failed and was rolled back: {cause}");
        let texts =
            [format!("rules/main.gd::give has failed: {cause}"), format!("Gift{MESSAGE_KEPT}: {undone}"), undone];
        let reports = texts.each_ref().map(|text| failure(text, 1));
        let is_kept = |it: &KeptFailure| ticks.wants(it, 0) && add(&ticks, it, u64::MAX).is_ok();
        assert_eq!(reports.each_ref().map(is_kept), [true, true, false]);
        assert!(!ticks.wants(&reports[1], 0));
        assert_eq!(on_disk(data.path()), [texts[1].as_str()]);
        let id = Some(FailureId(reports[0].id));
        assert_eq!(texts.each_ref().map(|text| ticks.of_mistake(text)), [id; 3]);
        assert_eq!([ticks.of_kept_message(RulesId::default()), ticks.of_handler("gift has failed: other")], [id; 2]);
    }

    #[test]
    fn one_handler_cannot_displace_the_others() {
        let data = tempfile::tempdir().unwrap();
        let ticks = FailedTicks::new(data.path());
        let failures = ["a", "a", "b", "c", "d", "e"].map(|name| failure(&format!("say failed: no {name}"), 10));
        let is_kept = |it: &KeptFailure| ticks.wants(it, 0) && add(&ticks, it, u64::MAX).is_ok();
        assert_eq!(failures.each_ref().map(is_kept), [true, false, true, true, true, false]);
        assert!(ticks.wants(&failure("buy failed: no a", 10), 0), "another handler");
        assert!(ticks.wants(&failures[0], 11), "a newer tick replaces an old one");
        assert_eq!(ticks.of_handler("say failed: no a"), Some(FailureId(failures[0].id)));
        assert_eq!(ticks.of_handler("say failed: no e"), Some(FailureId(failures[4].id)));
        assert_eq!(ticks.of_handler("buy failed: no a"), None);
    }

    #[test]
    fn a_finding_gets_only_a_tick_that_shows_its_cause() {
        let data = tempfile::tempdir().unwrap();
        let ticks = FailedTicks::new(data.path());
        let hang = KeptFailure { has_hung: true, ..failure("bid failed and was rolled back: it hangs", 1) };
        let message = failure(&format!("Gift{MESSAGE_KEPT}: no room"), 2);
        for kept in [&hang, &message, &failure("bid failed and was rolled back: no gold", 3)] {
            add(&ticks, kept, u64::MAX).unwrap();
        }
        assert_eq!([ticks.of_hang("bid"), ticks.of_hang("sell")], [Some(FailureId(hang.id)), None]);
        let of_rules = [RulesId::default(), (0, 1).into()].map(|rules| ticks.of_kept_message(rules));
        assert_eq!(of_rules, [Some(FailureId(message.id)), None]);
    }

    #[test]
    fn the_folder_is_bounded_in_size_and_age() {
        let data = tempfile::tempdir().unwrap();
        let ticks = FailedTicks::new(data.path());
        for (text, at_ms) in [("a", 1), ("b", 2), ("c", 3), ("b", 4), ("d", 5)] {
            add(&ticks, &failure(text, at_ms), 3500).unwrap();
        }
        assert!(add(&ticks, &failure("large", 6), 1000).is_err());
        std::fs::write(data.path().join("failures/00000001.part"), "a player's name").unwrap();
        assert_eq!(on_disk(data.path()), ["d", "b", "c"]);
        ticks.expire(&RealDisk, 14, 10).unwrap();
        assert_eq!(on_disk(data.path()), ["d", "b"]);
        assert_eq!(std::fs::read_dir(data.path().join(FOLDER)).unwrap().count(), 2);
    }
}
