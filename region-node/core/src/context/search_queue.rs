//! Runs the path searches of a level within a budget for each tick.
//!
//! A search passes through lanes with growing limits until one is enough. Each lane has a share of the budget and
//! serves the entity that has waited longest, so hopeless searches cannot hold up a chase.

use std::sync::{Arc, Mutex, PoisonError};

use marchland_types::EntityId;

use super::Context;
use super::route::{QUICK_SHIFTS, Route};
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::game::Game;
use crate::level::{Block, Level, Outcome, PacedSearch, SEARCH_MAX, distance};
use crate::world::World;

/// A shift takes 1 to 3 µs.
const TICK_SHIFTS: u32 = 1_600;
/// The part of that which handlers may use for quick searches, so that most walks begin at once.
const HANDLER_SHIFTS: u32 = TICK_SHIFTS / 2;
const LANE_LIMITS: [u32; 3] = [QUICK_SHIFTS, 4_096, SEARCH_MAX];
/// Finding the floor and the doors takes time even if a search then tries nothing.
const SETUP_SHIFTS: u32 = 4;

/// An entity's place in the queue.
#[derive(Clone, Copy)]
pub(crate) struct PathWanted {
    since_ms: u64,
    lane: usize,
    target: [f32; 3],
}

fn take_point(input: &mut Reader<'_>) -> Result<[f32; 3], CodecError> {
    Ok([input.f32()?, input.f32()?, input.f32()?])
}

impl Component for PathWanted {
    const TAG: u32 = 1_000_011;
    const NAME: &'static str = "MarchlandPathWanted";

    fn put(&self, out: &mut Writer) {
        out.u64(self.since_ms);
        out.u32(self.lane as u32);
        self.target.iter().for_each(|part| out.f32(*part));
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self { since_ms: input.u64()?, lane: input.u32()? as usize, target: take_point(input)? })
    }
}

/// A search that has begun. Its entity stays where it is.
#[derive(Clone)]
struct Running {
    entity: EntityId,
    ends: [[f32; 3]; 2],
    /// As they were at the start, so that a busy door cannot restart it for ever.
    blocks: Arc<[Block]>,
    shifts: u32,
    /// Derived from the other fields.
    progress: Arc<Mutex<Option<PacedSearch>>>,
}

impl Running {
    /// Continues with a budget, and leaves the rest of that.
    fn resume(&mut self, level: &Arc<Level>, limit: u32, budget: &mut u32) -> Option<Outcome> {
        let mut progress = self.progress.lock().unwrap_or_else(PoisonError::into_inner);
        progress.take_if(|search| !Arc::ptr_eq(&search.level, level));
        let start = || PacedSearch::new(level.clone(), self.ends, self.blocks.clone(), limit);
        let outcome = progress.get_or_insert_with(start).within(self.shifts + *budget);
        let used = outcome.as_ref().map_or(*budget, |(_, shifts)| shifts.saturating_sub(self.shifts));
        self.shifts += used;
        *budget = budget.saturating_sub(used + SETUP_SHIFTS);
        outcome
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let entity = EntityId(input.u64()?);
        let ends = [take_point(input)?, take_point(input)?];
        let shifts = input.u32()?;
        let mut blocks = vec![Block::default(); input.count(size_of::<Block>())?];
        for part in blocks.iter_mut().flatten().flatten() {
            *part = f64::from_bits(input.u64()?);
        }
        Ok(Self { entity, ends, blocks: blocks.into(), shifts, progress: Arc::default() })
    }
}

/// A resource.
#[derive(Clone, Default)]
pub(crate) struct SearchLanes {
    running: [Option<Running>; LANE_LIMITS.len()],
    /// In the last tick in which any entity was queued.
    shifts: u32,
}

impl Component for SearchLanes {
    const TAG: u32 = 1_000_011;
    const NAME: &'static str = "MarchlandSearchLanes";

    fn put(&self, out: &mut Writer) {
        out.u32(self.shifts);
        for lane in &self.running {
            out.bool(lane.is_some());
            let Some(running) = lane else { continue };
            out.u64(running.entity.0);
            running.ends.iter().flatten().for_each(|part| out.f32(*part));
            out.u32(running.shifts);
            out.count(running.blocks.len());
            running.blocks.iter().flatten().flatten().for_each(|part| out.u64(part.to_bits()));
        }
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let mut lanes = Self { shifts: input.u32()?, ..Self::default() };
        for lane in &mut lanes.running {
            *lane = input.bool()?.then(|| Running::take(input)).transpose()?;
        }
        Ok(lanes)
    }
}

impl World {
    pub(crate) fn has_queued_searches(&self) -> bool {
        self.level.is_some() && self.with::<PathWanted>().next().is_some()
    }

    /// The shifts that a level's searches took in the last tick in which any were queued.
    #[must_use]
    pub fn searched_shifts(&self) -> u32 {
        self.resource::<SearchLanes>().map_or(0, |lanes| lanes.shifts)
    }
}

impl<G: Game> Context<'_, G> {
    /// Searches at once if that is quick, and otherwise queues the entity, which keeps its old path meanwhile.
    pub(super) fn request_path(&mut self, entity: EntityId, route: &mut Route, target: [f32; 3]) -> Option<()> {
        let now_ms = self.now_ms();
        let queued = self.get::<PathWanted>(entity).copied();
        let moved_m = distance(queued.map_or(route.target, |it| it.target), target);
        if queued.is_some() && moved_m <= 2.0 {
            return Some(());
        }
        // A long search would never end if it began again whenever its prey moves.
        let is_new_target = moved_m > 2.0 + distance(route.at, target) / 2.0;
        let mut lane = usize::from(route.is_blocked && !is_new_target);
        if self.world.quick_shifts + QUICK_SHIFTS <= HANDLER_SHIFTS {
            let (path, shifts) =
                self.level()?.path(route.stride, target, &self.blocks_for(route, target), QUICK_SHIFTS);
            self.world.quick_shifts += shifts + SETUP_SHIFTS;
            if path.is_some() || shifts < QUICK_SHIFTS {
                route.set_path(path, target, shifts, now_ms);
                self.remove::<PathWanted>(entity);
                return Some(());
            }
            lane = 1;
        }
        let has_ended = !route.is_blocked && route.corners.iter().all(|corner| *corner == route.at);
        if is_new_target || queued.is_none() && (now_ms >= route.due_ms || has_ended) {
            route.is_blocked &= !is_new_target;
            self.set(entity, PathWanted { since_ms: queued.map_or(now_ms, |it| it.since_ms), lane, target });
        }
        Some(())
    }

    /// Runs after the game's tick.
    pub(crate) fn run_searches(&mut self) {
        let mut lanes = self.resource::<SearchLanes>().cloned().unwrap_or_default();
        lanes.shifts = self.world.quick_shifts;
        for (lane, running) in lanes.running.iter_mut().enumerate() {
            let is_needed_later = self.with::<PathWanted>().any(|(_, wanted)| wanted.lane > lane);
            let share = TICK_SHIFTS.saturating_sub(lanes.shifts) / if is_needed_later { 2 } else { 1 };
            let mut budget = share;
            *running = self.run_lane(lane, running.take(), &mut budget);
            lanes.shifts += share - budget;
        }
        if let Some(stored) = self.resource_mut(SearchLanes::default) {
            *stored = lanes;
        }
    }

    /// Returns the search that the budget did not cover.
    fn run_lane(&mut self, lane: usize, mut begun: Option<Running>, budget: &mut u32) -> Option<Running> {
        let level = self.world.level.clone()?;
        let limit = LANE_LIMITS[lane];
        let mut queue = Vec::from_iter(self.with_wanted(|it: &PathWanted| it.lane == lane).map(|(id, it)| (id, *it)));
        queue.sort_by_key(|(id, it)| (begun.as_ref().is_none_or(|begun| begun.entity != *id), it.since_ms, *id));
        for (entity, wanted) in queue {
            if *budget == 0 {
                return begun;
            }
            let Some(mut route) = self.get::<Route>(entity).cloned() else {
                self.remove::<PathWanted>(entity);
                continue;
            };
            let ends = [route.stride, wanted.target];
            let mut search = begun.take().filter(|it| it.entity == entity && it.ends == ends).unwrap_or_else(|| {
                let blocks = self.blocks_for(&route, wanted.target).into();
                Running { entity, ends, blocks, shifts: 0, progress: Arc::default() }
            });
            match search.resume(&level, limit, budget) {
                None => {
                    self.set(entity, Route { corners: Vec::new(), ..route });
                    return Some(search);
                }
                Some((None, shifts)) if shifts >= limit && limit < SEARCH_MAX => {
                    self.set(entity, PathWanted { lane: lane + 1, ..wanted });
                }
                Some((path, shifts)) => {
                    route.set_path(path, wanted.target, shifts, self.now_ms());
                    self.set(entity, route);
                    self.remove::<PathWanted>(entity);
                }
            }
        }
        None
    }
}
