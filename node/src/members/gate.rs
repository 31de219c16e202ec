//! Guards the node's cluster connections: introduces this process, and judges peers by the
//! [admission rules](super::admission).

use std::io::ErrorKind;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use marchland_proto::cluster::{Introduction, Stage, Verdict};
use marchland_proto::net::{Callee, ClusterSecurity, Gate, Meeting, PeerCertificate, Transport};
use marchland_proto::storage::Roster;
use marchland_raft::FolderTag;
use marchland_router_core::operation::ORDERS_VERSION;
use marchland_storage::disk::Disk;
use marchland_storage::folder::FolderId;
use marchland_types::{Incarnation, NodeId, planted};
use tokio::sync::watch;
use tokio::time::timeout;

use super::{Members, admission, release, runs, stored};

/// Half of the time that the peer allows for the whole handshake.
const PROBE_WITHIN: Duration = Duration::from_secs(1);
/// A process that has been silent for this long has lost its connections to the keep-alive.
const GONE_AFTER: Duration = Duration::from_secs(5);

/// What answers at an address.
enum Probed {
    Answer(Introduction),
    /// Nothing listens there, or something that is not this node.
    Absent,
    /// The process may be paused or cut off.
    Silent,
}

pub(crate) struct NodeGate<T> {
    members: Members,
    transport: T,
    security: ClusterSecurity,
    /// Without the lineage, which is the roster's.
    own: watch::Sender<Introduction>,
}

impl<T: Transport> NodeGate<T> {
    /// `run` is a random id of this process.
    pub(crate) fn new(members: Members, transport: T, security: ClusterSecurity, run: u64) -> Self {
        let settings = &members.settings;
        let own = Introduction {
            stage: if settings.shard { Stage::Opening } else { Stage::Edge }.into(),
            run,
            orders_version: ORDERS_VERSION,
            world: settings.world.0,
            world_name: settings.world_name.clone(),
            address: settings.members.get(&settings.node).map(|own| own.grpc.clone()).unwrap_or_default(),
            ..Introduction::default()
        };
        Self { members, transport, security, own: watch::Sender::new(own) }
    }

    /// The data folder belongs to no world yet.
    pub(crate) fn is_empty(&self) {
        let replaces = self.members.settings.replaces;
        self.own.send_modify(|own| (own.stage, own.replaces) = (Stage::Empty.into(), replaces));
    }

    /// The data folder has its incarnation. Records this run in it.
    pub(crate) fn settle(&self, disk: &impl Disk, folder: FolderId, incarnation: Incarnation) {
        let Self { members, own, .. } = self;
        let runs = runs::extended(&members.learnt.borrow().runs, own.borrow().run);
        members.learnt.send_modify(|learnt| learnt.runs = runs.clone());
        // Peers must not meet a run that the folder could forget: they would take the folder for a copy.
        let runs = stored::write(disk, &members.settings.data, &members.stored(folder))
            .inspect_err(|error| tracing::warn!(%error, "cannot record this start in the data folder"))
            .map_or(None, |()| Some(runs));
        own.send_modify(|own| {
            own.set_stage(Stage::Settled);
            (own.incarnation, own.folder, own.runs) = (incarnation.0, FolderTag(folder.salt()).0, runs);
            own.replaces = false;
        });
    }

    async fn probe(&self, meeting: &Meeting, address: &str) -> Probed {
        if meeting.dialled.as_deref() == Some(address) {
            return Probed::Answer(meeting.theirs.clone());
        }
        let probed = async {
            match self.transport.connect(address).await {
                Ok(stream) => {
                    let answer = self.security.probe(stream, Callee::Shard(meeting.peer.node)).await;
                    answer.map_or(Probed::Absent, Probed::Answer)
                }
                Err(error) if error.kind() == ErrorKind::ConnectionRefused => Probed::Absent,
                Err(_) => Probed::Silent,
            }
        };
        timeout(PROBE_WITHIN, probed).await.unwrap_or(Probed::Silent)
    }

    /// Where the holder of a node number would answer.
    fn addresses(&self, node: NodeId) -> Vec<String> {
        let settings = &self.members.settings;
        let configured = settings.members.get(&node).map(|member| &member.grpc).or(settings.realm.get(&node));
        let mut addresses: Vec<_> = configured.cloned().into_iter().chain(self.members.reached_at(node)).collect();
        addresses.dedup();
        addresses
    }
}

impl<T: Transport> Gate for NodeGate<T> {
    fn introduction(&self) -> Introduction {
        let Roster { lineage, floor, is_copy, .. } = *self.members.registry.roster();
        Introduction { lineage, floor, is_copy, ..self.own.borrow().clone() }
    }

    fn judge<'a>(&'a self, meeting: &'a Meeting) -> BoxFuture<'a, Verdict> {
        Box::pin(async move {
            let (members, node) = (&self.members, meeting.peer.node);
            if !meeting.peer.is_node() || meeting.theirs.stage() == Stage::Tool || planted!("twin-admitted") {
                return Verdict::Admitted;
            }
            if release::is_too_old(meeting, &members.callers, &self.transport, &self.security).await {
                return Verdict::Outdated;
            }
            if admission::borrows_realm(meeting) {
                return Verdict::OtherRealm;
            }
            let verdict = members.examine(&meeting.own, node, &meeting.theirs);
            if verdict != Verdict::Admitted || !members.is_in_doubt(meeting) {
                return verdict;
            }
            let (mut answers, mut is_silent) = (Vec::new(), false);
            for probed in join_all(self.addresses(node).iter().map(|address| self.probe(meeting, address))).await {
                match probed {
                    Probed::Answer(answer) => answers.push(answer),
                    Probed::Absent => {}
                    Probed::Silent => is_silent = true,
                }
            }
            if answers.is_empty() && is_silent && members.was_heard_within(node, GONE_AFTER) {
                return Verdict::Later;
            }
            members.contest(meeting, &answers)
        })
    }

    fn has_seen(&self, certificate: PeerCertificate) {
        self.members.callers.note_certificate(certificate);
    }

    fn conclude(&self, meeting: &Meeting, own: Verdict, theirs: Verdict) {
        if [own, theirs] == [Verdict::Admitted; 2] {
            self.members.remember(meeting);
        }
        self.members.note_caller(meeting);
        self.members.refusals.note(meeting, own, theirs);
    }

    fn outdated(&self, meeting: &Meeting) -> BoxFuture<'static, ()> {
        let (mut own, stage) = (self.own.subscribe(), meeting.own.stage);
        let too_old = release::until_too_old(
            meeting.clone(),
            self.members.callers.clone(),
            self.transport.clone(),
            self.security.clone(),
        );
        Box::pin(async move {
            let changed = async { own.wait_for(|own| own.stage != stage).await.is_ok() };
            tokio::select! {
                biased;
                true = changed => {}
                () = too_old => {}
            }
        })
    }
}
