//! Rules in 3D levels and side views. `marchland_maps::samples::yard` describes the level.

use marchland::engine::Pcg;
use marchland::engine::level::Parts;
use marchland::{Content, LevelFile, LevelObject, Vec3, Wall};
use marchland_maps::samples::{ACROBAT, area, hills, marker, yard};

use super::*;

const DECK: Vec3 = Vec3::new(8.0, 3.0, -16.0);
const BELOW_DECK: Vec3 = Vec3::new(8.0, 0.0, -16.0);
const IN_HUT: Vec3 = Vec3::new(7.25, 0.0, 7.0);
const ON_HUT: Vec3 = Vec3::new(7.25, 2.2, 7.0);
const SPAWN: Vec3 = Vec3::new(-6.0, 0.0, -6.0);
const SIDE: Content = content!("../region-node/maps/tests/levels/side.tmx");

#[derive(Component)]
struct Seeks {
    at: Vec3,
    outcome: String,
}

fn level(path: &'static str, change: impl FnOnce(&mut Parts, &mut Vec<LevelObject>)) -> Content {
    let (mut parts, mut objects) = yard();
    change(&mut parts, &mut objects);
    Content { path, bytes: LevelFile::write(&parts, &objects).leak() }
}

fn note(ctx: &mut Ctx, who: Entity, text: &str) -> Result {
    if ctx.has::<Diary>(who) { ctx.get_mut::<Diary>(who).map(|diary| diary.text += text) } else { Ok(()) }
}

fn game(app: &mut App) {
    app.map(level("yard.level", |_, _| ())).every_character::<Diary>().component::<Sign>().component::<Wall>();
    app.on_landed(|ctx, who, speed| note(ctx, who, &format!("{speed:.0} ")))
        .on_fell_out(|ctx, who| note(ctx, who, "out "));
    app.each::<Seeks>(|ctx, it| {
        let walk = ctx.walk_towards_3d(it, ctx.get::<Seeks>(it)?.at, 8.0)?;
        ctx.get_mut::<Seeks>(it).map(|seeks| seeks.outcome = format!("{walk:?}"))
    });
}

fn start(game: impl Plugin) -> (TestWorld, Entity) {
    let mut world = TestWorld::with_grid(game, 2, 2);
    let ada = world.join("Ada");
    (world, ada)
}

fn seeks(at: Vec3) -> Seeks {
    Seeks { at, outcome: String::new() }
}

#[track_caller]
fn assert_at(world: &TestWorld, who: Entity, at: impl Into<Vec3>) {
    let (found, at) = (world.position_3d(who), at.into());
    assert!(found.distance(at) < 0.03, "{found} is not near {at}");
}

#[test]
fn a_character_climbs_stairs_and_comes_back_on_its_storey() {
    let (mut world, ada) = start(game);
    world.walk_to(ada, Vec2::new(-6.0, -16.0));
    world.walk_to(ada, Vec2::new(8.0, -16.0));
    for at in [DECK, BELOW_DECK] {
        world.leave(ada);
        world.join("Ada");
        assert_at(&world, ada, at);
        world.place_3d(ada, BELOW_DECK);
    }
    assert_eq!(world.get::<Diary>(ada).text, "");
}

#[test]
fn a_jump_is_the_same_across_a_border() {
    let (mut world, ada) = start(game);
    for x in [-20.0, 2.0] {
        world.walk_to(ada, Vec2::new(x, -6.0));
        world.jump(ada, Vec2::X);
        assert_at(&world, ada, [x + 3.5, 0.0, -6.0]);
    }
    assert_eq!((world.region_of(ada), &*world.get::<Diary>(ada).text), (Some(2), "7 7 "));
}

#[test]
fn a_fall_has_its_hook_even_if_the_player_signs_out() {
    let (mut world, ada) = start(game);
    world.place_3d(ada, SPAWN + Vec3::Y * 40.0);
    world.leave(ada);
    world.join("Ada");
    assert_at(&world, ada, SPAWN);
    let stone = world.spawn_3d(Vec3::new(-50.0, 0.0, 0.0), Sign::default());
    world.run(stone, move |ctx| ctx.launch(stone, 0.0)).unwrap();
    world.place_3d(ada, Vec3::new(39.0, 0.0, -30.0));
    world.walk_for(ada, Vec2::X, SECOND);
    world.advance(3 * SECOND);
    assert_at(&world, ada, SPAWN);
    assert_eq!((&*world.get::<Diary>(ada).text, world.all::<Sign>()), ("40 out ", vec![]));
}

#[test]
fn dashes_launches_and_roots_obey_the_level() {
    let (mut world, ada) = start(game);
    world.run(ada, move |ctx| ctx.dash(ada, Vec2::new(0.0, -10.0), SECOND / 5)).unwrap();
    world.advance(SECOND);
    assert_at(&world, ada, [-6.0, 3.0, -16.0]);
    world.run(ada, move |ctx| ctx.launch(ada, 10.2).and(ctx.scale_speed(ada, "root", 0.0))).unwrap();
    world.advance(2 * SECOND);
    world.jump(ada, Vec2::X);
    assert_eq!(world.get::<Diary>(ada).text, "10 ");
}

#[test]
fn nothing_is_within_reach_through_a_floor() {
    let (mut world, ada) = start(game);
    let (sign, bo) = (world.spawn_3d(ON_HUT + Vec3::X, Sign::default()), world.join("Bo"));
    world.place_3d(ada, IN_HUT);
    world.place_3d(bo, ON_HUT - Vec3::X);
    for (who, reaches) in [(ada, false), (bo, true)] {
        let found = world.run(who, move |ctx| {
            let (here, there) = (ctx.position(who)?, ctx.position(sign)?);
            Ok([
                ctx.distance(who, sign)? < 3.0,
                ctx.nearest_with::<Sign>(who, 3.0).is_some(),
                ctx.near(here, 3.0).contains(&sign),
                ctx.has_sight_of(who, sign)?,
                ctx.line_of_sight(here, there),
                ctx.raycast(here, there, 0.5).contains(&sign),
                ctx.raycast_3d(ctx.chest(who)?, ctx.chest(who)? + Vec3::X * 2.5, 2.0).contains(&sign),
            ])
        });
        assert_eq!(found, Ok([reaches; 7]));
    }
    assert_eq!(
        world.run(sign, move |ctx| Ok([ctx.fly(sign, Vec3::Y)?, ctx.fly(sign, Vec3::Y * -9.0)?])),
        Ok([true, false])
    );
    assert_at(&world, sign, [8.25, 2.25, 7.0]);
    assert_contains(world.run(ada, move |ctx| ctx.teleport(ada, Vec2::splat(5.0))).unwrap_err(), "several floors");
}

#[test]
fn positions_from_clients_cannot_break_a_query() {
    let (mut world, ada) = start(game);
    let sign = world.spawn_3d(SPAWN, Sign::default());
    for bad in [Vec3::NAN, Vec3::MAX, Vec3::Y * 1e9, Vec3::NEG_INFINITY, Vec3::X * 1e6, Vec3::ZERO.with_y(f32::NAN)] {
        let accepted = world.run(ada, move |ctx| {
            // A search that reaches too far fails its transaction.
            let _ = ctx.attempt(|ctx| Ok((ctx.raycast_3d(SPAWN, bad, 1.0), ctx.near_3d(bad, 5.0))));
            let _ = (ctx.first_hit(bad, SPAWN), ctx.launch(sign, bad.y));
            let walks = ctx.walk_towards_3d(sign, bad, 5.0)? != Walk::NoPath;
            Ok([
                walks,
                ctx.is_free_3d(bad),
                ctx.teleport_3d(ada, bad).is_ok(),
                ctx.spawn_3d(bad, Sign::default()).is_ok(),
            ])
        });
        assert_eq!(accepted, Ok([false; 4]), "{bad}");
    }
}

#[test]
fn monsters_take_stairs_and_doors_across_borders() {
    let (mut world, ada) = start(game);
    let door = world.spawn_3d(Vec3::new(7.25, 0.0, 4.1), Wall::new(Vec2::new(1.0, 0.2)));
    world.advance(SECOND);
    let [climber, visitor] = [DECK, IN_HUT].map(|at| world.spawn_3d(BELOW_DECK, seeks(at)));
    world.advance(8 * SECOND);
    assert_at(&world, climber, DECK);
    assert_eq!([climber, visitor].map(|it| &*world.get::<Seeks>(it).outcome), ["Arrived", "NoPath"]);
    world.place_3d(ada, IN_HUT);
    world.walk_for(ada, Vec2::NEG_Y, SECOND);
    assert_at(&world, ada, [7.25, 0.0, 4.5]);
    world.run(door, move |ctx| ctx.despawn(door)).unwrap();
    world.advance(6 * SECOND);
    assert_at(&world, visitor, IN_HUT);
}

#[test]
fn a_capsule_does_not_slip_off_its_path_between_two_strides() {
    let mut random = Pcg::new(1, 2);
    let mut rough = hills([-40.0; 2], 16, 0.0);
    rough.heights.fill_with(|| random.below(384) as f32 / 256.0);
    let (mut parts, objects) = yard();
    parts.height_maps.push(rough);
    let level = Content { path: "rough.level", bytes: LevelFile::write_with(&parts, ACROBAT, &objects).leak() };
    let mut world = TestWorld::new(move |app: &mut App| _ = app.plugin(game).map(level));
    let ada = world.join("Ada");
    let mut place = || {
        let [x, z] = [(); 2].map(|()| random.between(-39.0, -25.0));
        Vec3::new(x, 1.5, z)
    };
    let errands = [(); 60].map(|()| [place(), place()]);
    let spawn = move |ctx: &mut Ctx| {
        for [from, to] in errands {
            let level = ctx.engine().level().unwrap();
            let from = level.floor_near(from.into(), &[]);
            if let Some(from) = from.filter(|from| level.path(*from, to.into(), &[], 2_000).0.is_some()) {
                ctx.spawn_3d(Vec3::from(from), (seeks(to), Diary::default()))?;
            }
        }
        Ok(())
    };
    world.run(ada, spawn).unwrap();
    world.advance(10 * SECOND);
    let monsters = world.all::<Seeks>();
    assert!(monsters.len() >= 30, "only {} errands have a path", monsters.len());
    for monster in monsters {
        let (outcome, landings) = (&*world.get::<Seeks>(monster).outcome, &*world.get::<Diary>(monster).text);
        assert_eq!((outcome, landings), ("Arrived", ""), "at {}", world.position_3d(monster));
    }
}

#[test]
fn a_capsule_between_two_strides_falls_when_its_floor_is_gone() {
    let (parts, objects) = yard();
    let level = Content { path: "yard.level", bytes: LevelFile::write_with(&parts, ACROBAT, &objects).leak() };
    let mut world = TestWorld::new(move |app: &mut App| _ = app.plugin(game).map(level));
    let top = SPAWN + Vec3::Y * 2.5;
    let wall = world.spawn_3d(SPAWN, Wall::new(Vec2::splat(4.0)));
    let monster = world.spawn_3d(top, Sign::default());
    assert_eq!(world.run(monster, move |ctx| ctx.walk_towards_3d(monster, top + Vec3::X, 2.0)), Ok(Walk::Walking));
    world.advance(SECOND);
    assert_at(&world, monster, top + Vec3::X * 0.1);
    world.run(wall, move |ctx| ctx.despawn(wall)).unwrap();
    world.advance(SECOND);
    assert_at(&world, monster, SPAWN + Vec3::X * 0.1);
}

#[test]
fn a_wall_blocks_its_own_storey_and_can_be_stood_on() {
    let (mut world, ada) = start(game);
    let walls = [BELOW_DECK, SPAWN - Vec3::X * 0.2].map(|at| world.spawn_3d(at, Wall::new(Vec2::splat(2.0))));
    assert_at(&world, ada, SPAWN + Vec3::X * 1.11);
    world.place_3d(ada, DECK - Vec3::X * 3.0);
    world.walk_to(ada, Vec2::new(11.0, -16.0));
    world.place_3d(ada, SPAWN + Vec3::Y * 3.0);
    world.advance(SECOND);
    world.leave(ada);
    world.join("Ada");
    assert_at(&world, ada, SPAWN + Vec3::Y * 2.5);
    let [walker, coin] = [(); 2].map(|()| world.spawn_3d(SPAWN + Vec3::Y * 2.5, Sign::default()));
    world.run(walker, move |ctx| ctx.walk(walker, Vec2::ZERO)).unwrap();
    world.run(walls[1], move |ctx| ctx.despawn(walls[1])).unwrap();
    world.advance(SECOND);
    assert_eq!([walker, coin].map(|it| world.position_3d(it).y), [0.0, 2.5]);
    assert_at(&world, ada, SPAWN);
}

#[test]
fn portals_and_visits_keep_the_storey() {
    let (mut world, ada) = start(|app: &mut App| {
        let properties =
            [("to_map", "loft"), ("to_point", "Top")].map(|(name, value)| (name.into(), value.into())).into();
        let portal = LevelObject { properties, ..area(marker(2, "Gate", "portal", DECK.into()), 0.5) };
        app.plugin(game).map(level("yard.level", |_, objects| objects.push(portal)));
        app.maps([level("loft.level", |_, objects| objects.push(marker(2, "Top", "point", ON_HUT.into()))), SIDE]);
    });
    for (from, map) in [(BELOW_DECK, "world"), (DECK, "loft")] {
        world.place_3d(ada, from - Vec3::X * 2.0);
        world.walk_to(ada, Vec2::new(7.25, -16.0));
        world.advance(SECOND);
        assert_eq!(world.run(ada, |ctx| Ok(ctx.map_name())), Ok(map));
    }
    world.leave(ada);
    world.join("Ada");
    world.advance(SECOND);
    assert_at(&world, ada, ON_HUT);
    for (map, at) in [("side", [10.0, 0.0, 29.55]), ("world", [7.0, 3.0, -16.0])] {
        world.run(ada, move |ctx| ctx.travel(ada, map, None)).unwrap();
        world.advance(SECOND);
        assert_at(&world, ada, at);
    }
}

#[test]
fn an_upgrade_of_the_level_leaves_everyone_on_a_floor() {
    let changed = |change: fn(&mut Parts)| {
        move |app: &mut App| _ = app.plugin(game).map(level("yard.level", |parts, _| change(parts)))
    };
    let (mut world, ada) = start(game);
    let (bo, cy, buried) = (world.join("Bo"), world.join("Cy"), Vec3::new(-25.0, 0.0, -25.0));
    let monster = world.spawn_3d(buried, seeks(buried));
    [(ada, DECK), (bo, buried), (cy, buried)].into_iter().for_each(|(who, at)| world.place_3d(who, at));
    world.leave(cy);
    let annex = Vec3::new(-100.0, 1.0, 100.0);
    let grown = changed(|parts| {
        parts.bounds[0][0] = -128.0;
        parts.bounds[1][2] = 128.0;
        parts.add_box([-110.0, 0.0, 90.0], [-90.0, 1.0, 110.0]);
    });
    world.upgrade(grown).unwrap();
    let di = world.join("Di");
    let spawn_point = world.position_3d(di);
    world.place_3d(di, annex);
    assert_at(&world, di, annex);
    let rebuilt = changed(|parts| {
        parts.triangles.truncate(12);
        parts.add_box([-35.0, 0.0, -35.0], [-15.0, 3.0, -15.0]);
    });
    world.upgrade(rebuilt).unwrap();
    world.join("Cy");
    assert_at(&world, di, spawn_point);
    assert_at(&world, ada, BELOW_DECK);
    [bo, cy, monster].into_iter().for_each(|who| assert_at(&world, who, buried + Vec3::Y * 3.0));
    assert_eq!(world.get::<Diary>(ada).text, "");
}

#[test]
fn a_patch_changes_the_shape_and_jumps_of_characters_who_stand_fall_or_are_offline() {
    let capsules = |app: &mut App| {
        let (parts, objects) = yard();
        let bytes = LevelFile::write_with(&parts, ACROBAT, &objects).leak();
        app.plugin(game).map(Content { path: "yard.level", bytes });
    };
    let (mut world, ada) = start(game);
    let bo = world.join("Bo");
    let cy = world.join("Cy");
    for patch in [capsules as fn(&mut App), game] {
        for who in [ada, cy] {
            world.place_3d(who, SPAWN);
            world.walk_to(who, Vec2::new(-6.0, -12.0));
        }
        world.leave(cy);
        world.place_3d(bo, ON_HUT + Vec3::Y * 30.0);
        world.upgrade(patch).unwrap();
        world.join("Cy");
        world.advance(3 * SECOND);
        assert_at(&world, bo, ON_HUT);
        for who in [ada, cy] {
            world.walk_to(who, Vec2::new(-6.0, -16.0));
            assert_at(&world, who, [-6.0, 3.0, -16.0]);
        }
    }
}

#[test]
fn a_side_view_keeps_the_coordinates_of_its_map() {
    let mut world = TestWorld::with_grid(
        |app: &mut App| {
            app.plugin(game)
                .map(SIDE)
                .map_object("door", Wall::of)
                .on_area_entered("spikes", |ctx, who, _| note(ctx, who, "ouch"));
        },
        2,
        1,
    );
    let (ada, monster) = (world.join("Ada"), world.spawn(Vec2::new(5.0, 25.0), seeks(Vec3::new(45.0, 0.0, 28.0))));
    for (direction, y) in [(Vec2::ZERO, 27.55), (Vec2::Y, 29.55)] {
        world.jump(ada, direction);
        assert_near(world.position(ada), [10.0, y]);
    }
    world.walk_for(ada, Vec2::X, 10 * SECOND);
    assert_near(world.position(ada), [53.7, 29.55]);
    assert_near(world.position(monster), [45.0, 29.55]);
    assert_contains(&world.get::<Diary>(ada).text, "ouch");
}

#[test]
fn replicas_agree_in_random_play() {
    let (mut world, _) = start(game);
    world.play_randomly(1, 15 * SECOND, |_| ());
    assert!(world.all::<Diary>().into_iter().any(|who| world.get::<Diary>(who).text.contains('7')));
}

#[test]
fn a_character_in_a_new_vaults_wall_does_not_end_up_inside() {
    let (mut world, ada) = start(game);
    let bo = world.join("Bo");
    // The inside is nearer.
    [ada, bo].into_iter().for_each(|who| world.place_3d(who, Vec3::new(-27.2, 0.0, -25.0)));
    world.leave(bo);
    let vault = level("yard.level", |parts, _| {
        parts.add_box([-28.5, 0.0, -28.0], [-27.0, 8.0, -22.0]);
        parts.add_box([-23.0, 0.0, -28.0], [-22.0, 8.0, -22.0]);
        parts.add_box([-28.5, 0.0, -28.0], [-22.0, 8.0, -27.0]);
        parts.add_box([-28.5, 0.0, -23.0], [-22.0, 8.0, -22.0]);
    });
    world.upgrade(move |app: &mut App| _ = app.plugin(game).map(vault)).unwrap();
    world.join("Bo");
    for at in [ada, bo].map(|who| world.position_3d(who)) {
        assert!((-32.0..-28.5).contains(&at.x) && at.y < 0.1, "{at}");
    }
}

#[test]
fn an_area_ends_with_its_storey_and_a_blink_does_not_climb_a_wall() {
    let (mut world, ada) = start(|app: &mut App| {
        let room = LevelObject { height: 3.0, ..area(marker(2, "room ", "zone", BELOW_DECK.into()), 2.0) };
        let plate = LevelObject { height: 0.0, ..area(marker(3, "plate ", "zone", DECK.into()), 2.0) };
        app.plugin(game).map(level("yard.level", |_, objects| objects.extend([room, plate])));
        app.on_area_entered("zone", |ctx, who, zone| note(ctx, who, zone.name()));
        app.route("blink", |ctx, who, by: Vec2| ctx.teleport(who, ctx.position(who)? + by));
    });
    world.place_3d(ada, DECK);
    world.act(ada, "blink", Vec2::X).unwrap();
    assert_at(&world, ada, DECK + Vec3::X);
    world.place_3d(ada, BELOW_DECK);
    assert_eq!(world.get::<Diary>(ada).text, "plate room ");
    world.place_3d(ada, Vec3::new(-20.4, 0.0, 12.0));
    assert_contains(world.act(ada, "blink", Vec2::X).unwrap_err(), "in a wall");
    let walled_in = world.spawn_3d(Vec3::new(-19.5, 0.0, 12.0), seeks(SPAWN));
    world.advance(4 * SECOND);
    assert_at(&world, walled_in, SPAWN);
}

#[test]
fn long_searches_share_a_budget_and_continue_after_a_restart() {
    let [steady, restarted] = [false, true].map(|restarts| {
        let mut world = TestWorld::new(game);
        let ada = world.join("Ada");
        let spawn = |ctx: &mut Ctx| (0..10).try_for_each(|_| ctx.spawn_3d(BELOW_DECK, seeks(DECK)).map(drop));
        world.restart_after_each_tick(restarts);
        world.run(ada, spawn).unwrap();
        let chaser = world.spawn_3d(SPAWN, seeks(SPAWN + Vec3::X));
        let shifts = [(); 5].map(|()| world.run(ada, |ctx| Ok(ctx.engine().searched_shifts())).unwrap());
        assert_eq!(shifts.iter().max(), Some(&1_600));
        assert_at(&world, chaser, SPAWN + Vec3::X);

        world.restart_after_each_tick(false);
        world.advance(SECOND);
        let places = Vec::from_iter(world.all::<Seeks>().iter().map(|it| world.position_3d(*it)));
        world.advance(8 * SECOND);
        assert!(world.all::<Seeks>().iter().all(|it| world.get::<Seeks>(*it).outcome == "Arrived"));
        places
    });
    assert_eq!(steady, restarted);
}
