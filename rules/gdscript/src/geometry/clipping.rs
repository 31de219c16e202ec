//! Boolean operations on polygons, by the version of Clipper2 that Godot has.
//!
//! The library cannot be interrupted, so the work of its sweep is counted and charged before it starts.

use clipper2_rust::{ClipType, Clipper64, FillRule, Path64, Paths64, Point64, is_very_small_triangle};
use glam::Vec2;

use super::wide::Wide;
use super::{edges, sorting_steps};
use crate::run::{Evaluator, Outcome, ensure};

/// Clipper2 computes with integers. For five decimal places, it scales by the next power of two.
const SCALE: f64 = 131_072.0;
const COORDINATE_MAX: f32 = 1e9;
const FAILED: &str = "the polygons cannot be clipped";
const STEPS_PER_SWEEP: usize = 80;
const STEPS_PER_EDGE: usize = 10;
/// For two edges that the sweep line meets at the same time.
const STEPS_PER_PAIR: usize = 1;
const STEPS_PER_CROSSING: usize = 40;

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

pub(super) fn closed_paths(mut clipper: Clipper64, operation: ClipType, rule: FillRule) -> Outcome<Paths64> {
    let mut paths = Vec::new();
    clipper.set_preserve_collinear(false);
    ensure(clipper.execute(operation, rule, &mut paths, None), FAILED).map(|()| paths)
}

/// Reads the sweep's rings of points itself, because the library drops a path of one point, and Godot keeps it.
fn open_paths(Clipper64 { base: mut sweep }: Clipper64, operation: ClipType) -> Outcome<Paths64> {
    ensure(sweep.execute_internal(operation, FillRule::EvenOdd, false), FAILED)?;
    let points = &sweep.outpt_arena;
    let mut paths = Vec::new();
    for last in sweep.outrec_list.iter().filter(|ring| ring.is_open).filter_map(|ring| ring.pts) {
        let ring = std::iter::successors(Some(points[last].next), |&at| (at != last).then(|| points[at].next));
        let mut path = Vec::from_iter(ring.map(|at| points[at].pt));
        path.dedup();
        let is_tiny = path.len() == 3 && is_very_small_triangle(last, points);
        if points[last].next != last && !is_tiny {
            paths.push(path);
        }
    }
    Ok(paths)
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
    let paths = match subject {
        Subject::Polygon => {
            clipper.add_subject(&subjects);
            clipper.add_clip(&clips);
            closed_paths(clipper, operation, FillRule::EvenOdd)?
        }
        Subject::Polyline => {
            clipper.add_open_subject(&subjects);
            clipper.add_clip(&clips);
            open_paths(clipper, operation)?
        }
    };
    Ok(unscaled(&paths, SCALE))
}
