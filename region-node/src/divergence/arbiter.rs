//! Carries out a replica's duties, and asks the other voters for their hashes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use marchland_proto::cluster::{CompareCode, CompareReply, CompareRequest, DivergenceReport, ReplicaReport};
use marchland_proto::storage::{Cut, RegionEntry, StateCheck, region_entry};
use marchland_raft::{BoxFuture, Group, Role};
use marchland_region_core::ENTRY_FORMAT;
use marchland_types::{LogIndex, ReplicaId, Tick};
use tokio::time::{Instant, sleep, timeout};

use super::reports::Loss;
use super::{Agreement, Divergences, Duty, with_check};
use crate::unit::RegionUnit;

/// How long a voter may take to answer.
const ASK_WITHIN: Duration = Duration::from_secs(1);
/// The pause before a voter is asked again doubles from the first to the second.
const ASK_AGAIN: [Duration; 2] = [Duration::from_millis(1), Duration::from_millis(50)];
/// The pause after a proposal, a fetch or a leadership transfer has failed.
pub(super) const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The way to a region's replicas on other nodes.
pub trait Voters: Send + Sync + 'static {
    /// `None` if the node cannot be reached.
    fn compare(&self, voter: ReplicaId, request: CompareRequest) -> BoxFuture<'_, Option<CompareReply>>;
}

/// A voter's latest answer.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Answer {
    /// It has not answered yet.
    Pending,
    /// It cannot be reached, or has no replica.
    Silent,
    /// It waits for other rules, and has no state.
    Waits,
    /// Its hash after the entry, if it has one.
    Report(Option<u64>, ReplicaReport),
}

pub(super) type Answers = BTreeMap<ReplicaId, Answer>;

impl Answer {
    fn of(reply: Option<CompareReply>) -> Self {
        let Some(reply) = reply.filter(|reply| reply.code() != CompareCode::NoReplica) else { return Self::Silent };
        let hash = (reply.code() == CompareCode::Known).then_some(reply.hash);
        reply.report.map_or(Self::Silent, |report| Self::Report(hash, report))
    }

    /// Whether the voter is still applying the entries up to `index`.
    pub(super) fn is_behind(&self, index: LogIndex) -> bool {
        matches!(self, Self::Report(_, report) if !report.is_stopped && report.applied < index.0)
    }
}

/// Whether this replica and `others` more voters are a majority.
pub(super) fn is_majority(others: usize, answers: &Answers) -> bool {
    2 * (others + 1) > answers.len() + 1
}

/// Settles differences between one replica of a region and the others.
#[derive(Clone)]
pub struct Arbiter {
    pub(super) machine: Arc<dyn RegionUnit>,
    pub(super) group: Group,
    pub(super) agreement: Agreement,
    pub(super) me: ReplicaId,
    pub(super) executable: u32,
    voters: Arc<dyn Voters>,
    divergences: Divergences,
}

impl Arbiter {
    /// For the replica `me` of a group.
    pub fn new(machine: Arc<dyn RegionUnit>, group: Group, me: ReplicaId, voters: Arc<dyn Voters>) -> Self {
        let agreement = machine.agreement();
        let executable = machine.determinism().executable;
        Self { divergences: machine.divergences(), machine, group, agreement, me, executable, voters }
    }

    /// Runs until it is dropped.
    pub async fn run(&self) {
        self.attend(|_| true).await;
    }

    /// The same for a node that is stopping, and must not propose anything.
    pub async fn run_repairs(&self) {
        self.attend(|duty| matches!(duty, Duty::Repair(_))).await;
    }

    async fn attend(&self, is_wanted: fn(&Duty) -> bool) {
        let mut duties = self.agreement.duties();
        loop {
            let duty = *duties.borrow_and_update();
            let work = async {
                if is_wanted(&duty) {
                    // Boxed, or each sleeping region would hold the memory for it.
                    Box::pin(self.perform(duty)).await;
                }
                std::future::pending().await
            };
            tokio::select! {
                biased;
                // The agreement has the sender.
                _ = duties.changed() => {}
                () = work => {}
            }
        }
    }

    async fn perform(&self, duty: Duty) {
        match duty {
            Duty::None => return,
            Duty::Repair(mismatch) => return self.repair(mismatch).await,
            Duty::TakeOver { applied, point, is_asleep } => self.take_over(applied, point, is_asleep).await,
            Duty::Confirm { applied, point, is_unpublished } => self.confirm(applied, point, is_unpublished).await,
        }
        self.machine.release(duty);
    }

    /// Asks for the hash after `index`.
    pub(super) fn question(&self, index: LogIndex) -> CompareRequest {
        CompareRequest { group: self.group.id().0, index: index.0, ..CompareRequest::default() }
    }

    /// Keeps asking all other voters until `decide`, which also gets the time since the start, returns a decision.
    pub(super) async fn poll<T>(
        &self,
        question: CompareRequest,
        decide: impl Fn(&Answers, Duration) -> Option<T>,
    ) -> T {
        let began = Instant::now();
        let mut answers: Answers = self.group.other_voters().into_iter().map(|it| (it, Answer::Pending)).collect();
        let ask = async |voter: ReplicaId, pause: Duration| {
            if !pause.is_zero() {
                sleep(pause).await;
            }
            let reply = timeout(ASK_WITHIN, self.voters.compare(voter, question.clone())).await;
            (voter, pause, Answer::of(reply.ok().flatten()))
        };
        let mut asks: FuturesUnordered<_> = answers.keys().map(|voter| ask(*voter, Duration::ZERO)).collect();
        loop {
            self.apply_local_knowledge(&mut answers);
            if let Some(decision) = decide(&answers, began.elapsed()) {
                return decision;
            }
            tokio::select! {
                biased;
                Some((voter, pause, answer)) = asks.next() => {
                    if answer.is_behind(LogIndex(question.index)) {
                        self.group.announce_commit();
                    }
                    answers.insert(voter, answer);
                    asks.push(ask(voter, (pause * 2).clamp(ASK_AGAIN[0], ASK_AGAIN[1])));
                }
                () = sleep(ASK_AGAIN[1]) => {}
            }
        }
    }

    /// Raft already knows which voters are down, and a leader knows which of them have no state.
    fn apply_local_knowledge(&self, answers: &mut Answers) {
        let fits = if self.leads() { self.group.fits() } else { Vec::new() };
        for (voter, answer) in answers {
            if fits.iter().any(|(other, fit)| other == voter && fit.waits()) {
                *answer = Answer::Waits;
            } else if *answer == Answer::Pending && self.group.is_lost(*voter) {
                *answer = Answer::Silent;
            }
        }
    }

    pub(super) fn leads(&self) -> bool {
        matches!(self.group.watch().borrow().role, Role::Leader(_))
    }

    /// Commits an entry that only makes every replica check a hash. Returns its index.
    pub(super) async fn commit_check(&self, check: StateCheck) -> LogIndex {
        // Cut 0 has no effect in any release, whereas a new kind of entry would halt the earlier ones.
        let entry = RegionEntry { format: ENTRY_FORMAT, body: Some(region_entry::Body::Cut(Cut::default())) };
        let entry = with_check(&entry, Some(check));
        loop {
            match self.group.propose(entry.clone()).await {
                Ok(committed) => {
                    self.group.announce_commit();
                    return committed.position.index;
                }
                Err(error) => tracing::debug!(group = %self.group.id(), %error, "state check not committed"),
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    pub(super) async fn hand_over(&self, heir: ReplicaId, why: &str) {
        match self.group.transfer_leadership(heir).await {
            Ok(()) => tracing::warn!(group = %self.group.id(), %heir, "leadership transferred: {why}"),
            Err(error) => tracing::debug!(group = %self.group.id(), %heir, %error, "leadership transfer failed"),
        }
        sleep(RETRY_PAUSE).await;
    }

    fn finding(&self, tick: Tick, other_executable: u32) -> DivergenceReport {
        DivergenceReport {
            group: self.group.id().0,
            tick: tick.0,
            executable: self.executable,
            other_executable,
            times: 1,
            node: self.me.node().0,
            ..DivergenceReport::default()
        }
    }

    /// The decision to go on without the state after `tick`, which players may have seen.
    pub(super) fn loss(&self, tick: Tick, other_executable: u32) -> Loss {
        self.divergences.loss(self.finding(tick, other_executable))
    }

    /// Keeps a finding for operators. Returns whether it is the region's first.
    pub(super) fn report(
        &self,
        tick: Tick,
        components: Vec<String>,
        other_executable: u32,
        may_have_undone: bool,
    ) -> bool {
        let group = self.group.id();
        let report = DivergenceReport {
            components: components.clone(),
            may_have_undone,
            ..self.finding(tick, other_executable)
        };
        metrics::counter!("marchland_replicas_odd_total", "group" => group.to_string()).increment(1);
        let is_new = self.divergences.record(report.clone());
        // Rules that are not deterministic may diverge in every tick.
        if is_new || may_have_undone {
            let is_same_executable = other_executable == self.executable;
            tracing::error!(
                %group, %tick, ?components, is_same_executable, may_have_undone,
                "replicas diverged; see `marchland admin health`"
            );
            self.share(&report);
        }
        is_new
    }

    /// Gives the other voters a copy, because the usual remedy is to replace this node.
    fn share(&self, report: &DivergenceReport) {
        for voter in self.group.other_voters() {
            let request = CompareRequest { group: report.group, finding: Some(report.clone()), ..Default::default() };
            let voters = self.voters.clone();
            // The repair does not wait for a voter that is down.
            tokio::spawn(async move { timeout(ASK_WITHIN, voters.compare(voter, request)).await });
        }
    }
}

#[cfg(test)]
pub(super) mod testing {
    use marchland_proto::cluster::Authority;

    use super::*;

    /// The answers of the replicas 2, 3 and so on.
    pub(in crate::divergence) fn answers<const N: usize>(all: [Answer; N]) -> Answers {
        (2..).map(ReplicaId).zip(all).collect()
    }

    /// A running replica in term 5.
    pub(in crate::divergence) fn report(applied: u64, authority: Authority) -> ReplicaReport {
        ReplicaReport { term: 5, applied, authority: authority.into(), ..ReplicaReport::default() }
    }

    pub(in crate::divergence) fn stopped(applied: u64) -> Answer {
        Answer::Report(None, ReplicaReport { is_stopped: true, ..report(applied, Authority::Follower) })
    }
}
