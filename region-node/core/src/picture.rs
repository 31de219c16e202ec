//! Samples of a layer for the console's map. A picture has a bounded size at any zoom, and has only what clients see.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_proto::cluster::CellPicture;
use marchland_proto::storage::Area;
use marchland_types::{CellRect, Grid};

use crate::layer::OCCUPANCY;
use crate::world::World;

/// Squares along each side of a picture.
const SIDE_MAX: i64 = 256;
/// With 64 bytes for each value, a picture still fits into one message.
const PALETTE_MAX: usize = 4096;
/// The index of any value that a full palette lacks.
const LEFT_OUT: u32 = PALETTE_MAX as u32;

/// A [`CellPicture`] that is being drawn, from a region's cells or from the pictures of several regions.
#[derive(Debug, Default)]
pub struct Picture {
    /// Everything except the squares and their values.
    frame: CellPicture,
    indexes: BTreeMap<Bytes, u32>,
    /// An index into the palette for each square, row by row.
    squares: Vec<Option<u32>>,
}

fn cells_in(grid: Grid, Area { min_x, min_z, max_x, max_z }: Area) -> CellRect {
    grid.cells_within([[min_x, min_z], [max_x, max_z]])
}

impl Picture {
    /// An empty picture with the smallest squares that fit. They keep their places when the area is moved.
    fn of_cells(grid: Grid, CellRect { first, last }: CellRect) -> Self {
        let size_with = |shift: u32| {
            [0, 1].map(|axis| (i64::from(last[axis] >> shift) - i64::from(first[axis] >> shift) + 1).max(0))
        };
        let mut shift = 0;
        while size_with(shift).iter().any(|squares| *squares > SIDE_MAX) {
            shift += 1;
        }
        let [x, z] = first.map(|number| (number >> shift) << shift);
        let [width, height] = size_with(shift).map(|squares| squares as u32);
        Self::empty(CellPicture { cell_m: grid.cell_m, x, z, step: 1 << shift, width, height, ..Default::default() })
    }

    fn empty(frame: CellPicture) -> Self {
        Self { squares: vec![None; (frame.width * frame.height) as usize], frame, indexes: BTreeMap::new() }
    }

    fn index_of(&mut self, value: &Bytes) -> u32 {
        if let Some(index) = self.indexes.get(value) {
            return *index;
        }
        let index = self.frame.palette.len() as u32;
        if index < LEFT_OUT {
            self.frame.palette.push(value.clone());
            self.indexes.insert(value.clone(), index);
        }
        index
    }

    /// Gives each empty square that overlaps these cells the value in the middle of the overlap. Explored land is
    /// therefore visible at any zoom.
    fn draw<'a>(&mut self, cells: CellRect, value_at: impl Fn([i32; 2]) -> Option<&'a Bytes>) {
        if cells.area() == 0 {
            return;
        }
        let shift = self.frame.step.trailing_zeros();
        let origin = [self.frame.x, self.frame.z].map(|number| number >> shift);
        let [first, last] = [cells.first, cells.last].map(|corner| corner.map(|number| number >> shift));
        for square in (CellRect { first, last }).cells() {
            let at = (square[1] - origin[1]) as usize * self.frame.width as usize + (square[0] - origin[0]) as usize;
            if self.squares[at].is_some() {
                continue;
            }
            let overlap =
                CellRect::with_size(square.map(|number| number << shift), [1 << shift; 2]).intersection(cells);
            let middle = [0, 1].map(|axis| overlap.first[axis].midpoint(overlap.last[axis]));
            self.squares[at] = value_at(middle).map(|value| self.index_of(value));
        }
    }

    /// Adds another picture of the same area. One with another grid, from the middle of an upgrade, is ignored.
    pub fn add(&mut self, other: CellPicture) {
        let CellPicture { cell_m, x, z, step, width, height, .. } = other;
        let frame = CellPicture { cell_m, x, z, step, width, height, ..CellPicture::default() };
        if self.frame.cell_m == 0.0 && i64::from(width.max(height)) <= SIDE_MAX {
            *self = Self::empty(CellPicture { regions: std::mem::take(&mut self.frame.regions), ..frame });
        }
        let place = |it: &CellPicture| (it.cell_m, it.x, it.z, it.step, it.width, it.height);
        if cell_m != 0.0 && place(&other) != place(&self.frame) {
            return;
        }
        for (square, value) in other.squares.iter().zip(&other.values) {
            if self.squares.get(*square as usize) == Some(&None) {
                let index = other.palette.get(*value as usize).map_or(LEFT_OUT, |value| self.index_of(value));
                self.squares[*square as usize] = Some(index);
            }
        }
        self.frame.regions.extend(other.regions);
    }

    /// Lists the squares that have a value.
    #[must_use]
    pub fn finish(self) -> CellPicture {
        let filled = (0_u32..).zip(self.squares).filter_map(|(square, value)| Some((square, value?)));
        let (squares, values) = filled.unzip();
        CellPicture { squares, values, ..self.frame }
    }
}

impl World {
    /// A picture of an area, in which only the part `within` is drawn. It is empty if the rules have no such layer.
    #[must_use]
    pub fn picture(&self, layer: &str, area: Area, within: Area) -> CellPicture {
        let layer = self.layers().iter().find(|known| known.name == layer && known.code != OCCUPANCY);
        let (Some(layer), Some(grid), Some(bounds)) = (layer, self.grid(), self.cell_bounds()) else {
            return CellPicture::default();
        };
        let mut picture = Picture::of_cells(grid, cells_in(grid, area));
        let drawn = cells_in(grid, area).intersection(cells_in(grid, within)).intersection(bounds);
        for (plot, chunks) in self.plots_between(grid.plot_of(drawn.first), grid.plot_of(drawn.last)) {
            let value_at = |cell| Some(&chunks.chunk(layer.code)?.get(grid.index_of(cell)).shown);
            picture.draw(grid.cells_of(plot).intersection(drawn), value_at);
        }
        picture.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn picture_of(first: [i32; 2], last: [i32; 2]) -> Picture {
        Picture::of_cells(Grid::new(1.0), CellRect { first, last })
    }

    #[test]
    fn a_small_area_has_every_cell() {
        let (land, sea) = (Bytes::from("land"), Bytes::from("sea"));
        let mut picture = picture_of([-2, -1], [1, 0]);
        picture.draw(CellRect::with_size([-1, -1], [2, 2]), |[x, _]| Some(if x < 0 { &sea } else { &land }));
        let CellPicture { x, z, step, width, height, palette, squares, values, .. } = picture.finish();
        assert_eq!((x, z, step, width, height), (-2, -1, 1, 4, 2));
        assert_eq!((palette, squares, values), (vec![sea, land], vec![1, 2, 5, 6], vec![0, 1, 0, 1]));
    }

    #[test]
    fn one_plot_is_visible_in_a_world_of_64_km() {
        let land = Bytes::from("land");
        let mut picture = picture_of([0, 0], [63_999, 63_999]);
        picture.draw(CellRect::with_size([512, 256], [32, 32]), |cell| (cell == [527, 271]).then_some(&land));
        let CellPicture { step, width, squares, palette, .. } = picture.finish();
        assert_eq!((step, width, squares, palette), (256, 250, vec![252], vec![land]));

        let everything = picture_of([i32::MIN; 2], [i32::MAX; 2]).finish();
        assert_eq!((everything.x, everything.step, everything.width), (i32::MIN, 1 << 24, 256));
    }

    #[test]
    fn the_pictures_of_regions_are_joined_with_a_bounded_palette() {
        let values = Vec::from_iter((0..5000_u32).map(|number| Bytes::copy_from_slice(&number.to_le_bytes())));
        let mut whole = Picture::default();
        whole.add(CellPicture { regions: vec![9], ..CellPicture::default() });
        for (region, north) in [(1, 0), (2, 25)] {
            let mut part = picture_of([0, 0], [99, 49]);
            part.draw(CellRect::with_size([0, north], [100, 25]), |[x, z]| values.get((z * 100 + x) as usize));
            whole.add(CellPicture { regions: vec![region], ..part.finish() });
        }
        whole.add(CellPicture { regions: vec![3], ..picture_of([0, 0], [9, 9]).finish() });
        let whole = whole.finish();
        assert_eq!((whole.regions, whole.squares.len()), (vec![9, 1, 2], 5000));
        assert_eq!(whole.palette, values[..PALETTE_MAX]);
        assert_eq!([2600, 4095, 4096, 4999].map(|square| whole.values[square]), [2600, 4095, LEFT_OUT, LEFT_OUT]);
    }
}
