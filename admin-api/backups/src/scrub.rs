//! Checks that stored backups are still there and unchanged. It needs no secret key.
//!
//! Every step lists the store, which shows missing and truncated files at once. It then reads a few files, so that
//! corruption is found without downloading every backup each time.

use std::collections::{BTreeMap, BTreeSet};

use crate::checks::{Checks, checks_name};
use crate::inventory::Inventory;
use crate::shelf::manifest_name;
use crate::store::CHUNKS;
use crate::{Condition, Manifest, Shelf, ShelfError};

/// What each of a step's two passes reads of a small world.
const STEP_BYTES: u64 = 1 << 20;
/// Stores also charge for requests, so a smaller file counts as this.
const FILE_MIN_BYTES: u64 = STEP_BYTES / 32;
/// At one step a minute, a large world's newest backup is read within a day, and all of them within a week.
const STEPS_FOR_NEWEST: u64 = 24 * 60;
const STEPS_FOR_ALL: u64 = 7 * STEPS_FOR_NEWEST;
/// Bounds the file if something keeps deleting backups.
const VANISHED_MAX: usize = 1000;

/// How much a step reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effort {
    /// Only lists and manifests. Nothing is written.
    List,
    /// The next few files.
    Paced,
    /// Every file.
    Full,
}

/// The result of a step.
#[derive(Debug, Default)]
pub struct Report {
    /// By number.
    pub backups: BTreeMap<u32, Condition>,
    /// The backups of all worlds that something other than Marchland has removed.
    pub vanished: BTreeSet<u32>,
    /// Why the results could not be stored, as in a store that is full or read-only.
    pub not_saved: Option<ShelfError>,
}

impl Report {
    /// The backups that cannot be restored, each with the reason.
    pub fn damaged(&self) -> impl DoubleEndedIterator<Item = (u32, &str)> {
        self.backups.iter().filter_map(|(number, condition)| match condition {
            Condition::Damaged { damage } => Some((*number, damage.as_str())),
            Condition::Intact { .. } | Condition::Unchecked => None,
        })
    }
}

/// The scrub of one world's backups. Keeping it between steps saves reading their manifests again.
pub struct Scrub {
    /// The name of its [`Checks`].
    file: String,
    inventory: Inventory,
}

/// Where a step has left the two passes, and whether each chunk that it read was right.
struct Progress {
    position: String,
    newest_position: String,
    results: BTreeMap<String, bool>,
}

impl Shelf {
    /// Takes one step for every world in the store.
    pub fn scrub(&self, effort: Effort, now_ms: u64) -> Result<Report, ShelfError> {
        let mut files = self.checks_names()?;
        files.extend(self.readable()?.iter().map(|(_, manifest)| checks_name(manifest)));
        let mut all = Report { backups: self.damaged_manifests()?, ..Report::default() };
        for file in files {
            let report = Scrub { file, inventory: Inventory::default() }.step(self, effort, now_ms)?;
            all.backups.extend(report.backups);
            all.vanished.extend(report.vanished);
            all.not_saved = all.not_saved.or(report.not_saved);
        }
        Ok(all)
    }

    /// They may be of any world, and they stop every world's clean-up.
    fn damaged_manifests(&self) -> Result<BTreeMap<u32, Condition>, ShelfError> {
        let errors = self.summaries()?.into_iter().filter_map(|(number, manifest)| Some((number, manifest.err()?)));
        let damaged = errors.filter(|(_, error)| matches!(error, ShelfError::Damaged(..)));
        Ok(damaged.map(|(number, error)| (number, Condition::Damaged { damage: error.to_string() })).collect())
    }

    /// `None` if it is damaged or gone.
    pub(crate) fn usable_manifest(&self, number: u32) -> Result<Option<Manifest>, ShelfError> {
        match self.manifest(number) {
            Err(error) if error.is_damage() => Ok(None),
            manifest => manifest.map(Some),
        }
    }
}

impl Scrub {
    /// `world` is one of the world's manifests, or the draft of one.
    #[must_use]
    pub fn of(world: &Manifest) -> Self {
        Self { file: checks_name(world), inventory: Inventory::default() }
    }

    /// Continues where the last step of any node has stopped.
    pub fn step(&mut self, shelf: &Shelf, effort: Effort, now_ms: u64) -> Result<Report, ShelfError> {
        let mut report = Report { vanished: shelf.vanished()?, ..Report::default() };
        let mut checks = shelf.checks(&self.file)?;
        // Manifests before chunks, or a new backup would seem to lack its chunks.
        let own = self.load(shelf)?;
        let sizes = shelf.sizes(CHUNKS)?;
        self.inventory.share_repairs(&mut checks);
        if effort != Effort::List {
            if effort == Effort::Full {
                checks.position.clear();
            }
            let began_ms = if checks.position.is_empty() { now_ms } else { checks.pass_began_ms };
            let progress = self.read(shelf, effort, &own, &sizes, &checks)?;
            let file = self.file.clone();
            let mut record = |checks: &mut Checks| {
                self.record(checks, &progress, began_ms);
                expect(checks, &own, &report.vanished);
            };
            record(&mut checks);
            report.not_saved = shelf.update_checks(&file, record).err();
        }
        report.backups = self.inventory.judge(&sizes, &checks);
        if report.damaged().next().is_some() {
            // A clean-up may have deleted them meanwhile.
            let numbers = shelf.numbers()?;
            report.backups.retain(|number, _| numbers.binary_search(number).is_ok());
        }
        report.backups.extend(shelf.damaged_manifests()?);
        Ok(report)
    }

    /// Brings the inventory up to date, and returns the summaries of the world's backups.
    fn load(&mut self, shelf: &Shelf) -> Result<BTreeMap<u32, Manifest>, ShelfError> {
        let own = BTreeMap::from_iter(shelf.readable()?.into_iter().filter(|(_, it)| checks_name(it) == self.file));
        let new = self.inventory.keep_only(&own);
        for (number, manifest) in shelf.each(new, |number| (*number, shelf.usable_manifest(*number))) {
            if let Some(manifest) = manifest? {
                self.inventory.add(number, &manifest);
            }
        }
        Ok(own)
    }

    fn read(
        &self,
        shelf: &Shelf,
        effort: Effort,
        own: &BTreeMap<u32, Manifest>,
        sizes: &BTreeMap<String, u64>,
        checks: &Checks,
    ) -> Result<Progress, ShelfError> {
        let chunks = |is_wanted: &dyn Fn(&str) -> bool| {
            let wanted = sizes.iter().filter(|(name, _)| self.inventory.has(name) && is_wanted(name));
            BTreeMap::from_iter(wanted.map(|(name, size)| (name.clone(), *size)))
        };
        let mut all = chunks(&|_| true);
        let manifests = shelf.manifest_sizes()?.into_iter().filter(|(number, _)| own.contains_key(number));
        all.extend(manifests.map(|(number, size)| (manifest_name(number), size)));
        // An operator may have put a good copy in the place of a corrupt chunk.
        let urgent = chunks(&|name| self.inventory.is_in_newest(name) || checks.corrupt.contains(name));

        let mut due = BTreeSet::new();
        let steps = if effort == Effort::Full { 1 } else { STEPS_FOR_ALL };
        let position = advance(&all, &checks.position, steps, &mut due);
        let newest_position = advance(&urgent, &checks.newest_position, STEPS_FOR_NEWEST, &mut due);

        // The shelf drops the summary of a manifest that it finds damaged, and then lists it as unreadable.
        let manifests = own.keys().copied().filter(|number| due.remove(&manifest_name(*number))).collect();
        shelf.each(manifests, |number| shelf.usable_manifest(*number).map(drop)).collect::<Result<(), _>>()?;
        let verify = |name: &String| {
            let bytes = shelf.fetch(&format!("{CHUNKS}{name}"))?;
            Ok((name.clone(), bytes.is_some_and(|bytes| self.inventory.accepts(name, &bytes))))
        };
        let results = shelf.each(Vec::from_iter(due), verify).collect::<Result<_, ShelfError>>()?;
        Ok(Progress { position, newest_position, results })
    }

    fn record(&mut self, checks: &mut Checks, progress: &Progress, pass_began_ms: u64) {
        self.inventory.share_repairs(checks);
        checks.corrupt.extend(progress.results.keys().cloned());
        checks.corrupt.retain(|name| self.inventory.has(name) && progress.results.get(name) != Some(&true));
        checks.position.clone_from(&progress.position);
        checks.newest_position.clone_from(&progress.newest_position);
        checks.pass_began_ms = pass_began_ms;
        if progress.position.is_empty() {
            checks.checked_ms = pass_began_ms;
        }
    }
}

/// Adds one step's share of the files after `position` to `due`. Returns the new position, which is empty at the end.
fn advance(files: &BTreeMap<String, u64>, position: &str, steps: u64, due: &mut BTreeSet<String>) -> String {
    let cost = |size: &u64| FILE_MIN_BYTES.max(*size);
    let mut budget = STEP_BYTES.max(files.values().map(cost).sum::<u64>().div_ceil(steps));
    let mut last = position;
    for (name, size) in files.iter().filter(|(name, _)| name.as_str() > position) {
        if budget == 0 {
            return last.to_owned();
        }
        budget = budget.saturating_sub(cost(size));
        due.insert(name.clone());
        last = name;
    }
    String::new()
}

/// Notes the nodes' new backups, so that their disappearance is noticed.
fn expect(checks: &mut Checks, own: &BTreeMap<u32, Manifest>, vanished: &BTreeSet<u32>) {
    let is_new_file = checks.world.is_empty();
    for (number, backup) in own.iter().filter(|(_, it)| it.is_by_node()) {
        if *number > checks.last_number || is_new_file {
            if backup.steady_ms.is_none() {
                checks.expected.retain(|number| own.contains_key(number));
            }
            checks.expected.insert(*number);
            checks.last_number = checks.last_number.max(*number);
            checks.world = backup.source().name;
        }
    }
    for number in vanished.iter().rev().skip(VANISHED_MAX) {
        checks.expected.remove(number);
    }
}
