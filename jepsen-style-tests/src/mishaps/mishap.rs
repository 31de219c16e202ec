//! What happens to worlds that people run, and what their health must say meanwhile. Pure.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use crate::chance::Chance;

/// Nodes of the world: 1 to this.
pub const NODES: u32 = 3;
/// The machine of players and operators, where a node's number stands.
pub const PLAYERS: u32 = 0;
/// Long enough for health to be sure: a node that does not answer another one is told of after six seconds.
const SHORTEST_S: u64 = 14;

/// Something that happens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mishap {
    /// Somebody else fills the disks.
    DiskFull {
        /// Numbers of the nodes that it befalls.
        nodes: Vec<u32>,
        /// What is left.
        left_kb: u64,
    },
    /// Hardly any file can be opened any more.
    FewDescriptors {
        /// By whom.
        nodes: Vec<u32>,
        /// So many still can.
        free: usize,
    },
    /// A clock is set wrong while the node runs.
    WrongClock {
        /// Number of the node that it befalls.
        node: u32,
        /// By how much.
        ahead_s: i64,
    },
    /// Machines restart, and their data is not mounted.
    NoMounts {
        /// Numbers of the nodes that it befalls.
        nodes: Vec<u32>,
    },
    /// A disk breaks, and an empty one takes its place.
    NewDisk {
        /// Number of the node that it befalls.
        node: u32,
    },
    /// The network loses packets.
    Partition(Partition),
    /// A certificate ends in some days, and is renewed.
    CertificateEnds {
        /// Number of the node that it befalls.
        node: u32,
        /// Days until it does.
        days: u32,
    },
    /// Nobody renewed a certificate in time.
    CertificateEnded {
        /// Number of the node that it befalls.
        node: u32,
    },
    /// Processes stand still, as on a machine that is being moved.
    Frozen {
        /// Numbers of the nodes that it befalls.
        nodes: Vec<u32>,
    },
    /// Machines have no power.
    NoPower {
        /// Numbers of the nodes that it befalls.
        nodes: Vec<u32>,
    },
}

/// Who does not hear whom.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Partition {
    /// A node is off the network.
    Off(u32),
    /// A node hears players, and no other node.
    FromNodes(u32),
    /// Players and operators do not reach a node; the others do.
    FromPlayers(u32),
    /// A node hears nobody, and everybody hears it.
    Deaf(u32),
    /// Nobody hears a node, and it hears everybody.
    Mute(u32),
    /// Two nodes do not hear each other; the third one hears both.
    Link(u32, u32),
    /// The second node does not hear the first.
    OneWay(u32, u32),
    /// No node hears the one before it.
    Ring,
    /// No node hears another one.
    Apart,
}

/// What health must have said by the end: one of these findings about the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sign {
    /// Whom it concerns.
    pub node: u32,
    /// Kinds of findings, each with a word that its cause must have.
    pub any_of: &'static [(&'static str, &'static str)],
}

/// The kinds, as the table at the end names them. Partitions come more often: there are many of them.
const KINDS: [&str; 12] = [
    "disk full",
    "descriptors short",
    "clock wrong",
    "mounts missing",
    "disk replaced",
    "partition",
    "partition",
    "partition",
    "certificate renewed",
    "certificate ended",
    "process frozen",
    "no power",
];
/// How many kinds of partitions there are.
const PARTITIONS: u64 = 9;

impl Mishap {
    /// One of this kind. `partition` counts the kinds of partitions.
    fn draw(kind: &'static str, partition: u64, chance: &mut Chance) -> Self {
        let node = 1 + chance.below(u64::from(NODES)) as u32;
        let next = node % NODES + 1;
        let all: Vec<u32> = (1..=NODES).collect();
        let some = chance.pick(&[vec![node], vec![node], vec![node, next], all.clone()]);
        match kind {
            "disk full" => Self::DiskFull { nodes: some, left_kb: chance.pick(&[0, 64, 4 << 10]) },
            "descriptors short" => Self::FewDescriptors { nodes: some, free: chance.pick(&[2, 3, 4]) },
            "clock wrong" => {
                let off_s = chance.spread(3, 86_400) as i64;
                Self::WrongClock { node, ahead_s: chance.pick(&[off_s, -off_s]) }
            }
            // A single node joins its world anew: that is "disk replaced".
            "mounts missing" => Self::NoMounts { nodes: chance.pick(&[vec![node, next], all.clone(), all]) },
            "disk replaced" => Self::NewDisk { node },
            "partition" => Self::Partition(match partition % PARTITIONS {
                0 => Partition::Off(node),
                1 => Partition::FromNodes(node),
                2 => Partition::FromPlayers(node),
                3 => Partition::Deaf(node),
                4 => Partition::Mute(node),
                5 => Partition::Link(node, next),
                6 => Partition::OneWay(node, next),
                7 => Partition::Ring,
                _ => Partition::Apart,
            }),
            "certificate renewed" => Self::CertificateEnds { node, days: 1 + chance.below(13) as u32 },
            "certificate ended" => Self::CertificateEnded { node },
            "process frozen" => Self::Frozen { nodes: some },
            _ => Self::NoPower { nodes: some },
        }
    }

    /// Its kind, as the table at the end has it.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::DiskFull { .. } => "disk full",
            Self::FewDescriptors { .. } => "descriptors short",
            Self::WrongClock { .. } => "clock wrong",
            Self::NoMounts { .. } => "mounts missing",
            Self::NewDisk { .. } => "disk replaced",
            Self::Partition(_) => "partition",
            Self::CertificateEnds { .. } => "certificate renewed",
            Self::CertificateEnded { .. } => "certificate ended",
            Self::Frozen { .. } => "process frozen",
            Self::NoPower { .. } => "no power",
        }
    }

    /// What health must say while it lasts.
    #[must_use]
    pub fn signs(&self) -> Vec<Sign> {
        const SILENT: &[(&str, &str)] = &[("silent", "")];
        let (nodes, any_of): (Vec<u32>, &'static [(&str, &str)]) = match self {
            Self::DiskFull { nodes, .. } => (nodes.clone(), &[("disk_full", ""), ("disk_low", "")]),
            Self::FewDescriptors { nodes, .. } => (nodes.clone(), &[("descriptors_low", "")]),
            Self::WrongClock { node, .. } => (vec![*node], &[("clock_off", "")]),
            Self::NoMounts { nodes } => (nodes.clone(), &[("starts", "the disk mounted?")]),
            Self::CertificateEnds { node, .. } => (vec![*node], &[("certificate_ends", "")]),
            // Whoever asks refuses the certificate, and says so.
            Self::CertificateEnded { node } => (vec![*node], &[("certificate_ended", ""), ("silent", "certificate")]),
            Self::NewDisk { node } => (vec![*node], SILENT),
            Self::Frozen { nodes } | Self::NoPower { nodes } => (nodes.clone(), SILENT),
            Self::Partition(partition) => match partition {
                Partition::Off(node) | Partition::FromPlayers(node) | Partition::Deaf(node) | Partition::Mute(node) => {
                    (vec![*node], SILENT)
                }
                Partition::FromNodes(node) => (vec![*node], &[("unreached", "")]),
                // Packets that are lost one way end connections both ways.
                Partition::Link(one, other) | Partition::OneWay(one, other) => {
                    (vec![*one, *other], &[("unreached", "")])
                }
                Partition::Ring | Partition::Apart => ((1..=NODES).collect(), &[("unreached", "")]),
            },
        };
        nodes.into_iter().map(|node| Sign { node, any_of }).collect()
    }

    /// Whether nodes may end by themselves while it lasts. Their service starts them again.
    #[must_use]
    pub fn may_end_nodes(&self) -> bool {
        matches!(self, Self::NoMounts { .. })
    }
}

impl Partition {
    /// From whom to whom packets are lost.
    #[must_use]
    pub fn lost(self) -> BTreeSet<(u32, u32)> {
        let others = |node: u32| (1..=NODES).filter(move |other| *other != node);
        let to = |node| others(node).map(move |other| (other, node));
        let from = |node| others(node).map(move |other| (node, other));
        match self {
            Self::Off(node) => to(node).chain(from(node)).chain([(PLAYERS, node), (node, PLAYERS)]).collect(),
            Self::FromNodes(node) => to(node).chain(from(node)).collect(),
            Self::FromPlayers(node) => [(PLAYERS, node), (node, PLAYERS)].into(),
            Self::Deaf(node) => to(node).chain([(PLAYERS, node)]).collect(),
            Self::Mute(node) => from(node).chain([(node, PLAYERS)]).collect(),
            Self::Link(one, other) => [(one, other), (other, one)].into(),
            Self::OneWay(one, other) => [(one, other)].into(),
            Self::Ring => (1..=NODES).map(|node| (node, node % NODES + 1)).collect(),
            Self::Apart => (1..=NODES).flat_map(from).collect(),
        }
    }
}

impl fmt::Display for Mishap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let of = |nodes: &[u32]| match nodes {
            [node] => format!("node {node}"),
            nodes => format!("nodes {}", nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")),
        };
        match self {
            Self::DiskFull { nodes, left_kb } => write!(f, "the disk of {} has {left_kb} KiB left", of(nodes)),
            Self::FewDescriptors { nodes, free } => write!(f, "{} can open {free} more files", of(nodes)),
            Self::WrongClock { node, ahead_s } => {
                let way = if *ahead_s < 0 { "behind" } else { "ahead" };
                write!(f, "the clock of node {node} is {} s {way}", ahead_s.unsigned_abs())
            }
            Self::NoMounts { nodes } => write!(f, "{} start without their data", of(nodes)),
            Self::NewDisk { node } => write!(f, "the disk of node {node} breaks and is replaced"),
            Self::Partition(partition) => write!(f, "{partition}"),
            Self::CertificateEnds { node, days } => write!(f, "the certificate of node {node} ends in {days} days"),
            Self::CertificateEnded { node } => write!(f, "the certificate of node {node} ends"),
            Self::Frozen { nodes } => write!(f, "{} frozen", of(nodes)),
            Self::NoPower { nodes } => write!(f, "no power for {}", of(nodes)),
        }
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Off(node) => write!(f, "node {node} is off the network"),
            Self::FromNodes(node) => write!(f, "node {node} is cut off from the other nodes"),
            Self::FromPlayers(node) => write!(f, "node {node} is cut off from players"),
            Self::Deaf(node) => write!(f, "node {node} hears nobody"),
            Self::Mute(node) => write!(f, "nobody hears node {node}"),
            Self::Link(one, other) => write!(f, "nodes {one} and {other} do not hear each other"),
            Self::OneWay(one, other) => write!(f, "node {other} does not hear node {one}"),
            Self::Ring => write!(f, "no node hears the one before it"),
            Self::Apart => write!(f, "no node hears another one"),
        }
    }
}

/// An endless row of mishaps, in which every kind comes as often as the others.
pub struct Deck {
    chance: Chance,
    kinds: Vec<&'static str>,
    only: Option<String>,
    partition: u64,
    longest: Duration,
}

impl Deck {
    /// The row of a seed. Each lasts at most about `longest`. With `only`, kinds whose name contains it.
    pub fn new(seed: u64, longest: Duration, only: Option<String>) -> anyhow::Result<Self> {
        let known = |only: &String| KINDS.iter().any(|kind| kind.contains(only.as_str()));
        anyhow::ensure!(only.as_ref().is_none_or(known), "no mishap of that name; there are {KINDS:?}");
        let mut chance = Chance::new(seed);
        let partition = chance.below(PARTITIONS);
        Ok(Self { chance, kinds: Vec::new(), only, partition, longest })
    }

    /// The next one, and how long it lasts.
    pub fn next_one(&mut self) -> (Mishap, Duration) {
        if self.kinds.is_empty() {
            self.kinds =
                KINDS.into_iter().filter(|kind| self.only.as_ref().is_none_or(|o| kind.contains(o.as_str()))).collect();
            self.chance.shuffle(&mut self.kinds);
        }
        let kind = self.kinds.pop().unwrap_or(KINDS[0]);
        // Nine and four have no factor in common: every sort comes in turn.
        self.partition += u64::from(kind == "partition") * 4;
        let mishap = Mishap::draw(kind, self.partition, &mut self.chance);
        let seconds = self.chance.spread(SHORTEST_S, self.longest.as_secs().max(SHORTEST_S));
        (mishap, Duration::from_secs(seconds))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(seed: u64) -> impl Iterator<Item = (Mishap, Duration)> {
        let mut deck = Deck::new(seed, Duration::from_secs(300), None).unwrap();
        std::iter::repeat_with(move || deck.next_one())
    }

    #[test]
    fn a_seed_repeats_its_row_and_every_kind_comes_in_each_dozen() {
        assert_eq!(row(1).take(50).collect::<Vec<_>>(), row(1).take(50).collect::<Vec<_>>());
        for seed in 0..100 {
            let kinds: BTreeSet<_> = row(seed).take(KINDS.len()).map(|(mishap, _)| mishap.kind()).collect();
            assert_eq!(kinds, BTreeSet::from(KINDS), "seed {seed}");
            let partitions = row(seed).filter_map(|(mishap, _)| match mishap {
                Mishap::Partition(partition) => Some(std::mem::discriminant(&partition)),
                _ => None,
            });
            let partitions: Vec<_> = partitions.take(PARTITIONS as usize).collect();
            assert!(partitions.iter().enumerate().all(|(at, one)| !partitions[..at].contains(one)), "seed {seed}");
        }
    }

    #[test]
    fn every_mishap_has_a_sign_for_each_node_that_it_concerns_and_lasts_long_enough() {
        for (mishap, lasts) in row(3).take(500) {
            assert!((SHORTEST_S..=300).contains(&lasts.as_secs()), "{lasts:?}");
            let nodes: BTreeSet<_> = mishap.signs().iter().map(|sign| sign.node).collect();
            assert!(!nodes.is_empty() && nodes.iter().all(|node| (1..=NODES).contains(node)), "{mishap}");
        }
    }

    #[test]
    fn partitions_lose_what_they_say() {
        assert_eq!(Partition::Ring.lost(), BTreeSet::from([(1, 2), (2, 3), (3, 1)]));
        assert_eq!(Partition::Deaf(2).lost(), BTreeSet::from([(1, 2), (3, 2), (PLAYERS, 2)]));
        assert_eq!(Partition::Apart.lost().len(), 6);
        assert!(Partition::FromNodes(1).lost().iter().all(|(from, to)| *from != PLAYERS && *to != PLAYERS));
    }
}
