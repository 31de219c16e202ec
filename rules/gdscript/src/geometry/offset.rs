//! Grows and shrinks polygons and lines. A raw outline is traced at the given distance, and a union removes its loops.
//!
//! Clipper2 can trace too, but with the platform's trigonometry, and without a way to charge for the outline.

use std::f64::consts::{PI, TAU};

use clipper2_rust::{ClipType, Clipper64, FillRule, Path64, Paths64};
use glam::Vec2;

use super::clipping::{charge_sweep, check_range, closed_paths, exact, rounded, scaled, unscaled};
use super::edges;
use super::wide::Wide;
use crate::run::{Evaluator, Outcome};

/// Lengths in this file are in units of the fifth decimal place.
const SCALE: f64 = 100_000.0;
/// How far a chord may be from its arc.
const ARC_TOLERANCE: f64 = 0.25 * SCALE;
/// The cosine between two edges beyond which they count as straight, or as turning back.
const STRAIGHT_COSINE: f64 = 0.999;
/// At this cosine, a miter is twice as long as the distance. Sharper corners are squared.
const MITER_COSINE_MIN: f64 = -0.5;
/// A shorter vector has no direction.
const LENGTH_MIN: f64 = 0.001;
const STEPS_PER_CORNER: usize = 6;
const STEPS_PER_ARC_POINT: usize = 2;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Join {
    Square,
    Round,
    Miter,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Shape {
    Polygon,
    /// A closed line, which gets an outer and an inner outline.
    Loop,
    Line(Cap),
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Cap {
    Butt,
    Square,
    Round,
}

/// An edge that leads to a corner or away from it.
#[derive(Clone, Copy)]
struct Edge {
    from: Wide,
    normal: Wide,
}

impl Edge {
    fn new((from, to): (Wide, Wide)) -> Self {
        let way = (to - from) * (1.0 / (to - from).length());
        Self { from, normal: -way.perp() }
    }
}

/// The point of the first segment that is on the line through the second.
fn meeting([from, to]: [Wide; 2], [other_from, other_to]: [Wide; 2]) -> Option<Wide> {
    let other_way = other_to - other_from;
    let determinant = other_way.perp_dot(to - from);
    if determinant == 0.0 {
        return None;
    }
    Some(match (from - other_from).perp_dot(other_way) / determinant {
        ..=0.0 => from,
        1.0.. => to,
        share => from + (to - from) * share,
    })
}

fn rotation(angle: f64) -> Wide {
    Wide::new(libm::cos(angle), libm::sin(angle))
}

struct Tracer {
    /// Along the normals.
    distance: f64,
    join: Join,
    chords_per_radian: f64,
    /// From one end of a chord to the other.
    chord_rotation: Wide,
    outline: Path64,
}

impl Tracer {
    fn new(distance: f64, join: Join) -> Self {
        let radius = distance.abs();
        let chords = (PI / libm::acos(1.0 - ARC_TOLERANCE.min(radius) / radius)).min(radius * PI);
        let chord_rotation = rotation((TAU / chords).copysign(distance));
        Self { distance, join, chords_per_radian: chords / TAU, chord_rotation, outline: Vec::new() }
    }

    fn add<const N: usize>(&mut self, points: [Wide; N]) {
        self.outline.extend(points.map(rounded));
    }

    fn beside(&self, point: Wide, normal: Wide) -> Wide {
        point + normal * self.distance
    }

    fn arc(&mut self, e: &mut Evaluator<'_>, center: Wide, normals: [Wide; 2], angle: f64) -> Outcome<()> {
        let chords = (libm::ceil(self.chords_per_radian * angle.abs()) as usize).max(1);
        e.spend(chords * STEPS_PER_ARC_POINT)?;
        let mut radius = normals[0] * self.distance;
        for _ in 0..chords {
            self.add([center + radius]);
            radius = self.chord_rotation.rotate(radius);
        }
        self.add([self.beside(center, normals[1])]);
        Ok(())
    }

    /// The ends of a cut across `direction`, at the distance from `corner`. The first is on the line `side`.
    fn cut(&self, corner: Wide, direction: Wide, side: [Wide; 2]) -> [Wide; 2] {
        let middle = corner + direction * self.distance.abs();
        let across = [-direction.perp(), direction.perp()].map(|way| self.beside(middle, way));
        let end = meeting(across, side).unwrap_or(middle);
        [end, middle + (middle - end)]
    }

    fn corner(&mut self, e: &mut Evaluator<'_>, (before, after): (Edge, Edge)) -> Outcome<()> {
        let corner = after.from;
        let sine = before.normal.perp_dot(after.normal).clamp(-1.0, 1.0);
        let cosine = before.normal.dot(after.normal);
        if cosine > -STRAIGHT_COSINE && sine * self.distance < 0.0 {
            // On the inner side, the outline makes a loop through the corner, which the union removes.
            self.add([self.beside(corner, before.normal), corner, self.beside(corner, after.normal)]);
        } else if self.join == Join::Round {
            self.arc(e, corner, [before.normal, after.normal], libm::atan2(sine, cosine))?;
        } else if cosine > STRAIGHT_COSINE || self.join == Join::Miter && cosine > MITER_COSINE_MIN {
            self.add([corner + (before.normal + after.normal) * (self.distance / (cosine + 1.0))]);
        } else {
            let sum = before.normal.perp() - after.normal.perp();
            let direction = if sum.length() < LENGTH_MIN { Wide::new(0.0, 0.0) } else { sum * (1.0 / sum.length()) };
            let side = [before.from, corner].map(|point| self.beside(point, before.normal));
            self.add(self.cut(corner, direction, side));
        }
        Ok(())
    }

    /// Goes around the start of a line, and ends beside its first edge.
    fn cap(&mut self, e: &mut Evaluator<'_>, cap: Cap, Edge { from, normal }: Edge) -> Outcome<()> {
        match cap {
            Cap::Butt => self.add([self.beside(from, -normal), self.beside(from, normal)]),
            Cap::Round => self.arc(e, from, [-normal, normal], PI)?,
            Cap::Square => {
                let start = self.beside(from, normal);
                let [near, far] = self.cut(from, -normal.perp(), [start, self.beside(start, -normal.perp())]);
                self.add([far, near]);
            }
        }
        Ok(())
    }

    fn around_point(&mut self, e: &mut Evaluator<'_>, center: Wide) -> Outcome<()> {
        if self.join != Join::Round {
            let half = libm::ceil(self.distance);
            self.add(
                [(-half, -half), (half, -half), (half, half), (-half, half)].map(|(x, y)| center + Wide::new(x, y)),
            );
            return Ok(());
        }
        let mut chords = libm::ceil(self.chords_per_radian * 2.0 * PI) as usize;
        if chords <= 2 {
            chords = (PI * self.distance.sqrt()) as usize;
        }
        e.spend(chords * STEPS_PER_ARC_POINT)?;
        let step = rotation(TAU / chords as f64);
        let mut direction = Wide::new(1.0, 0.0);
        for _ in 0..chords {
            self.add([self.beside(center, direction)]);
            direction = step.rotate(direction);
        }
        Ok(())
    }

    fn along_ring(&mut self, e: &mut Evaluator<'_>, points: &[Wide]) -> Outcome<()> {
        let mut ring = Vec::from_iter(edges(points).map(Edge::new));
        ring.rotate_right(1);
        edges(&ring).try_for_each(|pair| self.corner(e, pair))
    }

    fn along_line(&mut self, e: &mut Evaluator<'_>, points: &[Wide], cap: Cap) -> Outcome<()> {
        let line = Vec::from_iter(edges(points).take(points.len() - 1).map(Edge::new));
        self.cap(e, cap, line[0])?;
        line.windows(2).try_for_each(|pair| self.corner(e, (pair[0], pair[1])))
    }

    fn trace(mut self, e: &mut Evaluator<'_>, path: &Path64, shape: Shape) -> Outcome<Paths64> {
        e.spend(STEPS_PER_CORNER * path.len())?;
        let points = Vec::from_iter(path.iter().copied().map(exact));
        let backwards = Vec::from_iter(points.iter().rev().copied());
        let mut outlines = Vec::new();
        match (shape, &points[..]) {
            (_, []) => {}
            (_, [_]) if self.distance < 1.0 => {}
            (_, [point]) => self.around_point(e, *point)?,
            (Shape::Polygon, _) => self.along_ring(e, &points)?,
            (Shape::Loop, [_, _]) => {
                let cap = if self.join == Join::Round { Cap::Round } else { Cap::Square };
                return self.trace(e, path, Shape::Line(cap));
            }
            (Shape::Loop, _) => {
                self.along_ring(e, &points)?;
                outlines.push(std::mem::take(&mut self.outline));
                self.along_ring(e, &backwards)?;
            }
            (Shape::Line(cap), _) => {
                self.along_line(e, &points, cap)?;
                self.along_line(e, &backwards, cap)?;
            }
        }
        outlines.push(self.outline);
        Ok(outlines)
    }
}

pub(crate) fn offset(
    e: &mut Evaluator<'_>,
    points: Vec<Vec2>,
    distance: f32,
    join: Join,
    shape: Shape,
) -> Outcome<Vec<Vec<Vec2>>> {
    if distance == 0.0 {
        return Ok(vec![points]);
    }
    check_range(distance)?;
    let mut path = scaled(&points, SCALE)?;
    path.dedup();
    if matches!(shape, Shape::Polygon | Shape::Loop) && path.len() > 1 && path.first() == path.last() {
        path.pop();
    }
    let area = if shape == Shape::Polygon { clipper2_rust::area(&path) } else { 0.0 };
    let distance = f64::from(distance) * SCALE;
    // Only a shape with an inside can shrink.
    let distance = if area == 0.0 { distance.abs() } else { distance * area.signum() };
    let outlines =
        if distance.abs() < 0.5 { vec![path] } else { Tracer::new(distance, join).trace(e, &path, shape)? };
    charge_sweep(e, &outlines)?;
    let mut clipper = Clipper64::new();
    clipper.set_reverse_solution(area < 0.0);
    clipper.add_subject(&outlines);
    let rule = if area < 0.0 { FillRule::Negative } else { FillRule::Positive };
    Ok(unscaled(&closed_paths(clipper, ClipType::Union, rule)?, SCALE))
}
