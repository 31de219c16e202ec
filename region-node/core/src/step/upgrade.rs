//! New rules take over a region.
//!
//! A replica that reaches this step has the new rules. It loaded the state under the barrier, so its ground and
//! component types are already those of the new build.

use std::convert::Infallible;
use std::sync::Arc;

use marchland_proto::storage::Barrier;
use marchland_types::{LogIndex, planted};

use super::Failure;
use crate::context::{Context, Route};
use crate::doing::Handler;
use crate::effects::{Applied, Effects};
use crate::entity::Body;
use crate::game::Game;
use crate::ground::Ground as _;
use crate::level::distance;
use crate::region::{ApplyFault, Region};
use crate::upgrade::{DEFAULT_SEED, RulesId};

impl<G: Game> Region<G> {
    /// Lifts the barrier. Nothing else happens if the region keeps its rules and its behaviour.
    pub(super) fn activate(
        &mut self,
        index: LogIndex,
        barrier: &Barrier,
        effects: &mut Effects<G>,
    ) -> Result<(), ApplyFault> {
        let to = RulesId { rules_version: barrier.rules_version, content_hash: barrier.content_hash };
        let is_corrected = self.world.raise_behaviour(barrier.behaviour);
        let core = &mut self.world.state.core;
        let from = core.rules();
        core.barrier = None;
        effects.applied = Applied::Activated;
        if from == to && !is_corrected {
            return Ok(());
        }
        (core.rules_version, core.content_hash) = (to.rules_version, to.content_hash);
        self.world.key_upgrade();
        self.world.review_locked_out();
        self.seed_first_layer(barrier.seed);
        self.world.hold_first_layer();
        self.world.retry_unread_plots();
        self.wake_for_rules(barrier);
        // The new rules may want something at once.
        self.world.state.core.asleep_until_ms = None;
        let upgraded = self.handle(effects, Handler::Upgraded, |game, ctx| {
            free_walkers(game, ctx);
            if !planted!("migration-skipped") {
                game.upgraded(ctx, from);
            }
            Ok::<_, Infallible>(())
        });
        match upgraded {
            Err(Failure::Panicked) => Err(ApplyFault::Panicked { index, handler: Handler::Upgraded }),
            Ok(()) | Err(Failure::Refused(_)) => Ok(()),
        }
    }

    fn seed_first_layer(&mut self, seed: u64) {
        if seed != 0
            && !self.world.layers().is_empty()
            && let Some(genesis) = &mut self.world.state.genesis
            && genesis.seed == DEFAULT_SEED
        {
            Arc::make_mut(genesis).seed = seed;
            self.world.map_changed = true;
        }
    }
}

/// Moves characters out of the walls of a new ground. In a level, it also moves the entities that follow paths, and
/// those whose floor is gone.
fn free_walkers<G: Game>(game: &G, ctx: &mut Context<'_, G>) {
    let ground = ctx.ground();
    let is_stuck = |slot, at: [f32; 3]| match ground.level() {
        Some(level) if ctx.flight_at(slot).is_some_and(|flight| flight.rise.is_some()) => !level.has_room(at, &[]),
        Some(level) => level.landing(at, &ctx.blocks(at, 0.0)).is_none_or(|floor| distance(at, floor) > 0.05),
        None => !ground.is_free([at[0], at[2]]),
    };
    let characters = ctx.world.state.sessions.iter().map(|(slot, _)| slot);
    let monsters = ctx.with::<Route>().filter_map(|(entity, _)| ctx.slot_of(entity));
    let bodies = characters.chain(monsters).filter_map(|slot| Some((slot, *ctx.world.state.bodies.get(slot)?)));
    let stuck: Vec<(u32, Body)> = bodies.filter(|(slot, body)| is_stuck(*slot, body.position)).collect();
    for (slot, body) in stuck {
        let is_character = ctx.world.state.sessions.get(slot).is_some();
        let position = if is_character { game.way_out(ctx, body.position) } else { ctx.free_place(body.position) };
        let discontinuity = body.discontinuity.wrapping_add(1);
        ctx.world.put_body(slot, Some(Body { position, velocity: [0.0; 3], discontinuity, ..body }));
    }
}
