//! Combines what regions report about an upgrade. `world upgrade` and `TestWorld` share it.

use std::collections::BTreeMap;
use std::fmt;

use marchland_types::text::printable;

pub use crate::cluster::{PatchChange, PatchItem, PatchSubject};

/// A published file with the game's name. Publications of release 0.2.0 lack it, and are read as that release did.
pub const GAME_FILE: &str = "rules.game";
/// A published file that the rules before have written for their successor.
pub const PAST_FILE: &str = "rules.past";
/// An empty published file, which marks earlier rules that come back.
pub const BACK_FILE: &str = "rules.back";

/// The changes of a whole world's content, ordered by subject and name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Patch {
    /// Each has the counts of all regions.
    pub items: Vec<PatchItem>,
}

impl FromIterator<PatchItem> for Patch {
    fn from_iter<I: IntoIterator<Item = PatchItem>>(reports: I) -> Self {
        let mut items = BTreeMap::<_, PatchItem>::new();
        for mut report in reports {
            let sum = items.entry((report.subject, report.name.clone())).or_default();
            if report.change >= sum.change {
                std::mem::swap(sum, &mut report);
            }
            sum.characters += report.characters;
            sum.entities += report.entities;
            sum.goods = sum.goods.saturating_add(report.goods);
        }
        Self { items: items.into_values().filter(|item| item.change() != PatchChange::Unknown).collect() }
    }
}

impl Patch {
    /// One line, such as `1 asset renamed, 2 objects moved`.
    #[must_use]
    pub fn summary(&self) -> String {
        let mut counts = BTreeMap::<_, usize>::new();
        for item in self.items.iter().filter(|item| item.subject() != PatchSubject::Note) {
            *counts.entry((item.subject(), item.change())).or_default() += 1;
        }
        let part =
            |((subject, change), count)| format!("{count} {subject}{} {change}", if count == 1 { "" } else { "s" });
        Vec::from_iter(counts.into_iter().map(part)).join(", ")
    }
}

/// One line for each item, with its details below it.
impl fmt::Display for Patch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for item in &self.items {
            let name = printable(&item.name);
            match item.subject() {
                PatchSubject::Note => write!(f, "note: {name}")?,
                subject => write!(f, "{subject} {name}: {}", item.change())?,
            }
            let counts = [("characters", item.characters), ("entities", item.entities), ("goods", item.goods)];
            let counts = counts.iter().filter(|(_, count)| *count > 0).map(|(what, count)| format!("{what}: {count}"));
            match Vec::from_iter(counts).join(", ").as_str() {
                "" => writeln!(f)?,
                counts => writeln!(f, " ({counts})")?,
            }
            item.details.iter().try_for_each(|detail| writeln!(f, "    {}", printable(detail)))?;
        }
        Ok(())
    }
}

impl fmt::Display for PatchSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format!("{self:?}").to_lowercase())
    }
}

impl fmt::Display for PatchChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format!("{self:?}").to_lowercase())
    }
}
