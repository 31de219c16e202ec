//! The demo's economy. The ore that the wrapped game mints is declared in `content/assets.csv` by its kinds, so the
//! plugins trade the same items.

mod trader;

use marchland::Change;
use marchland::goods::{Goods, Lot};
use marchland::prelude::*;
use marchland_economy::inventory::Bag;
use marchland_economy::{GuildBank, Inventory, Mail, Market, Trade, Vendors, market};

pub use self::trader::{TRADER_ROUTES, trader, walking_trader};
use crate::action;

/// The currency.
pub const COIN: &str = "coin";
/// What the route `kit.claim` gives each character once.
pub const KIT: [(&str, u64); 4] = [(COIN, 500), ("plank", 100), ("bread", 5), ("pickaxe", 1)];
const SUPPLIED_MAX: u32 = 250;

#[derive(Component)]
struct KitClaimed;

/// The request of the character command `market.supply`, which lists planks in the game's own name.
#[derive(Message)]
struct MarketSupply {
    listings: u32,
}

/// Adds all of it to the [social](crate::social) demo.
pub fn plugin(app: &mut App) {
    app.assets(content!("content/assets.csv")).plugin(Inventory { slots: 30, ..Inventory::default() });
    app.plugin(Vendors::new(content!("content/deals.csv")))
        .plugin(Trade { reach_m: 20.0, ..Trade::default() })
        .plugin(Mail::new(COIN));
    app.plugin(Market::new(COIN)).plugin(GuildBank::default()).check_action(action::DROP, check_unequipped);
    app.component::<KitClaimed>().route("kit.claim", |ctx, who, (): ()| {
        (!ctx.has::<KitClaimed>(who)).or_refuse("you have had your starter kit")?;
        ctx.insert(who, KitClaimed)?;
        ctx.grant(who, KIT.into_iter().fold(Goods::default(), Goods::and), "starter kit")
    });
    app.character_command("market.supply", |ctx, who, MarketSupply { listings }| {
        (listings <= SUPPLIED_MAX).or_refuse(format!("at most {SUPPLIED_MAX} listings at once"))?;
        (0..listings).try_for_each(|_| {
            let (lot, price) = (Lot::new("plank", 10), 3 + ctx.random().below(1000));
            ctx.mint(who, lot.clone(), "market supply").and_then(|()| market::supply(ctx, who, lot, price.into()))
        })
    });
}

/// The wrapped game's own way to drop an item obeys the same rule as `bag.drop`.
fn check_unequipped(ctx: &Ctx<'_>, who: Entity, body: &[u8]) -> Result {
    let (Ok(crate::Drop { item }), Ok(bag)) = (prost::Message::decode(body), ctx.get::<Bag>(who)) else {
        return Ok(());
    };
    let is_equipped = bag.worn.values().any(|worn| worn.item == Some(ItemId(item)));
    if is_equipped && ctx.in_force(Change::DemoLosses) { refuse("it is equipped") } else { Ok(()) }
}
