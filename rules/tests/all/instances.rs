//! Instances. Most cases are faults that other game servers have had.

use marchland::instances::{EntryRefused, InstanceChange, InstanceEvent, InstancePage, InstanceQuery, InstanceReady};
use marchland::json;
use marchland::limits::{INSTANCE_WAIT, SEAT_KEPT};
use marchland::prelude::*;

use crate::{Gold, Purse, SECOND, assert_contains, base};

#[derive(Message)]
struct Crypt {
    level: u32,
}

#[derive(Message)]
struct House;

#[derive(Component, Default)]
struct Boss {
    health: u32,
}

#[derive(Resource, Default)]
struct Chest {
    gold: u32,
}

#[derive(Message)]
struct Enter {
    id: String,
    with: Vec<CharacterId>,
}

/// What a service has heard of the instance with its key.
#[derive(Message, Default)]
struct Heard {
    changes: Vec<String>,
}

const EMPTY_FOR: Duration = Duration::from_secs(30);
const LIFETIME: Duration = Duration::from_secs(100);

fn crypt() -> Template<Crypt> {
    let open = |ctx: &mut Ctx<'_>, Crypt { level }| {
        (level != 13).or_refuse("this level is cursed")?;
        assert_ne!(level, 14, "planted");
        ctx.spawn(Vec2::ONE, Boss { health: level })?;
        ctx.set_property("boss", "alive")
    };
    let crypt = Template::new("crypt").open_ground(20.0).players_max(2).closes_when_empty(EMPTY_FOR).lifetime(LIFETIME);
    let crypt = crypt.check(|crypt: &Crypt| (crypt.level < 100).or_refuse("too deep")).on_opened(open);
    let crypt = crypt.on_ready(|ctx, who| ctx.get_mut::<Purse>(who).map(|purse| purse.gold += 1));
    crypt.on(|ctx, Gold { gold }| ctx.resource_mut::<Chest>().map(|chest| chest.gold += gold))
}

fn without_crypt(app: &mut App) {
    app.plugin(base).component::<Boss>().resource::<Chest>().standbys(1);
    app.template(Template::<House>::new("house").persistent());
    app.route("house", |ctx, who, (): ()| Ok(instances::lead([ctx.character(who)?.id], "home", House)));
    app.route("leave", |ctx, who, (): ()| ctx.lead_out(who)).route("close", |ctx, _, (): ()| ctx.close_instance());
    app.route("hoard", |ctx, _, Gold { gold }| {
        let chest = ctx.resource_mut::<Chest>()?;
        chest.gold += gold;
        Ok(Gold { gold: chest.gold })
    });
    app.route("list", |_, _, query: InstanceQuery| Ok(instances::list(query)));
    app.on_instance_event(|_: &mut ServiceCtx<'_>, heard: &mut Heard, InstanceEvent { change, .. }| {
        heard.changes.push(match change {
            InstanceChange::Joined { character } => format!("+{}", character.name),
            InstanceChange::Left { character } => format!("-{}", character.name),
            other => format!("{other:?}"),
        });
        Ok(())
    });
}

fn game(app: &mut App) {
    app.plugin(without_crypt).template(crypt());
    app.route("enter", |ctx, who, Enter { id, with }| {
        Ok(instances::lead(with.into_iter().chain([ctx.character(who)?.id]), id, Crypt { level: 5 }))
    });
    app.route("send", |_, _, gold: Gold| Ok(instances::send::<Crypt, _>("a", gold)));
}

fn enter(id: &str, with: &[u64]) -> Enter {
    Enter { id: id.into(), with: with.iter().copied().map(CharacterId).collect() }
}

/// Runs a case as it is, and again with a restart after every tick. Ada, Bob and Cy are the characters 1 to 3.
fn case(run: impl Fn(&mut TestWorld, [Entity; 3])) {
    for restarts in [false, true] {
        let mut world = TestWorld::with_grid(game, 2, 1);
        let players = ["Ada", "Bob", "Cy"].map(|name| world.join(name));
        players.iter().zip([30.0, 290.0, 100.0]).for_each(|(who, x)| world.place(*who, Vec2::splat(x)));
        world.restart_after_each_tick(restarts);
        run(&mut world, players);
    }
}

fn serial(world: &mut TestWorld, who: Entity) -> Option<u64> {
    world.instance_of(who).map(|instance| instance.serial)
}

fn page(world: &mut TestWorld) -> (usize, u64, u64) {
    let page = world.service_command("instance.list", "", json!({})).unwrap();
    (page["instances"].as_array().unwrap().len(), page["regions"].as_u64().unwrap(), page["standbys"].as_u64().unwrap())
}

#[test]
fn a_party_from_two_regions_meets_with_all_that_it_holds_and_returns_to_where_it_was() {
    case(|world, [ada, bob, cy]| {
        let item = world.run(ada, move |ctx| ctx.create_item(ada, 1, "")).unwrap();
        world.act(ada, "enter", enter("a", &[2])).unwrap();
        world.act(cy, "enter", enter("b", &[])).unwrap();
        assert_eq!([ada, bob, cy].map(|who| serial(world, who)), [Some(1), Some(1), Some(2)]);
        assert_eq!(world.position(bob), Vec2::splat(10.0));
        assert_eq!(world.run(ada, move |ctx| Ok(ctx.items(ada)?[0].item)), Ok(item));
        world.act(ada, "leave", ()).unwrap();
        assert_eq!((serial(world, ada), world.position(ada)), (None, Vec2::splat(30.0)));
        assert_eq!(world.act(ada, "leave", ()).unwrap_err(), "you are not in an instance");
        world.act(bob, "close", ()).unwrap();
        assert_eq!((serial(world, bob), world.position(bob)), (None, Vec2::splat(290.0)));
        let mut heard = world.state::<Heard>("a").changes;
        heard[1..3].sort();
        assert_eq!(heard, ["Ready", "+Ada", "+Bob", "-Ada", "-Bob", "Closed"]);
    });
}

#[test]
fn signing_out_inside_stores_the_character_at_its_entry_and_never_in_the_next_instance() {
    case(|world, [ada, bob, _]| {
        world.act(ada, "enter", enter("a", &[])).unwrap();
        let region = world.instance_of(ada).unwrap().region;
        world.leave(ada);
        world.service_command("instance.despawn", "", json!({ "id": "a" })).unwrap();
        world.advance(SECOND);
        world.act(bob, "enter", enter("b", &[])).unwrap();
        assert_eq!(world.instance_of(bob).unwrap().region, region);
        world.join("Ada");
        assert_eq!((serial(world, ada), world.position(ada)), (None, Vec2::splat(30.0)));
        assert_eq!(world.state::<Heard>("b").changes, ["Ready", "+Bob"]);
    });
}

#[test]
fn nothing_of_one_instance_is_left_for_the_next_in_its_region() {
    case(|world, [ada, ..]| {
        world.act(ada, "enter", enter("a", &[])).unwrap();
        let first = world.instance_of(ada).unwrap();
        world.act(ada, "hoard", Gold { gold: 7 }).unwrap();
        world.act(ada, "close", ()).unwrap();
        assert_eq!(serial(world, ada), None);
        world.act(ada, "house", ()).unwrap();
        let second = world.instance_of(ada).unwrap();
        assert_eq!((second.region, second.serial, second.properties.len()), (first.region, 2, 0));
        assert_eq!((world.all::<Boss>(), world.call(ada, "hoard", Gold { gold: 0 })), (vec![], Ok(Gold { gold: 0 })));
    });
}

#[test]
fn racing_entries_never_exceed_the_limit_and_a_group_enters_whole_or_not_at_all() {
    case(|world, players| {
        let calls = players.map(|who| world.begin(who, "enter", enter("a", &[])));
        let refusals: Vec<_> = calls.into_iter().filter_map(|call| world.outcome(call).err()).collect();
        assert_eq!(refusals, ["the instance is full: it has room for 2 players"]);
        assert_eq!(players.iter().filter_map(|who| serial(world, *who)).count(), 2);

        let [ada, bob, cy] = players;
        world.act(ada, "enter", enter("b", &[])).unwrap();
        let before = [bob, cy].map(|who| serial(world, who));
        assert_contains(world.act(bob, "enter", enter("b", &[3])).unwrap_err(), "is full");
        assert_eq!([bob, cy].map(|who| serial(world, who)), before);
        assert_eq!([bob, cy].map(|who| world.events::<EntryRefused>(who).len()), [0, 1]);
    });
}

#[test]
fn the_seat_of_a_member_who_never_arrives_is_free_again_later() {
    let mut world = TestWorld::new(game);
    let [ada, bob, cy] = ["Ada", "Bob", "Cy"].map(|name| world.join(name));
    world.leave(bob);
    world.act(ada, "enter", enter("a", &[2])).unwrap();
    assert_contains(world.act(cy, "enter", enter("a", &[])).unwrap_err(), "is full");
    world.advance(SEAT_KEPT);
    world.join("Bob");
    world.act(cy, "enter", enter("a", &[])).unwrap();
    assert_eq!([ada, bob, cy].map(|who| serial(&mut world, who)), [Some(1), None, Some(1)]);
}

#[test]
fn a_despawn_at_any_moment_of_an_entry_leaves_everyone_in_the_world_and_nothing_open() {
    for ticks in 0..10 {
        let mut world = TestWorld::new(game);
        let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
        let entry = world.begin(ada, "enter", enter("a", &[2]));
        (0..=ticks).for_each(|_| world.tick());
        world.service_command("instance.despawn", "", json!({ "id": "a" })).unwrap();
        world.outcome(entry).unwrap();
        // The same region, for another character.
        world.service_command("instance.spawn", "", json!({ "template": "house" })).unwrap();
        world.advance(SECOND);
        assert_eq!(
            [ada, bob].map(|who| (serial(&mut world, who), world.position(who))),
            [(None, Vec2::splat(160.0)); 2]
        );
        assert_eq!(world.instances().iter().map(|it| (&*it.template, it.players)).collect::<Vec<_>>(), [("house", 0)]);
    }
}

#[test]
fn an_entry_that_meets_a_closing_instance_opens_a_new_one() {
    case(|world, [ada, bob, _]| {
        world.act(ada, "enter", enter("a", &[])).unwrap();
        assert_eq!(serial(world, ada), Some(1));
        let calls = [world.begin(bob, "enter", enter("a", &[])), world.begin(ada, "close", ())];
        calls.into_iter().for_each(|call| world.outcome(call).unwrap());
        assert_eq!([ada, bob].map(|who| serial(world, who)), [None, Some(2)]);
    });
}

#[test]
fn a_character_goes_from_one_instance_to_another_and_keeps_its_first_way_back() {
    case(|world, [ada, ..]| {
        for (id, expected) in [("a", 1), ("a", 1), ("b", 2)] {
            world.act(ada, "enter", enter(id, &[])).unwrap();
            assert_eq!(serial(world, ada), Some(expected));
        }
        assert_eq!(
            world.act(ada, "instance.ready", InstanceReady { serial: 1 }).unwrap_err(),
            "you are not in this instance"
        );
        (0..2).for_each(|_| world.act(ada, "instance.ready", InstanceReady { serial: 2 }).unwrap());
        world.redraw(1, 1);
        world.act(ada, "leave", ()).unwrap();
        assert_eq!(
            (serial(world, ada), world.position(ada), world.get::<Purse>(ada).gold),
            (None, Vec2::splat(30.0), 1)
        );
        assert_eq!(world.state::<Heard>("a").changes, ["Ready", "+Ada", "-Ada"]);
    });
}

#[test]
#[ignore = "runs in .ci/run"]
fn instances_close_when_empty_or_old_unless_they_persist() {
    let mut world = TestWorld::new(game);
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    world.act(ada, "enter", enter("a", &[])).unwrap();
    world.act(bob, "house", ()).unwrap();
    assert!(serial(&mut world, bob).is_some());
    world.act(bob, "hoard", Gold { gold: 7 }).unwrap();
    world.leave(bob);
    world
        .service_command("instance.spawn", "", json!({ "template": "crypt", "parameters": { "level": "1" } }))
        .unwrap();
    world.advance(EMPTY_FOR - SECOND);
    assert_eq!(page(&mut world).0, 3);
    world.advance(2 * SECOND);
    assert_eq!(page(&mut world).0, 2, "nobody came");
    world.advance(LIFETIME - EMPTY_FOR);
    assert_eq!((serial(&mut world, ada), page(&mut world)), (None, (1, 4, 3)));
    world.leave(ada);
    world.advance(Duration::from_hours(48));
    world.join("Bob");
    world.act(bob, "house", ()).unwrap();
    assert_eq!(serial(&mut world, bob), Some(2));
    assert_eq!(world.call(bob, "hoard", Gold { gold: 0 }), Ok(Gold { gold: 7 }));
}

#[test]
fn a_sleeping_instance_wakes_to_close() {
    let mut world = TestWorld::new(game);
    world
        .service_command("instance.spawn", "", json!({ "template": "crypt", "parameters": { "level": "1" } }))
        .unwrap();
    world.restart(5 * SECOND);
    world.advance(EMPTY_FOR - 4 * SECOND);
    assert_eq!(world.instances(), []);
}

#[test]
fn bad_requests_are_refused_by_name_and_leak_nothing() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(game).instance_limits(2, 1));
    let mut spawn = |arguments| world.service_command("instance.spawn", "", arguments).unwrap_err();
    let level = |level: &str| json!({ "template": "crypt", "parameters": { "level": level } });
    assert_eq!(spawn(json!({ "template": "cript" })), "there is no template \"cript\"; the game has crypt, house");
    assert_contains(spawn(json!({ "template": "crypt" })), "`level`: missing");
    assert_contains(spawn(json!({ "template": "house", "parameters": { "rooms": "2" } })), "`rooms`: unknown field");
    assert_contains(spawn(json!({ "template": "house", "id": "x".repeat(65) })), "the limit is 64");
    assert_contains(spawn(json!({ "template": "house", "id": "a\nb" })), "control characters");
    assert_contains(spawn(level("deep")), "`level`: expected");
    assert_eq!(spawn(level("100")), "too deep");
    assert_eq!(spawn(level("13")), "this level is cursed");
    world.advance(SECOND);
    assert_eq!(page(&mut world), (0, 2, 2));

    let [ada, bob, cy] = ["Ada", "Bob", "Cy"].map(|name| world.join(name));
    assert_eq!(world.act(ada, "enter", enter("a", &[2, 3])).unwrap_err(), "there is room for only 2 players");
    world.act(ada, "enter", enter("a", &[])).unwrap();
    assert_eq!(world.act(ada, "enter", enter("b", &[])).unwrap_err(), "a character can have at most 1 instances open");
    world.act(bob, "enter", enter("b", &[])).unwrap();
    assert_eq!(world.act(cy, "house", ()).unwrap_err(), "the world has reached its limit of 2 instances");
    assert!(serial(&mut world, ada).is_some());
    world.act(ada, "close", ()).unwrap();
    assert_eq!(serial(&mut world, ada), None);
    world.act(ada, "house", ()).unwrap();
}

#[test]
fn a_panic_while_opening_fails_only_that_instance() {
    let mut world = TestWorld::new(game);
    let arguments = json!({ "template": "crypt", "parameters": { "level": "14" } });
    assert_contains(crate::panic_of(|| drop(world.service_command("instance.spawn", "", arguments))), "panicked");
    world.advance(SECOND);
    assert_eq!(page(&mut world), (0, 2, 2));
}

#[test]
fn without_capacity_a_request_waits_for_a_region_and_is_refused_in_the_end() {
    let mut world = TestWorld::new(game);
    world.limit_instance_regions(1);
    let [ada, bob, cy] = ["Ada", "Bob", "Cy"].map(|name| world.join(name));
    world.act(ada, "enter", enter("a", &[])).unwrap();
    let waiting = [bob, cy].map(|who| world.begin(who, "enter", enter("b", &[])));
    world.advance(INSTANCE_WAIT / 2);
    world.act(ada, "close", ()).unwrap();
    waiting.into_iter().for_each(|call| world.outcome(call).unwrap());
    assert_eq!([ada, bob, cy].map(|who| serial(&mut world, who)), [None, Some(2), Some(2)]);
    assert_eq!(world.act(ada, "house", ()).unwrap_err(), "no server had room for another instance in time");
    assert_eq!(page(&mut world), (1, 1, 0));
}

#[test]
#[ignore = "runs in .ci/run"]
fn lists_filter_by_properties_and_come_in_pages() {
    let mut world = TestWorld::new(game);
    let ada = world.join("Ada");
    for number in 0..150 {
        let id = format!("{number:064}");
        world.service_command("instance.spawn", "", json!({ "template": "house", "id": id })).unwrap();
    }
    world.act(ada, "enter", enter(&format!("{:064}", 0), &[])).unwrap();
    world.advance(SECOND);
    let mut list = |template: Option<&str>, filter: &[(&str, &str)]| {
        let filter = filter.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let (mut query, mut pages) =
            (InstanceQuery { template: template.map(Into::into), filter, after: None }, Vec::new());
        while pages.is_empty() || query.after.is_some() {
            let page: InstancePage = world.call(ada, "list", query.clone()).unwrap();
            pages.push(page.instances.len());
            query.after = page.next;
        }
        pages
    };
    let pages = list(None, &[]);
    assert!(pages.len() > 1 && pages.iter().sum::<usize>() == 151, "{pages:?}");
    assert_eq!(list(Some("crypt"), &[]), [1]);
    assert_eq!(list(None, &[("boss", "alive"), ("level", "5"), ("players", "1"), ("state", "open")]), [1]);
    assert_eq!(list(Some("house"), &[("boss", "alive")]), [0]);
    let ambiguous = world.service_command("instance.show", "", json!({ "id": format!("{:064}", 0) }));
    assert_contains(ambiguous.unwrap_err(), "name the template");
}

#[test]
fn a_message_reaches_an_open_instance_once() {
    case(|world, [ada, bob, _]| {
        assert_contains(world.act(bob, "send", Gold { gold: 1 }).unwrap_err(), "there is no instance \"a\"");
        world.act(ada, "enter", enter("a", &[])).unwrap();
        world.act(bob, "send", Gold { gold: 3 }).unwrap();
        assert_eq!(world.call(ada, "hoard", Gold { gold: 0 }), Ok(Gold { gold: 3 }));
    });
}

#[test]
fn an_upgrade_keeps_a_fight_going_and_cannot_remove_its_template() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(base).component::<Boss>().resource::<Chest>());
    let ada = world.join("Ada");
    world.upgrade(game).unwrap();
    assert_eq!(page(&mut world), (0, 1, 1));
    world.act(ada, "enter", enter("a", &[])).unwrap();
    assert_eq!(serial(&mut world, ada), Some(1));
    let boss = world.all::<Boss>()[0];
    world.insert(boss, Boss { health: 2 });
    let retired = |app: &mut App| _ = app.plugin(without_crypt).retire("Crypt").retire("Gold");
    assert_contains(world.upgrade(retired).unwrap_err(), "an instance of crypt is open");
    world.upgrade(|app: &mut App| _ = app.plugin(game).version(2)).unwrap();
    assert_eq!((serial(&mut world, ada), world.get::<Boss>(boss).health), (Some(1), 2));
    world.act(ada, "close", ()).unwrap();
    assert_eq!(serial(&mut world, ada), None);
    world.upgrade(retired).unwrap();
}

#[test]
fn templates_need_their_own_names_and_types() {
    let mut app = App::new("test");
    app.template(crypt())
        .template(Template::<Crypt>::new("tomb"))
        .template(Template::<House>::new("House").players_max(0));
    let errors = app.build().err().unwrap();
    ["`crypt` and `tomb`", "`House` is not a valid name", "not 0"]
        .iter()
        .for_each(|part| assert_contains(&errors, part));
}
