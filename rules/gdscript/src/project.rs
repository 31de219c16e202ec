//! The files of a Godot project other than its scripts, and how one file names another.

use std::collections::BTreeMap;
use std::sync::Arc;

/// What scripts and resources can refer to, apart from scripts. A path is the part after `res://`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Project {
    /// The path of each `uid://…`.
    pub uids: BTreeMap<String, String>,
    /// The text of each `.tres` and `.json` file, by its path.
    pub resources: BTreeMap<String, Arc<str>>,
    /// Leaves the id out of the path of an embedded resource. Godot can choose another id when it saves the file.
    pub hides_embedded_ids: bool,
}

impl Project {
    /// The path that the file `from` means by a `res://` path, a `uid://` or a relative path. The file need not exist.
    /// `None` for an unknown uid.
    #[must_use]
    pub fn resolve(&self, from: &str, reference: &str) -> Option<String> {
        if reference.starts_with("uid://") {
            return self.uids.get(reference).cloned();
        }
        let joined = reference.strip_prefix("res://").map_or_else(|| format!("{from}/../{reference}"), str::to_owned);
        let mut parts = Vec::new();
        for part in joined.split('/').filter(|part| !matches!(*part, "" | ".")) {
            if part != ".." || parts.pop().is_none() {
                parts.push(part);
            }
        }
        Some(parts.join("/"))
    }
}
