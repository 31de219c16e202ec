//! A bag that its player can enlarge for gold.

use marchland::economy::Inventory;
use marchland::prelude::*;

const POUCHES_MAX: u32 = 3;

#[derive(Component, Default)]
struct Pouches {
    count: u32,
}

pub fn plugin(app: &mut App) {
    app.plugin(Inventory { slots: 12, ..Inventory::default() }).every_character::<Pouches>().route("pouch.buy", buy);
    app.bag_size(|ctx, who, slots| slots + ctx.get::<Pouches>(who).map_or(0, |pouches| 6 * pouches.count));
}

fn buy(ctx: &mut Ctx, who: Entity, _: ()) -> Result {
    let pouches = ctx.get_mut::<Pouches>(who)?;
    (pouches.count < POUCHES_MAX).or_refuse("your belt is full")?;
    pouches.count += 1;
    // Any movement of goods also updates the bag.
    ctx.burn(who, ("gold", 100), "pouch")
}

#[test]
fn a_pouch_makes_room_for_its_buyer_only() {
    let mut world = TestWorld::new(crate::game);
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    for who in [ada, bob] {
        world.run(who, move |ctx| ctx.grant(who, ("sword", 20), "test")).unwrap();
    }
    world.mint(ada, ("gold", 100));
    world.act(ada, "pouch.buy", ()).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!([ada, bob].map(|who| world.balance(who, "sword")), [18, 12]);
}
