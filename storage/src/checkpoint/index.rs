//! The checkpoints that a folder has, and the choice of those to delete.
//!
//! A group needs its newest ones to recover. The others only give `replay` places to start from, so they are spread
//! evenly over the retained log, and over the groups.

use std::collections::{BTreeMap, BinaryHeap};

use marchland_types::{GroupId, LogIndex, Position};

use super::CheckpointOptions;

/// For each group. A replay then runs through a few percent of the retained log before it reaches its first tick.
pub(super) const KEPT_MAX: usize = 32;

pub(super) type Name = (GroupId, Position);

struct File {
    position: Position,
    /// `None` until it is measured, which would slow a start down.
    size_bytes: Option<u64>,
}

#[derive(Default)]
pub(super) struct Index {
    /// Oldest first.
    groups: BTreeMap<GroupId, Vec<File>>,
}

impl Index {
    pub fn insert(&mut self, (group, position): Name, size_bytes: Option<u64>) {
        let files = self.groups.entry(group).or_default();
        match files.binary_search_by_key(&(position.index, position.term), |it| (it.position.index, it.position.term)) {
            Ok(at) => files[at].size_bytes = size_bytes,
            Err(at) => files.insert(at, File { position, size_bytes }),
        }
    }

    pub fn remove(&mut self, (group, position): Name) {
        self.groups.entry(group).and_modify(|files| files.retain(|file| file.position != position));
    }

    pub fn newest_first(&self, group: GroupId) -> Vec<Position> {
        self.groups.get(&group).into_iter().flatten().rev().map(|file| file.position).collect()
    }

    pub fn unmeasured(&self) -> Vec<Name> {
        let all = self.groups.iter().flat_map(|(group, files)| files.iter().map(|file| (*group, file)));
        all.filter(|(_, file)| file.size_bytes.is_none()).map(|(group, file)| (group, file.position)).collect()
    }

    /// It does nothing if the file has been removed meanwhile.
    pub fn set_size(&mut self, (group, position): Name, size_bytes: u64) {
        let files = self.groups.get_mut(&group).into_iter().flatten();
        files.filter(|file| file.position == position).for_each(|file| file.size_bytes = Some(size_bytes));
    }

    /// Removes and returns the files that are not worth keeping. `purged` has the last entry of each group that the
    /// log no longer retains.
    pub fn take_surplus(&mut self, options: CheckpointOptions, purged: &BTreeMap<GroupId, LogIndex>) -> Vec<Name> {
        let keep_min = options.keep_min.max(1);
        let mut surplus = Vec::new();
        for (group, files) in &mut self.groups {
            // Without a log that continues from it, a file cannot stand in for a newer one, and only keeps erased data.
            let older = &files[..files.len().saturating_sub(1)];
            let dead = older.partition_point(|file| Some(&file.position.index) < purged.get(group));
            surplus.extend(files.drain(..dead).map(|file| (*group, file.position)));
            if files.len() > keep_min {
                surplus.extend(thin(files, keep_min).into_iter().map(|file| (*group, file.position)));
            }
        }
        let total_bytes: u64 = self.groups.values().flatten().filter_map(|file| file.size_bytes).sum();
        let mut excess_bytes = total_bytes.saturating_sub(options.retain_bytes);
        let mut by_count = BinaryHeap::from_iter(self.groups.iter().map(|(group, files)| (files.len(), *group)));
        while let Some((count, group)) = by_count.pop().filter(|(count, _)| excess_bytes > 0 && *count > keep_min) {
            let oldest = self.groups.entry(group).or_default().remove(0);
            excess_bytes = excess_bytes.saturating_sub(oldest.size_bytes.unwrap_or(0));
            surplus.push((group, oldest.position));
            by_count.push((count - 1, group));
        }
        surplus
    }
}

/// Removes the files that leave the smallest gaps, until [`KEPT_MAX`] remain.
fn thin(files: &mut Vec<File>, keep_min: usize) -> Vec<File> {
    // An earlier release can have left thousands, for which the search below would take quadratic time.
    let stride = (files.len() / KEPT_MAX).max(1);
    let mut is_dropped = (0..).map(|at| at % stride != 0);
    let mut removed = Vec::from_iter(files.extract_if(..files.len() - keep_min, |_| is_dropped.next() == Some(true)));
    while files.len() > KEPT_MAX {
        let gap = |at: &usize| files[at + 1].position.index.0 - files[at - 1].position.index.0;
        let Some(at) = (1..files.len() - keep_min).min_by_key(gap) else { break };
        removed.push(files.remove(at));
    }
    removed
}
