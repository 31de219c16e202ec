//! The input of the health checks: facts about a node, collected locally or from its status response.

use std::sync::Arc;
use std::time::Duration;

use marchland_proto::cluster::{
    BackupSchedule, CallCounts, DivergenceReport, EdgeReport, GroupStatus, KeptStatus, QueueAge, RealmStatus, RulesId,
    SeenCertificate, StatusReply, TickCount, Trouble,
};
use marchland_proto::role::ReplicaRole;
use marchland_proto::storage::Placement;
use marchland_types::{GroupId, LogIndex, NodeId, ReplicaId, WorldId};

use super::{Certificate, Refusal};

/// When something was there last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Seen {
    /// Nobody has looked.
    #[default]
    Unknown,
    /// Not since the process started.
    Never,
    /// So long ago.
    Ago(Duration),
}

/// One node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeFacts {
    /// Its number.
    pub node: NodeId,
    /// What it still waits for at its start; `None` when it has started.
    pub waits_for: Option<String>,
    /// It is drained, removed, or not added yet.
    pub is_outside: bool,
    /// The replicas on it.
    pub groups: Vec<ReplicaFacts>,
    /// Whether the directory knows this replica; `None` for a node that has none, and where it is not said.
    pub is_registered: Option<bool>,
    /// Its edge, if it serves players.
    pub edge: Option<EdgeFacts>,
    /// By how much its clock is ahead of the other nodes' clocks, in milliseconds.
    pub clock_ahead_ms: Option<i64>,
    /// The other nodes of its world, as far as it asks them anything.
    pub peers: Vec<PeerFacts>,
    /// The certificates that it uses.
    pub certificates: Vec<CertificateFacts>,
    /// Why it has no key to verify the site's tokens with. Others learn of it through `says_not_ready`.
    pub lacks_site_keys: Option<String>,
    /// The disk of its data folder.
    pub disk: Option<DiskFacts>,
    /// Its open files and sockets.
    pub descriptors: Option<DescriptorFacts>,
    /// How often rot was found in what is stored.
    pub rot_found: u64,
    /// The age of the newest backup that was reported to it.
    pub backup_age: Option<Duration>,
    /// `None` unless it may write scheduled backups.
    pub backup: Option<BackupSchedule>,
    /// Its own clock, in milliseconds since 1970.
    pub wall_ms: Option<u64>,
    /// Why it says that it is not ready. Counts only where no other fact explains it: a newer node may know more than
    /// this build.
    pub says_not_ready: Option<String>,
    /// Whether its world has placed each group on some of its nodes.
    pub is_placed: bool,
    /// The table that says where. An edge has none.
    pub placement: Option<Arc<Placement>>,
    /// Its world, and the lineage of its replicas.
    pub lineage: Option<(WorldId, u64)>,
    /// Recent connections with other nodes that either side refused.
    pub refusals: Vec<Refusal>,
    /// What is wrong with the game's services and background tasks here.
    pub troubles: Vec<Trouble>,
    /// The newest behaviour that its build has.
    pub behaviour: Option<u32>,
    /// The id of its replicas.
    pub replica: Option<ReplicaId>,
    /// The rules of its build.
    pub rules: Option<RulesId>,
    /// Whether those were published. Its regions then switch to them by themselves.
    pub runs_published: bool,
    /// Whether its players sign in through the realm.
    pub has_built_in_accounts: bool,
    /// The fingerprint of its accounts key, or 0 without built-in accounts. `None` for an edge.
    pub accounts_key: Option<u32>,
    /// The realm, if nodes of another world host it.
    pub realm: Option<RealmStatus>,
    /// The edges that report to it. Only its status has them, and the operators.
    pub edges: Vec<ReportedEdge>,
    /// The certificates of the operators that have called it.
    pub operators: Vec<SeenCertificate>,
    /// A checksum of its executable.
    pub executable: u32,
    /// The divergences that it has seen, and that no operator has acknowledged.
    pub divergences: Vec<DivergenceReport>,
}

/// The last report of an edge-only process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportedEdge {
    /// A random id of the process.
    pub run: u64,
    /// The age of the report.
    pub ago: Duration,
    /// The process has stopped on request.
    pub is_last: bool,
    /// What it said of itself.
    pub facts: NodeFacts,
}

impl ReportedEdge {
    fn of(EdgeReport { run, status, is_last, ms_ago }: &EdgeReport) -> Option<Self> {
        Some(Self { run: *run, ago: Duration::from_millis(*ms_ago), is_last: *is_last, facts: status.as_ref()?.into() })
    }
}

/// One replica of one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaFacts {
    /// The group.
    pub group: GroupId,
    /// What it does.
    pub state: ReplicaState,
    /// Whether its state was found to differ from the majority's.
    pub is_diverged: bool,
    /// The group's leader, as far as it knows.
    pub leader: Option<ReplicaId>,
    /// Whether it leads itself.
    pub leads: bool,
    /// When it last had a sign of a majority: a leader by its followers' answers, a follower by its leader.
    pub majority: Seen,
    /// When it last applied a tick, if it is a region's.
    pub tick: Seen,
    /// When a leader last told it that more is committed. Only the node itself knows.
    pub commit: Seen,
    /// A region that does not tick, because nobody wants anything of it.
    pub is_asleep: bool,
    /// Members that vote.
    pub voters: Vec<ReplicaId>,
    /// Last entry that is known here to be committed.
    pub committed: LogIndex,
    /// Last entry that is applied here.
    pub applied: LogIndex,
    /// Entries by which it says that it is behind its leader.
    pub lag: Option<u64>,
    /// The rules in force, if it is a region's. Only a node's status has them.
    pub rules: Option<RulesId>,
    /// The behaviour in force, if it is a region's.
    pub behaviour: Option<u32>,
    /// Undelivered messages. Only the leader's counts are current.
    pub kept: KeptStatus,
    /// Its recent ticks, if it is a region's and has been awake for long enough.
    pub ticks: Option<TickCount>,
    /// The oldest message in any of the group's queues. Only the leader knows.
    pub queue: Option<QueueAge>,
}

/// What a replica does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplicaState {
    /// It takes part.
    Runs,
    /// It is given another replica's state.
    Rebuilding,
    /// It stopped for good.
    Failed {
        /// In words, for a person to read.
        reason: String,
    },
    /// It cannot apply an entry.
    Halted {
        /// Its position in the group's log.
        index: LogIndex,
        /// In words, for a person to read.
        reason: String,
    },
    /// Its build has other rules than the region: it keeps the log, and waits.
    AwaitsRules {
        /// Why the build could not take the region over, if it tried.
        refused: Option<String>,
    },
}

/// An edge.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EdgeFacts {
    /// Players connected to it.
    pub clients: u32,
    /// For how long it has heard no owner of a region that its players are in.
    pub unserved: Option<Duration>,
    /// When a node last answered it for the world.
    pub reached: Seen,
    /// What became of its players' recent calls.
    pub calls: Option<CallCounts>,
}

/// Another node, as a node sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerFacts {
    /// Its number.
    pub node: NodeId,
    /// When it last answered; of one that never did, for how long it has been asked.
    pub answered_ago: Duration,
}

/// A certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CertificateFacts {
    /// What for.
    pub of: Certificate,
    /// From when on it counts, in milliseconds since 1970.
    pub begins_ms: u64,
    /// Until when.
    pub ends_ms: u64,
}

/// A disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskFacts {
    /// Bytes that can still be written.
    pub free_bytes: u64,
    /// `storage.reserve_mb`.
    pub reserve_bytes: u64,
    /// Whether new work is refused for want of room.
    pub is_short: bool,
}

/// Open files and sockets of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DescriptorFacts {
    /// So many are open.
    pub open: u64,
    /// So many may be.
    pub limit: u64,
}

impl From<&StatusReply> for NodeFacts {
    fn from(said: &StatusReply) -> Self {
        // Builds that do not tell their time tell nothing else of what follows it, either.
        let is_full = said.wall_ms != 0;
        let certificate = |certificate: &marchland_proto::cluster::CertificateStatus| {
            let of = Certificate::from_u32(certificate.of)?;
            Some(CertificateFacts { of, begins_ms: certificate.begins_ms, ends_ms: certificate.ends_ms })
        };
        Self {
            node: NodeId(said.node),
            is_outside: said.outside,
            waits_for: (!said.waits_for.is_empty()).then(|| said.waits_for.clone()),
            groups: said.groups.iter().map(|group| ReplicaFacts::of(group, said, is_full)).collect(),
            is_registered: (is_full && !said.groups.is_empty()).then_some(!said.unregistered),
            edge: said.edge.as_ref().map(|edge| EdgeFacts {
                clients: said.clients,
                unserved: edge.unserved_ms.map(Duration::from_millis),
                reached: seen(edge.reached_ms_ago, edge.asks),
                calls: edge.calls,
            }),
            clock_ahead_ms: said.clock_ahead_ms,
            peers: said
                .peers
                .iter()
                .map(|peer| PeerFacts {
                    node: NodeId(peer.node),
                    answered_ago: Duration::from_millis(peer.answered_ms_ago),
                })
                .collect(),
            certificates: said.certificates.iter().filter_map(certificate).collect(),
            lacks_site_keys: None,
            disk: said.disk.as_ref().map(|disk| DiskFacts {
                free_bytes: disk.free_bytes,
                reserve_bytes: disk.reserve_bytes,
                is_short: disk.short,
            }),
            descriptors: said
                .descriptors
                .as_ref()
                .map(|files| DescriptorFacts { open: files.open, limit: files.limit }),
            rot_found: said.rot_found,
            backup: said.backup.clone(),
            backup_age: said.backup_ms_ago.map(Duration::from_millis),
            wall_ms: is_full.then_some(said.wall_ms),
            says_not_ready: (!said.ready).then(|| said.not_ready_because.clone()),
            is_placed: said.roster.as_ref().is_some_and(|roster| roster.placed),
            placement: said.placement.clone().map(Arc::new),
            lineage: said.lineage.map(|lineage| (WorldId(said.lineage_of), lineage)),
            refusals: said.refusals.iter().map(Refusal::from).collect(),
            troubles: said.troubles.clone(),
            replica: said.groups.first().map(|group| ReplicaId(group.replica)),
            rules: said.rules,
            runs_published: said.runs_published,
            has_built_in_accounts: said.built_in_accounts(),
            accounts_key: said.accounts_key,
            realm: said.realm,
            edges: said.edges.iter().filter_map(ReportedEdge::of).collect(),
            operators: said.operators.clone(),
            executable: said.executable,
            divergences: said.divergences.clone(),
            behaviour: (said.behaviour > 0).then_some(said.behaviour),
        }
    }
}

impl ReplicaFacts {
    /// A replica that runs, and of which nothing else is known.
    #[must_use]
    pub fn of_group(group: GroupId) -> Self {
        Self {
            group,
            state: ReplicaState::Runs,
            is_diverged: false,
            leader: None,
            leads: false,
            majority: Seen::Unknown,
            tick: Seen::Unknown,
            commit: Seen::Unknown,
            is_asleep: false,
            voters: Vec::new(),
            committed: LogIndex(0),
            applied: LogIndex(0),
            lag: None,
            rules: None,
            behaviour: None,
            kept: KeptStatus::default(),
            ticks: None,
            queue: None,
        }
    }

    fn of(said: &GroupStatus, node: &StatusReply, is_full: bool) -> Self {
        let state = if said.has_role(ReplicaRole::Rebuilding) {
            ReplicaState::Rebuilding
        } else if !said.fault.is_empty() {
            ReplicaState::Failed { reason: said.fault.clone() }
        } else if said.awaits_rules {
            ReplicaState::AwaitsRules { refused: (!said.refused_rules.is_empty()).then(|| said.refused_rules.clone()) }
        } else if said.halted_index != 0 {
            ReplicaState::Halted { index: LogIndex(said.halted_index), reason: said.halted_because.clone() }
        } else {
            ReplicaState::Runs
        };
        Self {
            group: GroupId(said.group),
            state,
            is_diverged: said.diverged,
            leader: (said.leader != 0).then_some(ReplicaId(said.leader)),
            leads: said.has_role(ReplicaRole::Leader),
            majority: seen(said.majority_ms_ago, is_full),
            tick: seen(said.tick_ms_ago, is_full),
            commit: Seen::Unknown,
            is_asleep: said.asleep,
            voters: said.voters.iter().copied().map(ReplicaId).collect(),
            committed: LogIndex(said.committed_index),
            applied: LogIndex(said.applied_index),
            lag: said.lag,
            rules: if said.rules.is_some() && said.rules == node.former_rules { node.rules } else { said.rules },
            behaviour: (said.behaviour > 0).then_some(said.behaviour),
            kept: said.kept.unwrap_or_default(),
            ticks: said.ticks,
            queue: said.queue,
        }
    }
}

fn seen(ms_ago: Option<u64>, is_looked_for: bool) -> Seen {
    match ms_ago {
        Some(ms) => Seen::Ago(Duration::from_millis(ms)),
        None if is_looked_for => Seen::Never,
        None => Seen::Unknown,
    }
}

impl Seen {
    /// For the wire: `None` is "never" or "unknown", which the rest of the message tells apart.
    #[must_use]
    pub fn ms_ago(self) -> Option<u64> {
        match self {
            Self::Ago(ago) => Some(ago.as_millis() as u64),
            Self::Unknown | Self::Never => None,
        }
    }
}
