//! Tilesets: what the number of a tile means.

use std::collections::BTreeMap;
use std::path::Path;

use roxmltree::Node;

use crate::fault::{Faults, Lack};
use crate::files::{Files, Source, parse};
use crate::values::{class, finite, needed, number, solid};

/// Highest bits of a tile's number: how it is flipped and turned. A square stays what it is.
const TURNED: u32 = 0xf000_0000;
/// Classes that tiles can have.
const CLASSES_MAX: usize = 256;

/// Names of classes; a tile has an index of them.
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

/// What a tile says of the ground under it.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Tile {
    pub(crate) solid: Option<bool>,
    pub(crate) class: Option<u8>,
}

/// How many tiles there are.
enum Extent {
    /// Those up to this number, and whatever else is described.
    Count(u32),
    /// Those that are described: each is an image.
    Described,
    /// Nobody knows: an old file does not say, or the file is missing and that was told.
    Unknown,
}

struct Tileset {
    first: u32,
    name: String,
    extent: Extent,
    tiles: BTreeMap<u32, Tile>,
    size_px: [f64; 2],
    anchor: [f64; 2],
}

/// The tilesets of a map or of a template.
pub(crate) struct Tilesets(Vec<Tileset>);

/// A tile that is in no tileset.
#[derive(Clone, Debug)]
pub(crate) struct Unknown {
    pub(crate) tile: u32,
    pub(crate) tileset: String,
}

impl Tilesets {
    /// Reads those that a file has or names. One that cannot be read is told, and may have any tile.
    pub(crate) fn read(file: Source<'_>, files: &mut Files<'_>, classes: &mut Classes, faults: &mut Faults) -> Self {
        let mut sets = Vec::new();
        for node in file.root.children().filter(|child| child.has_tag_name("tileset")) {
            let first = needed(node, "firstgid").unwrap_or_else(|lack| {
                faults.add(|| file.fault(node, None, lack));
                u32::MAX
            });
            let set = match node.attribute("source") {
                None => Tileset::read(first, Source { root: node, ..file }, classes, faults),
                Some(source) => Tileset::load(first, file.path, source, files, classes, faults),
            };
            sets.push(set);
        }
        sets.sort_by_key(|set: &Tileset| set.first);
        Self(sets)
    }

    /// The tileset that a tile's number belongs to, and the tile's number there.
    fn set(&self, gid: u32) -> Option<(&Tileset, u32)> {
        let gid = gid & !TURNED;
        let after = self.0.partition_point(|set| set.first <= gid);
        let set = self.0.get(after.checked_sub(1)?)?;
        Some((set, gid - set.first))
    }

    /// The tile with this number; `None` for none.
    pub(crate) fn tile(&self, gid: u32) -> Result<Option<Tile>, Unknown> {
        if gid & !TURNED == 0 {
            return Ok(None);
        }
        let Some((set, id)) = self.set(gid) else {
            return Err(Unknown { tile: gid & !TURNED, tileset: "no tileset".to_owned() });
        };
        let exists = match set.extent {
            Extent::Count(count) => id < count,
            Extent::Described => false,
            Extent::Unknown => true,
        };
        match set.tiles.get(&id) {
            Some(tile) => Ok(Some(*tile)),
            None if exists => Ok(Some(Tile::default())),
            None => Err(Unknown { tile: id, tileset: format!("tileset {:?}", set.name) }),
        }
    }

    /// Size in pixels of an object that is this tile, unless it has its own; and which part of it, from 0 to 1, its
    /// place names.
    pub(crate) fn object(&self, gid: u32) -> ([f64; 2], [f64; 2]) {
        self.set(gid).map_or(([0.0; 2], [0.0, 1.0]), |(set, _)| (set.size_px, set.anchor))
    }
}

impl Tileset {
    fn load(
        first: u32,
        beside: &Path,
        source: &str,
        files: &mut Files<'_>,
        classes: &mut Classes,
        faults: &mut Faults,
    ) -> Self {
        let path = beside.parent().unwrap_or(Path::new("")).join(source);
        let text = files.text(&path);
        let document = text.as_deref().map_err(Clone::clone).and_then(parse);
        let file = document.as_ref().map_err(Clone::clone).and_then(|document| Source::new(&path, document, "tileset"));
        match file {
            Ok(file) => Self::read(first, file, classes, faults),
            Err(lack) => {
                faults.file(&path, lack);
                let (name, tiles) = (source.to_owned(), BTreeMap::new());
                Self { first, name, extent: Extent::Unknown, tiles, size_px: [0.0; 2], anchor: [0.0, 1.0] }
            }
        }
    }

    fn read(first: u32, file: Source<'_>, classes: &mut Classes, faults: &mut Faults) -> Self {
        let node = file.root;
        let name = node.attribute("name").unwrap_or_default().to_owned();
        let mut tiles = BTreeMap::new();
        for child in node.children().filter(|child| child.has_tag_name("tile")) {
            let mut told = |lack| faults.add(|| file.fault(child, None, lack));
            match needed::<u32>(child, "id") {
                Ok(id) => {
                    let solid = solid(child, || format!("tile {id} of tileset {name:?}")).unwrap_or_else(|lack| {
                        told(lack);
                        None
                    });
                    let class = class(child).and_then(|class| classes.index(class).map_err(&mut told).ok());
                    tiles.insert(id, Tile { solid, class });
                }
                Err(lack) => told(lack),
            }
        }
        let extent = extent(node).unwrap_or_else(|lack| {
            faults.add(|| file.fault(node, None, lack));
            Extent::Unknown
        });
        let size_px = ["tilewidth", "tileheight"].map(|side| finite(node, side).unwrap_or(0.0));
        Self {
            first,
            name,
            extent,
            tiles,
            size_px,
            anchor: anchor(node.attribute("objectalignment").unwrap_or_default()),
        }
    }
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
