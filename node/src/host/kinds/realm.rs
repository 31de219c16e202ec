//! The realm: one group for the whole deployment, on the configured nodes until their world moves it.

use std::sync::Arc;

use marchland_proto::storage::RealmGenesis;
use marchland_raft::{AddressBook, Group, OpenError};
use marchland_router::{Audited, DirectoryOptions, OpenDirectoryError, Realm, RealmService, RealmSlot};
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
        if members.has_placed_realm() {
            return self.0.hosted_here(vec![GroupId::realm()]).await;
        }
        // At startup the table is not read yet, and the roster stands in for it.
        let is_host = match members.is_placed() {
            true => members.hosts_realm(members.own()),
            false => members.card(members.own()).is_some_and(|own| own.realm),
        };
        Ok(is_host.then(GroupId::realm).into_iter().collect())
    }

    async fn open(&self, group: GroupId) -> Result<Option<Opened>, NodeError> {
        let Context { settings, raft, members, clock, keyed, front, founds, fatal, .. } = &*self.0;
        // Incarnation 0 stands for whichever replica a node has now.
        let mut peers: Vec<_> =
            members.realm_hosts().iter().map(|(node, _)| ReplicaId::new(*node, Incarnation(0))).collect();
        if members.has_placed_realm() {
            peers = members.sources(group);
        }
        let told = (clock.clone(), members.registry.clone());
        let realm = match Realm::open(raft, keyed.namespace(group), told, &peers, DirectoryOptions::default()).await {
            Err(OpenDirectoryError::Group(OpenError::NoSnapshot { .. })) if members.is_placed() => return Ok(None),
            opened => opened?,
        };
        let voters = settings.realm_voters();
        if *founds && !members.has_placed_realm() && voters.contains(&raft.replica()) {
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
        self.service.group().close().await;
    }
}
