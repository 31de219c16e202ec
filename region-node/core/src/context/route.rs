//! Walks entities along paths in a level.
//!
//! A search is too expensive to repeat in every tick, so each entity stores its path. `search_queue.rs` rations them.

use marchland_types::EntityId;
use marchland_types::behaviour::is_bare;

use super::Context;
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::game::Game;
use crate::level::{Block, Pose, SEARCH_MAX, distance};

/// The average work that the searches of a region may take.
const SHIFTS_PER_MS: u32 = 50;
/// A search of this size covers a straight chase.
pub(super) const QUICK_SHIFTS: u32 = 128;
pub(super) const SEARCH_EVERY_MS: u64 = 250;
const CORNERS_MAX: usize = 512;
/// Doors farther than this from an entity, beyond the distance of its target, are ignored.
const DETOUR_M: f32 = 50.0;

/// The outcome of a step towards a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Walk {
    /// The entity is on its way.
    Walking,
    /// It stands on its target.
    Arrived,
    /// No path was found, so it did not move. On a map without gravity, a path stays within 50 m.
    NoPath,
}

/// In a level, an entity gets one when it first walks or is launched. From then on it falls when it has no floor. On a
/// map, `tile_route.rs` uses it.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Route {
    pub(super) target: [f32; 3],
    /// Where the last step ended. If anything else moves the entity, the path is void.
    pub(super) at: [f32; 3],
    /// The end of the stride that it is taking.
    pub(super) stride: [f32; 3],
    /// The next one is last. It is empty while a search is postponed, or if there is no path.
    pub(super) corners: Vec<[f32; 3]>,
    pub(super) is_blocked: bool,
    /// The earliest time for another search for much the same target.
    pub(super) due_ms: u64,
}

fn cost_ms(shifts: u32) -> u64 {
    (shifts.saturating_sub(QUICK_SHIFTS) / SHIFTS_PER_MS).into()
}

impl Route {
    /// The end of the stride that an entity at this position is in the middle of.
    pub(crate) fn stride_from(&self, position: [f32; 3]) -> Option<[f32; 3]> {
        (position == self.at && position != self.stride).then_some(self.stride)
    }

    pub(super) fn set_path(&mut self, path: Option<Vec<[f32; 3]>>, target: [f32; 3], shifts: u32, now_ms: u64) {
        self.corners = path.filter(|path| path.len() <= CORNERS_MAX).into_iter().flatten().rev().collect();
        self.target = target;
        self.is_blocked = self.corners.is_empty();
        self.due_ms = now_ms + SEARCH_EVERY_MS + 4 * cost_ms(shifts);
    }
}

impl Component for Route {
    const TAG: u32 = 1_000_008;
    const NAME: &'static str = "MarchlandRoute";

    fn put(&self, out: &mut Writer) {
        out.bool(self.is_blocked);
        out.u64(self.due_ms);
        out.count(self.corners.len());
        [self.target, self.at, self.stride].iter().chain(&self.corners).flatten().for_each(|part| out.f32(*part));
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let (is_blocked, due_ms, count) = (input.bool()?, input.u64()?, input.count(12)?);
        let mut point = || Ok([input.f32()?, input.f32()?, input.f32()?]);
        let (target, at, stride) = (point()?, point()?, point()?);
        Ok(Self {
            target,
            at,
            stride,
            corners: (0..count).map(|_| point()).collect::<Result<_, _>>()?,
            is_blocked,
            due_ms,
        })
    }
}

/// A resource: the region time at which all searches so far are paid for.
#[derive(Clone, Default)]
pub(crate) struct Searches(u64);

impl Component for Searches {
    const TAG: u32 = 1_000_008;
    const NAME: &'static str = "MarchlandSearches";

    fn put(&self, out: &mut Writer) {
        out.u64(self.0);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        input.u64().map(Self)
    }
}

impl<G: Game> Context<'_, G> {
    /// Walks up to `reach_m` along a path to the floor below a target. `None` outside a level, or without the entity.
    pub fn follow_path(&mut self, entity: EntityId, target: [f32; 3], reach_m: f32) -> Option<Walk> {
        let (level, pose) = (self.world.level.clone()?, self.pose(entity)?);
        if !level.contains(target) {
            return Some(Walk::NoPath);
        }
        let known = self.get::<Route>(entity).filter(|route| route.at == pose.position).cloned();
        // A stride cuts corners a little, so only its end is clear of all doors.
        let position = known.as_ref().map_or(pose.position, |route| route.stride);
        let exit = self.way_out(Pose { position, ..pose });
        let pose = exit.or_else(|| if known.is_some() { Some(pose) } else { self.slid(entity, [0.0; 2]) })?;
        if pose.rise.is_some() || exit.is_some() || self.is_dashing(entity) {
            return self.put_pose(entity, pose).then_some(Walk::Walking);
        }
        let (at, now_ms) = (pose.position, self.now_ms());
        let mut route = known.unwrap_or(Route { at, stride: at, due_ms: now_ms, ..Route::default() });
        let (moved_m, slack_m, is_due) =
            (distance(route.target, target), distance(at, target) / 10.0, now_ms >= route.due_ms);
        let is_stale = match route.corners[..] {
            [] => is_due || !route.is_blocked,
            [end] if end == at => moved_m > 0.0,
            _ => is_due && moved_m > slack_m,
        };
        if is_stale || moved_m > slack_m + 2.0 {
            if is_bare(self.behaviour()) {
                self.search_at_once(&mut route, target)?;
            } else {
                self.request_path(entity, &mut route, target)?;
            }
        }
        let walk = self.advance(&mut route, reach_m)?;
        if self.position(entity) != Some(route.at) {
            self.change_body(entity, |body| body.position = route.at);
        }
        let has_moved_on = walk == Walk::Arrived && route.target != target;
        if self.get(entity) != Some(&route) {
            self.set(entity, route);
        }
        Some(if has_moved_on { Walk::Walking } else { walk })
    }

    pub(super) fn blocks_for(&self, route: &Route, target: [f32; 3]) -> Vec<Block> {
        self.blocks(route.at, distance(route.at, target) + DETOUR_M)
    }

    /// In a bare game, only the average work is limited.
    fn search_at_once(&mut self, route: &mut Route, target: [f32; 3]) -> Option<()> {
        let now_ms = self.now_ms();
        let debt_ms = self.resource::<Searches>().map_or(0, |paid| paid.0.saturating_sub(now_ms));
        // The entity that has waited longest comes first.
        let has_turn = debt_ms <= SEARCH_EVERY_MS + now_ms.saturating_sub(route.due_ms).min(60_000) / 16;
        let blocks = self.blocks_for(route, target);
        let (path, shifts) =
            self.level()?.path(route.stride, target, &blocks, if has_turn { SEARCH_MAX } else { QUICK_SHIFTS });
        if has_turn || path.is_some() || shifts < QUICK_SHIFTS {
            self.resource_mut(Searches::default)?.0 = now_ms + debt_ms + cost_ms(shifts);
            route.set_path(path, target, shifts, now_ms);
        }
        Some(())
    }

    fn advance(&self, route: &mut Route, mut reach_m: f32) -> Option<Walk> {
        loop {
            let left_m = distance(route.at, route.stride);
            if left_m > reach_m {
                route.at = [0, 1, 2].map(|it| route.at[it] + (route.stride[it] - route.at[it]) * reach_m / left_m);
                return Some(if route.is_blocked { Walk::NoPath } else { Walk::Walking });
            }
            (route.at, reach_m) = (route.stride, reach_m - left_m);
            match route.corners[..] {
                [] => return Some(if route.is_blocked { Walk::NoPath } else { Walk::Walking }),
                [end] if end == route.at => return Some(Walk::Arrived),
                [.., corner] if corner == route.at => _ = route.corners.pop(),
                [.., corner] => match self.level()?.stride(route.at, corner, &self.blocks(route.at, 0.0)) {
                    Some(stride) => route.stride = stride,
                    // A door has closed, or the level has changed.
                    None => route.corners.clear(),
                },
            }
        }
    }
}
