//! A character's record, as the game's code reads it outside a region.

use glam::Vec2;
use marchland_region_core::Record;

use crate::data::Stored;
use crate::{Component, Error, Item, Message, Result, Rules, Table};

/// A character as it is now, online or not. See [`App::character_summary`](crate::App::character_summary).
pub struct SavedCharacter<'a> {
    pub(crate) record: &'a Record,
    pub(crate) rules: &'a Rules,
}

impl SavedCharacter<'_> {
    /// One of its components.
    pub fn get<C: Component>(&self) -> Result<C> {
        let found = self.record.get::<Stored<C>>().map(|Stored(component)| component);
        found.ok_or(Error::NoComponent { entity: self.record.entity(), component: C::NAME })
    }

    /// Where it is, or where it left the world.
    #[must_use]
    pub fn position(&self) -> Vec2 {
        Vec2::new(self.record.body.position[0], self.record.body.position[2])
    }

    /// The same with its height.
    #[must_use]
    pub fn position_3d(&self) -> crate::Vec3 {
        self.record.body.position.into()
    }

    /// Its plain items, oldest first. See [`Ctx::items`](crate::Ctx::items).
    #[doc(hidden)]
    #[must_use]
    pub fn items(&self) -> &[Item] {
        &self.record.inventory.items
    }

    /// See [`Ctx::table`](crate::Ctx::table).
    pub fn table<R: Message>(&self) -> Result<&Table<R>> {
        self.rules.table()
    }
}
