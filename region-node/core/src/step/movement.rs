//! Movement of characters, under a budget of time: nobody moves faster than the clock, however many inputs a client
//! sends.
//!
//! A tick uses one tick's worth of a character's queued movement. Only what has piled up beyond [`BACKLOG_KEPT_MS`] is
//! caught up on faster, out of the time that was saved while inputs were late: so others see an even walk although
//! inputs arrive in bursts, and a client is never far behind its own inputs.

use marchland_types::EntityId;
use marchland_types::limits::TICK_MS;

use crate::doing::Handler;
use crate::effects::Effects;
use crate::entity::Body;
use crate::game::Game;
use crate::ground::{Exit, ExitSearch, Ground, Obstacles};
use crate::mover_kind::{EXIT_FAR_M, EXIT_NEAR_M};
use crate::region::Region;

/// Queued movement time that is left to the coming ticks.
pub(crate) const BACKLOG_KEPT_MS: u32 = 100;
/// A longer way out of blocking cells is shown as a teleport.
const PUSH_MAX_M: f32 = 3.0;

/// The characters that are still in blocking cells.
#[derive(Default)]
struct Stuck {
    /// One that has no way out.
    trapped: Option<EntityId>,
    /// Those that could walk through the walls into a closed room, by slot. They stay where they are.
    held: Vec<(u32, Body)>,
}

impl<G: Game> Region<G> {
    /// Returns a character that is trapped in blocking cells, if it has found one.
    pub(crate) fn move_all(&mut self) -> Option<EntityId> {
        let Stuck { trapped, held } = self.leave_cells();
        self.leave_obstacles();
        let dashed = self.run_dashes();
        let obstacles = self.world.obstacles().clone();
        let mut walking = std::mem::take(&mut self.walking);
        walking.clear();
        let state = &self.world.state;
        walking.extend(state.movers.iter().filter_map(|(slot, mover)| {
            let moves = !mover.queue.is_empty() || state.bodies.get(slot)?.velocity != [0.0; 3];
            (moves && dashed.binary_search(&slot).is_err()).then_some(slot)
        }));
        for &slot in &walking {
            self.move_one(slot, &obstacles);
        }
        self.walking = walking;
        for (slot, body) in held {
            self.world.put_body(slot, Some(Body { velocity: [0.0; 3], ..body }));
        }
        trapped
    }

    /// Moves the characters that are in blocking cells to the nearest free place. One that is far from any can cross
    /// those cells meanwhile.
    fn leave_cells(&mut self) -> Stuck {
        let world = &self.world;
        let (Some(ground), Some(_)) = (self.ground.as_deref(), world.grid()) else { return Stuck::default() };
        let stuck = Vec::from_iter(world.state.movers.iter().filter_map(|(slot, _)| {
            let (body, cells) = (world.state.bodies.get(slot)?, world.ground_at(ground, slot).cells?);
            cells.is_in_wall([body.position[0], body.position[2]]).then_some((slot, *body, cells))
        }));
        let mut freed = Vec::new();
        let mut trapped = None;
        let mut held = Vec::new();
        for (rank, (slot, body, cells)) in stuck.iter().enumerate() {
            // They take turns at the long search.
            let has_turn = world.tick().0 % stuck.len() as u64 == rank as u64;
            let within_m = if has_turn { EXIT_FAR_M } else { EXIT_NEAR_M };
            let at = [body.position[0], body.position[2]];
            let search = ExitSearch { ground, cells, obstacles: world.obstacles(), at, within_m };
            let is_in_reach = |place| world.reach().nearest(at, place) == place;
            let searched = search.by_any_means(world.mask_of_all_movers(), is_in_reach);
            // A character that is about to be handed off may find a free cell in its next region.
            if has_turn && searched.is_trapped && !world.is_spare() && !world.reach().is_far_out(body) {
                trapped = world.at_slot(*slot).map(|view| view.identity.entity);
            }
            let Some(Exit { place: [x, z], .. }) = searched.exit else {
                if searched.closed_room.is_some() {
                    held.push((*slot, *body));
                }
                continue;
            };
            let is_jump = (x - at[0]).abs() + (z - at[1]).abs() > PUSH_MAX_M;
            let discontinuity = body.discontinuity.wrapping_add(is_jump.into());
            freed.push((*slot, Body { position: [x, ground.height([x, z]), z], discontinuity, ..*body }));
        }
        for (slot, body) in freed {
            self.world.put_body(slot, Some(body));
        }
        Stuck { trapped, held }
    }

    /// Lets the game move a character that has no other way out of blocking cells. It stays if the new place has none
    /// either.
    pub(super) fn rescue(&mut self, who: EntityId, effects: &mut Effects<G>) {
        let _ = self.handle(effects, Handler::Tick, |game, ctx| {
            // An earlier handler may have removed it.
            ctx.own(who).ok_or(())?;
            game.fell_out(ctx, who);
            let (world, ground) = (&*ctx.world, ctx.ground());
            let Some(view) = world.own(who) else { return Ok(()) };
            let at = [view.body.position[0], view.body.position[2]];
            let Some(cells) = world.ground_at(ground, view.slot).cells else { return Ok(()) };
            let search = ExitSearch { ground, cells: &cells, obstacles: world.obstacles(), at, within_m: EXIT_FAR_M };
            let has_exit = || search.by_any_means(world.mask_of_all_movers(), |_| true).exit.is_some();
            if cells.is_in_wall(at) && !has_exit() { Err(()) } else { Ok(()) }
        });
    }

    /// Moves the characters on whom a door has closed to its nearer side.
    fn leave_obstacles(&mut self) {
        let (world, obstacles) = (&self.world, self.world.obstacles());
        if obstacles.is_empty() {
            return;
        }
        let Some(ground) = self.ground.as_deref() else { return };
        let freed = world.state.movers.iter().filter_map(|(slot, _)| {
            let body = world.state.bodies.get(slot)?;
            let at = [body.position[0], body.position[2]];
            let ground = &world.ground_at(ground, slot);
            let [x, z] = world.reach().walked(ground, at, obstacles.way_out(ground, at)?);
            Some((slot, Body { position: [x, ground.height([x, z]), z], ..*body }))
        });
        Vec::from_iter(freed).into_iter().for_each(|(slot, body)| _ = self.world.put_body(slot, Some(body)));
    }

    /// Where all characters are, if the game wants to know how they move.
    pub(super) fn watched_positions(&self) -> Vec<(EntityId, [f32; 3])> {
        let slots = self.game.watches_movement().then(|| self.world.state.movers.iter()).into_iter().flatten();
        slots
            .filter_map(|(slot, _)| self.world.at_slot(slot))
            .map(|it| (it.identity.entity, it.body.position))
            .collect()
    }

    pub(super) fn speed_of(&self, entity: EntityId) -> f32 {
        self.game.speed(&self.world, entity).clamp(0.0, self.game.top_speed())
    }

    fn move_one(&mut self, slot: u32, obstacles: &Obstacles) {
        let tick = self.world.tick();
        let Some(view) = self.world.at_slot(slot) else { return };
        let (entity, mut body) = (view.identity.entity, *view.body);
        let speed = self.speed_of(entity);
        let reach = self.world.reach();
        let (Some(ground), Some(stored)) = (&self.ground, self.world.state.movers.get_mut(slot)) else { return };
        // It is taken out, because the ground borrows the world's cells.
        let mut mover = std::mem::take(stored);
        let ground = self.world.ground_at(&**ground, slot);
        let from = body.position;
        let credit_ms = mover.credit_at(tick);
        let even_ms = (TICK_MS as u32).max(mover.backlog_ms().saturating_sub(BACKLOG_KEPT_MS));
        let mut budget_ms = credit_ms.min(even_ms);
        let mut used_ms = 0;
        while let Some(next) = mover.queue.front_mut() {
            let step_ms = next.left_ms.min(budget_ms);
            if step_ms == 0 && next.left_ms > 0 {
                break;
            }
            let distance = speed * step_ms as f32 / 1000.0;
            let start = [body.position[0], body.position[2]];
            let to = obstacles.walk_on(&ground, start, next.direction.map(|part| part * distance));
            let [x, z] = reach.walked(&ground, start, to);
            body.position = [x, ground.height([x, z]), z];
            body.yaw = next.yaw;
            next.left_ms -= step_ms;
            budget_ms -= step_ms;
            used_ms += step_ms;
            mover.move_seq = next.seq;
            mover.move_left_ms = next.left_ms;
            if next.left_ms > 0 {
                break;
            }
            mover.queue.pop_front();
        }
        if used_ms > 0 {
            mover.credit_ms = credit_ms - used_ms;
            mover.credit_tick = tick;
        }
        if let Some(stored) = self.world.state.movers.get_mut(slot) {
            *stored = mover;
        }
        body.velocity = velocity(from, &body, used_ms);
        self.world.put_body(slot, Some(body));
    }
}

/// Metres a second over the time that was used; nothing when none was.
pub(super) fn velocity(from: [f32; 3], body: &Body, used_ms: u32) -> [f32; 3] {
    if used_ms == 0 {
        return [0.0; 3];
    }
    let seconds = used_ms as f32 / 1000.0;
    [0, 1, 2].map(|axis| (body.position[axis] - from[axis]) / seconds)
}
