//! A world's directory. Its replica also bootstraps the world, reports to the realm, and drives operations.

use std::sync::Arc;

use futures::{StreamExt, stream};
use marchland_admin::Pieces;
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::cluster::{ChangeMapReply, ChangeMapRequest, DeliverAnswer, DeliverRequest};
use marchland_proto::net::PeerIdentity;
use marchland_raft::Group;
use marchland_router::{
    AtCut, Audited, ClientOptions, Directory, DirectoryOptions, DirectoryService, Issuer, KeyedMachine, RealmClient,
    report_to_realm,
};
use marchland_router_core::MapRegion;
use marchland_storage::keyed::KeyedNode;
use marchland_types::{CutNumber, GroupId};
use tokio::task::JoinSet;

use crate::accounts::{NodeBackend, Players, ServePlayers};
use crate::clocks::NodeClock;
use crate::error::NodeError;
use crate::host::founding::found_world;
use crate::host::reconcile::{Kind, Opened};
use crate::host::registry::pieces;
use crate::host::sleepers::Sleepers;
use crate::host::{Context, Hosted};
use crate::members::Members;
use crate::members::incarnation::{check_shape, founded};
use crate::operations::{Inspections, Operate, Operations, RecentReports, Refusals};
use crate::seams::Seams;

pub(in crate::host) struct Directories<S: Seams>(pub(in crate::host) Arc<Context<S>>);

#[derive(Clone)]
struct Replica<S: Seams> {
    service: Arc<DirectoryService<Group, S::Keyed, NodeClock<S::Clock>>>,
    machine: Arc<KeyedMachine<S::Keyed>>,
    served_by: marchland_router::Directories<Group, S::Keyed, NodeClock<S::Clock>>,
    operations: Arc<Operations<S>>,
    players: Arc<Players<S>>,
    sleepers: Arc<Sleepers>,
    /// The `[world]` section of the configuration, which a backup keeps with the directory.
    world_section: String,
}

#[tonic::async_trait]
impl<S: Seams> Kind for Directories<S> {
    async fn wanted(&self) -> Result<Vec<GroupId>, NodeError> {
        Ok(vec![GroupId::directory(self.0.settings.world)])
    }

    async fn open(&self, group: GroupId) -> Result<Option<Opened>, NodeError> {
        let Context { settings, raft, peers, members, clock, keyed, front, regions, edge, .. } = &*self.0;
        let realm = Arc::new(RealmClient::new(peers.clone(), members.realm_hosts(), 0, ClientOptions::default()));
        let told = (clock.clone(), members.registry.clone());
        let asked = (Some(realm.clone() as Arc<dyn Issuer>), settings.accounts.clone());
        let (store, options) = (keyed.namespace(group), DirectoryOptions::default());
        let directory = Directory::open(raft, group.world(), store, told, asked, &members.replicas(), options).await?;
        // Before any region is opened: an entry in a region's log would prevent a later upgrade.
        if let Some(world) = founded(directory.view()).await? {
            let map: Vec<_> = self.0.first_map.regions().iter().map(MapRegion::record).collect();
            check_shape(&world, &map, settings.vaults, self.0.library.current().can_resize)?;
        }
        let recorded = directory.view().operations().await?;
        self.0.services.follow(GroupId::directory(self.0.settings.world), &recorded);
        members.registry.follow(recorded);
        let operations = Arc::new(Operations::<S> {
            directory: directory.service(),
            raft: raft.clone(),
            regions: regions.clone(),
            services: self.0.services.clone(),
            edge: edge.clone(),
            peers: peers.clone(),
            members: members.clone(),
            clock: clock.clone(),
            recent: RecentReports::default(),
            inspections: Inspections::default(),
            executor: self.0.seams.executor(),
            library: self.0.library.clone(),
            refusals: Refusals::default(),
            audit_index: Default::default(),
            keyed: keyed.clone(),
        });
        if self.0.library.is_publishable() {
            operations.open_library().await;
        }
        let backend = NodeBackend {
            seams: self.0.seams.clone(),
            operations: operations.clone(),
            realm: realm.clone(),
            world_name: settings.world_name.clone(),
            refuses_token_key: settings.refuses_token_key,
        };
        let replica = Replica {
            service: directory.service(),
            machine: directory.machine(),
            served_by: front.directories().clone(),
            operations,
            players: Arc::new(Players::new(backend, settings)),
            sleepers: Arc::new(Sleepers::new(regions.clone())),
            world_section: settings.world_section.clone(),
        };
        let context = self.0.clone();
        Ok(Some(Opened::new(replica.clone(), move |tasks| replica.serve(&directory, realm, &context, tasks))))
    }
}

impl<S: Seams> Replica<S> {
    fn serve(
        self,
        directory: &Directory<S::Keyed, NodeClock<S::Clock>>,
        realm: Arc<RealmClient<S::Transport>>,
        context: &Arc<Context<S>>,
        tasks: &mut JoinSet<()>,
    ) {
        let Self { service, machine, served_by, operations, players, sleepers, .. } = self;
        let (members, client) = (&context.members, realm.clone());
        // The replica may be elected from here on, however long the regions take to open.
        served_by.insert(service.clone());
        tasks.spawn(sleepers.pump(service.clone(), machine, context.delivery.clone()));
        tasks.spawn(context.until_stop(members.clone().follow(move |members| client.set_hosts(members.realm_hosts()))));
        // A split adds a region, and a move changes its hosts.
        let (mut changed, wanted) = (directory.operations_changed(), context.wanted_changed.clone());
        let (view, registry, services) = (directory.view().clone(), members.registry.clone(), context.services.clone());
        changed.mark_changed();
        let id = GroupId::directory(context.settings.world);
        tasks.spawn(context.until_stop(async move {
            while changed.changed().await.is_ok() {
                match view.operations().await {
                    Ok(operations) => {
                        services.follow(id, &operations);
                        registry.follow(operations);
                    }
                    Err(error) => tracing::error!(%error, "cannot read the placement"),
                }
                wanted.send_replace(());
            }
        }));
        // These expect the node's other replicas to be there.
        tasks.spawn(context.once_open(found_world(context.clone(), service.clone(), realm.clone())));
        tasks.spawn(context.once_open(keep_reporting::<S>(service, realm, members.clone())));
        tasks.spawn(context.once_open(context.until_stop(players.keep_up())));
        if context.settings.is_invited {
            tasks.spawn(context.once_open(context.until_stop(operations.clone().accept_invitation())));
        }
        tasks.spawn(context.once_open(context.until_stop(operations.clone().place())));
        tasks.spawn(context.once_open(context.until_stop(operations.clone().make_way_for_rules())));
        tasks.spawn(context.once_open(context.until_stop(operations.clone().ask_for_pool())));
        tasks.spawn(context.once_open(context.until_stop(operations.clone().send_errands())));
        if context.library.is_publishable() {
            tasks.spawn(context.until_stop(operations.clone().follow_publications(directory.operations_changed())));
            tasks.spawn(context.once_open(context.until_stop(operations.clone().switch_regions())));
        } else {
            tasks.spawn(context.until_stop(operations.clone().report_published_rules(directory.operations_changed())));
        }
        if context.library.is_publishable() && context.settings.is_published {
            tasks.spawn(context.once_open(context.until_stop(operations.clone().record_first_rules())));
        }
        if context.library.current().can_resize {
            tasks.spawn(context.once_open(context.until_stop(operations.clone().keep_covered())));
        }
        tasks.spawn(context.once_open(context.until_stop(operations.clone().settle_calls(context.admin.clone()))));
        let upgrades = operations.clone().run_upgrades(context.admin.clone(), directory.operations_changed());
        tasks.spawn(context.once_open(context.until_stop(upgrades)));
        tasks.spawn(context.once_open(context.until_stop(operations.run(directory.operations_changed()))));
    }
}

/// Reports the world to the realm, and starts over when the realm is restored.
async fn keep_reporting<S: Seams>(
    service: Arc<DirectoryService<Group, S::Keyed, NodeClock<S::Clock>>>,
    realm: Arc<RealmClient<S::Transport>>,
    members: Members,
) {
    let mut news = members.news();
    loop {
        let lineage = members.realm_lineage();
        let restored = async {
            while members.realm_lineage() == lineage {
                news.changed().await;
            }
        };
        tokio::select! {
            biased;
            () = report_to_realm(service.clone(), realm.clone(), members.registry.clone()) => return,
            () = restored => {}
        }
    }
}

#[tonic::async_trait]
impl<S: Seams> Hosted for Replica<S> {
    fn audited(&self) -> &dyn Audited {
        &*self.service
    }

    async fn close(&self) {
        self.served_by.remove(self.service.world());
        self.service.group().close().await;
    }

    fn read_cut(&self, cut: CutNumber, since: Option<u64>) -> Option<Pieces> {
        let section = stream::iter([Ok(Piece::WorldSection(self.world_section.clone()))]);
        Some(pieces(section.chain(self.machine.clone().read_cut(cut, since))))
    }

    async fn deliver(&self, peer: &PeerIdentity, request: DeliverRequest) -> Option<DeliverAnswer> {
        Some(self.service.deliver(peer, request).await)
    }

    async fn change_map(&self, request: ChangeMapRequest) -> ChangeMapReply {
        let reply = self.audited().change_map(request).await;
        let unconcerned = self.sleepers.count(reply.map_epoch, &reply.map);
        ChangeMapReply { waiting: reply.waiting.saturating_sub(unconcerned), ..reply }
    }

    fn operations(&self) -> Option<Arc<dyn Operate>> {
        Some(self.operations.clone())
    }

    fn players(&self) -> Option<Arc<dyn ServePlayers>> {
        Some(self.players.clone())
    }
}
