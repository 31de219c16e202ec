//! Compares a world's recorded content with that of new rules.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::manifest::{Manifest, SavedMap, SavedTable};
use super::{PatchChange as Change, PatchItem, PatchSubject as Subject};
use crate::goods::Asset;
use crate::map::saved::SavedObject;
use crate::record::{Record, key};
use crate::schema::{Role, StoredType};
use crate::table::ShownRow;
use crate::type_info::TypeInfo;
use crate::{Message, Rules, Vec2};

/// Precedes a plugin's name among the tracked settings.
pub(crate) const RETIRED_PLUGIN: &str = "retired plugin ";

/// The values of something, by their names.
type Fields = BTreeMap<String, String>;

/// Of one value.
const SHOWN_MAX_CHARS: usize = 80;

const POSITION: &str = "position";
const RETURNS: &str = "it returns any goods that it holds; they are not counted here";
const EMPTIES: &str = "if it is a service, the goods in its slots return to their depositors or become unclaimed";
const KEPT: &str = "its data is kept, and returns with it";
const TOO_LARGE: &str = "it is too large to compare in detail";

pub(crate) fn item(subject: Subject, name: impl Into<String>, change: Change, details: Vec<String>) -> PatchItem {
    PatchItem { subject: subject.into(), name: name.into(), change: change.into(), details, ..PatchItem::default() }
}

/// Each key of two maps, with its old and its new value.
fn pairs<'a, K: Ord, V>(
    old: &'a BTreeMap<K, V>,
    new: &'a BTreeMap<K, V>,
) -> impl Iterator<Item = (&'a K, Option<&'a V>, Option<&'a V>)> {
    BTreeSet::from_iter(old.keys().chain(new.keys())).into_iter().map(|key| (key, old.get(key), new.get(key)))
}

fn arrow(old: Option<&String>, new: Option<&String>) -> String {
    let [old, new] = [old, new].map(|value| value.map_or("none", String::as_str));
    // Long values are cut, so they start shortly before their first difference.
    let common = old.bytes().zip(new.bytes()).take_while(|(old, new)| old == new).count();
    if common > SHOWN_MAX_CHARS / 2 && old.len().max(new.len()) > SHOWN_MAX_CHARS {
        let start = old.floor_char_boundary(common - SHOWN_MAX_CHARS / 2);
        return format!("…{:.SHOWN_MAX_CHARS$} -> …{:.SHOWN_MAX_CHARS$}", &old[start..], &new[start..]);
    }
    format!("{old:.SHOWN_MAX_CHARS$} -> {new:.SHOWN_MAX_CHARS$}")
}

fn differences(old: &Fields, new: &Fields) -> Vec<String> {
    let changed = pairs(old, new).filter(|(_, old, new)| old != new);
    changed.map(|(field, old, new)| format!("{field}: {}", arrow(old, new))).collect()
}

fn compare(subject: Subject, name: String, old: Option<&Fields>, new: Option<&Fields>) -> Option<PatchItem> {
    let (change, details) = match (old, new) {
        _ if old == new => return None,
        (None, _) => (Change::Added, Vec::new()),
        (_, None) => (Change::Removed, Vec::new()),
        (Some(old), Some(new)) => {
            let is_moved = subject == Subject::Object && old.get(POSITION) != new.get(POSITION);
            (if is_moved { Change::Moved } else { Change::Changed }, differences(old, new))
        }
    };
    Some(item(subject, name, change, details))
}

/// By id. A row without one is named by all its values, so that an insertion does not change the later ones.
fn rows(table: &SavedTable, ty: &TypeInfo) -> Option<BTreeMap<String, Fields>> {
    let types = ty.types();
    let text = |value: &Json| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let outer_ids = if table.ids.len() == table.rows.len() { &table.ids[..] } else { &[] };
    let row = |(at, bytes): (usize, &crate::Bytes)| {
        let json = types.to_json(ty.name, bytes).ok()?;
        let values = json.as_object()?.iter().filter(|(_, value)| !value.is_null());
        let fields = Fields::from_iter(values.map(|(field, value)| (field.clone(), text(value))));
        Some((fields.get("id").or(outer_ids.get(at)).cloned().unwrap_or_else(|| json.to_string()), fields))
    };
    if table.is_too_large { None } else { table.rows.iter().enumerate().map(row).collect() }
}

fn shown_rows(table: &SavedTable) -> Option<BTreeMap<String, Fields>> {
    let row = |bytes: &crate::Bytes| ShownRow::decode(bytes).ok().map(|row| (row.id, row.values));
    if table.is_too_large { None } else { table.rows.iter().map(row).collect() }
}

/// The rows that differ. Without the rows, the table has changed as a whole.
fn row_changes(path: &str, rows: Option<(BTreeMap<String, Fields>, BTreeMap<String, Fields>)>) -> Vec<PatchItem> {
    let name = |id: &str| format!("{id:.160} of {path}");
    let Some((was, is)) = rows else { return vec![item(Subject::Row, name("*"), Change::Changed, Vec::new())] };
    pairs(&was, &is).filter_map(|(id, was, is)| compare(Subject::Row, name(id), was, is)).collect()
}

fn point(at: Vec2) -> String {
    format!("({}, {})", at.x, at.y)
}

fn object_fields(object: &SavedObject) -> Fields {
    let mut fields = Fields::from_iter(object.properties.iter().map(|(name, it)| (format!("`{name}`"), it.clone())));
    fields.insert("name".into(), object.name.clone());
    fields.insert("class".into(), object.class.clone());
    fields.insert("layer".into(), object.layer.clone());
    fields.insert("size".into(), point(object.size));
    fields.insert(POSITION.into(), point(object.position));
    fields.extend(object.heights.map(|heights| ("heights".into(), point(heights))));
    fields
}

fn type_fields(ty: &StoredType) -> Fields {
    let definitions = ty.versions.last().into_iter().flat_map(|shape| &shape.types.definitions);
    let fields = definitions.flat_map(|(name, it)| it.fields.iter().map(move |field| (name, field)));
    let fields = fields.map(|(name, field)| (format!("{name}.{}", field.name), field.ty.to_string()));
    fields.chain([("version".into(), ty.versions.len().to_string())]).collect()
}

impl Rules {
    /// Things are named as the world knows them now.
    pub(super) fn changes(&self, record: &Record, old: &Manifest, new: &Manifest) -> Vec<PatchItem> {
        let mut items = self.table_changes(old, new);
        items.extend(self.map_changes(old, new));
        items.extend(super::layers::layer_changes(&old.layers, &new.layers));
        items.extend(self.type_changes(record, |name| old.types.contains(name)));
        for (name, old, new) in pairs(&old.settings, &new.settings).filter(|(_, old, new)| old != new) {
            items.push(match (name.strip_prefix(RETIRED_PLUGIN), new) {
                (Some(plugin), Some(_)) => item(Subject::Plugin, plugin, Change::Retired, vec![RETURNS.into()]),
                (Some(plugin), None) => {
                    item(Subject::Plugin, plugin, Change::Changed, vec!["no longer retired".into()])
                }
                (None, _) => item(Subject::Setting, name, Change::Changed, vec![arrow(old, new)]),
            });
        }
        items
    }

    /// The same for a world without a manifest, which knows only its types and the ids of its assets.
    pub(super) fn unrecorded_changes(&self, record: &Record) -> Vec<PatchItem> {
        let row = |id: &String| (id.clone(), Fields::from([("id".into(), id.clone())]));
        let new = self.app.goods.assets.iter().map(|asset| row(&asset.id)).collect();
        let mut items = self.asset_changes(&record.assets.keys().map(row).collect(), &new, &BTreeSet::new());
        items.extend(self.type_changes(record, |_| true));
        let plans = self.app.templates.plans.values();
        items.extend(plans.flat_map(|plan| plan.names()).filter_map(|name| self.map_fate(name)));
        items
    }

    fn type_changes(&self, record: &Record, is_live: impl Fn(&String) -> bool) -> Vec<PatchItem> {
        let describe = |types: &[StoredType]| BTreeMap::from_iter(types.iter().map(|ty| (key(ty), type_fields(ty))));
        let mut old = describe(&record.types());
        old.retain(|name, _| is_live(name));
        let recorded = record.types();
        let with_history = |new: &StoredType| {
            recorded.iter().find(|old| old.is(new)).map_or_else(|| new.clone(), |old| new.remembering(old))
        };
        let new = describe(&Vec::from_iter(self.app.stored.iter().map(with_history)));
        // The record does not tell the state of a service from other messages.
        let may_hold_goods = |ty: &&StoredType| ty.role == Role::Message && !record.assets.is_empty();
        let holders = BTreeSet::from_iter(record.types().iter().filter(may_hold_goods).map(key));
        let change = |(name, old, new): (&String, _, Option<_>)| {
            let mut item = compare(Subject::Type, name.clone(), old, new)?;
            if name.split_once(' ').is_some_and(|(_, name)| self.inherited.shelved.contains(name)) {
                item.details.push(KEPT.into());
            } else if new.is_none() && holders.contains(name) {
                item.details.push(EMPTIES.into());
            }
            Some(item)
        };
        pairs(&old, &new).filter_map(change).collect()
    }

    fn table_changes(&self, old: &Manifest, new: &Manifest) -> Vec<PatchItem> {
        let gone = old.tables.keys().filter(|name| !new.tables.contains_key(*name));
        let mut items =
            Vec::from_iter(gone.map(|it| item(Subject::Row, format!("* of {it}"), Change::Removed, Vec::new())));
        let empty = SavedTable::default();
        for (table, _) in &self.app.tables.all {
            let ty = table.row_type();
            let [was, is] = [old, new].map(|manifest| manifest.tables.get(ty.name).unwrap_or(&empty));
            if was.hash == is.hash {
                continue;
            }
            if ty.is::<Asset>()
                && let Some((was, is)) = rows(was, &ty).zip(rows(is, &ty))
            {
                items.extend(self.asset_changes(&was, &is, &old.retired_assets));
            } else {
                items.extend(row_changes(table.file(), rows(&was.without(is), &ty).zip(rows(&is.without(was), &ty))));
            }
        }
        for (name, table) in &self.app.shown_tables {
            let [was, is] = [old, new].map(|manifest| manifest.tables.get(name).unwrap_or(&empty));
            if was.hash != is.hash {
                items.extend(row_changes(&table.path, shown_rows(&was.without(is)).zip(shown_rows(&is.without(was)))));
            }
        }
        items
    }

    fn asset_changes(
        &self,
        old: &BTreeMap<String, Fields>,
        new: &BTreeMap<String, Fields>,
        retired: &BTreeSet<String>,
    ) -> Vec<PatchItem> {
        let assets = &self.app.goods.assets;
        let sources = |id: &str| assets.former_ids(id).chain([id]).filter(|id| old.contains_key(*id)).count();
        let change = |id: &String| {
            let heir = assets.current_id(id);
            let Some((was, is)) = old.get(id).zip(new.get(heir)) else {
                let is_renamed = new.contains_key(id) && sources(id) > 0;
                if is_renamed {
                    return None;
                }
                return compare(Subject::Asset, id.clone(), old.get(id), new.get(id));
            };
            let mut details = differences(was, is);
            let [was_retired, is_retired] = [retired.contains(id), assets.retired.contains(heir)];
            details.extend((was_retired != is_retired).then(|| format!("retired: {was_retired} -> {is_retired}")));
            let change = match heir == id {
                false if sources(heir) > 1 => Change::Merged,
                false => Change::Renamed,
                true if is_retired && !was_retired => Change::Retired,
                true => Change::Changed,
            };
            (!details.is_empty()).then(|| item(Subject::Asset, id, change, details))
        };
        pairs(old, new).filter_map(|(id, ..)| change(id)).collect()
    }

    /// The name that these rules give a map.
    pub(super) fn current_map<'a>(&self, name: &'a str) -> &'a str {
        self.app.templates.named(name).map_or(name, |(_, plan)| plan.name)
    }

    /// The item of a map that these rules remove or rename.
    fn map_fate(&self, name: &str) -> Option<PatchItem> {
        let current = self.current_map(name);
        match self.app.map_changes.removed.iter().find(|removal| removal.name == current) {
            Some(removal) => {
                let point = removal.to_point.map(|point| format!("\"{point}\" on ")).unwrap_or_default();
                let detail = format!("its characters go to {point}{}", removal.to_map);
                Some(item(Subject::Map, name, Change::Removed, vec![detail]))
            }
            None if current == name => None,
            None => Some(item(Subject::Map, name, Change::Renamed, vec![format!("name: {name} -> {current}")])),
        }
    }

    fn map_changes(&self, old: &Manifest, new: &Manifest) -> Vec<PatchItem> {
        let kept = BTreeSet::from_iter(old.maps.keys().map(|name| self.current_map(name)));
        let added = new.maps.keys().filter(|name| !kept.contains(name.as_str()));
        let mut items = Vec::from_iter(added.map(|name| item(Subject::Map, name, Change::Added, Vec::new())));
        for (name, was) in &old.maps {
            let fate = |change| self.map_fate(name).unwrap_or_else(|| item(Subject::Map, name, change, Vec::new()));
            let Some(is) = new.maps.get(self.current_map(name)) else {
                items.push(fate(Change::Removed));
                continue;
            };
            let mut map = fate(Change::Changed);
            let [before, after] = [was, is].map(|map| format!("{} to {}", point(map.low), point(map.high)));
            map.details.extend((before != after).then(|| format!("area: {before} -> {after}")));
            map.details.extend((was.ground_hash != is.ground_hash).then(|| "its terrain differs".into()));
            if was.is_too_large || is.is_too_large {
                map.details.extend((was.hash != is.hash).then(|| TOO_LARGE.into()));
            } else {
                items.extend(object_changes(name, [was, is]));
            }
            items.extend(Some(map).filter(|map| !map.details.is_empty()));
        }
        items
    }
}

impl SavedMap {
    pub(super) fn by_id(&self) -> BTreeMap<u32, &SavedObject> {
        self.objects.iter().map(|object| (object.id, object)).collect()
    }
}

fn object_changes(map: &str, maps: [&SavedMap; 2]) -> Vec<PatchItem> {
    let [old, new] = maps.map(SavedMap::by_id);
    let change = |(_, old, new): (_, Option<&&SavedObject>, Option<&&SavedObject>)| {
        let [was, is] = [old, new].map(|object| object.map(|it| object_fields(it)));
        compare(Subject::Object, old.or(new)?.label(map), was.as_ref(), is.as_ref())
    };
    pairs(&old, &new)
        .filter(|(_, old, new)| !old.zip(*new).is_some_and(|(old, new)| old.is_like(new)))
        .filter_map(change)
        .collect()
}
