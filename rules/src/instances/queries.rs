//! Lists instances, and gives operators their commands. These name a template by its name, and take parameters as text.

use std::collections::BTreeMap;

use marchland_proto::cluster::{InstanceLookup, ServiceOutcome, ServiceReply};
use marchland_region_core::service::INSTANCES;
use serde_json::json;

use super::parking::Luggage;
use super::registry::{self, Despawn, Entry, Registry};
use super::{InstanceInfo, InstancePage, InstanceQuery};
use crate::limits::{MESSAGE_MAX_BYTES, ROWS_READ_MAX};
use crate::mail::instance::{Name, Request};
use crate::mail::{Address, Draft, Mail, check_key};
use crate::service::reply;
use crate::{
    App, Bytes, CharacterEvent, CharacterId, Error, Fate, Forward, Message, OrRefuse, Result, ServiceCtx, Staff, refuse,
};

/// The commands take any key, and pass themselves on to the registry's.
#[derive(Message, Default)]
#[message(name = "MarchlandInstanceDesk")]
pub(super) struct Desk;

#[derive(Message)]
#[message(name = "MarchlandShow")]
pub(super) struct Show {
    pub(super) name: Name,
}

#[derive(Message)]
#[message(name = "MarchlandSpawnCommand")]
struct Spawn {
    template: String,
    id: Option<String>,
    parameters: BTreeMap<String, String>,
}

/// Without a template, the id must be unique in the world.
#[derive(Message)]
#[message(name = "MarchlandShowCommand")]
struct Named {
    id: String,
    template: Option<String>,
}

#[derive(Message)]
#[message(name = "MarchlandDespawnCommand")]
struct Doomed {
    id: String,
    template: Option<String>,
}

#[derive(Message)]
#[message(name = "MarchlandStandbysCommand")]
struct Standbys {
    /// `None` returns to the game's number.
    count: Option<u32>,
}

pub(super) fn register(app: &mut App) {
    app.services.built_in(list).built_in(spawn).built_in(set_standbys);
    app.services
        .built_in(|cx: &mut ServiceCtx<'_>, _: &mut Registry, Show { name }| Ok(registry::need(cx, &name)?.info));
    app.services.built_in(|cx: &mut ServiceCtx<'_>, _: &mut Registry, Named { id, template }| {
        Ok(registry::need(cx, &resolve(cx, id, template)?)?.info)
    });
    app.services.built_in(|cx: &mut ServiceCtx<'_>, registry: &mut Registry, Doomed { id, template }| {
        registry::despawn(cx, registry, Despawn { name: resolve(cx, id, template)? })
    });
    app.built_in_command("instance.spawn", false, pass_on::<Spawn, InstanceInfo>);
    app.built_in_command("instance.despawn", false, pass_on::<Doomed, InstanceInfo>);
    app.built_in_command("instance.standbys", false, pass_on::<Standbys, ()>);
    app.built_in_command("instance.show", true, pass_on::<Named, InstanceInfo>);
    app.built_in_command("instance.list", true, pass_on::<InstanceQuery, InstancePage>);
    app.open_to(Staff::Viewer, "instance.show").open_to(Staff::Viewer, "instance.list");
    app.track_all::<Registry>(|_| vec![String::new()]).services.built_in(close_personal);
    app.services.add_exporter(Registry::CODE, "instances", Box::new(super::export::export));
}

#[derive(Message)]
#[message(name = "MarchlandMapsCommand")]
struct Maps {
    /// The `next` of the previous page.
    after: Option<String>,
}

#[derive(Message)]
#[message(name = "MarchlandMapInfo")]
struct MapInfo {
    name: String,
    /// `None` until its first visitor comes.
    region: Option<u32>,
    players: u32,
    is_closed: bool,
}

#[derive(Message)]
#[message(name = "MarchlandMapPage")]
struct MapPage {
    maps: Vec<MapInfo>,
    next: Option<String>,
}

/// With the longest names, a page still fits into a reply.
const MAPS_PER_PAGE: usize = 64;

pub(super) fn register_maps(app: &mut App) {
    app.services.built_in(list_maps);
    app.built_in_command("instance.maps", true, pass_on::<Maps, MapPage>);
    app.open_to(Staff::Viewer, "instance.maps");
}

fn list_maps(cx: &mut ServiceCtx<'_>, registry: &mut Registry, Maps { after }: Maps) -> Result<MapPage> {
    let mut names =
        Vec::from_iter(cx.rules.app.templates.maps().map(|(_, it)| it.name).filter(|it| Some(*it) > after.as_deref()));
    names.sort_unstable();
    let describe = |name: &&str| {
        let (region, players) =
            registry::find_row(cx, name, name)?.map_or((0, 0), |it| (it.info.region, it.info.players));
        Ok(MapInfo {
            name: name.to_string(),
            region: (region != 0).then_some(region),
            players,
            is_closed: registry.closed.contains(*name),
        })
    };
    // All reads come before the first error, so that one more run is enough.
    let maps = Vec::from_iter(names.iter().take(MAPS_PER_PAGE).map(describe)).into_iter().collect::<Result<_>>()?;
    Ok(MapPage { maps, next: (names.len() > MAPS_PER_PAGE).then(|| names[MAPS_PER_PAGE - 1].to_owned()) })
}

/// The instances that belong to one character, such as its house.
pub(super) fn personal(cx: &ServiceCtx<'_>, registry: &Registry, id: CharacterId) -> Result<Vec<(Name, InstanceInfo)>> {
    let mut all = with_id(cx, &format!("character {id}"))?;
    if !registry.personal.is_empty() {
        let numbered = with_id(cx, &id.to_string())?;
        all.extend(numbered.into_iter().filter(|(name, _)| registry.personal.contains(&name.template)));
    }
    Ok(all)
}

fn close_personal(cx: &mut ServiceCtx<'_>, registry: &mut Registry, event: CharacterEvent) -> Result {
    let Fate::Erased { .. } = event.fate else { return Ok(()) };
    let mut all = personal(cx, registry, event.id)?.into_iter();
    all.try_for_each(|(name, _)| registry::despawn(cx, registry, Despawn { name }).map(drop))
}

fn with_id(cx: &ServiceCtx<'_>, id: &str) -> Result<Vec<(Name, InstanceInfo)>> {
    let names = cx.rules.app.templates.plans.keys().map(|&template| Name { template, id: id.to_owned() });
    // All reads come before the first error, so that one more run is enough.
    let looked_up: Vec<_> = names.map(|name| Ok(registry::find(cx, &name)?.map(|it| (name, it.info)))).collect();
    looked_up.into_iter().filter_map(Result::transpose).collect()
}

pub(super) fn pass_on<M: Message, R: Message>(_: &mut ServiceCtx<'_>, _: &mut Desk, command: M) -> Result<Forward<R>> {
    Ok(Forward::to(Draft::to_key::<Registry, M>("", &command)))
}

fn spawn(cx: &mut ServiceCtx<'_>, registry: &mut Registry, Spawn { template, id, parameters }: Spawn) -> Result {
    let (template, plan) = cx.rules.app.templates.named(&template)?;
    // Numbers and booleans are accepted as text. Only lists and objects need parsing.
    let value = |text: String| {
        let parsed = serde_json::from_str::<serde_json::Value>(&text).ok();
        parsed.filter(|json| json.is_array() || json.is_object()).unwrap_or(text.into())
    };
    let json = parameters.into_iter().map(|(field, text)| (field, value(text))).collect();
    let plain = plan.parameters.types().encode_json(plan.parameters.name, &json);
    let plain = plain.map_err(|error| Error::Refused(format!("bad parameters for {}: {error}", plan.name).into()))?;
    let name = Name { template, id: id.unwrap_or_default() };
    registry::request(cx, registry, Request::new(name, (plan.store)(&plan.parameters, &plain)?, None))
}

fn resolve(cx: &ServiceCtx<'_>, id: String, template: Option<String>) -> Result<Name> {
    let templates = &cx.rules.app.templates;
    if let Some(template) = template {
        return Ok(Name { template: templates.named(&template)?.0, id });
    }
    let map = templates.maps().map(|(_, plan)| plan.name).find(|name| name.to_lowercase() == id.to_lowercase());
    let exact = with_id(cx, &id)?;
    let found = match map {
        Some(map) if exact.is_empty() => with_id(cx, map)?,
        _ => exact,
    };
    match &found[..] {
        [] => refuse(format!("there is no instance {id:?}")),
        [(name, _)] => Ok(name.clone()),
        [(_, one), (_, other), ..] => {
            refuse(format!("{} and {} both have an instance {id:?}: name the template", one.template, other.template))
        }
    }
}

const _: () = assert!(Registry::CODE == INSTANCES);

/// Tells the inspector where an instance is. One that has no region yet has no content either.
pub(crate) fn locate(cx: &ServiceCtx<'_>, InstanceLookup { id, template }: &InstanceLookup) -> Result<ServiceReply> {
    let templates = &cx.rules.app.templates;
    (!templates.plans.is_empty()).or_refuse("the game has no instances and no further maps")?;
    cx.read_as(&Mail::encoded(Address::of::<Registry>(""), 0, Bytes::new()), |cx| {
        let name = resolve(cx, id.clone(), template.clone())?;
        let plan = templates.get(name.template)?;
        let is_unvisited = plan.is_map && registry::find(cx, &name)?.is_none();
        if is_unvisited {
            return Ok(reply(ServiceOutcome::Done, json!({ "map": plan.name })));
        }
        let InstanceInfo { serial, region, .. } = registry::need(cx, &name)?.info;
        let packed = cx.row::<Luggage>(serial)?.map(|luggage| hex::encode(luggage.packed));
        let found = json!({ "map": plan.name, "serial": serial, "region": region, "packed": packed });
        Ok(reply(ServiceOutcome::Done, found))
    })
}

fn set_standbys(cx: &mut ServiceCtx<'_>, registry: &mut Registry, Standbys { count }: Standbys) -> Result {
    let most = cx.rules.app.templates.per_world;
    count.is_none_or(|count| count <= most).or_refuse(format!("the world can have at most {most} instances"))?;
    registry.standbys_wanted = count;
    registry::want_regions(cx, registry, false)
}

impl InstanceInfo {
    fn has(&self, name: &str, value: &str) -> bool {
        match self.properties.get(name).or(self.parameters.get(name)) {
            Some(found) => found == value,
            None if name == "players" => self.players.to_string() == value,
            None => name == "state" && format!("{:?}", self.state).eq_ignore_ascii_case(value),
        }
    }
}

fn list(cx: &mut ServiceCtx<'_>, registry: &mut Registry, query: InstanceQuery) -> Result<InstancePage> {
    let template = query.template.map(|name| cx.rules.app.templates.named(&name)).transpose()?.map(|(_, it)| it.name);
    let after = query.after.as_deref().map(|after| after.split_once('/').or_refuse("`after` is not from a page"));
    let from = after.transpose()?.unwrap_or((template.unwrap_or_default(), ""));
    check_key(from.0).and(check_key(from.1))?;
    let rows = cx.rows::<Entry>(from, ROWS_READ_MAX)?;
    let (regions, standbys) = (registry.regions.len() as u32, registry.standbys.len() as u32);
    let (mut page, mut is_last) =
        (InstancePage { regions, standbys, ..InstancePage::default() }, rows.len() < ROWS_READ_MAX);
    // The rest is for the cursor and the counts.
    let mut room = MESSAGE_MAX_BYTES - 256;
    for Entry { info, .. } in rows.into_iter().filter(|row| (&*row.info.template, &*row.info.id) != from) {
        if template.is_some_and(|template| template != info.template) {
            is_last = true;
            break;
        }
        let cursor = format!("{}/{}", info.template, info.id);
        if query.filter.iter().all(|(name, value)| info.has(name, value)) {
            let Some(less) = room.checked_sub(info.encode().len() + 4) else {
                is_last = false;
                break;
            };
            room = less;
            page.instances.push(info);
        }
        page.next = Some(cursor);
    }
    page.next.take_if(|_| is_last);
    Ok(page)
}
