//! A directory's replica on a node, put together.

pub(crate) mod accounts;
pub(crate) mod characters;
pub(crate) mod client;
mod players;
pub(crate) mod server;
pub(crate) mod service;
pub(crate) mod sign_ins;

use std::sync::Arc;

use marchland_raft::{Group, MachineFault, OpenError, RaftNode};
use marchland_storage::keyed::KeyedStore;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, ReplicaId, WorldId};

use crate::channels::delivery::Deliver;
use crate::channels::outbox::KeyedOutbox;
use crate::channels::pump::ChannelPump;
use crate::directory::accounts::Accounts;
use crate::directory::service::DirectoryService;
use crate::keyed::machine::KeyedMachine;
use crate::keyed::view::DirectoryView;
use crate::options::{BadOptions, DirectoryOptions, PumpOptions};
use crate::realm::issuer::Issuer;
use crate::realm::registry::Registry;

/// Why a replica of a directory, a vault or the realm could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenDirectoryError {
    /// Its records are damaged or of a newer version.
    #[error(transparent)]
    Machine(#[from] MachineFault),
    /// Raft could not open the group.
    #[error(transparent)]
    Group(#[from] OpenError),
    /// The options contradict each other.
    #[error(transparent)]
    Options(#[from] BadOptions),
}

/// One replica of a world's directory: machine, group and service.
pub struct Directory<K, C> {
    machine: Arc<KeyedMachine<K>>,
    service: Arc<DirectoryService<Group, K, C>>,
}

impl<K: KeyedStore, C: Clock> Directory<K, C> {
    /// Opens the replica of `world` on this node. A store that lost its records is filled from `peers` before the group
    /// starts. The registry learns of every node that it has, now and later. New folders get what `issuer` issues;
    /// without one, the directory issues by itself. With `accounts` players sign in with the tokens of a studio's site.
    pub async fn open(
        raft: &RaftNode,
        world: WorldId,
        store: K,
        (clock, registry): (C, Registry),
        (issuer, accounts): (Option<Arc<dyn Issuer>>, Option<Accounts>),
        peers: &[ReplicaId],
        options: DirectoryOptions,
    ) -> Result<Self, OpenDirectoryError> {
        options.validate()?;
        let id = GroupId::directory(world);
        let machine = Arc::new(KeyedMachine::directory(id, store, registry).await?);
        let group = raft.rebuild_group(id, machine.clone(), peers).await?;
        let view = DirectoryView::new(machine.store().clone());
        let service =
            DirectoryService::new(world, group, view, clock, options).issued_by(issuer).with_accounts(accounts);
        let service = Arc::new(service);
        Ok(Self { machine, service })
    }

    /// What edges and nodes call, to be put among a node's [`crate::Directories`].
    pub fn service(&self) -> Arc<DirectoryService<Group, K, C>> {
        self.service.clone()
    }

    /// Its state machine.
    pub fn machine(&self) -> Arc<KeyedMachine<K>> {
        self.machine.clone()
    }

    /// The group.
    pub fn group(&self) -> &Group {
        self.service.group()
    }

    /// The records, as new as this replica.
    pub fn view(&self) -> &DirectoryView<K> {
        self.service.view()
    }

    /// Changes whenever [`DirectoryView::operations`] may have.
    pub fn operations_changed(&self) -> tokio::sync::watch::Receiver<()> {
        self.machine.operations_changed()
    }

    /// Delivers to regions and vaults while this replica leads, until the group stops. To be run as a task.
    pub fn pump<D: Deliver>(
        &self,
        delivery: Arc<D>,
        options: PumpOptions,
    ) -> impl Future<Output = ()> + Send + use<K, C, D> {
        let outbox = Arc::new(KeyedOutbox::new(self.service.clone(), &self.machine));
        let pump = ChannelPump::new(self.service.group().id(), outbox, delivery, options);
        let roles = self.machine.roles();
        async move { pump.run(roles).await }
    }
}
