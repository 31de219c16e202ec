@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandSession
extends RefCounted
## One player's session: connects, signs in, and resumes through other edges.
##
## Each reply is delivered once, and the attach number grows with every attempt to resume. Only
## [method poll] advances the session, and time between polls counts up to [constant POLL_MAX_MS].

## The character has signed in, for the first time or again.
signal began(welcome: MarchlandMessages.WelcomeMessage)
## The edge reported the player's position in its login queue.
signal queued(ahead: int, wait_seconds: float)
## The connection was lost, and another is being made.
signal lost(why: String)
## The session continues on another connection.
signal resumed
signal ended(code: int, reason: String)
## Walls arrived: before [signal began] or [signal resumed], after an upgrade, and before the first
## frame on another map.
signal walls_received(walls: MarchlandMessages.WallsMessage)
## The frame's replies are delivered after this signal.
signal frame_received(frame: MarchlandMessages.FrameMessage)
signal event_received(code: int, body: PackedByteArray)

enum State {
	## There is no session.
	IDLE,
	## Waiting for the game's token.
	ASKING,
	CONNECTING,
	## Waiting for the answer to Hello.
	JOINING,
	PLAYING,
	## Waiting for the next attempt to connect.
	WAITING,
}

const PROTOCOL_VERSION := 1
const PING_EVERY_MS := 2000.0
## The ping interval once the edge has been silent for this long.
const QUIET_MS := 500.0
## After this much silence the client moves to another edge.
const SILENCE_MS := 2500.0
const JOIN_MS := 12000.0
## Shorter, because a stalled edge accepts connections and never answers.
const RESUME_MS := 3000.0
## A first connection that takes longer to open is probed for the cause.
const PROBE_AFTER_MS := 2000.0
const REPLY_ACK_MS := 500.0
## A longer time between two polls does not count, because the game may have been loading a scene.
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
## For the server's logs.
var client_name := "marchland-godot/1"
var tls_options: TLSOptions
var sign_in_within_ms := 15000.0
var resume_within_ms := 120000.0

var state := State.IDLE
var inputs := MarchlandInputs.new()
## The address of the current edge.
var edge := ""
## Time to the edge and back; negative until it is known.
var round_trip_ms := -1.0
## See [member MarchlandClient.stalled_ms].
var stalled_ms := 0
var resumes := 0
var bytes_received := 0
## Which [MarchlandCode] says what was wrong with the last refused token; 0 if none does.
var token_trouble := 0
## See [member MarchlandClient.applied_seq].
var applied_seq := 0
## See [member MarchlandClient.handovers].
var handovers := 0

# A token, or a function that returns one.
var _credentials: Variant
# Complete once the character is in the world or the session has ended.
var _entering := MarchlandReply.new()
var _character_name := ""
# What the session is resumed with. Without a secret the character is signed in.
var _resume := MarchlandMessages.ResumeMessage.new()
var _token := ""
# Whether the next attempt can use `_token` without asking for another.
var _is_token_fresh := false
var _has_begun := false
# Identifies the session, so that a token that arrives for an earlier one is ignored.
var _start_number := 0

var _connection: MarchlandConnection
# Number of the newest frame that came over it.
var _frame_seq := 0
# Connections whose closing handshake is not done.
var _closing: Array[MarchlandConnection] = []
var _other_edge := ""
var _attempts := 0
var _wait_ms := 0.0

# The client's clock, and the time that counts for timeouts.
var _now_ms := -1.0
var _time_ms := 0.0
var _state_since := 0.0
var _trouble_since := 0.0
var _heard_at := 0.0
var _pinged_at := 0.0
var _acked_at := 0.0
var _acked_reply_seq := 0


## Signs a character in. [param credentials] is a token or a function that returns one, possibly as
## a coroutine. [param entering] is completed with the outcome.
func start(credentials: Variant, character_name: String, entering := MarchlandReply.new()) -> void:
	_credentials = credentials
	_entering = entering
	_token = ""
	_is_token_fresh = false
	edges.forget_failures()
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


## Like [method leave], but emits nothing and completes no reply. See [method fail_replies].
func abandon() -> void:
	_say_goodbye()
	_let_go()
	_become(State.IDLE)
	_start_number += 1
	edges.forget_failures()


## Completes the replies that an abandoned session left open.
func fail_replies() -> void:
	var entering := _entering
	inputs.restart(1)
	if not entering.is_complete:
		entering.complete(MarchlandCode.GOODBYE, PackedByteArray())


## Receives and sends messages, and checks the timeouts. [param now_ms] is the client's clock.
func poll(now_ms: float) -> void:
	var passed := clampf(now_ms - _now_ms, 0.0, POLL_MAX_MS) if _now_ms >= 0.0 else 0.0
	_now_ms = now_ms
	_time_ms += passed
	for connection: MarchlandConnection in _closing.duplicate():
		connection.poll(passed)
		if connection.is_closed():
			_closing.erase(connection)
	edges.poll(passed)
	if _connection != null:
		_connection.poll(passed)
		_receive(_connection)
	if _connection != null and state == State.CONNECTING and _connection.is_open():
		_greet()
	match state:
		State.ASKING:
			if _are_credentials_gone():
				_take_token(_token)
		State.WAITING:
			if _time_ms - _state_since >= _wait_ms:
				_connect()
		State.CONNECTING, State.JOINING:
			var patience := JOIN_MS if _resume.resume_secret.is_empty() else RESUME_MS
			var waited := _time_ms - _state_since
			if waited > patience:
				_lose("The server did not answer.")
			elif state == State.CONNECTING and waited > PROBE_AFTER_MS:
				if waited - passed <= PROBE_AFTER_MS:
					_note_failed_opening()
		State.PLAYING:
			_keep_alive()
			_send_inputs()
	_give_up_in_time()


## Whether a move can be numbered and sent now.
func can_walk() -> bool:
	return state == State.PLAYING and inputs.has_room_for_move()


## Queues a move and returns its sequence number.
func walk(direction: Vector2, yaw: int, duration_ms: int) -> int:
	return inputs.add_move(direction, yaw, duration_ms, _now_ms)


## Sends an action, or queues it while the connection is lost.
func act(code: int, body: PackedByteArray, reply: MarchlandReply) -> void:
	if _has_begun:
		inputs.add_action(code, body, reply, _now_ms)
	else:
		reply.was_sent = false
		reply.complete(MarchlandCode.UNAVAILABLE, PackedByteArray())


## Reconnects as if the connection had been lost.
func drop() -> void:
	if _connection != null:
		_lose("The connection was dropped.")


func _say_goodbye() -> void:
	if state == State.PLAYING:
		_send_inputs()
		var message := MarchlandMessages.ClientMessage.new()
		message.goodbye = MarchlandMessages.GoodbyeMessage.new()
		_connection.send(message)


func _become(next: MarchlandSession.State) -> void:
	state = next
	_state_since = _time_ms


func _is_entering() -> bool:
	return not _entering.is_complete


func _connect() -> void:
	if _resume.resume_secret.is_empty() and not _is_token_fresh:
		_ask_for_token.call()
		return
	_is_token_fresh = false
	edge = _other_edge if not _other_edge.is_empty() else edges.next(edge, _attempts)
	_other_edge = ""
	if edge.is_empty():
		var advice := "The client knows no edge: its property edges is empty."
		_end(MarchlandCode.UNAVAILABLE, _unreachable() if edges.is_hopeless() else advice)
		return
	var mistake := MarchlandAddress.new(edge).mistake
	if not mistake.is_empty():
		edges.note(edge, mistake, true)
		_is_token_fresh = true
		_connect()
		return
	_become(State.CONNECTING)
	_connection = MarchlandConnection.new()
	if not _connection.open(edge, tls_options):
		_lose("No connection could be opened.")


func _ask_for_token() -> void:
	_become(State.ASKING)
	var start_number := _start_number
	var token: Variant = _credentials
	if _are_credentials_gone():
		# The sign-in screen may be gone long before its token expires.
		token = _token
	elif _credentials is Callable:
		var ask: Callable = _credentials
		token = await ask.call()
		# The game's only address may have failed since the player signed in to the account.
		var accounts := ask.get_object() as MarchlandAccounts if ask.is_valid() else null
		if accounts != null and accounts.edges == edges.given and not _has_begun:
			edges.learn(Array(Array(accounts.advertised_edges()), TYPE_STRING, &"", null), "")
	if start_number == _start_number and state == State.ASKING:
		_take_token(str(token) if token is String or token is StringName else "")


func _are_credentials_gone() -> bool:
	if _credentials is not Callable:
		return false
	var ask: Callable = _credentials
	return not ask.is_valid()


func _take_token(token: String) -> void:
	if not token.is_empty():
		_token = token
		_is_token_fresh = true
		# Connects in the next poll, because the credentials function may have changed the edges.
		_wait_ms = 0.0
		_become(State.WAITING)
	elif _are_credentials_gone():
		_end(MarchlandCode.BAD_TOKEN, "The owner of the credentials function was freed.")
	elif _has_begun:
		_lose("There is no token to sign in with.")
	else:
		_end(MarchlandCode.BAD_TOKEN, "There is no token to sign in with.")


## An address that has worked in this session is not probed, and so never given up early.
func _note_failed_opening() -> void:
	if _has_begun:
		edges.note(edge, "no connection could be opened")
	else:
		edges.probe(edge, tls_options)


func _unreachable() -> String:
	return ("No edge of the world could be reached. " + edges.failures()).strip_edges()


func _greet() -> void:
	_become(State.JOINING)
	_heard_at = _time_ms
	var message := MarchlandMessages.ClientMessage.new()
	message.hello = MarchlandMessages.HelloMessage.new()
	message.hello.protocol_version = PROTOCOL_VERSION
	message.hello.client_name = client_name
	message.hello.wants_walls = true
	message.hello.can_wait = true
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
				stalled_ms = 0
				_take_frame(message.frame)
		elif message.pong != null:
			round_trip_ms = _now_ms - message.pong.client_ms
			stalled_ms = message.pong.stands_still_ms
		elif message.walls != null:
			walls_received.emit(message.walls)
		elif message.welcome != null:
			_take_welcome(message.welcome)
		elif message.refused != null:
			_take_refusal(message.refused)
		elif message.waiting != null and state == State.JOINING:
			_state_since = _time_ms
			_trouble_since = _time_ms
			queued.emit(message.waiting.ahead, message.waiting.wait_ms / 1000.0)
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
	_trouble_since = _time_ms
	edges.forget_failures()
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
	# Godot silently drops messages when its buffer is full. Each frame builds on the previous
	# one. Servers that do not number frames send 0.
	if frame.frame_seq != 0 and frame.frame_seq != _frame_seq + 1:
		_lose("Frame %d was lost." % (_frame_seq + 1))
		return
	_frame_seq = frame.frame_seq
	applied_seq = frame.applied_seq
	inputs.applied(frame.applied_seq, _now_ms)
	frame_received.emit(frame)
	if state == State.PLAYING and frame.self_value != null and _is_entering():
		_entering.complete(MarchlandCode.OK, PackedByteArray())
	for reply in frame.replies:
		# A handler may have ended the session. After a resume, the server resends the rest.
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
	handovers += int(refused.code == MarchlandCode.GOING_AWAY)
	var reason := refused.reason
	if refused.code == MarchlandCode.SUPERSEDED:
		reason = "This character has signed in from somewhere else."
	elif reason.is_empty():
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
	if state == State.CONNECTING:
		_note_failed_opening()
	elif state != State.ASKING:
		edges.note(edge, why)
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
	# A handler may start the next session.
	var entering := _entering
	_let_go()
	_become(State.IDLE)
	_has_begun = false
	_start_number += 1
	edges.forget_failures()
	inputs.restart(1)
	ended.emit(code, reason if not reason.is_empty() else MarchlandCode.meaning(code))
	if not entering.is_complete:
		entering.complete(code, PackedByteArray())


func _let_go() -> void:
	if _connection != null:
		_connection.close()
		_closing.append(_connection)
		_connection = null
	round_trip_ms = -1.0
	stalled_ms = 0


func _give_up_in_time() -> void:
	if state == State.IDLE or (state == State.PLAYING and not _is_entering()):
		return
	var patience := sign_in_within_ms if _is_entering() else resume_within_ms
	if _time_ms - _trouble_since <= patience and not edges.is_hopeless():
		return
	if state == State.PLAYING:
		edges.note(edge, "the server did not send the character's position")
	elif state == State.JOINING and edges.failures().is_empty():
		edges.note(edge, "the server did not answer the sign-in")
	if state == State.ASKING and edges.failures().is_empty():
		_end(MarchlandCode.UNAVAILABLE, "The credentials function returned no token in time.")
	else:
		_end(MarchlandCode.UNAVAILABLE, _unreachable())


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


## Sends the queued inputs, and acknowledges replies.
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
