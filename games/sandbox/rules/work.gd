class_name Work
extends MarchlandRules
## Digging and building. Each call is one transaction, so of two players who want a cell, one gets it and pays.

const WOOD_PER_TREE := 4


func plugin(app: App) -> void:
	app.table(Plan, "res://shared/plans").route("work.dig", dig).route("work.build", build)


static func check_reach(ctx: Ctx, who: Entity, cell: Vector2i) -> void:
	require(ctx.position(who).distance_to(ctx.cell_center(cell)) <= Limits.REACH, "that is too far away")


## Removes the topmost thing in a cell, and gives the player what it was made of.
func dig(ctx: Ctx, who: Entity, cell: Vector2i) -> void:
	check_reach(ctx, who, cell)
	var occupant := ctx.occupant(cell)
	var block: Land.Block = ctx.cell("blocks", cell)
	if ctx.has(occupant, Crops.Crop):
		Crops.harvest(ctx, who, occupant)
	elif occupant != null:
		Chests.take_down(ctx, who, occupant)
	elif Land.is_solid(block):
		ctx.set_cell("blocks", cell, Land.Block.new())
		break_up(ctx, who, block)
	else:
		uncover(ctx, who, cell)


func break_up(ctx: Ctx, who: Entity, block: Land.Block) -> void:
	match block.matter:
		Land.Matter.TREE:
			ctx.mint(who, {"wood": WOOD_PER_TREE}, "felling")
		Land.Matter.ROCK:
			ctx.mint(who, {"gem": block.gems} if block.gems > 0 else {"stone": 1}, "mining")
		Land.Matter.WALL:
			refund(ctx, who, "wall")


func uncover(ctx: Ctx, who: Entity, cell: Vector2i) -> void:
	var ground: Land.Ground = ctx.cell("ground", cell)
	require(ground.cover != Land.Cover.NONE, "there is nothing to dig")
	if ground.cover == Land.Cover.FLOOR:
		refund(ctx, who, "floor")
	# A player who falls into the water is put ashore, which is the way off a broken bridge.
	ground.cover = Land.Cover.NONE
	ctx.set_cell("ground", cell, ground)


static func refund(ctx: Ctx, who: Entity, id: String) -> void:
	var plan: Plan = ctx.table_row(Plan, id)
	ctx.mint(who, plan.cost, "taking down")


func build(ctx: Ctx, who: Entity, cell: Vector2i, id: String) -> void:
	check_reach(ctx, who, cell)
	var plan: Plan = ctx.table_row(Plan, id)
	require(plan != null, "there is no such plan")
	var ground: Land.Ground = ctx.cell("ground", cell)
	var block: Land.Block = ctx.cell("blocks", cell)
	require(not Land.is_solid(block) and ctx.occupant(cell) == null, "that place is taken")
	require(ground.soil != Land.Soil.WATER or plan.builds == Plan.Builds.FLOOR, "only a floor can be built on water")
	match plan.builds:
		Plan.Builds.WALL:
			check_nobody_on(ctx, cell)
			block.matter = Land.Matter.WALL
			ctx.set_cell("blocks", cell, block)
		Plan.Builds.FLOOR:
			require(ground.cover != Land.Cover.FLOOR, "there is a floor already")
			ground.cover = Land.Cover.FLOOR
			ctx.set_cell("ground", cell, ground)
		Plan.Builds.CROP:
			Crops.plant(ctx, cell, ground)
		Plan.Builds.CHEST:
			check_nobody_on(ctx, cell)
			Chests.place(ctx, who, cell)
	ctx.burn(who, plan.cost, "building")


func check_nobody_on(ctx: Ctx, cell: Vector2i) -> void:
	# A character is 0.6 m wide.
	var touching := Rect2(cell, Vector2.ONE).grow(0.3)
	for entity in ctx.near(ctx.cell_center(cell), 1.2):
		var is_in_the_way := ctx.character_id(entity) != null and touching.has_point(ctx.position(entity))
		require(not is_in_the_way, "a player is in the way")
