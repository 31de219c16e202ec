//! A small game in two seasons. The second renames an asset, moves a door across a border, removes a map, and grows the
//! main map to the west and east. `fixtures/cluster-season.tar.zst` has the first, so that one must not change.

use marchland::economy::mail::{MailBrowse, MailPage, MailSend, MailTake};
use marchland::economy::market::{MarketBuy, MarketPage, MarketSearch, MarketSell};
use marchland::economy::{Inventory, Mail, Market};
use marchland::goods::{Goods, Lot};
use marchland::prelude::*;
use marchland::{Content, Wall};

#[derive(Component)]
struct Chest;

#[derive(Message)]
struct Doors {
    x: Vec<f32>,
}

pub fn first(app: &mut App) {
    app.assets(Content { path: "assets.csv", bytes: b"id,form\ncoin,currency\nwood,stack\n" });
    let cellar = map("cellar.tmx", 0, "<object id='2' type='chest' x='5' y='5'/>");
    app.map(main_map(0, 10)).maps([cellar]).plugin(rules);
}

pub fn second(app: &mut App) {
    app.assets(Content { path: "assets.csv", bytes: b"id,form,was\ncoin,currency,\ntimber,stack,wood\n" });
    app.map(main_map(16, 50)).remove_map("cellar", "world", Some("well")).plugin(rules);
}

fn main_map(grown: u32, door_x: u32) -> Content {
    let [door, well, chest] = [door_x, 40, 20].map(|x| x + grown);
    let objects = format!(
        "<object id='2' type='door' x='{door}' y='2' width='2' height='1'/>\
         <object id='3' name='well' x='{well}' y='25'/><object id='4' type='chest' x='{chest}' y='5'/>"
    );
    map("main.tmx", grown, &objects)
}

/// Open ground of 64 by 32 m, with `grown` more on each side. A pixel is a metre.
fn map(path: &'static str, grown: u32, objects: &str) -> Content {
    let text = format!(
        "<map width='{}' height='32' tilewidth='1' tileheight='1'><properties>\
         <property name='walk_on_empty' value='true'/><property name='grown_west' value='{grown}'/></properties>\
         <objectgroup name='spawn'><object id='1' x='{}' y='16'/></objectgroup>\
         <objectgroup name='things'>{objects}</objectgroup></map>",
        64 + 2 * grown,
        30 + grown,
    );
    Content { path, bytes: text.leak().as_bytes() }
}

fn rules(app: &mut App) {
    app.service_groups(1).plugin(Inventory::default()).plugin(Mail::new("coin")).plugin(Market::new("coin"));
    app.component::<Chest>().map_object("chest", |_| Ok(Chest)).map_object("door", Wall::of).bot(trader);
    app.on_character_created(|ctx, who| ctx.mint(who, Goods::of("coin", 1000).and(("wood", 100)), "start"));
    app.on_map_entered(|ctx, who| {
        let (chest, _) = ctx.iter::<Chest>().next().or_refuse("the chest is gone")?;
        ctx.transfer(who, chest, ("wood", 7), "stored")
    });
    app.command("doors", |ctx, (): ()| {
        Ok(Doors { x: ctx.iter::<Wall>().flat_map(|(door, _)| ctx.position(door)).map(|at| at.x).collect() })
    });
}

/// It keeps the first season's id, like a client that was not updated.
fn trader(bot: &mut Bot<'_>) {
    let roll = bot.random().below(40);
    match bot.position().x {
        ..26.0 => bot.walk_to(Vec2::new(60.0, 16.0)),
        38.0.. | 30.0 => bot.walk_to(Vec2::new(4.0, 16.0)),
        _ => {}
    }
    let lot = Lot::new("wood", 1);
    let to = bot.names().next().map_or("Ada", |(_, name)| name).to_owned();
    match roll {
        0 => bot.call("mail.send", MailSend { to, lots: vec![lot], ..MailSend::default() }),
        1 => bot.call("mail.list", MailBrowse::default()),
        2 | 3 => {
            bot.call("market.terms", ());
            bot.call("market.sell", MarketSell { lot, price: 3 });
        }
        4 => bot.call("market.search", MarketSearch { asset: lot.asset, ..MarketSearch::default() }),
        _ => {}
    }
    for it in bot.replies::<MailPage>("mail.list").into_iter().flatten().flat_map(|page| page.letters).take(1) {
        bot.call("mail.take", MailTake { id: it.id, lots: it.lots, price: it.price });
    }
    for it in bot.replies::<MarketPage>("market.search").into_iter().flatten().flat_map(|page| page.listings).take(1) {
        bot.call("market.buy", MarketBuy { listing: it.id, count: 1 });
    }
}
