//! Draws tile layers, and then shapes, into the map's cells.
//!
//! From the lowest layer to the highest, each marked tile decides whether its cell is solid, and the others leave it as
//! it is. So a bridge can be drawn over water, and a flower over a wall. A cell without any tile is impassable.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use roxmltree::Node;

use crate::cells::{Cell, Cells};
use crate::data;
use crate::fault::Lack;
use crate::files::Source;
use crate::layers::Layer;
use crate::marks::Mark;
use crate::objects::Placed;
use crate::reader::Reading;
use crate::report::Warning;
use crate::shapes::Outline;
use crate::side_view::{SideView, is_one_way};
use crate::tileset::{Tile, Tilesets, Unknown};
use crate::values::{needed, number, shortened};

/// Tiles along a side of a [`TileGround`](marchland_region_core::TileGround).
pub(crate) const SIDE_MAX: u64 = 4096;
/// Tiles of all layers together, in millions: four layers of the largest size.
pub(crate) const TILES_MAX_MILLIONS: u64 = 68;
/// Unknown tiles that are reported for one layer.
const UNKNOWN_MAX: usize = 100;
/// How far from its cell the collision shapes of a large tile count, in cells.
const STAMP_REACH: i64 = 256;

/// A rectangle of tiles.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Area {
    /// Least column and row.
    at: [i64; 2],
    size: [u64; 2],
}

impl Area {
    /// That of a layer or chunk, as it is written.
    pub(crate) fn of(node: Node<'_, '_>) -> Result<Self, Lack> {
        let [x, y] = [number::<i32>(node, "x")?, number::<i32>(node, "y")?].map(|at| i64::from(at.unwrap_or(0)));
        let size = [needed::<u32>(node, "width")?, needed::<u32>(node, "height")?];
        Ok(Self { at: [x, y], size: size.map(u64::from) })
    }

    pub(crate) fn tiles(self) -> u64 {
        self.size[0].saturating_mul(self.size[1])
    }

    /// The column and row of the tile with this index.
    fn cell(self, index: u64) -> [i64; 2] {
        let [column, row] = [index % self.size[0], index / self.size[0]];
        [self.at[0].saturating_add_unsigned(column), self.at[1].saturating_add_unsigned(row)]
    }

    /// The column and row of each tile, in the order in which they are stored.
    pub(crate) fn cells(self) -> impl Iterator<Item = [i64; 2]> {
        (0..self.tiles()).map(move |index| self.cell(index))
    }

    /// The least one that holds both.
    fn with(self, other: Self) -> Self {
        if self.tiles() == 0 || other.tiles() == 0 {
            return if self.tiles() == 0 { other } else { self };
        }
        let at = [0, 1].map(|axis: usize| self.at[axis].min(other.at[axis]));
        let end = |area: Self, axis: usize| area.at[axis].saturating_add_unsigned(area.size[axis]);
        let size = [0, 1].map(|axis: usize| end(self, axis).max(end(other, axis)).abs_diff(at[axis]));
        Self { at, size }
    }
}

/// Tiles that are stored together: a layer, or a chunk of an infinite one.
struct Piece<'a> {
    layer: usize,
    data: Node<'a, 'a>,
    tiles: Node<'a, 'a>,
    area: Area,
}

/// What layers are drawn on, and with.
pub(crate) struct Drawing<'a, 'b, 'r> {
    pub(crate) map: Source<'a>,
    pub(crate) tile_px: [f64; 2],
    pub(crate) tilesets: &'b Tilesets,
    pub(crate) reading: &'b mut Reading<'r>,
}

impl<'a> Drawing<'a, '_, '_> {
    /// Draws the tile layers, the first one lowest. `None` after a fault.
    pub(crate) fn draw(&mut self, layers: &[Layer<'a>]) -> Option<Cells> {
        let infinite = self.is_infinite();
        let mut pieces = Vec::new();
        for (index, layer) in layers.iter().enumerate() {
            if let Err(lack) = self.pieces(index, layer, infinite, &mut pieces) {
                self.reading.faults.add(|| self.map.fault(layer.node, Some(layer.name), lack));
            }
        }
        let whole = if infinite {
            pieces.iter().map(|piece| piece.area).reduce(Area::with).unwrap_or(Area { at: [0; 2], size: [0; 2] })
        } else {
            let sides = needed(self.map.root, "width").and_then(|width| Ok([width, needed(self.map.root, "height")?]));
            let size =
                sides.map_err(|lack| self.reading.faults.add(|| self.map.fault(self.map.root, None, lack))).ok()?;
            Area { at: [0; 2], size }
        };
        let all = pieces.iter().fold(0_u64, |all, piece| all.saturating_add(piece.area.tiles()));
        let lack = match whole.size {
            [0, 0] if infinite => Some(Lack::NoTiles),
            [columns, rows] if !(1..=SIDE_MAX).contains(&columns) || !(1..=SIDE_MAX).contains(&rows) => {
                Some(Lack::Size { columns, rows, infinite })
            }
            _ => (all > TILES_MAX_MILLIONS * 1_000_000).then_some(Lack::TooManyTiles(TILES_MAX_MILLIONS)),
        };
        if let Some(lack) = lack {
            self.reading.faults.add(|| self.map.fault(self.map.root, None, lack));
            return None;
        }
        let size = whole.size.map(|side| side as usize);
        let mut ground = Cells { at: whole.at, size, cells: vec![Cell::default(); size[0] * size[1]] };
        let sound = self.reading.faults.count();
        for pieces in pieces.chunk_by(|a, b| a.layer == b.layer) {
            let layer = &layers[pieces[0].layer];
            if let Err(lack) = self.lay(&mut ground, layer, pieces) {
                self.reading.faults.add(|| self.map.fault(layer.node, Some(layer.name), lack));
                break;
            }
        }
        (self.reading.faults.count() == sound).then(|| if infinite { ground.cropped() } else { ground })
    }

    /// Draws the objects that are walls, settles what was left open, and checks that there is somewhere to stand.
    pub(crate) fn finish<'p>(
        &mut self,
        mut ground: Cells,
        objects: impl Iterator<Item = &'p Placed<'p>>,
        walks_on_empty: Option<bool>,
    ) -> Option<Cells> {
        let (Reading { faults, marks, raster, side_view, .. }, within) = (&mut *self.reading, ground.bounds());
        for object in objects {
            let is_one_way = object.layer.is_one_way || side_view.is_some() && is_one_way(&object.look.properties);
            let Some((mark, outlines)) = object.walls(marks, is_one_way) else { continue };
            for outline in outlines {
                let outline = outline.map(|px| [px[0] / self.tile_px[0], px[1] / self.tile_px[1]]);
                let covered = match side_view {
                    Some(view) if mark != Mark::Floor => view.add(&outline, is_one_way),
                    _ => raster.cover(&outline, within, |at| ground.mark(at, mark)),
                };
                covered
                    .map_err(|lack| faults.add(|| self.map.fault(object.node, Some(object.layer.name), lack)))
                    .ok()?;
            }
        }
        let (certain, guessed) = (ground.count(&marks.markings, false), ground.count(&marks.markings, true));
        if certain.is_empty() && guessed.is_empty() && side_view.as_ref().is_none_or(SideView::is_empty) {
            marks.warnings.add(Warning::NoWalls);
        }
        if !guessed.is_empty() {
            for cell in ground.cells.iter_mut().filter(|cell| cell.wall.is_some_and(|cause| cause.is_guess())) {
                cell.wall = cell.wall.filter(|_| certain.is_empty()).map(|cause| cause.certain());
            }
        }
        for (marking, count) in guessed.into_iter().filter(|_| !certain.is_empty()) {
            marks.warnings.add(Warning::GuessNotUsed { marking, count });
        }
        // A side view has no floor, and neither has a map whose floor is one large image.
        let has_floor = ground.cells.iter().any(|cell| !cell.is_solid());
        let has_image = self.map.root.descendants().any(|node| node.has_tag_name("imagelayer"));
        let has_content = has_image || ground.cells.iter().any(|cell| !cell.is_empty());
        if !marks.is_first_reader && walks_on_empty.unwrap_or(!has_floor && has_content) {
            if walks_on_empty.is_none() {
                marks.warnings.add(Warning::EmptyIsFloor);
            }
            ground.cells.iter_mut().for_each(|cell| cell.drawn = true);
        }
        let lack = match &ground.cells {
            cells if cells.iter().all(|cell| !cell.drawn) => Lack::NoTiles,
            cells if cells.iter().all(|cell| cell.is_solid()) => Lack::NoFreeTile,
            _ => return Some(ground),
        };
        faults.add(|| self.map.fault(self.map.root, None, lack));
        None
    }

    fn is_infinite(&self) -> bool {
        self.map.root.attribute("infinite") == Some("1")
    }

    /// Calls `visit` with the column, row and number of each cell of a layer that [`Drawing::draw`] has accepted.
    pub(crate) fn each_tile(
        &self,
        layer: &Layer<'a>,
        mut visit: impl FnMut([i64; 2], u32) -> Result<(), Lack>,
    ) -> Result<(), Lack> {
        let mut pieces = Vec::new();
        self.pieces(0, layer, self.is_infinite(), &mut pieces)?;
        for Piece { data, tiles, area, .. } in pieces {
            for (at, gid) in area.cells().zip(data::read(data, tiles, area.tiles() as usize)?) {
                visit(at, gid)?;
            }
        }
        Ok(())
    }

    /// Where a layer has its tiles.
    fn pieces(&self, index: usize, layer: &Layer<'a>, infinite: bool, pieces: &mut Vec<Piece<'a>>) -> Result<(), Lack> {
        let Some(data) = layer.node.children().find(|child| child.has_tag_name("data")) else { return Ok(()) };
        let shift = self.shift(layer).map(|tiles| tiles.round() as i64);
        let mut stored = |tiles: Node<'a, 'a>, area: Area| {
            let at = [0, 1].map(|axis: usize| area.at[axis].saturating_add(shift[axis]));
            pieces.push(Piece { layer: index, data, tiles, area: Area { at, ..area } });
        };
        if !infinite {
            stored(data, Area::of(layer.node)?);
            return Ok(());
        }
        for chunk in data.children().filter(|child| child.has_tag_name("chunk")) {
            stored(chunk, Area::of(chunk)?);
        }
        Ok(())
    }

    /// By how many tiles a layer is shifted.
    fn shift(&self, layer: &Layer<'_>) -> [f64; 2] {
        [0, 1].map(|axis: usize| layer.shift_px[axis] / self.tile_px[axis])
    }

    /// Draws one layer. An error means that the map is too large to continue with.
    fn lay(&mut self, ground: &mut Cells, layer: &Layer<'a>, pieces: &[Piece<'a>]) -> Result<(), Lack> {
        let (tilesets, is_first) = (self.tilesets, self.reading.marks.is_first_reader);
        let is_between = self.shift(layer).iter().any(|tiles| (tiles - tiles.round()).abs() > 1e-3);
        let mut unknown = BTreeMap::<u32, (Unknown<'_>, u64, [i64; 2])>::new();
        let mut stamps = BTreeMap::<u32, Vec<[i64; 2]>>::new();
        let (mut grown, mut first_wall) = (BTreeSet::new(), None);
        for Piece { data, tiles, area, .. } in pieces {
            let ids = match data::read(*data, *tiles, area.tiles() as usize) {
                Ok(ids) => ids,
                Err(lack) => {
                    self.reading.faults.add(|| self.map.fault(*tiles, Some(layer.name), lack));
                    continue;
                }
            };
            // Neighbours are often alike.
            let (mut last, mut found, mut mark) = (0, Ok(None), None);
            for (index, id) in ids.into_iter().enumerate().filter(|(_, id)| *id != 0) {
                if last != id {
                    last = id;
                    found = tilesets.tile(id).or_else(|missing| {
                        let (tile, name) = missing.in_grown_image().filter(|_| !is_first).ok_or(missing)?;
                        grown.insert(name);
                        Ok(Some(tile))
                    });
                    mark = layer.mark_of(found.ok().flatten().and_then(|tile| tile.mark));
                }
                let at = area.cell(index as u64);
                let tile = match found {
                    Ok(None) => continue,
                    Ok(Some(tile)) => tile,
                    Err(missing) => {
                        if unknown.len() < UNKNOWN_MAX || unknown.contains_key(&id) {
                            unknown.entry(id).or_insert((missing, 0, at)).1 += 1;
                        }
                        continue;
                    }
                };
                let shapes = tile.shapes.as_ref().filter(|_| mark != Some(Mark::Floor));
                let mut is_outlined = false;
                if let Some(view) = &mut self.reading.side_view {
                    let is_one_way = layer.is_one_way || is_one_way(&tile.properties);
                    let (whole, in_cell) =
                        (Outline::of(None, [1.0; 2]).filter(|_| is_one_way), tile.in_cells(id, self.tile_px));
                    for shape in shapes.map_or(whole.as_slice(), |(shapes, _)| shapes) {
                        view.add(
                            &shape.map(|point| [0, 1].map(|axis| in_cell(point)[axis] + at[axis] as f64)),
                            is_one_way,
                        )?;
                        is_outlined = true;
                    }
                }
                let is_replaced = !layer.makes_walls && mark != Some(Mark::Floor);
                let (mark, shapes) = if is_outlined || is_replaced { (None, None) } else { (mark, shapes) };
                if let Some(cell) = ground.cell(at) {
                    cell.drawn = true;
                    if !layer.is_secret {
                        cell.class = tile.class.or(cell.class);
                    }
                    mark.into_iter().for_each(|mark| cell.mark(mark));
                }
                if shapes.is_some() || matches!(mark, Some(Mark::Wall(cause)) if !cause.is_guess()) {
                    first_wall.get_or_insert(at);
                }
                if let Some((_, mark)) = shapes {
                    let stamp = match stamps.entry(id) {
                        Entry::Occupied(known) => known.into_mut(),
                        Entry::Vacant(new) => new.insert(self.stamp(tile, id)?),
                    };
                    self.reading.raster.spend(stamp.len() as u64)?;
                    stamp.iter().for_each(|by| ground.mark([at[0] + by[0], at[1] + by[1]], *mark));
                }
            }
        }
        for (missing, times, at) in unknown.into_values() {
            self.reading.faults.add(|| self.map.fault(layer.node, Some(layer.name), missing.lack(times, at)));
        }
        let Reading { faults, marks, .. } = self.reading;
        grown.into_iter().for_each(|name| marks.warnings.add(Warning::GrownTileset { tileset: name.to_owned() }));
        match first_wall.filter(|_| is_between) {
            Some([column, row]) if is_first => {
                faults.add(|| self.map.fault(layer.node, Some(layer.name), Lack::BetweenTiles { column, row }));
            }
            Some(_) => marks.warnings.add(Warning::BetweenTiles { layer: shortened(layer.name) }),
            None => {}
        }
        Ok(())
    }

    /// The cells that a tile's collision shapes cover, relative to the cell that it is drawn in.
    fn stamp(&mut self, tile: &Tile, gid: u32) -> Result<Vec<[i64; 2]>, Lack> {
        let (mut cells, reach) = (Vec::new(), STAMP_REACH);
        for shape in tile.shapes.iter().flat_map(|(shapes, _)| shapes) {
            let shape = shape.map(tile.in_cells(gid, self.tile_px));
            self.reading.raster.cover(&shape, [[-reach; 2], [reach; 2]], |at| cells.push(at))?;
            cells.retain(|at| at.iter().all(|by| (-reach..reach).contains(by)));
            self.reading.raster.spend(cells.len() as u64 * size_of::<[i64; 2]>() as u64)?;
        }
        cells.sort_unstable();
        cells.dedup();
        Ok(cells)
    }
}
