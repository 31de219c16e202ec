//! Checks the health of a cluster, from the nodes' reports and the list of nodes that did not answer.

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_proto::cluster::TroubleKind;
use marchland_types::{GroupId, GroupKind, LogIndex, NodeId, WorldId, planted};
use serde::Serialize;

use super::backups::{self, CheckedBackups};
use super::callers::Callers;
use super::facts::{NodeFacts, ReplicaState};
use super::judge::{LAG_MAX_ENTRIES, add_failures, is_off, judge_placed, view_cuts};
use super::quorums::Quorums;
use super::results::judge_followed_ticks;
use super::{Executables, Finding, Groups, KeptMessages, Level, Lineages, Rejection, is_served, judge_node};
use crate::upgrade::Rules;

/// One node's answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeWord {
    /// Its cluster address.
    pub address: String,
    /// What it said, or why it said nothing.
    pub said: Result<NodeFacts, String>,
    /// Set if it said nothing because of the caller's credentials.
    pub rejection: Option<Rejection>,
    /// By how much its clock is ahead of the asker's, if it told the time.
    pub ahead_ms: Option<i64>,
}

/// A finding, and whose it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Told {
    /// Nodes that told it; none for what no node can know alone.
    pub nodes: Vec<u32>,
    /// How bad it is.
    pub level: Level,
    /// What is wrong.
    #[serde(flatten)]
    pub finding: Finding,
    /// The same in words.
    pub cause: String,
    /// What to do.
    pub remedy: String,
}

/// Whether a world is well.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct WorldHealth {
    /// Nothing was found.
    pub well: bool,
    /// The answer in one line.
    pub line: String,
    /// Nodes that were asked.
    pub nodes: usize,
    /// Nodes that answered.
    pub answered: usize,
    /// Nodes whose players are served.
    pub serving: usize,
    /// Nodes that may still fail, whichever they are, before a group has no majority.
    pub may_fail: usize,
    /// The age of the last backup; of several worlds, the greatest. `None` if a world has none, which is no finding.
    pub backup_ms_ago: Option<u64>,
    /// `None` without a schedule, and for a moment after another node has taken it over.
    pub backups: Option<CheckedBackups>,
    /// Everything that is wrong, the worst first.
    pub findings: Vec<Told>,
    /// For example refused strangers, or an upgrade that is due. They need attention, but the world is unaffected.
    pub notices: Vec<Told>,
    /// Only the failed ones are a finding.
    pub kept_messages: KeptMessages,
}

/// What is wrong with a cluster.
#[must_use]
pub fn judge_world(words: &[NodeWord]) -> WorldHealth {
    judge_world_as(words, None)
}

/// The same for a caller whose certificate expires at this time since 1970.
pub(crate) fn judge_world_as(words: &[NodeWord], expiry: Option<Duration>) -> WorldHealth {
    let mut told: Vec<Told> = Vec::new();
    let facts: Vec<&NodeFacts> = words.iter().filter_map(|word| word.said.as_ref().ok()).collect();
    let answered: Vec<u32> = facts.iter().map(|node| node.node.0).collect();
    // A node that gives nobody an answer is told of once: as silent.
    let is_news = |finding: &mut Finding| match finding {
        Finding::Unreached { peers, .. } if facts.len() < words.len() => {
            peers.retain(|peer| answered.contains(peer));
            !peers.is_empty()
        }
        _ => true,
    };
    let mixed = Lineages::mixed(words.iter().filter_map(|word| Some((&*word.address, word.said.as_ref().ok()?))));
    let (is_mixed, mut serving, mut notices) = (!mixed.is_empty(), 0, Vec::new());
    for lineages in mixed {
        tell(&mut told, None, Finding::MixedLineages { lineages });
    }
    let hosts = facts.iter().filter(|node| !node.groups.is_empty());
    let executables = hosts.map(|it| (it.lineage.map(|(world, _)| world), it.node.0, Executables::name(it.executable)));
    for executables in Executables::mixed(executables) {
        tell(&mut notices, None, Finding::MixedExecutables { executables });
    }
    let quorums = Quorums::of(&facts);
    for node in &facts {
        let mut findings = judge_node(node);
        findings.retain_mut(is_news);
        if backups::is_covered(node, &facts) {
            findings.retain(|finding| *finding != Finding::NoBackups);
        }
        serving += usize::from(is_served(&findings));
        let placed = judge_placed(node, |group| !quorums.is_down(group));
        findings.extend(placed.into_iter().filter(|finding| finding.level() == Level::NotServed));
        add_failures(&mut findings, &facts);
        if is_mixed {
            // These follow from it, and their remedies would mislead.
            findings.retain(|finding| {
                !matches!(
                    finding,
                    Finding::Stranger(_)
                        | Finding::NoMajority { .. }
                        | Finding::NotBegun { .. }
                        | Finding::Unregistered
                        | Finding::RealmAway
                )
            });
        }
        for refusal in node.refusals.iter().filter(|refusal| !refusal.dialled && !is_mixed) {
            tell(&mut notices, Some(node.node), Finding::Stranger(refusal.clone()));
        }
        let oldest = node.groups.iter().filter_map(|replica| replica.behaviour).min();
        if let Some((behaviour, available)) = oldest.zip(node.behaviour).filter(|(oldest, build)| oldest < build) {
            tell(&mut notices, Some(node.node), Finding::UpgradeDue { behaviour, available });
        }
        for starved in node.troubles.iter().filter(|trouble| trouble.kind() == TroubleKind::Starved) {
            tell(&mut notices, Some(node.node), Finding::Overloaded { detail: starved.detail.clone() });
        }
        for near in node.troubles.iter().filter(|trouble| trouble.kind() == TroubleKind::NearLimit) {
            tell(&mut notices, None, Finding::NearLimit { limit: near.name.clone(), detail: near.detail.clone() });
        }
        view_cuts(node).for_each(|notice| tell(&mut notices, None, notice));
        for muted in node.troubles.iter().filter(|trouble| trouble.kind() == TroubleKind::Muted) {
            tell(&mut notices, None, Finding::Muted { task: muted.name.clone(), setting: muted.detail.clone() });
        }
        for notice in node.backup.iter().flat_map(|schedule| backups::notices(node.node, schedule)) {
            tell(&mut notices, None, notice);
        }
        for finding in findings {
            let about = if let Finding::Divergence(divergence) = &finding { divergence.node } else { node.node };
            tell(&mut told, Some(about), finding);
        }
    }
    for word in words {
        if let Err(reason) = &word.said {
            let (address, reason) = (word.address.clone(), reason.clone());
            let finding = match word.rejection {
                Some(rejection) => Finding::Refused { address, rejection, reason },
                None => Finding::Silent { address, reason },
            };
            tell(&mut told, None, finding);
        }
    }
    let mut odd_nodes = Vec::new();
    if !is_mixed {
        for finding in quorums.findings().chain(mixed_rules(&facts)) {
            tell(&mut told, None, finding);
        }
        odd_nodes.extend([behind(&facts), odd_accounts(&facts), backups::odd_settings(&facts)].into_iter().flatten());
    }
    for (node, finding) in odd_nodes.into_iter().chain(clocks(words)) {
        // Its own word counts more: it knows its leader, or whose clock it is.
        let is_known = |told: &Told| {
            told.nodes.contains(&node.0) && std::mem::discriminant(&told.finding) == std::mem::discriminant(&finding)
        };
        if !told.iter().any(is_known) {
            tell(&mut told, Some(node), finding);
        }
    }
    judge_followed_ticks(&facts).into_iter().for_each(|(owner, finding)| tell(&mut told, owner, finding));
    let mut callers = Callers::of(&facts, expiry);
    callers.findings.retain_mut(|(_, finding)| is_news(finding));
    for (node, finding) in callers.findings {
        tell(&mut told, node, finding);
    }
    for (node, finding) in callers.notices {
        tell(&mut notices, node, finding);
    }
    if facts.iter().any(|node| node.has_built_in_accounts) {
        // The nodes stay ready, so that a load balancer keeps the players who are in the world.
        told.iter_mut().filter(|it| it.finding == Finding::RealmAway).for_each(|it| it.level = Level::NotServed);
    }
    // The nodes stay ready, so that a load balancer passes the authority's challenge on.
    told.iter_mut()
        .filter(|it| matches!(it.finding, Finding::NoCertificate { .. }))
        .for_each(|it| it.level = Level::NotServed);
    // Planted: a world is well if all of its nodes answer, whatever they say.
    if planted!("well-if-all-answer") && facts.len() == words.len() {
        told.clear();
    }
    if serving == 0 {
        // Nobody is left who could serve them.
        told.iter_mut().for_each(|told| told.level = Level::NotServed);
    }
    // A dead node has used up the margin for failures, so it comes before other risks.
    let is_dead = |told: &Told| matches!(told.finding, Finding::Silent { .. });
    told.sort_by_key(|told| std::cmp::Reverse((told.level, told.finding.level(), is_dead(told))));
    let mut health = WorldHealth {
        well: told.is_empty(),
        line: String::new(),
        nodes: words.len(),
        answered: facts.len(),
        serving,
        may_fail: quorums.may_fail(),
        backup_ms_ago: backup_ms_ago(&facts),
        backups: CheckedBackups::of(facts.iter().flat_map(|node| &node.backup)),
        findings: told,
        notices,
        kept_messages: KeptMessages::led_by(&facts),
    };
    health.line = line(&health);
    health
}

/// The worlds whose regions run different rules. A publish finishes by itself, and its nodes report a failure.
fn mixed_rules(facts: &[&NodeFacts]) -> Vec<Finding> {
    let mut newest: BTreeMap<GroupId, (LogIndex, Rules)> = BTreeMap::new();
    for node in facts.iter().filter(|node| !node.runs_published) {
        for replica in node.groups.iter().filter(|replica| replica.state == ReplicaState::Runs) {
            let Some(rules) = &replica.rules else { continue };
            let known = (replica.applied, Rules::from(rules));
            newest.entry(replica.group).and_modify(|best| *best = known.max(*best)).or_insert(known);
        }
    }
    let mut worlds: BTreeMap<WorldId, BTreeMap<String, usize>> = BTreeMap::new();
    for (group, (_, rules)) in newest {
        *worlds.entry(group.world()).or_default().entry(rules.to_string()).or_default() += 1;
    }
    worlds.into_values().filter(|regions| regions.len() > 1).map(|regions| Finding::MixedRules { regions }).collect()
}

fn tell(told: &mut Vec<Told>, node: Option<NodeId>, finding: Finding) {
    let nodes = node.map(|node| node.0);
    for known in told.iter_mut() {
        if known.finding.absorb(&finding) {
            known.nodes.extend(nodes);
            known.nodes.sort_unstable();
            known.nodes.dedup();
            known.cause = known.finding.cause();
            known.remedy = known.finding.remedy();
            return;
        }
    }
    let (level, cause, remedy) = (finding.level(), finding.cause(), finding.remedy());
    told.push(Told { nodes: nodes.into_iter().collect(), level, finding, cause, remedy });
}

/// The summary line. Scripts match its first words, so those must not change.
fn line(health: &WorldHealth) -> String {
    let WorldHealth { nodes, serving, may_fail, findings, .. } = health;
    let serves = format!("{serving} of {nodes} {} serving players", if *nodes == 1 { "node" } else { "nodes" });
    let spare = match may_fail {
        0 => "cannot tolerate a node failure".to_owned(),
        1 => "can tolerate 1 failure".to_owned(),
        more => format!("can tolerate {more} failures"),
    };
    let Some(worst) = findings.first() else { return format!("well: {serves}, {spare}") };
    // In a placed world, the margin does not follow from the number of nodes.
    let is_degraded = findings.iter().any(|told| matches!(told.finding, Finding::Degraded { .. }));
    let serves = if is_degraded && worst.level == Level::AtRisk { format!("{serves}, {spare}") } else { serves };
    let verdict = match worst.level {
        Level::NotServed => "NOT WELL",
        Level::AtRisk => "at risk",
    };
    let more = match findings.len() - 1 {
        0 => String::new(),
        more => format!(" (and {more} more)"),
    };
    format!("{verdict}: {}{more}; {serves}", worst.finding.summary())
}

/// A node that was down during a backup knows only an earlier one, so each world counts with its newest.
fn backup_ms_ago(facts: &[&NodeFacts]) -> Option<u64> {
    let mut worlds = BTreeMap::new();
    for node in facts {
        for replica in node.groups.iter().filter(|replica| replica.group.kind() == Some(GroupKind::Directory)) {
            let newest: &mut Option<_> = worlds.entry(replica.group).or_default();
            *newest = newest.iter().copied().chain(node.backup_age).min();
        }
    }
    let ages: Vec<_> = worlds.into_values().collect::<Option<_>>()?;
    ages.into_iter().max().map(|age| age.as_millis() as u64)
}

/// Replicas that are far behind what another node knows to be committed.
fn behind(facts: &[&NodeFacts]) -> Vec<(NodeId, Finding)> {
    let mut committed: BTreeMap<GroupId, LogIndex> = BTreeMap::new();
    for replica in facts.iter().flat_map(|node| &node.groups) {
        let known = committed.entry(replica.group).or_default();
        *known = (*known).max(replica.committed);
    }
    let lag = |node: &&NodeFacts| {
        let is_moving =
            |group| node.placement.as_ref().and_then(|table| table.get(group)).is_some_and(|entry| entry.moving);
        let lags: BTreeMap<GroupId, u64> = node
            .groups
            .iter()
            .filter(|replica| replica.state == ReplicaState::Runs && !is_moving(replica.group))
            .map(|replica| (replica.group, committed[&replica.group].0.saturating_sub(replica.applied.0)))
            .filter(|(_, lag)| *lag > LAG_MAX_ENTRIES)
            .collect();
        let entries = lags.values().copied().max()?;
        Some((node.node, Finding::Behind { groups: Groups(lags.into_keys().collect()), entries }))
    };
    facts.iter().filter_map(lag).collect()
}

/// Nodes without the most common accounts key. A world may have no built-in accounts at all.
fn odd_accounts(facts: &[&NodeFacts]) -> Vec<(NodeId, Finding)> {
    let world = |node: &NodeFacts| node.lineage.map(|(world, _)| world);
    let keys =
        Vec::from_iter(facts.iter().filter_map(|it| Some((world(it), it.accounts_key.filter(|key| *key != 0)?))));
    let count = |key: &u32| keys.iter().filter(|(_, other)| other == key).count();
    let common = keys.iter().rev().map(|(_, key)| *key).max_by_key(count);
    let odd = |node: &&NodeFacts| {
        let missing = node.accounts_key.filter(|key| Some(*key) != common && !node.is_outside)? == 0;
        let is_needed = !missing || keys.iter().any(|(other, _)| *other == world(node));
        is_needed.then_some((node.node, Finding::AccountsDiffer { missing }))
    };
    facts.iter().filter_map(odd).collect()
}

/// Clocks that are far from the middle one of all nodes that told the time.
fn clocks(words: &[NodeWord]) -> Vec<(NodeId, Finding)> {
    let mut known: Vec<(i64, NodeId)> =
        words.iter().filter_map(|word| Some((word.ahead_ms?, word.said.as_ref().ok()?.node))).collect();
    known.sort_unstable();
    // Of two clocks nobody can say which one is wrong: the later one is named.
    let Some((middle, _)) = known.get(known.len().saturating_sub(1) / 2).copied() else { return Vec::new() };
    let off = known.into_iter().filter(|(ahead_ms, _)| is_off(ahead_ms - middle));
    off.map(|(ahead_ms, node)| (node, Finding::ClockOff { ahead_ms: ahead_ms - middle })).collect()
}
