//! Further maps, portals and trigger areas.

use marchland::engine::testing::Country;
use marchland::instances::{EntryRefused, lead};
use marchland::{Content, Wall};

use super::*;

/// An open map of 40 m, with one pixel for each metre. Characters appear at (5, 5).
pub fn map(path: &str, objects: &[&str]) -> Content {
    let objects = String::from_iter((2..).zip(objects).map(|(id, it)| format!("<object id='{id}' {it}</object>")));
    let text = format!(
        "<map width='40' height='40' tilewidth='1' tileheight='1'>\
         <properties><property name='walk_on_empty' value='true'/></properties>\
         <objectgroup name='spawn'><object id='1' x='5' y='5'/></objectgroup>\
         <objectgroup name='things'>{objects}</objectgroup></map>"
    );
    Content { path: path.to_owned().leak(), bytes: text.leak().as_bytes() }
}

/// A square of 2 m around (x, 5).
pub fn portal(name: &str, x: i32, to_map: &str, to_point: &str) -> String {
    format!(
        "name='{name}' type='portal' x='{}' y='4' width='2' height='2'><properties>\
         <property name='to_map' value='{to_map}'/><property name='to_point' value='{to_point}'/></properties>",
        x - 1
    )
}

const LAVA: &str = "name='pool' type='lava' x='10' y='20' width='20' height='6'><ellipse/>";
const WIRE: &str = "name='wire' type='lava' x='0' y='30'><polyline points='0,0 40,0'/>";
const DOOR: &str = "type='door' x='0' y='10'><polygon points='0,0 10,0 10,1 0,1'/>";

#[derive(Message)]
struct Cave;

fn note(ctx: &mut Ctx<'_>, who: Entity, sign: char, area: &MapObject) -> Result {
    let line = format!("{sign}{}/{} ", ctx.map_name(), area.name());
    ctx.get_mut::<Diary>(who).map(|diary| diary.text += &line)
}

fn game(app: &mut App) {
    let main = map("content/field.tmx", &[&portal("gate", 10, "../maps/town.tmx", "south_gate"), LAVA, WIRE]);
    let town = map("content/maps/Town.tmx", &[&portal("South Gate", 20, "field", "gate"), &portal("", 30, "inn", "")]);
    let inn = map("content/inn.tmx", &[&portal("", 2, "world", ""), &portal("", 15, "", "pool"), LAVA, DOOR]);
    app.map(main).maps([main, town, inn, Content { path: "content/loot.json", bytes: b"{}" }]);
    app.every_character::<Diary>().map_object("door", Wall::of).component::<Sign>();
    app.on_area_entered("lava", |ctx, who, area| note(ctx, who, '+', area));
    app.on_area_left("lava", |ctx, who, area| note(ctx, who, '-', area));
    app.check_portal(|ctx, who, _| (!ctx.has::<Sign>(who)).or_refuse("no signs"));
    app.template(Template::<Cave>::new("cave"));
    app.route("cave", |ctx, who, (): ()| Ok(lead([ctx.character(who)?.id], "", Cave)));
}

#[track_caller]
pub fn assert_at(world: &mut TestWorld, who: Entity, map: &str, at: [f32; 2]) {
    assert_eq!(world.map_of(who), map);
    assert_near(world.position(who), at);
}

pub fn travel(world: &mut TestWorld, who: Entity, map: &'static str, point: Option<&'static str>) {
    world.run(who, move |ctx| ctx.travel(who, map, point)).unwrap();
    assert_eq!(world.map_of(who), map);
}

#[test]
fn portals_lead_both_ways_and_nobody_bounces_back() {
    let mut world = TestWorld::with_grid(game, 2, 1);
    world.restart_after_each_tick(true);
    let ada = world.join("Ada");
    assert_eq!(world.instances(), []);
    for (steps, map, at) in [
        (&[8.75][..], "Town", [20.0, 5.0]),
        (&[20.5], "Town", [20.5, 5.0]),
        (&[22.0, 21.25], "world", [10.0, 5.0]),
        (&[8.0, 8.75], "Town", [20.0, 5.0]),
        (&[28.75], "inn", [5.0, 5.0]),
        (&[3.25], "world", [8.5, 5.0]),
    ] {
        steps.iter().for_each(|x| world.walk_to(ada, Vec2::new(*x, 5.0)));
        assert_at(&mut world, ada, map, at);
    }
    world.insert(ada, Sign::default());
    world.walk_to(ada, Vec2::new(10.0, 5.0));
    assert_at(&mut world, ada, "world", [10.0, 5.0]);
    assert_eq!(world.events::<EntryRefused>(ada), [EntryRefused { reason: "no signs".into() }]);
}

#[test]
fn a_character_returns_to_its_map_after_a_sign_out_an_upgrade_and_a_dungeon() {
    let mut world = TestWorld::new(game);
    let ada = world.join("Ada");
    travel(&mut world, ada, "inn", None);
    world.walk_for(ada, Vec2::Y, 2 * SECOND);
    let at_the_door = [5.0, 9.7];
    world.leave(ada);
    world.restart(1_000_000 * SECOND);
    world.upgrade(|app: &mut App| _ = app.plugin(game).version(2).maps([map("mine.tmx", &[])])).unwrap();
    world.join("Ada");
    assert_at(&mut world, ada, "inn", at_the_door);
    for signs_out in [false, true] {
        world.act(ada, "cave", ()).unwrap();
        assert_eq!(world.map_of(ada), "cave");
        if signs_out {
            world.leave(ada);
            world.join("Ada");
        } else {
            world.run(ada, move |ctx| ctx.lead_out(ada)).unwrap();
        }
        assert_at(&mut world, ada, "inn", at_the_door);
    }
    assert_eq!(world.all::<Wall>().len(), 1);
    travel(&mut world, ada, "mine", None);
    assert_contains(world.upgrade(game).unwrap_err(), "mine");
}

#[test]
fn a_map_that_closes_returns_its_characters_to_the_world() {
    let mut world = TestWorld::new(game);
    let [ada, bo] = ["Ada", "Bo"].map(|name| world.join(name));
    [ada, bo].into_iter().for_each(|who| travel(&mut world, who, "Town", Some("South Gate")));
    world.leave(bo);
    let as_a_dungeon = move |ctx: &mut Ctx<'_>| {
        Ok([ctx.instance().is_some(), ctx.close_instance().is_ok(), ctx.lead_out(ada).is_ok()])
    };
    assert_eq!(world.run(ada, as_a_dungeon), Ok([false; 3]));
    world.service_command("instance.despawn", "", marchland::json!({ "id": "town" })).unwrap();
    assert_at(&mut world, ada, "world", [5.0, 5.0]);
    // The town's region now hosts another map.
    travel(&mut world, ada, "inn", None);
    world.join("Bo");
    assert_at(&mut world, bo, "world", [5.0, 5.0]);
}

#[test]
fn a_map_without_a_region_refuses_its_visitor_and_the_limits_of_instances_do_not_apply() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(game).standbys(0).instance_limits(1, 1));
    let ada = world.join("Ada");
    world.limit_instance_regions(0);
    world.walk_to(ada, Vec2::new(10.0, 5.0));
    world.advance(12 * SECOND);
    assert_eq!((world.events::<EntryRefused>(ada).len(), world.kept().len()), (1, 0));
    world.limit_instance_regions(9);
    ["Town", "inn"].into_iter().for_each(|map| travel(&mut world, ada, map, None));
}

#[test]
fn each_entry_into_an_area_has_one_exit() {
    let mut world = TestWorld::with_grid(game, 2, 1);
    world.restart_after_each_tick(true);
    let ada = world.join("Ada");
    let diary =
        |world: &mut TestWorld| world.run(ada, move |ctx| Ok(std::mem::take(&mut ctx.get_mut::<Diary>(ada)?.text)));
    world.place(ada, Vec2::new(10.5, 20.5));
    assert_eq!(diary(&mut world).unwrap(), "", "the corner of the bounding box is outside");
    [[11.0, 23.0], [28.0, 23.0]].into_iter().for_each(|to| world.walk_to(ada, to.into()));
    assert_eq!((diary(&mut world).unwrap(), world.region_of(ada)), ("+world/pool ".into(), Some(2)));
    world.leave(ada);
    world.join("Ada");
    assert_eq!(diary(&mut world).unwrap(), "-world/pool +world/pool ");
    world.run(ada, move |ctx| ctx.dash(ada, Vec2::Y * 10.0, Duration::ZERO)).unwrap();
    world.advance(SECOND);
    assert_eq!(diary(&mut world).unwrap(), "-world/pool +world/wire -world/wire ");
    travel(&mut world, ada, "world", Some("pool"));
    travel(&mut world, ada, "inn", None);
    world.walk_for(ada, Vec2::X, 2 * SECOND);
    assert_eq!(diary(&mut world).unwrap(), "+world/pool -world/pool +inn/pool ");
}

#[test]
fn a_closed_door_locks_the_portal_under_it() {
    let mut world = TestWorld::new(|app: &mut App| {
        let door = MapObject::new(99, "door", Vec2::new(5.0, 9.0), Vec2::new(2.0, 1.0));
        app.plugin(game).add_map_object(door.with("toMap", "Town"));
        app.on_map_entered(|ctx, who| ctx.insert(who, Sign::default()))
            .on_map_left(|ctx, who| ctx.remove::<Sign>(who).map(drop));
    });
    let (ada, door) = (world.join("Ada"), world.all::<Wall>()[0]);
    world.walk_for(ada, Vec2::Y, SECOND);
    assert_at(&mut world, ada, "world", [5.0, 8.2]);
    world.run(door, move |ctx| ctx.get_mut::<Wall>(door).map(|door| door.is_open = true)).unwrap();
    assert_eq!((&*world.map_of(ada), world.has::<Sign>(ada)), ("Town", true));
    travel(&mut world, ada, "world", None);
    assert_eq!((&*world.map_of(ada), world.has::<Sign>(ada)), ("world", false));
}

#[test]
fn an_object_is_spawned_once_if_a_border_moves_before_some_regions_have_begun() {
    let door = MapObject::new(1, "door", Vec2::new(150.0, 50.0), Vec2::ONE);
    let rules = App::new("test").add_map_object(door).map_object("door", Wall::of).build().unwrap();
    let mut country =
        Country::with_behaviour(rules.into(), &[], [2, 1], [[0.0; 2], [100.0, 200.0]], marchland::BEHAVIOUR);
    country.stop(2, true);
    country.tick();
    country.stop(2, false);
    country.redraw([1, 2], [0.0; 2], [200.0, 100.0]);
    country.ticks(40);
    assert_eq!(Vec::from_iter(country.regions().map(|region| region.world().entity_count())), [1, 0]);
}

#[test]
fn mistakes_in_maps_stop_the_start() {
    let far = "name='far' x='90' y='5'>";
    for (path, objects, expected) in [
        ("a.tmx", &[&*portal("x", 9, "twon", "")][..], "a.tmx: the portal \"x\" (object 2) leads nowhere"),
        ("a.tmx", &[&portal("x", 9, "cave", "")], "no map \"cave\"; the game has Town, a, field, inn, world"),
        ("a.tmx", &[&portal("x", 9, "inn", "bar")], "content/inn.tmx has no object named \"bar\""),
        ("a.tmx", &[&portal("x", 9, "", "")], "no property `to_map`"),
        ("a.tmx", &[&portal("x", 9, "", "pool"), LAVA, LAVA], "has 2 objects named"),
        ("a.tmx", &[&portal("x", 9, "", "far"), far], "outside the map"),
        ("a.tmx", &["type='door' x='1' y='1'>"], "a wall needs a size"),
        ("a.tmx", &[&portal("x", 9, "inn", "pool").replace("to_point", "to_pont")], "it has `to_pont`"),
        ("old/INN.tmx", &[], "content/inn.tmx and old/INN.tmx are both named"),
        ("world.tmx", &[], "the main map and world.tmx"),
    ] {
        assert_contains(App::new("test").plugin(game).maps([map(path, objects)]).build().err().unwrap(), expected);
    }
    let damaged = Content { path: "cut.json", bytes: br#"{"layers": ["# };
    assert_contains(App::new("test").plugin(game).maps([damaged]).build().err().unwrap(), "cut.json");
    assert_contains(App::new("test").maps([]).build().err().unwrap(), "choose the main one");
    let misspelt = App::new("test").plugin(game).on_area_left("laav", |_, _, _| Ok(())).build();
    assert_contains(misspelt.err().unwrap(), "`laav`");
}

#[test]
fn a_shape_is_content_only_if_the_rules_use_it() {
    let hash = |shape: &str, has_hook: bool| {
        let mut app = App::new("test");
        app.map(map("a.tmx", &[shape]));
        has_hook.then(|| app.on_area_left("lava", |_, _, _| Ok(())));
        marchland::engine::Game::content_hash(&app.build().unwrap())
    };
    let square = LAVA.replace("<ellipse/>", "");
    assert_eq!(hash(LAVA, false), hash(&square, false));
    assert_ne!(hash(LAVA, true), hash(&square, true));
}

#[test]
fn a_publish_adds_and_deletes_the_maps_of_a_folder() {
    use marchland::engine::{Game, Rebuild};

    let [field, town, cave] = ["field", "town", "maps/cave"].map(|name| map(&format!("content/{name}.tmx"), &[]));
    let compiled_with = |further: Content| {
        let game = move |app: &mut App| _ = app.map(field).maps([field, further]).published_maps("./content/");
        App::publishable("test", game).app().build().unwrap()
    };
    let files = [field, cave].map(|file| (file.path.to_owned(), file.bytes.into()));
    let published = compiled_with(town).with_files(files.into()).unwrap();
    assert_eq!(published.content_hash(), compiled_with(cave).content_hash());
    assert_ne!(published.content_hash(), compiled_with(town).content_hash());
}

#[test]
fn a_message_to_every_region_reaches_each_map_that_has_been_entered_once() {
    fn with_rain(app: &mut App) {
        app.plugin(game).route("rain", |ctx, _, gold: Gold| ctx.send(To::regions(), gold));
        app.on_region(|ctx, Gold { .. }| {
            let map = format!("{} ", ctx.map_name());
            ctx.all::<Diary>().into_iter().try_for_each(|it| ctx.get_mut::<Diary>(it).map(|diary| diary.text += &map))
        });
    }
    let mut world = TestWorld::with_grid(with_rain, 2, 1);
    let [ada, bob, cyd] = ["Ada", "Bob", "Cyd"].map(|name| world.join(name));
    travel(&mut world, bob, "Town", None);
    world.act(cyd, "cave", ()).unwrap();
    world.settle();
    for sender in [ada, bob, cyd] {
        world.act(sender, "rain", Gold { gold: 1 }).unwrap();
    }
    world.advance(SECOND);
    let diaries = [ada, bob, cyd].map(|who| world.get::<Diary>(who).text.clone());
    assert_eq!(diaries, ["world ".repeat(3), "Town ".repeat(3), String::new()]);
    assert_eq!(world.kept(), []);
}

#[test]
fn a_new_character_looks_in_the_direction_of_its_spawn_point() {
    let text = "<map width='9' height='9' tilewidth='1' tileheight='1'>\
        <properties><property name='walk_on_empty' value='true'/></properties>\
        <objectgroup name='spawn'><object id='1' x='5' y='5'>\
        <properties><property name='facing' value='1.5708'/></properties></object></objectgroup></map>";
    for (behaviour, expected) in [(6, [1.0, 0.0]), (7, [0.0, 1.0])] {
        let game = |app: &mut App| _ = app.map(Content { path: "town.tmx", bytes: text.as_bytes() });
        let mut world = TestWorld::with_behaviour(game, 1, 1, behaviour);
        let ada = world.join("Ada");
        assert_near(world.run(ada, move |ctx| ctx.facing(ada)).unwrap(), expected);
    }
}
