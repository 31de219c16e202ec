//! A class of components stands for its subclasses too.

use marchland::prelude::*;

use crate::games::failures;
use crate::pack;

const CLASSES: &str = "class Monster extends Component:
	const SEEN_BY := SeenBy.EVERYONE
	var turns: int
	var added: int
class Wolf extends Monster: pass
class Alpha extends Wolf:
	var pack_size := 3
@abstract class Effect extends Component:
	var strength := 1
class Poison extends Effect: pass
class Burn extends Effect: pass
func plugin(app: App) -> void:
	app.open_ground(200.0).every_character(Monster).route('census', census)
	app.each(Monster, func(ctx: Ctx, it: Entity) -> void: ctx.component(it, Monster).turns += 1)
	app.on_add(Monster, func(ctx: Ctx, it: Entity) -> void: ctx.component(it, Monster).added += 1)
	app.each(Effect, func(ctx: Ctx, it: Entity) -> void: ctx.component(it, Effect).strength += 1)
	app.invariant('none has six', func(world: Snapshot) -> void: require(world.all(Monster).size() < 6, 'too many'))
func census(ctx: Ctx, who: Entity) -> String:
	var wolf := ctx.spawn(ctx.position(who), Wolf.new())
	var added: int = ctx.component(wolf, Wolf).added
	return str([ctx.all(Monster).size(), ctx.has(wolf, Monster), ctx.nearest_with(who, 5, Monster) == wolf, added])
";

#[test]
fn queries_searches_and_systems_find_subclasses() {
    let tests = "func test_queries(world: TestWorld) -> void:
	var plain := world.spawn(Vector2(10, 10), Monster.new())
	var alpha := world.spawn(Vector2(12, 10), Alpha.new())
	var both := world.spawn(Vector2(14, 10), [Wolf.new(), Monster.new(), Poison.new(), Burn.new()])
	expect_equal(world.all(Monster), [plain, alpha, both])
	assert(world.component(alpha, Monster) is Alpha and world.component(plain, Wolf) == null)
	expect_equal([world.component(alpha, Monster).added, world.component(both, Monster).added], [1, 2])
	var turns := func() -> Array: return [alpha, both].map(func(it): return world.component(it, Monster).turns)
	var before: Array = turns.call()
	world.tick()
	expect_equal(turns.call(), [before[0] + 1, before[1] + 1])
	world.run(plain, func(ctx: Ctx) -> void:
		expect_equal([ctx.all(Monster), ctx.all(Wolf), ctx.all(Effect)], [[plain, alpha, both], [alpha, both], [both]])
		assert(ctx.has(alpha, Monster) and not ctx.has(plain, Wolf) and not ctx.has(alpha, Effect))
		assert(ctx.component(alpha, Monster) == ctx.component(alpha, Alpha))
		assert(ctx.component(both, Effect) is Burn and ctx.component(both, Monster) is not Wolf)
		assert(ctx.component(both, Burn).strength > 1)
		expect_equal([ctx.nearest_with(plain, 9, Monster), ctx.nearest_with(plain, 3, Effect)], [alpha, null])
		expect_equal(ctx.nearest_where(plain, 9, func(it: Effect) -> bool: return it is Poison), both)
		expect_equal(ctx.attempt(func(): ctx.component(plain, Effect)) != '', true)
		ctx.remove(both, Effect)
		assert(not ctx.has(both, Poison) and not ctx.has(both, Burn) and ctx.has(both, Wolf)))
func test_borders(world: TestWorld) -> void:
	world.use_grid(2, 1)
	var ada := world.join('Ada')
	world.place(ada, Vector2(92, 100))
	var ghost := world.spawn(Vector2(108, 100), Alpha.new())
	world.run(ada, func(ctx: Ctx) -> void:
		assert(ctx.is_ghost(ghost) and ctx.has(ghost, Monster) and ctx.all(Wolf).is_empty())
		expect_equal(ctx.nearest_where(ada, 20, func(it: Monster) -> bool: return it.added == 1), ghost))
	assert(world.seen_by(ada, ghost, Monster) is Alpha)
func test_a_subclass_replaces_the_component_of_every_character(world: TestWorld) -> void:
	var ada := world.join('Ada')
	world.run(ada, func(ctx: Ctx) -> void:
		ctx.remove(ada, Monster)
		ctx.insert(ada, Wolf.new()))
	world.leave(ada)
	assert(world.component(world.join('Ada'), Monster) is Wolf)
func test_invariants(world: TestWorld) -> void:
	for i in 6: world.spawn(Vector2.ONE, Alpha.new())
	world.check_invariants()";
    let failures = failures(&pack(&format!("{CLASSES}{tests}")));
    assert!(failures.len() == 1 && failures[0].contains("too many"), "{failures:#?}");
}

#[test]
fn a_world_of_the_previous_release_finds_only_the_class_itself() {
    #[derive(Message)]
    struct Text {
        value: String,
    }
    for (behaviour, expected) in [(6, "[1, false, false, 0]"), (7, "[2, true, true, 1]")] {
        let mut world = TestWorld::with_behaviour(pack(CLASSES), 1, 1, behaviour);
        let ada = world.join("Ada");
        let reply = world.call_code(ada, marchland::code_of("census"), Vec::new()).unwrap();
        assert_eq!(Text::decode(&reply).unwrap().value, expected);
        // In behaviour 6, the system would fail on the wolf.
        world.tick();
    }
}
