//! Ground of square tiles, each free or solid, as designers draw it.
//!
//! A grid may be repeated ([`TileGround::repeated`]): copies of it lie side by side and share its tiles. Where two
//! copies meet, the outermost tiles of both are free, so that a wall around the grid is a wall around the whole.

use std::sync::Arc;

use marchland_types::exact::Exact;

use super::Ground;
use super::squares::Squares;

/// Kept between a walker and a wall, so that rounding never puts it inside: 2⁻¹⁰ m.
pub(super) const GAP_M: f32 = 1.0 / 1024.0;
/// Tiles along one side, so that positions keep millimetres.
const SIDE_MAX: u32 = 4096;
/// Longest side of a repeated grid, in metres: up to there positions are no further apart than [`GAP_M`].
const REPEATED_SIDE_MAX_M: f32 = 16_384.0;

/// A grid of tiles. Tile (0, 0) begins at the origin. Cloning is cheap.
#[derive(Clone, Debug, PartialEq)]
pub struct TileGround {
    width: u32,
    depth: u32,
    tile_m: f32,
    solid: Arc<[bool]>,
    /// Copies to the east and to the south.
    copies: [u32; 2],
    first: [i32; 2],
}

impl TileGround {
    /// A grid of `width` tiles to the east and `solid.len() / width` to the south, row by row. `None` when that is no
    /// rectangle, or larger than 4,096 tiles a side, or the tiles are not between 0.7 m and 64 m.
    #[must_use]
    pub fn new(width: u32, tile_m: f32, solid: Vec<bool>) -> Option<Self> {
        let depth = u32::try_from(solid.len()).ok()?.checked_div(width)?;
        let fits =
            depth > 0 && width <= SIDE_MAX && depth <= SIDE_MAX && solid.len() == width as usize * depth as usize;
        (fits && (0.7..=64.0).contains(&tile_m)).then(|| Self {
            width,
            depth,
            tile_m,
            solid: solid.into(),
            copies: [1, 1],
            first: [0, 0],
        })
    }

    /// The same grid `columns` times to the east and `rows` times to the south, without a copy of its tiles. Where two
    /// copies meet, their outermost tiles are free. `None` when that is none or longer than 16,384 m a side.
    #[must_use]
    pub fn repeated(&self, columns: u32, rows: u32) -> Option<Self> {
        let side_m = |tiles: u32, copies: u32| f64::from(tiles) * f64::from(copies) * f64::from(self.tile_m);
        let longest = side_m(self.width, columns).exact_max(side_m(self.depth, rows));
        let fits = (columns, rows) == (1, 1) || longest <= f64::from(REPEATED_SIDE_MAX_M);
        (columns > 0 && rows > 0 && fits).then(|| Self { copies: [columns, rows], ..self.clone() })
    }

    /// The same grid with another north-west tile than (0, 0). A map that grows to the west or north thus keeps its
    /// coordinates.
    #[must_use]
    pub fn starting_at(self, first: [i32; 2]) -> Self {
        Self { first, ..self }
    }

    /// The column and row of the north-west tile.
    #[must_use]
    pub const fn first(&self) -> [i32; 2] {
        self.first
    }

    /// Whether each tile of one copy is solid, row by row.
    #[must_use]
    pub fn solid(&self) -> &[bool] {
        &self.solid
    }

    /// Side of a tile in metres.
    #[must_use]
    pub const fn tile_m(&self) -> f32 {
        self.tile_m
    }

    /// Tiles to the east and to the south, of one copy.
    #[must_use]
    pub const fn size(&self) -> [u32; 2] {
        [self.width, self.depth]
    }

    /// Copies to the east and to the south.
    #[must_use]
    pub const fn copies(&self) -> [u32; 2] {
        self.copies
    }

    /// Tiles to the east and to the south, of all copies.
    const fn whole(&self) -> [u32; 2] {
        [self.width * self.copies[0], self.depth * self.copies[1]]
    }

    /// Whether a tile is solid. Everything outside the grid is.
    #[inline]
    #[must_use]
    pub fn is_solid(&self, x: i32, z: i32) -> bool {
        let x = x.saturating_sub(self.first[0]);
        let z = z.saturating_sub(self.first[1]);
        let inside = x >= 0 && z >= 0 && (x as u32) < self.width && (z as u32) < self.depth;
        if inside && matches!(self.copies, [1, 1]) {
            return self.solid[z as usize * self.width as usize + x as usize];
        }
        self.is_solid_in_a_copy(x, z)
    }

    fn is_solid_in_a_copy(&self, x: i32, z: i32) -> bool {
        let [wide, deep] = self.whole();
        if x < 0 || z < 0 || x as u32 >= wide || z as u32 >= deep {
            return true;
        }
        let (x, z) = (x as u32, z as u32);
        let (in_x, in_z) = (x % self.width, z % self.depth);
        let rim = in_x == 0 || in_z == 0 || in_x == self.width - 1 || in_z == self.depth - 1;
        let outer = x == 0 || z == 0 || x == wide - 1 || z == deep - 1;
        (!rim || outer) && self.solid[in_z as usize * self.width as usize + in_x as usize]
    }

    #[inline]
    fn squares(&self) -> Squares<impl Fn([i32; 2]) -> bool> {
        Squares { side_m: self.tile_m, is_solid: move |[x, z]: [i32; 2]| self.is_solid(x, z) }
    }

    /// Whether a walker fits everywhere in the rectangle with these opposite corners.
    pub(super) fn is_free_between(&self, a: [f32; 2], b: [f32; 2]) -> bool {
        self.squares().is_free_between(a, b)
    }
}

impl Ground for TileGround {
    fn walk(&self, from: [f32; 2], by: [f32; 2]) -> [f32; 2] {
        // Nobody walks across the world in one step; a huge step would visit as many tiles.
        let most = 64.0 * self.tile_m;
        let x = self.squares().slide(from, 0, from[0] + by[0].clamp(-most, most), |_| GAP_M);
        let z = self.squares().slide([x, from[1]], 1, from[1] + by[1].clamp(-most, most), |_| GAP_M);
        [x, z]
    }

    fn is_free(&self, at: [f32; 2]) -> bool {
        self.is_free_between(at, at)
    }

    fn sight(&self, from: [f32; 2], to: [f32; 2]) -> f32 {
        let [wide, deep] = self.whole();
        self.squares().sight(from, to, 4 * SIDE_MAX.max(wide).max(deep))
    }

    fn way(&self, from: [f32; 2], to: [f32; 2], within_m: f32) -> Option<[f32; 2]> {
        super::way::next(self, &super::Obstacles::default(), from, to, within_m)
    }

    fn bounds(&self) -> [[f32; 2]; 2] {
        let end = [0, 1].map(|axis| self.first[axis] + self.whole()[axis] as i32);
        [self.first, end].map(|tile| tile.map(|at| at as f32 * self.tile_m))
    }

    fn has_tile_paths(&self) -> bool {
        true
    }

    fn tiles(&self) -> Option<&TileGround> {
        Some(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Rows of `#` and `.`, 2 m a tile.
    fn draw(rows: &[&str]) -> TileGround {
        let solid = rows.iter().flat_map(|row| row.bytes().map(|tile| tile == b'#')).collect();
        TileGround::new(rows[0].len() as u32, 2.0, solid).unwrap()
    }

    #[test]
    fn walls_stop_and_are_slid_along() {
        let ground = draw(&["....", "..#.", "...."]);
        let [x, z] = ground.walk([3.0, 3.0], [5.0, 0.25]);
        assert!(x < 3.7 && x > 3.69 && z == 3.25, "{x} {z}");
        // Thin wall, long step: no tunnelling.
        assert!(ground.walk([3.0, 3.0], [4.0, 0.0])[0] < 3.7);
        assert!(ground.walk([7.0, 3.0], [-4.0, 0.0])[0] > 6.3);
        assert!(ground.walk([7.0, 5.0], [100.0, 100.0]).iter().all(|v| *v < 8.0), "the edge is a wall");
    }

    #[test]
    fn walls_block_the_view() {
        let ground = draw(&["....", "..#.", "...."]);
        assert_eq!(ground.sight([1.0, 1.0], [7.0, 1.0]), 1.0);
        let share = ground.sight([1.0, 3.0], [7.0, 3.0]);
        assert!((share - 0.5).abs() < 1e-6, "{share}");
        assert_eq!(ground.sight([1.0, 3.0], [1.0, 3.0]), 1.0);
    }

    #[test]
    fn grids_that_are_none_are_refused() {
        assert!(TileGround::new(0, 2.0, vec![]).is_none());
        assert!(TileGround::new(3, 2.0, vec![false; 4]).is_none());
        assert!(TileGround::new(2, 0.1, vec![false; 4]).is_none());
    }

    #[test]
    fn copies_meet_without_a_wall() {
        let one = draw(&["####", "#..#", "#.##", "####"]);
        let whole = one.repeated(2, 3).unwrap();
        assert_eq!((whole.size(), whole.copies(), whole.bounds()), ([4, 4], [2, 3], [[0.0, 0.0], [16.0, 24.0]]));
        let rows: Vec<String> =
            (0..12).map(|z| (0..8).map(|x| if whole.is_solid(x, z) { '#' } else { '.' }).collect()).collect();
        let joined = ["#......#"; 2];
        let expected = [
            &["########", "#......#", "#.#...##"][..],
            &joined,
            &["#......#", "#.#...##"],
            &joined,
            &["#......#", "#.#...##", "########"],
        ];
        assert_eq!(rows, expected.concat());
        assert!(whole.is_solid(8, 1) && whole.is_solid(-1, 1) && whole.is_solid(1, 12));
        // From one copy into the next, and seen from there.
        assert_eq!(whole.walk([5.0, 3.0], [6.0, 0.0]), [11.0, 3.0]);
        assert_eq!(whole.sight([5.0, 3.0], [11.0, 3.0]), 1.0);
        assert!(whole.walk([13.0, 3.0], [9.0, 0.0])[0] < 13.7, "the wall around all of it");
        assert_eq!(one.repeated(1, 1).as_ref(), Some(&one));
        assert!(
            one.repeated(0, 1).is_none()
                && one.repeated(1, 2049).is_none()
                && one.repeated(u32::MAX, u32::MAX).is_none()
        );
    }

    proptest! {
        #[test]
        fn nobody_comes_to_stand_in_a_wall_of_a_far_copy(
            solid in prop::collection::vec(prop::bool::weighted(0.3), 64),
            start in (0.0f32..16.0, 0.0f32..16.0),
            copy in (0u32..1024, 0u32..1024),
            steps in prop::collection::vec((-3.0f32..3.0, -3.0f32..3.0), 1..40),
        ) {
            let ground = TileGround::new(8, 2.0, solid).unwrap().repeated(1024, 1024).unwrap();
            let mut at = [copy.0 as f32 * 16.0 + start.0, copy.1 as f32 * 16.0 + start.1];
            prop_assume!(ground.is_free(at));
            for (x, z) in steps {
                let next = ground.walk(at, [x, z]);
                prop_assert!(ground.is_free(next), "from {at:?} by {x} {z} to {next:?}");
                at = next;
            }
        }

        #[test]
        fn nobody_comes_to_stand_in_a_wall(
            solid in prop::collection::vec(prop::bool::weighted(0.3), 64),
            start in (0.0f32..16.0, 0.0f32..16.0),
            steps in prop::collection::vec((-3.0f32..3.0, -3.0f32..3.0), 1..40),
        ) {
            let ground = TileGround::new(8, 2.0, solid).unwrap();
            let mut at = [start.0, start.1];
            prop_assume!(ground.is_free(at));
            for (x, z) in steps {
                let next = ground.walk(at, [x, z]);
                prop_assert!(ground.is_free(next), "from {at:?} by {x} {z} to {next:?}");
                prop_assert!((next[0] - at[0]).abs() <= x.abs() + 1e-5 && (next[1] - at[1]).abs() <= z.abs() + 1e-5);
                at = next;
            }
        }
    }
}
