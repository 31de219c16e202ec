//! Calls that wait for another region's land.
//!
//! The engine counts such a call as applied, and its character carries it until it has run. So it runs exactly once,
//! also across a handoff or a failover. The character's later calls wait behind it, but its moves do not.

use bytes::Bytes;
use glam::IVec2;
use marchland_region_core::{Action, Code, Context, Lane, REPLY_MAX_BYTES, Refusal, World};
use marchland_types::CommandSeq;
use marchland_types::grid::Plot;

use super::Rules;
use super::calls::Outcome;
use crate::data::Stored;
use crate::land_wait::LandWait;
use crate::limits::WAITING_CALLS_MAX;
use crate::{Ctx, Entity, Error, Message};

/// A call that needs more plots finds the others when it runs again.
const PLOTS_MAX: usize = 64;

#[derive(Message, Default)]
#[message(name = "MarchlandWaitingCalls")]
pub(super) struct WaitingCalls {
    /// Oldest first, and at least one.
    calls: Vec<WaitingCall>,
    /// Those that the first call has used. It is empty until that has run.
    plots: Vec<IVec2>,
    /// How often the first call has missed an occupant that was not in sight.
    occupant_waits: u32,
}

#[derive(Message, Clone)]
#[message(name = "MarchlandWaitingCall")]
struct WaitingCall {
    seq: u64,
    code: u32,
    /// With its shape, because the rules may change while it waits.
    body: Bytes,
    wait: LandWait,
}

impl WaitingCalls {
    fn of(world: &World, who: Entity) -> Option<&Self> {
        world.get::<Stored<Self>>(who).map(|stored| &stored.0)
    }
}

fn unavailable() -> Refusal {
    Error::Elsewhere.into()
}

impl Ctx<'_> {
    pub(crate) fn has_waiting_calls(&self, who: Entity) -> bool {
        WaitingCalls::of(&self.raw, who).is_some()
    }

    /// How often the character's running call has missed an occupant that was not in sight.
    pub(crate) fn occupant_waits(&self, who: Entity) -> u32 {
        WaitingCalls::of(&self.raw, who).map_or(0, |waiting| waiting.occupant_waits)
    }

    fn waiting_calls_mut(&mut self, who: Entity) -> &mut WaitingCalls {
        if !self.has_waiting_calls(who) {
            self.raw.set(who, Stored(WaitingCalls::default()));
        }
        &mut self.raw.get_mut::<Stored<WaitingCalls>>(who).expect("the character is in this region").0
    }

    /// Leaves the engine's running command unanswered, and puts it last among the character's waiting calls.
    pub(super) fn queue_call(&mut self, who: Entity, action: Action<'_>) -> Result<(), Refusal> {
        let seq = self.call_seq(who).ok_or(Error::NotACharacter(who))?;
        let wait = LandWait::begin(&self.raw);
        let calls = &mut self.waiting_calls_mut(who).calls;
        calls.push(WaitingCall { seq, code: action.code, body: Bytes::copy_from_slice(action.body), wait });
        // The engine rolls a refused command back.
        if calls.len() > WAITING_CALLS_MAX || self.settle_component::<WaitingCalls>(who).is_err() {
            return Err(unavailable());
        }
        self.raw.defer_reply();
        Ok(())
    }

    /// Borrows the plots that the character's first waiting call has used.
    pub(super) fn await_plots(&mut self, who: Entity, mut plots: Vec<Plot>) {
        plots.sort_by_key(|plot| self.raw.holds(*plot));
        plots.truncate(PLOTS_MAX);
        self.borrow_plots(&plots);
        self.waiting_calls_mut(who).plots = plots.iter().map(|plot| IVec2::new(plot.x, plot.z)).collect();
    }

    fn count_waiting_time(&mut self, who: Entity) {
        let Some(waiting) = self.raw.get_mut::<Stored<WaitingCalls>>(who) else { return };
        let mut calls = std::mem::take(&mut waiting.0.calls);
        calls.iter_mut().for_each(|call| call.wait.count(&self.raw));
        self.waiting_calls_mut(who).calls = calls;
    }

    fn drop_first_call(&mut self, who: Entity) {
        let waiting = self.waiting_calls_mut(who);
        waiting.calls.remove(0);
        waiting.plots.clear();
        waiting.occupant_waits = 0;
        if waiting.calls.is_empty() {
            self.raw.remove::<Stored<WaitingCalls>>(who);
        }
    }
}

impl Rules {
    /// Runs in each tick.
    pub(super) fn resume_calls(&self, raw: &mut Context<'_, Self>) {
        for who in Vec::from_iter(raw.with::<Stored<WaitingCalls>>().map(|(who, _)| who)) {
            self.with_ctx(raw, |ctx| ctx.count_waiting_time(who));
            while self.resume_first_call(raw, who).is_some() {}
        }
    }

    /// Returns `None` if there is no call, or if it must wait on.
    fn resume_first_call(&self, raw: &mut Context<'_, Self>, who: Entity) -> Option<()> {
        let waiting = WaitingCalls::of(raw, who)?;
        let call = waiting.calls.first()?.clone();
        let plots = Vec::from_iter(waiting.plots.iter().map(|plot| Plot { x: plot.x, z: plot.y }));
        let character = raw.own(who)?.identity.character?;
        if !raw.session(character)?.has_room_for_event(REPLY_MAX_BYTES, 0, 0) {
            return None;
        }
        let can_wait = !call.wait.is_over();
        if can_wait && plots.iter().any(|plot| !raw.holds(*plot)) {
            self.with_ctx(raw, |ctx| ctx.borrow_plots(&plots));
            return None;
        }
        let savepoint = raw.savepoint();
        let outcome = if raw.is_pooled() && !plots.is_empty() {
            // It was meant for the cells of the main map.
            Err(unavailable())
        } else {
            self.with_ctx(raw, |ctx| self.run_waiting_call(ctx, who, &call, plots))
        };
        let answer = match outcome {
            Ok(Outcome::Replied(body)) => Some((Code::Ok, body)),
            Ok(Outcome::Forwarded) => None,
            Ok(Outcome::Moves { to, .. }) => {
                raw.hand_over(who, to);
                return None;
            }
            Ok(Outcome::Waits(plots)) if can_wait => {
                self.with_ctx(raw, |ctx| ctx.await_plots(who, plots));
                return None;
            }
            Ok(Outcome::Waits(_)) => Some((Code::Unavailable, unavailable().body)),
            Err(Refusal { code, body }) => Some((code, body)),
        };
        // As after any call, the reply follows the events and the changes of components that it has caused.
        if let Some((code, body)) = answer
            && raw.reply(character, CommandSeq(call.seq), code as u32, body).is_err()
        {
            raw.roll_back_to(savepoint);
            return None;
        }
        self.with_ctx(raw, |ctx| ctx.drop_first_call(who));
        Some(())
    }

    fn run_waiting_call(
        &self,
        ctx: &mut Ctx<'_>,
        who: Entity,
        call: &WaitingCall,
        plots: Vec<Plot>,
    ) -> Result<Outcome, Refusal> {
        let action = Action { code: call.code, body: &call.body };
        let route = self.route_of(action, ctx.behaviour())?;
        let request = self.check_shape(ctx, route, action)?;
        // The next tick has new steps.
        if ctx.admit_call(who).is_err() {
            return Ok(Outcome::Waits(plots));
        }
        ctx.resumed_call = Some(call.seq);
        let outcome = ctx.in_lane(Lane::Calls, |ctx| self.call_route(ctx, who, route, request));
        if ctx.awaits_occupant() {
            ctx.waiting_calls_mut(who).occupant_waits += 1;
        }
        if outcome.as_ref().is_err_and(|refusal| refusal.code == Code::Internal) {
            self.count_failed_call(ctx, who, route, action.body);
        }
        outcome
    }
}
