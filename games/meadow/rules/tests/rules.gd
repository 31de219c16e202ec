extends MarchlandRules
## A TestWorld has the server's regions and borders, but no network, and its own clock.


func gold_in(world: TestWorld, entity: Entity) -> int:
	var well: Wells.Well = world.component(entity, Wells.Well)
	return well.gold


func test_a_well_gives_gold_and_refills(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var well := world.all(Wells.Well)[0]
	expect_equal(world.refusal(ada, "well.draw"), "there is no gold within reach")

	world.place(ada, world.position(well))
	var drawn: Wells.Drawn = world.act(ada, "well.draw")
	expect_equal(world.balance(ada, "gold"), drawn.gold)
	expect_equal(gold_in(world, well), Wells.FULL - 1)

	world.advance(5.0)
	expect_equal(gold_in(world, well), Wells.FULL)


func test_nearby_players_hear_each_other(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var bob := world.join("Bob")
	world.act(ada, "chat.say", {"text": "Hello"})
	var line: Marchland.ChatLine = world.events(bob, Marchland.ChatLine)[0]
	expect_equal(line.text, "Hello")


func test_wells_never_overflow_whatever_players_do(world: TestWorld) -> void:
	world.use_grid(2, 2)
	world.play_randomly(1, 60.0)
	world.check_invariants()
