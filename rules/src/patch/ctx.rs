//! What a region's handlers can do with the link between an entity and its map object.

use super::objects::Link;
use crate::data::Stored;
use crate::{Ctx, Entity, MapObject, Result};

impl<'a> Ctx<'a> {
    /// The map object that an entity of this region was spawned for.
    #[must_use]
    pub fn object_of(&self, entity: Entity) -> Option<&'a MapObject> {
        Some(&self.map_entity(self.raw.get::<Stored<Link>>(entity)?.0.key)?.object)
    }

    /// Lets an entity outlive its map object, for example a horse that a player has tamed.
    pub fn unlink_object(&mut self, entity: Entity) -> Result {
        self.local(entity).map(|_| _ = self.raw.remove::<Stored<Link>>(entity))
    }
}
