//! How a game changes the plugins without copying them.

use marchland::goods::Goods;
use marchland::prelude::*;

use crate::vendors::Terms;

/// The plugin through which goods change hands.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
#[message(name = "EconomyWay")]
pub enum Way {
    /// A trade between two characters.
    Trade,
    /// A deal with a vendor, or a recipe.
    Vendor,
    /// A character takes back what it has sold to a vendor.
    BuyBack,
    /// A listing or a purchase.
    Market,
    /// A letter is sent, or its goods are taken.
    Mail,
    /// A deposit or a withdrawal.
    GuildBank,
}

/// One character's side of a trade, a sale or a letter.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "EconomyExchange")]
#[non_exhaustive]
pub struct Exchange {
    /// The plugin.
    pub way: Way,
    /// What the character parts with, without postage and listing fees.
    pub gives: Goods,
    /// What it receives. Before the exchange, only a trade has the items' data.
    pub gets: Goods,
    /// The other character. For a letter or a new listing, it is known only afterwards.
    pub partner: Option<CharacterId>,
    /// The vendor of a deal, or before a trade the partner if it is near.
    pub entity: Option<Entity>,
    /// The id of a deal or a listing, or before a letter is sent, its receiver's name as it was typed.
    pub subject: String,
}

type Hook = Box<dyn Fn(&mut Ctx<'_>, Entity, &Exchange) -> Result + Send + Sync>;
type Check = Box<dyn Fn(&Ctx<'_>, Entity, &Exchange) -> Result + Send + Sync>;
type DealHook = Box<dyn Fn(&Ctx<'_>, Entity, &mut Terms) -> Result + Send + Sync>;
type Question<A, R> = Box<dyn Fn(&Ctx<'_>, Entity, A) -> R + Send + Sync>;

struct CheckExchange(Check);
struct OnExchanged(Hook);
pub(crate) struct AdjustDeal(pub(crate) DealHook);
pub(crate) struct BagSize(pub(crate) Question<u32, u32>);
pub(crate) struct IgnoresWalls(pub(crate) Question<Entity, bool>);
pub(crate) struct TradeRange(pub(crate) f32);

/// Methods of [`App`]. Each hook gets the character, and several run in the order in which they were added.
pub trait EconomyHooks {
    /// Can refuse an exchange, before any goods move. For a trade it runs on opening, offering and confirming.
    fn check_exchange(
        &mut self,
        hook: impl Fn(&Ctx<'_>, Entity, &Exchange) -> Result + Send + Sync + 'static,
    ) -> &mut Self;

    /// Runs once for each character of a finished exchange, for an offline one when it signs in. For a deal it is part
    /// of the transaction. Otherwise an error undoes nothing, and is kept like a failed message.
    fn on_exchanged(
        &mut self,
        hook: impl Fn(&mut Ctx<'_>, Entity, &Exchange) -> Result + Send + Sync + 'static,
    ) -> &mut Self;

    /// Changes a deal's price, stock or buy-back, whenever it is listed, quoted or made. A refusal hides the deal.
    fn adjust_deals(
        &mut self,
        hook: impl Fn(&Ctx<'_>, Entity, &mut Terms) -> Result + Send + Sync + 'static,
    ) -> &mut Self;

    /// Gets the slots of a bag so far, and returns this character's, up to [`SLOTS_MAX`](crate::inventory::SLOTS_MAX).
    /// Call [`Ctx::refresh_goods`] when the result changes although no goods have moved.
    fn bag_size(&mut self, hook: impl Fn(&Ctx<'_>, Entity, u32) -> u32 + Send + Sync + 'static) -> &mut Self;

    /// Returns whether a target is reached through walls, such as a vendor behind a solid counter.
    fn reach_through_walls(
        &mut self,
        hook: impl Fn(&Ctx<'_>, Entity, Entity) -> bool + Send + Sync + 'static,
    ) -> &mut Self;

    /// Sets how far apart two characters may be when they offer or confirm, instead of the trade's `reach_m`. It
    /// counts up to [`Ctx::search_max_m`]. With [`f32::INFINITY`] there is no limit.
    fn trade_range_m(&mut self, metres: f32) -> &mut Self;
}

/// A build that gains a hook needs an upgrade.
fn add<'a>(app: &'a mut App, name: &str, hook: impl Send + Sync + 'static) -> &'a mut App {
    app.track_setting("economy hooks", name).untracked_setting(hook)
}

impl EconomyHooks for App {
    fn check_exchange(
        &mut self,
        hook: impl Fn(&Ctx<'_>, Entity, &Exchange) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        add(self, "check_exchange", CheckExchange(Box::new(hook)))
    }

    fn on_exchanged(
        &mut self,
        hook: impl Fn(&mut Ctx<'_>, Entity, &Exchange) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        add(self, "on_exchanged", OnExchanged(Box::new(hook)))
    }

    fn adjust_deals(
        &mut self,
        hook: impl Fn(&Ctx<'_>, Entity, &mut Terms) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        add(self, "adjust_deals", AdjustDeal(Box::new(hook)))
    }

    fn bag_size(&mut self, hook: impl Fn(&Ctx<'_>, Entity, u32) -> u32 + Send + Sync + 'static) -> &mut Self {
        add(self, "bag_size", BagSize(Box::new(hook)))
    }

    fn reach_through_walls(
        &mut self,
        hook: impl Fn(&Ctx<'_>, Entity, Entity) -> bool + Send + Sync + 'static,
    ) -> &mut Self {
        add(self, "reach_through_walls", IgnoresWalls(Box::new(hook)))
    }

    fn trade_range_m(&mut self, metres: f32) -> &mut Self {
        self.track_setting("trade_range_m", metres).untracked_setting(TradeRange(metres))
    }
}

impl Exchange {
    pub(crate) fn new(way: Way, gives: impl Into<Goods>, gets: impl Into<Goods>) -> Self {
        Self { way, gives: gives.into(), gets: gets.into(), partner: None, entity: None, subject: String::new() }
    }

    pub(crate) fn with(self, partner: CharacterId) -> Self {
        Self { partner: Some(partner).filter(|id| id.0 != 0), ..self }
    }

    pub(crate) fn about(self, subject: impl ToString) -> Self {
        Self { subject: subject.to_string(), ..self }
    }

    pub(crate) fn check(&self, ctx: &Ctx<'_>, who: Entity) -> Result {
        ctx.settings::<CheckExchange>().rev().try_for_each(|hook| hook.0(ctx, who, self))
    }

    pub(crate) fn finish(ctx: &mut Ctx<'_>, who: Entity, exchange: Self) -> Result {
        ctx.settings::<OnExchanged>().rev().try_for_each(|hook| hook.0(ctx, who, &exchange))
    }

    /// From the service that has finished it.
    pub(crate) fn report(self, cx: &mut ServiceCtx<'_>, to: CharacterId) -> Result {
        if cx.setting::<OnExchanged>().is_ok() && cx.character(to)?.is_some() { cx.send(to, self) } else { Ok(()) }
    }
}

/// A request can name an item by its id alone, or lie about its asset. Hooks have checked what it claimed.
pub(crate) fn check_as_named(cx: &ServiceCtx<'_>, named: &Goods, found: &Goods) -> Result {
    let is_named = |lot: &marchland::goods::Lot| named.count(&lot.asset) == found.count(&lot.asset);
    (cx.setting::<CheckExchange>().is_err() || found.lots.iter().all(is_named))
        .or_refuse("the request must name the asset and the count of all that it takes")
}
