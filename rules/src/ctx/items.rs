//! Unique items. The engine guarantees that each is in exactly one place, and `marchland verify` checks it.

use bytes::Bytes;

use super::Ctx;
use crate::{Entity, Item, ItemId, Result};

impl Ctx<'_> {
    /// The items that an entity holds, oldest first.
    pub fn items(&self, holder: Entity) -> Result<&[Item]> {
        self.local(holder).map(|_| self.raw.items(holder))
    }

    /// Creates an item. `kind` is the game's own number, for example the id of a row in a table.
    pub fn create_item(&mut self, holder: Entity, kind: u32, data: impl Into<Bytes>) -> Result<ItemId> {
        self.local(holder)?;
        Ok(self.raw.mint(holder, kind, data)?)
    }

    /// Moves an item from one holder to another.
    pub fn move_item(&mut self, item: ItemId, from: Entity, to: Entity) -> Result {
        self.local(from)?;
        self.local(to)?;
        Ok(self.raw.give(from, to, item)?)
    }

    /// Destroys an item, and returns it.
    pub fn destroy_item(&mut self, item: ItemId, holder: Entity) -> Result<Item> {
        self.local(holder)?;
        Ok(self.raw.unmake(holder, item)?)
    }
}
