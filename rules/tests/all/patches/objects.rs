//! Entities and trigger areas follow their map objects.

use super::*;

fn door(x: i32, height: i32) -> String {
    object(1, "door", [x, 4, 2, height], &[("to_map", "cave")])
}

fn chest(x: i32, text: &str) -> String {
    object(2, "chest", [x, 20, 2, 2], &[("text", text)])
}

#[test]
fn a_door_moves_across_a_border_in_any_order_and_keeps_its_state() {
    for order in [[1, 2], [2, 1]] {
        let (mut world, _) = start(game(&door(10, 2)));
        let entity = world.all::<Wall>()[0];
        world.run(entity, move |ctx| ctx.insert(entity, Wall { is_open: true, ..*ctx.get(entity)? })).unwrap();
        world.upgrade_in_steps(game(&door(30, 4)), &order, |world| world.advance(SECOND)).unwrap();
        assert_eq!(world.all::<Wall>(), [entity]);
        assert_eq!(world.get::<Wall>(entity), &Wall { size: Vec2::new(2.0, 4.0), is_open: true });
        assert_eq!((world.position(entity), world.region_of(entity)), (Vec2::new(31.0, 6.0), Some(2)));
    }
}

#[test]
fn a_moved_door_locks_its_portal_and_a_deleted_one_blocks_nothing() {
    let (mut world, ada) = start(game(&door(14, 2)));
    world.upgrade(game(&door(9, 2))).unwrap();
    world.walk_for(ada, Vec2::X, 2 * SECOND);
    assert_at(&mut world, ada, "world", [8.7, 5.0]);
    world.upgrade(game("")).unwrap();
    world.walk_for(ada, Vec2::X, SECOND);
    assert_at(&mut world, ada, "world", [13.7, 5.0]);
    world.upgrade(game(&door(9, 2))).unwrap();
    assert_eq!(world.all::<Wall>().len(), 1);
}

#[test]
fn the_goods_of_a_deleted_chest_are_handed_out_once() {
    let (mut world, ada) = start(game(&chest(10, "")));
    world.mint(world.all::<Sign>()[0], ("gold", 9));
    world.upgrade(game("")).unwrap();
    assert_eq!(unclaimed(&mut world), ["9 gold"]);
    let mut hand_out = |to| world.service_command("goods.hand_out", "", json!({ "id": 1, "to": to })).is_ok();
    assert_eq!(["Nobody", "Ada", "Ada"].map(&mut hand_out), [false, true, false]);
    assert_eq!((unclaimed(&mut world).len(), world.balance(ada, "gold")), (0, 9));
}

#[test]
fn a_hook_can_take_the_goods_or_refuse_the_patch() {
    let (mut world, ada) = start(game(&chest(10, "")));
    let owner = world.character_id(ada);
    world.mint(world.all::<Sign>()[0], ("gold", 9));
    let before = world.state_hash();
    let refusing = |app: &mut App| _ = app.plugin(game("")).on_removal(|_, _| refuse("it is rented"));
    assert_contains(world.upgrade(refusing).unwrap_err(), "it is rented");
    assert_eq!(world.state_hash(), before);
    let returning = |app: &mut App| {
        app.plugin(game("")).on_removal(move |ctx, chest| ctx.give(chest, owner, ctx.goods(chest)?, "returned"));
    };
    world.upgrade(returning).unwrap();
    assert_eq!((unclaimed(&mut world).len(), world.balance(ada, "gold")), (0, 9));
}

#[test]
fn what_the_rules_have_despawned_or_unlinked_is_left_alone() {
    let (mut world, _) = start(game(&(door(10, 2) + &chest(10, "mine"))));
    let [wall, tamed] = [world.all::<Wall>()[0], world.all::<Sign>()[0]];
    world.run(wall, move |ctx| ctx.despawn(wall).and(ctx.unlink_object(tamed))).unwrap();
    world.upgrade(game(&door(12, 2))).unwrap();
    assert_eq!([world.all::<Wall>(), world.all::<Sign>()], [vec![], vec![tamed]]);
}

#[test]
fn an_edited_or_deleted_area_is_left_online_and_offline() {
    let swamp = |speed| object(1, "swamp", [1, 1, 8, 8], &[("speed", speed)]);
    let (mut world, ada) = start(game(&swamp("0.5")));
    let bob = world.join("Bob");
    let without_handlers = |app: &mut App| {
        app.map(map("main.tmx", "")).assets(Content { path: "assets.csv", bytes: b"id,form\ngold,currency" });
        app.every_character::<Diary>().component::<Sign>().component::<Wall>().maps([map("cave.tmx", "")]);
    };
    assert_contains(world.upgrade(without_handlers).unwrap_err(), "its `on_area_left` is gone");
    for (objects, speed) in [(swamp("0.2"), 1.0), (String::new(), 5.0)] {
        world.leave(bob);
        world.upgrade(game(&objects)).unwrap();
        world.join("Bob");
        assert_eq!([ada, bob].map(|who| world.run(who, move |ctx| ctx.speed(who)).unwrap()), [speed; 2]);
    }
}

#[test]
fn a_preview_lists_the_changes_and_makes_none() {
    let (mut world, _) = start(game(&(door(10, 2) + &chest(30, "old"))));
    world.mint(world.all::<Sign>()[0], ("gold", 9));
    let before = world.state_hash();
    let patch = world.preview(game(&chest(32, "new"))).unwrap();
    assert_eq!(patch.summary(), "1 object moved, 1 object removed");
    assert_contains(
        &patch,
        "moved (entities: 1, goods: 9)\n    `text`: old -> new\n    position: (31, 21) -> (33, 21)",
    );
    assert_eq!(world.state_hash(), before);
}

#[test]
fn a_property_that_refers_to_nothing_stops_the_start() {
    let mut app = App::new("test");
    app.plugin(game(&chest(10, "Gold"))).property_refers::<marchland::goods::Asset>("chest", "text");
    let error = app.build().err().unwrap();
    ["main.tmx: `text` of object 2", "the nearest is `gold`"].into_iter().for_each(|it| assert_contains(&error, it));
}
