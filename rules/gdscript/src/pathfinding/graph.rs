//! The points and connections of an `AStar2D` or an `AStar3D`.
//!
//! Every collection has the order of Godot's, in which the last item takes the place of a removed one. Scripts see that
//! order, and it decides between equal paths.

use glam::Vec3;
use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;

use super::search::Space;
use crate::geometry::segments::closest_on_segment;
use crate::run::{Error, Evaluator, Outcome, Value};

/// Godot ignores whatever is farther away.
const DISTANCE_SQUARED_MAX: f32 = 1e20;
const CAPACITY_INITIAL: u64 = 16;
const CAPACITY_MIN: u64 = 4;
const POINTS_PER_STEP: usize = 4;

/// Points are numbered by us, so scripts cannot choose keys that collide.
type Set<T> = IndexSet<T, FxBuildHasher>;

#[derive(Clone, Default)]
pub(crate) struct Point {
    pub(crate) id: i64,
    /// In 2D, `z` is 0.
    pub(crate) position: Vec3,
    pub(crate) weight: f32,
    pub(crate) is_disabled: bool,
    pub(crate) successors: Set<u32>,
    /// The points that lead here, but to which this one does not lead.
    one_way_sources: Set<u32>,
}

impl Point {
    pub(crate) fn degree(&self) -> usize {
        self.successors.len() + self.one_way_sources.len()
    }
}

#[derive(Clone, Default)]
pub(crate) struct Graph {
    /// The number of the point with each id.
    pub(crate) numbers: IndexMap<i64, u32>,
    /// By number, including removed ones.
    pub(crate) points: Vec<Point>,
    /// Pairs that are connected in any direction, with the lower id first.
    pub(crate) segments: Set<[u32; 2]>,
    /// Where the search for an unused id starts.
    pub(crate) free_id: i64,
    pub(crate) filters_neighbors: bool,
    /// That of Godot's hash table, which scripts can read. `None` until it is first needed.
    capacity: Option<u64>,
    has_had_points: bool,
}

fn include(set: &mut Set<u32>, point: u32, is_included: bool) {
    if is_included {
        set.insert(point);
    } else {
        set.swap_remove(&point);
    }
}

impl Graph {
    pub(crate) fn number(&self, id: i64) -> Outcome<u32> {
        self.numbers.get(&id).copied().ok_or_else(|| Error::NoPoint(id.to_string()).into())
    }

    pub(crate) fn point(&self, id: i64) -> Outcome<&Point> {
        Ok(&self.points[self.number(id)? as usize])
    }

    pub(crate) fn point_mut(&mut self, id: i64) -> Outcome<&mut Point> {
        let number = self.number(id)?;
        Ok(&mut self.points[number as usize])
    }

    pub(crate) fn capacity(&self) -> u64 {
        self.capacity.unwrap_or(CAPACITY_INITIAL)
    }

    /// Nothing is allocated. The capacity can only shrink before the first point is added.
    pub(crate) fn reserve(&mut self, count: u32) {
        let least = if self.has_had_points { self.capacity() } else { CAPACITY_MIN };
        self.capacity = Some(u64::from(count).next_power_of_two().max(least));
    }

    /// Adds a point, or changes the one with this id. Returns whether it is new.
    pub(crate) fn put(&mut self, id: i64, position: Vec3, weight: f32) -> bool {
        let number = *self.numbers.entry(id).or_insert(self.points.len() as u32) as usize;
        let is_new = number == self.points.len();
        if is_new {
            self.points.push(Point { id, ..Point::default() });
            self.has_had_points = true;
            if self.numbers.len() as u64 > self.capacity() / 4 * 3 {
                self.capacity = Some(2 * self.capacity());
            }
        }
        self.points[number].position = position;
        self.points[number].weight = weight;
        is_new
    }

    pub(crate) fn remove(&mut self, number: u32) {
        let point = &self.points[number as usize];
        let id = point.id;
        for other in Vec::from_iter(point.successors.iter().chain(&point.one_way_sources).copied()) {
            self.link([number, other], [false, false]);
        }
        self.numbers.swap_remove(&id);
        self.free_id = id;
    }

    pub(crate) fn clear(&mut self) {
        let Self { filters_neighbors, capacity, has_had_points, .. } = *self;
        *self = Self { filters_neighbors, capacity, has_had_points, ..Self::default() };
    }

    /// Whether the first point leads to the second, and whether the second leads to the first.
    pub(crate) fn directions(&self, [a, b]: [u32; 2]) -> [bool; 2] {
        [[a, b], [b, a]].map(|[from, to]| self.points[from as usize].successors.contains(&to))
    }

    /// Sets the [directions](Self::directions) between two points.
    pub(crate) fn link(&mut self, [a, b]: [u32; 2], [forth, back]: [bool; 2]) {
        for (from, to, leads, returns) in [(a, b, forth, back), (b, a, back, forth)] {
            let point = &mut self.points[from as usize];
            include(&mut point.successors, to, leads);
            include(&mut point.one_way_sources, to, returns && !leads);
        }
        let segment = if self.points[a as usize].id < self.points[b as usize].id { [a, b] } else { [b, a] };
        self.segments.swap_remove(&segment);
        if forth || back {
            self.segments.insert(segment);
        }
    }

    /// The lowest id among the closest points.
    pub(crate) fn closest_point(&self, to: Vec3, includes_disabled: bool) -> Option<i64> {
        let mut best = (DISTANCE_SQUARED_MAX, None);
        for point in self.numbers.values().map(|number| &self.points[*number as usize]) {
            let candidate = (to.distance_squared(point.position), Some(point.id));
            if candidate < best && (includes_disabled || !point.is_disabled) {
                best = candidate;
            }
        }
        best.1
    }

    /// It is zero if no segment connects two enabled points.
    pub(crate) fn closest_position(&self, to: Vec3) -> Vec3 {
        let mut best = Vec3::ZERO;
        let mut least = DISTANCE_SQUARED_MAX;
        for [a, b] in self.segments.iter().map(|segment| segment.map(|number| &self.points[number as usize])) {
            let position = closest_on_segment(to, a.position, b.position);
            if to.distance_squared(position) < least && !a.is_disabled && !b.is_disabled {
                best = position;
                least = to.distance_squared(position);
            }
        }
        best
    }
}

impl Space for Graph {
    fn id(&self, point: u32) -> Value {
        Value::Int(self.points[point as usize].id)
    }

    fn is_open(&self, point: u32) -> bool {
        !self.points[point as usize].is_disabled
    }

    fn successors(&self, e: &mut Evaluator<'_>, from: u32, _goal: u32, out: &mut Vec<u32>) -> Outcome<()> {
        let all = &self.points[from as usize].successors;
        e.spend(all.len() / POINTS_PER_STEP)?;
        out.extend(all.iter().filter(|point| self.is_open(**point)));
        Ok(())
    }

    fn weight(&self, point: u32) -> f32 {
        self.points[point as usize].weight
    }

    fn cost(&self, from: u32, to: u32) -> f32 {
        self.points[from as usize].position.distance(self.points[to as usize].position)
    }

    fn estimate(&self, from: u32, goal: u32) -> f32 {
        self.cost(from, goal)
    }
}
