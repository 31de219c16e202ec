//! A vendor who sells the goods of a table. The plugin `marchland::economy::Vendors` is a ready-made one.

use marchland::prelude::*;

/// A row of `wares.csv`.
#[derive(Message)]
struct Ware {
    id: u32,
    asset: String,
    price: u64,
}

#[derive(Component)]
struct Shop;

#[derive(Message)]
struct Buy {
    ware: u32,
}

pub fn plugin(app: &mut App) {
    app.table::<Ware>(content!("examples/rpg/content/wares.csv"));
    app.map_object("vendor", |_| Ok(Shop)).route("shop.buy", buy);
}

fn buy(ctx: &mut Ctx, who: Entity, buy: Buy) -> Result {
    ctx.nearest_with::<Shop>(who, 3.0).or_refuse("no vendor is near")?;
    let ware = ctx.table::<Ware>()?.by_id(buy.ware).or_refuse("that is not for sale")?;
    ctx.burn(who, ("gold", ware.price), "vendor")?;
    // If the ware does not fit, the payment is rolled back.
    ctx.mint(who, (ware.asset.as_str(), 1), "vendor")
}

#[test]
fn an_item_costs_its_price() {
    let mut world = TestWorld::new(crate::game);
    let ada = world.join("Ada");
    world.mint(ada, ("gold", 50));
    world.act(ada, "shop.buy", Buy { ware: 1 }).unwrap();
    assert_eq!(world.act(ada, "shop.buy", Buy { ware: 1 }).unwrap_err(), "not enough gold: 10 more needed");
    assert_eq!([world.balance(ada, "gold"), world.balance(ada, "sword")], [20, 1]);
    assert_eq!(world.supply("gold").burned["vendor"], 30);
}
