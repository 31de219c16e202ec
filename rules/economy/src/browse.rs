//! Finds the assets that are for sale. One key has the lowest price of each book, which reports when that changes.

use marchland::prelude::*;

use crate::{catalogue, read_all};

/// Each book of an asset takes a read.
const BOOKS_AT_ONCE: usize = 128;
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
    wares: Vec<MarketWare>,
}

pub(crate) fn register(app: &mut App) {
    app.rows::<Lowest>().serve(note).serve(collect);
    app.route("market.browse", |_, _, request| Ok(forward(collect, "", Collect { request, wares: Vec::new() })));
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

fn collect(
    cx: &mut ServiceCtx<'_>,
    _: &mut Index,
    Collect { request, mut wares }: Collect,
) -> Result<Forward<MarketWares>> {
    let assets = cx.assets()?;
    let category = format!("{}/", request.category.trim().to_lowercase());
    let is_wanted = |id: &&str| {
        category == "/"
            || assets.category(id).is_some_and(|own| format!("{}/", own.to_lowercase()).starts_with(&category))
    };
    let mut ids = catalogue::matching(assets, &request.text, &request.from).map(|it| it.id.as_str()).filter(is_wanted);
    let mut books = Vec::new();
    while books.len() < BOOKS_AT_ONCE
        && let Some(id) = ids.next()
    {
        books.extend(assets.former_ids(id).chain([id]));
    }
    for Lowest { book, price } in read_all(books.iter().map(|book| cx.row(book)))?.into_iter().flatten() {
        let new = MarketWare { asset: assets.current_id(&book).to_owned(), price: price.unwrap_or_default() };
        match wares.last_mut().filter(|last| last.asset == new.asset) {
            Some(last) => last.price = last.price.min(new.price),
            None => wares.push(new),
        }
    }
    if wares.len() <= PAGE_MAX
        && let Some(from) = ids.next()
    {
        cx.reset_hops();
        return Ok(forward(
            collect,
            "",
            Collect { request: MarketBrowse { from: from.to_owned(), ..request.clone() }, wares },
        ));
    }
    let (wares, next) = crate::page(wares, PAGE_MAX);
    Ok(Forward::reply(MarketWares { wares, next: next.map(|ware| ware.asset).unwrap_or_default() }))
}
