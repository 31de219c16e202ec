//! Takes one cut of a whole world and asks every replica for it.
//!
//! ```text
//! status of every node ──> groups, their owners, their replicas
//! owner of each group  ──> the highest cut so far; then one cut above it, with one number everywhere
//! every replica        ──> its state at the cut, asked again while it has not come so far
//! ```
//! Owners change and nodes restart meanwhile: an attempt that fails for such a reason is made anew until the time is
//! over. A loss is looked at once more, at another cut: what is lost stays lost.
//!
//! Every group of the world must answer. So must the realm, if the nodes that were asked are all of its hosts.
//! In a placed world the table says which groups there are, and a node that votes in none of them may be down.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::LocalBoxFuture;
use futures::{StreamExt, TryStreamExt};
use marchland_proto::cluster::{InspectCode, InspectRequest};
use marchland_proto::codes::Code;
use marchland_proto::role::ReplicaRole;
use marchland_proto::storage::GroupHosts;
use marchland_types::{CutNumber, GroupId, GroupKind, NodeId, ReplicaId};
use tokio::time::{Instant, sleep};

use super::goods::Counting;
use super::judge::{GroupAnswers, ReplicaAnswer, VerifyReport, judge_with_goods};
use crate::client::{AdminCluster, AdminNode, CallError};
use crate::health::Lineages;
use crate::health::facts::NodeFacts;

/// Pause before a replica or an owner is asked again.
const PAUSE: Duration = Duration::from_millis(100);
/// Longest time that one attempt waits for replicas to reach the cut.
const REACH_WITHIN: Duration = Duration::from_secs(10);
/// Groups that are asked at a time: the shorter it takes, the less is on the way between one's cut and another's.
pub(super) const ASKED_AT_ONCE: usize = 32;
/// How often a cut is restarted because another tool takes cuts too.
const CUT_ATTEMPTS: usize = 4;
/// How often a loss is looked at again.
const LOOKS_AT_LOSS: usize = 2;

/// Why there is no verdict.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    /// A node did not answer, or refused.
    #[error(transparent)]
    Call(#[from] CallError),
    /// The nodes run separate worlds, so there is no one state to judge.
    #[error("{0}. See marchland admin … health")]
    MixedLineages(Lineages),
    /// No node has a region.
    #[error("the cluster has no region")]
    NoRegion,
    /// Nobody owns the region, or leads the directory or vault.
    #[error("{group} has no owner at the moment")]
    NoOwner {
        /// The group that it is about.
        group: GroupId,
    },
    /// The owner could not take the cut.
    #[error("{group} did not take a cut: code {code}, {reason}")]
    NoCut {
        /// The group that it is about.
        group: GroupId,
        /// Its answer.
        code: u32,
        /// What it says.
        reason: String,
    },
    /// An earlier version accepted the last number that there is.
    #[error("the world has used up its cut numbers")]
    NoCutLeft,
    /// A replica has no state to show.
    #[error("replica {replica} of {group} cannot be inspected: {reason}")]
    NoReplica {
        /// Its group.
        group: GroupId,
        /// The replica that it is about.
        replica: ReplicaId,
        /// In words, for a person to read.
        reason: String,
    },
}

/// A group as its owner describes it.
#[derive(Clone)]
pub(crate) struct Described {
    pub(crate) owner: NodeId,
    pub(crate) replicas: BTreeSet<ReplicaId>,
}

/// What is known of the cluster in one attempt.
#[derive(Default)]
pub(crate) struct Survey<'a> {
    pub(crate) nodes: BTreeMap<NodeId, &'a AdminNode>,
    pub(crate) groups: BTreeMap<GroupId, Described>,
    /// Replicas that exist on the nodes, with whether they are reported as diverged and what stopped them.
    present: BTreeMap<(GroupId, ReplicaId), (bool, String)>,
    /// The nodes that can count goods, and whether their game declares assets.
    pub(super) has_assets: BTreeMap<NodeId, bool>,
    /// Replicas are asked only for their hashes.
    pub(crate) hash_only: bool,
}

impl Survey<'_> {
    pub(super) fn is_healthy(&self, group: GroupId, replica: ReplicaId) -> bool {
        self.present.get(&(group, replica)).is_some_and(|(is_diverged, fault)| !is_diverged && fault.is_empty())
    }
}

/// Looks at every replica of every group, at one cut. Gives up after `within`, with the last reason.
pub fn verify(cluster: &AdminCluster, within: Duration) -> LocalBoxFuture<'_, Result<VerifyReport, VerifyError>> {
    Box::pin(async move {
        let end = Instant::now() + within;
        let mut looks = 0;
        loop {
            let error = match attempt(cluster, end).await {
                Ok(report) if report.lacks_something() && looks < LOOKS_AT_LOSS && Instant::now() + PAUSE < end => {
                    looks += 1;
                    sleep(PAUSE).await;
                    continue;
                }
                Ok(report) => return Ok(report),
                Err(error) => error,
            };
            let refused = matches!(error, VerifyError::Call(CallError::Refused { .. }) | VerifyError::MixedLineages(_));
            if refused || Instant::now() + PAUSE >= end {
                return Err(error);
            }
            tracing::debug!(%error, "verify: retrying");
            sleep(PAUSE).await;
        }
    })
}

async fn attempt(cluster: &AdminCluster, end: Instant) -> Result<VerifyReport, VerifyError> {
    let mut survey = survey_with(cluster, |_| true).await?;
    let (cut, counting) = take_one_cut(&mut survey).await?;
    let (answers, goods) = counting.finish(&survey, cut, look_at_all(&survey, cut, end)).await?;
    let report = judge_with_goods(&answers, &goods);
    if !report.sound() {
        no_new_region(cluster, &survey).await?;
    }
    Ok(report)
}

pub(crate) async fn look_at_all(
    survey: &Survey<'_>,
    cut: CutNumber,
    end: Instant,
) -> Result<Vec<GroupAnswers>, VerifyError> {
    let end = end.min(Instant::now() + REACH_WITHIN);
    let looks = futures::stream::iter(&survey.groups)
        .map(|(group, described)| look_at_group(survey, *group, described, cut, end));
    looks.buffered(ASKED_AT_ONCE).try_collect().await
}

/// Fails if a group was created since the survey. What was handed to that one only seems to be lost.
pub(crate) async fn no_new_region(cluster: &AdminCluster, before: &Survey<'_>) -> Result<(), VerifyError> {
    let is_new = |group: &GroupId| {
        matches!(group.kind(), Some(GroupKind::Region | GroupKind::Service | GroupKind::Vault))
            && !before.groups.contains_key(group)
    };
    match survey(cluster).await?.groups.into_keys().find(is_new) {
        Some(group) => Err(VerifyError::NoCut {
            group,
            code: Code::Unavailable as u32,
            reason: "it was created in the meantime".into(),
        }),
        None => Ok(()),
    }
}

/// The world's own groups, whatever the state of the realm.
pub(crate) async fn survey(cluster: &AdminCluster) -> Result<Survey<'_>, VerifyError> {
    survey_with(cluster, |group| *group != GroupId::realm()).await
}

async fn survey_with(cluster: &AdminCluster, is_meant: fn(&GroupId) -> bool) -> Result<Survey<'_>, VerifyError> {
    let mut survey = Survey::default();
    let (mut seen, mut realm_hosts) = (BTreeSet::new(), BTreeSet::new());
    let is_directory = |group: &GroupId| group.kind() == Some(GroupKind::Directory);
    let (mut facts, mut standbys, mut silence) = (Vec::new(), Vec::new(), None);
    for node in &cluster.nodes {
        let status = match node.status().await {
            Err(error @ CallError::NoAnswer { .. }) => {
                silence.get_or_insert(error);
                continue;
            }
            status => status?,
        };
        let is_placed = status.placement.is_some();
        seen.extend(status.placement.iter().flat_map(|table| &table.groups).map(GroupHosts::id));
        for world in status.groups.iter().map(|replica| GroupId(replica.group)).filter(is_directory).map(GroupId::world)
        {
            seen.extend((1..=status.service_groups.unwrap_or(0)).map(|number| GroupId::service(world, number)));
        }
        facts.push((node.address(), NodeFacts::from(&status)));
        survey.nodes.insert(NodeId(status.node), node);
        survey.has_assets.extend(status.has_assets.map(|has| (NodeId(status.node), has)));
        for replica in status.groups {
            let group = GroupId(replica.group);
            let owned = match group.kind() {
                Some(GroupKind::Region) => replica.owner,
                Some(GroupKind::Realm | GroupKind::Directory | GroupKind::Vault | GroupKind::Service) => {
                    replica.has_role(ReplicaRole::Leader)
                }
                Some(GroupKind::Bench) | None => continue,
            };
            seen.insert(group);
            if group == GroupId::realm() {
                realm_hosts.extend(replica.voters.iter().chain(&replica.learners).map(|id| ReplicaId(*id).node()));
            }
            survey.present.insert((group, ReplicaId(replica.replica)), (replica.diverged, replica.fault));
            if is_placed && is_directory(&group) && replica.learners.contains(&replica.replica) {
                standbys.push((group, ReplicaId(replica.replica)));
            }
            if owned {
                // A replica that is being moved in has nothing to show yet. The directory's learners are added below.
                let learners = if is_placed { &[] } else { replica.learners.as_slice() };
                let replicas = replica.voters.iter().chain(learners).map(|id| ReplicaId(*id)).collect();
                survey.groups.insert(group, Described { owner: NodeId(status.node), replicas });
            }
        }
    }
    for (group, replica) in standbys {
        survey.groups.entry(group).and_modify(|described| described.replicas.extend([replica]));
    }
    let of_world = survey.groups.iter().filter(|(group, _)| **group != GroupId::realm());
    let is_needed = of_world.flat_map(|(_, group)| &group.replicas).any(|id| !survey.nodes.contains_key(&id.node()));
    if (is_needed || facts.iter().all(|(_, node)| node.placement.is_none()))
        && let Some(error) = silence
    {
        return Err(error.into());
    }
    if let Some(lineages) = Lineages::mixed(facts.iter().map(|(address, node)| (*address, node))).pop() {
        return Err(VerifyError::MixedLineages(lineages));
    }
    if !seen.iter().any(|group| group.kind() == Some(GroupKind::Region)) {
        return Err(VerifyError::NoRegion);
    }
    // Its replicas may be on nodes of worlds that nobody asks for.
    if !is_meant(&GroupId::realm()) || !realm_hosts.iter().all(|host| survey.nodes.contains_key(host)) {
        seen.remove(&GroupId::realm());
        survey.groups.remove(&GroupId::realm());
    }
    // A vault without a leader is no vault without characters: what is in it would be missed.
    match seen.iter().find(|group| !survey.groups.contains_key(group)) {
        Some(group) => Err(VerifyError::NoOwner { group: *group }),
        None => Ok(survey),
    }
}

/// One fresh cut with one number in every group: above the highest that any of them has taken.
async fn take_one_cut(survey: &mut Survey<'_>) -> Result<(CutNumber, Counting), VerifyError> {
    survey.groups.retain(|_, described| !described.replicas.is_empty());
    let mut highest = highest_cut(survey).await?;
    for _ in 0..CUT_ATTEMPTS {
        let asked = after(highest)?;
        let counting = Counting::begin(survey, asked).await?;
        let taken = take_everywhere(survey, asked).await?;
        match taken.iter().find(|(_, cut)| **cut != asked) {
            None => return Ok((asked, counting)),
            Some((_, other)) => {
                tracing::debug!(%asked, %other, "verify: another tool is also taking cuts");
                highest = taken.into_values().max().unwrap_or(highest);
            }
        }
    }
    let group = survey.groups.keys().next().copied().unwrap_or_default();
    let reason = format!("cut {highest} was taken by another tool, as were earlier attempts");
    Err(VerifyError::NoCut { group, code: Code::Ok as u32, reason })
}

/// The lowest cut that no group has taken.
pub(crate) async fn next_cut(survey: &Survey<'_>) -> Result<CutNumber, VerifyError> {
    after(highest_cut(survey).await?)
}

fn after(cut: CutNumber) -> Result<CutNumber, VerifyError> {
    cut.0.checked_add(1).map(CutNumber).ok_or(VerifyError::NoCutLeft)
}

/// Asks for the first cut of all: a group that has taken it answers with the highest that it has.
async fn highest_cut(survey: &Survey<'_>) -> Result<CutNumber, VerifyError> {
    Ok(take_everywhere(survey, CutNumber(1)).await?.into_values().max().unwrap_or_default())
}

/// Has every group take this cut, and says the highest that each has taken then.
pub(crate) async fn take_everywhere(
    survey: &Survey<'_>,
    number: CutNumber,
) -> Result<BTreeMap<GroupId, CutNumber>, VerifyError> {
    let asked = futures::stream::iter(&survey.groups).map(|(group, described)| async move {
        Ok((*group, take_cut(survey, *group, described.owner, number).await?))
    });
    asked.buffered(ASKED_AT_ONCE).try_collect().await
}

/// Asks the owner; when another replica leads by now, that one, once.
async fn take_cut(
    survey: &Survey<'_>,
    group: GroupId,
    owner: NodeId,
    number: CutNumber,
) -> Result<CutNumber, VerifyError> {
    let mut asked = owner;
    for _ in 0..2 {
        let Some(node) = survey.nodes.get(&asked) else { return Err(VerifyError::NoOwner { group }) };
        let reply = node.take_cut(group, number).await?;
        match Code::from_u32(reply.code) {
            Some(Code::Ok) => return Ok(CutNumber(reply.number)),
            Some(Code::NotLeader) if reply.leader != 0 => asked = ReplicaId(reply.leader).node(),
            code => {
                if code == Some(Code::TooLarge) {
                    // The group that is ahead has no replica on this node. Each attempt closes part of the gap.
                    node.take_cut(group, CutNumber(reply.number)).await?;
                }
                return Err(VerifyError::NoCut { group, code: reply.code, reason: reply.reason });
            }
        }
    }
    Err(VerifyError::NoOwner { group })
}

async fn look_at_group(
    survey: &Survey<'_>,
    group: GroupId,
    described: &Described,
    cut: CutNumber,
    end: Instant,
) -> Result<GroupAnswers, VerifyError> {
    let mut replicas = Vec::new();
    for replica in &described.replicas {
        replicas.push(look_at(survey, group, *replica, cut, end).await?);
    }
    Ok(GroupAnswers { group, replicas })
}

async fn look_at(
    survey: &Survey<'_>,
    group: GroupId,
    replica: ReplicaId,
    cut: CutNumber,
    end: Instant,
) -> Result<ReplicaAnswer, VerifyError> {
    let unseen = |reason: String| VerifyError::NoReplica { group, replica, reason };
    let (node, (reported, fault)) = match (survey.nodes.get(&replica.node()), survey.present.get(&(group, replica))) {
        (Some(node), Some(present)) => (node, present),
        (None, _) => return Err(unseen(format!("node {} was not queried", replica.node()))),
        (_, None) => return Err(unseen(format!("node {} does not have it", replica.node()))),
    };
    loop {
        let reply = node
            .inspect_as(InspectRequest { group: group.0, cut: cut.0, hash_only: survey.hash_only, since: None })
            .await?;
        match InspectCode::try_from(reply.code) {
            Ok(InspectCode::Ok) => return Ok(ReplicaAnswer { replica, state: Some(reply), reported: *reported }),
            // One that is merely late is waited for, also when it is reported: perhaps it was the owner that was wrong.
            Ok(InspectCode::NotReached) if fault.is_empty() && Instant::now() + PAUSE < end => sleep(PAUSE).await,
            // It was found out and waits to be rebuilt: it has no state at this cut, and needs none to be wrong.
            Ok(InspectCode::NoReplica | InspectCode::NotReached) if *reported => {
                return Ok(ReplicaAnswer { replica, state: None, reported: true });
            }
            Ok(InspectCode::NotReached) if fault.is_empty() => {
                return Err(unseen(format!("has not reached cut {cut}")));
            }
            Ok(InspectCode::NotReached) => return Err(unseen(format!("has stopped: {fault}"))),
            Ok(InspectCode::NoReplica | InspectCode::Forgotten) | Err(_) => {
                return Err(unseen(format!("code {}, {}", reply.code, reply.reason)));
            }
        }
    }
}
