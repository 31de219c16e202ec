//! Hooks that write another region's cells run once, also if their character leaves, or if a patch comes between.

use marchland::instances::EntryRefused;

use super::borders::{ACROSS, count, runs, two_regions};
use super::instances::{Visit, open_homes};
use super::*;
use crate::maps::{map, portal};

const PLATE: Vec2 = Vec2::new(150.0, 70.0);

fn plate(app: &mut App) {
    app.add_map_object(MapObject::new(1, "plate", PLATE, Vec2::splat(2.0)));
}

fn press(ctx: &mut Ctx, _: Entity, _: &MapObject) -> Result {
    count(ctx, ACROSS)
}

fn release(ctx: &mut Ctx, _: Entity, _: &MapObject) -> Result {
    count(ctx, ACROSS + IVec2::Y * 32)
}

fn presses_and_releases(world: &mut TestWorld) -> [u32; 2] {
    [ACROSS, ACROSS + IVec2::Y * 32].map(|at| runs(world, at))
}

fn step_on_plate(world: &mut TestWorld, who: Entity) {
    world.run(who, move |ctx| ctx.teleport(who, PLATE)).unwrap();
}

fn step_off_plate(world: &mut TestWorld, who: Entity) {
    world.run(who, move |ctx| ctx.teleport(who, PLATE - Vec2::X * 5.0)).unwrap();
}

#[test]
fn a_sign_out_waits_for_the_land_of_its_hooks() {
    let (mut world, ada) = two_regions(|app| {
        app.plugin(plate).on_area_entered("plate", press).on_area_left("plate", release);
        app.on_left(|ctx, who| ctx.burn(who, ("stone", 1), "camping").and(count(ctx, cell(165, 20))));
    });
    step_on_plate(&mut world, ada);
    world.leave(ada);
    assert_eq!((runs(&mut world, cell(165, 20)), presses_and_releases(&mut world)), (1, [1, 1]));
    assert_eq!(world.region_of(ada), None);
    world.join("Ada");
    assert_eq!((runs(&mut world, cell(165, 20)), presses_and_releases(&mut world)), (1, [2, 1]));
    assert_eq!(world.balance(ada, "stone"), 99);
}

#[test]
fn a_sign_out_ends_while_the_holder_is_down_and_its_hook_runs_at_the_next_sign_in() {
    let (mut world, ada) = two_regions(|app| _ = app.on_left(|ctx, _| count(ctx, ACROSS)));
    world.pause_region(2, true);
    world.leave(ada);
    world.advance(5 * SECOND);
    assert_eq!(world.region_of(ada), None);
    world.pause_region(2, false);
    assert_eq!(runs(&mut world, ACROSS), 0);
    world.join("Ada");
    assert_eq!(runs(&mut world, ACROSS), 1);
}

#[test]
fn a_character_leaves_for_an_instance_after_its_hooks_or_runs_them_on_its_return() {
    for is_down in [false, true] {
        let (mut world, ada) = two_regions(|app| {
            app.plugin(open_homes).plugin(plate).on_area_entered("plate", press).on_area_left("plate", release);
        });
        step_on_plate(&mut world, ada);
        world.advance(SECOND);
        world.pause_region(2, is_down);
        world.act(ada, "visit", Visit { id: "hut".into() }).unwrap();
        world.advance(if is_down { 6 * SECOND } else { SECOND });
        world.pause_region(2, false);
        assert_eq!(world.map_of(ada), "home");
        assert_eq!(presses_and_releases(&mut world), [1, u32::from(!is_down)]);
        world.act(ada, "leave", ()).unwrap();
        assert_eq!(world.map_of(ada), "world");
        assert_eq!(presses_and_releases(&mut world), [2, 1]);
    }
}

#[test]
fn a_portal_waits_for_the_land_and_takes_its_toll_once() {
    // The border is at x = 20, and the second region's land begins at x = 32.
    let across = cell(35, 5);
    for (to_map, is_down) in [("world", false), ("cave", false), ("world", true)] {
        let with_portal = move |app: &mut App| {
            let exit = "name='exit' x='5' y='30'><point/>";
            app.plugin(game).map(map("main.tmx", &[&portal("", 10, to_map, "exit"), exit]));
            app.maps([map("cave.tmx", &[exit])]);
            app.on_portal(move |ctx, who, _| ctx.burn(who, ("stone", 1), "toll").and(count(ctx, across)));
        };
        let mut world = TestWorld::with_grid(with_portal, 2, 1);
        let ada = world.join("Ada");
        world.mint(ada, ("stone", 2));
        world.pause_region(2, is_down);
        world.run(ada, move |ctx| ctx.dash(ada, Vec2::X * 4.0, SECOND / 5)).unwrap();
        world.advance(if is_down { 6 * SECOND } else { SECOND });
        world.pause_region(2, false);
        let passages = u32::from(!is_down);
        crate::maps::assert_at(&mut world, ada, to_map, if is_down { [9.0, 5.0] } else { [5.0, 30.0] });
        assert_eq!((runs(&mut world, across), world.balance(ada, "stone")), (passages, u64::from(2 - passages)));
        assert_eq!(world.events::<EntryRefused>(ada).len(), usize::from(is_down));
    }
}

#[test]
fn a_waiting_hook_is_found_after_a_patch_and_one_that_lacks_it_is_refused() {
    let (mut world, ada) = two_regions(|app| _ = app.plugin(plate).on_area_entered("plate", press));
    step_on_plate(&mut world, ada);
    let without = |app: &mut App| _ = app.plugin(game).plugin(plate).on_area_entered("plate", release).version(2);
    assert_contains(world.upgrade(without).unwrap_err(), "a hook waits for another region's land");
    world.upgrade(|app: &mut App| _ = app.plugin(without).on_area_entered("plate", press)).unwrap();
    assert_eq!(presses_and_releases(&mut world), [1, 0]);
}

#[test]
fn the_hooks_of_an_offline_character_are_kept_until_a_patch_has_them_again() {
    let (mut world, ada) =
        two_regions(|app| _ = app.plugin(plate).on_area_entered("plate", press).on_area_left("plate", release));
    world.pause_region(2, true);
    step_on_plate(&mut world, ada);
    world.leave(ada);
    world.advance(5 * SECOND);
    world.pause_region(2, false);
    world.upgrade(|app: &mut App| _ = app.plugin(game).version(2)).unwrap();
    world.allow_failures();
    world.join("Ada");
    assert_eq!(presses_and_releases(&mut world), [0, 0]);
    assert_contains(world.failed_work().concat(), "release; give its replacement that name");
    assert_contains(world.failed_work().concat(), "1 more have failed");

    step_off_plate(&mut world, ada);
    world.restart(SECOND);
    let restored = |app: &mut App| {
        app.plugin(game).plugin(plate).on_area_entered("plate", press).on_area_left("plate", release).version(3);
    };
    world.upgrade(restored).unwrap();
    assert_eq!((presses_and_releases(&mut world), world.failed_work()), ([1, 1], vec![]));
}

#[test]
fn a_character_with_too_many_waiting_hooks_stops_at_the_next_area_and_loses_none() {
    let (mut world, ada) = two_regions(|app| {
        app.plugin(plate).on_area_entered("plate", press).on_area_left("plate", release);
        app.route("recall", |ctx, who, ()| ctx.travel(who, "world", None));
    });
    world.pause_region(2, true);
    for _ in 0..16 {
        step_on_plate(&mut world, ada);
        step_off_plate(&mut world, ada);
    }
    let start = world.position(ada);
    world.walk_for(ada, Vec2::X, 2 * SECOND);
    assert!((start.x + 1.0..PLATE.x).contains(&world.position(ada).x), "{}", world.position(ada));
    assert_contains(world.act(ada, "recall", ()).unwrap_err(), &marchland::Error::Congested.to_string());
    step_on_plate(&mut world, ada);
    world.pause_region(2, false);
    assert_eq!(presses_and_releases(&mut world), [17, 16]);
    world.walk_for(ada, Vec2::X, SECOND);
    assert_eq!(presses_and_releases(&mut world), [17, 17]);
}

#[test]
fn hooks_whose_causes_cannot_be_held_back_wait_in_a_full_queue() {
    let (mut world, ada) = two_regions(|app| {
        app.plugin(plate);
        for _ in 0..4 {
            app.on_area_entered("plate", press);
        }
        app.on_area_left("plate", release);
    });
    world.pause_region(2, true);
    for _ in 0..6 {
        step_on_plate(&mut world, ada);
        step_off_plate(&mut world, ada);
    }
    step_on_plate(&mut world, ada);
    world.leave(ada);
    world.advance(5 * SECOND);
    world.pause_region(2, false);
    world.join("Ada");
    assert_eq!(presses_and_releases(&mut world), [8 * 4, 7]);
}

#[test]
fn a_region_is_not_merged_away_while_its_own_hook_waits() {
    let mark = |ctx: &mut Ctx| {
        let is_east = ctx.area().is_some_and(|[low, _]| low.x > 0.0);
        if is_east { count(ctx, cell(150, 50)) } else { Ok(()) }
    };
    let mut world = TestWorld::with_grid(game, 2, 1);
    let next = move |app: &mut App| _ = app.plugin(game).version(2).on_upgraded(mark);
    world.upgrade_in_steps(next, &[1, 2], |world| world.pause_region(1, true)).unwrap();
    let refusal = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| world.redraw(1, 1))).unwrap_err();
    assert_eq!(refusal.downcast_ref::<String>().unwrap(), "region 2 has a hook that waits for another region's land");
    world.pause_region(1, false);
    assert_eq!(runs(&mut world, cell(150, 50)), 1);
    world.redraw(1, 1);
    assert_eq!(runs(&mut world, cell(150, 50)), 1);
}

#[test]
fn a_patch_removes_an_object_whose_hook_clears_cells_across_the_border() {
    let with_wells = |wells: &'static [f32]| {
        move |app: &mut App| {
            for (id, y) in (1..).zip(wells) {
                app.add_map_object(MapObject::new(id, "well", Vec2::new(150.0, *y), Vec2::ONE));
            }
            app.plugin(game).map_object("well", |_| Ok(House)).on_removal(|ctx, _| count(ctx, ACROSS));
        }
    };
    let mut world = TestWorld::with_grid(with_wells(&[20.0, 50.0]), 2, 1);
    world.upgrade(with_wells(&[20.0])).unwrap();
    assert_eq!((runs(&mut world, ACROSS), world.all::<House>().len()), (1, 1));
}

#[test]
fn a_region_that_a_split_has_made_can_write_its_land_at_once() {
    let mark = |ctx: &mut Ctx| {
        let is_east = ctx.area().is_some_and(|[low, _]| low.x > 0.0);
        if is_east { count(ctx, cell(310, 50)) } else { Ok(()) }
    };
    let mut world = TestWorld::with_grid(|app: &mut App| _ = app.plugin(game).on_redrawn(mark), 2, 1);
    world.redraw(1, 1);
    world.advance(SECOND);
    world.redraw(2, 1);
    assert_eq!(runs(&mut world, cell(310, 50)), 1);
}

#[test]
fn the_components_and_goods_that_a_patch_gives_a_character_wait_for_the_land() {
    let (mut world, ada) = two_regions(|_| {});
    world.insert(ada, Crop);
    let next = |app: &mut App| {
        app.plugin(game).version(2).convert_to_goods(|Crop| ("stone", 1));
        app.on_goods_changed(|ctx, who| {
            paint(ctx, Paint { cell: ACROSS + 1, kind: ctx.goods(who)?.count("stone") as u32 })
        });
        app.every_character::<Diary>().on_add::<Diary>(|ctx, _| count(ctx, ACROSS));
    };
    world.upgrade(next).unwrap();
    assert_eq!((runs(&mut world, ACROSS), kind(&mut world, ACROSS + 1)), (1, 101));
    assert_eq!((world.balance(ada, "stone"), world.failed_work()), (101, vec![]));
}

#[test]
fn a_waiting_hook_runs_although_its_character_has_been_moved_far_from_the_land() {
    const EAST: IVec2 = cell(250, 50);
    let with_plate = |app: &mut App| {
        app.plugin(game).plugin(plate).on_area_entered("plate", |ctx, _, _| count(ctx, EAST));
        app.on_area_left("plate", |ctx, _, _| count(ctx, EAST));
    };
    let mut world = TestWorld::with_grid(with_plate, 4, 1);
    let ada = builder(&mut world, "Ada", [150.0, 50.0]);
    world.pause_region(4, true);
    step_on_plate(&mut world, ada);
    world.place(ada, Vec2::new(5.0, 50.0));
    world.advance(SECOND);
    assert_eq!(world.region_of(ada), Some(1));
    world.pause_region(4, false);
    world.advance(SECOND);
    assert_eq!((runs(&mut world, EAST), world.failed_work()), (2, vec![]));
}
