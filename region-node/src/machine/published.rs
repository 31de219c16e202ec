//! Lets a replica follow published rules without leaving its process.
//!
//! A replica runs the game that its state names. It takes that game from the node's library when it loads a state, and
//! before it applies a genesis or an activation.

use std::sync::Arc;
use std::time::Duration;

use marchland_proto::patch::PatchItem;
use marchland_raft::{Entry, Payload};
use marchland_region_core::{Game, RulesId, preview_publish, rules_given_by};
use marchland_storage::disk::Disk;

use super::{RegionMachine, lock};
use crate::executor::Executor;
use crate::replica::Replica;

/// Far longer than the steps that scripts may take in one tick, even on a busy machine.
const REPLACED_RULES_STUCK_AFTER: Duration = Duration::from_mins(2);

impl<G: Game, D: Disk, X: Executor> RegionMachine<G, D, X> {
    pub(super) fn game(&self) -> Arc<G> {
        lock(&self.game).clone()
    }

    /// Whether a replica that lacks its region's rules waits for a peer's state, instead of stopping the node.
    pub(super) fn awaits_rules(&self) -> bool {
        self.awaits_rules || self.library.get().is_some_and(|library| library.has_published())
    }

    /// How long one entry may take. Rules that a publish has replaced get the time to finish their last entries,
    /// which repairs a region that they have halted. Skipping those could undo what a faster replica has shown.
    pub(super) fn stuck_after(&self) -> Duration {
        let library = self.library.get().filter(|library| library.has_published());
        let is_replaced = library.is_some_and(|library| !library.current().0.fits(&*self.game()));
        if is_replaced { self.budget.stuck.max(REPLACED_RULES_STUCK_AFTER) } else { self.budget.stuck }
    }

    /// The game with these rules, or else the replica's own.
    pub(super) async fn game_for(&self, rules: RulesId) -> Arc<G> {
        let own = self.game();
        if rules.fits(&*own) {
            return own;
        }
        let Some(library) = self.library.get() else { return own };
        library.find(rules).await.and_then(|game| game.downcast().ok()).unwrap_or(own)
    }

    /// The rules that these entries may give to the region. Empty without a library.
    pub(super) fn rules_named_by(&self, entries: &[Entry]) -> Vec<RulesId> {
        if self.library.get().is_none() {
            return Vec::new();
        }
        let named = entries.iter().filter_map(|entry| match &entry.payload {
            Payload::Command(command) => rules_given_by(command, true),
            Payload::Blank | Payload::Membership(_) => None,
        });
        named.collect()
    }

    /// Tries loaded rules on a copy of this replica's state. `None` unless they are published rules that it lacks.
    pub(super) async fn try_loaded(&self, rules: RulesId) -> Option<Result<Vec<PatchItem>, String>> {
        if self.is_strange() || rules.fits(&*self.game()) {
            return None;
        }
        let library = self.library.get()?;
        let running = self.game();
        let game = library.loaded(rules)?.downcast::<G>().ok()?;
        let state = async {
            let (view, _) = self.run(|replica| replica.view()).await?;
            self.run_aside(X::submit_trial, move || view.into_shared()).await
        };
        Some(match state.await {
            Ok(state) => self.run_trial(state.size_bytes(), move || preview_publish(&game, &running, &state)).await,
            Err(fault) => Err(fault.reason),
        })
    }

    /// Takes the library's copy of the rules in force. It differs if only comments were published, which move the
    /// lines in stack traces.
    pub(super) fn refresh_game(&self) {
        let Some((rules, Some(game))) = self.library.get().map(|library| library.current()) else { return };
        let Ok(game) = game.downcast::<G>() else { return };
        let own = self.game();
        if rules == RulesId::of(&*own) && !Arc::ptr_eq(&own, &game) {
            self.post(move |replica: &mut Replica<G>| replica.refresh_game(game));
        }
    }
}
