//! Dashes and knock-backs: movement that the rules impose.
//!
//! A dash runs on the region's clock, so a client cannot avoid it by sending nothing. The character's own moves wait
//! meanwhile. A client can therefore predict the result exactly, whenever its moves arrive: first the rest of the dash,
//! and then the moves.

use std::collections::BTreeMap;

use marchland_proto::records::Gait;
use marchland_types::EntityId;
use marchland_types::Plot;
use marchland_types::limits::TICK_MS;

use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::context::Context;
use crate::game::Game;
use crate::ground::boxes::around;
use crate::ground::{Ground, WALKER_RADIUS_M};
use crate::layer::BLOCKS_WALKER;
use crate::region::Region;
use crate::world::World;

#[derive(Clone, Copy)]
pub(crate) struct Dash {
    velocity: [f32; 2],
    ticks_left: u8,
    /// That of the body when it began. A teleport or a sign-in thus ends the dash.
    discontinuity: u32,
}

impl Component for Dash {
    const TAG: u32 = 1_000_004;
    const NAME: &'static str = "MarchlandDash";

    fn put(&self, out: &mut Writer) {
        self.velocity.into_iter().for_each(|part| out.f32(part));
        out.u8(self.ticks_left);
        out.u32(self.discontinuity);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self { velocity: [input.f32()?, input.f32()?], ticks_left: input.u8()?, discontinuity: input.u32()? })
    }
}

fn step_of(velocity: [f32; 2]) -> [f32; 2] {
    velocity.map(|part| part * TICK_MS as f32 / 1000.0)
}

impl World {
    /// Asks for the land that the next step of each dash needs, so that it is explored before that step.
    pub(crate) fn want_land_for_dashes(&self) {
        let (Some(grid), Some(dashes)) = (self.grid(), self.state.components.typed::<Dash>()) else { return };
        for (slot, _) in dashes.iter() {
            let (Some(dash), Some(body)) = (self.dash_at(slot), self.state.bodies.get(slot)) else { continue };
            let [x, _, z] = body.position;
            let [east, south] = step_of(dash.velocity).map(|by| by.clamp(-grid.plot_m(), grid.plot_m()));
            let [first, last] = around([[x, z], [x + east, z + south]], WALKER_RADIUS_M).map(|at| grid.plot_at(at));
            Plot::between(first, last).for_each(|plot| self.want_plot(plot));
        }
    }

    fn dash_at(&self, slot: u32) -> Option<Dash> {
        let dash = *self.get_at::<Dash>(slot)?;
        (dash.ticks_left > 0 && dash.discontinuity == self.state.bodies.get(slot)?.discontinuity).then_some(dash)
    }

    /// Whether an entity of this region is in a [dash](Context::dash).
    #[must_use]
    pub fn is_dashing(&self, entity: EntityId) -> bool {
        self.slot_of(entity).and_then(|slot| self.dash_at(slot)).is_some()
    }
}

impl<G: Game> Context<'_, G> {
    /// Moves an entity at a velocity (east, south) in metres per second for some ticks, in place of any earlier dash.
    /// Returns false if the entity is not here, or the velocity is not finite.
    pub fn dash(&mut self, entity: EntityId, velocity: [f32; 2], ticks: u8) -> bool {
        let Some(discontinuity) = self.own(entity).map(|view| view.body.discontinuity) else { return false };
        self.report_speed(entity);
        velocity.iter().all(|part| part.is_finite())
            && self.set(entity, Dash { velocity, ticks_left: ticks, discontinuity })
    }

    /// Sends a character's [speed](Game::speed) to its client now. Otherwise the client learns it with its next move.
    pub fn report_speed(&mut self, character: EntityId) {
        // Own states are sent for the rows that were opened for writing.
        self.world.slot_of(character).map(|slot| self.world.state.movers.get_mut(slot));
    }
}

impl<G: Game> Region<G> {
    /// Counts all dashes down by a tick, and returns their velocities by slot.
    pub(super) fn take_dashes(&mut self) -> BTreeMap<u32, [f32; 2]> {
        let rows = self.world.state.components.typed::<Dash>().into_iter().flat_map(|table| table.iter());
        let dashes = Vec::from_iter(rows.map(|(slot, _)| slot)).into_iter().filter_map(|slot| {
            let dash = self.world.dash_at(slot);
            let rest = dash.filter(|it| it.ticks_left > 1).map(|it| Dash { ticks_left: it.ticks_left - 1, ..it });
            self.world.put_component(slot, rest);
            Some((slot, dash?.velocity))
        });
        dashes.collect()
    }

    /// Returns the slots that have dashed, ascending.
    pub(super) fn run_dashes(&mut self) -> Vec<u32> {
        self.take_dashes()
            .into_iter()
            .filter_map(|(slot, velocity)| self.dash_one(slot, velocity).map(|()| slot))
            .collect()
    }

    fn dash_one(&mut self, slot: u32, velocity: [f32; 2]) -> Option<()> {
        let (ground, mut body) = (&**self.ground.as_ref()?, *self.world.state.bodies.get(slot)?);
        let (from, tick) = (body.position, self.world.tick());
        let [x, z] = self.world.walked(ground, slot, [from[0], from[2]], step_of(velocity));
        body.position = [x, ground.height([x, z]), z];
        if let Some(mover) = self.world.mover_mut(slot) {
            // The tick is spent, so it cannot be saved up for walking.
            (mover.credit_ms, mover.credit_tick) = (mover.credit_at(tick).saturating_sub(TICK_MS as u32), tick);
            body.velocity = super::movement::velocity(from, &body, TICK_MS as u32);
        }
        body.is_sound().then(|| _ = self.world.put_body(slot, Some(body)))
    }

    /// `None` if the character moves as its client assumes by default.
    pub(crate) fn gait_at(&self, slot: u32) -> Option<Gait> {
        let (speed, dash) = (self.speed_of(self.world.state.identities.get(slot)?.entity), self.world.dash_at(slot));
        let (dash, dash_left_ms) =
            dash.map_or(([0.0; 2], 0), |it| (it.velocity, u16::from(it.ticks_left) * TICK_MS as u16));
        let flight = self.world.flight_at(slot);
        let (rise, ahead_ms) = flight.map_or((None, 0), |flight| (flight.rise, flight.ahead_ms as u16));
        let is_assumed = speed == self.game.max_speed() && !self.game.has_changed_max_speed();
        let mover = match self.world.mover_mask_at(slot) {
            BLOCKS_WALKER => 0,
            other => other,
        };
        (!is_assumed || dash_left_ms > 0 || flight.is_some() || mover != 0).then_some(Gait {
            speed,
            dash,
            dash_left_ms,
            rise,
            ahead_ms,
            jump_state: flight.map_or(0, |flight| flight.jumps.0),
            mover,
        })
    }
}
