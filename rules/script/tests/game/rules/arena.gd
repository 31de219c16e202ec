extends MarchlandRules
## Instances, matchmaking, leaderboards and chat.


class Arena:
	extends Message
	var level: int


class Bell:
	extends Message


class Foe:
	extends Component
	var level: int


func plugin(app: App) -> void:
	app.template("arena", Arena).open_ground(30).players_max(2).check(check_level).on_opened(fill).on(ring)
	app.route("arena.enter", enter).route("arena.ring", func(_ctx: Ctx, _who: Entity) -> Forward: return ring_bell())
	app.friends().parties().chat().chat_filter(func(text: String) -> String: return text.replace("darn", "****"))
	app.leaderboard("wins", Marchland.Keep.SUM, Marchland.Season.DAILY).on_season_end("wins", 1, reward)
	app.match_queue("duel", 2, start_duel).match_by_rating("duel", rating, 10, 1)


func check_level(arena: Arena) -> void:
	require(arena.level <= 3, "there is no such level")


func fill(ctx: Ctx, arena: Arena) -> void:
	var foe := Foe.new()
	foe.level = arena.level
	ctx.spawn(Vector2(5, 5), foe)
	ctx.set_property("level", ctx.parameters(Arena).level)


func ring_bell() -> Forward:
	return Instances.send(Arena, "one", Bell.new())


func ring(ctx: Ctx, _bell: Bell) -> void:
	for who in ctx.visitors():
		ctx.submit_score(who, "wins", 1)
		ctx.lead_out(who)


func enter(ctx: Ctx, who: Entity, level: int) -> Forward:
	var arena := Arena.new()
	arena.level = level
	return Instances.lead([ctx.character_id(who)], "one", arena)


func reward(cx: ServiceCtx, entry: Marchland.LeaderboardEntry) -> void:
	cx.send(cx.find(entry.name).id, Hooks.Prize.new())


func rating(ctx: Ctx, who: Entity) -> int:
	return ctx.name(who).length()


func start_duel(tickets: Array[Marchland.Ticket]) -> Arena:
	var arena := Arena.new()
	arena.level = tickets.size()
	return arena


func test_a_player_wins_in_an_instance_and_gets_the_seasons_prize(world: TestWorld) -> void:
	var ada := world.join("Ada")
	expect_equal(world.refusal(ada, "arena.enter", {"level": 4}), "there is no such level")
	world.act(ada, "arena.enter", {"level": 3})
	world.advance(2)
	expect_equal([world.map_of(ada), world.instance_of(ada).properties["level"]], ["arena", "3"])
	expect_equal(world.component(world.all(Foe)[0], Foe).level, 3)
	world.act(ada, "arena.ring")
	world.advance(2)
	world.restart(25 * 3600)
	world.advance(5)
	expect_equal([world.map_of(ada), world.balance(ada, "gold")], ["world", 100])


func test_two_players_are_matched(world: TestWorld) -> void:
	for name: String in ["Ada", "Bob"]:
		world.act(world.join(name), "match.join", {"queue": "duel"})
	world.advance(5)
	expect_equal([world.instances().size(), world.instances()[0].players], [1, 2])


func test_chat_is_filtered(world: TestWorld) -> void:
	var ada := world.join("Ada")
	world.act(ada, "chat.say", {"text": "darn it"})
	expect_equal(world.events(ada, Marchland.ChatLine)[0].text, "**** it")
