//! Registers a game's assets, and its hooks for goods.

use std::any::type_name;
use std::collections::BTreeMap;

use marchland_region_core::{hash, mix};

use super::assets::AssetRow;
use super::{
    Asset, Assets, Goods, Lot, Wallet, custody, depot, fee, item_data, ledger, orders, trail, unclaimed, waiting,
};
use crate::content::is_same_path;
use crate::delivery::queued;
use crate::hook::EntityHook;
use crate::table::TableSource;
use crate::type_info::TypeInfo;
use crate::{
    App, Bytes, Change, Component, Content, Ctx, Entity, Error, Message, OrRefuse, Result, Rules, SetupError, Table,
};

type RoomCheck = Box<dyn Fn(&Ctx<'_>, Entity, &Goods) -> Result + Send + Sync>;

#[derive(Default)]
pub(crate) struct Setup {
    pub(crate) is_on: bool,
    pub(crate) assets: Assets,
    /// The path of their table.
    file: &'static str,
    /// The encoded rows of the table, and those that it lacks after going back, by id.
    pub(crate) rows: BTreeMap<String, Bytes>,
    pub(crate) shelved: BTreeMap<String, Bytes>,
    pub(super) items: item_data::Setup,
    pub(super) custodians: custody::Custodians,
    pub(crate) room_checks: Vec<RoomCheck>,
    pub(super) changed: Vec<EntityHook>,
    pub(crate) conversions: Vec<EntityHook>,
    /// The codes of the components that they replace.
    pub(crate) converted: Vec<u32>,
    pub(super) retention: ledger::class::Retention,
}

fn encoded_rows(table: &Table<AssetRow>) -> BTreeMap<String, Bytes> {
    table.iter().map(|row| (row.id.clone(), row.encode().into())).collect()
}

impl App {
    /// Declares the game's currencies, stacks and unique items, with one [`Asset`] per row of a table. It turns on
    /// services and the ledger, and gives every character a [`Wallet`]. Loading the same file again changes nothing.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.assets(content!("content/assets.csv"));
    /// app.on_character_created(|ctx, who| ctx.mint(who, ("gold", 10), "welcome"));
    /// # });
    /// ```
    pub fn assets(&mut self, file: Content) -> &mut Self {
        self.assets_from(TableSource::File(file))
    }

    /// Like [`App::assets`], for scripts.
    #[doc(hidden)]
    pub fn assets_from(&mut self, source: TableSource) -> &mut Self {
        let file = source.path();
        let table = self.load_table_from::<AssetRow>(source, AssetRow::adapt);
        if self.goods.is_on {
            let first = self.goods.file;
            if table.is_some_and(|table| !is_same_path(first, file) || encoded_rows(&table) != self.goods.rows) {
                self.errors.push(SetupError::second_table(&TypeInfo::of::<Asset>(), first, file));
            }
            return self;
        }
        self.goods.is_on = true;
        self.goods.file = file;
        if let Some(mut table) = table {
            for add in [Assets::add, Assets::add_former_ids] {
                let errors = table.errors(|row| add(&mut self.goods.assets, row));
                self.errors.extend(errors.into_iter().map(SetupError::Table));
            }
            self.goods.rows = encoded_rows(&table);
            self.keep_shelved_assets(&mut table);
            // A released game may have had this column for its own use, and must keep its hash.
            table.hash = table.iter().fold(0, |sum, row| hash(sum, &row.encode_without_category()));
            let categories = self.goods.assets.categories.iter().flat_map(|(id, category)| [id, category]);
            if let Some(sum) = categories.map(|text| hash(0, text.as_bytes())).reduce(mix) {
                self.track_setting("categories of assets", format_args!("{sum:016x}"));
            }
            self.add_table(table.convert(AssetRow::asset));
        }
        self.extend(unclaimed::register).plugin(waiting::register).extend(|app| {
            app.plugin(custody::register).plugin(queued::register).plugin(trail::register);
            app.plugin(super::asset_list::register);
        });
        self.extend_with(Change::RefundedFees, fee::register);
        self.services().component::<Wallet>().plugin(depot::register).plugin(ledger::register).plugin(orders::register)
    }

    /// Rules that come back lack the assets of later ones. Players keep those goods, but get no more.
    fn keep_shelved_assets(&mut self, table: &mut Table<AssetRow>) {
        for row in self.past.shelved_assets().map(AssetRow::retire) {
            let assets = &mut self.goods.assets;
            if assets.get(&row.id).is_err() && !self.retired.contains(&row.id.as_str()) && assets.add(&row).is_ok() {
                self.goods.shelved.insert(row.id.clone(), row.encode().into());
                table.push(row.id.clone(), row);
            }
        }
    }

    /// Adds a limit to what an entity can hold, such as a weight. It gets the goods that are about to arrive, and
    /// refuses if they do not fit.
    pub fn limit_goods(
        &mut self,
        check: impl Fn(&Ctx<'_>, Entity, &Goods) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.goods.room_checks.push(Box::new(check));
        self
    }

    /// Runs after an entity's goods have changed, and when a character comes into a region. It is for components that
    /// show goods, and cannot move any.
    pub fn on_goods_changed(
        &mut self,
        hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.goods.changed.push(EntityHook::new(self.handler_name, hook));
        self
    }

    /// Replaces a component by goods: `app.convert_to_goods(|purse: Purse| ("gold", purse.gold))`. That happens at the
    /// upgrade, and for an offline character when it signs in. The cause of the mint is `converted`.
    pub fn convert_to_goods<C: Component, G: Into<Goods>>(
        &mut self,
        convert: impl Fn(C) -> G + Send + Sync + 'static,
    ) -> &mut Self {
        // A misspelt asset would otherwise go unnoticed until a character signs in.
        let sample: Goods = C::decode(&[]).map(|empty| convert(empty).into()).unwrap_or_default();
        for Lot { asset, .. } in sample.lots.into_iter().filter(|lot| !lot.asset.is_empty()) {
            self.check(move |rules| rules.assets()?.need(&asset).map(drop));
        }
        let hook = EntityHook::new(None, move |ctx, entity| {
            let Some(old) = (if ctx.has::<C>(entity) { ctx.remove(entity)? } else { None }) else { return Ok(()) };
            let goods = convert(old).into().lots.into_iter().filter(|lot| lot.count > 0).collect();
            ctx.grant_with_note(entity, goods, "converted", "")
        });
        self.goods.conversions.push(hook);
        self.goods.converted.push(C::CODE);
        self.component::<C>().check(|rules| {
            // Each new default would be converted again.
            let is_gone = rules.app.hooks.equip.iter().all(|hook| hook.name != type_name::<C>());
            rules
                .assets()
                .and(is_gone.or_refuse(format!("{} is converted to goods: remove its `every_character`", C::NAME)))
        })
    }
}

impl Rules {
    /// What [`App::assets`] has declared.
    pub fn assets(&self) -> Result<&Assets> {
        let assets = self.app.goods.is_on.then_some(&self.app.goods.assets);
        assets.ok_or(Error::NotRegistered { name: "the table of assets", method: "assets" })
    }
}
