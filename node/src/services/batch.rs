//! Runs jobs one after the other, and collects their effects for one log entry.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::{DeliverAnswer, DeliverRequest, Notice, ServiceReply};
use marchland_proto::codes::Code;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{
    ChannelAck, CharacterNews, DirectoryAccount, GameMessage, ServiceBatch, ServicePost, ServiceProgress, ServiceWrite,
};
use marchland_region_core::service::{Conditions, Job, MESSAGE_CODE, Output, Pairs, Query, Reads, Writes};
use marchland_router::KeyedService;
use marchland_router_core::{Key, fold};
use marchland_types::limits::CHARACTER_NEWS_CODE;
use marchland_types::seam::Entropy;
use marchland_types::{CharacterId, GroupId, GroupKind, planted};
use prost::Message;

use super::leader::{Interrupted, Leader};
use crate::seams::Seams;

/// A batch takes no further job beyond these. One job adds at most a few megabytes, so the entry fits the log.
const BATCH_JOBS_MAX: usize = 512;
const BATCH_MAX_BYTES: usize = 1024 * 1024;
/// After a restart, the directory can lack characters until it has a leader, so messages wait. Later they use the local
/// copy, or a mistyped name would block its channel for as long as the directory is down.
const REPLAY_WITHIN: Duration = Duration::from_secs(30);

pub(super) struct Batch<'a, S: Seams> {
    leader: &'a Leader<S>,
    conditions: Arc<Conditions>,
    pub(super) writes: Writes,
    pub(super) notices: Vec<Notice>,
    pub(super) errands: Vec<(CharacterId, Bytes)>,
    posts: Vec<ServicePost>,
    /// By sender, the last message that is handled in this batch.
    taken: BTreeMap<GroupId, u64>,
    cut: u64,
    jobs: usize,
    size_bytes: usize,
    /// Whether this node's directory has all characters that existed when the current work arrived.
    knows_characters: bool,
}

impl<'a, S: Seams> Batch<'a, S> {
    pub(super) fn new(leader: &'a Leader<S>, conditions: Conditions) -> Self {
        let (writes, notices, posts, taken, cut, jobs, size_bytes, knows_characters) = Default::default();
        let conditions = Arc::new(conditions);
        Self {
            leader,
            conditions,
            writes,
            notices,
            errands: Vec::new(),
            posts,
            taken,
            cut,
            jobs,
            size_bytes,
            knows_characters,
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.jobs >= BATCH_JOBS_MAX || self.size_bytes >= BATCH_MAX_BYTES
    }

    /// Handles the messages that come next in their channel. The answer holds once the batch is committed.
    pub(super) async fn deliver(&mut self, request: DeliverRequest) -> Result<DeliverAnswer, Interrupted> {
        let from = GroupId(request.messages.first().map_or(0, |first| first.from_group));
        let mut taken_seq = match self.taken.get(&from) {
            Some(taken) => *taken,
            None => self.leader.group.records().channel(from).await?.map_or(0, |channel| channel.taken_seq),
        };
        // Planted: messages that are sent again because their acknowledgement was lost are handled again.
        if planted!("service-message-twice") {
            taken_seq = request.messages.first().map_or(taken_seq, |first| taken_seq.min(first.seq - 1));
        }
        let (mut code, before) = (Code::Ok, taken_seq);
        self.knows_characters = false;
        for message in request.messages.into_iter().filter(|message| message.seq > before) {
            if message.seq != taken_seq + 1 || self.is_full() {
                code = if self.is_full() { Code::Unavailable } else { Code::Gap };
                break;
            }
            match message.body {
                Some(Body::Game(game)) if game.code == MESSAGE_CODE => drop(self.run(Job::Message(game.body)).await?),
                Some(Body::Game(game))
                    if game.code == CHARACTER_NEWS_CODE
                        && from.kind() == Some(GroupKind::Directory)
                        && let Ok(news) = CharacterNews::decode(game.body.clone()) =>
                {
                    drop(self.run(Job::News(self.leader.group.group().id(), news)).await?)
                }
                _ => tracing::warn!(%from, message.seq, "a message to a service group is of an unknown kind"),
            }
            (taken_seq, self.cut) = (message.seq, self.cut.max(message.cut));
            self.taken.insert(from, taken_seq);
        }
        Ok(DeliverAnswer { code: code as u32, taken_seq, ..DeliverAnswer::default() })
    }

    pub(super) async fn run(&mut self, job: Job) -> Result<Option<ServiceReply>, Interrupted> {
        self.knows_characters &= matches!(job, Job::Message(_));
        let timer = super::metrics::JobTimer::start(&job);
        let Output { writes, posts, notices, reply, pool_wanted, errands, has_failed } = self.output(job).await?;
        timer.finish(has_failed);
        if pool_wanted > 0 {
            // It need not wait for the commit, because a region too many is only a standby.
            self.leader.hub.pool_wanted.send_replace(pool_wanted);
        }
        let written = writes.0.iter().map(|(key, value)| key.len() + value.as_ref().map_or(0, Bytes::len));
        let sent = posts.iter().map(|(_, body)| body.len()).chain(notices.iter().map(Message::encoded_len));
        self.size_bytes += written.chain(sent).map(|size| size + 32).sum::<usize>();
        self.jobs += 1;
        self.writes.0.extend(writes.0);
        self.notices.extend(notices);
        self.errands.extend(errands);
        self.posts.extend(posts.into_iter().map(|(to, body)| ServicePost {
            to_group: to.0,
            message: Some(GameMessage { code: MESSAGE_CODE, body, ..GameMessage::default() }),
        }));
        Ok(reply)
    }

    async fn output(&mut self, job: Job) -> Result<Output, Interrupted> {
        let Leader { game, hub, executor, group, .. } = self.leader;
        let game = game.as_ref().ok_or(Interrupted::OtherRules)?;
        let services = game.services().ok_or(Interrupted::OtherRules)?;
        let (plan, mut reads, mut conditions) = (services.plan(&job), Reads::new(), self.conditions.clone());
        let (mut wanted, mut handler) = (plan.reads, plan.handler);
        loop {
            for query in std::mem::take(&mut wanted) {
                let answer = self.read(&query, &job).await?;
                reads.insert(query, answer);
            }
            let result = match handler {
                None => Some(services.run(&job, &conditions, &reads)),
                Some(name) => {
                    let (game, job, conditions, reads) = (game.clone(), job.clone(), conditions.clone(), reads.clone());
                    let work = move || Some(game.services()?.run(&job, &conditions, &reads));
                    hub.guard(executor.clone(), (group.group().id(), name), work).await?.flatten()
                }
            };
            match result {
                Some(Ok(output)) => return Ok(output),
                Some(Err(missing)) => wanted = missing,
                None => (Arc::make_mut(&mut conditions).is_abandoned, handler) = (true, None),
            }
        }
    }

    async fn read(&mut self, query: &Query, job: &Job) -> Result<Pairs, Interrupted> {
        let Leader { group, directory, catch_up, .. } = self.leader;
        let found = match query {
            Query::Get(key) => {
                // Planted: a handler does not see what earlier ones of its batch have written.
                let written = self.writes.0.get(key).filter(|_| !planted!("stale-service-read"));
                let value = match written {
                    Some(value) => value.clone(),
                    None => group.get(key).await?,
                };
                return Ok(Vec::from_iter(value.map(|value| (key.clone(), value))));
            }
            Query::Range(from, to, limit) => {
                let stored = group.range(from, to, self.writes.widen(from..to, *limit)).await?;
                return Ok(self.writes.merge(from..to, *limit, stored));
            }
            Query::Random => {
                return Ok(vec![(self.leader.entropy.next_u64().to_le_bytes().to_vec().into(), Bytes::new())]);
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
    pub(super) fn finish(self, progress: ServiceProgress) -> Option<ServiceBatch> {
        let Self { writes, posts, taken, cut, .. } = self;
        (!writes.0.is_empty() || !posts.is_empty() || !taken.is_empty()).then(|| ServiceBatch {
            progress: Some(progress),
            cut,
            taken: taken.into_iter().map(|(from, seq)| ChannelAck { from_group: from.0, seq, cut: 0 }).collect(),
            writes: writes.0.into_iter().map(|(key, value)| ServiceWrite { key, value }).collect(),
            posts,
        })
    }
}
