//! Goods, the ledger and the plugins. Unless a test turns it off, every region crashes after every tick, and all goods
//! are counted then.

extern crate marchland_rules as marchland;

mod bag;
mod browse;
mod custody;
mod fairness;
mod fees;
mod game_mail;
mod guild_bank;
mod hooks;
mod houses;
mod items;
mod ledger;
mod mail;
mod market;
mod movements;
mod patches;
mod personal;
mod random;
mod retention;
mod trade;
mod unseen;
mod upgrades;

use marchland::goods::{Goods, Lot, Wallet};
use marchland::prelude::*;
use marchland::testing::Refused;
use marchland::{Content, json};
use marchland_economy::{EconomyHooks, GuildBank, Inventory, Mail, Market, Trade, Vendors};
use marchland_social::ByName;

const ASSETS: &str = "id,form,limit,stack,kind,equip,binds
gold,currency,1000,,,,
gem,currency,,,,,
wood,stack,,10,,,
stone,stack,,1,,,
badge,stack,,,,,pickup
sword,unique,,,7,hand,equip
";
const DEALS: &str = "id,vendor,takes,gives
buy,smith,3 gold,1 wood
sell,smith,sword,10 gold
carve,,4 wood + 1 gold,1 sword
";
const SLOTS: u64 = 4;
const EXPIRY: Duration = Duration::from_secs(60);

fn csv(text: &str) -> Content {
    Content { path: "table.csv", bytes: text.to_owned().leak().as_bytes() }
}

fn game(app: &mut App) {
    app.assets(csv(ASSETS)).plugin(Inventory { slots: SLOTS as u32, piles_last: EXPIRY, ..Inventory::default() });
    app.setting(marchland_economy::vendors::SpawnedVendors(&["smith"]));
    app.plugin(Vendors::new(csv(DEALS))).plugin(Trade { timeout: EXPIRY, ..Trade::default() });
    app.plugin(Mail { postage: 1, kept_for: EXPIRY, ..Mail::new("gold") });
    app.plugin(Market { listing_fee: 2, fee_percent: 10, listed_for: EXPIRY, ..Market::new("gold") });
    app.plugin(marchland_social::friends).plugin(marchland_social::guilds).plugin(GuildBank::default());
}

#[derive(Message, Clone, Debug, Default, PartialEq)]
struct Runes {
    level: u32,
    maker: String,
}

fn with_runes(app: &mut App) {
    app.item_data::<Runes>(&["sword"]);
}

fn rune_sword(world: &mut TestWorld, who: Entity, level: u32) -> ItemId {
    world.run(who, move |ctx| ctx.grant_item(who, "sword", &Runes { level, maker: String::new() }, "test")).unwrap()
}

fn lot_of(item: ItemId) -> Lot {
    Lot { item: Some(item), ..Lot::new("sword", 1) }
}

fn smith(world: &mut TestWorld) -> Entity {
    world.spawn(Vec2::new(98.0, 100.0), marchland_economy::vendors::Vendor { name: "smith".into() })
}

fn deal(offer: &str, items: &[ItemId]) -> marchland_economy::vendors::VendorDeal {
    marchland_economy::vendors::VendorDeal { offer: offer.into(), times: 1, items: items.to_vec() }
}

/// Asks for the price, as a client must, and makes the deal.
fn make_deal(world: &mut TestWorld, who: Entity, offer: &str, items: &[ItemId]) -> Result<(), Refused> {
    world.act(who, "vendor.quote", deal(offer, items)).and_then(|()| world.act(who, "vendor.deal", deal(offer, items)))
}

fn ask_for_terms(world: &mut TestWorld, who: Entity) {
    ["mail.terms", "market.terms"].into_iter().for_each(|route| world.act(who, route, ()).unwrap());
}

fn start() -> (TestWorld, Entity, Entity) {
    start_with(|_| {})
}

/// Ada and Bob stand on two sides of a border. Each has 100 gold and 10 wood.
fn start_with(more: fn(&mut App)) -> (TestWorld, Entity, Entity) {
    let mut world = TestWorld::with_grid(|app: &mut App| _ = app.plugin(game).plugin(more), 2, 1);
    let [ada, bob] = [("Ada", -1.0), ("Bob", 1.0)].map(|(name, side)| {
        let who = world.join(name);
        [10.0, 1.0].into_iter().for_each(|far| world.place(who, Vec2::new(100.0 + side * far, 100.0)));
        world.mint(who, Goods::of("gold", 100).and(("wood", 10)));
        ask_for_terms(&mut world, who);
        who
    });
    assert_ne!(world.region_of(ada), world.region_of(bob));
    world.restart_after_each_tick(true);
    (world, ada, bob)
}

fn settle(world: &mut TestWorld) {
    world.advance(Duration::from_millis(500));
}

/// Gold and wood, once all has arrived.
fn has(world: &mut TestWorld, who: Entity) -> [u64; 2] {
    settle(world);
    ["gold", "wood"].map(|asset| world.balance(who, asset))
}

fn wood(count: u64) -> Lot {
    Lot::new("wood", count)
}

fn sword(world: &mut TestWorld, who: Entity) -> ItemId {
    world.run(who, move |ctx| ctx.create_item(who, 7, Vec::new())).unwrap()
}

fn fill_bag(world: &mut TestWorld, who: Entity) {
    while world.run(who, move |ctx| ctx.mint(who, ("stone", 1), "test")).is_ok() {}
}

fn burn(world: &mut TestWorld, who: Entity, goods: (&'static str, u64)) {
    world.run(who, move |ctx| ctx.burn(who, goods, "test")).unwrap();
}

fn waiting(world: &mut TestWorld, who: Entity) -> Vec<Lot> {
    settle(world);
    world.seen_by::<Wallet>(who, who).unwrap().waiting
}

fn by(name: &str) -> ByName {
    ByName { name: name.into() }
}

#[track_caller]
fn refused<T>(result: Result<T, Refused>, part: &str) {
    let Refused(text) = result.err().expect("it was not refused");
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}
