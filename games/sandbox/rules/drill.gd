extends MarchlandRules
## What [code]marchland drill[/code] plays and checks while it kills and pauses nodes. It checks goods by itself.


func plugin(app: App) -> void:
	app.bot(settle).invariant("only rocks have gems", gems_are_in_rocks)


func settle(bot: Bot) -> void:
	bot.wander()
	var own_cell: Variant = bot.cell_at(bot.position())
	if own_cell == null:
		return
	var cell: Vector2i = own_cell + Vector2i(randi_range(-2, 2), randi_range(-2, 2))
	var block: Land.Block = bot.cell("blocks", cell)
	if block != null and not Land.is_solid(block) and randf() < 0.3:
		bot.act("work.build", {"cell": cell, "id": ["wall", "floor", "crop", "chest"].pick_random()})
		bot.act("chest.put", {"cell": cell, "item": "stone", "count": 1})
	else:
		bot.act("work.dig", {"cell": cell})


func gems_are_in_rocks(world: Snapshot) -> void:
	for block: Land.Block in world.cell_counts("blocks"):
		require(block.gems == 0 or block.matter == Land.Matter.ROCK, "a block that is no rock has gems")
