//! The service groups of a [`TestWorld`]: the real handlers, on records in memory.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Display;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{
    CharacterExport, EventQuery, KeyQuery, OutsideCall, Publication, ServiceOutcome, ServiceRequest, notice,
};
use marchland_proto::storage::{
    Admit, ChannelAck, ChannelMessage, CharacterNews, DirectoryAccount, DirectoryCharacter, GameMessage, Subscriptions,
    channel_message,
};
use marchland_region_core::service::{
    Conditions, Job, MESSAGE_CODE, Output, Pairs, Placement, Query, Reads, Services, due_ms, group_of_request, hash_of,
    subscriptions_key, timers_until,
};
use marchland_region_core::{WholeWorld, mix};
use marchland_types::{GroupId, GroupKind, ServiceLayout, WorldId};
use serde_json::Value as Json;

use super::client::Client;
use super::{PATIENCE_TICKS, Refused, TestWorld};
use crate::mail::Address;
use crate::service::behaviour;
use crate::service::sharing::placement_of;
use crate::{CharacterId, Entity, LoggedEvent, Message};

pub(super) type Records = BTreeMap<Bytes, Bytes>;

#[derive(Default)]
pub(super) struct ServiceGroups {
    pub(super) records: BTreeMap<GroupId, Records>,
    /// Between service groups.
    pub(super) queue: VecDeque<(GroupId, Bytes)>,
    /// To regions, which take them in their next tick.
    sent: Vec<(GroupId, GameMessage)>,
    /// By service group and region: the last message that was taken, and the last one that was sent back.
    channels: BTreeMap<(GroupId, u32), (u64, u64)>,
    /// Regions whose messages do not arrive.
    held: BTreeSet<u32>,
    /// How many groups there are, once they have doubled.
    doubled: Option<u32>,
    doubles_at_ms: Option<u64>,
    calls: u64,
    /// Seeds their random numbers.
    jobs: u64,
    /// The queries of all jobs.
    reads: u64,
    /// A character that the directory has, but whose entity is not known yet.
    pub(super) entering: Option<Client>,
}

impl ServiceGroups {
    pub(super) fn copy(&self) -> Self {
        Self {
            records: self.records.clone(),
            queue: self.queue.clone(),
            sent: self.sent.clone(),
            channels: self.channels.clone(),
            held: self.held.clone(),
            entering: None,
            ..*self
        }
    }

    pub(super) fn topics(&self, character: u64) -> Vec<Bytes> {
        let lists = self.records.values().filter_map(|all| all.get(&subscriptions_key(CharacterId(character))));
        let lists = lists.map(|list| prost::Message::decode(list.clone()).expect("a valid record"));
        lists.flat_map(|list: Subscriptions| list.topics).collect()
    }

    pub(super) fn is_held(&self, region: u32) -> bool {
        self.held.contains(&region)
    }

    pub(super) fn next_due_ms(&self) -> Option<u64> {
        let first = |records: &Records| records.range(timers_until(u64::MAX)).next().map(|(key, _)| due_ms(key));
        self.records.values().filter_map(first).chain((!self.sent.is_empty()).then_some(0)).min()
    }
}

impl TestWorld {
    pub(super) fn world_id(&self) -> WorldId {
        self.country.region(1).world().world()
    }

    pub(super) fn whole(&self) -> WholeWorld<'_> {
        let ServiceGroups { records, queue, sent, channels, .. } = &self.services;
        let taken = |to, from: GroupId| channels.get(&(to, from.serial())).map_or(0, |(taken, _)| *taken);
        let mut world = WholeWorld::with_services(self.country.regions(), taken);
        world.records.extend(records.values().flat_map(Records::clone));
        let message = |body| GameMessage { code: MESSAGE_CODE, body, ..GameMessage::default() };
        world.messages.extend(queue.iter().map(|(to, body)| (*to, message(body.clone()))).chain(sent.clone()));
        world
    }

    /// Handles the regions' messages and the due timers, and all that follows from them.
    pub(super) fn run_services(&mut self) {
        self.services.sent.clear();
        if self.services.doubles_at_ms.take_if(|at_ms| *at_ms <= self.country.now_ms()).is_some() {
            self.double_service_groups();
        }
        for region in (1..=self.regions).filter(|region| !self.services.held.contains(region)).collect::<Vec<_>>() {
            let outbox = self.country.region(region).outbox().filter(|(to, _)| to.kind() == Some(GroupKind::Service));
            let posted: Vec<_> = outbox.flat_map(|(to, all)| all.map(move |message| (to, message.clone()))).collect();
            for (to, message) in posted {
                let (taken, _) = self.services.channels.entry((to, region)).or_default();
                if let (true, Some(channel_message::Body::Game(game))) = (message.seq > *taken, &message.body) {
                    *taken = message.seq;
                    self.services.queue.push_back((to, self.rules.explain(&game.body).unwrap_or(game.body.clone())));
                    self.country.pending(region).acks.push(ChannelAck { from_group: to.0, seq: message.seq, cut: 0 });
                }
            }
        }
        let due = timers_until(self.country.now_ms() + 1);
        let timers = self.services.records.iter().flat_map(|(group, records)| {
            records.range(due.clone()).map(|(key, mail)| (*group, Job::Timer(key.clone(), mail.clone())))
        });
        timers.collect::<Vec<_>>().iter().for_each(|(group, job)| drop(self.run_job(*group, job)));
        while let Some((group, body)) = self.services.queue.pop_front() {
            self.run_job(group, &Job::Message(body));
        }
    }

    /// How many jobs the services have run so far, and how many reads those have made.
    #[doc(hidden)]
    #[must_use]
    pub fn service_jobs_and_reads(&self) -> (u64, u64) {
        (self.services.jobs, self.services.reads)
    }

    /// Splits every service group after a delay, which can end during a command. It works once.
    #[doc(hidden)]
    pub fn double_service_groups_in(&mut self, delay: Duration) {
        self.services.doubles_at_ms = Some((self.now() + delay).unix_ms());
    }

    fn double_service_groups(&mut self) {
        let first = self.rules.groups();
        self.services.doubled = Some(2 * first);
        for (parent, records) in std::mem::take(&mut self.services.records) {
            let child = GroupId::service(self.world_id(), parent.serial() + first);
            for (key, value) in records {
                let placement = placement_of(&key);
                if placement == Placement::Everywhere {
                    self.services.records.entry(child).or_default().insert(key.clone(), value.clone());
                }
                let group = self.heir_of(parent, placement);
                self.services.records.entry(group).or_default().insert(key, value);
            }
        }
    }

    /// The group that now has a job or a record of another.
    fn heir_of(&self, group: GroupId, placement: Placement) -> GroupId {
        let (Some(count), Placement::Hashed(hash)) = (self.services.doubled, placement) else { return group };
        GroupId::service(self.world_id(), ServiceLayout::new(self.rules.groups(), count).group_of(hash))
    }

    fn run_job(&mut self, group: GroupId, job: &Job) -> Output {
        let plan = self.rules.plan(job);
        let group = self.heir_of(group, plan.placement);
        let conditions = Conditions {
            world: self.world_id(),
            group: group.serial(),
            groups: self.services.doubled.unwrap_or_default(),
            now_ms: self.country.now_ms(),
            ..Conditions::default()
        };
        self.services.jobs += 1;
        let (mut reads, mut wanted) = (Reads::new(), plan.reads);
        let mut output = loop {
            reads.extend(wanted.into_iter().map(|query| (query.clone(), self.answer(group, query))));
            match self.rules.run(job, &conditions, &reads) {
                Ok(output) => break output,
                Err(missing) => wanted = missing,
            }
        };
        self.services.reads += reads.len() as u64;
        let records = self.services.records.entry(group).or_default();
        for (key, value) in std::mem::take(&mut output.writes.0) {
            drop(match value {
                Some(value) => records.insert(key, value),
                None => records.remove(&key),
            });
        }
        self.grow_pool(output.pool_wanted);
        for (CharacterId(character), errand) in output.errands.drain(..) {
            let kept_in = self.clients.values().find(|it| it.character == character).and_then(|it| it.kept_in);
            if let Some(region) = kept_in.or(self.country.place_of(character)) {
                self.country
                    .tell(region, channel_message::Body::Admit(Admit { character, errand, ..Admit::default() }));
            }
        }
        output.posts.drain(..).for_each(|(to, body)| self.post(group, to, body));
        for notice in output.notices.drain(..) {
            if let Some(notice::What::Publication(publication)) = notice.what {
                self.push_to_topic(&publication);
            }
        }
        output
    }

    fn answer(&self, group: GroupId, query: Query) -> Pairs {
        let records = self.services.records.get(&group).into_iter();
        let pair = |(key, value): (&Bytes, &Bytes)| (key.clone(), value.clone());
        let characters = self.clients.values().filter(|client| !client.name.is_empty());
        let character = match query {
            Query::Get(key) => return records.filter_map(|records| records.get_key_value(&key)).map(pair).collect(),
            Query::Range(from, to, limit) => {
                return records.flat_map(|all| all.range(from.clone()..to.clone())).take(limit).map(pair).collect();
            }
            Query::Random => return vec![(mix(1, self.services.jobs).to_le_bytes().repeat(4).into(), Bytes::new())],
            Query::Region(id) => {
                let region = self.country.place_of(id.0).unwrap_or(0);
                return vec![(region.to_be_bytes().to_vec().into(), Bytes::new())];
            }
            Query::Standing(id) => return Vec::from_iter(self.standing(id)),
            Query::Named(name) => characters.into_iter().find(|it| it.name.to_lowercase() == name.to_lowercase()),
            Query::Character(id) => characters.into_iter().find(|it| it.character == id.0),
        };
        Vec::from_iter(character.map(|it| (it.character.to_be_bytes().to_vec().into(), it.name.clone().into())))
    }

    fn standing(&self, CharacterId(id): CharacterId) -> Option<(Bytes, Bytes)> {
        let all = || self.clients.values().chain(&self.services.entering);
        let Client { name, account, is_deleted, created_ms, .. } = all().find(|it| it.character == id)?;
        let characters = all().filter(|it| it.account == *account && !it.name.is_empty()).map(|it| it.character);
        let character = DirectoryCharacter {
            name: name.clone(),
            account: account.clone(),
            created_ms: *created_ms,
            located_index: 1,
            erase_at_ms: (*is_deleted).into(),
            erased_index: name.is_empty().into(),
            ..DirectoryCharacter::default()
        };
        let account = DirectoryAccount { characters: characters.collect(), ..DirectoryAccount::default() };
        Some((prost::Message::encode_to_vec(&character).into(), prost::Message::encode_to_vec(&account).into()))
    }

    fn post(&mut self, from: GroupId, to: GroupId, body: Bytes) {
        if to.kind() == Some(GroupKind::Service) {
            return self.services.queue.push_back((to, body));
        }
        let (_, sent) = self.services.channels.entry((from, to.serial())).or_default();
        *sent += 1;
        let message = GameMessage { code: MESSAGE_CODE, body, ..GameMessage::default() };
        self.services.sent.push((to, message.clone()));
        let body = Some(channel_message::Body::Game(message));
        let message = ChannelMessage { from_group: from.0, seq: *sent, body, ..ChannelMessage::default() };
        self.country.pending(to.serial()).messages.push(message);
    }

    fn push_to_topic(&mut self, push: &Publication) {
        for client in self.clients.values_mut().filter(|client| client.kept_in.is_none()) {
            let topics = self.services.topics(client.character);
            let is_named = push.characters.is_empty() || push.characters.contains(&client.character);
            let is_muted = topics.contains(&push.unless) || topics.contains(&push.unless_account);
            if is_named && (push.topic.is_empty() || topics.contains(&push.topic)) && !is_muted {
                client.events.push_back((push.code, push.body.clone()));
            }
        }
    }

    /// How many messages, timers and requests the services have handled.
    #[must_use]
    pub fn service_jobs(&self) -> u64 {
        self.services.jobs
    }

    /// Tells the services that an offline character was renamed, or with `None` that it was erased. An account is
    /// erased with its last character.
    #[track_caller]
    pub fn change_character(&mut self, character: Entity, name: Option<&str>) {
        let old_name = std::mem::replace(&mut self.client(character).name, name.unwrap_or_default().to_owned());
        let account = &self.clients[&character].account;
        let account_remains = self.clients.values().any(|it| it.account == *account && !it.name.is_empty());
        self.tell_services(character, CharacterNews { old_name, account_remains, ..CharacterNews::default() });
    }

    /// Tells the services that an offline character was deleted or undeleted.
    #[track_caller]
    pub fn set_deleted(&mut self, character: Entity, deleted: bool) {
        self.client(character).is_deleted = deleted;
        self.tell_services(character, CharacterNews { deleted, undeleted: !deleted, ..CharacterNews::default() });
    }

    /// What the services add to a character's export. Each part has a `service`, a `key` and `data`.
    #[track_caller]
    pub fn export(&mut self, character: Entity) -> Vec<Json> {
        let (character, mut parts) = (self.client(character).character, Vec::new());
        for group in 1..=self.rules.groups() {
            let mut next = Some(String::new());
            while let Some(after) = next {
                let page = self.request(What::Export(CharacterExport { character, group, after }));
                let page = page.expect("the export succeeds").unwrap_or_default();
                parts.extend(page["parts"].as_array().cloned().unwrap_or_default());
                next = page["next"].as_str().map(str::to_owned);
            }
        }
        let hosted = parts.iter_mut().filter_map(|part| part.pointer_mut("/data/instances")?.as_array_mut()).flatten();
        for instance in hosted.filter(|instance| instance.get("content") == Some(&Json::Null)) {
            let mut all = self.country.regions().filter_map(|region| self.rules.export_hosted(region.world()));
            if let Some(mut found) = all.find(|found| found["serial"] == instance["serial"]) {
                instance["content"] = found["content"].take();
            }
        }
        parts
    }

    /// Whether the value of any record of the services contains this text, for tests of erasure.
    #[must_use]
    pub fn services_contain(&self, text: &str) -> bool {
        let mut values = self.services.records.values().flat_map(Records::values);
        values.any(|value| String::from_utf8_lossy(value).contains(text))
    }

    #[track_caller]
    fn tell_services(&mut self, character: Entity, news: CharacterNews) {
        let client = self.clients.get(&character).filter(|it| it.kept_in.is_some()).expect("an offline character");
        let news = CharacterNews { character: client.character, name: client.name.clone(), ..news };
        for group in
            (1..=self.rules.groups()).map(|number| GroupId::service(self.world_id(), number)).collect::<Vec<_>>()
        {
            self.run_job(group, &Job::News(group, news.clone()));
        }
        self.tick();
    }

    /// Holds back a region's messages to services, as a network partition would, or lets them pass again.
    pub fn hold_messages(&mut self, region: u32, are_held: bool) {
        if are_held {
            self.services.held.insert(region)
        } else {
            self.services.held.remove(&region)
        };
    }

    /// The state of one key of a service.
    #[must_use]
    pub fn state<S: Message + Default>(&self, key: impl Display) -> S {
        let stored = self.encoded_state(S::CODE, key.to_string());
        stored.map_or_else(S::default, |bytes| crate::stored::decode(bytes).expect("a valid state"))
    }

    #[doc(hidden)]
    #[must_use]
    pub fn encoded_state(&self, service: u32, key: String) -> Option<&Bytes> {
        let key = Address { service, key }.state_key();
        self.services.records.values().find_map(|records| records.get(&key))
    }

    /// How many records the service groups store: states, rows, timers and subscriptions.
    #[must_use]
    pub fn service_records(&self) -> usize {
        self.services.records.values().flat_map(Records::keys).filter(|key| **key != behaviour::record_key()).count()
    }

    /// Runs a service command, and returns its reply.
    pub fn service_command(&mut self, name: &str, key: &str, arguments: Json) -> Result<Json, Refused> {
        self.call_from_outside(name, Target::Key(key.to_owned()), Some(arguments), None).map(Option::unwrap_or_default)
    }

    /// Runs a character command as the studio's website does. The reply is `None` while the character is offline.
    pub fn website_command(
        &mut self,
        name: &str,
        character: &str,
        arguments: Json,
        idempotency_key: &str,
    ) -> Result<Option<Json>, Refused> {
        self.call_from_outside(name, Target::Character(character.to_owned()), Some(arguments), Some(idempotency_key))
    }

    /// The calls that staff can make, each with the role that the admin API demands for it.
    #[doc(hidden)]
    pub fn staff_calls(&mut self) -> Json {
        self.request(What::List(true)).expect("cannot list the calls").unwrap_or_default()
    }

    /// The inspector's first page of one key.
    #[doc(hidden)]
    pub fn inspect_key(&mut self, service: &str, key: &str) -> Result<Json, Refused> {
        let group = ServiceLayout::new(self.rules.groups(), 0).group_of(hash_of(crate::code_of(service), key));
        let query = KeyQuery { group, service: service.into(), key: Some(key.into()), after: None, limit: u32::MAX };
        self.request(What::Keys(query)).map(Option::unwrap_or_default)
    }

    /// Runs a character query.
    pub fn query(&mut self, name: &str, character: &str) -> Result<Json, Refused> {
        self.call_from_outside(name, Target::Character(character.to_owned()), None, None).map(Option::unwrap_or_default)
    }

    /// The first page of the event log after the event with this id.
    pub fn emitted(&mut self, after: u64) -> Vec<LoggedEvent> {
        self.settle();
        let page = self.request(What::Events(EventQuery { after, limit: u32::MAX, reader: String::new() }));
        serde_json::from_value(page.ok().flatten().unwrap_or_default()["events"].take()).expect("a page of events")
    }

    fn call_from_outside(
        &mut self,
        name: &str,
        target: Target,
        arguments: Option<Json>,
        key: Option<&str>,
    ) -> Result<Option<Json>, Refused> {
        self.services.calls += 1;
        self.request(What::Call(OutsideCall {
            actor: "test".into(),
            idempotency_key: key.map_or_else(|| format!("call {}", self.services.calls), str::to_owned),
            name: name.to_owned(),
            target: Some(target),
            is_query: arguments.is_none(),
            arguments: arguments.map(|json| json.to_string()).unwrap_or_default(),
            ..OutsideCall::default()
        }))
    }

    fn request(&mut self, what: What) -> Result<Option<Json>, Refused> {
        assert!(self.rules.groups() > 0, "the game has no services");
        let request = ServiceRequest { what: Some(what) };
        let (group, job) = (group_of_request(self.world_id(), self.rules.groups(), &request), Job::Request(request));
        for _ in 0..PATIENCE_TICKS {
            let reply = self.run_job(group, &job).reply.expect("a request has a reply");
            match reply.outcome() {
                ServiceOutcome::Running => self.tick(),
                ServiceOutcome::Queued => return Ok(None),
                ServiceOutcome::Done => return Ok(serde_json::from_str(&reply.body).ok()),
                _ => return Err(Refused(reply.body)),
            }
        }
        panic!("the call got no reply");
    }
}
