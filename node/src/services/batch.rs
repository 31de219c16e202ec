//! Runs jobs one after the other, and collects their effects for one log entry.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::{DeliverAnswer, DeliverRequest, Notice, ServiceReply};
use marchland_proto::codes::Code;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{
    ChannelAck, ChannelMessage, CharacterNews, DirectoryAccount, DirectoryChannel, GameMessage, ServiceBatch,
    ServicePost, ServiceProgress, ServiceSplit, ServiceWrite, SplitMessage,
};
use marchland_region_core::RulesId;
use marchland_region_core::service::{
    Conditions, Job, MESSAGE_CODE, Output, Pairs, Placement, Plan, Query, Reads, SPLIT_CODE, Services, Writes,
};
use marchland_router::KeyedService;
use marchland_router_core::{Key, fold};
use marchland_types::behaviour::Change;
use marchland_types::limits::CHARACTER_NEWS_CODE;
use marchland_types::seam::Entropy;
use marchland_types::{CharacterId, GroupId, GroupKind, ServiceLayout, planted};
use prost::Message;

use super::leader::{Interrupted, Leader};
use crate::kept_job::JobRun;
use crate::metrics::failures::{FailedJob, JobFailures};
use crate::seams::Seams;

/// A batch takes no further job beyond these. One job adds at most a few megabytes, so the entry fits the log.
const BATCH_JOBS_MAX: usize = 512;
const BATCH_MAX_BYTES: usize = 1024 * 1024;
/// Channels that one batch trims. Each takes reads when the entry is applied.
const BATCH_ACKS_MAX: usize = 64;
/// What a write or a message adds to an entry besides its bytes.
const OVERHEAD_BYTES: usize = 32;
/// After a restart, the directory can lack characters until it has a leader, so messages wait. Later they use the local
/// copy, or a mistyped name would block its channel for as long as the directory is down.
const REPLAY_WITHIN: Duration = Duration::from_secs(30);

/// A message of a channel.
struct Incoming {
    seq: u64,
    cut: u64,
    message: GameMessage,
    job: Option<(Job, Plan)>,
}

impl Incoming {
    fn new(
        services: &dyn Services,
        own: GroupId,
        ChannelMessage { from_group, seq, cut, body, .. }: ChannelMessage,
    ) -> Self {
        let message = if let Some(Body::Game(message)) = body { message } else { GameMessage::default() };
        let job = match message.code {
            MESSAGE_CODE => Some(Job::Message(message.body.clone())),
            CHARACTER_NEWS_CODE if GroupId(from_group).kind() != Some(GroupKind::Region) => {
                CharacterNews::decode(message.body.clone()).ok().map(|news| Job::News(own, news))
            }
            _ => None,
        };
        let plan = job.as_ref().map(|job| services.plan(job));
        Self { seq, cut, message, job: job.zip(plan) }
    }

    fn keys(&self) -> impl Iterator<Item = Bytes> {
        let reads = self.job.iter().flat_map(|(_, plan)| &plan.reads);
        reads.filter_map(|query| if let Query::Get(key) = query { Some(key.clone()) } else { None })
    }
}

pub(super) struct Batch<'a, S: Seams> {
    pub(super) leader: &'a Leader<S>,
    pub(super) progress: ServiceProgress,
    pub(super) now_ms: u64,
    pub(super) split: ServiceSplit,
    /// It has sent or taken a handover, so it takes no further work.
    pub(super) has_other_keys: bool,
    conditions: Arc<Conditions>,
    pub(super) writes: Writes,
    pub(super) notices: Vec<Notice>,
    pub(super) errands: Vec<(CharacterId, Bytes)>,
    posts: Vec<ServicePost>,
    /// By sender, the last message that is handled in this batch.
    taken: BTreeMap<GroupId, u64>,
    cut: u64,
    jobs: usize,
    pub(super) size_bytes: usize,
    /// Whether this node's directory has all characters that existed when the current work arrived.
    knows_characters: bool,
    /// A replica of the previous release would ignore the acknowledgements in a batch, and diverge.
    may_trim: bool,
}

impl<'a, S: Seams> Batch<'a, S> {
    pub(super) fn new(
        leader: &'a Leader<S>,
        conditions: Conditions,
        progress: ServiceProgress,
        split: ServiceSplit,
    ) -> Self {
        Self {
            leader,
            progress,
            now_ms: conditions.now_ms,
            split,
            has_other_keys: false,
            conditions: Arc::new(conditions),
            writes: Writes::default(),
            notices: Vec::new(),
            errands: Vec::new(),
            posts: Vec::new(),
            taken: BTreeMap::new(),
            cut: 0,
            jobs: 0,
            size_bytes: 0,
            knows_characters: false,
            may_trim: false,
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.jobs >= BATCH_JOBS_MAX || self.size_bytes >= BATCH_MAX_BYTES || self.has_other_keys
    }

    pub(super) fn own(&self) -> GroupId {
        self.leader.group.group().id()
    }

    pub(super) fn sibling(&self, number: u32) -> GroupId {
        GroupId::service(self.conditions.world, number)
    }

    pub(super) fn layout(&self) -> ServiceLayout {
        self.split.layout()
    }

    /// As it was before this batch.
    pub(super) async fn channel(&self, with: GroupId) -> Result<DirectoryChannel, Interrupted> {
        Ok(self.leader.group.records().channel(with).await?.unwrap_or_default())
    }

    pub(super) fn post(&mut self, to: GroupId, message: GameMessage) {
        self.size_bytes += message.body.len() + OVERHEAD_BYTES;
        self.posts.push(ServicePost { to_group: to.0, message: Some(message) });
    }

    pub(super) fn receivers(&self) -> BTreeSet<GroupId> {
        self.posts.iter().map(|post| GroupId(post.to_group)).collect()
    }

    /// Handles the messages that come next in their channel. The answer holds once the batch is committed.
    pub(super) async fn deliver(
        &mut self,
        request: DeliverRequest,
        is_paused: bool,
    ) -> Result<DeliverAnswer, Interrupted> {
        let from = GroupId(request.messages.first().map_or(0, |first| first.from_group));
        let mut taken_seq = match self.taken.get(&from) {
            Some(taken) => *taken,
            None => self.channel(from).await?.taken_seq,
        };
        // Planted: messages that are sent again because their acknowledgement was lost are handled again.
        if planted!("service-message-twice") {
            taken_seq = request.messages.first().map_or(taken_seq, |first| taken_seq.min(first.seq - 1));
        }
        let must_wait = is_paused && from != self.own() || taken_seq == 0 && self.lacks_fence(from).await?;
        let mut code = Code::Ok;
        let new = request.messages.into_iter().filter(|message| message.seq > taken_seq);
        let services = self.leader.services()?;
        let incoming = Vec::from_iter(new.map(|message| Incoming::new(services, self.own(), message)));
        // One trip to the store brings the state of all their keys into its cache.
        self.leader
            .group
            .get_many(Vec::from_iter(BTreeSet::from_iter(incoming.iter().flat_map(Incoming::keys))))
            .await?;
        self.knows_characters = false;
        for incoming @ Incoming { seq, cut, .. } in incoming {
            let is_gap = seq != taken_seq + 1;
            if is_gap || must_wait || self.is_full() || !self.take(from, incoming).await? {
                code = if is_gap { Code::Gap } else { Code::Unavailable };
                break;
            }
            taken_seq = seq;
            self.cut = self.cut.max(cut);
            self.taken.insert(from, taken_seq);
        }
        Ok(DeliverAnswer { code: code as u32, taken_seq, ..DeliverAnswer::default() })
    }

    /// Runs a message, or forwards it to the child that has its key. Returns false if it must come again.
    async fn take(&mut self, from: GroupId, Incoming { message, job, .. }: Incoming) -> Result<bool, Interrupted> {
        if message.code == SPLIT_CODE {
            return Ok(self.take_split_message(SplitMessage::decode(message.body).unwrap_or_default()));
        }
        let Some((job, plan)) = job else {
            tracing::warn!(%from, message.code, "a message to a service group is of an unknown kind");
            return Ok(true);
        };
        let own = self.own().serial();
        if let Placement::Hashed(hash) = plan.placement
            && let Some(heir) = self.layout().heir(own, hash)
        {
            self.post(self.sibling(heir), message);
            return Ok(true);
        }
        if plan.placement == Placement::Everywhere {
            self.layout().children_of(own).for_each(|child| self.post(self.sibling(child), message.clone()));
        }
        self.run_planned(job, plan).await.map(|_| true)
    }

    pub(super) async fn run(&mut self, job: Job) -> Result<Option<ServiceReply>, Interrupted> {
        let plan = self.leader.services()?.plan(&job);
        self.run_planned(job, plan).await
    }

    async fn run_planned(&mut self, job: Job, plan: Plan) -> Result<Option<ServiceReply>, Interrupted> {
        self.knows_characters &= matches!(job, Job::Message(_));
        let timer = super::metrics::JobTimer::start(&job);
        let Output { writes, posts, notices, reply, pool_wanted, errands, has_failed, behaviour } =
            self.output(job, plan).await?;
        timer.finish(has_failed);
        self.may_trim |= Change::TrimsInBatches.is_in(behaviour);
        if pool_wanted > 0 {
            // It need not wait for the commit, because a region too many is only a standby.
            self.leader.hub.pool_wanted.send_replace(pool_wanted);
        }
        let written = writes.0.iter().map(|(key, value)| key.len() + value.as_ref().map_or(0, Bytes::len));
        let sizes = written.chain(notices.iter().map(Message::encoded_len));
        self.size_bytes += sizes.map(|size| size + OVERHEAD_BYTES).sum::<usize>();
        self.jobs += 1;
        self.writes.0.extend(writes.0);
        self.notices.extend(notices);
        self.errands.extend(errands);
        for (to, body) in posts {
            self.post(to, GameMessage { code: MESSAGE_CODE, body, ..GameMessage::default() });
        }
        Ok(reply)
    }

    async fn output(&mut self, job: Job, plan: Plan) -> Result<Output, Interrupted> {
        let Leader { rules, hub, executor, group, .. } = self.leader;
        let game = rules.game.as_ref().ok_or(Interrupted::OtherRules)?;
        let services = game.services().ok_or(Interrupted::OtherRules)?;
        let Plan { reads: mut wanted, mut handler, .. } = plan;
        let mut reads = Reads::new();
        let mut conditions = self.conditions.clone();
        let mut failures = JobFailures::default();
        let mut is_barred = false;
        loop {
            for query in std::mem::take(&mut wanted) {
                let answer = self.read(&query, &job).await?;
                reads.insert(query, answer);
            }
            let result = match handler {
                None => Some(JobFailures::during(|| services.run(&job, &conditions, &reads))),
                Some(name) => {
                    let (game, job, conditions, reads) = (game.clone(), job.clone(), conditions.clone(), reads.clone());
                    let run = move |services: &dyn Services| services.run(&job, &conditions, &reads);
                    let work = move || game.services().map(|services| JobFailures::during(|| run(services)));
                    is_barred = hub.is_barred(name);
                    hub.guard(executor.clone(), (group.group().id(), name), work).await?.flatten()
                }
            };
            let Some((result, logged)) = result else {
                (Arc::make_mut(&mut conditions).is_abandoned, handler) = (true, None);
                continue;
            };
            failures.extend(logged);
            match result {
                // A handler that was not run has read nothing, so a replay could not show why it hangs.
                Ok(output) if is_barred && conditions.is_abandoned => return Ok(output),
                Ok(output) => {
                    failures.keep(|| {
                        let rules = RulesId::from((rules.version.rules_version, rules.version.content_hash));
                        let run = JobRun { job, conditions: Arc::unwrap_or_clone(conditions), reads };
                        FailedJob { group: self.own(), rules, run }
                    });
                    return Ok(output);
                }
                Err(missing) => wanted = missing,
            }
        }
    }

    async fn read(&mut self, query: &Query, job: &Job) -> Result<Pairs, Interrupted> {
        let Leader { directory, catch_up, .. } = self.leader;
        let found = match query {
            Query::Get(key) => {
                // Planted: a handler does not see what earlier ones of its batch have written.
                let written = if planted!("stale-service-read") { None } else { self.writes.0.get(key) };
                let value = match written {
                    Some(value) => value.clone(),
                    None => self.leader.get(&self.split, key).await?,
                };
                return Ok(Vec::from_iter(value.map(|value| (key.clone(), value))));
            }
            Query::Range(from, to, limit) => {
                let stored = self.leader.range(&self.split, from..to, self.writes.widen(from..to, *limit)).await?;
                return Ok(self.writes.merge(from..to, *limit, stored));
            }
            Query::Random => {
                let mut key = vec![0; 32];
                self.leader.entropy.fill(&mut key);
                return Ok(vec![(key.into(), Bytes::new())]);
            }
            Query::Region(id) => {
                let region = directory.character(*id).await?.map_or(0, |it| it.region);
                return Ok(vec![(region.to_be_bytes().to_vec().into(), Bytes::new())]);
            }
            Query::Named(name) => directory.character_named(&fold(name)).await?,
            Query::Character(id) | Query::Standing(id) => directory.character(*id).await?,
        };
        if found.is_none() && !std::mem::replace(&mut self.knows_characters, true) {
            if !catch_up().await && (matches!(job, Job::Request(_)) || self.leader.opened.elapsed() < REPLAY_WITHIN) {
                return Err(Interrupted::StaleDirectory);
            }
            return Box::pin(self.read(query, job)).await;
        }
        Ok(match (found, query) {
            (Some(found), Query::Standing(_)) => {
                let account = directory.records().read::<DirectoryAccount>(Key::Account(found.account.clone())).await?;
                vec![(found.encode_to_vec().into(), account.unwrap_or_default().encode_to_vec().into())]
            }
            (Some(it), _) if it.erased_index == 0 => vec![(it.character.to_be_bytes().to_vec().into(), it.name.into())],
            _ => Vec::new(),
        })
    }

    /// The log entry, unless nothing has changed.
    pub(super) fn finish(self) -> Option<ServiceBatch> {
        let Self { leader, writes, posts, taken, cut, progress, may_trim, .. } = self;
        let mut acks = if may_trim { leader.group.machine().due().deferred() } else { Vec::new() };
        acks.truncate(BATCH_ACKS_MAX);
        (!writes.0.is_empty() || !posts.is_empty() || !taken.is_empty()).then(|| ServiceBatch {
            progress: Some(progress),
            cut,
            taken: taken.into_iter().map(|(from, seq)| ChannelAck { from_group: from.0, seq, cut: 0 }).collect(),
            writes: writes.0.into_iter().map(|(key, value)| ServiceWrite { key, value }).collect(),
            posts,
            acks,
        })
    }
}
