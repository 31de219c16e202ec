@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandPrediction
extends RefCounted
## Shows the own character's movement at once, and corrects it by the server's word.
##
## Positions are in metres: x east, y south. A dash runs before the pending moves, so
## [member position] includes all of it at once. Only [method shown] plays it over time.

## The character was teleported or began a dash.
signal displaced

## Time in which a correction glides.
const GLIDE_MS := 100.0
## A larger correction is shown at once: gliding would show the character where it never was.
const GLIDE_MAX_M := 3.0
## A smaller difference from the server does not count as a correction.
const TOLERANCE_M := 0.05
## The server runs a dash in steps of one tick.
const DASH_STEP_MS := 50
const DASH_MAX_MS := 2000

## How the character walks: [code]func(from: Vector2, way: Vector2) -> Vector2[/code]. Must do what
## the server's rules do. Without one the character collides with [member walls].
var movement := Callable()
## The server's walls.
var walls := MarchlandWalls.new()
## Full speed in metres a second, unless the rules set another. See [method current_speed].
var speed := 0.0
## The server's position, advanced by every input that it has not used up.
var position := Vector2.ZERO
## Whether the server has said where the character is.
var is_known := false
## How often the server's word differed from what was shown.
var corrections := 0

var _seqs := PackedInt64Array()
var _directions := PackedVector2Array()
var _durations := PackedInt32Array()
var _told := MarchlandMessages.SelfStateMessage.new()
var _error := Vector2.ZERO
# Where the character is shown after each step of a dash, relative to `position`.
var _dash := PackedVector2Array()
var _dashed_ms := 0.0


## Full speed at the moment, in metres a second.
func current_speed() -> float:
	return _told.gait.speed if _told.gait != null else speed


## Whether a dash or a knock-back is being shown.
func is_dashing() -> bool:
	return _dashed_ms < (_dash.size() - 1) * DASH_STEP_MS


## An input of the player that was just numbered.
func walk(seq: int, direction: Vector2, duration_ms: int) -> void:
	_seqs.append(seq)
	_directions.append(direction)
	_durations.append(duration_ms)
	position = _advance(position, direction, duration_ms)


## How much movement the server has not used up yet.
func pending_ms() -> int:
	var sum := 0
	for duration in _durations:
		sum += duration
	return sum


## The number of moves in [method pending_ms].
func pending_moves() -> int:
	return _seqs.size()


## How much of the moves up to [param seq] the server has yet to run.
func left_ms(seq := INF) -> int:
	var sum := 0
	for i in _seqs.size():
		sum += _left_of(i) if _seqs[i] <= seq else 0
	return sum


## The server's word.
func correct(told: MarchlandMessages.SelfStateMessage) -> void:
	var jumped := not is_known or told.discontinuity != _told.discontinuity
	var is_new_dash := _dash_left_ms(told) > _dash_left_ms(_told)
	var before := position
	var dashed_to := position + _dash_offset()
	_told = told
	is_known = true
	_forget_below(told.move_seq)
	var steps := _dash_steps()
	position = _replay(steps[-1])
	var is_wrong := not jumped and before.distance_to(position) > TOLERANCE_M
	corrections += int(is_wrong)
	if jumped or is_wrong or is_new_dash:
		_show_dash(steps, _replay(steps[0]) if jumped else dashed_to)
	_error += dashed_to - position - _dash_offset()
	if jumped or _error.length() > GLIDE_MAX_M:
		_error = Vector2.ZERO
	if jumped or is_new_dash:
		displaced.emit()


## Another session began: nothing is known of where the character is.
func clear() -> void:
	_seqs.clear()
	_directions.clear()
	_durations.clear()
	is_known = false


## Where to draw the character after it walked on for so long.
func shown(direction: Vector2, duration_ms: float) -> Vector2:
	return _advance(position, direction, duration_ms) + _dash_offset() + _error


## Lets a correction fade and a dash continue. [param time_rate] is the world's, in percent.
func fade(passed_ms: float, time_rate := 100) -> void:
	_error *= exp(-3.0 * passed_ms / GLIDE_MS)
	_dashed_ms += passed_ms * time_rate / 100.0


## The server's position now, and after each remaining step of its dash.
func _dash_steps() -> PackedVector2Array:
	var steps := PackedVector2Array([Vector2(_told.x, _told.z)])
	for left: int in range(_dash_left_ms(_told), 0, -DASH_STEP_MS):
		var way := Vector2(_told.gait.dash_x, _told.gait.dash_z) * mini(left, DASH_STEP_MS) / 1000.0
		steps.append(walls.walk(steps[-1], way, movement))
	return steps


func _show_dash(steps: PackedVector2Array, from: Vector2) -> void:
	_dash.clear()
	_dashed_ms = 0.0
	if steps.size() == 1:
		return
	for step in steps:
		_dash.append(_replay(step) - position)
	# The server has usually run the first step already.
	if _dash[0].distance_to(from - position) > TOLERANCE_M:
		_dash.insert(0, from - position)


func _dash_offset() -> Vector2:
	if not is_dashing():
		return Vector2.ZERO
	var step := floori(_dashed_ms / DASH_STEP_MS)
	return _dash[step].lerp(_dash[step + 1], _dashed_ms / DASH_STEP_MS - step)


func _replay(from: Vector2) -> Vector2:
	for i in _seqs.size():
		from = _advance(from, _directions[i], _left_of(i))
	return from


func _left_of(i: int) -> int:
	return mini(_told.move_left_ms, _durations[i]) if _seqs[i] == _told.move_seq else _durations[i]


func _forget_below(seq: int) -> void:
	var used := 0
	while used < _seqs.size() and _seqs[used] < seq:
		used += 1
	if used > 0:
		_seqs = _seqs.slice(used)
		_directions = _directions.slice(used)
		_durations = _durations.slice(used)


func _advance(from: Vector2, direction: Vector2, duration_ms: float) -> Vector2:
	if direction == Vector2.ZERO or duration_ms <= 0.0:
		return from
	var way := direction.limit_length() * current_speed() * duration_ms / 1000.0
	return walls.walk(from, way, movement)


static func _dash_left_ms(told: MarchlandMessages.SelfStateMessage) -> int:
	return mini(told.gait.dash_left_ms, DASH_MAX_MS) if told.gait != null else 0
