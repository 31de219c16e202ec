extends SceneTree
## Plays [code]yard.level[/code] or [code]side.tmx[/code] of
## [code]region-node/maps/tests/levels[/code] on real servers: [code]godot --headless --path . -s
## test/level_walk.gd -- ready.json[/code].

const WAIT_MAX_MS := 30000
## How far beyond the border at x = 0 a character is handed off.
const HANDOFF_M := 4.0

var _failures := 0
var _cluster: TestCluster
var _client: MarchlandClient


func _initialize() -> void:
	_cluster = TestCluster.new(OS.get_cmdline_user_args()[0])
	root.add_child(_cluster)
	await process_frame
	await _enter(_cluster.edges())
	if _client.is_side_view:
		await _use_a_platform()
	else:
		await _return_to_an_upper_storey()
		var killed := await _cross_in_a_failover(1.0, false)
		_check(await _cluster.recovered(killed), "the node is back")
		await _cross_in_a_failover(-1.0, true)
	print("level walk: %s" % ("failed" if _failures > 0 else "ok"))
	quit(1 if _failures > 0 else 0)


func _check(condition: bool, what: String) -> void:
	print("ok      " if condition else "FAILED  ", what)
	_failures += int(not condition)


func _until(what: String, is_so: Callable) -> void:
	var deadline := Time.get_ticks_msec() + WAIT_MAX_MS
	while not is_so.call():
		if Time.get_ticks_msec() > deadline:
			_check(false, "%s, but it is at %v" % [what, _client.position_3d])
			return
		await process_frame


func _enter(edges: PackedStringArray) -> void:
	if _client != null:
		_client.leave()
	_client = MarchlandClient.new()
	_client.edges = edges
	root.add_child(_client)
	_check(await _client.enter(_cluster.token.bind("Ada"), "Ada") == OK, "Ada enters")
	await _until("the level loads", func() -> bool: return _prediction().step != null)


func _prediction() -> MarchlandLevelPrediction:
	return _client._level_walker.in_level


func _on_server() -> Vector3:
	return Vector3(_client.self_state.x, _client.self_state.y, _client.self_state.z)


func _walk_to(x: float, z: float) -> void:
	var outcome := await _client.walk_to(Vector2(x, z))
	_check(outcome == MarchlandTrip.Outcome.ARRIVED, "it walks to %v" % _on_server())


## The server must end exactly where the client has landed, without ever correcting it.
func _land() -> void:
	await _client.landed
	_client.stop_walking()
	var pose := _prediction().pose
	var predicted := Vector3(pose.x, pose.y, pose.z)
	await _until("the server runs all moves", func() -> bool: return _prediction().left_ms() == 0)
	_check(
		_on_server() == predicted, "it lands at %v, and predicted %v" % [_on_server(), predicted]
	)
	_check_corrections()


func _check_corrections() -> void:
	_check(_prediction().corrections == 0, "%d corrections" % _prediction().corrections)


func _return_to_an_upper_storey() -> void:
	await _walk_to(-6, -9)
	await _walk_to(-6, -15)
	_check_corrections()
	var left_at := _on_server()
	await _enter(_cluster.edges())
	_check(left_at.y == 3.0 and _client.position_3d == left_at, "it returns to %v" % _on_server())
	await _walk_to(-6, -6)
	_check_corrections()


## Returns the node that was killed.
func _cross_in_a_failover(east: float, loses_edge: bool) -> Dictionary:
	var region := _client.world.region
	var node := await _cluster.owner_of(region)
	var fits := func(edge: String) -> bool: return (edge == node["ws"]) == loses_edge
	await _enter(Array(_cluster.edges()).filter(fits))
	await _walk_to(east * (HANDOFF_M - 2.0), -6)
	node = await _cluster.owner_of(region)
	_client.walk = Vector2(east, 0)
	_client.jump()
	# The server is never ahead of the client, so the handoff is still to come.
	await _until("it jumps", func() -> bool: return east * _client.position.x > HANDOFF_M - 0.75)
	_cluster.kill(node)
	var is_midway := _client.is_airborne and _client.world.region == region
	_check(is_midway, "the owner is killed when it has the character at %v" % _on_server())
	await _land()
	await _until("it is handed off", func() -> bool: return _client.world.region != region)
	_check_corrections()
	return node


func _use_a_platform() -> void:
	await _walk_to(11, 0)
	var ground := _on_server().z
	_client.jump()
	await _land()
	_check(is_equal_approx(_on_server().z, ground - 2.0), "it has jumped through the platform")
	_client.drop()
	await _land()
	_check(_on_server().z == ground, "it has dropped through it")
	await _walk_to(22, 0)
	_check(absf(_on_server().z - (ground - 2.0)) < 0.2, "it has climbed the slope")
	_check_corrections()
