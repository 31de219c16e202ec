//! What the demo's leaderboard and its events count as ore.

use frontier::{Features, Frontier, open_parameters};
use marchland_rules::json;
use marchland_rules::prelude::*;

fn demo(app: &mut App) {
    *app = Features::default().app(Frontier::new().unwrap(), open_parameters(96.0, 0));
}

fn reported_ore(world: &mut TestWorld) -> Vec<u64> {
    world.advance(Duration::from_secs(2));
    let changes = world.emitted(0).into_iter().filter(|event| event.kind == "OreChanged");
    changes.map(|event| event.data["ore"].as_u64().unwrap()).collect()
}

#[test]
fn a_pickaxe_does_not_count_as_ore() {
    let mut world = TestWorld::new(demo);
    let ada = world.join("Ada");
    world.act(ada, "kit.claim", ()).unwrap();
    assert!(reported_ore(&mut world).is_empty());
    world.character_command("shop.grant", "Ada", json!({ "ore": 2 })).unwrap();
    assert_eq!(reported_ore(&mut world), [2]);
}
