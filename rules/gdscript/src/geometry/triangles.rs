//! Triangulations. A triangle is three indices into the given points.

use glam::Vec2;

use super::{EPSILON, edges, turn};
use crate::run::{Evaluator, Outcome};

const STEPS_PER_EAR: usize = 3;
const STEPS_PER_CIRCLE: usize = 3;
const POINTS_PER_STEP: usize = 4;
/// The half width and the height of the first triangle, in sizes of the points' bounds.
const ENCLOSING_SCALE: f32 = 16.0;

/// Clips ears. There are no triangles if that fails, as it can for a polygon that crosses itself.
pub(crate) fn of_polygon(e: &mut Evaluator<'_>, polygon: &[Vec2]) -> Outcome<Vec<[usize; 3]>> {
    let mut triangles = Vec::new();
    let mut ring = Vec::from_iter(0..polygon.len());
    let Some(&last) = polygon.last() else { return Ok(triangles) };
    // The sum starts with the closing edge, which matters for its rounding.
    let area: f32 = std::iter::once(&last).chain(polygon).zip(polygon).map(|(from, to)| from.perp_dot(*to)).sum();
    if area * 0.5 <= 0.0 || area.is_nan() {
        ring.reverse();
    }
    let mut allows_flat = false;
    let mut attempts_left = 2 * ring.len();
    let mut tip = ring.len() - 1;
    while ring.len() > 2 {
        if attempts_left > 0 {
            attempts_left -= 1;
        } else if allows_flat {
            return Ok(Vec::new());
        } else {
            allows_flat = true;
            attempts_left = 2 * ring.len();
        }
        let before = tip % ring.len();
        tip = (before + 1) % ring.len();
        let ear = [before, tip, (tip + 1) % ring.len()].map(|at| ring[at]);
        let [a, b, c] = ear.map(|at| polygon[at]);
        e.spend(STEPS_PER_EAR)?;
        if turn(a, b, c) < if allows_flat { -EPSILON } else { EPSILON } {
            continue;
        }
        e.spend(ring.len() / POINTS_PER_STEP)?;
        let is_within = |side: f32| side > 0.0 || side == 0.0 && !allows_flat;
        let covers = |it: Vec2| is_within(turn(a, b, it)) && is_within(turn(b, c, it)) && is_within(turn(c, a, it));
        if !ring.iter().any(|at| covers(polygon[*at]) && !ear.contains(at)) {
            triangles.push(ear);
            ring.remove(tip);
            attempts_left = 2 * ring.len();
        }
    }
    Ok(triangles)
}

/// A triangle with the circle through its corners.
struct Circle {
    corners: [usize; 3],
    center: Vec2,
    radius_squared: f32,
}

impl Circle {
    fn through(points: &[Vec2], corners: [usize; 3]) -> Self {
        let origin = points[corners[0]];
        let [first, second] = [corners[1], corners[2]].map(|at| points[at] - origin);
        let sum = second * first.length_squared() - first * second.length_squared();
        let radius = Vec2::new(sum.y, -sum.x) / (first.perp_dot(second) * 2.0);
        Self { corners, center: radius + origin, radius_squared: radius.length_squared() }
    }
}

fn enclosing_triangle(points: &[Vec2]) -> [Vec2; 3] {
    // The bounds grow like a `Rect2`, whose size is rounded after each point.
    let mut corner = points[0];
    let mut size = Vec2::ZERO;
    for &point in &points[1..] {
        let end = point.max(corner + size);
        corner = point.min(corner);
        size = end - corner;
    }
    let center = corner + size * 0.5;
    let near = size.max_element();
    let far = near * ENCLOSING_SCALE;
    [center - Vec2::new(far, near), center + Vec2::new(0.0, far), center + Vec2::new(far, -near)]
}

/// The Bowyer-Watson algorithm.
pub(crate) fn delaunay(e: &mut Evaluator<'_>, mut points: Vec<Vec2>) -> Outcome<Vec<[usize; 3]>> {
    let count = points.len();
    if count < 3 {
        return Ok(Vec::new());
    }
    points.extend(enclosing_triangle(&points));
    let mut circles = vec![Circle::through(&points, [count, count + 1, count + 2])];
    let mut broken = Vec::new();
    let mut outline = Vec::new();
    for (at, &point) in points[..count].iter().enumerate() {
        e.spend(STEPS_PER_CIRCLE + circles.len() / POINTS_PER_STEP)?;
        broken.extend(circles.extract_if(.., |it| point.distance_squared(it.center) < it.radius_squared));
        for circle in broken.drain(..).rev() {
            outline.extend(edges(&circle.corners).map(|(from, to)| Some([from.min(to), from.max(to)])));
        }
        for index in 0..outline.len() {
            let Some(edge) = outline[index] else { continue };
            let later = &mut outline[index + 1..];
            e.spend(STEPS_PER_CIRCLE + later.len() / POINTS_PER_STEP)?;
            // An edge of two broken triangles is inside the hole that they leave.
            match later.iter_mut().find(|other| **other == Some(edge)) {
                Some(twin) => *twin = None,
                None => circles.push(Circle::through(&points, [edge[0], edge[1], at])),
            }
        }
        outline.clear();
    }
    Ok(circles.iter().map(|it| it.corners).filter(|corners| corners.iter().all(|at| *at < count)).collect())
}
