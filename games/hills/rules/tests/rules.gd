extends MarchlandRules
## A TestWorld has the server's regions and borders, but no network, and its own clock.


func find_gem(ctx: Ctx, name: String) -> Variant:
	for object in ctx.map_objects("gems"):
		if object.name == name:
			return object.position_3d
	return null


func test_the_gem_on_the_bridge_cannot_be_taken_from_below(world: TestWorld) -> void:
	var ada := world.join("Ada")
	for name: String in ["GullyGem", "BridgeGem"]:
		world.place_3d(ada, world.run(ada, find_gem.bind(name)))
		world.act(ada, "gem.take")
		expect_equal(world.refusal(ada, "gem.take"), "there is no gem within reach")
	var score: Gems.Score = world.component(ada, Gems.Score)
	expect_equal(score.gems, 2)


func test_the_monster_climbs_the_tower_and_throws_a_player(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var monster := world.all(Monsters.Monster)[0]
	var top: Vector3 = world.run(ada, find_gem.bind("TowerGem"))
	world.place_3d(ada, top)
	world.place_3d(monster, world.run(ada, find_gem.bind("RoomGem")))
	world.advance(20.0)
	assert(world.position_3d(ada).distance_to(top) > 1.0, "the player was not thrown")
