//! Goods that pass through trades, mail and the market. At the end, all offers expire. The clients must then
//! hold what they were told was minted, less what they burned.

use std::cell::Cell;
use std::fmt::Debug;

use marchland::Content;
use marchland::economy::mail::{MailBrowse, MailId, MailLetter, MailPage, MailSend, MailTake};
use marchland::economy::market::{MarketBuy, MarketCancel, MarketPage, MarketSearch, MarketSell};
use marchland::economy::trade::{TradeConfirm, TradeOpen, Trading};
use marchland::economy::{Mail, Market, Trade};
use marchland::goods::{Goods, Lot};
use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use rand::RngExt;
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::Instant;

use super::client::each;
use super::{Checked, Client, Ops, Workload};

const ASSETS: Content = Content { path: "assets.csv", bytes: b"id,form\ngold,currency\nwood,stack\nring,unique\n" };
/// Short, so that expiry races with the clients, but longer than a fault and a turn of a development build.
const EXPIRY: Duration = Duration::from_secs(20);
/// Goods that have not arrived by then, in a healthy cluster, are lost.
const ARRIVES_WITHIN: Duration = Duration::from_secs(20);

pub const WORKLOAD: Workload = Workload {
    name: "goods",
    purpose: "trade, mail and the market neither duplicate nor lose goods",
    rules: |app| {
        app.assets(ASSETS)
            .plugin(Trade { reach_m: 30.0, timeout: EXPIRY })
            .plugin(Mail { kept_for: EXPIRY, ..Mail::new("gold") });
        app.plugin(Market { fee_percent: 0, listed_for: EXPIRY, ..Market::new("gold") }).keep_ledger(1000);
        app.component::<Stock>().route("goods.mint", mint).route("goods.read", |ctx, who, (): ()| stock(ctx, who));
        app.route("goods.burn", |ctx, who, (): ()| ctx.burn(who, ("gold", 1), "test"));
        app.route("goods.trading", |ctx, who, (): ()| ctx.get::<Trading>(who).cloned().or_refuse("no trade"));
    },
    play: |clients| Box::pin(play(clients)),
    check,
    required: &["goods.mint", "goods.read", "trade.confirm", "mail.take", "market.buy", "crossing"],
};

/// What a character holds. As a component, it is what the character began with.
#[derive(Component, Clone, Default, Serialize, Deserialize)]
struct Stock {
    gold: u64,
    wood: u64,
    rings: Vec<u64>,
}

impl Stock {
    fn units(&self) -> u64 {
        self.gold + self.wood + self.rings.len() as u64
    }
}

fn stock(ctx: &Ctx, who: Entity) -> Result<Stock> {
    let held = ctx.goods(who)?;
    Ok(Stock {
        gold: held.count("gold"),
        wood: held.count("wood"),
        rings: held.lots.iter().filter_map(|it| Some(it.item?.0)).collect(),
    })
}

/// It can be repeated, so the history has no mint of unknown outcome.
fn mint(ctx: &mut Ctx, who: Entity, (): ()) -> Result<Stock> {
    if !ctx.has::<Stock>(who) {
        ctx.mint(who, Goods::of("gold", 100_000).and(("wood", 10_000)).and(("ring", 4)), "test")?;
        ctx.insert(who, stock(ctx, who)?)?;
    }
    ctx.get(who).cloned()
}

/// The checker does not read these calls.
async fn ask<R: Message>(client: &mut Client, route: &str, request: impl Message + Debug) -> Option<R> {
    client.roam(client.current_site()).await;
    client.call_as(route, route, &request, json!(format!("{request:?}")), |_| json!(null)).await
}

async fn play(clients: &mut [Client]) {
    let (count, units) = (clients.len(), Cell::new(0));
    each(clients, async |client| {
        let minted: Stock = client.read("goods.mint").await;
        units.update(|units| units + minted.units());
    })
    .await;
    each(clients, async |client| {
        while client.continues().await {
            if client.chance(20) {
                client.take_a_break().await;
            } else if client.chance(5) && client.call::<()>("goods.burn", ()).await.is_some() {
                units.update(|units| units - 1);
            }
            // In turns, so that even a short run with two clients completes each kind of deal.
            mail(client, count).await;
            trade(client).await;
            market(client).await;
            trade(client).await;
        }
    })
    .await;
    // Everything returns by itself. A second full count leaves time for a duplicate to arrive too.
    let (end, mut matches) = (Instant::now() + EXPIRY + ARRIVES_WITHIN, 0);
    while matches < 2 && Instant::now() < end {
        let found = Cell::new(0);
        each(clients, async |client| {
            client.session.idle(Duration::from_secs(1)).await;
            let held: Stock = client.read("goods.read").await;
            found.update(|found| found + held.units());
        })
        .await;
        matches += u32::from(found.get() >= units.get() && Instant::now() + ARRIVES_WITHIN > end);
    }
}

fn some_lot(client: &mut Client) -> Lot {
    if client.chance(4) { Lot::new("ring", 1) } else { Lot::new("wood", 3) }
}

async fn mail(client: &mut Client, clients: usize) -> Option<()> {
    let to = format!("goods-{}", (client.number + client.random.random_range(1..clients.max(2))) % clients);
    let (lots, price) = (vec![some_lot(client)], client.random.random_range(0..4));
    ask::<()>(client, "mail.send", MailSend { to, text: String::new(), lots, price }).await;
    let page: MailPage = ask(client, "mail.list", MailBrowse::default()).await?;
    let MailLetter { id, lots, price, .. } = page.letters.into_iter().find(|it| !it.lots.is_empty())?;
    if client.chance(6) {
        ask::<()>(client, "mail.send_back", MailId { id }).await;
    }
    let take = MailTake { id, lots, price };
    if client.chance(4) {
        ask::<()>(client, "mail.take", take.clone()).await;
    }
    ask(client, "mail.take", take).await
}

async fn market(client: &mut Client) -> Option<()> {
    // The price tells a client's own listings from those that it can buy.
    let (lot, price) = (some_lot(client), client.number as u64 + 1);
    let search = MarketSearch { asset: lot.asset.clone(), ..MarketSearch::default() };
    ask::<()>(client, "market.sell", MarketSell { lot, price }).await;
    let (mut page, cancels) = (ask::<MarketPage>(client, "market.search", search).await?, client.chance(6));
    page.listings.retain(|it| (it.price == price) == cancels);
    let listing = page.listings.choose(&mut client.random)?.id.clone();
    if cancels {
        ask(client, "market.cancel", MarketCancel { listing }).await
    } else {
        ask(client, "market.buy", MarketBuy { listing, count: 1 }).await
    }
}

/// Clients trade in fixed pairs, so that both ask for each other.
async fn trade(client: &mut Client) -> Option<()> {
    let offer = Goods::from(some_lot(client));
    match ask::<Trading>(client, "goods.trading", ()).await {
        None => {
            let (partner, _) = client.neighbour(&format!("goods-{}", client.number ^ 1))?;
            ask::<()>(client, "trade.open", TradeOpen { partner: Entity(partner) }).await?;
            ask(client, "trade.offer", offer).await
        }
        Some(_) if client.chance(20) => ask(client, "trade.cancel", ()).await,
        Some(_) if client.chance(10) => ask(client, "trade.offer", offer).await,
        Some(Trading { revision, .. }) => ask(client, "trade.confirm", TradeConfirm { revision }).await,
    }
}

/// The sum of each client's last reply.
fn total(ops: &Ops<'_>, name: &str) -> anyhow::Result<Stock> {
    let replies = ops.typed::<(), Stock>(&[name])?.into_iter().filter_map(|it| Some((&it.op.client, it.output?)));
    Ok(BTreeMap::from_iter(replies).into_values().fold(Stock::default(), |sum, it| Stock {
        gold: sum.gold + it.gold,
        wood: sum.wood + it.wood,
        rings: [sum.rings, it.rings].concat(),
    }))
}

fn check(ops: &Ops<'_>) -> Checked {
    let (minted, held, burns) =
        (total(ops, "goods.mint")?, total(ops, "goods.read")?, ops.typed::<(), ()>(&["goods.burn"])?);
    let [burned, unsure] =
        [Outcome::Ok, Outcome::Info].map(|of| burns.iter().filter(|it| it.op.outcome == of).count() as u64);
    let mut counts =
        vec![("gold".to_owned(), minted.gold, held.gold + burned, unsure), ("wood".into(), minted.wood, held.wood, 0)];
    for ring in BTreeSet::from_iter(minted.rings.iter().chain(&held.rings)) {
        let copies = |stock: &Stock| stock.rings.iter().filter(|it| *it == ring).count() as u64;
        counts.push((format!("ring {ring}"), copies(&minted), copies(&held), 0));
    }
    let judge = |(what, minted, found, unsure): (String, u64, u64, u64)| {
        let kind = (found > minted).then_some(Kind::Duplicated).or((found + unsure < minted).then_some(Kind::Lost))?;
        Some((kind, format!("{what}: {minted} minted, but {found} held or burned")))
    };
    Ok(counts.into_iter().filter_map(judge).collect())
}

#[cfg(test)]
mod tests {
    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn totals_must_match_but_for_burns_of_unknown_outcome() {
        let judge = |gold: u64, wood: u64, rings: &[u64]| {
            let ops = [
                op("a", "goods.mint", 0, json!(null), json!({ "gold": 9, "wood": 2, "rings": [7] })),
                op("a", "goods.burn", 1, json!(null), json!(null)),
                op("a", "goods.burn", 2, json!(null), json!("info")),
                op("b", "goods.read", 3, json!(null), json!({ "gold": gold, "wood": wood, "rings": rings })),
            ];
            kinds(check, &ops)
        };
        assert_eq!([judge(8, 2, &[7]), judge(7, 2, &[7])], [[], []]);
        assert_eq!([judge(9, 2, &[7]), judge(8, 3, &[7]), judge(8, 2, &[7, 7])], [[Kind::Duplicated]; 3]);
        assert_eq!([judge(6, 2, &[7]), judge(8, 1, &[7]), judge(8, 2, &[])], [[Kind::Lost]; 3]);
    }
}
