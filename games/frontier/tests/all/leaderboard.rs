//! What the demo's leaderboard and its events count as ore.

use frontier::{Features, Frontier, open_parameters};
use marchland_rules::prelude::*;
use marchland_rules::{Change, json};

fn demo(app: &mut App) {
    *app = Features::default().app(Frontier::new().unwrap(), open_parameters(96.0, 0));
}

fn reported_ore(world: &mut TestWorld) -> Vec<u64> {
    world.advance(Duration::from_secs(2));
    let changes = world.emitted(0).into_iter().filter(|event| event.kind == "OreChanged");
    changes.map(|event| event.data["ore"].as_u64().unwrap()).collect()
}

#[test]
fn a_pickaxe_counts_as_ore_only_until_the_upgrade() {
    let mut world = TestWorld::with_behaviour(demo, 1, 1, Change::DemoCountsOre.since() - 1);
    let ada = world.join("Ada");
    world.act(ada, "kit.claim", ()).unwrap();
    assert_eq!(reported_ore(&mut world), [1]);
    world.upgrade(demo).unwrap();
    assert_eq!(reported_ore(&mut world), [1, 0]);
    world.character_command("shop.grant", "Ada", json!({ "ore": 2 })).unwrap();
    assert_eq!(reported_ore(&mut world), [1, 0, 2]);
}
