//! Reads maps that designers draw in [Tiled](https://www.mapeditor.org). `docs/maps.md` describes what is read.
//!
//! [`Reader::load`] reads a map and the files that it names, in any of Tiled's formats, and reports all of its errors
//! at once. Whatever a file declares, reading it takes bounded time and memory, and never panics. The same map gives
//! the same bits on every machine. A map is read before a world starts: rules get the result, and never see a file.
//!
//! XML, JSON, compression and text encodings are left to libraries. The crate `tiled` is not used, because it trusts
//! declared sizes, stops at the first error without its position, and refuses XML tiles and older tilesets.

mod cells;
mod data;
mod fault;
mod files;
mod godot;
mod ground;
mod json;
mod layers;
mod level;
mod marks;
mod objects;
mod reader;
mod report;
pub mod samples;
mod shapes;
mod side_view;
mod sources;
mod spawn;
mod tiles;
mod tileset;
mod values;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use marchland_region_core::TileGround;

pub use self::fault::{Fault, Lack, MapError};
pub use self::files::from_disk;
pub use self::level::{LevelError, LevelFile, LevelObject};
pub use self::reader::{Loaded, Reader};
pub use self::report::{Marking, Report, Warning};
pub use self::shapes::Shape;
pub use self::tiles::{Tile, TileLayer, Wanted};

/// An object layer whose objects are places where a character stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Places<'a> {
    /// Name of the layer. Several may have it.
    pub layer: &'a str,
    /// Whether a map without such an object is refused. For the layer `spawn`, [`Reader::V2`] chooses a place instead.
    pub needed: bool,
}

/// An object of a map.
#[derive(Clone, Debug, PartialEq)]
pub struct MapObject {
    /// Name of its layer.
    pub layer: String,
    /// Its name, or nothing.
    pub name: String,
    /// Its class, or nothing.
    pub class: String,
    /// Its middle (east, south), in metres. A polygon is where its first corner is.
    pub at: [f32; 2],
    /// Its custom properties, as text.
    pub properties: BTreeMap<String, String>,
}

/// A map that can be walked on.
#[derive(Clone, Debug, PartialEq)]
pub struct TiledMap {
    /// Where one can walk.
    pub ground: TileGround,
    /// What each tile is, row by row: an index into `class_names`.
    pub classes: Vec<u8>,
    /// Classes of tiles; tiles without one have the empty name.
    pub class_names: Vec<String>,
    /// All objects, in the order in which they are drawn.
    pub objects: Vec<MapObject>,
    /// The map's custom properties, as text.
    pub properties: BTreeMap<String, String>,
}

impl TiledMap {
    /// Reads a map and the files that it names with [`Reader::Unrecorded`], and logs its [`Report`]. `places` must be
    /// walkable. A new game should use [`Reader::LATEST`] instead.
    ///
    /// # Errors
    /// Everything that the map lacks.
    pub fn load(path: impl AsRef<Path>, places: &[Places<'_>]) -> Result<Self, MapError> {
        Self::load_with(path, places, &mut files::from_disk)
    }

    /// The same for a map that names no other file. `name` is told in errors.
    ///
    /// # Errors
    /// Everything that the map lacks.
    pub fn from_bytes(name: impl AsRef<Path>, map: &[u8], places: &[Places<'_>]) -> Result<Self, MapError> {
        let name = name.as_ref();
        Self::load_with(name, places, &mut |path: &Path| {
            if path == name {
                Ok(map.to_owned())
            } else {
                Err(io::Error::other("only the map file itself was provided"))
            }
        })
    }

    /// The same with files from elsewhere: `read` is given the path of the map, then those of tilesets and templates,
    /// as they follow from it.
    ///
    /// # Errors
    /// Everything that the map lacks.
    pub fn load_with(
        path: impl AsRef<Path>,
        places: &[Places<'_>],
        read: &mut dyn FnMut(&Path) -> io::Result<Vec<u8>>,
    ) -> Result<Self, MapError> {
        Self::load_with_ids(path, places, read).map(|(map, _)| map)
    }

    /// Like [`TiledMap::load_with`], and also returns the id that Tiled gave each of [`TiledMap::objects`], or 0. An
    /// object keeps its id when the map is edited.
    ///
    /// # Errors
    /// Everything that the map lacks.
    pub fn load_with_ids(
        path: impl AsRef<Path>,
        places: &[Places<'_>],
        read: &mut dyn FnMut(&Path) -> io::Result<Vec<u8>>,
    ) -> Result<(Self, Vec<u32>), MapError> {
        let Loaded { map, ids, report, .. } = Reader::Unrecorded.load_with(path, places, read)?;
        report.log();
        Ok((map, ids))
    }

    /// Places of a layer's objects (east, south), in metres.
    pub fn places(&self, layer: &str) -> impl Iterator<Item = [f32; 2]> {
        self.objects.iter().filter(move |object| object.layer == layer).map(|object| object.at)
    }
}
