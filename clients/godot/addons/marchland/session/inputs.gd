@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandInputs
extends RefCounted
## The player's inputs: numbers them, keeps them until they are applied, waits for their answers.

## As many may be on their way.
const ON_THEIR_WAY_MAX := 128
## Of those so many may be moves: there is room for actions.
const MOVES_MAX := 100
const PER_MESSAGE_MAX := 64
## Of the 4,096 bytes that a message may have.
const MESSAGE_BYTES := 2500
const BODY_BYTES_MAX := 1024
## Added to the yaw of a move that begins with a jump.
const JUMP := 4096

## Time from an input to the frame that acknowledges it; negative until it is known.
var acknowledged_ms := -1.0

var _next_seq := 1
var _unapplied: Array[MarchlandMessages.InputMessage] = []
var _numbered_at := PackedFloat64Array()
# How many of those went over the present connection.
var _sent := 0
var _replies: Dictionary[int, MarchlandReply] = {}


func has_room_for_move() -> bool:
	return _unapplied.size() < MOVES_MAX


## Returns the move's number.
func add_move(direction: Vector2, yaw: int, duration_ms: int, now_ms: float) -> int:
	var input := MarchlandMessages.InputMessage.new()
	input.duration_ms = duration_ms
	input.move = MarchlandMessages.MoveMessage.new()
	input.move.x = direction.x
	input.move.z = direction.y
	input.move.yaw = yaw & (255 | JUMP)
	return _add(input, now_ms)


func add_action(code: int, body: PackedByteArray, reply: MarchlandReply, now_ms: float) -> void:
	if _unapplied.size() >= ON_THEIR_WAY_MAX:
		reply.complete(MarchlandCode.TOO_MANY, PackedByteArray())
	elif body.size() > BODY_BYTES_MAX:
		reply.complete(MarchlandCode.TOO_LARGE, PackedByteArray())
	else:
		var input := MarchlandMessages.InputMessage.new()
		input.action = MarchlandMessages.ActionMessage.new()
		input.action.code = code
		input.action.body = body
		_replies[_add(input, now_ms)] = reply


## Inputs for the next message; none if all were sent.
func take_unsent() -> Array[MarchlandMessages.InputMessage]:
	var part: Array[MarchlandMessages.InputMessage] = []
	var bytes := 0
	while _sent < _unapplied.size() and part.size() < PER_MESSAGE_MAX:
		var input := _unapplied[_sent]
		bytes += 40 + (input.action.body.size() if input.action != null else 0)
		if bytes > MESSAGE_BYTES and not part.is_empty():
			break
		part.append(input)
		_sent += 1
	return part


## Every input up to this one is committed.
func applied(seq: int, now_ms: float) -> void:
	var count := 0
	while count < _unapplied.size() and _unapplied[count].seq <= seq:
		acknowledged_ms = now_ms - _numbered_at[count]
		count += 1
	if count > 0:
		_unapplied = _unapplied.slice(count)
		_numbered_at = _numbered_at.slice(count)
		_sent = maxi(_sent - count, 0)


## An input was answered.
func answered(seq: int, code: int, body: PackedByteArray) -> void:
	var reply: MarchlandReply = _replies.get(seq)
	if reply != null:
		_replies.erase(seq)
		reply.complete(code, body)


## The session goes on over another connection: what is not committed is sent again.
func resume(next_seq: int) -> void:
	var now_ms := _numbered_at[-1] if not _numbered_at.is_empty() else 0.0
	applied(next_seq - 1, now_ms)
	_sent = 0
	if _unapplied.is_empty():
		_next_seq = next_seq


## The session is over, or another begins with [param next_seq]: no answer will come any more.
func restart(next_seq: int) -> void:
	var replies: Array[MarchlandReply] = _replies.values()
	_replies.clear()
	_unapplied.clear()
	_numbered_at.clear()
	_sent = 0
	_next_seq = next_seq
	for reply in replies:
		reply.complete(MarchlandCode.UNAVAILABLE, PackedByteArray(), true)


func _add(input: MarchlandMessages.InputMessage, now_ms: float) -> int:
	input.seq = _next_seq
	_next_seq += 1
	_unapplied.append(input)
	_numbered_at.append(now_ms)
	return input.seq
