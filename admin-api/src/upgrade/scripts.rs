//! Finds the scripts and resources that a publish changes. Regions know only one digest of all scripts together.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Serialize;

use super::upload::{Responding, get};
use crate::client::AdminNode;
use crate::files::read_list;

/// A published file with a line for each script and resource: its digest, a space, and its path.
const SCRIPT_LIST: &str = "rules.list";

/// What a publish does to a script. Comments and layout do not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the names describe the variants")]
pub enum ScriptChange {
    Added,
    Changed,
    Removed,
}

impl fmt::Display for ScriptChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Added => "added",
            Self::Changed => "changed",
            Self::Removed => "removed",
        })
    }
}

/// Compares two versions, given by their lists of files. Empty if either has no list of scripts.
pub(super) async fn changes(nodes: &[Responding<'_>], old: u64, new: u64) -> BTreeMap<String, ScriptChange> {
    for Responding { node, .. } in nodes {
        if let Some(old) = script_list(node, old).await
            && let Some(new) = script_list(node, new).await
        {
            return compare(&old, &new);
        }
    }
    BTreeMap::new()
}

async fn script_list(node: &AdminNode, files: u64) -> Option<String> {
    let listed = read_list(&get(node, files).await?).ok()?.into_iter().find(|file| file.path == SCRIPT_LIST)?;
    String::from_utf8(get(node, listed.digest).await?).ok()
}

fn digests_by_path(list: &str) -> BTreeMap<&str, &str> {
    list.lines().filter_map(|line| line.split_once(' ')).map(|(digest, path)| (path, digest)).collect()
}

fn compare(old: &str, new: &str) -> BTreeMap<String, ScriptChange> {
    let [old, new] = [old, new].map(digests_by_path);
    let change_of = |path: &str| match (old.get(path), new.get(path)) {
        (None, _) => Some(ScriptChange::Added),
        (_, None) => Some(ScriptChange::Removed),
        (before, after) => (before != after).then_some(ScriptChange::Changed),
    };
    let paths = BTreeSet::from_iter(old.keys().chain(new.keys()).copied());
    paths.into_iter().filter_map(|path| Some((path.to_owned(), change_of(path)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_scripts_that_differ_are_named() {
        let changes = compare("1 a.gd\n2 my shop.gd\n3 old.gd\n", "1 a.gd\n4 my shop.gd\n3 new.gd\n");
        let lines = Vec::from_iter(changes.iter().map(|(path, change)| format!("{path}: {change}")));
        assert_eq!(lines, ["my shop.gd: changed", "new.gd: added", "old.gd: removed"]);
    }
}
