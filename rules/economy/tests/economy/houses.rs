//! Persistent instances give up their regions, and lose nothing.

use crate::*;

#[derive(Message)]
struct House;

#[derive(Component, Default)]
struct Chest {
    rings: u32,
}

#[derive(Resource, Default)]
struct Log {
    notes: Vec<u32>,
}

#[derive(Message)]
struct Note {
    number: u32,
}

#[derive(Message)]
struct Ring;

const LIMIT: u32 = 4;
const IDLE: Duration = Duration::from_secs(4);

fn note(ctx: &mut Ctx, Note { number }: Note) -> Result {
    ctx.resource_mut::<Log>()?.notes.push(number);
    let notes = String::from_iter(ctx.resource_mut::<Log>()?.notes.iter().map(u32::to_string));
    ctx.set_property("notes", notes)
}

fn houses(app: &mut App) {
    let house = Template::new("house").persistent().on(note).on_opened(|ctx, House| {
        let chest = ctx.spawn(Vec2::ONE, Chest::default())?;
        ctx.mint(chest, Goods::of("gem", 5).and(("sword", 1)), "furniture")?;
        ctx.after(Duration::from_hours(1), chest, Ring)
    });
    app.assets(csv(ASSETS)).template(house).instance_limits(LIMIT, 16).standbys(0).component::<Chest>();
    app.resource::<Log>().on(|ctx, chest, Ring| {
        ctx.get_mut::<Chest>(chest)?.rings += 1;
        ctx.mint(chest, ("gem", 1), "interest")
    });
    app.route("enter", |ctx, who, ByName { name }| Ok(instances::lead([ctx.character(who)?.id], name, House)));
    app.route("leave", |ctx, who, (): ()| ctx.lead_out(who));
    app.route("note", |_, _, note: Note| Ok(instances::send::<House, _>("2", note)));
}

/// The first two keep their regions.
fn street(count: u32) -> (TestWorld, Entity) {
    let mut world = TestWorld::new(houses);
    for id in 0..count {
        world.service_command("instance.spawn", "", json!({ "template": "house", "id": id.to_string() })).unwrap();
        world.advance(IDLE);
    }
    let ada = world.join("Ada");
    (world, ada)
}

fn show(world: &mut TestWorld, id: &str) -> serde_json::Value {
    world.service_command("instance.show", "", json!({ "id": id })).unwrap()
}

#[test]
fn a_world_has_more_houses_than_regions() {
    let (mut world, ada) = street(3 * LIMIT);
    let page = world.service_command("instance.list", "", json!({})).unwrap();
    assert_eq!((page["instances"].as_array().unwrap().len(), &page["regions"]), (12, &json!(3)));
    assert_eq!(show(&mut world, "7")["region"], 0);
    assert_eq!(world.supply("gem").held, 60);
    world.restart_after_each_tick(true);
    let [first, second] = [(); 2].map(|()| {
        world.act(ada, "enter", by("7")).unwrap();
        let chest = world.run(ada, |ctx| Ok(ctx.all::<Chest>()[0])).unwrap();
        let goods = world.goods(chest);
        world.act(ada, "leave", ()).unwrap();
        world.advance(IDLE);
        assert_eq!(world.region_of(chest), None);
        (chest, goods)
    });
    assert_eq!((first.1.count("gem"), &first), (5, &second));
}

#[test]
fn invariants_see_parked_houses() {
    let (mut world, ada) = street(3);
    world.act(ada, "note", Note { number: 1 }).unwrap();
    world.advance(IDLE);
    let counting = |app: &mut App| {
        app.plugin(houses).version(2).invariant("all is seen", |world| {
            ([world.all::<Chest>().count(), world.waiting::<Ring>().count(), world.resources::<Log>().count()]
                == [3, 3, 1])
            .or_refuse("no")
        });
    };
    world.upgrade(counting).unwrap();
    assert_eq!(world.instances().len(), 2);
    world.check_invariants().unwrap();
}

#[test]
fn messages_keep_their_order_at_every_moment_of_parking() {
    let (mut world, ada) = street(3);
    for (ticks, first) in (50..66).zip((0..).step_by(2)) {
        (0..ticks).for_each(|_| world.tick());
        let calls = [first, first + 1].map(|number| world.begin(ada, "note", Note { number: number % 10 }));
        calls.into_iter().for_each(|call| world.outcome(call).unwrap());
    }
    assert_eq!(
        show(&mut world, "2")["properties"]["notes"],
        Vec::from_iter((0..32).map(|it| (it % 10).to_string())).concat()
    );
}

#[test]
fn a_refund_finds_its_house_wherever_that_is() {
    #[derive(Message)]
    struct Gift;
    let game = |app: &mut App| _ = app.plugin(houses).instance_limits(3, 16).on(|_, _, Gift| refuse("no thanks"));
    for (upgrades, is_awake) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut world = TestWorld::with_behaviour(game, 1, 1, 6);
        let [ada, bob, cy, di] = ["Ada", "Bob", "Cy", "Di"].map(|name| world.join(name));
        let to = world.character_id(bob);
        world.leave(bob);
        world.act(di, "enter", by("first")).unwrap();
        world.act(ada, "enter", by("shop")).unwrap();
        world.run(ada, |ctx| (0..3).try_for_each(|_| ctx.spawn(Vec2::ONE, Chest::default()).map(drop))).unwrap();
        let chests = world.run(ada, |ctx| Ok(ctx.all::<Chest>())).unwrap();
        let chest = chests[0];
        world.run(chest, move |ctx| ctx.send(to, Gift.enclose(chest, Goods::of("gem", 2).and(("sword", 1))))).unwrap();
        let region = world.region_of(chest);
        world.act(ada, "leave", ()).unwrap();
        if upgrades {
            world.upgrade(game).unwrap();
        }
        world.advance(IDLE);
        if is_awake {
            world.act(cy, "enter", by("other")).unwrap();
            world.act(ada, "enter", by("shop")).unwrap();
        }
        assert_ne!(world.region_of(chest), region);
        world.restart_after_each_tick(true);
        world.join("Bob");
        world.advance(Duration::from_secs(1));
        assert_eq!((world.balance(chest, "gem"), world.balance(chest, "sword"), world.kept()), (5, 1, vec![]));
        assert_eq!(world.run(chest, |ctx| Ok(ctx.all::<Chest>())).unwrap(), chests);
    }
}

#[test]
fn a_visitor_does_not_wait_long_for_a_region() {
    let (mut world, ada) = street(4);
    let bob = world.join("Bob");
    world.limit_instance_regions(3);
    world.act(bob, "enter", by("3")).unwrap();
    let call = world.begin(ada, "enter", by("2"));
    world.advance(marchland::limits::INSTANCE_WAIT);
    refused(world.outcome(call), "no server had room");
    world.act(bob, "leave", ()).unwrap();
    world.advance(IDLE);
    assert_eq!(world.instance_of(ada), None);
    world.act(ada, "enter", by("2")).unwrap();
}

#[test]
fn timers_run_once_in_parked_houses() {
    let (mut world, ada) = street(8);
    world.leave(ada);
    world.advance(Duration::from_mins(59));
    assert!(!world.supply("gem").minted.contains_key("interest"));
    world.advance(Duration::from_mins(5));
    assert_eq!((world.supply("gem").minted["interest"], world.instances().len()), (8, 2));
}

#[test]
fn timers_pause_during_an_outage_in_parked_and_in_open_houses() {
    let (mut world, ada) = street(8);
    world.leave(ada);
    world.advance(Duration::from_mins(30));
    world.restart(Duration::from_hours(5));
    world.advance(Duration::from_mins(29));
    assert!(!world.supply("gem").minted.contains_key("interest"));
    world.advance(Duration::from_mins(5));
    assert_eq!(world.supply("gem").minted["interest"], 8);
}

#[test]
fn a_despawned_house_burns_its_goods_and_frees_its_name_at_once() {
    let (mut world, ada) = street(3);
    world.restart_after_each_tick(true);
    let old = world.service_command("instance.despawn", "", json!({ "id": "2" })).unwrap();
    world.act(ada, "enter", by("2")).unwrap();
    settle(&mut world);
    assert_ne!(show(&mut world, "2")["serial"], old["serial"]);
    assert_eq!((world.supply("sword").burned["instance closed"], world.supply("sword").held), (1, 3));
}

#[test]
fn each_patch_migrates_every_house_once() {
    let (mut world, ada) = street(6);
    for version in [2, 3] {
        let migrate =
            move |ctx: &mut Ctx| if ctx.instance().is_some() { note(ctx, Note { number: version }) } else { Ok(()) };
        world
            .upgrade(move |app: &mut App| _ = app.plugin(houses).version(version.into()).on_upgraded(migrate))
            .unwrap();
        world.advance(4 * IDLE);
    }
    world.act(ada, "enter", by("5")).unwrap();
    (0..6).for_each(|id| assert_eq!(show(&mut world, &id.to_string())["properties"]["notes"], "23"));
}

#[test]
fn a_migration_that_panics_in_a_parked_house_loses_nothing() {
    let (mut world, ada) = street(3);
    let migrate = |ctx: &mut Ctx| if ctx.instance().is_some_and(|it| it.id == "2") { panic!("a bug") } else { Ok(()) };
    world.allow_failures();
    world.upgrade(move |app: &mut App| _ = app.plugin(houses).version(2).on_upgraded(migrate)).unwrap();
    world.act(ada, "enter", by("2")).unwrap();
    assert_eq!(world.all::<Chest>().len(), 3);
}

#[test]
fn a_template_stays_while_one_of_its_houses_is_parked() {
    let (mut world, _) = street(4);
    let without = |app: &mut App| {
        app.assets(csv(ASSETS)).component::<Chest>().resource::<Log>().on(|_, _, Ring| Ok(()));
        app.template(Template::<Ring>::new("tent")).retire("House").retire("Note");
    };
    for id in ["0", "1", "2", "3"] {
        let refusal = world.upgrade(without).unwrap_err().to_string();
        assert!(refusal.contains("an instance of house is"), "{refusal}");
        world.service_command("instance.despawn", "", json!({ "id": id })).unwrap();
        world.advance(IDLE);
    }
    world.upgrade(without).unwrap();
}

#[test]
fn a_burst_of_spawns_needs_few_regions() {
    let mut world = TestWorld::new(houses);
    for id in 0..3 * LIMIT {
        world.service_command("instance.spawn", "", json!({ "template": "house", "id": id.to_string() })).unwrap();
        world.advance(Duration::from_millis(500));
    }
    assert_eq!((world.instances().len(), world.supply("gem").held), (2, 60));
}
