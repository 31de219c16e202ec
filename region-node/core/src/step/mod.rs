//! What entries do to the state, in a fixed order.
//!
//! ```text
//! tick entry:  secret, leap, clock, number → ghosts → messages (a higher cut first) → acknowledgements → attaches
//!              → detaches → orders → inputs of sessions → timers → the game's tick → path searches → journeys
//!              → exploration → dashes, movement → borders → lingering sessions → locations → plots
//!              → changes, hashes
//! ```

mod attach;
mod border;
mod changes;
mod dash;
mod directive;
mod errand;
mod gravity;
mod groups;
mod handler;
mod handoff;
mod input;
mod instance;
mod message;
mod movement;
mod order;
mod presence;
mod skip;
mod time;
mod trace;
mod upgrade;
mod whole;

pub use self::border::{DWELL_MS, HYSTERESIS_M};
pub(crate) use self::dash::Dash;
pub(crate) use self::gravity::Flight;
pub(crate) use self::handler::Failure;
pub use self::handoff::ATTACHED_MAX;
pub(crate) use self::instance::{Journey, Reuse, ground_of};
pub(crate) use self::presence::free_place;
pub use self::skip::{SKIP_REASON_MAX_BYTES, skip_entry, skipped_by};

use marchland_proto::storage::{DeadTimer, TickEntry};
use marchland_types::limits::INPUTS_PER_TICK_MAX;
use marchland_types::{LogIndex, Tick};

use crate::dead_letters::{CAUSE_PANIC, What};
use crate::doing::Handler;
use crate::effects::{Applied, Divergence, Effects};
use crate::game::Game;
use crate::region::{ApplyFault, Region};
use crate::timer::TimerId;

impl<G: Game> Region<G> {
    pub(crate) fn tick_entry(
        &mut self,
        index: LogIndex,
        entry: &TickEntry,
        effects: &mut Effects<G>,
    ) -> Result<(), ApplyFault> {
        let core = &mut self.world.state.core;
        if core.barrier.is_some() {
            core.counters.barred_ticks += 1;
            effects.applied = Applied::Barred;
            return Ok(());
        }
        self.check_not_outdated(self.world.state.core.rules(), 0)?;
        effects.divergence = self.compare(entry);
        self.world.rekey(&entry.secret);
        self.begin_tick(entry);
        self.world.set_view_radius(entry.view_radius_m);
        let core = &mut self.world.state.core;
        core.asleep_until_ms = None;
        core.tick = core.tick.next();
        effects.applied = Applied::Tick;
        effects.tick = Some(core.tick);
        // They are not part of the state, so none may outlast its tick.
        self.journeys.clear();

        for batch in &entry.ghosts {
            self.take_ghosts(batch);
        }
        for message in &entry.messages {
            self.take_message(index, message, effects);
        }
        for ack in &entry.acks {
            self.take_ack(ack, effects);
        }
        for order in &entry.attaches {
            self.attach(order, effects);
        }
        for order in &entry.detaches {
            self.detach(order, effects);
        }
        for order in &entry.orders {
            self.take_order(index, order, effects);
        }
        self.prefetch_sessions();
        let mut left = INPUTS_PER_TICK_MAX;
        for inputs in &entry.sessions {
            self.take_inputs(inputs, &mut left, effects);
        }
        self.run_timers(index, effects);
        self.run_for_tick(
            index,
            effects,
            |game, ctx| {
                if ctx.is_spare() { game.spare_tick(ctx) } else { game.tick(ctx) }
            },
        )?;
        if self.world.has_queued_searches() {
            self.run_for_tick(index, effects, |_, ctx| ctx.run_searches())?;
        }
        self.start_journeys(effects);
        self.world.tend_foreign_walls();
        self.world.want_land_for_dashes();
        self.world.explore_for_neighbours();
        self.world.explore();
        let before = self.watched_positions();
        let mut flights = Vec::new();
        let mut trapped = None;
        if self.world.level.is_some() {
            flights = self.move_in_level();
        } else {
            trapped = self.move_all();
        }
        if !before.is_empty() {
            self.run_for_tick(index, effects, |game, ctx| game.moved(ctx, &before))?;
        }
        flights.into_iter().for_each(|ended| self.end_flight(ended, effects));
        if let Some(who) = trapped {
            self.rescue(who, effects);
        }
        self.cross_borders(effects);
        self.retry_set_aside(effects);
        self.end_lingering(effects);
        self.tell_locations();
        Ok(())
    }

    /// A panic halts the region: there is no caller to refuse, and leaving the rules out would change the game.
    fn run_for_tick(
        &mut self,
        index: LogIndex,
        effects: &mut Effects<G>,
        handler: impl FnOnce(&G, &mut crate::Context<'_, G>),
    ) -> Result<(), ApplyFault> {
        let ran = self.handle(effects, Handler::Tick, |game, ctx| {
            handler(game, ctx);
            Ok::<_, std::convert::Infallible>(())
        });
        ran.map_err(|_| ApplyFault::Panicked { index, handler: Handler::Tick })
    }

    fn compare(&self, entry: &TickEntry) -> Option<Divergence> {
        let own = self.hash_after(Tick(entry.checked_tick))?;
        (entry.checked_hash != 0 && own != entry.checked_hash).then_some(Divergence {
            tick: Tick(entry.checked_tick),
            own,
            proposer: entry.checked_hash,
            build: entry.build,
        })
    }

    /// Runs every timer that is due. Those that are started meanwhile wait for the next tick.
    fn run_timers(&mut self, index: LogIndex, effects: &mut Effects<G>) {
        let below = self.world.state.core.next_timer + 1;
        while let Some(id) = self.due_timer(below)
            && self.game.takes_timers(&self.world)
        {
            let timer = self.world.state.timers.remove(id).expect("a timer that is due is there");
            let ran = self.handle(effects, Handler::Timer(timer.code), |game, ctx| {
                game.timer(ctx, timer);
                Ok::<_, std::convert::Infallible>(())
            });
            if let Err(Failure::Panicked) = ran {
                let entity = timer.entity.map_or(0, |entity| entity.0);
                let dead = DeadTimer { entity, code: timer.code, argument: timer.argument };
                self.set_aside(index, CAUSE_PANIC, What::Timer(dead));
            }
        }
    }

    fn due_timer(&self, below: u64) -> Option<TimerId> {
        self.world.state.timers.due(self.world.now_ms(), below)
    }
}
