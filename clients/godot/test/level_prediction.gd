extends SceneTree
## Prediction in [TestLevel] against a model of a region, in virtual time.

const TICK_MS := 50
const STEP_MS := 25
## Each way.
const DELAY_MS := 75
const GROUNDED := MarchlandLevelStep.GROUNDED


class CountedStep:
	extends MarchlandLevelStep
	var count := 0

	func run(pose: Vector4, direction: Vector2, speed: float, ms: int, jumps: bool) -> Vector4:
		count += 1
		return super(pose, direction, speed, ms, jumps)


var _failures := 0
var _now := 0
var _frame_ms := 0
var _session: MarchlandSession
var _walker: MarchlandLevelWalker
var _client: MarchlandLevelPrediction
# What arrives at each millisecond, at either end of the link.
var _due: Dictionary[int, Array] = {}
var _stalls_until := 0
# The greatest speed on screen, along each axis.
var _fastest := Vector3.ZERO
var _landings := 0

var _step: CountedStep
var _pose: Vector4
var _told: MarchlandMessages.SelfStateMessage
var _queue: Array[MarchlandMessages.InputMessage] = []
var _longest_queue := 0
var _applied_seq := 0
var _last_direction := Vector2.ZERO
var _missing_ms := 0


func _initialize() -> void:
	for test: Callable in [
		_random_play_computes_each_step_once,
		_stairs_are_smooth_at_any_frame_rate,
		_a_jump_shows_at_once_and_is_remembered_briefly,
		_released_double_and_buffered_jumps_are_predicted,
		_another_entity_tells_a_jump_from_a_walk,
		_a_flight_through_a_stall_lands_as_predicted,
		_a_debt_is_paid_with_idle_moves,
		_speeds_and_dashes_cost_one_correction,
		_a_launch_is_shown_and_lands_once,
		_a_trip_is_straight_with_or_without_the_file,
		_without_the_file_it_follows_the_server,
	]:
		_begin()
		var failures := _failures
		await test.call()
		_settle()
		if failures == _failures:
			print("ok      ", test.get_method().trim_prefix("_").replace("_", " "))
	print("level prediction: %s" % ("failed" if _failures > 0 else "ok"))
	quit(1 if _failures > 0 else 0)


func _check(condition: bool, what: String) -> void:
	if not condition:
		_failures += 1
		print("FAILED  ", what)


func _begin(frame_ms := 7) -> void:
	_frame_ms = frame_ms
	_session = MarchlandSession.new()
	_session.state = MarchlandSession.State.PLAYING
	_walker = MarchlandLevelWalker.new(_session)
	_walker.begin(0)
	_client = _walker.in_level
	_client.step = CountedStep.new(TestLevel.read())
	_step = CountedStep.new(TestLevel.read())
	_pose = Vector4(10, 2, 0, GROUNDED)
	_told = MarchlandMessages.SelfStateMessage.new()
	_told.gait = MarchlandMessages.GaitMessage.new()
	_told.gait.speed = 5.0
	_applied_seq = 0
	_last_direction = Vector2.ZERO
	_due.clear()
	_play(300)
	_fastest = Vector3.ZERO
	_landings = 0


func _settle() -> void:
	_play(1500)
	var shown := _client.shown_3d()
	_check(_pose == Vector4(shown.x, shown.y, shown.z, GROUNDED), "%v is not %v" % [shown, _pose])
	_check(_client.left_ms() == 0, "a character at rest sends moves")


func _play(ms: int, direction := Vector2.ZERO) -> void:
	for frame in ceili(float(ms) / _frame_ms):
		var before := _client.shown_3d()
		_client.fade(_frame_ms)
		for i in _frame_ms:
			_now += 1
			for arrive: Callable in _due.get(_now, []):
				arrive.call()
			if _now % TICK_MS == 0:
				_tick()
		_walker.hold(direction, _now)
		for input in _session.inputs.take_unsent():
			_check(input.duration_ms % STEP_MS == 0, "a move of %d ms" % input.duration_ms)
			_send(_queue.append.bind(MarchlandMessages.InputMessage.decode(input.encode())))
		_fastest = _fastest.max((_client.shown_3d() - before).abs() * 1000.0 / _frame_ms)
		_landings += int(_client.has_landed)
		_client.has_landed = false


func _send(arrive: Callable) -> void:
	var arrivals: Array = _due.get_or_add(maxi(_now + DELAY_MS, _stalls_until), [])
	arrivals.append(arrive)


func _take_state(state: PackedByteArray, applied_seq: int) -> void:
	_session.applied_seq = applied_seq
	# The session is never polled, so its inputs were all numbered at about time 0.
	_session.inputs.applied(applied_seq, 2 * DELAY_MS + TICK_MS)
	_client.correct(MarchlandMessages.SelfStateMessage.decode(state))


func _tick() -> void:
	var gait := _told.gait
	_applied_seq = _queue[-1].seq if _queue else _applied_seq
	_longest_queue = maxi(_longest_queue, _queue.size())
	while gait.ahead_ms > 0 and _queue:
		gait.ahead_ms -= STEP_MS
		_use_step()
	for i in 2:
		if gait.dash_left_ms > 0:
			var ms := mini(gait.dash_left_ms, STEP_MS)
			_pose = _step.run(_pose, Vector2(gait.dash_x, gait.dash_z), 1.0, ms, false)
			gait.dash_left_ms -= ms
		elif _queue:
			var is_first := _queue[0].seq != _told.move_seq
			var buttons := _queue[0].move.yaw if is_first and gait.speed > 0 else 0
			_last_direction = Vector2(_queue[0].move.x, _queue[0].move.z)
			var from := _step.level.jumps.before(_pose, gait.jump_state, buttons)
			_pose = _step.run(from, _last_direction, gait.speed, STEP_MS, buttons & 4096)
			gait.jump_state = _step.level.jumps.after(
				from, _pose, gait.jump_state, buttons, STEP_MS
			)
			_missing_ms = 0
			_use_step()
		elif _pose.w != GROUNDED and _missing_ms >= 250:
			_pose = _step.run(_pose, _last_direction, gait.speed, STEP_MS, false)
			gait.ahead_ms += STEP_MS
		else:
			_missing_ms += STEP_MS
	_told.x = _pose.x
	_told.y = _pose.y
	_told.z = _pose.z
	gait.airborne = _pose.w != GROUNDED
	gait.rise = _pose.w if gait.airborne else 0.0
	_send(_take_state.bind(_told.encode(), _applied_seq))


func _use_step() -> void:
	_queue[0].duration_ms -= STEP_MS
	_told.move_seq = _queue[0].seq
	_told.move_left_ms = _queue[0].duration_ms
	if _told.move_left_ms == 0:
		_queue.remove_at(0)


func _check_corrections(count: int) -> void:
	_check(_client.corrections == count, "%d corrections, not %d" % [_client.corrections, count])


func _random_play_computes_each_step_once() -> void:
	seed(1)
	for i in 200:
		if randf() < 0.2:
			_walker.jump(false)
		_play(randi_range(5, 300), Vector2.from_angle(randf() * TAU) * randi_range(0, 3) / 2.0)
	_settle()
	var count := (_client.step as CountedStep).count
	_check(count > 1000 and count <= _step.count, "%d steps for %d" % [count, _step.count])
	_check_corrections(0)


func _stairs_are_smooth_at_any_frame_rate() -> void:
	for frame_ms: int in [2, 7, 16, 33, 100]:
		_begin(frame_ms)
		_play(3000, Vector2.RIGHT)
		_check(_pose.y == 3.5, "it has climbed to %v" % _pose)
		_play(2000, Vector2.LEFT)
		_settle()
		# A stair within one step would be 12 m/s.
		_check(_fastest.x < 5.01 and _fastest.y < 4.0, "%v m/s at %d ms" % [_fastest, frame_ms])
		_check(_pose.y == 2.0 and _landings == 0, "it walks down without falling")


func _a_jump_shows_at_once_and_is_remembered_briefly() -> void:
	for again_ms: int in [600, 740]:
		_begin()
		_walker.jump(false)
		_play(1)
		_check(_client.is_airborne and _client.shown_3d().y > 2.0, "it rises in the first frame")
		_play(again_ms)
		_walker.jump(false)
		_settle()
		_check(_landings == (1 if again_ms == 600 else 2), "%d landings" % _landings)


func _released_double_and_buffered_jumps_are_predicted() -> void:
	for jumps: MarchlandLevelJumps in [_step.level.jumps, _client.step.level.jumps]:
		jumps.released_speed = 2.0
		jumps.air_speed = 6.0
		jumps.air_jumps = 1
		jumps.buffer_ms = 400
	_walker.jump(false)
	_walker.release_jump()
	_play(150)
	_check(_client.pose.w < 0.0, "a short hop is at %v" % _client.pose)
	_walker.jump(false)
	_play(400)
	_check(_client.pose.y > 2.9, "the second jump is at %v" % _client.pose)
	_walker.jump(false)
	_settle()
	_check(_landings == 2, "the third one waits for the landing")
	_check_corrections(0)


func _another_entity_tells_a_jump_from_a_walk() -> void:
	var footing := MarchlandFooting.new()
	footing.step = _step
	var entity := MarchlandEntity.new(5.0, footing)
	entity.place(640, 128, 0, 0, 0, 50)
	entity.move(Vector3i(16, 0, 0), 0, 50, 100)
	entity.move(Vector3i(0, 32, 0), 0, 100, 150)
	var seen := []
	for moment: int in [75, 125]:
		entity.advance(moment)
		seen += [entity.speed, entity.vertical_speed, entity.is_airborne]
	_check(seen == [5.0, 0.0, false, 0.0, 10.0, true], str(seen))


func _a_flight_through_a_stall_lands_as_predicted() -> void:
	_walker.jump(false)
	_play(200, Vector2.DOWN)
	_stalls_until = _now + 2000
	_play(1000, Vector2.DOWN)
	_check(_told.gait.ahead_ms >= 500 and _landings == 1, "both ends have finished the flight")
	for i in 100:
		_play(20, Vector2.from_angle(i))
	_settle()
	_check(_longest_queue <= 32, "%d moves were queued" % _longest_queue)
	_check_corrections(0)


func _a_debt_is_paid_with_idle_moves() -> void:
	_told.gait.ahead_ms = 600
	_play(150)
	_walker.jump(false)
	_play(300)
	_check(_told.gait.ahead_ms == 0 and _pose.y > 2.9, "the next jump has reached %v" % _pose)
	_check_corrections(0)


func _speeds_and_dashes_cost_one_correction() -> void:
	_play(500, Vector2.DOWN)
	_told.gait.speed = 8.0
	_play(500, Vector2.DOWN)
	_check_corrections(1)
	_told.gait.dash_x = -15.0
	_told.gait.dash_left_ms = 410
	_play(200, Vector2.DOWN)
	_check(_client.is_dashing(), "it dashes")
	_play(800, Vector2.DOWN)
	_settle()
	_check(absf(_pose.x - 3.85) < 0.001, "the dash ends at %v" % _pose)
	_check(_fastest.x < 30.0 and _fastest.z < 16.0, "it is shown at %v m/s" % _fastest)
	_told.gait.speed = 0.0
	_play(200)
	_walker.jump(false)
	_play(100)
	_check(not _client.is_airborne, "a rooted character jumps")
	_check_corrections(2)


func _a_launch_is_shown_and_lands_once() -> void:
	_pose.w = 12.0
	_play(600)
	_check(_client.is_airborne and _client.shown_3d().y > 5.0, "it is at %v" % _client.shown_3d())
	_settle()
	_check(_landings == 1 and _fastest.y < 24.0, "%d landings, %v m/s" % [_landings, _fastest])


func _a_trip_is_straight_with_or_without_the_file() -> void:
	for step: MarchlandLevelStep in [_client.step, null]:
		_client.step = step
		for target: Vector2 in [Vector2(24, 3), Vector2(-5, 3)]:
			var trip := MarchlandLevelTrip.new(_client, target, 0.0)
			_walker.trip = trip
			_play(9000)
			_walker.cancel_trip()
			var outcome: MarchlandTrip.Outcome = await trip.ended
			var name: String = MarchlandTrip.Outcome.find_key(outcome)
			_check(name == ("ARRIVED" if target.x > 0 else "BLOCKED"), "%v: %s" % [target, name])
			_check(target.maxf(0.4).distance_to(_client.position) < 0.13, "it ends at %v" % _pose)


func _without_the_file_it_follows_the_server() -> void:
	_client.step = null
	_play(100)
	_walker.jump(false)
	_play(100, Vector2.DOWN)
	_check(_client.shown_3d() == Vector3(10, 2, 0), "nothing is predicted")
	_play(1500, Vector2.DOWN)
	_check(_landings == 1 and _fastest.z < 5.5, "%d landings, %v m/s" % [_landings, _fastest])
	_check_corrections(0)
