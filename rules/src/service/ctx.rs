//! [`ServiceCtx`]: what the handler of a service can read and send.

use std::any::Any;
use std::cell::{Cell, RefCell};

use bytes::Bytes;
use marchland_region_core::service::{Conditions, Output, Pairs, Query, Reads, Space};
use marchland_types::behaviour::OLDEST;
use marchland_types::{GroupId, RegionId};

use crate::data::Encoded;
use crate::effort::Effort;
use crate::limits::{
    HOPS_MAX, SERVICE_READS_MAX, SERVICE_SENDS_MAX, SERVICE_WRITES_MAX, SERVICE_WRITES_MAX_BYTES, STATE_MAX_BYTES,
};
use crate::mail::home::Numbered;
use crate::mail::{Content, Draft, Fallback, Letter, Listeners, Mail, Parcel, Players, Prepared, ReplyTo, Sender};
use crate::shipment::{LEDGER_PART, Moves, Shipment};
use crate::stored::{decode, encode};
use crate::{
    Change, Character, CharacterId, Entity, Error, Message, OrRefuse, Pcg, Recipients, Result, Rules, Table, Time, To,
};

/// One key of a service, as its handler sees it.
///
/// Handlers of one key run one at a time, and never wait. A handler may be run more than once, but only one run takes
/// effect, so it must not do I/O. Pass on the errors of reads with `?`: one of them makes the handler run again once
/// the data is loaded.
pub struct ServiceCtx<'a> {
    pub(crate) rules: &'a Rules,
    pub(crate) conditions: &'a Conditions,
    pub(crate) mail: &'a Mail,
    pub(crate) moves: Moves,
    pub(crate) out: Output,
    pub(crate) effort: Effort,
    /// See [`ServiceCtx::speak_for`].
    pub(super) speaker: Option<CharacterId>,
    /// The handler has passed the duty to reply on.
    pub(crate) is_deferred: bool,
    /// The sender or the handler has treated the key as a character's id.
    pub(super) is_personal: Cell<bool>,
    behaviour: u32,
    hops: u32,
    random: Option<Pcg>,
    reads: &'a Reads,
    missing: RefCell<Vec<Query>>,
}

impl<'a> ServiceCtx<'a> {
    pub(crate) fn new(rules: &'a Rules, conditions: &'a Conditions, reads: &'a Reads, mail: &'a Mail) -> Self {
        let cx = Self {
            behaviour: 0,
            hops: mail.hops,
            random: None,
            rules,
            conditions,
            mail,
            moves: Moves::default(),
            out: Output::default(),
            effort: Effort::default(),
            speaker: None,
            is_deferred: false,
            is_personal: mail.is_personal.into(),
            reads,
            missing: RefCell::default(),
        };
        Self { behaviour: cx.stored_behaviour().max(OLDEST), ..cx }
    }

    /// See [`Ctx::behaviour`](crate::Ctx::behaviour).
    #[must_use]
    pub fn behaviour(&self) -> u32 {
        self.behaviour
    }

    /// For Marchland's own plugins: whether this world's behaviour includes a change.
    #[doc(hidden)]
    #[must_use]
    pub fn in_force(&self, change: Change) -> bool {
        change.is_in(self.behaviour())
    }

    /// For Marchland's own plugins: exempts a chain of messages that has a bound of its own from [`HOPS_MAX`].
    #[doc(hidden)]
    pub fn reset_hops(&mut self) {
        self.hops = 0;
    }

    /// The key whose state the handler has.
    #[must_use]
    pub fn key(&self) -> &'a str {
        &self.mail.to.key
    }

    /// The key as a character's id, for a service that has one key for each character.
    pub fn key_character(&self) -> Result<CharacterId> {
        let id = self.key().parse().or_refuse("the key is not a character's id")?;
        self.is_personal.set(true);
        Ok(CharacterId(id))
    }

    /// The time on the server's clock. It never goes back for a key.
    #[must_use]
    pub fn now(&self) -> Time {
        Time::from_unix_ms(self.conditions.now_ms)
    }

    /// A random generator with a secret key of its own for this message. Only the handler's effects are replicated.
    pub fn random(&mut self) -> &mut Pcg {
        self.random.get_or_insert_with(|| {
            let seed = self.reads.get(&Query::Random).and_then(|answer| answer.first()?.0.first_chunk().copied());
            // Without the seed, this run of the handler is discarded.
            self.missing.borrow_mut().extend(seed.is_none().then_some(Query::Random));
            Pcg::keyed(seed.unwrap_or_default(), 0)
        })
    }

    /// The character for which the message was sent. Its region writes this, so a client cannot forge it. It is kept
    /// when a call is forwarded. For any other message, this is a refusal.
    pub fn caller(&self) -> Result<&'a Character> {
        self.mail.caller.as_ref().or_refuse("only a character can do this")
    }

    /// The entity of [`ServiceCtx::caller`], by which regions and clients know it.
    pub fn caller_entity(&self) -> Result<Entity> {
        self.mail.caller_entity.or_refuse("only a character can do this")
    }

    /// See [`Ctx::table`](crate::Ctx::table).
    pub fn table<R: Message>(&self) -> Result<&'a Table<R>> {
        self.rules.table()
    }

    /// See [`Ctx::setting`](crate::Ctx::setting).
    pub fn setting<T: Any>(&self) -> Result<&'a T> {
        self.rules.setting()
    }

    /// All settings of this type that were added, newest first.
    pub fn settings<T: Any>(&self) -> impl Iterator<Item = &'a T> + use<'a, T> {
        self.rules.settings()
    }

    /// The character with this name, in any case or spelling that sign-in treats as the same.
    pub fn find(&self, name: &str) -> Result<Option<Character>> {
        self.look_up(Query::Named(name.to_owned()))
    }

    /// The character with this id.
    pub fn character(&self, id: CharacterId) -> Result<Option<Character>> {
        self.look_up(Query::Character(id))
    }

    fn look_up(&self, query: Query) -> Result<Option<Character>> {
        Ok(self.read(query)?.first().and_then(|(id, name)| {
            let id = CharacterId(u64::from_be_bytes(*id.first_chunk()?));
            Some(Character { id, name: String::from_utf8_lossy(name).into_owned() })
        }))
    }

    /// Sends an event to players. See [`Ctx::tell`](crate::Ctx::tell).
    pub fn tell<E: Message>(&mut self, to: impl Into<Recipients>, event: E) -> Result {
        self.tell_untyped(to.into(), &Encoded::of(&event))
    }

    pub(crate) fn tell_untyped(&mut self, to: Recipients, event: &Encoded) -> Result {
        let draft = match to.0 {
            Players::Session(entity) => Draft::event(To::if_online(self.character_of(entity)?), event),
            Players::Near(_) => return Err(Error::Misused("only a region knows who is near an entity")),
            Players::Character(to) => Draft::event(to, event),
            Players::Topic(topic) => self.rules.publication(Listeners::Subscribers, event)?.via(topic, self.speaker),
            Players::Listeners(to) => return self.notify_edges(self.rules.publication(to, event)?),
        };
        self.post(self.seal(draft, Prepared::default())?)
    }

    pub(crate) fn character_of(&self, entity: Entity) -> Result<CharacterId> {
        match &self.mail.caller {
            Some(caller) if self.mail.caller_entity == Some(entity) => Ok(caller.id),
            _ => Err(Error::Misused("a service reaches no entity but its caller; use a character's id")),
        }
    }

    /// Appends to the event log. See [`Ctx::emit`](crate::Ctx::emit).
    pub fn emit<E: Message>(&mut self, event: E) -> Result {
        self.emit_untyped(Encoded::of(&event))
    }

    pub(crate) fn emit_untyped(&mut self, event: Encoded) -> Result {
        self.post(self.seal(self.rules.export(event, self.now())?, Prepared::default())?)
    }

    /// Takes over the duty to reply to the current message, or to fail it.
    pub(crate) fn defer_reply(&mut self) -> (ReplyTo, Option<Fallback>) {
        self.is_deferred = true;
        (self.mail.reply_to.clone(), Some(self.take_fallback()))
    }

    /// That of the current message, with the goods that are still enclosed. The caller must pass it on.
    pub(crate) fn take_fallback(&mut self) -> Fallback {
        let mut fallback = self.fallback();
        fallback.refunds.retain(|refund| refund.code != Shipment::CODE);
        fallback.refunds.extend(std::mem::take(&mut self.moves.enclosed).refunds());
        fallback
    }

    /// That of the current message, as it arrived.
    pub(crate) fn fallback(&self) -> Fallback {
        self.mail.fallback.clone().unwrap_or_else(|| Parcel::from(self.mail.clone()).implied_fallback(self.rules))
    }

    pub(crate) fn seal(&self, draft: Draft, terms: Prepared) -> Result<Mail> {
        let mut mail = self.rules.seal(draft, Some(self.mail.to.clone()), self.behaviour)?;
        let from = Sender::Key { address: self.mail.to.clone() };
        mail.fallback = Some(self.rules.fallback(Some(from), mail.payload(), terms)?);
        Ok(mail)
    }

    /// Sends a letter that is for a region rather than for a character.
    pub(crate) fn post_to_region(&mut self, region: u32, content: Content, body: Vec<u8>) {
        let numbered =
            Numbered { character: CharacterId(0), number: 0, letter: Letter::new(content, 0, body.into()), report: 0 };
        self.out.posts.push((GroupId::region(self.conditions.world, RegionId(region)), numbered.encode().into()));
    }

    pub(crate) fn post(&mut self, mail: Mail) -> Result {
        let hops = self.hops + 1;
        Error::check_limit(hops as usize, HOPS_MAX, || "the handlers in one chain of messages".into())?;
        Error::check_limit(self.out.posts.len() + 1, SERVICE_SENDS_MAX, || "the messages of one handler".into())?;
        if self.conditions.congested.contains(&self.group_of(mail.hash())) {
            return Err(Error::Congested);
        }
        self.post_always(&Mail { hops, ..mail });
        Ok(())
    }

    /// For replies and returned messages. They are bounded by the work that was accepted.
    pub(crate) fn post_always(&mut self, mail: &Mail) {
        self.out.posts.push((self.group_of(mail.hash()), mail.encode().into()));
    }

    pub(crate) fn read(&self, query: Query) -> Result<&'a Pairs> {
        if let Some(answer) = self.reads.get(&query) {
            return Ok(answer);
        }
        let mut missing = self.missing.borrow_mut();
        // The read of the group's behaviour is not the handler's, and stands for this one.
        // Nor is that of the service's mark.
        let mark = self.reads.contains_key(&Query::Get(super::personal::mark_of(self.mail.to.service)));
        let found = if self.is_ledger_part() { 0 } else { self.reads.len() + missing.len() - usize::from(mark) };
        Error::check_limit(found, SERVICE_READS_MAX, || "the reads of one handler".into())?;
        missing.push(query);
        Err(Error::NotLoaded)
    }

    /// Runs `work` for another key of this group, and drops its effects.
    pub(crate) fn read_as<T>(&self, mail: &Mail, work: impl FnOnce(&mut ServiceCtx<'_>) -> T) -> T {
        let mut other = ServiceCtx::new(self.rules, self.conditions, self.reads, mail);
        let result = work(&mut other);
        self.missing.borrow_mut().extend(other.missing.into_inner());
        result
    }

    /// Like [`ServiceCtx::read_as`], but its writes and messages become this handler's.
    pub(crate) fn write_as<T>(&mut self, mail: &Mail, work: impl FnOnce(&mut ServiceCtx<'_>) -> T) -> T {
        let earlier = std::mem::take(&mut self.out);
        let (result, out) = self.read_as(mail, |other| {
            other.out = earlier;
            (work(other), std::mem::take(&mut other.out))
        });
        self.out = out;
        result
    }

    /// A part of the ledger bounds its own work, and is exempt from the limits on reads and writes.
    pub(crate) fn is_ledger_part(&self) -> bool {
        self.mail.to.service == LEDGER_PART
    }

    pub(crate) fn is_missing_reads(&self) -> bool {
        !self.missing.borrow().is_empty()
    }

    pub(crate) fn record(&self, key: &Bytes) -> Result<Option<Bytes>> {
        match self.out.writes.0.get(key) {
            Some(written) => Ok(written.clone()),
            None => Ok(self.read(Query::Get(key.clone()))?.first().map(|(_, value)| value.clone())),
        }
    }

    pub(crate) fn write(&mut self, key: Bytes, value: Option<Bytes>) {
        self.out.writes.0.insert(key, value);
    }

    /// Runs `work` on the key's state. A state that equals the default has no record.
    pub(crate) fn with_state<S: Message + Default, T>(
        &mut self,
        work: impl FnOnce(&mut Self, &mut S) -> Result<T>,
    ) -> Result<T> {
        let (mut state, stored) = self.load_state()?;
        let value = work(self, &mut state)?;
        self.store_state(state, stored).map(|()| value)
    }

    // These two are compiled once for each service, instead of once for each handler.
    #[inline(never)]
    fn load_state<S: Message + Default>(&mut self) -> Result<(S, (Bytes, Option<Bytes>))> {
        let key = self.mail.to.state_key();
        let stored = self.record(&key)?;
        Ok((stored.as_deref().map_or_else(|| Ok(S::default()), decode)?, (key, stored)))
    }

    #[inline(never)]
    fn store_state<S: Message + Default>(&mut self, state: S, (key, stored): (Bytes, Option<Bytes>)) -> Result {
        let new = Some(encode(&state)).filter(|new| *new != encode(&S::default())).map(Bytes::from);
        self.replace_state(S::NAME, key, stored, new)
    }

    pub(crate) fn replace_state(&mut self, name: &str, key: Bytes, old: Option<Bytes>, new: Option<Bytes>) -> Result {
        if new != old {
            let size = new.as_ref().map_or(0, Bytes::len);
            Error::check_limit(size, STATE_MAX_BYTES, || format!("the bytes of state {name}"))?;
            self.write(key, new);
        }
        Ok(())
    }

    pub(crate) fn check_totals(&self) -> Result {
        if self.is_ledger_part() {
            return Ok(());
        }
        let writes = &self.out.writes.0;
        let bytes = writes.iter().map(|(key, value)| key.len() + value.as_ref().map_or(0, Bytes::len)).sum();
        // A handler cannot know how many entries its slots have in the index.
        let count = writes.keys().filter(|key| key[0] != Space::Custody as u8).count();
        Error::check_limit(count, SERVICE_WRITES_MAX, || "the records that one handler writes".into())?;
        Error::check_limit(bytes, SERVICE_WRITES_MAX_BYTES, || "the bytes that one handler writes".into())
    }

    pub(crate) fn finish(self) -> Result<Output, Vec<Query>> {
        let missing = self.missing.into_inner();
        if missing.is_empty() { Ok(Output { behaviour: self.behaviour, ..self.out }) } else { Err(missing) }
    }
}
