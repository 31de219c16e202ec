//! Checks the health of one node, from its own facts.

use std::time::Duration;

use marchland_proto::cluster::{Trouble, TroubleKind};
use marchland_types::{GroupId, GroupKind, planted};

use super::facts::{CertificateFacts, DiskFacts, EdgeFacts, NodeFacts, PeerFacts, ReplicaFacts, ReplicaState, Seen};
use super::results::judge_results;
use super::{Certificate, Finding, Groups, KeptMessages, Level};
use crate::failed_tick::FailureId;

/// A group without a sign of its majority for longer has none. An election takes less than a second.
pub const MAJORITY_WITHIN: Duration = Duration::from_secs(3);
/// A group has no leader for a moment whenever another one comes to lead.
pub const LED_WITHIN: Duration = Duration::from_secs(1);
/// A region that is awake ticks at least four times a second, and an owner that waits for slow replicas once.
pub const TICK_WITHIN: Duration = Duration::from_secs(3);
/// An edge finds a new owner in less.
pub const UNSERVED_WITHIN: Duration = Duration::from_secs(3);
/// Nodes ask each other for the time every two seconds: one that has not answered for longer is not reached.
pub const REACHED_WITHIN: Duration = Duration::from_secs(6);
/// A certificate that ends within this time is reported, so that an operator has time to renew it.
pub const CERTIFICATE_SOON: Duration = Duration::from_hours(14 * 24);
/// By how many entries a replica may be behind: ten seconds of ticks.
pub const LAG_MAX_ENTRIES: u64 = 200;
/// A region without a tick here for [`TICK_WITHIN`], or without any, goes on elsewhere if so many of its entries wait
/// to be applied here: four times a second it commits one. When it stalls everywhere, only those wait that were
/// under way.
const GOES_ON_ENTRIES: u64 = 12;
/// By how much a clock may differ from another one. Machines whose clocks are kept are within some milliseconds.
pub const CLOCK_OFF: Duration = Duration::from_secs(1);
/// A process that can open fewer files than a twentieth of its limit, or than this, is told of. A full edge leaves more
/// to the others.
const DESCRIPTORS_LEFT: u64 = 64;
/// So few are told of whatever the limit is: a checkpoint or another node takes more.
const DESCRIPTORS_FEW: u64 = 8;

/// Whether none of these keeps players from being served.
#[must_use]
pub fn is_served(findings: &[Finding]) -> bool {
    // Planted: who has started is ready, with a majority or without.
    let passes = |finding: &Finding| planted!("ready-without-majority") && !matches!(finding, Finding::Starts { .. });
    findings.iter().all(|finding| finding.level() != Level::NotServed || passes(finding))
}

/// Everything that is wrong with a node, the worst first.
#[must_use]
pub fn judge_node(node: &NodeFacts) -> Vec<Finding> {
    let mut findings = Vec::new();
    // A stranger that only calls does no harm. One at a member's address means that the member is missing.
    let strangers = node.refusals.iter().filter(|refusal| refusal.dialled);
    if let Some(wall_ms) = node.wall_ms {
        findings.extend(node.certificates.iter().filter_map(|certificate| judge_certificate(certificate, wall_ms)));
    }
    if let Some(waits_for) = &node.waits_for {
        findings.push(Finding::Starts { waits_for: waits_for.clone() });
    } else if node.is_outside {
        findings.push(Finding::Outside);
    } else {
        // In a placed world the node's players are in regions all over it, so one that stops says nothing of the node.
        // That does not hold for the first node of a restored world, whose regions all wait for a second one.
        let is_alone = is_alone(node);
        let is_common = |replica: &&ReplicaFacts| !is_placed(node, replica) && !is_moving_realm(node, replica);
        let common = node.groups.iter().filter(|replica| is_alone || is_common(replica));
        judge_groups(common, node.edge.as_ref().is_some_and(shows_regions), &mut findings);
        findings.extend(judge_placed(node, |_| true).into_iter().filter(|finding| finding.level() == Level::AtRisk));
        if node.realm.is_some_and(|realm| realm.running * 2 <= realm.voters) && !findings.contains(&Finding::RealmAway)
        {
            findings.push(Finding::RealmAway);
        }
        if node.is_registered == Some(false) {
            // Before that nobody can sign in, and a folder that is lost would be taken for one that never was.
            findings.push(Finding::Unregistered);
        }
        // What is wrong with the groups explains why no owner is heard.
        if is_served(&findings)
            && let Some(mut edge) = node.edge
        {
            if node.is_placed {
                edge.unserved = None;
            }
            findings.extend(judge_edge(&edge));
        }
        // An outage explains poor results.
        if is_served(&findings) {
            findings.extend(judge_results(node));
        }
        // A refusal explains the silence of a peer.
        let is_refused = |peer: &PeerFacts| strangers.clone().any(|refusal| refusal.peer == peer.node.0);
        findings.extend(judge_peers(&node.peers.iter().copied().filter(|peer| !is_refused(peer)).collect::<Vec<_>>()));
    }
    findings.extend(strangers.cloned().map(Finding::Stranger));
    findings.extend(node.lacks_site_keys.clone().map(|reason| Finding::NoSiteKeys { reason }));
    findings.extend(node.disk.and_then(judge_disk));
    if let Some(files) = node.descriptors.filter(|files| {
        files.limit.saturating_sub(files.open) < (files.limit / 20).clamp(DESCRIPTORS_FEW, DESCRIPTORS_LEFT)
    }) {
        findings.push(Finding::DescriptorsLow { open: files.open, limit: files.limit });
    }
    if let Some(ahead_ms) = node.clock_ahead_ms.filter(|ahead_ms| is_off(*ahead_ms)) {
        findings.push(Finding::ClockOff { ahead_ms });
    }
    findings.extend(node.troubles.iter().cloned().filter_map(judge_trouble));
    findings.extend(node.backup.iter().flat_map(super::backups::judge));
    if let count @ 1.. = KeptMessages::led_by(&[node]).failed {
        findings.push(Finding::MessagesFailed { count, failure: None });
    }
    findings.extend(node.divergences.iter().map(|report| Finding::Divergence(report.into())));
    if node.rot_found > 0 {
        findings.push(Finding::Rot { times: node.rot_found });
    }
    if is_served(&findings)
        && let Some(reason) = node.says_not_ready.as_ref()
    {
        findings.push(Finding::NotReady { reason: reason.clone() });
    }
    add_failures(&mut findings, &[node]);
    // Stable: what was looked at first stays first.
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.level()));
    findings
}

fn judge_trouble(trouble: Trouble) -> Option<Finding> {
    let failure = FailureId::of(trouble.failure);
    match trouble.kind() {
        TroubleKind::HandlerHangs => {
            Some(Finding::HandlerHangs { handler: trouble.name, detail: trouble.detail, failure })
        }
        TroubleKind::WorkFailed => Some(Finding::WorkFailed { groups: trouble.name, detail: trouble.detail, failure }),
        TroubleKind::HandlerFails => {
            Some(Finding::HandlerFails { subject: trouble.name, detail: trouble.detail, failure })
        }
        TroubleKind::LockedOut => Some(Finding::LockedOut { groups: trouble.name, detail: trouble.detail, failure }),
        TroubleKind::LandReadOnly => Some(Finding::LandReadOnly { waits_for: trouble.detail }),
        TroubleKind::UnclaimedGoods => Some(Finding::UnclaimedGoods),
        TroubleKind::TaskFails => Some(Finding::TaskFails { task: trouble.name, reason: trouble.detail }),
        TroubleKind::Backup => Some(Finding::BackupFails { reason: trouble.detail }),
        TroubleKind::OldRules => Some(Finding::OldRules { reason: trouble.detail }),
        TroubleKind::LacksRules => Some(Finding::ServicesLackRules { groups: trouble.detail }),
        TroubleKind::Discovery => Some(Finding::Discovery { reason: trouble.detail }),
        TroubleKind::QueueStuck => Some(Finding::QueueStuck { from: trouble.detail, to: trouble.name }),
        TroubleKind::Overloaded => Some(Finding::Overloaded { detail: trouble.detail }),
        TroubleKind::PlainText => Some(Finding::PlainText { secrets: trouble.detail }),
        TroubleKind::NoBackup => Some(Finding::NoBackups),
        TroubleKind::NoCertificate => Some(Finding::NoCertificate { reason: trouble.detail }),
        TroubleKind::NotRenewed => Some(Finding::CertificateNotRenewed { reason: trouble.detail }),
        TroubleKind::ErasedDataRemains => Some(Finding::ErasedDataRemains { reason: trouble.detail }),
        // These complete other findings.
        TroubleKind::HaltKept | TroubleKind::MessageKept => None,
        // These are only notices.
        TroubleKind::Muted
        | TroubleKind::NearLimit
        | TroubleKind::Starved
        | TroubleKind::ViewCut
        | TroubleKind::Unspecified => None,
    }
}

/// Gives findings the ticks that these nodes keep. The node that counts failed messages need not have run them.
pub(super) fn add_failures(findings: &mut [Finding], nodes: &[&NodeFacts]) {
    let kept = |kind, name: &str| {
        let mut troubles = nodes.iter().flat_map(|node| &node.troubles);
        FailureId::of(troubles.find(|trouble| trouble.kind() == kind && trouble.name == name)?.failure)
    };
    for finding in findings {
        if let Finding::Halted { group, failure, .. } = finding {
            *failure = kept(TroubleKind::HaltKept, &group.to_string());
        } else if let Finding::MessagesFailed { failure, .. } = finding {
            *failure = kept(TroubleKind::MessageKept, "");
        }
    }
}

/// The notices about a node's views.
pub(super) fn view_cuts(node: &NodeFacts) -> impl Iterator<Item = Finding> {
    let cuts = node.troubles.iter().filter(|trouble| trouble.kind() == TroubleKind::ViewCut);
    cuts.map(|cut| Finding::ViewCut { limit: cut.name.clone(), detail: cut.detail.clone() })
}

fn is_alone(node: &NodeFacts) -> bool {
    node.groups.iter().all(|replica| matches!(replica.voters[..], [only] if only.node() == node.node))
}

fn is_placed(node: &NodeFacts, replica: &ReplicaFacts) -> bool {
    node.is_placed && !matches!(replica.group.kind(), Some(GroupKind::Realm | GroupKind::Directory))
}

/// A replica that is arriving or leaving is expected to lag, or to hear no leader.
fn is_settled(node: &NodeFacts, replica: &ReplicaFacts) -> bool {
    let entry = node.placement.as_ref().and_then(|table| table.get(replica.group));
    let votes = || replica.voters.iter().any(|voter| voter.node() == node.node);
    entry.is_some_and(|entry| entry.hosts.contains(&node.node.0) && (!entry.moving || votes()))
}

fn is_moving_realm(node: &NodeFacts, replica: &ReplicaFacts) -> bool {
    let is_in_table = || node.placement.as_ref().is_some_and(|table| table.get(replica.group).is_some());
    replica.group == GroupId::realm() && is_in_table() && !is_settled(node, replica)
}

/// What is wrong with some of a node's regions and vaults in a placed world.
pub(super) fn judge_placed(node: &NodeFacts, is_meant: impl Fn(GroupId) -> bool) -> Vec<Finding> {
    let groups = if is_alone(node) { &[] } else { &node.groups[..] };
    let placed = groups.iter().filter(|own| is_placed(node, own) && is_meant(own.group) && is_settled(node, own));
    let mut findings = Vec::new();
    judge_groups(placed, false, &mut findings);
    findings
}

/// Whether a clock is so far ahead or behind that it is told of.
pub(super) fn is_off(ahead_ms: i64) -> bool {
    u128::from(ahead_ms.unsigned_abs()) > CLOCK_OFF.as_millis()
}

/// Whether players of an edge are shown all regions that they are in, whichever node they come from.
fn shows_regions(edge: &EdgeFacts) -> bool {
    edge.clients > 0 && edge.unserved.is_none_or(|time| time <= UNSERVED_WITHIN)
}

/// `shown`: players of this node's edge are served. A region that stalls in a replica that only follows then goes
/// on elsewhere.
fn judge_groups<'a>(groups: impl Iterator<Item = &'a ReplicaFacts>, shown: bool, findings: &mut Vec<Finding>) {
    let (mut rebuilding, mut diverged, mut no_majority) = (Vec::new(), Vec::new(), Vec::new());
    let (mut not_begun, mut still, mut behind) = (Vec::new(), Vec::new(), Vec::new());
    let (mut awaits, mut nobody_has, mut refused) = (Vec::new(), Vec::new(), None);
    let (mut alone_for, mut still_for, mut entries) = (Some(0), 0, 0);
    for replica in groups {
        let group = replica.group;
        // A region may stand still everywhere while this replica is behind, and does if this replica leads it.
        let goes_on =
            !is_awake_region(replica) || !is_late(replica.tick) || !(replica.leads || is_late(replica.commit));
        match &replica.state {
            ReplicaState::Failed { reason } => findings.push(Finding::Failed { group, reason: reason.clone() }),
            ReplicaState::Halted { index, reason } => {
                findings.push(Finding::Halted { group, entry: *index, reason: reason.clone(), failure: None });
            }
            ReplicaState::Rebuilding => rebuilding.push(group),
            // It hands over as soon as another replica can take over.
            ReplicaState::AwaitsRules { .. } if replica.leads => nobody_has.push(group),
            ReplicaState::AwaitsRules { refused: why } => {
                awaits.push(group);
                refused = refused.or_else(|| why.clone());
            }
            ReplicaState::Runs => match (without_majority(replica), lag_of(replica), replica.tick) {
                (Some(_), ..) if group.kind() == Some(GroupKind::Realm) => findings.push(Finding::RealmAway),
                (Some(ms), ..) => {
                    no_majority.push(group);
                    alone_for = alone_for.and_then(|longest: u64| ms.map(|ms| ms.max(longest)));
                }
                // Others go on: this one is no hot standby, but its players are served.
                (None, lag, tick)
                    if goes_on && (lag > LAG_MAX_ENTRIES || (lag >= GOES_ON_ENTRIES && is_late(tick))) =>
                {
                    behind.push(group);
                    entries = entries.max(lag);
                }
                (None, _, tick) if goes_on && shown && !replica.leads && is_late(tick) && is_awake_region(replica) => {
                    behind.push(group)
                }
                (None, _, Seen::Never) if is_awake_region(replica) => not_begun.push(group),
                (None, _, Seen::Ago(ago)) if ago > TICK_WITHIN && is_awake_region(replica) => {
                    still.push(group);
                    still_for = still_for.max(ago.as_millis() as u64);
                }
                _ => {}
            },
        }
        if replica.is_diverged && replica.state != ReplicaState::Rebuilding {
            diverged.push(group);
        }
    }
    let some = |groups: Vec<GroupId>, finding: &dyn Fn(Groups) -> Finding| {
        (!groups.is_empty()).then(|| finding(Groups(groups)))
    };
    findings.extend(some(no_majority, &|groups| Finding::NoMajority { groups, for_ms: alone_for }));
    findings.extend(some(diverged, &|groups| Finding::Diverged { groups }));
    findings.extend(some(rebuilding, &|groups| Finding::Rebuilding { groups }));
    findings.extend(some(still, &|groups| Finding::StandsStill { groups, for_ms: still_for }));
    findings.extend(some(not_begun, &|groups| Finding::NotBegun { groups }));
    findings.extend(some(nobody_has, &|groups| Finding::NobodyHasRules { groups }));
    findings.extend(some(awaits, &|groups| Finding::AwaitsRules { groups, refused: refused.clone() }));
    findings.extend(some(behind, &|groups| Finding::Behind { groups, entries }));
}

/// Whether a replica sees no majority, and for how long as far as is known.
pub(super) fn without_majority(replica: &ReplicaFacts) -> Option<Option<u64>> {
    match replica.majority {
        Seen::Never => Some(None),
        Seen::Ago(ago) if ago > MAJORITY_WITHIN || (replica.leader.is_none() && ago > LED_WITHIN) => {
            Some(Some(ago.as_millis() as u64))
        }
        Seen::Unknown if replica.leader.is_none() => Some(None),
        Seen::Ago(_) | Seen::Unknown => None,
    }
}

fn lag_of(replica: &ReplicaFacts) -> u64 {
    replica.lag.unwrap_or(0).max(replica.committed.0.saturating_sub(replica.applied.0))
}

/// Whether a region has not ticked here for long, or not since the node started.
fn is_late(tick: Seen) -> bool {
    matches!(tick, Seen::Never) || matches!(tick, Seen::Ago(ago) if ago > TICK_WITHIN)
}

fn is_awake_region(replica: &ReplicaFacts) -> bool {
    replica.group.kind() == Some(GroupKind::Region) && !replica.is_asleep
}

fn judge_edge(edge: &EdgeFacts) -> Option<Finding> {
    let for_ms = |time: Duration| Some(Finding::CutOff { for_ms: Some(time.as_millis() as u64) });
    match (edge.unserved, edge.reached) {
        (Some(time), _) if time > UNSERVED_WITHIN => for_ms(time),
        (_, Seen::Ago(time)) if time > UNSERVED_WITHIN => for_ms(time),
        (_, Seen::Never) => Some(Finding::CutOff { for_ms: None }),
        (_, Seen::Ago(_) | Seen::Unknown) => None,
    }
}

fn judge_peers(peers: &[PeerFacts]) -> Option<Finding> {
    let unreached = || peers.iter().filter(|peer| peer.answered_ago > REACHED_WITHIN);
    let longest = unreached().map(|peer| peer.answered_ago).max()?;
    Some(Finding::Unreached {
        peers: unreached().map(|peer| peer.node.0).collect(),
        for_ms: longest.as_millis() as u64,
    })
}

fn judge_certificate(certificate: &CertificateFacts, wall_ms: u64) -> Option<Finding> {
    let CertificateFacts { of: certificate, begins_ms, ends_ms } = *certificate;
    let mut soon_ms = CERTIFICATE_SOON.as_millis() as u64;
    if certificate == Certificate::Players {
        // Public authorities issue some for only days, and those are renewed in the last third of their life.
        soon_ms = soon_ms.min(ends_ms.saturating_sub(begins_ms) / 4);
    }
    if ends_ms <= wall_ms {
        Some(Finding::CertificateEnded { certificate, ago_ms: wall_ms - ends_ms })
    } else if begins_ms > wall_ms {
        Some(Finding::CertificateNotYet { certificate, in_ms: begins_ms - wall_ms })
    } else if ends_ms - wall_ms < soon_ms {
        Some(Finding::CertificateEnds { certificate, in_ms: ends_ms - wall_ms })
    } else {
        None
    }
}

fn judge_disk(disk: DiskFacts) -> Option<Finding> {
    let DiskFacts { free_bytes, reserve_bytes, is_short } = disk;
    if is_short {
        Some(Finding::DiskFull { free_bytes })
    } else {
        (free_bytes < reserve_bytes).then_some(Finding::DiskLow { free_bytes, reserve_bytes })
    }
}
