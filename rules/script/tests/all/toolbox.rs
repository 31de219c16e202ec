//! Godot's random numbers and clock in handlers. A test world fails if the replicas of a region differ.

use marchland_script::Tests;

use crate::pack;

const GAME: &str = "class Luck extends Component:
	var rolls: Array[int]
	var at_ms: int
class Urn extends Message:
	var draws: int
class Draw extends Message:
	var value: int
static var shared := RandomNumberGenerator.new()
func plugin(app: App) -> void:
	app.every_character(Luck).route('roll', roll).serve(drawn)
	app.route('draw', func(_ctx: Ctx, _who: Entity) -> Forward: return forward(Urn, 'one', Draw.new()), Draw)
func roll(ctx: Ctx, who: Entity) -> void:
	var luck: Luck = ctx.component(who, Luck)
	var own := RandomNumberGenerator.new()
	var deck := range(1000)
	deck.shuffle()
	luck.rolls.append_array([randi(), own.randi(), shared.randi(), hash(deck)])
	luck.at_ms = Time.get_ticks_msec()
	expect_equal(Time.get_unix_time_from_system(), ctx.now())
func drawn(ctx: ServiceCtx, _urn: Urn, _draw: Draw) -> Draw:
	expect_equal(Time.get_unix_time_from_system(), ctx.now())
	var reply := Draw.new()
	reply.value = randi()
	return reply
func test_regions(world: TestWorld) -> void:
	var ada := world.join('Ada')
	world.act(ada, 'roll')
	var first: int = world.component(ada, Luck).at_ms
	world.restart(60.0)
	ada = world.join('Ada')
	world.act(ada, 'roll')
	var luck: Luck = world.component(ada, Luck)
	expect_equal(luck.rolls.filter(func(it: int) -> bool: return luck.rolls.count(it) == 1).size(), 8)
	assert(luck.at_ms >= first + 60000)
	expect_equal(Time.get_unix_time_from_system(), world.now())
	print(luck.rolls)
func test_services(world: TestWorld) -> void:
	var ada := world.join('Ada')
	assert(world.act(ada, 'draw').value != world.act(ada, 'draw').value)
func test_own_stream() -> void:
	var rolls := [randi(), randi()]
	assert(rolls[0] != rolls[1])
	print(rolls)
";

#[test]
fn handlers_and_tests_have_random_numbers_and_the_worlds_clock() {
    let mut tests = Tests::new(&pack(GAME)).unwrap_or_else(|it| panic!("{it}"));
    assert_eq!(tests.list().len(), 3);
    for test in tests.list() {
        let [first, second] = [(); 2].map(|()| tests.run(&test));
        assert_eq!(first.failure, None);
        assert_eq!(first.printed, second.printed);
    }
}
