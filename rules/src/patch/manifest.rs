//! What a world remembers of its content, so that an upgrade can list the differences.
//!
//! One region stores it. It is part of the state, so it has only what the content hash covers.

use std::collections::{BTreeMap, BTreeSet};

use marchland_region_core::{Ground, World};

use super::layers::SavedLayers;
use super::objects::contains;
use crate::data::Stored;
use crate::map::saved::SavedObject;
use crate::map::{Land, SPAWN_LAYER};
use crate::record::{KEEPER, StoredManifest};
use crate::{Bytes, Ctx, MapObject, Message, Rules, Vec2};

/// Of all rows, and again of all objects. A table or map that no longer fits is compared only as a whole, except that a
/// publish takes the rows from the running rules.
const DETAIL_MAX_BYTES: usize = 512 * 1024;
/// Of the rows that differ in one table. Decoding more could exceed the time of a region's trial.
const CHANGED_MAX_BYTES: usize = 4 << 20;

#[derive(Message, Default)]
pub(crate) struct Manifest {
    /// By the type of their rows.
    pub(super) tables: BTreeMap<String, SavedTable>,
    pub(super) retired_assets: BTreeSet<String>,
    /// With the main map and the templates.
    pub(super) maps: BTreeMap<String, SavedMap>,
    pub(super) settings: BTreeMap<String, String>,
    /// The stored types that are not retired, each with its role.
    pub(super) types: BTreeSet<String>,
    pub(super) time_zones: BTreeSet<String>,
    /// Of the classes of resources, as `Class.variable`.
    pub(super) variables: BTreeSet<String>,
    pub(super) layers: SavedLayers,
}

#[derive(Message, Default)]
pub(super) struct SavedTable {
    pub(super) hash: u64,
    pub(super) rows: Vec<Bytes>,
    pub(super) is_too_large: bool,
    /// Of each row, if the file has ids for which the rows have no field.
    pub(super) ids: Vec<String>,
}

#[derive(Message)]
pub(super) struct SavedMap {
    pub(super) hash: u64,
    pub(super) ground_hash: u64,
    pub(super) low: Vec2,
    pub(super) high: Vec2,
    pub(super) objects: Vec<SavedObject>,
    pub(super) is_too_large: bool,
    /// The side of its cells, if the game has layers.
    pub(super) cell_m: Option<f32>,
}

/// Empties a list that does not fit, and returns whether it did so.
fn fit<T>(room: &mut usize, list: &mut Vec<T>, size: impl Fn(&T) -> usize) -> bool {
    let left = room.checked_sub(list.iter().map(|item| size(item) + 2).sum());
    left.map_or_else(|| list.clear(), |left| *room = left);
    left.is_none()
}

fn tables(rules: &Rules, mut room: usize) -> BTreeMap<String, SavedTable> {
    let mut tables = BTreeMap::new();
    for (table, hash) in &rules.app.tables.all {
        let mut rows = table.encoded_rows();
        let mut ids = table.outer_ids();
        let is_too_large = fit(&mut room, &mut rows, Bytes::len) | fit(&mut room, &mut ids, String::len);
        tables.insert(table.row_type().name.into(), SavedTable { hash: *hash, rows, is_too_large, ids });
    }
    for (name, table) in &rules.app.shown_tables {
        let hash = table.rows.iter().fold(0, |sum, row| marchland_region_core::hash(sum, row));
        let mut rows = table.rows.clone();
        let is_too_large = fit(&mut room, &mut rows, Bytes::len);
        tables.insert(name.clone(), SavedTable { hash, rows, is_too_large, ids: Vec::new() });
    }
    tables
}

/// [`Manifest::tables`] without its limit.
pub(super) fn all_tables(rules: &Rules) -> BTreeMap<String, SavedTable> {
    tables(rules, usize::MAX)
}

impl SavedTable {
    /// Each row, with its id if the rows have no field for it.
    fn entries(&self) -> impl Iterator<Item = (Option<&String>, &Bytes)> {
        let ids = if self.ids.len() == self.rows.len() { &self.ids[..] } else { &[] };
        self.rows.iter().enumerate().map(|(at, row)| (ids.get(at), row))
    }

    /// The rows that another table lacks, which are usually few. Only those need to be decoded.
    pub(super) fn without(&self, other: &Self) -> Self {
        let common = BTreeSet::from_iter(other.entries());
        let mut rest = Self { hash: self.hash, is_too_large: self.is_too_large, ..Self::default() };
        for (id, row) in self.entries().filter(|entry| !common.contains(entry)) {
            rest.ids.extend(id.cloned());
            rest.rows.push(row.clone());
        }
        rest.is_too_large |= fit(&mut { CHANGED_MAX_BYTES }, &mut rest.rows, Bytes::len);
        rest
    }
}

impl Manifest {
    pub(super) fn stored_in(world: &World) -> Option<Self> {
        Self::decode(&world.resource::<Stored<StoredManifest>>()?.0.encoded).ok()
    }

    pub(super) fn of(rules: &Rules) -> Self {
        let app = &rules.app;
        let mut manifest = Self {
            retired_assets: app.goods.assets.retired.clone(),
            settings: app.tracked.clone(),
            types: app.stored.iter().map(crate::record::key).collect(),
            tables: tables(rules, DETAIL_MAX_BYTES),
            variables: app.shown_classes.variables.clone(),
            time_zones: app.time_zones.names().map(str::to_owned).collect(),
            layers: app.layers.saved(),
            ..Self::default()
        };
        manifest.settings.insert("version".into(), app.version.to_string());
        manifest.settings.extend(app.max_speed.map(|speed| ("max_speed".into(), speed.to_string())));
        manifest.settings.extend(app.linger.map(|it| ("linger".into(), format!("{} ms", it.as_millis()))));
        let mut room = DETAIL_MAX_BYTES;
        for (code, land) in rules.atlas().lands() {
            let plan = app.templates.plans.get(&code);
            if plan.is_none_or(|plan| !plan.is_removed()) {
                let entities = plan.map_or(&rules.map_entities, |plan| &plan.map_entities);
                let mut map = SavedMap::of(land, &entities.iter().map(|it| it.object.id).collect(), app.sees_shapes());
                map.is_too_large = fit(&mut room, &mut map.objects, |object| object.encode().len());
                map.cell_m = (!app.layers.is_empty()).then(|| land.cell_m());
                manifest.maps.insert(rules.atlas().map(code).0.into(), map);
            }
        }
        manifest
    }
}

impl SavedMap {
    fn of(land: &Land, spawning: &BTreeSet<u32>, with_sizes: bool) -> Self {
        let [low, high] = land.ground().bounds().map(Vec2::from);
        // That leaves out the many plain shapes that are only walls.
        let matters = |it: &&MapObject| match spawning.contains(&it.id) {
            true => land.map.is_none() || contains([low, high.map(f32::next_up)], it.position),
            false => {
                [it.name(), it.selectors()[0]] != ["", ""]
                    || it.is(SPAWN_LAYER)
                    || land.areas.by_id.contains_key(&it.id)
            }
        };
        let objects = land.objects().filter(matters).map(|object| SavedObject::of(object, with_sizes)).collect();
        let ground_hash = land.map.as_ref().map_or(0, |map| map.ground_hash());
        Self { hash: land.hash(), ground_hash, low, high, objects, is_too_large: false, cell_m: None }
    }
}

impl Ctx<'_> {
    pub(crate) fn record_manifest(&mut self) {
        if self.raw.region() == KEEPER {
            let Stored(stored) = self.raw.resource_mut(|| Stored(StoredManifest::zero())).expect("it is registered");
            stored.encoded = Manifest::of(self.rules).encode().into();
        }
    }
}
