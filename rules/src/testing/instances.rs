//! The instances of a [`TestWorld`].

use super::TestWorld;
use crate::Entity;
use crate::data::Stored;
use crate::instances::InstanceInfo;
use crate::instances::host::Hosted;

impl TestWorld {
    /// Plays the directory, which creates regions for instances.
    pub(super) fn grow_pool(&mut self, wanted: u32) {
        for _ in self.regions - self.founded..wanted.min(self.pool_max) {
            self.country.add_pooled();
            self.regions += 1;
        }
    }

    /// Stops the world from getting more than this many regions for instances, as if its nodes had no room.
    pub fn limit_instance_regions(&mut self, regions: u32) {
        self.pool_max = regions;
    }

    /// The instance that an entity is in, after any handoff that is under way. `None` if it is in the world.
    #[track_caller]
    pub fn instance_of(&mut self, entity: Entity) -> Option<InstanceInfo> {
        self.settle();
        self.world_of(entity).resource::<Stored<Hosted>>().map(|hosted| hosted.0.info.clone())
    }

    /// The [name](crate::Ctx::map_name) of the map that an entity is on, after any journey that is under way.
    #[track_caller]
    pub fn map_of(&mut self, entity: Entity) -> String {
        self.advance(std::time::Duration::from_millis(500));
        self.instance_of(entity).map_or(crate::instances::travel::WORLD.into(), |instance| instance.template)
    }

    /// The instances that regions host now, ordered by region.
    #[must_use]
    pub fn instances(&self) -> Vec<InstanceInfo> {
        let hosted = self.each_region().filter_map(|region| region.world().resource::<Stored<Hosted>>());
        hosted.map(|hosted| hosted.0.info.clone()).collect()
    }
}
