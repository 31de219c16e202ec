class_name Hooks
extends MarchlandRules
## Components that a handler and its hooks both change, nested transactions, and the hooks of characters and goods.


class Tally:
	extends Component
	const SEEN_BY := SeenBy.OWNER
	var count: int
	var by_name: Dictionary[String, int]
	var history: Array[int]


class Mark:
	extends Component


class Weather:
	extends RegionResource
	var wind := 3


class Prize:
	extends Message


class Blade:
	extends Message
	var edge: int


class Choice:
	extends Message
	var count: int


func plugin(app: App) -> void:
	app.every_character(Tally).on_add(Mark, marked).on(prize).route("mark", mark).route("try", try_twice)
	app.route("wind", blow).character_query("tally", func(ctx: Ctx, who: Entity) -> int: return tally(ctx, who).count)
	app.item_data(Blade, ["blade"]).on_new_item(sharpen).limit_goods(weigh)
	app.character_options(check_choice, apply_choice).character_summary(summarise)
	app.invariant("tallies are small", tallies_are_small).route("echo", echo).after("echo", note_echo)


func tally(ctx: Ctx, who: Entity) -> Tally:
	return ctx.component(who, Tally)


func prize(ctx: Ctx, who: Entity, _prize: Prize) -> void:
	ctx.grant(who, {"gold": 100}, "prize")


func marked(ctx: Ctx, who: Entity) -> void:
	tally(ctx, who).count *= 10


func mark(ctx: Ctx, who: Entity) -> int:
	var own := tally(ctx, who)
	own.count = 1
	ctx.insert(who, Mark.new())
	own.count += 2
	own.history.append(own.count)
	own.by_name["b"] = 1
	own.by_name["a"] = 2
	return own.count


func fail(ctx: Ctx, who: Entity) -> void:
	tally(ctx, who).count = 99
	ctx.mint(who, {"gold": 5}, "test")
	refuse("no")


func try_twice(ctx: Ctx, who: Entity) -> Array[String]:
	var own := tally(ctx, who)
	own.count = 1
	var reasons: Array[String] = [ctx.attempt(fail.bind(ctx, who))]
	reasons.append(ctx.attempt(func() -> void: own.count += 1))
	return reasons


func blow(ctx: Ctx, _who: Entity) -> int:
	var weather: Weather = ctx.resource(Weather)
	weather.wind -= 3
	return weather.wind


func echo(_ctx: Ctx, _who: Entity, number: int, at: Vector3, tags: PackedStringArray) -> String:
	return "%d %s %s" % [number, at, tags]


func note_echo(ctx: Ctx, who: Entity, called: RouteCall) -> void:
	tally(ctx, who).count = called.arguments()[0] + called.reply().length()


func sharpen(ctx: Ctx, _holder: Entity, asset: Marchland.Asset, blade: Blade) -> void:
	blade.edge += asset.id.length() + ctx.random_int(0, 0)


func weigh(_ctx: Ctx, _holder: Entity, goods: Goods) -> void:
	require(goods.count("stone") <= 2, "that is too heavy")


func check_choice(name: String, choice: Choice) -> void:
	require(choice.count < 5, name + " wants too much")


func apply_choice(ctx: Ctx, who: Entity, choice: Choice) -> void:
	tally(ctx, who).count = choice.count


func summarise(character: SavedCharacter) -> Choice:
	var summary := Choice.new()
	summary.count = character.component(Tally).count
	return summary


func tallies_are_small(world: Snapshot) -> void:
	for it: Tally in world.all(Tally).values():
		require(it.count < 1000, "a tally is too large")


func test_a_handler_and_its_hook_see_each_others_writes(world: TestWorld) -> void:
	var ada := world.join("Ada")
	expect_equal(world.act(ada, "mark"), 12)
	var seen: Tally = world.seen_by(ada, ada, Tally)
	expect_equal([seen.count, seen.history, seen.by_name.keys()], [12, [12], ["a", "b"]])
	expect_equal(world.query("tally", "Ada"), {"value": 12})


func test_an_attempt_undoes_only_its_own_changes(world: TestWorld) -> void:
	var ada := world.join("Ada")
	expect_equal(world.act(ada, "try"), ["no", ""])
	expect_equal([world.component(ada, Tally).count, world.balance(ada, "gold")], [2, 0])


func test_a_resource_can_become_zero(world: TestWorld) -> void:
	var ada := world.join("Ada")
	world.restart_after_each_tick(true)
	expect_equal([world.act(ada, "wind"), world.act(ada, "wind")], [0, -3])


func test_parameters_are_a_request_that_filters_can_read(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var reply: String = world.act(ada, "echo", {"number": -7, "at": Vector3(1, 2, 3), "tags": ["x"]})
	expect_equal(reply, '-7 (1.0, 2.0, 3.0) ["x"]')
	expect_equal(world.component(ada, Tally).count, reply.length() - 7)


func test_hooks_shape_and_limit_goods(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var item: ItemId = world.run(ada, func(ctx: Ctx) -> ItemId: return ctx.mint_item(ada, "blade", Blade.new(), "test"))
	world.mint(ada, {"blade": 1})
	var rolled := world.goods(ada).without(item).lots[0]
	expect_equal(world.run(ada, func(ctx: Ctx) -> int: return ctx.data_of(rolled, Blade).edge), 5)
	var overload := func(ctx: Ctx) -> String: return ctx.attempt(ctx.mint.bind(ada, {"stone": 3}, "test"))
	expect_equal(world.run(ada, overload), "that is too heavy")


func test_a_character_has_options_and_a_summary(world: TestWorld) -> void:
	var ada := world.create("Ada", {"count": 4})
	expect_equal(world.summary(ada), {"count": 4})
