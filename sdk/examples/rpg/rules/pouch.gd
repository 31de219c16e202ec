extends MarchlandRules
## A bag that its player can enlarge for gold.

const POUCHES_MAX := 3


class Pouches:
	extends Component
	const FIELDS := {count = {type = "u32"}}
	var count: int


func plugin(app: App) -> void:
	app.inventory(12).every_character(Pouches).route("pouch.buy", buy).bag_size(with_pouches)


func with_pouches(ctx: Ctx, who: Entity, slots: int) -> int:
	if not ctx.has(who, Pouches):
		return slots
	var pouches: Pouches = ctx.component(who, Pouches)
	return slots + 6 * pouches.count


func buy(ctx: Ctx, who: Entity) -> void:
	var pouches: Pouches = ctx.component(who, Pouches)
	require(pouches.count < POUCHES_MAX, "your belt is full")
	pouches.count += 1
	# Any movement of goods also updates the bag.
	ctx.burn(who, {"gold": 100}, "pouch")


func test_a_pouch_makes_room_for_its_buyer_only(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var bob := world.join("Bob")
	for who: Entity in [ada, bob]:
		world.run(who, func(ctx: Ctx) -> void: ctx.grant(who, {"sword": 20}, "test"))
	world.mint(ada, {"gold": 100})
	world.act(ada, "pouch.buy")
	world.advance(1.0)
	expect_equal([world.balance(ada, "sword"), world.balance(bob, "sword")], [18, 12])
