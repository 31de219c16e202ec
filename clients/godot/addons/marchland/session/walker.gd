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
## A smaller change of direction, as from an analogue stick, waits for the next move.
const TURN_MIN := 0.25
const MOVE_MAX_MS := 250.0
## A region queues 32 moves and drops the rest. During a stall, turns therefore stop ending moves
## early, and then moves get longer. These are numbers of pending moves.
const TURNS_UNTIL := 10
const LONG_MOVES_FROM := 24
const LONG_MOVE_MS := 125.0
## While the server has more movement than this queued, the character walks a little slower.
## Otherwise it would lag behind its player for good after a stall.
const WAITING_MAX_MS := 100.0
const CATCHING_UP := 0.85
## Moves that are overdue by less are put down to jitter. Slowing down for them would empty the
## server's queue, and other players would see the character stop.
const STALL_MS := 250.0

var prediction := MarchlandPrediction.new()
## Percent of real time at which the world runs.
var time_rate := 100
## Where the character looks, in radians.
var facing := PI / 2.0
## Steers instead of the player, unless it is [code]null[/code].
var trip: MarchlandTrip

var _session: MarchlandSession
# The direction of the move that is being made; zero while the character stands.
var _direction := Vector2.ZERO
var _began_at := 0.0
# A move of a trip ends at the next corner of its path.
var _limit_ms := MOVE_MAX_MS
var _pace := 1.0
var _told_yaw := 0
var _moved_at := -INF


func _init(session: MarchlandSession) -> void:
	_session = session


## Takes the character's facing from the server after a sign-in.
func begin(yaw: int) -> void:
	_told_yaw = yaw & 255
	facing = _told_yaw * TAU / 256.0


func cancel_trip() -> void:
	if trip != null:
		trip.end(MarchlandTrip.Outcome.CANCELLED)
		trip = null


## The direction of the current move; zero while the character stands.
func heading() -> Vector2:
	return _direction


## The player holds [param wanted] now.
func hold(wanted: Vector2, now_ms: float) -> void:
	var direction := wanted.limit_length() if wanted.is_finite() else Vector2.ZERO
	if not _session.can_walk() or not prediction.is_known:
		_direction = Vector2.ZERO
		return
	if prediction.is_dashing():
		# The server runs no moves during a dash, so they would pile up.
		direction = Vector2.ZERO
	elif trip != null:
		direction = _direction
	if _direction != Vector2.ZERO:
		var passed := _passed_ms(now_ms)
		if passed < minf(_length_ms(direction), _limit_ms):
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
	_limit_ms = MOVE_MAX_MS
	if trip != null and not prediction.is_dashing():
		_follow_trip()
	_pace = time_rate / 100.0
	var on_its_way := maxf(_session.inputs.acknowledged_ms, 0.0)
	var is_stalled := prediction.left_ms() > on_its_way + STALL_MS
	if is_stalled or prediction.left_ms(_session.applied_seq) > WAITING_MAX_MS:
		_pace *= CATCHING_UP


## Where to draw the character, in metres.
func shown(now_ms: float) -> Vector2:
	return prediction.shown(_direction, _passed_ms(now_ms))


func _passed_ms(now_ms: float) -> float:
	return minf((now_ms - _began_at) * _pace, _limit_ms)


## How long the current move must be before a move in the direction [param next] begins.
func _length_ms(next: Vector2) -> float:
	if next.is_zero_approx():
		return 0.0
	if prediction.pending_moves() >= LONG_MOVES_FROM:
		return LONG_MOVE_MS
	var has_turned := next.distance_to(_direction) > TURN_MIN
	return TURN_MS if has_turned and prediction.pending_moves() < TURNS_UNTIL else MOVE_MS


func _follow_trip() -> void:
	var leg := trip.next_leg()
	_direction = Vector2.ZERO
	if trip.is_over:
		trip = null
	elif leg != Vector2.ZERO:
		# Durations are whole milliseconds, so a slightly lower speed ends exactly at the corner.
		var leg_ms := leg.length() / prediction.current_speed() * 1000.0
		_direction = leg.normalized() * leg_ms / ceilf(leg_ms)
		_limit_ms = minf(ceilf(leg_ms), MOVE_MAX_MS)


func _move(direction: Vector2, duration_ms: int, now_ms: float) -> void:
	_moved_at = now_ms
	_told_yaw = _yaw()
	var seq := _session.walk(direction, _told_yaw, duration_ms)
	if duration_ms > 0:
		prediction.walk(seq, direction, duration_ms)


func _yaw() -> int:
	return roundi(facing * 256.0 / TAU) & 255
