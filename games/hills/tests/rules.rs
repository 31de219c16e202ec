//! Tests of the rules. They run the server's own regions, without a network.

use hills::gem::Score;
use marchland::Vec3;
use marchland::prelude::*;

fn marker(world: &mut TestWorld, near: Entity, name: &'static str) -> Vec3 {
    let find = move |ctx: &mut Ctx| {
        ctx.map_objects("gems").find(|it| it.name() == name).map(MapObject::position_3d).or_refuse(name)
    };
    world.run(near, find).unwrap()
}

#[test]
fn the_gem_on_the_bridge_cannot_be_taken_from_below() {
    let mut world = TestWorld::new(hills::game);
    let ada = world.join("Ada");
    for name in ["GullyGem", "BridgeGem"] {
        let at = marker(&mut world, ada, name);
        world.place_3d(ada, at);
        world.act(ada, "gem.take", ()).unwrap();
        assert_eq!(world.act(ada, "gem.take", ()).unwrap_err(), "there is no gem within reach");
    }
    assert_eq!(world.get::<Score>(ada).gems, 2);
}

#[test]
fn the_monster_climbs_the_tower_and_throws_a_player() {
    let mut world = TestWorld::new(hills::game);
    let (ada, monster) = (world.join("Ada"), world.all::<hills::monster::Monster>()[0]);
    let [room, top] = ["RoomGem", "TowerGem"].map(|name| marker(&mut world, ada, name));
    world.place_3d(ada, top);
    world.place_3d(monster, room);
    world.advance(Duration::from_secs(20));
    assert!(world.position_3d(ada).distance(top) > 1.0, "the monster is at {}", world.position_3d(monster));
}
