//! Questions about one polygon.

use glam::Vec2;

use super::segments::{is_close, segments_cross};
use super::{edges, sorting_steps, turn};
use crate::run::{Evaluator, Outcome};

/// Godot's bound for coordinates, from which it starts to look for the least and the greatest.
const FAR: f32 = 1e20;
/// A ray ends this many of the polygon's sizes beyond it. The odd slope makes it unlikely to hit a corner.
const RAY_REACH: Vec2 = Vec2::new(1.221313, 1.512312);
const STEPS_PER_RAY_TEST: usize = 1;

/// With the y axis pointing up.
pub(crate) fn is_clockwise(polygon: &[Vec2]) -> bool {
    polygon.len() >= 3 && edges(polygon).map(|(from, to)| (to.x - from.x) * (to.y + from.y)).sum::<f32>() > 0.0
}

pub(crate) fn triangle_contains(corners: [Vec2; 3], point: Vec2) -> bool {
    let [first, second, third] = [0, 1, 2].map(|at| turn(point, corners[at], corners[(at + 1) % 3]) > 0.0);
    first == second && first == third
}

/// The outline counts as inside.
pub(crate) fn contains(e: &mut Evaluator<'_>, polygon: &[Vec2], point: Vec2) -> Outcome<bool> {
    if polygon.len() < 3 {
        return Ok(false);
    }
    e.spend(polygon.len() * STEPS_PER_RAY_TEST)?;
    let greatest = polygon.iter().copied().fold(Vec2::splat(-FAR), Vec2::max);
    let least = polygon.iter().copied().fold(Vec2::splat(FAR), Vec2::min);
    let ray = [point, greatest + (greatest - least) * RAY_REACH];
    let mut is_inside = false;
    for hit in edges(polygon).filter_map(|(from, to)| segments_cross([from, to], ray)) {
        if is_close(hit.x, point.x) && is_close(hit.y, point.y) {
            return Ok(true);
        }
        is_inside = !is_inside;
    }
    Ok(is_inside)
}

/// Andrew's monotone chain. The result ends with its first point.
pub(crate) fn convex_hull(e: &mut Evaluator<'_>, mut points: Vec<Vec2>) -> Outcome<Vec<Vec2>> {
    e.spend(sorting_steps(points.len()))?;
    // Adding zero makes -0 and 0 equal. The sign of NaN differs between processors, so it must not decide.
    let key = |it: f32| if it.is_nan() { f32::INFINITY } else { it + 0.0 };
    points.sort_by(|a, b| key(a.x).total_cmp(&key(b.x)).then_with(|| key(a.y).total_cmp(&key(b.y))));
    let mut hull = Vec::new();
    extend_chain(&mut hull, points.iter());
    extend_chain(&mut hull, points.iter().rev().skip(1));
    Ok(hull)
}

/// It never removes the points that the hull already has.
fn extend_chain<'a>(hull: &mut Vec<Vec2>, points: impl Iterator<Item = &'a Vec2>) {
    let fixed = hull.len().max(1);
    for &point in points {
        while hull.len() > fixed && turn(hull[hull.len() - 2], hull[hull.len() - 1], point) <= 0.0 {
            hull.pop();
        }
        hull.push(point);
    }
}
