//! Turns rectangles, ellipses, polygons and polylines into solid cells.
//!
//! A cell is solid if a shape covers its centre. Where a shape passes between two neighbouring centres without covering
//! either, the cell that holds that part of it is solid too. So an imprecise edge does not block the next cell, and
//! a thin wall has no gaps.

use std::sync::Arc;

use marchland_region_core::Exact;
use roxmltree::Node;

use crate::fault::Lack;
use crate::values::shortened;

/// Corners of the polygon that stands in for an ellipse.
const ELLIPSE_CORNERS: u32 = 32;
/// Work for all shapes of a map, in cells: as much as its tile layers may take.
const WORK_MAX: u64 = 68_000_000;
/// A corner, or a crossing of a line of centres, is stored and sorted. It counts as this many cells.
const POINT_WORK: u64 = 8;

pub(crate) type Point = [f64; 2];

/// The kind of an object, with the corners of a polygon or polyline relative to the object's position.
#[derive(Clone, Debug)]
pub(crate) enum Form {
    Ellipse,
    Point,
    Text,
    Corners { points: Arc<[Point]>, is_closed: bool },
}

impl Form {
    /// `None` for a rectangle or a tile.
    pub(crate) fn read(object: Node<'_, '_>) -> Result<Option<Self>, Lack> {
        for child in object.children() {
            return Ok(Some(match child.tag_name().name() {
                "ellipse" => Self::Ellipse,
                "point" => Self::Point,
                "text" => Self::Text,
                tag @ ("polygon" | "polyline") => Self::Corners { points: points(child)?, is_closed: tag == "polygon" },
                _ => continue,
            }));
        }
        Ok(None)
    }
}

fn points(shape: Node<'_, '_>) -> Result<Arc<[Point]>, Lack> {
    let number = |text: &str| text.parse().ok().filter(|number: &f64| number.abs() < 1e9);
    let point = |pair: &str| {
        let point = pair.split_once(',').and_then(|(x, y)| Some([number(x)?, number(y)?]));
        let element = || shape.tag_name().name().to_owned();
        point.ok_or_else(|| Lack::Number {
            element: element(),
            attribute: "points",
            found: format!("{:?}", shortened(pair)),
        })
    };
    shape.attribute("points").unwrap_or_default().split_ascii_whitespace().map(point).collect()
}

/// A polygon, or a line that has no inside.
#[derive(Clone, Debug)]
pub(crate) struct Outline {
    pub(crate) points: Vec<Point>,
    pub(crate) is_closed: bool,
    /// A tile's collision shape has that property. Only a side view uses it.
    pub(crate) is_one_way: bool,
}

impl Outline {
    /// The outline of an object at the origin. `None` for a point, a text, or a rectangle without a size.
    pub(crate) fn of(form: Option<&Form>, [width, height]: Point) -> Option<Self> {
        let on_ellipse = |corner| {
            // Not the processor's own function, so that every replica gets the same bits.
            let (sine, cosine) = libm::sincos(std::f64::consts::TAU * f64::from(corner) / f64::from(ELLIPSE_CORNERS));
            [(1.0 + cosine) * width / 2.0, (1.0 + sine) * height / 2.0]
        };
        let (points, is_closed) = match form {
            Some(Form::Corners { points, is_closed }) => (points.to_vec(), *is_closed),
            Some(Form::Point | Form::Text) => return None,
            None | Some(Form::Ellipse) if width == 0.0 && height == 0.0 => return None,
            Some(Form::Ellipse) => ((0..ELLIPSE_CORNERS).map(on_ellipse).collect(), true),
            None => (vec![[0.0, 0.0], [width, 0.0], [width, height], [0.0, height]], true),
        };
        Some(Self { points, is_closed, is_one_way: false })
    }

    /// A shape that covers only the cell that it lies in.
    pub(crate) fn dot() -> Self {
        Self { points: vec![[0.0; 2]], is_closed: false, is_one_way: false }
    }

    pub(crate) fn map(&self, moved: impl Fn(Point) -> Point) -> Self {
        Self { points: self.points.iter().copied().map(moved).collect(), ..*self }
    }

    pub(crate) fn edges(&self) -> impl Iterator<Item = [Point; 2]> {
        let closing = self.points.last().zip(self.points.first()).filter(|_| self.is_closed);
        self.points.windows(2).map(|pair| [pair[0], pair[1]]).chain(closing.map(|(last, first)| [*last, *first]))
    }
}

/// The shape of an object. Its corners are computed on demand, because many objects can share one large template.
#[derive(Clone, Debug)]
pub struct Shape {
    pub(crate) form: Option<Form>,
    pub(crate) size_px: Point,
    pub(crate) degrees: f64,
    pub(crate) m_per_px: Point,
}

impl Shape {
    /// A rectangle with these sides, in metres.
    #[must_use]
    pub fn rectangle(size_m: [f32; 2]) -> Self {
        Self { form: None, size_px: size_m.map(f64::from), degrees: 0.0, m_per_px: [1.0; 2] }
    }

    /// A polygon with these corners, in metres.
    #[must_use]
    pub fn polygon(corners: &[[f32; 2]]) -> Self {
        let points = corners.iter().map(|corner| corner.map(f64::from)).collect();
        Self { form: Some(Form::Corners { points, is_closed: true }), ..Self::rectangle([0.0; 2]) }
    }

    /// Its outline, in metres from [`MapObject::at`](crate::MapObject::at). It has at least two points. If the shape
    /// has an inside, the last point is the first again.
    #[must_use]
    pub fn outline(&self) -> Vec<[f32; 2]> {
        let outline = Outline::of(self.form.as_ref(), self.size_px).filter(|outline| outline.points.len() > 1);
        let Some(Outline { points, is_closed, .. }) = outline else { return vec![[0.0; 2]; 2] };
        let in_metres = |point: &Point| {
            let turned = rotated([0, 1].map(|axis| point[axis] - self.size_px[axis] / 2.0), self.degrees);
            [0, 1].map(|axis| (turned[axis] * self.m_per_px[axis]) as f32)
        };
        points.iter().chain(points.first().filter(|_| is_closed)).map(in_metres).collect()
    }
}

/// Rotates a point clockwise around the origin.
pub(crate) fn rotated([x, y]: Point, degrees: f64) -> Point {
    if degrees == 0.0 {
        return [x, y];
    }
    // Not the processor's own function, so that every replica gets the same bits.
    let (sine, cosine) = libm::sincos(degrees.to_radians());
    [x * cosine - y * sine, x * sine + y * cosine]
}

/// Finds the cells under shapes. It counts its work, because a short file can describe any number of huge shapes.
#[derive(Default)]
pub(crate) struct Raster {
    work: u64,
}

impl Raster {
    pub(crate) fn spend(&mut self, cells: u64) -> Result<(), Lack> {
        self.work = self.work.saturating_add(cells);
        if self.work > WORK_MAX { Err(Lack::TooManyShapes(WORK_MAX / 1_000_000)) } else { Ok(()) }
    }

    /// Calls `mark` for each cell under a shape, perhaps more than once. The shape is measured in cells. Cells outside
    /// the half-open rectangle `within` may be left out.
    pub(crate) fn cover(
        &mut self,
        shape: &Outline,
        within: [[i64; 2]; 2],
        mut mark: impl FnMut([i64; 2]),
    ) -> Result<(), Lack> {
        self.spend(POINT_WORK * shape.points.len() as u64)?;
        // The cells along an axis whose centres lie in the half-open range, and those of them that are wanted.
        let centres = |low: f64, high: f64| [low, high].map(|at| (at - 0.5).ceil() as i64);
        let wanted = |axis: usize, [first, end]: [i64; 2]| first.max(within[0][axis])..end.min(within[1][axis]);
        let mut is_small = true;
        for (along, across) in [(0, 1), (1, 0)] {
            let mut crossings = Vec::new();
            for [from, to] in shape.edges() {
                let all = centres(from[across].exact_min(to[across]), from[across].exact_max(to[across]));
                is_small &= all[0] == all[1];
                let lines = wanted(across, all);
                self.spend(POINT_WORK * (lines.end - lines.start).max(0) as u64)?;
                let slope = (to[along] - from[along]) / (to[across] - from[across]);
                crossings.extend(lines.map(|line| (line, from[along] + (line as f64 + 0.5 - from[across]) * slope)));
            }
            crossings.sort_unstable_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)));
            // A closed shape crosses every line an even number of times.
            for span in crossings.chunks(if shape.is_closed { 2 } else { 1 }) {
                let ((line, low), high) = (span[0], span[span.len() - 1].1);
                let cell = |at| if along == 0 { [at, line] } else { [line, at] };
                match centres(low, high) {
                    [first, end] if first == end => mark(cell(f64::midpoint(low, high).floor() as i64)),
                    covered if along == 0 => {
                        let cells = wanted(along, covered);
                        self.spend((cells.end - cells.start).max(0) as u64)?;
                        cells.map(cell).for_each(&mut mark);
                    }
                    _ => {}
                }
            }
        }
        if is_small && !shape.points.is_empty() {
            let mean =
                |axis: usize| shape.points.iter().map(|point| point[axis]).sum::<f64>() / shape.points.len() as f64;
            mark([0, 1].map(|axis| mean(axis).floor() as i64));
        }
        Ok(())
    }
}
