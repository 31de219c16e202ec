//! Opens a node's groups: the realm's if it hosts that, the directory's, those of the vaults, and one for every region
//! of the world.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::{DirectoryGenesis, GroupPlan, RealmGenesis, RealmWorld};
use marchland_raft::{BoxFuture, RaftNode};
use marchland_region::{GhostPosts, RegionsService};
use marchland_router::{
    AtCut, Audited, ClientOptions, Directory, DirectoryOptions, Issuer, PeerDelivery, Peers, PumpOptions, Realm,
    RealmClient, Vault, report_to_realm,
};
use marchland_router_core::MapRegion;
use marchland_storage::checkpoint::Checkpoints;
use marchland_storage::folder::DataFolder;
use marchland_storage::keyed::KeyedNode;
use marchland_storage::log::SharedLog;
use marchland_types::{GroupId, Incarnation, ReplicaId};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::admin::{Groups, NodeAdmin};
use super::clocks::NodeClock;
use super::error::NodeError;
use super::founding::{Founding, propose_realm_genesis};
use super::front::Front;
use super::incarnation;
use super::members::{LocalRoutes, Members};
use super::operations::Operations;
use super::regions::{RegionOpener, first_map};
use super::settings::NodeSettings;
use super::sleepers::Sleepers;
use crate::seams::Seams;
use crate::served::AnyServed;

/// Vaults of a new world.
pub(super) const VAULTS: u32 = 4;

/// What is needed to open a node's groups.
pub(super) struct Opening<'a, S: Seams> {
    pub(super) seams: &'a S,
    pub(super) settings: &'a NodeSettings,
    pub(super) raft: &'a RaftNode,
    pub(super) peers: &'a Peers<S::Transport>,
    pub(super) members: &'a Members,
    pub(super) log: &'a SharedLog,
    pub(super) checkpoints: &'a Checkpoints<S::Disk>,
    pub(super) fatal: &'a watch::Sender<Option<String>>,
    pub(super) stopping: &'a watch::Sender<bool>,
    pub(super) ghosts: GhostPosts,
    pub(super) clock: NodeClock<S::Clock>,
}

impl<S: Seams> Opening<'_, S> {
    pub(super) async fn open_groups(
        &self,
        served: AnyServed<S>,
        folder: &DataFolder<S::Disk>,
        front: &Front<S::Keyed, NodeClock<S::Clock>>,
        service: &RegionsService,
        source: &Arc<NodeAdmin<S::Clock>>,
        tasks: &mut JoinSet<()>,
    ) -> Result<(), NodeError> {
        let Self { seams, settings, raft, peers, members, .. } = self;
        let registry = &members.registry;
        let world = settings.world;
        let voters = settings.voters();
        let replicas = members.replicas();
        let map = first_map(settings, &served)?;

        let directory_id = GroupId::directory(world);
        let keyed = seams.open_keyed(&folder.keyed_dir(), settings.keyed).await?;
        self.log.heed(keyed.shortage());
        // A later incarnation founds nothing: whoever leads a group takes it in.
        let founds = raft.replica().incarnation() == Incarnation::FIRST && !settings.joins && !members.have_changed();
        if !founds && !members.have_changed() {
            tracing::warn!(replica = %raft.replica(), "not a bootstrap replica; waiting to be added to its groups");
        }
        let realm_replica = self.open_realm(keyed.namespace(GroupId::realm()), front, founds, tasks).await?;
        let realm = Arc::new(RealmClient::new((*peers).clone(), members.realm_hosts(), 0, ClientOptions::default()));
        let told = realm.clone();
        tasks.spawn(self.until_stop((*members).clone().follow(move |members| told.set_hosts(members.realm_hosts()))));
        let store = keyed.namespace(directory_id);
        let issuer: Arc<dyn Issuer> = realm.clone();
        let asked = (Some(issuer), settings.accounts.clone());
        let options = DirectoryOptions::default();
        let told = (self.clock.clone(), (*registry).clone());
        let directory = Directory::open(raft, world, store, told, asked, &replicas, options).await?;

        let mut audited: BTreeMap<GroupId, Arc<dyn Audited>> = BTreeMap::new();
        audited.insert(directory_id, directory.service());
        let mut stores = BTreeMap::from([(directory_id, directory.machine() as Arc<dyn AtCut>)]);
        let mut vaults = Vec::new();
        for k in 1..=VAULTS {
            let id = GroupId::vault(world, k);
            let options = DirectoryOptions::default();
            let vault =
                Vault::open(raft, (world, k), keyed.namespace(id), self.clock.clone(), &replicas, options).await?;
            front.vaults().insert(vault.service());
            audited.insert(id, vault.service());
            stores.insert(id, vault.machine());
            vaults.push(vault);
        }

        let routes = LocalRoutes { raft: (*raft).clone(), members: (*members).clone() };
        let delivery = Arc::new(PeerDelivery::new((*peers).clone(), routes));
        // They may be elected from here on, however long the regions take to open.
        front.directories().insert(directory.service());
        let sleepers = Arc::new(Sleepers::new(service.clone()));
        tasks.spawn(sleepers.clone().pump(directory.service(), directory.machine(), delivery.clone()));
        for vault in &vaults {
            tasks.spawn(vault.pump(delivery.clone(), PumpOptions::default()));
        }
        let opener = RegionOpener {
            seams: (*seams).clone(),
            settings: (*settings).clone(),
            served,
            first_map: map.clone(),
            raft: (*raft).clone(),
            peers: (*peers).clone(),
            members: (*members).clone(),
            delivery: delivery.clone(),
            directory: directory.view().clone(),
            service: service.clone(),
            checkpoints: self.checkpoints.clone(),
            ghosts: self.ghosts.clone(),
            clock: self.clock.clone(),
            fatal: self.fatal.clone(),
            stopping: self.stopping.subscribe(),
        };
        let changed = directory.operations_changed();
        let opened = opener.open_new().await?;
        let founded = opened.iter().map(|(_, group)| group.clone()).filter(|group| opener.is_founding(group.id()));

        let groups: Vec<GroupId> =
            audited.keys().copied().chain(map.regions().iter().map(|region| region.group)).collect();
        let plan = |group: &GroupId| plan(*group, &voters);
        let directory_genesis = DirectoryGenesis {
            world: world.0,
            name: settings.world_name.clone(),
            map_epoch: map.epoch().0,
            plans: groups.iter().map(plan).collect(),
            map: map.regions().iter().map(MapRegion::record).collect(),
            token_key: Bytes::copy_from_slice(&settings.token_key),
            vaults: VAULTS,
        };
        tasks.spawn(incarnation::propose_directory_genesis(directory.service(), directory_genesis, self.fatal.clone()));
        let founding = Founding {
            realm: realm.clone(),
            directory: directory.service(),
            world: RealmWorld {
                world: world.0,
                name: settings.world_name.clone(),
                nodes: settings.members.keys().map(|node| node.0).collect(),
                plan: Some(plan(&directory_id)),
            },
            others: vaults.iter().map(|v| v.group().clone()).chain(founded).collect(),
            own: raft.replica(),
            voters,
            fatal: self.fatal.clone(),
        };
        if let Some(founding) = founding.needed().filter(|_| founds) {
            tasks.spawn(founding.run());
        }
        tasks.spawn(report_to_realm(directory.service(), realm, (*registry).clone()));
        audited.extend(realm_replica.map(|realm| (GroupId::realm(), realm.service() as Arc<dyn Audited>)));
        let operations = Arc::new(Operations::<S> {
            directory: directory.service(),
            raft: (*raft).clone(),
            regions: service.clone(),
            edge: source.edge.clone(),
            peers: (*peers).clone(),
            members: opener.members.clone(),
            clock: self.clock.clone(),
        });
        tasks.spawn(self.until_stop(operations.clone().run(changed.clone())));
        source.set_groups(Groups {
            raft: (*raft).clone(),
            regions: service.clone(),
            founded: map.regions().len() as u32,
            keyed: audited,
            stores,
            world_section: settings.world_section.clone(),
            sleepers,
            template: opener.served.game.template(&opener.genesis(map.entrance().region)),
            operations,
        });
        tasks.spawn(opener.run(opened, changed));
        Ok(())
    }

    /// Ends work that never ends by itself when the node stops.
    fn until_stop(&self, work: impl Future<Output = ()> + Send + 'static) -> BoxFuture<'static, ()> {
        let mut stopping = self.stopping.subscribe();
        Box::pin(async move {
            tokio::select! {
                () = work => {}
                () = async { drop(stopping.wait_for(|stopping| *stopping).await) } => {}
            }
        })
    }

    /// Opens this node's replica of the realm, if it hosts one. It is initialised if nobody did before: its members are recorded by its
    /// own genesis.
    async fn open_realm(
        &self,
        store: S::Keyed,
        front: &Front<S::Keyed, NodeClock<S::Clock>>,
        founds: bool,
        tasks: &mut JoinSet<()>,
    ) -> Result<Option<Realm<S::Keyed, NodeClock<S::Clock>>>, NodeError> {
        let Self { settings, raft, members, .. } = self;
        if !members.card(settings.node).is_some_and(|own| own.realm) {
            return Ok(None);
        }
        // Whichever replicas the nodes have now.
        let replicas: Vec<_> =
            members.realm_hosts().iter().map(|(node, _)| ReplicaId::new(*node, Incarnation(0))).collect();
        let told = (self.clock.clone(), members.registry.clone());
        let realm = Realm::open(raft, store, told, &replicas, DirectoryOptions::default()).await?;
        let voters = settings.realm_voters();
        if founds {
            // Idempotent, and at every start: a node that was away when the group was founded comes in the same way.
            realm.group().initialize(&voters).await?;
        }
        front.realm().set(realm.service());
        let genesis = RealmGenesis { cluster: settings.cluster.clone(), plan: Some(plan(GroupId::realm(), &voters)) };
        tasks.spawn(propose_realm_genesis(realm.service(), genesis, founds, self.fatal.clone()));
        Ok(Some(realm))
    }
}

fn plan(group: GroupId, voters: &BTreeSet<ReplicaId>) -> GroupPlan {
    GroupPlan { group: group.0, replicas: voters.iter().map(|replica| replica.0).collect() }
}
