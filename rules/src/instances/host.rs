//! The life of an instance in its region: standby, open, closing, and standby again.
//!
//! Each tick compares the state with what should be, so a step that finds its channel full is simply done later.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_region_core::Timer;
use marchland_types::planted;

use super::packing::ParkedTemplates;
use super::parking::Luggage;
use super::registry::News;
use super::template::Plan;
use super::{InstanceChange, InstanceEvent, InstanceInfo, InstanceState};
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::delivery::Carrier;
use crate::delivery::mailbox::Departures;
use crate::delivery::overdue::Overdue;
use crate::delivery::to_entity::Held;
use crate::delivery::to_service::Room;
use crate::hook::{RegionReceiver, run_systems};
use crate::mail::envelope::Envelope;
use crate::mail::instance::{Name, Relay, Request};
use crate::mail::{Address, Fallback, Mail, ReplyTo};
use crate::stored::{decode, encode};
use crate::{CharacterId, Ctx, Error, Message, OrRefuse, Result, Time};

/// From the registry to a region.
#[derive(Message)]
#[message(name = "MarchlandInstanceOrder")]
pub(crate) enum Order {
    Open { info: InstanceInfo, parameters: Bytes, requests: Vec<Request>, is_personal: bool },
    Enter { serial: u64, request: Request },
    Deliver { serial: u64, code: u32, body: Bytes, reply_to: ReplyTo, name: Name, fallback: Option<Fallback> },
    Close { serial: u64, is_personal: bool },
    Lock { serial: u64, is_locked: bool },
    Park { serial: u64 },
    Wake { info: InstanceInfo, luggage: Luggage, rules: u64 },
    Stray { envelope: Envelope },
    Record { parked: ParkedTemplates },
}

#[derive(Message, Clone, Copy, PartialEq, Eq)]
#[message(name = "MarchlandInstancePhase")]
pub(super) enum Phase {
    Open,
    Closing,
    /// The registry has been told, and the last players are leaving.
    Closed,
}

/// The resource of a region that hosts an instance.
#[derive(Message)]
#[message(name = "MarchlandHosted")]
pub(crate) struct Hosted {
    pub(crate) info: InstanceInfo,
    parameters: Bytes,
    pub(super) phase: Phase,
    /// Whether services were told that it is ready.
    has_opened: bool,
    /// The registry has not heard of the newest `info`.
    is_unreported: bool,
    /// Seats of characters that are on their way, and until when they are kept.
    pub(super) seats: BTreeMap<CharacterId, Time>,
    pub(super) invitations: u32,
    pub(super) opened_at: Time,
    pub(super) empty_since: Option<Time>,
    /// When the earliest timer wakes the region.
    pub(super) wakes_at: Option<Time>,
    /// Those that wait for a character to arrive. See `seats.rs`.
    pub(crate) requests: Vec<Request>,
    /// An operator has closed this map. It keeps its entities, but has no characters.
    is_locked: bool,
    /// See `packing.rs`.
    pub(super) reported_idle: Option<Time>,
    /// Its id is a character's, so none of its text may outlast it.
    pub(super) is_personal: bool,
}

impl<'a> Ctx<'a> {
    pub(super) fn hosted(&self) -> Option<&Hosted> {
        self.raw.resource::<Stored<Hosted>>().map(|hosted| &hosted.0)
    }

    /// The caller has checked that the region hosts an instance.
    pub(super) fn hosted_mut(&mut self) -> &mut Hosted {
        &mut self.raw.resource_mut(|| Stored(Hosted::zero())).expect("the framework registers it").0
    }

    pub(crate) fn plan(&self) -> Option<&'a Plan> {
        self.rules.app.templates.named(&self.raw.instance()?.template).ok().map(|(_, plan)| plan)
    }

    pub(super) fn is_open(&self, serial: u64) -> bool {
        self.hosts(serial) && self.hosted().is_some_and(|hosted| !hosted.is_locked)
    }

    pub(super) fn hosts(&self, serial: u64) -> bool {
        self.hosted().is_some_and(|hosted| hosted.info.serial == serial && hosted.phase == Phase::Open)
    }

    pub(super) fn is_further_map(&self) -> bool {
        self.plan().is_some_and(|plan| plan.is_map)
    }

    pub(crate) fn info(&self) -> Option<&InstanceInfo> {
        self.hosted().map(|hosted| &hosted.info)
    }

    pub(crate) fn stored_parameters(&self, code: u32) -> Result<&Bytes> {
        let template = self.rules.app.templates.get(code)?.name;
        let hosted = self.hosted().filter(|hosted| hosted.info.template == template);
        let elsewhere = || match self.rules.hides_details(self.behaviour()) {
            true => Error::Refused("that is not possible here".into()),
            false => Error::Refused(format!("you are not in an instance of {template}").into()),
        };
        hosted.map(|hosted| &hosted.parameters).ok_or_else(elsewhere)
    }

    pub(super) fn change_info(&mut self, change: impl FnOnce(&mut InstanceInfo)) {
        let hosted = self.hosted_mut();
        change(&mut hosted.info);
        hosted.is_unreported = true;
    }

    pub(super) fn tell_watchers(&mut self, change: InstanceChange) {
        let Some(instance) = self.info().cloned() else { return };
        let (key, body) = (instance.id.clone(), Bytes::from(encode(&InstanceEvent { instance, change })));
        let handlers = self.rules.app.services.handlers.keys();
        let watchers = handlers.filter(|it| it.message == InstanceEvent::CODE && !it.is_returned);
        let to = |service| Mail::encoded(Address { service, key: key.clone() }, InstanceEvent::CODE, body.clone());
        watchers.for_each(|watcher| self.pass(to(watcher.service)));
    }

    /// Tells the registry that the world has templates, or that this region is free.
    pub(crate) fn greet_registry(&mut self) {
        let (region, is_pooled) = (self.raw.region().0, self.raw.is_pooled());
        if !self.rules.app.templates.plans.is_empty() {
            self.pass(if is_pooled { News::Standby { region } } else { News::Started }.mail());
        }
    }

    pub(crate) fn take_instance_order(&mut self, body: Bytes) {
        let Ok(order) = decode(&body) else { return };
        match order {
            Order::Open { info, .. }
                if !self.is_skipping
                    && self.raw.instance().is_none()
                    && self.rules.app.templates.named(&info.template).is_ok() =>
            {
                self.raw.open_instance(info.serial, &info.template, body);
            }
            // Services are upgraded before regions, so the template may be unknown here yet.
            Order::Open { info, requests, .. } => {
                self.pass(News::Closed { info }.mail());
                let error = Error::Refused("the instance cannot be opened during an upgrade; try again".into());
                let error = if self.is_skipping { Error::Skipped } else { error };
                requests.iter().for_each(|request| request.refuse(self, &error));
                if self.raw.instance().is_none() {
                    self.pass(News::Standby { region: self.raw.region().0 }.mail());
                }
            }
            Order::Stray { envelope } => self.take_stray(envelope),
            Order::Record { parked } => self.record_parked(parked),
            Order::Park { serial } => self.park(serial),
            // An instance must not meet rules that are older than its own.
            Order::Wake { info, rules, .. }
                if !self.is_skipping
                    && rules == self.rules.identity()
                    && self.rules.app.templates.named(&info.template).is_ok() =>
            {
                self.raw.open_instance(info.serial, &info.template, body);
            }
            Order::Wake { luggage, .. } => self.send_to_parking(luggage, true),
            Order::Enter { serial, request } if self.hosts(serial) => {
                match self.is_open(serial) || request.members.is_none() {
                    true => self.invite(request),
                    false => request.refuse(self, &super::map_changes::CLOSED),
                }
            }
            Order::Enter { request, .. } => {
                self.report_closing();
                self.pass(request.mail());
            }
            Order::Deliver { serial, code, body, reply_to, name, fallback } => {
                if self.can_park() {
                    self.hosted_mut().empty_since = None;
                }
                if self.hosts(serial) && self.take_relayed_revert(code, &body) {
                    return;
                }
                if self.hosts(serial)
                    && self.is_further_map()
                    && self.rules.app.hooks.region_messages.contains_key(&code)
                {
                    self.take_on_map(code, body);
                    return self.reply(&reply_to, Ok(Bytes::new()));
                }
                let handler = self.plan().and_then(|plan| plan.messages.get(&code));
                let result = (self.is_open(serial).or_refuse("the instance has closed"))
                    .and(handler.ok_or(Error::NoHandler))
                    .and_then(|handler| self.opening(fallback.as_ref(), |ctx| ctx.receive_guarded(handler, &body)));
                match result {
                    Ok(()) => self.reply(&reply_to, Ok(Bytes::new())),
                    // Planted: a message that the instance does not handle is dropped.
                    Err(_) if planted!("relay-not-returned") => {}
                    Err(error) => self.fail(Mail { reply_to, fallback, ..Relay { name, code, body }.mail() }, &error),
                }
            }
            Order::Close { serial, is_personal } if self.hosts(serial) => {
                let hosted = self.hosted_mut();
                hosted.phase = Phase::Closing;
                // It may have opened before its template was known to be personal.
                hosted.is_personal |= is_personal;
            }
            Order::Lock { serial, is_locked } if self.hosts(serial) => self.hosted_mut().is_locked = is_locked,
            Order::Close { .. } | Order::Lock { .. } => {}
        }
    }

    pub(crate) fn receive_guarded(&mut self, receiver: &RegionReceiver, body: &[u8]) -> Result {
        let result = self.timed(receiver.name, |ctx| ctx.attempt_guarded(None, |ctx| (receiver.run)(ctx, body)));
        result.inspect_err(|error| self.log_failure(receiver.name, error))
    }

    /// The region is empty, and has the template's ground.
    pub(crate) fn begin_instance(&mut self, order: &[u8]) {
        let order = decode(order);
        if let Ok(Order::Wake { info, luggage, .. }) = order {
            return self.wake(&info, luggage);
        }
        let (Ok(Order::Open { info, parameters, requests, is_personal }), Some(plan)) = (order, self.plan()) else {
            return;
        };
        let (info, opened_at) = (InstanceInfo { state: InstanceState::Open, ..info }, self.now());
        *self.hosted_mut() = Hosted { info, parameters: parameters.clone(), opened_at, is_personal, ..Hosted::zero() };
        self.spawn_map_objects(None, |_, _, _| {});
        if let Err(error) = plan.opened.iter().try_for_each(|hook| self.receive_guarded(hook, &parameters)) {
            self.hosted_mut().phase = Phase::Closing;
            self.report_closing();
            return requests.iter().for_each(|request| request.refuse(self, &error));
        }
        (self.hosted_mut().has_opened, self.hosted_mut().is_unreported) = (true, true);
        self.report_info();
        self.tell_watchers(InstanceChange::Ready);
        requests.into_iter().for_each(|request| self.invite(request));
        self.follow_map_changes();
    }

    /// These rules may have renamed or removed this map.
    pub(crate) fn follow_map_changes(&mut self) {
        let (Some(plan), Some(info)) = (self.plan(), self.info()) else { return };
        if plan.is_removed() && self.hosts(info.serial) {
            self.hosted_mut().phase = Phase::Closing;
        } else if info.template != plan.name {
            self.raw.rename_instance(plan.name);
            self.change_info(|info| {
                [&mut info.template, &mut info.id].into_iter().for_each(|it| *it = plan.name.into())
            });
        }
    }

    fn report_info(&mut self) {
        let changed = self.hosted().filter(|hosted| hosted.is_unreported && hosted.phase == Phase::Open);
        if let Some(info) = changed.map(|hosted| hosted.info.clone())
            && self.post_mail(&News::Report { info }.mail(), Room::Game).is_ok()
        {
            self.hosted_mut().is_unreported = false;
        }
    }

    fn report_closing(&mut self) {
        if let Some(info) = self.hosted().filter(|hosted| hosted.phase == Phase::Closing).map(|it| it.info.clone())
            && self.post_mail(&News::Closed { info }.mail(), Room::Reply).is_ok()
        {
            self.hosted_mut().phase = Phase::Closed;
        }
    }

    /// A pooled region's part of a tick, after the game's systems.
    pub(crate) fn tend_instance(&mut self) {
        self.watch_deadlines();
        self.tend_visitors();
        self.report_info();
        self.report_idle();
        self.report_closing();
        if self.hosted().is_some_and(|hosted| hosted.phase == Phase::Closed) {
            self.fail_requests(&Error::Undeliverable("the instance has closed"));
            if self.is_drained() && (!self.is_further_map() || self.empty_map()) {
                self.end_instance();
            }
        }
    }

    fn watch_deadlines(&mut self) {
        let (Some(plan), Some(hosted), now) = (self.plan(), self.hosted(), self.now()) else { return };
        if hosted.seats.values().any(|until| *until <= now) {
            self.hosted_mut().seats.retain(|_, until| *until > now);
            self.fail_requests(&Error::Undeliverable("nobody arrived in the instance in time"));
        }
        let Some(hosted) = self.hosted().filter(|hosted| hosted.phase == Phase::Open) else { return };
        let empty_since = (self.seats_taken() == 0).then(|| hosted.empty_since.unwrap_or(now));
        let ends = [(empty_since, plan.empty_for), (Some(hosted.opened_at), plan.lifetime)];
        let end = ends.into_iter().filter_map(|(since, duration)| Some(since? + duration?)).min();
        let idle_at = self.idle_at(empty_since).filter(|at| *at > now);
        let due = end.into_iter().chain(idle_at).chain(hosted.seats.values().copied()).min();
        // A leap of the region's time postpones its timers.
        let known = hosted.wakes_at.filter(|at| *at > now && !self.raw.has_leapt());
        let wakes_at = known.into_iter().chain(due).min();
        if (empty_since, wakes_at) != (hosted.empty_since, hosted.wakes_at) {
            (self.hosted_mut().empty_since, self.hosted_mut().wakes_at) = (empty_since, wakes_at);
        }
        if end.is_some_and(|end| end <= now) {
            self.hosted_mut().phase = Phase::Closing;
        } else if let Some(at) = wakes_at
            && wakes_at != known
        {
            self.raw.after(crate::time::millis(at - now), Timer { entity: None, code: FRAMEWORK_CODE, argument: 0 });
        }
    }

    /// Whether clearing the region would lose nothing that is owed to a character.
    pub(super) fn is_drained(&self) -> bool {
        self.raw.session_count() == 0
            && Overdue::is_empty(&self.raw)
            && self.raw.resource::<Stored<Held>>().is_none_or(|held| held.0.is_empty())
            && self.raw.resource::<Stored<Departures>>().is_none_or(|departures| departures.0.is_empty())
    }

    fn end_instance(&mut self) {
        let standby = News::Standby { region: self.raw.region().0 }.mail();
        if !self.has_room(&standby.to, Room::Report) {
            return;
        }
        if let Some(plan) = self.plan()
            && self.hosted().is_some_and(|hosted| hosted.has_opened)
        {
            run_systems(self, &plan.closed);
            self.tell_watchers(InstanceChange::Closed);
        }
        self.pass(standby);
        // What `on_closed` has sent can still change resources.
        self.deliver_at_once();
        self.archive_resources();
        self.raw.end_instance();
    }
}
