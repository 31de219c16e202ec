//! The loop of a service group's leader: run a batch, commit it, and only then answer and push.
//!
//! After any failure the loop forgets all that it has in memory, and starts again from the committed state. Senders
//! repeat what was not answered.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use marchland_admin::health::MAJORITY_WITHIN;
use marchland_proto::cluster::{
    DeliverAnswer, KeptStatus, ListenRequest, ServiceOutcome, ServiceReply, ServiceRequest, service_request,
};
use marchland_proto::storage::{ServiceProgress, ServiceSetup, ServiceSplit, Subscriptions};
use marchland_raft::{ProposeError, Role};
use marchland_region::ExecutorError;
use marchland_region_core::service::{
    Conditions, Job, SPLIT_KEY, Services, due_ms, hash_of_request, subscriptions_key, timers_until,
};
use marchland_router::{Audited, DirectoryView, KeyedService, OrderError, ReadError, ServiceGroup};
use marchland_types::seam::Clock;
use marchland_types::{CharacterId, CutNumber, Era, GroupId, point};
use metrics::gauge;
use prost::Message;
use tokio::sync::mpsc::Receiver;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::batch::Batch;
use super::listeners::Listeners;
use super::metrics::LeaderGauge;
use super::split::{Drain, STEP_EVERY};
use super::{Queued, ServiceHub, Work};
use crate::clocks::NodeClock;
use crate::game::library::Library;
use crate::game::loaded::Loaded;
use crate::seams::Seams;

const HEARTBEAT_EVERY: Duration = Duration::from_secs(1);
const RESTART_AFTER: Duration = Duration::from_millis(100);
/// Timers in one batch. It leaves most of the batch to messages.
const TIMERS_AT_ONCE: usize = 128;
/// Messages that wait for one service group before handlers may send it no more.
const CONGESTED_AT: u64 = 8192;
const CONGESTION_VALID_FOR: Duration = Duration::from_millis(100);

/// How long a new group keeps calls waiting for the world's behaviour. A bare game never announces it.
const BEHAVIOUR_WITHIN: Duration = Duration::from_secs(5);

/// Why the loop starts again.
#[derive(Debug, thiserror::Error)]
pub(super) enum Interrupted {
    #[error("this build does not have the services' rules")]
    OtherRules,
    #[error("no majority answers")]
    NoMajority,
    #[error("this node's copy of the directory is not up to date")]
    StaleDirectory,
    #[error("keys are moving to a new service group")]
    Split,
    #[error("the record of a split is damaged")]
    Damaged(#[from] prost::DecodeError),
    #[error(transparent)]
    Barrier(#[from] ProposeError),
    #[error(transparent)]
    Commit(#[from] OrderError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Executor(#[from] ExecutorError),
}

/// Runs the handlers of one group whenever its replica here leads.
pub(crate) struct Leader<S: Seams> {
    pub(crate) group: Arc<ServiceGroup<S::Keyed, NodeClock<S::Clock>>>,
    pub(crate) era: Era,
    /// Those of the current term.
    pub(crate) rules: Arc<Loaded>,
    pub(crate) library: Arc<Library>,
    pub(crate) hub: ServiceHub,
    /// As of the last batch that this replica has led.
    pub(crate) kept: watch::Sender<KeptStatus>,
    /// Since when the oldest work of the running batch has waited.
    pub(crate) oldest_work: watch::Sender<Option<Instant>>,
    pub(crate) executor: S::Executor,
    pub(crate) entropy: S::Entropy,
    pub(crate) clock: NodeClock<S::Clock>,
    pub(crate) directory: DirectoryView<S::Keyed>,
    /// Waits until `directory` is up to date, for as long as that is quick. Returns whether it is.
    pub(crate) catch_up: Box<dyn Fn() -> BoxFuture<'static, bool> + Send + Sync>,
    pub(crate) opened: Instant,
}

/// What a leader keeps from one batch to the next.
#[derive(Default)]
struct Term {
    progress: ServiceProgress,
    conditions: Conditions,
    listeners: Listeners,
    /// When the earliest timer is due, or an earlier time.
    due_ms: u64,
    /// The record that counts kept messages.
    kept_key: Option<Bytes>,
    setup: ServiceSetup,
    split: ServiceSplit,
    stored_split: ServiceSplit,
    drain: Drain,
    /// When the next step of a split is due.
    split_at: Option<Instant>,
}

/// Keeps the background tasks running until it is dropped.
struct RunsTasks<'a>(&'a watch::Sender<bool>);

impl<'a> RunsTasks<'a> {
    fn start(runs: &'a watch::Sender<bool>) -> Self {
        runs.send_replace(true);
        Self(runs)
    }
}

impl Drop for RunsTasks<'_> {
    fn drop(&mut self) {
        self.0.send_replace(false);
    }
}

/// Shows health checks how long the oldest work has waited, until it is dropped.
struct OldestWork<'a>(&'a watch::Sender<Option<Instant>>);

impl<'a> OldestWork<'a> {
    fn show(oldest: &'a watch::Sender<Option<Instant>>, since: Option<Instant>) -> Self {
        oldest.send_replace(since);
        Self(oldest)
    }
}

impl Drop for OldestWork<'_> {
    fn drop(&mut self) {
        self.0.send_replace(None);
    }
}

impl Term {
    /// An added group has no keys until its parent's handover.
    fn has_keys(&self) -> bool {
        self.conditions.group <= self.conditions.groups
    }

    fn is_paused(&self) -> bool {
        matches!(self.drain, Drain::Paused { .. })
    }

    fn next_timer_ms(&self) -> u64 {
        if self.has_keys() && !self.is_paused() { self.due_ms } else { u64::MAX }
    }

    fn is_split_due(&self) -> bool {
        self.split_at.is_some_and(|at| at <= Instant::now())
    }

    /// Whether a request's key is here, and may be used now.
    fn accepts(&self, request: &ServiceRequest) -> bool {
        let is_call = matches!(request.what, Some(service_request::What::Call(_)));
        self.split.layout().group_of(hash_of_request(request)) == self.conditions.group
            && !(is_call && self.is_paused())
    }

    /// When the earliest timer became due, if it has. It is never before `none_due_at`, so an outage, a jump of the
    /// clock or a timer that was set in the past does not count.
    fn timers_due_since(&self, none_due_at: Instant) -> Option<Instant> {
        let late = Duration::from_millis(self.conditions.now_ms.checked_sub(self.next_timer_ms())?);
        Some(none_due_at + none_due_at.elapsed().saturating_sub(late))
    }
}

fn busy(why: impl ToString) -> ServiceReply {
    ServiceReply { outcome: ServiceOutcome::Busy.into(), body: why.to_string() }
}

impl<S: Seams> Leader<S> {
    /// Runs until the group stops.
    pub(crate) async fn run(mut self, mut inbox: Receiver<Queued>) {
        let (mut roles, mut setups) = (self.group.machine().roles(), self.hub.setup.subscribe());
        loop {
            let (role, setup) = (*roles.borrow_and_update(), *setups.borrow_and_update());
            let serve = async {
                if !matches!(role, Role::Leader(_)) {
                    while inbox.recv().await.is_some() {}
                    return;
                }
                loop {
                    if let Some(rules) = self.library.with_rules(setup.rules_version, setup.content_hash) {
                        self.rules = rules;
                    }
                    let Err(why) = self.lead(setup, &mut inbox).await;
                    tracing::debug!(group = %self.group.group().id(), %why, "services are interrupted");
                    drop(timeout(RESTART_AFTER, async { while inbox.recv().await.is_some() {} }).await);
                }
            };
            tokio::select! {
                biased;
                () = std::future::ready(()), if role == Role::Stopped => return,
                Ok(()) = roles.changed() => {}
                Ok(()) = setups.changed() => {}
                () = serve => return,
            }
        }
    }

    pub(super) fn services(&self) -> Result<&dyn Services, Interrupted> {
        self.rules.game.as_ref().and_then(|game| game.services()).ok_or(Interrupted::OtherRules)
    }

    async fn begin_term(&self, setup: ServiceSetup) -> Result<Term, Interrupted> {
        let id = self.group.group().id();
        if !self.rules.rules.fit(setup.rules_version, setup.content_hash) {
            return Err(Interrupted::OtherRules);
        }
        self.group.group().read_barrier().await?;
        let last = self.group.progress().await?;
        if last.rules_epoch > setup.rules_epoch {
            return Err(Interrupted::OtherRules);
        }
        if (1..setup.rules_epoch).contains(&last.rules_epoch) {
            self.take_directory_cut().await?;
        }
        let stored_split = ServiceSplit::decode(self.group.get(&SPLIT_KEY).await?.unwrap_or_default())?;
        // Only the handover gives a group its keys, even if a recovered directory is ahead of it.
        let has_keys = id.serial() <= stored_split.groups.max(setup.first_groups());
        let known = if has_keys { setup.layout() } else { setup.layout().original() };
        let groups = known.grown_to(stored_split.groups).count();
        let now_ms = self.group.records().counters().await?.now_ms;
        Ok(Term {
            progress: ServiceProgress { rules_epoch: setup.rules_epoch, ..last },
            conditions: Conditions {
                world: id.world(),
                group: id.serial(),
                groups,
                era: self.era,
                now_ms,
                ..Conditions::default()
            },
            kept_key: if has_keys { self.services()?.kept_key() } else { None },
            setup,
            split: ServiceSplit { first_groups: setup.first_groups(), groups, ..stored_split.clone() },
            split_at: (has_keys && setup.added > 0).then(Instant::now),
            stored_split,
            ..Term::default()
        })
    }

    /// A backup whose directory still has the old rules must not have batches of the new ones.
    async fn take_directory_cut(&self) -> Result<(), Interrupted> {
        let cut = self.directory.records().counters().await?.cut;
        if self.group.records().counters().await?.cut >= cut {
            return Ok(());
        }
        let taken = self.group.take_cut(CutNumber(cut)).await;
        if taken.number >= cut { Ok(()) } else { Err(Interrupted::NoMajority) }
    }

    async fn lead(&self, setup: ServiceSetup, inbox: &mut Receiver<Queued>) -> Result<Infallible, Interrupted> {
        let raft = self.group.group();
        let mut term = self.begin_term(setup).await?;
        if let Some(key) = &term.kept_key {
            self.count_kept(self.get(&term.split, key).await?);
        }
        if term.has_keys() {
            self.hub.note_serving(raft.id());
        }
        let _tasks = (raft.id().serial() == 1).then(|| RunsTasks::start(&self.hub.runs_tasks));
        let (mut heartbeat_at, mut congestion_until) = (Instant::now() + HEARTBEAT_EVERY, Instant::now());
        let backlog = LeaderGauge(gauge!("marchland_service_backlog", "group" => raft.id().to_string()));
        let mut none_due_at = Instant::now();
        loop {
            let until_due = Duration::from_millis(term.next_timer_ms().saturating_sub(self.clock.wall_ms()));
            let next_at = term.split_at.map_or(heartbeat_at, |at| at.min(heartbeat_at));
            let wait = until_due.min(next_at.saturating_duration_since(Instant::now()));
            let first = timeout(wait, inbox.recv()).await.ok().flatten();
            if Instant::now() >= heartbeat_at {
                raft.majority_ago().filter(|ago| *ago <= MAJORITY_WITHIN).ok_or(Interrupted::NoMajority)?;
                term.listeners.heartbeat();
                self.read_gauges(&term).await?;
                let unacknowledged: u64 = self.outboxes(setup.groups).await?.iter().map(|(_, count)| count).sum();
                backlog.set(inbox.len() as u64 + unacknowledged);
                heartbeat_at = Instant::now() + HEARTBEAT_EVERY;
            }
            term.conditions.now_ms = term.conditions.now_ms.max(self.clock.wall_ms());
            if term.conditions.now_ms < term.next_timer_ms() {
                none_due_at = Instant::now();
                if first.is_none() && !term.is_split_due() {
                    continue;
                }
            }
            let since = first.iter().map(|queued| queued.since).chain(term.timers_due_since(none_due_at)).min();
            let _oldest = OldestWork::show(&self.oldest_work, since);
            if Instant::now() >= congestion_until {
                let outboxes = self.outboxes(setup.groups).await?.into_iter();
                term.conditions.congested =
                    outboxes.filter(|(_, count)| *count >= CONGESTED_AT).map(|(to, _)| to).collect();
                congestion_until = Instant::now() + CONGESTION_VALID_FOR;
            }
            let queued = first.into_iter().chain(std::iter::from_fn(|| inbox.try_recv().ok()));
            self.run_batch(&mut term, queued.map(|queued| queued.work)).await?;
        }
    }

    async fn run_timers(&self, term: &mut Term, batch: &mut Batch<'_, S>) -> Result<(), Interrupted> {
        let timers = timers_until(u64::MAX);
        term.due_ms = u64::MAX;
        for (at, (key, mail)) in
            (0..).zip(self.range(&term.split, &timers.start..&timers.end, TIMERS_AT_ONCE + 1).await?)
        {
            if due_ms(&key) > batch.now_ms || at == TIMERS_AT_ONCE || batch.is_full() {
                term.due_ms = due_ms(&key);
                break;
            }
            batch.run(Job::Timer(key, mail)).await?;
        }
        Ok(())
    }

    async fn run_batch(&self, term: &mut Term, work: impl Iterator<Item = Work>) -> Result<(), Interrupted> {
        let next = ServiceProgress { batch: term.progress.batch + 1, ..term.progress };
        let mut batch = Batch::new(self, term.conditions.clone(), next, term.split.clone());
        if term.is_split_due() {
            term.split_at = batch.tend_split(term.setup, &mut term.drain).await?.then(|| Instant::now() + STEP_EVERY);
        }
        if term.next_timer_ms() <= batch.now_ms {
            self.run_timers(term, &mut batch).await?;
        }
        let (mut delivered, mut replies, mut listens) = (Vec::new(), Vec::new(), Vec::new());
        // The first piece of work has left the inbox already, so it is taken even by a full batch.
        for next in work {
            match next {
                Work::Deliver(request, done) => delivered.push((batch.deliver(request, term.is_paused()).await?, done)),
                // The caller tries again, as after a change of leader.
                Work::Request(..) if batch.has_other_keys => {}
                Work::Request(request, done) if !term.accepts(&request) => {
                    replies.push((Some(busy(Interrupted::Split)), done));
                }
                Work::Request(_, done) if term.progress.batch == 0 && self.opened.elapsed() < BEHAVIOUR_WITHIN => {
                    replies.push((Some(busy("the services are starting")), done));
                }
                Work::Request(request, done) => match batch.run(Job::Request(request)).await {
                    Err(why @ Interrupted::StaleDirectory) => replies.push((Some(busy(why)), done)),
                    reply => replies.push((reply?, done)),
                },
                Work::Listen(..) if !term.has_keys() || batch.has_other_keys => {}
                Work::Listen(stream, out, request) => listens.push((stream, out, request)),
            }
            if batch.is_full() || delivered.len() + listens.len() >= super::INBOX_MAX {
                break;
            }
        }
        let started = batch.writes.0.range(timers_until(u64::MAX)).find(|(_, mail)| mail.is_some());
        term.due_ms = term.due_ms.min(started.map_or(u64::MAX, |(key, _)| due_ms(key)));
        let notices = std::mem::take(&mut batch.notices);
        let errands = std::mem::take(&mut batch.errands);
        let kept = term.kept_key.as_ref().and_then(|key| batch.writes.0.get(key).cloned());
        batch.mirror_writes()?;
        batch.add_fences().await?;
        term.split.clone_from(&batch.split);
        if term.setup.added > 0 && term.split != term.stored_split {
            term.stored_split.clone_from(&term.split);
            batch.writes.0.insert(SPLIT_KEY.clone(), Some(term.split.encode_to_vec().into()));
        }
        let Batch { now_ms, has_other_keys, .. } = batch;
        let cut = match batch.finish() {
            Some(entry) => {
                point!("service.before_commit");
                let cut = self.group.commit(now_ms, entry).await?;
                point!("service.committed");
                term.progress = next;
                cut.0
            }
            None if delivered.is_empty() => 0,
            None => self.group.records().counters().await?.cut,
        };
        kept.into_iter().for_each(|record| self.count_kept(record));
        errands.into_iter().for_each(|errand| self.hub.add_errand(errand));
        term.listeners.notify(&notices);
        point!("service.pushed");
        // A caller may have given up.
        delivered.into_iter().for_each(|(answer, done)| done.send(DeliverAnswer { cut, ..answer }).unwrap_or_default());
        replies.into_iter().for_each(|(reply, done)| drop(done.send(reply.unwrap_or_default())));
        for (stream, out, ListenRequest { add, remove, .. }) in listens {
            out.into_iter().for_each(|out| term.listeners.open(stream, out, term.split.groups));
            term.listeners.change(stream, remove, self.subscriptions(&term.split, add).await?);
        }
        // Edges must fetch their subscriptions again, and the timers have changed.
        if has_other_keys { Err(Interrupted::Split) } else { Ok(()) }
    }

    async fn read_gauges(&self, term: &Term) -> Result<(), Interrupted> {
        let services = self.services()?;
        let keys = if term.has_keys() { services.headroom_keys() } else { Vec::new() };
        let records = keys.iter().zip(self.get_many(&term.split, &keys).await?);
        self.hub.set_headroom(self.group.group().id(), records.filter_map(|(key, it)| services.headroom(key, &it?)));
        let has_unclaimed = match services.unclaimed_keys() {
            Some(keys) if term.has_keys() => !self.range(&term.split, &keys.start..&keys.end, 1).await?.is_empty(),
            Some(_) | None => false,
        };
        self.hub.set_unclaimed_goods(self.group.group().id(), has_unclaimed);
        Ok(())
    }

    fn count_kept(&self, record: Option<Bytes>) {
        let counts = self.rules.game.as_ref().and_then(|game| Some(game.services()?.kept_counts(&record?)));
        self.kept.send_replace(counts.unwrap_or_default().into());
    }

    async fn subscriptions(&self, split: &ServiceSplit, characters: Vec<u64>) -> Result<Vec<Subscriptions>, ReadError> {
        let keys: Vec<_> = characters.iter().map(|character| subscriptions_key(CharacterId(*character))).collect();
        let decode = |(character, stored): (u64, Option<Bytes>)| Subscriptions {
            character,
            ..Subscriptions::decode(stored.unwrap_or_default()).unwrap_or_default()
        };
        Ok(characters.into_iter().zip(self.get_many(split, &keys).await?).map(decode).collect())
    }

    /// How many of this group's messages wait for each service group.
    async fn outboxes(&self, groups: u32) -> Result<Vec<(GroupId, u64)>, ReadError> {
        let mut outboxes = Vec::new();
        for to in (1..=groups).map(|number| GroupId::service(self.group.group().id().world(), number)) {
            let channel = self.group.records().channel(to).await?.unwrap_or_default();
            outboxes.push((to, channel.posted_seq - channel.acked_seq));
        }
        Ok(outboxes)
    }
}
