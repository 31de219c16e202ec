//! Finds paths around obstacles by breadth-first search over tiles.
//!
//! The search begins at the goal, so that the first neighbour of the start that it meets is the next tile of a shortest
//! way. Tiles are at least as wide as a walker, so a walk from centre to centre touches nothing.

use std::collections::VecDeque;

use marchland_types::exact::Exact;

use super::boxes::around;
use super::tiles::GAP_M;
use super::{Ground, Obstacles, TileGround};

/// Tiles to each side of the start that are looked at, at most.
const REACH_MAX: i32 = 48;
/// Between two places of a straight line that are tried.
const TRY_EVERY_M: f32 = 0.25;
/// Longest straight line that is tried, in places.
const TRIES_MAX: u32 = 256;

/// See [`Ground::way`]. A ground without tiles is searched in squares of one metre.
pub(super) fn next(
    ground: &impl Ground,
    obstacles: &Obstacles,
    from: [f32; 2],
    to: [f32; 2],
    within_m: f32,
) -> Option<[f32; 2]> {
    let tiles = ground.tiles();
    let tile_m = tiles.map_or(1.0, TileGround::tile_m);
    let tile_of = |at: [f32; 2]| at.map(|metres| (metres / tile_m).floor() as i32);
    let middle = |tile: [i32; 2]| tile.map(|at| (at as f32 + 0.5) * tile_m);
    let is_solid = |[x, z]: [i32; 2]| tiles.map_or_else(|| !ground.is_free(middle([x, z])), |it| it.is_solid(x, z));
    let (reach, start, goal) = (((within_m / tile_m) as i32).clamp(1, REACH_MAX), tile_of(from), tile_of(to));
    let near = |tile: [i32; 2]| (0..2).all(|axis| tile[axis].abs_diff(start[axis]) <= reach as u32);
    if !near(goal) || is_solid(goal) {
        return None;
    }
    if (start == goal || is_straight(ground, from, to)) && obstacles.is_clear(from, to) {
        return Some(to);
    }
    let side = 2 * reach as usize + 1;
    let place = |tile: [i32; 2]| (tile[1] - start[1] + reach) as usize * side + (tile[0] - start[0] + reach) as usize;
    let mut seen = vec![false; side * side];
    for rect in obstacles.within(around([from; 2], (reach + 1) as f32 * tile_m)) {
        let [low, high] = around(rect, -GAP_M).map(tile_of);
        let covered = (low[1]..=high[1]).flat_map(|z| (low[0]..=high[0]).map(move |x| [x, z]));
        covered.filter(|tile| near(*tile)).for_each(|tile| seen[place(tile)] = true);
    }
    // The first and the last tile can hold an obstacle, and must then be left on the correct side of it.
    let is_goal_divided = std::mem::replace(&mut seen[place(goal)], true);
    let sees = |a, b| obstacles.sight(a, b) >= 1.0;
    if start == goal && sees(from, to) {
        return Some(to);
    }
    let mut open = VecDeque::from([goal]);
    while let Some(tile) = open.pop_front() {
        let is_divided = is_goal_divided && tile == goal;
        let point = if is_divided { to } else { middle(tile) };
        for step in [[0, -1], [1, 0], [0, 1], [-1, 0]] {
            let next = [tile[0] + step[0], tile[1] + step[1]];
            if next == start {
                if sees(from, point) {
                    return Some(point);
                }
                // From the centre of a free tile, the way may be open.
                if !seen[place(start)] && sees(middle(start), point) {
                    return Some(middle(start));
                }
            } else if near(next)
                && !is_solid(next)
                && (!is_divided || sees(to, middle(next)))
                && !std::mem::replace(&mut seen[place(next)], true)
            {
                open.push_back(next);
            }
        }
    }
    None
}

/// Whether a walker gets from one place to the other in a straight line.
fn is_straight(ground: &impl Ground, from: [f32; 2], to: [f32; 2]) -> bool {
    let by = [to[0] - from[0], to[1] - from[1]];
    let farther = by[0].abs().exact_max(by[1].abs());
    let tries = (farther / TRY_EVERY_M) as u32 + 1;
    tries <= TRIES_MAX
        && (1..=tries).all(|at| {
            let share = at as f32 / tries as f32;
            ground.is_free([from[0] + by[0] * share, from[1] + by[1] * share])
        })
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

    proptest! {
        #[test]
        fn who_finds_a_way_arrives(solid in prop::collection::vec(prop::bool::weighted(0.35), 100), from in 0usize..100, to in 0usize..100) {
            let ground = TileGround::new(10, 1.0, solid.clone()).unwrap();
            prop_assume!(!solid[from] && !solid[to]);
            let middle = |at: usize| [(at % 10) as f32 + 0.5, (at / 10) as f32 + 0.5];
            // `follow` panics when somebody is sent on and does not arrive.
            let there = follow(&ground, middle(from), middle(to));
            let back = follow(&ground, middle(to), middle(from));
            prop_assert_eq!(there.is_some(), back.is_some());
        }
    }
}
