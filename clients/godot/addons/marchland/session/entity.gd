@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandEntity
extends RefCounted
## An entity in view, such as another player, an animal or an item on the ground.

## [member look] has changed.
signal look_changed
## The entity has left the view.
signal left

## How many positions are kept: enough for the longest delay of [MarchlandClock].
const KEPT := 12
## The time constant with which an entity catches up after late frames.
const CATCH_UP_MS := 100.0
## An entity that is further behind than this jumps instead.
const BEHIND_MAX_M := 3.0
## The server does not mark teleports. A step counts as one if it is longer than a character walks
## in the same time plus this, which covers moves that the server runs in a burst.
const JUMP_SLACK_MS := 250.0
## After a longer time without a move, an entity was at rest instead of waiting for a late update.
const LATE_MAX_MS := 500.0
## A step up to this length is no teleport if the previous one was similar, as for an arrow.
const FLIGHT_STEP_MAX_M := 5.0
## The longest step of a mount or a dash in one tick, at 50 m/s, with a margin for rounding.
const RUN_STEP_MAX_M := 2.6
## Packed positions are multiples of this part of a metre.
const QUANTUM_M := 1.0 / 64.0

## The same for every player, for as long as the entity exists.
var id := 0
## The game's number for this type of entity.
var kind := 0
## Empty for most entities other than characters.
var name := ""
## Its appearance, as an encoded message of the game.
var look := PackedByteArray()
## [member look] as generated code has decoded it, or [code]null[/code] after a change.
var decoded_look: RefCounted
## Where to draw it now: east, up and south, in metres. See [method MarchlandClient.to_scene].
var position := Vector3.ZERO
## The same as [member position]. In a 3D level, it matches [member MarchlandClient.position_3d].
var position_3d: Vector3:
	get:
		return position
## The direction that it faces, in radians: 0 is east, and a quarter turn is south.
var facing := 0.0
## How fast it moves on the ground, in metres a second. Good for choosing an animation.
var speed := 0.0

# Where it was by the newest frame, exactly.
var _quanta := Vector3i.ZERO
# The last known positions, in a ring.
var _newest := 0
var _times := PackedFloat64Array()
var _places := PackedVector3Array()
var _facings := PackedFloat32Array()
# Nothing changes until it moves again.
var _at_rest := false
# It was shown at its newest position the last time, and has a newer one since.
var _waited := false
var _has_news := false
# How far from where it was at that moment it is shown.
var _behind := Vector3.ZERO
var _shown_ms := 0.0
var _walk_m_per_ms := 0.0
# The last gap between frames, and its end.
var _unseen_ms := 0.0
var _unseen_until_ms := -1.0
# In quanta. Shorter steps are never teleports.
var _short_step_squared := 0.0


func _init(max_speed := 5.0) -> void:
	_walk_m_per_ms = max_speed / 1000.0
	_short_step_squared = (_walk_m_per_ms * JUMP_SLACK_MS / QUANTUM_M) ** 2
	_times.resize(KEPT)
	_places.resize(KEPT)
	_facings.resize(KEPT)


## Applies an Enter message, which a full frame also sends for known entities. For the addon.
func enter(told: MarchlandMessages.EnterMessage, since_ms: float, server_ms: float) -> void:
	var is_new := id == 0
	id = told.entity
	kind = told.kind
	name = told.name
	place(told.x, told.y, told.z, told.yaw, since_ms, server_ms)
	if is_new:
		look = told.look
		# It was here before it came into view.
		_times.fill(0.0)
		_places.fill(_places[_newest])
		_facings.fill(_facings[_newest])
		advance(server_ms)
	else:
		change_look(told.look)


## For the addon.
func change_look(to: PackedByteArray) -> void:
	if to != look:
		look = to
		decoded_look = null
		look_changed.emit()


## No frames came for a while, in which it may have walked far. For the addon.
func was_unseen(for_ms: float, until_ms: float) -> void:
	_unseen_ms = for_ms
	_unseen_until_ms = until_ms


## It is out of view. For the addon.
func leave() -> void:
	left.emit()


## Records a move in quanta between two moments. For the addon. Most of a frame's time is spent
## here, so an ordinary step calls no script function.
func move(by: Vector3i, yaw: int, since_ms: float, server_ms: float) -> void:
	if by.length_squared() > _short_step_squared and _is_jump(by, since_ms, server_ms):
		since_ms = server_ms
		_waited = false
		_behind = Vector3.ZERO
	var at := (_newest + 1) % KEPT
	if _times[_newest] < since_ms:
		_times[at] = since_ms
		_places[at] = _places[_newest]
		_facings[at] = _facings[_newest]
		at = (at + 1) % KEPT
	_quanta += by
	_times[at] = server_ms
	_places[at] = _quanta * QUANTUM_M
	_facings[at] = yaw * (TAU / 256.0)
	_newest = at
	_at_rest = false
	_has_news = true


## It moved to a place on the ground, at its height. For the addon.
func move_to(x: int, z: int, yaw: int, since_ms: float, server_ms: float) -> void:
	place(x, _quanta.y, z, yaw, since_ms, server_ms)


## It moved to a place, in quanta. For the addon.
func place(x: int, y: int, z: int, yaw: int, since_ms: float, server_ms: float) -> void:
	move(Vector3i(x, y, z) - _quanta, yaw & 255, since_ms, server_ms)


## Goes to where it was at a moment of the world. When frames were late it stood still meanwhile,
## and catches up gently. For the addon.
func advance(moment_ms: float) -> void:
	if _at_rest:
		return
	var before := position
	_show(moment_ms)
	if _waited and _has_news:
		_behind = before - position
		if _behind.length_squared() > BEHIND_MAX_M * BEHIND_MAX_M:
			_behind = Vector3.ZERO
	elif _behind != Vector3.ZERO:
		_behind *= exp((_shown_ms - moment_ms) / CATCH_UP_MS)
		if _behind.length_squared() < QUANTUM_M * QUANTUM_M:
			_behind = Vector3.ZERO
	position += _behind
	_shown_ms = moment_ms
	_has_news = false
	_waited = moment_ms >= _times[_newest]
	_at_rest = _waited and _behind == Vector3.ZERO


func _is_jump(by: Vector3i, since_ms: float, server_ms: float) -> bool:
	var length_m := by.length() * QUANTUM_M
	var passed_ms := server_ms - _times[_newest]
	if passed_ms > LATE_MAX_MS:
		passed_ms = server_ms - since_ms
	if server_ms == _unseen_until_ms:
		passed_ms = maxf(passed_ms, _unseen_ms)
	if length_m <= _walk_m_per_ms * (passed_ms + JUMP_SLACK_MS):
		return false
	var previous := (_newest + KEPT - 1) % KEPT
	var previous_m := _places[_newest].distance_to(_places[previous])
	var previous_ms := _times[_newest] - _times[previous]
	if _times[_newest] >= since_ms and length_m <= minf(previous_m * 2.0, FLIGHT_STEP_MAX_M):
		if previous_ms == 0.0 and previous_m <= length_m * 2.0:
			# The previous step began a dash. It looked like a teleport, but is not drawn yet.
			var earliest_ms := _times[(previous + KEPT - 1) % KEPT]
			_times[previous] = maxf(earliest_ms, since_ms - (server_ms - since_ms))
		return false
	if previous_ms <= 0.0 or previous_m > RUN_STEP_MAX_M or server_ms - _times[_newest] > passed_ms:
		return true
	# A mount is measured by its own speed.
	return length_m > previous_m / previous_ms * (passed_ms + JUMP_SLACK_MS)


## On the line between two known positions, or at the newest.
func _show(moment_ms: float) -> void:
	if moment_ms >= _times[_newest]:
		position = _places[_newest]
		facing = _facings[_newest]
		speed = 0.0
		return
	var after := _newest
	var before := (_newest + KEPT - 1) % KEPT
	while before != _newest and _times[before] > moment_ms:
		after = before
		before = (before + KEPT - 1) % KEPT
	if before == _newest:
		# Older than all that is kept.
		position = _places[after]
		facing = _facings[after]
		return
	var span := _times[after] - _times[before]
	var share := (moment_ms - _times[before]) / span if span > 0.0 else 1.0
	var way := _places[after] - _places[before]
	position = _places[before] + way * share
	facing = lerp_angle(_facings[before], _facings[after], share)
	speed = Vector2(way.x, way.z).length() * 1000.0 / span if span > 0.0 else 0.0
