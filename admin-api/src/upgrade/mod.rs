//! `marchland admin world upgrade`: changes the rules and content of a running world.
//!
//! ```text
//! look    which rules have the regions, and which have the builds of the nodes?   refused in words if that cannot work
//! try     a node with the new build takes over a copy of every region             refused if it fails for any
//!         and loads the other data whose types have changed                       `stored.rs`
//! order   the directory records an operation, and the command follows it          `operation.rs`
//! switch  the directory's leader switches the services, then each region in turn  `switch.rs`
//! ```
//!
//! The command may be run again: regions that already have the rules and the build's behaviour are left alone.

mod behaviour;
mod coverage;
mod operation;
mod patch;
pub mod publish;
mod replaced;
mod scripts;
mod stored;
mod succession;
pub mod switch;
mod upload;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use futures::future::join_all;
use futures::{StreamExt, TryStreamExt};
use marchland_proto::cluster::{self, ChangeRulesRequest, GroupStatus, StatusReply};
use marchland_proto::codes::Code;
use marchland_proto::patch::{Patch, PatchChange, PatchItem};
use marchland_proto::role::ReplicaRole;
use marchland_proto::storage::{GameVersion, Upgrade};
use marchland_types::{GroupId, GroupKind, NodeId};
use serde::Serialize;

use self::stored::StoredData;
use crate::client::{AdminCluster, AdminNode, CallError};
use crate::operations::OperateError;

/// Regions that are tried at a time.
const TRIED_AT_ONCE: usize = 4;
/// How long a region may take: its owner gives up after 5 s, and an election may come between.
const CHANGED_WITHIN: Duration = Duration::from_secs(20);
/// Between two looks at a region that changes.
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Names a game's rules and content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Rules {
    /// Version of the rules.
    pub version: u64,
    /// Hash of the content.
    #[serde(serialize_with = "hex")]
    pub content: u64,
}

fn hex<S: serde::Serializer>(content: &u64, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&format_args!("{content:#018x}"))
}

impl fmt::Display for Rules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} with content {:#018x}", self.version, self.content)
    }
}

impl From<&cluster::RulesId> for Rules {
    fn from(told: &cluster::RulesId) -> Self {
        Self { version: told.rules_version, content: told.content_hash }
    }
}

impl From<GameVersion> for Rules {
    fn from(version: GameVersion) -> Self {
        Self { version: version.rules_version, content: version.content_hash }
    }
}

impl From<Rules> for GameVersion {
    fn from(rules: Rules) -> Self {
        Self { rules_version: rules.version, content_hash: rules.content, files: 0 }
    }
}

impl From<Upgrade> for Rules {
    fn from(upgrade: Upgrade) -> Self {
        Self { version: upgrade.rules_version, content: upgrade.content_hash }
    }
}

/// What became of a world.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Upgraded {
    /// The new rules.
    pub rules: Rules,
    /// Regions of the world.
    pub regions: u64,
    /// Regions that needed the upgrade, and have passed the trial.
    pub tried: u64,
    /// Regions that got the new rules just now.
    pub changed: u64,
    /// The longest time that one of them waited for them.
    pub longest_still_ms: u64,
    /// Regions that went on with the rules that they had.
    pub kept: Vec<Kept>,
    /// Regions that a partial upgrade left out, because none of their hosts has the new build.
    pub remaining: u64,
    /// The new behaviour of the changed regions, if they were running an older one.
    pub raised_behaviour: Option<u32>,
    /// Nothing was changed, because only the trial was asked for.
    pub dry_run: bool,
    /// The number of the backup that was taken first.
    pub backup: Option<u32>,
    /// What the new rules change in the game's content.
    #[serde(serialize_with = "patch::serialize")]
    pub patch: Patch,
    /// The id in the audit log of the upgrade that the command has ordered, followed or found finished.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation: Option<u64>,
}

impl Upgraded {
    fn unchanged(rules: Rules, regions: usize) -> Self {
        Self {
            rules,
            regions: regions as u64,
            tried: 0,
            changed: 0,
            longest_still_ms: 0,
            kept: Vec::new(),
            remaining: 0,
            raised_behaviour: None,
            dry_run: false,
            backup: None,
            patch: Patch::default(),
            operation: None,
        }
    }
}

/// A region that did not get the new rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Kept {
    /// The region's group, for example `region(1,1)`.
    pub group: String,
    /// In words, for a person to read.
    pub reason: String,
}

/// Why nothing was changed. After [`Self::Operation`], some regions may have the new rules.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UpgradeError {
    /// No node answers, or none has a region.
    #[error("no reachable node has a region")]
    NoRegions,
    /// No replica that answers has applied anything of a region, so its rules may be any.
    #[error("no reachable node knows the rules of {0} yet: run the command again when the nodes are ready")]
    NotStarted(GroupId),
    /// There is nothing new.
    #[error(
        "no reachable node has newer rules than the world, which has rules {0}: start the new build on one of the \
         nodes with marchland node --await-rules; to roll back to older rules, select a node that has them with \
         --like NODE; if the world runs published rules, change its scripts, tables and maps with marchland publish"
    )]
    NothingNew(Rules),
    /// Several builds may be meant.
    #[error("nodes run builds with different rules: {0}; select a node that runs the target build with --like NODE")]
    Several(String),
    /// No such node answers, or its build is too old to tell its rules.
    #[error("node {0} is not responding or does not report its rules")]
    NoSuchNode(NodeId),
    /// A node refuses this caller.
    #[error(transparent)]
    Call(CallError),
    /// A region cannot be taken over by anybody.
    #[error("{group} has no replica on a node with rules {rules}")]
    NoReplica {
        /// The region.
        group: GroupId,
        /// The new rules.
        rules: Rules,
    },
    /// In a placed world, the nodes with the new build do not host every region.
    #[error(
        "no host has rules {rules} for {regions} of the regions: also start the new build, with --await-rules, on \
         these nodes: {}. Or use --partial",
        .nodes.iter().map(u32::to_string).collect::<Vec<_>>().join(", ")
    )]
    Uncovered {
        /// How many regions lack one.
        regions: usize,
        /// The new rules.
        rules: Rules,
        /// Nodes that host all of those regions between them.
        nodes: Vec<u32>,
    },
    /// The same, but replacing enough nodes would leave some region without a host that has the old rules.
    #[error(
        "some regions have no host with rules {0}, and replacing enough nodes would stop others: run this command \
         with --partial, now and after each further node"
    )]
    NeedsSteps(Rules),
    /// These nodes could not run the upgraded regions.
    #[error(
        "behaviour {behaviour} needs the new build on every node, but these run an older one or do not respond: {}. \
         Update, start or remove them first",
        .nodes.iter().map(u32::to_string).collect::<Vec<_>>().join(", ")
    )]
    LacksBehaviour {
        /// The version that the regions would get.
        behaviour: u32,
        /// Their numbers.
        nodes: BTreeSet<u32>,
    },
    /// A world's behaviour never falls.
    #[error(
        "the world runs behaviour {in_force}, and the target build has only {build}: rebuild those rules with the \
         current release of Marchland"
    )]
    OlderBehaviour {
        /// The newest version among the regions.
        in_force: u32,
        /// The target build's version.
        build: u32,
    },
    /// The world backs itself up, but could not do so now.
    #[error("the backup before the upgrade failed: {0}. Fix that, or add --no-backup")]
    Backup(String),
    /// The services did not get the new rules, so no region was changed.
    #[error("the services cannot switch to rules {0}: {1}")]
    Services(Rules, String),
    /// The new rules cannot take a region over.
    #[error("rules {rules} cannot take over {group}: {reason}")]
    Untaken {
        /// The region.
        group: GroupId,
        /// The new rules.
        rules: Rules,
        /// What went wrong when a copy was tried.
        reason: String,
    },
    /// The new rules fail on an offline character, a parked instance or a service, or could not be tried on them.
    #[error("rules {0} cannot take over the stored data: {1}")]
    Stored(Rules, String),
    /// These nodes would not understand the order.
    #[error(
        "these nodes still run an earlier release of Marchland: {}. Finish the update first, with unchanged rules",
        .0.iter().map(u32::to_string).collect::<Vec<_>>().join(", ")
    )]
    EarlierRelease(Vec<u32>),
    /// The operation was refused or stopped early, or its outcome is unknown.
    #[error("{0}")]
    Operation(String),
}

impl UpgradeError {
    /// What an operator may conclude from it.
    pub(crate) fn outcome(&self) -> &'static str {
        if matches!(self, Self::Operation(_)) { "cannot upgrade" } else { "nothing was changed" }
    }
}

impl From<OperateError> for UpgradeError {
    fn from(error: OperateError) -> Self {
        match error {
            OperateError::Call(error) => Self::Call(error),
            OperateError::Refused(_) | OperateError::Unknown(_) | OperateError::NoOperation(_) => {
                Self::Operation(error.to_string())
            }
        }
    }
}

/// What the nodes said, in the order of the cluster's addresses.
struct Look(Vec<Option<StatusReply>>);

impl Look {
    async fn at(cluster: &AdminCluster) -> Self {
        let replies = join_all(cluster.nodes.iter().map(AdminNode::status)).await;
        Self::of(replies.into_iter().map(Result::ok).collect())
    }

    /// Replaces the ids that old worlds have stored by the current ids of the same rules.
    fn of(mut replies: Vec<Option<StatusReply>>) -> Self {
        let renamed = Vec::from_iter(replies.iter().flatten().filter_map(|node| node.former_rules.zip(node.rules)));
        for node in replies.iter_mut().flatten() {
            for rules in node.groups.iter_mut().map(|replica| &mut replica.rules).chain([&mut node.rules]).flatten() {
                *rules = renamed.iter().find(|(former, _)| former == rules).map_or(*rules, |(_, current)| *current);
            }
        }
        Self(replies)
    }

    fn said(&self) -> impl Iterator<Item = &StatusReply> {
        self.0.iter().flatten()
    }

    fn replicas(&self) -> impl Iterator<Item = (&StatusReply, &GroupStatus)> {
        let is_region = |replica: &&GroupStatus| GroupId(replica.group).kind() == Some(GroupKind::Region);
        self.said().flat_map(move |node| node.groups.iter().filter(is_region).map(move |replica| (node, replica)))
    }

    /// The rules of every region, as far as a replica that applies knows them, or else as one that waits does.
    fn regions(&self) -> BTreeMap<GroupId, Option<Rules>> {
        let mut regions: BTreeMap<GroupId, (bool, u64, Option<Rules>)> = BTreeMap::new();
        regions.extend(self.placed(GroupKind::Region).map(|entry| (entry.id(), Default::default())));
        for (_, replica) in self.replicas() {
            let known = (!replica.awaits_rules, replica.applied_index, replica.rules.as_ref().map(Rules::from));
            let best = regions.entry(GroupId(replica.group)).or_default();
            if replica.rules.is_some() {
                *best = known.max(*best);
            }
        }
        regions.into_iter().map(|(group, (_, _, rules))| (group, rules)).collect()
    }

    /// The rules that are meant. Only `like` selects rules that an earlier upgrade has `replaced`.
    fn wanted(
        &self,
        regions: &BTreeMap<GroupId, Option<Rules>>,
        like: Option<NodeId>,
        replaced: &BTreeSet<Rules>,
    ) -> Result<Rules, UpgradeError> {
        if let Some((group, _)) = regions.iter().find(|(_, rules)| rules.is_none()) {
            return Err(UpgradeError::NotStarted(*group));
        }
        if let Some(like) = like {
            let node = self.said().find(|node| node.node == like.0).and_then(|node| node.rules.as_ref());
            return node.map(Rules::from).ok_or(UpgradeError::NoSuchNode(like));
        }
        let in_force: BTreeSet<Rules> = regions.values().flatten().copied().collect();
        let newest = *in_force.last().ok_or(UpgradeError::NoRegions)?;
        // The upgrades of release 0.2.0 recorded nothing, but a node knows until it restarts that its rules are old.
        let old_nodes = self.said().filter(|node| node.groups.iter().any(|replica| replica.outgrown));
        let mut old = replaced.clone();
        old.extend(old_nodes.filter_map(|node| node.rules.as_ref().map(Rules::from)));
        let builds = self.said().filter_map(|node| node.rules.as_ref().map(Rules::from)).filter(|it| !old.contains(it));
        // What some regions have and others lack is new as well: an earlier order came that far.
        let is_new =
            |rules: &Rules| rules.version >= newest.version && regions.values().flatten().any(|had| had != rules);
        let new: BTreeSet<Rules> = builds.filter(is_new).collect();
        match (new.first(), new.len()) {
            (None, _) if !self.outdated(newest).is_empty() => Ok(newest),
            (None, _) => Err(UpgradeError::NothingNew(newest)),
            (Some(new), 1) => Ok(*new),
            _ => {
                let build =
                    |node: &StatusReply| Some(format!("node {} has {}", node.node, Rules::from(node.rules.as_ref()?)));
                Err(UpgradeError::Several(self.said().filter_map(build).collect::<Vec<_>>().join(", ")))
            }
        }
    }

    /// Whether an upgrade to these rules has stopped halfway, and no node has brought a third build since.
    fn is_halfway(&self, regions: &BTreeMap<GroupId, Option<Rules>>, rules: Rules) -> bool {
        let Some(in_force) = regions.values().copied().collect::<Option<BTreeSet<Rules>>>() else { return false };
        let builds = BTreeSet::from_iter(self.said().filter_map(|node| node.rules.as_ref().map(Rules::from)));
        in_force.len() > 1 && builds.contains(&rules) && builds.is_subset(&in_force)
    }

    /// Where the address is of a node that has these rules and a replica of the region. The leader comes first: if no
    /// build runs the region, it is the leader's checkpoint that the region goes on from.
    fn trier(&self, group: GroupId, rules: Rules) -> Option<usize> {
        let triers = self.0.iter().enumerate().filter_map(|(at, said)| {
            let node = said.as_ref().filter(|node| node.rules.as_ref().map(Rules::from) == Some(rules))?;
            Some((!node.groups.iter().find(|replica| replica.group == group.0)?.has_role(ReplicaRole::Leader), at))
        });
        triers.min().map(|(_, at)| at)
    }

    /// How far a region is, by the replica that leads it in the highest term.
    fn leader(&self, group: GroupId) -> Option<&GroupStatus> {
        let leads = |replica: &&GroupStatus| replica.group == group.0 && replica.has_role(ReplicaRole::Leader);
        self.replicas().map(|(_, replica)| replica).filter(leads).max_by_key(|replica| replica.term)
    }

    /// Why the new build did not take a region over, if one said so.
    fn refusal(&self, group: GroupId) -> Option<String> {
        let refused =
            self.replicas().filter(|(_, replica)| replica.group == group.0 && !replica.refused_rules.is_empty());
        refused.map(|(node, replica)| format!("on node {}, {}", node.node, replica.refused_rules)).next()
    }
}

/// Gives a world the rules of the new build, or of that of the node `like`. `progress` is told how many of all regions
/// are done, also repeatedly while the rules are tried.
pub async fn upgrade(
    cluster: &AdminCluster,
    like: Option<NodeId>,
    progress: impl FnMut(u64, u64),
) -> Result<Upgraded, UpgradeError> {
    upgrade_regions(cluster, like, Scope::All, Mode::WithBackup, "", progress).await
}

/// The regions that an upgrade is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    All,
    /// Those that have a host with the new build.
    Covered,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    DryRun,
    /// If the world has a schedule.
    WithBackup,
    WithoutBackup,
}

pub(crate) async fn upgrade_regions(
    cluster: &AdminCluster,
    like: Option<NodeId>,
    scope: Scope,
    mode: Mode,
    reason: &str,
    mut progress: impl FnMut(u64, u64),
) -> Result<Upgraded, UpgradeError> {
    let mut look = Look::at(cluster).await;
    let world = look.regions().keys().next().ok_or(UpgradeError::NoRegions)?.world();
    let recent = operation::recent(cluster).await?;
    let replaced = replaced::so_far(cluster, &recent).await?;
    if mode != Mode::DryRun
        && let Some((id, wanted)) = operation::running(&recent)
    {
        let ended = operation::follow(cluster, id, &mut progress).await?;
        let (rules, outdated) = (Rules::from(wanted), look.outdated(wanted.into()));
        look = Look::at(cluster).await;
        let regions = look.regions();
        let is_meant = like.is_none() || look.wanted(&regions, like, &replaced) == Ok(rules);
        if is_meant && look.outdated(rules).is_empty() && regions.values().all(|had| *had == Some(rules)) {
            return Upgraded::unchanged(rules, regions.len()).after(ended, world, &outdated);
        }
    }
    let regions = look.regions();
    let newest = operation::newest(&recent).map(|(id, wanted)| (id, Rules::from(wanted)));
    let rules = match (look.wanted(&regions, like, &replaced), newest) {
        (_, Some((_, rules))) if like.is_none() && look.is_halfway(&regions, rules) => rules,
        (Err(UpgradeError::NothingNew(_)), Some((id, rules))) if regions.values().all(|had| *had == Some(rules)) => {
            let finished = Upgraded::unchanged(rules, regions.len());
            return Ok(Upgraded { operation: Some(id), dry_run: mode == Mode::DryRun, ..finished });
        }
        (wanted, _) => wanted?,
    };
    look.check_behaviour(rules)?;
    let (behaviour, outdated) = (look.behaviour_of(rules), look.outdated(rules));
    let is_old = |group: &GroupId| regions[group] != Some(rules) || outdated.contains(group);
    let old: Vec<GroupId> = regions.keys().copied().filter(is_old).collect();
    if scope == Scope::All {
        look.check_covered(&old, rules)?;
    }
    let uncovered: BTreeSet<_> = look.uncovered(GroupKind::Region, rules).map(|entry| entry.id()).collect();
    let (remaining, old): (Vec<_>, Vec<_>) = old.into_iter().partition(|group| uncovered.contains(group));
    if !old.is_empty() {
        operation::check_releases(cluster).await?;
    }
    let mut upgraded = Upgraded {
        tried: old.len() as u64,
        remaining: remaining.len() as u64,
        dry_run: mode == Mode::DryRun,
        patch: try_all(cluster, &look, &old, rules).await?,
        ..Upgraded::unchanged(rules, regions.len())
    };
    let is_readable = look.replicas().any(|(_, replica)| !replica.awaits_rules);
    if is_readable {
        patch::count_all_goods(cluster, &mut upgraded.patch).await;
    }
    // A new behaviour alone migrates nothing.
    let stored = match old.iter().find(|group| regions[group] != Some(rules)) {
        Some(group) => StoredData::of_upgrade(cluster, &look, *group, rules).await?,
        None => StoredData::default(),
    };
    if mode == Mode::DryRun {
        stored.try_upgrade(cluster, || progress(0, upgraded.tried)).await?;
        if let groups @ 1.. = stored.uncovered(&look, rules).count() {
            let name = format!("{groups} vaults and service groups have no host with these rules, and are tried later");
            upgraded
                .patch
                .items
                .insert(0, PatchItem { name, change: PatchChange::Added.into(), ..PatchItem::default() });
        }
        return Ok(Upgraded { raised_behaviour: (!outdated.is_empty()).then_some(behaviour), ..upgraded });
    }
    // All services switch before the first region does. A vault needs the new build only for its trial.
    let covered = look.cover(cluster, GroupKind::Service, rules).await;
    covered.map_err(|error| UpgradeError::Services(rules, error.to_string()))?;
    if stored.kinds.contains(&GroupKind::Vault) {
        let covered = look.cover(cluster, GroupKind::Vault, rules).await;
        covered.map_err(|error| UpgradeError::Stored(rules, error.to_string()))?;
    }
    stored.try_upgrade(cluster, || progress(0, upgraded.tried)).await?;
    // A later run of a partial upgrade has no state to go back to, and only the old build can read the old state.
    let is_untouched = regions.values().all(|had| Some(had) == regions.values().next());
    let has_schedule = look.said().any(|node| node.backup.is_some());
    if mode == Mode::WithBackup && !old.is_empty() && is_untouched && is_readable && has_schedule {
        let made = crate::backup::request(cluster).await.map_err(|error| UpgradeError::Backup(error.to_string()))?;
        made.flaw().map_or(Ok(()), |flaw| Err(UpgradeError::Backup(flaw)))?;
        upgraded.backup = Some(made.backup);
    }
    if old.is_empty() {
        // The services may still have other rules, as after a cancelled upgrade. One request switches them.
        switch::switch_services(cluster, world, rules).await?;
        return Ok(upgraded);
    }
    let wanted = Upgrade { rules_version: rules.version, content_hash: rules.content, behaviour };
    let in_force = old.iter().filter_map(|group| regions[group]).filter(|had| *had != rules).collect();
    let replaced = replaced::by_upgrade(cluster, in_force, rules).await;
    let id = operation::order(cluster, wanted, &old, replaced, reason, &recent).await?;
    upgraded.after(operation::follow(cluster, id, &mut progress).await?, world, &outdated)
}

fn request(group: GroupId, rules: Rules, only_tries: bool) -> ChangeRulesRequest {
    let rules = cluster::RulesId { rules_version: rules.version, content_hash: rules.content };
    ChangeRulesRequest { group: group.0, rules: Some(rules), only_tries, behaviour: 0 }
}

/// Has the new build try every region on a copy.
async fn try_all(cluster: &AdminCluster, look: &Look, groups: &[GroupId], rules: Rules) -> Result<Patch, UpgradeError> {
    let triers = groups.iter().map(|group| match look.trier(*group, rules) {
        Some(at) => Ok((*group, &cluster.nodes[at])),
        None => Err(UpgradeError::NoReplica { group: *group, rules }),
    });
    let triers = triers.collect::<Result<Vec<_>, _>>()?;
    let tries = triers.into_iter().map(|(group, node)| async move {
        let untaken = |reason: String| UpgradeError::Untaken { group, rules, reason };
        let reply =
            node.change_rules_of(look.entities(group), request(group, rules, true)).await.map_err(
                |error| match error {
                    CallError::Refused { .. } => UpgradeError::Call(error),
                    CallError::NoAnswer { .. } => untaken(error.to_string()),
                },
            )?;
        if Code::from_u32(reply.code) == Some(Code::Ok) { Ok(reply.patch) } else { Err(untaken(reply.reason)) }
    });
    futures::stream::iter(tries).buffered(TRIED_AT_ONCE).try_concat().await.map(Patch::from_iter)
}

#[cfg(test)]
mod tests;
