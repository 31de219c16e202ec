//! Findings about nodes that do not share one history of their world.

use std::collections::BTreeMap;
use std::fmt;

use marchland_proto::cluster::{RefusalStatus, Verdict};
use serde::{Serialize, Serializer};

use super::facts::NodeFacts;
use crate::backup::Member;

/// A connection between two nodes that one of them refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Refusal {
    /// The node number in the peer's certificate.
    pub peer: u32,
    /// The address that was dialled, or else the one that the peer advertises.
    pub address: String,
    /// The IP address that the peer connected from. Empty if the reporting node made the connection.
    pub from: String,
    /// Whether the reporting node made the connection, to reach a member of its world.
    pub dialled: bool,
    /// Whether it was the peer that refused.
    pub by_peer: bool,
    /// The reason.
    #[serde(serialize_with = "named")]
    pub verdict: Verdict,
    /// The name of the peer's world.
    pub world_name: String,
}

fn named<S: Serializer>(verdict: &Verdict, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&verdict.as_str_name().trim_start_matches("VERDICT_").to_lowercase())
}

impl Refusal {
    /// Who refused whom, and why.
    #[must_use]
    pub fn cause(&self) -> String {
        let Self { peer, address, from, world_name, .. } = self;
        let at = if address.is_empty() { String::new() } else { format!(" at {}", address.escape_debug()) };
        let from = if from.is_empty() { String::new() } else { format!(" on {from}") };
        let (what, its) = match self.by_peer {
            true => (format!("node {peer}{at} refuses this node"), "this node's"),
            false => (format!("refused a stranger{from} that claims to be node {peer}{at}"), "its"),
        };
        let why = match self.verdict {
            Verdict::OtherLineage => {
                format!("the lineages differ, because world {world_name:?} or this one comes from another restore")
            }
            Verdict::OtherName => format!("the world names differ, and the peer's is {world_name:?}"),
            Verdict::OtherFolder => format!("{its} data folder is from a world that was bootstrapped separately"),
            Verdict::Copy => format!("{its} data folder was copied, and the other copy has run in this world since"),
            Verdict::InUse => format!("{its} number is in use by another process"),
            Verdict::OtherRealm => "a copy of a world may not use the realm and accounts of an original".to_owned(),
            Verdict::Outdated => return format!("refused node {peer}{at}: it runs a release before 0.2.0"),
            Verdict::Admitted | Verdict::Later => "no reason was given".to_owned(),
        };
        format!("{what}: {why}")
    }

    /// What an operator can do about it.
    #[must_use]
    pub fn remedy(&self) -> String {
        let otherwise = match self.verdict {
            Verdict::OtherLineage | Verdict::OtherFolder => KEEP_ONE,
            Verdict::OtherName => "A copied data folder also needs marchland fork. Otherwise correct world.name.",
            Verdict::Copy => "Otherwise use only the copy that ran last, or stop it and clear the other with --rejoin.",
            Verdict::InUse => {
                "Otherwise give the new node an unused number. To replace the old node, stop it and then restart the \
                 new one, or start the new one with --replace."
            }
            Verdict::OtherRealm => "Then restore it again without [realm]. Otherwise restore it with --take-over.",
            Verdict::Outdated => return "Update all nodes and edges to 0.2.0 first, and then to this release.".into(),
            Verdict::Admitted | Verdict::Later => "Otherwise check both nodes' logs.",
        };
        format!("If one is a staging copy, remove the original's addresses from its configuration. {otherwise}")
    }
}

pub(super) const KEEP_ONE: &str = "Otherwise choose the lineage to keep, then stop the nodes of the others, clear them \
    with marchland node --config FILE --rejoin, and start them again. A restore belongs on one node only. \
    `original` is the world from before the restore, or an empty one: keep it only if the restore was a mistake.";

impl From<&RefusalStatus> for Refusal {
    fn from(said: &RefusalStatus) -> Self {
        let RefusalStatus { peer, address, from, dialled, by_peer, world_name, .. } = said.clone();
        Self { peer, address, from, dialled, by_peer, verdict: said.verdict(), world_name }
    }
}

impl From<Refusal> for RefusalStatus {
    fn from(refusal: Refusal) -> Self {
        let Refusal { peer, address, from, dialled, by_peer, verdict, world_name } = refusal;
        Self { peer, address, from, dialled, by_peer, verdict: verdict.into(), world_name }
    }
}

/// The nodes of one world, by the name of their lineage. Each has its number, and the address at which it was asked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Lineages(pub BTreeMap<String, Vec<Member>>);

impl Lineages {
    /// What operators see of a lineage.
    #[must_use]
    pub fn name(lineage: u64) -> String {
        marchland_backups::lineage_name(lineage)
    }

    /// Those of each world that has more than one.
    pub fn mixed<'a>(nodes: impl IntoIterator<Item = (&'a str, &'a NodeFacts)>) -> Vec<Self> {
        let mut worlds: BTreeMap<_, Self> = BTreeMap::new();
        for (address, node) in nodes {
            if let Some((world, lineage)) = node.lineage {
                let member = Member { node: node.node.0, grpc: address.to_owned() };
                worlds.entry(world).or_default().0.entry(Self::name(lineage)).or_default().push(member);
            }
        }
        worlds.into_values().filter(|lineages| lineages.0.len() > 1).collect()
    }
}

impl fmt::Display for Lineages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let each: Vec<_> = self.0.iter().map(|(name, nodes)| format!("{name} on {}", Member::list(nodes))).collect();
        write!(
            f,
            "the nodes run {} separate worlds, from different restores. Lineages: {}",
            each.len(),
            each.join("; ")
        )
    }
}
