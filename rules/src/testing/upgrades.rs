//! Upgrades of a [`TestWorld`].

use std::sync::Arc;

use marchland_region_core::{Game, Ground, RulesId, StoredState, Succession, Untaken};

use super::{TestWorld, build};
use crate::patch::Patch;
use crate::patch::past::Past;
use crate::{CharacterId, Plugin, Rules};

impl TestWorld {
    /// Upgrades the world to other rules. They are first tried on offline characters, parked instances and services.
    ///
    /// # Errors
    /// Why a server would refuse the upgrade. The world keeps its rules then.
    pub fn upgrade(&mut self, game: impl Plugin) -> Result<(), Untaken> {
        let rules = build(game, Past::default());
        self.try_upgrade(&rules)?;
        self.finish_upgrade(rules)
    }

    /// Like [`TestWorld::upgrade`], as `marchland publish` does it. The rules know their predecessors.
    pub fn publish(&mut self, game: impl Plugin) -> Result<(), Untaken> {
        self.publish_after(game, self.rules.next_past())
    }

    /// The same for `marchland publish --back`. The rules may lack types, variables and assets.
    pub fn go_back(&mut self, game: impl Plugin) -> Result<(), Untaken> {
        self.publish_after(game, self.rules.next_past().going_back())
    }

    fn publish_after(&mut self, game: impl Plugin, past: Past) -> Result<(), Untaken> {
        let rules = build(game, past);
        self.try_stored(&rules, &[])?;
        self.finish_upgrade(rules)
    }

    /// Like [`TestWorld::upgrade`], but as a server does it: first the services, and then one region at a time, in this
    /// order. `between` runs before each region. It can tick and act as players, but not [run](TestWorld::run) code.
    pub fn upgrade_in_steps(
        &mut self,
        game: impl Plugin,
        regions: &[u32],
        mut between: impl FnMut(&mut Self),
    ) -> Result<(), Untaken> {
        let rules = build(game, Past::default());
        if RulesId::of(&*rules) != RulesId::of(&*self.rules) {
            self.country.preview(&rules)?;
            self.try_upgrade(&rules)?;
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
        let rules = build(game, Past::default());
        self.try_upgrade(&rules)?;
        self.country.preview(&rules)
    }

    fn try_upgrade(&self, rules: &Arc<Rules>) -> Result<(), Untaken> {
        if RulesId::of(&**rules) == RulesId::of(&*self.rules) {
            return Ok(());
        }
        let state = self.country.regions().next().map(|region| region.view().encode()).unwrap_or_default();
        self.try_stored(rules, &rules.changed_types(StoredState::new(&state)))
    }

    fn try_stored(&self, rules: &Arc<Rules>, changed_types: &[u32]) -> Result<(), Untaken> {
        // The regions know better why a type cannot change.
        self.load_stored(rules, changed_types).map_err(|why| self.country.preview(rules).err().unwrap_or(Untaken(why)))
    }

    fn load_stored(&self, rules: &Rules, changed_types: &[u32]) -> Result<(), String> {
        let trial = rules.trial(&*self.rules, changed_types);
        if trial.changes_characters() {
            for client in self.clients.values() {
                let id = CharacterId(client.character);
                if let Some(record) = client.kept_in.and_then(|it| self.country.region(it).record_of(id)) {
                    trial.try_character(&record)?;
                }
            }
        }
        self.country.regions().try_for_each(|region| rules.try_unread(&*self.rules, region.world()))?;
        let ranges = trial.changed_records();
        let mut changed = self.whole().records.into_iter().filter(|(key, _)| ranges.iter().any(|it| it.contains(key)));
        changed.try_for_each(|(key, value)| trial.try_record(&key, &value))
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
