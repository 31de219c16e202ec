@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandWalker
extends RefCounted
## Turns the direction that a player holds into moves, and shows the character where they lead.
##
## A move covers the time since the previous one, during which the direction did not change. The
## position shown between two moves is therefore on the path of the next one.

## One tick: the length of a move, and the least time between two turns on the spot.
const MOVE_MS := 50.0
## A change of direction ends a move only after this long, which limits the number of moves.
const TURN_MS := 20.0
const MOVE_MAX_MS := 250.0
## While the server has more movement than this queued, the character walks a little slower.
## Otherwise it would lag behind its player for good after a stall.
const WAITING_MAX_MS := 100.0
const CATCHING_UP := 0.85

var prediction := MarchlandPrediction.new()
## Percent of real time at which the world runs.
var time_rate := 100
## Where the character looks, in radians.
var facing := PI / 2.0

var _session: MarchlandSession
# The direction of the move that is being made; zero while the character stands.
var _direction := Vector2.ZERO
var _began_at := 0.0
var _pace := 1.0
var _told_yaw := 0
var _moved_at := -INF


func _init(session: MarchlandSession) -> void:
	_session = session


## Takes the character's facing from the server after a sign-in.
func begin(yaw: int) -> void:
	_told_yaw = yaw & 255
	facing = _told_yaw * TAU / 256.0


## The player holds [param wanted] now.
func hold(wanted: Vector2, now_ms: float) -> void:
	var direction := wanted.limit_length() if wanted.is_finite() else Vector2.ZERO
	if not _session.can_walk() or not prediction.is_known:
		_direction = Vector2.ZERO
		return
	if _direction != Vector2.ZERO:
		var passed := minf((now_ms - _began_at) * _pace, MOVE_MAX_MS)
		var has_turned := not direction.is_equal_approx(_direction)
		if (
			passed < MOVE_MS
			and not (has_turned and (passed >= TURN_MS or direction.is_zero_approx()))
		):
			return
		# What is less than a millisecond goes to the next move.
		var duration := floori(passed)
		_move(_direction, duration, now_ms)
		_began_at = now_ms - (passed - duration) / _pace
	else:
		_began_at = now_ms
		var is_due := (now_ms - _moved_at) * _pace >= MOVE_MS
		if direction == Vector2.ZERO and _yaw() != _told_yaw and is_due:
			_move(Vector2.ZERO, 0, now_ms)
	_direction = direction
	_pace = time_rate / 100.0
	var on_its_way := maxf(_session.inputs.acknowledged_ms, 0.0)
	if prediction.pending_ms() > on_its_way + WAITING_MAX_MS:
		_pace *= CATCHING_UP


## Where to draw the character, in metres.
func shown(now_ms: float) -> Vector2:
	if _direction == Vector2.ZERO:
		return prediction.shown(Vector2.ZERO, 0.0)
	return prediction.shown(_direction, minf((now_ms - _began_at) * _pace, MOVE_MAX_MS))


func _move(direction: Vector2, duration_ms: int, now_ms: float) -> void:
	_moved_at = now_ms
	_told_yaw = _yaw()
	var seq := _session.walk(direction, _told_yaw, duration_ms)
	if duration_ms > 0:
		prediction.walk(seq, direction, duration_ms)


func _yaw() -> int:
	return roundi(facing * 256.0 / TAU) & 255
