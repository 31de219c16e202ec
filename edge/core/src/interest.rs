//! Which entities one client is shown.
//!
//! A client sees up to `visible_max` of the nearest entities within the radius, weighted by the game's priorities.
//! Entities that the game pinned for the session come first. The set is recomputed a few times a second, staggered over
//! clients. A visible entity counts as nearer by the hysteresis, so two at the same distance do not alternate. Interest
//! is only a view: it never affects `step`.
//!
//! A client that asks for them also sees the still entities in range. They are no part of the pick (`still`).
//!
//! A client sees entities of all regions that may hold any near it, its own region's first (`Part`).
//!
//! Invariants: an alias names one entity from its `Enter` to its `leave`, whichever region has it, and is not given
//! anew in the frame in which it was freed; hidden entities are shown to entitled characters alone, and nobody to
//! themselves; of two regions that both show an entity, the one with the higher move number counts.

mod cells;
mod crossing;
mod cuts;
mod freshness;
mod obstacles;
mod still;

use marchland_types::limits::{QUANTA_PER_M, VIEW_RADIUS_M, VISIBLE_DEFAULT, VISIBLE_MAX, VISIBLE_WIDE_MAX};
use marchland_types::prefetch::prefetch;

use crate::chunks::ChunkStream;
use crate::view::Rest;
use crate::views::{ViewId, Views};
use cells::Held;
use crossing::Limbo;
pub use cuts::Cut;
use freshness::Freshness;
pub(crate) use still::SendScratch;
use still::{Pace, Progress, Still};

/// Entities that a game may pin for one session. They come out of the visible ones.
pub const PINNED_MAX: usize = 16;

/// What decides who sees whom.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct InterestConfig {
    /// Within which entities come into view, in metres.
    pub radius_m: f32,
    /// Most entities in view, at most [`VISIBLE_WIDE_MAX`].
    pub visible_max: usize,
    /// Ticks between two picks for one client.
    pub repick_every_ticks: u32,
    /// By how much nearer an entity in view counts, and how far beyond the radius it stays, in metres.
    pub hysteresis_m: f32,
}

impl Default for InterestConfig {
    fn default() -> Self {
        Self { radius_m: VIEW_RADIUS_M, visible_max: VISIBLE_DEFAULT, repick_every_ticks: 4, hysteresis_m: 2.0 }
    }
}

/// An interest configuration that contradicts itself.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum BadInterest {
    /// A length is not a sensible number of metres.
    #[error("{name} is {found} m, expected between {least} and {most}")]
    Length {
        /// Its name in the configuration.
        name: &'static str,
        /// Its value.
        found: f32,
        /// Smallest legal value.
        least: f32,
        /// Greatest legal value.
        most: f32,
    },
    /// More visible entities than aliases allow, or none.
    #[error("visible_max is {found}, expected 1 to {VISIBLE_WIDE_MAX}")]
    Visible {
        /// Its value.
        found: usize,
    },
    /// Never picked anew.
    #[error("repick_every_ticks is 0, expected 1 or more")]
    Never,
}

impl InterestConfig {
    /// Checks the relations.
    pub fn validate(&self) -> Result<(), BadInterest> {
        let length = |name, found: f32, least: f32, most: f32| {
            let legal = (least..=most).contains(&found);
            if legal { Ok(()) } else { Err(BadInterest::Length { name, found, least, most }) }
        };
        length("radius_m", self.radius_m, 1.0, marchland_types::limits::VIEW_RADIUS_MAX_M)?;
        length("hysteresis_m", self.hysteresis_m, 0.0, self.radius_m)?;
        if !(1..=VISIBLE_WIDE_MAX).contains(&self.visible_max) {
            return Err(BadInterest::Visible { found: self.visible_max });
        }
        if self.repick_every_ticks == 0 {
            return Err(BadInterest::Never);
        }
        Ok(())
    }
}

/// An entity in a client's view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Seen {
    pub(crate) slot: u32,
    pub(crate) generation: u32,
    pub(crate) alias: u8,
    /// Index of the viewer's part that has it.
    pub(crate) part: u8,
}

/// Whom an alias stands for.
#[derive(Clone, Copy, Debug, Default)]
struct Name {
    entity: u64,
    move_number: u64,
}

/// What a viewer sees of one region.
#[derive(Debug)]
pub(crate) struct Part {
    pub(crate) view: ViewId,
    /// Cells that are held in that view.
    cells: Vec<Held>,
    /// Whether any of them is stray, so that a frame need not look at each.
    has_strays: bool,
    /// Revision that the client was sent last.
    pub(crate) sent: Option<u32>,
    freshness: Freshness,
    still: Progress,
}

/// Working memory of picks, shared by all clients of a loop.
#[derive(Debug, Default)]
pub struct PickScratch {
    /// Nearness and key; smaller is nearer. A key is a slot, counted on through all parts.
    candidates: Vec<(f32, u32)>,
    /// Squared distance and slot of one part's entities that may be in range.
    near: Vec<(f32, u32)>,
    /// By key: the pick that marked it last.
    marks: Vec<u32>,
    pick: u32,
    pinned: Vec<u32>,
    /// By part: key of its first slot.
    bases: Vec<u32>,
    gone: Vec<Seen>,
    crossed: Vec<Seen>,
    /// Entities that the client has as still ones, and that have begun to move.
    started: Vec<u64>,
}

/// Working memory of a frame: what a pick changed.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    /// Aliases that go out of view.
    pub(crate) leaves: Vec<u8>,
    /// Index into the viewer's list from which entities are in view as before, but were another region's.
    pub(crate) crossed_from: usize,
    /// Index from which they are new.
    pub(crate) enters_from: usize,
}

/// What one client sees.
#[derive(Debug)]
pub struct Viewer {
    character: u64,
    /// Its own entity, which it is never shown.
    entity: u64,
    /// By region, the own one first. Empty until it follows one.
    pub(crate) parts: Vec<Part>,
    pub(crate) seen: Vec<Seen>,
    /// In view, and between two regions.
    limbo: Vec<Limbo>,
    /// By alias.
    names: Vec<Name>,
    /// Bit per alias that may be given.
    free: [u128; 2],
    /// How many entities the client can have in view.
    capacity: usize,
    /// The limit that the last pick reached.
    pick_cut: Option<Cut>,
    still: Still,
    /// The groups that the character is in.
    groups: Vec<u64>,
    obstacles: Option<Box<obstacles::Sent>>,
    /// Present if the client wants layers.
    pub(crate) chunks: Option<ChunkStream>,
    /// Where the cells were chosen, in metres, and by which map.
    cells_at: Option<([f32; 2], u32)>,
    pinned: Vec<u64>,
    /// The serial of the instance that the client is shown, or 0 for the world.
    instance: u64,
    /// From services, for its next frames.
    pub pushes: crate::Pushes,
    /// The client was sent nothing that it may build upon.
    pub(crate) is_new: bool,
    /// The frame before was another region's.
    pub(crate) came: bool,
    /// Time of the newest frame, in milliseconds since 1970.
    pub(crate) server_ms: u64,
    /// Frames that the connection was sent.
    pub(crate) frames: u32,
    /// Ticks until the next pick.
    repick_in: u32,
    /// The tick of the newest frame.
    tick: u64,
    /// Picks to come at once, because the cells around it are still on their way.
    arriving: u8,
}

/// Where the client's own character stands.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Standing {
    /// In quanta.
    pub(crate) at: [i32; 3],
    /// Its slot in the own region, if it is there; else anything.
    pub(crate) slot: u32,
}

/// No slot.
const NO_SLOT: u32 = u32::MAX;
/// Frames after arrival that are picked for anew: the first cells come within them.
const ARRIVING_FRAMES: u8 = 6;
/// Regions of which one client sees something. Where more meet, the others are not seen.
const PARTS_MAX: usize = 16;

impl Viewer {
    /// Of a character, with its entity, that was sent nothing yet. `phase` staggers the picks of different clients.
    #[must_use]
    pub fn new(character: u64, entity: u64, phase: u32) -> Self {
        Self {
            character,
            entity,
            parts: Vec::new(),
            seen: Vec::new(),
            limbo: Vec::new(),
            names: Vec::new(),
            free: [u128::MAX; 2],
            capacity: VISIBLE_MAX,
            pick_cut: None,
            still: Still::default(),
            groups: Vec::new(),
            obstacles: None,
            chunks: None,
            cells_at: None,
            pinned: Vec::new(),
            instance: 0,
            pushes: crate::Pushes::default(),
            is_new: true,
            came: true,
            server_ms: 0,
            frames: 0,
            repick_in: phase,
            tick: 0,
            arriving: ARRIVING_FRAMES,
        }
    }

    /// Starts loading what its next frame needs into the cache.
    pub fn prefetch(&self) {
        prefetch(&self.parts[..]);
        prefetch(&self.seen[..]);
    }

    /// Whose view it is.
    #[must_use]
    pub fn character(&self) -> u64 {
        self.character
    }

    /// Entities in view that have an alias.
    #[must_use]
    pub fn visible(&self) -> usize {
        self.seen.len() + self.limbo.len()
    }

    /// Entities that this session must be shown, by id, the most important first.
    pub fn pin(&mut self, entities: &[u64]) {
        self.pinned.clear();
        self.pinned.extend(entities.iter().take(PINNED_MAX));
    }

    /// Takes `Hello.visible_max`.
    pub fn accept(&mut self, visible_max: u32) {
        self.capacity = if visible_max == 0 { VISIBLE_MAX } else { visible_max as usize };
    }

    /// Takes `Hello.wants_layers`.
    pub fn want_layers(&mut self, wants_layers: bool) {
        self.chunks = wants_layers.then(ChunkStream::default);
    }

    /// Sets the groups that the character is in. The next frame shows the effect.
    pub fn set_groups(&mut self, groups: &[u64]) {
        if self.groups != groups {
            groups.clone_into(&mut self.groups);
            self.still.compare_all();
            self.arriving = self.arriving.max(1);
        }
    }

    /// `audience` is sorted, and `None` stands for everyone.
    #[inline]
    pub(crate) fn is_in(&self, audience: Option<&[u64]>) -> bool {
        audience.is_none_or(|ids| self.groups.iter().chain([&self.character]).any(|id| ids.binary_search(id).is_ok()))
    }

    /// Everything must be sent again: what the client knows is not certain.
    pub fn restart(&mut self) {
        self.is_new = true;
        self.obstacles = None;
        self.arriving = ARRIVING_FRAMES;
        self.seen.clear();
        self.limbo.clear();
        self.still.restart();
        self.free = [u128::MAX; 2];
    }

    /// Drops absent entities, and reselects when it is time or it has just arrived. Leaves are in `changes`, new ones
    /// at the end of `seen`, and before them those that are another region's now.
    pub(crate) fn refresh(
        &mut self,
        views: &Views,
        config: &InterestConfig,
        own: Standing,
        scratch: &mut PickScratch,
        changes: &mut Changes,
    ) {
        changes.leaves.clear();
        for part in &mut self.parts {
            if part.freshness.update(&views[part.view], part.sent) {
                self.arriving = self.arriving.max(1);
            }
        }
        // Who was hidden just now is hidden in this frame, not at the next pick.
        let changed = |part: &Part| part.sent.is_some_and(|sent| views[part.view].audiences_changed(sent));
        let hidden = self.parts.iter().any(changed);
        // A busy edge or a full socket leaves out frames, while entities keep moving. Each region has its own ticks.
        let tick = self.parts.first().map_or(0, |part| views[part.view].tick());
        let passed = if self.came { 1 } else { tick.saturating_sub(self.tick) };
        let pace = Pace { passed: u32::try_from(passed).unwrap_or(u32::MAX), picks: passed > self.repick_in.into() };
        self.queue_still(views, config, [own.at[0] as f32, own.at[2] as f32], pace, &mut scratch.started);
        let picks = hidden || self.arriving > 0 || pace.picks || !scratch.started.is_empty();
        // An extra or late pick keeps the phase, or clients that arrived or stalled together would stay together.
        let every = u64::from(config.repick_every_ticks.max(1));
        (self.tick, self.repick_in) = (tick, ((u64::from(self.repick_in) + every - passed % every) % every) as u32);
        self.sweep(views, picks, scratch, changes);
        if picks {
            self.arriving = self.arriving.saturating_sub(1);
            self.pick(views, config, own, scratch, changes);
        }
        // Only now: an alias is not given in the frame in which it is freed.
        for &alias in &changes.leaves {
            self.free[usize::from(alias / 128)] |= 1 << (alias % 128);
        }
    }

    fn pick(
        &mut self,
        views: &Views,
        config: &InterestConfig,
        own: Standing,
        scratch: &mut PickScratch,
        changes: &mut Changes,
    ) {
        let keys = scratch.lay_out(views, &self.parts);
        let mark_seen = scratch.begin(keys);
        let (marks, bases) = (&mut scratch.marks[..], &scratch.bases[..]);
        for seen in &self.seen {
            marks[bases[usize::from(seen.part)] as usize + seen.slot as usize] = mark_seen;
        }
        for (part, slot) in scratch.started.iter().filter_map(|&entity| self.find(views, entity, 0)) {
            marks[bases[part] as usize + slot as usize] = mark_seen;
        }
        scratch.candidates.clear();
        scratch.pinned.clear();
        let several = self.parts.len() > 1;
        for &entity in self.pinned.iter().filter(|entity| **entity != self.entity) {
            if let Some((part, slot)) = self.find(views, entity, 0)
                && self.is_in(views[self.parts[part].view].facts[slot as usize].audience.as_deref())
                && !self.is_elsewhere(views, entity, part, slot)
            {
                let key = scratch.bases[part] + slot;
                let may_show =
                    self.parts[part].freshness == Freshness::Current || scratch.marks[key as usize] == mark_seen;
                if may_show && !scratch.pinned.contains(&key) {
                    scratch.pinned.push(key);
                    scratch.candidates.push((-1.0, key));
                }
            }
        }
        let radius = config.radius_m * QUANTA_PER_M;
        let hysteresis = config.hysteresis_m * QUANTA_PER_M;
        let stay = (radius + hysteresis) * (radius + hysteresis);
        let [x, z] = [own.at[0] as f32, own.at[2] as f32];
        let PickScratch { candidates, near, marks, pinned, bases, .. } = scratch;
        let skips_still = self.still.is_wanted();
        let mut counts_still = false;
        for (i, part) in self.parts.iter().enumerate() {
            let (view, base) = (&views[part.view], bases[i]);
            let own_slot = view.slot_with_hint(self.entity, own.slot).unwrap_or(NO_SLOT);
            let enter = if part.freshness == Freshness::Current { radius * radius } else { f32::NEG_INFINITY };
            let slots_in = |cell: u32| if skips_still { view.moving_in(cell) } else { view.slots_in(cell) };
            part.near_cells().map(slots_in).for_each(prefetch);
            // About half are in range, so a branch here would often be mispredicted.
            let mut count = 0;
            for slots in part.near_cells().map(slots_in) {
                if near.len() < count + slots.len() {
                    near.resize(count + slots.len(), (0.0, 0));
                }
                for &slot in slots {
                    let hot = &view.hot[slot as usize];
                    let (dx, dz) = (hot.at[0] as f32 - x, hot.at[2] as f32 - z);
                    let distance2 = dx * dx + dz * dz;
                    near[count] = (distance2, slot);
                    count += usize::from(distance2 <= stay);
                }
            }
            near[..count].iter().for_each(|(_, slot)| prefetch(&view.facts[*slot as usize].audience));
            for &(distance2, slot) in &near[..count] {
                let key = base + slot;
                let known = marks[key as usize] == mark_seen;
                if (distance2 > enter && !known) || slot == own_slot {
                    continue;
                }
                let facts = &view.facts[slot as usize];
                if !self.is_in(facts.audience.as_deref()) || pinned.contains(&key) {
                    continue;
                }
                if several && self.is_elsewhere(views, facts.entity, i, slot) {
                    continue;
                }
                if view.rest(slot) != Rest::Moving {
                    // Thousands of new entities must not displace the moving ones until they turn out to be still.
                    if skips_still && !known {
                        continue;
                    }
                    counts_still = !skips_still;
                }
                // In a crowd, those on the same storey come first.
                let dy = 2.0 * (view.hot[slot as usize].at[1] as f32 - own.at[1] as f32);
                let distance2 = distance2 + dy * dy;
                let nearer = (distance2.sqrt() - hysteresis).max(0.0);
                let counted = std::hint::select_unpredictable(known, nearer * nearer, distance2);
                candidates.push((counted * facts.nearness, key));
            }
        }
        // One integer compares without branches. Entities that must be in view are negative, nearest first.
        let order = |(nearness, key): &(f32, u32)| i64::from(nearness.to_bits() as i32) << 32 | i64::from(*key);
        let most = config.visible_max.min(self.capacity).saturating_sub(self.limbo.len());
        self.pick_cut = None;
        if scratch.candidates.len() > most {
            self.pick_cut = Some(if counts_still { Cut::OldClient } else { Cut::Moving });
            if most > 0 {
                scratch.candidates.select_nth_unstable_by_key(most - 1, order);
            }
            scratch.candidates.truncate(most);
        }
        // Marks again: chosen, and of those the ones that are new.
        let mark_chosen = scratch.begin(keys);
        for &(_, key) in &scratch.candidates {
            scratch.marks[key as usize] = mark_chosen;
        }
        let PickScratch { marks, bases, candidates, .. } = scratch;
        let (marks, bases) = (&mut marks[..], &bases[..]);
        let (leaves, crossed) = (&mut changes.leaves, self.seen.len() - changes.crossed_from);
        let mut stays = |seen: &Seen| {
            let key = bases[usize::from(seen.part)] as usize + seen.slot as usize;
            let stays = marks[key] == mark_chosen;
            if stays {
                marks[key] = 0;
            } else {
                leaves.push(seen.alias);
            }
            stays
        };
        // Those that crossed stand at the end, and stay there.
        let mut tail = if crossed > 0 { self.seen.split_off(changes.crossed_from) } else { Vec::new() };
        self.seen.retain(&mut stays);
        tail.retain(&mut stays);
        changes.crossed_from = self.seen.len();
        self.seen.append(&mut tail);
        changes.enters_from = self.seen.len();
        if candidates.len() + self.limbo.len() + changes.leaves.len() > VISIBLE_WIDE_MAX {
            // Aliases that were just freed cannot be used yet, so the least important entities wait for a later pick.
            candidates.retain(|(_, key)| marks[*key as usize] == mark_chosen);
            candidates.sort_unstable_by_key(order);
        }
        let mut part = 0;
        for &(_, key) in candidates.iter() {
            if marks[key as usize] != mark_chosen || self.free == [0; 2] {
                continue;
            }
            while part > 0 && key < bases[part] {
                part -= 1;
            }
            while bases.get(part + 1).is_some_and(|&next| key >= next) {
                part += 1;
            }
            let half = usize::from(self.free[0] == 0);
            let alias = half as u8 * 128 + self.free[half].trailing_zeros() as u8;
            self.free[half] &= self.free[half] - 1;
            let (view, slot) = (&views[self.parts[part].view], key - bases[part]);
            let (hot, facts) = (&view.hot[slot as usize], &view.facts[slot as usize]);
            if self.names.len() <= usize::from(alias) {
                self.names.resize(usize::from(alias) + 1, Name::default());
            }
            self.names[usize::from(alias)] = Name { entity: facts.entity, move_number: facts.move_number };
            self.seen.push(Seen { part: part as u8, slot, generation: hot.generation, alias });
        }
    }
}

impl PickScratch {
    /// Gives each part its keys; returns how many there are.
    fn lay_out(&mut self, views: &Views, parts: &[Part]) -> usize {
        self.bases.clear();
        let mut keys = 0;
        for part in parts {
            self.bases.push(keys as u32);
            keys += views[part.view].hot.len();
        }
        keys
    }

    /// A mark that nothing has yet.
    fn begin(&mut self, slots: usize) -> u32 {
        if self.marks.len() < slots {
            self.marks.resize(slots, 0);
        }
        if self.pick == u32::MAX {
            self.marks.fill(0);
            self.pick = 0;
        }
        self.pick += 1;
        self.pick
    }
}

#[cfg(test)]
mod tests;
