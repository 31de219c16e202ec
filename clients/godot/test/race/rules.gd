extends MarchlandRules
## Open ground on which a wall costs one gold. In a grid of 2x1, the border is at x = 128.


class Wall:
	extends Message
	## Empty for a free cell.
	var builder: String


func plugin(app: App) -> void:
	app.open_ground(256).assets("content/assets.csv")
	app.route("start", start).route("build", build)
	app.layer("walls", Wall)


func start(ctx: Ctx, who: Entity, at: Vector2) -> void:
	ctx.mint(who, {"gold": 1000}, "start")
	ctx.teleport(who, at)


func build(ctx: Ctx, who: Entity, cell: Vector2i) -> void:
	# The payment comes first, so a refusal or a second run has to undo it.
	ctx.burn(who, {"gold": 1}, "building")
	var wall: Wall = ctx.cell("walls", cell)
	require(wall.builder.is_empty(), "taken")
	wall.builder = ctx.name(who)
	ctx.set_cell("walls", cell, wall)
