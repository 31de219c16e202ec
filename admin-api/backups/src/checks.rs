//! The file in which a world's scrub keeps its progress and results, for the next writer and for `backup list`.
//!
//! No backup depends on it. If it is lost, the scrub starts over. Updates read the file just before they replace it, so
//! two writers rarely lose one, and the result is only repeated work or a false alarm.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::PoisonError;

use marchland_types::text;
use serde::{Deserialize, Serialize};

use crate::checksum::{checksum, seal, unseal};
use crate::{Manifest, Shelf, ShelfError, Source, Stored};

const PREFIX: &str = "checks-";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Checks {
    /// The world's name, in case all of its manifests vanish.
    pub(crate) world: String,
    /// The nodes' backups that Marchland has not deleted.
    pub(crate) expected: BTreeSet<u32>,
    /// The highest number that was ever expected. Writers do not use it again.
    pub(crate) last_number: u32,
    /// The chunks that had the wrong content when they were last read.
    pub(crate) corrupt: BTreeSet<String>,
    /// Encryption gives other bytes each time, so a repaired chunk no longer matches older manifests.
    pub(crate) repaired: BTreeMap<String, BTreeSet<Stored>>,
    /// The last file that the current pass has read.
    pub(crate) position: String,
    /// The same for the faster pass over the newest backup.
    pub(crate) newest_position: String,
    pub(crate) pass_began_ms: u64,
    /// When the last complete pass began. Every file has been read since.
    pub(crate) checked_ms: u64,
}

/// Stands in for a file that was lost, or could not be updated.
#[derive(Default)]
pub(crate) struct Remembered {
    last: Checks,
    is_unsaved: bool,
    deleted: BTreeSet<u32>,
}

/// All lineages of a world share one file. Each copy has its own.
pub(crate) fn checks_name(world: &Manifest) -> String {
    let key = match &world.identity {
        Some(identity) if !world.is_copy => identity.clone(),
        _ => {
            let Source { cluster, id, name, .. } = world.source();
            format!("{} {id} {name} {}", cluster.unwrap_or_default(), world.is_copy)
        }
    };
    format!("{PREFIX}{}.json", &checksum(key.as_bytes())[..16])
}

impl Shelf {
    pub(crate) fn checks_names(&self) -> Result<BTreeSet<String>, ShelfError> {
        Ok(self.names(PREFIX)?.iter().filter(|it| it.ends_with(".json")).map(|it| format!("{PREFIX}{it}")).collect())
    }

    fn remembered<T>(&self, name: &str, with: impl FnOnce(&mut Remembered) -> T) -> T {
        with(self.checks.lock().unwrap_or_else(PoisonError::into_inner).entry(name.to_owned()).or_default())
    }

    pub(crate) fn checks(&self, name: &str) -> Result<Checks, ShelfError> {
        let decode = |bytes: Vec<u8>| Checks::deserialize(unseal(&text::decode(&bytes).ok()?).ok()?).ok();
        let stored = self.fetch(name)?.and_then(decode);
        Ok(self.remembered(name, |remembered| {
            let mut checks = stored.unwrap_or_else(|| remembered.last.clone());
            checks.expected.retain(|number| !remembered.deleted.contains(number));
            if remembered.is_unsaved {
                checks.corrupt.extend(remembered.last.corrupt.iter().cloned());
            }
            checks
        }))
    }

    pub(crate) fn update_checks(&self, name: &str, change: impl FnOnce(&mut Checks)) -> Result<(), ShelfError> {
        let mut checks = self.checks(name)?;
        change(&mut checks);
        let saved = self.call(name, |store, name| store.put(name, &seal(&checks)));
        self.remembered(name, |remembered| {
            remembered.last = checks;
            remembered.is_unsaved = saved.is_err();
            if saved.is_ok() {
                remembered.deleted.clear();
            }
        });
        saved
    }

    /// Records that these backups are deleted on purpose.
    pub(crate) fn forget(&self, name: &str, numbers: &BTreeSet<u32>) -> Result<(), ShelfError> {
        self.remembered(name, |remembered| remembered.deleted.extend(numbers));
        self.update_checks(name, |_| {})
    }

    /// Passes on a node's own record of its world's last backup, in case the whole store was emptied since.
    pub fn expect(&self, world: &Manifest, number: u32) {
        self.remembered(&checks_name(world), |Remembered { last, .. }| {
            if last.last_number == 0 {
                last.expected.insert(number);
                last.last_number = number;
            }
        });
    }

    /// Includes the files that only this process remembers.
    fn all_checks(&self) -> Result<BTreeMap<String, Checks>, ShelfError> {
        let mut names = self.checks_names()?;
        names.extend(self.checks.lock().unwrap_or_else(PoisonError::into_inner).keys().cloned());
        names.into_iter().map(|name| self.checks(&name).map(|checks| (name, checks))).collect()
    }

    /// The highest number that any world has used. A vanished backup can only be put back while its number is free.
    pub(crate) fn last_number(&self) -> Result<u32, ShelfError> {
        let recorded = self.all_checks()?.values().map(|checks| checks.last_number).max();
        Ok(recorded.max(self.numbers()?.pop()).unwrap_or(0))
    }

    /// The backups of all worlds that something other than Marchland has removed.
    pub fn vanished(&self) -> Result<BTreeSet<u32>, ShelfError> {
        Ok(self.losses()?.into_values().flat_map(|checks| checks.expected).collect())
    }

    /// Each world's file by its name, with only the vanished backups left in `expected`.
    pub(crate) fn losses(&self) -> Result<BTreeMap<String, Checks>, ShelfError> {
        let mut all = self.all_checks()?;
        let present = self.summaries()?;
        for (name, Checks { expected, last_number, .. }) in &mut all {
            for (number, manifest) in &present {
                expected.remove(number);
                // A node of version 0.1.0 does not record what it deletes.
                let is_by_old_node =
                    |it: &Manifest| it.is_by_node() && it.steady_ms.is_none() && checks_name(it) == *name;
                if number > last_number && manifest.as_ref().is_ok_and(is_by_old_node) {
                    expected.clear();
                }
            }
            if !expected.is_empty() {
                // They may have expired since the first read.
                *expected = &*expected & &self.checks(name)?.expected;
            }
        }
        Ok(all)
    }
}
