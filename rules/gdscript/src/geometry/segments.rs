//! Segments, lines and circles.

use glam::{Vec2, Vec3};

use super::EPSILON;
use crate::run::{Evaluator, Outcome, VALUE_BYTES};

/// A shorter segment counts as a point.
const LENGTH_SQUARED_MIN: f32 = 1e-20;

pub(crate) fn is_close(a: f32, b: f32) -> bool {
    a == b || (a - b).abs() < EPSILON.max(EPSILON * a.abs())
}

/// Where `point` projects onto a line, with 0 at `from` and 1 at `to`. `None` if these two are the same.
fn projection(point: Vec3, from: Vec3, to: Vec3) -> Option<f32> {
    let way = to - from;
    if way.length_squared() < LENGTH_SQUARED_MIN { None } else { Some(way.dot(point - from) / way.length_squared()) }
}

pub(crate) fn closest_on_line(point: Vec3, from: Vec3, to: Vec3) -> Vec3 {
    projection(point, from, to).map_or(from, |share| from + (to - from) * share)
}

pub(crate) fn closest_on_segment(point: Vec3, from: Vec3, to: Vec3) -> Vec3 {
    match projection(point, from, to) {
        None | Some(..=0.0) => from,
        Some(1.0..) => to,
        Some(share) => from + (to - from) * share,
    }
}

/// The point of each segment that is closest to the other one. See Ericson, Real-Time Collision Detection, 5.1.9.
pub(crate) fn closest_between([first, first_end]: [Vec2; 2], [second, second_end]: [Vec2; 2]) -> [Vec2; 2] {
    let ways = [first_end - first, second_end - second];
    let squares = ways.map(Vec2::length_squared);
    let gaps = ways.map(|way| way.dot(first - second));
    let share = |axis: usize, reach: f32| (reach / squares[axis]).clamp(0.0, 1.0);
    let shares = match squares.map(|square| square <= EPSILON) {
        [true, true] => return [first, second],
        [true, false] => [0.0, share(1, gaps[1])],
        [false, true] => [share(0, -gaps[0]), 0.0],
        [false, false] => {
            let alignment = ways[0].dot(ways[1]);
            let determinant = squares[0] * squares[1] - alignment * alignment;
            let on_first = if determinant == 0.0 {
                0.0
            } else {
                ((alignment * gaps[1] - gaps[0] * squares[1]) / determinant).clamp(0.0, 1.0)
            };
            let on_second = (alignment * on_first + gaps[1]) / squares[1];
            if on_second < 0.0 {
                [share(0, -gaps[0]), 0.0]
            } else if on_second > 1.0 {
                [share(0, alignment - gaps[0]), 1.0]
            } else {
                [on_first, on_second]
            }
        }
    };
    [first + ways[0] * shares[0], second + ways[1] * shares[1]]
}

/// Each line is a point and a direction.
pub(crate) fn lines_cross([origin, way]: [Vec2; 2], [other_origin, other_way]: [Vec2; 2]) -> Option<Vec2> {
    let determinant = way.perp_dot(other_way);
    if determinant.abs() < EPSILON {
        return None;
    }
    Some(origin + way * (other_way.perp_dot(origin - other_origin) / determinant))
}

/// Parallel segments never cross.
#[inline]
pub(crate) fn segments_cross([from, to]: [Vec2; 2], other: [Vec2; 2]) -> Option<Vec2> {
    let way = to - from;
    if way.length_squared() <= 0.0 {
        return None;
    }
    // In these coordinates, the first segment goes from (0, 0) to (1, 0).
    let axis = way / way.length_squared();
    let [start, end] = other.map(|point| Vec2::new(axis.dot(point - from), axis.perp_dot(point - from)));
    let is_on_one_side = start.y < -EPSILON && end.y < -EPSILON || start.y > EPSILON && end.y > EPSILON;
    if is_on_one_side || is_close(start.y, end.y) {
        return None;
    }
    let share = end.x + (start.x - end.x) * end.y / (end.y - start.y);
    ((0.0..=1.0).contains(&share) || share.is_nan()).then(|| from + way * share)
}

/// The share of the segment before it first meets the circle's outline.
pub(crate) fn meets_circle([from, to]: [Vec2; 2], center: Vec2, radius: f32) -> Option<f32> {
    let quadratic = (to - from).length_squared();
    let linear = 2.0 * (from - center).dot(to - from);
    let constant = (from - center).length_squared() - radius * radius;
    let root = (linear * linear - 4.0 * quadratic * constant).sqrt();
    [-root, root].map(|root| (root - linear) / (2.0 * quadratic)).into_iter().find(|it| (0.0..=1.0).contains(it))
}

/// The cells of Bresenham's line, with both ends.
pub(crate) fn cells(e: &mut Evaluator<'_>, from: [i32; 2], to: [i32; 2]) -> Outcome<Vec<[i32; 2]>> {
    let way = [0, 1].map(|axis| i64::from(to[axis]) - i64::from(from[axis]));
    let [major, minor] = if way[0].abs() > way[1].abs() { [0, 1] } else { [1, 0] };
    let length = way[major].abs();
    e.spend(length as usize)?;
    e.reserve(length as usize, VALUE_BYTES)?;
    let mut cells = vec![from];
    let mut cell = from;
    let mut slack = length;
    for _ in 0..length {
        cell[major] += way[major].signum() as i32;
        slack -= 2 * way[minor].abs();
        if slack < 0 {
            cell[minor] += way[minor].signum() as i32;
            slack += 2 * length;
        }
        cells.push(cell);
    }
    Ok(cells)
}
