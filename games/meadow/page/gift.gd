extends SceneTree
## Two players of the finished tutorial game, through generated code only. One draws gold and gives
## it to the other.

## Next to the spawn points. With `--grid 2x2`, a border runs between these two places.
const NORTH := Vector2(29, 39.2)
const SOUTH := Vector2(29, 40.8)

var _failed := false


func _initialize() -> void:
	await process_frame
	var giver := await _enter("Gail")
	var taker := await _enter("Gus")
	var givers := MyGame.new(giver)
	var takers := MyGame.new(taker)
	var heard: Array[String] = []
	var hear := func(line: MyGame.ChatLine) -> void: heard.append(line.name + ": " + line.text)
	takers.chat_line.connect(hear)
	var drawn := await MyGame.well_draw(giver)
	_check(drawn.code == MarchlandCode.REFUSED, "there is no well at the spawn point")

	# A character changes regions only some way past the border. The taker goes first, because gold
	# attracts the wolf.
	await _walk(taker, SOUTH + Vector2.DOWN * 7)
	await _walk(taker, SOUTH)

	var wells: Array[Vector2] = []
	for entity: MarchlandEntity in giver.world.entities.values():
		if entity.kind == MyGame.EntityKind.WELL and MyGame.components_of(entity).well.gold > 0:
			wells.append(Vector2(entity.position.x, entity.position.z))
	wells.sort_custom(
		func(a: Vector2, b: Vector2) -> bool: return a.distance_to(SOUTH) < b.distance_to(SOUTH)
	)
	await _walk(giver, wells[0])
	drawn = await MyGame.well_draw(giver)
	_check(drawn.gold == 1 and givers.own.purse.gold == 1, "the purse has gold: " + drawn.reason())

	await _walk(giver, NORTH + Vector2.UP * 7)
	await _walk(giver, NORTH)
	var given := await MyGame.purse_give(giver, drawn.gold)
	_check(given.is_ok() and givers.own.purse.gold == 0, "the gift leaves: " + given.reason())
	await _until("the gift arrives", func() -> bool: return takers.own.purse.gold == 1)
	MyGame.chat_say(giver, MyGame.ChatChannel.LOCAL, "", "for you")
	await _until("the taker hears the giver", func() -> bool: return "Gail: for you" in heard)
	await _until("the scoreboard has the taker", _is_on_board.bind(giver, "Gus"))
	giver.leave()
	taker.leave()
	if not _failed:
		print("Godot played: gold from a well, a gift, speech and the scoreboard")
	quit(1 if _failed else 0)


func _enter(name: String) -> MarchlandClient:
	var http := HTTPRequest.new()
	var client := MarchlandClient.new()
	client.edges = ["ws://127.0.0.1:7301"]
	root.add_child(http)
	root.add_child(client)
	http.request("http://127.0.0.1:7201/play/token?name=" + name)
	var body: PackedByteArray = (await http.request_completed)[3]
	var page: Dictionary = JSON.parse_string(body.get_string_from_utf8())
	_check(await client.enter(page["token"], name) == OK, name + " enters")
	return client


## Returns when the server has the character there.
func _walk(client: MarchlandClient, target: Vector2) -> void:
	var steer := func() -> bool:
		var way := target - client.position
		client.walk = way.limit_length(0.5) * 2 if way.length() > 0.1 else Vector2.ZERO
		return Vector2(client.self_state.x, client.self_state.z).distance_to(target) < 0.2
	await _until("walking to %s" % target, steer)
	client.walk = Vector2.ZERO


func _is_on_board(client: MarchlandClient, name: String) -> bool:
	for entity: MarchlandEntity in client.world.entities.values():
		var board := MyGame.components_of(entity).board
		if board:
			return board.richest.any(
				func(score: MyGame.Score) -> bool: return score.name == name and score.gold == 1
			)
	return false


func _until(what: String, condition: Callable) -> void:
	var end := Time.get_ticks_msec() + 20000
	while not _failed and not condition.call():
		_check(Time.get_ticks_msec() < end, what)
		await process_frame


func _check(condition: bool, what: String) -> void:
	if not condition:
		_failed = true
		printerr("FAILED: ", what)
