@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLevelPrediction
extends MarchlandPrediction
## Predicts the own character in a level.
##
## A step is predicted when it begins, and then shown over its duration. A dash is predicted at once
## and shown in the same way. Without the level's file, the character follows the server.

const STEP_MS := 25
const GROUNDED := MarchlandLevelStep.GROUNDED
## The number of the last move while steps are still added to it.
const OPEN := 1 << 62

## [code]null[/code] without the level's file. It takes effect with the next [method correct].
var step: MarchlandLevelStep
## The server's pose, advanced by its dash and the pending moves. See [MarchlandLevelStep].
var pose := Vector4(0.0, 0.0, 0.0, GROUNDED)
## The time until [member pose] is shown. The next step is due at zero.
var lead_ms := 0.0
## The share of the world's speed at which steps are shown.
var pace := 1.0
## The part of [code]Gait.ahead_ms[/code] that the pending moves do not cover.
var owed_ms := 0
## Whether the character is shown in the air.
var is_airborne := false
## Set by a landing, and reset by the reader.
var has_landed := false

# Whether each pending move begins with a jump, by its number.
var _jumps: Dictionary[int, bool] = {}
# The poses that are being shown, one step apart.
var _path := PackedVector4Array([pose])
var _dashing_ms := 0.0
# The offset from the path for each millisecond that is left of a glide.
var _drift := Vector3.ZERO
var _gliding_ms := 0.0
# The results of steps by their arguments, since the last replay began and before that. A replay
# therefore computes nothing while the server agrees.
var _results: Dictionary[Array, Vector4] = {}
var _earlier_results: Dictionary[Array, Vector4] = {}
# What those results are valid for.
var _used_step: MarchlandLevelStep
var _used_blocks: Array[AABB] = []


func is_dashing() -> bool:
	return _dashing_ms > 0.0


func left_ms(seq := INF) -> int:
	return maxi(super(seq) - (_told.gait.ahead_ms if _told.gait != null else 0), 0)


func is_side_view() -> bool:
	return step != null and step.level.is_side_view


## Whether the server needs moves even without a direction.
func is_flying() -> bool:
	return pose.w != GROUNDED or (step == null and true in _jumps.values())


## The length of the move that has no number yet.
func open_ms() -> int:
	return _durations[-1] if not _seqs.is_empty() and _seqs[-1] == OPEN else 0


## Adds a step to the open move, or opens one. Only the first step of a move may jump.
func add_step(direction: Vector2, jumps: bool) -> void:
	if open_ms() == 0:
		walk(OPEN, direction, 0)
		_jumps[OPEN] = jumps
	_durations[-1] += STEP_MS
	if _used_step == null:
		position = _advance(position, direction, STEP_MS)
	else:
		_path = [pose]
		_run(_path, direction, current_speed(), STEP_MS, jumps)
		pose = _path[-1]
		position = Vector2(pose.x, pose.z)
		_ease_stair()
	lead_ms += STEP_MS
	_watch_landing()


## Gives the open move its number.
func close(seq: int) -> void:
	_seqs[-1] = seq
	_jumps[seq] = _jumps[OPEN]
	_jumps.erase(OPEN)


func correct(told: MarchlandMessages.SelfStateMessage) -> void:
	var is_teleport := not is_known or told.discontinuity != _told.discontinuity
	var is_new_dash := _dash_left_ms(told) > _dash_left_ms(_told)
	var was_predicted := step != null and step == _used_step and not is_teleport
	var before := shown_3d()
	_told = told
	is_known = true
	_forget_below(told.move_seq)
	for seq: int in _jumps.keys():
		if seq <= told.move_seq or seq not in _seqs:
			_jumps.erase(seq)
	var path := _replay_steps()
	position = Vector2(path[-1].x, path[-1].z)
	if step == null:
		# An estimate, by which a trip stops in time.
		position = _replay(position)
	if path[-1] == pose and not is_teleport and not is_new_dash:
		return
	corrections += int(was_predicted and _place(pose).distance_to(_place(path[-1])) > TOLERANCE_M)
	pose = path[-1]
	_path = path
	if is_teleport or is_new_dash or is_dashing():
		_dashing_ms = _dash_left_ms(told)
		lead_ms = _dashing_ms
	_glide(before - shown_3d())
	if is_teleport or (was_predicted and not is_dashing() and _glided().length() > GLIDE_MAX_M):
		_gliding_ms = 0.0
	_watch_landing()
	if is_teleport or is_new_dash:
		displaced.emit()


func fade(passed_ms: float, time_rate := 100) -> void:
	var world_ms := passed_ms * pace * time_rate / 100.0
	lead_ms -= world_ms
	_dashing_ms -= world_ms
	_gliding_ms -= passed_ms
	_watch_landing()


## Where to draw the character, in metres.
func shown_3d() -> Vector3:
	var at := _path_index()
	return _place(_path[floori(at)]).lerp(_place(_path[ceili(at)]), at - floorf(at)) + _glided()


func _path_index() -> float:
	return maxf(_path.size() - 1 - maxf(lead_ms, 0.0) / STEP_MS, 0.0)


func _glided() -> Vector3:
	return _drift * maxf(_gliding_ms, 0.0)


func _glide(by: Vector3) -> void:
	var offset := _glided() + by
	# A dash overtakes the pending moves, which is too far for a short glide.
	_gliding_ms = maxf(GLIDE_MS, _dashing_ms)
	_drift = offset / _gliding_ms


func _watch_landing() -> void:
	var was_airborne := is_airborne
	is_airborne = _path[ceili(_path_index())].w != GROUNDED
	has_landed = has_landed or (was_airborne and not is_airborne)


## A stair or a ledge moves the feet within one step, which would jolt the camera.
func _ease_stair() -> void:
	var up := Vector3.FORWARD if _used_step.level.is_side_view else Vector3.UP
	var way := _place(pose) - _place(_path[0])
	var lift := way.dot(up)
	if _path[0].w != GROUNDED or pose.w != GROUNDED:
		var flown := maxf(pose.w, 0.0) * STEP_MS / 1000.0 if pose.w != GROUNDED else 0.0
		lift = maxf(lift - flown, 0.0)
	if absf(lift) > maxf(way.slide(up).length() * _used_step.level.slope, TOLERANCE_M):
		_path[0] += Vector4(0.0, up.y, up.z, 0.0) * lift
		# The step began before this frame.
		_gliding_ms -= lead_ms
		_glide(-up * lift)
		_gliding_ms += lead_ms


## The server's pose, and the pose after each step that it has yet to run.
func _replay_steps() -> PackedVector4Array:
	if step != _used_step or walls.blocks != _used_blocks:
		_used_step = step
		_used_blocks = walls.blocks
		_results.clear()
		if step != null:
			step.set_blocks(walls.blocks)
	_earlier_results = _results
	_results = {}
	var gait := _told.gait if _told.gait != null else MarchlandMessages.GaitMessage.new()
	var rise := gait.rise if gait.airborne else GROUNDED
	var path := PackedVector4Array([Vector4(_told.x, _told.y, _told.z, rise)])
	_run(path, Vector2(gait.dash_x, gait.dash_z), 1.0, _dash_left_ms(_told), false)
	owed_ms = gait.ahead_ms
	for i in _seqs.size():
		var skipped := mini(owed_ms, _left_of(i))
		var jumps: bool = skipped == 0 and _jumps.get(_seqs[i], false)
		owed_ms -= skipped
		_run(path, _directions[i], current_speed(), _left_of(i) - skipped, jumps)
	return path


## Appends the steps of a move to [param path].
func _run(path: PackedVector4Array, direction: Vector2, at: float, ms: int, jumps: bool) -> void:
	if _used_step == null:
		return
	# A rooted character cannot jump.
	jumps = jumps and at > 0.0
	for left in range(ms, 0, -STEP_MS):
		var input := [path[-1], direction, at, mini(left, STEP_MS), jumps and left == ms]
		var known: Variant = _earlier_results.get(input)
		_results[input] = known if known != null else _used_step.run.callv(input)
		path.append(_results[input])


static func _place(of: Vector4) -> Vector3:
	return Vector3(of.x, of.y, of.z)
