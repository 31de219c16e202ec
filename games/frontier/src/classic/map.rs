//! The map, drawn in Tiled: `content/aurora.tmx`, which is compiled into the binary, or one of an operator's own.
//!
//! What the game reads of it, beside the ground: the objects on the layers `ore` and `spawn`. `docs/maps.md` tells
//! designers the rest.

use std::io;
use std::path::Path;
use std::sync::Arc;

pub use marchland_maps::MapError as ContentError;
use marchland_maps::{Loaded, Places, Reader, TiledMap};
use marchland_region_core::{TileGround, hash, mix};

use crate::classic::Edition;

const AURORA: &[u8] = include_bytes!("../../content/aurora.tmx");
const TILESET: &[u8] = include_bytes!("../../content/frontier.tsx");
const PLACES: [Places<'_>; 2] = [Places { layer: "ore", needed: false }, Places { layer: "spawn", needed: true }];

/// A map, as the game uses it. Cloning is cheap.
#[derive(Clone, Debug)]
pub struct FrontierMap {
    ground: Arc<TileGround>,
    /// Places of ore veins (east, south), in metres.
    pub ore: Arc<[[f32; 2]]>,
    /// Places where players begin.
    pub spawns: Arc<[[f32; 2]]>,
    /// What each tile is, row by row: an index into `tile_names`.
    pub tiles: Arc<[u8]>,
    /// Names of the tiles.
    pub tile_names: Arc<[String]>,
    /// The rules that it is drawn for: the number in its property `rules_version`, or else the first.
    pub edition: Edition,
    content_hash: u64,
    is_built_in: bool,
}

impl FrontierMap {
    /// The map `aurora`.
    ///
    /// # Errors
    /// What it lacks. A test of this crate keeps that from being shipped.
    pub fn aurora() -> Result<Self, ContentError> {
        let Loaded { map, .. } =
            Reader::V1.load_with("aurora.tmx", &PLACES, &mut |path: &Path| match path.to_str() {
                Some("aurora.tmx") => Ok(AURORA.to_owned()),
                Some("frontier.tsx") => Ok(TILESET.to_owned()),
                _ => Err(io::ErrorKind::NotFound.into()),
            })?;
        // Existing worlds have the hash of these files with LF line ends.
        let hash = |seed, file: &[u8]| hash(seed, &Vec::from_iter(file.iter().copied().filter(|byte| *byte != b'\r')));
        Ok(Self { is_built_in: true, ..Self::new(map, mix(hash(1, AURORA), hash(2, TILESET))) })
    }

    /// The files of the map `aurora` as Tiled saves them: the map, and the tileset that it names.
    #[must_use]
    pub fn aurora_files() -> [(&'static str, &'static [u8]); 2] {
        [("aurora.tmx", AURORA), ("frontier.tsx", TILESET)]
    }

    /// A map from a file, for a world that records no version of the map reader.
    ///
    /// # Errors
    /// Everything that is wrong with it.
    pub fn load(path: &Path) -> Result<Self, ContentError> {
        Self::load_by(Reader::Unrecorded, path)
    }

    /// A map from a file. Logs how it was read.
    ///
    /// # Errors
    /// Everything that is wrong with it.
    pub fn load_by(reader: Reader, path: &Path) -> Result<Self, ContentError> {
        let Loaded { map, report, .. } = reader.load(path, &PLACES)?;
        report.log();
        let map = Self::new(map, 0);
        Ok(Self { content_hash: content_hash(&map.ground, &map.ore, &map.spawns), ..map })
    }

    fn new(map: TiledMap, content_hash: u64) -> Self {
        let [ore, spawns] = PLACES.map(|places| map.places(places.layer).collect());
        let version = map.properties.get("rules_version").and_then(|version| version.parse().ok());
        Self {
            edition: version.map_or(Edition::FIRST, Edition),
            ground: Arc::new(map.ground),
            ore,
            spawns,
            tiles: map.classes.into(),
            tile_names: map.class_names.into(),
            content_hash,
            is_built_in: false,
        }
    }

    pub(crate) fn is_built_in(&self) -> bool {
        self.is_built_in
    }

    /// The tiles that one can and cannot walk on.
    #[must_use]
    pub fn ground(&self) -> &Arc<TileGround> {
        &self.ground
    }

    /// Hash of what the rules see of the map.
    #[must_use]
    pub fn content_hash(&self) -> u64 {
        self.content_hash
    }
}

/// Hash of what rules see and nothing else: a map that is saved in another way, or looks different, is the same to
/// them.
fn content_hash(ground: &TileGround, ore: &[[f32; 2]], spawns: &[[f32; 2]]) -> u64 {
    let [width, _] = ground.size();
    let solid = Vec::from_iter(ground.solid().iter().copied().map(u8::from));
    let places =
        |places: &[[f32; 2]]| places.iter().flatten().flat_map(|metres| metres.to_le_bytes()).collect::<Vec<_>>();
    let sizes = mix(u64::from(width), u64::from(ground.tile_m().to_bits()));
    [hash(3, &solid), hash(4, &places(ore)), hash(5, &places(spawns))].into_iter().fold(sizes, mix)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::{BTreeSet, VecDeque};

    #[test]
    fn aurora_is_a_world_to_walk_in() {
        let map = FrontierMap::aurora().unwrap();
        assert_eq!(map.ground().size(), [96, 96]);
        assert_eq!(map.ground().tile_m(), 2.0);
        assert!(map.ore.len() > 50 && map.spawns.len() > 10);
        assert_eq!(map.tiles.len(), 96 * 96);
        assert!(map.tile_names.iter().any(|name| name == "water"));
    }

    #[test]
    fn everything_can_be_reached_from_everywhere() {
        let map = FrontierMap::aurora().unwrap();
        let tile = |place: &[f32; 2]| ((place[0] / 2.0) as i32, (place[1] / 2.0) as i32);
        let mut seen = BTreeSet::from([tile(&map.spawns[0])]);
        let mut next: VecDeque<_> = seen.iter().copied().collect();
        while let Some((x, z)) = next.pop_front() {
            for to in [(x + 1, z), (x - 1, z), (x, z + 1), (x, z - 1)] {
                if !map.ground().is_solid(to.0, to.1) && seen.insert(to) {
                    next.push_back(to);
                }
            }
        }
        for place in map.ore.iter().chain(map.spawns.iter()) {
            assert!(seen.contains(&tile(place)), "{place:?} cannot be reached");
        }
    }

    #[test]
    fn aurora_is_the_ground_that_stored_worlds_were_made_with() {
        let map = FrontierMap::aurora().unwrap();
        assert_eq!(map.content_hash(), 0x8996_fb7a_5897_e12e);
        assert_eq!(content_hash(map.ground(), &map.ore, &map.spawns), 0x6dbd_5af5_19f3_362e);
        assert_eq!(hash(6, &map.tiles), 0x75e7_36f4_963e_f7fe);
    }

    #[test]
    fn maps_that_lack_something_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("map.tmx");
        std::fs::write(folder.path().join("frontier.tsx"), TILESET).unwrap();
        let text = std::str::from_utf8(AURORA).unwrap();
        let load = |text: &str| {
            std::fs::write(&path, text).unwrap();
            FrontierMap::load_by(Reader::V1, &path)
        };
        let same = load(text).unwrap();
        assert_eq!(same.ground(), FrontierMap::aurora().unwrap().ground());
        assert_eq!(FrontierMap::load_by(Reader::LATEST, &path).unwrap().content_hash(), same.content_hash());
        assert_eq!(load(&text.replace('\n', "\r\n")).unwrap().content_hash(), same.content_hash());
        assert_ne!(load(&text.replacen("x=\"1512\"", "x=\"1511\"", 1)).unwrap().content_hash(), same.content_hash());
        for (from, to, word) in [
            ("tile_m", "tile_n", "no property tile_m"),
            ("encoding=\"csv\"", "encoding=\"cvs\"", "stored as cvs"),
            ("name=\"spawn\"", "name=\"spam\"", "no object on an object layer named \"spawn\""),
            ("<map", "<mop", "damaged"),
        ] {
            let error = load(&text.replacen(from, to, 1)).unwrap_err().to_string();
            assert!(error.contains(word), "{error}");
        }
    }
}
