//! Upgrades of a [`TestWorld`].

use std::sync::Arc;

use marchland_region_core::{Game, Ground, RulesId, Untaken};

use super::{TestWorld, build};
use crate::patch::Patch;
use crate::{Plugin, Rules};

impl TestWorld {
    /// Upgrades the world to other rules.
    ///
    /// # Errors
    /// Why a server would refuse the upgrade. The world keeps its rules then.
    pub fn upgrade(&mut self, game: impl Plugin) -> Result<(), Untaken> {
        self.finish_upgrade(build(game))
    }

    /// Like [`TestWorld::upgrade`], but as a server does it: first the services, and then one region at a time, in this
    /// order. `between` runs before each region. It can tick and act as players, but not [run](TestWorld::run) code.
    pub fn upgrade_in_steps(
        &mut self,
        game: impl Plugin,
        regions: &[u32],
        mut between: impl FnMut(&mut Self),
    ) -> Result<(), Untaken> {
        let rules = build(game);
        if RulesId::of(&*rules) != RulesId::of(&*self.rules) {
            self.country.preview(&rules)?;
            self.rules = rules.clone();
            // As on a server, no region is created during an upgrade.
            let pool_max = std::mem::take(&mut self.pool_max);
            for region in regions {
                between(self);
                self.country.upgrade_region(*region, &rules)?;
            }
            self.pool_max = pool_max;
        }
        self.finish_upgrade(rules)
    }

    /// What an upgrade would change, like `world upgrade --dry-run`. It counts only the goods on entities.
    pub fn preview(&self, game: impl Plugin) -> Result<Patch, Untaken> {
        self.country.preview(&build(game))
    }

    fn finish_upgrade(&mut self, rules: Arc<Rules>) -> Result<(), Untaken> {
        self.country.upgrade(rules.clone())?;
        if let Ok(ground) = rules.ground(&rules.parameters()) {
            self.country.cover(ground.bounds());
        }
        self.rules = rules;
        self.settle();
        Ok(())
    }
}
