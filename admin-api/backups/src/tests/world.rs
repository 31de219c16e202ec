//! A stand-in for a cluster, which uses the store as a node and `restore` do.

use std::cell::Cell;
use std::sync::{Arc, Mutex, MutexGuard};

use super::memory::{Files, shelf};
use super::*;

pub(super) const KEEP_DAYS: u32 = 14;

/// A bucket, and the true time.
#[derive(Default)]
pub(super) struct Site {
    files: Arc<Mutex<Files>>,
    elapsed_ms: Cell<u64>,
    last_id: Cell<u64>,
}

pub(super) struct World<'a> {
    site: &'a Site,
    pub(super) draft: Manifest,
    pub(super) keys: PublicKeys,
    pub(super) keep_days: u32,
    pub(super) clock_error_ms: i64,
    shelf: Shelf,
    scrub: Scrub,
}

impl Site {
    pub(super) fn now_ms(&self) -> u64 {
        20_000 * DAY_MS + self.elapsed_ms.get()
    }

    pub(super) fn files(&self) -> MutexGuard<'_, Files> {
        self.files.lock().unwrap()
    }

    /// As a new process sees the bucket.
    pub(super) fn shelf(&self) -> Shelf {
        shelf(&self.files, |_| true)
    }

    fn new_id(&self) -> String {
        self.last_id.update(|id| id + 1);
        lineage_name(self.last_id.get())
    }

    fn start(&self, draft: Manifest) -> World<'_> {
        let scrub = Scrub::of(&draft);
        World {
            site: self,
            draft,
            keys: PublicKeys::default(),
            keep_days: KEEP_DAYS,
            clock_error_ms: 0,
            shelf: self.shelf(),
            scrub,
        }
    }

    pub(super) fn bootstrap(&self, machine: &str, has_identity: bool) -> World<'_> {
        let identity = has_identity.then(|| self.new_id());
        self.start(Manifest { identity, sound: true, ..manifest(&configured(machine), Vec::new()) })
    }

    pub(super) fn restore(&self, number: u32, machine: &str) -> World<'_> {
        self.elapsed_ms.update(|ms| ms + 1000);
        let shelf = self.shelf();
        let all = shelf.readable().unwrap();
        let mut draft = shelf.manifest(number).unwrap();
        let last_ms = History::new(&all).after(number).first().map_or(0, |last| last.manifest.taken_ms);
        draft.forks.push(Fork {
            lineage: draft.lineage.replace(self.new_id()).unwrap(),
            backup: Some(number),
            cut: Some(draft.cut),
            at_ms: self.now_ms().max(last_ms).max(draft.taken_ms),
            addresses: vec![draft.members[0].grpc.clone()],
        });
        draft.era = Some(self.now_ms().max(draft.taken_ms).max(draft.era.unwrap_or(0) + 1));
        draft.members = configured(machine).members;
        self.start(draft)
    }

    pub(super) fn choose(&self, machine: &str, at_ms: Option<u64>) -> Result<u32, ShelfError> {
        self.shelf().choose_at(Wanted::Configured(&configured(machine)), at_ms)
    }
}

fn configured(machine: &str) -> Source {
    running(live(), "original", machine)
}

impl World<'_> {
    fn clock_ms(&self) -> u64 {
        self.site.now_ms().saturating_add_signed(self.clock_error_ms)
    }

    pub(super) fn fail_over(&mut self) {
        self.shelf = self.site.shelf();
        self.scrub = Scrub::of(&self.draft);
    }

    /// One chunk never changes, and the other always does.
    pub(super) fn state(&self) -> [String; 2] {
        let Manifest { identity, lineage, cut, .. } = &self.draft;
        ["asleep".into(), format!("{identity:?} {lineage:?} {cut}")]
    }

    pub(super) fn back_up(&mut self, origin: Origin, after_ms: u64) -> Result<u32, ShelfError> {
        self.site.elapsed_ms.update(|ms| ms + after_ms);
        self.draft.cut += 1;
        self.draft.taken_ms = self.clock_ms();
        let mut writer = Writer::begin(&self.shelf, &self.keys, origin, self.clock_ms())?;
        let mut write = || {
            writer.prepare(&self.draft, Duration::from_millis(after_ms))?;
            let [asleep, awake] = self.state();
            // Like a delta, which names its base's chunks without having their content.
            let base = writer.base().map(|base| (base.chain.unwrap(), base.groups[0].chunks[0].clone()));
            let (mut chain, asleep) = match base {
                Some(base) => base,
                None => (Chain { began_ms: self.draft.taken_ms, ..Chain::default() }, writer.put(asleep.into())?),
            };
            chain.length += 1;
            let groups = vec![GroupState::new(GroupId(1), 0, vec![asleep, writer.put(awake.into())?])];
            let chain = (origin != Origin::Command).then_some(chain);
            let mut manifest = Manifest { groups, origin, chain, ..self.draft.clone() };
            writer.commit(&mut manifest).map(|(number, _)| (number, manifest))
        };
        let written = write();
        let made = written.as_ref().ok().map(|(_, manifest)| manifest);
        let retention = if origin == Origin::Command { Retention::All } else { Retention::Days(self.keep_days) };
        writer.retain(retention, made).unwrap();
        // A damaged manifest stops the sweep, but not the backup.
        assert!(writer.finish(retention, made).err().is_none_or(|error| error.is_damage()));
        written.map(|(number, _)| number)
    }

    /// Follows the schedule, and returns the last backup.
    pub(super) fn run(&mut self, backups: u32, every_ms: u64) -> u32 {
        let mut last = 0;
        for _ in 0..backups {
            last = self.back_up(Origin::Schedule, every_ms).unwrap();
            self.scrub(Effort::Paced);
        }
        last
    }

    pub(super) fn scrub(&mut self, effort: Effort) -> Report {
        let now_ms = self.clock_ms();
        self.scrub.step(&self.shelf, effort, now_ms).unwrap()
    }
}
