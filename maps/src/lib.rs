//! Grounds that designers draw in [Tiled](https://www.mapeditor.org).
//!
//! [`TiledMap::load`] reads a map with all files that it names, in each way in which Tiled saves them, and says
//! everything that the map lacks at once. `docs/maps.md` tells designers what is read of a map.
//!
//! A map may come from anybody: whatever it declares, reading it takes bounded time and memory, and never panics. The
//! same map gives the same bits on every machine. It is read before a world starts: rules are given the result, and
//! never see a file.
//!
//! XML, compression and text encodings are left to libraries. What lies between them is here and not taken from the
//! crate `tiled`, which trusts declared sizes, stops at the first fault without its place, and refuses XML tiles and
//! older tilesets.

mod data;
mod fault;
mod files;
mod ground;
mod layers;
mod objects;
mod tileset;
mod values;

use std::collections::BTreeMap;
use std::io;
use std::num::NonZeroU32;
use std::path::Path;

use marchland_region_core::{Ground as _, TileGround};

use self::fault::Faults;
pub use self::fault::{Fault, Lack, MapError};
use self::files::{Files, Source, parse};
use self::ground::{Cells, Drawing};
use self::layers::Layers;
use self::objects::{Objects, Placed};
use self::tileset::{Classes, Tilesets};
use self::values::{needed, properties, property};

/// Sides that a tile may have, in metres; as [`TileGround::new`] takes them.
const TILE_M: std::ops::RangeInclusive<f32> = 0.7..=64.0;
/// Longest side of a map in metres. Up to there positions are close enough together to keep walkers out of walls.
const SIDE_MAX_M: f64 = 16_384.0;

/// An object layer whose objects are places where a character stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Places<'a> {
    /// Name of the layer. Several may have it.
    pub layer: &'a str,
    /// Whether a map without such an object is refused.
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
    /// Reads a map and the files that it names. `places` must be free.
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
        let path = path.as_ref();
        let (mut files, mut faults) = (Files::new(read), Faults::new(path));
        let text = files.text(path);
        let document = text.as_deref().map_err(Clone::clone).and_then(parse);
        let map = document.as_ref().map_err(Clone::clone).and_then(|document| Source::new(path, document, "map"));
        let read = match map {
            Ok(map) => read_map(map, places, &mut files, &mut faults),
            Err(lack) => {
                faults.file(path, lack);
                None
            }
        };
        faults.or(read)
    }

    /// Places of a layer's objects (east, south), in metres.
    pub fn places(&self, layer: &str) -> impl Iterator<Item = [f32; 2]> {
        self.objects.iter().filter(move |object| object.layer == layer).map(|object| object.at)
    }
}

fn read_map(
    map: Source<'_>,
    places: &[Places<'_>],
    files: &mut Files<'_>,
    faults: &mut Faults,
) -> Option<(TiledMap, Vec<u32>)> {
    let mut told = |lack| faults.add(|| map.fault(map.root, None, lack));
    let orientation = map.root.attribute("orientation").unwrap_or("orthogonal");
    if orientation != "orthogonal" {
        // Nothing else that could be said of it would help.
        told(Lack::Orientation(orientation.to_owned()));
        return None;
    }
    let sides = ["tilewidth", "tileheight"].map(|side| needed::<NonZeroU32>(map.root, side).map_err(&mut told).ok());
    let tile_m = tile_m(map).map_err(&mut told).ok();
    let mut classes = Classes::default();
    let tilesets = Tilesets::read(map, files, &mut classes, faults);
    let layers = Layers::of(map, faults);
    let [Some(width), Some(height)] = sides else { return None };
    let tile_px = [width, height].map(|side| f64::from(side.get()));
    let drawing = Drawing { map, tile_px, tilesets: &tilesets, faults };
    let cells = drawing.draw(&layers.tiles);
    let placed = Objects { map, tilesets: &tilesets, files, faults, templates: BTreeMap::new() }.read(&layers.objects);
    for Places { layer, .. } in places.iter().filter(|places| places.needed) {
        if !placed.iter().any(|object| object.layer == *layer) {
            faults.add(|| map.fault(map.root, None, Lack::NoPlace((*layer).to_owned())));
        }
    }
    let cells = cells?;
    let longest_m = f64::from(tile_m.unwrap_or_default()) * cells.size[0].max(cells.size[1]) as f64;
    if longest_m > SIDE_MAX_M {
        faults.add(|| map.fault(map.root, None, Lack::Length(longest_m)));
    }
    // Whether places are free can be said without a scale: then only those in a wall are told.
    let scale = tile_m.unwrap_or(*TILE_M.end());
    let ground =
        TileGround::new(cells.size[0] as u32, scale, cells.cells.iter().map(|cell| cell.is_solid()).collect())?;
    let at = |object: &Placed<'_>| {
        [0, 1].map(|axis: usize| metres(object.at_px[axis], tile_px[axis], cells.at[axis], scale))
    };
    for object in placed.iter().filter(|object| places.iter().any(|places| places.layer == object.layer)) {
        if !ground.is_free(at(object)) {
            let [column, row] = [0, 1].map(|axis: usize| (object.at_px[axis] / tile_px[axis]).floor() as i64);
            let lack = Lack::InWall { object: named(object), column, row };
            faults.add(|| map.fault(object.node, Some(&object.layer), lack));
        }
    }
    let (classes, class_names) =
        classes_of(&cells, classes).map_err(|lack| faults.add(|| map.fault(map.root, None, lack))).ok()?;
    let object = |object: Placed<'_>| MapObject {
        at: at(&object),
        layer: object.layer,
        name: object.look.name.unwrap_or_default(),
        class: object.look.class.unwrap_or_default(),
        properties: object.look.properties,
    };
    let ids = placed.iter().map(|object| object.node.attribute("id").and_then(|id| id.parse().ok()).unwrap_or(0));
    let ids = ids.collect();
    let objects = placed.into_iter().map(object).collect();
    Some((TiledMap { ground, classes, class_names, objects, properties: properties(map.root) }, ids))
}

fn tile_m(map: Source<'_>) -> Result<f32, Lack> {
    let value = property(map.root, "tile_m").ok_or(Lack::NoScale)?;
    value.parse().ok().filter(|tile_m| TILE_M.contains(tile_m)).ok_or(Lack::Scale(value))
}

/// From pixels to metres from the corner of the first tile.
fn metres(px: f64, tile_px: f64, first: i64, tile_m: f32) -> f32 {
    ((px - first as f64 * tile_px) * (f64::from(tile_m) / tile_px)) as f32
}

fn named(object: &Placed<'_>) -> String {
    let id = object.node.attribute("id").unwrap_or("?");
    object
        .look
        .name
        .as_deref()
        .filter(|name| !name.is_empty())
        .map_or_else(|| format!("object {id}"), |name| format!("object {id} {name:?}"))
}

/// The class of each tile. There is an empty one only if some tile has none.
fn classes_of(cells: &Cells, mut classes: Classes) -> Result<(Vec<u8>, Vec<String>), Lack> {
    let none = if cells.cells.iter().any(|cell| cell.class().is_none()) { classes.index("")? } else { 0 };
    Ok((cells.cells.iter().map(|cell| cell.class().unwrap_or(none)).collect(), classes.0))
}

/// The examples of the page for designers.
#[cfg(doctest)]
#[doc = include_str!("../../docs/maps.md")]
struct Page;
