//! New rules take over a region.
//!
//! A replica that reaches this step has the new rules. It loaded the state under the barrier, so its ground and
//! component types are already those of the new build.

use std::convert::Infallible;

use marchland_types::{LogIndex, planted};

use super::Failure;
use super::presence::free_place;
use crate::context::Context;
use crate::doing::Handler;
use crate::effects::{Applied, Effects};
use crate::entity::Body;
use crate::game::Game;
use crate::ground::Ground as _;
use crate::region::{ApplyFault, Region};
use crate::upgrade::RulesId;

impl<G: Game> Region<G> {
    /// Lifts the barrier. Nothing else happens if the region keeps its rules and its behaviour.
    pub(super) fn activate(
        &mut self,
        index: LogIndex,
        to: RulesId,
        behaviour: u32,
        effects: &mut Effects<G>,
    ) -> Result<(), ApplyFault> {
        let is_corrected = self.world.raise_behaviour(behaviour);
        let core = &mut self.world.state.core;
        let from = core.rules();
        core.barrier = None;
        effects.applied = Applied::Activated;
        if from == to && !is_corrected {
            return Ok(());
        }
        (core.rules_version, core.content_hash) = (to.rules_version, to.content_hash);
        // The new rules may want something at once.
        core.asleep_until_ms = None;
        let upgraded = self.handle(effects, Handler::Upgraded, |game, ctx| {
            free_walkers(ctx);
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
}

/// Where the ground is another one, characters may stand in a wall: they go to the nearest free place.
fn free_walkers<G: Game>(ctx: &mut Context<'_, G>) {
    let ground = ctx.ground();
    let is_stuck = |position: [f32; 3]| !ground.is_free([position[0], position[2]]);
    let characters = ctx.world.state.sessions.iter().map(|(slot, _)| slot);
    let bodies = characters.filter_map(|slot| Some((slot, *ctx.world.state.bodies.get(slot)?)));
    let stuck: Vec<(u32, Body)> = bodies.filter(|(_, body)| is_stuck(body.position)).collect();
    for (slot, body) in stuck {
        let position = free_place(ground, body.position);
        let discontinuity = body.discontinuity.wrapping_add(1);
        ctx.world.put_body(slot, Some(Body { position, velocity: [0.0; 3], discontinuity, ..body }));
    }
}
