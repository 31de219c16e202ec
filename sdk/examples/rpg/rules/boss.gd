extends MarchlandRules
## A dragon that appears every day at 20:00 UTC, whether or not anyone is online.


class Lair:
	extends Component


class Dragon:
	extends Component
	const COLOUR := "#8b1e3f"


class Evening:
	extends Message


func plugin(app: App) -> void:
	app.map_object("lair", Lair).on_add(Lair, wait_for_evening).on(evening)


func wait_for_evening(ctx: Ctx, lair: Entity) -> void:
	var daily := Schedule.at(ctx.next_utc(20, 0)).then_every(24 * 3600)
	ctx.start_timer(lair, "dragon", daily, Evening.new())


func evening(ctx: Ctx, lair: Entity, _message: Evening) -> void:
	if ctx.nearest_with(lair, 10.0, Dragon) == null:
		var dragon := ctx.spawn(ctx.position(lair), [Dragon.new(), Rpg.Health.new()])
		print("dragon %s has woken" % dragon)


func test_one_dragon_appears_at_eight_even_after_downtime(world: TestWorld) -> void:
	world.use_grid(2, 2)
	world.restart(5 * 3600)
	for day in 2:
		world.advance(fposmod(20 * 3600 - 60 - world.now(), 24 * 3600))
		expect_equal(world.all(Dragon), [])
		world.advance(61)
		expect_equal(world.all(Dragon).size(), 1)
		var dragon := world.all(Dragon)[0]
		world.run(dragon, func(ctx: Ctx) -> void: ctx.send(dragon, Rpg.Hit.new(100)))
