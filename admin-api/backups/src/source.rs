//! The world that a backup was taken from. Several worlds may share a folder, and must not be mistaken for each other.

use std::fmt;

use marchland_proto::storage;
use serde::{Deserialize, Serialize};

pub(crate) const ORIGINAL: &str = "original";

/// A lineage as operators see it.
#[must_use]
pub fn lineage_name(lineage: u64) -> String {
    if lineage == 0 { ORIGINAL.to_owned() } else { format!("{lineage:016x}") }
}

/// The point at which a restore, recovery or fork left a lineage, and began the next one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fork {
    /// The lineage that was left.
    pub lineage: String,
    /// The number of the backup that was restored. Absent if the world continued from a data folder.
    pub backup: Option<u32>,
    /// That backup's cut.
    pub cut: Option<u64>,
    /// Unix time. A lineage with a later backup has kept running next to the new one.
    pub at_ms: u64,
    /// Those of the old nodes, which identify a world that has no identity.
    pub addresses: Vec<String>,
}

impl From<storage::Fork> for Fork {
    fn from(storage::Fork { lineage, backup, cut, at_ms, addresses }: storage::Fork) -> Self {
        Self { lineage: lineage_name(lineage), backup, cut, at_ms, addresses }
    }
}

/// Identifies a world across backups. The manifests of earlier versions have only the id and the name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    /// The cluster's name.
    pub cluster: Option<String>,
    /// `world.id`.
    pub id: u32,
    /// `world.name`.
    pub name: String,
    /// The name of its lineage.
    pub lineage: Option<String>,
    /// The nodes with replicas.
    #[serde(skip)]
    pub members: Vec<Member>,
}

impl Source {
    /// Whether the world's id or a name differs.
    #[must_use]
    pub fn is_named_otherwise(&self, other: &Self) -> bool {
        let clusters = self.cluster.as_ref().zip(other.cluster.as_ref());
        (self.id, &self.name) != (other.id, &other.name) || clusters.is_some_and(|(own, other)| own != other)
    }

    pub(crate) fn shares_a_node(&self, other: &Self) -> bool {
        self.members.iter().any(|member| other.members.contains(member))
    }

    /// Guesses whether both are the same world. `None` if that is uncertain. [`crate::History`] is more reliable.
    ///
    /// A copy can have the original's names. It then has another lineage and other machines. Either difference alone
    /// also follows from a restore in place, or from replacing every node.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> Option<bool> {
        if self.is_named_otherwise(other) {
            return Some(false);
        }
        if self.members.is_empty() || other.members.is_empty() {
            return None;
        }
        let shares_a_node = self.shares_a_node(other);
        (shares_a_node == (self.lineage == other.lineage)).then_some(shares_a_node)
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "world {:?} (id {}", self.name, self.id)?;
        self.lineage.iter().try_for_each(|lineage| write!(f, ", lineage {lineage}"))?;
        f.write_str(")")?;
        self.cluster.iter().try_for_each(|cluster| write!(f, " of cluster {cluster:?}"))
    }
}

/// A node that had the world's replicas.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Member {
    /// Its number.
    pub node: u32,
    /// Its cluster address; empty if no node reported it.
    pub grpc: String,
}

impl Member {
    /// A list of members in words. Earlier versions recorded none.
    #[must_use]
    pub fn list(members: &[Self]) -> String {
        let each: Vec<_> = members.iter().map(|member| format!("node {} at {}", member.node, member.grpc)).collect();
        if each.is_empty() { "not recorded".to_owned() } else { each.join(", ") }
    }
}
