//! `print`, `breakpoint` and a debugger on the real engine. `server/tests/debugger/` tests the protocol.

use std::cell::RefCell;
use std::fmt::Debug;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use marchland::testing::TestWorld;
use marchland_script::debug::{self, Debugger, Event, Stack};
use marchland_script::{Pack, TestOutcome, Tests};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::{Context, SubscriberExt};

const GAME: &str = "class Boar extends Component:
	var hp := 30
	var bites: int:
		set(value): bites = value
class Counter:
	var count := 0
	var next: int:
		get:
			count += 1
			return count
func plugin(app: App) -> void:
	app.open_ground(100.0).every_character(Boar).route('hit', hit)
func hit(ctx: Ctx, who: Entity) -> void:
	var counter := Counter.new()
	var boar: Boar = ctx.component(who, Boar)
	boar.hp -= 10
	breakpoint
	boar.bites += counter.next + randi() % 1000
";

fn run_test(body: &str) -> TestOutcome {
    let pack = crate::pack(&format!("{GAME}func test_it(world: TestWorld) -> void:\n\t{body}"));
    let mut tests = Tests::new(&Pack::decode(&pack.encode()).unwrap()).unwrap();
    tests.run(&tests.list()[0])
}

/// Reads all that it can at each line, and notes the `breakpoint`s and the failures.
#[derive(Default)]
struct Curious(Vec<String>);

impl Debugger for Curious {
    fn observe(&mut self, event: Event<'_>, stack: &Stack<'_>) {
        let mut inspector = stack.inspect();
        let mut references = Vec::from_iter(inspector.scopes(0).into_iter().map(|(_, reference)| reference));
        while let Some(reference) = references.pop() {
            references.extend(inspector.variables(reference, 0..9).unwrap().into_iter().filter_map(|it| it.parts));
        }
        let lines = Vec::from_iter(inspector.frames().iter().map(|frame| frame.line));
        match event {
            Event::Line(at) if at.is_breakpoint => self.0.push(inspector.evaluate(0, "who.Boar.hp").unwrap().value),
            Event::Error(text) => self.0.push(format!("error at {lines:?}: {text}")),
            Event::Refusal(text) => self.0.push(format!("refusal at {lines:?}: {text}")),
            Event::Line(_) | Event::Return | Event::Printed(_) => {}
        }
    }
}

fn debugged<T>(work: impl FnOnce() -> T) -> (T, Vec<String>) {
    let debugger = Rc::new(RefCell::new(Curious::default()));
    let result = debug::attach(debugger.clone(), work);
    (result, debugger.take().0)
}

#[test]
fn breakpoint_prints_the_stack_of_a_handler_and_its_test_once() {
    let outcome = run_test("var ada := world.join('Ada')\n\tvar turns := [1]\n\tworld.act(ada, 'hit')");
    assert_eq!(outcome.failure, None);
    let printed = outcome.printed.join("\n");
    assert!(printed.starts_with("breakpoint in hit (rules/main.gd:18)\n  ctx = <Ctx>\n  who = Entity {"), "{printed}");
    for expected in [
        "\n    Boar = Boar { hp: 20, bites: 0 }\n",
        "\n  counter = Counter { count: 0 }\n  boar = Boar { hp: 20, bites: 0 }\n",
        "\ncalled by test_it (rules/main.gd:23)\n",
        "\n  turns = [1]",
    ] {
        assert_eq!(printed.matches(expected).count(), 1, "{expected} in {printed}");
    }
}

#[test]
fn breakpoint_counts_the_calls_that_it_leaves_out() {
    let outcome =
        run_test("down(20)\nfunc down(n: int) -> void:\n\tif n == 0:\n\t\tbreakpoint\n\telse:\n\t\tdown(n - 1)");
    assert!(outcome.printed.join("\n").ends_with("\ncalled by 14 more"), "{:?}", outcome.printed);
}

#[test]
fn print_and_a_failed_expectation_show_components() {
    let outcome =
        run_test("var boar = world.component(world.join('A'), Boar)\n\tprint(boar)\n\texpect_equal([boar], [])");
    assert_eq!(outcome.printed, ["Boar { hp: 30, bites: 0 }"]);
    let failure = outcome.failure.unwrap();
    assert!(failure.starts_with("expected [], but found [Boar { hp: 30, bites: 0 }]"), "{failure}");
}

const THINGS: &str = "class Bag:
	var held
	func _init(it = null) -> void: held = it
class Tag extends Bag:
	func _to_string() -> String: return 'tag'
class Boar extends Component:
	var hp := 30
func boar(hp: int) -> Boar:
	var it := Boar.new()
	it.hp = hp
	return it
func ring(length: int) -> Bag:
	var first := Bag.new()
	first.held = [length, first]
	return first
func plugin(app: App) -> void:
	app.open_ground(100.0).route('check', check)
func check(_ctx: Ctx, _who: Entity) -> void: expect_equal([boar(1)], [boar(2)])
";

#[test]
fn an_expectation_compares_the_fields_of_all_objects() {
    let cases = [
        ("[boar(1)], [boar(2)]", "expected 2 at `[0].hp`, but found 1"),
        ("{'a': [0, boar(1)]}, {'a': [0, boar(2)]}", "expected 2 at `[\"a\"][1].hp`, but found 1"),
        ("{boar(1): 0}, {boar(2): 0}", "expected 2 at `keys()[0].hp`, but found 1"),
        ("Bag.new('a'), Bag.new('b')", "expected \"b\" at `held`, but found \"a\""),
        ("Bag.new([1]), Bag.new([1, 2])", "expected [1, 2] at `held`, but found [1]"),
        ("Bag.new({1: 2}), Bag.new({})", "expected {  } at `held`, but found { 1: 2 }"),
        ("Bag.new(boar(1)), Bag.new()", "expected <null> at `held`, but found Boar { hp: 1 }"),
        ("Tag.new(1), Tag.new(2)", "expected 2 at `held`, but found 1"),
        ("ring(1), ring(2)", "expected 2 at `held[0]`, but found 1"),
        ("boar, ring", "expected <Callable>, but found <Callable>"),
        ("AStar2D.new(), AStar2D.new()", "expected <AStar2D>, but found <AStar2D>"),
        ("[boar(1), boar, Boar, NAN], [boar(1), boar, Boar, NAN]", ""),
        ("{boar(1): Tag.new(1)}, {boar(1): Tag.new(1.0)}", ""),
        ("Bag.new({'a': 1, 'b': 2}), Bag.new({'b': 2, 'a': 1})", ""),
        ("[world.join('Ada')], [world.join('Ada').id]", ""),
        ("ring(1), ring(1)", ""),
    ];
    let test = |(at, (values, _))| format!("func test_{at}(world: TestWorld) -> void: expect_equal({values})\n");
    let script = THINGS.to_owned() + &String::from_iter(cases.into_iter().enumerate().map(test));
    let mut tests = Tests::new(&crate::pack(&script)).unwrap();
    let failures = tests.list().into_iter().map(|test| tests.run(&test).failure.unwrap_or_default());
    let failures = Vec::from_iter(failures.map(|failure| failure.split(", in test_").next().unwrap().to_owned()));
    assert_eq!(failures, cases.map(|(_, failure)| failure));
}

#[test]
fn an_expectation_keeps_its_result_in_the_handler_of_a_world() {
    let mut world = TestWorld::new(crate::pack(THINGS));
    let ada = world.join("Ada");
    world.call_code(ada, marchland::code_of("check"), Vec::new()).unwrap();
}

#[test]
fn a_handler_that_waits_for_a_hook_has_its_variables() {
    let script = "class Nest extends Component: pass
func plugin(app: App) -> void:
	app.open_ground(100.0).on_add(Nest, nest).route('build', build)
func nest(_ctx: Ctx, _it: Entity) -> void: breakpoint
func build(ctx: Ctx, _who: Entity) -> void:
	var eggs := [1]
	ctx.attempt(func() -> void:
		eggs.append(2)
		ctx.spawn(Vector2(1, 1), Nest.new()))
func test_it(world: TestWorld) -> void:
	var turn := 'first'
	world.act(world.join('Ada'), 'build')
";
    let mut tests = Tests::new(&crate::pack(script)).unwrap();
    let TestOutcome { printed, failure } = tests.run(&tests.list()[0]);
    assert_eq!(failure, None);
    let shown = printed.iter().filter(|line| ["called", "  eggs", "  turn"].iter().any(|it| line.starts_with(it)));
    let expected = [
        "called by <anonymous lambda> (rules/main.gd:10)",
        "  eggs = [1, 2]",
        "called by build (rules/main.gd:8)",
        "  eggs = [1, 2]",
        "called by test_it (rules/main.gd:13)",
        "  turn = \"first\"",
    ];
    assert_eq!(Vec::from_iter(shown), expected);
}

#[test]
fn a_debugger_that_reads_everything_changes_no_state_and_stops_once_for_both_replicas() {
    let play = || {
        let mut world = TestWorld::new(crate::pack(GAME));
        let ada = world.join("Ada");
        for _ in 0..2 {
            world.call_code(ada, marchland::code_of("hit"), Vec::new()).unwrap();
        }
        world.state_hash()
    };
    assert_eq!(debugged(play), (play(), vec!["20".into(), "10".into()]));
}

#[test]
fn a_watch_finds_a_component_by_its_base_class() {
    let script = "class Boar extends Component:
	var hp := 30
class Sow extends Boar: pass
func plugin(app: App) -> void:
	app.open_ground(100.0).every_character(Sow)
func test_it(world: TestWorld) -> void:
	var who := world.join('Ada')
	breakpoint
";
    let mut tests = Tests::new(&crate::pack(script)).unwrap();
    let (outcome, seen) = debugged(|| tests.run(&tests.list()[0]));
    assert_eq!((outcome.failure, seen), (None, vec!["30".into()]));
}

#[test]
fn a_failure_is_reported_once_with_the_whole_stack() {
    let code = "world.run(world.join('Ada'), func(ctx: Ctx) -> void:
		ctx.attempt(func() -> void: refuse('no'))
		[0].map(func(it: int) -> int:
			return 1 / it))";
    let (outcome, seen) = debugged(|| run_test(code));
    assert_eq!(seen[..2], ["refusal at [22, 22, 21]: no", "error at [24, 23, 21]: division by zero"]);
    assert!(seen.len() == 3 && seen[2].starts_with("error at [21]: refused: division by zero"), "{seen:?}");
    assert!(outcome.failure.is_some());
}

#[test]
fn a_publication_has_the_text_of_its_scripts() {
    let published = Pack::of_files(&crate::pack(GAME).to_files()).unwrap().unwrap();
    assert_eq!(Vec::from_iter(published.scripts().keys()), ["main.gd"]);
    assert!(published.scripts()["main.gd"].ends_with(GAME));
    let saved = format!("{}{GAME}", crate::START);
    assert!(published.has_text("main.gd", &saved.replace('\t', "   ")));
    assert!(!published.has_text("main.gd", &format!("\n{saved}")));
    assert_eq!(published.line_with_code("main.gd", 14), Some(15));
}

/// A handler runs again for its random numbers, and for each of its rows.
const LARDER: &str = "class Larder extends Message: pass
class Ham extends Message: pass
class Carve extends Message: pass
func plugin(app: App) -> void:
	app.rows(Ham).service_command('carve', carve).route('send', send).serve(spoil)
func carve(cx: ServiceCtx, _larder: Larder, _carve: Carve) -> void:
	print('roll ', cx.random_int(0, 1 << 30))
	var who := {'Boar': {'hp': 5}}
	breakpoint
	for at in 2: cx.row(Ham, at)
func send(ctx: Ctx, _who: Entity) -> void: ctx.send(To.key(Larder, 'inn'), Ham.new())
func spoil(cx: ServiceCtx, _larder: Larder, _ham: Ham) -> void:
	var roll := cx.random_int(0, 1 << 30)
	print('roll ', roll)
	assert(roll < 0, str(roll))
func test_call(world: TestWorld) -> void: world.service_command('carve', 'inn')
func test_message(world: TestWorld) -> void:
	world.act(world.join('Ada'), 'send')
	world.advance(1.0)
";

#[test]
fn a_handler_of_a_service_stops_and_prints_once() {
    let mut tests = Tests::new(&crate::pack(LARDER)).unwrap();
    let (outcome, seen) = debugged(|| tests.run(&tests.list()[0]));
    assert_eq!((outcome.failure, outcome.printed.len(), seen), (None, 1, vec!["5".into()]));
    let printed = tests.run(&tests.list()[0]).printed;
    let count = |start: &str| printed.iter().filter(|line| line.starts_with(start)).count();
    assert_eq!([count(&outcome.printed[0]), count("roll"), count("breakpoint in")], [1; 3], "{printed:?}");

    let (outcome, seen) = debugged(|| tests.run(&tests.list()[1]));
    let [line] = &outcome.printed[..] else { panic!("{:?}", outcome.printed) };
    let roll = line.strip_prefix("roll ").unwrap();
    let errors = Vec::from_iter(seen.iter().filter(|it| it.starts_with("error at [16")));
    assert!(errors.len() == 1 && errors[0].ends_with(roll), "{seen:?}");
}

/// Collects the messages of the log.
#[derive(Clone, Default)]
struct Logged(Arc<Mutex<Vec<String>>>);

impl<S: tracing::Subscriber> Layer<S> for Logged {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        event.record(&mut |field: &tracing::field::Field, value: &dyn Debug| {
            if field.name() == "message" {
                self.0.lock().unwrap().push(format!("{value:?}"));
            }
        });
    }
}

#[test]
fn the_log_has_only_the_run_of_a_service_that_has_its_random_numbers() {
    let logged = Logged::default();
    // With only one subscriber, another test's thread can turn an event off for all.
    let _second = tracing::Dispatch::new(tracing_subscriber::registry());
    tracing::subscriber::with_default(tracing_subscriber::registry().with(logged.clone()), || {
        let mut world = TestWorld::new(crate::pack(LARDER));
        world.allow_failures();
        let ada = world.join("Ada");
        world.act(ada, "send", ()).unwrap();
        world.advance(Duration::from_secs(1));
    });
    let mut lines = logged.0.lock().unwrap().clone();
    lines.retain(|line| line.starts_with("roll") || line.contains("spoil"));
    let cause = format!("an assertion failed: {}, in spoil (rules/main.gd:16)", &lines[0]["roll ".len()..]);
    let undone = format!("rules/main.gd::spoil failed and was rolled back: {cause}");
    let kept = format!("Ham is kept for an operator: {undone}");
    assert_eq!(lines[1..], [format!("rules/main.gd::spoil has failed: {cause}"), undone, kept]);
}

/// Evaluates expressions at a `breakpoint`, and lists the parts of each result.
struct Watches(&'static [&'static str], Vec<String>);

impl Debugger for Watches {
    fn observe(&mut self, event: Event<'_>, stack: &Stack<'_>) {
        if !matches!(event, Event::Line(at) if at.is_breakpoint) {
            return;
        }
        let mut inspector = stack.inspect();
        for expression in self.0 {
            let found = inspector.evaluate(0, expression).unwrap();
            let parts = found.parts.and_then(|parts| inspector.variables(parts, 0..9)).unwrap_or_default();
            let parts = String::from_iter(parts.iter().map(|part| format!("; {} = {}", part.name, part.value)));
            self.1.push(found.value + &parts);
        }
    }
}

#[test]
fn watches_name_the_members_of_enums_and_show_long_strings() {
    let script = "enum Mood { CALM, ANGRY }
class Wolf:
	static var usual := Mood.ANGRY
	var mood := Mood.ANGRY
func plugin(_app: App) -> void: pass
func test_it() -> void:
	var captured := Mood.ANGRY
	var look := func(given: Mood) -> void:
		var own := captured
		var one := 1
		var wolf := Wolf.new()
		var list: Array[Mood] = [given]
		var next: Dictionary[Mood, Mood] = {Mood.ANGRY: Mood.CALM}
		var plain := {1: 'a'}
		var long := 'é'.repeat(3000)
		breakpoint
	look.call(Mood.CALM)
";
    let values = &["captured", "given", "own", "Wolf.usual", "wolf", "list", "next", "next[one]", "plain[own]", "long"];
    let debugger = Rc::new(RefCell::new(Watches(values, Vec::new())));
    let mut tests = Tests::new(&Pack::decode(&crate::pack(script).encode()).unwrap()).unwrap();
    assert_eq!(debug::attach(debugger.clone(), || tests.run(&tests.list()[0])).failure, None);
    let expected = [
        "ANGRY",
        "CALM",
        "ANGRY",
        "ANGRY",
        "Wolf { mood: ANGRY }; mood = ANGRY",
        "[CALM]; 0 = CALM",
        "{ ANGRY: CALM }; ANGRY = CALM",
        "CALM",
        "\"a\"",
        &format!("\"{}\"", "é".repeat(3000)),
    ];
    assert_eq!(debugger.borrow().1, expected);
}

#[test]
fn printt_aligns_its_values() {
    assert_eq!(run_test("printt('é', 12345678, 'b')").printed, ["é       12345678        b"]);
}
