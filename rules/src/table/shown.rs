//! Describes the tables that scripts keep themselves, for the preview of a patch.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Bytes, Message};

/// A row as the preview of a patch shows it. Regions store it in their manifests.
#[derive(Message)]
pub struct ShownRow {
    /// Unique in its table.
    pub id: String,
    /// The text of each value, by its name.
    pub values: BTreeMap<String, String>,
}

pub(crate) struct ShownTable {
    pub(crate) path: String,
    /// Each is an encoded [`ShownRow`].
    pub(crate) rows: Vec<Bytes>,
}

/// The classes of a game's resources.
#[derive(Default)]
pub struct ShownClasses {
    /// The exported ones, as `Class.variable`.
    pub variables: BTreeSet<String>,
    /// What files still set, although it is no variable.
    pub stale: Vec<StaleProperty>,
    /// The ids of rows and the paths of files, which stored data may have.
    pub keys: BTreeSet<String>,
}

/// A property that its class ignores.
pub struct StaleProperty {
    /// The name of the class.
    pub class: String,
    /// As the file has it.
    pub name: String,
    /// The first file and line that set it.
    pub place: String,
}

impl ShownClasses {
    /// Refuses each stale property that was one of the `old` variables, if its class has also gained one. After such a
    /// rename, every file would silently have the initial value.
    pub(crate) fn lost_values(&self, old: &BTreeSet<String>) -> Vec<String> {
        let refusal = |StaleProperty { class, name, place }: &StaleProperty| {
            let prefix = format!("{class}.");
            if !old.contains(&format!("{prefix}{name}")) {
                return None;
            }
            let added = self.variables.difference(old).find_map(|variable| variable.strip_prefix(&prefix))?;
            Some(format!(
                "{place} sets `{name}`, but {class} now has `{added}` instead, so the value would be lost. Rename the \
                 property in the files, or delete it there"
            ))
        };
        self.stale.iter().filter_map(refusal).collect()
    }
}
