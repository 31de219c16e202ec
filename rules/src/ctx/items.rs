//! The engine's plain items, which goods have replaced. The classic demo's logs replay through these methods.

use bytes::Bytes;

use super::Ctx;
use crate::{Entity, Item, ItemId, Result};

#[doc(hidden)]
impl Ctx<'_> {
    /// The items that an entity holds, oldest first.
    pub fn items(&self, holder: Entity) -> Result<&[Item]> {
        self.local(holder)?;
        Ok(self.raw.items(holder))
    }

    /// Creates an item. `kind` is the game's own number, for example the id of a row in a table.
    pub fn create_item(&mut self, holder: Entity, kind: u32, data: impl Into<Bytes>) -> Result<ItemId> {
        self.local(holder)?;
        self.check_room_for_item(holder, kind)?;
        let item = self.raw.mint(holder, kind, data)?;
        self.record_engine_changes();
        Ok(item)
    }

    /// Moves an item from one holder to another.
    pub fn move_item(&mut self, item: ItemId, from: Entity, to: Entity) -> Result {
        self.local(from)?;
        self.local(to)?;
        if from != to
            && let Some(moved) = self.raw.item(from, item)
        {
            self.check_room_for_item(to, moved.kind)?;
        }
        self.raw.give(from, to, item)?;
        self.record_engine_changes();
        Ok(())
    }

    /// Destroys an item, and returns it.
    pub fn destroy_item(&mut self, item: ItemId, holder: Entity) -> Result<Item> {
        self.local(holder)?;
        let destroyed = self.raw.unmake(holder, item)?;
        self.record_engine_changes();
        Ok(destroyed)
    }
}
