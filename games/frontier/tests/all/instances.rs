//! The demo's cave, arena and house.

use frontier::instances::{CaveEnter, FightNews, FightState};
use frontier::{Features, Frontier, action, open_parameters};
use marchland_economy::inventory::BagItem;
use marchland_rules::goods::Wallet;
use marchland_rules::prelude::*;
use marchland_social::matchmaking::MatchJoin;

const REST: Duration = Duration::from_millis(450);

fn world() -> TestWorld {
    TestWorld::new(|app: &mut App| {
        *app = frontier::social::app(Frontier::new().unwrap(), open_parameters(96.0, 0));
        app.plugin(frontier::instances::plugin);
    })
}

fn fight(world: &mut TestWorld, who: Entity) -> FightState {
    world.call(who, "fight.show", ()).unwrap()
}

/// Stands next to the other fighter and strikes until the fight is over. Returns the number of blows and the outcome.
fn win(world: &mut TestWorld, who: Entity) -> (u32, String) {
    let foe = fight(world, who).fighters.into_iter().find(|fighter| fighter.entity != who).unwrap().entity;
    world.walk_to(who, world.position(foe) - Vec2::X);
    let mut blows = 0;
    while fight(world, who).outcome.is_empty() {
        world.act(who, "fight.strike", ()).unwrap();
        world.advance(REST);
        blows += 1;
    }
    (blows, fight(world, who).outcome)
}

#[test]
fn the_boss_leaves_ore_and_the_next_visit_has_a_new_boss() {
    let mut world = world();
    let ada = world.join("Ada");
    assert_eq!(world.act(ada, "fight.strike", ()).unwrap_err(), "there is no fight here");
    world.advance(REST);
    world.act(ada, "cave.enter", CaveEnter { level: 1 }).unwrap();
    world.advance(REST);
    assert_eq!(win(&mut world, ada), (20, "The beast is defeated. Everyone gets a piece of ore.".into()));

    world.act(ada, "instance.leave", ()).unwrap();
    world.advance(REST);
    assert_eq!(world.query("profile", "Ada").unwrap()["items"].as_array().unwrap().len(), 1);
    world.act(ada, "cave.enter", CaveEnter { level: 2 }).unwrap();
    world.advance(REST);
    let mut health: Vec<_> = fight(&mut world, ada).fighters.iter().map(|fighter| fighter.health).collect();
    health.sort_unstable();
    assert_eq!(health, [100, 400]);
}

fn whole_demo(behaviour: u32) -> TestWorld {
    let demo = |app: &mut App| *app = Features::default().app(Frontier::new().unwrap(), open_parameters(96.0, 0));
    TestWorld::with_behaviour(demo, 1, 1, behaviour)
}

fn news(world: &mut TestWorld, who: Entity) -> Vec<String> {
    world.events::<FightNews>(who).into_iter().map(|news| news.text).collect()
}

#[test]
fn the_ore_waits_for_room_in_a_full_bag_from_behaviour_7() {
    let waits = "Your bag is full. Your piece of ore waits until you make room.".to_owned();
    for (behaviour, expected_news, ore) in [(7, vec![waits], 1), (6, vec![], 0)] {
        let mut world = whole_demo(behaviour);
        let ada = world.join("Ada");
        world.mint(ada, ("hat", 30));
        world.act(ada, "cave.enter", CaveEnter { level: 1 }).unwrap();
        world.advance(REST);
        win(&mut world, ada);
        assert_eq!(news(&mut world, ada), expected_news);
        world.act(ada, "instance.leave", ()).unwrap();
        world.advance(REST);
        assert_eq!(world.seen_by::<Wallet>(ada, ada).unwrap().waiting.len() as u64, ore);
        world.run(ada, move |ctx| ctx.burn(ada, ("hat", 1), "test")).unwrap();
        world.advance(REST);
        assert_eq!(world.balance(ada, "crystal"), ore);
    }
}

#[test]
fn a_defeated_player_is_told() {
    let mut world = world();
    let ada = world.join("Ada");
    world.act(ada, "cave.enter", CaveEnter { level: 1 }).unwrap();
    world.advance(REST);
    let serial = world.instance_of(ada).unwrap().serial;
    world.act(ada, "instance.ready", instances::InstanceReady { serial }).unwrap();
    let boss = fight(&mut world, ada).fighters.into_iter().find(|fighter| fighter.entity != ada).unwrap().entity;
    world.walk_to(ada, world.position(boss) - Vec2::X);
    world.advance(Duration::from_secs(20));
    assert_eq!(world.instance_of(ada), None);
    assert_eq!(news(&mut world, ada), ["The beast has defeated you. You wake up outside the cave."]);
}

#[test]
fn the_classic_action_does_not_drop_an_equipped_item() {
    let mut world = whole_demo(7);
    let ada = world.join("Ada");
    world.mint(ada, ("hat", 1));
    let item = world.goods(ada).lots[0].item.unwrap();
    let request = prost::Message::encode_to_vec(&frontier::Drop { item: item.0 });
    world.act(ada, "bag.equip", BagItem { item }).unwrap();
    assert_eq!(world.call_code(ada, action::DROP, request.clone()).unwrap_err(), "it is equipped");
    world.act(ada, "bag.unequip", BagItem { item }).unwrap();
    world.call_code(ada, action::DROP, request).unwrap();
    assert_eq!(world.balance(ada, "hat"), 0);
}

#[test]
fn leaving_a_duel_loses_it_and_the_arena_closes() {
    let mut world = world();
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    for who in [ada, bob] {
        world.act(who, "match.join", MatchJoin { queue: "duel".into() }).unwrap();
    }
    world.advance(Duration::from_secs(2));
    assert_eq!(world.instance_of(ada).unwrap().players, 2);
    world.act(bob, "instance.leave", ()).unwrap();
    assert_eq!(fight(&mut world, ada).outcome, "Ada wins the duel.");
    world.advance(Duration::from_secs(5));
    assert_eq!((world.instance_of(ada), world.instances()), (None, vec![]));
}

#[test]
fn each_character_returns_to_its_own_house() {
    let mut world = world();
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    let serials = [ada, bob, ada].map(|who| {
        world.act(who, "house.enter", ()).unwrap();
        world.advance(REST);
        let serial = world.instance_of(who).unwrap().serial;
        world.act(who, "instance.leave", ()).unwrap();
        world.advance(REST);
        serial
    });
    assert!(serials[0] == serials[2] && serials[0] != serials[1], "{serials:?}");
}
