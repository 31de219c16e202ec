//! A character's end of its connection to services: its calls, and its reports to its home (`home/mod.rs`).
//!
//! Each region has its own channels, so a call could overtake one that the character made before it crossed a border.
//! Calls therefore wait in the mailbox until all that were sent from another region are answered.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_region_core::{REPLY_MAX_BYTES, Session};
use marchland_types::planted;

use super::replies::DirectCall;
use super::to_service::Room;
use crate::data::{Stored, Terms};
use crate::limits::{MESSAGE_MAX_BYTES, OPEN_CALLS_MAX};
use crate::mail::home::{Home, Report, Snapshot, WINDOW};
use crate::mail::{Address, Draft, Mail, Prepared, ReplyTo};
use crate::shipment::Party;
use crate::{CharacterId, Ctx, Entity, Error, Message, OrRefuse, Result, Time};

#[derive(Message, Default)]
#[message(name = "MarchlandMailbox")]
pub(crate) struct Mailbox {
    /// The number of the last report.
    report: u64,
    /// The region that made it, or 0 if the home must send its letters again.
    pub(crate) reported_in: u32,
    /// The last letter that this session has taken.
    pub(crate) received: u64,
    /// The last letter that has had its effect. Only events are repeated for a new session.
    pub(crate) applied: u64,
    /// The last letter that the home may delete.
    confirmed: u64,
    /// For each event that the client has not acknowledged, its letter and its number in the session.
    pub(crate) unseen: BTreeMap<u64, u64>,
    /// Calls of this session that were sent and are not answered, all from the region `called_in`.
    open_calls: u32,
    called_in: u32,
    pub(crate) waiting: Vec<Mail>,
    /// The first letter that could not be shown yet. The client has been shown no later one, except a direct reply.
    pub(crate) skipped: Option<u64>,
    /// `received` at the last report.
    reported: u64,
    /// Since when the next letter has failed for a reason that may pass.
    pub(crate) blocked_since: Option<Time>,
    /// When it has last failed like that. Only games with layers record it.
    pub(crate) blocked_at: Option<Time>,
    pub(super) direct: Option<DirectCall>,
}

/// The last reports of characters that left while the channel to their home was full.
#[derive(Message, Default)]
#[message(name = "MarchlandDepartures")]
pub(crate) struct Departures {
    pub(crate) reports: BTreeMap<CharacterId, Report>,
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
        let unseen = self.unseen.iter().find(|(_, seq)| **seq >= oldest).map(|(letter, _)| *letter);
        unseen.or(self.skipped).map_or(self.received, |letter| letter - 1)
    }

    fn report(&mut self, region: Option<u32>) -> Report {
        self.reported = self.received;
        let applied = Some(self.applied);
        Report { number: self.report, region, received: self.received, confirmed: self.confirmed, applied }
    }

    /// A call ends when its reply is taken, but a skipped reply is only shown once it has come again.
    pub(super) fn has_shown_all_replies(&self) -> bool {
        self.open_calls == 0 && self.waiting.is_empty() && self.skipped.is_none() && self.received >= self.applied
    }

    fn may_call_in(&self, region: u32) -> bool {
        // Planted: a call is sent at once, whatever is still on its way from another region.
        self.open_calls == 0 || self.called_in == region || planted!("calls-overtake")
    }
}

impl Ctx<'_> {
    pub(crate) fn mailbox(&self, who: Entity) -> Option<(&Mailbox, &Session)> {
        Some((&self.raw.get::<Stored<Mailbox>>(who)?.0, self.raw.session(self.character_id(who)?)?))
    }

    pub(crate) fn mailbox_mut(&mut self, who: Entity) -> &mut Mailbox {
        if self.raw.get::<Stored<Mailbox>>(who).is_none() {
            self.raw.set(who, Stored(Mailbox::default()));
        }
        &mut self.raw.get_mut::<Stored<Mailbox>>(who).expect("the character is in this region").0
    }

    /// Lets a service reply to the running route.
    pub(crate) fn forward(&mut self, who: Entity, draft: Draft, terms: Terms) -> Result {
        self.is_forwarded = true;
        let seq = self.call_seq(who).unwrap_or(0);
        self.enclosing(Party::of_draft(&draft), terms, |ctx, terms| ctx.call_service(who, draft, terms, seq))
    }

    pub(crate) fn end_call(&mut self, who: Entity, seq: u64) {
        let mailbox = self.mailbox_mut(who);
        mailbox.direct.take_if(|call| call.seq == seq);
        mailbox.open_calls = mailbox.open_calls.saturating_sub(1);
        self.send_waiting_calls(who);
    }

    pub(crate) fn call_service(&mut self, who: Entity, draft: Draft, terms: Prepared, seq: u64) -> Result {
        let (character, mail) = (self.character(who)?.id, self.seal(Some(who), draft, terms)?);
        let epoch = self.raw.session(character).ok_or(Error::NotACharacter(who))?.epoch.0;
        let (mail, here) = (Mail { reply_to: ReplyTo::Session { character, epoch, seq }, ..mail }, self.raw.region().0);
        self.attempt(|ctx| {
            let mail = Mail { calling_region: ctx.plan_reply(who, &mail, seq), ..mail };
            let mailbox = ctx.mailbox_mut(who);
            let open = mailbox.open_calls as usize + mailbox.waiting.len();
            (open < OPEN_CALLS_MAX).or_refuse("too many earlier calls are still waiting for their replies")?;
            if mailbox.waiting.is_empty() && mailbox.may_call_in(here) {
                (mailbox.open_calls, mailbox.called_in) = (mailbox.open_calls + 1, here);
                return ctx.post_mail(&mail, Room::Game);
            }
            mailbox.waiting.push(mail);
            ctx.settle_component::<Mailbox>(who)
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
                mailbox.skipped = None;
                mailbox.direct = None;
            }
            self.tend_mailbox(who);
        }
    }

    /// Tells the home what has changed. It is safe to call at any time, and what it cannot do is done the next time.
    pub(crate) fn tend_mailbox(&mut self, who: Entity) {
        if self.rules.app.services.groups == 0 {
            return;
        }
        let Some(character) = self.character_id(who) else { return };
        if self.raw.get::<Stored<Mailbox>>(who).is_none() {
            // It comes from a region whose rules have no services yet.
            self.mailbox_mut(who);
        }
        let Some((mailbox, session)) = self.mailbox(who) else { return };
        let (here, confirmed) = (self.raw.region().0, mailbox.confirmable(session));
        let repeats_from = match mailbox.skipped {
            Some(_) if mailbox.direct.is_some_and(|call| call.is_awaited) => None,
            Some(letter) if session.has_room_for_event(REPLY_MAX_BYTES, WINDOW as usize, 0) => Some(letter),
            _ => None,
        };
        let is_new = mailbox.reported_in != here || repeats_from.is_some();
        let needs_more = mailbox.received >= mailbox.reported + WINDOW / 2;
        let is_due = is_new || (confirmed > mailbox.confirmed || needs_more) && mailbox.reported_in == here;
        if is_due && self.has_room(&Address::of::<Home>(character), Room::Report) {
            let mailbox = self.mailbox_mut(who);
            (mailbox.report, mailbox.reported_in) = (mailbox.report + u64::from(is_new), here);
            mailbox.confirmed = confirmed;
            if let Some(letter) = repeats_from {
                (mailbox.received, mailbox.skipped) = (letter - 1, None);
            }
            mailbox.unseen.retain(|letter, _| *letter > confirmed);
            let report = mailbox.report(Some(here));
            let _ = self.post_mail(&Mail::new::<Home, _>(character, &report), Room::Report);
        }
        self.send_waiting_calls(who);
    }

    /// Whether the home sent a letter before it had the character's newest report. It will send it again, unless
    /// a game master has changed it meanwhile.
    pub(crate) fn is_outdated(&mut self, who: Entity, known_report: u64, is_next: bool) -> bool {
        let Some((mailbox, &Session { character, .. })) = self.mailbox(who) else { return false };
        let is_outdated = (1..mailbox.report).contains(&known_report);
        let here = self.raw.region().0;
        if is_outdated && is_next && mailbox.reported_in == here {
            // After a recovery from several nodes, the home may have lost that report.
            let report = self.mailbox_mut(who).report(Some(here));
            let _ = self.post_mail(&Mail::new::<Home, _>(character, &report), Room::Report);
        }
        is_outdated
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
        (mailbox.received, mailbox.confirmed, mailbox.skipped) = (confirmed, confirmed, None);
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

    pub(crate) fn run_query(&mut self, who: Entity, name: &str) -> Result<Bytes> {
        let (name, query) = self.rules.app.services.queries.get_key_value(name).ok_or(Error::NoHandler)?;
        let body = self.timed(name, |ctx| ctx.attempt_guarded(who, |ctx| (query.run)(ctx, who)))?;
        Error::check_limit(body.len(), MESSAGE_MAX_BYTES, || format!("the bytes of query {name}")).map(|()| body.into())
    }
}
