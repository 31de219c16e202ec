extends MarchlandRules
## A guard who patrols, and chases players around walls.

const SIGHT := 12.0


class Guard:
	extends Component
	const COLOUR := "#5c5f66"
	const FIELDS := {strikes_again = {type = "time"}}
	## It walks to the first of these, and then moves that one to the end.
	var waypoints: Array[Vector2]
	var strikes_again: float


func plugin(app: App) -> void:
	app.each(Guard, act).map_object("guard", new_guard)


func new_guard(object: MapObject) -> Array:
	var guard := Guard.new()
	guard.waypoints = [object.position + Vector2(0.0, object.float_property("beat", 8.0)), object.position]
	return [guard, Rpg.Health.new()]


func act(ctx: Ctx, entity: Entity) -> void:
	var guard: Guard = ctx.component(entity, Guard)
	var player := ctx.nearest_with(entity, SIGHT, Rpg.Hero)
	if player == null:
		if ctx.walk_towards(entity, guard.waypoints[0], 2.0) != Marchland.Walk.WALKING:
			guard.waypoints.append(guard.waypoints.pop_front())
	elif ctx.distance(entity, player) > 1.0:
		ctx.walk_towards(entity, ctx.position(player), 4.0)
	elif ctx.now() >= guard.strikes_again:
		guard.strikes_again = ctx.now() + 1.0
		ctx.send(player, Rpg.Hit.new(10))


func test_the_guard_patrols_and_then_finds_a_player_behind_the_wall(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var guard := world.all(Guard)[0]
	var positions: Array[float] = []
	for tick in 200:
		world.tick()
		positions.append(world.position(guard).y)
	assert(19.0 in positions and 11.0 in positions)

	# The wall is at x = 31, from y = 6 to 18.
	world.place(ada, Vector2(33.0, 11.0))
	world.advance(8.0)
	assert(world.position(guard).x > 32.0 and Rpg.health_of(world, ada) < 100)
