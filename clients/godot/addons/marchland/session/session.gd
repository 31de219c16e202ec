class_name MarchlandSession
extends RefCounted
## One player's session: connects, signs in, and resumes over other edges.
##
## What always holds: a reply is handed on once; the attach number grows with every attempt to
## resume. It does nothing by itself: [method poll] moves it on, and time in which nobody polls does
## not count.

## The character is in the world: for the first time, or signed in anew.
signal began(welcome: MarchlandMessages.WelcomeMessage)
## The connection was lost, and another is being made.
signal lost(why: String)
## The session goes on over another connection.
signal resumed
## The session is over.
signal ended(code: int, reason: String)
## The world's walls arrived: before [signal began] or [signal resumed], and after an upgrade.
signal walls_received(walls: MarchlandMessages.WallsMessage)
## A frame came. Its replies are handed on after it.
signal frame_received(frame: MarchlandMessages.FrameMessage)
## Something happened to this character.
signal event_received(code: int, body: PackedByteArray)

enum State {
	## Nobody signed in, or the session is over.
	IDLE,
	## A token is awaited.
	ASKING,
	CONNECTING,
	## The edge was greeted.
	JOINING,
	PLAYING,
	## The next attempt to connect will be made soon.
	WAITING,
}

const PROTOCOL_VERSION := 1
const PING_EVERY_MS := 2000.0
## After so long without a word the edge is asked whether it is there, this often.
const QUIET_MS := 500.0
## Without a word for so long the edge is left for another.
const SILENCE_MS := 2500.0
const JOIN_MS := 12000.0
## An edge that stands still takes connections and says nothing.
const RESUME_MS := 3000.0
const REPLY_ACK_MS := 500.0
## Of the time between two polls at most so much counts: the game may have been loading a scene.
const POLL_MAX_MS := 100.0
const BACKOFF_MS: Array[float] = [0.0, 250.0, 500.0, 1000.0, 2000.0, 4000.0, 5000.0]
## After these refusals the client connects again by itself.
const TRY_AGAIN: Array[int] = [
	MarchlandCode.TOO_MANY,
	MarchlandCode.BAD_RESUME,
	MarchlandCode.FULL,
	MarchlandCode.GOING_AWAY,
	MarchlandCode.IDLE_TIMEOUT,
	MarchlandCode.SEQUENCE_GAP,
	MarchlandCode.INTERNAL,
	MarchlandCode.UNAVAILABLE,
	MarchlandCode.NOT_ADMITTED,
]

## Where to connect.
var edges := MarchlandEdges.new()
## Told to the server, for its logs.
var client_name := "marchland-godot/1"
var tls_options: TLSOptions
## A sign-in that takes longer is given up.
var sign_in_within_ms := 15000.0
## So long another connection is tried for.
var resume_within_ms := 120000.0

var state := State.IDLE
var inputs := MarchlandInputs.new()
## The edge that the session goes over.
var edge := ""
## Time to the edge and back; negative until it is known.
var round_trip_ms := -1.0
## How often the session went on over another connection.
var resumes := 0
## Bytes of all messages that came.
var bytes_received := 0
## Which [MarchlandCode] says what was wrong with the last refused token; 0 if none does.
var token_trouble := 0

var _ask_for_token := Callable()
var _character_name := ""
# What the session is resumed with. Without a secret the character is signed in.
var _resume := MarchlandMessages.ResumeMessage.new()
var _token := ""
var _has_begun := false
# Counts calls of `start`: an answer to an earlier one is of no use.
var _start_number := 0

var _connection: MarchlandConnection
# Number of the newest frame that came over it.
var _frame_seq := 0
# Connections whose closing handshake is not done.
var _closing: Array[MarchlandConnection] = []
var _other_edge := ""
var _attempts := 0
var _wait_ms := 0.0

# The client's clock, and the time in which it looked after its connection. Periods go by that.
var _now_ms := -1.0
var _time_ms := 0.0
var _state_since := 0.0
var _trouble_since := 0.0
var _heard_at := 0.0
var _pinged_at := 0.0
var _acked_at := 0.0
var _acked_reply_seq := 0


## Signs a character in. [param ask_for_token] returns a token, or an empty text if there is none;
## it may take a while.
func start(ask_for_token: Callable, character_name: String) -> void:
	_ask_for_token = ask_for_token
	_character_name = character_name
	_resume = MarchlandMessages.ResumeMessage.new()
	_has_begun = false
	_start_number += 1
	_attempts = 0
	_other_edge = ""
	edge = ""
	_trouble_since = _time_ms
	_connect()


## Ends the session. The character leaves the world at once.
func leave() -> void:
	if state != State.IDLE:
		_say_goodbye()
		_end(MarchlandCode.GOODBYE, "")


## The same, but nobody is told: whoever listened is gone.
func abandon() -> void:
	_say_goodbye()
	_let_go()
	_become(State.IDLE)
	_start_number += 1


## Takes what came and sends what waits. [param now_ms] is the client's clock.
func poll(now_ms: float) -> void:
	var passed := clampf(now_ms - _now_ms, 0.0, POLL_MAX_MS) if _now_ms >= 0.0 else 0.0
	_now_ms = now_ms
	_time_ms += passed
	for connection: MarchlandConnection in _closing.duplicate():
		connection.poll(passed)
		if connection.is_closed():
			_closing.erase(connection)
	if _connection != null:
		_connection.poll(passed)
		_receive(_connection)
	if _connection != null and state == State.CONNECTING and _connection.is_open():
		_greet()
	match state:
		State.WAITING:
			if _time_ms - _state_since >= _wait_ms:
				_connect()
		State.CONNECTING, State.JOINING:
			var patience := JOIN_MS if _resume.resume_secret.is_empty() else RESUME_MS
			if _time_ms - _state_since > patience:
				_lose("The server did not answer.")
		State.PLAYING:
			_keep_alive()
			_send_inputs()
	_give_up_in_time()


## Whether a move can be numbered and sent now.
func can_walk() -> bool:
	return state == State.PLAYING and inputs.has_room_for_move()


## Walks in a direction for so long. Returns the move's number.
func walk(direction: Vector2, yaw: int, duration_ms: int) -> int:
	return inputs.add_move(direction, yaw, duration_ms, _now_ms)


## Does something that the game defines. Without a connection, the action waits for the next.
func act(code: int, body: PackedByteArray, reply: MarchlandReply) -> void:
	if _has_begun:
		inputs.add_action(code, body, reply, _now_ms)
	else:
		reply.complete(MarchlandCode.UNAVAILABLE, PackedByteArray())


## Leaves the connection for another, as if it had been lost.
func drop() -> void:
	if _connection != null:
		_lose("The connection was dropped.")


func _say_goodbye() -> void:
	if state == State.PLAYING:
		_send_inputs()
		var message := MarchlandMessages.ClientMessage.new()
		message.goodbye = MarchlandMessages.GoodbyeMessage.new()
		_connection.send(message)


func _become(next: State) -> void:
	state = next
	_state_since = _time_ms


func _connect() -> void:
	if _resume.resume_secret.is_empty():
		_become(State.ASKING)
		var start_number := _start_number
		var token: String = await _ask_for_token.call()
		if start_number != _start_number or state != State.ASKING:
			return
		if token.is_empty() and not _has_begun:
			_end(MarchlandCode.BAD_TOKEN, "There is no token to sign in with.")
			return
		if token.is_empty():
			_lose("There is no token to sign in with.")
			return
		_token = token
	edge = _other_edge if not _other_edge.is_empty() else edges.next(edge, _attempts)
	_other_edge = ""
	if edge.is_empty():
		_end(MarchlandCode.UNAVAILABLE, "The client knows no edge: set its property edges.")
		return
	_become(State.CONNECTING)
	_connection = MarchlandConnection.new()
	if not _connection.open(edge, tls_options):
		_lose("%s is no address of an edge." % edge)


func _greet() -> void:
	_become(State.JOINING)
	_heard_at = _time_ms
	var message := MarchlandMessages.ClientMessage.new()
	message.hello = MarchlandMessages.HelloMessage.new()
	message.hello.protocol_version = PROTOCOL_VERSION
	message.hello.client_name = client_name
	message.hello.wants_walls = true
	if _resume.resume_secret.is_empty():
		message.hello.sign_in = MarchlandMessages.SignInMessage.new()
		message.hello.sign_in.token = _token
		message.hello.sign_in.character_name = _character_name
	else:
		_resume.attach_number += 1
		message.hello.resume = _resume
	_connection.send(message)


func _receive(connection: MarchlandConnection) -> void:
	var before := connection.bytes_received
	while connection == _connection:
		var message := connection.next()
		if message == null:
			break
		_heard_at = _time_ms
		if message.frame != null:
			if state == State.PLAYING:
				_take_frame(message.frame)
		elif message.pong != null:
			round_trip_ms = _now_ms - message.pong.client_ms
		elif message.walls != null:
			walls_received.emit(message.walls)
		elif message.welcome != null:
			_take_welcome(message.welcome)
		elif message.refused != null:
			_take_refusal(message.refused)
	bytes_received += connection.bytes_received - before
	if connection == _connection and connection.is_closed():
		_lose("The connection was lost.")


func _take_welcome(welcome: MarchlandMessages.WelcomeMessage) -> void:
	var is_resumed := welcome.resume_secret.is_empty()
	_resume.character_id = welcome.character_id
	_resume.session_epoch = welcome.session_epoch
	_resume.attach_number = maxi(welcome.attach_number, _resume.attach_number)
	_attempts = 0
	_frame_seq = 0
	edges.learn(welcome.edges, edge)
	_pinged_at = -INF
	_become(State.PLAYING)
	if is_resumed:
		resumes += 1
		inputs.resume(welcome.next_seq)
		resumed.emit()
	else:
		_resume.resume_secret = welcome.resume_secret
		_resume.attach_number = welcome.attach_number
		_resume.last_reply_seq = 0
		_acked_reply_seq = 0
		_has_begun = true
		inputs.restart(welcome.next_seq)
		began.emit(welcome)


func _take_frame(frame: MarchlandMessages.FrameMessage) -> void:
	# Godot drops messages in silence when its buffer is full. What a frame says builds upon the one
	# before it. Servers before the count send 0.
	if frame.frame_seq != 0 and frame.frame_seq != _frame_seq + 1:
		_lose("Frame %d was lost." % (_frame_seq + 1))
		return
	_frame_seq = frame.frame_seq
	inputs.applied(frame.applied_seq, _now_ms)
	frame_received.emit(frame)
	for reply in frame.replies:
		# Whoever was told of something may have left. What is not taken comes again after a resume.
		if state != State.PLAYING:
			break
		if reply.reply_seq <= _resume.last_reply_seq:
			continue
		_resume.last_reply_seq = reply.reply_seq
		if reply.command_seq == 0:
			event_received.emit(reply.code, reply.body)
		else:
			inputs.answered(reply.command_seq, reply.code, reply.body)


func _take_refusal(refused: MarchlandMessages.RefusedMessage) -> void:
	token_trouble = refused.cause
	var reason := refused.reason
	if reason.is_empty():
		reason = MarchlandCode.meaning(refused.code)
	if refused.code not in TRY_AGAIN:
		_end(refused.code, reason)
		return
	if refused.code == MarchlandCode.BAD_RESUME:
		_resume = MarchlandMessages.ResumeMessage.new()
	_other_edge = MarchlandEdges.from_here(refused.other_edge, edge)
	_lose(reason, refused.retry_after_ms)


## Tries again soon, over another edge.
func _lose(why: String, at_least_ms := 0.0) -> void:
	_let_go()
	var backoff := BACKOFF_MS[mini(_attempts, BACKOFF_MS.size() - 1)]
	_wait_ms = maxf(backoff * randf_range(0.5, 1.0), at_least_ms)
	_attempts += 1
	var was_playing := state == State.PLAYING
	_become(State.WAITING)
	if was_playing:
		_trouble_since = _time_ms
		lost.emit(why)


func _end(code: int, reason: String) -> void:
	_let_go()
	_become(State.IDLE)
	_has_begun = false
	_start_number += 1
	inputs.restart(1)
	ended.emit(code, reason if not reason.is_empty() else MarchlandCode.meaning(code))


func _let_go() -> void:
	if _connection != null:
		_connection.close()
		_closing.append(_connection)
		_connection = null
	round_trip_ms = -1.0


func _give_up_in_time() -> void:
	if state == State.IDLE or state == State.PLAYING:
		return
	var patience := resume_within_ms if _has_begun else sign_in_within_ms
	if _time_ms - _trouble_since > patience:
		_end(MarchlandCode.UNAVAILABLE, "No edge of the world could be reached.")


func _keep_alive() -> void:
	var silent := _time_ms - _heard_at
	if silent > SILENCE_MS:
		_lose("The server is silent.")
		return
	if _time_ms - _pinged_at >= (QUIET_MS if silent >= QUIET_MS else PING_EVERY_MS):
		_pinged_at = _time_ms
		var message := MarchlandMessages.ClientMessage.new()
		message.ping = MarchlandMessages.PingMessage.new()
		message.ping.client_ms = int(_now_ms)
		_connection.send(message)


## Sends the inputs that wait, and says which replies came.
func _send_inputs() -> void:
	while _connection != null and _connection.has_room():
		var part := inputs.take_unsent()
		var is_late := _time_ms - _acked_at > REPLY_ACK_MS
		if part.is_empty() and not (is_late and _resume.last_reply_seq > _acked_reply_seq):
			return
		_acked_at = _time_ms
		_acked_reply_seq = _resume.last_reply_seq
		var message := MarchlandMessages.ClientMessage.new()
		message.commands = MarchlandMessages.CommandsMessage.new()
		message.commands.inputs = part
		message.commands.acked_reply_seq = _acked_reply_seq
		_connection.send(message)
