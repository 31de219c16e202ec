//! Movement in a level: characters' moves, and the flight of anything that has left the ground.
//!
//! A flight normally runs on its client's moves, so that the client predicts it exactly. If they are too late, the
//! region continues the flight itself, and skips as much of the moves when they come.

use std::convert::Infallible;

use marchland_types::EntityId;
use marchland_types::exact::Exact;
use marchland_types::limits::TICK_MS;

use super::movement::{BACKLOG_KEPT_MS, velocity};
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::context::{Context, Route};
use crate::doing::Handler;
use crate::effects::Effects;
use crate::entity::Body;
use crate::game::Game;
use crate::level::{Block, Button, FALL_SPEED_MAX, JumpState, Level, Nearby, Pose, STEP_MS, distance};
use crate::region::Region;
use crate::session::{MOVE_CREDIT_MAX_MS, Mover};
use crate::world::{Reach, World};

const TICK: u32 = TICK_MS as u32;
/// How long one flight waits for moves in all.
const LATE_MAX_MS: u32 = 250;
/// The most that is skipped of late moves, and how long after the landing they are still expected.
const AHEAD_MAX_MS: u32 = 2_000;
/// How much of its flight a character completes when it leaves the world.
const FLIGHT_MAX_MS: u32 = 60_000;
/// How often a monster checks that it still has a floor.
const SETTLE_EVERY_TICKS: u64 = 4;

/// An entity has it while it is in the air, or ahead of its client.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct Flight {
    pub(super) rise: Option<f32>,
    /// That of the last move.
    direction: [f32; 2],
    /// The time that it has waited for moves: in this flight, or since its landing.
    late_ms: u32,
    pub(super) ahead_ms: u32,
    /// That of the body. A teleport thus ends the flight.
    discontinuity: u32,
    pub(super) jumps: JumpState,
}

/// Marks a stored `late_ms` of a flight that has a [`JumpState`]. Other flights keep their bytes, and so their hashes.
const HAS_JUMPS: u32 = 1 << 15;

impl Component for Flight {
    const TAG: u32 = 1_000_009;
    const NAME: &'static str = "MarchlandFlight";

    fn put(&self, out: &mut Writer) {
        out.bool(self.rise.is_some());
        self.rise.into_iter().chain(self.direction).for_each(|value| out.f32(value));
        let has_jumps = self.jumps != JumpState::default();
        let late_ms = if has_jumps { self.late_ms | HAS_JUMPS } else { self.late_ms };
        [late_ms, self.ahead_ms].into_iter().for_each(|ms| out.u16(ms as u16));
        out.u32(self.discontinuity);
        if has_jumps {
            out.u16(self.jumps.0);
        }
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let (rise, direction) = (input.bool()?.then(|| input.f32()).transpose()?, [input.f32()?, input.f32()?]);
        let [late_ms, ahead_ms] = [input.u16()?, input.u16()?].map(u32::from);
        let discontinuity = input.u32()?;
        let jumps = JumpState(if late_ms & HAS_JUMPS == 0 { 0 } else { input.u16()? });
        Ok(Self { rise, direction, late_ms: late_ms & !HAS_JUMPS, ahead_ms, discontinuity, jumps })
    }
}

impl World {
    /// The region's ground, if that is a level.
    #[must_use]
    pub fn level(&self) -> Option<&Level> {
        self.level.as_deref()
    }

    pub(super) fn flight_at(&self, slot: u32) -> Option<Flight> {
        let flight = *self.level().and_then(|_| self.get_at::<Flight>(slot))?;
        (flight.discontinuity == self.state.bodies.get(slot)?.discontinuity).then_some(flight)
    }

    /// The position and upward speed of an entity of this region.
    #[must_use]
    pub fn pose(&self, entity: EntityId) -> Option<Pose> {
        let view = self.own(entity)?;
        Some(Pose { position: view.body.position, rise: self.flight_at(view.slot).and_then(|flight| flight.rise) })
    }

    /// For a body on which a door has closed, the nearest side that it can walk to.
    pub(crate) fn way_out(&self, pose: Pose) -> Option<Pose> {
        let level = self.level().filter(|level| level.is_blocked(pose.position, &self.blocks(pose.position, 0.0)))?;
        level.way_out(pose, &self.blocks(pose.position, crate::WALL_SIDE_MAX_M))
    }

    /// The placed walls that a character can touch within a distance of a position, if the ground is a level.
    #[must_use]
    pub fn blocks(&self, [x, _, z]: [f32; 3], within_m: f32) -> Vec<Block> {
        if self.obstacles().is_empty() {
            return Vec::new();
        }
        let Some(level) = self.level() else { return Vec::new() };
        let area = crate::boxes::around([[x, z]; 2], within_m + 2.0 * level.character_size()[1]);
        self.obstacles().boxes(area).map(|corners| level.block(corners)).collect()
    }
}

impl<G: Game> Context<'_, G> {
    /// Sets an entity's upward speed in a level, up to [`FALL_SPEED_MAX`]. It then falls until it lands.
    pub fn launch(&mut self, entity: EntityId, rise: f32) -> bool {
        if self.level().is_none() || !rise.is_finite() {
            return false;
        }
        let Some(view) = self.own(entity) else { return false };
        let (flight, discontinuity) = (self.flight_at(view.slot).unwrap_or_default(), view.body.discontinuity);
        let rise = Some(rise.clamp(-FALL_SPEED_MAX, FALL_SPEED_MAX));
        self.report_speed(entity);
        self.give_weight(entity);
        self.set(entity, Flight { rise, late_ms: LATE_MAX_MS, discontinuity, jumps: JumpState::default(), ..flight })
    }

    /// Moves an entity without any check, and without the discontinuity of a teleport. It stays there until it walks.
    pub fn glide(&mut self, entity: EntityId, position: [f32; 3]) -> bool {
        self.remove::<Route>(entity);
        self.change_body(entity, |body| body.position = position)
    }

    fn is_weightless(&self, entity: EntityId) -> bool {
        self.get::<Route>(entity).is_none() && self.character_of(entity).is_none()
    }

    fn give_weight(&mut self, entity: EntityId) {
        if self.is_weightless(entity) {
            self.set(entity, Route::default());
        }
    }

    /// Where a walk in a level would end, within the region's authority.
    pub(crate) fn slid(&self, entity: EntityId, by: [f32; 2]) -> Option<Pose> {
        let (level, mut from) = (self.level()?, self.pose(entity)?);
        if self.is_weightless(entity) {
            // It may have been spawned in a wall or a floor.
            let fitted = level.fit(from.position, &[]).map(|pose| pose.position);
            from.position = fitted.or_else(|| level.floor_near(from.position, &[])).unwrap_or(from.position);
        }
        let to = level.slide(from, by, &self.blocks(from.position, by[0].abs() + by[1].abs()));
        Some(if self.reach().allows(from.position, to.position) { to } else { from })
    }

    /// Completes a walk, which may begin a fall.
    pub(crate) fn put_pose(&mut self, entity: EntityId, pose: Pose) -> bool {
        let falls = pose.rise.is_some() && self.pose(entity).is_some_and(|was| was.rise.is_none());
        self.give_weight(entity);
        self.change_body(entity, |body| body.position = pose.position) && (!falls || self.launch(entity, 0.0))
    }
}

/// One entity's movement within a tick.
struct Run<'a> {
    level: &'a Level,
    blocks: Vec<Block>,
    nearby: Nearby,
    reach: Reach,
    speed: f32,
    body: Body,
    flight: Flight,
    used_ms: u32,
    /// The downward speed of its hardest landing.
    impact: Option<f32>,
}

impl Run<'_> {
    fn pose(&self) -> Pose {
        Pose { position: self.body.position, rise: self.flight.rise }
    }

    fn step(&mut self, direction: [f32; 2], speed: f32, ms: u32, button: Button) {
        let from = self.pose();
        let Self { level, blocks, nearby, reach, .. } = self;
        let (to, jumps) = level.with_jumps(from, self.flight.jumps, button, ms, |from| {
            let to = level.step_among(from, direction, speed, ms, button.jumps, (blocks, nearby));
            if reach.allows(from.position, to.position) {
                to
            } else {
                level.step(from, direction, 0.0, ms, button.jumps, blocks)
            }
        });
        self.flight.jumps = jumps;
        if from.rise.is_some() != to.rise.is_some() {
            self.flight.late_ms = 0;
            self.impact = from.rise.map(|rise| self.impact.unwrap_or(0.0).exact_max(-rise)).or(self.impact);
        }
        (self.body.position, self.flight.rise) = (to.position, to.rise);
        self.used_ms += ms;
    }

    fn take_moves(&mut self, mover: &mut Mover, credit_ms: u32) {
        let even_ms = TICK.max(mover.backlog_ms().saturating_sub(BACKLOG_KEPT_MS + self.flight.ahead_ms));
        while let Some(next) = mover.queue.front_mut() {
            // A client that knows nothing of flights never pays for a straight fall, and must not lose its next walk.
            let has_rested = self.flight.rise.is_none() && self.flight.direction == [0.0; 2];
            if has_rested && (next.jumps || next.direction != [0.0; 2]) {
                self.flight.ahead_ms = 0;
            }
            let (skipped_ms, ms) = (next.left_ms.min(self.flight.ahead_ms), next.left_ms.min(STEP_MS));
            if skipped_ms == 0 && ms > 0 {
                if self.used_ms >= even_ms || self.used_ms + ms > credit_ms {
                    break;
                }
                // A rooted character cannot jump.
                let button = Button { jumps: next.jumps, releases: next.releases };
                self.step(next.direction, self.speed, ms, if self.speed > 0.0 { button } else { Button::default() });
                next.left_ms -= ms;
            }
            next.left_ms -= skipped_ms;
            next.jumps = false;
            next.releases = false;
            (self.flight.ahead_ms, self.flight.direction) = (self.flight.ahead_ms - skipped_ms, next.direction);
            (self.body.yaw, mover.move_seq, mover.move_left_ms) = (next.yaw, next.seq, next.left_ms);
            mover.queue.pop_front_if(|next| next.left_ms == 0);
        }
    }

    /// Continues a flight without moves.
    fn coast(&mut self, ms: u32) {
        let end_ms = self.used_ms + ms;
        while self.used_ms < end_ms && self.flight.rise.is_some() && !self.level.is_out(self.body.position) {
            let ms = STEP_MS.min(end_ms - self.used_ms);
            self.step(self.flight.direction, self.speed, ms, Button::default());
            self.flight.ahead_ms = (self.flight.ahead_ms + ms).min(AHEAD_MAX_MS);
        }
    }

    /// Accounts for the part of the tick for which a character had no moves.
    fn wait(&mut self) {
        let late_ms = (self.flight.late_ms + TICK).saturating_sub(self.used_ms);
        if self.flight.rise.is_some() {
            self.flight.late_ms = late_ms.min(LATE_MAX_MS);
            return self.coast(late_ms.saturating_sub(LATE_MAX_MS));
        }
        self.flight.late_ms = late_ms;
        if late_ms >= AHEAD_MAX_MS {
            self.flight.ahead_ms = 0;
        }
        self.settle(0.01);
    }

    /// Whether a capsule is in a stride that ends on a floor. The straight line to that end can cut across a ledge or a
    /// steep face, from which the capsule would slip off its path. Cylinders are exempt, so that old logs replay.
    fn is_held_by(&self, stride_end: [f32; 3]) -> bool {
        let end = Pose { position: stride_end, rise: None };
        self.level.is_capsule() && self.level.step(end, [0.0; 2], 0.0, STEP_MS, false, &self.blocks).rise.is_none()
    }

    /// A teleport, an upgrade or a trapdoor may have taken the floor away from one that has not moved.
    fn settle(&mut self, tolerance_m: f32) {
        if self.used_ms == 0 && self.flight.rise.is_none() {
            let settled = self.level.step(self.pose(), [0.0; 2], 0.0, STEP_MS, false, &self.blocks);
            if settled.rise.is_some() || distance(settled.position, self.body.position) > tolerance_m {
                self.body.position = settled.position;
                self.flight = Flight { rise: settled.rise, late_ms: LATE_MAX_MS, ..Flight::default() };
            }
        }
    }
}

impl<G: Game> Region<G> {
    /// Returns the entities that have landed with their impacts, and those that have fallen out.
    pub(super) fn move_in_level(&mut self) -> Vec<(EntityId, Option<f32>)> {
        let dashes = self.take_dashes();
        let flights = self.world.state.components.typed::<Flight>().into_iter().flat_map(|table| table.iter());
        let characters = self.world.state.movers.iter().map(|(slot, _)| slot);
        let mut slots = Vec::from_iter(characters.chain(flights.map(|it| it.0)).chain(dashes.keys().copied()));
        let walkers = self.world.state.components.typed::<Route>().into_iter().flat_map(|table| table.iter());
        slots.extend(
            walkers
                .map(|it| it.0)
                .filter(|slot| (self.world.tick().0 + u64::from(*slot)).is_multiple_of(SETTLE_EVERY_TICKS)),
        );
        slots.sort();
        slots.dedup();
        let run = |slot| {
            self.run(slot, MOVE_CREDIT_MAX_MS, dashes.get(&slot).copied().unwrap_or_default(), |run, world| {
                let stride_end = world.get_at::<Route>(slot).and_then(|route| route.stride_from(run.body.position));
                let (tick, movers) = (world.tick(), &mut world.state.movers);
                let credit_ms = movers.get(slot).map(|mover| mover.credit_at(tick));
                match (dashes.get(&slot), credit_ms) {
                    (Some(dash), _) => {
                        (0..TICK / STEP_MS).for_each(|_| run.step(*dash, 1.0, STEP_MS, Button::default()))
                    }
                    (None, None) => {
                        run.coast(TICK);
                        if !stride_end.is_some_and(|end| run.is_held_by(end)) {
                            // One that follows a path is between two strides, so its height is not exact.
                            run.settle(f32::INFINITY);
                        }
                        run.flight.ahead_ms = 0;
                    }
                    (None, Some(credit_ms)) => {
                        // Opening a row for writing sends its state, so that of an idle character stays closed.
                        if movers.get(slot).is_some_and(|mover| !mover.queue.is_empty()) {
                            movers.get_mut(slot).into_iter().for_each(|mover| run.take_moves(mover, credit_ms));
                        }
                        run.wait();
                    }
                }
                if let Some(credit_ms) = credit_ms
                    && run.used_ms > 0
                    && let Some(mover) = movers.get_mut(slot)
                {
                    (mover.credit_ms, mover.credit_tick) = (credit_ms.saturating_sub(run.used_ms), tick);
                }
            })
        };
        slots.into_iter().filter_map(run).collect()
    }

    fn run(
        &mut self,
        slot: u32,
        longest_ms: u32,
        dash: [f32; 2],
        work: impl FnOnce(&mut Run<'_>, &mut World),
    ) -> Option<(EntityId, Option<f32>)> {
        let (level, view) = (self.world.level.clone()?, self.world.at_slot(slot)?);
        let (entity, was, is_character) = (view.identity.entity, *view.body, view.identity.character.is_some());
        let speed = if is_character { self.speed_of(entity) } else { 0.0 };
        // In a side view, jumps and falls also cross the map.
        let fastest = if level.is_side_view() { speed.exact_max(3.0 * FALL_SPEED_MAX) } else { speed };
        let dash_m = (dash[0].abs() + dash[1].abs()) * TICK as f32 / 1000.0;
        let within_m = fastest * longest_ms as f32 / 1000.0 + dash_m;
        let blocks = self.world.blocks(was.position, within_m);
        let (reach, flight) = (self.world.reach(), self.world.flight_at(slot).unwrap_or_default());
        let mut run = Run {
            level: &level,
            blocks,
            nearby: Nearby::default(),
            reach,
            speed,
            body: was,
            flight,
            used_ms: 0,
            impact: None,
        };
        if is_character
            && !run.blocks.is_empty()
            && let Some(exit) = self.world.way_out(run.pose())
        {
            run.body.position = exit.position;
            run.blocks = self.world.blocks(exit.position, within_m);
        }
        work(&mut run, &mut self.world);
        let Run { mut body, flight, used_ms, impact, .. } = run;
        if is_character {
            body.velocity = velocity(was.position, &body, used_ms);
        }
        if body != was && body.is_sound() {
            self.world.put_body(slot, Some(body));
        }
        let flight = Some(Flight { discontinuity: body.discontinuity, ..flight });
        let flight = flight.filter(|flight| flight.rise.is_some() || flight.ahead_ms > 0);
        if flight != self.world.get_at(slot).copied() {
            self.world.put_component(slot, flight);
            self.world.mover_mut(slot);
        }
        if level.is_out(body.position) { Some((entity, None)) } else { impact.map(|_| (entity, impact)) }
    }

    /// Lands a character that leaves the world, or signing out would break any fall.
    pub(super) fn finish_flight(&mut self, slot: u32, effects: &mut Effects<G>) {
        if self.world.flight_at(slot).is_some() {
            let ended = self.run(slot, FLIGHT_MAX_MS, [0.0; 2], |run, _| run.coast(FLIGHT_MAX_MS));
            ended.into_iter().for_each(|ended| self.end_flight(ended, effects));
        }
    }

    pub(super) fn end_flight(&mut self, (entity, impact): (EntityId, Option<f32>), effects: &mut Effects<G>) {
        let _ = self.handle(effects, Handler::Tick, |game, ctx| {
            // An earlier handler may have removed or moved it.
            match (ctx.pose(entity).zip(ctx.level()), impact) {
                (Some(_), Some(speed)) => game.landed(ctx, entity, speed),
                (Some((pose, level)), None) if level.is_out(pose.position) => game.fell_out(ctx, entity),
                _ => {}
            }
            Ok::<_, Infallible>(())
        });
    }
}
