//! The tiles of a named layer, from which a game fills a layer of cells.
//!
//! They are read only on request, so a game that asks for none gets the map that it always got.

use std::collections::BTreeMap;

use marchland_region_core::{hash, mix};

use crate::cells::{Cells, position};
use crate::fault::Lack;
use crate::ground::Drawing;
use crate::layers::Layer;
use crate::marks::Mark;

/// A tile layer that a game asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wanted<'a> {
    /// Its name, in any case. Where several layers have it, the topmost tile counts.
    pub layer: &'a str,
    /// Whether the game decides which of its cells block. Its tiles then make no permanent walls.
    pub replaces_walls: bool,
    /// Whether the game hides a part of its cells. The map's classes, which clients get, then ignore its tiles.
    pub is_secret: bool,
}

impl Wanted<'_> {
    /// Whether it is the tile layer with this name.
    #[must_use]
    pub fn is(&self, name: &str) -> bool {
        self.layer.trim().eq_ignore_ascii_case(name.trim())
    }

    /// Whether the game replaces the walls of the layer with this name.
    pub(crate) fn replaces(all: &[Self], name: &str) -> bool {
        all.iter().any(|wanted| wanted.replaces_walls && wanted.is(name))
    }
}

/// A tile of a tileset, with what its designer has attached to it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tile {
    /// The name of its tileset, or of its source in a Godot `TileSet`.
    pub tileset: String,
    /// Its number in that tileset, from 0 and row by row.
    pub id: u32,
    /// Its class in Tiled, or its terrain in Godot. It may be empty.
    pub class: String,
    /// Whether it is drawn as a wall.
    pub solid: bool,
    /// Its custom properties in Tiled, or its custom data in Godot, as text.
    pub properties: BTreeMap<String, String>,
}

/// The tiles of one layer, on the cells of the map's ground.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TileLayer {
    /// The name as the game has written it.
    pub name: String,
    /// Each distinct tile, in the order of its first cell.
    pub tiles: Vec<Tile>,
    first: [i32; 2],
    size: [usize; 2],
    /// For each cell, row by row: 0 if it is empty, or else its index in `tiles` plus 1.
    numbers: Vec<u16>,
}

impl TileLayer {
    /// The index in [`TileLayer::tiles`] of the tile in a cell (east, south). `None` if it is empty or off the map.
    #[must_use]
    pub fn index_at(&self, cell: [i32; 2]) -> Option<usize> {
        let index = position(cell.map(i64::from), self.first.map(i64::from), self.size)?;
        usize::from(self.numbers[index]).checked_sub(1)
    }

    /// A hash of the tiles and their cells. It does not depend on how the file was saved.
    #[must_use]
    pub fn hash(&self) -> u64 {
        let mut sum = mix(mix(self.first[0] as u64, self.first[1] as u64), self.size[0] as u64);
        for Tile { tileset, id, class, solid, properties } in &self.tiles {
            sum = mix(mix(sum, u64::from(*id)), mix(u64::from(*solid), properties.len() as u64));
            let texts = [tileset, class].into_iter().chain(properties.iter().flat_map(|(key, value)| [key, value]));
            sum = texts.fold(sum, |sum, text| hash(sum, text.as_bytes()));
        }
        hash(sum, &Vec::from_iter(self.numbers.iter().flat_map(|number| number.to_le_bytes())))
    }
}

/// Collects the tiles of one [`TileLayer`].
pub(crate) struct Collector {
    /// The column and row that the file gives the first cell.
    corner: [i64; 2],
    size: [usize; 2],
    tiles: Vec<Tile>,
    numbers: Vec<u16>,
}

impl Collector {
    pub(crate) fn new(ground: &Cells) -> Self {
        Self { corner: ground.at, size: ground.size, tiles: Vec::new(), numbers: vec![0; ground.cells.len()] }
    }

    /// Returns the number for [`Collector::set`].
    pub(crate) fn add(&mut self, tile: Tile) -> Result<u16, Lack> {
        self.tiles.push(tile);
        u16::try_from(self.tiles.len()).map_err(|_| Lack::DistinctTiles(u16::MAX))
    }

    /// Does nothing outside the map.
    pub(crate) fn set(&mut self, at: [i64; 2], number: u16) {
        if let Some(index) = position(at, self.corner, self.size) {
            self.numbers[index] = number;
        }
    }

    /// Numbers the tiles by their first cells, so that the order of the file's chunks has no effect.
    pub(crate) fn finish(mut self, name: &str, first: [i32; 2]) -> TileLayer {
        let mut renumbered = vec![0; self.tiles.len()];
        let mut tiles = Vec::new();
        for number in self.numbers.iter_mut().filter(|number| **number != 0) {
            let index = usize::from(*number) - 1;
            if renumbered[index] == 0 {
                tiles.push(std::mem::take(&mut self.tiles[index]));
                renumbered[index] = tiles.len() as u16;
            }
            *number = renumbered[index];
        }
        TileLayer { name: name.to_owned(), tiles, first, size: self.size, numbers: self.numbers }
    }
}

impl<'a> Drawing<'a, '_, '_> {
    /// Puts the tiles of a layer over those that were collected before.
    pub(crate) fn collect(&self, layer: &Layer<'a>, into: &mut Collector) -> Result<(), Lack> {
        let mut numbers = BTreeMap::new();
        self.each_tile(layer, |at, gid| {
            let Some((tileset, id, tile)) = self.tilesets.named(gid) else { return Ok(()) };
            // A file can name one tileset many times, so the number in the map is no key.
            let key = (std::ptr::from_ref(tileset), id);
            if let Some(number) = numbers.get(&key) {
                into.set(at, *number);
                return Ok(());
            }
            let solid = match layer.mark_of(tile.mark) {
                Some(Mark::Wall(_)) => true,
                Some(Mark::Floor) => false,
                Some(Mark::Neutral) | None => tile.shapes.is_some(),
            };
            let number = into.add(Tile {
                tileset: tileset.name.clone(),
                id,
                class: tile.class_name.clone().unwrap_or_default(),
                solid,
                properties: tile.properties.clone(),
            })?;
            numbers.insert(key, number);
            into.set(at, number);
            Ok(())
        })
    }
}
