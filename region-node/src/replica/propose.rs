//! Decides what the owner proposes next: a tick, sleep, or nothing.

use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::CallAnswer;
use marchland_proto::storage::{AdminOrder, Genesis, RegionEntry, Sleep, StateCheck, TickEntry, region_entry};
use marchland_region_core::{Game, entry_format};
use marchland_types::behaviour::{Change, is_bare};
use marchland_types::{CharacterId, Tick, planted};
use tokio::sync::oneshot;

use super::Replica;
use super::publish::Source;
use crate::divergence::{Point, with_check};
use crate::pace::{IDLE, Next, TICK, WATCHED};
use crate::region_time::RegionTime;

/// How soon a region of a new owner falls asleep if nobody wants anything of it: edges that served players there have
/// come by then.
const SOON: Duration = Duration::from_millis(500);
/// A new region sleeps as soon as it has exchanged its first messages, because the next ones wait for its turn.
const NEW_UNTIL: Tick = Tick(8);
/// Longest rest of a sleeping region's ticker: clocks may be set meanwhile.
const REST_MAX_MS: u64 = 10_000;
/// Rest of one that does not know the clock of the world yet.
const REST_UNKNOWN: Duration = Duration::from_secs(1);
/// How long a region waits for the world's downtime before it wakes without. The nodes compare it every two seconds.
const DOWNTIME_WITHIN: Duration = Duration::from_secs(3);

impl<G: Game> Replica<G> {
    /// What the ticker does next.
    pub(crate) fn next(&mut self) -> Next {
        self.look_at_arrivals();
        if !self.is_owner() {
            return Next::NotOwner;
        }
        if self.region.genesis_entry().is_none() {
            let behaviour = self.first_behaviour();
            let genesis = Genesis { behaviour, secret: self.secret(behaviour), ..self.genesis.clone() };
            return self.propose(region_entry::Body::Genesis(genesis), TICK);
        }
        if self.region.awaited_rules().is_some() {
            // It has no effect, and its members tell with their answers how they are. What came in waits.
            return self.propose(region_entry::Body::Tick(TickEntry::default()), TICK);
        }
        if self.hold.is_some() {
            return Next::Wait;
        }
        if self.region.is_outdated() {
            return self.migrate();
        }
        let ((now, clock_ms), region_ms) = ((self.now)(), self.region.now_ms());
        if region_ms == 0 && clock_ms.is_none() {
            // Its time begins with the clock of the world, which will be known soon.
            return Next::Wait;
        }
        let (mut wanted, late) = (self.is_wanted(), self.percent() < 100);
        let asleep_until_ms = self.region.asleep_until_ms();
        if let Some(until_ms) = asleep_until_ms
            && !wanted
        {
            match clock_ms {
                None => return Next::Sleep(REST_UNKNOWN),
                Some(now_ms) if now_ms < until_ms => {
                    return Next::Sleep(Duration::from_millis((until_ms - now_ms).min(REST_MAX_MS)));
                }
                // A timer runs down.
                Some(_) => wanted = true,
            }
        }
        let behaviour = self.region.world().behaviour();
        let known_downtime_ms = self.region.world().downtime_ms();
        let downtime_ms = if Change::PausedDowntime.is_in(behaviour) { (self.downtime)() } else { Some(0) };
        if downtime_ms.is_some() {
            self.awaits_downtime_since = None;
        } else if asleep_until_ms.is_some() && now < *self.awaits_downtime_since.get_or_insert(now) + DOWNTIME_WITHIN {
            return Next::Wait;
        }
        if asleep_until_ms.is_none() {
            self.asked_at = None;
        } else if !self.has_heard_neighbours(now) {
            return Next::Wait;
        }
        // An outage that it has leapt over must be on record before it sleeps, or its waking would count it again.
        let is_outdated = downtime_ms != Some(known_downtime_ms);
        if wanted {
            if self.has_guests() || self.region.tick() >= NEW_UNTIL {
                self.wanted_at = Some(now);
            }
        } else if self.falls_asleep {
            // Its entry is on its way.
            return Next::Wait;
        } else if asleep_until_ms.is_none()
            && region_ms > 0
            && (is_outdated || self.time.leaps(region_ms, clock_ms, late))
        {
            // A tick first: deadlines do not count the leap, and would count the sleep.
        } else if self.wanted_at.is_none() && now < self.owner_since + SOON {
            // It need not tick for nobody: edges that served players here come soon.
            return Next::Wait;
        } else if self.wanted_at.is_none_or(|at| now >= at + IDLE) {
            self.falls_asleep = true;
            let wake_at_ms = self.region.next_due_ms().unwrap_or(u64::MAX);
            let now_ms = if region_ms == 0 { clock_ms.unwrap_or(0) } else { self.time.newest_ms(region_ms) };
            return self.propose(region_entry::Body::Sleep(Sleep { wake_at_ms, now_ms }), TICK);
        }
        self.falls_asleep = false;
        if self.orphans.is_due(self.region.tick()) {
            self.detach_orphans();
        }
        // A delivery does not wait for a slow tick, so this one may be early.
        if let Some(at) = self.slow_since {
            self.time.comes_after(now.saturating_sub(at).clamp(TICK, WATCHED).as_millis() as u64);
        }
        if let Some(order) = self.calls.next(self.region.tick()) {
            self.backlog.order(order);
        }
        let region = &self.region;
        let must_wait = |character| self.shares.must_wait(CharacterId(character));
        let mut tick = self.backlog.take(|order| region.awaits_admission(order), must_wait);
        let time = match asleep_until_ms {
            None if region_ms > 0 => self.time.next(region_ms, clock_ms, late),
            _ => self.time.wake(region_ms, clock_ms),
        };
        (tick.now_ms, tick.leap_ms) = (time.now_ms, time.leap_ms);
        // Planted: region time follows the clock, at up to twenty times the speed.
        if let Some(clock_ms) = clock_ms
            && planted!("time-chases-clock")
        {
            (tick.now_ms, tick.leap_ms) = (clock_ms, 0);
        }
        if is_outdated {
            tick.downtime_ms = downtime_ms;
        }
        tick.secret = self.secret(behaviour);
        tick.view_radius_m = self.hub.view_radius_m();
        tick.ghosts = self.logged_ghosts.shrink(self.region.world(), tick.now_ms, self.outlets.ghosts.take());
        // The hash after that tick, not of now: a cut may have come since. None is remembered after a restart: then 0,
        // unchecked.
        tick.build = self.provenance.build;
        tick.checked_tick = self.region.tick().0;
        tick.checked_hash = self.region.hash_after(self.region.tick()).unwrap_or(0);
        // A character near a border may come over it with the next tick, and a delivery may bring a player with this
        // one.
        let expects_players = self.region.sees_life() || !self.deliveries.is_empty();
        let slow = self.may_sleep() && self.region.world().session_count() == 0 && !expects_players;
        if self.slow_since.is_some() != slow {
            self.rate.restart((self.now)().0);
        }
        self.slow_since = slow.then_some(now);
        let then = if slow { WATCHED } else { TICK };
        self.time.comes_after(then.as_millis() as u64);
        self.propose(region_entry::Body::Tick(tick), then)
    }

    /// An earlier release may have planned this region with a behaviour that is outdated now.
    fn first_behaviour(&self) -> u32 {
        let oldest = self.region.game().oldest_behaviour();
        if is_bare(oldest) { self.genesis.behaviour } else { self.genesis.behaviour.max(oldest) }
    }

    fn migrate(&mut self) -> Next {
        if std::mem::replace(&mut self.migrates, true) {
            return Next::Wait;
        }
        let (from, to) = (self.region.world().behaviour(), self.region.game().oldest_behaviour());
        tracing::info!(group = %self.group, from, to, "migrating the region to a newer behaviour");
        Next::Propose(self.region.migration().into(), TICK)
    }

    fn secret(&self, behaviour: u32) -> Bytes {
        if Change::SecretChance.is_in(behaviour) { self.secrets.next() } else { Bytes::new() }
    }

    fn propose(&self, body: region_entry::Body, then: Duration) -> Next {
        let is_new = self.region.genesis_entry().is_none();
        let format = entry_format(if is_new { self.first_behaviour() } else { self.region.world().behaviour() });
        // No further tick will carry the hash of the last one.
        let check = matches!(body, region_entry::Body::Sleep(_)).then(|| {
            let Point { index, hash, .. } = self.outlets.agreement.history().latest();
            StateCheck { index: index.0, hash, build: self.provenance.build, is_unpublished: false }
        });
        Next::Propose(with_check(&RegionEntry { format, body: Some(body) }, check), then)
    }

    /// Only where there are other regions: a world that has one is never without a client that looks at it for long.
    pub(super) fn may_sleep(&self) -> bool {
        let world = self.region.world();
        world.map().1.len() > 1 || world.is_spare() || world.is_pooled()
    }

    /// Whether anybody wants anything of the region now.
    fn is_wanted(&self) -> bool {
        self.has_guests() || !self.backlog.is_empty() || !self.deliveries.is_empty() || self.region.is_busy()
    }

    fn has_guests(&self) -> bool {
        !self.may_sleep()
            || self.region.world().session_count() > 0
            || self.hub.is_followed()
            || !self.calls.is_empty()
            || self.outlets.ghosts.are_lively()
    }

    /// A tick that was taken is not, or may not be, committed. Everything that may be missing is asked for again.
    pub(crate) fn stumble(&mut self) {
        self.look_at_arrivals();
        if self.is_owner() {
            self.backlog.clear();
            self.deliveries.clear();
            self.calls.abandon();
            self.falls_asleep = false;
            self.migrates = false;
            self.time = RegionTime::default();
            self.hub.gone(Some(self.me));
        }
    }

    fn detach_orphans(&mut self) {
        let sessions = self.region.attached_sessions();
        let (hub, source) = (&self.hub, Source(&self.region));
        let attached = sessions.map(|attach| (attach, hub.is_served(attach.0, &source)));
        for order in self.orphans.sweep(attached) {
            tracing::info!(group = %self.group, character = order.character, "no edge serves this session any more");
            self.backlog.detach(order);
        }
    }

    pub(crate) fn call(&mut self, order: AdminOrder, since: Option<Tick>, caller: oneshot::Sender<CallAnswer>) {
        if self.is_owner() {
            self.calls.add(order, since, self.region.tick(), caller);
        }
    }
}
