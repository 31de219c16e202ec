//! The world's map, and the entities that its objects become.

use std::fmt::Display;
use std::io;
use std::path::Path;
use std::str::FromStr;

use glam::Vec2;
use marchland_maps::{Loaded, MapError, Places, Reader, Report, TiledMap};
use marchland_region_core::{Ground, OpenGround, hash, mix};

use crate::{AnyGround, Content, Result, refuse};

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
}

impl MapObject {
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
pub(crate) struct Land {
    pub(crate) map: Option<Map>,
    /// At least one.
    pub(crate) spawn_points: Vec<Vec2>,
    open_side_m: f32,
}

impl Land {
    pub(crate) fn open(side_m: f32) -> Self {
        Self { map: None, spawn_points: vec![Vec2::splat(side_m / 2.0)], open_side_m: side_m }
    }

    pub(crate) fn drawn(map: Map) -> Self {
        Self { spawn_points: map.drawn.places(SPAWN_LAYER).map(Vec2::from).collect(), map: Some(map), open_side_m: 0.0 }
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
        self.map.as_ref().map_or(self.open_side_m.to_bits().into(), Map::hash)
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
            let file = files.iter().chain([&map]).find(|file| Path::new(file.path) == normalised(path));
            let missing = || io::Error::other("the game does not include it; add it with `app.map_file`");
            file.map(|file| file.bytes.to_vec()).ok_or_else(missing)
        };
        let Loaded { map: drawn, ids, report, .. } =
            reader.load_with(map.path, &[Places { layer: SPAWN_LAYER, needed: true }], &mut read)?;
        let object = |(drawn, id): (&marchland_maps::MapObject, u32)| MapObject {
            id,
            position: drawn.at.into(),
            drawn: drawn.clone(),
        };
        Ok(Self { path: map.path, objects: drawn.objects.iter().zip(ids).map(object).collect(), drawn, report })
    }

    /// A hash of what rules can read. It does not depend on how the file was saved, such as its line endings.
    pub(crate) fn hash(&self) -> u64 {
        let ground = &self.drawn.ground;
        let [width, depth] = ground.size().map(|tiles| tiles as i32);
        let solid: Vec<u8> = (0..width * depth).map(|at| ground.is_solid(at % width, at / width).into()).collect();
        let mut sum = hash(mix(width as u64, ground.tile_m().to_bits().into()), &solid);
        for MapObject { id, position, drawn } in &self.objects {
            let place = mix(position.x.to_bits().into(), position.y.to_bits().into());
            let properties = drawn.properties.iter().flat_map(|(name, value)| [name, value]);
            let texts = [&drawn.layer, &drawn.name, &drawn.class].into_iter().chain(properties);
            sum = texts.fold(mix(sum, mix((*id).into(), place)), |sum, text| hash(sum, text.as_bytes()));
        }
        sum
    }
}

/// Resolves `..` without the file system.
fn normalised(path: &Path) -> std::path::PathBuf {
    path.components().fold(std::path::PathBuf::new(), |mut path, part| {
        if part != std::path::Component::ParentDir || !path.pop() {
            path.push(part);
        }
        path
    })
}
