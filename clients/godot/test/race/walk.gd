extends SceneTree
## A player builds a wall, slides along it, digs it away and walks on. The prediction must have the
## server's bits in every tick. The argument is the world's ready file.

## Near the origin, on the border, and where positions are 4 mm apart.
const PLACES: Array[Vector2i] = [Vector2i(10, 10), Vector2i(31997, 500), Vector2i(63900, 63900)]
const DIRECTION := Vector2(0.93, 0.31)

var _client := MarchlandClient.new()
var _prediction := CheckedPrediction.new()
var _has_failed := false


func _initialize() -> void:
	var cluster := TestCluster.new(OS.get_cmdline_user_args()[0])
	root.add_child(cluster)
	root.add_child(_client)
	await process_frame
	_prediction.take_over(_client._walker.prediction)
	_prediction.world = _client.world
	_client._walker.prediction = _prediction
	_client.edges = cluster.edges()
	_check(await _client.enter(cluster.token.bind("Cy"), "Cy") == OK, _client.trouble)
	for place in PLACES:
		await _walk_at(place)
	print("%d ticks were compared, and %d differ" % [_prediction.compared, _prediction.differing])
	_check(_prediction.compared > 50 and _prediction.differing == 0, "the prediction is exact")
	_check(_prediction.corrections == 0, "%d corrections" % _prediction.corrections)
	print("walk: %s" % ("failed" if _has_failed else "ok"))
	quit(int(_has_failed))


func _walk_at(place: Vector2i) -> void:
	await RaceGame.start(_client, place)
	await _until(func() -> bool: return _client.position == Vector2(place))
	var wall: Array[Vector2i] = []
	for y in 8:
		wall.append(place + Vector2i(3, y))
	for cell in wall:
		await _until(func() -> bool: return RaceGame.walls_at(_client, cell) != null)
		_check((await RaceGame.build(_client, cell)).is_ok(), "%s is built" % cell)
	await _walk_until(func() -> bool: return _client.position.y > place.y + 2)
	var gap_m := wall[0].x - _client.self_state.x
	_check(gap_m > 0.3 and gap_m < 0.32, "the wall at %s is %f m away" % [wall[0], gap_m])
	for cell in wall:
		_check((await RaceGame.dig(_client, cell)).is_ok(), "%s is dug" % cell)
	await _walk_until(func() -> bool: return _client.position.x > place.x + 10)


func _walk_until(has_arrived: Callable) -> void:
	_client.walk = DIRECTION
	await _until(has_arrived)
	_client.stop_walking()
	await _until(
		func() -> bool:
			return _client._walker.heading() == Vector2.ZERO and _prediction.left_ms() == 0
	)


## The caller's timeout ends a wait that is never over.
func _until(condition: Callable) -> void:
	while not condition.call():
		await process_frame


func _check(condition: bool, what: String) -> void:
	if not condition:
		_has_failed = true
		print("FAILED  ", what)


## Repeats each of the server's ticks, with the parts of the moves that it has run.
class CheckedPrediction:
	extends MarchlandPrediction

	var world: MarchlandWorld
	var compared := 0
	var differing := 0
	# Changes when a tick has no frame. How the server has divided the moves is then unknown.
	var _skipped := 0

	func correct(told: MarchlandMessages.SelfStateMessage) -> void:
		var is_next := _skipped == world.tick - world.frames
		_skipped = world.tick - world.frames
		if is_next and told != _told and told.discontinuity == _told.discontinuity:
			var at := Vector2(_told.x, _told.z)
			for i in _seqs.size():
				if _seqs[i] <= told.move_seq:
					var left := told.move_left_ms if _seqs[i] == told.move_seq else 0
					at = _advance(at, _directions[i], _left_of(i) - left)
			compared += 1
			if at != Vector2(told.x, told.z):
				differing += 1
				print("predicted %.7f, %.7f instead of %.7f, %.7f" % [at.x, at.y, told.x, told.z])
		super(told)
