//! Hands entities that are far enough on a neighbour's ground to that neighbour.
//!
//! ```text
//!        own ground │ border + 4 m      │ border + 30 m
//!   ────────────────┼───────────────────┼──────────────────▶
//!    stays          │ stays             │ goes, 1 s after it came at the earliest,  │ a wall for walkers
//!                   │                   │ unless the game holds it, something       │
//!                   │                   │ carries it, or nobody is there to take it │
//! ```
//!
//! When the border itself moves, entities beyond it are handed off in the same way, some each tick, however far out
//! they are. Until then they stay in place: the wall stops them from going farther but does not pull them back.

use marchland_proto::storage::{GhostBatch, Neighbour};
use marchland_types::behaviour::Change;
use marchland_types::exact::{Exact, hypot};
use marchland_types::limits::CHANNEL_MESSAGES_MAX;
use marchland_types::{EntityId, GroupId, planted};

use crate::effects::Effects;
use crate::game::Game;
use crate::ghost::WholeBatch;
use crate::region::Region;
use crate::step::presence::free_place;
use crate::world::{AUTHORITY_MAX_M, EntityView, World};

/// How far beyond the border an entity hands off, in metres.
pub const HYSTERESIS_M: f32 = 4.0;
/// How long an entity stays where it came to, in milliseconds of region time.
pub const DWELL_MS: u64 = 1_000;
/// Handoffs that one tick posts; who is left goes with the next one.
const HANDOFFS_PER_TICK_MAX: usize = 128;
/// Messages that wait for a neighbour when its border closes: the rest of the channel is for what is no handoff.
const BORDER_MESSAGES_MAX: usize = CHANNEL_MESSAGES_MAX * 3 / 4;

impl World {
    /// Whether entities may go to a neighbour: it was heard recently, and it accepts what is posted to it.
    pub(crate) fn is_open(&self, to: GroupId) -> bool {
        self.state.borders.ghosts.is_heard(to, self.now_ms()) && self.state.channels.waiting(to) < BORDER_MESSAGES_MAX
    }

    /// The slots of the entities that may belong elsewhere.
    pub(crate) fn may_leave(&self) -> impl Iterator<Item = u32> {
        self.outside().iter().copied().chain(self.strays())
    }

    /// Whether the entity in a slot is far enough out to be handed off, or occupies cells that have another home.
    pub(crate) fn belongs_elsewhere(&self, slot: u32, position: [f32; 3]) -> bool {
        match self.home_by_cells(slot) {
            Some(home) => home.region != self.region().0,
            None => self.reach().outside_by(position) >= HYSTERESIS_M,
        }
    }
}

impl<G: Game> Region<G> {
    /// Ignores a sender that is not a neighbour. It may have learned of a moved border before this region.
    pub(crate) fn take_ghosts(&mut self, batch: &GhostBatch) {
        let from = GroupId(batch.from_group);
        if from == self.world.group() || !self.world.state.map.iter().any(|neighbour| neighbour.group == from.0) {
            return;
        }
        let now_ms = self.world.now_ms();
        if Change::AllGhosts.is_in(self.world.behaviour()) {
            self.world.state.borders.ghosts.allow_repetition(from, batch.tick);
        }
        if self.world.state.borders.ghosts.is_new(from, batch.tick) {
            self.world.take_walls(from, &batch.walls);
        }
        // Changes against a lost batch are lost too.
        let ghosts = &mut self.world.state.borders.ghosts;
        let Some(whole) = WholeBatch::decode(batch, &ghosts.base(from)) else { return };
        if ghosts.show(whole, now_ms).is_err() {
            self.world.state.core.counters.messages_refused += 1;
        }
    }

    /// Hands a character over for [`crate::Context::retry_in`], unless the game keeps it here.
    pub(crate) fn hand_off_on_request(&mut self, slot: u32, to: &Neighbour, effects: &mut Effects<G>) -> bool {
        let may_go = self.world.at_slot(slot).is_some_and(|view| !self.is_held(view.identity.entity));
        may_go && self.hand_off(slot, to, effects)
    }

    /// Hands off the entities that have gone far enough.
    pub(crate) fn cross_borders(&mut self, effects: &mut Effects<G>) {
        let now_ms = self.world.now_ms();
        let borders = &mut self.world.state.borders;
        borders.ghosts.expire(now_ms);
        borders.entered.retain(|_, entered_ms| entered_ms.saturating_add(DWELL_MS) > now_ms);
        if self.world.is_spare() {
            return self.hand_off_all(effects);
        }
        let mut outside = Vec::from_iter(self.world.may_leave());
        if outside.len() > HANDOFFS_PER_TICK_MAX && Change::AllGhosts.is_in(self.world.behaviour()) {
            // A player must not wait behind a field of crops.
            outside.sort_by_key(|slot| self.world.state.sessions.get(*slot).is_none());
        }
        let mut left = HANDOFFS_PER_TICK_MAX;
        for slot in outside {
            let Some(view) = self.world.at_slot(slot) else { continue };
            let (entity, position) = (view.identity.entity, view.body.position);
            let beyond_m = self.world.reach().outside_by(position);
            if !self.world.belongs_elsewhere(slot, position) {
                continue;
            }
            let has_to = beyond_m > AUTHORITY_MAX_M;
            if !has_to && !self.is_free_to_go(entity) {
                continue;
            }
            let to = self.world.home_by_cells(slot).or_else(|| self.ground_of(position));
            let to = to.or_else(|| if has_to { self.way_to(position) } else { None });
            let to = to.filter(|to| self.world.is_open(GroupId(to.group)));
            let gone = left > 0 && to.is_some_and(|to| self.hand_off(slot, &to, effects));
            if gone {
                left -= 1;
            } else if has_to && !self.world.jumped.contains(&entity) {
                self.hold_back(slot);
            }
        }
    }

    /// Empties a spare region, players first. No neighbour shows it ghosts, so it does not wait to hear one.
    fn hand_off_all(&mut self, effects: &mut Effects<G>) {
        // Planted: a merged region keeps what it has.
        if planted!("spare-keeps-entities") {
            return;
        }
        let turn = |view: EntityView<'_>| (view.identity.character.is_none(), view.identity.entity);
        let mut all: Vec<_> = self.world.entities().map(turn).collect();
        // What a full neighbour has sent back waits, like any arrival.
        all.retain(|(_, entity)| !self.world.state.borders.entered.contains_key(entity));
        all.sort_unstable();
        for (_, entity) in all.into_iter().take(HANDOFFS_PER_TICK_MAX) {
            // It may have gone with its carrier.
            let (Some(slot), Some(position)) = (self.world.slot_of(entity), self.world.position(entity)) else {
                continue;
            };
            let has_room = |to: &Neighbour| self.world.state.channels.waiting(GroupId(to.group)) < BORDER_MESSAGES_MAX;
            if let Some(to) = self.next_stop(position).filter(has_room) {
                self.hand_off(slot, &to, effects);
            }
        }
    }

    /// Where an entity goes that cannot stay.
    pub(crate) fn next_stop(&self, position: [f32; 3]) -> Option<Neighbour> {
        self.ground_of(position).or_else(|| self.way_to(position))
    }

    fn is_free_to_go(&self, entity: EntityId) -> bool {
        !self.world.state.borders.entered.contains_key(&entity) && !self.is_held(entity)
    }

    fn is_held(&self, entity: EntityId) -> bool {
        let carrier = self.game.carrier(&self.world, entity);
        let carried = carrier.is_some_and(|carrier| carrier != entity && self.world.slot_of(carrier).is_some());
        carried || !self.game.may_cross(&self.world, entity)
    }

    /// The neighbour whose ground holds a place.
    fn ground_of(&self, [x, _, z]: [f32; 3]) -> Option<Neighbour> {
        let holds = |n: &&Neighbour| n.min_x <= x && x < n.max_x && n.min_z <= z && z < n.max_z;
        let own = self.world.region().0;
        self.world.state.map.iter().filter(|n| n.region != own).find(holds).copied()
    }

    /// The neighbour that is nearest to a place which no known region has, if it is nearer than this one: it knows the
    /// way on.
    fn way_to(&self, [x, _, z]: [f32; 3]) -> Option<Neighbour> {
        let away = |n: &Neighbour| {
            let by = |low: f32, high: f32, at: f32| (low - at).exact_max(at - high).exact_max(0.0);
            hypot(by(n.min_x, n.max_x, x), by(n.min_z, n.max_z, z))
        };
        let own = self.world.region().0;
        let others = self.world.state.map.iter().filter(|n| n.region != own);
        let nearest = others.min_by(|a, b| away(a).total_cmp(&away(b)))?;
        let here = self.world.state.map.iter().find(|n| n.region == own);
        here.is_none_or(|here| away(nearest) < away(here)).then_some(*nearest)
    }

    /// An entity that went farther out than this region may have it, and can go nowhere, comes back to where its
    /// authority ends. Whom a border left behind farther out stays there, and goes no farther.
    fn hold_back(&mut self, slot: u32) {
        let Some(mut body) = self.world.state.bodies.get(slot).copied() else { return };
        let [x, height, z] = body.position;
        let was = self.world.body_before(slot).map_or(body.position, |was| was.position);
        let held = self.world.reach().nearest([was[0], was[2]], [x, z]);
        if held == [x, z] || was == body.position {
            return;
        }
        let at = [held[0], height, held[1]];
        body.position = match &self.ground {
            _ if self.world.level.is_some() => was,
            ground => ground.as_ref().map_or(at, |ground| free_place(&**ground, at)),
        };
        body.velocity = [0.0; 3];
        body.discontinuity = body.discontinuity.wrapping_add(1);
        self.world.put_body(slot, Some(body));
    }
}
