//! Buying, selling and crafting. Each is a deal from a table, which burns some goods and mints others.

use marchland::goods::{AssetForm, Assets, Goods, Lot};
use marchland::prelude::*;
use marchland::references::{nearest, suggest};
use marchland::{Content, Rules};

use crate::{catalogue, product, unworn};

const LOTS_MAX: usize = 16;
const ID_MAX_BYTES: usize = 64;

/// Adds the component [`Vendor`], and the routes `vendor.offers` and `vendor.deal`.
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

#[derive(Message)]
#[message(name = "EconomyDeal")]
struct Deal {
    id: String,
    /// Without one, the deal is open everywhere.
    vendor: Option<String>,
    /// Such as `3 wood + 1 iron`.
    takes: String,
    gives: String,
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

/// The request of `vendor.deal`.
#[derive(Message, Clone, Debug)]
pub struct VendorDeal {
    /// The offer's id.
    pub offer: String,
    /// At least 1.
    pub times: u64,
    /// The unique items to give up. By default the oldest that are not equipped.
    pub items: Vec<ItemId>,
}

impl Plugin for Vendors {
    fn build(self, app: &mut App) {
        app.track_setting("Vendors.reach_m", self.reach_m);
        app.table::<Deal>(self.table).setting(self).plugin(catalogue::plugin).component::<Vendor>();
        app.route("vendor.offers", offers).route("vendor.deal", deal).check(|rules| {
            let assets = rules.assets()?;
            check_deals(rules, |deal| {
                deal.offer(assets, 1)?.gives.iter().try_for_each(|it| assets.check_mintable(&it.asset))
            })
        });
        app.check(check_merged).check(|rules| check_vendors(rules, rules.setting::<SpawnedVendors>().is_ok()));
        app.warn(|rules| if rules.placed::<Vendor>().is_empty() { Ok(()) } else { check_vendors(rules, true) });
    }
}

/// A [setting](App::setting) with the names of all vendors that the rules spawn themselves. With it, any other name
/// that no map object has stops the start. Without it, only a name that resembles one on a map does.
pub struct SpawnedVendors(pub &'static [&'static str]);

fn check_deals(rules: &Rules, check: impl Fn(&Deal) -> Result) -> Result {
    rules.table::<Deal>()?.check(|deal| check(deal).or_else(|error| refuse(format!("deal {:?}: {error}", deal.id))))
}

/// After a merge, players could buy an asset at the price of one former id, and sell it at that of another.
fn check_merged(rules: &Rules) -> Result {
    fn ids(deal: &Deal) -> impl Iterator<Item = &str> {
        deal.takes.split('+').chain(deal.gives.split('+')).filter_map(|lot| lot.split_whitespace().last())
    }
    let assets = rules.assets()?;
    let used = BTreeMap::from_iter(rules.table::<Deal>()?.iter().flat_map(ids).map(|id| (assets.current_id(id), id)));
    check_deals(rules, |deal| {
        ids(deal).try_for_each(|id| match used[assets.current_id(id)] {
            other if other == id => Ok(()),
            other => refuse(format!(
                "`{id}` and `{other}` are now one asset. Check that its deals give nothing for free, and call it `{}` \
                 in all of them",
                assets.current_id(id)
            )),
        })
    })
}

fn check_vendors(rules: &Rules, knows_all: bool) -> Result {
    let placed = rules.placed::<Vendor>();
    let spawned = rules.setting::<SpawnedVendors>().map_or(&[][..], |spawned| spawned.0);
    let known = BTreeSet::from_iter(placed.iter().map(|vendor| vendor.name.as_str()).chain(spawned.iter().copied()));
    check_deals(rules, |deal| {
        let Some(name) = deal.vendor.as_deref().filter(|name| !known.contains(name)) else { return Ok(()) };
        // `smith2` next to `smith1` is probably no mistake.
        let digits = |name: &str| String::from_iter(name.matches(char::is_numeric));
        let is_misspelt = |(other, edits): (&str, usize)| edits <= name.len() / 4 && digits(other) == digits(name);
        (!knows_all && !nearest(name, known.iter().copied()).is_some_and(is_misspelt)).or_refuse(format!(
            "no map has a vendor `{name}`{}. If the rules spawn it, list it in `app.setting(SpawnedVendors(…))`",
            suggest(name, known.iter().copied())
        ))
    })
}

fn parse(assets: &Assets, text: &str, times: u64) -> Result<Vec<Lot>> {
    let lot = |part: &str| {
        let (count, asset) = part.trim().split_once(char::is_whitespace).unwrap_or(("1", part));
        let count = count.parse().or_refuse(format!("expected goods such as `3 wood + 1 iron`, found {text:?}"))?;
        let lot = Lot::new(&assets.need(asset.trim())?.id, product(count, times)?);
        lot.check_count().map(|()| lot)
    };
    (text.split('+').count() <= LOTS_MAX).or_refuse(format!("one side has at most {LOTS_MAX} assets"))?;
    text.split('+').map(lot).collect()
}

impl Deal {
    fn offer(&self, assets: &Assets, times: u64) -> Result<VendorOffer> {
        let (id, vendor) = (self.id.clone(), self.vendor.clone().unwrap_or_default());
        (id.len().max(vendor.len()) <= ID_MAX_BYTES).or_refuse(format!("a name has at most {ID_MAX_BYTES} bytes"))?;
        Ok(VendorOffer {
            id,
            vendor,
            takes: parse(assets, &self.takes, times)?,
            gives: parse(assets, &self.gives, times)?,
        })
    }
}

/// The values of the column `vendor` that a character can reach.
fn within_reach(ctx: &Ctx<'_>, who: Entity) -> Result<BTreeSet<Option<String>>> {
    let near = ctx.near_3d(ctx.position_3d(who)?, ctx.setting::<Vendors>()?.reach_m);
    Ok(near
        .into_iter()
        .filter(|it| ctx.notices(who, *it))
        .map(|it| Some(ctx.get::<Vendor>(it).ok()?.name.clone()))
        .chain([None])
        .collect())
}

fn offers(ctx: &mut Ctx<'_>, who: Entity, VendorBrowse { from }: VendorBrowse) -> Result<VendorOffers> {
    let (assets, vendors) = (ctx.assets()?, within_reach(ctx, who)?);
    let deals = ctx.table::<Deal>()?.iter().skip_while(|deal| !from.is_empty() && deal.id != from);
    let open = deals.filter(|deal| vendors.contains(&deal.vendor)).flat_map(|deal| deal.offer(assets, 1));
    let (offers, next) = crate::page(open, usize::MAX);
    Ok(VendorOffers { offers, next: next.map(|offer| offer.id).unwrap_or_default() })
}

fn deal(ctx: &mut Ctx<'_>, who: Entity, VendorDeal { offer, times, items }: VendorDeal) -> Result {
    let (assets, deal) = (ctx.assets()?, ctx.table::<Deal>()?.by_id(offer).or_refuse("there is no such offer")?);
    within_reach(ctx, who)?.contains(&deal.vendor).or_refuse("the vendor is not within reach")?;
    (times > 0).or_refuse("`times` must be at least 1")?;
    let VendorOffer { takes, gives, .. } = deal.offer(assets, times)?;
    let is_money = |lot: &Lot| assets.get(&lot.asset).is_ok_and(|asset| asset.form == AssetForm::Currency);
    let cause = if takes.iter().chain(&gives).any(is_money) { "vendor" } else { "recipe" };

    let takes = Goods { lots: takes };
    let mut free = unworn(ctx, who, &takes)?;
    free.lots.sort_by_key(|lot| lot.item.is_none_or(|item| !items.contains(&item)));
    let taken = free.select(takes)?;
    // A double click must not sell a second sword.
    items.into_iter().try_for_each(|item| taken.select(item).map(drop))?;
    ctx.burn(who, taken, cause)?;
    ctx.mint(who, Goods { lots: gives }, cause)
}
