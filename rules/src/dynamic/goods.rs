//! The data of unique items.

use crate::data::Encoded;
use crate::goods::{Asset, Assets, Lot};
use crate::type_info::TypeInfo;
use crate::{App, Bytes, Ctx, Entity, ItemId, Result};

#[doc(hidden)]
impl App {
    /// Like [`App::item_data`], with the stored form of each asset's first data. Errors name `source`.
    pub fn item_data_of(
        &mut self,
        ty: &TypeInfo,
        source: &'static str,
        assets: Vec<(String, Option<Bytes>)>,
    ) -> &mut Self {
        self.declare_item_data(ty, source, assets)
    }

    pub fn on_new_item_encoded(
        &mut self,
        ty: TypeInfo,
        hook: impl Fn(&mut Ctx<'_>, Entity, &Asset, &[u8]) -> Result<Encoded> + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_item_hook(ty, hook)
    }
}

#[doc(hidden)]
impl Assets {
    /// The stored form of an item's data.
    pub fn encoded_data(&self, item: &Lot, ty: &TypeInfo) -> Result<Bytes> {
        self.checked_data(item, ty)
    }
}

#[doc(hidden)]
impl Ctx<'_> {
    pub fn mint_encoded_item(&mut self, to: Entity, asset: &str, data: &Encoded, cause: &str) -> Result<ItemId> {
        self.mint_untyped_item(to, asset, data, cause)
    }

    pub fn grant_encoded_item(&mut self, to: Entity, asset: &str, data: &Encoded, cause: &str) -> Result<ItemId> {
        self.grant_untyped_item(to, asset, data, cause)
    }

    pub fn change_encoded_item(&mut self, holder: Entity, item: ItemId, data: &Encoded, cause: &str) -> Result {
        self.change_untyped_item(holder, item, data, cause)
    }
}
