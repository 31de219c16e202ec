//! Finds the assets that are for sale. One key has the lowest price of each book, which reports when that changes.
//!
//! That index has a row only for a book with listings, and is read in ranges, so unlisted assets cost no reads. A book
//! keeps its name when its asset is renamed. The rows are therefore not in the order of the reply.

use marchland::goods::Assets;
use marchland::limits::ROWS_READ_MAX;
use marchland::prelude::*;

use crate::catalogue::Text;

/// Each range that is read makes the handler run again, so a longer search continues in another job.
const RANGES_AT_ONCE: usize = 4;
const PAGE_MAX: usize = 50;

/// The request of `market.browse`.
#[derive(Message, Clone, Debug, Default)]
#[message(name = "EconomyMarketBrowse")]
pub struct MarketBrowse {
    /// A part of an asset's id or name, in any case.
    pub text: String,
    /// From `assets.categories`, or empty for all. `weapon` also covers `weapon/sword`.
    pub category: String,
    /// `next` of the previous page.
    pub from: String,
}

/// Its reply.
#[derive(Message, Clone, Debug)]
#[message(name = "EconomyMarketWares")]
pub struct MarketWares {
    /// Ordered by the asset's id.
    pub wares: Vec<MarketWare>,
    /// Empty on the last page.
    pub next: String,
}

/// An asset with listings.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "EconomyMarketWare")]
pub struct MarketWare {
    /// For `market.search`.
    pub asset: String,
    /// The lowest for one unit.
    pub price: u64,
}

#[derive(Message, Default)]
#[message(name = "EconomyMarketIndex")]
struct Index;

/// A book's report. The book keeps its last one as a row, and so does the index.
#[derive(Message)]
#[message(name = "EconomyMarketLowest")]
struct Lowest {
    book: String,
    price: Option<u64>,
}

#[derive(Message)]
#[message(name = "EconomyMarketCollect")]
struct Collect {
    request: MarketBrowse,
    /// Those before `request.from`, if a node of 0.2.0 has begun the search.
    wares: Vec<MarketWare>,
    /// A node of 0.2.0 ignores it, and starts again.
    scan: Option<Scan>,
}

/// How far the index has been read.
#[derive(Message)]
#[message(name = "EconomyMarketScan")]
struct Scan {
    last_book: String,
    /// The first ones by id: a page, and the start of the next.
    wares: Vec<MarketWare>,
}

/// The assets that a request asks for.
struct Wanted<'a> {
    assets: &'a Assets,
    text: Text,
    /// In lower case, and with a final `/`.
    category: String,
    from: &'a str,
}

pub(crate) fn register(app: &mut App) {
    app.rows::<Lowest>().serve(note).serve(collect);
    app.route("market.browse", |_, _, request| {
        Ok(forward(collect, "", Collect { request, wares: Vec::new(), scan: None }))
    });
}

/// Runs in a book.
pub(crate) fn report(cx: &mut ServiceCtx<'_>, price: Option<u64>) -> Result {
    if cx.row::<Lowest>(cx.key())?.and_then(|last| last.price) == price {
        return Ok(());
    }
    let lowest = Lowest { book: cx.key().to_owned(), price };
    store(cx, &lowest).and_then(|()| cx.send(To::key(note, ""), lowest))
}

fn store(cx: &mut ServiceCtx<'_>, lowest: &Lowest) -> Result {
    if lowest.price.is_some() { cx.put_row(&lowest.book, lowest) } else { cx.remove_row::<Lowest>(&lowest.book) }
}

fn note(cx: &mut ServiceCtx<'_>, _: &mut Index, lowest: Lowest) -> Result {
    store(cx, &lowest)
}

fn collect(cx: &mut ServiceCtx<'_>, _: &mut Index, mut call: Collect) -> Result<Forward<MarketWares>> {
    let wanted = Wanted::new(cx.assets()?, &call.request);
    let mut scan = call.scan.take().unwrap_or_else(|| Scan { last_book: String::new(), wares: call.wares.clone() });
    let mut ranges = 0;
    while let Some(book) = scan.next_book(&wanted) {
        if ranges == RANGES_AT_ONCE {
            cx.reset_hops();
            return Ok(forward(collect, "", Collect { scan: Some(scan), ..call }));
        }
        ranges += 1;
        let rows = cx.rows::<Lowest>(book, ROWS_READ_MAX)?;
        let is_last = rows.len() < ROWS_READ_MAX;
        rows.into_iter().for_each(|row| scan.add(&wanted, row));
        if is_last {
            break;
        }
    }
    let (wares, next) = crate::page(scan.wares, PAGE_MAX);
    Ok(Forward::reply(MarketWares { wares, next: next.map(|ware| ware.asset).unwrap_or_default() }))
}

impl<'a> Wanted<'a> {
    fn new(assets: &'a Assets, request: &'a MarketBrowse) -> Self {
        let category = format!("{}/", request.category.trim().to_lowercase());
        Self { assets, text: Text::new(&request.text), category, from: &request.from }
    }

    /// `id` is a current one.
    fn contains(&self, id: &str) -> bool {
        let is_within = |own: &str| format!("{}/", own.to_lowercase()).starts_with(&self.category);
        id >= self.from
            && (self.category == "/" || self.assets.category(id).is_some_and(is_within))
            && self.assets.get(id).is_ok_and(|asset| self.text.matches(asset))
    }
}

impl Scan {
    /// The first unread book that could change the reply.
    fn next_book<'a>(&self, wanted: &Wanted<'a>) -> Option<&'a str> {
        let is_unread = |book: &str| book > self.last_book.as_str();
        let fits = |id: &str| self.wares.get(PAGE_MAX).is_none_or(|next| id < next.asset.as_str());
        let ids = wanted.assets.iter().map(|asset| asset.id.as_str());
        let current = ids.take_while(|id| fits(id)).find(|id| is_unread(id) && wanted.contains(id));
        let former = wanted.assets.renames().find(|(book, id)| is_unread(book) && fits(id) && wanted.contains(id));
        current.into_iter().chain(former.map(|(book, _)| book)).min()
    }

    fn add(&mut self, wanted: &Wanted<'_>, Lowest { book, price }: Lowest) {
        let id = wanted.assets.current_id(&book);
        if let Some(price) = price
            && wanted.contains(id)
        {
            match self.wares.binary_search_by(|ware| ware.asset.as_str().cmp(id)) {
                Ok(at) => self.wares[at].price = self.wares[at].price.min(price),
                Err(at) => self.wares.insert(at, MarketWare { asset: id.to_owned(), price }),
            }
            self.wares.truncate(PAGE_MAX + 1);
        }
        self.last_book = book;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// It waits in the region's outbox, so it is part of the state's hash.
    #[test]
    fn a_new_search_is_encoded_as_in_behaviour_6() {
        #[derive(Message)]
        struct Released {
            request: MarketBrowse,
            wares: Vec<MarketWare>,
        }
        let request = MarketBrowse { text: "axe".into(), ..MarketBrowse::default() };
        let released = Released { request: request.clone(), wares: Vec::new() };
        assert_eq!(Collect { request, wares: Vec::new(), scan: None }.encode(), released.encode());
    }
}
