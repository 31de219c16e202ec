//! Compares this game with its twin in GDScript.

use marchland::Bytes;
use marchland::prelude::*;

use crate::scripts::pack as twin;

type State = Vec<(&'static str, Entity, Vec2, Bytes)>;

/// Random players alone would never be rich, meet the guard or finish the quest.
fn play(game: impl Plugin, seed: u64) -> Vec<State> {
    const COMPONENTS: &str = "Hero Health Lair Dragon Guard Pouches Fireball Pilgrimage Shrine Rest Shop Wallet Bag \
        EconomyBagDetails RateLimits";
    let mut world = TestWorld::with_grid(game, 2, 1);
    world.restart(world.now().next_utc(20, 0) - world.now() - Duration::from_secs(20));
    for (number, at) in (1..).zip([[33.0, 11.0], [33.0, 12.0], [100.0, 41.0], [58.0, 31.0], [62.0, 31.0]]) {
        let who = world.join(&format!("Random {number}"));
        world.mint(who, marchland::goods::Goods::of("gold", 500).and(("ring", 1)));
        let item = world.goods(who).lots.iter().find_map(|lot| lot.item).unwrap();
        world.act(who, "bag.equip", marchland::economy::inventory::BagItem { item }).unwrap();
        world.act(who, "quest.accept", ()).unwrap();
        world.place(who, at.into());
        world.act(who, "spell.fireball", crate::projectile::Cast { direction: Vec2::new(-3.0, 0.1) }).unwrap();
        world.act(who, "quest.pray", ()).ok();
        world.leave(who);
    }
    let mut states = Vec::new();
    world.play_randomly(seed, Duration::from_secs(70), |world| {
        let of = |name| {
            let code = marchland::code_of(name);
            let all = world.all_with(code).into_iter();
            all.map(move |it| (name, it, world.position(it), world.get_encoded(it, code).unwrap()))
        };
        states.push(COMPONENTS.split(' ').flat_map(of).collect());
    });
    for name in COMPONENTS.split(' ') {
        assert!(states.iter().flatten().any(|it: &(_, _, _, _)| it.0 == name), "no entity had a {name}");
    }
    states
}

#[test]
fn both_games_have_the_same_components_after_every_tick() {
    for seed in 0..2 {
        let [rust, script] = [play(crate::game, seed), play(twin(), seed)];
        assert_eq!(rust.len(), script.len());
        for (tick, (rust, script)) in rust.iter().zip(&script).enumerate() {
            assert_eq!(rust, script, "seed {seed}, tick {tick}");
        }
    }
}

#[test]
fn a_world_moves_between_the_two_games_without_a_migration() {
    let mut world = TestWorld::with_grid(twin(), 2, 1);
    let ada = world.join("Ada");
    world.act(ada, "quest.accept", ()).unwrap();
    world.run(ada, move |ctx| ctx.send(ada, crate::Hit { damage: 10 })).unwrap();
    world.upgrade(crate::game).unwrap();
    assert_eq!(world.get::<crate::Health>(ada).left, 90);
    assert_eq!(world.act(ada, "quest.accept", ()).unwrap_err(), "you have already started");
    world.upgrade(twin()).unwrap();
    world.advance(Duration::from_secs(61));
    world.act(ada, "quest.accept", ()).unwrap();
}
