@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLevelWalker
extends MarchlandWalker
## Turns a player's direction and jumps into moves in a level. Each move consists of whole steps.

const STEP_MS := MarchlandLevelPrediction.STEP_MS
## A jump that is requested up to this long before a landing follows it.
const JUMP_KEPT_MS := 100.0
## The server would shorten a diagonal that rounding has made longer than 1, and get other bits.
const DIAGONAL_MAX := 0.99998
## A jump drops if its direction points south by more than 0.5.
const DROP := Vector2(0.85, 0.51)

## The same as [member prediction].
var in_level := MarchlandLevelPrediction.new()

# For how much longer a jump is wanted. Negative if none is.
var _jump_ms := -1.0
var _wants_drop := false
# Whether the open move begins with a jump.
var _has_jumped := false
var _is_resting := true


func _init(session: MarchlandSession) -> void:
	super(session)
	prediction = in_level


func jump(drops: bool) -> void:
	_jump_ms = JUMP_KEPT_MS - maxf(in_level.lead_ms, 0.0)
	_wants_drop = drops


func heading() -> Vector2:
	return Vector2.ZERO if _is_resting else _direction


func hold(wanted: Vector2, now_ms: float) -> void:
	while in_level.owed_ms > 0 and _can_move():
		end_move()
		var idle_ms := mini(ceili(in_level.owed_ms / float(STEP_MS)) * STEP_MS, int(MOVE_MAX_MS))
		in_level.owed_ms -= idle_ms
		_move(Vector2.ZERO, idle_ms, now_ms)
	if in_level.is_dashing():
		end_move()
	in_level.lead_ms = maxf(in_level.lead_ms, 1.0 - STEP_MS if _is_resting else -MOVE_MAX_MS)
	while in_level.lead_ms < 0.0:
		_is_resting = not (_can_move() and _step(_steer(wanted)))
		if _is_resting:
			end_move()
			in_level.lead_ms = 0.0
			_jump_ms = -1.0
	if not _is_resting:
		_moved_at = now_ms
	elif _yaw() != _told_yaw and (now_ms - _moved_at) * time_rate >= MOVE_MS * 100 and _can_move():
		_move(Vector2.ZERO, 0, now_ms)
	in_level.pace = CATCHING_UP if _is_server_behind() else 1.0


func shown(_now_ms: float) -> Vector2:
	var at := in_level.shown_3d()
	return Vector2(at.x, at.z)


## Sends the open move, if there is one.
func end_move() -> void:
	if in_level.open_ms() > 0:
		_told_yaw = _yaw()
		var yaw := _told_yaw | (MarchlandInputs.JUMP if _has_jumped else 0)
		in_level.close(_session.walk(_direction, yaw, in_level.open_ms()))


## A flight continues while the connection is lost, as it does on the server.
func _can_move() -> bool:
	if not in_level.is_known or _session.state == MarchlandSession.State.IDLE:
		return false
	var is_in_flight := in_level.step != null and in_level.is_flying()
	return _session.can_walk() or (is_in_flight and _session.inputs.has_room_for_move())


func _steer(wanted: Vector2) -> Vector2:
	if trip != null:
		var leg := trip.next_leg()
		wanted = leg / (in_level.current_speed() * _length_ms(_direction) / 1000.0)
		if trip.is_over:
			trip = null
	if not wanted.is_finite():
		return Vector2.ZERO
	if in_level.is_side_view():
		wanted.y = 0.0
	return wanted.limit_length(DIAGONAL_MAX if wanted.x != 0.0 and wanted.y != 0.0 else 1.0)


## Returns [code]false[/code] if the character needs no step.
func _step(direction: Vector2) -> bool:
	# Without the level, only the server knows whether the character stands.
	var jumps := _jump_ms >= 0.0 and (in_level.step == null or not in_level.is_flying())
	_jump_ms = -1.0 if jumps else _jump_ms - STEP_MS
	if direction == Vector2.ZERO and not jumps and not in_level.is_flying():
		return false
	var drops := jumps and _wants_drop
	if jumps or in_level.open_ms() >= _length_ms(direction):
		end_move()
	if in_level.open_ms() == 0:
		_direction = Vector2(direction.x, 1.0) * DROP if drops else direction
		_has_jumped = jumps
	in_level.add_step(_direction, jumps)
	if drops or in_level.open_ms() >= _length_ms(_direction):
		end_move()
	return true
