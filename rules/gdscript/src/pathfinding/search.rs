//! A*, for any space of numbered points.

use rustc_hash::FxHashMap;

use super::queue::{Entry, Queue};
use crate::run::{Evaluator, Outcome, Value};
use crate::tree::FunctionId;
use crate::types::Kind;

const STEPS_PER_SEARCH: usize = 40;
/// Each level of the queue adds a step.
const STEPS_PER_POINT: usize = 6;
const STEPS_PER_NEIGHBOR: usize = 1;
/// For a new or a cheaper way to a point.
const STEPS_PER_IMPROVEMENT: usize = 4;
/// A search starts with room for this many, because growing is most of the work of a short one.
const SHORT_SEARCH_POINTS: usize = 48;
/// The native stack of a search while it calls a script, in levels of a tree.
const HEIGHT: u32 = 8;

pub(crate) trait Space {
    /// What scripts call the point.
    fn id(&self, point: u32) -> Value;

    fn is_open(&self, point: u32) -> bool;

    /// Appends the open points that can follow `from`, in Godot's order. It charges for any other that it looks at.
    fn successors(&self, e: &mut Evaluator<'_>, from: u32, goal: u32, out: &mut Vec<u32>) -> Outcome<()>;

    /// The factor for the cost of entering a point.
    fn weight(&self, point: u32) -> f32;

    fn cost(&self, from: u32, to: u32) -> f32;

    fn estimate(&self, from: u32, goal: u32) -> f32;
}

/// The functions with which a script's subclass replaces those of the space.
pub(crate) struct Overrides {
    object: Value,
    cost: Option<FunctionId>,
    estimate: Option<FunctionId>,
    filter: Option<FunctionId>,
}

impl Overrides {
    pub(crate) fn of(e: &Evaluator<'_>, object: Value, filters: bool) -> Self {
        Self {
            object,
            cost: e.method_named(object, "_compute_cost"),
            estimate: e.method_named(object, "_estimate_cost"),
            filter: if filters { e.method_named(object, "_filter_neighbor") } else { None },
        }
    }
}

struct Visit {
    point: u32,
    previous: u32,
    cost: f32,
    /// The estimate from here to the goal.
    rest: f32,
    is_closed: bool,
}

pub(crate) struct Search<'a, S> {
    space: &'a S,
    overrides: Overrides,
    goal: u32,
    /// The first is the start.
    visits: Vec<Visit>,
    /// The index of each point's visit. Nothing iterates over it.
    indices: FxHashMap<u32, u32>,
    queue: Queue,
}

impl<'a, S: Space> Search<'a, S> {
    pub(crate) fn new(space: &'a S, overrides: Overrides, goal: u32) -> Self {
        Self { space, overrides, goal, visits: Vec::new(), indices: FxHashMap::default(), queue: Queue::default() }
    }

    /// The points from `start` to the goal, or none. A partial path ends at the point with the lowest estimate.
    pub(crate) fn path(mut self, e: &mut Evaluator<'_>, start: u32, allows_partial: bool) -> Outcome<Vec<u32>> {
        if !self.space.is_open(start) || !self.space.is_open(self.goal) && !allows_partial {
            return Ok(Vec::new());
        }
        if start == self.goal {
            return Ok(vec![start]);
        }
        e.spend(STEPS_PER_SEARCH)?;
        self.visits.reserve(SHORT_SEARCH_POINTS);
        self.indices.reserve(SHORT_SEARCH_POINTS);
        self.queue.reserve(SHORT_SEARCH_POINTS);
        let end = self.explore(e, start)?;
        if self.visits[end].point != self.goal && !allows_partial {
            return Ok(Vec::new());
        }
        let back = std::iter::successors(Some(end), |&at| (at > 0).then(|| self.visits[at].previous as usize));
        let mut path = Vec::from_iter(back.map(|at| self.visits[at].point));
        path.reverse();
        Ok(path)
    }

    /// Returns the visit of the goal, or else the one that came closest.
    fn explore(&mut self, e: &mut Evaluator<'_>, start: u32) -> Outcome<usize> {
        // Godot estimates twice here, which an override can notice.
        let total = self.estimate(e, start)?;
        let rest = self.estimate(e, start)?;
        self.visits.push(Visit { point: start, previous: 0, cost: 0.0, rest, is_closed: false });
        self.indices.insert(start, 0);
        self.queue.put(Entry { visit: 0, cost: 0.0, total });
        let mut closest = 0;
        let mut successors = Vec::new();
        while let Some(Entry { visit: at, .. }) = self.queue.take_best() {
            let Visit { point, cost, rest, .. } = self.visits[at as usize];
            if point == self.goal {
                return Ok(at as usize);
            }
            if (rest, cost) < (self.visits[closest].rest, self.visits[closest].cost) {
                closest = at as usize;
            }
            self.visits[at as usize].is_closed = true;
            self.space.successors(e, point, self.goal, &mut successors)?;
            e.spend(STEPS_PER_POINT + self.queue.depth() + successors.len() * STEPS_PER_NEIGHBOR)?;
            for next in successors.drain(..) {
                self.approach(e, at, next)?;
            }
        }
        Ok(closest)
    }

    /// Records the way to `point` through the visit `previous`, unless one that is as cheap is known.
    fn approach(&mut self, e: &mut Evaluator<'_>, previous: u32, point: u32) -> Outcome<()> {
        let known = self.indices.get(&point).map(|at| *at as usize);
        if known.is_some_and(|at| self.visits[at].is_closed) {
            return Ok(());
        }
        let from = &self.visits[previous as usize];
        if let Some(filter) = self.overrides.filter {
            let is_excluded = self.call(e, filter, [from.point, point])?;
            if e.is_true(is_excluded) {
                return Ok(());
            }
        }
        let length = match self.overrides.cost {
            Some(function) => self.call_for_cost(e, function, [from.point, point])?,
            None => self.space.cost(from.point, point),
        };
        let cost = from.cost + length * self.space.weight(point);
        if known.is_some_and(|at| cost >= self.visits[at].cost) {
            return Ok(());
        }
        e.spend(STEPS_PER_IMPROVEMENT)?;
        let total = cost + self.estimate(e, point)?;
        let visit = Visit { point, previous, cost, rest: total - cost, is_closed: false };
        let at = known.unwrap_or(self.visits.len());
        if known.is_some() {
            self.visits[at] = visit;
        } else {
            self.visits.push(visit);
            self.indices.insert(point, at as u32);
        }
        self.queue.put(Entry { visit: at as u32, cost, total });
        Ok(())
    }

    fn estimate(&self, e: &mut Evaluator<'_>, from: u32) -> Outcome<f32> {
        match self.overrides.estimate {
            Some(function) => self.call_for_cost(e, function, [from, self.goal]),
            None => Ok(self.space.estimate(from, self.goal)),
        }
    }

    fn call(&self, e: &mut Evaluator<'_>, function: FunctionId, points: [u32; 2]) -> Outcome {
        let ids = points.map(|point| self.space.id(point));
        e.descend(HEIGHT, |e| e.call_function(function, &[self.overrides.object], &ids))
    }

    fn call_for_cost(&self, e: &mut Evaluator<'_>, function: FunctionId, points: [u32; 2]) -> Outcome<f32> {
        let cost = self.call(e, function, points)?;
        Ok(e.convert(Kind::Float.into(), cost)?.number().unwrap_or_default() as f32)
    }
}
