//! `marchland publish`: an upgrade whose rules the nodes build from files, so that none of them is replaced.
//!
//! ```text
//! plan       the nodes get the files, build the rules, and try them on all stored data; nothing changes
//! carry out  a backup, then one order to the directory; the world does the rest
//! ```

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::LocalBoxFuture;
use futures::{StreamExt, TryStreamExt};
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::rules_request::What as AboutRules;
use marchland_proto::codes::{Code, PARKED_REASON};
use marchland_proto::patch::{Patch, PatchItem};
use marchland_proto::role::ReplicaRole;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{GameVersion, OperationOrder, Publication, Publish};
use marchland_types::GroupId;
use serde::Serialize;
use tokio::time::{Instant, sleep};

pub use super::scripts::ScriptChange;
use super::stored::StoredData;
use super::succession::{have_same_files, prepare};
use super::upload::{self, first_node};
use super::{CHANGED_WITHIN, LOOK_AGAIN, Look, Rules, TRIED_AT_ONCE, UpgradeError, patch, request, scripts};
use crate::client::{AdminCluster, CallError};
use crate::files::{BadFiles, Files};
use crate::operations::{self, OperateError, State};

/// How long a new world may take to start its regions.
const FOUNDED_WITHIN: Duration = Duration::from_secs(60);
/// The directory gives up earlier.
const PUBLISHED_WITHIN: Duration = Duration::from_mins(15);

/// About 14,000 parked instances wake in this time. Beyond it, the publish is refused.
const PARKED_WITHIN: Duration = Duration::from_mins(15);
const ASK_FOR_PARKED_EVERY: Duration = Duration::from_secs(1);

/// Why nothing was published.
#[derive(Debug, thiserror::Error)]
pub enum PublishError {
    /// A node refuses this caller.
    #[error(transparent)]
    Call(CallError),
    /// The files are beyond a limit.
    #[error(transparent)]
    Files(#[from] BadFiles),
    /// The same may work later.
    #[error("{0}")]
    Unavailable(String),
    /// A node cannot build the rules.
    #[error("{0}")]
    Refused(String),
    /// The world has not started, and the node that takes its first rules is down.
    #[error("the world has no rules yet, and node {0} must take the first ones: start it")]
    FirstNode(u32),
    /// The scripts could use a function that the earlier release lacks, and replicas would diverge.
    #[error("node {0} runs an earlier release than the others: update it first")]
    EarlierRelease(u32),
    /// The rules cannot take a region over, or the backup failed.
    #[error(transparent)]
    Upgrade(#[from] UpgradeError),
    /// The order was refused, or its outcome is unknown.
    #[error(transparent)]
    Operate(#[from] OperateError),
}

impl PublishError {
    /// Whether a node was down or starting, so that another attempt may succeed. The publish may have been ordered.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Unavailable(_)
                | Self::Upgrade(UpgradeError::NoRegions | UpgradeError::NotStarted(_))
                | Self::Operate(OperateError::Unknown(_) | OperateError::Call(CallError::NoAnswer { .. }))
        )
    }
}

/// What is to be published.
#[derive(Clone, Debug)]
pub enum Source {
    /// A game's own files.
    Files(Files),
    /// A version that the world or the nodes' build has.
    Version(GameVersion),
    /// The same for one that the world has had. It may lack what later ones have added.
    Back(GameVersion),
}

/// A publish that was tried, and can be carried out.
#[derive(Clone, Debug, Serialize)]
pub struct Plan {
    /// Its name. Empty before the first rules.
    pub world: String,
    /// The new rules.
    pub rules: Rules,
    /// The regions that have other rules now, with those for instances.
    pub regions: u64,
    /// The rules were not tried on these regions. Each finishes the entry at which it is halted, or skips it.
    pub halted: Vec<String>,
    /// The world has exactly these files already.
    pub unchanged: bool,
    /// The world starts with these rules.
    pub first: bool,
    /// What the new rules change in the game's content.
    #[serde(serialize_with = "patch::serialize")]
    pub patch: Patch,
    /// The scripts that differ, by their paths.
    pub scripts: BTreeMap<String, ScriptChange>,
    /// The clients' schema before and after, as JSON. The former is empty for the first rules.
    #[serde(skip)]
    pub schemas: [String; 2],
    #[serde(skip)]
    order: Publish,
    #[serde(skip)]
    stored: StoredData,
    #[serde(skip)]
    has_backups: bool,
}

/// How a publish ended.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Published {
    /// Its record in the audit log.
    pub operation: Option<u64>,
    /// The number of the backup that was taken first.
    pub backup: Option<u32>,
    /// Why it has not reached every region. Absent if it has.
    pub failure: Option<String>,
}

/// The kept publications, oldest first. The last one is in force.
pub async fn list(cluster: &AdminCluster) -> Result<Vec<Publication>, OperateError> {
    Ok(operations::ask(cluster, What::Publications(true)).await?.publications)
}

/// The rules in the nodes' build, if the world runs published ones that differ, if only in comments.
pub fn unused_build(cluster: &AdminCluster) -> LocalBoxFuture<'_, Result<Option<GameVersion>, PublishError>> {
    Box::pin(async move {
        let Some(in_force) = list(cluster).await?.pop().and_then(|last| last.version) else { return Ok(None) };
        let nodes = upload::responding(cluster).await?;
        let Some(built_in) = nodes.iter().find_map(|it| it.said.built_in) else { return Ok(None) };
        let is_used = if built_in.files == 0 || in_force.files == 0 {
            Rules::from(built_in) == Rules::from(in_force)
        } else {
            // Equal rules can have other comments, and so other lines in stack traces.
            have_same_files(&nodes, [built_in, in_force]).await
        };
        Ok((!is_used).then_some(built_in))
    })
}

/// Has the nodes build the rules and try them. The world does not change.
pub fn plan(cluster: &AdminCluster, source: Source) -> LocalBoxFuture<'_, Result<Plan, PublishError>> {
    Box::pin(async move { build(cluster, source).await?.try_world(cluster, &|_| ()).await })
}

/// The first half of [`plan`], after which the schemas are known.
pub(crate) fn build(cluster: &AdminCluster, source: Source) -> LocalBoxFuture<'_, Result<Plan, PublishError>> {
    Box::pin(async move {
        let nodes = upload::responding(cluster).await?;
        let mut started = nodes.iter().map(|it| &it.said).filter(|said| said.version.is_some());
        let any = started.clone().next();
        let last = match any {
            Some(_) => list(cluster).await?.pop(),
            None => first_node(&nodes).map(|_| None)?,
        };
        // A node that has just returned may still have the rules of an earlier publication.
        let running = started.find(|said| said.version == last.as_ref().and_then(|last| last.version)).or(any);
        let (wanted, files) = prepare(&nodes, source, running).await?;
        let built = upload::load(&nodes, wanted, &files).await?;
        let (version, former) = (built.version.unwrap_or_default(), running.and_then(|said| said.version));
        let stored = StoredData::of(version, &built);
        Ok(Plan {
            world: String::new(),
            rules: version.into(),
            regions: 0,
            halted: Vec::new(),
            unchanged: last.as_ref().map_or(former, |last| last.version) == Some(version),
            first: running.is_none(),
            patch: Patch::default(),
            scripts: scripts::changes(&nodes, former.unwrap_or_default().files, version.files).await,
            schemas: [running.map(|said| said.schema.clone()).unwrap_or_default(), built.schema],
            order: Publish {
                version: Some(version),
                after: last.as_ref().map_or(0, |last| last.number),
                former: if last.is_none() { former } else { None },
                service_groups: built.service_groups,
                skips_halts: false,
            },
            stored,
            has_backups: false,
        })
    })
}

/// Waits until the rules of every region are known.
async fn look_at_started(cluster: &AdminCluster, within: Duration) -> Result<Look, UpgradeError> {
    let end = Instant::now() + within;
    loop {
        let look = Look::at(cluster).await;
        let regions = look.regions();
        let unknown = regions.iter().find(|(_, rules)| rules.is_none()).map(|(group, _)| *group);
        match unknown.map(UpgradeError::NotStarted).or(regions.is_empty().then_some(UpgradeError::NoRegions)) {
            None => return Ok(look),
            Some(error) if Instant::now() >= end => return Err(error),
            Some(_) => sleep(LOOK_AGAIN).await,
        }
    }
}

impl Plan {
    /// The second half of [`plan`]. `seen` is told how far it is.
    pub(crate) async fn try_world(mut self, cluster: &AdminCluster, seen: &dyn Fn(&str)) -> Result<Self, PublishError> {
        if self.first {
            return Ok(self);
        }
        let (look, rules) = (look_at_started(cluster, CHANGED_WITHIN).await?, self.rules);
        let newest = look.said().map(|node| node.behaviour).max().unwrap_or(0);
        if let Some(node) = look.said().find(|node| (1..newest).contains(&node.behaviour)) {
            return Err(PublishError::EarlierRelease(node.node));
        }
        let old = look.regions().into_iter().filter(|(_, had)| *had != Some(rules)).map(|(group, _)| group);
        let look = &look;
        let tries = futures::stream::iter(old).map(|group| async move {
            look.try_unless_halted(cluster, (group, rules), seen).await.map(|items| (group, items))
        });
        let tried: Vec<_> = tries.buffered(TRIED_AT_ONCE).try_collect().await?;
        self.regions = tried.len() as u64;
        self.unchanged &= tried.is_empty();
        if !self.unchanged {
            self.stored.try_published(cluster, look, seen).await?;
        }
        self.halted = tried.iter().filter(|(_, items)| items.is_none()).map(|(group, _)| group.to_string()).collect();
        self.order.skips_halts = !self.halted.is_empty();
        self.world = look.said().next().map(|node| node.world_name.clone()).unwrap_or_default();
        self.has_backups = look.said().any(|node| node.backup.is_some());
        self.patch = tried.into_iter().filter_map(|(_, items)| items).flatten().collect();
        patch::count_all_goods(cluster, &mut self.patch).await;
        Ok(self)
    }

    /// Orders the publish, and waits for its end. `seen` is told what it waits for. The world finishes it even if this
    /// future is dropped.
    pub fn carry_out<'a>(
        &'a self,
        cluster: &'a AdminCluster,
        backs_up: bool,
        reason: &'a str,
        seen: &'a dyn Fn(&str),
    ) -> LocalBoxFuture<'a, Result<Published, PublishError>> {
        Box::pin(async move {
            let mut published = Published::default();
            if self.first {
                seen("the world is starting");
                let nodes = upload::responding(cluster).await?;
                let begin = AboutRules::Begin(self.order.version.unwrap_or_default());
                upload::ask(first_node(&nodes)?.node, begin, CHANGED_WITHIN).await?;
                look_at_started(cluster, FOUNDED_WITHIN).await?;
            }
            // A halted region takes no cut, so a backup would fail.
            if backs_up && self.has_backups && self.halted.is_empty() {
                seen("taking a backup");
                let made =
                    crate::backup::request(cluster).await.map_err(|error| UpgradeError::Backup(error.to_string()))?;
                made.flaw().map_or(Ok(()), |flaw| Err(UpgradeError::Backup(flaw)))?;
                published.backup = Some(made.backup);
            }
            let order = OperationOrder {
                key: operations::random_key().ok_or_else(|| PublishError::Unavailable("no random numbers".into()))?,
                reason: reason.to_owned(),
                change: Some(Change::Publish(self.order)),
                ..OperationOrder::default()
            };
            let id = operations::order(cluster, order, false).await?.id;
            let ended = operations::watch(cluster, id, PUBLISHED_WITHIN, |it| seen(&it.note)).await?;
            Ok(Published {
                operation: Some(id),
                failure: (ended.state != State::Done).then_some(ended.note),
                ..published
            })
        })
    }
}

impl Look {
    pub(super) fn entities(&self, group: GroupId) -> u32 {
        self.leader(group).map_or(0, |leader| leader.entities)
    }

    fn is_halted(&self, group: GroupId) -> bool {
        self.leader(group).is_some_and(|leader| leader.halted_index != 0)
    }

    /// `None` if the region is halted. Slow rules may also halt it during the trial.
    async fn try_unless_halted(
        &self,
        cluster: &AdminCluster,
        (group, rules): (GroupId, Rules),
        seen: &dyn Fn(&str),
    ) -> Result<Option<Vec<PatchItem>>, PublishError> {
        if self.is_halted(group) {
            return Ok(None);
        }
        let end = Instant::now() + PARKED_WITHIN;
        loop {
            match self.try_published(cluster, group, rules).await {
                Err(PublishError::Upgrade(UpgradeError::Untaken { reason, .. }))
                    if reason == PARKED_REASON && Instant::now() < end =>
                {
                    seen(PARKED_REASON);
                    sleep(ASK_FOR_PARKED_EVERY).await;
                }
                Err(_) if Self::at(cluster).await.is_halted(group) => return Ok(None),
                tried => return tried.map(Some),
            }
        }
    }

    /// Asks the region's hosts in turn, its leader first.
    async fn try_published(
        &self,
        cluster: &AdminCluster,
        group: GroupId,
        rules: Rules,
    ) -> Result<Vec<PatchItem>, PublishError> {
        let hosts = self.0.iter().zip(&cluster.nodes).filter_map(|(said, node)| {
            let replica = said.as_ref()?.groups.iter().find(|it| it.group == group.0)?;
            let has_state = replica.rules.is_some() && !replica.awaits_rules && replica.halted_index == 0;
            has_state.then_some(((replica.has_role(ReplicaRole::Leader), replica.applied_index), node))
        });
        let mut hosts = Vec::from_iter(hosts);
        hosts.sort_by_key(|(rank, _)| std::cmp::Reverse(*rank));
        let mut silence = format!("no reachable node can run {group}: see `health`");
        for (_, node) in hosts {
            match node.change_rules_of(self.entities(group), request(group, rules, true)).await {
                Ok(reply) => match Code::from_u32(reply.code) {
                    Some(Code::Ok) => return Ok(reply.patch),
                    Some(Code::Unavailable) => silence = reply.reason,
                    _ => return Err(UpgradeError::Untaken { group, rules, reason: reply.reason }.into()),
                },
                Err(error @ CallError::Refused { .. }) => return Err(PublishError::Call(error)),
                Err(error @ CallError::NoAnswer { .. }) => silence = error.to_string(),
            }
        }
        Err(PublishError::Unavailable(silence))
    }
}
