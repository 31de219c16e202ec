//! Finds the still entities in which a client's view may differ from what it should see.
//!
//! Still entities have no alias, and are never picked. Only three things queue one: a change in its region's log, a
//! cell that the viewer takes or gives back, and a step of the viewer that moves the rim of its range across it.
//! [`send`] then compares each queued entity with what the client has, so it does no harm to queue too many.
//!
//! An entity comes into view within the radius, and stays for as long as the viewer holds its cell. A step skips the
//! patches that the client has in full, so a walk over known ground costs nothing for its entities.
//!
//! Invariants: an entity that the client has, and that is not due, settling or awaited, is still and in a held cell.
//! Its next change is therefore logged within reach of `centre`. Unless a survey is needed, the client has or is
//! offered every still entity that is in range or in a complete patch.

mod send;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashMap};
use std::hash::BuildHasherDefault;

use marchland_types::limits::{QUANTA_PER_M, STILL_MAX};

use super::cells::Held;
use super::crossing::{LIMBO_TICKS, UNSAID_TICKS};
use super::{Freshness, InterestConfig, NO_SLOT, Part, Viewer};
use crate::view::{IdHasher, Patch, RegionView, Square, StillChange};
use crate::views::Views;
pub(crate) use send::SendScratch;

/// The range follows a walking viewer in steps of this length.
pub(super) const STEP_M: f32 = 2.0;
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
    entering: BinaryHeap<Reverse<Candidate>>,
    /// Bytes for candidates in the next frame.
    entering_bytes: usize,
    /// Known entities that must make room for nearer ones.
    surplus: Vec<u64>,
    /// A candidate has found no room. Only a survey finds candidates then.
    lacks_room: bool,
    /// The last survey found more in range than the client can have.
    is_cut: bool,
    needs_survey: bool,
    /// Ticks until another survey is allowed while room is lacking.
    survey_in: u32,
    /// Ticks left of [`FILL_TICKS`], until the view has been complete once.
    filling: Option<u32>,
}

/// An entity that may come into view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// The bits of its squared distance, or 0 if the game keeps it in view.
    rank: u32,
    entity: u64,
    /// Where it was found, or [`NO_SLOT`]. It saves a lookup if the entity is still there.
    slot: u32,
}

/// Where a viewer sees still entities, in quanta.
#[derive(Clone, Copy, Debug)]
struct Range {
    centre: [f32; 2],
    /// The squared distance within which they come into view.
    enter2: f32,
    /// The same for staying there when room is lacking.
    stay2: f32,
    /// The same for the farthest one in a held cell.
    reach2: f32,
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
    fn new(centre: [f32; 2], config: &InterestConfig) -> Self {
        Self {
            centre,
            enter2: squared(config.radius_m),
            stay2: squared(config.radius_m + config.hysteresis_m),
            reach2: squared(config.still_reach_m()),
        }
    }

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

impl Part {
    /// An entity that the client lacks has changed out of range. A step must find it when it comes into range.
    fn reopen_patch(&mut self, change: &StillChange) {
        if let Some((cell, bit)) = change.patch
            && let Some(held) = self.cells.iter_mut().find(|held| held.cell == cell)
        {
            held.complete &= !bit;
        }
    }
}

impl Still {
    pub(super) fn is_wanted(&self) -> bool {
        self.most > 0
    }

    pub(super) fn is_cut(&self) -> bool {
        self.is_cut
    }

    /// Whether the client is far enough from its limit to keep the cells behind it. Giving those back is much cheaper
    /// than a survey.
    pub(super) fn has_room(&self) -> bool {
        !self.is_cut && self.known.len() < self.most - self.most / 8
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
    pub(super) fn add_cell(&mut self, view: &RegionView, progress: Progress, held: &mut Held) {
        if let Some(range) = self.range
            && progress.is_surveyed
        {
            self.offer_cell(view, held, None, range);
        }
    }

    /// The viewer is about to give a cell back.
    pub(super) fn remove_cell(&mut self, view: &RegionView, cell: u32) {
        if !self.known.is_empty() {
            view.still_in(cell).for_each(|spot| _ = self.queue_if_known(spot.entity));
        }
    }

    /// The viewer is about to stop following a region. The rest of its log may have the handoffs of a merge.
    pub(super) fn remove_part(&mut self, view: &RegionView, part: &mut Part) {
        self.read_log(view, part, true, &mut Vec::new());
    }

    /// Returns whether the client has it.
    fn queue_if_known(&mut self, entity: u64) -> bool {
        let is_known = self.known.contains_key(&entity);
        if is_known {
            self.due.insert(entity);
        }
        self.needs_survey |= self.lacks_room;
        is_known
    }

    /// Queues an entity that is in range.
    fn offer(&mut self, entity: u64, slot: u32, distance2: f32) {
        if self.lacks_room || self.entering.len() >= ENTERING_MAX {
            self.needs_survey = true;
        } else if !self.known.contains_key(&entity) {
            self.entering.push(Reverse(Candidate { rank: distance2.to_bits(), entity, slot }));
        }
    }

    /// Queues what has changed in a region. Adds the known entities that have begun to move to `started`.
    fn read_log(&mut self, view: &RegionView, part: &mut Part, has_neighbours: bool, started: &mut Vec<u64>) {
        let Some(range) = self.range else { return };
        let Some(changes) = view.still_changes(part.still.next_change) else { return self.compare_all() };
        // The batch that reported a handoff may have been lost with its owner.
        let may_be_unsaid = has_neighbours && part.sent.is_some_and(|sent| view.dropped_after(sent));
        for change in changes.filter(|change| range.distance2(change.at) <= range.reach2) {
            let (entity, distance2) = (change.entity, range.distance2(change.at));
            if !self.known.contains_key(&entity) {
                if distance2 <= range.enter2 {
                    self.offer(entity, NO_SLOT, distance2);
                } else {
                    part.reopen_patch(change);
                }
                continue;
            }
            self.queue_if_known(entity);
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

    /// Offers the entities of a cell that are in the new range, and were not in the old one.
    fn offer_cell(&mut self, view: &RegionView, held: &mut Held, old: Option<Range>, new: Range) {
        let is_in_range = |square: Square| square.distances2(new.centre).0 <= new.enter2;
        view.search_still(held.cell, held.complete, is_in_range, |patch: Patch<'_>| {
            if patch.square.distances2(new.centre).1 <= new.enter2 {
                held.complete |= patch.bit;
            }
            for spot in patch.spots {
                let distance2 = new.distance2(spot.at);
                if distance2 <= new.enter2 && old.is_none_or(|old| old.distance2(spot.at) > old.enter2) {
                    view.prefetch_entity(spot.slot);
                    self.offer(spot.entity, spot.slot, distance2);
                }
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
                part.cells.iter_mut().for_each(|held| still.add_cell(view, part.still, held));
            }
        }
        let has_stopped = pace.picks && std::mem::replace(&mut still.stood_at, at) == at;
        match still.range {
            Some(old) if old.distance2(at) >= squared(STEP_M) || (has_stopped && old.centre != at) => {
                let new = Range { centre: at, ..old };
                for part in &mut self.parts {
                    let view = &views[part.view];
                    part.cells.iter_mut().for_each(|held| still.offer_cell(view, held, Some(old), new));
                }
                still.range = Some(new);
                // An entity that was to make room may be in range again.
                still.needs_survey |= still.lacks_room || !still.surplus.is_empty();
            }
            Some(_) => {}
            None => {
                still.range = Some(Range::new(at, config));
                still.filling = Some(FILL_TICKS);
                still.needs_survey = true;
            }
        }
        if still.needs_survey && !(still.lacks_room && still.survey_in > 0) {
            self.survey_still(views);
        }
    }

    /// Chooses the candidates from all entities in range. If there are too many, it first gives up those that are out
    /// of range. It then prefers those that the game keeps in view, and then the nearest.
    fn survey_still(&mut self, views: &Views) {
        let Some(range) = self.still.range else { return };
        let (mut found, mut behind) = (Vec::new(), Vec::new());
        for part in &self.parts {
            let view = &views[part.view];
            for spot in part.cells.iter().flat_map(|held| view.still_in(held.cell)) {
                let (entity, distance2) = (spot.entity, range.distance2(spot.at));
                let is_known = self.still.known.contains_key(&entity);
                let is_in_range = distance2 <= if is_known { range.stay2 } else { range.enter2 };
                let facts = &view.facts[spot.slot as usize];
                if is_in_range && entity != self.entity && self.is_in(facts.audience.as_deref()) {
                    let rank = if facts.nearness < 0.0 { 0 } else { distance2.to_bits() };
                    found.push((Candidate { rank, entity, slot: spot.slot }, is_known));
                } else if is_known && !is_in_range {
                    behind.push(entity);
                }
            }
        }
        self.parts.iter_mut().flat_map(|part| &mut part.cells).for_each(|held| held.complete = 0);
        let still = &mut self.still;
        still.is_cut = found.len() > still.most;
        still.lacks_room = still.is_cut;
        still.surplus = if found.len() + behind.len() > still.most { behind } else { Vec::new() };
        if still.is_cut {
            found.select_nth_unstable(still.most);
            let dropped = found.drain(still.most..);
            still.surplus.extend(dropped.filter_map(|(candidate, is_known)| is_known.then_some(candidate.entity)));
        }
        let unknown = found.into_iter().filter(|(_, is_known)| !is_known);
        still.entering = unknown.map(|(candidate, _)| Reverse(candidate)).collect();
        still.needs_survey = false;
        still.survey_in = SURVEY_EVERY_TICKS;
    }
}

/// The square of a length, in quanta.
fn squared(metres: f32) -> f32 {
    (metres * QUANTA_PER_M) * (metres * QUANTA_PER_M)
}
