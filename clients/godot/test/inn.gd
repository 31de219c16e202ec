extends SceneTree
## Enters the demo's inn through its door, kills the inn's node, and signs in again: [code]godot
## --headless --path . -s test/inn.gd -- ready.json[/code].

## In each copy of the map.
const DOOR := Vector2(143, 89)
const COPY_M := 192.0
const SEAT := Vector2(9, 3)
const STEP_MAX_MS := 30000

var _cluster := TestCluster.new(OS.get_cmdline_user_args()[0])
var _client := MarchlandClient.new()
var _maps: Array[String] = []


func _initialize() -> void:
	root.add_child(_cluster)
	root.add_child(_client)
	await process_frame
	_client.edges = _cluster.edges()
	_client.map_changed.connect(func(map: String) -> void: _maps.append(map))
	await _enter()
	await _pass_the_door(DOOR + (_client.position / COPY_M).floor() * COPY_M)
	await _return_after_a_failure()
	_client.leave()
	print("inn: ok")
	quit()


func _pass_the_door(door: Vector2) -> void:
	await _check("the player sprints", (await FrontierGame.move_sprint(_client, true)).is_ok())
	await _walk("to the door", door + Vector2(0, -2))
	var corrections := _client.figures()["corrections"]
	var seq := _client.self_state.move_seq
	_client.walk = Vector2.DOWN
	await _until("and against it", func() -> bool: return _client.self_state.move_seq > seq + 20)
	await _check("the closed door blocks", absf(_client.self_state.z - (door.y - 0.55)) < 0.01)
	await _check("without a correction", _client.figures()["corrections"] == corrections)
	_client.stop_walking()
	await _check("the door opens", (await FrontierGame.door_toggle(_client)).is_ok())
	await _until("and is no obstacle", _client.walls.is_free.bind(door))
	await _client.walk_to(door + Vector2(0, 2.5))
	await _until("the portal leads to the inn", func() -> bool: return _client.map == "inn")


func _return_after_a_failure() -> void:
	var owner := await _cluster.owner_of(_client.world.region)
	await _check("the inn has an owner", not owner.is_empty())
	_cluster.kill(owner)
	await _walk("the player walks after its node is killed", SEAT)
	_client.leave()
	await _check("the node returns", await _cluster.recovered(owner))
	_maps.clear()
	await _enter()
	await _check("directly in the inn", _maps == ["inn"] and _client.walls.size == Vector2i(16, 12))
	await _check("at the same place", _client.position.distance_to(SEAT) < 0.2)


func _enter() -> void:
	var result := await _client.enter(_cluster.token.bind("lodger"), "Lodger")
	await _check("the player signs in", result == OK)


func _walk(what: String, to: Vector2) -> void:
	await _check(what, await _client.walk_to(to) == MarchlandTrip.Outcome.ARRIVED)


func _until(what: String, is_so: Callable) -> void:
	var end := Time.get_ticks_msec() + STEP_MAX_MS
	while not is_so.call() and Time.get_ticks_msec() < end:
		await process_frame
	var holds: bool = is_so.call()
	await _check(what, holds)


## Does not return after a failure.
func _check(what: String, holds: bool) -> void:
	print("ok      " if holds else "FAILED  ", what)
	while not holds:
		quit(1)
		await process_frame
