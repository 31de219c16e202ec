//! What a region's handlers can do with goods. `slots.rs` has the same for services.

use super::enclosure::letter;
use super::holdings::NO_SLOTS;
use super::{AssetForm, Assets, BoundTo, Goods, LineClass, Place};
use crate::data::Encoded;
use crate::delivery::to_service::Room;
use crate::effort::STEPS_PER_LOT;
use crate::shipment::Party;
use crate::{CharacterId, Ctx, Entity, ItemId, Message, OrRefuse, Result};

impl<'a> Ctx<'a> {
    /// What [`App::assets`](crate::App::assets) has declared.
    pub fn assets(&self) -> Result<&'a Assets> {
        self.rules.assets()
    }

    /// The goods on an entity, or those that are still [enclosed](Place::Enclosed) in the current message.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, wolf| {
    /// let everything = ctx.goods(who)?;
    /// ctx.transfer(who, wolf, everything, "theft")?;
    /// # Ok(()) });
    /// ```
    pub fn goods(&self, at: impl Into<Place>) -> Result<Goods> {
        match at.into() {
            Place::Entity(entity) => {
                let goods = self.assets()?.held(self.holdings(entity), self.items(entity)?);
                self.effort.add(STEPS_PER_LOT * goods.lots.len());
                Ok(goods)
            }
            Place::Enclosed => self.moves.enclosed().goods(),
            Place::Slot(_) => Err(NO_SLOTS),
        }
    }

    /// How much of an asset an entity holds.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// (ctx.balance(who, "gold")? >= 50).or_refuse("only the rich may enter")?;
    /// # Ok(()) });
    /// ```
    pub fn balance(&self, entity: Entity, asset: &str) -> Result<u64> {
        let assets = self.assets()?;
        if !self.rules.app.retired.contains(&asset) {
            assets.get(asset)?;
        }
        // The most frequent question needs no copy of the bag.
        if assets.renamed.is_empty() && assets.get(asset).is_ok_and(|it| it.form == AssetForm::Currency) {
            self.items(entity)?;
            return Ok(self.holdings(entity).and_then(|it| it.amounts.get(asset)).copied().unwrap_or(0));
        }
        Ok(self.goods(entity)?.count(assets.current_id(asset)))
    }

    /// Refuses if an entity has no room for these goods. Use it before a call whose reply would bring them.
    pub fn check_room(&self, entity: Entity, goods: impl Into<Goods>) -> Result {
        let goods = goods.into();
        let claimed = Goods { lots: self.holdings(entity).map(|it| it.claimed.clone()).unwrap_or_default() };
        let is_reserved = !claimed.is_empty() && self.check_free_room(entity, claimed.clone()).is_ok();
        self.check_free_room(entity, if is_reserved { goods.and(claimed) } else { goods })
    }

    /// Runs the [hooks](crate::App::on_goods_changed) for an entity, and fetches the waiting goods that fit now. Call
    /// it when a [limit](crate::App::limit_goods) has risen although no goods have moved.
    pub fn refresh_goods(&mut self, entity: Entity) -> Result {
        self.moving(|ctx| ctx.show_goods(entity))
    }

    /// The first of the goods that wait until a character has room, including those that are on their way.
    #[must_use]
    pub fn waiting_goods(&self, character: Entity) -> Goods {
        self.holdings(character).iter().flat_map(|it| it.waiting.lots.iter().chain(&it.claimed)).cloned().collect()
    }

    /// Creates goods on an entity. It is a refusal if they do not fit.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// ctx.mint(who, ("gold", 5), "quest")?;
    /// # Ok(()) });
    /// ```
    pub fn mint(&mut self, to: Entity, goods: impl Into<Goods>, cause: &str) -> Result {
        let goods = self.mintable(goods)?;
        self.moving(|ctx| ctx.create(goods, Some(to)).and_then(|new| ctx.deposit(to, new, cause)))
    }

    /// Creates a unique item with its [data](crate::App::item_data).
    pub fn mint_item<D: Message>(&mut self, to: Entity, asset: &str, data: &D, cause: &str) -> Result<ItemId> {
        self.mint_untyped_item(to, asset, &Encoded::of(data), cause)
    }

    /// Like [`Ctx::mint`], but what does not fit a character waits for it. Use it for rewards and purchases.
    pub fn grant(&mut self, to: Entity, goods: impl Into<Goods>, cause: &str) -> Result {
        self.grant_with_note(to, self.mintable(goods)?, cause, "")
    }

    /// Like [`Ctx::mint_item`], but an item that does not fit a character waits for it.
    pub fn grant_item<D: Message>(&mut self, to: Entity, asset: &str, data: &D, cause: &str) -> Result<ItemId> {
        self.grant_untyped_item(to, asset, &Encoded::of(data), cause)
    }

    /// Destroys goods. It is a refusal if any are missing. If a route burns them and its forwarded call fails, they
    /// come back.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// ctx.burn(who, ("gold", 30), "repair")?;
    /// # Ok(()) });
    /// ```
    pub fn burn(&mut self, from: impl Into<Place>, goods: impl Into<Goods>, cause: &str) -> Result {
        self.move_each(from.into(), goods.into(), |ctx, mut shipment| {
            let lines = shipment.arrive(&Party::Nowhere, ctx.last_order(), cause, ctx.now());
            ctx.record(lines);
            Ok(())
        })
    }

    /// Moves goods from an entity or from the current message to an entity. It is a refusal if any are missing, or if
    /// they do not fit.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, wolf| {
    /// ctx.transfer(who, wolf, ("gold", 20), "theft")?;
    /// # Ok(()) });
    /// ```
    pub fn transfer(&mut self, from: impl Into<Place>, to: Entity, goods: impl Into<Goods>, cause: &str) -> Result {
        let from = from.into();
        (from != to.into()).or_refuse("the giver and the receiver are the same")?;
        self.move_each(from, goods.into(), |ctx, shipment| ctx.deposit(to, shipment, cause))
    }

    /// Sends goods to a character, wherever it is. They wait while it is offline or has no room, and are burned if it
    /// is erased.
    pub fn give(&mut self, from: impl Into<Place>, to: CharacterId, goods: impl Into<Goods>, cause: &str) -> Result {
        self.move_each(from.into(), goods.into(), |ctx, mut shipment| {
            ctx.depart(&mut shipment, &Party::Character { id: to }, cause);
            shipment.parts(cause).iter().try_for_each(|part| ctx.post_mail(&letter(to, part), Room::Game))
        })
    }

    /// The data of an item that an entity holds. See [`App::item_table`](crate::App::item_table).
    pub fn item_data<D: Message>(&self, holder: Entity, item: ItemId) -> Result<D> {
        self.assets()?.data(&self.held_item(holder, item)?)
    }

    /// [`Ctx::change_item`] with the cause `changed`.
    pub fn set_item_data<D: Message>(&mut self, holder: Entity, item: ItemId, data: &D) -> Result {
        self.change_item(holder, item, data, "changed")
    }

    /// Replaces an item's data, for example to enchant it. The item's history in the ledger gets a line.
    pub fn change_item<D: Message>(&mut self, holder: Entity, item: ItemId, data: &D, cause: &str) -> Result {
        self.change_untyped_item(holder, item, &Encoded::of(data), cause)
    }

    /// Binds an item that an entity holds, or with `None` frees it.
    pub fn bind(&mut self, holder: Entity, item: ItemId, to: Option<BoundTo>) -> Result {
        let cause = if to.is_some() { "bound" } else { "unbound" };
        let lot = self.held_item(holder, item)?.with_binding(to);
        // The inventory binds from its hook.
        if self.moves.is_in_hook {
            return self.replace_item(holder, lot, cause);
        }
        self.check_ledger()?;
        self.moving(|ctx| ctx.replace_item(holder, lot, cause))
    }

    /// Puts the lines that `work` writes into a class.
    pub fn with_ledger_class<T>(&mut self, class: LineClass, work: impl FnOnce(&mut Self) -> T) -> T {
        let first = self.moves.lines.len();
        let result = work(self);
        for line in self.moves.lines.iter_mut().skip(first) {
            line.class.get_or_insert(class);
        }
        result
    }
}
