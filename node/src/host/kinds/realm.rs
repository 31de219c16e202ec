//! The realm: one group for the whole deployment, hosted by the nodes that are configured for it.

use std::sync::Arc;

use marchland_proto::storage::RealmGenesis;
use marchland_raft::{AddressBook, Group};
use marchland_router::{Audited, DirectoryOptions, Realm, RealmService, RealmSlot};
use marchland_storage::keyed::KeyedNode;
use marchland_types::{GroupId, Incarnation, ReplicaId};

use crate::clocks::NodeClock;
use crate::error::NodeError;
use crate::host::founding::{plan, propose_realm_genesis};
use crate::host::reconcile::{Kind, Opened};
use crate::host::{Context, Hosted};
use crate::seams::Seams;

pub(in crate::host) struct Realms<S: Seams>(pub(in crate::host) Arc<Context<S>>);

struct Replica<S: Seams> {
    service: Arc<RealmService<Group, S::Keyed, NodeClock<S::Clock>>>,
    slot: RealmSlot<Group, S::Keyed, NodeClock<S::Clock>>,
}

#[tonic::async_trait]
impl<S: Seams> Kind for Realms<S> {
    async fn wanted(&self) -> Result<Vec<GroupId>, NodeError> {
        let members = &self.0.members;
        // In a placed world, the realm stays on three nodes, and another one takes over from a host that leaves.
        let is_host = match members.is_placed() {
            true => members.hosts_realm(members.own()),
            false => members.card(members.own()).is_some_and(|own| own.realm),
        };
        Ok(is_host.then(GroupId::realm).into_iter().collect())
    }

    async fn open(&self, group: GroupId) -> Result<Option<Opened>, NodeError> {
        let Context { settings, raft, members, clock, keyed, front, founds, fatal, .. } = &*self.0;
        // Incarnation 0 stands for whichever replica a node has now.
        let peers: Vec<_> =
            members.realm_hosts().iter().map(|(node, _)| ReplicaId::new(*node, Incarnation(0))).collect();
        let told = (clock.clone(), members.registry.clone());
        let realm = Realm::open(raft, keyed.namespace(group), told, &peers, DirectoryOptions::default()).await?;
        let voters = settings.realm_voters();
        if *founds && voters.contains(&raft.replica()) {
            // The realm's own genesis records its members, so it waits for nothing. This is idempotent, and a node that
            // was down during the bootstrap joins in the same way.
            realm.group().initialize(&voters).await?;
        }
        let genesis = RealmGenesis { cluster: settings.cluster.clone(), plan: Some(plan(group, &voters)) };
        let begin = propose_realm_genesis(realm.service(), genesis, *founds, fatal.clone());
        let slot = front.realm().clone();
        Ok(Some(Opened::new(Replica::<S> { service: realm.service(), slot: slot.clone() }, move |tasks| {
            slot.set(realm.service());
            tasks.spawn(begin);
        })))
    }
}

#[tonic::async_trait]
impl<S: Seams> Hosted for Replica<S> {
    fn audited(&self) -> &dyn Audited {
        &*self.service
    }

    async fn close(&self) {
        self.slot.clear();
        self.service.group().shutdown().await;
    }
}
