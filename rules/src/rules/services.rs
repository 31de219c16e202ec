//! Runs one job of a service group. A handler takes effect completely or not at all, and its caller always gets a
//! reply.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{ServiceOutcome, ServiceReply, ServiceRequest};
use marchland_region_core::GoodsCounter;
use marchland_region_core::service::{
    Conditions, Job, KeptCounts, Output, Placement, Plan, Query, Reads, Services, Share, TaskBody, call_key,
};
use marchland_types::planted;

use crate::audit::goods::Counter;
use crate::delivery::Carrier;
use crate::delivery::kept::{Index, Kept};
use crate::goods::custody::Take;
use crate::goods::ledger::{self, Part};
use crate::goods::retired::{PluginRetired, ReturnSlots};
use crate::inspection;
use crate::layers::history;
use crate::limits::MESSAGE_MAX_BYTES;
use crate::mail::outside::{Finished, result_key};
use crate::mail::{Address, Mail, Outcome, ReplyTo};
use crate::outside::{self, Outside};
use crate::schedule::SHELVED_TIMER_EVERY;
use crate::service::events::{self, Log};
use crate::service::personal::{Forget, mark_of};
use crate::service::{behaviour, export, reply, sharing, webhooks};
use crate::shipment::{Enclosures, Shipment};
use crate::stored::{decode, encode};
use crate::{Change, Error, Message, Result, Rules, ServiceCtx, reruns};

/// A timer whose handler met a congested receiver runs again after this long.
const TIMER_RETRY: Duration = Duration::from_secs(1);

/// A request is run like an empty message to the key that it is about.
fn mail_of(job: &Job) -> Result<Mail> {
    let to = match job {
        Job::Message(body) | Job::Timer(_, body) => return decode(body),
        Job::Request(ServiceRequest { what: Some(What::Call(call) | What::Progress(call)) }) => {
            Address::of::<Outside>(call_key(call))
        }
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
        let mut reads = vec![Query::Get(behaviour::record_key()), Query::Get(mail.to.state_key())];
        if let Job::Timer(key, _) = job {
            reads.push(Query::Get(key.clone()));
        }
        // Otherwise the handler of a personal key would run twice.
        if self.takes_personal_keys(mail.to.service, crate::BEHAVIOUR) {
            reads.push(Query::Get(mark_of(mail.to.service)));
        }
        let is_export = matches!(job, Job::Request(ServiceRequest { what: Some(What::Export(_)) }));
        let is_search = mail.to.service == Part::CODE && !matches!(mail.reply_to, ReplyTo::Nobody);
        // These take too long for the thread that runs raft.
        let slow = is_export.then_some("a character's export").or(is_search.then_some("a search of the ledger"));
        let slow = slow.or(history::store::is_search(&mail).then_some("a search of the history of cells"));
        let is_inspection = matches!(job, Job::Request(ServiceRequest { what: Some(What::Keys(_)) }));
        let slow = slow.or(is_inspection.then_some("the inspector"));
        let placement = if matches!(job, Job::News(..)) { Placement::Everywhere } else { mail.placement() };
        Plan { handler: handler.map(|handler| handler.name).or(slow), reads, placement }
    }

    fn placement_of(&self, key: &[u8]) -> Placement {
        sharing::placement_of(key)
    }

    fn divide(&self, key: &[u8], value: &Bytes, share: Share) -> Option<Bytes> {
        if let Some((Address { service: Part::CODE, .. }, code, _)) = Address::split_row(key) {
            return ledger::divide(code, value, share).unwrap_or_else(|_| Some(value.clone()));
        }
        sharing::divide(key, value, share)
    }

    fn run(&self, job: &Job, conditions: &Conditions, reads: &Reads) -> Result<Output, Vec<Query>> {
        let mut output = reruns::run_job(|| self.run_once(job, conditions, reads))?;
        if output.has_failed {
            for (_, body) in &mut output.posts {
                if let Some(explained) = self.explain(body) {
                    *body = explained;
                }
            }
        }
        Ok(output)
    }

    fn explain(&self, message: &[u8]) -> Option<Bytes> {
        if self.explanations.is_empty() {
            return None;
        }
        let mail: Mail = decode(message).ok()?;
        let body = if mail.code == Kept::CODE {
            let mut kept: Kept = decode(&mail.body).ok()?;
            kept.reason = kept.explanation(self)?;
            encode(&kept)
        } else if mail.code == Finished::CODE {
            let result: Finished = decode(&mail.body).ok()?;
            encode(&Finished { body: self.explanations.get(result_key(&mail.to.key, &result.body))?.into(), ..result })
        } else {
            return None;
        };
        Some(Mail { body: body.into(), ..mail }.encode().into())
    }

    fn tasks(&self) -> Vec<(String, TaskBody)> {
        self.app.services.tasks.clone()
    }

    fn has_assets(&self) -> bool {
        self.app.goods.is_on
    }

    fn goods_counter(&self) -> Option<Box<dyn GoodsCounter + '_>> {
        Some(Box::new(Counter::new(self)))
    }

    fn headroom_keys(&self) -> Vec<Bytes> {
        self.app.extensions.gauges.keys().cloned().collect()
    }

    fn headroom(&self, key: &Bytes, record: &[u8]) -> Option<crate::limits::Headroom> {
        self.app.extensions.gauges.get(key)?(self, record)
    }

    fn unclaimed_keys(&self) -> Option<std::ops::Range<Bytes>> {
        self.app.goods.is_on.then(crate::goods::unclaimed::parcel_keys)
    }

    fn kept_key(&self) -> Option<Bytes> {
        Some(Address::of::<Index>("").state_key())
    }

    fn kept_counts(&self, record: &[u8]) -> KeptCounts {
        Index::decode(record).unwrap_or_default().counts()
    }
}

impl Rules {
    fn run_once(&self, job: &Job, conditions: &Conditions, reads: &Reads) -> Result<Output, Vec<Query>> {
        let mail = mail_of(job);
        let blank = Mail::encoded(Address::of::<()>(""), 0, Bytes::new());
        let mut cx = ServiceCtx::new(self, conditions, reads, mail.as_ref().unwrap_or(&blank));
        cx.moves.enclosed = Enclosures::of(cx.mail.fallback.as_ref(), &self.app.goods.assets);
        match job {
            Job::Request(request) => cx.out.reply = Some(cx.answer_request(request)),
            // An earlier job of the batch has cancelled or replaced it.
            Job::Timer(key, body) if cx.record(key).ok().flatten().as_ref() != Some(body) => {}
            Job::Timer(key, _) => cx.handle(Some(key)),
            Job::Message(_) if cx.mail.owed_since.is_some_and(|since| !cx.claim_timer(since)) => {}
            Job::Message(_) => cx.handle(None),
            Job::News(group, news) => {
                if let Err(error) = cx.guarded(|cx| cx.pass_on(*group, news))
                    && !cx.is_missing_reads()
                {
                    self.log.failure("the news of a character", &error, cx.now());
                }
            }
        }
        cx.raise_old_group();
        cx.finish()
    }
}

impl ServiceCtx<'_> {
    fn handle(&mut self, timer: Option<&Bytes>) {
        let handler = self.rules.app.services.handlers.get(&self.mail.selector());
        let repeats = timer.is_some_and(|timer| self.consume_timer(timer));
        if timer.is_some()
            && [self.mail.code, self.mail.to.service].iter().any(|it| self.rules.inherited.keeps_type(*it))
        {
            return self.put_timer(self.now() + SHELVED_TIMER_EVERY, self.mail);
        }
        let result = match handler {
            None if self.mail.code == Shipment::CODE => self.guarded(Self::restock),
            None if self.mail.code == Take::CODE => self.guarded(Self::take_from_slot),
            None if self.mail.code == Forget::CODE => self.guarded(Self::forget),
            None if [ReturnSlots::CODE, PluginRetired::CODE].contains(&self.mail.code) => {
                self.guarded(Self::return_slots)
            }
            None => Err(self.rules.unhandled(self.mail.code)),
            Some(_) if self.conditions.is_abandoned => Err(Error::Hung),
            Some(handler) => self
                .guarded(|cx| (handler.run)(cx, &cx.mail.body).and_then(|outcome| cx.conclude(outcome)))
                .map(|()| self.mark_if_personal()),
        };
        let Err(error) = result else { return };
        if self.is_missing_reads() {
            return;
        }
        self.out = Output { has_failed: !error.is_refusal() && error != Error::Congested, ..Output::default() };
        let needs_fix = self.out.has_failed && self.in_force(Change::OwedWork);
        let undelivered = match timer {
            Some(timer) if needs_fix => self.owe_timer(timer),
            Some(timer) => (!self.consume_timer(timer)).then(|| self.mail.clone()),
            None => Some(self.mail.clone()),
        };
        if timer.is_some() && !repeats && error == Error::Congested {
            return self.put_timer(self.now() + TIMER_RETRY, self.mail);
        }
        let name = handler.map_or("a message to a service", |handler| handler.name);
        match self.mail.reply_to {
            ReplyTo::Nobody => self.rules.log.failure(name, &error, self.now()),
            ReplyTo::Session { .. } | ReplyTo::Outside { .. } => {
                self.rules.log.route_failure(name, None, &error, self.now())
            }
        }
        if self.mail.code == Take::CODE {
            return self.skip_slot(&error);
        }
        // A store that cannot keep a message could not keep this failure either.
        // Planted: a message whose handler fails is dropped.
        if let Some(mail) = undelivered
            && mail.code != Kept::CODE
            && !planted!("mail-not-returned")
        {
            self.fail(mail, &error);
        }
    }

    fn guarded<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let value = catch_unwind(AssertUnwindSafe(|| work(self))).unwrap_or(Err(Error::Panicked))?;
        self.check_totals()?;
        self.post_lines();
        Ok(value)
    }

    fn conclude(&mut self, outcome: Outcome) -> Result {
        match outcome {
            Outcome::Reply(_) if self.is_deferred => Ok(()),
            Outcome::Reply(reply) => {
                Error::check_limit(reply.len(), MESSAGE_MAX_BYTES, || "the bytes of the reply".into())?;
                std::mem::take(&mut self.moves.enclosed).send_back(self);
                self.reply(&self.mail.reply_to, Ok(reply.into()));
                Ok(())
            }
            Outcome::Forward(draft, terms) => self.enclosing(*draft, terms, |cx, mut mail| {
                let Mail { caller, caller_entity, reply_to, .. } = cx.mail.clone();
                let mut fallback = cx.take_fallback();
                // Planted: a forwarded call loses the refunds of its earlier hops.
                if !planted!("refunds-not-forwarded") {
                    fallback.add(mail.fallback.unwrap_or_default().refunds)?;
                    mail.fallback = Some(fallback);
                }
                let calling_region = cx.calling_region();
                cx.post(Mail { caller, caller_entity, reply_to, calling_region, ..mail })
            }),
        }
    }

    fn answer_request(&mut self, request: &ServiceRequest) -> ServiceReply {
        let result = self.guarded(|cx| match &request.what {
            _ if cx.conditions.is_abandoned => Err(Error::Hung),
            Some(What::Call(call)) => cx.with_state(|cx, state| outside::call(cx, state, call)),
            Some(What::Progress(_)) => cx.with_state(|cx, state| outside::report(cx.rules, state)),
            Some(What::Export(request)) => export::page(cx, request),
            Some(What::Keys(query)) => inspection::keys::answer(cx, query),
            Some(What::Instance(lookup)) => crate::instances::queries::locate(cx, lookup),
            Some(What::List(_)) => Ok(outside::list(cx)),
            Some(What::Events(query)) => cx.with_state(|cx, log| events::read(cx, log, query)),
            Some(What::Webhook(request)) => cx.with_state(|cx, log| webhooks::answer(cx, log, request)),
            Some(What::Save(cursor)) => events::save(cx, cursor),
            None => Err(Error::Malformed("it asks for nothing that this version knows".into())),
        });
        result.unwrap_or_else(|error| {
            self.out = Output::default();
            // Even a refusal fails the whole export, and only a change of the rules can fix that.
            if matches!(request.what, Some(What::Export(_))) && !self.is_missing_reads() {
                self.rules.log.fault("a character's export", &error, self.now());
            }
            let outcome = match error {
                Error::Congested => ServiceOutcome::Busy,
                Error::Malformed(_) | Error::Limit { .. } | Error::Refused(_) | Error::Invalid(_) => {
                    ServiceOutcome::Invalid
                }
                _ => ServiceOutcome::Failed,
            };
            reply(outcome, error)
        })
    }
}
