//! Runs the tasks of a region's replica: those of an owner, and the arbiter that settles divergences.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use marchland_proto::cluster::regions_client::RegionsClient;
use marchland_proto::cluster::{CompareReply, CompareRequest};
use marchland_proto::net::{ClusterClient, Transport};
use marchland_raft::{AddressBook, BoxFuture, Group, Machine, OpenError, RaftNode, Role};
use marchland_region::{Arbiter, Misfit, RegionUnit, Voters, run_switch, run_ticker};
use marchland_router::{ChannelPump, PeerDelivery, Peers, PumpOptions};
use marchland_types::ReplicaId;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::host::pumps::RegionOutbox;
use crate::members::{LocalRoutes, Members};
use crate::overload::Overload;

/// Pause between two attempts to get a state from a peer.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// Attempts between two lines in the log.
const TELL_EVERY: u32 = 20;
/// How long a stopping node waits for other replicas to have the states that it has published.
pub(crate) const SHARED_WITHIN: Duration = Duration::from_secs(2);

/// What keeps one region's replica in service.
pub(crate) struct Keeper<T> {
    pub(crate) raft: RaftNode,
    pub(crate) machine: Arc<dyn RegionUnit>,
    pub(crate) peers: Peers<T>,
    pub(crate) members: Members,
    pub(crate) overload: Overload,
    pub(crate) delivery: Arc<PeerDelivery<T, LocalRoutes>>,
    pub(crate) fatal: watch::Sender<Option<String>>,
    /// The node stops: nothing new is begun.
    pub(crate) stopping: watch::Receiver<bool>,
}

/// Opens a group. One whose state is lost gets a peer's before it takes part, and waits for a peer that has one.
/// In a placed world it returns `None` instead of waiting, because the node's other groups have other hosts.
pub(crate) async fn open_with_state(
    raft: &RaftNode,
    group: marchland_types::GroupId,
    machine: Arc<dyn Machine>,
    members: &Members,
) -> Result<Option<Group>, OpenError> {
    let mut attempt: u32 = 0;
    loop {
        match raft.rebuild_group(group, machine.clone(), &members.sources(group)).await {
            Err(OpenError::NoSnapshot { .. }) if members.is_placed() => return Ok(None),
            Err(error @ OpenError::NoSnapshot { .. }) => {
                if attempt.is_multiple_of(TELL_EVERY) {
                    tracing::warn!(%group, %error, "local state is lost; waiting for a snapshot from a peer");
                }
                attempt = attempt.wrapping_add(1);
                sleep(RETRY_PAUSE).await;
            }
            opened => return opened.map(Some),
        }
    }
}

impl<T: Transport> Keeper<T> {
    /// Runs until the group stops on this node. The region proposes nothing before it is `seeded`, and takes no
    /// new rules before `patches_seeded`.
    pub(crate) async fn run(
        self,
        group: Group,
        seeded: BoxFuture<'static, ()>,
        patches_seeded: BoxFuture<'static, ()>,
    ) {
        let Self { raft, machine, peers, members, overload, delivery, fatal, mut stopping } = self;
        let mut work = JoinSet::new();
        let ticker = run_ticker(machine.clone(), group.clone(), move || overload.level().tick());
        let copied = until_copied(group.clone(), members.clone());
        work.spawn(seeded.then(|()| copied).then(|()| ticker));
        let switch = run_switch(machine.clone(), group.clone());
        work.spawn(patches_seeded.then(|()| switch));
        let outbox = Arc::new(RegionOutbox::new(machine.clone(), machine.posted()));
        let pump = ChannelPump::new(group.id(), outbox, delivery, PumpOptions::default());
        let roles = machine.roles();
        work.spawn(async move { pump.run(roles).await });
        let arbiter = Arbiter::new(machine.clone(), group.clone(), raft.replica(), Arc::new(Nodes { peers, members }));
        let serve = async {
            let stop = async {
                drop(stopping.wait_for(|stopping| *stopping).await);
                work.shutdown().await;
                share(&*machine, &group).await;
            };
            tokio::select! {
                biased;
                () = stop => {}
                () = arbiter.run() => {}
            }
            drop(stopping);
            // Another stopping node may be waiting for this replica to take its state.
            arbiter.run_repairs().await;
        };
        let mut status = group.watch();
        let mut misfit = machine.misfit();
        tokio::select! {
            biased;
            () = async { drop(status.wait_for(|status| status.role == Role::Stopped).await) } => {}
            // The arbiter has already looked for a peer with the right state.
            () = async { drop(misfit.wait_for(|it| matches!(it, Some(Misfit::History { .. }))).await) } => {}
            () = serve => {}
        }
        // No region will run on a node whose build is not the world's.
        if let Some(misfit) = &*machine.misfit().borrow() {
            fatal.send_replace(Some(misfit.to_string()));
        }
    }
}

/// Waits until other replicas have what this one has published. After a restart, nobody would know who published it.
async fn share(machine: &dyn RegionUnit, group: &Group) {
    if group.other_voters().is_empty() || group.majority_ago().is_none_or(|ago| ago > SHARED_WITHIN) {
        return;
    }
    let shared = async {
        // A worker that takes no work has failed, which the group's status shows.
        if machine.seal().await.is_ok() {
            machine.agreement().shared().await;
        }
    };
    if timeout(SHARED_WITHIN, shared).await.is_err() {
        tracing::info!(group = %group.id(), "stopping before another replica has confirmed the last ticks");
    }
}

struct Nodes<T> {
    peers: Peers<T>,
    members: Members,
}

impl<T: Transport> Voters for Nodes<T> {
    fn compare(&self, voter: ReplicaId, request: CompareRequest) -> BoxFuture<'_, Option<CompareReply>> {
        Box::pin(async move {
            let address = self.members.address(voter.node())?;
            let mut client = RegionsClient::over(self.peers.channel(voter.node(), &address));
            Some(client.compare(request).await.ok()?.into_inner())
        })
    }
}

/// A restored region has one voter at first. It must not tick before a second node has it: what it acknowledged would
/// be on one disk, and a backup that was restored on every node would be as many worlds.
async fn until_copied(group: Group, members: Members) {
    while members.have_changed() && group.status().voters.len() == 1 && members.active().len() > 1 {
        sleep(RETRY_PAUSE).await;
    }
}
