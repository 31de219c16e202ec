extends SceneTree
## Gaits, obstacles and trips against a model of a region, in virtual time.

const FRAME_MS := 7
const TICK_MS := 50
## Each way.
const DELAY_MS := 75

var _failures := 0
var _now := 0
var _session: MarchlandSession
var _walker: MarchlandWalker
var _walls: MarchlandWalls
var _told: MarchlandMessages.SelfStateMessage
var _queue: Array[MarchlandMessages.InputMessage] = []
var _applied_seq := 0
# What arrives at each millisecond, at either end of the link.
var _due: Dictionary[int, Array] = {}
var _stalls_until := 0
var _longest_queue := 0
var _longest_step_m := 0.0


func _initialize() -> void:
	for test: Callable in [
		_a_change_of_speed_costs_one_correction,
		_a_dash_is_smooth_and_costs_one_correction,
		_a_teleport_cancels_a_dash,
		_a_stick_does_not_overflow_the_queue_in_a_stall,
		_obstacles_block_from_outside_only,
		_a_trip_leads_around_tiles_of_any_size,
		_a_trip_leads_into_land_west_and_north_of_the_origin,
		_a_trip_follows_doors_and_finds_a_narrow_gap,
		_a_trip_without_a_path_ends_nearby,
		_a_trip_may_be_longer_than_one_search,
	]:
		_begin()
		await test.call()
		print("ok      ", test.get_method().trim_prefix("_").replace("_", " "))
	print("movement: %s" % ("failed" if _failures > 0 else "ok"))
	quit(1 if _failures > 0 else 0)


func _check(condition: bool, what: String) -> void:
	if not condition:
		_failures += 1
		print("FAILED  ", what)


func _begin() -> void:
	_session = MarchlandSession.new()
	_session.state = MarchlandSession.State.PLAYING
	_session.inputs.acknowledged_ms = 2 * DELAY_MS + TICK_MS
	_walker = MarchlandWalker.new(_session)
	_walls = _walker.prediction.walls
	_told = MarchlandMessages.SelfStateMessage.new()
	_told.gait = MarchlandMessages.GaitMessage.new()
	_told.gait.speed = 5.0
	_told.x = 1.0
	_told.z = 1.0
	_applied_seq = 0
	_queue.clear()
	_due.clear()
	_play(200)
	_longest_queue = 0
	_longest_step_m = 0.0


func _play(ms: int, direction := Vector2.ZERO) -> void:
	for i in ms:
		var before := _walker.shown(_now)
		_now += 1
		_walker.prediction.fade(1.0)
		for arrive: Callable in _due.get(_now, []):
			arrive.call()
		if _now % TICK_MS == 0:
			_tick()
			_send(_take_state.bind(_told.encode(), _applied_seq))
		if _now % FRAME_MS == 0:
			_walker.hold(direction, _now)
			for input in _session.inputs.take_unsent():
				_send(_queue.append.bind(input))
		_longest_step_m = maxf(_longest_step_m, before.distance_to(_walker.shown(_now)))


func _send(arrive: Callable) -> void:
	var arrivals: Array = _due.get_or_add(maxi(_now + DELAY_MS, _stalls_until), [])
	arrivals.append(arrive)


func _take_state(state: PackedByteArray, applied_seq: int) -> void:
	_session.applied_seq = applied_seq
	# The session is never polled, so its inputs were all numbered at about time 0.
	_session.inputs.applied(applied_seq, 2 * DELAY_MS + TICK_MS)
	_walker.prediction.correct(MarchlandMessages.SelfStateMessage.decode(state))


func _tick() -> void:
	var gait := _told.gait
	_longest_queue = maxi(_longest_queue, _queue.size())
	_applied_seq = _queue[-1].seq if _queue else _applied_seq
	var dash_ms := mini(gait.dash_left_ms, TICK_MS)
	gait.dash_left_ms -= dash_ms
	var at := _walls.walk(_at(), Vector2(gait.dash_x, gait.dash_z) * dash_ms / 1000.0)
	var budget_ms := TICK_MS if dash_ms == 0 else 0
	while budget_ms > 0 and _queue:
		var input := _queue[0]
		var ms := mini(budget_ms, input.duration_ms)
		at = _walls.walk(at, Vector2(input.move.x, input.move.z) * gait.speed * ms / 1000.0)
		budget_ms -= ms
		input.duration_ms -= ms
		_told.move_seq = input.seq
		_told.move_left_ms = input.duration_ms
		if input.duration_ms == 0:
			_queue.remove_at(0)
	_told.x = at.x
	_told.z = at.y


func _at() -> Vector2:
	return Vector2(_told.x, _told.z)


func _draw_map(rows: Array[String], tile_m: float, first := Vector2i.ZERO) -> void:
	var sent := MarchlandMessages.WallsMessage.new()
	var tiles := "".join(rows)
	var bits := PackedByteArray()
	bits.resize((tiles.length() + 7) >> 3)
	for i in tiles.length():
		bits[i >> 3] |= int(tiles[i] == "#") << (i & 7)
	sent.solid = bits.compress(FileAccess.COMPRESSION_DEFLATE)
	sent.set("shifted_width" if first else "width", rows[0].length())
	sent.first_column = first.x
	sent.first_row = first.y
	sent.height = rows.size()
	sent.columns = 1
	sent.rows = 1
	sent.tile_m = tile_m
	_walls.take(sent)


func _travel(to: Vector2, expected: MarchlandTrip.Outcome, ends_at := to) -> void:
	var trip := MarchlandTrip.new(_walker.prediction, to, 0.0)
	_walker.trip = trip
	for second in 200:
		_play(0 if trip.is_over else 1000)
	_play(500)
	_walker.cancel_trip()
	var outcome: MarchlandTrip.Outcome = await trip.ended
	var is_right := outcome == expected and _at().distance_to(ends_at) < 0.3
	_check(is_right, "the trip to %v ends at %v with outcome %d" % [to, _at(), outcome])
	_check(_walker.prediction.corrections == 0, "the trip to %v is corrected" % to)


func _a_change_of_speed_costs_one_correction() -> void:
	for speed: float in [5.0, 8.0, 0.0, 50.0, 2.0]:
		_told.gait.speed = speed
		_play(1000, Vector2.RIGHT)
	_check(_walker.prediction.corrections == 4, "%d corrections" % _walker.prediction.corrections)


func _a_dash_is_smooth_and_costs_one_correction() -> void:
	for dash_ms: int in [120, 250, 2000]:
		_begin()
		_walls.obstacles = [Rect2(4, -50, 1, 100)]
		_play(1000, Vector2.DOWN)
		_told.gait.dash_x = 16.0
		_told.gait.dash_left_ms = dash_ms
		_play(3000, Vector2.DOWN)
		_check(_walker.prediction.corrections == 1, "a dash of %d ms is corrected again" % dash_ms)
		_check(_longest_step_m < 0.025, "it jumps by %.3f m" % _longest_step_m)
		_check(_longest_queue <= 6, "%d moves pile up" % _longest_queue)


func _a_teleport_cancels_a_dash() -> void:
	_told.gait.dash_x = 16.0
	_told.gait.dash_left_ms = 2000
	_play(500)
	_check(_walker.prediction.is_dashing(), "it dashes")
	_told.gait.dash_left_ms = 0
	_told.discontinuity = 1
	_play(DELAY_MS + TICK_MS)
	_check(_walker.shown(_now) == _at(), "it is shown at %v" % _walker.shown(_now))


func _a_stick_does_not_overflow_the_queue_in_a_stall() -> void:
	_stalls_until = _now + 2000
	for frame in 400:
		_play(FRAME_MS, Vector2.from_angle(frame * 0.3))
	_check(_longest_queue > 20 and _longest_queue <= 32, "%d moves are queued" % _longest_queue)


func _obstacles_block_from_outside_only() -> void:
	var frame := MarchlandMessages.FrameMessage.new()
	var box := MarchlandMessages.ObstacleMessage.new()
	box.half_x = 64
	box.half_z = 64
	frame.obstacles = MarchlandMessages.ObstaclesMessage.new()
	frame.obstacles.boxes.append(box)
	_walls.take_obstacles(frame)
	frame.obstacles = null
	_walls.take_obstacles(frame)
	var side := 1.3 + MarchlandWalls.GAP_M
	for rule: Callable in [Callable(), func(a: Vector2, b: Vector2) -> Vector2: return a + b]:
		var east := _walls.walk(Vector2(-5, 0), Vector2(20, 1), rule)
		var north := _walls.walk(Vector2(2, 5), Vector2(-2, -20), rule)
		_check(east.is_equal_approx(Vector2(-side, 1)), "it slides to %v" % east)
		_check(north.is_equal_approx(Vector2(0, side)), "x comes first: %v" % north)
		_check(_walls.walk(Vector2.ZERO, Vector2(5, 0), rule).x == 5.0, "it is held inside")
	frame.full = true
	_check(_walls.take_obstacles(frame) and _walls.obstacles.is_empty(), "a full frame clears")


func _a_trip_leads_around_tiles_of_any_size() -> void:
	for tile_m: float in [0.5, 1.0, 2.0, 5.0]:
		_begin()
		_draw_map(["...#.....", "...#.....", "...#..#..", "......#..", "......#.."], tile_m)
		await _travel(Vector2(8, 4) * tile_m, MarchlandTrip.Outcome.ARRIVED)


func _a_trip_leads_into_land_west_and_north_of_the_origin() -> void:
	_draw_map(["....", ".#..", ".#.."], 2.0, Vector2i(-3, -2))
	var row := range(-4, 2).map(func(x: int) -> bool: return _walls.is_solid(Vector2i(x, 0)))
	_check(row == [true, false, true, false, false, true], "row 0 is %s" % [row])
	await _travel(Vector2(-5, 1), MarchlandTrip.Outcome.ARRIVED)


func _a_trip_follows_doors_and_finds_a_narrow_gap() -> void:
	_draw_map(["."], 40.0)
	var boxes: Array[Rect2] = [Rect2(10, 0, 0.5, 7.6), Rect2(10, 8.3, 0.5, 40)]
	_due[_now + 500] = [func() -> void: _walls.obstacles = boxes]
	await _travel(Vector2(20, 1), MarchlandTrip.Outcome.ARRIVED)


func _a_trip_without_a_path_ends_nearby() -> void:
	_draw_map(["...#..", "...#.."], 2.0)
	await _travel(Vector2(7, 1), MarchlandTrip.Outcome.BLOCKED, Vector2(5.7, 1))
	await _travel(Vector2(-3, 1), MarchlandTrip.Outcome.BLOCKED, Vector2(0.3, 1))
	await _travel(Vector2(11, 3), MarchlandTrip.Outcome.BLOCKED, Vector2(5, 3))


func _a_trip_may_be_longer_than_one_search() -> void:
	_draw_map(["."], 100000.0)
	_told.gait.speed = 50.0
	_play(200)
	_walls.obstacles = [Rect2(600, 0, 1, 100000)]
	await _travel(Vector2(700, 30), MarchlandTrip.Outcome.BLOCKED, Vector2(599.7, 30))
