//! One map file of a game: a Tiled map, a side view or a 3D level.

use std::io;
use std::path::Path;

use glam::Vec3;
use marchland_maps::{
    LevelError, LevelFile, LevelObject, Loaded, MapError, Places, Reader, Report, Shape, TileLayer, TiledMap, Wanted,
};
use marchland_region_core::{Files, hash, mix};

use super::{MapObject, SPAWN_LAYER};
use crate::content::normalised;
use crate::{Bytes, Content};

/// A side view has both tiles and a level.
pub(crate) struct Map {
    pub(crate) path: &'static str,
    pub(crate) tiled: Option<(TiledMap, Report)>,
    pub(crate) level: Option<LevelFile>,
    pub(crate) objects: Vec<MapObject>,
    /// Those from which the game's layers start, and the names of all.
    pub(crate) tile_layers: Vec<TileLayer>,
    pub(crate) tile_layer_names: Vec<String>,
    pub(super) spawn_points: Vec<Vec3>,
}

impl Map {
    /// `files` are the tilesets and templates that the map names.
    pub(crate) fn load(
        file: Content,
        files: &[Content],
        published: &Files,
        reader: Reader,
        wanted: &[Wanted<'_>],
        generates_land: bool,
    ) -> Result<Self, MapError> {
        let refuse = |error| MapError::of_level(file.path, error);
        let bytes = file.read(published);
        let map = if LevelFile::is_one(file.path, &bytes) {
            Self::of_level(file, bytes).map_err(refuse)?
        } else {
            Self::of_tiles(file, files, published, reader, wanted, generates_land)?
        };
        let place = |spawn: &MapObject| match &map.level {
            Some(level) => level.spawn_point(spawn.name(), spawn.position_3d().into()).map(Vec3::from).map_err(refuse),
            None => Ok(spawn.position_3d()),
        };
        let spawns = map.objects.iter().filter(|object| object.drawn.layer == SPAWN_LAYER);
        let spawn_points: Vec<_> = spawns.map(place).collect::<Result<_, _>>()?;
        if spawn_points.is_empty() { Err(refuse(LevelError::NoSpawn)) } else { Ok(Self { spawn_points, ..map }) }
    }

    fn of_level(file: Content, bytes: Bytes) -> Result<Self, LevelError> {
        let mut level = LevelFile::read(bytes)?;
        let object = |LevelObject { id, name, class, layer, properties, at: [x, y, z], height, outline }| {
            let drawn = marchland_maps::MapObject { layer, name, class, at: [x, z], properties };
            MapObject {
                id,
                position: drawn.at.into(),
                drawn: drawn.into(),
                shape: Shape::polygon(&outline),
                heights: Some([y, y + height]),
            }
        };
        let objects = std::mem::take(&mut level.objects).into_iter().map(object).collect();
        Ok(Self {
            path: file.path,
            tiled: None,
            level: Some(level),
            objects,
            tile_layers: Vec::new(),
            tile_layer_names: Vec::new(),
            spawn_points: Vec::new(),
        })
    }

    fn of_tiles(
        map: Content,
        files: &[Content],
        published: &Files,
        reader: Reader,
        wanted: &[Wanted<'_>],
        generates_land: bool,
    ) -> Result<Self, MapError> {
        let mut read = |path: &Path| {
            let wanted = normalised(path);
            let file = files.iter().chain([&map]).find(|file| normalised(file.path.as_ref()) == wanted);
            let missing =
                || io::Error::other("the game does not include it; check its path, or add it with `app.map_file`");
            file.map(|file| file.read(published).to_vec()).ok_or_else(missing)
        };
        let places = [Places { layer: SPAWN_LAYER, needed: true }];
        let Loaded { map: drawn, ids, shapes, report, level, tile_layers, tile_layer_names, .. } =
            reader.load_with_tiles(map.path, &places, wanted, generates_land, &mut read)?;
        let object = |((drawn, id), shape): ((&marchland_maps::MapObject, u32), Shape)| MapObject {
            id,
            shape,
            position: drawn.at.into(),
            drawn: drawn.clone().into(),
            heights: None,
        };
        let objects = drawn.objects.iter().zip(ids).zip(shapes).map(object).collect();
        Ok(Self {
            path: map.path,
            tiled: Some((drawn, report)),
            level,
            objects,
            tile_layers,
            tile_layer_names,
            spawn_points: Vec::new(),
        })
    }

    /// A hash of what rules can read. It does not depend on how the file was saved, such as its line endings.
    pub(crate) fn hash(&self) -> u64 {
        self.objects.iter().fold(self.ground_hash(), MapObject::hash)
    }

    pub(crate) fn ground_hash(&self) -> u64 {
        let tiles = self.tiled.iter().map(|(TiledMap { ground, .. }, _)| {
            let solid = Vec::from_iter(ground.solid().iter().copied().map(u8::from));
            let tiles = hash(mix(ground.size()[0].into(), ground.tile_m().to_bits().into()), &solid);
            let first = Some(ground.first()).filter(|first| *first != [0, 0]);
            first.into_iter().flatten().fold(tiles, |sum, first| mix(sum, first as u64))
        });
        self.level.iter().map(|level| level.hash).chain(tiles).next().unwrap_or_default()
    }
}
