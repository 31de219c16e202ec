//! Splits a polygon into convex parts, after Hertel and Mehlhorn: it is triangulated, and neighbouring parts are then
//! merged while they stay convex.

use glam::Vec2;

use super::{edges, turn};
use crate::run::{Error, Evaluator, Outcome, ensure};

const STEPS_PER_CORNER: usize = 8;
const POINTS_PER_STEP: usize = 4;

/// A corner of what is left of the polygon.
#[derive(Clone, Copy)]
struct Corner {
    point: Vec2,
    /// If it is an ear, the cosine of its angle.
    sharpness: Option<f32>,
}

/// The item at `at`, between its neighbours in a ring.
fn around<T: Copy>(ring: &[T], at: usize) -> [T; 3] {
    [at + ring.len() - 1, at, at + 1].map(|at| ring[at % ring.len()])
}

fn is_convex([a, b, c]: [Vec2; 3]) -> bool {
    turn(a, b, c) > 0.0
}

fn sharpness(e: &mut Evaluator<'_>, polygon: &[Vec2], triangle: [Vec2; 3]) -> Outcome<Option<f32>> {
    e.spend(STEPS_PER_CORNER + polygon.len() / POINTS_PER_STEP)?;
    let [a, b, c] = triangle;
    let covers = |it: Vec2| !is_convex([a, it, b]) && !is_convex([b, it, c]) && !is_convex([c, it, a]);
    if !is_convex(triangle) || polygon.iter().any(|it| covers(*it) && !triangle.contains(it)) {
        return Ok(None);
    }
    let [back, forth] = [a - b, c - b].map(|way| if way.length() == 0.0 { Vec2::ZERO } else { way / way.length() });
    Ok(Some(back.dot(forth)))
}

/// Clips the sharpest ear first.
fn triangulate(e: &mut Evaluator<'_>, polygon: &[Vec2]) -> Outcome<Vec<Vec<Vec2>>> {
    let triangle_at = |ring: &[Corner], at: usize| around(ring, at).map(|corner| corner.point);
    let mut ring = Vec::new();
    for (at, &point) in polygon.iter().enumerate() {
        ring.push(Corner { point, sharpness: sharpness(e, polygon, around(polygon, at))? });
    }
    let mut triangles = Vec::new();
    while ring.len() > 3 {
        e.spend(ring.len() / POINTS_PER_STEP)?;
        let ears = ring.iter().enumerate().filter_map(|(at, corner)| Some((at, corner.sharpness?)));
        let Some((tip, _)) = ears.reduce(|best, ear| if ear.1 > best.1 { ear } else { best }) else {
            return Err(Error::Invalid("a polygon that crosses itself cannot be split into convex parts").into());
        };
        triangles.push(triangle_at(&ring, tip).to_vec());
        ring.remove(tip);
        for at in [(tip + ring.len() - 1) % ring.len(), tip % ring.len()] {
            ring[at].sharpness = sharpness(e, polygon, triangle_at(&ring, at))?;
        }
    }
    triangles.push(triangle_at(&ring, 0).to_vec());
    Ok(triangles)
}

/// The points of a ring, from the end of the edge that starts at `at`, up to but without that start.
fn after_edge(ring: &[Vec2], at: usize) -> impl Iterator<Item = Vec2> {
    ring[at + 1..].iter().chain(&ring[..at]).copied()
}

/// Merges a part with the first later one that shares the edge from its corner `at`, if the result is convex.
fn merge(parts: &mut Vec<Vec<Vec2>>, index: usize, at: usize) -> bool {
    let own = &parts[index];
    let [before, from, to] = around(own, at);
    let twin = (index + 1..parts.len())
        .find_map(|other| Some((other, edges(&parts[other]).position(|edge| edge == (to, from))?)));
    let Some((other_index, other_at)) = twin else { return false };
    let other = &parts[other_index];
    let at_start = [before, from, other[(other_at + 2) % other.len()]];
    let at_end = [around(other, other_at)[0], to, own[(at + 2) % own.len()]];
    if !is_convex(at_start) || !is_convex(at_end) {
        return false;
    }
    parts[index] = after_edge(own, at).chain(after_edge(other, other_at)).collect();
    parts.remove(other_index);
    true
}

pub(crate) fn decompose(e: &mut Evaluator<'_>, mut polygon: Vec<Vec2>) -> Outcome<Vec<Vec<Vec2>>> {
    ensure(polygon.len() >= 3, "a polygon needs at least three points")?;
    e.spend(polygon.len())?;
    if edges(&polygon).map(|(from, to)| f64::from(from.perp_dot(to))).sum::<f64>() < 0.0 {
        polygon.reverse();
    }
    let is_reflex = |[a, b, c]: [Vec2; 3]| turn(a, b, c) < 0.0;
    if polygon.len() == 3 || !(0..polygon.len()).any(|at| is_reflex(around(&polygon, at))) {
        return Ok(vec![polygon]);
    }
    let mut parts = triangulate(e, &polygon)?;
    let mut index = 0;
    while index < parts.len() {
        let mut at = 0;
        while at < parts[index].len() {
            e.spend(STEPS_PER_CORNER + (polygon.len() - index) / POINTS_PER_STEP)?;
            at = if merge(&mut parts, index, at) { 0 } else { at + 1 };
        }
        index += 1;
    }
    Ok(parts)
}
