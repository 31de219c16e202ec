@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandPrediction
extends RefCounted
## Shows the own character's movement at once, and corrects it by the server's word.
##
## Positions are in metres: x east, y south.

## Time in which a correction glides.
const GLIDE_MS := 100.0
## A larger correction is shown at once: gliding would show the character where it never was.
const GLIDE_MAX_M := 3.0

## How the character walks: [code]func(from: Vector2, way: Vector2) -> Vector2[/code]. Must do what
## the server's rules do. Without one the character collides with [member walls].
var movement := Callable()
## The server's walls.
var walls := MarchlandWalls.new()
## Full speed, in metres a second.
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
var _discontinuity := 0
var _error := Vector2.ZERO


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


## The server's word.
func correct(told: MarchlandMessages.SelfStateMessage) -> void:
	var jumped := not is_known or told.discontinuity != _discontinuity
	var before := position
	_discontinuity = told.discontinuity
	is_known = true
	_forget_below(told.move_seq)
	position = Vector2(told.x, told.z)
	for i in _seqs.size():
		var duration := _durations[i]
		if _seqs[i] == told.move_seq:
			duration = mini(told.move_left_ms, duration)
		position = _advance(position, _directions[i], duration)
	if jumped:
		_error = Vector2.ZERO
		return
	if before.distance_to(position) > 0.05:
		corrections += 1
	_error += before - position
	if _error.length() > GLIDE_MAX_M:
		_error = Vector2.ZERO


## Another session began: nothing is known of where the character is.
func clear() -> void:
	_seqs.clear()
	_directions.clear()
	_durations.clear()
	is_known = false


## Where to draw the character after it walked on for so long.
func shown(direction: Vector2, duration_ms: float) -> Vector2:
	return _advance(position, direction, duration_ms) + _error


## Lets a correction fade.
func fade(passed_ms: float) -> void:
	_error *= exp(-3.0 * passed_ms / GLIDE_MS)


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
	var way := direction.limit_length() * speed * duration_ms / 1000.0
	if movement.is_valid():
		return movement.call(from, way)
	return walls.walk(from, way)
