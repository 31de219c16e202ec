//! Party loot. The nearest hero's party shares a monster's gold, and one of them wins its ring.

use marchland::goods::Goods;
use marchland::prelude::*;
use marchland::social::{self, party};

use crate::Hero;

const GOLD: u64 = 60;
const RANGE_M: f32 = 20.0;

/// A message, because a member may be across a border.
#[derive(Message)]
struct Share {
    goods: Goods,
}

pub fn plugin(app: &mut App) {
    app.plugin(social::friends).plugin(social::parties).on(|ctx, who, Share { goods }| ctx.grant(who, goods, "loot"));
}

pub fn share(ctx: &mut Ctx, monster: Entity) -> Result {
    let Some(hero) = ctx.nearest_with::<Hero>(monster, RANGE_M) else { return Ok(()) };
    let members = party::members_near(ctx, hero, RANGE_M)?;
    let winner = members[ctx.random().below(members.len() as u32) as usize];
    for &member in &members {
        let ring = Goods::of("ring", (member == winner).into());
        ctx.send(member, Share { goods: ring.and(("gold", GOLD / members.len() as u64)) })?;
    }
    Ok(())
}

#[test]
fn a_party_shares_across_a_border() {
    use social::groups::{GroupAccept, GroupInvitation};
    let mut world = TestWorld::with_grid(crate::game, 2, 1);
    let [ada, bob, stranger] = ["Ada", "Bob", "Cy"].map(|name| world.join(name));
    world.act(ada, "party.invite", social::ByName { name: "Bob".into() }).unwrap();
    world.advance(Duration::from_secs(1));
    let key = world.events::<GroupInvitation>(bob).remove(0).key;
    world.act(bob, "party.accept", GroupAccept { key }).unwrap();
    for (who, x) in [(ada, 52.0), (bob, 70.0), (stranger, 54.0)] {
        world.place(who, Vec2::new(x, 31.0));
    }
    assert_ne!(world.region_of(ada), world.region_of(bob));
    let monster = world.spawn(Vec2::new(50.0, 31.0), crate::Health::default());
    world.run(monster, move |ctx| ctx.send(monster, crate::Hit { damage: 100 })).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!([ada, bob, stranger].map(|who| world.balance(who, "gold")), [30, 30, 0]);
    assert_eq!(world.balance(ada, "ring") + world.balance(bob, "ring"), 1);
}
