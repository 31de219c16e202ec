//! Walks entities along paths on a map without gravity, within a budget of search work for each tick.
//!
//! An entity stores the start of its path, and searches again a few times a second.

use marchland_types::EntityId;
use marchland_types::behaviour::is_bare;

use super::Context;
use super::route::{Route, SEARCH_EVERY_MS, Walk};
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::game::Game;
use crate::ground::way::{Found, Order, Way};
use crate::ground::{CellWalls, ExitSearch, WALKER_RADIUS_M};
use crate::level::distance;
use crate::mover_kind::{Cleared, EXIT_NEAR_M};
use crate::world::GHOST_SLOT;

/// No search begins in a lane that has visited this many tiles in a tick.
const LANE_TILES: u32 = 8_192;
/// Enough to get around a house.
const QUICK_TILES: u32 = 256;
/// The pause after a search grows with its work, to about a second.
const TILES_PER_MS: u32 = 10;
/// How far from its centre a walker touches a cell. It includes the gap that it leaves before a wall.
const TOUCH_M: f32 = WALKER_RADIUS_M + 0.05;

/// Each has its own budget, so that hopeless searches cannot hold up a chase, and no entity waits for ever.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lane {
    Any,
    LongestWaiting,
    Quick,
}

/// A resource: the searches of the last tick that had any.
#[derive(Clone, Copy, Default)]
pub(crate) struct PathWork {
    tick: u64,
    /// When the earliest postponed search was due, in the tick before and in this one.
    earliest_ms: [u64; 2],
}

impl Component for PathWork {
    const TAG: u32 = 1_000_010;
    const NAME: &'static str = "MarchlandPathWork";

    fn put(&self, out: &mut Writer) {
        out.u64(self.tick);
        self.earliest_ms.iter().for_each(|ms| out.u64(*ms));
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self { tick: input.u64()?, earliest_ms: [input.u64()?, input.u64()?] })
    }
}

impl PathWork {
    fn lane_for(&self, route: &Route, now_ms: u64, tiles: [u32; 3]) -> Option<Lane> {
        let lanes = [
            (Lane::Any, true),
            (Lane::LongestWaiting, route.due_ms <= self.earliest_ms[0]),
            (Lane::Quick, !route.is_blocked && now_ms < route.due_ms + SEARCH_EVERY_MS),
        ];
        let has_room = |lane: Lane| tiles[lane as usize] < LANE_TILES;
        lanes.into_iter().find(|(lane, is_allowed)| *is_allowed && has_room(*lane)).map(|(lane, _)| lane)
    }
}

impl<G: Game> Context<'_, G> {
    /// Like [`Ground::way`](crate::Ground::way) from an entity's position, and around placed walls and the cells
    /// that block its kind of mover too.
    ///
    /// # Errors
    /// The entity must stay where it is: [`Walk::NoPath`], or [`Walk::Walking`] while its search is postponed,
    /// or the land on its way is being explored. [`Walk::Arrived`] means that it touches a solid occupant of `to`.
    pub fn next_waypoint(&mut self, entity: EntityId, to: [f32; 2], within_m: f32) -> Result<[f32; 2], Walk> {
        let [x, _, z] = self.position(entity).ok_or(Walk::NoPath)?;
        let from = [x, z];
        let ground = self.ground();
        let obstacles = self.obstacles();
        let building = self.solid_occupant_at(to).filter(|building| *building != entity);
        let corners = [[-TOUCH_M, -TOUCH_M], [-TOUCH_M, TOUCH_M], [TOUCH_M, -TOUCH_M], [TOUCH_M, TOUCH_M]];
        if building.is_some() && corners.iter().any(|by| self.solid_occupant_at([x + by[0], z + by[1]]) == building) {
            return Err(Walk::Arrived);
        }
        let world = &*self.world;
        let masks = Cleared { world, masks: world, occupants: [building, None] };
        let layered = world.ground_with(&masks, ground, self.slot_of(entity).unwrap_or(GHOST_SLOT));
        let cells = layered.cells.as_ref();
        // The land has been asked for, and the answer may be different once it is there.
        let awaits_land = || cells.is_some_and(CellWalls::has_met_unknown);
        let no_path = || if awaits_land() { Walk::Walking } else { Walk::NoPath };
        if let Some(cells) = cells {
            if cells.is_in_wall(from) {
                let search = ExitSearch { ground, cells, obstacles, at: from, within_m: EXIT_NEAR_M };
                return search.on_foot(|_| true).exit.map(|exit| exit.waypoint).ok_or_else(no_path);
            }
            if let Some(exit) = obstacles.way_out(&layered, from) {
                return Ok(exit);
            }
        } else if is_bare(self.behaviour()) || !obstacles.needs_tiles(ground, from, to, within_m) {
            return obstacles.way(ground, from, to, within_m).ok_or(Walk::NoPath);
        }
        let way = Way::new(ground, cells, obstacles, from, to, within_m).ok_or_else(no_path)?;
        if way.is_straight() {
            return Ok(to);
        }
        if awaits_land() {
            return Err(Walk::Walking);
        }
        let now_ms = self.now_ms();
        let target = [to[0], 0.0, to[1]];
        let slack_m = 2.0 + distance([x, 0.0, z], target) / 10.0;
        let step = |route: &Route| match route.is_blocked {
            true => Err(Walk::NoPath),
            false => way.along(route.corners.iter().map(|at| [at[0], at[2]])).ok_or(Walk::Walking),
        };
        let stored = self.get::<Route>(entity);
        let known = stored.filter(|it| distance(it.target, target) <= slack_m);
        // A verdict is void once anything else has moved the entity away.
        let known = known.filter(|it| !it.is_blocked || distance(it.at, [x, 0.0, z]) <= 1.0);
        if let Some(next) = known.filter(|it| now_ms < it.due_ms).map(step).filter(|it| *it != Err(Walk::Walking)) {
            return next;
        }

        let due_ms = stored.map_or(now_ms, |it| it.due_ms.min(now_ms));
        let mut route = Route { due_ms, ..known.cloned().unwrap_or_default() };
        let mut work = self.work_of_tick();
        let lane = work.lane_for(&route, now_ms, self.world.searched_tiles);
        let limit = if lane == Some(Lane::Quick) { QUICK_TILES } else { u32::MAX };
        let (found, tiles) = lane.map_or((Found::Unfinished, 0), |_| way.search(Order::Directed, limit));
        match found {
            Found::Unfinished => work.earliest_ms[1] = work.earliest_ms[1].min(due_ms),
            Found::Path(points) if points.is_empty() && awaits_land() => route.corners.clear(),
            Found::Path(points) => {
                route.is_blocked = points.is_empty();
                route.corners = points.into_iter().rev().map(|[x, z]| [x, 0.0, z]).collect();
                route.target = target;
                route.at = if route.is_blocked { [x, 0.0, z] } else { [0.0; 3] };
                route.due_ms = now_ms + SEARCH_EVERY_MS + u64::from(tiles / TILES_PER_MS);
            }
        }
        let next = step(&route);
        if stored != Some(&route) {
            self.set(entity, route);
        }
        if let Some(lane) = lane {
            self.world.searched_tiles[lane as usize] += tiles;
        }
        self.resource_mut(PathWork::default).into_iter().for_each(|stored| *stored = work);
        next
    }

    fn work_of_tick(&self) -> PathWork {
        let tick = self.world.tick().0;
        match self.resource::<PathWork>().copied().unwrap_or_default() {
            work if work.tick == tick => work,
            last => PathWork { tick, earliest_ms: [last.earliest_ms[1], u64::MAX] },
        }
    }

    /// The tiles that [`Context::next_waypoint`] has searched in this tick so far.
    #[must_use]
    pub fn searched_tiles(&self) -> u32 {
        self.world.searched_tiles.iter().sum()
    }
}
