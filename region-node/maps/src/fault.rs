//! Errors in a map, in a designer's terms: where each is, what is wrong, and how to fix it in Tiled.

use std::fmt;
use std::path::{Path, PathBuf};

/// Faults that are reported. A malformed file can have millions.
const TOLD_MAX: usize = 100;

/// A map that cannot be used, with everything that it lacks.
#[derive(Clone, Debug, PartialEq)]
pub struct MapError {
    /// The map's file.
    pub map: PathBuf,
    /// What is wrong, in the order in which it was found; at least one fault, and at most 100.
    pub faults: Vec<Fault>,
    /// Whether there are more than were kept.
    pub more: bool,
}

impl MapError {
    /// The error for a level with this path.
    pub fn of_level(path: impl AsRef<Path>, error: crate::LevelError) -> Self {
        let fault = Fault { file: path.as_ref().into(), line: None, layer: None, lack: Lack::Level(error) };
        Self { map: path.as_ref().into(), faults: vec![fault], more: false }
    }
}

impl std::error::Error for MapError {}

impl fmt::Display for MapError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the map {} cannot be used:", self.map.display())?;
        for fault in &self.faults {
            write!(f, "\n  {fault}")?;
        }
        if self.more { write!(f, "\n  and more errors") } else { Ok(()) }
    }
}

/// One thing that is wrong with a map.
#[derive(Clone, Debug, PartialEq)]
pub struct Fault {
    /// The map, or a tileset or template that it names.
    pub file: PathBuf,
    /// Line in that file, from 1.
    pub line: Option<u32>,
    /// Name of the layer that it is on.
    pub layer: Option<String>,
    /// What is wrong.
    pub lack: Lack,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.file.display())?;
        if let Some(line) = self.line {
            write!(f, ", line {line}")?;
        }
        if let Some(layer) = &self.layer {
            write!(f, ", layer {layer:?}")?;
        }
        write!(f, ": {}", self.lack)
    }
}

/// What a map can lack. Columns and rows are counted as Tiled shows them: from 0, in an infinite map also below.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum Lack {
    /// The file system refused.
    #[error(
        "the file cannot be read ({0}); check that it is at the path the map refers to, including upper and lower case"
    )]
    Unreadable(String),
    /// This file, or all files of the map together.
    #[error(
        "the map's files exceed the limit of {0} MiB in total; choose Base64 (zlib compressed) as Tile Layer Format \
         in Map Properties"
    )]
    TooManyBytes(usize),
    /// The file has another encoding, or is not text.
    #[error(transparent)]
    NotText(marchland_types::text::NotText),
    /// Not XML, or not all of it.
    #[error("the file is damaged or truncated ({0}); save it in Tiled again")]
    Xml(String),
    /// A document type that defines entities.
    #[error("the file defines XML entities, which Tiled never writes; save it in Tiled again")]
    Entities,
    /// More elements than a map may have.
    #[error(
        "the file has more than {0} XML elements; choose Base64 (zlib compressed) as Tile Layer Format in Map \
         Properties"
    )]
    Elements(u32),
    /// Tiled's other format.
    #[error("this is Tiled's JSON format, which version 1 of the map reader does not read; use version 2")]
    Json,
    /// XML of another kind.
    #[error(
        "the file has root element <{found}>, expected <{expected}>; choose a file that Tiled saved as a {expected}"
    )]
    Kind {
        /// The root element that a file of this kind has.
        expected: &'static str,
        /// The one that it has.
        found: String,
    },
    /// Not orthogonal.
    #[error("the map is {0}; only orthogonal maps are supported: redraw it with Orientation set to Orthogonal")]
    Orientation(String),
    /// An attribute that Tiled writes is missing, or holds no such number.
    #[error("<{element}> needs a number in {attribute}, but has {found}; save the file in Tiled again")]
    Number {
        /// The element.
        element: String,
        /// Its attribute.
        attribute: &'static str,
        /// What it holds.
        found: String,
    },
    /// The map does not say how large its tiles are.
    #[error(
        "the map has no property tile_m; add it in Map > Map Properties as a float: the side length of a tile in \
         metres, for example 2"
    )]
    NoScale,
    /// It says so in a way that cannot be used.
    #[error("the property tile_m is {0:?}; it must be a number of metres from 0.7 to 64, written like 1.5")]
    Scale(String),
    /// `grown_west` or `grown_north` cannot be used.
    #[error("the property {property} is {value:?}; it must be a whole number of tiles from -4096 to 4096")]
    Growth {
        /// Which of the two.
        property: &'static str,
        /// As it is written.
        value: String,
    },
    /// `solid` is neither yes nor no.
    #[error("the property solid of {what} is {value:?}; change its type to bool (a checkbox)")]
    Solid {
        /// Tile or layer.
        what: String,
        /// What it holds.
        value: String,
    },
    /// More classes than the ground can tell apart.
    #[error("the tilesets have more than 256 tile classes; give tiles of the same kind the same class")]
    Classes,
    /// Longer than a ground may be.
    #[error(
        "the map has {columns} columns and {rows} rows of tiles; each must be between 1 and 4096{}",
        stray(.infinite)
    )]
    Size {
        /// From west to east.
        columns: u64,
        /// From north to south.
        rows: u64,
        /// Whether the map has no size of its own.
        infinite: bool,
    },
    /// Longer than positions are exact.
    #[error("the map is {0} m long; the maximum is 16384 m: make the map smaller, or reduce its tile_m property")]
    Length(f64),
    /// More tiles than are read.
    #[error("the layers have more than {0} million tiles in total; make the map smaller, or merge layers")]
    TooManyTiles(u64),
    /// Collision shapes that would take too long to turn into tiles.
    #[error("the collision shapes cover more than {0} million tiles in total; remove shapes that overlap")]
    TooManyShapes(u64),
    /// Many objects share a template or tile that has much text.
    #[error("the objects inherit more than {0} MiB of properties in total; shorten those of their templates and tiles")]
    TooMuchInherited(usize),
    /// Groups within groups within groups.
    #[error("layers are nested more than {0} groups deep; reduce the nesting")]
    Nested(u32),
    /// Tile data that does not read.
    #[error("the tile data cannot be decoded ({0}); save the map in Tiled again")]
    Data(String),
    /// Tile data in a way that Tiled does not offer.
    #[error("the tiles are stored as {0}, which is not supported; choose another Tile Layer Format in Map Properties")]
    Format(String),
    /// A tile that no tileset has.
    #[error(
        "tile {tile} of {tileset} does not exist, but is drawn {times} times, first at column {column}, row {row}; \
         save the tileset in Tiled again, or replace the tile"
    )]
    UnknownTile {
        /// Its number in the tileset, as Tiled shows it.
        tile: u32,
        /// The tileset.
        tileset: String,
        /// How often the layer has it.
        times: u64,
        /// The first one's column.
        column: i64,
        /// The first one's row.
        row: i64,
    },
    /// A wall beside the grid.
    #[error(
        "the layer is offset by a fraction of a tile and has a solid tile at column {column}, row {row}: the wall \
         would not be where it is drawn; make the layer's offsets multiples of the tile size"
    )]
    BetweenTiles {
        /// Column of the first solid tile.
        column: i64,
        /// Its row.
        row: i64,
    },
    /// A 3D level or a side view cannot be used.
    #[error(transparent)]
    Level(crate::LevelError),
    /// A layer that the game reads has too many kinds of tiles.
    #[error("the layer has more than {0} different tiles, which is too many for a layer of cells")]
    DistinctTiles(u16),
    /// The game asks the first reader for a tile layer.
    #[error("version 1 of the map reader does not give tiles to layers of cells; use the latest version")]
    TilesInFirstReader,
    /// No tile layer has a tile.
    #[error(
        "no tile layer has a tile; objects and images do not count as terrain: draw at least one tile on a tile layer"
    )]
    NoTiles,
    /// Nobody could be anywhere.
    #[error("every tile is solid, so there is nowhere to stand; clear the solid property on walkable tiles")]
    NoFreeTile,
    /// A layer of places that the game needs.
    #[error("there is no object on an object layer named {0:?}; add that layer, and a point on it with Insert Point")]
    NoPlace(String),
    /// A place where nobody can stand.
    #[error(
        "{object} at column {column}, row {row} is in a wall, too close to one, or outside the map; move it to a \
         walkable position"
    )]
    InWall {
        /// The object.
        object: String,
        /// Its column.
        column: i64,
        /// Its row.
        row: i64,
    },
}

fn stray(infinite: &bool) -> &'static str {
    if *infinite { "; look for a tile far away from the others" } else { "" }
}

/// Gathers faults while the reading goes on.
pub(crate) struct Faults {
    map: PathBuf,
    found: Vec<Fault>,
    more: bool,
}

impl Faults {
    pub(crate) fn new(map: &Path) -> Self {
        Self { map: map.to_owned(), found: Vec::new(), more: false }
    }

    /// Keeps a fault. It is made only if it will be told: to find a line takes a while.
    pub(crate) fn add(&mut self, fault: impl FnOnce() -> Fault) {
        if self.found.len() < TOLD_MAX {
            self.found.push(fault());
        } else {
            self.more = true;
        }
    }

    /// The same for one that has no line.
    pub(crate) fn file(&mut self, file: &Path, lack: Lack) {
        self.add(|| Fault { file: file.to_owned(), line: None, layer: None, lack });
    }

    pub(crate) fn count(&self) -> usize {
        self.found.len()
    }

    /// What was read, if nothing was wrong with it.
    pub(crate) fn or<T>(self, read: Option<T>) -> Result<T, MapError> {
        match read {
            Some(read) if self.found.is_empty() => Ok(read),
            _ => Err(MapError { map: self.map, faults: self.found, more: self.more }),
        }
    }
}
