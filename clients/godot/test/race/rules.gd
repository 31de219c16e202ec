extends MarchlandRules
## Open ground on which a wall costs one gold. In a grid of 2x1, the border is at x = 32,000.


class Brick:
	extends Message
	## Empty for a free cell.
	var builder: String


func plugin(app: App) -> void:
	app.open_ground(64000).assets("content/assets.csv")
	app.route("start", start).route("build", build).route("dig", dig)
	app.layer("walls", Brick).blocks(is_built)


func is_built(wall: Brick) -> bool:
	return not wall.builder.is_empty()


func start(ctx: Ctx, who: Entity, at: Vector2) -> void:
	ctx.mint(who, {"gold": 1000}, "start")
	ctx.teleport(who, at)


func build(ctx: Ctx, who: Entity, cell: Vector2i) -> void:
	# The payment comes first, so a refusal or a second run has to undo it.
	ctx.burn(who, {"gold": 1}, "building")
	var wall: Brick = ctx.cell("walls", cell)
	require(wall.builder.is_empty(), "taken")
	wall.builder = ctx.name(who)
	ctx.set_cell("walls", cell, wall)


func dig(ctx: Ctx, _who: Entity, cell: Vector2i) -> void:
	ctx.set_cell("walls", cell, Brick.new())
