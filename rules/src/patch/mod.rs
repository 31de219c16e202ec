//! How a live world follows a change of its content. `docs/patches.md` is the manual.
//!
//! | File | Job |
//! |---|---|
//! | `manifest.rs` | what a world remembers of its content |
//! | `changes.rs`, `plan.rs` | what an upgrade would change, and why it is refused |
//! | `objects.rs`, `values.rs`, `merge.rs` | keep entities in step with their map objects |
//! | `layers.rs` | layers that are added, changed, renamed or retired |
//! | `past.rs` | what published rules know about those before them |
//! | `trial.rs` | loads the stored data that a patch could break |
//! | `lost_rows.rs` | finds the stored ids of resources that a patch removes |
//! | `stamp.rs` | entities that cross a border while regions have different rules |
//!
//! Assets are in `goods/history.rs`, maps in `instances/map_changes.rs`, and plugins in `app/retired.rs`.

pub(crate) mod changes;
mod ctx;
mod layers;
mod lineage;
mod lost_rows;
pub(crate) mod manifest;
mod merge;
pub(crate) mod objects;
pub(crate) mod past;
pub(crate) mod plan;
pub(crate) mod stamp;
pub(crate) mod trial;
pub(crate) mod values;

use glam::{Vec3, Vec3Swizzles};
use marchland_region_core::Lane;

use crate::{Ctx, Entity, Result};

pub use marchland_proto::patch::{Patch, PatchChange, PatchItem, PatchSubject};

impl Ctx<'_> {
    /// The first step of an upgrade, while the region's record still describes the old rules.
    pub(crate) fn begin_patch(&mut self) {
        let is_first = !self.is_stamped();
        self.presume_minted(is_first);
        self.follow_map_changes();
        if is_first {
            self.adopt_entities();
        }
    }

    /// Updates an entity that was last seen by earlier rules. It may remove the entity.
    pub(crate) fn follow_patch(&mut self, entity: Entity) -> Result {
        if self.plan().is_none_or(|plan| !plan.is_removed()) {
            // Outside a lane, the hooks of all objects would share the steps of one tick.
            self.in_lane(Lane::Timers, |ctx| ctx.follow_object_or_postpone(entity))?;
            self.keep_on_ground(entity);
        }
        Ok(())
    }

    /// Moves a character out of a wall, and any entity back onto a map that has shrunk.
    fn keep_on_ground(&mut self, entity: Entity) {
        let Ok(at) = self.position_3d(entity) else { return };
        if !self.is_on_map(at.xz()) || self.character_id(entity).is_some() && !self.is_walkable(at) {
            self.put_at(entity, at);
        }
    }

    /// It ignores doors, which push characters out by themselves.
    pub(crate) fn is_walkable(&self, at: Vec3) -> bool {
        match self.raw.level() {
            Some(level) => level.has_room(at.into(), &[]),
            None => crate::map::is_free(self.raw.ground(), at.xz()),
        }
    }
}
