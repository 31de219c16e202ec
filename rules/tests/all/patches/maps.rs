//! Maps are renamed, closed, removed and resized while players are on them.

use super::*;

fn without_cave(app: &mut App) {
    app.map(map("main.tmx", &object(1, "well", [29, 29, 2, 2], &[]))).plugin(rules);
    app.maps([map("town.tmx", &object(1, "well", [9, 9, 2, 2], &[]))]);
}

fn cave(path: &'static str, side: u32) -> Content {
    sized(path, side, 0, &object(1, "chest", [30, 20, 2, 2], &[]))
}

/// Ada and Bob are at (35, 5) in the cave, whose chest has 9 gold. Bob is offline.
fn in_the_cave() -> (TestWorld, [Entity; 2]) {
    let (mut world, ada) = start(|app: &mut App| _ = app.plugin(without_cave).maps([cave("cave.tmx", 40)]));
    let bob = world.join("Bob");
    for who in [ada, bob] {
        travel(&mut world, who, "cave", None);
        world.place(who, Vec2::new(35.0, 5.0));
    }
    world.mint(world.all::<Sign>()[0], ("gold", 9));
    world.leave(bob);
    (world, [ada, bob])
}

#[track_caller]
fn assert_both_at(world: &mut TestWorld, both: [Entity; 2], map: &str, at: [f32; 2]) {
    world.join("Bob");
    world.advance(2 * SECOND);
    both.into_iter().for_each(|who| assert_at(world, who, map, at));
}

#[test]
fn a_renamed_map_keeps_its_characters_and_entities() {
    let (mut world, both) = in_the_cave();
    let renamed = |app: &mut App| _ = app.plugin(without_cave).maps([cave("mine.tmx", 40)]);
    assert_contains(world.upgrade(renamed).unwrap_err(), "rename_map");
    world.upgrade(|app: &mut App| _ = app.plugin(renamed).rename_map("cave", "mine")).unwrap();
    assert_both_at(&mut world, both, "mine", [35.0, 5.0]);
    let cid = world.join("Cid");
    travel(&mut world, cid, "mine", None);
    assert_eq!(world.region_of(cid), world.region_of(both[0]));
    assert_eq!(Vec::from_iter(world.all::<Sign>().iter().map(|it| world.balance(*it, "gold"))), [9]);
}

#[test]
fn a_removed_map_sends_characters_to_the_stated_place_and_keeps_the_goods() {
    for (to, at) in [("world", [30.0; 2]), ("town", [10.0; 2])] {
        for order in [[1, 2, 3], [3, 2, 1]] {
            let (mut world, both) = in_the_cave();
            let removed = |app: &mut App| _ = app.plugin(without_cave).remove_map("cave", to, Some("well"));
            assert_contains(
                world.preview(removed).unwrap(),
                "map cave: removed (characters: 1, entities: 1, goods: 9)",
            );
            world.upgrade_in_steps(removed, &order, |world| world.advance(SECOND)).unwrap();
            assert_both_at(&mut world, both, to, at);
            assert_eq!(unclaimed(&mut world), ["9 gold"]);
            assert!(world.instances().iter().all(|it| it.template != "cave"));
        }
    }
}

#[test]
fn a_destination_can_be_removed_too() {
    let (mut world, both) = in_the_cave();
    let removed = |app: &mut App| {
        app.plugin(without_cave).remove_map("cave", "inn", Some("bar")).remove_map("inn", "town", Some("well"));
    };
    world.upgrade(removed).unwrap();
    assert_both_at(&mut world, both, "town", [10.0; 2]);
}

#[test]
fn a_closed_map_admits_nobody_and_keeps_its_entities() {
    let (mut world, both @ [ada, _]) = in_the_cave();
    world.service_command("instance.close_map", "", json!({ "map": "cave", "is_closed": true })).unwrap();
    assert_both_at(&mut world, both, "world", [5.0, 5.0]);
    world.run(ada, move |ctx| ctx.travel(ada, "cave", None)).unwrap();
    assert_eq!(world.map_of(ada), "world");
    world.service_command("instance.close_map", "", json!({ "map": "cave", "is_closed": false })).unwrap();
    travel(&mut world, ada, "cave", None);
    assert_eq!(world.balance(world.all::<Sign>()[0], "gold"), 9);
}

#[test]
fn a_shrunk_map_has_nothing_outside() {
    let (mut world, both) = in_the_cave();
    world.upgrade(|app: &mut App| _ = app.plugin(without_cave).maps([cave("cave.tmx", 20)])).unwrap();
    assert_both_at(&mut world, both, "cave", [19.4, 4.4]);
    assert_eq!(unclaimed(&mut world), ["9 gold"]);
}

fn main_map(side: u32, grown: u32) -> Content {
    sized(
        "main.tmx",
        side,
        grown,
        &(object(1, "chest", [-16, -16, 2, 2], &[]) + &object(2, "chest", [54, 54, 2, 2], &[])),
    )
}

fn on(main: Content) -> impl Plugin {
    move |app: &mut App| _ = app.map(main).plugin(rules)
}

#[test]
fn the_main_map_grows_in_every_direction_and_shrinks_again() {
    let (mut world, ada) = start(on(map("main.tmx", "")));
    let bob = world.join("Bob");
    world.upgrade(on(main_map(80, 20))).unwrap();
    assert_near(world.position(ada), [5.0, 5.0]);
    for (who, corner, region) in [(ada, -15.0, 1), (bob, 55.0, 2)] {
        world.walk_to(who, Vec2::splat(corner));
        assert_near(world.position(who), [corner; 2]);
        assert_eq!(world.region_of(who), Some(region));
        assert_near(world.position(world.all::<Sign>()[region as usize - 1]), [corner; 2]);
    }
    world.leave(bob);
    world.upgrade(on(map("main.tmx", ""))).unwrap();
    world.join("Bob");
    assert_at(&mut world, ada, "world", [0.6; 2]);
    assert_at(&mut world, bob, "world", [39.4; 2]);
}

#[test]
fn a_resize_that_has_shifted_the_origin_is_refused() {
    let (mut world, _) = start(on(map("main.tmx", "")));
    let grown = sized("main.tmx", 50, 10, "");
    let forgetful = String::from_utf8_lossy(grown.bytes).replace("grown_", "other_").leak().as_bytes();
    let error = world.upgrade(on(Content { bytes: forgetful, ..grown })).unwrap_err();
    assert_contains(error, "grown_west to 10 and grown_north to 10");
}

#[test]
fn mistakes_stop_the_start() {
    let error = |setup: fn(&mut App) -> &mut App| setup(App::new("test").plugin(without_cave)).build().err().unwrap();
    assert_contains(error(|app| app.rename_map("cave", "twon")), "the nearest is `town`");
    assert_contains(error(|app| app.remove_map("town", "world", None)), "still in use");
    assert_contains(error(|app| app.remove_map("cave", "world", Some("wel"))), "well");
    assert_contains(error(|app| app.remove_map("cave", "cave", None)), "was removed");
}
