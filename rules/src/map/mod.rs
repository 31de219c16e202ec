//! A game's maps and their objects.

pub(crate) mod areas;
mod setup;
pub(crate) mod wall;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use std::path::Path;
use std::str::FromStr;
use std::sync::OnceLock;

use glam::Vec2;
use marchland_maps::{Loaded, MapError, Places, Reader, Report, Shape, TiledMap};
use marchland_region_core::{Ground, OpenGround, hash, mix};

use crate::{AnyGround, Content, OrRefuse, Result, refuse};

/// The layer whose objects are the places where new characters appear.
pub(crate) const SPAWN_LAYER: &str = "spawn";

/// An object that a designer placed in Tiled.
#[derive(Clone, Debug)]
pub struct MapObject {
    /// Tiled's id for it, which stays the same when the map is edited.
    pub id: u32,
    /// Its centre.
    pub position: Vec2,
    drawn: marchland_maps::MapObject,
    shape: Shape,
}

impl MapObject {
    /// A rectangle for [`App::add_map_object`](crate::App::add_map_object). No other object of the map may have its id.
    #[must_use]
    pub fn new(id: u32, class: &str, centre: Vec2, size: Vec2) -> Self {
        let (layer, name, properties) = Default::default();
        let drawn = marchland_maps::MapObject { layer, name, class: class.to_owned(), at: centre.into(), properties };
        Self { id, position: centre, drawn, shape: Shape::rectangle(size.into()) }
    }

    /// Adds a custom property.
    #[must_use]
    pub fn with(mut self, property: &str, value: impl Display) -> Self {
        self.drawn.properties.insert(property.to_owned(), value.to_string());
        self
    }

    fn outline(&self) -> Vec<Vec2> {
        self.shape.outline().into_iter().map(|corner| self.position + Vec2::from(corner)).collect()
    }

    fn bounds(&self) -> [Vec2; 2] {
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

    /// A custom property that the object must have.
    pub fn property<T: FromStr<Err: Display>>(&self, name: &str) -> Result<T> {
        match self.drawn.properties.get(name) {
            Some(text) => text.parse().or_else(|error| refuse(format!("property `{name}` is {text:?}: {error}"))),
            None => refuse(format!("property `{name}` is missing")),
        }
    }

    /// A custom property, or `default` if the object does not have it. A value that does not parse is an error.
    pub fn property_or<T: FromStr<Err: Display>>(&self, name: &str, default: T) -> Result<T> {
        if self.drawn.properties.contains_key(name) { self.property(name) } else { Ok(default) }
    }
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
    pub(crate) spawn_points: Vec<Vec2>,
    open_side_m: f32,
    /// See [`App::add_map_object`](crate::App::add_map_object).
    added: Vec<MapObject>,
    areas: areas::Areas,
    /// The indexes of the map's objects, by their [`plain`] names.
    names: OnceLock<BTreeMap<String, Vec<usize>>>,
}

impl Land {
    pub(crate) fn open(side_m: f32) -> Self {
        Self { spawn_points: vec![Vec2::splat(side_m / 2.0)], open_side_m: side_m, ..Self::default() }
    }

    pub(crate) fn drawn(map: Map) -> Self {
        Self {
            spawn_points: map.drawn.places(SPAWN_LAYER).map(Vec2::from).collect(),
            map: Some(map),
            ..Self::default()
        }
    }

    fn file(&self) -> &'static str {
        self.map.as_ref().map_or("the world", |map| map.path)
    }

    pub(crate) fn objects(&self) -> impl Iterator<Item = &MapObject> {
        self.added.iter().chain(self.map.iter().flat_map(|map| &map.objects))
    }

    /// Where a character arrives that is sent to the object with this name. A door is often drawn on a wall, so that is
    /// the nearest free place within 2 m.
    pub(crate) fn point(&self, name: &str) -> Result<Vec2> {
        let (file, objects) = (self.file(), self.map.as_ref().map_or(&[][..], |map| &map.objects));
        let names = self.names.get_or_init(|| {
            let mut names = BTreeMap::<_, Vec<_>>::new();
            objects.iter().enumerate().for_each(|(at, it)| names.entry(plain(it.name())).or_default().push(at));
            names
        });
        let middle = match names.get(&plain(name)).map_or(&[][..], Vec::as_slice) {
            [] => return refuse(format!("{file} has no object named {name:?}")),
            [only] => objects[*only].middle(),
            all => return refuse(format!("{file} has {} objects named {name:?}", all.len())),
        };
        let offsets = (-8..=8).flat_map(|y| (-8..=8).map(move |x| Vec2::new(x as f32, y as f32) / 4.0));
        let nearest = offsets.filter(|by| self.is_free(middle + *by)).min_by(|a, b| a.length().total_cmp(&b.length()));
        nearest.map(|by| middle + by).or_refuse(format!("{name:?} in {file} is deep in a wall, or outside the map"))
    }

    pub(crate) fn is_free(&self, at: Vec2) -> bool {
        match &self.map {
            Some(map) => is_free(&map.drawn.ground, at),
            None => is_free(&OpenGround::new(self.open_side_m), at),
        }
    }

    pub(crate) fn ground(&self) -> AnyGround {
        match &self.map {
            Some(map) => AnyGround::new(map.drawn.ground.clone()),
            None => AnyGround::new(OpenGround::new(self.open_side_m)),
        }
    }

    pub(crate) fn hash(&self) -> u64 {
        self.added.iter().fold(self.map.as_ref().map_or(self.open_side_m.to_bits().into(), Map::hash), MapObject::hash)
    }
}

pub(crate) struct Map {
    pub(crate) path: &'static str,
    pub(crate) drawn: TiledMap,
    pub(crate) objects: Vec<MapObject>,
    pub(crate) report: Report,
}

impl Map {
    /// `files` are the tilesets and templates that the map names.
    pub(crate) fn load(map: Content, files: &[Content], reader: Reader) -> Result<Self, MapError> {
        let mut read = |path: &Path| {
            let wanted = normalised(path);
            let file = files.iter().chain([&map]).find(|file| normalised(file.path.as_ref()) == wanted);
            let missing =
                || io::Error::other("the game does not include it; check its path, or add it with `app.map_file`");
            file.map(|file| file.bytes.to_vec()).ok_or_else(missing)
        };
        let Loaded { map: drawn, ids, shapes, report, .. } =
            reader.load_with(map.path, &[Places { layer: SPAWN_LAYER, needed: true }], &mut read)?;
        let object = |((drawn, id), shape): ((&marchland_maps::MapObject, u32), Shape)| MapObject {
            id,
            shape,
            position: drawn.at.into(),
            drawn: drawn.clone(),
        };
        Ok(Self {
            path: map.path,
            objects: drawn.objects.iter().zip(ids).zip(shapes).map(object).collect(),
            drawn,
            report,
        })
    }

    /// A hash of what rules can read. It does not depend on how the file was saved, such as its line endings.
    pub(crate) fn hash(&self) -> u64 {
        let ground = &self.drawn.ground;
        let [width, depth] = ground.size().map(|tiles| tiles as i32);
        let solid: Vec<u8> = (0..width * depth).map(|at| ground.is_solid(at % width, at / width).into()).collect();
        self.objects.iter().fold(hash(mix(width as u64, ground.tile_m().to_bits().into()), &solid), MapObject::hash)
    }
}

/// The name of a map: that of its file, without folders and extension.
pub(crate) fn name_of(path: &str) -> &str {
    let file = path.rsplit(['/', '\\']).next().unwrap_or(path);
    file.rsplit_once('.').map_or(file, |(stem, _)| stem)
}

/// The same for "North Gate", "NorthGate" and "north_gate".
fn plain(name: &str) -> String {
    name.to_lowercase().replace([' ', '_', '-'], "")
}

/// Resolves `..` without the file system.
fn normalised(path: &Path) -> std::path::PathBuf {
    path.components().filter(|part| *part != std::path::Component::CurDir).fold(
        std::path::PathBuf::new(),
        |mut path, part| {
            if part != std::path::Component::ParentDir || !path.pop() {
                path.push(part);
            }
            path
        },
    )
}
