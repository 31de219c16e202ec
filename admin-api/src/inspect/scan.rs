//! Answers a query from the state of one region, or from a parked instance.
//!
//! The framework's own components and resources are left out unless the rules describe them. One of them is the secret
//! of the random generator.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use marchland_region_core::{Body, GroupId, Identity, Inspector, Item, Packed, Record, Survey, Timer};
use marchland_types::GroupKind;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use tokio::time::Instant;

use super::condition::{Condition, split_path};
use super::excerpt::Excerpt;
use super::part::{Part, RECENCY};
use super::query::{Failure, Query, Subject};

/// A page ends this long after the node was asked, even if it is empty. A slow node must still get through a region.
const SCAN_FOR: Duration = Duration::from_secs(1);
/// Entities that are tested between two looks at the clock.
const TESTED_AT_ONCE: usize = 256;
/// Of a region's resources as JSON. A reply must fit into one message.
const RESOURCES_MAX_BYTES: usize = 8 * 1024 * 1024;
/// Larger ones are cut to about this size.
const EXCERPTS_BYTES: usize = 1024 * 1024;
/// In a condition, it stands for the name of an entity.
const NAME: &str = "name";

/// What a region is asked.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Scan {
    pub(super) query: Query,
    /// The instance that the region must host.
    pub(super) serial: Option<u64>,
    /// The clock of a sleeping region is paused, but its timers still become due.
    pub(super) now_ms: u64,
}

/// Where the entities of a scan are.
struct Place<'a> {
    /// `None` for a parked instance.
    region: Option<u32>,
    /// The further map, or the instance's template.
    map: Option<&'a str>,
    /// The time from which the timers in records count.
    clock_ms: u64,
}

/// An entity that is in no world, and what became of it.
struct Loose {
    record: Record,
    status: String,
}

struct Candidate<'a> {
    identity: &'a Identity,
    body: &'a Body,
    loose: Option<&'a Loose>,
}

/// A type that an entity must have, or one of its subclasses, with a condition on its value.
struct Filter {
    tags: Vec<u32>,
    condition: Option<Condition>,
}

fn is_internal(name: &str) -> bool {
    name.starts_with("Marchland")
}

fn parsed(json: Option<String>) -> Option<Value> {
    serde_json::from_str(&json?).ok()
}

fn unread(bytes: &[u8]) -> Value {
    json!({ "hex": hex::encode(bytes) })
}

/// In an `App`, an entity's kind is its first component. A bare game numbers its kinds and its components separately.
fn kind_name(inspector: &Inspector<'_>, kind: u32) -> String {
    match inspector.components.get(&kind) {
        Some(name) if inspector.describe.shape(kind).is_some() => name.clone(),
        Some(_) | None => format!("kind {kind}"),
    }
}

fn region_of(group: GroupId) -> Option<u32> {
    (group.kind() == Some(GroupKind::Region)).then(|| group.serial())
}

/// Answers what the node that collects a page has sent to a region's leader. Both are JSON.
#[must_use]
pub fn scan_region(survey: &Survey<'_>, request: &str, asked: Instant) -> String {
    let scan = serde_json::from_str::<Scan>(request).map_err(|error| Failure::Unavailable(error.to_string()));
    json!(scan.and_then(|scan| scan.region(survey, asked))).to_string()
}

/// The components and resources that a filter can name.
pub(super) fn types(inspector: &Inspector<'_>) -> Part {
    let mut items = Vec::new();
    for (kind, names) in [("component", &inspector.components), ("resource", &inspector.resources)] {
        for (tag, name) in shown(inspector, names) {
            items.push(json!({ "id": name, "kind": kind, "shape": parsed(inspector.describe.shape(tag)) }));
        }
    }
    Part { items, ..Part::default() }
}

/// Sorted by name.
fn shown<'a>(inspector: &Inspector<'_>, names: &'a BTreeMap<u32, String>) -> Vec<(u32, &'a str)> {
    let mut shown = Vec::from_iter(names.iter().map(|(tag, name)| (*tag, name.as_str())));
    shown.retain(|(tag, name)| !is_internal(name) || inspector.describe.shape(*tag).is_some());
    shown.sort_by_key(|(_, name)| *name);
    shown
}

impl Filter {
    fn new(
        inspector: &Inspector<'_>,
        (kind, known): (&str, &[(u32, &str)]),
        name: &str,
        condition: Option<Condition>,
    ) -> Result<Self, Failure> {
        let is_named = |(tag, own): &&(u32, &str)| *own == name || inspector.describe.bases(*tag).contains(&name);
        let mut tags = Vec::from_iter(known.iter().filter(is_named).map(|(tag, _)| *tag));
        if tags.is_empty() {
            let names = Vec::from_iter(known.iter().map(|(_, name)| *name));
            let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
            return Err(Failure::Malformed(format!("there is no {kind} {name:?}; the game has {names}")));
        }
        if let Some(condition) = &condition {
            let check = |tag: u32| condition.check(&parsed(inspector.describe.shape(tag)).unwrap_or_default(), 1);
            // A field may be in only some of the subclasses.
            if tags.iter().all(|tag| check(*tag).is_err()) {
                check(tags[0])?;
            }
            tags.retain(|tag| check(*tag).is_ok());
        }
        Ok(Self { tags, condition })
    }

    /// A bare game does not declare its fields, so one of its values must show them.
    fn check_by_example(&self, Survey { world, inspector }: &Survey<'_>) -> Result<(), Failure> {
        let (Some(condition), &[tag]) = (&self.condition, &self.tags[..]) else { return Ok(()) };
        if inspector.describe.shape(tag).is_some() {
            return Ok(());
        }
        let Some(bytes) = world.with_tag(tag).first().and_then(|entity| world.encoded(*entity, tag)) else {
            return Ok(());
        };
        let example = parsed(inspector.describe.component(tag, &bytes)).unwrap_or_else(|| json!({}));
        let fields = example.as_object().map(|it| Map::from_iter(it.keys().map(|name| (name.clone(), Value::Null))));
        condition.check(&fields.map_or(Value::Null, Value::Object), 1)
    }

    /// `value` is called only if there is a condition.
    fn passes<T>(&self, stored: impl Fn(u32) -> Option<T>, value: impl Fn(u32, T) -> Value) -> bool {
        self.tags.iter().any(|tag| match (stored(*tag), &self.condition) {
            (Some(found), Some(condition)) => condition.holds(&value(*tag, found), 1),
            (found, None) => found.is_some(),
            (None, Some(_)) => false,
        })
    }
}

impl Scan {
    fn region(&self, survey: &Survey<'_>, asked: Instant) -> Result<Part, Failure> {
        let Survey { world, inspector } = survey;
        if self.serial.is_some_and(|serial| world.instance().is_none_or(|hosted| hosted.serial != serial)) {
            return Err(Failure::Unavailable("the instance is opening, closing or moving: try again".into()));
        }
        let map = world.instance().map(|hosted| hosted.template.as_str());
        let place = Place { region: Some(world.region().0), map, clock_ms: world.now_ms() };
        if self.query.subject == Subject::Resources {
            let is_unused = world.is_spare() || world.is_pooled() && map.is_none();
            let part = self.resources(inspector, &place, |tag| world.encoded_resource(tag))?;
            return Ok(if is_unused && self.query.region.is_none() { Part::default() } else { part });
        }
        let describe = |(to, record): (Option<GroupId>, Record)| {
            let status = to.map_or_else(|| "set aside".to_owned(), |to| format!("crossing to region {}", to.serial()));
            Loose { record, status }
        };
        let loose = Vec::from_iter(survey.in_transit().into_iter().map(describe));
        Ok(Part {
            acknowledged: survey
                .sent()
                .filter_map(|it| Some((region_of(GroupId(it.to_group))?, it.acked_seq)))
                .collect(),
            accepted: survey.taken().filter_map(|(from, seq)| Some((region_of(from)?, seq))).collect(),
            ..self.entities(inspector, &place, Some(survey), &loose, asked)?
        })
    }

    pub(super) fn parked(&self, inspector: &Inspector<'_>, map: &str, packed: Packed) -> Result<Part, Failure> {
        let place = Place { region: None, map: Some(map), clock_ms: packed.now_ms };
        if self.query.subject == Subject::Resources {
            let stored = BTreeMap::from_iter(packed.resources);
            return self.resources(inspector, &place, |tag| stored.get(&tag).cloned());
        }
        let loose = Vec::from_iter(packed.entities.into_iter().map(|record| Loose { record, status: "parked".into() }));
        self.entities(inspector, &place, None, &loose, Instant::now())
    }

    fn conditions(&self) -> Result<Vec<Condition>, Failure> {
        self.query.conditions.iter().map(|text| Condition::parse(text)).collect()
    }

    fn resources(
        &self,
        inspector: &Inspector<'_>,
        place: &Place<'_>,
        stored: impl Fn(u32) -> Option<Bytes>,
    ) -> Result<Part, Failure> {
        let known = shown(inspector, &inspector.resources);
        let filter = |name: &str, condition| Filter::new(inspector, ("resource", &known[..]), name, condition);
        let value = |tag: u32| {
            let bytes = stored(tag);
            parsed(inspector.describe.resource(tag, bytes.as_deref())).or_else(|| bytes.as_deref().map(unread))
        };
        let mut wanted = Vec::new();
        for text in &self.query.with {
            let (path, "") = split_path(text) else {
                return Err(Failure::Malformed(format!("{text:?} is not a resource or a field, as in Weather.rain")));
            };
            wanted.extend(filter(&path[0], None)?.tags.into_iter().map(|tag| (tag, path[1..].to_vec())));
        }
        if wanted.is_empty() {
            wanted.extend(known.iter().map(|(tag, _)| (*tag, Vec::new())));
        }
        let mut passes = true;
        for condition in self.conditions()? {
            passes &= filter(&condition.path[0], Some(condition.clone()))?.passes(value, |_, value| value);
        }
        if !passes {
            return Ok(Part::default());
        }
        let mut excerpts = Vec::new();
        for (tag, path) in wanted {
            let Some(whole) = value(tag) else { continue };
            let shape = parsed(inspector.describe.shape(tag)).unwrap_or_default();
            let excerpt = Excerpt::select(&inspector.resources[&tag], whole, &shape, &path)?;
            excerpts.push(if let Some(count) = self.query.skip { excerpt.skip(count as usize)? } else { excerpt });
        }
        let mut cuts = Vec::new();
        if excerpts.iter().map(Excerpt::size).sum::<usize>() > RESOURCES_MAX_BYTES {
            let room = EXCERPTS_BYTES / excerpts.len();
            excerpts.iter_mut().for_each(|excerpt| excerpt.cut(room, &mut cuts));
        }
        let mut item = json!({
            "id": place.region.unwrap_or_default().to_string(), "region": place.region, "map": place.map, "cuts": cuts,
        });
        item["resources"] = Value::Object(excerpts.into_iter().map(|it| (it.field, it.value)).collect());
        Ok(Part { items: vec![item], ..Part::default() })
    }

    fn entities(
        &self,
        inspector: &Inspector<'_>,
        place: &Place<'_>,
        survey: Option<&Survey<'_>>,
        loose: &[Loose],
        asked: Instant,
    ) -> Result<Part, Failure> {
        let known = shown(inspector, &inspector.components);
        let filter = |name: &str, condition| Filter::new(inspector, ("component", &known[..]), name, condition);
        let mut filters = self.query.with.iter().map(|name| filter(name, None)).collect::<Result<Vec<_>, _>>()?;
        let mut on_names = Vec::new();
        for condition in self.conditions()? {
            if condition.path == [NAME] {
                on_names.push(condition);
            } else {
                filters.push(filter(&condition.path[0], Some(condition.clone()))?);
            }
        }
        if let Some(survey) = survey {
            filters.iter().try_for_each(|filter| filter.check_by_example(survey))?;
        }
        let passes = |it: &&Candidate<'_>| {
            let stored = |tag: u32| match it.loose {
                Some(loose) => loose.record.components.iter().find(|own| own.0 == tag).map(|own| own.1.clone()),
                None => survey?.world.encoded(it.identity.entity, tag),
            };
            let value = |tag, bytes: Bytes| parsed(inspector.describe.component(tag, &bytes)).unwrap_or_default();
            on_names.iter().all(|condition| condition.holds(&json!(*it.identity.name), 1))
                && filters.iter().all(|filter| filter.passes(stored, value))
        };
        let describe = |it: &Candidate<'_>| match it.loose {
            Some(loose) => Some(self.describe(inspector, place, &loose.record, Some(&loose.status))),
            None => Some(self.describe(inspector, place, &survey?.record(it.identity.entity)?, None)),
        };

        let candidates = self.candidates(survey, loose)?;
        let mut tested = 0;
        let batches = candidates.chunks(TESTED_AT_ONCE).take_while(|batch| {
            let has_time = tested == 0 || asked.elapsed() < SCAN_FOR;
            if has_time {
                tested += batch.len();
            }
            has_time
        });
        let mut part = Part::fill(batches.flatten().filter(passes).filter_map(describe), self.query.limit());
        if part.through.is_none() && tested < candidates.len() {
            part.through = candidates[..tested].last().map(|last| last.identity.entity.to_string());
        }
        Ok(part)
    }

    /// The entities that pass the filters which decode nothing, by id.
    fn candidates<'a>(
        &self,
        survey: Option<&'a Survey<'_>>,
        loose: &'a [Loose],
    ) -> Result<Vec<Candidate<'a>>, Failure> {
        let (after, only) = (self.query.after_number()?, self.query.entity()?);
        let residents = survey.into_iter().flat_map(|survey| survey.world.entities());
        let residents = residents.map(|view| Candidate { identity: view.identity, body: view.body, loose: None });
        let loose =
            loose.iter().map(|it| Candidate { identity: &it.record.identity, body: &it.record.body, loose: Some(it) });
        let mut candidates = Vec::from_iter(residents.chain(loose).filter(|it| {
            let (id, [x, _, z]) = (it.identity.entity.0, it.body.position);
            let is_inside =
                |[west, north, east, south]: [f32; 4]| (west..=east).contains(&x) && (north..=south).contains(&z);
            Some(id) > after && only.is_none_or(|only| only == id) && self.query.area.is_none_or(is_inside)
        }));
        candidates.sort_by_key(|it| it.identity.entity);
        Ok(candidates)
    }

    fn describe(&self, inspector: &Inspector<'_>, place: &Place<'_>, record: &Record, status: Option<&str>) -> Value {
        let Record { identity, body, .. } = record;
        let (mut components, mut built_in) = (Map::new(), Vec::new());
        for (tag, bytes) in &record.components {
            let name = inspector.components.get(tag).cloned().unwrap_or_else(|| format!("type {tag}"));
            let value = parsed(inspector.describe.component(*tag, bytes));
            if value.is_none() && is_internal(&name) {
                continue;
            }
            if inspector.describe.is_built_in(*tag) {
                built_in.push(name.clone());
            }
            components.insert(name, value.unwrap_or_else(|| unread(bytes)));
        }
        let timer = |(left_ms, timer): &(u64, Timer)| {
            let plain =
                || json!({ "message": format!("code {}", timer.code), "fields": { "argument": timer.argument } });
            let mut json = parsed(inspector.describe.timer(record, timer)).unwrap_or_else(plain);
            json["left_ms"] = json!(left_ms.saturating_sub(self.now_ms.saturating_sub(place.clock_ms)));
            json
        };
        let item = |it: &Item| {
            let asset = format!("kind {}", it.kind);
            json!({ "asset": asset, "count": 1, "item": it.item.to_string(), "data": unread(&it.data) })
        };
        let goods = parsed(inspector.describe.goods(record));
        // The digits of an `f64` would suggest a precision that it does not have.
        let position = body.position.map(|metres| metres.to_string().parse::<f64>().ok());
        json!({
            "id": identity.entity.to_string(),
            "name": *identity.name,
            "kind": identity.character.is_none().then(|| kind_name(inspector, identity.kind)),
            "character": identity.character.map(|id| id.to_string()),
            "region": place.region,
            "map": place.map,
            "position": position,
            "status": status,
            "components": components,
            "built_in": built_in,
            "timers": Value::from_iter(record.timers.iter().map(timer)),
            "goods": goods.unwrap_or_else(|| record.inventory.items.iter().map(item).collect()),
            RECENCY: 2 * identity.move_number.0 + u64::from(status.is_none()),
        })
    }
}
