//! The registry's side of parking. An idle, persistent instance becomes a record, and gives its region back.
//!
//! ```text
//! region ─ Idle ─▶ registry ─ Park ─▶ region ─ Parked ─▶ registry ─ Wake ─▶ any standby ─ Awake ─▶ registry
//! ```
//!
//! From `Park` until `Awake`, the instance's orders wait in its berth, in sequence. Its content is always in
//! exactly one region, message or record.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::InstanceInfo;
use super::host::Order;
use super::packing::ParkedTemplates;
use super::registry::{self, Registry};
use crate::limits::{INSTANCE_WAIT, INSTANCES_UNPARKED, ROWS_READ_MAX};
use crate::mail::Mail;
use crate::mail::envelope::Envelope;
use crate::record::KEEPER;
use crate::service::Catalogue;
use crate::stored::encode;
use crate::{Bytes, Change, Error, Message, OrRefuse, Result, Schedule, ServiceCtx, Time};

/// Further senders must try again.
const WAITING_MAX_BYTES: usize = 256 * 1024;
/// Timers and upgrades wake instances at this pace, so that they cannot use up the regions.
const WOKEN_PER_SECOND: usize = 16;
const SECOND: Duration = Duration::from_secs(1);
/// The pause after a failure doubles this often, up to about an hour.
const DOUBLINGS_MAX: u32 = 12;

/// Part of the registry's state.
#[derive(Message, Default)]
#[message(name = "MarchlandParking")]
pub(super) struct Parking {
    /// Instances whose content is in a record.
    pub(super) stored: u32,
    /// Those of them that wait for a standby.
    pub(super) waking: u32,
    /// The rules that the parked instances are being given, and the serial that comes next.
    rules: u64,
    upgrading_from: Option<u64>,
    timer_at: Option<Time>,
    /// By template, the instances between `Park` and `Awake`.
    away: BTreeMap<String, u32>,
    /// Whether all of them have been given those rules.
    is_upgraded: bool,
    /// The world's rules, and how often they have changed. Going back gives it the same rules again.
    latest_rules: u64,
    patches: u64,
    /// See [`ParkedTemplates::failure`].
    failure: String,
}

impl Parking {
    fn count_away(&mut self, cx: &mut ServiceCtx<'_>, template: &str, change: i32) {
        let templates = self.away.len();
        let count = self.away.remove(template).unwrap_or(0).saturating_add_signed(change);
        self.away.extend((count > 0).then(|| (template.to_owned(), count)));
        if self.away.len() != templates {
            self.report_away(cx);
        }
    }

    fn report_away(&self, cx: &mut ServiceCtx<'_>) {
        let upgraded_to = if self.is_upgraded { self.rules } else { 0 };
        let names = self.away.keys().cloned().collect();
        let failure = if self.away.is_empty() { String::new() } else { self.failure.clone() };
        let parked = ParkedTemplates { names, upgraded_to, owe_hooks: false, failure };
        registry::order(cx, KEEPER.0, &Order::Record { parked });
    }

    /// Reports the end of an upgrade: no instance is left to wake, or on its way.
    fn review_upgrade(&mut self, cx: &mut ServiceCtx<'_>) {
        let is_at_rest = self.waking == 0 && self.away.values().sum::<u32>() == self.stored;
        let has_ended = self.rules == cx.rules.identity() && self.upgrading_from.is_none() && is_at_rest;
        if has_ended && !self.is_upgraded && cx.in_force(Change::AwaitedInstances) {
            self.is_upgraded = true;
            self.report_away(cx);
        }
    }
}

/// The content of an instance. As a row, it is keyed by the serial.
#[derive(Message)]
#[message(name = "MarchlandLuggage")]
pub(crate) struct Luggage {
    pub(super) serial: u64,
    pub(super) due: Option<Time>,
    pub(super) rules: u64,
    pub(super) map_objects: BTreeSet<u64>,
    pub(crate) packed: Bytes,
    pub(super) failure: String,
}

/// By serial, because a despawned instance has lost its name but must still wake to close.
#[derive(Message)]
#[message(name = "MarchlandBerth")]
pub(crate) struct Berth {
    info: InstanceInfo,
    phase: Phase,
    due: Option<Time>,
    rules: u64,
    failures: u32,
    pub(crate) orders: Vec<Order>,
    /// [`Parking::patches`] when it was stored.
    patches: u64,
}

#[derive(Message, PartialEq)]
#[message(name = "MarchlandBerthPhase")]
enum Phase {
    /// Its region has yet to answer `Park` or `Wake`.
    Moving,
    Stored,
    Waking,
    /// The berth stays, so that messages to the instance's entities can find its new region.
    Awake,
}

/// The first instance that was parked from a region. Messages from before behaviour 6 name only that region.
#[derive(Message)]
#[message(name = "MarchlandFirstParked")]
struct FirstParked {
    serial: u64,
}

/// The instances that have a timer, by its time.
#[derive(Message)]
#[message(name = "MarchlandBerthDue")]
struct Due {
    at: Time,
    serial: u64,
}

/// The queue for standbys, by the time of joining it.
#[derive(Message)]
#[message(name = "MarchlandBerthWaking")]
struct Waking {
    since: Time,
    serial: u64,
}

#[derive(Message)]
#[message(name = "MarchlandParkingNotice")]
#[expect(clippy::large_enum_variant, reason = "it is encoded at once")]
pub(crate) enum Notice {
    /// The registry's own timer.
    Tick,
    Idle {
        info: InstanceInfo,
    },
    /// If it `has_failed`, this answers `Wake`.
    Parked {
        luggage: Luggage,
        has_failed: bool,
    },
    /// A region has a message for an entity that is not there.
    Stray {
        envelope: Envelope,
        region: u32,
    },
    /// It also answers a `Park` that came too late.
    Awake {
        serial: u64,
    },
}

#[derive(Message)]
#[message(name = "MarchlandBerthOverdue")]
struct Overdue {
    serial: u64,
}

impl Berth {
    /// Players should not wait long, but messages can.
    fn refuse_visitors(&mut self, cx: &mut ServiceCtx<'_>, reason: &'static str) {
        self.orders.retain(|order| {
            let Order::Enter { request, .. } = order else { return true };
            request.refuse(cx, &Error::Refused(reason.into()));
            false
        });
    }
}

impl Notice {
    pub(crate) fn mail(&self) -> Mail {
        Mail::new::<Registry, _>("", self)
    }
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue
        .built_in(hear)
        .built_in(give_up)
        .row::<Luggage>()
        .row::<Berth>()
        .row::<Due>()
        .row::<Waking>()
        .row::<FirstParked>();
}

/// These rows can be larger than a game's.
fn put<R: Message>(cx: &mut ServiceCtx<'_>, serial: u64, row: &R) -> Result {
    cx.write(cx.row_key::<R>(serial)?, Some(encode(row).into()));
    Ok(())
}

fn need<R: Message>(cx: &ServiceCtx<'_>, serial: u64) -> Result<R> {
    cx.row(serial)?.or_refuse("a parked instance has lost a row")
}

fn berth_in_use(cx: &ServiceCtx<'_>, serial: u64) -> Result<Option<Berth>> {
    Ok(cx.row::<Berth>(serial)?.filter(|berth| berth.phase != Phase::Awake))
}

/// An instance has lost its name.
pub(super) fn forget(cx: &mut ServiceCtx<'_>, serial: u64) -> Result {
    let is_awake = cx.row::<Berth>(serial)?.is_some_and(|berth| berth.phase == Phase::Awake);
    if is_awake { cx.remove_row::<Berth>(serial) } else { Ok(()) }
}

/// Sends an order to an instance, and wakes that first if it is parked.
pub(super) fn order(cx: &mut ServiceCtx<'_>, registry: &mut Registry, info: &InstanceInfo, order: Order) -> Result {
    let Some(mut berth) = berth_in_use(cx, info.serial)? else {
        registry::order(cx, info.region, &order);
        return Ok(());
    };
    if berth.encode().len() > WAITING_MAX_BYTES && !matches!(order, Order::Close { .. }) {
        return Err(Error::Congested);
    }
    let limit = cx.rules.app.templates.per_world;
    if let Order::Enter { request, .. } = &order
        && berth.phase != Phase::Moving
        && registry.hosted() >= limit
    {
        request.refuse(cx, &Error::Refused(format!("the world has reached its limit of {limit} instances").into()));
        return Ok(());
    }
    let is_visit = |order: &Order| matches!(order, Order::Enter { .. });
    if is_visit(&order) && !berth.orders.iter().any(is_visit) {
        let overdue = Overdue { serial: info.serial };
        cx.start_timer(give_up, info.serial, Schedule::at(cx.now() + INSTANCE_WAIT), overdue)?;
    }
    berth.orders.push(order);
    wake(cx, registry, berth)
}

fn give_up(cx: &mut ServiceCtx<'_>, _: &mut Registry, Overdue { serial }: Overdue) -> Result {
    let Some(mut berth) = berth_in_use(cx, serial)? else { return Ok(()) };
    berth.refuse_visitors(cx, "no server had room for another instance in time");
    put(cx, serial, &berth)
}

fn wake(cx: &mut ServiceCtx<'_>, registry: &mut Registry, mut berth: Berth) -> Result {
    let serial = berth.info.serial;
    if berth.phase != Phase::Stored {
        return put(cx, serial, &berth);
    }
    berth.due.take().map_or(Ok(()), |at| cx.remove_row::<Due>((at, serial)))?;
    if let Some(region) = registry.standbys.pop_first() {
        send(cx, registry, berth, region)?;
    } else {
        registry.parking.waking += 1;
        cx.put_row((cx.now(), serial), &Waking { since: cx.now(), serial })?;
        put(cx, serial, &Berth { phase: Phase::Waking, ..berth })?;
    }
    registry::want_regions(cx, registry, false)
}

/// Gives a free region to the instance that has waited longest. Returns whether there was one.
pub(super) fn use_standby(cx: &mut ServiceCtx<'_>, registry: &mut Registry, region: u32) -> Result<bool> {
    if registry.parking.waking == 0 {
        return Ok(false);
    }
    let Waking { since, serial } = cx.rows((), 1)?.pop().or_refuse("a waking instance has no row")?;
    registry.parking.waking -= 1;
    cx.remove_row::<Waking>((since, serial))?;
    send(cx, registry, need(cx, serial)?, region).map(|()| true)
}

fn send(cx: &mut ServiceCtx<'_>, registry: &mut Registry, mut berth: Berth, region: u32) -> Result {
    let serial = berth.info.serial;
    let mut luggage: Luggage = need(cx, serial)?;
    if berth.patches != registry.parking.patches {
        luggage.rules = 0;
    }
    cx.remove_row::<Luggage>(serial)?;
    registry.parking.stored -= 1;
    berth.info.region = region;
    registry::set_region(cx, &berth.info, region)?;
    registry::order(cx, region, &Order::Wake { info: berth.info.clone(), luggage, rules: cx.rules.identity() });
    put(cx, serial, &Berth { phase: Phase::Moving, ..berth })
}

fn hear(cx: &mut ServiceCtx<'_>, registry: &mut Registry, notice: Notice) -> Result {
    take(cx, registry, notice).map(|()| registry.parking.review_upgrade(cx))
}

fn take(cx: &mut ServiceCtx<'_>, registry: &mut Registry, notice: Notice) -> Result {
    match notice {
        Notice::Tick => wake_due(cx, registry),
        Notice::Idle { info } => {
            let serial = info.serial;
            let is_crowded = registry.hosted() > INSTANCES_UNPARKED.min(cx.rules.app.templates.per_world / 2);
            if !is_crowded || registry::current(cx, &info)?.is_none() || berth_in_use(cx, serial)?.is_some() {
                return Ok(());
            }
            if cx.row::<FirstParked>(info.region)?.is_none() {
                cx.put_row(info.region, &FirstParked { serial })?;
            }
            registry.parking.count_away(cx, &info.template, 1);
            registry::order(cx, info.region, &Order::Park { serial });
            put(
                cx,
                serial,
                &Berth { info, phase: Phase::Moving, due: None, rules: 0, failures: 0, orders: Vec::new(), patches: 0 },
            )
        }
        Notice::Parked { luggage, has_failed } => store(cx, registry, &luggage, has_failed),
        Notice::Awake { serial } => {
            let mut berth = Berth { phase: Phase::Awake, ..need(cx, serial)? };
            registry.parking.count_away(cx, &berth.info.template, -1);
            berth.orders.drain(..).for_each(|order| registry::order(cx, berth.info.region, &order));
            match registry::current(cx, &berth.info)? {
                Some(_) => put(cx, serial, &berth),
                None => cx.remove_row::<Berth>(serial),
            }
        }
        Notice::Stray { mut envelope, region } => {
            let first = cx.row::<FirstParked>(region)?.map_or(0, |first| first.serial);
            if let Some(Berth { info, .. }) = cx.row(*envelope.to.instance.get_or_insert(first))? {
                return order(cx, registry, &info, Order::Stray { envelope });
            }
            registry::order(cx, region, &Order::Stray { envelope });
            Ok(())
        }
    }
}

fn store(cx: &mut ServiceCtx<'_>, registry: &mut Registry, luggage: &Luggage, has_failed: bool) -> Result {
    let &Luggage { serial, due, rules, .. } = luggage;
    let mut berth = Berth { phase: Phase::Stored, due, rules, patches: registry.parking.patches, ..need(cx, serial)? };
    registry.parking.stored += 1;
    registry::set_region(cx, &berth.info, 0)?;
    put(cx, serial, luggage)?;
    if !luggage.failure.is_empty() && registry.parking.failure.is_empty() && rules == cx.rules.identity() {
        registry.parking.failure = format!("in a parked instance of {}, {}", berth.info.template, luggage.failure);
        registry.parking.report_away(cx);
    }
    if has_failed {
        berth.due = Some(cx.now() + SECOND * (1 << berth.failures));
        berth.failures = DOUBLINGS_MAX.min(berth.failures + 1);
        berth.refuse_visitors(cx, "the instance cannot be opened right now; try again");
    } else if !berth.orders.is_empty() || needs_upgrade(cx, &registry.parking, &berth) {
        return wake(cx, registry, berth);
    }
    if let Some(at) = berth.due {
        cx.put_row((at, serial), &Due { at, serial })?;
        set_timer(cx, &mut registry.parking, at)?;
    }
    put(cx, serial, &berth)
}

/// Other changes can wait for the next visit, but the next version of the game may no longer have a hook, and
/// the instance may now have to close.
fn needs_upgrade(cx: &ServiceCtx<'_>, parking: &Parking, berth: &Berth) -> bool {
    let has_migration = cx.rules.has_migration();
    let plan = cx.rules.app.templates.named(&berth.info.template);
    (berth.rules != cx.rules.identity() || berth.patches != parking.patches)
        && plan.is_ok_and(|(_, plan)| has_migration || plan.empty_for.or(plan.lifetime).is_some())
}

/// The world may have new rules.
pub(super) fn begin_upgrade(cx: &mut ServiceCtx<'_>, parking: &mut Parking) -> Result {
    if cx.in_force(Change::AwaitedInstances) && parking.latest_rules != cx.rules.identity() {
        parking.patches += u64::from(parking.latest_rules != 0);
        parking.latest_rules = cx.rules.identity();
        parking.is_upgraded = false;
        parking.failure.clear();
    }
    // The region ignores the reports that arrive before its own upgrade.
    if !parking.away.is_empty() {
        parking.report_away(cx);
    }
    if parking.stored == 0 && cx.in_force(Change::AwaitedInstances) {
        parking.rules = cx.rules.identity();
    }
    if parking.stored == 0 || parking.rules == cx.rules.identity() {
        return Ok(());
    }
    parking.rules = cx.rules.identity();
    parking.upgrading_from = Some(0);
    set_timer(cx, parking, cx.now() + SECOND)
}

fn set_timer(cx: &mut ServiceCtx<'_>, parking: &mut Parking, at: Time) -> Result {
    if parking.timer_at.is_some_and(|set| set <= at) {
        return Ok(());
    }
    parking.timer_at = Some(at);
    cx.start_timer(hear, "", Schedule::at(at), Notice::Tick)
}

fn wake_due(cx: &mut ServiceCtx<'_>, registry: &mut Registry) -> Result {
    let room = WOKEN_PER_SECOND.saturating_sub(registry.parking.waking as usize);
    let timers = cx.rows::<Due>((), room + 1)?;
    let mut serials = BTreeSet::from_iter(timers.iter().take(room).filter(|it| it.at <= cx.now()).map(|it| it.serial));
    let next_due = timers.get(serials.len()).map(|it| it.at);
    if let Some(from) = registry.parking.upgrading_from.take() {
        for (at, berth) in (1..).zip(cx.rows::<Berth>(from, ROWS_READ_MAX)?) {
            if at == ROWS_READ_MAX || serials.len() == room {
                registry.parking.upgrading_from = Some(berth.info.serial);
                break;
            }
            serials.extend(needs_upgrade(cx, &registry.parking, &berth).then_some(berth.info.serial));
        }
    }
    serials.into_iter().try_for_each(|serial| wake(cx, registry, need(cx, serial)?))?;
    registry.parking.timer_at = None;
    let next = registry.parking.upgrading_from.map(|_| cx.now()).or(next_due);
    next.map_or(Ok(()), |at| set_timer(cx, &mut registry.parking, at.max(cx.now() + SECOND)))
}
