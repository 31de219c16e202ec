//! Regions as carriers, and their store of kept messages.
//!
//! In a game with services, the store only holds messages while the channel to the service's store is full.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use marchland_region_core::{Timer, World};

use super::Carrier;
use super::kept::{self, Index, Kept, KeptState, Retry, Slots};
use super::service::Patched;
use super::to_service::Room;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::effort::STEPS_PER_KEPT;
use crate::limits::{REGION_KEPT_MAX, RESOURCE_MAX_BYTES};
use crate::mail::envelope::Search;
use crate::mail::{Mail, Parcel};
use crate::stored::decode;
use crate::{App, Change, Ctx, Entity, Error, Message, Result, Rules, Time};

/// Wakes a sleeping region when a held or kept message is due.
pub(crate) const ALARM: Timer = Timer { entity: None, code: FRAMEWORK_CODE, argument: 1 };
/// An alarm that an earlier one replaces still rings, so distant ones would pile up.
const ALARM_WITHIN: Duration = Duration::from_secs(3600);

#[derive(Message, Default)]
#[message(name = "MarchlandKeptStore")]
pub(crate) struct Store {
    pub(crate) index: Index,
    /// Encoded, because a resource is copied whenever it changes.
    slots: BTreeMap<u64, Bytes>,
    /// When the earliest [`ALARM`] rings.
    alarm: Option<Time>,
}

impl Store {
    pub(crate) fn of(world: &World) -> Option<&Self> {
        world.resource::<Stored<Self>>().map(|store| &store.0)
    }

    fn retrying(&self) -> impl Iterator<Item = Kept> {
        self.iter(KeptState::Retrying).take_while(|kept| kept.state == KeptState::Retrying)
    }

    pub(crate) fn iter(&self, from: KeptState) -> impl Iterator<Item = Kept> {
        self.slots.range(from.slot(0)..).filter_map(|(_, kept)| decode(kept).ok())
    }
}

impl Slots for BTreeMap<u64, Bytes> {
    const REFUSED_MAX: (u64, u64) = (REGION_KEPT_MAX, RESOURCE_MAX_BYTES as u64);

    fn read(&self, from: u64, limit: usize) -> Result<Vec<Kept>> {
        self.range(from..).take(limit).map(|(_, kept)| decode(kept)).collect()
    }

    fn insert(&mut self, kept: &Kept) -> Result {
        self.insert(kept.slot(), kept.encode().into());
        Ok(())
    }

    fn remove(&mut self, kept: &Kept) -> Result {
        self.remove(&kept.slot());
        Ok(())
    }
}

pub(crate) fn register(app: &mut App) {
    app.command(kept::LIST, |ctx, list| {
        let empty = Store::default();
        let store = Store::of(&ctx.raw).unwrap_or(&empty);
        store.index.list(&store.slots, ctx.rules, list)
    });
    app.command(kept::RETRY, |ctx, Retry { id }| Ok(ctx.take_kept(&id)?.retry(ctx)));
}

impl Carrier for Ctx<'_> {
    fn world_behaviour(&self) -> u32 {
        self.behaviour()
    }

    fn rules_and_time(&self) -> (&Rules, Time) {
        (self.rules, self.now())
    }

    fn pass(&mut self, parcel: impl Into<Parcel>) {
        match parcel.into() {
            Parcel::Envelope(envelope) => self.outbox.push_back(envelope),
            Parcel::Mail(mail) => {
                if let Err(error) = self.post_mail(&mail, Room::Reply) {
                    self.keep(Kept::new(self.rules, mail.into(), KeptState::Retrying, &error, self.now()));
                }
            }
        }
    }

    fn keep(&mut self, mut kept: Kept) {
        if let Parcel::Envelope(envelope) = &mut kept.parcel {
            (envelope.expires, envelope.search) = (None, Some(Search::from(self.raw.region().0)));
        }
        if self.hand_over(&kept) {
            return;
        }
        if self.kept.is_empty() {
            self.charge_lane(STEPS_PER_KEPT * Store::of(&self.raw).map_or(0, |store| store.slots.len()));
        }
        self.kept.push(kept);
    }
}

impl Ctx<'_> {
    fn store_mut(&mut self) -> &mut Store {
        &mut self.raw.resource_mut(|| Stored(Store::default())).expect("the framework registers it").0
    }

    pub(crate) fn take_kept(&mut self, id: &str) -> Result<Kept> {
        let store = self.store_mut();
        store.index.take(&mut store.slots, id)
    }

    /// Returns whether the service's store gets it.
    fn hand_over(&mut self, kept: &Kept) -> bool {
        // They share a channel, and messages that fail for lack of room in the ledger would keep it from draining.
        let yields_to_ledger = self.in_force(Change::OwedWork) && self.check_ledger().is_err();
        self.rules.has_services() && !yields_to_ledger && self.post_mail(&kept.mail(), Room::Kept).is_ok()
    }

    /// Bounds the store without losing anything: a type with too many unresolved messages cannot be sent.
    pub(crate) fn check_room_to_keep(&self, code: u32, name: &str) -> Result {
        let kept = Store::of(&self.raw).and_then(|store| store.index.pinned.get(&code)).map_or(0, |count| *count);
        let what = || format!("the undelivered messages {name} that this region keeps");
        Error::check_limit(kept as usize + 1, REGION_KEPT_MAX as usize, what)
    }

    /// Stores all that one call from the engine has kept, with one copy of the resource.
    pub(crate) fn store_kept(&mut self) {
        if self.kept.is_empty() {
            return;
        }
        let (all, region) = (std::mem::take(&mut self.kept), self.raw.region().0);
        self.set_alarm(all.iter().filter(|kept| kept.state == KeptState::Retrying).map(|kept| kept.due).min());
        let Store { index, slots, .. } = self.store_mut();
        all.into_iter().for_each(|kept| index.add(slots, region, kept).expect("the store decodes what it encoded"));
    }

    pub(crate) fn set_alarm(&mut self, at: Option<Time>) {
        let Some(at) = at else { return };
        let at = at.min(self.now() + ALARM_WITHIN);
        if Store::of(&self.raw).and_then(|store| store.alarm).is_none_or(|set| at < set) {
            self.store_mut().alarm = Some(at);
            self.raw.after(crate::time::millis(at - self.now()), ALARM);
        }
    }

    /// Retries the held and kept messages that are due.
    pub(crate) fn retry_waiting(&mut self) {
        let alarm = Store::of(&self.raw).and_then(|store| store.alarm);
        let is_due = alarm.is_some_and(|alarm| alarm <= self.now() || self.raw.is_spare());
        if is_due {
            self.store_mut().alarm = None;
        }
        if is_due || self.rules.has_services() {
            self.tend_kept();
        }
        self.retry_held();
        self.send_lines(is_due);
        self.send_edits(is_due);
    }

    /// Gives the messages on which earlier rules have failed to these.
    pub(crate) fn retry_failed_messages(&mut self) {
        let rules = self.rules.identity();
        if self.rules.has_services() {
            if self.raw.region().0 == 1 {
                self.pass(Mail::new::<Index, _>("", &Patched { rules, at: None, from: KeptState::Failed.slot(0) }));
            }
            return;
        }
        let all = Store::of(&self.raw).into_iter().flat_map(|store| store.iter(KeptState::Failed));
        let failed = Vec::from_iter(all.filter(|kept| kept.awaits_other_rules_than(rules)));
        if failed.is_empty() {
            return;
        }
        let Store { index, slots, .. } = self.store_mut();
        failed.iter().for_each(|kept| index.remove(slots, kept).expect("removing from a map cannot fail"));
        for kept in failed {
            kept.retry(self);
        }
    }

    /// Sends waiting refunds after their receiver. A search would not find a character that signs out there.
    pub(crate) fn follow_with_kept(&mut self, who: Entity, region: u32) {
        for mut kept in Vec::from_iter(Store::of(&self.raw).into_iter().flat_map(Store::retrying)) {
            if let Parcel::Envelope(envelope) = &mut kept.parcel
                && envelope.to.entity == who
            {
                (envelope.search, kept.due) = (Some(Search::from(region)), self.now());
                self.set_alarm(Some(kept.due));
                self.store_mut().slots.insert(kept.slot(), kept.encode().into());
            }
        }
    }

    /// Moves kept messages to the service's store, or without services retries those that are due.
    fn tend_kept(&mut self) {
        let Some(store) = Store::of(&self.raw).filter(|store| !store.slots.is_empty()) else { return };
        // A region that was merged away has no further ticks.
        let now = if self.raw.is_spare() { Time::from_unix_ms(u64::MAX) } else { self.now() };
        let mut gone = Vec::new();
        if self.rules.has_services() {
            while let Some(store) = Store::of(&self.raw)
                && let Ok(mut next) = store.slots.read(gone.last().map_or(0, |last: &Kept| last.slot() + 1), 1)
                && let Some(kept) = next.pop().filter(|kept| self.hand_over(kept))
            {
                gone.push(kept);
            }
        } else {
            let later: Vec<_>;
            (gone, later) = store.retrying().partition(|kept| kept.due <= now);
            gone.iter().for_each(|kept| drop(kept.clone().retry(self)));
            self.set_alarm(later.iter().map(|kept| kept.due).min());
        }
        if !gone.is_empty() {
            let Store { index, slots, .. } = self.store_mut();
            gone.iter().for_each(|kept| index.remove(slots, kept).expect("removing from a map cannot fail"));
        }
    }
}
