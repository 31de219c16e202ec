//! A character's end of its connection to services: its calls, and the letters from its home (`service/home.rs`).
//!
//! Each region has its own channels, so a call could overtake one that the character made before it crossed a border.
//! Calls therefore wait in the mailbox until all that were sent from another region are answered.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_region_core::{Code, REPLY_MAX_BYTES, Refusal, Session};
use marchland_types::{CommandSeq, planted};

use super::Ctx;
use super::services::Room;
use super::transaction::settle_component;
use crate::data::{Stored, code_of};
use crate::limits::{MESSAGE_MAX_BYTES, OPEN_CALLS_MAX};
use crate::service::home::{Home, Numbered, Report, Snapshot};
use crate::service::mail::{Address, Content, Draft, Letter, Mail, ReplyTo, returned};
use crate::service::outside::Outside;
use crate::service::run::refusal;
use crate::{CharacterId, Entity, Error, Message, OrRefuse, Result};

#[derive(Message, Default)]
#[message(name = "MarchlandMailbox")]
pub(crate) struct Mailbox {
    /// The number of the last report.
    report: u64,
    /// The region that made it, or 0 if the home must send its letters again.
    reported_in: u32,
    /// The last letter that this session has taken.
    received: u64,
    /// The last letter that has had its effect. Only events are repeated for a new session.
    applied: u64,
    /// The last letter that the home may delete.
    confirmed: u64,
    /// For each event that the client has not acknowledged, its letter and its number in the session.
    unseen: BTreeMap<u64, u64>,
    /// Calls of this session that were sent and are not answered, all from the region `called_in`.
    open_calls: u32,
    called_in: u32,
    waiting: Vec<Mail>,
}

/// The last reports of characters that left while the channel to their home was full.
#[derive(Message, Default)]
#[message(name = "MarchlandDepartures")]
pub(crate) struct Departures {
    reports: BTreeMap<CharacterId, Report>,
}

impl Departures {
    pub(crate) fn is_empty(&self) -> bool {
        self.reports.is_empty()
    }
}

impl Mailbox {
    /// The last letter that needs no repeating if the session ends now.
    fn confirmable(&self, session: &Session) -> u64 {
        let oldest = session.replies.front().map_or(session.last_reply_seq.0 + 1, |reply| reply.reply_seq);
        self.unseen.iter().find(|(_, seq)| **seq >= oldest).map_or(self.received, |(letter, _)| letter - 1)
    }

    fn report(&self, region: Option<u32>) -> Report {
        Report { number: self.report, region, received: self.received, confirmed: self.confirmed }
    }

    fn may_call_in(&self, region: u32) -> bool {
        // Planted: a call is sent at once, whatever is still on its way from another region.
        self.open_calls == 0 || self.called_in == region || planted!("calls-overtake")
    }
}

impl Ctx<'_> {
    fn mailbox(&self, who: Entity) -> Option<(&Mailbox, &Session)> {
        Some((&self.raw.get::<Stored<Mailbox>>(who)?.0, self.raw.session(self.character_id(who)?)?))
    }

    fn mailbox_mut(&mut self, who: Entity) -> &mut Mailbox {
        if self.raw.get::<Stored<Mailbox>>(who).is_none() {
            self.raw.set(who, Stored(Mailbox::default()));
        }
        &mut self.raw.get_mut::<Stored<Mailbox>>(who).expect("the character is in this region").0
    }

    /// Lets a service reply to the running route.
    pub(crate) fn forward(&mut self, who: Entity, draft: Draft) -> Result {
        self.is_forwarded = true;
        self.call_service(who, draft, self.raw.command_seq(who).map_or(0, |seq| seq.0))
    }

    pub(super) fn call_service(&mut self, who: Entity, draft: Draft, seq: u64) -> Result {
        let (character, mail) = (self.character(who)?.id, self.seal(Some(who), draft)?);
        let epoch = self.raw.session(character).ok_or(Error::NotACharacter(who))?.epoch.0;
        let (mail, here) = (Mail { reply_to: ReplyTo::Session { character, epoch, seq }, ..mail }, self.raw.region().0);
        self.attempt(|ctx| {
            let mailbox = ctx.mailbox_mut(who);
            let open = mailbox.open_calls as usize + mailbox.waiting.len();
            (open < OPEN_CALLS_MAX).or_refuse("too many earlier calls are still waiting for their replies")?;
            if mailbox.waiting.is_empty() && mailbox.may_call_in(here) {
                (mailbox.open_calls, mailbox.called_in) = (mailbox.open_calls + 1, here);
                return ctx.post_mail(&mail, Room::Game);
            }
            mailbox.waiting.push(mail);
            settle_component::<Mailbox>(ctx, who)
        })
    }

    fn send_waiting_calls(&mut self, who: Entity) {
        let here = self.raw.region().0;
        while let Some((mailbox, session)) = self.mailbox(who).filter(|(mailbox, _)| mailbox.may_call_in(here))
            && let Some(mail) = mailbox.waiting.first().cloned()
            && let epoch = session.epoch.0
            && self.post_mail(&mail, Room::Report).is_ok()
        {
            let is_current = matches!(mail.reply_to, ReplyTo::Session { epoch: of, .. } if of == epoch);
            let mailbox = self.mailbox_mut(who);
            mailbox.waiting.remove(0);
            (mailbox.open_calls, mailbox.called_in) = (mailbox.open_calls + u32::from(is_current), here);
        }
    }

    /// Starts a session, or makes the home send its letters again because the rules have changed.
    pub(crate) fn open_mailbox(&mut self, who: Entity, is_new_session: bool) {
        if self.rules.app.services.groups > 0 {
            let mailbox = self.mailbox_mut(who);
            mailbox.reported_in = 0;
            if is_new_session {
                (mailbox.received, mailbox.open_calls, mailbox.unseen) = (mailbox.confirmed, 0, BTreeMap::new());
            }
            self.tend_mailbox(who);
        }
    }

    /// Tells the home what has changed. It is safe to call at any time, and what it cannot do is done the next time.
    pub(crate) fn tend_mailbox(&mut self, who: Entity) {
        let Some(character) = self.character_id(who).filter(|_| self.rules.app.services.groups > 0) else { return };
        if self.raw.get::<Stored<Mailbox>>(who).is_none() {
            // It comes from a region whose rules have no services yet.
            self.mailbox_mut(who);
        }
        let Some((mailbox, session)) = self.mailbox(who) else { return };
        let (here, confirmed) = (self.raw.region().0, mailbox.confirmable(session));
        // A client that is far behind could not take the letters that a report brings.
        let is_new = mailbox.reported_in != here && session.has_room_for_event(REPLY_MAX_BYTES, 0, 0);
        let is_due = is_new || confirmed > mailbox.confirmed && mailbox.reported_in == here;
        if is_due && self.has_room(&Address::of::<Home>(character), Room::Report) {
            let mailbox = self.mailbox_mut(who);
            (mailbox.report, mailbox.reported_in) = (mailbox.report + u64::from(is_new), here);
            mailbox.confirmed = confirmed;
            mailbox.unseen.retain(|letter, _| *letter > confirmed);
            let report = mailbox.report(Some(here));
            let _ = self.post_mail(&Mail::new::<Home, _>(character, &report), Room::Report);
        }
        self.send_waiting_calls(who);
    }

    pub(crate) fn tend_mailboxes(&mut self) {
        for who in self.raw.with::<Stored<Mailbox>>().map(|(who, _)| who).collect::<Vec<_>>() {
            self.tend_mailbox(who);
        }
        if self.raw.resource::<Stored<Departures>>().is_some_and(|waiting| !waiting.0.is_empty()) {
            for (character, report) in std::mem::take(self.departures()) {
                self.report_departure(character, report);
            }
        }
    }

    pub(crate) fn close_mailbox(&mut self, who: Entity) {
        let Some((mailbox, session)) = self.mailbox(who) else { return };
        let (character, confirmed) = (session.character, mailbox.confirmable(session));
        let mailbox = self.mailbox_mut(who);
        (mailbox.report, mailbox.reported_in, mailbox.unseen) = (mailbox.report + 1, 0, BTreeMap::new());
        (mailbox.received, mailbox.confirmed) = (confirmed, confirmed);
        let report = mailbox.report(None);
        for &query in self.rules.app.services.queries.keys() {
            let kept = self.run_query(who, query).and_then(|body| {
                let snapshot = Snapshot { query: query.to_owned(), report: report.number, body };
                self.post_mail(&Mail::new::<Home, _>(character, &snapshot), Room::Report)
            });
            kept.unwrap_or_else(|error| self.log_failure(query, &error));
        }
        self.report_departure(character, report);
    }

    fn report_departure(&mut self, character: CharacterId, report: Report) {
        if self.post_mail(&Mail::new::<Home, _>(character, &report), Room::Report).is_err() {
            self.departures().insert(character, report);
        }
    }

    fn departures(&mut self) -> &mut BTreeMap<CharacterId, Report> {
        &mut self.raw.resource_mut(|| Stored(Departures::default())).expect("the framework registers it").0.reports
    }

    fn run_query(&mut self, who: Entity, name: &str) -> Result<Bytes> {
        let query = self.rules.app.services.queries.get(name).ok_or(Error::NoHandler)?;
        let body = self.attempt_guarded(who, |ctx| (query.run)(ctx, who))?;
        Error::check_limit(body.len(), MESSAGE_MAX_BYTES, || format!("the bytes of query {name}")).map(|()| body.into())
    }

    /// Takes a letter if its character is here and it is the next one.
    pub(crate) fn take_letter(&mut self, bytes: &[u8]) {
        let Ok(Numbered { character, number, letter }) = Numbered::decode(bytes) else { return };
        if character.0 == 0 {
            return self.take_instance_order(letter.body);
        }
        let Some(who) = self.raw.entity_of(character) else { return };
        let Some((&Mailbox { received, applied, .. }, _)) = self.mailbox(who) else { return };
        if number <= received {
            return;
        }
        let is_next = number == received + 1;
        let is_repeated = number <= applied && !matches!(letter.content, Content::Event);
        let is_taken = is_next && (is_repeated || self.open_letter(who, character, number, letter).is_ok());
        let mailbox = self.mailbox_mut(who);
        match is_taken {
            true => (mailbox.received, mailbox.applied) = (number, applied.max(number)),
            false => mailbox.reported_in = 0,
        }
    }

    /// Fails, without an effect, only if the letter must come again later.
    fn open_letter(&mut self, who: Entity, character: CharacterId, number: u64, letter: Letter) -> Result {
        let Letter { content, code, body, returns_to, .. } = letter;
        match content {
            Content::Expired => returns_to.map_or(Ok(()), |to| self.post_mail(&returned(to, code, body), Room::Reply)),
            Content::Event => {
                let seq = self.raw.next_reply_seq(character);
                self.tell_encoded(who, code, body)?;
                self.mailbox_mut(who).unseen.insert(number, seq);
                Ok(())
            }
            Content::Reply { epoch, .. } if self.raw.session(character).is_none_or(|it| it.epoch.0 != epoch) => Ok(()),
            Content::Reply { seq, .. } => {
                if seq != 0 {
                    self.raw.reply(character, CommandSeq(seq), code, body).map_err(|_| Error::Congested)?;
                }
                let mailbox = self.mailbox_mut(who);
                mailbox.open_calls = mailbox.open_calls.saturating_sub(1);
                self.send_waiting_calls(who);
                Ok(())
            }
            Content::Instance => {
                self.take_lead(who, &body);
                Ok(())
            }
            Content::Message => self.open_message(who, code, body, returns_to, false),
            Content::Returned => self.open_message(who, code, body, None, true),
            Content::Query { name, caller } => self.answer(caller, |ctx| ctx.run_query(who, &name).map_err(refusal)),
            Content::Command { name, caller } => {
                self.answer(caller, |ctx| ctx.rules.call_queued(ctx, who, &name, &body))
            }
        }
    }

    fn open_message(&mut self, who: Entity, code: u32, body: Bytes, sender: Option<Address>, is_back: bool) -> Result {
        let app = &self.rules.app;
        let handler = app.messages.get(&code).and_then(|it| if is_back { &it.returned } else { &it.received }.as_ref());
        // Services are upgraded before regions.
        let is_known = app.messages.contains_key(&code) || app.retired.iter().any(|name| code_of(name) == code);
        if !(is_known || is_back) || sender.as_ref().is_some_and(|sender| !self.has_room(sender, Room::Reply)) {
            return Err(Error::Congested);
        }
        let result = handler.map(|(receiver, _)| {
            let result = self.attempt_guarded(who, |ctx| (receiver.run)(ctx, who, &body));
            result.inspect_err(|error| self.log_failure(receiver.name, error))
        });
        match (result, sender) {
            // Its own events or messages have no room now.
            (Some(Err(Error::Congested)), _) => Err(Error::Congested),
            (Some(Ok(())), _) | (_, None) => Ok(()),
            (_, Some(sender)) => self.post_mail(&returned(sender, code, body), Room::Reply),
        }
    }

    fn answer(&mut self, key: String, run: impl FnOnce(&mut Self) -> Result<Bytes, Refusal>) -> Result {
        if !self.has_room(&Address::of::<Outside>(&key), Room::Reply) {
            return Err(Error::Congested);
        }
        match run(self) {
            Err(refusal) if refusal.code == Code::Unavailable => Err(Error::Congested),
            result => ReplyTo::Outside { key }.mail(result).map_or(Ok(()), |mail| self.post_mail(&mail, Room::Reply)),
        }
    }
}
