//! Loads a game's maps, and checks that their objects and portals fit each other and the rules.

use std::collections::{BTreeMap, BTreeSet};

use marchland_region_core::{Files, hash, mix};

use super::travel::{Atlas, WORLD};
use crate::content::normalised;
use crate::map::areas::{Area, Areas};
use crate::map::blueprint::{MapEntity, Spawner};
use crate::map::portals::Destination;
use crate::map::{Land, Map, MapObject, name_of, plain};
use crate::{App, Content, Result, SetupError, code_of, refuse};

const OPEN_SIDE_M: f32 = 200.0;

/// Tiled also saves tilesets as `.json`, and a game may have other JSON files.
fn is_map(file: &Content, published: &Files) -> bool {
    match &*file.path.rsplit('.').next().unwrap_or_default().to_ascii_lowercase() {
        "tmx" | "tmj" | "level" => true,
        "json" => {
            let bytes = file.read(published);
            let (text, ..) = encoding_rs::UTF_8.decode(&bytes);
            // The reader says what is wrong with a damaged one.
            serde_json::from_str::<serde_json::Value>(&text)
                .map_or(text.contains("\"layers\""), |json| json["layers"].is_array() && json["tilewidth"].is_number())
        }
        _ => false,
    }
}

/// Where an object of the map with the code `on` leads, if it is a portal.
fn portal(atlas: &Atlas<'_>, on: u32, object: &MapObject) -> Result<Option<Destination>> {
    let properties = || object.drawn.properties.iter().filter(|(_, value)| !value.trim().is_empty());
    let property = |name: &str| properties().find(|it| plain(it.0) == plain(name)).map(|(_, value)| value.trim());
    let misspelt = properties().find(|it| it.0.starts_with("to_") && plain(it.0) != plain("to_map"));
    match (property("to_map"), property("to_point")) {
        (None, None) if object.drawn.class.eq_ignore_ascii_case("portal") => refuse("it has no property `to_map`"),
        (None, None) => Ok(None),
        (_, None) if let Some((name, _)) = misspelt => refuse(format!("it has `{name}`, but no property `to_point`")),
        (map, point) => atlas.check_destination(on, map, point).map(Some),
    }
}

fn entities(spawners: &[(&'static str, Spawner)], land: &Land, errors: &mut Vec<SetupError>) -> Vec<MapEntity> {
    let (mut entities, file) = (Vec::new(), land.file());
    for &(selector, ref spawner) in spawners {
        let mut ids = BTreeSet::new();
        for (at, object) in land.objects().enumerate().filter(|(_, object)| object.is(selector)) {
            let id = object.id;
            match spawner(object) {
                _ if !ids.insert(id) => errors.push(SetupError::ObjectId { file, id, selector }),
                Ok(blueprint) => {
                    let key = u64::from(code_of(selector)) << 32 | u64::from(id);
                    entities.push(MapEntity {
                        key,
                        object: object.clone(),
                        blueprint,
                        is_added: at < land.added.len(),
                    });
                }
                // Godot does not show the id.
                Err(error) if object.heights.is_some() => {
                    let error = crate::Error::Refused(format!("node {:?}: {error}", object.name()).into());
                    errors.push(SetupError::MapObject { file, id, selector, error });
                }
                Err(error) => errors.push(SetupError::MapObject { file, id, selector, error }),
            }
        }
    }
    entities
}

fn check_spawners(spawners: &[(&'static str, Spawner)], lands: &[&Land], errors: &mut Vec<SetupError>) {
    let mut selectors = BTreeSet::new();
    for &(selector, _) in spawners {
        if !selectors.insert(selector) {
            let (first, second) = ("one `map_object` call", "another");
            errors.push(SetupError::Duplicate { what: "selector", name: selector, first, second });
        }
        check_used(selector, lands, errors);
    }
}

fn check_used(selector: &'static str, lands: &[&Land], errors: &mut Vec<SetupError>) {
    let known = BTreeSet::from_iter(lands.iter().flat_map(|land| land.objects()).flat_map(MapObject::selectors));
    if known.is_empty() && !errors.iter().any(|error| matches!(error, SetupError::Map(_))) {
        errors.push(SetupError::NoMap(selector));
    } else if !known.is_empty() && !known.contains(selector) {
        let known = Vec::from_iter(known.into_iter().filter(|name| !name.is_empty())).join(", ");
        errors.push(SetupError::UnusedSelector { file: lands[0].file(), selector, known });
    }
}

impl App {
    /// Adds further maps with their tilesets, usually a [`content_folder!`](crate::content_folder), and turns portals
    /// on. A map is named after its file. The files of [`App::map`] and of templates may be among them.
    pub fn maps(&mut self, files: impl IntoIterator<Item = Content>) -> &mut Self {
        self.further_maps.get_or_insert_default().extend(files);
        self
    }

    /// Adds an object to the world's ground as if it were drawn on its map. It has no effect outside the world.
    pub fn add_map_object(&mut self, object: MapObject) -> &mut Self {
        self.added_objects.push(object);
        self
    }

    /// Returns the world's land and the entities of its objects. Templates and further maps keep their own.
    pub(crate) fn load_lands(&mut self) -> (Land, Vec<MapEntity>) {
        let further = self.further_maps.clone().unwrap_or_default();
        if self.further_maps.is_some() && self.map.is_none() && self.open_side_m.is_none() && self.wrapped.is_none() {
            self.errors.push(SetupError::NoMainMap);
        }
        let used = self.templates.plans.values().filter_map(|plan| plan.map).chain(self.map);
        let mut paths = BTreeSet::from_iter(used.map(|file| normalised(file.path.as_ref())));
        let published = self.files.clone();
        let maps = further.iter().filter(|file| is_map(file, &published));
        for file in maps.filter(|file| paths.insert(normalised(file.path.as_ref()))) {
            self.add_map(*file);
        }
        self.add_map_changes();
        let (files, reader) =
            ([further, self.map_files.clone()].concat(), self.map_reader.unwrap_or(crate::MapReader::LATEST));
        let wanted = self.layers.wanted_tiles();
        let generates_land = self.layers.generates_land();
        let load = |map| Map::load(map, &files, &published, reader, &wanted, generates_land).map_err(SetupError::Map);
        let map = self.map.and_then(|map| load(map).map_err(|error| self.errors.push(error)).ok());
        self.errors.extend(self.templates.load_maps(load));
        let mut world = map.map_or_else(|| Land::open(self.open_side_m.unwrap_or(OPEN_SIDE_M)), Land::drawn);
        world.added = std::mem::take(&mut self.added_objects);

        let Self { templates, spawners, errors, .. } = self;
        for plan in templates.plans.values_mut() {
            check_spawners(&plan.spawners, &[&plan.land], errors);
            plan.map_entities = entities(if plan.is_map { spawners } else { &plan.spawners }, &plan.land, errors);
        }
        let maps = templates.maps().map(|(_, plan)| &plan.land);
        check_spawners(spawners, &Vec::from_iter([&world].into_iter().chain(maps)), errors);
        let entities = entities(spawners, &world, errors);
        // A map that cannot be read would make every portal to it an error too.
        if !errors.iter().any(|error| matches!(error, SetupError::Map(_))) {
            self.find_areas(&mut world);
            self.find_exits(&world);
        }
        self.errors.retain(|error| {
            let (SetupError::UnusedSelector { selector, .. } | SetupError::NoMap(selector)) = error else {
                return true;
            };
            !self.retired.contains(selector)
        });
        let atlas = Atlas { world: &world, templates: &self.templates };
        if self.has_walls() && atlas.lands().any(|(_, land)| land.level_3d().is_some()) {
            self.component::<crate::WallHeight>();
        }
        (world, entities)
    }

    fn add_map(&mut self, file: Content) {
        let name = name_of(file.path);
        let plans = self.templates.plans.values().map(|plan| (plan.name, plan.map.map_or("a template", |it| it.path)));
        let main = self.map.map(|map| (name_of(map.path), map.path));
        let same =
            plans.chain(main).chain([(WORLD, "the main map")]).find(|it| it.0.to_lowercase() == name.to_lowercase());
        match (same, crate::mail::check_key(name)) {
            (Some((_, first)), _) => self.errors.push(SetupError::SameMap { name, first, second: file.path }),
            (None, Err(error)) => self.errors.push(SetupError::Check { plugin: file.path, error }),
            (None, Ok(())) => self.add_map_template(name, Some(file)),
        }
    }

    fn find_areas(&mut self, world: &mut Land) {
        let (atlas, errors) = (Atlas { world, templates: &self.templates }, &mut self.errors);
        let lands = Vec::from_iter(atlas.lands().map(|(_, land)| land));
        self.areas.selectors().for_each(|selector| check_used(selector, &lands, errors));
        let found = Vec::from_iter(atlas.lands().map(|(code, land)| {
            let (mut areas, file) = (BTreeMap::new(), land.file());
            for object in land.objects() {
                let (id, name) = (object.id, object.name().to_owned());
                let portal = if self.further_maps.is_some() { portal(&atlas, code, object) } else { Ok(None) };
                let portal =
                    portal.map_err(|error| errors.push(SetupError::Portal { file, id, name, error })).ok().flatten();
                if let Some(selector) = self.areas.selectors().find(|it| object.is(it)).or(portal.map(|_| "portal"))
                    && areas.insert(id, Area { object: object.clone(), outline: object.outline(), portal }).is_some()
                {
                    errors.push(SetupError::ObjectId { file, id, selector });
                }
            }
            Areas::new(areas, land.level())
        }));
        let lands = [world].into_iter().chain(self.templates.plans.values_mut().map(|plan| &mut plan.land));
        self.has_areas = found.iter().any(|areas| !areas.is_empty());
        lands.zip(found).for_each(|(land, areas)| land.areas = areas);
    }

    /// What the shapes of objects add to the content hash. That is nothing for a game whose rules cannot see them.
    pub(crate) fn shapes_hash(&self, world: &Land) -> Option<u64> {
        let atlas = Atlas { world, templates: &self.templates };
        let corners = atlas.lands().flat_map(|(_, land)| land.objects()).flat_map(MapObject::outline);
        let parts = corners.map(|at| mix(at.x.to_bits().into(), at.y.to_bits().into()));
        let parts = parts.chain(self.areas.selectors().map(|selector| hash(0, selector.as_bytes())));
        self.sees_shapes().then(|| parts.fold(self.further_maps.is_some().into(), mix))
    }

    pub(crate) fn sees_shapes(&self) -> bool {
        self.has_areas || self.has_walls() || self.templates.maps().next().is_some()
    }
}
