//! The file that lists what a backup consists of. It has nothing about players, and is never encrypted.

use std::collections::BTreeSet;

use marchland_types::GroupId;
use serde::{Deserialize, Serialize};

use crate::{Fork, Member, Source, Stored};

/// Adds tags in the names of chunks, encryption and deltas.
pub(crate) const TAGGED_FORMAT: u32 = 4;
/// The format of every other new backup.
pub const FORMAT: u32 = 3;
/// Earlier formats differ only in the fields that they can have, so they need no reader of their own.
pub(crate) const FIRST_FORMAT: u32 = 1;

pub(crate) const HOUR_MS: u64 = 3_600_000;
pub(crate) const DAY_MS: u64 = 24 * HOUR_MS;
/// Bounds the files that a restore reads.
const CHAIN_MAX: u32 = 60;

/// What has started a backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// `admin backup --out`. Only these run all checks of `verify`.
    #[default]
    Command,
    /// A node, because it was due.
    Schedule,
    /// A node, for an operator or an upgrade.
    Request,
}

/// A series of backups, of which the first is full and each later one adds the changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chain {
    /// The backups so far, including this one.
    pub length: u32,
    /// Unix time of the first backup.
    pub began_ms: u64,
    /// Names the realm's state, to ask for the accounts that have changed since.
    pub account_baseline: u64,
    /// The size of the accounts' chunks.
    pub account_bytes: u64,
}

impl Chain {
    /// A chain still holds records that were erased after it began, so its age is limited too.
    pub(crate) fn may_grow(self, now_ms: u64) -> bool {
        self.length < CHAIN_MAX && now_ms.abs_diff(self.began_ms) < DAY_MS
    }
}

/// What one backup consists of.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// Of this file and its chunks.
    pub format: u32,
    /// Unix time of the cut.
    pub taken_ms: u64,
    /// Its number.
    pub cut: u64,
    /// In the world, logged in or not.
    pub characters: u64,
    /// The verdict of `verify` at the cut. For a node's own backup, only that the replicas agree.
    pub sound: bool,
    /// The section `[world]` of a node's configuration.
    pub world: String,
    /// The cluster's name. Absent from the manifests of earlier versions, as are the lineage and the members.
    pub cluster: Option<String>,
    /// The name of the world's lineage.
    pub lineage: Option<String>,
    /// The nodes with replicas, by number.
    #[serde(default)]
    pub members: Vec<Member>,
    /// Directory, vaults and regions.
    pub groups: Vec<GroupState>,
    /// Built-in accounts, of all worlds. Absent if the world has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accounts: Option<u64>,
    /// The chunks that hold them. An account in a later chunk replaces its earlier versions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub account_chunks: Vec<String>,
    /// Why the world's built-in accounts could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacks_accounts: Option<String>,
    /// The worlds whose accounts are stored on this world's nodes.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub other_worlds: BTreeSet<String>,
    /// When the world was last restored: see [`marchland_types::Era`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub era: Option<u64>,
    /// The world was a copy of another one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_copy: bool,
    /// What has started it.
    #[serde(default)]
    pub origin: Origin,
    /// Present unless a command wrote it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chain: Option<Chain>,
    /// The public keys whose secret keys can read the chunks. Empty if they are not encrypted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub encrypted_to: Vec<String>,
    /// Chosen when the world was bootstrapped, and inherited by its restores and copies. Worlds from 0.1.0 have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<String>,
    /// The forks that led to this lineage, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub forks: Vec<Fork>,
    /// The time by which a node's backups expire. It advances only as far as a monotonic clock confirms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steady_ms: Option<u64>,
    /// One entry for each chunk, in the order of `groups` and then `account_chunks`. Version 0.1.0 recorded none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stored: Vec<Stored>,
}

impl Manifest {
    /// Without the names of chunks, which are most of its size.
    pub(crate) fn summary(self) -> Self {
        Self { groups: Vec::new(), account_chunks: Vec::new(), stored: Vec::new(), ..self }
    }

    pub(crate) fn is_by_node(&self) -> bool {
        self.origin != Origin::Command
    }

    pub(crate) fn steady_or_taken_ms(&self) -> u64 {
        self.steady_ms.unwrap_or(self.taken_ms)
    }

    pub(crate) fn stored_chunks(&self) -> impl Iterator<Item = (&String, Option<Stored>)> {
        self.chunks().enumerate().map(|(at, name)| (name, self.stored.get(at).copied()))
    }

    pub(crate) fn chunks(&self) -> impl Iterator<Item = &String> {
        self.groups.iter().flat_map(|group| group.chunks.iter().chain(&group.deltas)).chain(&self.account_chunks)
    }

    /// The world that it was taken from. Id and name are empty if the `[world]` section is damaged.
    #[must_use]
    pub fn source(&self) -> Source {
        let (cluster, lineage, members) = (self.cluster.clone(), self.lineage.clone(), self.members.clone());
        Source { cluster, lineage, members, ..toml::from_str(&self.world).unwrap_or_default() }
    }

    /// The time of the cut, in RFC 3339.
    #[must_use]
    pub fn taken(&self) -> String {
        crate::timestamp(self.taken_ms)
    }
}

/// One group at the cut.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupState {
    group: u64,
    /// The state knows of no later entry of the group's log.
    pub index: u64,
    /// In hex, because JSON's numbers are too short for it.
    state_hash: String,
    /// Their names, in order.
    pub chunks: Vec<String>,
    /// Chunks with the records that have changed since, the oldest first. A region has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deltas: Vec<String>,
    /// The size of all those chunks.
    #[serde(default)]
    pub bytes: u64,
}

impl GroupState {
    /// A state without deltas.
    #[must_use]
    pub fn new(group: GroupId, state_hash: u64, chunks: Vec<String>) -> Self {
        Self {
            group: group.0,
            index: 0,
            state_hash: format!("{state_hash:016x}"),
            chunks,
            deltas: Vec::new(),
            bytes: 0,
        }
    }

    /// Whose state it is.
    #[must_use]
    pub fn id(&self) -> GroupId {
        GroupId(self.group)
    }

    /// Whether the replicas had this hash at the cut.
    #[must_use]
    pub fn has_hash(&self, state_hash: u64) -> bool {
        self.hash() == Some(state_hash)
    }

    /// `None` if the manifest is damaged.
    #[must_use]
    pub fn hash(&self) -> Option<u64> {
        u64::from_str_radix(&self.state_hash, 16).ok()
    }
}
