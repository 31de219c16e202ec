//! What becomes of a region's resources when it is merged into another.
//!
//! Its entities stay for a few more ticks and can still change them, so it waits until they are gone. It then hands
//! over whatever differs from the default, also after any later handler, until it has an area again.

use bytes::Bytes;
use glam::Vec2;
use marchland_region_core::World;

use super::Rules;
use crate::limits::MERGED_MAX_BYTES;
use crate::rules::registered::ResourceInfo;
use crate::{Change, Ctx};

impl Rules {
    /// The resources that differ from their defaults, in their stored form.
    fn changed_resources<'a>(&'a self, world: &World) -> Vec<(&'a ResourceInfo, Bytes)> {
        if !Change::MergedResources.is_in(world.behaviour()) {
            return Vec::new();
        }
        let stored = |resource: &'a ResourceInfo| Some((resource, world.encoded_resource(resource.ty.code)?));
        let all = self.app.resources.values().filter_map(stored);
        all.filter(|(resource, stored)| *stored != resource.stored_default).collect()
    }

    pub(super) fn check_resources(&self, world: &World) -> Result<(), String> {
        for (ResourceInfo { ty, .. }, stored) in self.changed_resources(world) {
            let name = ty.name;
            if !self.app.hooks.merged.contains_key(&ty.code) {
                return Err(format!("would lose its resource {name}; say how to combine two with `app.on_merged`"));
            }
            if stored.len() > MERGED_MAX_BYTES {
                let size = stored.len();
                return Err(format!(
                    "has {size} bytes in resource {name}, but a merge moves at most {MERGED_MAX_BYTES}"
                ));
            }
        }
        Ok(())
    }
}

impl Ctx<'_> {
    /// Notes which region has taken the area that this one had `before`.
    pub(super) fn find_heir(&mut self, before: Option<[Vec2; 2]>) {
        let Some([low, high]) = before else { return };
        if self.raw.is_spare() && self.in_force(Change::MergedResources) {
            let Vec2 { x, y } = low.midpoint(high);
            let mut neighbours = self.raw.map().1.iter();
            let heir = neighbours.find(|it| (it.min_x..it.max_x).contains(&x) && (it.min_z..it.max_z).contains(&y));
            self.set_heir(heir.map(|heir| heir.region));
        }
    }

    /// It was merged away and its entities have left, so it has no further ticks.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.raw.is_spare() && self.raw.entity_count() == 0
    }

    pub(crate) fn hand_over_resources(&mut self) {
        if self.rules.app.resources.is_empty() || !self.is_abandoned() {
            return;
        }
        for (resource, stored) in self.rules.changed_resources(&self.raw) {
            // One that has just outgrown the limit stays, and keeps the region from being used for a split.
            if stored.len() <= MERGED_MAX_BYTES
                && self.raw.replace_encoded_resource(resource.ty.code, resource.stored_default.clone())
            {
                self.send_to_heir(resource.ty.code, stored);
            }
        }
        self.deliver_all();
    }
}
