//! A vendor who sells the items of a table.

use marchland::prelude::*;

use crate::Purse;

/// A row of `wares.csv`.
#[derive(Message)]
struct Ware {
    id: u32,
    name: String,
    price: u32,
}

#[derive(Component)]
struct Vendor;

#[derive(Message)]
struct Buy {
    ware: u32,
}

#[derive(Message)]
struct Bought {
    item: ItemId,
}

pub fn plugin(app: &mut App) {
    app.table::<Ware>(content!("examples/rpg/content/wares.csv"));
    app.map_object("vendor", |_| Ok(Vendor)).route("shop.buy", buy);
}

fn buy(ctx: &mut Ctx, who: Entity, buy: Buy) -> Result<Bought> {
    ctx.nearest_with::<Vendor>(who, 3.0).or_refuse("no vendor is near")?;
    let ware = ctx.table::<Ware>()?.by_id(buy.ware).or_refuse("that is not for sale")?;
    let gold = &mut ctx.get_mut::<Purse>(who)?.gold;
    *gold = gold.checked_sub(ware.price).or_refuse(format!("{} costs {} gold", ware.name, ware.price))?;
    // If the inventory is full, the payment is rolled back.
    Ok(Bought { item: ctx.create_item(who, ware.id, "")? })
}

#[test]
fn an_item_costs_its_price() {
    let mut world = TestWorld::new(crate::game);
    let ada = world.join("Ada");
    world.insert(ada, Purse { gold: 50 });
    let bought: Bought = world.call(ada, "shop.buy", Buy { ware: 1 }).unwrap();
    assert_eq!(world.run(ada, move |ctx| Ok(ctx.items(ada)?[0].item)), Ok(bought.item));
    assert_eq!(world.act(ada, "shop.buy", Buy { ware: 1 }).unwrap_err(), "Sword costs 30 gold");
    assert_eq!(world.seen_by::<Purse>(ada, ada).unwrap().gold, 20);
}
