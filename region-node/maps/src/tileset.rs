//! Tilesets: what the number of a tile means.

use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;

use roxmltree::Node;

use crate::fault::Lack;
use crate::files::Source;
use crate::marks::{Mark, Marks};
use crate::reader::Reading;
use crate::report::Marking;
use crate::shapes::{Form, Outline, Point, rotated};
use crate::values::{class, finite, needed, number, properties, shortened};

/// The highest bits of a tile's number say how it is flipped.
const FLIPS: u32 = 0xf000_0000;
const FLIP_HORIZONTAL: u32 = 0x8000_0000;
const FLIP_VERTICAL: u32 = 0x4000_0000;
const FLIP_DIAGONAL: u32 = 0x2000_0000;
const CLASSES_MAX: usize = 256;

/// The names of tile classes. A tile has an index into them.
#[derive(Default)]
pub(crate) struct Classes(pub(crate) Vec<String>);

impl Classes {
    pub(crate) fn index(&mut self, name: &str) -> Result<u8, Lack> {
        let index = self.0.iter().position(|known| known == name).unwrap_or_else(|| {
            self.0.push(name.to_owned());
            self.0.len() - 1
        });
        self.0.truncate(CLASSES_MAX);
        u8::try_from(index).map_err(|_| Lack::Classes)
    }
}

/// A tile of a tileset.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tile {
    pub(crate) mark: Option<Mark>,
    pub(crate) class: Option<u8>,
    pub(crate) class_name: Option<String>,
    pub(crate) properties: BTreeMap<String, String>,
    /// Its collision shapes, with its image as the unit square, and their mark.
    pub(crate) shapes: Option<(Vec<Outline>, Mark)>,
    pub(crate) size_px: Point,
    /// How far from its position it is drawn.
    pub(crate) offset_px: Point,
    /// Whether a tile layer scales it to the size of a cell.
    pub(crate) fills_cell: bool,
    /// The point of it, in the unit square, that lies at the position of a tile object.
    pub(crate) anchor: Point,
}

/// Applies the flips in a tile's number to a point of the unit square.
pub(crate) fn flipped(gid: u32, [x, y]: Point) -> Point {
    let [x, y] = if gid & FLIP_DIAGONAL == 0 { [x, y] } else { [y, x] };
    [(x, FLIP_HORIZONTAL), (y, FLIP_VERTICAL)].map(|(at, flip)| if gid & flip == 0 { at } else { 1.0 - at })
}

impl Tile {
    /// Maps its unit square to cells, for this tile drawn in cell 0, 0. A large tile extends upward and to the right.
    pub(crate) fn in_cells(&self, gid: u32, cell_px: Point) -> impl Fn(Point) -> Point {
        let [width, height] = self.size_px;
        let size = if gid & FLIP_DIAGONAL == 0 { [width, height] } else { [height, width] };
        let size = if self.fills_cell { cell_px } else { size };
        let corner = [self.offset_px[0], self.offset_px[1] + cell_px[1] - size[1]];
        move |point| [0, 1].map(|axis| (corner[axis] + flipped(gid, point)[axis] * size[axis]) / cell_px[axis])
    }
}

/// How many tiles a tileset has.
enum Extent {
    /// Those below this number, and any others that it describes.
    Count(u32),
    /// Those that it describes: each is an image.
    Described,
    /// An old file does not say, or the file is missing and that was reported.
    Unknown,
}

pub(crate) struct Tileset {
    pub(crate) name: String,
    extent: Extent,
    tiles: BTreeMap<u32, Rc<Tile>>,
    /// Any tile that is not described.
    plain: Rc<Tile>,
}

/// The tilesets of a map or template, sorted by the number of their first tile.
pub(crate) struct Tilesets(Vec<(u32, Rc<Tileset>)>);

/// A tile that its tileset does not have.
#[derive(Clone, Copy)]
pub(crate) struct Unknown<'a> {
    id: u32,
    set: Option<&'a Tileset>,
}

impl<'a> Unknown<'a> {
    /// The tile to use instead, if the tileset's image has probably grown since the tileset was saved.
    pub(crate) fn in_grown_image(self) -> Option<(&'a Rc<Tile>, &'a str)> {
        self.set.filter(|set| matches!(set.extent, Extent::Count(_))).map(|set| (&set.plain, set.name.as_str()))
    }

    pub(crate) fn lack(self, times: u64, [column, row]: [i64; 2]) -> Lack {
        let tileset = self.set.map_or_else(|| "no tileset".to_owned(), |set| format!("tileset {:?}", set.name));
        Lack::UnknownTile { tile: self.id, tileset, times, column, row }
    }
}

impl Tilesets {
    /// Reads the tilesets that a file contains or names. One that cannot be read is reported, and may have any tile.
    pub(crate) fn read(file: Source<'_>, classes: &mut Classes, reading: &mut Reading<'_>) -> Self {
        let mut sets = Vec::new();
        for node in file.root.children().filter(|child| child.has_tag_name("tileset")) {
            let first = needed(node, "firstgid").unwrap_or_else(|lack| {
                reading.faults.add(|| file.fault(node, None, lack));
                u32::MAX
            });
            let set = match node.attribute("source") {
                None => Rc::new(Tileset::read(Source { root: node, ..file }, classes, reading)),
                Some(source) => Tileset::load(file.path, source, classes, reading),
            };
            sets.push((first, set));
        }
        sets.sort_by_key(|(first, _)| *first);
        Self(sets)
    }

    /// The tile with this number; `None` for an empty cell.
    pub(crate) fn tile(&self, gid: u32) -> Result<Option<&Rc<Tile>>, Unknown<'_>> {
        let gid = gid & !FLIPS;
        if gid == 0 {
            return Ok(None);
        }
        let (set, id) = self.find(gid).ok_or(Unknown { id: gid, set: None })?;
        let exists = match set.extent {
            Extent::Count(count) => id < count,
            Extent::Described => false,
            Extent::Unknown => true,
        };
        set.tiles.get(&id).or(exists.then_some(&set.plain)).map(Some).ok_or(Unknown { id, set: Some(set) })
    }

    /// The tileset of a number without flips, and the tile's id in it.
    fn find(&self, gid: u32) -> Option<(&Tileset, u32)> {
        let after = self.0.partition_point(|(first, _)| *first <= gid);
        let (first, set) = &self.0[after.checked_sub(1)?];
        Some((set, gid - first))
    }

    /// The tile with this number, with its tileset and its id there; `None` for an empty cell.
    pub(crate) fn named(&self, gid: u32) -> Option<(&Tileset, u32, &Tile)> {
        let gid = gid & !FLIPS;
        if gid == 0 {
            return None;
        }
        let (set, id) = self.find(gid)?;
        Some((set, id, set.tiles.get(&id).unwrap_or(&set.plain)))
    }

    /// The tile of a tile object. An unknown one still has the size of its tileset's tiles.
    pub(crate) fn of_object(&self, gid: u32) -> Rc<Tile> {
        let tile = self.tile(gid).unwrap_or_else(|unknown| unknown.set.map(|set| &set.plain));
        tile.cloned().unwrap_or_else(|| Rc::new(Tile { anchor: [0.0, 1.0], ..Tile::default() }))
    }
}

impl Tileset {
    /// A file is read once, however many templates name it.
    fn load(beside: &Path, source: &str, classes: &mut Classes, reading: &mut Reading<'_>) -> Rc<Self> {
        let path = reading.path_of(source, beside);
        if let Some(known) = reading.tilesets.get(&path) {
            return known.clone();
        }
        let any = || {
            let plain = Rc::new(Tile { anchor: [0.0, 1.0], ..Tile::default() });
            Rc::new(Self { name: shortened(source), extent: Extent::Unknown, tiles: BTreeMap::new(), plain })
        };
        // Tiled has the tileset for automapping built in.
        if source.starts_with(":/") && !reading.marks.is_first_reader {
            return any();
        }
        match reading.with_file(&path, "tileset", |file, reading| Ok(Rc::new(Self::read(file, classes, reading)))) {
            Some(set) => reading.tilesets.entry(path).or_insert(set).clone(),
            None => any(),
        }
    }

    fn read(file: Source<'_>, classes: &mut Classes, reading: &mut Reading<'_>) -> Self {
        let (node, Reading { faults, marks, .. }) = (file.root, reading);
        let name = shortened(node.attribute("name").unwrap_or_default());
        let child = |tag| node.children().find(|child| child.has_tag_name(tag));
        let mut plain = Tile {
            size_px: pair(node, ["tilewidth", "tileheight"]),
            anchor: anchor(node.attribute("objectalignment").unwrap_or_default()),
            offset_px: child("tileoffset").map(|offset| pair(offset, ["x", "y"])).unwrap_or_default(),
            fills_cell: node.attribute("tilerendersize") == Some("grid"),
            ..Tile::default()
        };
        if !marks.is_first_reader {
            let mark = marks.of(node, || format!("tileset {name:?}"));
            plain.mark = mark.map_err(|lack| faults.add(|| file.fault(node, None, lack))).unwrap_or(None);
            let is_terrain =
                |node: &Node<'_, '_>| ["wangset", "wangcolor", "terrain"].contains(&node.tag_name().name());
            node.descendants().filter(is_terrain).for_each(|terrain| marks.ignore(terrain));
        }
        let mut tiles = BTreeMap::new();
        for child in node.children().filter(|child| child.has_tag_name("tile")) {
            let mut report = |lack| faults.add(|| file.fault(child, None, lack));
            let Ok(id) = needed::<u32>(child, "id").map_err(&mut report) else { continue };
            let own = marks.of(child, || format!("tile {id} of tileset {name:?}")).map_err(&mut report).unwrap_or(None);
            let mut tile = Tile {
                mark: Mark::first_certain([own, class(child).and_then(|class| marks.of_class(class)), plain.mark]),
                class: class(child).and_then(|class| classes.index(class).map_err(&mut report).ok()),
                ..plain.clone()
            };
            if !marks.is_first_reader {
                tile.describe(child, marks).unwrap_or_else(&mut report);
            }
            tiles.insert(id, Rc::new(tile));
        }
        let extent = extent(node).unwrap_or_else(|lack| {
            faults.add(|| file.fault(node, None, lack));
            Extent::Unknown
        });
        Self { name, extent, tiles, plain: Rc::new(plain) }
    }
}

impl Tile {
    /// Adds what tile objects inherit, and the collision shapes.
    fn describe(&mut self, node: Node<'_, '_>, marks: &mut Marks) -> Result<(), Lack> {
        (self.class_name, self.properties) = (class(node).map(str::to_owned), properties(node));
        // In a collection of images, each tile has its own size, or is a part of its image.
        let image = node.children().find(|child| child.has_tag_name("image"));
        let sizes = [Some(node), image].into_iter().flatten().map(|node| pair(node, ["width", "height"]));
        self.size_px = sizes.chain([self.size_px]).find(|size| size[0] > 0.0 && size[1] > 0.0).unwrap_or([1.0; 2]);
        let mut shapes = Vec::new();
        for group in node.children().filter(|child| child.has_tag_name("objectgroup")) {
            let shared = marks.of(group, || "a tile's collision shapes".to_owned())?;
            for object in group.children().filter(|child| child.has_tag_name("object")) {
                let mark = marks.of(object, || "a tile's collision shape".to_owned())?.or(shared);
                let (at, degrees) = (pair(object, ["x", "y"]), finite(object, "rotation")?);
                let place = |point| [0, 1].map(|axis| (at[axis] + rotated(point, degrees)[axis]) / self.size_px[axis]);
                let outline = Outline::of(Form::read(object)?.as_ref(), pair(object, ["width", "height"]));
                let blocks = !matches!(mark, Some(Mark::Floor | Mark::Neutral));
                let is_one_way = crate::side_view::is_one_way(&properties(object));
                shapes.extend(outline.filter(|_| blocks).map(|outline| Outline { is_one_way, ..outline.map(place) }));
            }
        }
        self.shapes = (!shapes.is_empty()).then(|| (shapes, Mark::Wall(marks.wall(Marking::TileShapes))));
        Ok(())
    }
}

fn pair(node: Node<'_, '_>, attributes: [&'static str; 2]) -> Point {
    attributes.map(|attribute| finite(node, attribute).unwrap_or(0.0))
}

/// What Tiled writes as `tilecount`; versions before 0.13 leave it to be counted in the image.
fn extent(tileset: Node<'_, '_>) -> Result<Extent, Lack> {
    let Some(image) = tileset.children().find(|child| child.has_tag_name("image")) else {
        return Ok(Extent::Described);
    };
    if let Some(count) = number(tileset, "tilecount")? {
        return Ok(Extent::Count(count));
    }
    let (margin, spacing) = (finite(tileset, "margin")?, finite(tileset, "spacing")?);
    let along = |image_side, tile_side| -> Result<f64, Lack> {
        let count = (finite(image, image_side)? - margin + spacing) / (finite(tileset, tile_side)? + spacing);
        Ok(count.floor())
    };
    let count = along("width", "tilewidth")? * along("height", "tileheight")?;
    // No number, or none: the image's size is not there.
    Ok(if count >= 1.0 { Extent::Count(count as u32) } else { Extent::Unknown })
}

/// Which part of a tile, from 0 to 1 eastward and southward, lies at the place of an object that is this tile.
fn anchor(alignment: &str) -> [f64; 2] {
    let along = |low, high| match alignment {
        "" | "unspecified" => None,
        _ if alignment.contains(low) => Some(0.0),
        _ if alignment.contains(high) => Some(1.0),
        _ => Some(0.5),
    };
    [along("left", "right").unwrap_or(0.0), along("top", "bottom").unwrap_or(1.0)]
}
