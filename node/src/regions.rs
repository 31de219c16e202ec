//! Opens the regions of a node: those that the world was founded with, and those that splits have made since.
//!
//! All regions share the game, its parameters and the ground that these describe. Each knows the map around itself.
//! Regions are numbered without gaps and never removed, so the directory's count says which there are.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::{StreamExt, TryStreamExt};
use marchland_proto::storage::{DirectoryOperations, Genesis};
use marchland_raft::{Group, RaftNode};
use marchland_region::{GhostPosts, Provenance, RegionMachineOptions, RegionUnit, RegionsService};
use marchland_router::{DirectoryView, PeerDelivery, Peers};
use marchland_router_core::RegionMap;
use marchland_storage::checkpoint::Checkpoints;
use marchland_types::{GroupId, RegionId, ReplicaId, point};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::clocks::NodeClock;
use super::error::NodeError;
use super::founding::found_later;
use super::groups::VAULTS;
use super::keeper::{Keeper, open_with_state};
use super::members::{LocalRoutes, Members};
use super::order::busiest_first;
use super::settings::NodeSettings;
use crate::seams::Seams;
use crate::served::AnyServed;

/// Regions that are restored at a time: enough to keep disk and processors busy.
const OPENED_AT_ONCE: usize = 16;

/// A region's replica with its group.
pub(super) type Opened = (Arc<dyn RegionUnit>, Group);

/// The map of a new world: the ground of the game, cut as the settings say.
pub(super) fn first_map<S: Seams>(settings: &NodeSettings, served: &AnyServed<S>) -> Result<RegionMap, NodeError> {
    served.first_map(settings.world, settings.grid).map_err(NodeError::Settings)
}

/// What is needed to open a region and keep it in service.
pub(super) struct RegionOpener<S: Seams> {
    pub(super) seams: S,
    pub(super) settings: NodeSettings,
    pub(super) served: AnyServed<S>,
    pub(super) first_map: RegionMap,
    pub(super) raft: RaftNode,
    pub(super) peers: Peers<S::Transport>,
    pub(super) members: Members,
    pub(super) delivery: Arc<PeerDelivery<S::Transport, LocalRoutes>>,
    pub(super) directory: DirectoryView<S::Keyed>,
    pub(super) service: RegionsService,
    pub(super) checkpoints: Checkpoints<S::Disk>,
    pub(super) ghosts: GhostPosts,
    pub(super) clock: NodeClock<S::Clock>,
    pub(super) fatal: watch::Sender<Option<String>>,
    pub(super) stopping: watch::Receiver<bool>,
}

impl<S: Seams> RegionOpener<S> {
    /// Whether the world began with this region.
    pub(super) fn is_founding(&self, group: GroupId) -> bool {
        self.first_map.of_group(group).is_some()
    }

    /// What a region of a new world is made from.
    pub(super) fn genesis(&self, region: RegionId) -> Genesis {
        let Self { settings, served, first_map, .. } = self;
        Genesis {
            world: settings.world.0,
            region: region.0,
            seed: settings.seed,
            rules_version: served.game.rules_version(),
            content_hash: served.game.content_hash(),
            parameters: served.parameters.clone(),
            map: first_map.told_to(region, None),
            map_epoch: first_map.epoch().0,
            vaults: VAULTS,
        }
    }

    /// Opens the regions that are not open yet.
    pub(super) async fn open_new(&self) -> Result<Vec<Opened>, NodeError> {
        let operations = self.directory.operations().await?;
        let count = operations.regions.max(self.first_map.regions().len() as u32);
        let groups = (1..=count).map(|number| GroupId::region(self.settings.world, RegionId(number)));
        let new = busiest_first(&self.raft, groups.filter(|group| self.service.region(*group).is_none()).collect());
        let opened: Vec<Opened> = futures::stream::iter(new)
            .map(|group| self.open(group, &operations))
            .buffered(OPENED_AT_ONCE)
            .try_collect()
            .await?;
        for (machine, group) in &opened {
            super::metrics::begin_groups(&[group.id()]);
            self.service.add(machine.clone());
        }
        Ok(opened)
    }

    async fn open(&self, group: GroupId, operations: &DirectoryOperations) -> Result<Opened, NodeError> {
        let region = RegionId(group.serial());
        let genesis = match operations.model.clone().filter(|_| !self.is_founding(group)) {
            // Any map without the region makes it spare. The directory's first message has the true one.
            Some(model) => {
                Genesis { region: region.0, map: vec![self.first_map.entrance().record()], map_epoch: 0, ..model }
            }
            None => self.genesis(region),
        };
        let machine = self.served.game.region(RegionMachineOptions {
            group,
            region,
            replica: self.raft.replica(),
            genesis,
            checkpoints: self.checkpoints.clone(),
            executor: self.seams.executor(),
            clock: self.clock.clone(),
            build: env!("CARGO_PKG_VERSION").to_owned(),
            provenance: Provenance { build: self.settings.build, logged: self.raft.last_index(group) },
            budget: self.settings.budget,
            awaits_rules: self.settings.awaits_rules,
            ghosts: self.ghosts.clone(),
            checks_determinism: self.settings.checks_determinism,
        });
        let group = open_with_state(&self.raft, group, machine.clone(), &self.members).await?;
        Ok((machine, group))
    }

    /// Keeps these regions in service, and each that the directory records later, until the node stops.
    pub(super) async fn run(self, opened: Vec<Opened>, changed: watch::Receiver<()>) {
        let (mut tasks, mut stopping) = (JoinSet::new(), self.stopping.clone());
        tokio::select! {
            () = async { drop(stopping.wait_for(|stopping| *stopping).await) } => {}
            Err(error) = self.follow(opened, changed, &mut tasks) => {
                self.fatal.send_replace(Some(format!("cannot open a region created by a split: {error}")));
            }
        }
        while tasks.join_next().await.is_some() {}
    }

    async fn follow(
        &self,
        mut opened: Vec<Opened>,
        mut changed: watch::Receiver<()>,
        tasks: &mut JoinSet<()>,
    ) -> Result<(), NodeError> {
        loop {
            for (machine, group) in opened {
                if !self.is_founding(group.id()) {
                    point!("operation.region_opened");
                    let plan = self.directory.plan(group.id()).await?.unwrap_or_default();
                    let members: BTreeSet<_> = plan.replicas.into_iter().map(ReplicaId).collect();
                    tasks.spawn(found_later(group.clone(), members, self.raft.replica()));
                }
                let keeper = Keeper {
                    raft: self.raft.clone(),
                    machine,
                    peers: self.peers.clone(),
                    members: self.members.clone(),
                    delivery: self.delivery.clone(),
                    fatal: self.fatal.clone(),
                    stopping: self.stopping.clone(),
                };
                tasks.spawn(keeper.run(group));
            }
            if changed.changed().await.is_err() {
                return Ok(());
            }
            opened = self.open_new().await?;
        }
    }
}
