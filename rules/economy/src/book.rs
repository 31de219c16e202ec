//! The market's services. Each asset has a book, with rows by price and a slot for each listing. Purchases, cancels
//! and expiry all run there, one at a time. Each seller has a stall, which limits its listings and has a copy of them.

use std::fmt;
use std::str::FromStr;

use marchland::goods::{Assets, Custody, Enclosed, Goods, Lot, Place};
use marchland::limits::MESSAGE_MAX_BYTES;
use marchland::prelude::*;
use marchland::{CharacterEvent, Fate, PluginRetired};

use crate::market::{LISTINGS_MAX, Market, MarketBuy, MarketListing, MarketPage, MarketSearch, MarketSold, PAGE_MAX};
use crate::{Exchange, Way, browse, migrate, next_id, product, unseen};

/// The seller of the game's own listings.
const HOUSE: CharacterId = CharacterId(0);
/// The listings of a page whose items can have data, if it has to travel between books.
const GATHERED_MAX: usize = 14;
const GONE: &str = "the listing is gone";

#[derive(Message, Clone, Default)]
#[message(name = "EconomyListingId")]
pub(crate) struct ListingId {
    pub(crate) asset: String,
    pub(crate) price: u64,
    pub(crate) number: u64,
    pub(crate) seller: CharacterId,
}

impl ListingId {
    fn row(&self) -> (u64, u64, CharacterId) {
        (self.price, self.number, self.seller)
    }

    /// Also the key of its timer.
    fn slot(&self) -> String {
        format!("{}/{}", self.number, self.seller)
    }
}

impl fmt::Display for ListingId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.asset, self.price, self.slot())
    }
}

impl FromStr for ListingId {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        const INVALID: &str = "it is not the id of a listing";
        let [asset, numbers @ ..] = <[_; 4]>::try_from(Vec::from_iter(text.split('/'))).or_refuse(INVALID)?;
        let [price, number, seller] = numbers.map(|it| it.parse().or_refuse(INVALID));
        Ok(Self { asset: asset.into(), price: price?, number: number?, seller: CharacterId(seller?) })
    }
}

#[derive(Message, Default)]
#[message(name = "EconomyBook")]
pub(crate) struct Book {
    /// The number of the game's own last listing.
    last: u64,
}

#[derive(Message, Default)]
#[message(name = "EconomyStall")]
pub(crate) struct Stall {
    last: u64,
    listings: BTreeMap<u64, Listing>,
}

/// It has the terms from when it was listed, so an upgrade does not change them.
#[derive(Message, Clone)]
#[message(name = "EconomyListing")]
struct Listing {
    id: ListingId,
    /// A copy of its slot, so that a search is one read.
    lot: Lot,
    currency: String,
    fee_percent: u8,
    expires: Time,
    /// What buyers have paid so far.
    paid: u64,
}

/// It encloses the lot and the listing fee.
#[derive(Message, Clone)]
#[message(name = "EconomyListingOpen")]
pub(crate) struct Open {
    pub(crate) id: ListingId,
    pub(crate) lot: Lot,
    pub(crate) currency: String,
}

#[derive(Message)]
#[message(name = "EconomyListingClose")]
pub(crate) struct Close {
    pub(crate) id: ListingId,
}

#[derive(Message)]
#[message(name = "EconomyListingLeft")]
struct Left {
    number: u64,
    count: u64,
    sold: Option<MarketSold>,
}

/// A search on its way through the books of an asset. Listings from before a rename stay in the book of the old id.
#[derive(Message)]
#[message(name = "EconomyListingGather")]
struct Gather {
    from: ListingId,
    price_max: Option<u64>,
    found: Vec<Listing>,
    books: Vec<String>,
}

impl Listing {
    fn new(cx: &ServiceCtx<'_>, Open { id, lot, currency }: Open) -> Result<Self> {
        let &Market { fee_percent, listed_for, .. } = cx.setting()?;
        Ok(Self { id, lot, currency, fee_percent, expires: cx.now() + listed_for, paid: 0 })
    }

    fn shown(&self, assets: &Assets) -> MarketListing {
        MarketListing {
            id: self.id.to_string(),
            lot: assets.current_lot(&self.lot),
            price: self.id.price,
            expires: self.expires,
        }
    }

    fn fees(&self) -> u64 {
        self.paid * u64::from(self.fee_percent) / 100
    }

    fn give_seller(&self, cx: &mut ServiceCtx<'_>, from: Place, goods: Goods, cause: &'static str) -> Result {
        if self.id.seller == HOUSE { cx.burn(from, goods, cause) } else { cx.give(from, self.id.seller, goods, cause) }
    }

    fn save(&self, cx: &mut ServiceCtx<'_>) -> Result {
        match self.lot.count {
            0 => {
                cx.stop_timer::<Close>(self.id.slot())?;
                cx.remove_row::<Self>(self.id.row()).and_then(|()| report_price(cx))
            }
            _ => cx.put_row(self.id.row(), self),
        }
    }
}

/// Updates the lowest price that `market.browse` shows.
pub(crate) fn report_price(cx: &mut ServiceCtx<'_>) -> Result {
    browse::report(cx, cx.rows::<Listing>((), 1)?.first().map(|cheapest| cheapest.id.price))
}

impl Custody for Book {
    fn key_name(_: &ServiceCtx<'_>, _: &str) -> Result<String> {
        Ok("the market".into())
    }

    fn confiscated(&mut self, cx: &mut ServiceCtx<'_>, slot: &str) -> Result {
        // Only the timer leads from a slot to the listing's price, by which its row is found.
        let Close { id } = cx.timer(slot)?.or_refuse("the listing is being closed")?;
        let mut listing = find(cx, &id)?;
        listing.lot.count = cx.goods(slot)?.lots.iter().map(|lot| lot.count).sum();
        cx.send(To::key(update, id.seller), Left { number: id.number, count: listing.lot.count, sold: None })?;
        listing.save(cx)
    }
}

pub(crate) fn register(app: &mut App) {
    app.serve(open).serve(search).serve(buy).serve(close).rows::<Listing>().event::<MarketSold>();
    app.serve(admit).serve(update).serve(mine).on_character_event(hear).on_retired(close_all);
    app.custody::<Book>()
        .extend(|app| _ = app.serve(gather).serve(migrate::reindex_book).serve(migrate::reindex_stall));
    app.on_character_export("market", |cx, stall: &Stall, _| {
        (!stall.listings.is_empty()).then(|| stall.page(cx)).transpose()
    });
}

pub(crate) fn open(cx: &mut ServiceCtx<'_>, book: &mut Book, mut open: Open) -> Result<MarketListing> {
    if open.id.seller == HOUSE {
        open.id.number = next_id(&mut book.last, cx.now());
    }
    let (id, listing) = (open.id.clone(), Listing::new(cx, open)?);
    let timer = cx.start_timer(close, id.slot(), Schedule::at(listing.expires), Close { id: id.clone() });
    cx.transfer(Enclosed, id.slot(), listing.lot.clone(), "listed").and(timer)?;
    cx.burn(Enclosed, cx.goods(Enclosed)?, "listing fee")?;
    cx.put_row(id.row(), &listing)?;
    report_price(cx)?;
    Ok(listing.shown(cx.assets()?))
}

pub(crate) fn search(cx: &mut ServiceCtx<'_>, book: &mut Book, search: MarketSearch) -> Result<Forward<MarketPage>> {
    let assets = cx.assets()?;
    let id = assets.current_id(cx.key());
    let books = assets.former_ids(id).chain([id]).filter(|book| *book != cx.key()).map(str::to_owned).collect();
    let from = if search.from.is_empty() { ListingId::default() } else { search.from.parse()? };
    gather(cx, book, Gather { from, price_max: search.price_max, found: Vec::new(), books })
}

fn gather(cx: &mut ServiceCtx<'_>, _: &mut Book, mut search: Gather) -> Result<Forward<MarketPage>> {
    let assets = cx.assets()?;
    let id = assets.current_id(cx.key());
    let most = if assets.has_data(id) && assets.former_ids(id).next().is_some() { GATHERED_MAX } else { PAGE_MAX };
    let own = cx.rows::<Listing>(search.from.row(), most + 1)?;
    search.found.extend(own.into_iter().filter(|it| search.price_max.is_none_or(|most| it.id.price <= most)));
    search.found.sort_by_key(|listing| listing.id.row());
    search.found.truncate(most + 1);
    if let Some(book) = search.books.pop() {
        cx.reset_hops();
        return Ok(forward(gather, book, search));
    }
    let (listings, next) = crate::page(search.found.iter().map(|listing| listing.shown(assets)), most);
    Ok(Forward::reply(MarketPage { listings, next: next.map(|listing| listing.id).unwrap_or_default() }))
}

/// Closes a page of listings, and then the next one.
fn close_all(cx: &mut ServiceCtx<'_>, book: &mut Book, retired: PluginRetired) -> Result {
    let page = cx.rows::<Listing>((), PAGE_MAX)?;
    let is_last = page.len() < PAGE_MAX;
    let close_one = |Listing { id, .. }| close(cx, book, Close { id }).and_then(|update| cx.dispatch(update));
    crate::read_all(page.into_iter().map(close_one))?;
    if is_last { Ok(()) } else { cx.start_timer(close_all, "", Schedule::at(cx.now()), retired) }
}

/// It reads the slot too, so that the handler runs once less.
fn find(cx: &ServiceCtx<'_>, id: &ListingId) -> Result<Listing> {
    cx.goods(id.slot()).and(cx.row(id.row()))?.or_refuse(GONE)
}

pub(crate) fn buy(cx: &mut ServiceCtx<'_>, _: &mut Book, MarketBuy { listing, count }: MarketBuy) -> Result {
    let mut listing = find(cx, &listing.parse()?)?;
    // After an outage, a purchase can come before the timer.
    (cx.now() < listing.expires).or_refuse(GONE)?;
    crate::check_payable(cx, &listing.currency, cx.setting::<Market>()?.currency)?;
    let left =
        listing.lot.count.checked_sub(count).or_refuse(format!("the listing has only {} left", listing.lot.count))?;
    let (lot, total, earlier_fees) =
        (Lot { count, ..cx.assets()?.current_lot(&listing.lot) }, product(listing.id.price, count)?, listing.fees());
    (listing.lot.count, listing.paid) = (left, listing.paid + total);
    let fee = listing.fees() - earlier_fees;
    cx.give(listing.id.slot(), cx.caller()?.id, lot.clone(), "market")?;
    cx.burn(Enclosed, Goods::of(&listing.currency, fee), "market fee")?;
    listing.give_seller(cx, Enclosed, Goods::of(&listing.currency, total - fee), "market")?;
    let buyer = cx.caller()?.id;
    let purchase = Exchange::new(Way::Market, Goods::of(&listing.currency, total), lot.clone());
    purchase.with(listing.id.seller).about(&listing.id).report(cx, buyer)?;
    if listing.id.seller != HOUSE {
        let sale = Exchange::new(Way::Market, lot.clone(), Goods::of(&listing.currency, total - fee));
        sale.with(buyer).about(&listing.id).report(cx, listing.id.seller)?;
        let sold = Some(MarketSold { lot, proceeds: total - fee });
        cx.send(To::key(update, listing.id.seller), Left { number: listing.id.number, count: left, sold })?;
    }
    listing.save(cx)
}

/// The stall replies, so that the seller's next `market.mine` lacks the listing.
pub(crate) fn close(cx: &mut ServiceCtx<'_>, _: &mut Book, Close { id }: Close) -> Result<Forward<()>> {
    let mut listing = find(cx, &id)?;
    listing.lot.count = 0;
    listing.give_seller(cx, id.slot().into(), cx.goods(id.slot())?, "unsold").and_then(|()| listing.save(cx))?;
    Ok(forward(update, id.seller, Left { number: id.number, count: 0, sold: None }))
}

impl Stall {
    /// The keys of the books that have its listings.
    pub(crate) fn books(&self) -> BTreeSet<&String> {
        self.listings.values().map(|listing| &listing.id.asset).collect()
    }

    fn page(&self, cx: &ServiceCtx<'_>) -> Result<MarketPage> {
        let assets = cx.assets()?;
        let mut page =
            MarketPage { listings: self.listings.values().map(|it| it.shown(assets)).collect(), next: String::new() };
        if page.encode().len() > MESSAGE_MAX_BYTES {
            page.listings.iter_mut().for_each(|listing| listing.lot = listing.lot.brief());
        }
        Ok(page)
    }
}

pub(crate) fn admit(cx: &mut ServiceCtx<'_>, stall: &mut Stall, mut new: Open) -> Result<Forward<MarketListing>> {
    (stall.listings.len() < LISTINGS_MAX).or_refuse(format!("you cannot have more than {LISTINGS_MAX} listings"))?;
    let number = next_id(&mut stall.last, cx.now());
    (new.id.number, new.id.seller) = (number, cx.key_character()?);
    stall.listings.insert(number, Listing::new(cx, new.clone())?);
    Ok(forward(open, new.id.asset.clone(), new).or_undo(Left { number, count: 0, sold: None }))
}

fn update(cx: &mut ServiceCtx<'_>, stall: &mut Stall, Left { number, count, sold }: Left) -> Result {
    stall.listings.entry(number).and_modify(|listing| listing.lot.count = count);
    stall.listings.retain(|_, listing| listing.lot.count > 0);
    let Some(sold) = sold else { return Ok(()) };
    unseen::note_sale(cx, &sold)?;
    cx.tell(To::online([cx.key_character()?]), sold)
}

pub(crate) fn mine(cx: &mut ServiceCtx<'_>, stall: &mut Stall, (): ()) -> Result<MarketPage> {
    stall.page(cx)
}

/// A deleted character's goods wait for it, in case it is undeleted.
fn hear(cx: &mut ServiceCtx<'_>, stall: &mut Stall, event: CharacterEvent) -> Result {
    let (Fate::Deleted | Fate::Erased { .. }) = event.fate else { return Ok(()) };
    cx.remove_row::<unseen::MarketSales>(())?;
    let mut listings = std::mem::take(stall).listings.into_values();
    listings.try_for_each(|Listing { id, .. }| cx.send(To::key(close, &id.asset), Close { id }))
}
