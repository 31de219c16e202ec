extends MarchlandRules
## A TestWorld has the server's regions and borders, but no network, and its own clock.

## In the clearing, within reach of the start. On a grid of two regions, it is just east of the border.
const CELL := Vector2i(Land.START) + Vector2i(0, 1)


func test_a_rock_hides_its_gems_until_it_is_dug(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var rock := Land.Block.new()
	rock.matter = Land.Matter.ROCK
	rock.gems = 2
	world.set_cell("blocks", CELL, rock)
	var seen: Land.Block = world.cell_seen_by(ada, "blocks", CELL)
	expect_equal([seen.matter, seen.gems], [Land.Matter.ROCK, 0])
	world.act(ada, "work.dig", {"cell": CELL})
	expect_equal(world.balance(ada, "gem"), 2)
	expect_equal(world.refusal(ada, "work.dig", {"cell": CELL}), "there is nothing to dig")


func test_one_of_two_builders_at_a_border_gets_the_cell_and_pays(world: TestWorld) -> void:
	world.use_grid(2, 1)
	var players: Array[Entity] = [world.join("Ada"), world.join("Bob")]
	var calls: Array[int] = []
	for side in 2:
		world.place(players[side], Land.START + Vector2(4.3 if side else -4.3, 1))
	for who in players:
		calls.append(world.begin(who, "work.build", {"cell": CELL, "id": "wall"}))
	var outcomes := calls.map(world.outcome)
	outcomes.sort()
	expect_equal(outcomes, ["", "that place is taken"])
	expect_equal(world.burned("stone"), {"building": 1})


func test_wheat_ripens(world: TestWorld) -> void:
	var ada := world.join("Ada")
	world.act(ada, "work.build", {"cell": CELL, "id": "crop"})
	world.advance(Crops.RIPE * Crops.SECONDS_PER_STAGE + 1)
	world.act(ada, "work.dig", {"cell": CELL})
	expect_equal([world.balance(ada, "wheat"), world.balance(ada, "seeds")], [1, 7])


func test_a_chest_keeps_its_builders_goods(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var stones := {"cell": CELL, "item": "stone", "count": 5}
	world.act(ada, "work.build", {"cell": CELL, "id": "chest"})
	world.act(ada, "chest.put", stones)
	expect_equal(world.refusal(world.join("Bob"), "chest.take", stones), "this chest is another player's")
	expect_equal(world.refusal(ada, "work.dig", {"cell": CELL}), "empty the chest first")
	world.act(ada, "chest.take", stones)
	world.act(ada, "work.dig", {"cell": CELL})
	expect_equal([world.balance(ada, "stone"), world.balance(ada, "wood")], [20, 30])
	world.check_invariants()


func test_a_chest_that_another_player_takes_down_returns_to_its_builder(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var bob := world.join("Bob")
	world.act(ada, "work.build", {"cell": CELL, "id": "chest"})
	world.act(ada, "chest.put", {"cell": CELL, "item": "stone", "count": 5})
	world.act(bob, "work.dig", {"cell": CELL})
	world.advance(1.0)
	expect_equal(world.occupant(CELL), null)
	for who: Entity in [ada, bob]:
		expect_equal([world.balance(who, "stone"), world.balance(who, "wood")], [20, 30])


func test_a_player_can_leave_a_broken_bridge(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var bridge := Land.Ground.new()
	bridge.soil = Land.Soil.WATER
	bridge.cover = Land.Cover.FLOOR
	world.set_cell("ground", CELL, bridge)
	world.place(ada, Vector2(CELL) + Vector2(0.5, 0.5))
	world.act(ada, "work.dig", {"cell": CELL})
	world.tick()
	assert(Vector2i(world.position(ada)) != CELL)
