//! Sorts a store's backups into branches, and finds out which branch continues which.
//!
//! ```text
//! original  1 ─ 2 ─ 3 ─ 4                         ended before the restore, so `b` succeeds it
//! b             └────────── 5 ─ 6 ───── 8 ─ 10    a head
//! c                             └── 7 ─── 9       also a head, because `b` kept running
//! ```
//!
//! Backups are ordered by their numbers and cuts. A wrong clock can leave a branch without a successor, so that an
//! operator has to choose.

use std::collections::BTreeMap;
use std::fmt;

use crate::source::ORIGINAL;
use crate::{Fork, Manifest, Source};

/// The number of a backup that has not been written yet.
const DRAFT: u32 = u32::MAX;
/// Backups that begin this close together can take the same cut, or their cuts in the other order.
const CONCURRENT_MS: u64 = 30_000;

/// A backup in a [`History`].
#[derive(Clone, Copy, Debug)]
pub struct Backup<'a> {
    /// Its number in the store.
    pub number: u32,
    /// Usually only a summary, without groups and chunks.
    pub manifest: &'a Manifest,
}

impl fmt::Display for Backup<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { number, manifest } = self;
        write!(f, "backup {number} of {}: {} characters, ", manifest.taken(), manifest.characters)?;
        write!(f, "{} accounts, {}", manifest.accounts.unwrap_or(0), manifest.source())?;
        if let Some(member) = manifest.members.first() {
            write!(f, " at {}", member.grpc.escape_debug())?;
        }
        if let Some(parent) = manifest.forks.last().and_then(|fork| fork.backup) {
            write!(f, ", restored from backup {parent}")?;
        }
        if manifest.is_copy { f.write_str(", a copy") } else { Ok(()) }
    }
}

/// Backups of one lineage, each of which shares a machine with the one before.
pub(crate) struct Branch<'a> {
    /// That of its last backup.
    pub(crate) source: Source,
    /// By number, and never empty.
    backups: Vec<Backup<'a>>,
}

impl PartialEq for Branch<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.first().number == other.first().number
    }
}

impl<'a> Branch<'a> {
    pub(crate) fn first(&self) -> Backup<'a> {
        self.backups[0]
    }

    pub(crate) fn last(&self) -> Backup<'a> {
        self.backups[self.backups.len() - 1]
    }

    /// The backups in the store, in the order of their states. A slow backup can get its number after a later one.
    pub(crate) fn written(&self) -> Vec<Backup<'a>> {
        let mut written = Vec::from_iter(self.backups.iter().copied().filter(|it| it.number != DRAFT));
        written.sort_by_key(|it| (it.manifest.cut, it.manifest.taken_ms));
        written
    }

    pub(crate) fn by_nodes(&self) -> Vec<Backup<'a>> {
        self.written().into_iter().filter(|it| it.manifest.is_by_node()).collect()
    }

    pub(crate) fn forks(&self) -> &'a [Fork] {
        &self.last().manifest.forks
    }

    pub(crate) fn is_copy(&self) -> bool {
        self.last().manifest.is_copy
    }

    fn identity(&self) -> Option<&String> {
        self.last().manifest.identity.as_ref()
    }

    pub(crate) fn is_restored(&self) -> bool {
        self.source.lineage.as_ref().is_some_and(|lineage| lineage != ORIGINAL)
    }

    fn has_lineage_of(&self, manifest: &Manifest, source: &Source) -> bool {
        self.identity() == manifest.identity.as_ref()
            && self.source.lineage == source.lineage
            && !self.source.is_named_otherwise(source)
    }

    fn continues_with(&self, next: &Manifest, source: &Source) -> bool {
        let last = self.last().manifest;
        // The world was started from older copies of its data folders, or version 0.1.0 has bootstrapped it again.
        let is_rewound = next.cut <= last.cut && next.taken_ms.saturating_sub(last.taken_ms) > CONCURRENT_MS;
        self.has_lineage_of(next, source)
            && (self.source.shares_a_node(source) || self.source.members == source.members)
            && !is_rewound
    }

    /// The fork at which this branch, or an ancestor of it, left `other`.
    fn fork_from(&self, other: &Self) -> Option<&'a Fork> {
        if self.identity() != other.identity() || self.source.id != other.source.id {
            return None;
        }
        let members = || other.backups.iter().flat_map(|it| &it.manifest.members);
        self.forks().iter().filter(|fork| other.source.lineage.as_ref() == Some(&fork.lineage)).find(|fork| {
            self.identity().is_some() || other.is_restored() || members().any(|it| fork.addresses.contains(&it.grpc))
        })
    }

    /// Whether the manifests prove that both descend from the same bootstrap.
    pub(crate) fn is_related_to(&self, other: &Self) -> bool {
        if self.identity().is_some() || other.identity().is_some() {
            return self.identity() == other.identity();
        }
        let is_shared = |own: &Fork| {
            let mut same = other.forks().iter().filter(|fork| fork.lineage == own.lineage);
            same.any(|fork| own.lineage != ORIGINAL || fork.addresses.iter().any(|it| own.addresses.contains(it)))
        };
        self.fork_from(other).or(other.fork_from(self)).is_some() || self.forks().iter().any(is_shared)
    }
}

/// All backups in a store, as the family trees of their worlds.
pub struct History<'a> {
    /// In the order of their first backups.
    branches: Vec<Branch<'a>>,
}

impl<'a> History<'a> {
    /// `backups` are sorted by number.
    #[must_use]
    pub fn new(backups: &'a [(u32, Manifest)]) -> Self {
        let mut history = Self { branches: Vec::new() };
        // Parsing the `[world]` section of every backup would take most of the time.
        let mut sources = BTreeMap::new();
        for (number, manifest) in backups {
            let key = (&manifest.world, &manifest.cluster, &manifest.lineage, &manifest.members);
            history.add(*number, manifest, sources.entry(key).or_insert_with(|| manifest.source()).clone());
        }
        history
    }

    /// Adds the backup that a running world would write now. [`Self::live`] is then that world's branch.
    pub(crate) fn with_draft(mut self, draft: &'a Manifest) -> Self {
        self.add(DRAFT, draft, draft.source());
        self
    }

    pub(crate) fn live(&self) -> &Branch<'a> {
        self.branch_of(DRAFT).expect("the caller has added a draft")
    }

    fn add(&mut self, number: u32, manifest: &'a Manifest, source: Source) {
        let backup = Backup { number, manifest };
        match self.branches.iter_mut().rfind(|branch| branch.continues_with(manifest, &source)) {
            Some(branch) => {
                branch.source = source;
                branch.backups.push(backup);
            }
            None => self.branches.push(Branch { source, backups: vec![backup] }),
        }
    }

    pub(crate) fn branch_of(&self, number: u32) -> Option<&Branch<'a>> {
        self.branches.iter().find(|branch| branch.backups.binary_search_by_key(&number, |it| it.number).is_ok())
    }

    /// Whether `later` took the place of `earlier`, which has not been backed up since.
    fn succeeds(&self, later: &Branch<'_>, earlier: &Branch<'_>) -> bool {
        let first = later.first();
        let last = earlier.last();
        let has_same_names = !later.source.is_named_otherwise(&earlier.source);
        let is_in_place = has_same_names && later.source.shares_a_node(&earlier.source);
        if first.number <= last.number || later.is_copy() != earlier.is_copy() || later.is_copy() && !is_in_place {
            return false;
        }
        if earlier.has_lineage_of(first.manifest, &later.source) {
            // Every machine was replaced between two backups.
            return first.manifest.cut > last.manifest.cut;
        }
        if later.forks().last().is_some_and(|fork| fork.at_ms < last.manifest.taken_ms) {
            return false;
        }
        if later.is_related_to(earlier) {
            return later.is_restored() && earlier.fork_from(later).is_none();
        }
        has_same_names && self.seems_to_succeed(later, earlier)
    }

    /// Version 0.1.0 did not record its restores, so only names and machines connect their branches.
    fn seems_to_succeed(&self, later: &Branch<'_>, earlier: &Branch<'_>) -> bool {
        if later.identity().is_some() || earlier.identity().is_some() {
            return false;
        }
        if earlier.source.lineage.is_none() {
            return later.is_restored() || later.first().manifest.cut >= earlier.last().manifest.cut;
        }
        let is_root = |it: &&Branch<'_>| {
            it.identity().is_none()
                && it.source.lineage.as_deref() == Some(ORIGINAL)
                && !it.source.is_named_otherwise(&later.source)
        };
        // A backup without an era does not record whether it is of a copy.
        let has_moved = later.last().manifest.era.is_some() && self.branches.iter().filter(is_root).count() <= 1;
        later.is_restored() && (has_moved || later.source.shares_a_node(&earlier.source))
    }

    /// The branches without a successor. Each may still be running.
    pub(crate) fn heads(&self) -> Vec<&Branch<'a>> {
        self.branches.iter().filter(|branch| !self.branches.iter().any(|later| self.succeeds(later, branch))).collect()
    }

    /// A branch and all that it has replaced, directly or not, newest first.
    pub(crate) fn with_predecessors<'b>(&'b self, branch: &'b Branch<'a>) -> Vec<&'b Branch<'a>> {
        let mut found = vec![branch];
        for earlier in self.branches.iter().rev() {
            if found.iter().any(|later| self.succeeds(later, earlier)) {
                found.push(earlier);
            }
        }
        found
    }

    /// The branches that led to this one's state, oldest first, each with the last cut that it contributed.
    pub(crate) fn ancestry(&self, head: &Branch<'a>) -> Vec<(&Branch<'a>, u64)> {
        let replaced = self.with_predecessors(head);
        let last_cut = |branch: &Branch<'a>| match head.fork_from(branch) {
            Some(fork) => Some(fork.cut.unwrap_or(u64::MAX)),
            None => {
                let is_sibling = !branch.forks().is_empty() && branch.source.lineage != head.source.lineage;
                (replaced.contains(&branch) && !is_sibling).then_some(u64::MAX)
            }
        };
        let mut ancestry = Vec::from_iter(self.branches.iter().filter_map(|it| Some((it, last_cut(it)?))));
        ancestry.sort_by_key(|(branch, _)| branch.forks().len());
        ancestry
    }

    /// Whether the live world has started empty or from older data, in place of a world whose backups are here.
    /// A backup by hand may be of older data, because its operator may want to keep exactly that.
    pub(crate) fn is_behind(&self, is_by_node: bool) -> bool {
        let live = self.live();
        let draft = live.last().manifest;
        let is_ahead = |it: &Branch<'_>| {
            it.has_lineage_of(draft, &live.source)
                && it.source.shares_a_node(&live.source)
                && it.written().last().is_some_and(|last| last.manifest.cut >= draft.cut)
        };
        let own = self.with_predecessors(live);
        let earlier = |branch: &Branch<'a>| if is_by_node { branch.by_nodes() } else { branch.written() };
        let is_new = !live.is_restored() && own.iter().all(|branch| earlier(branch).is_empty());
        let is_namesake = |it: &Branch<'a>| {
            let is_descendant = it.is_copy() || it.fork_from(live).is_some();
            !own.contains(&it) && !is_descendant && !it.source.is_named_otherwise(&live.source)
        };
        self.branches.iter().any(|branch| is_by_node && is_ahead(branch) || is_new && is_namesake(branch))
    }

    /// The backups of the same world that were taken after this one, also after later restores, newest first.
    #[must_use]
    pub fn after(&self, number: u32) -> Vec<Backup<'a>> {
        let Some(own) = self.branch_of(number) else { return Vec::new() };
        let mut heads = self.heads();
        heads.retain(|head| self.with_predecessors(head).contains(&own));
        // Of two heads, the one that was restored later is probably a rehearsal.
        let head = heads.into_iter().min_by_key(|head| head.forks().last().map(|fork| fork.at_ms)).unwrap_or(own);
        let mut branches = self.with_predecessors(head);
        branches.retain(|branch| self.with_predecessors(branch).contains(&own));
        let backups = branches.into_iter().flat_map(|branch| branch.written().into_iter().rev());
        backups.take_while(|backup| backup.number != number).collect()
    }

    /// The backups with the same world, lineage and machines as this one.
    #[must_use]
    pub fn same_branch(&self, number: u32) -> Vec<Backup<'a>> {
        self.branch_of(number).map(Branch::written).unwrap_or_default()
    }

    /// The last backup that passes a test, of each world or branch that no other has replaced.
    #[must_use]
    pub fn latest(&self, is_usable: impl Fn(u32) -> bool) -> Vec<Backup<'a>> {
        let last_of = |branch: &Branch<'a>| branch.written().into_iter().rfind(|it| is_usable(it.number));
        self.heads().into_iter().filter_map(|head| self.with_predecessors(head).into_iter().find_map(last_of)).collect()
    }

    /// The last backups of the other worlds and branches that could be mistaken for this backup's.
    #[must_use]
    pub fn rivals(&self, number: u32) -> Vec<Backup<'a>> {
        let Some(own) = self.branch_of(number) else { return Vec::new() };
        let mut heads = self.heads();
        heads.retain(|head| head.source.name == own.source.name && !head.is_copy());
        heads.retain(|head| !self.with_predecessors(head).contains(&own));
        heads.into_iter().map(Branch::last).collect()
    }
}
