//! What is wrong with a map, in the words of the designer who drew it: where, what, and how to mend it in Tiled.

use std::fmt;
use std::path::{Path, PathBuf};

/// Faults that are told; a file of rubbish has millions.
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

impl std::error::Error for MapError {}

impl fmt::Display for MapError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the map {} cannot be used:", self.map.display())?;
        for fault in &self.faults {
            write!(f, "\n  {fault}")?;
        }
        if self.more { write!(f, "\n  and more of the kind") } else { Ok(()) }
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
        "the file cannot be read ({0}); put it where the map looks for it, with the same capital letters in its name"
    )]
    Unreadable(String),
    /// This file, or all files of the map together.
    #[error(
        "the files of a map may have {0} MiB together; choose Base64 (zlib compressed) as Tile Layer Format in Map Properties"
    )]
    TooManyBytes(usize),
    /// The bytes are not what the file declares.
    #[error("the file is not text in {0}, as it should be by its first bytes; save it in Tiled, or as UTF-8")]
    NotText(&'static str),
    /// A declared encoding that nobody knows.
    #[error("nobody knows the encoding {0:?} that the first line declares; save the file in Tiled, or as UTF-8")]
    Encoding(String),
    /// An encoding that is known and not read.
    #[error("the file is in UTF-32; save it in Tiled, or as UTF-8")]
    Utf32,
    /// Not XML, or not all of it.
    #[error("the file is damaged or cut off ({0}); save it in Tiled again")]
    Xml(String),
    /// A document type that defines entities.
    #[error("the file defines XML entities, which Tiled never writes; save it in Tiled again")]
    Entities,
    /// More elements than a map may have.
    #[error(
        "the file has more than {0} XML elements; choose Base64 (zlib compressed) as Tile Layer Format in Map Properties"
    )]
    Elements(u32),
    /// Tiled's other format.
    #[error("this is Tiled's JSON format; save the map as .tmx, and its tilesets as .tsx")]
    Json,
    /// XML of another kind.
    #[error("the file holds a <{found}> where a <{expected}> belongs; choose a file that Tiled saved as {expected}")]
    Kind {
        /// The root element that a file of this kind has.
        expected: &'static str,
        /// The one that it has.
        found: String,
    },
    /// Not orthogonal.
    #[error("the map is {0}; only orthogonal maps can be walked on: draw it anew with Orientation Orthogonal")]
    Orientation(String),
    /// An attribute that Tiled writes is missing, or holds no such number.
    #[error("<{element}> needs a number in {attribute}, and has {found}; save the file in Tiled again")]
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
        "the map has no property tile_m; add it in Map > Map Properties, as float: the side of a tile in metres, for example 2"
    )]
    NoScale,
    /// It says so in a way that cannot be used.
    #[error("the property tile_m is {0:?}; it must be a number of metres from 0.7 to 64, written like 1.5")]
    Scale(String),
    /// `solid` is neither yes nor no.
    #[error("the property solid of {what} is {value:?}; make it a bool, which is checked or not")]
    Solid {
        /// Tile or layer.
        what: String,
        /// What it holds.
        value: String,
    },
    /// More classes than the ground can tell apart.
    #[error("the tilesets have more than 256 classes of tiles; give tiles of one kind the same class")]
    Classes,
    /// Longer than a ground may be.
    #[error("{columns} columns and {rows} rows of tiles; 4096 of each are the most, and at least one is needed{}", stray(.infinite))]
    Size {
        /// From west to east.
        columns: u64,
        /// From north to south.
        rows: u64,
        /// Whether the map has no size of its own.
        infinite: bool,
    },
    /// Longer than positions are exact.
    #[error("the map is {0} m long; 16384 m are the most: make it smaller, or its property tile_m")]
    Length(f64),
    /// More tiles than are read.
    #[error("the layers have more than {0} million tiles together; make the map smaller, or join layers")]
    TooManyTiles(u64),
    /// Groups within groups within groups.
    #[error("layers are nested more than {0} groups deep; move them further out")]
    Nested(u32),
    /// Tile data that does not read.
    #[error("the tiles do not read ({0}); save the map in Tiled again")]
    Data(String),
    /// Tile data in a way that Tiled does not offer.
    #[error("the tiles are stored as {0}, which is not known; choose another Tile Layer Format in Map Properties")]
    Format(String),
    /// A tile that no tileset has.
    #[error(
        "tile {tile} of {tileset} does not exist, but is drawn {times} times, first at column {column}, row {row}; \
         draw another there, or bring the tileset's old image back"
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
        "the layer is shifted by a part of a tile, and has a solid one at column {column}, row {row}: the wall would stand beside \
         where it is seen; make the layer's offsets multiples of the tile size"
    )]
    BetweenTiles {
        /// Column of the first solid tile.
        column: i64,
        /// Its row.
        row: i64,
    },
    /// No tile layer has a tile.
    #[error("no tile layer has a tile; objects and images are no ground: draw one on a tile layer")]
    NoTiles,
    /// Nobody could be anywhere.
    #[error(
        "every tile is solid, so there is nowhere to stand; clear the property solid of those that can be walked on"
    )]
    NoFreeTile,
    /// A layer of places that the game needs.
    #[error("there is no object on an object layer named {0:?}; add that layer, and a point on it with Insert Point")]
    NoPlace(String),
    /// A place where nobody can stand.
    #[error(
        "{object} at column {column}, row {row} is in a wall, too close to one, or outside the map; move it to where one can stand"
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
