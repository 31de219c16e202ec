//! Buying, selling and crafting. Each is a deal from a table, which burns some goods and mints others.

use marchland::Content;
use marchland::goods::{AssetForm, Assets, Goods, Lot};
use marchland::prelude::*;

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
        let file = self.table.path;
        app.table::<Deal>(self.table).setting(self).plugin(catalogue::plugin).component::<Vendor>();
        app.route("vendor.offers", offers).route("vendor.deal", deal).check(move |rules| {
            let assets = rules.assets()?;
            let check = |deal: &Deal| {
                deal.offer(assets, 1).map(drop).or_else(|error| refuse(format!("{file}: deal {:?}: {error}", deal.id)))
            };
            rules.table::<Deal>()?.iter().try_for_each(check)
        });
    }
}

fn parse(assets: &Assets, text: &str, times: u64) -> Result<Vec<Lot>> {
    let lot = |part: &str| {
        let (count, asset) = part.trim().split_once(char::is_whitespace).unwrap_or(("1", part));
        let count = count.parse().or_refuse(format!("expected goods such as `3 wood + 1 iron`, found {text:?}"))?;
        let lot = Lot::new(&assets.get(asset.trim())?.id, product(count, times)?);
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
