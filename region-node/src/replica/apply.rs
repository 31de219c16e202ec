//! Applies committed entries, and acts on their effects.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::storage::EntryChecks;
use marchland_raft::{Entry, Halt, MachineFault, Payload};
use marchland_region_core::{Applied as CoreApplied, ApplyFault, Game, RulesId};
use marchland_types::{Position, RegionId, point};
use prost::Message;

use super::{NotApplied, Replica};
use crate::misfit::Misfit;
use crate::region_time::RegionTime;
use crate::scope::{RulesScope, RunningEntry, log_failures, report_halt};

/// Cuts whose views are kept, so that a slow inspector still finds its own. A view costs what changed since.
const CUTS_KEPT: usize = 4;
/// Followers apply several entries at once if each takes less than this. A failover is then hardly longer.
const CHEAP_STEP: Duration = Duration::from_millis(1);

impl<G: Game> Replica<G> {
    /// `games` are those that the entries may switch to.
    pub(crate) fn apply(&mut self, entries: Vec<Entry>, games: &[Arc<G>]) -> Result<Vec<Bytes>, NotApplied> {
        let answers = vec![Bytes::new(); entries.len()];
        for entry in entries {
            let position = entry.position;
            match entry.payload {
                Payload::Blank => self.applied.position = Some(position),
                Payload::Membership(membership) => {
                    self.applied.position = Some(position);
                    self.applied.membership = membership;
                }
                Payload::Command(bytes) => self.apply_command(position, &bytes, games)?,
            }
            self.settle_ownership();
        }
        self.publish_facts();
        Ok(answers)
    }

    /// Stands in for an entry that is to be skipped.
    pub(crate) fn skip(&mut self, entry: Entry) -> Result<Bytes, MachineFault> {
        let position = entry.position;
        match entry.payload {
            Payload::Blank => self.applied.position = Some(position),
            Payload::Membership(membership) => {
                self.applied.position = Some(position);
                self.applied.membership = membership;
            }
            Payload::Command(bytes) => {
                let group = self.group;
                let fault = |fault: ApplyFault| MachineFault { group, reason: format!("entry {position}: {fault}") };
                self.region.skip_into(position.index, &bytes, &mut self.effects).map_err(fault)?;
                tracing::warn!(%group, entry = %position, tick = %self.region.tick(), "audit: an entry was skipped");
                self.record(position, &EntryChecks::default());
                self.perform(position);
            }
        }
        self.settle_ownership();
        self.publish_facts();
        Ok(Bytes::new())
    }

    fn apply_command(&mut self, position: Position, bytes: &[u8], games: &[Arc<G>]) -> Result<(), NotApplied> {
        // The region reports a malformed entry.
        let checks = EntryChecks::decode(bytes).unwrap_or_default();
        self.check(position, &checks)?;
        self.switch_for(bytes, games)?;
        if checks.tick.is_some() && self.outlets.agreement.withholds() {
            self.hold_for_confirmation();
        }
        let is_live = self.is_owner() && position.index > self.provenance.logged;
        let scope = if is_live { RulesScope::Live(RegionId(self.group.serial())) } else { RulesScope::Other };
        let rules = RulesId::of(&**self.region.game());
        let _running = RunningEntry { group: self.group, index: position.index, rules, has_hung: false }.enter();
        let (region, effects) = (&mut self.region, &mut self.effects);
        let mut twin = if is_live { self.twin.as_mut() } else { None };
        if let Some(twin) = &mut twin {
            twin.synchronise(region);
        }
        if is_live {
            let now = self.now.clone();
            region.begin_profile(Arc::new(move || now().0));
        }
        let began = (self.now)().0;
        // The state is of no use after a panic; it is restored before anything else is done with it.
        let applied = scope.catch(|| region.apply_into(position.index, bytes, effects));
        let took = (self.now)().0.saturating_sub(began);
        region.end_profile(&mut self.outlets.handler_times());
        if let (Some(twin), Ok(Ok(()))) = (twin, &applied)
            && let Some(difference) = twin.check(region, effects, position.index, bytes)
        {
            // In the rules' scope, so that it appears with their messages.
            let _ = scope.catch(|| tracing::error!("{difference}"));
        }
        let fence = self.fence.clone();
        let Some(_passing) = fence.pass() else {
            return Err(
                MachineFault { group: self.group, reason: "the replica was abandoned in the meantime".into() }.into()
            );
        };
        match applied {
            Ok(Ok(())) => {}
            // Two leaders, or one that was not sure, each proposed to make the region. The first made it.
            Ok(Err(ApplyFault::SecondGenesis { .. })) => self.effects.clear(),
            Ok(Err(
                fault @ (ApplyFault::Panicked { .. } | ApplyFault::Malformed { .. } | ApplyFault::UnknownBody { .. }),
            )) => return Err(self.halts(position, Ok(fault))),
            Ok(Err(ApplyFault::Rules { wanted_rules: rules_version, wanted_content: content_hash, .. })) => {
                let rules = RulesId { rules_version, content_hash };
                return Err(NotApplied::Rules { rules, ran: self.region.genesis_entry().is_some() });
            }
            Ok(Err(ApplyFault::Outdated(outdated))) => return Err(NotApplied::Outdated(outdated)),
            Ok(Err(ApplyFault::Behaviour(newer))) => {
                return Err(self.outlets.misfits(self.group, Misfit::Parts(newer.to_string())).into());
            }
            Ok(Err(fault)) => {
                return Err(MachineFault { group: self.group, reason: format!("entry {position}: {fault}") }.into());
            }
            Err(panic) => return Err(self.halts(position, Err(panic))),
        }
        log_failures(&mut self.region, self.group);
        self.time_step(position, took);
        if self.effects.tick.is_some() {
            self.usage.tick(took, bytes.len(), self.effects.handed.len());
        }
        self.record(position, &checks);
        self.perform(position);
        Ok(())
    }

    fn halts(&mut self, Position { index, .. }: Position, cause: std::thread::Result<ApplyFault>) -> NotApplied {
        let (reason, last_tick) = report_halt(&mut self.region, self.group, cause);
        self.halt(index);
        NotApplied::Halt(Halt { index, reason }, last_tick)
    }

    fn time_step(&mut self, position: Position, took: Duration) {
        // Capped, so that one preempted entry does not count for long.
        self.step_time = (self.step_time * 7 + took.min(CHEAP_STEP * 4)) / 8;
        self.outlets.is_cheap.store(self.step_time < CHEAP_STEP, Ordering::Relaxed);
        if took <= self.step {
            return;
        }
        self.outlets.facts.send_modify(|facts| facts.overruns += 1);
        metrics::counter!("marchland_region_step_overruns_total", "group" => self.group.to_string()).increment(1);
        tracing::debug!(group = %self.group, entry = %position, ?took, "an entry exceeded its time budget");
    }

    /// What follows from an entry that was applied, or skipped.
    fn perform(&mut self, position: Position) {
        self.applied.position = Some(position);
        if self.effects.tick.is_some() {
            self.ticked_at = Some((self.now)().0);
            self.shares.tick(&self.effects.work);
        }
        self.measure_results();
        point!("region.applied");
        if !self.effects.attached.is_empty() {
            point!("region.attached");
        }
        if !self.effects.replies.is_empty() {
            point!("region.reply_kept");
        }
        if !self.effects.handed.is_empty() {
            point!("region.handed_off");
        }
        if !self.effects.arrived.is_empty() {
            point!("region.took_over");
        }
        if !self.effects.cuts.is_empty() {
            point!("region.cut");
        }
        self.cuts.extend(self.effects.cuts.drain(..));
        while self.cuts.len() > CUTS_KEPT {
            self.cuts.pop_front();
        }
        if self.hold.is_none() {
            self.tell_deliveries();
            self.finish_calls();
        }
        if let CoreApplied::Barrier = self.effects.applied {
            point!("rules.barrier");
        }
        if let CoreApplied::Activated = self.effects.applied {
            point!("rules.activated");
        }
        if let CoreApplied::Asleep = self.effects.applied {
            point!("region.fell_asleep");
        }
        if let CoreApplied::Asleep | CoreApplied::StaysAwake(_) = self.effects.applied {
            self.falls_asleep = false;
        }
        if let CoreApplied::StaysAwake(_) = self.effects.applied {
            // It has a reason, which may last.
            self.wanted_at = Some((self.now)().0);
        }
        match self.effects.applied {
            // No time has passed.
            CoreApplied::Barred => self.time = RegionTime::default(),
            // The ticker may be at rest with it.
            CoreApplied::Barrier => self.outlets.demand.notify_one(),
            // What came with ticks under the barrier had no effect, and is sent again.
            CoreApplied::Activated => self.stumble(),
            _ => {}
        }
        if self.effects.outbox_changed {
            self.outlets.posted.send_modify(|changes| *changes += 1);
        }
        // The term's own entry makes the owner; a command before it cannot be one of ours.
        self.settle_ownership();
        if self.is_owner() {
            // An edge that subscribed since the last tick is shown this one.
            self.look_at_arrivals();
            if self.effects.tick.is_some() {
                self.rate.tick((self.now)().0);
            }
            self.publish_or_hold();
        }
    }

    pub(super) fn finish_calls(&mut self) {
        for (id, outcome) in self.effects.orders.drain(..) {
            self.calls.finish(id, outcome);
        }
    }
}
