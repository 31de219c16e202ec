//! Finds paths by trying short walks with the step itself. A path has no jumps and no falls.
//!
//! Two A* searches take turns, one from each end. They cross open ground on a coarse grid. A walk that is stopped or
//! deflected starts a fine grid, which follows that wall or ledge and so finds its doors and stairs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::pin::pin;

use marchland_types::exact::Exact;

use super::face::{Point, dot, minus};
use super::paced::{Allowance, Outcome, resume};
use super::step::{Figure, Phase, STRIDE};
use super::{Block, Level};

/// The shifts that one search may try.
pub const SEARCH_MAX: u32 = 100_000;
const COARSE_M: f64 = 2.0;
const FINE_M: f64 = 0.5;
/// A walker that is this near to a corner is put on it.
const CLOSE_M: f64 = 0.04;
/// Overestimating the rest of the way saves most of the work. Straightening removes most of the detours.
const GREED: f64 = 2.0;
/// How far a path may lead a walker's centre beyond a ledge, as a share of its radius.
const OVERHANG: f64 = 0.75;

/// How near a node is to an obstacle.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Room {
    Touching,
    Near,
    Leaving,
    Open,
}

type Cell = [i32; 2];

#[derive(Clone, Copy)]
struct Node {
    at: Point,
    parent: Option<usize>,
    length: f64,
    /// The end that it was reached from.
    side: usize,
}

/// An untried walk: its priority, its first node, and its target.
type Walk = Reverse<(u64, usize, Room, Cell)>;

struct Search<'a> {
    level: &'a Level,
    body: Figure<'a>,
    ends: [Point; 2],
    nodes: Vec<Node>,
    /// One node for each storey.
    visited: BTreeMap<(Cell, Room), Vec<usize>>,
    untried: [BinaryHeap<Walk>; 2],
    shifts: u32,
    /// Each shift reads all blocks, so it counts several times if there are many.
    shift_cost: u32,
    limit: u32,
    allowance: &'a Allowance,
}

fn apart(a: Point, b: Point) -> f64 {
    dot(minus(a, b), minus(a, b)).sqrt()
}

fn beside(a: Point, b: Point) -> f64 {
    apart(a, [b[0], a[1], b[2]])
}

impl Room {
    fn grid_m(self) -> f64 {
        if self == Self::Open { COARSE_M } else { FINE_M }
    }

    fn cell(self, [x, _, z]: Point) -> Cell {
        [(x / self.grid_m()).round() as i32, (z / self.grid_m()).round() as i32]
    }

    fn centre(self, [x, z]: Cell, y: f64) -> Point {
        [f64::from(x) * self.grid_m(), y, f64::from(z) * self.grid_m()]
    }
}

impl Level {
    /// The corners of a path from a standing body to the floor near a target, and the shifts that the search has tried.
    /// It gives up at `limit`.
    #[must_use]
    pub fn path(&self, from: [f32; 3], to: [f32; 3], blocks: &[Block], limit: u32) -> (Option<Vec<[f32; 3]>>, u32) {
        let allowance = Allowance(u32::MAX.into());
        resume(pin!(self.search([from, to], blocks, limit, &allowance))).unwrap_or_default()
    }

    pub(super) async fn search(
        &self,
        [from, to]: [[f32; 3]; 2],
        blocks: &[Block],
        limit: u32,
        allowance: &Allowance,
    ) -> Outcome {
        let Some(to) = self.floor_near(to, blocks) else { return (None, 0) };
        let ends = [self.feet(from), self.feet(to)];
        let body = Figure::new(self, ends[0], blocks);
        let mut search = Search {
            level: self,
            body,
            ends,
            nodes: Vec::new(),
            visited: BTreeMap::new(),
            untried: Default::default(),
            allowance,
            shifts: 0,
            shift_cost: 1 + blocks.len() as u32 / 256,
            limit,
        };
        let corners =
            if search.connects(ends[0], ends[1], false).await { Some(vec![ends[1]]) } else { search.run().await };
        (corners.map(|corners| corners.into_iter().map(|at| self.position(at)).collect()), search.shifts)
    }

    /// The next place on the way to a corner of a path, or `None` if that is blocked. A walker that goes from each such
    /// place to the next repeats the search exactly, at any speed.
    pub(crate) fn stride(&self, from: [f32; 3], corner: [f32; 3], blocks: &[Block]) -> Option<[f32; 3]> {
        let (mut body, to) = (Figure::new(self, self.feet(from), blocks), self.feet(corner));
        if !self.has_reached(body.feet, to) {
            self.stride_towards(&mut body, to)?;
        }
        Some(if self.has_reached(body.feet, to) { corner } else { self.position(body.feet) })
    }

    /// Returns whether the stride was straight, or `None` if it falls or gets nowhere.
    fn stride_towards(&self, body: &mut Figure<'_>, to: Point) -> Option<bool> {
        let from = body.feet;
        self.shift_towards(body, to, STRIDE).or_else(|| {
            // A whole stride can skip two of very steep stairs, which is a fall.
            body.feet = from;
            if body.phase == Phase::Standing { None } else { self.shift_towards(body, to, STRIDE / 3.0) }
        })
    }

    fn shift_towards(&self, body: &mut Figure<'_>, to: Point, stride: f64) -> Option<bool> {
        let (from, left) = (body.feet, beside(body.feet, to));
        let share = (stride * self.radius / left).exact_min(1.0);
        let by = [(to[0] - from[0]) * share, 0.0, (to[2] - from[2]) * share];
        body.phase = Phase::Standing;
        let stands = body.shift(by) && body.phase == Phase::Standing && (!self.is_capsule() || body.can_return(from));
        let is_nearer = beside(body.feet, to) < left - CLOSE_M / 2.0 || self.has_reached(body.feet, to);
        (stands && is_nearer).then(|| beside(minus(body.feet, from), by) < 0.001_5)
    }

    fn is_same_storey(&self, a: Point, b: Point) -> bool {
        (a[1] - b[1]).abs() < self.height / 2.0
    }

    fn has_reached(&self, at: Point, to: Point) -> bool {
        beside(at, to) < CLOSE_M && self.is_same_storey(at, to)
    }
}

impl Search<'_> {
    /// Returns where a walk ends, and whether it was straight and complete.
    async fn walk(&mut self, from: Point, to: Point, may_slide: bool) -> (Point, bool) {
        let (body, overhang, mut is_straight) = (&mut self.body, OVERHANG * self.level.radius, true);
        body.feet = from;
        while beside(body.feet, to) >= CLOSE_M && (is_straight || may_slide) {
            let before = body.feet;
            self.shifts += self.shift_cost;
            self.allowance.reaches(self.shifts).await;
            let stride = self.level.stride_towards(body, to);
            if self.shifts >= self.limit {
                return (before, false);
            }
            // The ends may be anywhere, and only its rim carries a walker on steep stairs.
            let climbs = (body.feet[1] - before[1]).abs() > self.level.radius / 2.0;
            let is_at_end = || self.ends.iter().any(|end| apart(*end, body.feet) < self.level.radius);
            match stride {
                Some(stride) if body.overhang_sq() <= overhang * overhang || climbs || is_at_end() => {
                    is_straight &= stride;
                }
                Some(_) | None => return (before, false),
            }
        }
        (body.feet, is_straight)
    }

    async fn connects(&mut self, from: Point, to: Point, may_slide: bool) -> bool {
        self.level.has_reached(self.walk(from, to, may_slide).await.0, to)
    }

    /// A walker goes towards the target, and aims at the end of a slide instead of at its cell.
    async fn passes(&mut self, side: usize, inner: Point, outer: Point) -> bool {
        let [from, to] = if side == 0 { [inner, outer] } else { [outer, inner] };
        self.connects(from, to, true).await
    }

    fn known(&self, room: Room, at: Point, side: usize) -> Option<usize> {
        let mut nodes = self.visited.get(&(room.cell(at), room))?.iter().copied();
        nodes.find(|it| self.nodes[*it].side == side && self.level.is_same_storey(self.nodes[*it].at, at))
    }

    async fn run(&mut self) -> Option<Vec<Point>> {
        for side in 0..2 {
            self.add(Node { at: self.ends[side], parent: None, length: 0.0, side }, Room::Touching);
        }
        let mut side = 0;
        while self.shifts < self.limit {
            // An end that has nothing left to try is enclosed.
            let Reverse((_, parent, room, cell)) = self.untried[side].pop()?;
            let from = self.nodes[parent];
            let target = room.centre(cell, from.at[1]);
            if self.known(room, target, side).is_some() {
                continue;
            }
            let (at, is_straight) = self.walk(from.at, target, room != Room::Open).await;
            let (mut at, mut room) = if is_straight { (room.centre(cell, at[1]), room) } else { (at, Room::Touching) };
            if (side == 1 || !is_straight)
                && self.known(room, at, side).is_none()
                && !self.passes(side, from.at, at).await
            {
                (at, room) = (from.at, Room::Touching);
            }
            if self.known(room, at, side).is_none() {
                self.add(Node { at, parent: Some(parent), length: from.length + apart(from.at, at), side }, room);
                let other_end = (apart(at, self.ends[1 - side]) < COARSE_M).then_some(1 - side);
                let other = self.known(room, at, 1 - side).or(other_end).map(|it| (it, self.nodes[it].at));
                if let Some((other, there)) = other
                    && self.passes(side, at, there).await
                {
                    let own = self.nodes.len() - 1;
                    return Some(self.straightened(if side == 0 { [own, other] } else { [other, own] }).await);
                }
            }
            side = 1 - side;
        }
        None
    }

    fn add(&mut self, node @ Node { at, parent, length, side }: Node, room: Room) {
        let index = self.nodes.len();
        self.nodes.push(node);
        self.visited.entry((room.cell(at), room)).or_default().push(index);
        let mut plan = |room: Room, cell: Cell| {
            let to = room.centre(cell, at[1]);
            let priority = length + apart(at, to) + GREED * apart(to, self.ends[1 - side]);
            if cell[1] == 0 || !self.level.is_side_view {
                self.untried[side].push(Reverse((priority.to_bits(), index, room, cell)));
            }
        };
        let next = match room {
            Room::Touching => Room::Near,
            Room::Near => Room::Leaving,
            Room::Leaving => {
                let by = minus(at, self.nodes[parent.unwrap_or(index)].at);
                return plan(Room::Open, Room::Open.cell([at[0] + 2.0 * by[0], 0.0, at[2] + 2.0 * by[2]]));
            }
            Room::Open => Room::Open,
        };
        let [x, z] = next.cell(at);
        (0..9)
            .filter(|it| *it != 4 || room == Room::Touching)
            .for_each(|it| plan(next, [x + it % 3 - 1, z + it / 3 - 1]));
    }

    /// Joins the two halves, and leaves out the nodes that a straight walk can skip.
    async fn straightened(&mut self, meeting: [usize; 2]) -> Vec<Point> {
        let [mut all, rest] = meeting.map(|last| {
            Vec::from_iter(std::iter::successors(Some(last), |it| self.nodes[*it].parent).map(|it| self.nodes[it].at))
        });
        all.reverse();
        all.extend(rest);
        let (mut corners, mut from, last) = (Vec::new(), 0, all.len() - 1);
        while from < last {
            let mut to = from + 1;
            while to < last && self.connects(all[from], all[(2 * to - from).min(last)], false).await {
                to = (2 * to - from).min(last);
            }
            corners.push(all[to]);
            from = to;
        }
        corners
    }
}
