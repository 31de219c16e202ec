//! A region's side of parking: it packs an idle instance into one message, and unpacks one that is needed again.

use std::collections::BTreeSet;
use std::time::Duration;

use marchland_region_core::{Game, Packed, World};

use super::InstanceInfo;
use super::host::Hosted;
use super::parking::{Luggage, Notice};
use super::registry::News;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::delivery::Carrier;
use crate::delivery::region::Store;
use crate::delivery::to_service::Room;
use crate::goods::journal::Journal;
use crate::limits::PARKED_MAX_BYTES;
use crate::mail::envelope::{Envelope, Kind};
use crate::record::{Record, StoredManifest, record};
use crate::work::tasks::Owed;
use crate::{Change, Ctx, Error, Message, Result, Time};

/// Waking costs no more than opening, so an instance need not wait long for its next visitor.
const IDLE_AFTER: Duration = Duration::from_secs(3);
/// A burst of spawns needs as many regions as it opens instances in this time.
const UNUSED_IDLE_AFTER: Duration = Duration::from_millis(100);
/// An instance whose next timer comes sooner keeps its region.
const PARKED_MIN: Duration = Duration::from_secs(30);

/// The templates that have parked instances. One region keeps the list, because only regions can refuse an upgrade.
#[derive(Message, Default)]
#[message(name = "MarchlandParkedTemplates")]
pub(crate) struct ParkedTemplates {
    pub(crate) names: BTreeSet<String>,
    /// In the registry's report: the [identity](crate::Rules::identity) of the rules that all of them have been given.
    pub(super) upgraded_to: u64,
    /// In the region: whether some have yet to run the hooks of its rules, which the next ones may no longer have.
    pub(super) owe_hooks: bool,
    /// The [failed work](Owed::describe_failures) of one of them under the present rules, for `health`.
    pub(super) failure: String,
}

impl ParkedTemplates {
    pub(crate) fn failure(world: &World) -> Option<String> {
        let failure = &world.resource::<Stored<Self>>()?.0.failure;
        (!failure.is_empty()).then(|| failure.clone())
    }

    pub(crate) fn is_behind(&self) -> bool {
        self.owe_hooks && !self.names.is_empty()
    }
}

impl Hosted {
    fn idle_at(&self, empty_since: Time) -> Time {
        empty_since + if empty_since == self.opened_at { UNUSED_IDLE_AFTER } else { IDLE_AFTER }
    }
}

impl Ctx<'_> {
    fn parked_mut(&mut self) -> &mut ParkedTemplates {
        &mut self.raw.resource_mut(|| Stored(ParkedTemplates::default())).expect("the framework registers it").0
    }

    pub(super) fn record_parked(&mut self, report: ParkedTemplates) {
        let is_upgraded = report.upgraded_to == self.rules.identity();
        let parked = self.parked_mut();
        parked.names = report.names;
        parked.failure = report.failure;
        parked.owe_hooks &= !is_upgraded;
    }

    /// The region has new rules.
    pub(crate) fn await_parked(&mut self) {
        if self.in_force(Change::AwaitedInstances) && self.raw.resource::<Stored<ParkedTemplates>>().is_some() {
            self.parked_mut().owe_hooks = self.rules.has_migration();
        }
    }

    pub(super) fn can_park(&self) -> bool {
        self.plan().is_some_and(|plan| plan.empty_for.is_none() && !plan.is_map)
    }

    /// See [`Address::instance`](crate::mail::envelope::Address::instance).
    pub(crate) fn parking_address(&self) -> Option<u64> {
        let instance = self.raw.instance()?;
        Some(if self.can_park() { instance.serial } else { 0 })
    }

    /// Whether a receiver that is not here may have left with its instance.
    pub(crate) fn may_be_parked(&self, Envelope { to, kind, .. }: &Envelope) -> bool {
        let is_known = to.instance.is_some_and(|serial| serial == 0 || self.hosts(serial));
        self.raw.is_pooled() && !is_known && *kind != Kind::Event
    }

    /// The registry knows where the instance is.
    pub(crate) fn send_stray(&mut self, envelope: Envelope) {
        self.pass(Notice::Stray { envelope, region: self.raw.region().0 }.mail());
    }

    /// If its instance is not here either, that has closed.
    pub(super) fn take_stray(&mut self, mut envelope: Envelope) {
        envelope.to.instance = envelope.to.instance.filter(|serial| self.hosts(*serial)).or(Some(0));
        self.pass(envelope);
    }

    /// When the registry should hear that the instance is idle, unless it has.
    pub(super) fn idle_at(&self, empty_since: Option<Time>) -> Option<Time> {
        if !self.can_park() {
            return None;
        }
        let hosted = self.hosted()?;
        Some(hosted.idle_at(empty_since?)).filter(|at| hosted.reported_idle < Some(*at))
    }

    /// Nothing in the region is about to need the instance.
    fn is_settled(&self) -> bool {
        self.is_drained()
            && !Owed::is_waiting(&self.raw)
            && self.hosted().is_some_and(|hosted| hosted.requests.is_empty() && hosted.seats.is_empty())
            && Store::of(&self.raw).is_none_or(|store| store.index.counts().retrying == 0)
            && Journal::unsent(&self.raw).next().is_none()
    }

    pub(super) fn report_idle(&mut self) {
        let Some(hosted) = self.hosted().filter(|hosted| self.is_open(hosted.info.serial)) else { return };
        if self.idle_at(hosted.empty_since).is_some_and(|at| at <= self.now())
            && self.is_settled()
            && self.post_mail(&Notice::Idle { info: hosted.info.clone() }.mail(), Room::Game).is_ok()
        {
            self.hosted_mut().reported_idle = Some(self.now());
        }
    }

    pub(super) fn park(&mut self, serial: u64) {
        match self.pack(serial) {
            Some(luggage) => {
                self.send_to_parking(luggage, false);
                self.raw.park_instance();
            }
            None => self.pass(Notice::Awake { serial }.mail()),
        }
    }

    fn pack(&mut self, serial: u64) -> Option<Luggage> {
        let hosted = self.hosted()?;
        if !self.is_open(serial) || !self.is_settled() || self.is_skipping {
            return None;
        }
        hosted.empty_since.filter(|since| hosted.idle_at(*since) <= self.now())?;
        // Such an instance keeps its region. Its land can be far too large to encode in a tick.
        if self.raw.land_bytes() > PARKED_MAX_BYTES as u64 {
            return None;
        }
        let mut packed = self.raw.pack_instance();
        // These are large, and the same in every instance.
        packed.resources.retain(|(tag, _)| ![Record::CODE, StoredManifest::CODE].contains(tag));
        packed.timers.retain(|(_, timer)| timer.code != FRAMEWORK_CODE);
        let ends = self.plan()?.lifetime.map(|lifetime| hosted.opened_at + lifetime);
        let due = packed.next_due_ms().map(Time::from_unix_ms).into_iter().chain(ends).min();
        let luggage = Luggage {
            serial,
            due,
            rules: self.rules.identity(),
            map_objects: Record::of(&self.raw)?.map_objects.clone(),
            packed: packed.put(),
            failure: Owed::describe_failures(&self.raw).unwrap_or_default(),
        };
        if let Some(due) = due.filter(|due| *due < self.now() + PARKED_MIN) {
            // It reports again after that timer.
            self.hosted_mut().empty_since = Some(due.max(self.now()) + PARKED_MIN);
            return None;
        }
        // Without assets, `verify` does not look for items in services.
        let is_countable = self.rules.app.goods.is_on || packed.entities.iter().all(|it| it.inventory.items.is_empty());
        let has_room = self.has_room(&News::Started.mail().to, Room::Game);
        (is_countable && has_room && luggage.encode().len() <= PARKED_MAX_BYTES).then_some(luggage)
    }

    pub(super) fn send_to_parking(&mut self, luggage: Luggage, has_failed: bool) {
        self.pass(Notice::Parked { luggage, has_failed }.mail());
        self.pass(News::Standby { region: self.raw.region().0 }.mail());
    }

    /// The region is empty, and has the template's ground.
    pub(super) fn wake(&mut self, info: &InstanceInfo, luggage: Luggage) {
        if let Err(error) = self.attempt_guarded(None, |ctx| ctx.unpack(&luggage)) {
            self.log_failure("waking a parked instance", &error);
            self.send_to_parking(luggage, true);
            return self.raw.end_instance();
        }
        let region = self.raw.region().0;
        self.change_info(|own| own.region = region);
        self.hosted_mut().wakes_at = None;
        self.hosted_mut().empty_since = None;
        self.pass(Notice::Awake { serial: info.serial }.mail());
        if luggage.rules != self.rules.identity() {
            self.rules.upgrade_parked(self);
        }
    }

    fn unpack(&mut self, luggage: &Luggage) -> Result {
        record(self).map_objects.clone_from(&luggage.map_objects);
        let unpacked = Packed::take(&luggage.packed).and_then(|packed| self.raw.unpack_instance(packed));
        unpacked.map_err(|error| Error::Malformed(error.to_string()))
    }
}

impl crate::Rules {
    /// Whether an upgrade to these rules does something that later ones may no longer do.
    pub(super) fn has_migration(&self) -> bool {
        !self.app.hooks.upgraded.is_empty() || !self.app.goods.converted.is_empty()
    }

    /// It changes with every upgrade of the game.
    pub(crate) fn identity(&self) -> u64 {
        marchland_region_core::mix(self.rules_version(), self.content_hash())
    }
}
