//! Changes the game that a replica runs, when other rules were published.

use std::sync::Arc;

use marchland_raft::MachineFault;
use marchland_region_core::{Game, Region, RulesId, rules_given_by};
use marchland_types::planted;

use super::Replica;
use crate::machine::lock;
use crate::twin::Twin;

impl<G: Game> Replica<G> {
    /// For a replica that has no state yet.
    pub(crate) fn begin_with(&mut self, game: Arc<G>) {
        let doing = self.region.doing();
        self.outlets.rules.send_modify(|rules| rules.build = RulesId::of(&*game));
        self.region = Region::new(game);
        self.region.do_as(doing);
    }

    /// Takes another copy of the rules that the region has.
    pub(crate) fn refresh_game(&mut self, game: Arc<G>) {
        let rules = RulesId { rules_version: self.region.rules_version(), content_hash: self.region.content_hash() };
        // A halted region has half of an entry applied.
        if self.mute_until <= self.applied.position.map(|position| position.index) && rules.fits(&*game) {
            self.change_game(game)
                .unwrap_or_else(|fault| tracing::warn!(%fault, "keeping the former copy of the rules"));
        }
    }

    /// Switches to the game whose rules an entry gives to the region, if it is among `games`.
    pub(super) fn switch_for(&mut self, entry: &[u8], games: &[Arc<G>]) -> Result<(), MachineFault> {
        if let Some(game) = self.late_games.pop() {
            drop(self.change_game(game));
        }
        if games.is_empty() {
            return Ok(());
        }
        let wanted = rules_given_by(entry, self.region.genesis_entry().is_none());
        let wanted = wanted.filter(|rules| !rules.fits(&**self.region.game()));
        let Some(game) = wanted.and_then(|rules| games.iter().find(|game| rules.fits(&***game))) else { return Ok(()) };
        if planted!("rules-switched-late") && !self.is_owner() {
            self.late_games = vec![game.clone(), self.region.game().clone()];
        }
        self.change_game(game.clone())
    }

    fn change_game(&mut self, game: Arc<G>) -> Result<(), MachineFault> {
        let (group, rules) = (self.group, RulesId::of(&*game));
        let changed = self.region.change_game(game);
        changed.map_err(|error| MachineFault { group, reason: format!("{rules} cannot read the state: {error}") })?;
        self.note_game();
        Ok(())
    }

    pub(super) fn note_game(&mut self) {
        let mut known = lock(&self.game);
        if !Arc::ptr_eq(&known, self.region.game()) {
            *known = self.region.game().clone();
            self.twin.iter_mut().for_each(|twin| *twin = Twin::new());
        }
    }
}
