@icon("icon.svg")
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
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
## When its edge or the network fails, the client continues through another edge. Nothing that the
## world has acknowledged is lost, and actions in flight are applied once. The client also runs
## while the game is paused and while it is outside the tree.

## The character is in the world, and [member position] is known.
signal entered
## The player is in the server's login queue, behind [param ahead] others. Emitted about once a
## second. [member sign_in_timeout] does not apply meanwhile, and [method leave] cancels the wait.
signal queued(ahead: int, wait_seconds: float)
## The connection was lost, and the client is reconnecting. [member trouble] has the reason.
signal connection_lost
## The session has resumed.
signal connection_restored
## The session is over. [param code] is a [MarchlandCode], and [param reason] is English text.
signal session_ended(code: int, reason: String)
## An event for this character. The game defines the code and the body.
signal event(code: int, body: PackedByteArray)
## An event nearby, which can be lost. [param where] is in the same space as [member position].
signal area_event(kind: int, where: Vector2, body: PackedByteArray)
## Follows each [signal area_event], with [param where] in the space of [member position_3d].
signal area_event_3d(kind: int, where: Vector3, body: PackedByteArray)
## Pushed events have begun to arrive, or some may have been missed. Fetch the state that they
## describe. Only a game with services emits it.
signal resync
## A game master's announcement, or news of a mute. Show it to the player.
signal notice_received(text: String)
## [member instance] has changed. All entities of the old map have left the view, and
## [member position] and [member walls] are those of the new one. A session that ends inside an
## instance emits it with [code]null[/code].
signal instance_changed(instance: MarchlandMessages.InstanceMessage)
## [member map] has changed. It is also emitted before [signal entered], so one handler can load
## every scene and set its [member placement].
signal map_changed(map_name: String)
## The character is shown landing after a jump or a fall.
signal landed
## The server's 3D level is none of [member levels], so the game probably shows another version of
## it. Also emitted if a level's file is not available at all. The session continues.
signal level_mismatch(level_id: String)

const _NOTICE_EVENT := 1000002
## So many levels stay loaded, for players who return to them.
const _LEVELS_KEPT := 4

## WebSocket addresses of the world's edges, like [code]wss://play.example.org:7301[/code]. One is
## enough, because the server advertises the others.
@export var edges := PackedStringArray()
## Scene units per metre of the world: 1 in 3D, and the pixels per metre in 2D.
@export_range(0.001, 1000.0, 0.001, "or_greater") var units_per_metre := 1.0:
	get:
		if is_3d:
			return 1.0
		return placement.units_per_metre if placement != null else units_per_metre
## Lines positions up with a scene that was exported as the map. Overrides [member units_per_metre].
@export var placement: MarchlandPlacement
## The game's exported 3D levels. Movement is predicted with the one that the server names.
@export var levels: Array[MarchlandLevel] = []
## Where to download a level that is neither in [member levels] nor small enough for the server to
## send, like [code]https://play.example.org/play/level/[/code]. The level's id is appended.
@export var level_url := ""
## Whether the character faces the direction it walks in. Otherwise, set [member facing].
@export var looks_where_it_walks := true
## Seconds after which a sign-in that gets no answer fails.
@export var sign_in_timeout := 15.0
## Seconds for which the client tries to restore a lost connection.
@export var reconnect_timeout := 120.0

## The direction to walk in, as [method Input.get_vector] returns it: [code]x[/code] is east,
## [code]y[/code] is south, and a length of 1 is full speed. If a node assigns it in every frame, it
## is reset when that node stops, for example because it is paused or freed. A value that is
## assigned once stays until the tree is paused.
var walk: Vector2:
	get:
		return _steering.direction
	set(value):
		_steering.assign(value)
## The direction that the character faces, in radians: 0 is east, and a quarter turn is south.
var facing: float:
	get:
		return _walker.facing
	set(value):
		_walker.facing = value
## Where to draw the character on the ground: east and south, in units of the scene. It is
## predicted, and corrected by the server.
var position: Vector2:
	get:
		return to_scene(_walker.shown(_now_ms()))
## The same for 3D scenes: east, up and south. In a 3D level, these are the feet.
var position_3d: Vector3:
	get:
		var on_ground := position
		var height := _level_walker.in_level.shown_3d().y if _level_walker != null else _height
		return Vector3(on_ground.x, height * units_per_metre, on_ground.y)
## Whether the character is shown in a jump or a fall.
var is_airborne: bool:
	get:
		return _level_walker != null and _level_walker.in_level.is_airborne
## Whether the map is a 3D level. [member units_per_metre] and [member placement] then do not apply.
var is_3d := false
## Whether the map is a side view.
var is_side_view := false
## The dungeon, room or match that the character is in, or [code]null[/code] in the world.
var instance: MarchlandMessages.InstanceMessage
## The name of the character's map: the template of [member instance], or empty in the world.
var map: String:
	get:
		return instance.template if instance != null else ""
## The server's walls, of the world or of [member instance]. They are known before [signal entered],
## and movement is predicted against them.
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
## For edges whose TLS certificate comes from a private authority.
var tls_options: TLSOptions
## What the client sees of the world.
var world := MarchlandWorld.new()
## The character's components, undecoded. A game's generated script reads them.
var own := MarchlandOwnComponents.new()
## The server's answer to the sign-in.
var welcome: MarchlandMessages.WelcomeMessage
## The character's latest state on the server, in metres.
var self_state: MarchlandMessages.SelfStateMessage
## Why the connection was lost, the session ended or [method enter] was refused.
var trouble := ""
## After [constant MarchlandCode.BAD_TOKEN]: what is wrong with the token, such as
## [constant MarchlandCode.TOKEN_EXPIRED]; 0 if the server says no more.
var token_trouble: int:
	get:
		return _session.token_trouble
## The number of the newest input that the last frame reported as committed.
var applied_seq: int:
	get:
		return _session.applied_seq
## For how long the character's region has been stopped, as the edge reports it. 0 while it runs.
var stalled_ms: int:
	get:
		return _session.stalled_ms
## How often an edge sent the client to another one.
var handovers: int:
	get:
		return _session.handovers

var _session := MarchlandSession.new()
var _walker := MarchlandWalker.new(_session)
# The same as `_walker` in a level, and otherwise null.
var _level_walker: MarchlandLevelWalker
# The current level, and the recent ones by id.
var _loader: MarchlandLevelLoader
var _loaders: Dictionary[String, MarchlandLevelLoader] = {}
var _is_loading := false
var _level_content_hash := 0
var _height := 0.0
# The walls of the next frame's map, until they are in use.
var _next_walls: MarchlandMessages.WallsMessage
# Whether the newest walls that were sent describe their map.
var _are_walls_described := false
var _steering := MarchlandSteering.new()
# Null until `map_changed` was emitted in this session.
var _announced_map: Variant
var _is_lost := false
var _has_entered := false
var _advanced_ms := 0.0
var _processed_frame := -1
# The calls that are running or awaiting. The client must outlive them.
var _open_calls := 0


func _init() -> void:
	# A paused game must keep polling, or it loses its connection.
	process_mode = Node.PROCESS_MODE_ALWAYS
	process_priority = -1
	_steering.interrupted.connect(_walker.cancel_trip)
	_session.began.connect(_on_began)
	_session.queued.connect(queued.emit)
	_session.resumed.connect(_restored)
	_session.lost.connect(_on_lost)
	_session.ended.connect(_on_ended)
	_session.walls_received.connect(_on_walls)
	_session.frame_received.connect(_on_frame)
	_session.event_received.connect(own.take_event)
	_session.event_received.connect(event.emit)
	_session.event_received.connect(_take_notice)
	# Deferred, because there may be no main loop yet.
	_watch_frames.call_deferred()


func _notification(what: int) -> void:
	if what == NOTIFICATION_APPLICATION_FOCUS_OUT or what == NOTIFICATION_WM_WINDOW_FOCUS_OUT:
		_steering.forget_keys()
	elif what == NOTIFICATION_PREDELETE:
		_session.abandon()
		var tree := Engine.get_main_loop() as SceneTree
		if tree == null or tree.root == null or not tree.root.is_inside_tree():
			return
		world.clear.call_deferred()
		# Godot drops the coroutines of a freed object, so their callers would wait forever. They are
		# not resumed right here, because they may belong to a scene that is half destroyed.
		if _open_calls > 0:
			cancel_free()
			_close_calls_and_free.call_deferred()


func _process(_delta: float) -> void:
	_processed_frame = Engine.get_process_frames()
	MarchlandClient._poll(self)


## Signs a character in, and returns [constant OK] when it is in the world. [param credentials] is a
## token or a function that returns one, which may await the game's own server. The function is
## called again whenever the client has to sign in again. After any other result, [member trouble]
## has the reason. [signal session_ended] has reported it too, unless the result is
## [constant ERR_ALREADY_IN_USE] or the client was freed.
func enter(credentials: Variant, character_name: String) -> Error:
	if is_in_session():
		trouble = "This client is already signed in or signing in. Call leave() before enter()."
		push_warning("MarchlandClient: " + trouble)
		return ERR_ALREADY_IN_USE
	var entering := MarchlandReply.new()
	trouble = ""
	_is_lost = false
	_has_entered = false
	_announced_map = null
	_session.tls_options = tls_options
	_session.sign_in_within_ms = sign_in_timeout * 1000.0
	_session.resume_within_ms = reconnect_timeout * 1000.0
	_open_calls += 1
	_session.start(credentials, character_name, entering)
	if not entering.is_complete:
		await entering.arrived
	_open_calls -= 1
	return _error_of(entering.code)


## Sends one of the game's actions and waits for the reply. An action survives the loss of a
## connection and is applied once. [param reply] is filled in and returned; generated functions pass
## one that decodes the game's answer.
func act(code: int, body := PackedByteArray(), reply := MarchlandReply.new()) -> MarchlandReply:
	_open_calls += 1
	_session.act(code, body, reply)
	if not reply.is_complete:
		await reply.arrived
	_open_calls -= 1
	return reply


## Walks around walls to within [param within] of [param target], both in units of the scene. A
## [member walk] other than zero cancels the trip. Awaiting the outcome is optional. In a level, the
## character walks in a straight line.
func walk_to(target: Vector2, within := 0.0) -> MarchlandTrip.Outcome:
	stop_walking()
	if not is_in_session() or not target.is_finite():
		return MarchlandTrip.Outcome.CANCELLED
	var within_m := within / units_per_metre
	var trip: MarchlandTrip
	if _level_walker != null:
		trip = MarchlandLevelTrip.new(_walker.prediction, to_world(target), within_m)
	else:
		trip = MarchlandTrip.new(_walker.prediction, to_world(target), within_m)
	_walker.trip = trip
	_open_calls += 1
	var outcome: MarchlandTrip.Outcome = await trip.ended
	_open_calls -= 1
	return outcome


## Resets [member walk], and cancels [method walk_to].
func stop_walking() -> void:
	_steering.direction = Vector2.ZERO
	_walker.cancel_trip()


## Jumps in a level. A jump that is not possible yet waits for the level's jump_buffer_time.
func jump() -> void:
	if _level_walker != null:
		_level_walker.jump(false)


## Cuts the jump short, in a level with a min_jump_height. Call it when the button is released.
func release_jump() -> void:
	if _level_walker != null:
		_level_walker.release_jump()


## In a side view, drops through the one-way platform that the character stands on.
func drop() -> void:
	if _level_walker != null and not is_3d:
		_level_walker.jump(true)


## Whether the character is shown in a dash or a knock-back. It does not walk meanwhile.
func is_dashing() -> bool:
	return _walker.prediction.is_dashing()


## Ends the session or cancels the sign-in. The character leaves the world at once.
func leave() -> void:
	_open_calls += 1
	_session.leave()
	_open_calls -= 1


## Whether a character is in the world, is being signed in, or is being reconnected.
func is_in_session() -> bool:
	return _session.state != MarchlandSession.State.IDLE


## Whether the connection to the world is there.
func is_connected_to_world() -> bool:
	return _session.state == MarchlandSession.State.PLAYING


## Converts a position on the server's ground, in metres, to the space of [member position].
func to_scene(metres: Vector2) -> Vector2:
	return placement.to_scene(metres) if placement and not is_3d else metres * units_per_metre


## The reverse of [method to_scene].
func to_world(scene_position: Vector2) -> Vector2:
	if is_3d:
		return scene_position
	return placement.to_world(scene_position) if placement else scene_position / units_per_metre


## The total size of the messages received.
func bytes_received() -> int:
	return _session.bytes_received


## Connection statistics for display, by name.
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
		"interpolation": "%d ms" % world.clock.delay_ms,
		"corrections": str(_walker.prediction.corrections),
		"reconnected": str(_session.resumes),
	}


func _watch_frames() -> void:
	var tree := Engine.get_main_loop() as SceneTree
	if tree != null:
		# Unlike a method, a lambda does not lock the client. See `_poll`.
		tree.process_frame.connect(func() -> void: MarchlandClient._before_processing(self))


static func _before_processing(client: MarchlandClient) -> void:
	client._steering.begin_processing.call_deferred()
	# The node may be outside the tree or disabled, or a subclass may have replaced `_process`.
	var was_skipped := Engine.get_process_frames() - client._processed_frame > 1
	if was_skipped and (client.is_processing() or not client.is_inside_tree()):
		_poll(client)


## Static, because Godot locks an object during calls to its methods, and the code that resumes
## after an [code]await[/code] may want to free the client.
static func _poll(client: MarchlandClient) -> void:
	client._open_calls += 1
	client._session.edges.given = client.edges
	# Before the frames, so that a dash which they begin is shown from its start.
	client._fade()
	client._session.poll(_now_ms())
	client._advance()
	client._open_calls -= 1


func _fade() -> void:
	var now_ms := _now_ms()
	_walker.prediction.fade(now_ms - _advanced_ms, _walker.time_rate)
	_advanced_ms = now_ms


func _advance() -> void:
	# Real time, which Engine.time_scale does not affect.
	var now_ms := _now_ms()
	_steering.expire()
	var direction := placement.direction_to_world(walk) if placement and not is_3d else walk
	if is_side_view:
		direction.y = 0.0
	var heading := _walker.heading() if _walker.trip != null else direction
	if looks_where_it_walks and not heading.is_zero_approx():
		facing = heading.angle()
	_walker.hold(direction, now_ms)
	world.advance(now_ms)
	if _level_walker != null and _level_walker.in_level.has_landed:
		_level_walker.in_level.has_landed = false
		landed.emit()
	if _is_loading:
		_load_level()


## Switches to the level or the 2D map that the server has described.
func _choose_level(sent: MarchlandMessages.WallsMessage) -> void:
	var id := sent.level_id
	_level_content_hash = sent.content_hash
	if _loader != null and _loader.id == id and (_is_loading or _loader.step != null):
		return
	if id.is_empty() != (_level_walker == null):
		_swap_walker()
	_loader = _loaders.get(id)
	_is_loading = not id.is_empty()
	is_3d = false
	is_side_view = false
	world.footing.step = null
	if id.is_empty():
		return
	if _loader == null or _loader.file == null:
		_loader = MarchlandLevelLoader.new(sent, levels, level_url, tls_options)
	_loaders.erase(id)
	_loaders[id] = _loader
	if _loaders.size() > _LEVELS_KEPT:
		_loaders.erase(_loaders.keys()[0])
	_use_level()


## A character in a level then follows the server.
func _forget_level() -> void:
	_loader = null
	_is_loading = false
	world.footing.step = null
	if _level_walker != null:
		_level_walker.in_level.step = null


func _swap_walker() -> void:
	var before := _walker
	if _level_walker != null:
		_level_walker.end_move()
	_level_walker = MarchlandLevelWalker.new(_session) if _level_walker == null else null
	_walker = _level_walker if _level_walker != null else MarchlandWalker.new(_session)
	_walker.take_over(before)
	_steering.interrupted.connect(_walker.cancel_trip)


func _use_level() -> void:
	_level_walker.in_level.step = _loader.step
	world.footing.step = _loader.step
	if _loader.file != null:
		is_side_view = _loader.file.is_side_view
		is_3d = not is_side_view


func _load_level() -> void:
	_is_loading = not _loader.poll()
	_use_level()
	if _is_loading:
		return
	if _walker.prediction.is_known:
		_walker.prediction.correct(self_state)
	if _loader.mismatch():
		push_warning("MarchlandClient: " + _loader.mismatch())
		level_mismatch.emit(_loader.id)


func _close_calls_and_free() -> void:
	trouble = "The client was freed."
	_walker.cancel_trip()
	_session.fail_replies()
	queue_free()


func _on_began(told: MarchlandMessages.WelcomeMessage) -> void:
	welcome = told
	self_state = null
	world.clear()
	world.max_speed = told.max_speed
	_walker.prediction.clear()
	_walker.prediction.speed = told.max_speed
	walls.forget_unless_of(told.content_hash)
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
	trouble = reason
	world.clear()
	own.clear()
	_walker.cancel_trip()
	walls.obstacles = []
	walls.blocks = []
	_forget_level()
	_next_walls = null
	if instance != null:
		instance = null
		walls.forget()
		instance_changed.emit(null)
		_announce_map()
	session_ended.emit(code, reason)


func _take_notice(code: int, body: PackedByteArray) -> void:
	if code == _NOTICE_EVENT:
		notice_received.emit(body.get_string_from_utf8())


func _on_walls(sent: MarchlandMessages.WallsMessage) -> void:
	_are_walls_described = sent.width > 0 or sent.shifted_width > 0 or not sent.level_id.is_empty()
	if instance == null and _level_walker == null and sent.level_id.is_empty():
		_next_walls = null
		walls.take(sent)
	else:
		# A resume begins with the world's walls, even if the character is still inside.
		_next_walls = sent


func _is_on_other_map(frame: MarchlandMessages.FrameMessage) -> bool:
	var serial := frame.instance.serial if frame.instance != null else 0
	return frame.full and serial != (instance.serial if instance != null else 0)


## Pending moves stay, because the server runs them on the new map.
func _change_map(to: MarchlandMessages.InstanceMessage) -> void:
	var is_same_template := instance != null and to != null and instance.template == to.template
	instance = to
	_walker.cancel_trip()
	_walker.prediction.is_known = false
	# All maps of a world have one content hash, so the old map's walls would pass for the new one's.
	if not _are_walls_described and not is_same_template:
		walls.forget()
		_choose_level(MarchlandMessages.WallsMessage.new())
	# Even an entity that comes along leaves the view, so that nothing is drawn between two maps.
	world.clear()


func _announce_map() -> void:
	if _announced_map != map:
		_announced_map = map
		map_changed.emit(map)


func _on_frame(frame: MarchlandMessages.FrameMessage) -> void:
	var is_on_other_map := _is_on_other_map(frame)
	var walker := _walker
	if is_on_other_map:
		_change_map(frame.instance)
	if _next_walls != null:
		if _are_walls_described:
			_choose_level(_next_walls)
		elif _next_walls.content_hash != _level_content_hash:
			_forget_level()
		walls.take(_next_walls)
		_next_walls = null
	if not world.apply(frame, _now_ms()):
		_session.drop()
		# The full frame after the resume no longer counts as a change.
		if is_on_other_map:
			instance_changed.emit(instance)
		return
	if not is_connected_to_world():
		# A handler has ended the session, and the rest of the frame has added entities since.
		world.clear()
		return
	_walker.time_rate = world.clock.rate
	var has_other_obstacles := walls.take_obstacles(frame)
	if frame.self_value != null:
		if self_state == null:
			_walker.begin(frame.self_value.yaw)
		self_state = frame.self_value
		_height = self_state.y
		# Without a level's file, only a height tells it from a side view.
		is_3d = is_3d or (_loader != null and _loader.file == null and _height != 0.0)
		_walker.prediction.correct(self_state)
	elif (has_other_obstacles or _walker != walker) and walker.prediction.is_known:
		_walker.prediction.correct(self_state)
	if is_on_other_map:
		instance_changed.emit(instance)
	_announce_map()
	if not _has_entered and self_state != null and is_connected_to_world():
		_has_entered = true
		entered.emit()
	for near in frame.area_events:
		var where := to_scene(Vector2(near.x, near.z) * MarchlandEntity.QUANTUM_M)
		area_event.emit(near.kind, where, near.body)
		var height := near.y * MarchlandEntity.QUANTUM_M * units_per_metre
		area_event_3d.emit(near.kind, Vector3(where.x, height, where.y), near.body)
	for push in frame.pushes:
		event.emit(push.code, push.body)
	if frame.resync:
		resync.emit()


static func _now_ms() -> float:
	return Time.get_ticks_usec() / 1000.0


static func _error_of(code: int) -> Error:
	match code:
		MarchlandCode.OK:
			return OK
		MarchlandCode.BAD_TOKEN, MarchlandCode.BANNED:
			return ERR_UNAUTHORIZED
		MarchlandCode.BAD_NAME:
			return ERR_INVALID_PARAMETER
		MarchlandCode.NAME_TAKEN:
			return ERR_ALREADY_EXISTS
		MarchlandCode.UNAVAILABLE:
			return ERR_CANT_CONNECT
	return ERR_CONNECTION_ERROR
