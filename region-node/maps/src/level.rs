//! Reads and writes `.level` files. `docs/design/levels.md` describes the format.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Read};

use bytes::Bytes;
use flate2::bufread::{ZlibDecoder, ZlibEncoder};
use marchland_region_core::hash;
use marchland_region_core::level::{
    BadLevel, HEIGHTS_MAX, HeightMap, Kind, Level, Movement, Parts, Physique, Shape, TRIANGLES_MAX, Triangle,
};
use serde::{Deserialize, Serialize};

const MAGIC: &[u8; 8] = b"MLVL\r\n\x1a\n";
const VERSION: u32 = 2;
const KINDS: [Kind; 3] = [Kind::Solid, Kind::Surface, Kind::OneWay];
const HEIGHT_MAPS_MAX: usize = 65_536;
const OBJECTS_MAX: usize = 100_000;
const OBJECTS_MAX_BYTES: usize = 64 << 20;
/// The payload is hashed in pieces of this size. Content hashes depend on it.
const PIECE_BYTES: usize = 64 << 10;

/// A marker, an area or a door in a 3D level.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the other fields are those of `MapObject`")]
pub struct LevelObject {
    pub id: u32,
    pub name: String,
    pub class: String,
    pub layer: String,
    #[serde(default)]
    pub properties: BTreeMap<String, String>,
    /// East, up and south, in metres.
    pub at: [f32; 3],
    /// How far it reaches above `at`.
    #[serde(default)]
    pub height: f32,
    /// A polygon (east, south) around `at`. A marker has none.
    #[serde(default)]
    pub outline: Vec<[f32; 2]>,
}

/// The content of a `.level` file.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LevelFile {
    /// Its geometry and settings.
    pub level: Level,
    /// A side view has its objects in its Tiled map instead.
    pub objects: Vec<LevelObject>,
    /// It covers both, and does not depend on the compression.
    pub hash: u64,
}

/// Why a level cannot be used.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum LevelError {
    #[error("it is not a level file; export the scene with Project > Tools > Export Marchland Map")]
    NoLevel,
    #[error("it is a Git LFS pointer; run `git lfs pull`")]
    Pointer,
    #[error("its line ends were converted; add `*.level binary` to .gitattributes, and export it again")]
    LineEnds,
    #[error("it has version {0}, but this server reads only versions 1 to {VERSION}")]
    Version(u32),
    #[error("it is damaged or incomplete ({0}); export it again")]
    Damaged(String),
    #[error("the map's property {name} is {value:?}, which is not a number")]
    Setting { name: &'static str, value: String },
    #[error("it has no spawn point; add a Marker3D named Spawn")]
    NoSpawn,
    #[error("the spawn point {name:?} at {at:?} is in a wall or outside the level; move it")]
    SpawnInWall { name: String, at: Vec<f32> },
    #[error("the spawn point {name:?} at {at:?} has no floor below it; move it")]
    SpawnOverVoid { name: String, at: Vec<f32> },
    #[error(transparent)]
    Bad(#[from] BadLevel),
}

impl From<io::Error> for LevelError {
    fn from(error: io::Error) -> Self {
        Self::Damaged(error.to_string())
    }
}

/// It is inflated piece by piece, so that a height map is never in memory twice.
struct Payload<'a> {
    input: io::Take<BufReader<ZlibDecoder<&'a [u8]>>>,
    hash: u64,
}

impl Payload<'_> {
    fn words<T>(&mut self, count: usize, decode: impl Fn([u8; 4]) -> T) -> Result<Vec<T>, LevelError> {
        if 4 * count as u64 > self.input.limit() {
            return Err(LevelError::Damaged("a list is longer than the file".into()));
        }
        let (mut words, mut buffer) = (Vec::with_capacity(count), vec![0; PIECE_BYTES.min(4 * count)]);
        while words.len() < count {
            let piece = &mut buffer[..PIECE_BYTES.min(4 * (count - words.len()))];
            self.input.read_exact(piece)?;
            self.hash = hash(self.hash, piece);
            words.extend(piece.as_chunks().0.iter().copied().map(&decode));
        }
        Ok(words)
    }

    fn floats<const N: usize>(&mut self) -> Result<[f32; N], LevelError> {
        self.array(f32::from_le_bytes)
    }

    fn array<T: Copy, const N: usize>(&mut self, decode: fn([u8; 4]) -> T) -> Result<[T; N], LevelError> {
        self.words(N, decode).map(|words| std::array::from_fn(|at| words[at]))
    }

    /// A count that must not exceed `limit` together with `earlier`.
    fn count(&mut self, what: &'static str, earlier: usize, limit: usize) -> Result<usize, LevelError> {
        let count = self.words(1, u32::from_le_bytes)?[0];
        BadLevel::check_count(what, u64::from(count) + earlier as u64, limit)?;
        Ok(count as usize)
    }

    fn movement(&mut self) -> Result<Movement, LevelError> {
        let [released_speed, air_jump_speed] = self.floats()?;
        let [air_jumps, coyote_ms, buffer_ms] = self.array(u32::from_le_bytes)?;
        let shape = [Shape::Cylinder, Shape::Capsule][self.count("shapes", 0, 1)?];
        Ok(Movement { shape, released_speed, air_jump_speed, air_jumps, coyote_ms, buffer_ms })
    }

    fn parts(&mut self, version: u32) -> Result<(Parts, Movement), LevelError> {
        let [radius, height, step_height, slope, gravity, jump_speed] = self.floats()?;
        let physique = Physique { radius, height, step_height, slope, gravity, jump_speed };
        let (bounds, is_side_view) = ([self.floats()?, self.floats()?], self.count("views", 0, 1)? == 1);
        let movement = if version == 1 { Movement::default() } else { self.movement()? };
        let count = self.count("vertices", 0, 3 * TRIANGLES_MAX)?;
        let (vertices, mut triangles) = (self.words(3 * count, f32::from_le_bytes)?, Vec::new());
        for kind in KINDS {
            let count = self.count("triangles", triangles.len(), TRIANGLES_MAX)?;
            for indexes in self.words(3 * count, u32::from_le_bytes)?.as_chunks::<3>().0 {
                let [Some(a), Some(b), Some(c)] = indexes.map(|at| vertices.as_chunks().0.get(at as usize)) else {
                    return Err(LevelError::Damaged("a triangle has an unknown vertex".into()));
                };
                triangles.push(Triangle { corners: [*a, *b, *c], kind });
            }
        }
        let (mut height_maps, mut samples) = (Vec::new(), 0);
        for _ in 0..self.count("height maps", 0, HEIGHT_MAPS_MAX)? {
            let (origin, spacing) = (self.floats()?, self.floats()?);
            let (columns, rows) = (self.count("columns", 0, HEIGHTS_MAX)?, self.count("rows", 0, HEIGHTS_MAX)?);
            samples += columns as u64 * rows as u64;
            BadLevel::check_count("samples in height maps", samples, HEIGHTS_MAX)?;
            let heights = self.words(columns * rows, f32::from_le_bytes)?;
            height_maps.push(HeightMap { origin, spacing, size: [columns as u32, rows as u32], heights });
        }
        Ok((Parts { physique, bounds, is_side_view, triangles, height_maps }, movement))
    }

    fn objects(&mut self) -> Result<Vec<LevelObject>, LevelError> {
        BadLevel::check_count("bytes of objects", self.input.limit(), OBJECTS_MAX_BYTES)?;
        let mut json = Vec::new();
        self.input.read_to_end(&mut json)?;
        // Reading past the end verifies zlib's checksum.
        if self.input.limit() > 0 || self.input.get_mut().read(&mut [0])? > 0 {
            return Err(LevelError::Damaged("its size is wrong".into()));
        }
        self.hash = hash(self.hash, &json);
        let objects: Vec<LevelObject> = serde_json::from_slice(&json).map_err(io::Error::from)?;
        BadLevel::check_count("objects", objects.len() as u64, OBJECTS_MAX)?;
        let numbers = objects.iter().flat_map(|it| it.outline.iter().flatten().chain(&it.at).chain([&it.height]));
        for it in numbers {
            BadLevel::check_range("a coordinate of an object", *it, -1e6, 1e6)?;
        }
        Ok(objects)
    }
}

impl LevelFile {
    /// Whether a file is meant to be a level, by its name or by its content.
    #[must_use]
    pub fn is_one(path: &str, bytes: &[u8]) -> bool {
        path.to_ascii_lowercase().ends_with(".level") || bytes.starts_with(&MAGIC[..4])
    }

    /// Reads a file in bounded time and memory, whatever it declares.
    ///
    /// # Errors
    /// It is damaged, or exceeds a limit.
    pub fn read(file: Bytes) -> Result<Self, LevelError> {
        let mut rest = match file.strip_prefix(MAGIC) {
            Some(rest) => rest,
            None if file.starts_with(b"version https://git-lfs") => return Err(LevelError::Pointer),
            None if file.starts_with(&MAGIC[..4]) && file.len() > MAGIC.len() => return Err(LevelError::LineEnds),
            None => return Err(LevelError::NoLevel),
        };
        let (mut version, mut id, mut size) = ([0; 4], [0; 8], [0; 4]);
        [&mut version[..], &mut id, &mut size].into_iter().try_for_each(|field| rest.read_exact(field))?;
        let version = u32::from_le_bytes(version);
        if !(1..=VERSION).contains(&version) {
            return Err(LevelError::Version(version));
        }
        let input = BufReader::new(ZlibDecoder::new(rest)).take(u32::from_le_bytes(size).into());
        let mut payload = Payload { input, hash: 0 };
        let (parts, movement) = payload.parts(version)?;
        let objects = payload.objects()?;
        let level = Level::with_movement(parts, movement, u64::from_be_bytes(id), file.clone())?;
        Ok(Self { level, objects, hash: payload.hash })
    }

    /// The file of a level that is made in code.
    #[must_use]
    pub fn write(parts: &Parts, objects: &[LevelObject]) -> Vec<u8> {
        Self::write_with(parts, Movement::default(), objects)
    }

    /// Like [`LevelFile::write`]. With the default `movement` it has version 1, which all clients can read.
    #[must_use]
    pub fn write_with(parts: &Parts, movement: Movement, objects: &[LevelObject]) -> Vec<u8> {
        let bits = |floats: &[f32]| Vec::from_iter(floats.iter().map(|it| it.to_bits()));
        let (mut known, mut vertices, mut lists) = (BTreeMap::new(), Vec::new(), Vec::new());
        for kind in KINDS {
            let triangles = || parts.triangles.iter().filter(move |triangle| triangle.kind == kind);
            lists.push(triangles().count() as u32);
            lists.extend(triangles().flat_map(|triangle| triangle.corners).map(|corner| {
                *known.entry(corner.map(f32::to_bits)).or_insert_with_key(|corner| {
                    vertices.extend(*corner);
                    vertices.len() as u32 / 3 - 1
                })
            }));
        }
        let (physique, bounds) = (bits(&parts.physique.to_array()), bits(parts.bounds.as_flattened()));
        let mut words = vec![physique, bounds, vec![parts.is_side_view.into()]];
        let version = if movement == Movement::default() { 1 } else { VERSION };
        if version > 1 {
            let Movement { shape, released_speed, air_jump_speed, air_jumps, coyote_ms, buffer_ms } = movement;
            words
                .extend([bits(&[released_speed, air_jump_speed]), vec![air_jumps, coyote_ms, buffer_ms, shape as u32]]);
        }
        words.extend([vec![known.len() as u32], vertices, lists, vec![parts.height_maps.len() as u32]]);
        for HeightMap { origin, spacing, size, heights } in &parts.height_maps {
            words.extend([bits(origin), bits(spacing), size.to_vec(), bits(heights)]);
        }
        let json = serde_json::to_vec(objects).expect("objects are plain data");
        Self::pack_as(version, &Vec::from_iter(words.into_iter().flatten().flat_map(u32::to_le_bytes).chain(json)))
    }

    /// Compresses a payload of version 1, and adds the header.
    #[must_use]
    pub fn pack(payload: &[u8]) -> Vec<u8> {
        Self::pack_as(1, payload)
    }

    fn pack_as(version: u32, payload: &[u8]) -> Vec<u8> {
        let (id, size) = (hash(0, payload).to_be_bytes(), (payload.len() as u32).to_le_bytes());
        let mut file = [&MAGIC[..], &version.to_le_bytes(), &id, &size].concat();
        ZlibEncoder::new(payload, flate2::Compression::default()).read_to_end(&mut file).expect("memory does not fail");
        file
    }

    /// The floor below a spawn point.
    ///
    /// # Errors
    /// It is in a wall, or there is no floor.
    pub fn spawn_point(&self, name: &str, point @ [x, _, z]: [f32; 3]) -> Result<[f32; 3], LevelError> {
        let (level, name) = (&self.level, name.to_owned());
        let at = if level.is_side_view() { vec![x, z] } else { point.to_vec() };
        match level.fit(point, &[]) {
            Some(_) => level.landing(point, &[]).ok_or(LevelError::SpawnOverVoid { name, at }),
            None => Err(LevelError::SpawnInWall { name, at }),
        }
    }
}
