//! Writes maps as Tiled does, in each of its ways.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use flate2::Compression;
use flate2::write::{GzEncoder, ZlibEncoder};
use marchland_maps::{Loaded, MapError, Places, Reader, TiledMap};
use ruzstd::encoding::{CompressionLevel, compress_to_vec};

/// Tiles of the tileset: grass, water, bridge, flower.
pub const TILES: &str = r#"
 <image source="tiles.png" width="64" height="16"/>
 <tile id="0" type="grass"><properties><property name="solid" type="bool" value="false"/></properties></tile>
 <tile id="1" type="water"><properties><property name="solid" type="bool" value="true"/></properties></tile>
 <tile id="2" type="bridge"><properties><property name="solid" type="bool" value="false"/></properties></tile>
"#;
pub const GRASS: u32 = 1;
pub const WATER: u32 = 2;
pub const BRIDGE: u32 = 3;
/// It does not say whether it is solid, and has no class.
pub const FLOWER: u32 = 4;

pub const PLACES: [Places<'_>; 2] = [Places { layer: "spawn", needed: true }, Places { layer: "ore", needed: false }];

/// How tiles are stored.
#[derive(Clone, Copy, Debug)]
pub enum Format {
    Xml,
    Csv,
    Base64,
    Gzip,
    Zlib,
    Zstd,
}

impl Format {
    pub const ALL: [Self; 6] = [Self::Xml, Self::Csv, Self::Base64, Self::Gzip, Self::Zlib, Self::Zstd];

    fn attributes(self) -> &'static str {
        match self {
            Self::Xml => "",
            Self::Csv => r#" encoding="csv""#,
            Self::Base64 => r#" encoding="base64""#,
            Self::Gzip => r#" encoding="base64" compression="gzip""#,
            Self::Zlib => r#" encoding="base64" compression="zlib""#,
            Self::Zstd => r#" encoding="base64" compression="zstd""#,
        }
    }

    fn tiles(self, tiles: &[u32]) -> String {
        let bytes: Vec<u8> = tiles.iter().flat_map(|tile| tile.to_le_bytes()).collect();
        let packed = match self {
            Self::Xml => return tiles.iter().map(|tile| format!("<tile gid=\"{tile}\"/>\n")).collect(),
            Self::Csv => return tiles.iter().map(u32::to_string).collect::<Vec<_>>().join(",\n"),
            Self::Base64 => bytes,
            Self::Gzip => packed(GzEncoder::new(Vec::new(), Compression::default()), &bytes, GzEncoder::finish),
            Self::Zlib => packed(ZlibEncoder::new(Vec::new(), Compression::default()), &bytes, ZlibEncoder::finish),
            Self::Zstd => compress_to_vec(&bytes[..], CompressionLevel::Fastest),
        };
        format!("\n   {}\n  ", base64::engine::general_purpose::STANDARD.encode(packed))
    }
}

fn packed<E: io::Write>(mut encoder: E, bytes: &[u8], finish: fn(E) -> io::Result<Vec<u8>>) -> Vec<u8> {
    encoder.write_all(bytes).unwrap();
    finish(encoder).unwrap()
}

/// How a file is saved.
#[derive(Clone, Copy, Debug)]
pub enum Saved {
    Utf8,
    Marked,
    Utf16,
    Windows,
    Mac,
}

impl Saved {
    pub const ALL: [Self; 5] = [Self::Utf8, Self::Marked, Self::Utf16, Self::Windows, Self::Mac];

    pub fn bytes(self, text: &str) -> Vec<u8> {
        match self {
            Self::Utf8 => text.into(),
            Self::Marked => format!("\u{feff}{text}").into(),
            Self::Utf16 => format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Self::Windows => text.replace('\n', "\r\n").into(),
            Self::Mac => text.replace('\n', "\r").into(),
        }
    }
}

/// A way to save a map that changes nothing of what is drawn.
#[derive(Clone, Copy, Debug)]
pub struct Way {
    pub format: Format,
    pub saved: Saved,
    /// Side of the chunks of an infinite map, and where its first tile is.
    pub infinite: Option<(u32, [i32; 2])>,
    /// Layers are in a group that is shifted by so many tiles; they are drawn as far away from where they are seen.
    pub group: Option<i32>,
    /// The tileset is a file of its own.
    pub external: bool,
}

impl Way {
    pub const PLAIN: Self =
        Self { format: Format::Csv, saved: Saved::Utf8, infinite: None, group: None, external: false };
}

/// A map with tiles of 16 pixels and 2 m.
#[derive(Clone, Debug)]
pub struct Drawn {
    pub width: u32,
    pub layers: Vec<Vec<u32>>,
    /// Tile on which one begins.
    pub spawn: [i32; 2],
}

impl Drawn {
    fn layer(&self, tiles: &[u32], way: Way) -> String {
        let (width, height) = (self.width, tiles.len() as u32 / self.width);
        let format = way.format.attributes();
        // A group may shift its layers by more than the map is wide: finite layers then begin elsewhere.
        let back = -way.group.unwrap_or(0);
        let Some((side, [east, south])) = way.infinite else {
            let tiles = way.format.tiles(tiles);
            return format!(
                "<layer name=\"a\" x=\"{back}\" y=\"{back}\" width=\"{width}\" height=\"{height}\">\
                 <data{format}>{tiles}</data></layer>\n"
            );
        };
        let at = |column: i64, row: i64| {
            let inside = (0..i64::from(width)).contains(&column) && (0..i64::from(height)).contains(&row);
            if inside { tiles[(row * i64::from(width) + column) as usize] } else { 0 }
        };
        let mut chunks = String::new();
        // Chunks lie on a grid of their own, and so do not begin where the drawing does.
        let (left, top) = (i64::from(east + back), i64::from(south + back));
        let step = i64::from(side);
        let along = |low: i64, size: u32| {
            (low.div_euclid(step)..=(low + i64::from(size) - 1).div_euclid(step)).map(move |n| n * step)
        };
        for y in along(top, height) {
            for x in along(left, width) {
                let tiles: Vec<u32> = (y..y + step)
                    .flat_map(|row| (x..x + step).map(move |column| at(column - left, row - top)))
                    .collect();
                let tiles = way.format.tiles(&tiles);
                writeln!(chunks, "<chunk x=\"{x}\" y=\"{y}\" width=\"{side}\" height=\"{side}\">{tiles}</chunk>")
                    .unwrap();
            }
        }
        format!("<layer name=\"a\" width=\"{width}\" height=\"{height}\"><data{format}>{chunks}</data></layer>\n")
    }

    /// The files of the map; the first one is the map's.
    pub fn files(&self, way: Way) -> BTreeMap<PathBuf, Vec<u8>> {
        let first = way.infinite.map_or([0, 0], |(_, at)| at);
        let [x, y] = [0, 1].map(|axis: usize| f64::from(self.spawn[axis] + first[axis]) * 16.0 + 8.0);
        let mut layers: String = self.layers.iter().map(|layer| self.layer(layer, way)).collect();
        if let Some(tiles) = way.group {
            layers = format!(
                "<group name=\"g\" offsetx=\"{}\"><group name=\"h\" offsety=\"{0}\">{layers}</group></group>",
                16 * tiles
            );
        }
        let tileset = format!(
            "name=\"tiles\" tilewidth=\"16\" tileheight=\"16\" tilecount=\"4\" columns=\"4\">{TILES}</tileset>"
        );
        let mut files = BTreeMap::new();
        let tileset = if way.external {
            let text = format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<tileset {tileset}");
            files.insert("maps/../sets/tiles.tsx".into(), way.saved.bytes(&text));
            "<tileset firstgid=\"1\" source=\"../sets/tiles.tsx\"/>".to_owned()
        } else {
            format!("<tileset firstgid=\"1\" {tileset}")
        };
        let text = format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>
<map version=\"1.10\" orientation=\"orthogonal\" width=\"{}\" height=\"{}\" \
 tilewidth=\"16\" tileheight=\"16\" infinite=\"{}\">
 <properties><property name=\"name\" value=\"Bärenhöhle\"/>\
 <property name=\"tile_m\" type=\"int\" value=\"2\"/></properties>
 {tileset}
 {layers}
 <objectgroup name=\"spawn\"><object id=\"1\" x=\"{x}\" y=\"{y}\"><point/></object></objectgroup>
</map>
",
            self.width,
            self.layers[0].len() as u32 / self.width,
            u8::from(way.infinite.is_some()),
        );
        files.insert("maps/map.tmx".into(), way.saved.bytes(&text));
        files
    }

    pub fn load(&self, way: Way) -> Result<TiledMap, MapError> {
        load(&self.files(way))
    }

    /// The plain map's text, to be changed.
    pub fn text(&self) -> String {
        String::from_utf8(self.files(Way::PLAIN).remove(Path::new("maps/map.tmx")).unwrap()).unwrap()
    }
}

/// Loads the map `maps/map.tmx` of these files with the first reader.
pub fn load(files: &BTreeMap<PathBuf, Vec<u8>>) -> Result<TiledMap, MapError> {
    load_by(Reader::V1, files).map(|loaded| loaded.map)
}

pub fn load_by(reader: Reader, files: &BTreeMap<PathBuf, Vec<u8>>) -> Result<Loaded, MapError> {
    reader.load_with("maps/map.tmx", &PLACES, &mut |path: &Path| {
        files.get(path).cloned().ok_or_else(|| io::Error::from(io::ErrorKind::NotFound))
    })
}

/// Loads a map that is one file with the first reader.
pub fn load_text(text: &str) -> Result<TiledMap, MapError> {
    text_by(Reader::V1, text).map(|loaded| loaded.map)
}

pub fn text_by(reader: Reader, text: &str) -> Result<Loaded, MapError> {
    load_by(reader, &BTreeMap::from([("maps/map.tmx".into(), text.into())]))
}

/// A map whose layers are drawn in characters, its first tile being free: `.` grass, `~` water, `=` bridge, `*`
/// flower, a space for nothing.
pub fn draw(drawn: &[&[&str]]) -> Drawn {
    let tile = |byte: u8| match byte {
        b'.' => GRASS,
        b'~' => WATER,
        b'=' => BRIDGE,
        b'*' => FLOWER,
        _ => 0,
    };
    let layers = drawn.iter().map(|rows| rows.iter().flat_map(|row| row.bytes().map(tile)).collect()).collect();
    Drawn { width: drawn[0][0].len() as u32, layers, spawn: [0, 0] }
}

/// Rows of a map's ground: `#` for what is solid.
pub fn rows(map: &TiledMap) -> Vec<String> {
    let [width, depth] = map.ground.size().map(|side| side as i32);
    (0..depth).map(|z| (0..width).map(|x| if map.ground.is_solid(x, z) { '#' } else { '.' }).collect()).collect()
}
