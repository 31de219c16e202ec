//! The map, drawn in Tiled: `content/map.tmx`, which is compiled into the server.

use marchland_maps::{MapError, Places, TiledMap};
use marchland_region_core::{TileGround, hash};

const DRAWN: &[u8] = include_bytes!("../content/map.tmx");

/// What the rules read of the map.
#[derive(Clone)]
pub struct Map {
    /// Where one can walk.
    pub ground: TileGround,
    /// Where characters begin (east, south), in metres. There is one at least.
    pub spawns: Vec<[f32; 2]>,
    /// Where wells are.
    pub wells: Vec<[f32; 2]>,
    /// Replicas must have the same map.
    pub hash: u64,
    /// The whole of it.
    pub drawn: TiledMap,
}

impl Map {
    pub(crate) fn load() -> Result<Self, MapError> {
        let places = [Places { layer: "spawn", needed: true }, Places { layer: "wells", needed: false }];
        let drawn = TiledMap::from_bytes("content/map.tmx", DRAWN, &places)?;
        Ok(Self {
            ground: drawn.ground.clone(),
            spawns: drawn.places("spawn").collect(),
            wells: drawn.places("wells").collect(),
            hash: hash(0, DRAWN),
            drawn,
        })
    }
}
