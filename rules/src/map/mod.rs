//! A map and its objects. `instances/lands.rs` loads all of a game's maps.

pub(crate) mod areas;
pub(crate) mod blueprint;
mod file;
pub(crate) mod portals;
pub(crate) mod saved;
pub(crate) mod wall;
mod way_out;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::{Arc, OnceLock};

use glam::{Vec2, Vec3, Vec3Swizzles};
use marchland_maps::{Report, Shape, TiledMap};
use marchland_region_core::level::Level;
use marchland_region_core::{Ground, OpenGround, hash, mix};

pub(crate) use self::file::Map;
use crate::{AnyGround, OrRefuse, Result, refuse};

/// The layer whose objects are the places where new characters appear.
pub(crate) const SPAWN_LAYER: &str = "spawn";

/// An object that a designer placed in Tiled or Godot.
#[derive(Clone, Debug)]
pub struct MapObject {
    /// Tiled's id for it, which stays the same when the map is edited.
    pub id: u32,
    /// Its centre.
    pub position: Vec2,
    /// Shared, because each entity and each area of the object has a copy.
    pub(crate) drawn: Arc<marchland_maps::MapObject>,
    shape: Shape,
    /// Its underside and top in a 3D level.
    pub(crate) heights: Option<[f32; 2]>,
}

impl MapObject {
    /// A rectangle for [`App::add_map_object`](crate::App::add_map_object). No other object of the map may have its id.
    #[must_use]
    pub fn new(id: u32, class: &str, centre: Vec2, size: Vec2) -> Self {
        let (layer, name, properties) = Default::default();
        let drawn = marchland_maps::MapObject { layer, name, class: class.to_owned(), at: centre.into(), properties };
        Self { id, position: centre, drawn: drawn.into(), shape: Shape::rectangle(size.into()), heights: None }
    }

    /// Adds a custom property.
    #[must_use]
    pub fn with(mut self, property: &str, value: impl Display) -> Self {
        Arc::make_mut(&mut self.drawn).properties.insert(property.to_owned(), value.to_string());
        self
    }

    /// In a 3D level, the position of a marker, or a point of the underside of an area.
    #[must_use]
    pub fn position_3d(&self) -> Vec3 {
        at_zero(self.position).with_y(self.heights.unwrap_or_default()[0])
    }

    pub(crate) fn outline(&self) -> Vec<Vec2> {
        self.shape.outline().into_iter().map(|corner| self.position + Vec2::from(corner)).collect()
    }

    pub(crate) fn bounds(&self) -> [Vec2; 2] {
        self.outline().into_iter().fold([Vec2::MAX, Vec2::MIN], |[low, high], at| [low.min(at), high.max(at)])
    }

    /// The centre of its bounding box. The position of a polygon is a corner instead.
    pub(crate) fn middle(&self) -> Vec2 {
        self.bounds().into_iter().sum::<Vec2>() / 2.0
    }

    fn hash(sum: u64, Self { id, position, drawn, .. }: &Self) -> u64 {
        let place = mix(position.x.to_bits().into(), position.y.to_bits().into());
        let properties = drawn.properties.iter().flat_map(|(name, value)| [name, value]);
        let texts = [&drawn.layer, &drawn.name, &drawn.class].into_iter().chain(properties);
        texts.fold(mix(sum, mix((*id).into(), place)), |sum, text| hash(sum, text.as_bytes()))
    }

    /// Its name, which may be empty.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.drawn.name
    }

    /// Whether `selector` is its class or the name of its layer.
    #[must_use]
    pub fn is(&self, selector: &str) -> bool {
        self.selectors().contains(&selector)
    }

    pub(crate) fn selectors(&self) -> [&str; 2] {
        [&self.drawn.class, &self.drawn.layer]
    }

    /// The text of each custom property.
    #[doc(hidden)]
    #[must_use]
    pub fn properties(&self) -> &BTreeMap<String, String> {
        &self.drawn.properties
    }

    /// A custom property that the object must have.
    pub fn property<T: FromStr<Err: Display>>(&self, name: &str) -> Result<T> {
        property(&self.drawn.properties, name)
    }

    /// A custom property, or `default` if the object does not have it. A value that does not parse is an error.
    pub fn property_or<T: FromStr<Err: Display>>(&self, name: &str, default: T) -> Result<T> {
        property_or(&self.drawn.properties, name, default)
    }
}

pub(crate) fn property<T: FromStr<Err: Display>>(properties: &BTreeMap<String, String>, name: &str) -> Result<T> {
    match properties.get(name) {
        Some(text) => text.parse().or_else(|error| refuse(format!("property `{name}` is {text:?}: {error}"))),
        None => refuse(format!("property `{name}` is missing")),
    }
}

pub(crate) fn property_or<T: FromStr<Err: Display>>(
    properties: &BTreeMap<String, String>,
    name: &str,
    default: T,
) -> Result<T> {
    if properties.contains_key(name) { property(properties, name) } else { Ok(default) }
}

/// A place at height 0.
pub(crate) fn at_zero(at: Vec2) -> Vec3 {
    Vec3::new(at.x, 0.0, at.y)
}

pub(crate) fn is_free(ground: &dyn Ground, at: Vec2) -> bool {
    let [low, high] = ground.bounds().map(Vec2::from);
    at.cmpge(low).all() && at.cmple(high).all() && ground.is_free(at.into())
}

/// The ground of the world or of a template: a map, or else an open square.
#[derive(Default)]
pub(crate) struct Land {
    pub(crate) map: Option<Map>,
    /// At least one.
    pub(crate) spawn_points: Vec<Vec3>,
    open_side_m: f32,
    /// See [`App::add_map_object`](crate::App::add_map_object).
    pub(crate) added: Vec<MapObject>,
    pub(crate) areas: areas::Areas,
    /// The indexes of the map's objects, by their [`plain`] names.
    names: OnceLock<BTreeMap<String, Vec<usize>>>,
    marks: OnceLock<Vec<Vec3>>,
    /// The indexes of the map's entities, by their keys.
    pub(crate) entity_index: OnceLock<BTreeMap<u64, usize>>,
    pub(crate) open_tiles: OnceLock<way_out::OpenTiles>,
}

impl Land {
    pub(crate) fn open(side_m: f32) -> Self {
        Self { spawn_points: vec![at_zero(Vec2::splat(side_m / 2.0))], open_side_m: side_m, ..Self::default() }
    }

    pub(crate) fn drawn(map: Map) -> Self {
        Self { spawn_points: map.spawn_points.clone(), map: Some(map), ..Self::default() }
    }

    pub(crate) fn file(&self) -> &'static str {
        self.map.as_ref().map_or("the world", |map| map.path)
    }

    pub(crate) fn objects(&self) -> impl Iterator<Item = &MapObject> {
        self.added.iter().chain(self.map.iter().flat_map(|map| &map.objects))
    }

    /// Where a character arrives that is sent to the object with this name. A door is often drawn on a wall, so that is
    /// the nearest free place within 2 m.
    pub(crate) fn point(&self, name: &str) -> Result<Vec3> {
        let (file, objects) = (self.file(), self.map.as_ref().map_or(&[][..], |map| &map.objects));
        let names = self.names.get_or_init(|| {
            let mut names = BTreeMap::<_, Vec<_>>::new();
            objects.iter().enumerate().for_each(|(at, it)| names.entry(plain(it.name())).or_default().push(at));
            names
        });
        let object = match names.get(&plain(name)).map_or(&[][..], Vec::as_slice) {
            [] => return refuse(format!("{file} has no object named {name:?}")),
            [only] => &objects[*only],
            all => return refuse(format!("{file} has {} objects named {name:?}", all.len())),
        };
        let middle = object.middle();
        if let Some(level) = self.level() {
            let floor = level.floor_near([middle.x, object.position_3d().y, middle.y], &[]).map(Vec3::from);
            return floor.or_refuse(format!("{name:?} in {file} is deep in a wall, or has no floor below it"));
        }
        let offsets = (-8..=8).flat_map(|y| (-8..=8).map(move |x| Vec2::new(x as f32, y as f32) / 4.0));
        let nearest = offsets.filter(|by| self.is_free(middle + *by)).min_by(|a, b| a.length().total_cmp(&b.length()));
        nearest
            .map(|by| at_zero(middle + by))
            .or_refuse(format!("{name:?} in {file} is deep in a wall, or outside the map"))
    }

    /// The property `facing` of the spawn point at a place, in radians from east to south.
    pub(crate) fn spawn_facing(&self, at: Vec3) -> Option<f32> {
        let spawns = self.map.as_ref()?.objects.iter().filter(|object| object.drawn.layer == SPAWN_LAYER);
        let (spawn, _) = spawns.zip(&self.spawn_points).find(|(_, point)| **point == at)?;
        spawn.property("facing").ok()
    }

    pub(crate) fn is_free(&self, at: Vec2) -> bool {
        is_free(&self.ground(), at)
    }

    pub(crate) fn level(&self) -> Option<&Level> {
        Some(&self.map.as_ref()?.level.as_ref()?.level)
    }

    pub(crate) fn level_3d(&self) -> Option<&Level> {
        self.level().filter(|level| !level.is_side_view())
    }

    /// The side of the cells of its layers.
    pub(crate) fn cell_m(&self) -> f32 {
        self.tiled().map_or(1.0, |(map, _)| map.ground.tile_m())
    }

    pub(crate) fn tiled(&self) -> Option<&(TiledMap, Report)> {
        self.map.as_ref()?.tiled.as_ref()
    }

    /// The spawn points and objects of a 3D level that are exactly at a place.
    pub(crate) fn marked_at(&self, at: Vec2) -> impl Iterator<Item = Vec3> {
        let key = |at: Vec2| (at + 0.0).to_array().map(f32::to_bits);
        let marks = self.marks.get_or_init(|| {
            let objects = self.objects().filter(|it| it.heights.is_some() && it.drawn.layer != SPAWN_LAYER);
            let mut marks = Vec::from_iter(objects.map(MapObject::position_3d).chain(self.spawn_points.clone()));
            marks.sort_by_key(|mark| key(mark.xz()));
            marks
        });
        marks[marks.partition_point(|mark| key(mark.xz()) < key(at))..]
            .iter()
            .copied()
            .take_while(move |it| it.xz() == at)
    }

    pub(crate) fn ground(&self) -> AnyGround {
        match (self.level(), self.tiled()) {
            (Some(level), _) => AnyGround::new(level.clone()),
            (None, Some((map, _))) => AnyGround::new(map.ground.clone()),
            (None, None) => AnyGround::new(OpenGround::new(self.open_side_m)),
        }
    }

    pub(crate) fn hash(&self) -> u64 {
        self.added.iter().fold(self.map.as_ref().map_or(self.open_side_m.to_bits().into(), Map::hash), MapObject::hash)
    }
}

/// The name of a map: that of its file, without folders and extension.
pub(crate) fn name_of(path: &str) -> &str {
    let file = path.rsplit(['/', '\\']).next().unwrap_or(path);
    file.rsplit_once('.').map_or(file, |(stem, _)| stem)
}

/// The same for "North Gate", "NorthGate" and "north_gate".
pub(crate) fn plain(name: &str) -> String {
    name.to_lowercase().replace([' ', '_', '-'], "")
}
