//! Follows the names and paths in scripts and resources to the files that they use.

use std::collections::{BTreeMap, BTreeSet};

use super::outline::Reference;
use super::paths::{inner_path, is_addon, is_path};
use super::{Script, Tree};

/// Files by their inner paths.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Usage<'a> {
    pub(super) scripts: BTreeSet<&'a str>,
    /// Resources and tables.
    pub(super) data: BTreeSet<&'a str>,
    /// The scripts of addons that only resources name. Many are for clients, such as that of a dialogue.
    pub(super) optional: BTreeSet<&'a str>,
}

fn starting_with<'a, V>(files: &BTreeMap<&'a str, V>, prefix: &str) -> Vec<&'a str> {
    let from = (std::ops::Bound::Included(prefix), std::ops::Bound::Unbounded);
    files.range::<str, _>(from).map(|(path, _)| *path).take_while(|path| path.starts_with(prefix)).collect()
}

impl<'a> Tree<'a> {
    /// The script, resource or table at a path.
    fn known(&self, path: Option<String>) -> Option<&'a str> {
        self.game_paths.get_key_value(path?.as_str()).map(|(path, _)| *path)
    }

    pub(super) fn target(&self, from: &str, reference: &Reference) -> Option<&'a str> {
        self.known(reference.resolve(&self.project, from))
    }

    pub(super) fn targets(&self, from: &str) -> Vec<&'a str> {
        let references = self.resources.get(from).into_iter().flat_map(|resource| &resource.references);
        references.filter_map(|reference| self.target(from, reference)).collect()
    }

    /// The files whose paths start with a text. A script can build the rest, as in `"res://items/%s.tres" % id`.
    fn named_by(&self, text: &str) -> Vec<&'a str> {
        if !is_path(text) {
            let target = self.known(self.project.uids.get(text).cloned());
            return target.into_iter().filter(|path| !self.scripts.contains_key(path)).collect();
        }
        let prefix = inner_path(text.split(['%', '{']).next().unwrap_or(text));
        let mut files = [starting_with(&self.resources, prefix), starting_with(&self.tables, prefix)].concat();
        files.retain(|path| is_addon(prefix) || !is_addon(path));
        files
    }

    fn used_by(&self, path: &str, script: &Script, follows_names: bool) -> Vec<&'a str> {
        let loaded = script.mentions.loaded.iter().filter_map(|it| self.known(self.project.resolve(path, it)));
        let mut used = Vec::from_iter(loaded);
        // A script can read the fields of a resource that it loads itself.
        used.extend(used.clone().into_iter().flat_map(|resource| self.targets(resource)));
        used.extend(script.mentions.strings.iter().flat_map(|text| self.named_by(text)));
        if follows_names {
            used.extend(script.mentions.names.iter().filter_map(|name| self.classes.get(name).copied()));
        }
        used
    }

    /// Whether a script extends one of `scripts`. Its resources can then be rows of a table.
    fn extends_any(&self, mut path: &'a str, scripts: &BTreeSet<&'a str>) -> bool {
        let mut seen = BTreeSet::new();
        while seen.insert(path) && !scripts.contains(path) {
            let Some(base) = self.scripts.get(path).and_then(|script| script.mentions.base.as_ref()) else { break };
            let base = self.classes.get(base).copied().or_else(|| self.known(self.project.resolve(path, base)));
            path = base.unwrap_or(path);
        }
        scripts.contains(path)
    }

    /// All that some scripts use. Without `follows_names`, the game's own scripts use no addon by a `class_name`.
    pub(super) fn usage(&self, roots: impl IntoIterator<Item = &'a str>, follows_names: bool) -> Usage<'a> {
        let mut usage = Usage::default();
        let mut left = Vec::from_iter(roots);
        while !left.is_empty() {
            while let Some(path) = left.pop() {
                if let Some(script) = self.scripts.get(path) {
                    if usage.scripts.insert(path) {
                        left.extend(self.used_by(path, script, follows_names || is_addon(path)));
                    }
                } else if usage.data.insert(path) {
                    let is_optional = |path: &&str| is_addon(path) && self.scripts.contains_key(path);
                    let (optional, needed): (Vec<_>, Vec<_>) = self.targets(path).into_iter().partition(is_optional);
                    usage.optional.extend(optional);
                    left.extend(needed);
                }
            }
            left.extend(usage.optional.extract_if(.., |path| self.extends_any(path, &usage.scripts)));
        }
        usage
    }
}
