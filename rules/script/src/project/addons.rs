//! Finds the addons that clients need, because the shared files use them.

use std::collections::BTreeSet;

use super::Tree;
use super::outline::Outline;
use super::paths::{ADDONS, Kind, SHARED_FOLDER, inner_path};
use crate::mistake::Mistakes;
use crate::stubs::STUBS_FOLDER;

/// What the shared files use of `rules/addons/`, also through other addons. Each is a folder such as `kit/`, or a file
/// outside any folder. The files have their paths from the game's folder.
///
/// # Errors
/// Two scripts have the same `class_name`, or two files the same `res://` path.
pub fn shared_addons(files: &[(&str, &[u8])]) -> Result<BTreeSet<String>, Mistakes> {
    let tree = Tree::of(files.iter().copied())?;
    let mut addons = BTreeSet::new();
    let mut left = vec![format!("{SHARED_FOLDER}/")];
    while let Some(start) = left.pop() {
        let inside = files.iter().filter(|(path, _)| inner_path(path).starts_with(&start));
        for target in inside.flat_map(|(path, bytes)| tree.named_in(path, bytes)) {
            if let Some(addon) = addon_of(&target)
                && addons.insert(addon.to_owned())
            {
                left.push(format!("{ADDONS}{addon}"));
            }
        }
    }
    Ok(addons)
}

/// A client has another addon in the place of the stubs.
fn addon_of(inner: &str) -> Option<&str> {
    let is_stub = inner.strip_prefix(STUBS_FOLDER).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    if is_stub { None } else { inner.strip_prefix(ADDONS)?.split_inclusive('/').next() }
}

impl Tree<'_> {
    /// The inner paths that a file names. Unlike the rules, clients also load art and scenes.
    fn named_in(&self, game_path: &str, bytes: &[u8]) -> Vec<String> {
        let path = inner_path(game_path);
        if let Some(script) = self.scripts.get(path) {
            let classes = script.mentions.names.iter().filter_map(|name| self.classes.get(name));
            let is_reference = |text: &&String| text.contains("://") || script.mentions.loaded.contains(*text);
            let references = script.mentions.strings.iter().filter(is_reference);
            let files = references.filter_map(|text| self.project.resolve(path, text));
            return classes.map(|class| (*class).to_owned()).chain(files).collect();
        }
        if !matches!(Kind::of(game_path), Some(Kind::Resource | Kind::Scene)) {
            return Vec::new();
        }
        Outline::of(bytes).references.iter().filter_map(|reference| reference.resolve(&self.project, path)).collect()
    }
}
