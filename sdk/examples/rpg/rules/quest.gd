extends MarchlandRules
## A quest with a time limit. Its component and its timer go with the character across borders and sign-ins.

enum Stage { NOT_STARTED, TRAVELLING, DONE }


class Pilgrimage:
	extends Component
	const SEEN_BY := SeenBy.OWNER
	var stage: Stage


class Shrine:
	extends Component


class TooLate:
	extends Message


func plugin(app: App) -> void:
	app.every_character(Pilgrimage).map_object("shrine", Shrine)
	app.route("quest.accept", accept).route("quest.pray", pray).on(too_late).event(TooLate)


func accept(ctx: Ctx, who: Entity) -> void:
	var quest: Pilgrimage = ctx.component(who, Pilgrimage)
	require(quest.stage == Stage.NOT_STARTED, "you have already started")
	quest.stage = Stage.TRAVELLING
	ctx.after(60.0, who, TooLate.new())


func pray(ctx: Ctx, who: Entity) -> void:
	var quest: Pilgrimage = ctx.component(who, Pilgrimage)
	require(quest.stage == Stage.TRAVELLING, "you are not on a pilgrimage")
	require(ctx.nearest_with(who, 3.0, Shrine) != null, "the shrine is far to the east")
	ctx.cancel(who, TooLate)
	# Unlike `mint`, this lets the reward wait if it does not fit.
	ctx.grant(who, {"gold": 50}, "pilgrimage")
	quest.stage = Stage.DONE


func too_late(ctx: Ctx, who: Entity, event: TooLate) -> void:
	# The quest fails even if the client is too far behind to be told.
	ctx.attempt(func() -> void: ctx.tell(who, event))
	ctx.insert(who, Pilgrimage.new())


func test_the_quest_survives_a_border_and_a_night_offline(world: TestWorld) -> void:
	world.use_grid(2, 1)
	var ada := world.join("Ada")
	var bob := world.join("Bob")
	for who: Entity in [ada, bob]:
		world.act(who, "quest.accept")
		world.walk_to(who, Vector2(100.0, 41.0))
		expect_equal(world.region_of(who), 2)
		world.leave(who)
	world.advance(12 * 3600)
	expect_equal([world.join("Ada"), world.join("Bob")], [ada, bob])
	world.act(ada, "quest.pray")
	world.advance(60.0)
	expect_equal(world.balance(ada, "gold"), 50)
	expect_equal(world.seen_by(bob, bob, Pilgrimage), Pilgrimage.new())
	expect_equal(world.events(bob, TooLate).size(), 1)
