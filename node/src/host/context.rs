//! The parts of a node that its replicas share.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock, Weak};

use futures::future::BoxFuture;
use marchland_admin::AdminBackend;
use marchland_edge::Edge;
use marchland_proto::cluster::RulesId;
use marchland_proto::storage::{Genesis, Roster};
use marchland_raft::RaftNode;
use marchland_region::{Divergences, GhostPosts, RegionsService};
use marchland_router::{PeerDelivery, Peers};
use marchland_router_core::RegionMap;
use marchland_storage::checkpoint::Checkpoints;
use marchland_types::{GroupId, RegionId, ReplicaId};
use tokio::sync::{Semaphore, watch};

use super::Replicas;
use super::front::Front;
use crate::clocks::NodeClock;
use crate::error::NodeError;
use crate::game::library::Library;
use crate::game::served::AnyServed;
use crate::members::{LocalRoutes, Members};
use crate::seams::Seams;
use crate::services::ServiceHub;
use crate::settings::NodeSettings;

/// What is needed to open a replica and keep it in service. A [`super::Hosted`] must not hold it, because it leads back
/// to the registry.
pub(crate) struct Context<S: Seams> {
    pub(crate) seams: S,
    pub(crate) settings: NodeSettings,
    /// The build's own game. `library` has the one that the world runs.
    pub(crate) served: Arc<AnyServed<S>>,
    pub(crate) library: Arc<Library>,
    /// The regions of a new world.
    pub(crate) first_map: RegionMap,
    /// Whether this replica may bootstrap groups.
    pub(crate) founds: bool,
    /// See [`found_later`](super::founding::found_later).
    pub(crate) founding: Arc<Semaphore>,
    pub(crate) raft: RaftNode,
    pub(crate) peers: Peers<S::Transport>,
    pub(crate) members: Members,
    pub(crate) clock: NodeClock<S::Clock>,
    pub(crate) keyed: S::KeyedNode,
    pub(crate) checkpoints: Checkpoints<S::Disk>,
    pub(crate) delivery: Arc<PeerDelivery<S::Transport, LocalRoutes>>,
    pub(crate) front: Front<S::Keyed, NodeClock<S::Clock>>,
    pub(crate) replicas: Replicas,
    pub(crate) regions: RegionsService,
    pub(crate) services: ServiceHub,
    pub(crate) ghosts: GhostPosts,
    pub(crate) divergences: Divergences,
    pub(crate) edge: Arc<OnceLock<Edge>>,
    /// Weak, because it holds the registry.
    pub(crate) admin: Weak<dyn AdminBackend>,
    /// Why the node cannot continue.
    pub(crate) fatal: watch::Sender<Option<String>>,
    /// Any task that proposes entries holds a receiver, and ends when this becomes true.
    pub(crate) stopping: watch::Sender<bool>,
    /// Signalled when some kind may want other groups than before.
    pub(crate) wanted_changed: watch::Sender<()>,
    /// The newest epoch of the placement that is known to be on disk.
    pub(crate) durable_epoch: AtomicU64,
    /// Whether the groups that the node starts with are all open.
    pub(crate) is_open: watch::Sender<bool>,
}

impl<S: Seams> Context<S> {
    /// What a region of a new world is made from.
    pub(crate) fn genesis(&self, region: RegionId) -> Genesis {
        let Self { settings, served, first_map, .. } = self;
        let RulesId { rules_version, content_hash } = self.library.current().rules.current;
        Genesis {
            world: settings.world.0,
            region: region.0,
            seed: settings.seed,
            rules_version,
            content_hash,
            parameters: served.parameters.clone(),
            map: first_map.told_to(region, None),
            map_epoch: first_map.epoch().0,
            vaults: settings.vaults,
            behaviour: served.game.behaviour(),
            ..Genesis::default()
        }
    }

    /// The world's vaults, as far as the directory here has recorded them.
    pub(super) async fn vaults(&self) -> Result<u32, NodeError> {
        let Some(directory) = self.front.directories().get(self.settings.world) else {
            return Ok(self.settings.vaults);
        };
        Ok(directory.view().operations().await?.vaults.max(self.settings.vaults))
    }

    /// The replicas that bootstrap a group, as far as the directory here has recorded them.
    pub(super) async fn founders(&self, group: GroupId) -> Result<BTreeSet<ReplicaId>, NodeError> {
        let Some(directory) = self.front.directories().get(group.world()) else { return Ok(BTreeSet::new()) };
        let plan = directory.view().plan(group).await?.unwrap_or_default();
        let planned = BTreeSet::from_iter(plan.replicas.into_iter().map(ReplicaId));
        // A recovery makes the survivor the only voter of each group in its log. One that was only planned then would
        // wait for the lost nodes for ever.
        let Roster { survivor, floor, .. } = *self.members.registry.roster();
        let is_lost = |replica: &ReplicaId| replica.0 != survivor && replica.incarnation().0 < floor;
        Ok(if planned.iter().any(is_lost) { [ReplicaId(survivor)].into() } else { planned })
    }

    /// Runs `work` until the node stops.
    pub(super) fn until_stop(&self, work: impl Future<Output = ()> + Send + 'static) -> BoxFuture<'static, ()> {
        let mut stopping = self.stopping.subscribe();
        Box::pin(async move {
            tokio::select! {
                () = work => {}
                () = async { drop(stopping.wait_for(|stopping| *stopping).await) } => {}
            }
        })
    }

    /// Runs `work` once the groups that the node starts with are all open.
    pub(super) fn once_open(&self, work: impl Future<Output = ()> + Send + 'static) -> BoxFuture<'static, ()> {
        let mut is_open = self.is_open.subscribe();
        Box::pin(async move {
            if is_open.wait_for(|is_open| *is_open).await.is_ok() {
                work.await;
            }
        })
    }
}
