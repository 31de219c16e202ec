//! What scripts get without asking: setters on input, bounded searches, and resources that survive a merge.

use marchland::prelude::*;
use marchland_script::{Pack, Tests};

use crate::pack;

#[derive(Message, Debug, PartialEq)]
struct Number {
    value: i64,
}

#[derive(Message)]
struct Basket {
    orders: Vec<Number>,
}

/// The scripts have their own names for these types.
fn call(world: &mut TestWorld, who: Entity, route: &str, request: impl Message) -> i64 {
    let reply = world.call_code(who, marchland::code_of(route), request.encode()).unwrap();
    Number::decode(&reply).unwrap().value
}

const SHOP: &str = "extends MarchlandRules
class Order extends Message:
	var count: int:
		set(value):
			if value >= 1:
				count = mini(value, 10)
class Basket extends Message:
	var orders: Array[Order]
class Ware extends Message:
	var id: String
	var price: int:
		set(value):
			price = 2 * value
class Count extends Component:
	var value: int:
		set(new):
			value = new + 1
func plugin(app: App) -> void:
	app.table(Ware, 'content/wares.csv').every_character(Count)
	app.route('one', func(_ctx: Ctx, _who: Entity, order: Order) -> int: return order.count)
	app.route('many', func(_ctx: Ctx, _who: Entity, basket: Basket) -> int: return basket.orders[0].count)
	app.route('price', func(ctx: Ctx, _who: Entity) -> int: return ctx.table_row(Ware, 'hat').price)
	app.route('stored', func(ctx: Ctx, who: Entity) -> int: return ctx.component(who, Count).value)
";

#[test]
fn requests_and_rows_pass_through_setters_but_stored_values_do_not() {
    let files = [("rules/main.gd", SHOP.as_bytes()), ("content/wares.csv", b"id,price\nhat,4\n")];
    let pack = Pack::compile("shop", files).unwrap_or_else(|it| panic!("{it}"));
    for (behaviour, expected) in [(6, [500, -500, 500, 4, 0]), (marchland::BEHAVIOUR, [10, 0, 10, 8, 0])] {
        let mut world = TestWorld::with_behaviour(pack.clone(), 1, 1, behaviour);
        let ada = world.join("Ada");
        let replies = [
            call(&mut world, ada, "one", Number { value: 500 }),
            call(&mut world, ada, "one", Number { value: -500 }),
            call(&mut world, ada, "many", Basket { orders: vec![Number { value: 500 }] }),
            call(&mut world, ada, "price", ()),
            call(&mut world, ada, "stored", ()),
        ];
        assert_eq!(replies, expected);
    }
}

const CASINO: &str = "class Jackpot extends RegionResource:
	var gold := 100
class Bonus extends Message:
	var gold: int
func plugin(app: App) -> void:
	app.open_ground(400).route('bet', bet).on_region(bonus).on_merged(merged)
	app.route('bonus', func(ctx: Ctx, _who: Entity, it: Bonus) -> void: ctx.send(To.regions(), it))
	app.route('count', func(ctx: Ctx, who: Entity) -> int: return ctx.near(ctx.position(who), 80).size())
func bet(ctx: Ctx, _who: Entity, gold: int) -> int:
	ctx.resource(Jackpot).gold += gold
	return ctx.resource(Jackpot).gold
func bonus(ctx: Ctx, it: Bonus) -> void:
	ctx.resource(Jackpot).gold += it.gold
func merged(ctx: Ctx, other: Jackpot) -> void:
	ctx.resource(Jackpot).gold += other.gold - 100
";

#[test]
fn a_message_reaches_every_region_and_a_merge_combines_their_resources() {
    let mut world = TestWorld::with_grid(pack(CASINO), 2, 2);
    let ada = world.join("Ada");
    call(&mut world, ada, "bonus", Number { value: 5 });
    world.settle();
    world.redraw(1, 1);
    assert_eq!(call(&mut world, ada, "bet", Number { value: 1 }), 121);
}

#[test]
fn a_search_that_is_too_wide_fails_a_test_with_its_line() {
    let test = "extends MarchlandRules
func test_count() -> void:
	var world := TestWorld.new()
	world.act(world.join('Ada'), 'count')
";
    let main = format!("{}{CASINO}", crate::START);
    let pack = Pack::compile("casino", [("rules/main.gd", main.as_bytes()), ("rules/tests/all.gd", test.as_bytes())]);
    let pack = pack.unwrap_or_else(|it| panic!("{it}"));
    let mut tests = Tests::new(&pack).unwrap_or_else(|it| panic!("{it}"));
    let first = &tests.list()[0];
    let failure = tests.run(first).failure.unwrap();
    assert!(failure.contains("reaches 80 m") && failure.contains("rules/main.gd:9"), "{failure}");
}

#[test]
fn a_static_function_follows_its_instance_only_after_the_upgrade() {
    let game = pack(
        "class Wolf:\n\tstatic func base(): return 1\n\tstatic func health(): return base()\n\
        class Alpha extends Wolf:\n\tstatic func base(): return 5\n\
        func plugin(app: App): app.route('health', func(ctx: Ctx, who: Entity) -> int: return Alpha.new().health())",
    );
    for (behaviour, expected) in [(6, 1), (marchland::BEHAVIOUR, 5), (6, 1)] {
        let mut world = TestWorld::with_behaviour(game.clone(), 1, 1, behaviour);
        let ada = world.join("Ada");
        let reply = world.call_code(ada, marchland::code_of("health"), Vec::new()).unwrap();
        assert_eq!(Number::decode(&reply).unwrap().value, expected);
    }
}
