//! `market.browse` in large catalogues: its pages, and what they cost.

use marchland_economy::market::{MarketBrowse, MarketWare, MarketWares};

use crate::*;

/// A row of the index, as 0.2.0 stored it.
#[derive(Message)]
#[message(name = "EconomyMarketLowest")]
struct Lowest {
    book: String,
    price: Option<u64>,
}

struct Shop {
    world: TestWorld,
    ada: Entity,
}

impl Shop {
    /// `rows` have an id, a category and former ids. `books` have listings, from the given price.
    fn new(rows: impl Iterator<Item = [String; 3]>, books: impl IntoIterator<Item = (String, u64)>) -> Self {
        let rows = String::from_iter(rows.map(|row| format!("stack,{}\n", row.join(","))));
        let assets = csv(&format!("form,id,category,was\ncurrency,gold,,\n{rows}"));
        let mut world = TestWorld::new(|app: &mut App| _ = app.assets(assets).plugin(Market::new("gold")));
        let ada = world.join("Ada");
        for (book, price) in books {
            world.put_row("EconomyMarketIndex", "", &book, &Lowest { book: book.clone(), price: Some(price) });
        }
        world.settle();
        Self { world, ada }
    }

    /// Every so many of its assets is listed.
    fn plain(assets: u64, listed_every: usize) -> Self {
        let rows = (0..assets).map(|it| [id(it), String::new(), String::new()]);
        Self::new(rows, (0..assets).step_by(listed_every).map(|it| (id(it), 1)))
    }

    fn page(&mut self, request: MarketBrowse) -> MarketWares {
        self.world.call(self.ada, "market.browse", request).unwrap()
    }

    /// The wares of the first page, and the jobs and reads for it.
    fn cost(&mut self, text: &str) -> (usize, u64, u64) {
        let (jobs_before, reads_before) = self.world.service_jobs_and_reads();
        let page = self.page(MarketBrowse { text: text.into(), ..MarketBrowse::default() });
        let (jobs, reads) = self.world.service_jobs_and_reads();
        self.world.settle();
        (page.wares.len(), jobs - jobs_before, reads - reads_before)
    }
}

fn id(number: u64) -> String {
    format!("m{number:04}")
}

#[test]
fn unlisted_assets_cost_no_jobs_and_no_reads() {
    let (mut small, mut large) = (Shop::plain(10, 1), Shop::plain(5_000, 500));
    for text in ["", "m"] {
        let cost = large.cost(text);
        assert_eq!((cost.0, cost), (10, small.cost(text)));
    }
}

#[test]
fn unlisted_former_ids_cost_nothing_either() {
    let rows = (0..2_000).map(|it| [id(it), String::new(), format!("a{it}|z{it}")]);
    let mut renamed = Shop::new(rows, [("a7".into(), 1), ("z1999".into(), 1)]);
    assert_eq!(renamed.cost(""), Shop::plain(2, 1).cost(""));
}

#[test]
fn a_page_of_a_full_market_costs_as_much_as_one_of_a_small_market() {
    let (mut small, mut full) = (Shop::plain(60, 1), Shop::plain(3_000, 1));
    assert_eq!(full.cost(""), small.cost(""));
    assert_eq!(full.cost("m2999"), small.cost("m0059"), "the read starts at the first match");
}

#[test]
fn pages_are_in_the_order_of_current_ids_and_have_the_lowest_price_of_all_books() {
    const ASSETS: u64 = 1_500;
    let category = |number: u64| if number.is_multiple_of(23) { "Weapon/Axe" } else { "Weaponry" };
    // Former ids sort before and after the current ones, and in another order.
    let names = |number: u64| [id(number), format!("a{}", ASSETS - number), format!("z{}", ASSETS - number)];
    let books = |number: u64| {
        let prices = [10 + number % 3, 9 + number % 5, 8 + number % 7];
        let is_listed = [!number.is_multiple_of(4), number.is_multiple_of(3), number.is_multiple_of(5)];
        names(number).into_iter().zip(prices).zip(is_listed).filter(|(_, is_listed)| *is_listed).map(|(book, _)| book)
    };
    let rows = (0..ASSETS).map(|it| [id(it), category(it).into(), names(it)[1..].join("|")]);
    let mut shop = Shop::new(rows, (0..ASSETS).flat_map(books).chain([("removed".into(), 1)]));

    for (text, wanted) in [("", ""), ("7", ""), ("99", ""), ("", "weapon"), ("M1", "Weapon/axe"), ("nothing", "")] {
        let matches = |number: &u64| {
            id(*number).contains(&text.to_lowercase()) && (wanted.is_empty() || category(*number) == "Weapon/Axe")
        };
        let ware = |number| Some(MarketWare { asset: id(number), price: books(number).map(|(_, price)| price).min()? });
        let expected = Vec::from_iter((0..ASSETS).filter(matches).filter_map(ware));
        let mut rest = &expected[..];
        let mut from = String::new();
        loop {
            let page = shop.page(MarketBrowse { text: text.into(), category: wanted.into(), from });
            assert_eq!(page.wares, rest.split_off(..rest.len().min(50)).unwrap(), "{text:?} in {wanted:?}");
            assert_eq!(page.next, rest.first().map_or("", |next| next.asset.as_str()));
            if rest.is_empty() {
                break;
            }
            from = page.next;
        }
    }
    assert!(shop.cost("99").1 > shop.cost("m0001").1, "scattered matches take several jobs");
}
