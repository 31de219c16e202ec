@icon("icon.svg")
class_name MarchlandClient
extends Node
## A player in a Marchland world.
##
## [codeblock]
## @onready var client: MarchlandClient = $MarchlandClient
##
## func _ready() -> void:
##     client.session_ended.connect(_on_session_ended)
##     if await client.enter(credentials, "Ada") == OK:
##         var reply := await client.act(Frontier.GATHER)
##
## func _process(_delta: float) -> void:
##     client.walk = Input.get_vector("left", "right", "up", "down")
##     player.position = client.position
## [/codeblock]
##
## When its edge or the network fails, the client goes on over another edge by itself. Nothing that
## the world acknowledged is lost, and actions that were on their way arrive once.

## The character is in the world, and [member position] is known.
signal entered
## The connection was lost; another is being made. [member trouble] says why.
signal connection_lost
## The session goes on.
signal connection_restored
## The session is over. [param code] is one of [MarchlandCode], [param reason] an English sentence.
signal session_ended(code: int, reason: String)
## Something happened to this character; the numbers and the body are the game's.
signal event(code: int, body: PackedByteArray)
## Something happened near; [param where] is like [member position]. It can be missed.
signal area_event(kind: int, where: Vector2, body: PackedByteArray)

## WebSocket addresses of the world's edges, like [code]wss://play.example.org:7301[/code]. One is
## enough: the world names the others, and the session survives the loss of an edge.
@export var edges := PackedStringArray()
## Units of the scene for a metre of the world: 1 in 3D, the pixels of a metre in 2D.
@export_range(0.001, 1000.0, 0.001, "or_greater") var units_per_metre := 1.0
## Whether the character looks where it walks. Else set [member facing].
@export var looks_where_it_walks := true
## Seconds after which a sign-in that gets no answer is given up.
@export var sign_in_timeout := 15.0
## Seconds for which a lost connection is tried to be made again.
@export var reconnect_timeout := 120.0

## Where the player wants to go: [code]x[/code] is east, [code]y[/code] is south, and a length of 1
## is full speed. What [method Input.get_vector] returns fits.
var walk := Vector2.ZERO
## Where the character looks, in radians: 0 is east, a quarter turn more is south.
var facing: float:
	get:
		return _walker.facing
	set(value):
		_walker.facing = value
## Where to draw the character on the ground: east and south, in units of the scene. It moves at
## once when the player walks, and is corrected by the world's word.
var position: Vector2:
	get:
		return _walker.shown(_now_ms()) * units_per_metre
## The same for 3D scenes: east, up and south.
var position_3d: Vector3:
	get:
		var on_ground := position
		return Vector3(on_ground.x, _height * units_per_metre, on_ground.y)
## The server's walls. They are known before [signal entered], and movement is predicted against
## them.
var walls: MarchlandWalls:
	get:
		return _walker.prediction.walls
## Replaces [member walls] in prediction, for a game whose server has its own rule of walking:
## [code]func(from: Vector2, way: Vector2) -> Vector2[/code], in metres.
var movement: Callable:
	get:
		return _walker.prediction.movement
	set(value):
		_walker.prediction.movement = value
## For edges with TLS whose certificate no public authority signed.
var tls_options: TLSOptions
## What the client sees of the world.
var world := MarchlandWorld.new()
## The character's components, undecoded. A game's generated script reads them.
var own := MarchlandOwnComponents.new()
## What the world said about itself and the character when it was entered.
var welcome: MarchlandMessages.WelcomeMessage
## The own character's state by the world's last word.
var self_state: MarchlandMessages.SelfStateMessage
## Why the connection was lost.
var trouble := ""
## After [constant MarchlandCode.BAD_TOKEN]: what is wrong with the token, such as
## [constant MarchlandCode.TOKEN_EXPIRED]; 0 if the server says no more.
var token_trouble: int:
	get:
		return _session.token_trouble

var _session := MarchlandSession.new()
var _walker := MarchlandWalker.new(_session)
var _height := 0.0
var _is_lost := false
# What `enter` waits for.
var _entering: MarchlandReply


func _init() -> void:
	# A paused game must go on listening, or it loses its connection.
	process_mode = Node.PROCESS_MODE_ALWAYS
	process_priority = -1
	_session.began.connect(_on_began)
	_session.resumed.connect(_on_resumed)
	_session.lost.connect(_on_lost)
	_session.ended.connect(_on_ended)
	_session.walls_received.connect(walls.take)
	_session.frame_received.connect(_on_frame)
	_session.event_received.connect(own.take_event)
	_session.event_received.connect(event.emit)


func _notification(what: int) -> void:
	if what == NOTIFICATION_PREDELETE:
		_session.abandon()


func _process(delta: float) -> void:
	var now_ms := _now_ms()
	_session.edges.given = edges
	_session.poll(now_ms)
	if looks_where_it_walks and not walk.is_zero_approx():
		facing = walk.angle()
	_walker.hold(walk, now_ms)
	_walker.prediction.fade(delta * 1000.0)
	world.advance(now_ms)


## Signs a character in, and returns [constant OK] when it is in the world. [param credentials] is a
## token, or a function that returns one, which may wait for an answer from the game's own server.
## It is called again when the client must sign in anew. If this returns something else, [signal
## session_ended] has said why.
func enter(credentials: Variant, character_name: String) -> Error:
	if is_in_session():
		return ERR_ALREADY_IN_USE
	var entering := MarchlandReply.new()
	_entering = entering
	_is_lost = false
	_session.tls_options = tls_options
	_session.sign_in_within_ms = sign_in_timeout * 1000.0
	_session.resume_within_ms = reconnect_timeout * 1000.0
	_session.start(_ask_for_token.bind(credentials), character_name)
	if not entering.is_complete:
		await entering.arrived
	return _error_of(entering.code)


## Does something that the game defines, and waits for the world's answer. An action survives the
## loss of a connection and arrives once. [param reply] is filled in and returned: generated calls
## pass one that can read the game's answer.
func act(code: int, body := PackedByteArray(), reply := MarchlandReply.new()) -> MarchlandReply:
	_session.act(code, body, reply)
	if not reply.is_complete:
		await reply.arrived
	return reply


## The character leaves the world at once.
func leave() -> void:
	_session.leave()


## Whether a character is in the world, is being signed in, or is being reconnected.
func is_in_session() -> bool:
	return _session.state != MarchlandSession.State.IDLE


## Whether the connection to the world is there.
func is_connected_to_world() -> bool:
	return _session.state == MarchlandSession.State.PLAYING


## Bytes that came since the client was made.
func bytes_received() -> int:
	return _session.bytes_received


## Figures about the connection, for people: a name and a text each.
func figures() -> Dictionary[String, String]:
	var unknown := "–"
	var rtt := _session.round_trip_ms
	var acknowledged := _session.inputs.acknowledged_ms
	return {
		"edge": _session.edge if is_in_session() else unknown,
		"round trip": "%d ms" % rtt if rtt >= 0.0 else unknown,
		"acknowledged": "%d ms" % acknowledged if acknowledged >= 0.0 else unknown,
		"region": "%d, tick %d" % [world.region, world.tick],
		"in view": str(world.entities.size()),
		"corrections": str(_walker.prediction.corrections),
		"reconnected": str(_session.resumes),
	}


func _ask_for_token(credentials: Variant) -> String:
	var token: Variant = credentials
	if credentials is Callable:
		var ask: Callable = credentials
		token = await ask.call()
	# Whoever gives tokens may know the edges as well.
	_session.edges.given = edges
	return token if token is String else ""


func _on_began(told: MarchlandMessages.WelcomeMessage) -> void:
	welcome = told
	self_state = null
	world.clear()
	_walker.prediction.clear()
	_walker.prediction.speed = told.max_speed
	walls.forget_unless_of(told.content_hash)
	_restored()


func _on_resumed() -> void:
	_restored()


func _restored() -> void:
	if _is_lost:
		_is_lost = false
		connection_restored.emit()


func _on_lost(why: String) -> void:
	_is_lost = true
	trouble = why
	connection_lost.emit()


func _on_ended(code: int, reason: String) -> void:
	world.clear()
	own.clear()
	var entering := _entering
	session_ended.emit(code, reason)
	if not entering.is_complete:
		entering.complete(code, PackedByteArray())


func _on_frame(frame: MarchlandMessages.FrameMessage) -> void:
	if not world.apply(frame, _now_ms()):
		_session.drop()
		return
	_walker.time_rate = world.clock.rate
	if frame.self_value != null:
		if self_state == null:
			_walker.begin(frame.self_value.yaw)
		self_state = frame.self_value
		_height = self_state.y
		_walker.prediction.correct(self_state)
	if not _entering.is_complete and self_state != null:
		entered.emit()
		_entering.complete(MarchlandCode.OK, PackedByteArray())
	for near in frame.area_events:
		var where := Vector2(near.x, near.z) * MarchlandEntity.QUANTUM_M * units_per_metre
		area_event.emit(near.kind, where, near.body)


static func _now_ms() -> float:
	return Time.get_ticks_usec() / 1000.0


static func _error_of(code: int) -> Error:
	match code:
		MarchlandCode.OK:
			return OK
		MarchlandCode.BAD_TOKEN:
			return ERR_UNAUTHORIZED
		MarchlandCode.BAD_NAME:
			return ERR_INVALID_PARAMETER
		MarchlandCode.NAME_TAKEN:
			return ERR_ALREADY_EXISTS
		MarchlandCode.UNAVAILABLE:
			return ERR_CANT_CONNECT
	return ERR_CONNECTION_ERROR
