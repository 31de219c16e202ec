//! The groups of a new world are initialised, each after its members are recorded.
//!
//! The directory's plan is recorded in the realm, and those of vaults and regions are recorded in the directory. A
//! group that was initialised before anybody else knows of it could be initialised again by nodes that were told
//! otherwise: two groups under one id.
//!
//! ```text
//! realm      initialised ─▶ led ─▶ genesis          its own plan is in its genesis
//! directory         waits for ─▶ World recorded ─▶ initialised ─▶ led ─▶ genesis, with all plans
//! vaults, regions                                    waits for ─▶ genesis applied here ─▶ initialised
//! ```
//!
//! Of n members, the (k mod n)-th initialises vault or region k and becomes its first leader. If all did so at once,
//! the vote would split. The others step in if that member does not succeed.
//!
//! In a placed world, each vault and region is initialised by its own hosts when they open it ([`found_later`]).
//!
//! Only pristine groups wait, and only on nodes with the first incarnation. An existing world waits for nothing, and
//! keeps running while the realm is down.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::OptionFuture;
use futures::{StreamExt, TryStreamExt};
use marchland_proto::net::Transport;
use marchland_proto::storage::{Ancestry, DirectoryGenesis, GroupPlan, RealmGenesis, RealmWorld, Roster, realm_entry};
use marchland_raft::{Group, GroupStatus, Role, TURNS};
use marchland_router::{DirectoryService, ReadError, RealmClient, RealmError, RealmService};
use marchland_router_core::MapRegion;
use marchland_router_core::placement::planner::first_table;
use marchland_storage::keyed::KeyedStore;
use marchland_types::areas::sort_into_areas;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, Incarnation, NodeId, ReplicaId};
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout};

use super::Context;
use crate::clocks::NodeClock;
use crate::members::incarnation::propose_directory_genesis;
use crate::seams::Seams;

/// How long one attempt to record the world may take: a line in the log comes after each.
const RECORD_WITHIN: Duration = Duration::from_secs(5);
/// Pause after a refusal: the same will be refused until the configuration is changed.
const REFUSED_PAUSE: Duration = Duration::from_secs(10);
/// Pause before it is looked again whether a record has come.
const PAUSE: Duration = Duration::from_millis(50);
/// Groups that each of three nodes founds at a time. If a thousand were awake at once, votes would come too late, and
/// be asked for again and again.
const FOUNDED_AT_ONCE: usize = TURNS / 3;
/// The same in a placed world, which has more nodes, and on one machine with `up`.
pub(crate) const FIRST_REGIONS_AT_ONCE: usize = FOUNDED_AT_ONCE / 2;
/// A new region that is still awake after this time has players.
const RESTS_WITHIN: Duration = Duration::from_secs(20);
/// How long the first election of a group is waited for.
const LED_WITHIN: Duration = Duration::from_secs(1);
/// How long nothing is seen of other nodes' founding before this node does it in their place.
const TURN: Duration = Duration::from_secs(2);
/// The other members have opened a new group by then, and can vote: they hear of it within a heartbeat.
const OPENED_WITHIN: Duration = Duration::from_millis(200);

/// Whether a replica has never heard of its group: neither initialised here, nor told by a leader.
fn is_pristine(status: &GroupStatus) -> bool {
    status.last.is_none() && status.voters.is_empty()
}

/// The record of a group's first members.
pub(crate) fn plan(group: GroupId, voters: &BTreeSet<ReplicaId>) -> GroupPlan {
    GroupPlan { group: group.0, replicas: voters.iter().map(|replica| replica.0).collect() }
}

/// Does this node's part in bootstrapping its world. In an existing world it only checks the directory's genesis.
pub(crate) async fn found_world<S: Seams>(
    context: Arc<Context<S>>,
    directory: Arc<DirectoryService<Group, S::Keyed, NodeClock<S::Clock>>>,
    realm: Arc<RealmClient<S::Transport>>,
) {
    let Context { settings, first_map: map, raft, members, fatal, .. } = &*context;
    let (id, nodes) = (directory.group().id(), Vec::from_iter(settings.members.keys().copied()));
    let vaults = (1..=settings.vaults).map(|number| GroupId::vault(settings.world, number));
    let mut regions = Vec::from_iter(map.regions().iter().map(|region| (region.min_m, region.group)));
    sort_into_areas(&mut regions);
    let others: Vec<_> = vaults.chain(regions.into_iter().map(|(_, group)| group)).collect();
    // Their hosts initialise them when they open them.
    let services = Some(context.library.current().service_setup()).filter(|setup| setup.groups > 0);
    let later = (1..=services.map_or(0, |setup| setup.groups)).map(|number| GroupId::service(settings.world, number));
    let groups = || [id].into_iter().chain(others.iter().copied()).chain(later.clone());
    let placement = settings.replicas.map(|replicas| first_table(replicas, &nodes, groups()));
    let founders = |group: GroupId| -> BTreeSet<_> {
        let hosts = placement.as_ref().and_then(|table| table.get(group));
        let hosts = hosts.map_or_else(|| nodes.clone(), |entry| entry.nodes().collect());
        hosts.into_iter().map(|node| ReplicaId::new(node, Incarnation::FIRST)).collect()
    };
    let (voters, is_placed) = (founders(id), placement.is_some());
    let genesis = DirectoryGenesis {
        world: settings.world.0,
        name: settings.world_name.clone(),
        map_epoch: map.epoch().0,
        plans: groups().map(|group| plan(group, &founders(group))).collect(),
        map: map.regions().iter().map(MapRegion::record).collect(),
        token_key: Bytes::copy_from_slice(&settings.token_key),
        vaults: settings.vaults,
        roster: is_placed.then(|| Roster { epoch: 1, nodes: members.entries(), placed: true, ..Roster::default() }),
        placement,
        services,
        // A data folder's tag is random, and a folder bootstraps at most one world.
        ancestry: Some(Ancestry { identity: members.own_folder().0, forks: Vec::new() }),
    };
    let founding = Founding {
        realm,
        directory: directory.clone(),
        world: RealmWorld {
            world: settings.world.0,
            name: settings.world_name.clone(),
            nodes: voters.iter().map(|voter| voter.node().0).collect(),
            plan: Some(plan(id, &voters)),
        },
        others: if is_placed {
            Default::default()
        } else {
            others.into_iter().filter_map(|group| raft.group(group)).collect()
        },
        own: raft.replica(),
        voters,
        fatal: fatal.clone(),
    };
    let needed = if context.founds { founding.needed() } else { None };
    let founding = OptionFuture::from(needed.map(Founding::run));
    futures::join!(
        propose_directory_genesis(directory, genesis, context.library.current().can_resize, fatal.clone()),
        founding
    );
}

/// A new world's groups, as one of its founding nodes has them.
struct Founding<K, C, T> {
    realm: Arc<RealmClient<T>>,
    directory: Arc<DirectoryService<Group, K, C>>,
    /// The world as it is recorded in the realm, the directory's members with it.
    world: RealmWorld,
    voters: BTreeSet<ReplicaId>,
    /// This node's replica.
    own: ReplicaId,
    /// Vaults and regions.
    others: Vec<Group>,
    fatal: watch::Sender<Option<String>>,
}

/// A group that cannot be initialised as it is recorded.
struct Unfounded(String);

impl From<ReadError> for Unfounded {
    fn from(error: ReadError) -> Self {
        Self(error.to_string())
    }
}

impl<K: KeyedStore, C: Clock, T: Transport> Founding<K, C, T> {
    /// Leaves those groups that need no founding to themselves. `None` when there is nothing to be done.
    fn needed(mut self) -> Option<Self> {
        self.others.retain(|group| is_pristine(&group.status()));
        let any = is_pristine(&self.directory.group().status()) || !self.others.is_empty();
        (any && self.voters.contains(&self.own)).then_some(self)
    }

    /// Initialises what is pristine, in order. Ends when everything has been initialised, here or by others.
    async fn run(self) {
        let founded = async {
            self.initialise_directory().await?;
            self.initialise_others().await
        };
        if let Err(Unfounded(reason)) = founded.await {
            self.fatal.send_replace(Some(format!("cannot bootstrap the world: {reason}")));
        }
    }

    async fn initialise_directory(&self) -> Result<(), Unfounded> {
        let group = self.directory.group();
        // Others may have initialised it, and told this replica.
        let heard = async {
            while is_pristine(&group.status()) {
                sleep(PAUSE).await;
            }
        };
        tokio::select! {
            biased;
            () = heard => Ok(()),
            done = self.record_and_initialise(group) => done,
        }
    }

    async fn record_and_initialise(&self, group: &Group) -> Result<(), Unfounded> {
        loop {
            match self.realm.record_world(self.world.clone(), RECORD_WITHIN).await {
                Ok(()) => {
                    tracing::info!(
                        world = %self.world.world, "world registered with the realm; initialising its directory"
                    );
                    return initialise(group.clone(), self.voters.clone()).await;
                }
                Err(RealmError::Refused { code, reason }) => {
                    tracing::error!(?code, %reason, "the realm refused to register this world as configured");
                    sleep(REFUSED_PAUSE).await;
                }
                Err(error @ RealmError::Unknown { .. }) => {
                    tracing::info!(%error, "waiting for the realm to register the new world");
                    sleep(PAUSE).await;
                }
            }
        }
    }

    async fn initialise_others(&self) -> Result<(), Unfounded> {
        if self.others.is_empty() {
            return Ok(());
        }
        let view = self.directory.view();
        // The plans come in one batch with the world.
        while view.world().await?.is_none() {
            if self.directory.group().status().role == Role::Stopped {
                // Its node says why, and starts anew.
                return Ok(());
            }
            sleep(PAUSE).await;
        }
        let plans: BTreeMap<GroupId, BTreeSet<ReplicaId>> = view
            .plans()
            .await?
            .into_iter()
            .map(|plan| (GroupId(plan.group), plan.replicas.into_iter().map(ReplicaId).collect()))
            .collect();
        let (mut own, mut others) = (Vec::new(), Vec::new());
        for group in &self.others {
            let Some(members) = plans.get(&group.id()) else {
                return Err(Unfounded(format!("{} has no plan in the directory", group.id())));
            };
            if !members.contains(&self.own) {
                continue;
            }
            let turn = members.iter().nth(group.id().serial() as usize % members.len().max(1));
            let is_own = turn == Some(&self.own);
            if is_own { &mut own } else { &mut others }.push((group.clone(), members.clone()));
        }
        initialise_all(own).await?;
        loop {
            others.retain(|(group, _)| is_pristine(&group.status()));
            let left = others.len();
            if left == 0 {
                return Ok(());
            }
            sleep(TURN).await;
            others.retain(|(group, _)| is_pristine(&group.status()));
            if others.len() == left {
                // The node whose turn it is may be down.
                return initialise_all(others).await;
            }
        }
    }
}

/// Initialises a placed group, or one that a split made, unless another member does. Members take turns, as above,
/// but the preferred `owner` goes first.
///
/// The regions of a placed world's first map are opened together, so they share [`FIRST_REGIONS_AT_ONCE`] `permits`.
pub(crate) async fn found_later(
    group: Group,
    members: BTreeSet<ReplicaId>,
    own: ReplicaId,
    owner: Option<NodeId>,
    permits: Option<Arc<Semaphore>>,
) {
    let preferred = members.iter().position(|member| Some(member.node()) == owner);
    let first = preferred.unwrap_or(group.id().serial() as usize % members.len().max(1));
    // A replica that is not in the plan replaces a lost one, and is taken in by the leader.
    let Some(turn) = members.iter().cycle().skip(first).take(members.len()).position(|member| *member == own) else {
        return;
    };
    if is_pristine(&group.status()) {
        sleep(OPENED_WITHIN + LED_WITHIN * turn as u32).await;
        let permit = OptionFuture::from(permits.map(Semaphore::acquire_owned)).await;
        if !is_pristine(&group.status()) {
            return;
        }
        if let Err(Unfounded(reason)) = initialise(group.clone(), members).await {
            tracing::error!(group = %group.id(), reason, "cannot initialise a new group on this node");
        }
        // A region that posts a message at its genesis ticks for some seconds, and is a load until it rests.
        let end = Instant::now() + RESTS_WITHIN;
        while permit.is_some() && !group.is_at_rest() && Instant::now() < end {
            sleep(2 * PAUSE).await;
        }
    }
}

/// Initialises groups, and waits for each to be led.
async fn initialise_all(groups: Vec<(Group, BTreeSet<ReplicaId>)>) -> Result<(), Unfounded> {
    // A group with one member needs no votes.
    let others_wait = groups.len() > FOUNDED_AT_ONCE && groups.iter().any(|(_, members)| members.len() > 1);
    let founded = futures::stream::iter(groups).map(|(group, members)| async move {
        let mut status = group.watch();
        initialise(group.clone(), members).await?;
        // An election may fail, and comes again by itself.
        let _ = timeout(LED_WITHIN, status.wait_for(|status| status.leader.is_some())).await;
        if others_wait {
            group.calmed_down().await;
        }
        Ok(())
    });
    founded.buffer_unordered(FOUNDED_AT_ONCE).try_collect().await
}

async fn initialise(group: Group, members: BTreeSet<ReplicaId>) -> Result<(), Unfounded> {
    let done = group.initialize(&members).await;
    if done.is_err() && group.status().role == Role::Stopped {
        // Whatever stopped it is told where that is looked at.
        return Ok(());
    }
    done.map_err(|error| Unfounded(error.to_string()))
}

/// Begins the realm, if this replica leads one that has not begun. Ends when it has. A founder that is told of another
/// realm than there is would look for it elsewhere than the rest, and stops.
pub(crate) async fn propose_realm_genesis<K: KeyedStore, C: Clock>(
    service: Arc<RealmService<Group, K, C>>,
    genesis: RealmGenesis,
    founds: bool,
    fatal: watch::Sender<Option<String>>,
) {
    let mut status = service.group().watch();
    loop {
        let role = status.borrow_and_update().role;
        if role == Role::Stopped {
            return;
        }
        match service.view().genesis().await {
            Ok(Some(begun)) if founds && begun != genesis => {
                let hosts = |genesis: &RealmGenesis| {
                    let replicas = genesis.plan.iter().flat_map(|plan| &plan.replicas);
                    replicas.map(|id| ReplicaId(*id).node().to_string()).collect::<Vec<_>>().join(", ")
                };
                fatal.send_replace(Some(format!(
                    "the realm of cluster {:?} was bootstrapped on nodes {}, but this node is configured for cluster \
                     {:?} and nodes {}: check realm.nodes",
                    begun.cluster,
                    hosts(&begun),
                    genesis.cluster,
                    hosts(&genesis)
                )));
                return;
            }
            Ok(Some(_)) => return,
            Ok(None) if matches!(role, Role::Leader(_)) => {
                // Two leaders may both try: the first one begins it.
                match service.order(realm_entry::Body::Genesis(genesis.clone())).await {
                    Ok(answer) if answer.code == 0 => tracing::info!("realm bootstrapped"),
                    Ok(answer) => {
                        tracing::error!(
                            code = answer.code,
                            reason = answer.reason,
                            "cannot bootstrap the realm as configured"
                        );
                        sleep(REFUSED_PAUSE).await;
                    }
                    Err(error) => tracing::warn!(%error, "cannot bootstrap the realm yet"),
                }
            }
            Ok(None) => {}
            Err(error) => tracing::error!(%error, "cannot read the realm"),
        }
        // A change of role, or a while: a follower sees the genesis when its leader made it.
        let _ = timeout(PAUSE * 4, status.changed()).await;
    }
}

#[cfg(test)]
mod tests {
    use marchland_types::LogIndex;

    use super::*;

    #[test]
    fn only_a_replica_that_knows_nothing_is_pristine() {
        let status = |last: Option<u64>, voters: Vec<ReplicaId>| GroupStatus {
            role: Role::Learner { leader: None },
            term: 0.into(),
            leader: None,
            last: last.map(LogIndex),
            committed: None,
            applied: None,
            durable: None,
            voters,
            learners: Vec::new(),
            matched: Vec::new(),
            fault: None,
            halted: None,
        };
        assert!(is_pristine(&status(None, vec![])));
        assert!(!is_pristine(&status(Some(0), vec![])), "it has a log");
        assert!(!is_pristine(&status(None, vec![ReplicaId(1 << 32 | 1)])), "it has a state");
    }
}
