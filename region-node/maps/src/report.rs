//! What the reader understood of a map, and what it left out. None of it is content: it never reaches a world's state.

use std::fmt;
use std::path::PathBuf;

use crate::values::shortened;

/// Warnings that are kept for one map.
const WARNINGS_MAX: usize = 20;

/// How a map was read. It displays as one line, without the warnings.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Report {
    /// The map's file.
    pub map: PathBuf,
    /// Columns and rows.
    pub size: [u32; 2],
    /// The number of solid tiles by their marking, the most frequent first. A tile counts once.
    pub walls: Vec<(Marking, u64)>,
    /// Cells that are impassable only because they have no tile.
    pub empty: u64,
    /// The side of a tile in metres, if the map does not set it.
    pub default_tile_m: Option<f32>,
    /// The column and row where players start, if the map has no `spawn` layer.
    pub chosen_spawn: Option<[i64; 2]>,
    /// Whether it has gravity.
    pub is_side_view: bool,
    /// What the designer should check; at most 20.
    pub warnings: Vec<Warning>,
}

impl Report {
    /// Logs the summary and the warnings with `tracing`, under the target `marchland_maps`.
    pub fn log(&self) {
        tracing::info!(target: "marchland_maps", "map {}: {self}", self.map.display());
        for warning in &self.warnings {
            tracing::warn!(target: "marchland_maps", "map {}: {warning}", self.map.display());
        }
    }

    /// The number of tiles that are marked as walls.
    #[must_use]
    pub fn solid(&self) -> u64 {
        self.walls.iter().map(|(_, count)| count).sum()
    }

    pub(crate) fn sources(&self) -> String {
        let each = self.walls.iter().map(|(marking, count)| match self.walls.len() {
            1 => marking.to_string(),
            _ => format!("{marking} ({count})"),
        });
        each.collect::<Vec<_>>().join(", ")
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}x{} tiles, {} solid", self.size[0], self.size[1], self.solid())?;
        if !self.walls.is_empty() {
            write!(f, ", from {}", self.sources())?;
        }
        if self.is_side_view {
            f.write_str("; a side view")?;
        }
        if self.empty > 0 {
            write!(f, "; {} empty and impassable", self.empty)?;
        }
        if let Some(tile_m) = self.default_tile_m {
            write!(f, "; {tile_m} m per tile (the default)")?;
        }
        self.chosen_spawn.map_or(Ok(()), |[column, row]| write!(f, "; players start at column {column}, row {row}"))
    }
}

/// A way in which a map marks walls.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Marking {
    /// A property of this name is true.
    Property(String),
    /// The name or class of this layer or group.
    Layer(String),
    /// This class of a tile or object.
    Class(String),
    /// This name of an object.
    Name(String),
    /// Shapes from the Tile Collision Editor.
    TileShapes,
    /// Tile objects whose tile has a wall's property or class.
    TileObjects,
    /// Markings beyond those that are counted separately.
    Other,
}

impl Marking {
    pub(crate) fn property(name: &str) -> Self {
        Self::Property(shortened(name))
    }
}

impl fmt::Display for Marking {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Property(name) => write!(f, "the property `{}`", name.escape_debug()),
            Self::Layer(name) => write!(f, "the layer `{}`", name.escape_debug()),
            Self::Class(name) => write!(f, "the class `{}`", name.escape_debug()),
            Self::Name(name) => write!(f, "the objects named `{}`", name.escape_debug()),
            Self::TileShapes => f.write_str("tile collision shapes"),
            Self::TileObjects => f.write_str("tile objects"),
            Self::Other => f.write_str("other markings"),
        }
    }
}

/// Something in a map that loads, but perhaps not as its designer meant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "each message explains its variant")]
pub enum Warning {
    #[error(
        "the map has no walls; draw them on a layer named \"collision\", or check a bool property `solid` on tiles, or \
         list your own layer, class or property names in a map property `walls`"
    )]
    NoWalls,
    #[error("the map has no gravity, because its property `movement` is {value:?} instead of \"side_view\"")]
    UnknownMovement { value: String },
    #[error("the property `{name}` was ignored; to change jumps, also set the map's property `movement_version` to 2")]
    IgnoredJumpSetting { name: &'static str },
    #[error(
        "{count} tiles of {marking} were left walkable, because the map marks its walls in another way; if they are \
         walls too, add that name to a map property `walls`"
    )]
    GuessNotUsed { marking: Marking, count: u64 },
    #[error(
        "the property {property:?} was ignored; mark walls with a bool property `solid`, or, if true means a wall, add \
         this name to a map property `walls`"
    )]
    UnknownProperty { property: String },
    #[error("the property {property:?} was ignored where it is neither true nor false; change its type to bool")]
    NotBool { property: String },
    #[error("the wall property of <{element}> {name:?} was ignored; set it on tiles, tilesets, layers or objects")]
    NoArea { element: String, name: String },
    #[error("points and texts on the layer {layer:?} were ignored; draw walls as rectangles, polygons or ellipses")]
    NotShapes { layer: String },
    #[error("{name:?} in the map property `walls` matches no layer, class or property; check its spelling")]
    UnusedName { name: String },
    #[error(
        "tileset {tileset:?} has fewer tiles than the map uses, probably because its image has grown; the extra tiles \
         have no properties until you open the tileset in Tiled and save it"
    )]
    GrownTileset { tileset: String },
    #[error("the layer {layer:?} is offset by a fraction of a tile; its walls were moved to the nearest cells")]
    BetweenTiles { layer: String },
    #[error("every drawn tile is a wall, so the empty cells were taken as the floor")]
    EmptyIsFloor,
    #[error(
        "version 1 of the map reader was used, which ignores some of this map's markings; version 2 finds {solid} \
         solid tiles, from {sources}. To switch, run `up --upgrade`, or set `world.map_reader = 3` and upgrade the \
         world, or use `Reader::LATEST` in the game's code"
    )]
    OlderReader { solid: u64, sources: String },
}

/// Distinct warnings, in the order in which they were found.
#[derive(Default)]
pub(crate) struct Warnings(pub(crate) Vec<Warning>);

impl Warnings {
    pub(crate) fn add(&mut self, warning: Warning) {
        if self.0.len() < WARNINGS_MAX && !self.0.contains(&warning) {
            self.0.push(warning);
        }
    }
}
