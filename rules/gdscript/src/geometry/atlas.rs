//! Packs rectangles into an atlas that is as square as possible.

use std::cmp::Reverse;

use super::sorting_steps;
use crate::run::{Error, Evaluator, Outcome, ensure};

const WIDTH_MAX: i32 = 4096;
const COLUMNS_PER_STEP: usize = 16;
/// Godot's quicksort leaves ranges up to this length to a stable sort.
const STABLE_LENGTH_MAX: usize = 16;

#[derive(Clone, Copy)]
struct Tile {
    index: usize,
    width: usize,
    height: i32,
}

pub(crate) struct Atlas {
    /// The corner of each rectangle.
    pub(crate) places: Vec<[i32; 2]>,
    pub(crate) size: [i32; 2],
}

impl Atlas {
    /// By how many powers of two its sides differ.
    fn imbalance(&self) -> u32 {
        let [width, height] = self.size.map(|side| side.unsigned_abs().next_power_of_two().ilog2());
        width.abs_diff(height)
    }
}

/// The partitioning of Godot's sort, widest first. It decides the order of tiles with the same width.
fn partition(tiles: &mut [Tile], depth_left: u32) -> Outcome<()> {
    if tiles.len() <= STABLE_LENGTH_MAX {
        return Ok(());
    }
    ensure(depth_left > 0, "the sizes are in an order that is too slow to sort; sort them by width first")?;
    let mut samples = [0, tiles.len() / 2, tiles.len() - 1].map(|at| tiles[at].width);
    samples.sort_unstable();
    let pivot = samples[1];
    let mut low = 0;
    let mut high = tiles.len();
    loop {
        while tiles[low].width > pivot {
            low += 1;
        }
        high -= 1;
        while tiles[high].width < pivot {
            high -= 1;
        }
        if low >= high {
            break;
        }
        tiles.swap(low, high);
        low += 1;
    }
    let (wide, narrow) = tiles.split_at_mut(low);
    partition(wide, depth_left - 1)?;
    partition(narrow, depth_left - 1)
}

/// Fills rows from the left. Tiles are stacked until they are higher than the row's first one.
fn pack(e: &mut Evaluator<'_>, tiles: &[Tile], width: usize) -> Outcome<Atlas> {
    e.spend(tiles.iter().map(|tile| 1 + tile.width / COLUMNS_PER_STEP).sum::<usize>() + width / COLUMNS_PER_STEP)?;
    let mut atlas = Atlas { places: vec![[0; 2]; tiles.len()], size: [0; 2] };
    let mut skyline = vec![0_i32; width];
    let mut left = 0;
    let mut row_end = 0;
    for tile in tiles {
        if left + tile.width > width {
            left = 0;
        }
        let right = left + tile.width;
        let top = skyline[left..right].iter().copied().max().unwrap_or_default();
        let bottom = top.checked_add(tile.height).ok_or(Error::Overflow)?;
        skyline[left..right].fill(bottom);
        atlas.places[tile.index] = [left as i32, top];
        atlas.size = [atlas.size[0].max(right as i32), atlas.size[1].max(bottom)];
        if left == 0 {
            row_end = bottom;
        }
        if left == 0 || bottom > row_end {
            left = right;
        }
    }
    Ok(atlas)
}

pub(crate) fn make(e: &mut Evaluator<'_>, sizes: &[[i32; 2]]) -> Outcome<Atlas> {
    ensure(!sizes.is_empty(), "an atlas needs at least one size")?;
    let fits = |[width, height]: &[i32; 2]| (1..=WIDTH_MAX).contains(width) && *height > 0;
    ensure(sizes.iter().all(fits), "the sizes in an atlas must be at least 1, and at most 4096 wide")?;
    e.spend(2 * sorting_steps(sizes.len()))?;
    let tile = |(index, &[width, height]): (usize, &[i32; 2])| Tile { index, width: width as usize, height };
    let mut tiles = Vec::from_iter(sizes.iter().enumerate().map(tile));
    partition(&mut tiles, 2 * sizes.len().ilog2())?;
    tiles.sort_by_key(|tile| Reverse(tile.width));
    let mut width = tiles[0].width.next_power_of_two();
    let mut best = pack(e, &tiles, width)?;
    while width < WIDTH_MAX as usize {
        width *= 2;
        let atlas = pack(e, &tiles, width)?;
        if atlas.imbalance() < best.imbalance() {
            best = atlas;
        }
    }
    Ok(best)
}
