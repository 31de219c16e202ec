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
        self.check_room_for_item(holder, kind)?;
        Ok(self.raw.mint(holder, kind, data).inspect(|_| self.record_engine_changes())?)
    }

    /// Moves an item from one holder to another.
    pub fn move_item(&mut self, item: ItemId, from: Entity, to: Entity) -> Result {
        self.local(from)?;
        self.local(to)?;
        self.raw.item(from, item).filter(|_| from != to).map_or(Ok(()), |it| self.check_room_for_item(to, it.kind))?;
        Ok(self.raw.give(from, to, item).inspect(|()| self.record_engine_changes())?)
    }

    /// Destroys an item, and returns it.
    pub fn destroy_item(&mut self, item: ItemId, holder: Entity) -> Result<Item> {
        self.local(holder)?;
        Ok(self.raw.unmake(holder, item).inspect(|_| self.record_engine_changes())?)
    }
}
