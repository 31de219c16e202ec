//! [`Chunk`] and [`Tile`]: what the sources of a layer get.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::marker::PhantomData;
use std::str::FromStr;
use std::sync::Arc;

use glam::IVec2;
use marchland_region_core::{Pcg, mix};
use marchland_types::limits::CELL_VALUE_MAX_BYTES;

use super::IRect;
use crate::data::codec::write_stored;
use crate::map::{property, property_or};
use crate::table::Tables;
use crate::{Bytes, Error, Message, Result, Table};

/// The cells of a new chunk, in their stored form.
#[doc(hidden)]
pub struct EncodedChunk {
    pub cells: IRect,
    pub seed: u64,
    pub map: &'static str,
    /// What a script has spent on it, also if it fails. A handler that has caused the generation pays for them.
    pub steps: u64,
    pub tables: Arc<Tables>,
    layer: &'static str,
    /// It stays when the layer is renamed.
    layer_code: u32,
    palette: Vec<Bytes>,
    numbers: BTreeMap<Bytes, ValueNumber>,
    /// Row by row.
    values: Vec<ValueNumber>,
}

/// Stands for a value within one [`EncodedChunk`].
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ValueNumber(usize);

#[doc(hidden)]
impl EncodedChunk {
    pub(super) fn new(
        (layer, layer_code): (&'static str, u32),
        initial: &Bytes,
        cells: IRect,
        seed: u64,
        map: &'static str,
        tables: Arc<Tables>,
    ) -> Self {
        let first = ValueNumber(0);
        Self {
            cells,
            seed,
            map,
            steps: 0,
            tables,
            layer,
            layer_code,
            palette: vec![initial.clone()],
            numbers: BTreeMap::from([(initial.clone(), first)]),
            values: vec![first; cells.size.element_product() as usize],
        }
    }

    pub fn intern(&mut self, stored: &[u8]) -> Result<ValueNumber> {
        if let Some(number) = self.numbers.get(stored) {
            return Ok(*number);
        }
        check_size(self.layer, stored)?;
        let number = ValueNumber(self.palette.len());
        let stored = Bytes::copy_from_slice(stored);
        self.palette.push(stored.clone());
        self.numbers.insert(stored, number);
        Ok(number)
    }

    /// Does nothing for a cell of another chunk.
    pub fn set(&mut self, cell: IVec2, value: ValueNumber) {
        if self.cells.contains(cell) {
            let offset = cell - self.cells.position;
            self.values[(offset.y * self.cells.size.x + offset.x) as usize] = value;
        }
    }

    pub fn fill(&mut self, value: ValueNumber) {
        self.values.fill(value);
    }

    #[must_use]
    pub fn random(&self) -> Pcg {
        let [x, y] = self.cells.position.to_array().map(|number| number as u64);
        Pcg::new(mix(self.seed, mix(x, y)), self.layer_code.into())
    }

    /// Row by row.
    pub(super) fn values(&self) -> impl Iterator<Item = (IVec2, &Bytes)> {
        self.cells.iter().zip(self.values.iter().map(|number| &self.palette[number.0]))
    }

    /// Moves it out, for a caller that cannot work on a reference.
    #[must_use]
    pub fn take(&mut self) -> Self {
        use std::mem::take;
        Self {
            cells: take(&mut self.cells),
            palette: take(&mut self.palette),
            numbers: take(&mut self.numbers),
            values: take(&mut self.values),
            tables: self.tables.clone(),
            ..*self
        }
    }
}

pub(super) fn check_size(layer: &str, stored: &[u8]) -> Result {
    Error::check_limit(stored.len(), CELL_VALUE_MAX_BYTES, || format!("the bytes of a cell of layer `{layer}`"))
}

/// A square of a layer that is about to be explored. Its cells start with the default value.
///
/// A generator must depend only on what this gives it, because any region may generate any chunk, in any order.
pub struct Chunk<V> {
    encoded: EncodedChunk,
    scratch: Vec<u8>,
    value: PhantomData<fn(V)>,
}

impl<V: Message> Chunk<V> {
    pub(super) fn edit(encoded: &mut EncodedChunk, generate: impl FnOnce(&mut Self) -> Result) -> Result {
        let mut chunk = Self { encoded: encoded.take(), scratch: Vec::new(), value: PhantomData };
        let result = generate(&mut chunk);
        *encoded = chunk.encoded;
        result
    }

    /// The cells to fill.
    #[must_use]
    pub fn cells(&self) -> IRect {
        self.encoded.cells
    }

    /// A number that is the same for all chunks and layers of a map, so that noise continues across them. Each world,
    /// further map and instance has its own.
    #[must_use]
    pub fn seed(&self) -> u64 {
        self.encoded.seed
    }

    /// See [`Ctx::map_name`](crate::Ctx::map_name).
    #[must_use]
    pub fn map(&self) -> &'static str {
        self.encoded.map
    }

    /// A generator of random numbers that depends on the seed, the layer and the chunk. Each call starts it again.
    #[must_use]
    pub fn random(&self) -> Pcg {
        self.encoded.random()
    }

    /// The table that [`App::table`](crate::App::table) loaded.
    pub fn table<R: Message>(&self) -> Result<Arc<Table<R>>> {
        self.encoded.tables.share()
    }

    /// Sets a cell. One of another chunk is ignored, so that several chunks can each draw their part of a shape.
    pub fn set_cell(&mut self, cell: IVec2, value: V) -> Result {
        let value = self.intern(&value)?;
        self.encoded.set(cell, value);
        Ok(())
    }

    /// Sets all cells.
    pub fn fill(&mut self, value: V) -> Result {
        let value = self.intern(&value)?;
        self.encoded.fill(value);
        Ok(())
    }

    fn intern(&mut self, value: &V) -> Result<ValueNumber> {
        self.scratch.clear();
        write_stored(value, &mut self.scratch);
        self.encoded.intern(&self.scratch)
    }
}

/// A tile of a map's tileset. See [`Layer::from_tiles`](super::Layer::from_tiles).
#[derive(Clone, Debug)]
pub struct Tile(pub(super) marchland_maps::Tile);

impl Tile {
    /// The name of its tileset, or of its source in a Godot `TileSet`.
    #[must_use]
    pub fn tileset(&self) -> &str {
        &self.0.tileset
    }

    /// Its number in that tileset, from 0 and row by row.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.0.id
    }

    /// Its class in Tiled, or its terrain in Godot. It may be empty.
    #[must_use]
    pub fn class(&self) -> &str {
        &self.0.class
    }

    /// Whether it is drawn as a wall.
    #[must_use]
    pub fn is_solid(&self) -> bool {
        self.0.solid
    }

    /// The text of each custom property.
    #[doc(hidden)]
    #[must_use]
    pub fn properties(&self) -> &BTreeMap<String, String> {
        &self.0.properties
    }

    /// A custom property that the tile must have.
    pub fn property<T: FromStr<Err: Display>>(&self, name: &str) -> Result<T> {
        property(&self.0.properties, name)
    }

    /// A custom property, or `default` if the tile does not have it. A value that does not parse is an error.
    pub fn property_or<T: FromStr<Err: Display>>(&self, name: &str, default: T) -> Result<T> {
        property_or(&self.0.properties, name, default)
    }
}
