extends MarchlandRules
## A fireball. It is an entity, so it crosses borders like any other.

const SPEED := 15.0


class Fireball:
	extends Component
	const COLOUR := "#e2572b"
	var caster: Entity
	var direction: Vector2


class Cast:
	extends Message
	var direction: Vector2


class BurnOut:
	extends Message


func plugin(app: App) -> void:
	app.route("spell.fireball", cast).cooldown("spell.*", 2.0)
	app.each(Fireball, fly).on(burn_out)


func cast(ctx: Ctx, caster: Entity, request: Cast) -> void:
	var inverse := 1.0 / request.direction.length()
	require(is_finite(inverse) and inverse > 0.0, "choose a direction")
	var fireball := Fireball.new()
	fireball.caster = caster
	# Unlike `normalized`, this rounds as the Rust game does.
	fireball.direction = request.direction * inverse
	ctx.after(5.0, ctx.spawn(ctx.position(caster), fireball), BurnOut.new())


func burn_out(ctx: Ctx, entity: Entity, _message: BurnOut) -> void:
	ctx.despawn(entity)


func fly(ctx: Ctx, entity: Entity) -> void:
	var fireball: Fireball = ctx.component(entity, Fireball)
	var from := ctx.position(entity)
	var step := fireball.direction * SPEED * ctx.delta()
	for near in ctx.raycast(from, from + step, 0.5):
		if near != fireball.caster and ctx.has(near, Rpg.Health):
			ctx.send(near, Rpg.Hit.new(30).or_drop())
			ctx.despawn(entity)
			return
	if ctx.is_free(from + step):
		ctx.walk(entity, step)
	else:
		ctx.despawn(entity)


func test_a_fireball_hits_once_beyond_a_border(world: TestWorld) -> void:
	world.use_grid(2, 1)
	var ada := world.join("Ada")
	var bob := world.join("Bob")
	world.place(ada, Vector2(50.0, 31.0))
	world.place(bob, Vector2(95.0, 31.0))
	expect_equal([world.region_of(ada), world.region_of(bob)], [1, 2])
	world.act(ada, "spell.fireball", {"direction": Vector2.RIGHT})
	expect_equal(world.refusal(ada, "spell.fireball", {"direction": Vector2.RIGHT}), "wait 2.0 s")
	world.advance(6.0)
	expect_equal([Rpg.health_of(world, bob), world.all(Fireball).size()], [70, 0])
