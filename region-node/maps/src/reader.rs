//! The versions of the map reader, and the steps from a file to a [`TiledMap`].
//!
//! A world's walls are part of its content, so a version never changes what it makes of a map that it accepts.

use std::collections::BTreeMap;
use std::io;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use marchland_region_core::{Ground as _, TileGround};

use crate::cells::Cells;
use crate::fault::{Faults, Lack, MapError};
use crate::files::{self, Files, Source};
use crate::ground::Drawing;
use crate::layers::Layers;
use crate::marks::{Marks, answer};
use crate::objects::{self, Placed};
use crate::report::{Report, Warning};
use crate::shapes::{Raster, Shape};
use crate::side_view::{SideView, ignored_setting};
use crate::sources::{self, Sources};
use crate::tileset::{Classes, Tileset, Tilesets};
use crate::values::{needed, properties, property};
use crate::{MapObject, Places, TileLayer, TiledMap, Wanted, spawn};

/// The sides that a tile may have, in metres, as [`TileGround::new`] takes them.
const TILE_M: std::ops::RangeInclusive<f32> = 0.7..=64.0;
/// Most artwork draws a character about one tile wide, and a character is 0.6 m wide.
const DEFAULT_TILE_M: f32 = 1.0;
/// The longest side of a map in metres. Up to there, positions are precise enough to keep characters out of walls.
const SIDE_MAX_M: f64 = 16_384.0;

/// A version of the rules that turn a map file into walls and objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reader {
    /// For a world that does not record a version: [`Reader::V1`] if that accepts the map, because the world may have
    /// been created with it, and otherwise [`Reader::V2`]. Warns if the two would give different walls.
    Unrecorded,
    /// Reads XML only, requires `tile_m`, and knows only the property `solid` on tiles and tile layers.
    V1,
    /// Also reads JSON and the markings of other engines, and has defaults for `tile_m` and the spawn point.
    V2,
    /// Also takes objects for walls if the map's property `walls` lists their name.
    V3,
}

/// A map, and how it was read.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Loaded {
    /// The map.
    pub map: TiledMap,
    /// The id that Tiled gave each of [`TiledMap::objects`], or 0. An object keeps its id when the map is edited.
    pub ids: Vec<u32>,
    /// The shape of each of them.
    pub shapes: Vec<Shape>,
    /// The level of a side view. [`TiledMap::ground`] then has only the tiles that are solid as a whole.
    pub level: Option<crate::LevelFile>,
    /// Those of the layers given to [`Reader::load_with_tiles`] that the map has.
    pub tile_layers: Vec<TileLayer>,
    /// The names of all tile layers.
    pub tile_layer_names: Vec<String>,
    /// What to tell the designer.
    pub report: Report,
}

/// The state that the steps of reading one map share.
pub(crate) struct Reading<'a> {
    files: Files<'a>,
    pub(crate) faults: Faults,
    pub(crate) marks: Marks,
    pub(crate) raster: Raster,
    pub(crate) side_view: Option<SideView>,
    /// The tileset files that were read.
    pub(crate) tilesets: BTreeMap<PathBuf, Rc<Tileset>>,
}

impl Reading<'_> {
    /// The path of a file that `from` refers to. Some tools on Windows write it with backslashes.
    pub(crate) fn path_of(&self, source: &str, from: &Path) -> PathBuf {
        let folder = from.parent().unwrap_or(Path::new(""));
        if self.marks.is_first_reader { folder.join(source) } else { folder.join(source.replace('\\', "/")) }
    }

    /// Parses a file whose root element must be `kind`, and gives it to `work`. A failure is recorded as a fault.
    pub(crate) fn with_file<T>(
        &mut self,
        path: &Path,
        kind: &'static str,
        work: impl FnOnce(Source<'_>, &mut Self) -> Result<T, Lack>,
    ) -> Option<T> {
        let done = self.files.text(path).and_then(|text| {
            let is_json = !self.marks.is_first_reader && files::is_json(&text);
            let text = if is_json { crate::json::to_xml(&text, kind)? } else { text };
            let document = files::parse(&text)?;
            work(Source::new(path, &document, kind, !is_json)?, self)
        });
        done.map_err(|lack| self.faults.file(path, lack)).ok()
    }
}

impl Reader {
    /// The version for new worlds.
    pub const LATEST: Self = Self::V3;

    /// The reader that a world records as this number, or does not record.
    #[must_use]
    pub fn from_version(version: Option<u32>) -> Option<Self> {
        [Self::Unrecorded, Self::V1, Self::V2, Self::V3].into_iter().find(|reader| reader.version() == version)
    }

    /// The number that a world records.
    #[must_use]
    pub fn version(self) -> Option<u32> {
        match self {
            Self::Unrecorded => None,
            Self::V1 => Some(1),
            Self::V2 => Some(2),
            Self::V3 => Some(3),
        }
    }

    /// Reads a map and the files that it names from disk.
    ///
    /// # Errors
    /// Everything that is wrong with the map.
    pub fn load(self, path: impl AsRef<Path>, places: &[Places<'_>]) -> Result<Loaded, MapError> {
        self.load_with(path, places, &mut files::from_disk)
    }

    /// Like [`Reader::load`], but calls `read` for the map and for each tileset and template.
    ///
    /// # Errors
    /// Everything that is wrong with the map.
    pub fn load_with(
        self,
        path: impl AsRef<Path>,
        places: &[Places<'_>],
        read: &mut dyn FnMut(&Path) -> io::Result<Vec<u8>>,
    ) -> Result<Loaded, MapError> {
        self.load_with_tiles(path, places, &[], false, read)
    }

    /// Like [`Reader::load_with`], and also reads the tiles of some layers. `places` are checked against all walls,
    /// including those that the game replaces. If the game `generates_land`, a cell without a tile is walkable, unless
    /// the map's `walk_on_empty` is unchecked.
    ///
    /// # Errors
    /// Everything that is wrong with the map. A layer that the map does not have is no error.
    pub fn load_with_tiles(
        self,
        path: impl AsRef<Path>,
        places: &[Places<'_>],
        wanted: &[Wanted<'_>],
        generates_land: bool,
        read: &mut dyn FnMut(&Path) -> io::Result<Vec<u8>>,
    ) -> Result<Loaded, MapError> {
        let path = path.as_ref();
        if self == Self::Unrecorded {
            let [first, second] =
                [Self::V1, Self::V2].map(|reader| reader.load_with_tiles(path, places, wanted, generates_land, read));
            let Ok(mut first) = first else { return second };
            match second {
                Ok(Loaded { map, report, .. }) if map.ground != first.map.ground => {
                    first.report.warnings =
                        vec![Warning::OlderReader { solid: report.solid(), sources: report.sources() }];
                }
                Ok(second) => first.report.warnings = second.report.warnings,
                Err(_) => {}
            }
            return Ok(first);
        }
        let mut reading = Reading {
            files: Files::new(read),
            faults: Faults::new(path),
            marks: Marks::new(self),
            raster: Raster::default(),
            side_view: None,
            tilesets: BTreeMap::new(),
        };
        let loaded =
            reading.with_file(path, "map", |map, reading| Ok(read_map(map, places, wanted, generates_land, reading)));
        reading.faults.or(loaded.flatten())
    }
}

fn read_map(
    map: Source<'_>,
    places: &[Places<'_>],
    wanted: &[Wanted<'_>],
    generates_land: bool,
    reading: &mut Reading<'_>,
) -> Option<Loaded> {
    let is_first = reading.marks.is_first_reader;
    let mut report = |lack| reading.faults.add(|| map.fault(map.root, None, lack));
    let orientation = map.root.attribute("orientation").unwrap_or("orthogonal");
    if orientation != "orthogonal" {
        // No other error would help.
        report(Lack::Orientation(orientation.to_owned()));
        return None;
    }
    let sides = ["tilewidth", "tileheight"].map(|side| needed::<NonZeroU32>(map.root, side).map_err(&mut report).ok());
    let own_tile_m = property(map.root, "tile_m");
    let default_tile_m = (own_tile_m.is_none() && !is_first).then_some(DEFAULT_TILE_M);
    let tile_m = default_tile_m.or_else(|| tile_m(own_tile_m).map_err(&mut report).ok());
    let first = GROWTH.map(|name| -growth(map.root, name).map_err(&mut report).unwrap_or(0));
    reading.marks.start(map.root);
    reading.side_view = SideView::of(map.root).filter(|_| !is_first);
    let is_side_view = reading.side_view.is_some();
    let mut classes = Classes::default();
    let tilesets = Tilesets::read(map, &mut classes, reading);
    let mut layers = Layers::of(map, reading);
    for layer in &mut layers.tiles {
        layer.is_secret = wanted.iter().any(|wanted| wanted.is_secret && wanted.is(layer.name));
    }
    let [Some(width), Some(height)] = sides else { return None };
    let tile_px = [width, height].map(|side| f64::from(side.get()));
    let mut drawing = Drawing { map, tile_px, tilesets: &tilesets, reading };
    let cells = drawing.draw(&layers.tiles);
    let placed = objects::read(map, &layers.objects, &tilesets, drawing.reading);
    let place_of = |object: &Placed<'_>| {
        let name = object.layer.name;
        let is_it = |layer: &&str| *layer == name || !is_first && layer.eq_ignore_ascii_case(name.trim());
        places.iter().map(|places| places.layer).find(is_it)
    };
    let walks_on_empty = property(map.root, "walk_on_empty")
        .and_then(|value| answer(&value))
        .filter(|_| !is_side_view)
        .or((is_side_view || generates_land).then_some(true));
    let shapes = placed.iter().filter(|object| !is_first && place_of(object).is_none());
    let cells = cells.and_then(|cells| drawing.finish(cells, shapes.clone(), walks_on_empty));
    let mut sources = Sources::default();
    if let Some(cells) = &cells
        && !wanted.is_empty()
    {
        let finish = |drawing: &mut Drawing<'_, '_, '_>, cells| drawing.finish(cells, shapes, walks_on_empty);
        match Sources::read(&mut drawing, &layers.tiles, wanted, cells, first, finish) {
            Ok(read) => sources = read,
            Err(lack) => drawing.reading.faults.add(|| map.fault(map.root, None, lack)),
        }
    }
    let Reading { faults, marks, side_view, .. } = reading;
    let mut needs_spawn = false;
    for Places { layer, .. } in places.iter().filter(|places| places.needed) {
        match placed.iter().any(|object| place_of(object) == Some(layer)) {
            true => {}
            false if *layer == spawn::LAYER && !is_first => needs_spawn = true,
            false => faults.add(|| map.fault(map.root, None, Lack::NoPlace((*layer).to_owned()))),
        }
    }
    let cells = cells?;
    let longest_m = f64::from(tile_m.unwrap_or_default()) * cells.size[0].max(cells.size[1]) as f64;
    if longest_m > SIDE_MAX_M {
        faults.add(|| map.fault(map.root, None, Lack::Length(longest_m)));
    }
    // Without a scale, the largest one reports only the places that are inside a wall.
    let scale = tile_m.unwrap_or(*TILE_M.end());
    let ground =
        TileGround::new(cells.size[0] as u32, scale, cells.cells.iter().map(|cell| cell.is_solid()).collect())?
            .starting_at(first);
    let origin = [0, 1].map(|axis: usize| cells.at[axis] - i64::from(first[axis]));
    let at = |object: &Placed<'_>| {
        let px = object.at_px();
        [0, 1].map(|axis: usize| metres(px[axis], tile_px[axis], origin[axis], scale))
    };
    for object in
        placed.iter().filter(|object| !is_side_view && place_of(object).is_some() && !ground.is_free(at(object)))
    {
        let [column, row] = [0, 1].map(|axis: usize| (object.at_px()[axis] / tile_px[axis]).floor() as i64);
        let lack = Lack::InWall { object: named(object), column, row };
        faults.add(|| map.fault(object.node, Some(object.layer.name), lack));
    }
    let (classes, class_names) =
        classes_of(&cells, classes).map_err(|lack| faults.add(|| map.fault(map.root, None, lack))).ok()?;
    let id = |object: &Placed<'_>| object.node.attribute("id").and_then(|id| id.parse().ok()).unwrap_or(0);
    let mut ids: Vec<u32> = placed.iter().map(id).collect();
    let m_per_px = tile_px.map(|px| f64::from(scale) / px);
    let mut shapes: Vec<_> = placed.iter().map(|object| object.shape(m_per_px)).collect();
    let object = |object: Placed<'_>| MapObject {
        at: at(&object),
        layer: place_of(&object).unwrap_or(object.layer.name).to_owned(),
        name: object.look.name.unwrap_or_default(),
        class: object.look.class.unwrap_or_default(),
        properties: object.look.properties,
    };
    let mut objects: Vec<_> = placed.into_iter().map(object).collect();
    let starts = if needs_spawn { spawn::choose(&objects, &cells, &ground) } else { Vec::new() };
    let tile_of = |start: &MapObject| [0, 1].map(|axis: usize| (start.at[axis] / scale).floor() as i64 + origin[axis]);
    if let Some(value) = property(map.root, "movement").filter(|it| !is_first && !is_side_view && it != "top_down") {
        marks.warnings.add(Warning::UnknownMovement { value: crate::values::shortened(&value) });
    }
    if let Some(name) = ignored_setting(&properties(map.root)).filter(|_| is_side_view) {
        marks.warnings.add(Warning::IgnoredJumpSetting { name });
    }
    marks.finish();
    let report = Report {
        map: map.path.to_owned(),
        size: ground.size(),
        walls: cells.count(&marks.markings, false),
        empty: cells.cells.iter().filter(|cell| cell.is_empty()).count() as u64,
        default_tile_m,
        is_side_view,
        chosen_spawn: starts.first().map(tile_of),
        warnings: std::mem::take(&mut marks.warnings.0),
    };
    objects.extend(starts);
    ids.resize(objects.len(), 0);
    shapes.resize(objects.len(), Shape::rectangle([0.0; 2]));
    let level = side_view.take().map(|view| view.finish(map.root, &cells, origin, scale)).transpose();
    let level = level.map_err(|lack| faults.add(|| map.fault(map.root, None, lack))).ok()?;
    let tile_layer_names = sources::names(map.root, &layers.tiles);
    let ground = match sources.permanent_walls {
        Some(walls) => TileGround::new(cells.size[0] as u32, scale, walls)?.starting_at(first),
        None => ground,
    };
    let map = TiledMap { ground, classes, class_names, objects, properties: properties(map.root) };
    Some(Loaded { map, ids, shapes, level, tile_layers: sources.layers, tile_layer_names, report })
}

/// The map's properties that count the columns and rows before its origin.
const GROWTH: [&str; 2] = ["grown_west", "grown_north"];

fn growth(map: roxmltree::Node<'_, '_>, property_name: &'static str) -> Result<i32, Lack> {
    let Some(value) = property(map, property_name) else { return Ok(0) };
    let tiles = value.parse().ok().filter(|tiles: &i32| u64::from(tiles.unsigned_abs()) <= crate::ground::SIDE_MAX);
    tiles.ok_or_else(|| Lack::Growth { property: property_name, value: crate::values::shortened(&value) })
}

fn tile_m(value: Option<String>) -> Result<f32, Lack> {
    let value = value.ok_or(Lack::NoScale)?;
    value.parse().ok().filter(|tile_m| TILE_M.contains(tile_m)).ok_or(Lack::Scale(value))
}

/// Converts pixels to metres from the corner of the tile `first`.
fn metres(px: f64, tile_px: f64, first: i64, tile_m: f32) -> f32 {
    ((px - first as f64 * tile_px) * (f64::from(tile_m) / tile_px)) as f32
}

fn named(object: &Placed<'_>) -> String {
    let id = object.node.attribute("id").unwrap_or("?");
    let name = object.look.name.as_deref().filter(|name| !name.is_empty());
    name.map_or_else(|| format!("object {id}"), |name| format!("object {id} {name:?}"))
}

/// The class of each cell. The empty class exists only if some cell has none.
fn classes_of(cells: &Cells, mut classes: Classes) -> Result<(Vec<u8>, Vec<String>), Lack> {
    let none = if cells.cells.iter().any(|cell| cell.class.is_none()) { classes.index("")? } else { 0 };
    Ok((cells.cells.iter().map(|cell| cell.class.unwrap_or(none)).collect(), classes.0))
}
