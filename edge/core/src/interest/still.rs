//! Finds the still entities in which a client's view may differ from what it should see.
//!
//! Still entities have no alias, and are never picked. Only three things queue one: a change in its region's log, a
//! cell that the viewer takes or gives back, and a step of the viewer that moves the rim of its range across it.
//! [`send`] then compares each queued entity with what the client has, so it does no harm to queue too many.
//!
//! Invariant: an entity that the client has, and that is not due, settling or awaited, is still, in a held cell,
//! and in range of `centre`. Its next change is therefore logged at a position in that range.

mod send;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashMap};
use std::hash::BuildHasherDefault;

use marchland_types::limits::{QUANTA_PER_M, STILL_MAX};

use super::crossing::{LIMBO_TICKS, UNSAID_TICKS};
use super::{Freshness, InterestConfig, Part, Viewer};
use crate::view::{IdHasher, RegionView, Spot, Square};
use crate::views::Views;
pub(crate) use send::SendScratch;

/// The range follows a walking viewer in steps of this length, in quanta.
const STEP: f32 = 2.0 * QUANTA_PER_M;
/// How often the nearest entities are chosen again while there are too many.
const SURVEY_EVERY_TICKS: u32 = 20;
/// Candidates can be queued more than once. With more than these, a survey replaces them.
const ENTERING_MAX: usize = 2 * STILL_MAX;
/// How long a client is told to keep its earlier entities while cells or regions are missing.
const FILL_TICKS: u32 = 40;

/// The still entities of one client.
#[derive(Debug, Default)]
pub(super) struct Still {
    /// How many the client can have. It is 0 if the client did not ask for them.
    most: usize,
    /// `None` until the first frame after a restart.
    range: Option<Range>,
    /// The viewer's position at the previous periodic pick.
    stood_at: [f32; 2],
    /// The entities that the client has, with their fingerprints.
    known: HashMap<u64, u64, BuildHasherDefault<IdHasher>>,
    /// Known entities that may have changed or left.
    due: BTreeSet<u64>,
    /// They take turns from this id on, so that entities that keep changing cannot delay the others for ever.
    next_due: u64,
    /// Known entities that are between two regions, and the ticks until they are due.
    awaited: BTreeMap<u64, u32>,
    /// Known entities that are new in their region. No search finds them yet, so they are due in every frame.
    settling: Vec<u64>,
    /// Candidates, by the bits of their squared distance.
    entering: BinaryHeap<Reverse<(u32, u64)>>,
    /// Bytes for candidates in the next frame.
    entering_bytes: usize,
    /// Known entities that must make room for nearer ones.
    surplus: Vec<u64>,
    /// More are in range than the client can have. Only a survey finds candidates then.
    is_cut: bool,
    needs_survey: bool,
    /// Ticks until another survey is allowed while the view is cut.
    survey_in: u32,
    /// Ticks left of [`FILL_TICKS`], until the view has been complete once.
    filling: Option<u32>,
}

/// Where a viewer sees still entities, in quanta.
#[derive(Clone, Copy, Debug)]
struct Range {
    centre: [f32; 2],
    /// The squared distance within which they come into view.
    enter2: f32,
    /// The same for staying there.
    stay2: f32,
}

/// How far a viewer has followed one region's still entities.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    /// The number of the next change in the region's log.
    next_change: u64,
    /// The entities that were already in the held cells have been queued.
    is_surveyed: bool,
}

/// The time of a frame.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace {
    /// Ticks since the previous frame.
    pub(super) passed: u32,
    /// Whether the periodic pick is due.
    pub(super) picks: bool,
}

impl Range {
    fn distance2(self, [x, z]: [f32; 2]) -> f32 {
        let (dx, dz) = (x - self.centre[0], z - self.centre[1]);
        dx * dx + dz * dz
    }
}

impl Progress {
    pub(super) fn of(view: &RegionView) -> Self {
        Self { next_change: view.still_logged(), is_surveyed: false }
    }
}

impl Still {
    pub(super) fn is_wanted(&self) -> bool {
        self.most > 0
    }

    pub(super) fn is_cut(&self) -> bool {
        self.is_cut
    }

    pub(super) fn restart(&mut self) {
        *self = Self { most: self.most, ..Self::default() };
    }

    /// Queues all entities again, because the client may be entitled to others.
    pub(super) fn compare_all(&mut self) {
        self.due.extend(self.known.keys());
        self.needs_survey = true;
    }

    /// The viewer has taken a cell.
    pub(super) fn add_cell(&mut self, view: &RegionView, progress: Progress, cell: u32) {
        if let Some(range) = self.range
            && progress.is_surveyed
        {
            let is_near = |square: Square| square.distances2(range.centre).0 <= range.enter2;
            view.search_still(cell, is_near, |spot| self.offer(entity_at(view, spot), range, spot.at));
        }
    }

    /// The viewer is about to give a cell back.
    pub(super) fn remove_cell(&mut self, view: &RegionView, cell: u32) {
        if let Some(range) = self.range {
            let is_near = |square: Square| square.distances2(range.centre).0 <= range.stay2;
            view.search_still(cell, is_near, |spot| _ = self.queue_if_known(entity_at(view, spot)));
        }
    }

    /// The viewer is about to stop following a region. The rest of its log may have the handoffs of a merge.
    pub(super) fn remove_part(&mut self, view: &RegionView, part: &Part) {
        self.read_log(view, part, true, &mut Vec::new());
    }

    /// Returns whether the client has it.
    fn queue_if_known(&mut self, entity: u64) -> bool {
        let is_known = self.known.contains_key(&entity);
        if is_known {
            self.due.insert(entity);
        }
        self.needs_survey |= self.is_cut;
        is_known
    }

    /// Queues an entity that may come into view.
    fn offer(&mut self, entity: u64, range: Range, at: [f32; 2]) {
        let distance2 = range.distance2(at);
        if distance2 > range.enter2 {
            return;
        }
        if self.is_cut || self.entering.len() >= ENTERING_MAX {
            self.needs_survey = true;
        } else if !self.known.contains_key(&entity) {
            self.entering.push(Reverse((distance2.to_bits(), entity)));
        }
    }

    /// Queues what has changed in a region. Adds the known entities that have begun to move to `started`.
    fn read_log(&mut self, view: &RegionView, part: &Part, has_neighbours: bool, started: &mut Vec<u64>) {
        let Some(range) = self.range else { return };
        let Some(changes) = view.still_changes(part.still.next_change) else { return self.compare_all() };
        // The batch that reported a handoff may have been lost with its owner.
        let may_be_unsaid = has_neighbours && part.sent.is_some_and(|sent| view.dropped_after(sent));
        for change in changes.filter(|change| range.distance2(change.at) <= range.stay2) {
            let entity = change.entity;
            if !self.queue_if_known(entity) {
                self.offer(entity, range, change.at);
                continue;
            }
            if change.starts_moving {
                started.push(entity);
            }
            if view.handed(entity).is_some() {
                self.awaited.insert(entity, LIMBO_TICKS);
            } else if may_be_unsaid {
                self.awaited.entry(entity).or_insert(UNSAID_TICKS);
            }
        }
    }

    /// Queues the entities of a cell that are in only one of two ranges.
    fn shift(&mut self, view: &RegionView, cell: u32, old: Range, new: Range) {
        let is_on_rim = |square: Square| {
            let ((old_near2, old_far2), (near2, far2)) = (square.distances2(old.centre), square.distances2(new.centre));
            (near2 <= new.enter2 && old_far2 > old.enter2) || (far2 > new.stay2 && old_near2 <= old.stay2)
        };
        view.search_still(cell, is_on_rim, |spot| {
            let (before2, now2) = (old.distance2(spot.at), new.distance2(spot.at));
            if now2 <= new.enter2 && before2 > old.enter2 {
                self.offer(entity_at(view, spot), new, spot.at);
            } else if now2 > new.stay2 && before2 <= old.stay2 {
                self.queue_if_known(entity_at(view, spot));
            }
        });
    }

    fn pass_time(&mut self, ticks: u32) {
        self.survey_in = self.survey_in.saturating_sub(ticks);
        self.filling = self.filling.map(|left| left.saturating_sub(ticks));
        if !self.settling.is_empty() {
            self.due.extend(std::mem::take(&mut self.settling));
        }
        if self.awaited.is_empty() {
            return;
        }
        let is_over = |_: &u64, left: &mut u32| {
            *left = left.saturating_sub(ticks);
            *left == 0
        };
        self.due.extend(self.awaited.extract_if(.., is_over).map(|(entity, _)| entity));
    }
}

impl Viewer {
    /// Takes `Hello.still_max`, before the first frame.
    pub fn accept_still(&mut self, still_max: u32) {
        self.still.most = STILL_MAX.min(still_max as usize);
    }

    /// Queues the still entities that the next frames must look at. Lists those that the client has, and that have
    /// begun to move, in `started`: they need an alias in this frame.
    pub(super) fn queue_still(
        &mut self,
        views: &Views,
        config: &InterestConfig,
        at: [f32; 2],
        pace: Pace,
        started: &mut Vec<u64>,
    ) {
        started.clear();
        if !self.still.is_wanted() {
            return;
        }
        let (still, has_neighbours) = (&mut self.still, self.parts.len() > 1);
        still.pass_time(pace.passed);
        still.adapt_to_socket(pace.passed > 1);
        // The logs come first: a removed entity was in range of the old centre, and no search finds it any more.
        for part in &mut self.parts {
            let view = &views[part.view];
            if part.still.next_change != view.still_logged() {
                still.read_log(view, part, has_neighbours, started);
                part.still.next_change = view.still_logged();
            }
            if !part.still.is_surveyed && part.freshness == Freshness::Current {
                part.still.is_surveyed = true;
                part.cells.iter().for_each(|&cell| still.add_cell(view, part.still, cell));
            }
        }
        let has_stopped = pace.picks && std::mem::replace(&mut still.stood_at, at) == at;
        match still.range {
            Some(old) if old.distance2(at) >= STEP * STEP || (has_stopped && old.centre != at) => {
                let new = Range { centre: at, ..old };
                for part in &self.parts {
                    part.cells.iter().for_each(|&cell| still.shift(&views[part.view], cell, old, new));
                }
                still.range = Some(new);
                still.needs_survey |= still.is_cut;
            }
            Some(_) => {}
            None => {
                let squared = |metres: f32| (metres * QUANTA_PER_M) * (metres * QUANTA_PER_M);
                let (enter2, stay2) = (squared(config.radius_m), squared(config.radius_m + config.hysteresis_m));
                still.range = Some(Range { centre: at, enter2, stay2 });
                still.filling = Some(FILL_TICKS);
                still.needs_survey = true;
            }
        }
        if still.needs_survey && !(still.is_cut && still.survey_in > 0) {
            self.survey_still(views);
        }
    }

    /// Chooses the candidates from all entities in range. If there are too many, it prefers those that the game keeps
    /// in view, and then the nearest.
    fn survey_still(&mut self, views: &Views) {
        let Some(range) = self.still.range else { return };
        let mut found = Vec::new();
        for part in &self.parts {
            let view = &views[part.view];
            let mut visit = |spot: Spot| {
                let (facts, distance2) = (&view.facts[spot.slot as usize], range.distance2(spot.at));
                let is_known = self.still.known.contains_key(&facts.entity);
                let is_in_range = distance2 <= if is_known { range.stay2 } else { range.enter2 };
                if is_in_range && facts.entity != self.entity && self.is_in(facts.audience.as_deref()) {
                    let rank = if facts.nearness < 0.0 { 0 } else { distance2.to_bits() };
                    found.push((rank, facts.entity, is_known));
                }
            };
            for &cell in &part.cells {
                view.search_still(cell, |square| square.distances2(range.centre).0 <= range.stay2, &mut visit);
            }
        }
        let still = &mut self.still;
        still.is_cut = found.len() > still.most;
        still.surplus.clear();
        if still.is_cut {
            found.select_nth_unstable(still.most);
            let dropped = found.drain(still.most..);
            still.surplus.extend(dropped.filter_map(|(_, entity, is_known)| is_known.then_some(entity)));
        }
        let unknown = found.into_iter().filter(|(_, _, is_known)| !is_known);
        still.entering = unknown.map(|(rank, entity, _)| Reverse((rank, entity))).collect();
        still.needs_survey = false;
        still.survey_in = SURVEY_EVERY_TICKS;
    }
}

fn entity_at(view: &RegionView, spot: Spot) -> u64 {
    view.facts[spot.slot as usize].entity
}
