//! Buying, selling and crafting. Each is a deal from a table, which burns some goods and mints others.

use marchland::Content;
use marchland::goods::{AssetForm, Goods, Lot};
use marchland::prelude::*;

pub use crate::buy_back::{VendorSale, VendorSales};
use crate::deals::{self, Deal};
pub use crate::deals::{SpawnedVendor, SpawnedVendors};
use crate::hooks::AdjustDeal;
use crate::quotes::{self, Quote};
use crate::selection::{check_unambiguous, unworn};
use crate::{Exchange, Way, buy_back, catalogue, reach};

/// Adds the component [`Vendor`], and the routes `vendor.offers`, `vendor.quote`, `vendor.accept`, `vendor.deal`,
/// `vendor.sold` and `vendor.buy_back`.
#[derive(Clone, Debug)]
pub struct Vendors {
    /// It has the columns `id`, `vendor`, `takes` and `gives`.
    pub table: Content,
    /// 5 m by default.
    pub reach_m: f32,
}

impl Vendors {
    /// With the deals in this table.
    #[must_use]
    pub fn new(table: Content) -> Self {
        Self { table, reach_m: 5.0 }
    }
}

/// Makes an entity a merchant, or a place for crafting.
#[derive(Component, Clone, Debug)]
#[component(seen_by = everyone, colour = "#5b8fb9")]
pub struct Vendor {
    /// It offers the rows with this value in the column `vendor`.
    pub name: String,
}

/// The request of `vendor.offers`.
#[derive(Message, Clone, Debug, Default)]
pub struct VendorBrowse {
    /// `next` of the previous page.
    pub from: String,
}

/// Its reply: the deals that are open where the character stands.
#[derive(Message, Clone, Debug)]
pub struct VendorOffers {
    /// In the order of the table.
    pub offers: Vec<VendorOffer>,
    /// Empty on the last page.
    pub next: String,
}

/// One row of the table.
#[derive(Message, Clone, Debug)]
pub struct VendorOffer {
    /// For `vendor.deal`.
    pub id: String,
    /// Empty if it is open everywhere.
    pub vendor: String,
    /// From the character.
    pub takes: Vec<Lot>,
    /// To the character.
    pub gives: Vec<Lot>,
}

/// The request of `vendor.quote`, and of `vendor.deal`, which expects the price that the player was last shown.
#[derive(Message, Clone, Debug)]
pub struct VendorDeal {
    /// The offer's id.
    pub offer: String,
    /// At least 1.
    pub times: u64,
    /// The unique items to give up. They can be left out if all candidates are alike.
    pub items: Vec<ItemId>,
}

/// The reply of `vendor.quote`, and the request of `vendor.accept`.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "EconomyVendorQuote")]
pub struct VendorQuote {
    /// The offer's id.
    pub offer: String,
    /// At least 1.
    pub times: u64,
    /// The total from the character, with the ids of its items.
    pub takes: Vec<Lot>,
    /// The total to the character.
    pub gives: Vec<Lot>,
    /// How many times the vendor can still make the deal, if there is a limit.
    pub stock: Option<u64>,
}

/// A deal as [`adjust_deals`](crate::EconomyHooks::adjust_deals) gets it. The first three fields cannot be changed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Terms {
    /// The row's id.
    pub offer: String,
    /// The nearest one with the row's name. It can be a ghost.
    pub vendor: Option<Entity>,
    /// It is 1 in a list.
    pub times: u64,
    /// The total from the character. Items have their ids and data, except in a list if there is no clear choice.
    pub takes: Goods,
    /// The total to the character.
    pub gives: Goods,
    /// The most that `times` can be.
    pub stock: Option<u64>,
    /// The price at which the character can get back what the deal takes.
    pub buy_back: Option<Goods>,
}

impl Plugin for Vendors {
    fn build(self, app: &mut App) {
        app.track_setting("Vendors.reach_m", self.reach_m);
        app.table::<Deal>(self.table).untracked_setting(self).plugin(catalogue::plugin).component::<Vendor>();
        app.route("vendor.offers", offers).route("vendor.deal", deal);
        deals::add_checks(app);
        app.extend(|app| {
            app.route("vendor.quote", quote).route_variant("vendor.accept", "vendor.deal", accept);
            buy_back::register(app);
        });
    }
}

/// The nearest vendor of each name that a character can reach.
pub(crate) fn within_reach(ctx: &Ctx<'_>, who: Entity) -> Result<BTreeMap<String, Entity>> {
    let near = ctx.near_3d(ctx.position_3d(who)?, ctx.setting::<Vendors>()?.reach_m);
    let noticed = near.into_iter().rev().filter(|it| ctx.can_see(who, *it));
    let vendors = noticed.filter_map(|it| Some((ctx.get::<Vendor>(it).ok()?.name.clone(), it)));
    Ok(vendors.filter(|(_, it)| reach::is_in_sight(ctx, who, *it)).collect())
}

impl Terms {
    /// As the table has them.
    fn new(ctx: &Ctx<'_>, near: &BTreeMap<String, Entity>, deal: &Deal, times: u64) -> Result<Self> {
        let vendor =
            deal.vendor.as_ref().map(|name| near.get(name).copied().or_refuse("the vendor is not within reach"));
        let vendor = vendor.transpose()?;
        let what = if ctx.in_force(marchland::Change::PlainRefusals) { "the amount" } else { "`times`" };
        (times > 0).or_refuse(format!("{what} must be at least 1"))?;
        let VendorOffer { id: offer, takes, gives, .. } = deal.offer(ctx.assets()?, times)?;
        let [takes, gives] = [takes, gives].map(|lots| Goods { lots });
        Ok(Self { offer, vendor, times, takes, gives, stock: None, buy_back: None })
    }

    /// Replaces the counts of unique assets by the character's items.
    fn choose_items(&mut self, ctx: &Ctx<'_>, who: Entity, items: &[ItemId]) -> Result {
        let assets = ctx.assets()?;
        let is_unique = |lot: &Lot| assets.get(&lot.asset).is_ok_and(|asset| asset.form == AssetForm::Unique);
        let (unique, amounts) = self.takes.lots.iter().cloned().partition(is_unique);
        self.takes = taken(ctx, who, Goods { lots: unique }, items)?.and(Goods { lots: amounts });
        Ok(())
    }

    fn adjusted(self, ctx: &Ctx<'_>, who: Entity) -> Result<Self> {
        let mut new = self.clone();
        ctx.settings::<AdjustDeal>().rev().try_for_each(|hook| hook.0(ctx, who, &mut new))?;
        // A discount can round down to nothing.
        for goods in [&mut new.takes, &mut new.gives].into_iter().chain(&mut new.buy_back) {
            goods.lots.retain(|lot| lot.count > 0);
        }
        Ok(Self { offer: self.offer, vendor: self.vendor, times: self.times, ..new })
    }

    fn of_request(ctx: &Ctx<'_>, who: Entity, VendorDeal { offer, times, items }: &VendorDeal) -> Result<Self> {
        let deal = ctx.table::<Deal>()?.by_id(offer).or_refuse("there is no such offer")?;
        let mut terms = Self::new(ctx, &within_reach(ctx, who)?, deal, *times)?;
        terms.choose_items(ctx, who, items)?;
        terms.adjusted(ctx, who)
    }
}

/// The character's goods for `takes`, which must include `items`.
fn taken(ctx: &Ctx<'_>, who: Entity, takes: Goods, items: &[ItemId]) -> Result<Goods> {
    let mut free = unworn(ctx, who, &takes)?;
    free.lots.sort_by_key(|lot| lot.item.is_none_or(|item| !items.contains(&item)));
    let taken = free.select(takes)?;
    // A double click must not sell a second sword.
    items.iter().try_for_each(|item| taken.select(*item).map(drop))?;
    check_unambiguous(free, &taken, items).map(|()| taken)
}

/// Without the ids and data of items.
fn counts(goods: &Goods) -> Vec<Lot> {
    let runs = goods.lots.chunk_by(|a, b| a.item.is_some() && a.asset == b.asset);
    runs.map(|run| Lot::new(&run[0].asset, run.iter().map(|lot| lot.count).sum())).collect()
}

fn offers(ctx: &mut Ctx<'_>, who: Entity, VendorBrowse { from }: VendorBrowse) -> Result<VendorOffers> {
    let assets = ctx.assets()?;
    let near = within_reach(ctx, who)?;
    let show = |deal: &Deal| {
        let mut terms = Terms::new(ctx, &near, deal, 1).ok()?;
        if ctx.setting::<AdjustDeal>().is_ok() {
            // A deal is listed even if the character lacks its items.
            let _ = terms.choose_items(ctx, who, &[]);
        }
        let Terms { offer: id, takes, gives, .. } = terms.adjusted(ctx, who).ok()?;
        Some(VendorOffer {
            id,
            vendor: deal.vendor.clone().unwrap_or_default(),
            takes: counts(&takes),
            gives: gives.lots.into_iter().map(|lot| Lot { data: assets.table_data(&lot.asset), ..lot }).collect(),
        })
    };
    let deals = ctx.table::<Deal>()?.iter().skip_while(|deal| !from.is_empty() && deal.id != from);
    let limit = if ctx.in_force(marchland::Change::AgreedPrices) { quotes::PAGE_MAX } else { usize::MAX };
    let (offers, next) = crate::page(deals.filter_map(show), limit);
    quotes::remember(ctx, who, offers.iter().map(|it| Quote::of_deal(&it.id, 1, [&it.takes, &it.gives])))?;
    Ok(VendorOffers { offers, next: next.map(|offer| offer.id).unwrap_or_default() })
}

fn quote(ctx: &mut Ctx<'_>, who: Entity, request: VendorDeal) -> Result<VendorQuote> {
    let Terms { offer, times, takes, gives, stock, .. } = Terms::of_request(ctx, who, &request)?;
    quotes::remember(ctx, who, [Quote::of_deal(&offer, times, [&takes.lots, &gives.lots]).of_several(ctx, times)])?;
    // The quote must fit a request, so a long one has only the ids that the player has chosen.
    let is_short = takes.lots.len() + gives.lots.len() <= crate::mail::LOTS_MAX / 2;
    let is_named = |lot: &Lot| lot.item.is_some_and(|item| is_short || request.items.contains(&item));
    let (mut named, lots): (Vec<_>, _) = takes.lots.iter().map(Lot::brief).partition(is_named);
    named.extend(counts(&Goods { lots }));
    Ok(VendorQuote { offer, times, takes: named, gives: gives.lots, stock })
}

fn accept(
    ctx: &mut Ctx<'_>,
    who: Entity,
    VendorQuote { offer, times, takes, gives, .. }: VendorQuote,
) -> Result<VendorDeal> {
    let request = VendorDeal { offer, times, items: takes.iter().filter_map(|lot| lot.item).collect() };
    let takes = ctx.assets()?.current(Goods { lots: takes });
    let gives = ctx.assets()?.current(Goods { lots: gives });
    let price = Quote::of_deal(&request.offer, times, [&takes.lots, &gives.lots]).of_several(ctx, times);
    quotes::remember(ctx, who, [price]).map(|()| request)
}

fn deal(ctx: &mut Ctx<'_>, who: Entity, request: VendorDeal) -> Result {
    let assets = ctx.assets()?;
    let Terms { offer, vendor, times, takes, gives, stock, buy_back } = Terms::of_request(ctx, who, &request)?;
    let shown_by = (!takes.is_empty()).then_some("vendor.quote");
    let price = Quote::of_deal(&offer, times, [&takes.lots, &gives.lots]);
    quotes::check(ctx, who, price.last_shown(ctx, who, times), shown_by)?;
    match stock {
        Some(0) => return refuse("it is sold out"),
        Some(left) if left < times => return refuse(format!("the vendor has only {left} left")),
        Some(_) | None => {}
    }
    let is_money = |lot: &Lot| assets.get(&lot.asset).is_ok_and(|asset| asset.form == AssetForm::Currency);
    let cause = if takes.lots.iter().chain(&gives.lots).any(is_money) { "vendor" } else { "recipe" };
    let takes = taken(ctx, who, takes, &request.items)?;
    let mut exchange = Exchange { entity: vendor, ..Exchange::new(Way::Vendor, &takes, &gives).about(offer) };
    exchange.check(ctx, who)?;
    match buy_back {
        Some(price) if !takes.is_empty() => buy_back::keep(ctx, who, vendor, takes, price)?,
        Some(_) | None => ctx.burn(who, takes, cause)?,
    }
    let before = ctx.goods(who)?;
    ctx.mint(who, gives, cause)?;
    // Only now do the new items have ids.
    exchange.gets = ctx.goods(who)?.without(before).unwrap_or(exchange.gets);
    Exchange::finish(ctx, who, exchange)
}
