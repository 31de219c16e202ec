//! A market with fixed prices, as clients and regions see it. `book.rs` has its services.

use marchland::goods::{Goods, Lot};
use marchland::prelude::*;

use crate::book::{self, Close, ListingId, Open};
pub use crate::browse::{MarketBrowse, MarketWare, MarketWares};
use crate::quotes::{self, Quote};
pub use crate::unseen::MarketSales;
use crate::{Exchange, Way, browse, catalogue, check_currency, check_none_waiting, product, tradable, unseen};

/// The open listings of one character. They fit one reply.
pub const LISTINGS_MAX: usize = 30;
/// The listings of one page.
pub const PAGE_MAX: usize = 20;

/// Adds the routes `market.sell`, `market.browse`, `market.search`, `market.buy`, `market.cancel`, `market.mine`,
/// `market.sales` and `market.terms`.
#[derive(Clone, Debug)]
pub struct Market {
    /// The asset of prices and fees.
    pub currency: &'static str,
    /// It is burned for each new listing. None by default.
    pub listing_fee: u64,
    /// The part of the proceeds that is burned, rounded down over the whole listing. 5 by default.
    pub fee_percent: u8,
    /// Unsold goods then return, after 2 days by default.
    pub listed_for: Duration,
}

impl Market {
    /// With the default settings.
    #[must_use]
    pub fn new(currency: &'static str) -> Self {
        Self { currency, listing_fee: 0, fee_percent: 5, listed_for: Duration::from_secs(2 * 24 * 3600) }
    }
}

/// The request of `market.sell`. The reply is the listing.
#[derive(Message, Clone, Debug)]
pub struct MarketSell {
    /// An amount, or one unique item.
    pub lot: Lot,
    /// For each unit.
    pub price: u64,
}

/// Goods for sale.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct MarketListing {
    /// It also fixes the price, so a buyer never pays another one.
    pub id: String,
    /// What is left.
    pub lot: Lot,
    /// For each unit.
    pub price: u64,
    /// When the rest returns to the seller.
    pub expires: Time,
}

/// The request of `market.search`. `market.browse` finds the assets that are for sale.
#[derive(Message, Clone, Debug, Default)]
pub struct MarketSearch {
    /// Its id.
    pub asset: String,
    /// The highest price of interest.
    pub price_max: Option<u64>,
    /// `next` of the previous page.
    pub from: String,
}

/// The reply of `market.search` and `market.mine`.
#[derive(Message, Clone, Debug)]
pub struct MarketPage {
    /// A search has the cheapest first, and of those the oldest.
    pub listings: Vec<MarketListing>,
    /// Empty on the last page.
    pub next: String,
}

/// The request of `market.buy`.
#[derive(Message, Clone, Debug)]
pub struct MarketBuy {
    /// Its id.
    pub listing: String,
    /// All of its units, or some.
    pub count: u64,
}

/// The request of `market.cancel`.
#[derive(Message, Clone, Debug)]
pub struct MarketCancel {
    /// Its id.
    pub listing: String,
}

/// The event for a connected seller.
#[derive(Message, Clone, Debug)]
pub struct MarketSold {
    /// What was bought.
    pub lot: Lot,
    /// After the fee.
    pub proceeds: u64,
}

/// The reply of `market.terms`: the settings of [`Market`], for a client to show.
#[derive(Message, Clone, Debug)]
pub struct MarketTerms {
    /// For each new listing.
    pub listing_fee: Lot,
    /// Of the proceeds.
    pub fee_percent: u32,
}

impl Plugin for Market {
    fn build(self, app: &mut App) {
        let Self { currency, listing_fee, fee_percent, listed_for } = self;
        app.track_setting("Market.currency", currency).track_setting("Market.listing_fee", listing_fee);
        app.track_setting("Market.fee_percent", fee_percent);
        app.track_setting("Market.listed_for", crate::seconds(listed_for));
        check_currency(app, currency);
        app.check(move |_| (fee_percent <= 100).or_refuse("`fee_percent` must be at most 100"));
        app.untracked_setting(self).plugin(catalogue::plugin).plugin(book::register);
        app.extend(browse::register).extend_with(marchland::Change::PendingLists, unseen::register_market);
        let terms = MarketTerms { listing_fee: Lot::new(currency, listing_fee), fee_percent: fee_percent.into() };
        let fees = Quote::new("market fees", &terms.encode());
        app.route("market.terms", move |ctx, who, (): ()| quotes::remember(ctx, who, [fees]).map(|()| terms.clone()));
        app.route("market.sell", move |ctx, who, MarketSell { lot, price }| {
            let open = checked(ctx, tradable(ctx, who, lot)?, price)?;
            quotes::check(ctx, who, fees, (listing_fee > 0 || fee_percent > 0).then_some("market.terms"))?;
            check_none_waiting(ctx, who, |lot| lot.asset == currency)?;
            Exchange::new(Way::Market, open.lot.clone(), (currency, price * open.lot.count)).check(ctx, who)?;
            let goods = Goods::of(currency, listing_fee).and(open.lot.clone());
            Ok(forward(book::admit, ctx.character(who)?.id, open).enclose(who, goods))
        });
        app.route("market.search", |ctx, _, search: MarketSearch| {
            Ok(forward(book::search, &ctx.assets()?.get(&search.asset)?.id, search))
        });
        app.route("market.buy", move |ctx, who, buy: MarketBuy| {
            let ListingId { asset, price, seller, .. } = buy.listing.parse()?;
            (seller != ctx.character(who)?.id).or_refuse("you cannot buy your own listing")?;
            let (lot, total) = (Lot::new(&asset, buy.count), product(price, buy.count)?);
            lot.check_count().and(ctx.check_room(who, lot.clone())).and(crate::trade::check_not_ending(ctx, who))?;
            let exchange = Exchange::new(Way::Market, (currency, total), ctx.assets()?.current(lot));
            exchange.with(seller).about(&buy.listing).check(ctx, who)?;
            Ok(forward(book::buy, asset, buy).enclose(who, (currency, total)))
        });
        app.route("market.cancel", |ctx, who, MarketCancel { listing }| {
            let id: ListingId = listing.parse()?;
            (id.seller == ctx.character(who)?.id).or_refuse("it is not your listing")?;
            check_none_waiting(ctx, who, |_| ctx.check_room(who, (id.asset.as_str(), 1)).is_err())?;
            Ok(forward(book::close, id.asset.clone(), Close { id }))
        });
        app.route("market.mine", |ctx, who, (): ()| Ok(forward(book::mine, ctx.character(who)?.id, ())));
    }
}

fn checked(ctx: &Ctx<'_>, goods: Goods, price: u64) -> Result<Open> {
    let [lot] = <[Lot; 1]>::try_from(goods.lots).or_refuse("list unique items one at a time")?;
    let currency = ctx.setting::<Market>()?.currency;
    (ctx.assets()?.get(&lot.asset)?.id != currency).or_refuse("the market's own currency cannot be sold")?;
    (product(price, lot.count)? > 0).or_refuse("the price must be at least 1")?;
    Ok(Open {
        id: ListingId { asset: lot.asset.clone(), price, ..ListingId::default() },
        lot,
        currency: currency.into(),
    })
}

/// Lists an entity's goods in the game's own name, for example to fill a new world's market. There is no limit and no
/// fee. The proceeds, and what is not sold in time, are burned.
pub fn supply(ctx: &mut Ctx<'_>, from: Entity, lot: Lot, price: u64) -> Result {
    let open = checked(ctx, ctx.goods(from)?.select(ctx.assets()?.current(lot))?, price)?;
    let lot = open.lot.clone();
    ctx.send(To::key(book::open, &lot.asset), open.enclose(from, lot))
}
