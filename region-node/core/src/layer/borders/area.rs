//! Sets of points on the ground, made of rectangles.
//!
//! A rectangle includes its west and north sides only, like a region's area. Coordinates are compared and never
//! computed, so no union or difference leaves a gap by rounding. Equal sets have equal values.

use super::coded::coded_struct;
use crate::ground::boxes::Rect;

/// All of the ground. The state holds no infinite numbers.
pub(super) const EVERYWHERE: Rect = [[f32::MIN; 2], [f32::MAX; 2]];

/// Strips from west to east. Each differs from the one before it, and the last one is empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Area {
    strips: Vec<Strip>,
}

/// The ground from `west` up to the next strip.
#[derive(Clone, Debug, PartialEq)]
struct Strip {
    west: f32,
    /// From north to south, the lines at which the area begins and ends in turn.
    edges: Vec<f32>,
}

coded_struct!(Area { strips });
coded_struct!(Strip { west, edges });

fn covers(edges: &[f32], z: f32) -> bool {
    edges.partition_point(|edge| *edge <= z) % 2 == 1
}

fn ascending(lines: impl Iterator<Item = f32>) -> Vec<f32> {
    let mut lines = Vec::from_iter(lines);
    lines.sort_by(f32::total_cmp);
    lines.dedup();
    lines
}

pub(super) fn rect_contains([low, high]: Rect, point: [f32; 2]) -> bool {
    (0..2).all(|axis| (low[axis]..high[axis]).contains(&point[axis]))
}

impl Area {
    pub(super) fn is_empty(&self) -> bool {
        self.strips.is_empty()
    }

    pub(super) fn contains(&self, [x, z]: [f32; 2]) -> bool {
        covers(self.edges_at(x), z)
    }

    /// Its rectangles, from west to east. They do not overlap.
    pub(super) fn rects(&self) -> impl Iterator<Item = Rect> {
        self.strips.array_windows::<2>().flat_map(|[strip, next]| {
            strip.edges.as_chunks::<2>().0.iter().map(|[north, south]| [[strip.west, *north], [next.west, *south]])
        })
    }

    pub(super) fn union(&self, other: &Self) -> Self {
        self.combine(other, |here, there| here || there)
    }

    pub(super) fn intersection(&self, other: &Self) -> Self {
        self.combine(other, |here, there| here && there)
    }

    pub(super) fn without(&self, other: &Self) -> Self {
        self.combine(other, |here, there| here && !there)
    }

    fn edges_at(&self, x: f32) -> &[f32] {
        let begun = self.strips.partition_point(|strip| strip.west <= x);
        self.strips[..begun].last().map_or(&[], |strip| &strip.edges)
    }

    fn combine(&self, other: &Self, includes: fn(bool, bool) -> bool) -> Self {
        let mut strips: Vec<Strip> = Vec::new();
        for west in ascending(self.strips.iter().chain(&other.strips).map(|strip| strip.west)) {
            let (ours, theirs) = (self.edges_at(west), other.edges_at(west));
            let mut edges = Vec::new();
            for z in ascending(ours.iter().chain(theirs).copied()) {
                let is_inside = edges.len() % 2 == 1;
                if includes(covers(ours, z), covers(theirs, z)) != is_inside {
                    edges.push(z);
                }
            }
            if strips.last().map_or(!edges.is_empty(), |previous| previous.edges != edges) {
                strips.push(Strip { west, edges });
            }
        }
        Self { strips }
    }

    /// Joins halves, because adding one rectangle at a time would take quadratic time.
    fn of_all(rects: &[Rect]) -> Self {
        match rects {
            [] => Self::default(),
            [only] => Self::from(*only),
            _ => {
                let (first, second) = rects.split_at(rects.len() / 2);
                Self::of_all(first).union(&Self::of_all(second))
            }
        }
    }
}

impl From<Rect> for Area {
    fn from([[west, north], [east, south]]: Rect) -> Self {
        if west < east && north < south {
            Self { strips: vec![Strip { west, edges: vec![north, south] }, Strip { west: east, edges: Vec::new() }] }
        } else {
            Self::default()
        }
    }
}

impl FromIterator<Rect> for Area {
    fn from_iter<I: IntoIterator<Item = Rect>>(rects: I) -> Self {
        Self::of_all(&Vec::from_iter(rects))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::coded::Coded as _;
    use super::*;

    fn rects() -> impl Strategy<Value = Vec<Rect>> {
        let corner = || [0u8..8, 0u8..8].prop_map(|corner| corner.map(f32::from));
        prop::collection::vec([corner(), corner()], 0..12)
    }

    proptest! {
        #[test]
        fn an_area_is_the_set_of_its_points(first in rects(), second in rects()) {
            let (a, b) = (Area::from_iter(first.clone()), Area::from_iter(second.clone()));
            let (union, intersection, difference) = (a.union(&b), a.intersection(&b), a.without(&b));
            for point in (0..64u8).map(|at| [f32::from(at % 8), f32::from(at / 8)]) {
                let [in_a, in_b] = [&first, &second].map(|rects| rects.iter().any(|rect| rect_contains(*rect, point)));
                prop_assert_eq!(union.contains(point), in_a || in_b);
                prop_assert_eq!(intersection.contains(point), in_a && in_b);
                prop_assert_eq!(difference.contains(point), in_a && !in_b);
                prop_assert_eq!(a.rects().filter(|rect| rect_contains(*rect, point)).count(), usize::from(in_a));
            }
            prop_assert_eq!(&difference.union(&intersection), &a);
            prop_assert_eq!(Area::decode(&a.encode()), Ok(a));
        }
    }
}
