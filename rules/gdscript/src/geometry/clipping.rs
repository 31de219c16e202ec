//! Boolean operations on polygons, by the version of Clipper2 that Godot has.
//!
//! The library cannot be interrupted, so the work of its sweep is counted and charged before it starts.

use clipper2_rust::{ClipType, Clipper64, FillRule, Path64, Paths64, Point64};
use glam::Vec2;

use super::wide::Wide;
use super::{edges, sorting_steps};
use crate::run::{Evaluator, Outcome, ensure};

/// Clipper2 computes with integers. For five decimal places, it scales by the next power of two.
const SCALE: f64 = 131_072.0;
const COORDINATE_MAX: f32 = 1e9;
const STEPS_PER_SWEEP: usize = 200;
const STEPS_PER_EDGE: usize = 40;
/// For two edges that the sweep line meets at the same time.
const STEPS_PER_PAIR: usize = 3;
const STEPS_PER_CROSSING: usize = 60;

pub(super) fn check_range(coordinate: f32) -> Outcome<()> {
    ensure(coordinate.abs() <= COORDINATE_MAX, "to clip or offset, coordinates and distances must be within 1e9")
}

pub(super) fn rounded(point: Wide) -> Point64 {
    Point64::new(libm::round(point.x) as i64, libm::round(point.y) as i64)
}

pub(super) fn exact(point: Point64) -> Wide {
    Wide::new(point.x as f64, point.y as f64)
}

pub(super) fn scaled(points: &[Vec2], scale: f64) -> Outcome<Path64> {
    points.iter().flat_map(Vec2::to_array).try_for_each(check_range)?;
    Ok(points.iter().map(|point| rounded(Wide::new(point.x.into(), point.y.into()) * scale)).collect())
}

pub(super) fn unscaled(paths: &Paths64, scale: f64) -> Vec<Vec<Vec2>> {
    let narrow = |point: Wide| Vec2::new(point.x as f32, point.y as f32);
    paths.iter().map(|path| path.iter().map(|point| narrow(exact(*point) * (1.0 / scale))).collect()).collect()
}

/// Whether the ends of the second edge are not on the same side of the first.
fn straddles([from, to]: [Wide; 2], other: [Wide; 2]) -> bool {
    let [start, end] = other.map(|point| (to - from).perp_dot(point - from));
    start * end <= 0.0
}

/// A sweep's time follows the edges, the pairs of them that overlap in height, and the pairs that meet.
pub(super) fn charge_sweep(e: &mut Evaluator<'_>, paths: &Paths64) -> Outcome<()> {
    let count = paths.iter().map(Vec::len).sum();
    e.spend(STEPS_PER_SWEEP + count * STEPS_PER_EDGE + sorting_steps(count))?;
    let upright = |(a, b): (Point64, Point64)| if a.y <= b.y { [a, b] } else { [b, a] };
    let mut all = Vec::from_iter(paths.iter().flat_map(|path| edges(path)).map(|edge| upright(edge).map(exact)));
    all.sort_by(|a, b| a[0].y.total_cmp(&b[0].y));
    for (at, &edge) in all.iter().enumerate() {
        let mut pairs = 0;
        let mut crossings = 0;
        for &other in all[at + 1..].iter().take_while(|other| other[0].y <= edge[1].y) {
            let is_apart = edge[0].x.max(edge[1].x) < other[0].x.min(other[1].x)
                || other[0].x.max(other[1].x) < edge[0].x.min(edge[1].x);
            pairs += 1;
            crossings += usize::from(!is_apart && straddles(edge, other) && straddles(other, edge));
        }
        e.spend(pairs * STEPS_PER_PAIR + crossings * STEPS_PER_CROSSING)?;
    }
    Ok(())
}

/// Returns the closed and the open paths.
pub(super) fn sweep(mut clipper: Clipper64, operation: ClipType, rule: FillRule) -> Outcome<[Paths64; 2]> {
    let mut closed = Vec::new();
    let mut open = Vec::new();
    clipper.set_preserve_collinear(false);
    ensure(clipper.execute(operation, rule, &mut closed, Some(&mut open)), "the polygons cannot be clipped")?;
    Ok([closed, open])
}

/// What is clipped with a polygon.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Subject {
    Polygon,
    Polyline,
}

pub(crate) fn clip(
    e: &mut Evaluator<'_>,
    operation: ClipType,
    subject: Subject,
    [points, polygon]: [&[Vec2]; 2],
) -> Outcome<Vec<Vec<Vec2>>> {
    let mut subjects = vec![scaled(points, SCALE)?, scaled(polygon, SCALE)?];
    charge_sweep(e, &subjects)?;
    let clips = subjects.split_off(1);
    let mut clipper = Clipper64::new();
    match subject {
        Subject::Polygon => clipper.add_subject(&subjects),
        Subject::Polyline => clipper.add_open_subject(&subjects),
    }
    clipper.add_clip(&clips);
    let [closed, open] = sweep(clipper, operation, FillRule::EvenOdd)?;
    Ok(unscaled(if subject == Subject::Polygon { &closed } else { &open }, SCALE))
}
