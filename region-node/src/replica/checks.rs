//! Compares the hashes in the log with this replica's, and records its own. See [`crate::divergence`].

use marchland_proto::cluster::Authority;
use marchland_proto::storage::{EntryChecks, StateCheck};
use marchland_region_core::{Applied as CoreApplied, Game, RegionView, RulesId};
use marchland_types::behaviour::{Change, is_bare};
use marchland_types::{LogIndex, Position, Term, Tick, planted};

use super::{NotApplied, Replica};
use crate::divergence::{Duty, Mismatch, Point};
use crate::misfit::Misfit;

/// How long after its last entry another executable counts as the cause of a divergence.
const BLAMED_FOR_ENTRIES: u64 = 32;

/// What a replica knows about the correctness of its state. It starts again with each state that is loaded.
#[derive(Default)]
pub(super) struct Checks {
    /// The newest state that this replica has published, or that has matched the log.
    pub(super) checked: Point,
    /// Whether the last tick carried a hash, so that the next one can be expected to check it.
    are_expected: bool,
    /// The last term in which this replica owned the region.
    pub(super) owned: Option<Term>,
    /// Hashes up to this entry name states that no replica has.
    waived: LogIndex,
    /// The last entry with a hash from another executable, and that executable.
    foreign: Option<(LogIndex, u32)>,
}

impl<G: Game> Replica<G> {
    /// Called before an entry is applied.
    pub(super) fn check(&mut self, entry: Position, checks: &EntryChecks) -> Result<(), NotApplied> {
        // A build that is about to take over may encode the same state differently.
        let rules = RulesId { rules_version: self.region.rules_version(), content_hash: self.region.content_hash() };
        if !rules.fits(&**self.region.game()) {
            return Ok(());
        }
        let mut history = self.outlets.agreement.history();
        let of_tick = checks.tick.filter(|tick| tick.checked_hash != 0).and_then(|tick| {
            let own = history.at_tick(Tick(tick.checked_tick))?;
            Some((
                own,
                StateCheck { index: own.index.0, hash: tick.checked_hash, build: tick.build, is_unpublished: false },
            ))
        });
        let explicit = checks.check.and_then(|check| Some((history.at_index(LogIndex(check.index))?, check)));
        if let Some((own, _)) = explicit {
            history.settled = history.settled.max(own.index);
        }
        drop(history);
        let Some((own, check)) = explicit.or(of_tick) else { return Ok(()) };
        if check.build != self.provenance.build {
            self.checks.foreign = Some((entry.index, check.build));
        }
        // Planted: a replica goes on although its state is not the owner's.
        if own.hash == check.hash || planted!("odd-leader-obeyed") {
            self.vouch_for(own);
            return Ok(());
        }
        let is_replay = entry.index <= self.provenance.logged;
        let is_history = is_replay && check.build != self.provenance.build && !check.is_unpublished;
        if entry.index <= self.checks.waived {
            let misfit = Misfit::History { group: self.group, tick: own.tick };
            return if is_history { Err(self.outlets.misfits(self.group, misfit).into()) } else { Ok(()) };
        }
        let has_published = self.outlets.agreement.is_exposed();
        // An owner with this executable may have adopted the state of one with another.
        let foreign = self.checks.foreign.filter(|(index, _)| entry.index.0 <= index.0 + BLAMED_FOR_ENTRIES);
        let other_executable = foreign.map_or(check.build, |(_, executable)| executable);
        let since = (self.now)().0;
        let mismatch = Mismatch { entry, check, own, other_executable, is_history, has_published, since };
        self.outlets.agreement.assign(Duty::Repair(mismatch));
        // A backup must not read them.
        self.cuts.retain(|cut| cut.view.tick() <= self.checks.checked.tick);
        self.settle_ownership();
        self.publish_facts();
        Err(NotApplied::Diverged(entry.index))
    }

    pub(super) fn vouch_for(&mut self, point: Point) {
        if point.index > self.checks.checked.index {
            self.checks.checked = point;
        }
    }

    /// Called after an entry is applied, with the checks that it carried.
    pub(super) fn record(&mut self, entry: Position, checks: &EntryChecks) {
        let is_tick = self.effects.tick.is_some();
        self.remember(is_tick);
        let is_own_term = Some(entry.term) <= self.checks.owned;
        // A later owner has taken over, or nothing is left to publish.
        if (is_tick && !is_own_term) || self.effects.applied == CoreApplied::Asleep {
            self.outlets.agreement.expose(false);
        }
        if !is_tick {
            return;
        }
        let Some(tick) = checks.tick else { return };
        self.checks.are_expected = tick.checked_hash != 0;
        self.outlets.agreement.history().authority = match tick.build == self.provenance.build {
            _ if is_own_term => Authority::Publisher,
            // The state that it loaded may be wrong.
            _ if self.checks.checked.index == LogIndex(0) => Authority::Restored,
            true => Authority::SameExecutable,
            false => Authority::Follower,
        };
    }

    fn remember(&self, is_tick: bool) {
        let region = &self.region;
        let point = Point { index: region.applied(), hash: region.state_hash(), tick: region.tick(), is_tick };
        let parts = region.component_hashes();
        let game = region.game();
        // A bare game has no behaviours, so it has no upgrade to wait for.
        let is_in_force = Change::AttestedTicks.is_in(region.world().behaviour()) || is_bare(game.behaviour());
        self.outlets.agreement.set_attests(is_in_force && !game.is_sandboxed());
        self.outlets.agreement.record(point, &parts);
    }

    /// Called when the region has another state.
    pub(super) fn restart_checks(&mut self) {
        self.checks = Checks { foreign: self.checks.foreign, ..Checks::default() };
        self.outlets.agreement.history().restart(self.region.applied());
        self.remember(false);
        self.outlets.agreement.expose(false);
        self.outlets.agreement.assign(Duty::None);
    }

    /// Lets a stopped replica go on with its own state, past all hashes up to `last`.
    pub(crate) fn waive(&mut self, mismatch: Mismatch, last: LogIndex) {
        if self.outlets.agreement.mismatch() == Some(mismatch) {
            self.checks.waived = last.max(mismatch.entry.index);
            self.outlets.agreement.assign(Duty::None);
        }
    }

    /// Whether a cut may be shown to `verify` and to backups: not while a check may still find that it is wrong.
    pub(super) fn is_final(&self, cut: &RegionView<G>) -> bool {
        let is_paused = self.region.asleep_until_ms().is_some() || self.region.awaited_rules().is_some();
        cut.tick() <= self.checks.checked.tick || !self.checks.are_expected || is_paused
    }
}
