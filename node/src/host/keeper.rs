//! Keeps a region's replica in service: runs what an owner runs, finds out when its state is not the majority's, and
//! has it rebuilt.
//!
//! ```text
//! another replica has another hash ─▶ ask all for theirs ─▶ sound: nothing    open: once more, later
//!                                                          diverged: owns nothing ─▶ leads no more ─▶ closed
//!                                                               ─▶ state of a replica of the majority ─▶ opened again
//! ```
//!
//! Log and vote are kept: only the state was wrong, and what it was is put aside, never deleted. A replica that
//! diverges again and again is rebuilt less and less often: its machine or its build is broken, and that needs a
//! person.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use marchland_proto::cluster::regions_client::RegionsClient;
use marchland_proto::cluster::{CompareCode, CompareRequest};
use marchland_proto::net::{ClusterClient, Transport};
use marchland_raft::{AddressBook, Group, Machine, OpenError, RaftNode, Role};
use marchland_region::{RegionUnit, Suspicion, Verdict, judge, run_switch, run_ticker};
use marchland_router::{ChannelPump, PeerDelivery, Peers, PumpOptions};
use marchland_types::{Incarnation, ReplicaId, planted};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::host::pumps::RegionOutbox;
use crate::members::{LocalRoutes, Members};
use crate::overload::Overload;

/// How long another replica may take to tell its hash.
const ASK_WITHIN: Duration = Duration::from_millis(500);
/// Between two rounds of asking, for replicas that have not applied the tick yet.
const ASK_PAUSE: Duration = Duration::from_millis(50);
/// How long one suspicion is looked into. Hashes are remembered for about three seconds.
const JUDGE_WITHIN: Duration = Duration::from_secs(2);
/// Pause after nobody could judge.
const OPEN_PAUSE: Duration = Duration::from_secs(2);
/// Pause between two attempts to get a state from a peer.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// Attempts between two lines in the log.
const TELL_EVERY: u32 = 20;
/// A replica that diverges again within this time is broken in some other way.
const AGAIN_WITHIN: Duration = Duration::from_secs(600);
/// The first pause before such a replica is rebuilt; doubled each time.
const AGAIN_PAUSE: Duration = Duration::from_secs(10);
/// Doublings of it at most.
const AGAIN_DOUBLINGS: u32 = 6;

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
    /// Runs until the group stops on this node for any other reason.
    pub(crate) async fn run(self, mut group: Group) {
        let id = group.id();
        let mut rebuilt_at: Option<Instant> = None;
        let mut again: u32 = 0;
        loop {
            let mut work = JoinSet::new();
            let overload = self.overload.clone();
            let ticker = run_ticker(self.machine.clone(), group.clone(), move || overload.level().tick());
            work.spawn(until_copied(group.clone(), self.members.clone()).then(|()| ticker));
            work.spawn(run_switch(self.machine.clone(), group.clone()));
            let outbox = Arc::new(RegionOutbox::new(self.machine.clone(), self.machine.posted()));
            let pump = ChannelPump::new(id, outbox, self.delivery.clone(), PumpOptions::default());
            let roles = self.machine.roles();
            work.spawn(async move { pump.run(roles).await });
            let (mut status, mut stopping) = (group.watch(), self.stopping.clone());
            let sound = tokio::select! {
                sound = self.until_diverged(&group) => sound,
                // A replica that failed stays as it is, for a person to see.
                () = async { drop(status.wait_for(|status| status.role == Role::Stopped).await) } => return self.tell_misfit(),
                () = async { drop(stopping.wait_for(|stopping| *stopping).await) } => return work.shutdown().await,
            };
            metrics::counter!("marchland_replicas_odd_total", "group" => id.to_string()).increment(1);
            if let Err(error) = self.machine.judged(false).await {
                tracing::error!(group = %id, %error, "cannot take a diverged replica out of service");
                return;
            }
            give_up_leadership(&group, &sound).await;
            group.shutdown().await;
            work.shutdown().await;
            again = if rebuilt_at.is_some_and(|at| at.elapsed() < AGAIN_WITHIN) { again + 1 } else { 0 };
            if again > 0 {
                let pause = AGAIN_PAUSE * 2u32.pow((again - 1).min(AGAIN_DOUBLINGS));
                tracing::error!(
                    group = %id, again, ?pause, "this replica diverged again: check the machine and the build"
                );
                sleep(pause).await;
            }
            let Some(opened) = self.rebuilt(&group, &sound).await else { return };
            group = opened;
            rebuilt_at = Some(Instant::now());
            metrics::counter!("marchland_replicas_rebuilt_total", "group" => id.to_string()).increment(1);
            tracing::warn!(
                group = %id, applied = ?group.applied(), "replica rebuilt; its state matches the majority again"
            );
        }
    }

    /// Ends a node whose build is not the world's: no region of it will run here.
    fn tell_misfit(&self) {
        if let Some(misfit) = &*self.machine.misfit().borrow() {
            self.fatal.send_replace(Some(misfit.to_string()));
        }
    }

    /// Resolves, with replicas of the majority, when this replica has diverged.
    async fn until_diverged(&self, group: &Group) -> Vec<ReplicaId> {
        let mut suspicions = self.machine.suspicions();
        loop {
            // Its sender lives in the machine.
            let Ok(suspicion) = suspicions.wait_for(Option::is_some).await.map(|raised| *raised) else {
                return std::future::pending().await;
            };
            let Some(suspicion) = suspicion else { continue };
            match self.judge(group, suspicion).await {
                // Planted: it goes on as if nothing were.
                (Verdict::Diverged(majority), sound) if !planted!("odd-leader-obeyed") => {
                    tracing::error!(
                        group = %group.id(), tick = %suspicion.tick, own = suspicion.own, majority, ?sound,
                        "this replica diverged from the majority; taking it out of service to rebuild it"
                    );
                    return sound;
                }
                (Verdict::Sound | Verdict::Diverged(_), _) => {
                    tracing::warn!(
                        group = %group.id(), tick = %suspicion.tick,
                        "another replica diverged; this replica matches the majority"
                    );
                    // A worker that takes no work has failed, which the group's status shows.
                    let _ = self.machine.judged(true).await;
                }
                (Verdict::Open, _) => {
                    tracing::error!(
                        group = %group.id(), tick = %suspicion.tick,
                        "replicas diverged, and no majority agrees on the correct state"
                    );
                    sleep(OPEN_PAUSE).await;
                }
            }
            // What was raised meanwhile was raised by the same difference, and is looked into by the next tick's.
            suspicions.mark_unchanged();
            if suspicions.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    /// Asks every other voter for its hash after the tick, until there is a majority or no hope of one.
    async fn judge(&self, group: &Group, suspicion: Suspicion) -> (Verdict, Vec<ReplicaId>) {
        let end = Instant::now() + JUDGE_WITHIN;
        let mut told: BTreeMap<ReplicaId, u64> = BTreeMap::new();
        loop {
            let status = group.status();
            let me = self.raft.replica();
            let asked: Vec<_> =
                status.voters.iter().copied().filter(|id| id.node() != me.node() && !told.contains_key(id)).collect();
            told.extend(
                join_all(asked.into_iter().map(|id| self.ask(group, id, suspicion))).await.into_iter().flatten(),
            );
            let others: Vec<u64> = told.values().copied().collect();
            let verdict = judge(suspicion.own, &others, status.voters.len());
            let everyone = told.len() + 1 >= status.voters.len();
            if verdict != Verdict::Open || everyone || Instant::now() >= end {
                let sound =
                    told.iter().filter(|(_, hash)| Verdict::Diverged(**hash) == verdict).map(|(id, _)| *id).collect();
                return (verdict, sound);
            }
            sleep(ASK_PAUSE).await;
        }
    }

    async fn ask(&self, group: &Group, replica: ReplicaId, suspicion: Suspicion) -> Option<(ReplicaId, u64)> {
        let address = &self.members.address(replica.node())?;
        let request = CompareRequest { group: group.id().0, tick: suspicion.tick.0, hash: suspicion.own };
        let mut client = RegionsClient::over(self.peers.channel(replica.node(), address));
        match timeout(ASK_WITHIN, client.compare(request)).await {
            Ok(Ok(reply)) => {
                let reply = reply.into_inner();
                (reply.code == CompareCode::Known as i32).then_some((replica, reply.hash))
            }
            // Who does not answer has no voice.
            Ok(Err(_)) | Err(_) => None,
        }
    }

    /// The group with the state of a replica of the majority; `None` when the node stops, or the replica cannot go on.
    async fn rebuilt(&self, closed: &Group, sound: &[ReplicaId]) -> Option<Group> {
        let id = closed.id();
        // Whichever replicas their nodes have now.
        let sound: Vec<_> = sound.iter().map(|id| ReplicaId::new(id.node(), Incarnation(0))).collect();
        if let Err(error) = self.machine.reopen().await {
            tracing::error!(group = %id, %error, "cannot rebuild a diverged replica");
            return None;
        }
        let mut attempt: u32 = 0;
        loop {
            let discard = || self.machine.set_checkpoints_aside("diverged");
            match self.raft.replace_state(id, self.machine.clone(), &sound, discard).await {
                Ok(group) => return Some(group),
                Err(OpenError::Stopping(_)) => return None,
                Err(error @ (OpenError::NoSnapshot { .. } | OpenError::StateLost { .. })) => {
                    if attempt.is_multiple_of(TELL_EVERY) {
                        tracing::warn!(group = %id, %error, "waiting for a snapshot from a replica in the majority");
                    }
                }
                Err(error @ (OpenError::AlreadyOpen(_) | OpenError::Machine(_) | OpenError::Recovery { .. })) => {
                    tracing::error!(
                        group = %id, %error, "cannot rebuild a diverged replica; will retry when this node restarts"
                    );
                    return None;
                }
            }
            attempt = attempt.wrapping_add(1);
            sleep(RETRY_PAUSE).await;
        }
    }
}

/// A restored region has one voter at first. It must not tick before a second node has it: what it acknowledged would
/// be on one disk, and a backup that was restored on every node would be as many worlds.
async fn until_copied(group: Group, members: Members) {
    while members.have_changed() && group.status().voters.len() == 1 && members.active().len() > 1 {
        sleep(RETRY_PAUSE).await;
    }
}

/// Hands leadership to a replica of the majority, so that nobody has to wait for an election.
async fn give_up_leadership(group: &Group, sound: &[ReplicaId]) {
    if !matches!(group.status().role, Role::Leader(_)) {
        return;
    }
    for heir in sound {
        match group.transfer_leadership(*heir).await {
            Ok(()) => {
                tracing::warn!(group = %group.id(), %heir, "a diverged replica gave up leadership");
                return;
            }
            Err(error) => tracing::warn!(group = %group.id(), %heir, %error, "leadership transfer failed"),
        }
    }
}
