//! Runs one job of a service group. A handler takes effect completely or not at all, and its caller always gets a
//! reply.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{ServiceOutcome, ServiceReply, ServiceRequest};
use marchland_region_core::service::{
    Conditions, Job, Output, Plan, Query, Reads, Services, Space, TaskBody, call_key,
};
use marchland_region_core::{Code, Refusal};

use super::events::Log;
use super::mail::{Address, Content, Letter, Mail, Outcome, ReplyTo, returned};
use super::outside::Outside;
use super::{ServiceCtx, events, outside};
use crate::limits::MESSAGE_MAX_BYTES;
use crate::{Error, Message, Result, Rules};

/// A timer whose handler met a congested receiver runs again after this long.
const TIMER_RETRY: Duration = Duration::from_secs(1);

/// A request is run like an empty message to the key that it is about.
fn mail_of(job: &Job) -> Result<Mail> {
    let to = match job {
        Job::Message(body) | Job::Timer(_, body) => return super::decode(body),
        Job::Request(ServiceRequest { what: Some(What::Call(call)) }) => Address::of::<Outside>(call_key(call)),
        Job::Request(_) | Job::News(..) => Address::of::<Log>(""),
    };
    Ok(Mail::encoded(to, 0, Bytes::new()))
}

impl Services for Rules {
    fn groups(&self) -> u32 {
        self.app.services.groups
    }

    fn plan(&self, job: &Job) -> Plan {
        let Ok(mail) = mail_of(job) else { return Plan::default() };
        let handler = self.app.services.handlers.get(&mail.selector()).filter(|handler| handler.plugin.is_some());
        let mut reads = vec![Query::Get(Space::State.key(&[&mail.to.bytes()]))];
        if let Job::Timer(key, _) = job {
            reads.push(Query::Get(key.clone()));
        }
        Plan { handler: handler.map(|handler| handler.name), reads }
    }

    fn run(&self, job: &Job, conditions: &Conditions, reads: &Reads) -> Result<Output, Vec<Query>> {
        let mail = mail_of(job);
        let blank = Mail::encoded(Address::of::<()>(""), 0, Bytes::new());
        let mut cx = ServiceCtx::new(self, conditions, reads, mail.as_ref().unwrap_or(&blank));
        match job {
            Job::Request(request) => cx.out.reply = Some(cx.answer_request(request)),
            // An earlier job of the batch has cancelled or replaced it.
            Job::Timer(key, body) if cx.record(key).ok().flatten().as_ref() != Some(body) => {}
            Job::Timer(key, _) => cx.handle(Some(key)),
            Job::Message(_) => cx.handle(None),
            // It fails only for lack of a read, and then runs again.
            Job::News(group, news) => drop(cx.pass_on(*group, news)),
        }
        cx.finish()
    }

    fn tasks(&self) -> Vec<(String, TaskBody)> {
        self.app.services.tasks.clone()
    }
}

impl ServiceCtx<'_> {
    fn handle(&mut self, timer: Option<&Bytes>) {
        let handler = self.rules.app.services.handlers.get(&self.mail.selector());
        timer.inspect(|timer| self.consume_timer(timer));
        let result = match handler {
            None => Err(Error::NoHandler),
            Some(_) if self.conditions.is_abandoned => Err(Error::Hung),
            Some(handler) => {
                self.guarded(|cx| (handler.run)(cx, &cx.mail.body).and_then(|outcome| cx.conclude(outcome)))
            }
        };
        let Some(error) = result.err().filter(|_| !self.is_missing_reads()) else { return };
        self.out = Output::default();
        timer.inspect(|timer| self.consume_timer(timer));
        if timer.is_some() && error == Error::Congested {
            return self.put_timer(self.now() + TIMER_RETRY, self.mail);
        }
        let name = handler.map_or("a message to a service", |handler| handler.name);
        match self.mail.reply_to {
            ReplyTo::Nobody => self.rules.log.failure(name, &error, self.now()),
            ReplyTo::Session { .. } | ReplyTo::Outside { .. } => self.rules.log.route_failure(name, &error, self.now()),
        }
        self.fail(error);
    }

    fn guarded<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let result = catch_unwind(AssertUnwindSafe(|| work(self))).unwrap_or(Err(Error::Panicked));
        result.and_then(|value| self.check_totals().map(|()| value))
    }

    fn conclude(&mut self, outcome: Outcome) -> Result {
        match outcome {
            Outcome::Reply(_) if self.is_deferred => Ok(()),
            Outcome::Reply(reply) => {
                Error::check_limit(reply.len(), MESSAGE_MAX_BYTES, || "the bytes of the reply".into())?;
                self.mail.reply_to.mail(Ok(reply.into())).into_iter().for_each(|mail| self.post_always(&mail));
                Ok(())
            }
            Outcome::Forward(draft) => {
                let Mail { caller, caller_entity, reply_to, .. } = self.mail.clone();
                let mail = self.rules.seal(*draft, Some(self.mail.to.clone()))?;
                self.post(Mail { caller, caller_entity, reply_to, ..mail })
            }
        }
    }

    /// Returns the message first, so that a refund arrives before the refusal.
    fn fail(&mut self, error: Error) {
        let letter = (self.mail.code == Letter::CODE).then(|| Letter::decode(&self.mail.body).ok()).flatten();
        let reply_to = match letter.as_ref().map(|letter| &letter.content) {
            Some(Content::Command { caller, .. } | Content::Query { caller, .. }) => {
                &ReplyTo::Outside { key: caller.clone() }
            }
            _ => &self.mail.reply_to,
        };
        let (sender, code, body) = match letter {
            Some(letter) => (letter.returns_to, letter.code, letter.body),
            None => (self.mail.returns_to.clone(), self.mail.code, self.mail.body.clone()),
        };
        let hops = self.mail.hops + 1;
        let back = sender.map(|sender| Mail { hops, ..returned(sender, code, body) });
        back.into_iter().chain(reply_to.mail(Err(refusal(error)))).for_each(|mail| self.post_always(&mail));
    }

    fn answer_request(&mut self, request: &ServiceRequest) -> ServiceReply {
        let result = self.guarded(|cx| match &request.what {
            Some(What::Call(call)) => cx.with_state(|cx, state| outside::call(cx, state, call)),
            Some(What::List(_)) => Ok(outside::list(cx.rules)),
            Some(What::Events(query)) => cx.with_state(|cx, log| events::read(cx, log, query)),
            Some(What::Save(cursor)) => events::save(cx, cursor),
            None => Err(Error::Malformed("it asks for nothing that this version knows".into())),
        });
        result.unwrap_or_else(|error| {
            self.out = Output::default();
            let outcome = match error {
                Error::Congested => ServiceOutcome::Busy,
                Error::Malformed(_) | Error::Limit { .. } | Error::Refused(_) => ServiceOutcome::Invalid,
                _ => ServiceOutcome::Failed,
            };
            outside::reply(outcome, error)
        })
    }
}

/// What the caller of a failed handler receives.
pub(crate) fn refusal(error: Error) -> Refusal {
    let code = match error {
        Error::Panicked | Error::Hung | Error::Unreadable { .. } => Some(Code::Internal),
        Error::NoHandler => Some(Code::UnknownAction),
        Error::Congested => Some(Code::Unavailable),
        _ => None,
    };
    let refusal = Refusal::from(error);
    Refusal { code: code.unwrap_or(refusal.code), ..refusal }
}
