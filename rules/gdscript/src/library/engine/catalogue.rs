//! The name and the base of every class of Godot 4.6, whether or not it is supported.
//!
//! `catalogue.txt` has a line for each class that `godot --dump-extension-api` lists.

use std::collections::BTreeMap;
use std::sync::LazyLock;

static BASES: LazyLock<BTreeMap<&str, Option<&str>>> = LazyLock::new(|| {
    let lines = include_str!("catalogue.txt").lines().map(|line| line.split(' '));
    lines.filter_map(|mut words| Some((words.next()?, words.next()))).collect()
});

pub(crate) fn has(name: &str) -> bool {
    BASES.contains_key(name)
}

/// Each class other than `Object`, with its base.
pub(super) fn subclasses() -> impl Iterator<Item = (&'static str, &'static str)> {
    BASES.iter().filter_map(|(name, base)| Some((*name, (*base)?)))
}

/// A class, and then its bases. It is empty if Godot has no such class.
pub(crate) fn lineage(name: &str) -> impl Iterator<Item = &'static str> + use<> {
    std::iter::successors(BASES.get_key_value(name).map(|(name, _)| *name), |name| *BASES.get(name)?)
}

pub(crate) fn inherits(name: &str, base: &str) -> bool {
    lineage(name).any(|it| it == base)
}
