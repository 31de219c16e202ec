//! A script that fails changes nothing, and cannot harm its node.

use marchland::prelude::*;
use marchland_script::Tests;

use crate::pack;

const GAME: &str = "class Count extends Component:
	var value: int
class Deep extends Component:
	pass
class Again extends Message:
	pass
func plugin(app: App) -> void:
	var captured := [1]
	app.every_character(Count).on_add(Deep, nest).route('run', run.bind(app, captured))
	app.route('count', func(ctx: Ctx, who: Entity) -> int: return ctx.component(who, Count).value)
func nest(ctx: Ctx, who: Entity) -> void:
	ctx.spawn(ctx.position(who), Deep.new())
func recurse(ctx: Ctx) -> void:
	ctx.attempt(recurse.bind(ctx))
func run(ctx: Ctx, who: Entity, app: App, captured: Array) -> void:
	ctx.component(who, Count).value = 1
	";

#[test]
fn a_failure_undoes_the_handler() {
    const FAILED: &str = "the script has an error";
    const OVER: &str = "the script has exceeded a limit";
    for (code, expected) in [
        ("while true: pass", OVER),
        ("while true: ctx.near(ctx.position(who), 36)", OVER),
        ("while true: Schedule.after(1)", OVER),
        ("var s := 'x'\n\twhile true: s += s", OVER),
        ("recurse(ctx)", OVER),
        ("ctx.attempt(func(): while true: pass)", OVER),
        ("ctx.position(null)", FAILED),
        ("[][0]", FAILED),
        ("captured.append(2)", FAILED),
        ("app.route('late', run)", FAILED),
        ("ctx.insert(who, Again.new())", FAILED),
        ("ctx.after(NAN, who, Again.new())", FAILED),
        ("ctx.attempt(func(): ctx.tell(who, Again.new()))", FAILED),
        ("ctx.dispatch(Forward.new())", FAILED),
        ("TestWorld.new().tick()", FAILED),
        ("ServiceCtx.new().key()", FAILED),
        ("ctx.component(who, Deep)", "has no Deep"),
        ("ctx.position(Entity.new())", "is not in or near this region"),
        ("refuse('é'.repeat(5000))", "ééé"),
    ] {
        let mut world = TestWorld::new(pack(&format!("{GAME}{code}")));
        world.allow_failures();
        let ada = world.join("Ada");
        let reason = world.act(ada, "run", ()).unwrap_err().0;
        assert!(reason.contains(expected) && reason.len() <= 1024, "{code}: {reason}");
        assert!(world.call_code(ada, marchland::code_of("count"), Vec::new()).unwrap().is_empty(), "{code}");
    }
}

#[test]
fn hooks_that_cause_each_other_end_before_the_stack_does() {
    let mut world = TestWorld::new(pack(&format!("{GAME}ctx.insert(who, Deep.new())")));
    world.allow_failures();
    let ada = world.join("Ada");
    world.act(ada, "run", ()).unwrap_err();
    assert_eq!(world.all_with(marchland::code_of("Deep")), []);
}

#[test]
fn a_thousand_endless_loops_cost_a_tick_three() {
    let script = "class Slow extends Component:
	pass
class Beat extends RegionResource:
	var count: int
func plugin(app: App) -> void:
	app.each(Slow, spin).every_tick(func(ctx: Ctx) -> void: ctx.resource(Beat).count += 1)
func spin(_ctx: Ctx, _entity: Entity) -> void:
	print('spin')
	while true: pass
func test_it(world: TestWorld) -> void:
	world.allow_failures()
	var ada := world.join('Ada')
	var before: int = world.run(ada, func(ctx: Ctx) -> int:
		for i in 1000: ctx.spawn(ctx.position(ada), Slow.new())
		return ctx.resource(Beat).count)
	print('ticks ', world.run(ada, func(ctx: Ctx) -> int: return ctx.resource(Beat).count) - before)";
    let mut tests = Tests::new(&pack(script)).unwrap();
    let outcome = tests.run(&tests.list()[0]);
    assert_eq!(outcome.failure, None);
    let spins = outcome.printed.iter().filter(|line| *line == "spin").count();
    assert!((3..=6).contains(&spins) && outcome.printed.last().unwrap() == "ticks 1", "{:?}", outcome.printed);
}

#[test]
fn a_script_cannot_fill_a_region_without_bound() {
    let script = "class Slime extends Component: pass
func plugin(app: App) -> void:
	app.route('split', split)
func split(ctx: Ctx, who: Entity) -> void:
	for i in 20000: ctx.spawn(ctx.position(who), Slime.new())";
    let mut world = TestWorld::new(pack(script));
    world.allow_failures();
    let ada = world.join("Ada");
    world.act(ada, "split", ()).unwrap();
    let refusal = world.act(ada, "split", ()).unwrap_err();
    assert_eq!(refusal, "the entities of this region would be 32769, but the limit is 32768");
    assert_eq!(world.all_with(marchland::code_of("Slime")).len(), 20_000);
}

#[test]
fn a_script_cannot_fill_a_neighbour_without_bound() {
    let script = "class Slime extends Component: pass
func plugin(app: App) -> void:
	app.route('throw', throw)
func throw(ctx: Ctx, _who: Entity) -> void:
	for i in 20: ctx.spawn(Vector2(150, 50), Slime.new())";
    // The real limit would take minutes to reach.
    let mut world = TestWorld::with_grid(move |app: &mut App| _ = app.plugin(pack(script)).entities_max(8), 2, 1);
    let ada = world.join("Ada");
    world.place(ada, Vec2::new(50.0, 50.0));
    world.act(ada, "throw", ()).unwrap();
    world.advance(Duration::from_secs(3));
    let slimes = world.all_with(marchland::code_of("Slime"));
    assert_eq!(slimes.iter().filter(|slime| world.region_of(**slime) == Some(2)).count(), 8);
}

#[test]
fn a_failure_in_a_timer_has_its_stack_trace() {
    let script = "class Tick extends Message:
	pass
func plugin(app: App) -> void:
	app.on(ticked).on_entered(func(ctx: Ctx, who: Entity) -> void: ctx.after(1, who, Tick.new()))
func ticked(_ctx: Ctx, _who: Entity, _tick: Tick) -> void:
	half(0)
func half(of: int) -> int:
	return 2 / of
func test_it(world: TestWorld) -> void:
	world.join('Ada')
	world.advance(2)";
    let mut tests = Tests::new(&pack(script)).unwrap();
    let failure = tests.run(&tests.list()[0]).failure.unwrap();
    assert!(failure.contains("in half (rules/main.gd:9), called by ticked (rules/main.gd:7)"), "{failure}");
}

#[test]
fn a_malformed_request_is_refused() {
    let script =
        "func plugin(app: App) -> void:\n\tapp.route('say', func(_c: Ctx, _w: Entity, _t: String, _x: float): pass)";
    let mut world = TestWorld::new(pack(script));
    let ada = world.join("Ada");
    for body in [&[0x0a, 5, 1][..], &[0x0a, 1, 0xff], &[0x11, 0, 0, 0, 0, 0, 0, 0xf8, 0x7f], &[0x08, 1]] {
        let reason = world.call_code(ada, marchland::code_of("say"), body.to_vec()).unwrap_err().0;
        assert!(reason.contains("malformed"), "{body:?}: {reason}");
    }
}

#[test]
fn a_search_costs_in_proportion_to_its_crowd() {
    let script = "class Rock extends Component: pass
class Gem extends Component: pass
func plugin(app: App) -> void:
	app.open_ground(100).route('fill', fill).route('look', look).route('filter', filter)
func fill(ctx: Ctx, who: Entity) -> void:
	for i in 4000: ctx.spawn(ctx.position(who), Rock.new())
func look(ctx: Ctx, who: Entity) -> void:
	for i in 3000: ctx.nearest_with(who, 5, Gem)
func filter(ctx: Ctx, who: Entity) -> void:
	assert(ctx.nearest_where(who, INF, func(_it: Rock) -> bool: return false) == null)";
    let mut world = TestWorld::new(pack(script));
    world.allow_failures();
    let ada = world.join("Ada");
    for route in ["look", "fill", "filter"] {
        world.act(ada, route, ()).unwrap();
    }
    assert_eq!(world.act(ada, "look", ()).unwrap_err(), "the script has exceeded a limit");
}

#[test]
fn a_script_hears_erasures() {
    let script = "class Book extends Message: pass
func plugin(app: App) -> void:
	app.serve(changed).custom_privacy(Book)
func changed(_cx: ServiceCtx, _book: Book, event: Marchland.CharacterEvent) -> void:
	print('erased ', event.fate.erased != null, ' renamed ', event.fate.renamed != null)
func test_erasure(world: TestWorld) -> void:
	var ada := world.join('Ada')
	world.leave(ada)
	world.erase(ada)
	world.advance(1.0)";
    let mut tests = Tests::new(&pack(script)).unwrap();
    let outcome = tests.run(&tests.list()[0]);
    assert_eq!(outcome.failure, None);
    assert!(outcome.printed.iter().any(|line| line == "erased true renamed false"), "{:?}", outcome.printed);
}

#[test]
fn a_test_shows_why_a_check_of_names_has_failed() {
    let script = "func plugin(app: App) -> void:
	app.check_names(func(_name: String) -> void: randi())
func test_it(world: TestWorld) -> void:
	world.create('Ada', {})";
    let mut tests = Tests::new(&pack(script)).unwrap();
    let outcome = tests.run(&tests.list()[0]);
    assert!(outcome.failure.is_some());
    assert!(outcome.printed.concat().contains("have random numbers"), "{:?}", outcome.printed);
}
