//! Walking, sight and paths among rectangles that stand on any ground. The clients repeat [`Obstacles::walk`].

use marchland_types::exact::Exact;

use super::boxes::{Boxes, Rect, around};
use super::tiles::GAP_M;
use super::{Ground, LayeredGround, WALKER_RADIUS_M};

/// The walls that rules have placed in a region and near it. See [`World::obstacles`](crate::World::obstacles).
#[derive(Debug, Default)]
pub struct Obstacles(Boxes<[f32; 2]>);

impl Obstacles {
    /// Each has the heights of its underside and top, which only a 3D level uses.
    pub(crate) fn new(walls: impl Iterator<Item = (Rect, [f32; 2])>) -> Self {
        Self(walls.collect())
    }

    pub(crate) fn boxes(&self, area: Rect) -> impl Iterator<Item = [[f32; 3]; 2]> {
        self.0.within(area).map(|(rect, heights)| [0, 1].map(|side| [rect[side][0], heights[side], rect[side][1]]))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn within(&self, area: Rect) -> impl Iterator<Item = Rect> {
        self.0.within(area).map(|(rect, _)| *rect)
    }

    /// The areas near a line that a walker's centre cannot enter.
    fn grown(&self, line: [[f32; 2]; 2]) -> impl Iterator<Item = Rect> {
        self.within(around(line, 2.0 * WALKER_RADIUS_M)).map(|rect| around(rect, WALKER_RADIUS_M))
    }

    fn covering(&self, at: [f32; 2]) -> Option<Rect> {
        self.grown([at; 2]).find(|rect| super::boxes::overlap(*rect, [at; 2]))
    }

    /// Whether a walker at this place touches none of them.
    #[must_use]
    pub fn is_free(&self, at: [f32; 2]) -> bool {
        self.covering(at).is_none()
    }

    /// Like [`Ground::walk`]. An obstacle that the walker already stands in does not stop it.
    #[inline]
    #[must_use]
    pub fn walk(&self, ground: &impl Ground, from: [f32; 2], by: [f32; 2]) -> [f32; 2] {
        self.walk_on(&LayeredGround::plain(ground), from, by)
    }

    /// The same among cells.
    #[inline]
    pub(crate) fn walk_on(&self, ground: &LayeredGround<'_, impl Ground>, from: [f32; 2], by: [f32; 2]) -> [f32; 2] {
        if self.is_empty() || self.grown([from, [from[0] + by[0], from[1] + by[1]]]).next().is_none() {
            return ground.walk(from, by);
        }
        let turn = self.stop(from, ground.walk(from, [by[0], 0.0]), 0);
        self.stop(turn, ground.walk(turn, [0.0, by[1]]), 1)
    }

    fn stop(&self, from: [f32; 2], mut to: [f32; 2], axis: usize) -> [f32; 2] {
        let other = 1 - axis;
        let is_in_lane = |[low, high]: &Rect| low[other] < from[other] && from[other] < high[other];
        for [low, high] in self.grown([from, to]).filter(is_in_lane) {
            if from[axis] <= low[axis] && to[axis] > low[axis] {
                to[axis] = from[axis].exact_max(low[axis] - GAP_M);
            } else if from[axis] >= high[axis] && to[axis] < high[axis] {
                to[axis] = from[axis].exact_min(high[axis] + GAP_M);
            }
        }
        to
    }

    /// For a walker that stands in an obstacle, the nearest side of it that is free and can be walked to.
    pub(crate) fn way_out(&self, ground: &LayeredGround<'_, impl Ground>, at: [f32; 2]) -> Option<[f32; 2]> {
        let [low, high] = around(self.covering(at)?, 2.0 * GAP_M);
        let steps = [[low[0] - at[0], 0.0], [high[0] - at[0], 0.0], [0.0, low[1] - at[1]], [0.0, high[1] - at[1]]];
        let length = |to: &[f32; 2]| (to[0] - at[0]).abs() + (to[1] - at[1]).abs();
        let exits = steps.into_iter().map(|by| self.walk_on(ground, at, by)).filter(|to| self.is_free(*to));
        exits.min_by(|a, b| length(a).total_cmp(&length(b)))
    }

    /// Like [`Ground::sight`], for the obstacles alone.
    #[must_use]
    pub fn sight(&self, from: [f32; 2], to: [f32; 2]) -> f32 {
        self.within(around([from, to], GAP_M)).filter_map(|rect| entry(rect, from, to)).fold(1.0, f32::exact_min)
    }

    /// Whether a walker on a straight line touches none of them.
    pub(super) fn is_clear(&self, from: [f32; 2], to: [f32; 2]) -> bool {
        self.grown([from, to]).all(|rect| entry(rect, from, to).is_none())
    }

    /// Whether [`Obstacles::way`] would look for a path over tiles.
    pub(crate) fn needs_tiles(&self, ground: &impl Ground, from: [f32; 2], to: [f32; 2], within_m: f32) -> bool {
        (ground.has_tile_paths() || self.affect_way(ground, from, to, within_m))
            && self.way_out(&LayeredGround::plain(ground), from).is_none()
    }

    fn affect_way(&self, ground: &impl Ground, from: [f32; 2], to: [f32; 2], within_m: f32) -> bool {
        let is_open = ground.tiles().is_none() && self.is_clear(from, to);
        !is_open && self.within(around([from; 2], within_m)).next().is_some()
    }

    /// Like [`Ground::way`]. A path avoids every tile that an obstacle reaches into.
    #[must_use]
    pub fn way(&self, ground: &impl Ground, from: [f32; 2], to: [f32; 2], within_m: f32) -> Option<[f32; 2]> {
        if let exit @ Some(_) = self.way_out(&LayeredGround::plain(ground), from) {
            return exit;
        }
        if !self.affect_way(ground, from, to, within_m) {
            return ground.way(from, to, within_m);
        }
        super::way::next(ground, self, from, to, within_m)
    }
}

/// The share of a line at which it enters a rectangle, by the slab method.
fn entry([low, high]: Rect, from: [f32; 2], to: [f32; 2]) -> Option<f32> {
    let (mut enters, mut leaves) = (0.0_f32, 1.0_f32);
    for axis in 0..2 {
        let by = to[axis] - from[axis];
        if by != 0.0 {
            let [a, b] = [low, high].map(|side| (side[axis] - from[axis]) / by);
            (enters, leaves) = (enters.exact_max(a.exact_min(b)), leaves.exact_min(a.exact_max(b)));
        } else if from[axis] < low[axis] || from[axis] > high[axis] {
            return None;
        }
    }
    (enters <= leaves).then_some(enters)
}
