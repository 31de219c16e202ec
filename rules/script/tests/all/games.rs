//! Runs the tests that whole games have in GDScript.

use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;

use marchland_script::debug::{self, Debugger, Event, Stack};
use marchland_script::{Pack, Tests};

pub type Files = Vec<(String, Vec<u8>)>;

pub fn read(game: &str) -> Files {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(game);
    let (mut files, mut left) = (Files::new(), vec!["rules".to_owned(), "content".to_owned()]);
    left.retain(|folder| root.join(folder).exists());
    while let Some(path) = left.pop() {
        match root.join(&path).read_dir() {
            Ok(entries) => left.extend(entries.map(|it| format!("{path}/{}", it.unwrap().file_name().display()))),
            Err(_) => files.push((path.clone(), std::fs::read(root.join(path)).unwrap())),
        }
    }
    files
}

pub fn compile(files: &Files) -> Pack {
    Pack::compile("game", files.iter().map(|(path, bytes)| (&path[..], &bytes[..]))).unwrap_or_else(|it| panic!("{it}"))
}

/// As a node would, it runs the pack's stored form.
fn passes_its_tests(game: &str, count: usize) {
    let pack = Pack::decode(&compile(&read(game)).encode()).unwrap();
    let mut tests = Tests::new(&pack).unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let all = tests.list();
    let failures = Vec::from_iter(all.iter().filter_map(|it| Some(format!("{}: {}", it.name, tests.run(it).failure?))));
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert_eq!(all.len(), count);
}

/// Runs each test of a game, and returns why they have failed.
pub fn failures(pack: &Pack) -> Vec<String> {
    let mut tests = Tests::new(pack).unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let all = tests.list();
    assert!(!all.is_empty());
    all.iter().filter_map(|it| Some(format!("{}: {}", it.name, tests.run(it).failure?))).collect()
}

#[test]
fn the_first_template() {
    passes_its_tests("../../games/meadow", 3);
}

#[test]
fn the_template_in_3d() {
    passes_its_tests("../../games/hills", 2);
}

#[test]
fn the_sandbox_template() {
    passes_its_tests("../../games/sandbox", 6);
}

#[test]
fn the_rpg() {
    passes_its_tests("../../sdk/examples/rpg", 11);
}

#[test]
fn services_instances_and_hooks() {
    passes_its_tests("tests/game", 11);
}

#[test]
fn files_as_editors_save_them_give_the_same_rules() {
    let original = read("../../sdk/examples/rpg");
    let saved_as = |change: fn(String) -> String| {
        let edit = |(path, bytes): (String, Vec<u8>)| match path.ends_with(".gd") {
            true => (path, change(String::from_utf8(bytes).unwrap()).into_bytes()),
            false => (path, bytes),
        };
        compile(&original.iter().cloned().map(edit).collect()).encode()
    };
    let expected = saved_as(|text| text);
    assert!(saved_as(|text| text.replace('\n', "\r\n")) == expected);
    assert!(saved_as(|text| format!("\u{feff}{}", text.trim_end())) == expected);
    assert!(saved_as(|text| text.replace('\t', "    ")) == expected);
    assert!(saved_as(|text| text.replace("60.0", "61.0")) != expected);
}

#[test]
fn a_test_reports_its_line_and_what_was_printed_once() {
    let script = "func plugin(app: App) -> void:
	app.route('hello', func(ctx: Ctx, who: Entity) -> void: print('hello ', ctx.name(who)))
func test_it(world: TestWorld) -> void:
	print('start')
	world.act(world.join('Ada'), 'hello')
	world.act(world.join('Bob'), 'helo')";
    let mut tests = Tests::new(&crate::pack(script)).unwrap();
    let outcome = tests.run(&tests.list()[0]);
    assert_eq!(outcome.printed, ["start", "hello Ada"]);
    let failure = outcome.failure.unwrap();
    assert!(failure.contains("no route `helo`") && failure.ends_with("in test_it (rules/main.gd:7)"), "{failure}");
}

#[test]
fn all_tests_share_one_set_up_and_one_creation_of_the_world_but_no_state() {
    /// The lines of the `breakpoint`s that have run.
    #[derive(Default)]
    struct Stops(Vec<u32>);
    impl Debugger for Stops {
        fn observe(&mut self, event: Event<'_>, stack: &Stack<'_>) {
            if matches!(event, Event::Line(at) if at.is_breakpoint) {
                self.0.push(stack.inspect().frames()[0].line);
            }
        }
    }
    let game = "class Ore extends Component: pass
func plugin(app: App) -> void:
	breakpoint
	app.open_ground(100.0).on_world_created(fill).route('count', count)
func fill(_ctx: Ctx) -> void:
	breakpoint
func count(ctx: Ctx, _who: Entity) -> int:
	return ctx.all(Ore).size()
func check(world: TestWorld) -> void:
	world.spawn(Vector2(50, 50), Ore.new())
	expect_equal(world.act(world.join('Ada'), 'count'), 1)
";
    let test = |number| format!("func test_{number}(world: TestWorld) -> void: check(world)\n");
    let pack = crate::pack(&(game.to_owned() + &String::from_iter((0..10).map(test))));
    let stops = Rc::new(RefCell::new(Stops::default()));
    let failures = debug::attach(stops.clone(), || {
        let mut tests = Tests::new(&pack).unwrap();
        Vec::from_iter(tests.list().iter().map(|test| tests.run(test).failure))
    });
    assert_eq!(failures, vec![None; 10]);
    assert_eq!(stops.take().0, [4, 7]);
}

#[test]
fn a_test_shows_what_a_handler_printed_before_it_failed_at_a_border() {
    let script = "class Ore extends Component:
	var left: int
func plugin(app: App) -> void:
	app.open_ground(200.0).route('mine', mine)
func mine(ctx: Ctx, who: Entity) -> void:
	print('mining')
	for it in ctx.near(Vector2(100, 100), 10.0).filter(ctx.has.bind(Ore)): ctx.component(it, Ore).left += 1
func test_it(world: TestWorld) -> void:
	world.use_grid(2, 1)
	for x in [94, 106]: world.spawn(Vector2(x, 100), Ore.new())
	var ada := world.join('Ada')
	world.place(ada, Vector2(96, 100))
	world.act(ada, 'mine')";
    let mut tests = Tests::new(&crate::pack(script)).unwrap();
    let outcome = tests.run(&tests.list()[0]);
    assert!(outcome.failure.is_some_and(|failure| failure.contains("border")));
    assert_eq!(outcome.printed[..2], ["mining", "(rolled back at a region's border)"]);
}

#[test]
fn calls_that_are_begun_race_in_one_tick() {
    let script = "class Chest extends Component:
	var gold := 7
func plugin(app: App) -> void:
	app.open_ground(200.0).route('loot', loot)
func loot(ctx: Ctx, _who: Entity, chest: Entity) -> Array[float]:
	require(ctx.exists(chest), 'too late')
	var gold: int = ctx.component(chest, Chest).gold
	ctx.despawn(chest)
	return [gold, ctx.now()]
func test_race(world: TestWorld) -> void:
	var players := [world.join('Ada'), world.join('Bob')]
	var chest := world.spawn(Vector2(100, 100), Chest.new())
	var start := world.now()
	var calls := players.map(func(who: Entity) -> int: return world.begin(who, 'loot', {chest = chest}))
	expect_equal(world.now(), start)
	var outcomes := calls.map(world.outcome)
	assert('' in outcomes and 'too late' in outcomes)
	assert(world.now() - start < 0.06)
	expect_equal(world.reply(calls[outcomes.find('')])[0], 7.0)
	world.reply(calls[outcomes.find('too late')])
func test_unknown(world: TestWorld) -> void:
	world.outcome(1)";
    let expected = [
        "rules/main.gd::test_race: refused: too late, in test_race (rules/main.gd:21)",
        "rules/main.gd::test_unknown: 1 is not a result of `begin`, in test_unknown (rules/main.gd:23)",
    ];
    assert_eq!(failures(&crate::pack(script)), expected);
}

#[test]
fn tests_share_their_rules_but_not_their_failures() {
    let script = "class Bomb extends Component:
	var left: int
func plugin(app: App) -> void:
	app.each(Bomb, func(ctx: Ctx, it: Entity) -> void: print(1 / ctx.component(it, Bomb).left))
func test_first(world: TestWorld) -> void:
	world.spawn(Vector2.ONE, Bomb.new())
func test_second(world: TestWorld) -> void:
	world.spawn(Vector2.ONE, Bomb.new())
func test_third(world: TestWorld) -> void:
	assert(world.all(Bomb).is_empty())";
    let failures = failures(&crate::pack(script));
    assert!(failures.len() == 2 && failures.iter().all(|it| it.contains("division by zero")), "{failures:?}");
}
