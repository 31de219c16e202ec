class_name Crops
extends MarchlandRules
## Wheat. A crop is an entity that occupies its cell, and grows by a timer.

const RIPE := 3
const SECONDS_PER_STAGE := 20.0


class Crop:
	extends Component
	const SEEN_BY := SeenBy.EVERYONE
	const COLOUR := "#f7d154"
	var stage: int


class Grow:
	extends Message


func plugin(app: App) -> void:
	app.on(grow)


static func plant(ctx: Ctx, cell: Vector2i, ground: Land.Ground) -> void:
	require(ground.soil == Land.Soil.GRASS and ground.cover != Land.Cover.FLOOR, "wheat needs grass or a field")
	ground.cover = Land.Cover.FIELD
	ctx.set_cell("ground", cell, ground)
	var entity := ctx.spawn(ctx.cell_center(cell), Crop.new())
	ctx.occupy(entity, cell)
	ctx.after(SECONDS_PER_STAGE, entity, Grow.new())


func grow(ctx: Ctx, entity: Entity, message: Grow) -> void:
	var crop: Crop = ctx.component(entity, Crop)
	crop.stage += 1
	if crop.stage < RIPE:
		ctx.after(SECONDS_PER_STAGE, entity, message)


static func harvest(ctx: Ctx, who: Entity, entity: Entity) -> void:
	var crop: Crop = ctx.component(entity, Crop)
	ctx.mint(who, {"wheat": 1, "seeds": 2} if crop.stage == RIPE else {"seeds": 1}, "harvest")
	ctx.despawn(entity)
