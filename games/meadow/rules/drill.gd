extends MarchlandRules
## What [code]marchland drill[/code] plays and checks while it kills and pauses nodes. It checks gold by itself.


func plugin(app: App) -> void:
	app.bot(mine).invariant("wells never overflow", wells_fit)


func mine(bot: Bot) -> void:
	var well := bot.nearest_where(func(it: Wells.Well) -> bool: return it.gold > 0)
	if well == null:
		bot.wander()
		return
	var at: Vector2 = bot.position_of(well)
	if at.distance_to(bot.position()) < Limits.REACH:
		bot.stop()
		bot.act("well.draw")
		bot.call_randomly()
	else:
		bot.walk_to(at)


func wells_fit(world: Snapshot) -> void:
	for well: Wells.Well in world.all(Wells.Well).values():
		require(well.gold <= Wells.FULL, "a well holds %d" % well.gold)
