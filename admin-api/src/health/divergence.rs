//! Findings about replicas that have computed different states, and about the executables that make that likely.

use std::collections::BTreeMap;
use std::fmt;

use marchland_proto::cluster::DivergenceReport;
use marchland_types::{GroupId, NodeId};
use serde::Serialize;

use super::finding::{named, numbered};

/// Why replicas have most likely diverged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LikelyCause {
    /// They ran different executables with the same rules id.
    DifferentExecutables,
    /// They ran the same executable.
    NondeterministicRules,
}

/// Replicas of a region have computed different states from the same log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Divergence {
    /// The region.
    #[serde(serialize_with = "named")]
    pub group: GroupId,
    /// The first tick after which their hashes were found to differ.
    pub tick: u64,
    /// The parts of the state that differed then, the game's first.
    pub components: Vec<String>,
    /// What to look for.
    pub likely_cause: LikelyCause,
    /// How often it has happened to one replica.
    pub times: u64,
    /// Whether the region went on without the state that players had seen.
    pub may_have_undone: bool,
    /// Whether the region waits for that state, or for an operator who accepts its loss.
    pub is_halted: bool,
    /// The node that has found it. Others keep copies.
    #[serde(skip)]
    pub(crate) node: NodeId,
}

impl From<&DivergenceReport> for Divergence {
    fn from(report: &DivergenceReport) -> Self {
        Self {
            group: GroupId(report.group),
            tick: report.tick,
            components: report.components.clone(),
            likely_cause: match report.executable == report.other_executable {
                true => LikelyCause::NondeterministicRules,
                false => LikelyCause::DifferentExecutables,
            },
            times: report.times,
            may_have_undone: report.may_have_undone,
            is_halted: report.is_halted,
            node: NodeId(report.node),
        }
    }
}

impl Divergence {
    pub(super) fn cause(&self) -> String {
        let Self { group, tick, times, .. } = self;
        if self.is_halted {
            return format!(
                "{group} is HALTED: no running replica has the state that players saw after tick {tick}. The rules are \
                 not deterministic, were changed without a new version, or a machine is faulty"
            );
        }
        let parts =
            if self.components.is_empty() { String::new() } else { format!(" in {}", self.components.join(", ")) };
        let again = if *times > 1 { format!(", and at least {times} times in all") } else { String::new() };
        let why = match self.likely_cause {
            LikelyCause::DifferentExecutables => "the nodes ran different executables with the same rules version",
            LikelyCause::NondeterministicRules => "the rules are not deterministic, or a machine is faulty",
        };
        let outcome = match self.may_have_undone {
            true => "The state that players had seen could not be reached, so some of their commands MAY BE UNDONE",
            false => "Nothing that players saw was undone",
        };
        format!("{group}: replicas diverged at tick {tick}{parts}{again}. Likely cause: {why}. {outcome}")
    }

    pub(super) fn remedy(&self) -> String {
        if self.is_halted {
            return "Start every node that is down, with the executable that it ran before. If that does not help, run \
                    `marchland admin health --accept-loss`, which undoes some commands."
                .into();
        }
        let check = if self.may_have_undone { "Run `marchland verify`. " } else { "" };
        let fix = match self.likely_cause {
            LikelyCause::DifferentExecutables => {
                "Run one executable on all nodes, and raise the rules version whenever a rule or a setting changes."
            }
            LikelyCause::NondeterministicRules => {
                "Look for a rule or a setting that reads the clock, a file, the environment or a static, or iterates a \
                 HashMap; `marchland dev` finds most. Until then, every tick takes a second commit, which slows \
                 commands."
            }
        };
        format!("{check}{fix} Then run `marchland admin health --acknowledge`.")
    }

    /// Merges another node's report, and returns whether it is about the same region and cause.
    pub(crate) fn absorb(&mut self, other: &Self) -> bool {
        if self.group != other.group || self.likely_cause != other.likely_cause || self.is_halted != other.is_halted {
            return false;
        }
        if self.components.is_empty() || (other.tick < self.tick && !other.components.is_empty()) {
            self.components.clone_from(&other.components);
        }
        self.tick = self.tick.min(other.tick);
        self.times = self.times.max(other.times);
        self.may_have_undone |= other.may_have_undone;
        true
    }
}

/// The nodes of one world, by the checksum of their executable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Executables(pub BTreeMap<String, Vec<u32>>);

impl Executables {
    /// A checksum as people see it.
    #[must_use]
    pub fn name(checksum: u32) -> String {
        if checksum == 0 { "unknown".into() } else { format!("{checksum:08x}") }
    }

    /// Takes the world, number and executable of each node, and returns the worlds that have more than one executable.
    pub(crate) fn mixed<W: Ord>(nodes: impl Iterator<Item = (W, u32, String)>) -> Vec<Self> {
        let mut worlds: BTreeMap<W, BTreeMap<String, Vec<u32>>> = BTreeMap::new();
        for (world, node, executable) in nodes {
            worlds.entry(world).or_default().entry(executable).or_default().push(node);
        }
        worlds.into_values().filter(|world| world.len() > 1).map(Self).collect()
    }
}

impl fmt::Display for Executables {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let each: Vec<_> = self.0.iter().map(|(name, nodes)| format!("{name} on {}", numbered(nodes))).collect();
        write!(f, "the nodes run different executables: {}", each.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use marchland_types::{RegionId, WorldId};

    use super::super::facts::{NodeFacts, ReplicaFacts};
    use super::super::{Finding, NodeWord, judge_world};
    use super::*;

    const REGION: GroupId = GroupId::region(WorldId(1), RegionId(1));

    fn node(number: u32, executable: u32, divergences: Vec<DivergenceReport>) -> NodeWord {
        let replica = ReplicaFacts { leader: Some(marchland_types::ReplicaId(1)), ..ReplicaFacts::of_group(REGION) };
        let facts =
            NodeFacts { node: NodeId(number), executable, divergences, groups: vec![replica], ..NodeFacts::default() };
        NodeWord { address: String::new(), said: Ok(facts), rejection: None, ahead_ms: None }
    }

    fn report(node: u32, tick: u64, component: &str) -> DivergenceReport {
        let components = vec![component.to_owned()];
        DivergenceReport {
            group: REGION.0,
            tick,
            components,
            executable: 1,
            other_executable: 2,
            times: 1,
            may_have_undone: false,
            is_halted: false,
            node,
        }
    }

    #[test]
    fn different_executables_are_a_notice() {
        let health = judge_world(&[node(1, 1, vec![]), node(2, 1, vec![]), node(3, 0, vec![])]);
        assert!(health.well, "{health:?}");
        let cause = "the nodes run different executables: 00000001 on nodes 1, 2; unknown on node 3";
        assert_eq!(health.notices[0].cause, cause);
        assert_eq!(judge_world(&[node(1, 1, vec![]), node(2, 1, vec![])]).notices, []);
    }

    #[test]
    fn the_reports_of_two_nodes_are_one_finding_about_the_first_tick() {
        let health =
            judge_world(&[node(1, 1, vec![report(1, 9, "channels")]), node(2, 1, vec![report(2, 7, "Purse")])]);
        let [told] = &health.findings[..] else { panic!("{health:?}") };
        assert!(matches!(told.finding, Finding::Divergence(_)) && told.nodes == [1, 2] && health.serving == 2);
        assert!(
            told.cause.starts_with("region(1,1): replicas diverged at tick 7 in Purse. Likely cause: the nodes ran")
        );
    }

    #[test]
    fn copies_of_a_report_name_the_node_that_has_lost_it() {
        let copy = || vec![report(3, 7, "Purse")];
        let health = judge_world(&[node(1, 1, copy()), node(2, 1, copy()), node(3, 1, vec![])]);
        let [told] = &health.findings[..] else { panic!("{health:?}") };
        assert_eq!(told.nodes, [3]);
    }
}
