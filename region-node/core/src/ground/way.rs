//! Finds paths around obstacles by a search over tiles.
//!
//! The search begins at the goal, so that the first neighbour of the start that it meets is the next tile of a shortest
//! way. Tiles are at least as wide as a walker, so a walk from centre to centre touches nothing.

use std::collections::VecDeque;

use marchland_types::exact::Exact;

use super::boxes::around;
use super::tiles::GAP_M;
use super::{CellWalls, Ground, Obstacles, TileGround};

/// Tiles to each side of the start that are looked at, at most.
const REACH_MAX: i32 = 48;
/// Between two places of a straight line that are tried.
const TRY_EVERY_M: f32 = 0.25;
/// Longest straight line that is tried, in places.
const TRIES_MAX: u32 = 256;
const TRIES_AT_ONCE: u32 = 16;
/// The points of a path that a search returns, at most.
const POINTS_MAX: usize = 32;
/// A directed search that has visited this many tiles checks whether the start is in a pen of at most that size.
const PEN_TILES: u32 = 512;
/// An obstacle that reaches less far into a cell does not cover it. Rounding would swallow [`GAP_M`] at 64 km.
const CELL_INSET_M: f32 = 1.0 / 128.0;
/// In place of a tile's distance from the goal, whose own is 1.
const COVERED: u16 = 0;
const UNSEEN: u16 = u16::MAX;

type Tile = [i32; 2];

/// Both find a shortest path, but not always the same one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    BreadthFirst,
    /// A*. A step leaves its estimate unchanged or adds two, so a deque is enough as its queue.
    Directed,
}

pub(crate) enum Found {
    /// Its first points. There are none if no path exists.
    Path(Vec<[f32; 2]>),
    Unfinished,
}

/// A walk to a free tile within reach. A ground without tiles is searched in squares of one metre.
pub(crate) struct Way<'a, G> {
    ground: &'a G,
    tiles: Option<&'a TileGround>,
    /// Each is one of the tiles or squares.
    cells: Option<&'a CellWalls<'a>>,
    obstacles: &'a Obstacles,
    from: [f32; 2],
    to: [f32; 2],
    tile_m: f32,
    reach: i32,
    start: Tile,
    goal: Tile,
}

/// See [`Ground::way`].
pub(super) fn next(
    ground: &impl Ground,
    obstacles: &Obstacles,
    from: [f32; 2],
    to: [f32; 2],
    within_m: f32,
) -> Option<[f32; 2]> {
    let way = Way::new(ground, None, obstacles, from, to, within_m)?;
    if way.is_straight() {
        return Some(to);
    }
    let (Found::Path(points), _) = way.search(Order::BreadthFirst, u32::MAX) else { return None };
    points.first().copied()
}

fn tile_of(at: [f32; 2], tile_m: f32) -> Tile {
    at.map(|metres| (metres / tile_m).floor() as i32)
}

fn neighbours([x, z]: Tile) -> [Tile; 4] {
    [[x, z - 1], [x + 1, z], [x, z + 1], [x - 1, z]]
}

impl<'a, G: Ground> Way<'a, G> {
    pub(crate) fn new(
        ground: &'a G,
        cells: Option<&'a CellWalls<'a>>,
        obstacles: &'a Obstacles,
        from: [f32; 2],
        to: [f32; 2],
        within_m: f32,
    ) -> Option<Self> {
        let tiles = ground.tiles();
        let tile_m = tiles.map_or(1.0, TileGround::tile_m);
        let reach = ((within_m / tile_m) as i32).clamp(1, REACH_MAX);
        let [start, goal] = [from, to].map(|at| tile_of(at, tile_m));
        let way = Self { ground, tiles, cells, obstacles, from, to, tile_m, reach, start, goal };
        way.is_open(goal).then_some(way)
    }

    fn middle(&self, tile: Tile) -> [f32; 2] {
        tile.map(|at| (at as f32 + 0.5) * self.tile_m)
    }

    fn is_near(&self, [x, z]: Tile) -> bool {
        x.abs_diff(self.start[0]).max(z.abs_diff(self.start[1])) <= self.reach as u32
    }

    fn is_open(&self, tile @ [x, z]: Tile) -> bool {
        self.is_near(tile)
            && self.tiles.map_or_else(|| self.ground.is_free(self.middle(tile)), |it| !it.is_solid(x, z))
            && !self.is_blocked_by_cell(tile)
    }

    fn is_blocked_by_cell(&self, tile: Tile) -> bool {
        self.cells.is_some_and(|cells| cells.blocks(tile))
    }

    fn steps_from_start(&self, [x, z]: Tile) -> u32 {
        x.abs_diff(self.start[0]).saturating_add(z.abs_diff(self.start[1]))
    }

    /// Of a tile that is near.
    fn index(&self, [x, z]: Tile) -> usize {
        ((z - self.start[1] + self.reach) * (2 * self.reach + 1) + x - self.start[0] + self.reach) as usize
    }

    fn sees(&self, from: [f32; 2], to: [f32; 2]) -> bool {
        self.obstacles.sight(from, to) >= 1.0
    }

    /// Whether the walker can head for its target without a search.
    pub(crate) fn is_straight(&self) -> bool {
        let Self { from, to, .. } = *self;
        match self.start == self.goal {
            true => self.obstacles.is_clear(from, to) || self.sees(from, to),
            false => self.is_line_free() && self.obstacles.is_clear(from, to),
        }
    }

    fn is_line_free(&self) -> bool {
        let line = [self.from, self.to];
        let tiles = if self.ground.has_tile_paths() { self.tiles } else { None };
        let passes =
            |it: &CellWalls<'_>| is_straight(line, |a, b| it.is_free_between(a, b), |at| it.is_free_between(at, at));
        is_straight(line, |a, b| tiles.is_some_and(|it| it.is_free_between(a, b)), |at| self.ground.is_free(at))
            && self.cells.is_none_or(passes)
    }

    /// The next point of an earlier search, whose points come last first. `None` if the walker has left that path, has
    /// reached its end, or is cut off from it, or if a cell blocks the rest of it.
    pub(crate) fn along(&self, points: impl Iterator<Item = [f32; 2]>) -> Option<[f32; 2]> {
        let steps = |point| self.steps_from_start(tile_of(point, self.tile_m));
        let uncut = points.take_while(|point| !self.is_blocked_by_cell(tile_of(*point, self.tile_m)));
        let (rank, next) = uncut.enumerate().find(|(_, point)| steps(*point) <= 1 && self.sees(self.from, *point))?;
        (rank > 0 || steps(next) > 0).then_some(next)
    }

    /// Also returns the number of tiles that it has visited. It gives up at `limit`.
    pub(crate) fn search(&self, order: Order, limit: u32) -> (Found, u32) {
        let Self { from, to, start, goal, .. } = *self;
        let mut distances = self.unsearched();
        // The first and the last tile can hold an obstacle, and must then be left on the correct side of it.
        let is_goal_divided = std::mem::replace(&mut distances[self.index(goal)], 1) == COVERED;
        let point_of = |tile| if is_goal_divided && tile == goal { to } else { self.middle(tile) };
        let mut open = VecDeque::from([goal]);
        let mut visited = 0;
        while let Some(tile) = open.pop_front() {
            visited += 1;
            if visited >= limit {
                return (Found::Unfinished, visited);
            }
            if order == Order::Directed && visited == PEN_TILES && self.is_penned(distances.clone(), &mut visited) {
                break;
            }
            let distance = distances[self.index(tile)] + 1;
            for next in neighbours(tile) {
                if next == start {
                    // From the centre of a free tile, the way may be open.
                    let via = (!self.sees(from, point_of(tile))).then(|| self.middle(start));
                    if via.is_none_or(|via| distances[self.index(start)] == UNSEEN && self.sees(via, point_of(tile))) {
                        let tiles = std::iter::successors(Some(tile), |tile| self.nearer(&distances, *tile));
                        let points = via.into_iter().chain(tiles.map(point_of));
                        return (Found::Path(points.take(POINTS_MAX).collect()), visited);
                    }
                } else if self.is_near(next)
                    && distance < distances[self.index(next)]
                    && self.is_open(next)
                    && (!is_goal_divided || tile != goal || self.sees(to, self.middle(next)))
                {
                    distances[self.index(next)] = distance;
                    match order == Order::Directed && self.steps_from_start(next) < self.steps_from_start(tile) {
                        true => open.push_front(next),
                        false => open.push_back(next),
                    }
                }
            }
        }
        (Found::Path(Vec::new()), visited)
    }

    fn unsearched(&self) -> Vec<u16> {
        let mut distances = vec![UNSEEN; (2 * self.reach as usize + 1).pow(2)];
        let inset_m = if self.cells.is_some() { CELL_INSET_M } else { GAP_M };
        for rect in self.obstacles.within(around([self.from; 2], (self.reach + 1) as f32 * self.tile_m)) {
            let [low, high] = around(rect, -inset_m).map(|corner| tile_of(corner, self.tile_m));
            let covered = (low[1]..=high[1]).flat_map(|z| (low[0]..=high[0]).map(move |x| [x, z]));
            covered.filter(|tile| self.is_near(*tile)).for_each(|tile| distances[self.index(tile)] = COVERED);
        }
        distances
    }

    /// The neighbour that is one step nearer to the goal.
    fn nearer(&self, distances: &[u16], tile: Tile) -> Option<Tile> {
        let wanted = Some(distances[self.index(tile)] - 1).filter(|wanted| *wanted != COVERED)?;
        neighbours(tile).into_iter().find(|next| self.is_near(*next) && distances[self.index(*next)] == wanted)
    }

    /// Whether a flood from the start ends soon, without meeting the search.
    fn is_penned(&self, mut distances: Vec<u16>, visited: &mut u32) -> bool {
        let mut open = vec![self.start];
        for _ in 0..PEN_TILES {
            let Some(tile) = open.pop() else { return true };
            *visited += 1;
            for next in neighbours(tile).into_iter().filter(|next| self.is_open(*next)) {
                match std::mem::replace(&mut distances[self.index(next)], COVERED) {
                    UNSEEN => open.push(next),
                    COVERED => {}
                    _ => return false,
                }
            }
        }
        false
    }
}

/// Whether a walker gets from one place to the other in a straight line. `is_free_between` tests a rectangle, and may
/// be wrong only by saying no.
fn is_straight(
    [from, to]: [[f32; 2]; 2],
    is_free_between: impl Fn([f32; 2], [f32; 2]) -> bool,
    is_free: impl Fn([f32; 2]) -> bool,
) -> bool {
    let by = [to[0] - from[0], to[1] - from[1]];
    let farther = by[0].abs().exact_max(by[1].abs());
    let tries = (farther / TRY_EVERY_M) as u32 + 1;
    let point = |at: u32| [0, 1].map(|axis| from[axis] + by[axis] * (at as f32 / tries as f32));
    // Most stretches are far from any wall, so one test covers all their points.
    let is_stretch_free = |first: u32| {
        let last = tries.min(first + TRIES_AT_ONCE - 1);
        is_free_between(point(first), point(last)) || (first..=last).all(|at| is_free(point(at)))
    };
    tries <= TRIES_MAX && (1..=tries).step_by(TRIES_AT_ONCE as usize).all(is_stretch_free)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn draw(rows: &[&str]) -> TileGround {
        let solid = rows.iter().flat_map(|row| row.bytes().map(|tile| tile == b'#')).collect();
        TileGround::new(rows[0].len() as u32, 2.0, solid).unwrap()
    }

    /// Walks as a monster does, 0.2 m at a time; says how far it had to go.
    fn follow(ground: &TileGround, mut at: [f32; 2], to: [f32; 2]) -> Option<f32> {
        for steps in 0..2000u16 {
            let by = [to[0] - at[0], to[1] - at[1]];
            if by[0].abs().exact_max(by[1].abs()) < 0.25 {
                return Some(f32::from(steps) * 0.2);
            }
            let next = ground.way(at, to, 60.0)?;
            let by = [next[0] - at[0], next[1] - at[1]];
            let far = (by[0] * by[0] + by[1] * by[1]).sqrt().exact_max(0.2);
            at = ground.walk(at, [by[0] / far * 0.2, by[1] / far * 0.2]);
        }
        panic!("it stands still at {at:?} on its way to {to:?}");
    }

    #[test]
    fn a_wall_is_walked_around_and_open_ground_is_crossed_straight_on() {
        let ground = draw(&["......", ".####.", ".#....", ".#.##.", "......"]);
        assert_eq!(ground.way([1.0, 1.0], [11.0, 1.0], 60.0), Some([11.0, 1.0]));
        // Behind the wall: 2 m as the crow flies.
        let far = follow(&ground, [5.0, 1.0], [5.0, 5.0]).unwrap();
        assert!((12.0..24.0).contains(&far), "{far} m");
        assert_eq!(ground.way([5.0, 1.0], [5.0, 5.0], 3.0), None, "the way is longer than it may be");
        assert_eq!(ground.way([1.0, 1.0], [3.0, 3.0], 60.0), None, "into a wall");
    }

    #[test]
    fn a_directed_search_visits_few_tiles_for_a_tree_or_a_pen() {
        let visited = |is_solid: fn(i32, i32) -> bool, order| {
            let solid = (0..10_000).map(|at| is_solid(at % 100 - 50, at / 100 - 50)).collect();
            let ground = TileGround::new(100, 1.0, solid).unwrap();
            let obstacles = Obstacles::default();
            Way::new(&ground, None, &obstacles, [50.5; 2], [64.5, 50.5], 50.0).unwrap().search(order, u32::MAX).1
        };
        let cases: [fn(i32, i32) -> bool; 2] = [|x, z| [x, z] == [7, 0], |x, z| x.abs().max(z.abs()) == 3];
        for is_solid in cases {
            assert!(10 * visited(is_solid, Order::Directed) < visited(is_solid, Order::BreadthFirst));
        }
    }

    proptest! {
        #[test]
        fn both_orders_find_paths_of_one_length(
            solid in prop::collection::vec(prop::bool::weighted(0.2), 144),
            [from, to, wall] in [[0.5_f32..11.5, 0.5..11.5], [0.5..11.5, 0.5..11.5], [0.0..9.0, 0.0..9.0]],
        ) {
            let ground = TileGround::new(12, 1.0, solid).unwrap();
            let obstacles = Obstacles::new([([wall, [wall[0] + 0.2, wall[1] + 4.0]], [0.0; 2])].into_iter());
            if let Some(way) = Way::new(&ground, None, &obstacles, from, to, 50.0).filter(|it| !it.is_straight()) {
                let [old, new] = [Order::BreadthFirst, Order::Directed].map(|order| {
                    let (Found::Path(points), _) = way.search(order, u32::MAX) else { unreachable!() };
                    assert_eq!(way.along(points.iter().rev().copied()).is_some(), !points.is_empty());
                    points.iter().filter(|point| **point != way.middle(way.start)).count().min(POINTS_MAX - 1)
                });
                prop_assert_eq!(old, new);
            }
        }

        #[test]
        fn who_finds_a_way_arrives(
            solid in prop::collection::vec(prop::bool::weighted(0.35), 100),
            from in 0usize..100,
            to in 0usize..100,
        ) {
            let ground = TileGround::new(10, 1.0, solid.clone()).unwrap();
            prop_assume!(!solid[from] && !solid[to]);
            let middle = |at: usize| [(at % 10) as f32 + 0.5, (at / 10) as f32 + 0.5];
            // `follow` panics when a walker is sent on and does not arrive.
            let there = follow(&ground, middle(from), middle(to));
            let back = follow(&ground, middle(to), middle(from));
            prop_assert_eq!(there.is_some(), back.is_some());
        }
    }
}
