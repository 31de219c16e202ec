//! A game master sees who has changed a cell, and reverts one player's edits.

use serde_json::Value as Json;

use super::instances::{leave, open_homes, visit};
use super::patches::Named;
use super::*;

const FIELD: IVec2 = cell(30, 30);
const DAY: Duration = Duration::from_hours(24);

#[derive(Component)]
struct Bomb;

#[derive(Message)]
struct Explode;

fn fill(ctx: &mut Ctx, cells: IRect, kind: u32) -> Result {
    cells.iter().try_for_each(|at| ctx.set_cell("ground", at, ground(kind)))
}

/// Turns its cell into rock, and sets off the bomb on the next cell.
fn explode(ctx: &mut Ctx, bomb: Entity, _: Explode) -> Result {
    let at = ctx.cell_at(ctx.position(bomb)?)?;
    ctx.despawn(bomb)?;
    fill(ctx, at.into(), ROCK)?;
    ctx.occupant(at + IVec2::X)?.map_or(Ok(()), |next| ctx.send(next, Explode))
}

fn place_bomb(ctx: &mut Ctx, at: IVec2) -> Result<Entity> {
    let bomb = ctx.spawn(ctx.cell_center(at)?, Bomb)?;
    ctx.occupy(bomb, at, false).map(|()| bomb)
}

fn tools(app: &mut App) {
    app.component::<Bomb>().on(explode);
    app.route("paint", |ctx, _, order: Paint| paint(ctx, order));
    app.route("sow", |ctx, _, cells: IRect| fill(ctx, cells, WHEAT));
    app.route("flood", |ctx, _, Paint { cell, kind }: Paint| fill(ctx, IRect::new(cell, IVec2::splat(64)), kind));
    app.route("store_bomb", |ctx, _, at: IVec2| place_bomb(ctx, at).map(drop));
    app.route("light_bomb", |ctx, _, at: IVec2| {
        let bomb = place_bomb(ctx, at)?;
        ctx.after(SECOND, bomb, Explode)
    });
    app.route("push", |ctx, _, at: IVec2| {
        let occupant = ctx.occupant(at)?.or_refuse("nothing is there")?;
        ctx.occupy(occupant, at + cell(10, 0), true)
    });
}

fn griefable(app: &mut App) {
    app.plugin(game).plugin(tools);
}

fn start(game: impl Plugin) -> (TestWorld, Entity, Entity) {
    let mut world = TestWorld::new(game);
    let [ada, bob] = ["Ada", "Bob"].map(|name| builder(&mut world, name, [20.0, 20.0]));
    (world, ada, bob)
}

fn set(world: &mut TestWorld, who: Entity, at: IVec2, kind: u32) {
    world.act(who, "paint", Paint { cell: at, kind }).unwrap();
}

fn point(at: IVec2) -> Json {
    json!({ "x": at.x, "y": at.y })
}

fn area(position: IVec2, size: IVec2) -> Json {
    json!({ "area": { "position": point(position), "size": point(size) } })
}

fn everywhere() -> Json {
    area(IVec2::ZERO, IVec2::MAX)
}

#[track_caller]
fn ask(world: &mut TestWorld, command: &str, key: &str, arguments: Json) -> Json {
    world.advance(SECOND / 4);
    world.service_command(command, key, arguments).unwrap()
}

/// The counts of a report, such as `2 Restored`.
fn counts(report: &Json) -> Vec<String> {
    let tallies = report["outcomes"].as_array().unwrap().iter();
    let mut counts = Vec::from_iter(tallies.map(|it| format!("{} {}", it["count"], it["outcome"].as_str().unwrap())));
    counts.sort();
    counts
}

#[track_caller]
fn revert(world: &mut TestWorld, name: &str, arguments: Json) -> Vec<String> {
    counts(&ask(world, "cells.revert", name, arguments))
}

/// One field of each edit of a cell.
#[track_caller]
fn history(world: &mut TestWorld, at: IVec2, field: &str) -> Vec<Json> {
    let page = ask(world, "cells.history", "", json!({ "cell": point(at) }));
    page["edits"].as_array().unwrap().iter().map(|edit| edit[field].clone()).collect()
}

#[test]
fn a_revert_has_a_preview_and_leaves_later_work_alone() {
    let (mut world, ada, bob) = start(griefable);
    let cells = [0, 1, 2, 3, 4, 5].map(|x| FIELD + cell(x, 0));
    let [own, twice, overwritten, regrown, built_on, between] = cells;
    set(&mut world, bob, own, WHEAT);
    cells.into_iter().for_each(|at| set(&mut world, ada, at, WALL));
    set(&mut world, ada, twice, ROCK);
    set(&mut world, bob, overwritten, WHEAT);
    set(&mut world, bob, overwritten, WALL);
    world.set_cell("ground", regrown, ground(WHEAT));
    world.act(bob, "store_bomb", built_on).unwrap();
    world.set_cell("ground", between, ground(WHEAT));
    set(&mut world, ada, between, ROCK);
    let kinds = |world: &mut TestWorld| cells.map(|at| kind(world, at));

    let preview = ask(&mut world, "cells.preview", "Ada", everywhere());
    assert_eq!(counts(&preview), ["3 Restored", "4 ChangedLater"]);
    assert_eq!(kinds(&mut world), [WALL, ROCK, WALL, WHEAT, WALL, ROCK]);
    assert_eq!(ask(&mut world, "cells.revert", "Ada", everywhere()), preview);
    assert_eq!(kinds(&mut world), [WHEAT, GRASS, WALL, WHEAT, WALL, WHEAT]);

    assert_eq!(history(&mut world, own, "name"), ["Ada", "Ada", "Bob"]);
    assert_eq!(history(&mut world, own, "is_revert"), [true, false, false]);
    assert_eq!(history(&mut world, own, "before")[0], json!({ "kind": WALL, "ore": 0 }).to_string());
    assert_eq!(revert(&mut world, "Ada", everywhere()), ["4 ChangedLater"]);
    assert_eq!(kinds(&mut world), [WHEAT, GRASS, WALL, WHEAT, WALL, WHEAT]);

    // Edits that were undone no longer protect their cells.
    assert_eq!(revert(&mut world, "Bob", everywhere()), ["1 Removed", "1 Restored"]);
    assert_eq!(revert(&mut world, "Ada", area(built_on, IVec2::ONE)), ["1 Restored"]);
    assert_eq!([own, built_on].map(|at| kind(&mut world, at)), [GRASS; 2]);
}

#[test]
fn a_cell_that_the_game_or_an_erased_player_has_changed_and_changed_back_is_left_alone() {
    let (mut world, ada, bob) = start(griefable);
    let cells = [0, 1, 2, 3].map(|x| FIELD + cell(x, 0));
    let [by_game, by_bob, by_both, untouched] = cells;
    cells.into_iter().for_each(|at| set(&mut world, ada, at, WALL));
    for kind in [WHEAT, WALL] {
        [by_game, by_both].into_iter().for_each(|at| world.set_cell("ground", at, ground(kind)));
        set(&mut world, bob, by_bob, kind);
    }
    set(&mut world, bob, by_both, ROCK);
    assert_eq!(revert(&mut world, "Bob", area(by_both, IVec2::ONE)), ["1 Restored"]);
    world.advance(SECOND);
    world.erase(bob);
    world.restart(SECOND);
    assert_eq!(revert(&mut world, "Ada", everywhere()), ["1 Restored", "3 ChangedLater"]);
    assert_eq!(cells.map(|at| kind(&mut world, at)), [WALL, WALL, WALL, GRASS]);
    assert_eq!([by_game, by_bob].map(|at| history(&mut world, at, "name")), [["Ada"]; 2]);

    set(&mut world, ada, untouched, WALL);
    world.advance(SECOND);
    let rows = |world: &mut TestWorld| world.stored_records().values().map(BTreeMap::len).sum::<usize>();
    world.set_cell("ground", untouched, ground(WHEAT));
    world.advance(SECOND);
    let before = rows(&mut world);
    (4..20).for_each(|kind| world.set_cell("ground", untouched, ground(kind)));
    world.advance(SECOND);
    assert_eq!(rows(&mut world), before, "only the game's first change after a player's is recorded");
}

#[test]
fn a_revert_keeps_to_its_area_and_period() {
    let (mut world, ada, _) = start(griefable);
    let [early, inside, late, outside] = [0, 1, 2, 3].map(|x| FIELD + cell(x, 0));
    [early, inside].into_iter().for_each(|at| set(&mut world, ada, at, WHEAT));
    world.advance(SECOND);
    let mut arguments = area(early, cell(3, 1));
    arguments["from"] = json!(world.now().unix_ms());
    [inside, outside].into_iter().for_each(|at| set(&mut world, ada, at, WALL));
    arguments["until"] = json!(world.now().unix_ms());
    world.advance(SECOND);
    [inside, late].into_iter().for_each(|at| set(&mut world, ada, at, ROCK));
    assert_eq!(revert(&mut world, "Ada", arguments), ["1 Restored"]);
    assert_eq!([early, inside, late, outside].map(|at| kind(&mut world, at)), [WHEAT, WHEAT, ROCK, WALL]);

    let mistakes = [
        ("area", area(FIELD, cell(0, 5))["area"].clone(), "the area has no cells"),
        ("from", json!(2), "ends before it starts"),
        ("map", json!("cave"), "there is no map \"cave\""),
        ("instance", json!("1"), "the template of the instance"),
    ];
    for (field, value, cause) in mistakes {
        let mut arguments = everywhere();
        arguments["until"] = json!(1);
        arguments[field] = value;
        assert_contains(world.service_command("cells.revert", "Ada", arguments).unwrap_err(), cause);
    }
    assert_contains(world.service_command("cells.revert", "Eve", everywhere()).unwrap_err(), "no character");
    assert!(revert(&mut world, "Ada", area(IVec2::MAX, cell(9, 9))).is_empty());
}

#[test]
fn an_explosion_is_credited_to_the_player_who_has_started_it() {
    let mut world = TestWorld::with_grid(griefable, 2, 1);
    let ada = builder(&mut world, "Ada", [150.0, 50.0]);
    let bob = builder(&mut world, "Bob", [170.0, 50.0]);
    let [lit, stored] = [cell(159, 60), cell(160, 60)];
    world.act(bob, "store_bomb", stored).unwrap();
    world.act(ada, "light_bomb", lit).unwrap();
    world.leave(ada);
    world.advance(2 * SECOND);
    assert_eq!([lit, stored].map(|at| kind(&mut world, at)), [ROCK; 2]);
    assert_eq!(history(&mut world, stored, "name"), ["Ada", "Bob", "Ada"]);
    assert_eq!(history(&mut world, stored, "layer"), ["(entity)", "(entity)", "ground"]);
    assert_eq!(revert(&mut world, "Ada", everywhere()), ["1 NotPutBack", "2 Restored"]);
    assert_eq!([lit, stored].map(|at| kind(&mut world, at)), [GRASS; 2]);
}

#[test]
fn a_player_is_credited_with_its_letters_and_with_its_timers_on_the_entities_of_others() {
    let (mut world, ada, bob) = start(|app: &mut App| {
        app.plugin(griefable).route("provoke", |ctx, _, ()| {
            ctx.send("Bob", Paint { cell: FIELD + 1, kind: WALL })?;
            let bomb = ctx.occupant(FIELD)?.or_refuse("there is no bomb")?;
            ctx.after(SECOND, bomb, Explode)
        });
    });
    world.act(bob, "store_bomb", FIELD).unwrap();
    world.act(ada, "provoke", ()).unwrap();
    world.restart(SECOND);
    world.advance(2 * SECOND);
    assert_eq!([FIELD, FIELD + 1].map(|at| kind(&mut world, at)), [ROCK, WALL]);
    assert_eq!(revert(&mut world, "Ada", everywhere()), ["1 NotPutBack", "2 Restored"]);
    assert_eq!([FIELD, FIELD + 1].map(|at| kind(&mut world, at)), [GRASS; 2]);
}

#[test]
fn placed_entities_are_removed_unless_they_hold_goods_and_no_goods_move() {
    let (mut world, ada, bob) = start(griefable);
    let [empty, filled, pushed] = [cell(30, 30), cell(40, 30), cell(50, 30)];
    for (who, corner) in [(ada, empty), (ada, filled), (bob, pushed)] {
        world.act(who, "house", corner).unwrap();
    }
    let [chest, foreign] = [filled, pushed].map(|at| world.occupant(at).unwrap().unwrap());
    world.mint(chest, ("stone", 3));
    world.act(ada, "push", pushed).unwrap();

    // The area has only a corner of the first house.
    let arguments = area(cell(33, 33), cell(1, 1));
    assert_eq!(counts(&ask(&mut world, "cells.preview", "Ada", arguments.clone())), ["1 Removed"]);
    assert_eq!(world.all::<House>().len(), 3);
    assert_eq!(revert(&mut world, "Ada", arguments), ["1 Removed"]);
    let report = ask(&mut world, "cells.revert", "Ada", everywhere());
    assert_eq!(counts(&report), ["1 HoldsGoods", "2 NotPutBack"]);
    let kept = report["outcomes"].as_array().unwrap().iter().find(|it| it["outcome"] == "HoldsGoods").unwrap();
    assert_eq!(kept["first"], json!([{ "cell": point(filled), "layer": "(entity)", "entity": chest.to_string() }]));
    assert_eq!(world.all::<House>(), [chest, foreign]);
    assert_eq!([ada, chest].map(|who| world.balance(who, "stone")), [90, 3]);
}

#[test]
fn a_revert_crosses_borders_in_small_steps_and_survives_restarts() {
    let mut world = TestWorld::with_grid(griefable, 2, 2);
    let ada = builder(&mut world, "Ada", [150.0, 150.0]);
    let field = IRect::around(cell(160, 160), 10);
    world.act(ada, "sow", field).unwrap();
    world.act(ada, "house", cell(158, 158)).unwrap();
    // It has more edits than a page.
    (0..100).for_each(|step| _ = world.begin(ada, "paint", Paint { cell: cell(151, 151), kind: 4 + step }));
    world.settle();
    world.redraw(1, 2);
    let first = ask(&mut world, "cells.history", "", json!({ "cell": point(cell(151, 151)) }));
    let second =
        ask(&mut world, "cells.history", "", json!({ "cell": point(cell(151, 151)), "before": first["next"] }));
    assert_eq!(first["edits"][49]["before"], second["edits"][0]["after"]);

    world.restart_after_each_tick(true);
    assert_eq!(revert(&mut world, "Ada", everywhere()), ["1 Removed", "441 Restored"]);
    world.restart_after_each_tick(false);
    assert!(field.iter().all(|at| kind(&mut world, at) == GRASS));
    assert_eq!(world.occupant(cell(161, 161)), Ok(None));
    let [north, south] = [cell(150, 150), cell(150, 159)].map(|at| history(&mut world, at, "time")[0].clone());
    assert!(north.as_u64() < south.as_u64(), "one region has undone both in one tick");
}

#[test]
fn a_revert_wakes_a_parked_instance_and_changes_no_other_map() {
    let (mut world, ada, _) = start(|app: &mut App| _ = app.plugin(griefable).plugin(open_homes));
    set(&mut world, ada, FIELD, WALL);
    visit(&mut world, ada, "first");
    set(&mut world, ada, FIELD, WALL);
    assert!(leave(&mut world, ada));
    let mut arguments = everywhere();
    arguments["map"] = json!("home");
    arguments["instance"] = json!("first");
    assert_eq!(revert(&mut world, "Ada", arguments), ["1 Restored"]);
    assert_eq!(kind(&mut world, FIELD), WALL);
    visit(&mut world, ada, "first");
    assert_eq!(world.cell_seen_by(ada, "ground", FIELD), Some(ground(GRASS)));
}

#[test]
fn a_further_map_has_a_history_of_its_own() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(griefable).maps([setup::quarry("cave.tmx", 4.0)]));
    let ada = world.join("Ada");
    crate::maps::travel(&mut world, ada, "cave", None);
    let at = cell(3, 1);
    set(&mut world, ada, at, WHEAT);
    assert!(history(&mut world, at, "name").is_empty());
    let page = ask(&mut world, "cells.history", "", json!({ "cell": point(at), "map": "cave" }));
    assert_eq!(page["edits"][0]["name"], "Ada");
    let mut arguments = everywhere();
    arguments["map"] = json!("cave");
    assert_eq!(revert(&mut world, "Ada", arguments), ["1 Restored"]);
    assert_eq!(world.cell_seen_by(ada, "ground", at), Some(ground(GRASS)));
}

#[test]
fn earlier_values_are_read_through_migrations() {
    let (mut world, ada, _) = start(griefable);
    let [before_patch, across_patch] = [cell(30, 10), cell(31, 10)];
    [before_patch, across_patch].into_iter().for_each(|at| set(&mut world, ada, at, GRASS));
    let patched = |app: &mut App| {
        app.plugin(routes).plugin(tools).layer::<Named>("ground");
        app.route("name", |ctx, _, at: IVec2| ctx.set_cell("ground", at, Named { name: "pit".into() }));
    };
    world.publish(patched).unwrap();
    world.act(ada, "name", across_patch).unwrap();
    assert_eq!(history(&mut world, before_patch, "before"), [r#"{"name":"kind 1*******"}"#]);
    assert_eq!(revert(&mut world, "Ada", everywhere()), ["2 Restored"]);
    for at in [before_patch, across_patch] {
        assert_eq!(world.cell::<Named>("ground", at).name, "kind 1*******");
    }
}

#[test]
fn edits_are_exported_erased_and_deleted_when_they_expire() {
    let (mut world, ada, bob) = start(|app: &mut App| _ = app.plugin(griefable).keep_cell_history_for(2 * DAY));
    // They are in two blocks, and fill more batches than one handler deletes.
    world.act(ada, "sow", IRect::new(FIELD, cell(40, 20))).unwrap();
    set(&mut world, bob, FIELD, WALL);
    world.settle();
    let exported = |world: &mut TestWorld, who| {
        let parts = world.export(who).into_iter().filter(|part| part["service"] == "cell_history");
        Vec::from_iter(parts.flat_map(|part| part["data"]["edits"].as_array().unwrap().clone()))
    };
    let cells = Vec::from_iter(exported(&mut world, ada).iter().map(|edit| edit["cell"].to_string()));
    assert_eq!((cells.len(), BTreeSet::from_iter(&cells).len()), (800, 800));
    // The field `ore` stays on the server.
    let edit = exported(&mut world, bob).remove(0);
    assert_eq!([&edit["before"], &edit["after"]], [&json!({ "kind": WHEAT }), &json!({ "kind": WALL })]);

    world.erase(ada);
    world.advance(SECOND);
    assert_eq!(history(&mut world, FIELD, "name"), ["Bob"]);
    assert!(history(&mut world, FIELD + cell(33, 19), "name").is_empty());

    world.restart(DAY);
    set(&mut world, bob, FIELD, ROCK);
    assert_eq!(history(&mut world, FIELD, "name").len(), 2);
    world.restart(DAY + SECOND);
    assert_eq!(history(&mut world, FIELD, "name").len(), 1);
    for left in [1, 0] {
        world.restart(DAY / 2 + DAY / 10);
        world.advance(SECOND);
        assert_eq!(exported(&mut world, bob).len(), left);
    }
    let service = marchland::code_of("MarchlandCellHistory").to_be_bytes();
    let keys = world.stored_records().values().flat_map(BTreeMap::keys);
    assert_eq!(keys.filter(|key| key.windows(4).any(|part| part == service)).count(), 0);
}

#[test]
fn an_export_has_no_value_of_a_layer_that_a_patch_has_removed() {
    let (mut world, ada, _) = start(griefable);
    world.set_cell("ground", FIELD, Ground { kind: ROCK, ore: 77 });
    set(&mut world, ada, FIELD, WALL);
    world.settle();
    world.publish(|app: &mut App| _ = app.plugin(routes).plugin(tools).retire("ground")).unwrap();
    let part = world.export(ada).into_iter().find(|part| part["service"] == "cell_history").unwrap();
    let edit = &part["data"]["edits"][0];
    assert_eq!(json!([edit["layer"], edit["before"], edit["after"]]), json!(["ground", null, null]));
}

#[test]
fn a_template_without_an_instance_is_not_called_an_unknown_map() {
    let (mut world, ..) = start(|app: &mut App| _ = app.plugin(griefable).plugin(open_homes));
    let refusal = world.service_command("cells.history", "", json!({ "cell": point(FIELD), "map": "home" }));
    assert_contains(refusal.unwrap_err(), "home is a template, so give the id of an instance too");
}

#[test]
fn edits_wait_while_the_services_are_unreachable() {
    let (mut world, ada, _) = start(griefable);
    world.hold_messages(1, true);
    set(&mut world, ada, FIELD, WALL);
    assert!(history(&mut world, FIELD, "name").is_empty());
    world.restart(SECOND);
    world.hold_messages(1, false);
    assert_eq!(history(&mut world, FIELD, "name"), ["Ada"]);
}

#[test]
fn a_region_with_too_many_unsent_edits_refuses_those_of_players() {
    let (mut world, ada, _) = start(griefable);
    world.hold_messages(1, true);
    let plot = IRect::new(FIELD, IVec2::splat(64));
    let refused = (4..60).find_map(|kind| {
        world.act(ada, "flood", Paint { cell: plot.position, kind }).err().map(|refusal| (kind, refusal))
    });
    let (refused_kind, refusal) = refused.expect("the edits are bounded");
    assert_contains(refusal, &marchland::Error::Congested.to_string());
    assert!(refused_kind - 4 >= 16, "only {} calls have succeeded", refused_kind - 4);
    assert!(plot.iter().all(|at| kind(&mut world, at) == refused_kind - 1));
    world.set_cell("ground", FIELD, ground(WALL));
}

#[test]
fn a_viewer_can_read_and_preview_but_only_a_game_master_can_revert() {
    let calls = TestWorld::new(game).staff_calls();
    let role = |name: &str| calls.as_array().unwrap().iter().find(|call| call["name"] == name).unwrap()["role"].clone();
    assert_eq!(["cells.history", "cells.preview", "cells.revert"].map(role), ["viewer", "viewer", "game_master"]);
}
