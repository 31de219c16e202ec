//! Equipment that wears out and is repaired. `assets.csv` gives a ring two places, and a greatsword both hands.

use marchland::economy::Vendors;
use marchland::economy::inventory::{Bag, BagItem};
use marchland::economy::vendors::Terms;
use marchland::prelude::*;

/// A row of `gear.csv`.
#[derive(Message)]
struct Model {
    id: String,
    durability: u64,
    armour: u32,
}

/// The data of an item. Its owner's client sees it.
#[derive(Message)]
struct Gear {
    durability: u64,
    armour: u32,
}

pub fn plugin(app: &mut App) {
    let new = |model: &Model| Gear { durability: model.durability, armour: model.armour };
    app.item_table(content!("examples/rpg/content/gear.csv"), new).route("gear.repair", repair);
    app.plugin(Vendors::new(content!("examples/rpg/content/deals.csv"))).adjust_deals(price_by_condition);
}

fn full_durability(ctx: &Ctx, asset: &str) -> Result<u64> {
    Ok(ctx.table::<Model>()?.by_id(asset).or_refuse("that is not gear")?.durability)
}

/// Wears down all that a character has equipped, and returns the armour of what was not broken.
pub fn absorb(ctx: &mut Ctx, who: Entity) -> Result<u32> {
    let worn = ctx.get::<Bag>(who).into_iter().flat_map(|bag| bag.worn.values());
    let mut armour = 0;
    for item in Vec::from_iter(worn.filter_map(|lot| lot.item)) {
        let gear: Gear = ctx.item_data(who, item)?;
        if gear.durability > 0 {
            armour += gear.armour;
            ctx.change_item(who, item, &Gear { durability: gear.durability - 1, ..gear }, "wear")?;
        }
    }
    Ok(armour)
}

fn repair(ctx: &mut Ctx, who: Entity, BagItem { item }: BagItem) -> Result {
    let durability = full_durability(ctx, &ctx.goods(who)?.select(item)?.lots[0].asset)?;
    let gear: Gear = ctx.item_data(who, item)?;
    (gear.durability < durability).or_refuse("it is as good as new")?;
    ctx.burn(who, ("gold", durability - gear.durability), "repair")?;
    ctx.change_item(who, item, &Gear { durability, ..gear }, "repair")
}

/// Vendors pay less for worn gear, and sell it back for what they paid.
fn price_by_condition(ctx: &Ctx, _: Entity, terms: &mut Terms) -> Result {
    let mut left = 0;
    let mut full = 0;
    for lot in terms.takes.lots.iter().filter(|lot| lot.item.is_some()) {
        left += ctx.assets()?.data::<Gear>(lot)?.durability;
        full += full_durability(ctx, &lot.asset)?;
    }
    if let Some(price) = (terms.gives.count("gold") * left).checked_div(full) {
        terms.gives = ("gold", price).into();
        terms.buy_back = Some(terms.gives.clone());
    }
    Ok(())
}

#[test]
fn two_rings_protect_wear_out_and_are_repaired() {
    let mut world = TestWorld::new(crate::game);
    let ada = world.join("Ada");
    world.mint(ada, ("ring", 2));
    let rings = Vec::from_iter(world.goods(ada).lots.iter().filter_map(|lot| lot.item));
    rings.iter().for_each(|&item| world.act(ada, "bag.equip", BagItem { item }).unwrap());
    assert!(world.get::<Bag>(ada).worn.keys().eq(["ring_left", "ring_right"]));
    for _ in 0..3 {
        world.run(ada, move |ctx| ctx.send(ada, crate::Hit { damage: 10 })).unwrap();
    }
    assert_eq!(world.get::<crate::Health>(ada).left, 76);

    world.mint(ada, ("gold", 5));
    world.act(ada, "gear.repair", BagItem { item: rings[0] }).unwrap();
    assert_eq!(world.balance(ada, "gold"), 2);
    let seen: marchland::economy::inventory::BagDetails = world.seen_by(ada, ada).unwrap();
    assert!(seen.items[0].json.contains(r#""durability":100"#) && seen.items[1].json.contains(r#""durability":97"#));
}
