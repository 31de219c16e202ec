//! The steps of a node's start. [`crate::Node::start_as`] has their order.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use futures::FutureExt;
use marchland_admin::{AdminService, add_standard_services};
use marchland_edge::{Edge, EdgeOptions};
use marchland_proto::cluster::TroubleKind;
use marchland_proto::cluster::directory_server::DirectoryServer;
use marchland_proto::net::{ClusterSecurity, Gate, PlayersTls, Transport, serve_cluster};
use marchland_raft::{FolderTag, NodeOptions, RaftNode, RaftSlot, Spool};
use marchland_region::Executor;
use marchland_region::{GhostPosts, RegionsService, RegionsServiceOptions};
use marchland_router::{DirectoryView, PeerDelivery, Peers, keep_members};
use marchland_storage::disk::Disk;
use marchland_storage::folder::{DataFolder, FolderOwner};
use marchland_storage::keyed::KeyedNode;
use marchland_storage::raft_log::RaftLog;
use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;
use marchland_types::seam::Entropy;
use marchland_types::{GroupId, Incarnation, LogIndex};
use tokio::sync::{Semaphore, oneshot, watch};
use tokio::task::JoinSet;

use crate::admin::{Groups, NodeAdmin, OPENS_FOLDER};
use crate::clocks::NodeClock;
use crate::error::NodeError;
use crate::game::library::Library;
use crate::game::served::AnyServed;
use crate::host::founding::FIRST_REGIONS_AT_ONCE;
use crate::host::front::Front;
use crate::host::neighbours::Neighbours;
use crate::host::{self, Context};
use crate::members::gate::NodeGate;
use crate::members::incarnation;
use crate::members::stored::NO_FOLDER;
use crate::members::{LocalRoutes, Members};
use crate::revival::UNFINISHED;
use crate::seams::{Seams, WriterEnd};
use crate::settings::NodeSettings;
use crate::storage::scrubber::Scrubber;
use crate::storage::sweeper::Sweeper;
use crate::storage::{Storage, divergences};

/// Where a group's log has its founders. An entry above it is of a leader, whom a majority of them elected.
const FOUNDERS_AT: LogIndex = LogIndex(0);

/// What the steps share.
pub(crate) struct Start<'a, S: Seams> {
    seams: &'a S,
    settings: &'a NodeSettings,
    security: ClusterSecurity,
    gate: Arc<NodeGate<S::Transport>>,
    source: &'a Arc<NodeAdmin<S::Clock>>,
    peers: Peers<S::Transport>,
    front: Front<S::Keyed, NodeClock<S::Clock>>,
    raft_slot: RaftSlot,
    regions: RegionsService,
    members: Members,
    ghosts: GhostPosts,
    /// They end when the groups and the port have.
    pub(crate) tasks: JoinSet<()>,
    /// They run until aborted. Box their futures, because tokio compiles a task for each type.
    pub(crate) watchers: JoinSet<()>,
    /// Why the node cannot go on.
    pub(crate) fatal: watch::Sender<Option<String>>,
    pub(crate) stopping: watch::Sender<bool>,
}

impl<'a, S: Seams> Start<'a, S> {
    pub(crate) fn new(
        seams: &'a S,
        settings: &'a NodeSettings,
        security: &ClusterSecurity,
        source: &'a Arc<NodeAdmin<S::Clock>>,
    ) -> Self {
        let mut run = [0; 8];
        seams.entropy().fill(&mut run);
        let run = u64::from_le_bytes(run);
        let gate = Arc::new(NodeGate::new(source.members.clone(), seams.transport(), security.clone(), run));
        let security = security.with_gate(gate.clone());
        let front = Front::new(source.members.clone(), source.replicas.clone());
        let peers = Peers::new(seams.transport(), security.clone());
        let (dialled, transport, credentials) = (peers.clone(), seams.transport(), security.clone());
        drop(source.dial.set(Box::new(move |node, address| {
            let (transport, credentials, to) = (transport.clone(), credentials.clone(), address.to_owned());
            (
                dialled.channel(node, address),
                Arc::new(move || marchland_proto::net::node_channel(&transport, &credentials, node, &to)),
            )
        })));
        if !settings.shard {
            front.knows_its_past(None);
        }
        Self {
            seams,
            settings,
            peers,
            security,
            gate,
            source,
            front,
            raft_slot: RaftSlot::default(),
            regions: RegionsService::new(RegionsServiceOptions::default()),
            members: source.members.clone(),
            ghosts: GhostPosts::default(),
            tasks: JoinSet::new(),
            watchers: JoinSet::new(),
            fatal: watch::Sender::new(None),
            stopping: watch::Sender::new(false),
        }
    }

    /// Serves the cluster port until the returned sender is used or dropped.
    pub(crate) async fn serve_port(&mut self) -> Result<oneshot::Sender<()>, NodeError> {
        let Self { seams, settings, source, ref front, ref regions, .. } = *self;
        let clock = source.clock.clone();
        clock.uptime.load(&seams.disk(), &settings.data);
        self.watchers.spawn(clock.clone().compare(self.peers.clone(), self.members.clone()).boxed());
        let mut routes = tonic::service::Routes::builder();
        routes.add_service(
            DirectoryServer::new(front.clone())
                .max_decoding_message_size(CLUSTER_MESSAGE_MAX_BYTES)
                .max_encoding_message_size(CLUSTER_MESSAGE_MAX_BYTES),
        );
        regions.add_to(&mut routes, Arc::new(front.clone()));
        routes.add_service(clock.server(self.members.clone()));
        routes.add_service(crate::services::server(source.services.clone(), self.members.clone()));
        routes.add_service(front.realm().clone().into_server());
        routes.add_service(AdminService::server(source.clone(), settings.admin_token.clone()));
        routes.add_service(crate::admin::peers::server(source.clone(), settings.world));
        routes.add_service(crate::admin::peers::auth_server(source.clone(), settings.world));
        self.raft_slot.add_to(&mut routes);
        add_standard_services(&mut routes, source.clone()).map_err(std::io::Error::other)?;
        let listener = seams.transport().listen(&settings.listen_grpc).await?;
        let (security, fatal, (stop, stopped)) = (self.security.clone(), self.fatal.clone(), oneshot::channel());
        self.tasks.spawn(async move {
            let stopped = async { stopped.await.unwrap_or(()) };
            if let Err(error) = serve_cluster(listener, security, routes.routes(), stopped).await {
                fatal.send_replace(Some(format!("cluster port failed: {error}")));
            }
        });
        Ok(stop)
    }

    pub(crate) async fn open_storage(&mut self) -> Result<Storage<S>, NodeError> {
        let Self { seams, settings, source, peers, front, .. } = &*self;
        let disk = seams.disk();
        if disk.exists(&settings.data.join(UNFINISHED))? {
            return Err(NodeError::HalfRestored(settings.data.clone()));
        }
        // Before anything is made in the folder: what is to be mounted there, or restored, must find it as it was.
        if settings.world_exists && FolderOwner::is_new(&disk, &settings.data)? {
            self.gate.is_empty();
            incarnation::find_world::<S>(peers, settings, &self.members, &disk, |what| source.waits(Some(what)))
                .await?;
            source.waits(Some(OPENS_FOLDER.into()));
        }
        let mut folder =
            DataFolder::open(disk.clone(), &settings.data, settings.node, settings.reserve_bytes, &seams.entropy())?;
        if folder.has_lost_log()? {
            // It has forgotten its votes, so it must not speak as who it was.
            let aside = folder.start_anew("lost-log", &seams.entropy())?;
            tracing::error!(
                aside = %aside.display(),
                "the raft log is lost; the remaining data was moved aside and the node will rejoin"
            );
            metrics::counter!("marchland_folders_started_anew_total").increment(1);
        }
        self.members.load(&disk, folder.id())?;
        let storage = Storage::open(*seams, settings, folder)?;
        let directory = storage.log.state(GroupId::directory(settings.world));
        front.knows_its_past(directory.last.is_some_and(|last| last.index > FOUNDERS_AT).then_some(settings.world));
        let uptime = source.clock.uptime.keep(disk, seams.executor(), &settings.data).boxed();
        self.watchers.spawn(uptime);
        Ok(storage)
    }

    pub(crate) async fn learn_incarnation(&self, storage: &mut Storage<S>) -> Result<Incarnation, NodeError> {
        let waits = |what: String| self.source.waits(Some(what));
        let folder = &mut storage.folder;
        let incarnation = match folder.incarnation() {
            Some(known) => known,
            None => {
                self.gate.is_empty();
                let objection = || self.source.bootstrap_waits_for();
                incarnation::learn::<S>(&self.peers, self.settings, &self.members, folder, objection, waits).await?
            }
        };
        self.gate.settle(folder.disk(), folder.id(), incarnation);
        Ok(incarnation)
    }

    pub(crate) fn library(&self, served: Arc<AnyServed<S>>) -> Arc<Library> {
        Arc::new(Library::new(served, self.seams, self.settings, (self.peers.clone(), self.members.clone())))
    }

    pub(crate) async fn open_keyed(&self, storage: &Storage<S>) -> Result<S::KeyedNode, NodeError> {
        let keyed = self.seams.open_keyed(&storage.folder.keyed_dir(), self.settings.keyed).await?;
        storage.log.heed(keyed.shortage());
        Ok(keyed)
    }

    /// The stock server waits here until its world has rules. An edge alone can serve players without them.
    pub(crate) async fn load_rules(&mut self, library: &Arc<Library>, keyed: Option<&S::KeyedNode>) {
        if let Some(keyed) = keyed
            && library.is_publishable()
        {
            library.open(DirectoryView::new(keyed.namespace(GroupId::directory(self.settings.world)))).await;
        }
        self.source.library.get_or_init(|| library.clone());
        if library.is_publishable() && !self.settings.shard {
            self.watchers.spawn(library.clone().follow_as_edge().boxed());
        } else if !library.has_rules() {
            let what = "the world's first rules: run `marchland publish` in the game's folder";
            tracing::info!("waiting for {what}");
            self.source.waits(Some(what.into()));
            library.first_rules().await;
        }
    }

    pub(crate) fn start_raft(&mut self, storage: &Storage<S>, incarnation: Incarnation) -> Result<RaftNode, NodeError> {
        let settings = self.settings;
        let executor = self.seams.executor();
        // A job that is not taken is dropped, and its snapshot is sent again.
        let on_disk = move |job| executor.submit_background(GroupId(0), job).unwrap_or_default();
        let options = NodeOptions {
            node: settings.node,
            incarnation,
            folder: FolderTag(storage.folder.id().salt()),
            addresses: Arc::new(self.members.clone()),
            timings: settings.timings.clone(),
            limits: settings.limits.clone(),
            spool: Some(Spool::new(self.seams.disk(), settings.data.clone(), settings.reserve_bytes, on_disk)),
        };
        self.members.begin_as(options.replica(), options.folder);
        let raft = RaftNode::start(options, &self.seams.transport(), &self.security, storage.log.clone())?;
        self.raft_slot.set(raft.service());
        let (watched, fatal) = (raft.clone(), self.fatal.clone());
        self.tasks.spawn(async move {
            fatal.send_replace(Some(watched.fatal().await));
        });
        Ok(raft)
    }

    pub(crate) async fn open_groups(
        &mut self,
        storage: &Storage<S>,
        keyed: S::KeyedNode,
        raft: &RaftNode,
        served: Arc<AnyServed<S>>,
        library: Arc<Library>,
    ) -> Result<(), NodeError> {
        self.source.waits(Some("its groups to open".into()));
        let Self { seams, settings, source, ref peers, ref members, .. } = *self;
        let first_map = library.current().first_map(settings.world, settings.grid).map_err(NodeError::Game)?;
        let routes = LocalRoutes { raft: raft.clone(), members: members.clone() };
        let context = Arc::new(Context {
            seams: seams.clone(),
            settings: settings.clone(),
            served,
            library: library.clone(),
            first_map,
            // A later incarnation bootstraps nothing: each group's leader adds it.
            founds: raft.replica().incarnation() == Incarnation::FIRST && !settings.joins && !members.have_changed(),
            founding: Arc::new(Semaphore::new(FIRST_REGIONS_AT_ONCE)),
            raft: raft.clone(),
            peers: peers.clone(),
            members: members.clone(),
            clock: source.clock.clone(),
            keyed,
            checkpoints: storage.checkpoints.clone(),
            delivery: Arc::new(PeerDelivery::new(peers.clone(), routes)),
            front: self.front.clone(),
            replicas: source.replicas.clone(),
            regions: self.regions.clone(),
            services: source.services.clone(),
            ghosts: self.ghosts.clone(),
            divergences: source.divergences.clone(),
            edge: source.edge.clone(),
            admin: Arc::<NodeAdmin<S::Clock>>::downgrade(source),
            fatal: self.fatal.clone(),
            stopping: self.stopping.clone(),
            wanted_changed: watch::Sender::new(()),
            durable_epoch: AtomicU64::new(0),
            is_open: watch::Sender::new(false),
        });
        self.tasks.spawn(host::start(context.clone()).await?);
        let entrance = context.genesis(context.first_map.entrance().region);
        let (log, stalls) = (storage.log.clone(), context.delivery.stalls());
        source.set_groups(Groups { raft: raft.clone(), log, entrance, library, stalls });
        Ok(())
    }

    pub(crate) fn start_sweeper(&mut self, storage: &Storage<S>, keyed: S::KeyedNode, raft: &RaftNode) {
        let Some(erase_within) = self.settings.erase_within else { return };
        let sweeper = Sweeper {
            seams: self.seams.clone(),
            erase_within,
            reserve_bytes: self.settings.reserve_bytes,
            data: self.settings.data.clone(),
            log_dir: storage.folder.log_dir(),
            checkpoints_dir: storage.folder.checkpoints_dir(),
            log: storage.log.clone(),
            checkpoints: storage.checkpoints.clone(),
            keyed,
            raft: raft.clone(),
        };
        let services = self.source.services.clone();
        let report = move |reason| services.set_trouble(TroubleKind::ErasedDataRemains, "", reason);
        self.watchers.spawn(sweeper.run(report).boxed());
    }

    /// Starts what looks after the groups for as long as the node runs.
    pub(crate) fn start_upkeep(&mut self, storage: &Storage<S>, raft: &RaftNode) {
        let Self { seams, settings, source, peers, regions, members, ghosts, tasks, watchers, fatal, .. } = self;
        let registry = &members.registry;
        let Storage { log, checkpoints, folder, .. } = storage;
        let incarnation = raft.replica().incarnation();
        let scrubber = Scrubber {
            disk: seams.disk(),
            log_dir: folder.log_dir(),
            log: log.clone(),
            checkpoints: checkpoints.clone(),
            raft: raft.clone(),
            executor: seams.executor(),
            found: source.rot_found(),
        };
        watchers.spawn(scrubber.run().boxed());
        let (data, directory) = (settings.data.clone(), GroupId::directory(settings.world));
        watchers.spawn(source.last_backup.clone().keep(seams.disk(), seams.executor(), data, directory).boxed());
        let reports = divergences::keep(source.divergences.clone(), seams.disk(), seams.executor(), &settings.data);
        watchers.spawn(reports.boxed());
        let neighbours = Neighbours {
            raft: raft.clone(),
            regions: regions.clone(),
            peers: peers.clone(),
            members: members.clone(),
            posts: ghosts.clone(),
        };
        watchers.spawn(neighbours.run().boxed());
        watchers.spawn(Arc::clone(source).watch_realm().boxed());
        watchers.spawn(crate::leadership::handover::make_way(raft.clone()).boxed());
        watchers.spawn(crate::leadership::idle_groups::let_rest(raft.clone()).boxed());
        watchers.spawn(crate::leadership::spread::spread(raft.clone(), members.clone()).boxed());
        watchers.spawn(members.clone().keep(seams.disk(), seams.executor(), folder.id()).boxed());
        let (replicas, known, world) = (source.replicas.clone(), members.clone(), settings.world);
        let confirm = move || host::confirm(replicas.clone(), known.clone(), world);
        watchers.spawn(keep_members(raft.clone(), registry.clone(), confirm).boxed());
        watchers.spawn(incarnation::stand_down(registry.clone(), raft.replica(), fatal.clone()).boxed());
        tasks.spawn(incarnation::register::<S>(
            peers.clone(),
            settings.clone(),
            members.clone(),
            folder.id(),
            incarnation,
            fatal.clone(),
        ));
    }

    /// The same for a process without replicas.
    pub(crate) fn start_edge_upkeep(&mut self) {
        let Self { seams, source, peers, members, gate, tasks, watchers, stopping, .. } = self;
        if let Err(error) = members.load(&seams.disk(), NO_FOLDER) {
            tracing::warn!(%error, "cannot read the saved node list; using only the configured members");
        }
        watchers.spawn(members.clone().keep(seams.disk(), seams.executor(), NO_FOLDER).boxed());
        tasks.spawn(Arc::clone(source).report_edge(peers.clone(), gate.introduction().run, stopping.subscribe()));
    }

    pub(crate) fn watch_overload(&mut self, edge: Option<Edge>) {
        let (seams, source) = (self.seams, self.source.clone());
        let overload = source.clock.overload.clone();
        self.watchers
            .spawn(overload.watch(seams.clock(), seams.executor(), edge, move || source.player_count()).boxed());
    }

    /// Returns the edge and its end, if this node serves players.
    pub(crate) async fn start_edge(&mut self, library: &Library) -> Result<Option<(Edge, WriterEnd)>, NodeError> {
        let Self { seams, settings, ref security, source, .. } = *self;
        let Some(listen) = &settings.listen_ws else { return Ok(None) };
        let configured = settings.members.iter().map(|(node, member)| (*node, member.grpc.clone())).collect();
        let mut rules = library.watch();
        let session = rules.borrow_and_update().session(&settings.world_name);
        let options = EdgeOptions {
            workers: settings.edge_workers,
            limits: settings.edge_limits.clone(),
            proxies: settings.proxies.clone(),
            interest: settings.interest,
            steer_after: settings.steer_after,
            io_uring: settings.io_uring,
            tls: settings.edge_tls.as_ref().map(PlayersTls::acceptor),
            own_node: settings.members.contains_key(&settings.node).then_some(settings.node),
            session,
            ..EdgeOptions::of_world(listen, settings.world, &settings.world_name, configured)
        };
        let (edge, workers) =
            Edge::bind(options, seams.transport(), security.clone(), seams.clock(), seams.entropy()).await?;
        edge.set_peers(self.members.for_edge());
        let told = edge.clone();
        self.watchers.spawn(self.members.clone().follow(move |members| told.set_peers(members.for_edge())).boxed());
        if library.is_publishable() {
            let (edge, world_name) = (edge.clone(), settings.world_name.clone());
            let follow = async move {
                while rules.changed().await.is_ok() {
                    edge.set_walls(rules.borrow_and_update().session(&world_name));
                }
            };
            self.watchers.spawn(follow.boxed());
        }
        let end = seams.run_edge(workers)?;
        source.set_edge(edge.clone());
        Ok(Some((edge, end)))
    }
}
