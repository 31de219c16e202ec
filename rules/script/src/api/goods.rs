//! Currencies, stacks and unique items.

use std::time::Duration;

use marchland::dynamic::Encoded;
use marchland::goods::{Asset, BoundTo, Goods, LineClass, Lot, Place};
use marchland::{Change, CharacterId, Entity, Error, ItemId, Rules};
use marchland_gdscript::Value;

use super::convert::{MessageClass, Name, Stored, Text, arguments};
use super::cost::OBJECT_STEPS;
use super::tables::NewData;
use super::{Argument, Function};
use crate::handler::{OnEntity, signatures};
use crate::run::{Env, Outcome, Scope};

/// A player can cause it, so it is not a mistake in the script.
const NEGATIVE: Error = Error::Invalid(std::borrow::Cow::Borrowed("an amount cannot be negative"));

fn goods(e: &mut Env<'_, '_, '_>, value: Value, may_be_list: bool) -> Outcome<Goods> {
    let mut lots = Vec::new();
    match value {
        Value::Dictionary(_) => {
            for [asset, count] in e.values.entries(value)? {
                let count = u64::try_from(i64::take(e, count)?).map_err(|_| NEGATIVE)?;
                lots.extend(Goods::of(&Text::take(e, asset)?, count).lots);
            }
        }
        Value::Array(_) if may_be_list => {
            for part in e.values.items(value)? {
                lots.extend(goods(e, part, false)?.lots);
            }
        }
        _ if e.is_a(value, "ItemId") => return ItemId::take(e, value).map(Goods::from),
        _ if e.is_a(value, "Lot") => return Lot::take(e, value).map(Goods::from),
        _ if e.is_a(value, "Goods") => return e.take_built_in(value),
        _ => return e.expected("goods such as {\"gold\": 5}", value),
    }
    Ok(Goods { lots })
}

impl Env<'_, '_, '_> {
    /// Those whose method is called.
    fn own_goods(&mut self) -> Outcome<Goods> {
        goods(self, self.this, true)
    }

    /// With the present ids of their assets, where the game is known.
    fn renamed(&mut self, goods: Goods) -> Goods {
        let is_in_force = match &self.host.scope {
            Scope::Service(cx) => cx.in_force(Change::FormerIds),
            other => other.region().is_none_or(|ctx| ctx.in_force(Change::FormerIds)),
        };
        match self.rules().map(Rules::assets) {
            Ok(Ok(assets)) if is_in_force => assets.current(goods),
            _ => goods,
        }
    }

    /// Those whose method is called, and the part of them that is wanted.
    fn goods_to_search(&mut self, wanted: Goods) -> Outcome<[Goods; 2]> {
        let own = self.own_goods()?;
        self.charge_matching(&wanted, &own)?;
        Ok([own, wanted].map(|goods| self.renamed(goods)))
    }
}

arguments! {
    Goods: "Variant", |e, value| {
        let goods = goods(e, value, true)?;
        e.charge_matching(&goods, &goods)?;
        Ok(goods)
    };
    Place: "Variant", |e, value| match value {
        Value::Int(0) => Ok(Self::Enclosed),
        Value::String(_) | Value::StringName(_) => String::take(e, value).map(Self::Slot),
        _ if e.is_a(value, "Entity") => Entity::take(e, value).map(Self::Entity),
        _ => e.expected("an Entity, the name of a slot or ENCLOSED", value),
    };
}

signatures! {
    OnNewItem: "func(ctx: Ctx, holder: Entity, asset: Marchland.Asset, data: *)";
    LimitGoods: "func(ctx: Ctx, holder: Entity, goods: Goods)";
}

pub(super) const APP: &[Function] = functions! {
    /// Declares the game's currencies, stacks and unique items, from a table such as `content/assets.csv`.
    fn assets(e, path: Text) {
        let source = e.asset_source(&path)?;
        e.app()?.assets_from(source);
    }
    /// Declares the class of the data that the items of these unique assets have.
    fn item_data(e, r#type: MessageClass, assets: Vec<String>) {
        let assets = assets.into_iter().map(|asset| (asset, None)).collect();
        e.app()?.item_data_of(&r#type.ty, "item_data", assets);
    }
    /// Loads a table whose column `id` has unique assets. `initial` makes the data of a new item from its row.
    fn item_table(e, path: Text, initial: NewData) { e.add_item_table(&path, &initial)?; }
    /// Lets a hook change the data of each new item of one class, for example to roll its stats.
    fn on_new_item(e, hook: OnNewItem) {
        let class = hook.0.classes[0].clone();
        e.add(hook.0, |app, hook| app.on_new_item_encoded(class.ty.clone(), move |ctx, holder, asset, stored| {
            hook.run(Scope::Region(ctx), |e| {
                let data = e.decode(&class.layout, stored)?;
                hook.call_in(e, (holder, asset.clone(), data))?;
                Encoded::take(e, data)
            })
        }))?;
    }
    /// Adds a limit such as a weight. The hook gets all that the entity would hold, and can refuse it.
    fn limit_goods(e, check: LimitGoods) {
        e.add(check.0, |app, it| app.limit_goods(move |ctx, who, all| it.call(Scope::View(ctx), (who, all.clone()))))?;
    }
    /// Runs after an entity's goods have changed, and when a character comes into a region.
    fn on_goods_changed(e, hook: OnEntity) { e.add(hook.0, |app, it| app.on_goods_changed(it.on_entity()))?; }
    /// Lets the ledger delete a line early once it has this many newer ones of the same class.
    fn keep_ledger(e, lines: u64) { e.app()?.keep_ledger(lines); }
    /// Sets how long the ledger keeps a class of lines.
    fn keep_ledger_for(e, kind: LineClass, seconds: Duration) { e.app()?.keep_ledger_for(kind, seconds); }
    /// Puts all new lines of the ledger with this cause into a class.
    fn ledger_class(e, cause: Name, kind: LineClass) { e.app()?.ledger_class(cause, kind); }
};

pub(super) const CTX: &[Function] = functions! {
    /// How much of an asset an entity holds.
    fn balance(e, entity: Entity, asset: Text) -> u64 { e.search()?.balance(entity, &asset)? }
    /// Creates goods on an entity, and refuses if they do not fit. The ledger records the cause.
    fn mint(e, to: Entity, goods: Goods, cause: Text) { e.bank()?.mint(to, goods, &cause)?; }
    /// Like `mint`, but what does not fit a character waits for it.
    fn grant(e, to: Entity, goods: Goods, cause: Text) { e.bank()?.grant(to, goods, &cause)?; }
    /// Creates a unique item with its data.
    fn mint_item(e, to: Entity, asset: Text, data: Encoded, cause: Text) -> ItemId {
        e.bank()?.mint_encoded_item(to, &asset, &data, &cause)?
    }
    /// Like `mint_item`, but an item that does not fit a character waits for it.
    fn grant_item(e, to: Entity, asset: Text, data: Encoded, cause: Text) -> ItemId {
        e.bank()?.grant_encoded_item(to, &asset, &data, &cause)?
    }
    /// Moves goods from an entity, or from `ENCLOSED`, to an entity.
    fn transfer(e, from: Place, to: Entity, goods: Goods, cause: Text) {
        e.bank()?.transfer(from, to, goods, &cause)?;
    }
    /// Refuses if an entity has no room for these goods.
    fn check_room(e, entity: Entity, goods: Goods) { e.search()?.check_room(entity, goods)?; }
    /// Runs the hooks for an entity's goods, and fetches the waiting goods that fit now.
    fn refresh_goods(e, entity: Entity) { e.bank()?.refresh_goods(entity)?; }
    /// The first of the goods that wait until a character has room.
    fn waiting_goods(e, character: Entity) -> Goods { e.search()?.waiting_goods(character) }
    /// A copy of the data of an item that an entity holds.
    fn item_data(e, holder: Entity, item: ItemId, r#type: MessageClass) -> Stored {
        let ctx = e.search()?;
        let stored = ctx.assets()?.encoded_data(&ctx.goods(holder)?.select(item)?.lots[0], &r#type.ty)?;
        Stored(r#type, stored)
    }
    /// Replaces an item's data, for example to enchant it.
    fn change_item(e, holder: Entity, item: ItemId, data: Encoded, cause: Text) {
        e.bank()?.change_encoded_item(holder, item, &data, &cause)?;
    }
    /// Binds an item that an entity holds to a character, or with null frees it.
    fn bind(e, holder: Entity, item: ItemId, to: Option<CharacterId>) {
        e.bank()?.bind(holder, item, to.map(|id| BoundTo::Character { id }))?;
    }
};

pub(super) const MOVING: &[Function] = functions! {
    /// The goods on an entity, in a service's slot, or with `ENCLOSED` those that are still in the current message.
    fn goods(e, at: Place) -> Goods { either!(e.search(), it => it.goods(at))? }
    /// Destroys goods, and refuses if there are too few.
    fn burn(e, from: Place, goods: Goods, cause: Text) { either!(e.bank(), it => it.burn(from, goods, &cause))?; }
    /// Sends goods to a character, wherever it is.
    fn give(e, from: Place, to: CharacterId, goods: Goods, cause: Text) {
        either!(e.bank(), it => it.give(from, to, goods, &cause))?;
    }
};

pub(super) const ASSETS: &[Function] = functions! {
    /// An asset's row. It refuses an unknown id.
    fn asset(e, id: Text) -> Asset { e.rules()?.assets()?.get(&id)?.clone() }
    /// All assets, in the order of their ids.
    fn assets(e) -> Vec<Asset> { e.rules()?.assets()?.iter().cloned().collect() }
    /// A copy of the data of a unique item, from its `Lot`.
    fn data_of(e, item: Lot, r#type: MessageClass) -> Stored {
        let stored = e.charge(2 * OBJECT_STEPS)?.rules()?.assets()?.encoded_data(&item, &r#type.ty)?;
        Stored(r#type, stored)
    }
};

pub(super) const GOODS: &[Function] = functions! {
    /// The amount of an asset, or the number of its unique items.
    fn count(e, asset: Text) -> u64 {
        let own = e.own_goods()?;
        let [own, wanted] = [own, Goods::of(&asset, 1)].map(|goods| e.renamed(goods));
        wanted.lots.first().map_or(0, |lot| own.count(&lot.asset))
    }
    /// Whether these are no goods at all.
    fn is_empty(e) -> bool { e.own_goods()?.is_empty() }
    /// These and some more. `Goods.new().plus({"gold": 5})` makes an object from a dictionary.
    fn plus(e, goods: Goods) -> Goods { e.own_goods()?.and(goods) }
    /// The part that is asked for, with the details of each item. It refuses if something is missing.
    fn select(e, goods: Goods) -> Goods {
        let [own, wanted] = e.goods_to_search(goods)?;
        own.select(wanted)?
    }
    /// What is left without that part.
    fn without(e, goods: Goods) -> Goods {
        let [own, wanted] = e.goods_to_search(goods)?;
        own.without(wanted)?
    }
};
