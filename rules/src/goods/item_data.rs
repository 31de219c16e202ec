//! The data of unique items: its type, its first value, and changes to it.

use std::collections::{BTreeMap, BTreeSet};

use marchland_region_core::hash;

use super::{Asset, AssetForm, Assets, Goods, Lot};
use crate::data::Encoded;
use crate::limits::{HELD_DATA_MAX_BYTES, ITEM_DATA_MAX_BYTES};
use crate::schema::{Origin, Role};
use crate::shipment::Shipment;
use crate::stored::{decode, encode};
use crate::type_info::TypeInfo;
use crate::{App, Bytes, Content, Ctx, Entity, Error, ItemId, Message, OrRefuse, Result, Rules, refuse};

type NewItemHook = Box<dyn Fn(&mut Ctx<'_>, Entity, &Asset, &[u8]) -> Result<Bytes> + Send + Sync>;

#[derive(Default)]
pub(super) struct Setup {
    declared: Vec<Declared>,
    /// Each with the name of its type of data.
    hooks: Vec<(&'static str, NewItemHook)>,
}

struct Declared {
    asset: String,
    ty: TypeInfo,
    initial: Option<Bytes>,
    /// A method or a file, for errors.
    source: &'static str,
}

impl App {
    /// Declares the type of the data that the items of these unique assets have. Upgrades check it like a component.
    /// New items have all zeros, unless [`App::on_new_item`] changes that.
    pub fn item_data<D: Message>(&mut self, assets: &[&'static str]) -> &mut Self {
        self.declare_item_data(
            &TypeInfo::of::<D>(),
            "item_data",
            assets.iter().map(|id| ((*id).to_owned(), None)).collect(),
        )
    }

    /// Like [`App::item_data`], with the stored form of each asset's first data. Errors name `source`.
    pub(crate) fn declare_item_data(
        &mut self,
        ty: &TypeInfo,
        source: &'static str,
        assets: Vec<(String, Option<Bytes>)>,
    ) -> &mut Self {
        self.store_type(ty, Role::Message);
        let declare = |(asset, initial)| Declared { asset, ty: ty.clone(), initial, source };
        self.goods.items.declared.extend(assets.into_iter().map(declare));
        self
    }

    /// Like [`App::item_data`], for the assets in the column `id` of a [table](App::table). `initial` makes the data of
    /// a new item from its row, whether a rule, a vendor or a command creates it.
    pub fn item_table<R: Message, D: Message>(&mut self, file: Content, initial: impl Fn(&R) -> D) -> &mut Self {
        self.store::<D>(Role::Message);
        let Some(table) = self.load_table::<R>(file) else { return self };
        let has_ids = table.with_ids().count() == table.len();
        let assets = table.with_ids().map(|(id, row)| (id.to_owned(), Some(encode(&initial(row)).into())));
        self.declare_item_data(&TypeInfo::of::<D>(), file.path, assets.collect());
        self.add_table(table);
        self.check(move |_| has_ids.or_refuse(format!("{} needs a field `id` that names an asset", R::NAME)))
    }

    /// Changes the data of each new item of this type, for example to roll its stats. It gets the item's first holder.
    /// It does not run if the data is given, as in [`Ctx::mint_item`].
    pub fn on_new_item<D: Message>(
        &mut self,
        hook: impl Fn(&mut Ctx<'_>, Entity, &Asset, &mut D) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_item_hook(TypeInfo::of::<D>(), move |ctx, holder, asset, stored| {
            let mut data: D = decode(stored)?;
            hook(ctx, holder, asset, &mut data).map(|()| Encoded::of(&data))
        })
    }

    pub(crate) fn add_item_hook(
        &mut self,
        ty: TypeInfo,
        hook: impl Fn(&mut Ctx<'_>, Entity, &Asset, &[u8]) -> Result<Encoded> + Send + Sync + 'static,
    ) -> &mut Self {
        let run = move |ctx: &mut Ctx<'_>, holder, asset: &Asset, stored: &[u8]| {
            let data = hook(ctx, holder, asset, stored)?;
            ctx.checked_item_data(&asset.id, &data)
        };
        self.goods.items.hooks.push((ty.name, Box::new(run)));
        self.track_setting("on_new_item", ty.name).check(move |rules| {
            let is_used = rules.assets()?.data.values().any(|used| used.can_be(&ty));
            is_used.or_refuse(format!("no asset has the data {}: call `app.item_table` or `app.item_data`", ty.name))
        })
    }

    /// The table of assets may come after the declarations, and may have merged some of their assets.
    pub(crate) fn resolve_item_data(&mut self) {
        let mut named = BTreeSet::new();
        for ty in BTreeMap::from_iter(self.goods.items.declared.iter().map(|it| (it.ty.name, &it.ty))).into_values() {
            let shape = serde_json::to_vec(&ty.types().without_hints()).expect("a schema is plain data");
            let sum = &mut self.goods.assets.data_types_hash;
            *sum = hash(*sum ^ u64::from(ty.version), &shape);
        }
        let mut rows = BTreeSet::new();
        for Declared { asset, ty, initial, source } in std::mem::take(&mut self.goods.items.declared) {
            // Several plugins may each load the same table.
            if initial.is_some() && !rows.insert((asset.clone(), ty.name, initial.clone())) {
                continue;
            }
            let id = self.goods.assets.current_id(&asset).to_owned();
            let other = self.goods.assets.data.insert(id.clone(), ty.clone());
            let is_first = named.insert(asset.clone()) && other.is_none_or(|other| other.name == ty.name);
            let size = initial.as_ref().map_or(0, Bytes::len);
            if id == asset || !self.goods.assets.initial.contains_key(&id) {
                self.goods.assets.initial.extend(initial.map(|data| (id, data)));
            }
            self.check(move |rules| {
                let found = rules.assets()?.need(&asset).or_else(|error| refuse(format!("{source}: {error}")))?;
                (found.form == AssetForm::Unique).or_refuse(format!(
                    "`{source}` has `{asset}`, which is not a unique asset, so its goods have no data"
                ))?;
                is_first.or_refuse(format!("`{source}` takes each unique asset once, so it cannot take `{asset}`"))?;
                Error::check_limit(size, ITEM_DATA_MAX_BYTES, || format!("the bytes of the data of `{asset}`"))
            });
        }
    }
}

impl Rules {
    /// Whether an asset has a type of data, but neither a table nor a hook that fills it.
    #[must_use]
    pub fn mints_blank(&self, asset: &str) -> bool {
        let Assets { data, initial, .. } = &self.app.goods.assets;
        let hooks = &self.app.goods.items.hooks;
        !initial.contains_key(asset) && data.get(asset).is_some_and(|ty| hooks.iter().all(|(name, _)| *name != ty.name))
    }
}

impl Assets {
    /// Whether the items of an asset have a type of data.
    #[must_use]
    pub fn has_data(&self, id: &str) -> bool {
        self.data.contains_key(self.current_id(id))
    }

    pub(crate) fn is_data(&self, code: u32) -> bool {
        self.data.values().any(|ty| ty.code == code)
    }

    /// An item's data with its type, if its asset has one.
    pub(crate) fn stored_data(&self, item: &crate::Item) -> Option<(&TypeInfo, Bytes)> {
        self.typed_data(&self.lot_of(item))
    }

    /// The same for a lot.
    pub(crate) fn typed_data(&self, lot: &Lot) -> Option<(&TypeInfo, Bytes)> {
        Some((self.data.get(self.current_id(&lot.asset))?, lot.own_data()))
    }

    /// The encoded data that [`App::item_table`] gives a new item, before any hook.
    #[must_use]
    pub fn table_data(&self, id: &str) -> Bytes {
        self.initial.get(self.current_id(id)).cloned().unwrap_or_default()
    }

    /// A hash that changes with an item's data, and with the definition of its type.
    #[must_use]
    pub fn data_revision(&self, item: &Lot) -> u32 {
        hash(self.data_types_hash, &item.own_data()) as u32
    }

    /// For staff. The text can be much longer than the data, and several must fit a reply.
    pub(super) fn data_text(&self, lot: &Lot) -> Option<String> {
        let json = Some(self.data_json(lot)).filter(|json| !json.is_null())?.to_string();
        Some(json[..json.floor_char_boundary(8 * ITEM_DATA_MAX_BYTES)].to_owned())
    }

    pub(super) fn data_from_text(&self, asset: &str, json: &str, origin: Origin) -> Result<Bytes> {
        let ty = self.data.get(&self.get(asset)?.id).or_refuse(format!("`{asset}` has no item data"))?;
        let invalid = |error: &dyn ToString| Error::Refused(format!("invalid data: {}", error.to_string()).into());
        let json = serde_json::from_str(json).map_err(|error| invalid(&error))?;
        let plain = ty.types().encode_json_from(origin, ty.name, &json).map_err(|error| invalid(&error))?;
        let data = ty.to_stored(&plain);
        Error::check_limit(data.len(), ITEM_DATA_MAX_BYTES, || "the bytes of the data".into()).map(|()| data.into())
    }
}

impl Goods {
    pub(super) fn data_bytes(&self) -> usize {
        self.lots.iter().map(|lot| lot.own_data().len()).sum()
    }
}

impl Ctx<'_> {
    pub(crate) fn change_untyped_item(&mut self, holder: Entity, item: ItemId, data: &Encoded, cause: &str) -> Result {
        let old = self.held_item(holder, item)?;
        let new = Lot { data: self.checked_item_data(&old.asset, data)?, ..old.clone() }.with_binding(old.bound_to());
        self.check_ledger()?;
        self.moving(|ctx| ctx.replace_item(holder, new, cause))
    }

    pub(super) fn held_item(&self, holder: Entity, item: ItemId) -> Result<Lot> {
        Ok(self.goods(holder)?.select(item)?.lots.remove(0))
    }

    pub(super) fn replace_item(&mut self, holder: Entity, new: Lot, cause: &str) -> Result {
        let mut held = self.goods(holder)?;
        let is_changed = !held.lots.contains(&new);
        held.lots.iter_mut().filter(|lot| lot.item == new.item).for_each(|lot| lot.clone_from(&new));
        self.check_held_data(&held)?;
        if is_changed {
            let mut change = Shipment::new(new.into(), self.party(holder), self.order_of(holder));
            self.record(change.arrive(&self.party(holder), 0, cause, self.now()));
        }
        self.set_goods(holder, held)
    }

    pub(super) fn check_held_data(&self, held: &Goods) -> Result {
        (held.data_bytes() <= HELD_DATA_MAX_BYTES).or_refuse("there is no room for more item data")
    }

    pub(super) fn checked_item_data(&self, asset: &str, data: &Encoded) -> Result<Bytes> {
        self.assets()?.check_data(asset, data.code, data.id, data.name)?;
        let what = || format!("the bytes of item data {}", data.name);
        Error::check_limit(data.body.len(), ITEM_DATA_MAX_BYTES, what).map(|()| data.body.clone())
    }

    pub(super) fn initial_data(&mut self, holder: Entity, asset: &Asset) -> Result<Bytes> {
        let hooks = &self.rules.app.goods.items.hooks;
        let ty = self.assets()?.data.get(&asset.id).map(|ty| ty.name);
        let mut own = hooks.iter().filter(|(name, _)| Some(*name) == ty);
        own.try_fold(self.assets()?.table_data(&asset.id), |data, (_, hook)| hook(self, holder, asset, &data))
    }
}
