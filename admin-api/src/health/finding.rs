//! What can be wrong with a cluster. The variants and their fields are the JSON of `health`.

mod certificate;
mod groups;
mod level;
mod merge;
mod units;
mod wording;

use std::collections::BTreeMap;

use marchland_types::{GroupId, LogIndex};
use serde::{Serialize, Serializer};

pub use self::certificate::Certificate;
pub use self::groups::Groups;
pub use self::level::Level;
pub(super) use self::units::numbered;
pub(crate) use self::units::time;
use super::Rejection;
use super::divergence::{Divergence, Executables};
use super::lineage::{Lineages, Refusal};
use super::results::Queue;
use crate::failed_tick::FailureId;

/// Something that is wrong with a node or a world.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Finding {
    /// The node has not started yet.
    Starts {
        /// What it waits for.
        waits_for: String,
    },
    /// No leader that a majority of replicas follows: nothing can be committed.
    NoMajority {
        /// Which groups.
        groups: Groups,
        /// For how long; absent where no majority was seen yet.
        for_ms: Option<u64>,
    },
    /// Fewer than a majority of the hosts of these groups are running. The rest of a placed world goes on.
    Down {
        /// Which groups.
        groups: Groups,
        /// Their hosts that are not running.
        hosts: Vec<u32>,
    },
    /// These groups of a placed world have fewer running replicas than are wanted.
    Degraded {
        /// Which groups.
        groups: Groups,
    },
    /// A replica stopped for good.
    Failed {
        /// The group that it is about.
        #[serde(serialize_with = "named")]
        group: GroupId,
        /// In words, for a person to read.
        reason: String,
    },
    /// A replica cannot apply an entry, and waits.
    Halted {
        /// The group that it is about.
        #[serde(serialize_with = "named")]
        group: GroupId,
        /// Which entry.
        #[serde(serialize_with = "index")]
        entry: LogIndex,
        /// Why, with the place of the panic if it was one.
        reason: String,
        /// For `marchland replay --failure`, if a node keeps the tick.
        failure: Option<FailureId>,
    },
    /// A replica's state is not the one that the log names, and it is still waiting for that one.
    Diverged {
        /// Which groups.
        groups: Groups,
    },
    /// Replicas have diverged, and no operator has acknowledged it yet.
    Divergence(Divergence),
    /// The nodes of a world run different executables. It is only ever a notice.
    MixedExecutables {
        /// The nodes that run each.
        executables: Executables,
    },
    /// Replicas are being given another one's state.
    Rebuilding {
        /// Which groups.
        groups: Groups,
    },
    /// The directory does not know the node.
    Unregistered,
    /// The node is drained, removed, or not added yet.
    Outside,
    /// Regions have not ticked since the node started.
    NotBegun {
        /// All groups of which it is true.
        groups: Groups,
    },
    /// Regions do not tick although they should.
    StandsStill {
        /// All groups of which it is true.
        groups: Groups,
        /// For how long, at least.
        for_ms: u64,
    },
    /// Regions stand still, because no node that runs has their rules.
    NobodyHasRules {
        /// All groups of which it is true.
        groups: Groups,
    },
    /// The node's build has other rules than these regions. It votes for them and keeps their logs.
    AwaitsRules {
        /// All groups of which it is true.
        groups: Groups,
        /// Why the build could not take one of them over, if it tried.
        #[serde(skip_serializing_if = "Option::is_none")]
        refused: Option<String>,
    },
    /// The edge hears no owner of what its players are in, or no node at all.
    CutOff {
        /// For how long; absent where nobody was heard since the start.
        for_ms: Option<u64>,
    },
    /// The node has no key to verify the site's sign-in tokens with.
    NoSiteKeys {
        /// Where they should come from, and what happened.
        reason: String,
    },
    /// A certificate has ended.
    CertificateEnded {
        /// What the certificate is for.
        certificate: Certificate,
        /// How long ago.
        ago_ms: u64,
    },
    /// A certificate does not count yet: it, or the clock, is wrong.
    CertificateNotYet {
        /// What the certificate is for.
        certificate: Certificate,
        /// When it will.
        in_ms: u64,
    },
    /// A certificate ends soon.
    CertificateEnds {
        /// What the certificate is for.
        certificate: Certificate,
        /// Milliseconds from now.
        in_ms: u64,
    },
    /// The nodes of a world come from different restores, and run separate worlds.
    MixedLineages {
        /// The nodes of each lineage.
        lineages: Lineages,
    },
    /// This node and another one refuse to talk to each other.
    Stranger(Refusal),
    /// The realm has no majority, or cannot be reached. Players in the world are not affected.
    RealmAway,
    /// The node refuses the sign-ins of other nodes, because its `[built_in_accounts]` differs from theirs.
    AccountsDiffer {
        /// It lacks the section. Otherwise it has another key.
        missing: bool,
    },
    /// An edge-only process no longer reports.
    EdgeGone {
        /// Since its last report.
        for_ms: u64,
        /// It has stopped on request.
        stopped: bool,
    },
    /// An operator's certificate expires soon.
    OperatorCertificateEnds {
        /// `None` for the caller.
        holder: Option<String>,
        /// The time that is left.
        in_ms: u64,
    },
    /// At least three quarters of a limit are used.
    NearLimit {
        /// What is limited, such as `instances`.
        limit: String,
        /// How much is used, and in which group.
        detail: String,
    },
    /// A limit keeps entities or walls from players. It is only ever a notice, because any crowd reaches one.
    ViewCut {
        /// `moving`, `still`, `old_client`, `placed_walls` or `map_walls`.
        limit: String,
        /// What is missing.
        detail: String,
    },
    /// A webhook or a background task does not run, because the world is a copy.
    Muted {
        /// Its kind and name.
        task: String,
        /// The value of `copy_may_use` that turns it on.
        setting: String,
    },
    /// A node does not answer.
    Silent {
        /// Its cluster address.
        address: String,
        /// What happened instead.
        reason: String,
    },
    /// A node cannot be asked with the caller's credentials.
    Refused {
        /// Its cluster address.
        address: String,
        /// What is wrong with them.
        rejection: Rejection,
        /// The error itself.
        reason: String,
    },
    /// Other nodes do not answer this one.
    Unreached {
        /// Their numbers.
        peers: Vec<u32>,
        /// For how long, at most.
        for_ms: u64,
    },
    /// Replicas are far behind the others: they are no hot standbys.
    Behind {
        /// Which groups.
        groups: Groups,
        /// By how many entries, at most.
        entries: u64,
    },
    /// A clock differs from those of the other nodes.
    ClockOff {
        /// By how much it is ahead.
        ahead_ms: i64,
    },
    /// The disk has no room for new work.
    DiskFull {
        /// Bytes free.
        free_bytes: u64,
    },
    /// The disk has less room than the node keeps in reserve.
    DiskLow {
        /// Bytes free.
        free_bytes: u64,
        /// Bytes that should be.
        reserve_bytes: u64,
    },
    /// Nearly all files and sockets are open that the process may have.
    DescriptorsLow {
        /// Open now.
        open: u64,
        /// The limit.
        limit: u64,
    },
    /// What was stored well cannot be read back.
    Rot {
        /// How often that was found.
        times: u64,
    },
    /// Calls of a service's handler did not return, and their threads were abandoned.
    HandlerHangs {
        /// The name of its function.
        handler: String,
        /// How many, and what follows from it.
        detail: String,
        /// For `marchland replay --failure`, if a node keeps the tick.
        failure: Option<FailureId>,
    },
    /// DNS or Consul fails, or lists addresses that are not those of this cluster's nodes.
    Discovery {
        /// What is wrong.
        reason: String,
    },
    /// A scheduled backup has failed, or is overdue.
    BackupFails {
        /// The last error.
        reason: String,
    },
    /// Stored backups lack files, or have corrupt ones.
    BackupsDamaged {
        /// Their numbers.
        backups: Vec<u32>,
        /// What is wrong with the newest.
        damage: String,
        /// The last one that can be restored.
        newest_intact: Option<u32>,
    },
    /// Something other than Marchland has removed backups.
    BackupsVanished {
        /// Their numbers.
        backups: Vec<u32>,
    },
    /// A node that may become the writer of backups cannot use their store.
    BackupStoreUnusable {
        /// The last error.
        reason: String,
    },
    /// A node would write backups differently from the others.
    BackupSettingsDiffer {
        /// The most important difference.
        setting: super::BackupSetting,
    },
    /// Backups are past their retention by the calendar, but the schedule will not delete them yet.
    BackupsNotExpired {
        /// Their numbers.
        backups: Vec<u32>,
    },
    /// The store has backups of another world or branch with this world's name.
    BackupsAmbiguous {
        /// The last one of each.
        backups: Vec<u32>,
    },
    /// The schedule writes to one node's own disk. It is only ever a notice.
    BackupsLocal {
        /// The node that takes them now.
        node: u32,
        /// Its folder.
        folder: String,
    },
    /// A node has backups on its own disk from a time when it stood in for another. It is only ever a notice.
    BackupsLeftOver {
        /// That node.
        node: u32,
        /// Its folder.
        folder: String,
        /// Their numbers in that folder.
        backups: Vec<u32>,
    },
    /// The world has no schedule, and no recent backup.
    NoBackups,
    /// Secrets reach the node without TLS, although its configuration has not chosen that.
    PlainText {
        /// Which ones.
        secrets: String,
    },
    /// ACME has not given the node a certificate for players yet.
    NoCertificate {
        /// Why not.
        reason: String,
    },
    /// The certificate for players is due, and ACME has failed to renew it.
    CertificateNotRenewed {
        /// The last error.
        reason: String,
    },
    /// The node cannot remove deleted data from its files, so an erasure may miss its deadline.
    ErasedDataRemains {
        /// What prevents it.
        reason: String,
    },
    /// A background task or a webhook has failed, and has not worked since.
    TaskFails {
        /// Its name.
        task: String,
        /// Its last error.
        reason: String,
    },
    /// A node cannot load the published rules, or they cannot take over a region.
    OldRules {
        /// What still runs earlier rules, and why.
        reason: String,
    },
    /// An upgrade has reached only some of a world's regions.
    MixedRules {
        /// How many regions run each of the rules.
        regions: BTreeMap<String, usize>,
    },
    /// Service groups run no handlers, because none of their running hosts has their rules.
    ServicesLackRules {
        /// Their names.
        groups: String,
    },
    /// Messages are kept because the rules failed on them.
    MessagesFailed {
        /// How many.
        count: u64,
        /// For `marchland replay --failure`, if a node keeps the tick.
        failure: Option<FailureId>,
    },
    /// Hooks or map objects have failed, and wait for other rules.
    WorkFailed {
        /// The names of the regions.
        groups: String,
        /// What has failed in the first of them, and why.
        detail: String,
        /// For `marchland replay --failure`, if a node keeps the tick.
        failure: Option<FailureId>,
    },
    /// No cell can be changed or generated, because the repair after a recovery has not ended.
    LandReadOnly {
        /// The name of the region that has not done its part.
        waits_for: String,
    },
    /// A handler of the game keeps failing.
    HandlerFails {
        /// Its last failure, with its name, and for a script the file and the line.
        detail: String,
        /// For `marchland replay --failure`, if a node keeps the tick.
        failure: Option<FailureId>,
        /// The part that stays the same.
        #[serde(skip)]
        subject: String,
    },
    /// Players cannot enter, because the rules cannot load their characters.
    LockedOut {
        /// The names of the regions.
        groups: String,
        /// The characters of the first of them, and why.
        detail: String,
        /// For `marchland replay --failure`, if a node keeps the tick.
        failure: Option<FailureId>,
    },
    /// A patch has left goods without an owner.
    UnclaimedGoods,
    /// The oldest messages of some channels have not been taken for a long time.
    QueueStuck {
        /// The names of the sending groups.
        from: String,
        /// The names of the receiving groups.
        to: String,
    },
    /// Awake regions tick less often than they should.
    SlowTicks {
        /// Which regions.
        groups: Groups,
        /// The share of its due ticks that the slowest one had.
        percent: u32,
    },
    /// The oldest messages of some queues have waited for a long time, although the queues may be moving.
    QueueBehind {
        /// The groups in which they wait.
        groups: Groups,
        /// Which of their queues.
        #[serde(flatten)]
        queue: Queue,
        /// The age of the oldest one.
        for_ms: u64,
    },
    /// Too many of players' recent calls were refused for congestion, or have no reply.
    CallsFail {
        /// All recent calls.
        calls: u64,
        /// Those that were refused because a queue was full.
        congested: u64,
        /// Those that are overdue.
        unanswered: u64,
    },
    /// The node, or most of its peers, has more work than its threads can do.
    Overloaded {
        /// What the node does about it.
        detail: String,
    },
    /// Regions run an older behaviour than a node's build has. It is only ever a notice.
    UpgradeDue {
        /// The oldest version in force.
        behaviour: u32,
        /// The build's version.
        available: u32,
    },
    /// The node says that it is not ready, for a reason that this build does not know.
    NotReady {
        /// In its own words.
        reason: String,
    },
}

pub(super) fn named<S: Serializer>(group: &GroupId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(group)
}

fn index<S: Serializer>(index: &LogIndex, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_u64(index.0)
}
