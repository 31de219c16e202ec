//! The built-in service that knows which region hosts which instance. It has one key, so one log decides every name.
//!
//! ```text
//! caller ─ Request ─▶ registry ─ Open or Enter ─▶ region ─ Lead ─▶ home ─▶ the character's region ─ handoff ─▶ region
//!                        ▲──── Report, Closed, Standby ──┘
//! ```
//!
//! Seats are the region's business, and so is the reply. A request that reaches an instance which has closed comes back
//! behind its `Closed`, and opens a new one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use marchland_types::planted;

use super::host::Order;
use super::parking::{self, Parking};
use super::{EntryRefused, InstanceInfo, InstanceState};
use crate::delivery::Carrier;
use crate::limits::{INSTANCE_WAIT, PARAMETERS_MAX_BYTES};
use crate::mail::instance::{Name, REGISTRY, Relay, Request};
use crate::mail::{Content, Letter, Mail, ReplyTo, check_key};
use crate::service::Catalogue;
use crate::stored::encode;
use crate::{Change, CharacterId, Error, Message, OrRefuse, Result, Schedule, ServiceCtx, Time, To};

/// How often the registry asks again for more regions, and looks for instances that have waited too long.
const TEND_EVERY: Duration = Duration::from_secs(1);
/// Waiting instances that one handler gives up. Each takes a read.
const EXPIRED_AT_ONCE: usize = 32;
/// Regions that are requested at a time for parked instances. Regions are never removed, and a burst soon frees some.
const WAKING_AT_ONCE: u32 = 16;
/// Each takes a read.
const SEARCHED_AT_ONCE: usize = 64;

const _: () = assert!(Registry::CODE == REGISTRY);

#[derive(Message, Default)]
#[message(name = "MarchlandInstances")]
pub(crate) struct Registry {
    last_serial: u64,
    /// Instances, including the waiting and the parked ones.
    open: u32,
    waiting: u32,
    /// Regions that have ever reported.
    pub(super) regions: BTreeSet<u32>,
    pub(super) standbys: BTreeSet<u32>,
    /// An operator's override of the game's number.
    pub(super) standbys_wanted: Option<u32>,
    is_tending: bool,
    /// The maps that an operator has closed.
    pub(super) closed: BTreeSet<String>,
    pub(super) parking: Parking,
    /// The templates that have been given a character's id as an instance's.
    pub(super) personal: BTreeSet<u32>,
}

impl Registry {
    /// The instances that count towards the world's limit.
    pub(super) fn hosted(&self) -> u32 {
        self.open.saturating_sub(self.parking.stored)
    }

    fn is_personal(&self, cx: &ServiceCtx<'_>, info: &InstanceInfo) -> bool {
        let is_marked = cx.rules.app.templates.named(&info.template).is_ok_and(|it| self.personal.contains(&it.0));
        let number = info.id.strip_prefix("character ").or(is_marked.then_some(info.id.as_str()));
        cx.in_force(Change::PersonalKeys) && number.is_some_and(|number| number.parse::<u64>().is_ok())
    }
}

/// The row of an instance, under its template's name and its id.
#[derive(Message)]
#[message(name = "MarchlandInstanceEntry")]
pub(crate) struct Entry {
    pub(super) info: InstanceInfo,
    opened_by: Option<CharacterId>,
    /// Those that wait with it for a region. The first has its parameters.
    pub(crate) requests: Vec<Request>,
}

/// The queue for standbys, by serial.
#[derive(Message)]
#[message(name = "MarchlandInstanceWait")]
struct Wait {
    template: String,
    id: String,
    until: Time,
}

/// The instances that a character has opened, by its id.
#[derive(Message, Default)]
#[message(name = "MarchlandInstancesOpened")]
struct Opened {
    count: u32,
}

#[derive(Message)]
#[message(name = "MarchlandDespawn")]
pub(super) struct Despawn {
    pub(super) name: Name,
}

/// Repeats the erasures from before a template was known to be personal.
#[derive(Message)]
#[message(name = "MarchlandDespawnErased")]
struct DespawnErased {
    template: u32,
    /// The id at which the next page starts.
    from: String,
}

impl DespawnErased {
    fn schedule(self, cx: &mut ServiceCtx<'_>) -> Result {
        cx.start_timer(despawn_erased, self.template, crate::Schedule::at(cx.now()), self)
    }
}

/// What regions and the registry's own timer send.
#[derive(Message)]
#[message(name = "MarchlandInstanceNews")]
pub(crate) enum News {
    /// The world has these rules now.
    Started,
    Tend,
    Standby {
        region: u32,
    },
    Report {
        info: InstanceInfo,
    },
    Closed {
        info: InstanceInfo,
    },
}

impl News {
    pub(crate) fn mail(&self) -> Mail {
        Mail::new::<Registry, _>("", self)
    }
}

impl Request {
    /// Fails the request, and tells its other members why.
    pub(super) fn refuse(&self, carrier: &mut impl Carrier, error: &Error) {
        let reason = carrier.rules_and_time().0.for_player(error.clone(), carrier.world_behaviour()).to_string();
        let event = Letter::new(Content::Event, EntryRefused::CODE, EntryRefused { reason }.encode().into());
        let is_caller =
            |id: &CharacterId| matches!(self.reply_to, ReplyTo::Session { character, .. } if character == *id);
        self.ids().filter(|id| !is_caller(id)).for_each(|id| carrier.pass(event.clone().mail(To::if_online(id))));
        // Planted: a refused request is dropped.
        if !planted!("entry-not-refunded") {
            carrier.fail(self.mail(), error);
        }
    }
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(request).built_in(despawn).built_in(despawn_erased).built_in(relay).built_in(hear);
    parking::register(catalogue);
    catalogue.row::<Entry>().row::<Wait>().row::<Opened>();
}

pub(super) fn find(cx: &ServiceCtx<'_>, name: &Name) -> Result<Option<Entry>> {
    check_key(&name.id)?;
    find_row(cx, cx.rules.app.templates.get(name.template)?.name, &name.id)
}

/// The row of a renamed map has its old name until its region has reported the new one.
pub(super) fn find_row(cx: &ServiceCtx<'_>, template: &str, id: &str) -> Result<Option<Entry>> {
    match cx.rules.app.templates.named(template) {
        Ok((_, plan)) if plan.is_map && template == id => {
            plan.names().find_map(|name| cx.row((name, name)).transpose()).transpose()
        }
        Ok(_) | Err(_) => cx.row((template, id)),
    }
}

pub(super) fn need(cx: &ServiceCtx<'_>, name: &Name) -> Result<Entry> {
    let template = cx.rules.app.templates.get(name.template)?.name;
    find(cx, name)?.or_refuse(format!("there is no instance {:?} of template {template}", name.id))
}

pub(crate) fn serial_of(cx: &ServiceCtx<'_>, name: &Name) -> Result<u64> {
    Ok(need(cx, name)?.info.serial)
}

fn store(cx: &mut ServiceCtx<'_>, entry: &Entry) -> Result {
    cx.put_row((&entry.info.template, &entry.info.id), entry)
}

pub(super) fn order(cx: &mut ServiceCtx<'_>, region: u32, order: &Order) {
    cx.post_to_region(region, Content::Instance, encode(order));
}

pub(super) fn request(cx: &mut ServiceCtx<'_>, registry: &mut Registry, request: Request) -> Result {
    if !cx.moves.enclosed.is_empty() {
        return Err(Error::Misused("an entry to an instance cannot enclose goods; burn the fee instead"));
    }
    if cx.mail.is_personal && registry.personal.insert(request.name.template) {
        DespawnErased { template: request.name.template, from: String::new() }.schedule(cx)?;
    }
    let (reply_to, fallback) = cx.defer_reply();
    let mut request = Request { reply_to, fallback, ..request };
    if let Some(map) = cx.rules.app.templates.get(request.name.template).ok().filter(|plan| plan.is_map) {
        map.name.clone_into(&mut request.name.id);
        if map.is_removed() || request.members.is_some() && map.names().any(|name| registry.closed.contains(name)) {
            request.refuse(cx, &super::map_changes::CLOSED);
            return Ok(());
        }
    }
    let mut entry =
        match find(cx, &request.name).and_then(|found| found.map_or_else(|| create(cx, registry, &request), Ok)) {
            Err(error @ (Error::Refused(_) | Error::Invalid(_) | Error::Limit { .. })) if !cx.is_missing_reads() => {
                request.refuse(cx, &error);
                return Ok(());
            }
            found => found?,
        };
    if entry.info.state != InstanceState::Waiting {
        return parking::order(cx, registry, &entry.info, Order::Enter { serial: entry.info.serial, request });
    }
    entry.requests.push(request);
    // The lowest numbers were placed one after the other, so they are spread evenly over the nodes.
    match registry.standbys.pop_first() {
        Some(region) => open(cx, registry, entry, region)?,
        None => {
            if entry.requests.len() == 1 {
                registry.waiting += 1;
                let InstanceInfo { template, id, serial, .. } = entry.info.clone();
                cx.put_row(serial, &Wait { template, id, until: cx.now() + INSTANCE_WAIT })?;
            }
            store(cx, &entry)?;
        }
    }
    want_regions(cx, registry, false)
}

/// Checks a new instance, and counts it. It has no effect if it fails.
fn create(cx: &mut ServiceCtx<'_>, registry: &mut Registry, request: &Request) -> Result<Entry> {
    let (templates, Request { name, parameters, members, .. }) = (&cx.rules.app.templates, request);
    let plan = templates.get(name.template)?;
    Error::check_limit(parameters.len(), PARAMETERS_MAX_BYTES, || "the bytes of the parameters".into())?;
    (!name.id.contains(char::is_control)).or_refuse("the id of an instance must not contain control characters")?;
    (plan.check)(parameters)?;
    let count = members.as_ref().map_or(0, |members| members.ids.len());
    (count <= plan.players_max as usize).or_refuse(format!("there is room for only {} players", plan.players_max))?;
    (plan.is_map || registry.hosted() < templates.per_world)
        .or_refuse(format!("the world has reached its limit of {} instances", templates.per_world))?;
    let first = members.as_ref().and_then(|members| members.ids.first().copied());
    let opened_by = if plan.is_map { None } else { cx.caller().ok().map(|caller| caller.id).or(first) };
    let (mut serial, mut id) = (registry.last_serial.max(cx.conditions.era.serial_floor()) + 1, name.id.clone());
    if id.is_empty() {
        // The rules may have chosen a number as an id.
        while find(cx, &Name { id: serial.to_string(), ..*name })?.is_some() {
            serial += 1;
        }
        id = serial.to_string();
    }
    let text = |value: serde_json::Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let fields = plan.parameters.to_json(parameters)?.as_object().cloned().unwrap_or_default();
    let parameters = fields.into_iter().map(|(field, value)| (field, text(value))).collect();
    if let Some(character) = opened_by {
        let Opened { count } = cx.row(character)?.unwrap_or_default();
        (count < templates.per_character)
            .or_refuse(format!("a character can have at most {} instances open", templates.per_character))?;
        cx.put_row(character, &Opened { count: count + 1 })?;
    }
    (registry.last_serial, registry.open) = (serial, registry.open + 1);
    let (template, state, properties) = (plan.name.to_owned(), InstanceState::Waiting, BTreeMap::new());
    let info = InstanceInfo { template, id, serial, region: 0, state, players: 0, parameters, properties };
    Ok(Entry { info, opened_by, requests: Vec::new() })
}

fn open(cx: &mut ServiceCtx<'_>, registry: &Registry, mut entry: Entry, region: u32) -> Result {
    (entry.info.region, entry.info.state) = (region, InstanceState::Opening);
    let requests = std::mem::take(&mut entry.requests);
    let parameters = requests.first().map(|first| first.parameters.clone()).unwrap_or_default();
    let is_personal = registry.is_personal(cx, &entry.info);
    order(cx, region, &Order::Open { info: entry.info.clone(), parameters, requests, is_personal });
    store(cx, &entry)
}

/// Frees an instance's name, and refuses the requests that wait with it.
pub(super) fn remove(cx: &mut ServiceCtx<'_>, registry: &mut Registry, entry: &Entry, reason: &'static str) -> Result {
    entry.requests.iter().for_each(|request| request.refuse(cx, &Error::Refused(reason.into())));
    if entry.info.state == InstanceState::Waiting {
        registry.waiting -= 1;
        cx.remove_row::<Wait>(entry.info.serial)?;
    }
    if let Some(character) = entry.opened_by {
        match cx.row::<Opened>(character)? {
            Some(Opened { count: count @ 2.. }) => cx.put_row(character, &Opened { count: count - 1 })?,
            _ => cx.remove_row::<Opened>(character)?,
        }
    }
    registry.open -= 1;
    parking::forget(cx, entry.info.serial)?;
    cx.remove_row::<Entry>((&entry.info.template, &entry.info.id))
}

pub(super) fn despawn(
    cx: &mut ServiceCtx<'_>,
    registry: &mut Registry,
    Despawn { name }: Despawn,
) -> Result<InstanceInfo> {
    let entry = need(cx, &name)?;
    remove(cx, registry, &entry, "the instance was despawned")?;
    if entry.info.state != InstanceState::Waiting {
        let is_personal = registry.is_personal(cx, &entry.info);
        parking::order(cx, registry, &entry.info, Order::Close { serial: entry.info.serial, is_personal })?;
    }
    Ok(entry.info)
}

fn despawn_erased(cx: &mut ServiceCtx<'_>, _: &mut Registry, page: DespawnErased) -> Result {
    let DespawnErased { template, from } = page;
    let Ok(plan) = cx.rules.app.templates.get(template) else { return Ok(()) };
    let mut entries = cx.rows::<Entry>((plan.name, from), SEARCHED_AT_ONCE + 1)?;
    entries.retain(|entry| entry.info.template == plan.name);
    for id in cx.erased_among(entries.iter().take(SEARCHED_AT_ONCE).map(|entry| &*entry.info.id))? {
        cx.post_always(&Mail::new::<Registry, _>("", &Despawn { name: Name { template, id: id.to_string() } }));
    }
    match entries.get(SEARCHED_AT_ONCE) {
        Some(next) => DespawnErased { template, from: next.info.id.clone() }.schedule(cx),
        None => Ok(()),
    }
}

fn relay(cx: &mut ServiceCtx<'_>, registry: &mut Registry, Relay { name, code, body }: Relay) -> Result {
    let info = need(cx, &name)?.info;
    (info.state != InstanceState::Waiting).or_refuse("the instance is not open yet")?;
    let (reply_to, fallback) = cx.defer_reply();
    parking::order(cx, registry, &info, Order::Deliver { serial: info.serial, code, body, reply_to, name, fallback })
}

/// `None` if the instance has lost its name.
pub(super) fn current(cx: &ServiceCtx<'_>, info: &InstanceInfo) -> Result<Option<Entry>> {
    Ok(find_row(cx, &info.template, &info.id)?.filter(|it| it.info.serial == info.serial))
}

pub(super) fn set_region(cx: &mut ServiceCtx<'_>, info: &InstanceInfo, region: u32) -> Result {
    let Some(mut entry) = current(cx, info)? else { return Ok(()) };
    entry.info.region = region;
    store(cx, &entry)
}

fn hear(cx: &mut ServiceCtx<'_>, registry: &mut Registry, news: News) -> Result {
    match news {
        News::Started => {
            parking::begin_upgrade(cx, &mut registry.parking)?;
            let maps = cx.rules.app.templates.maps().map(|(_, plan)| plan);
            let closed = maps.filter(|plan| plan.names().any(|name| registry.closed.contains(name)));
            registry.closed = closed.map(|plan| plan.name.to_owned()).collect();
            want_regions(cx, registry, false)
        }
        News::Tend => {
            registry.is_tending = false;
            let now = cx.now();
            for wait in cx.rows::<Wait>((), EXPIRED_AT_ONCE)?.iter().filter(|wait| wait.until <= now) {
                let entry = waiting(cx, wait)?;
                remove(cx, registry, &entry, "no server had room for another instance in time")?;
            }
            want_regions(cx, registry, true)
        }
        News::Standby { region } => {
            let is_new = registry.regions.insert(region);
            match cx.rows::<Wait>((), 1)?.first() {
                Some(wait) => {
                    let entry = waiting(cx, wait)?;
                    registry.waiting -= 1;
                    cx.remove_row::<Wait>(entry.info.serial)?;
                    open(cx, registry, entry, region)?;
                    // Planted: a region that is given to a waiting instance also stays a standby.
                    registry.standbys.extend(planted!("standby-given-twice").then_some(region));
                }
                None if parking::use_standby(cx, registry, region)? => {}
                None => drop(registry.standbys.insert(region)),
            }
            if is_new { want_regions(cx, registry, false) } else { Ok(()) }
        }
        News::Report { info } => current(cx, &info)?.map_or(Ok(()), |entry| {
            cx.remove_row::<Entry>((&entry.info.template, &entry.info.id))?;
            store(cx, &Entry { info, ..entry })
        }),
        News::Closed { info } => current(cx, &info)?.map_or(Ok(()), |entry| remove(cx, registry, &entry, "")),
    }
}

fn waiting(cx: &ServiceCtx<'_>, wait: &Wait) -> Result<Entry> {
    cx.row((&wait.template, &wait.id))?.or_refuse("a waiting instance has no row")
}

/// Asks for more regions if there are too few standbys. Regions whose instance is closing are about to become standbys,
/// so they count as such unless `is_overdue`.
pub(super) fn want_regions(cx: &mut ServiceCtx<'_>, registry: &mut Registry, is_overdue: bool) -> Result {
    let templates = &cx.rules.app.templates;
    let room = templates.per_world.saturating_sub(registry.hosted());
    let waking = registry.parking.waking.min(WAKING_AT_ONCE).min(room);
    let waiting = registry.waiting + waking;
    let standbys = registry.standbys_wanted.unwrap_or(templates.standbys).min(room);
    let missing = (waiting + standbys).saturating_sub(registry.standbys.len() as u32);
    if missing == 0 {
        return Ok(());
    }
    let regions = registry.regions.len() as u32;
    let wanted = if is_overdue { regions + missing.min(waiting) } else { 0 }.max(registry.hosted() + waking + standbys);
    cx.out.pool_wanted = if wanted > regions { wanted } else { 0 };
    if std::mem::replace(&mut registry.is_tending, true) {
        Ok(())
    } else {
        cx.start_timer(hear, "", Schedule::at(cx.now() + TEND_EVERY), News::Tend)
    }
}
