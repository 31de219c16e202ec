extends EdgeSuite
## The addon under ordinary use of the engine: pausing, freeing nodes and changing scenes. The
## runner also requires that Godot logs no error.

signal never


## Steers in every frame, as most games do.
class Pilot:
	extends Node
	var client: MarchlandClient
	var uses_physics := false

	func _process(_delta: float) -> void:
		if not uses_physics:
			client.walk = Vector2.RIGHT

	func _physics_process(_delta: float) -> void:
		if uses_physics:
			client.walk = Vector2.RIGHT


## An autoload that steers, and does not call [code]super[/code].
class SteeringClient:
	extends MarchlandClient

	# A game of 0.2.0 may have this name, so the client must not declare it.
	var layers: Array[TileMapLayer] = []

	func _process(_delta: float) -> void:
		walk = Vector2.RIGHT


## A scene's script, with callbacks for the client.
class Screen:
	extends Node
	var gate: Signal
	var results: Array[int] = []

	func token() -> String:
		if not gate.is_null():
			await gate
		return "from the screen"

	func stand_still(from: Vector2, _way: Vector2) -> Vector2:
		return from

	func play(client: MarchlandClient) -> void:
		await client.act(1)
		results.append(get_tree().get_frame())


func _initialize() -> void:
	var tests: Array[Callable] = [
		_the_character_stops_when_its_steering_does,
		_steering_that_runs_during_a_pause_works,
		_a_direction_that_is_set_once_stays_until_a_pause,
		_a_key_that_is_down_is_forgotten_with_the_focus_or_the_scene,
		_a_trip_is_cancelled_but_not_by_an_idle_stick,
		_a_sign_in_announces_its_map,
		_an_isometric_placement_turns_directions,
		_the_time_scale_has_no_effect,
		_turning_on_the_spot_keeps_to_the_tick_rate,
		_the_client_works_outside_the_tree,
		_a_subclass_can_have_its_own_process,
		_awaits_return_when_the_client_is_freed,
		_a_scene_that_is_freed_with_its_client_is_not_resumed,
		_the_client_can_be_freed_from_its_own_callbacks,
		_the_owner_of_the_credentials_can_be_freed,
		_the_owner_of_the_movement_can_be_freed,
		_a_spawner_follows_its_client_property,
		_a_spawner_can_leave_the_tree_and_return,
		_a_still_node_is_placed_only_when_something_changes,
		_the_game_can_free_spawned_nodes_and_the_client,
		_a_second_sign_in_is_explained,
		_the_login_queue_does_not_time_out,
	]
	_run("engine", tests)


func _pilot(uses_physics := false) -> Pilot:
	var pilot := Pilot.new()
	pilot.client = _client
	pilot.uses_physics = uses_physics
	root.add_child(pilot)
	return pilot


## Acknowledges every input, so that the client never runs out of room for moves.
func _enter_and_acknowledge() -> void:
	await _enter()
	_edge.answer = func(_message: MarchlandMessages.ClientMessage) -> void:
		var numbers := _edge.input_numbers()
		_edge.send_frame(numbers[-1] if numbers else 0)


func _expect_walking(what: String) -> void:
	var sent := _edge.input_numbers().size()
	await _until(5.0, what, func() -> bool: return _edge.input_numbers().size() > sent + 3)


func _expect_standing(what: String) -> void:
	await _until(5.0, what, func() -> bool: return _client.walk == Vector2.ZERO)
	await _frames(4)
	var sent := _edge.input_numbers().size()
	await _frames(10)
	_check(_edge.input_numbers().size() == sent and _client.is_connected_to_world(), what)


func _the_character_stops_when_its_steering_does() -> void:
	await _enter_and_acknowledge()
	var stops: Dictionary[String, Callable] = {
		"paused": func(_node: Node) -> void: paused = true,
		"disabled": func(node: Node) -> void: node.process_mode = Node.PROCESS_MODE_DISABLED,
		"removed": func(node: Node) -> void: root.remove_child(node),
	}
	for uses_physics: bool in [false, true]:
		for how in stops:
			var pilot := _pilot(uses_physics)
			await _expect_walking("it walks before it is " + how)
			stops[how].call(pilot)
			await _expect_standing("it stops when its steering is " + how)
			pilot.free()
			paused = false


func _steering_that_runs_during_a_pause_works() -> void:
	await _enter_and_acknowledge()
	var pilot := _pilot()
	pilot.process_mode = Node.PROCESS_MODE_ALWAYS
	await _expect_walking("it walks")
	paused = true
	await _expect_walking("it walks during the pause")
	pilot.free()
	await _expect_standing("it stops when its steering is freed")
	_client.walk = Vector2.LEFT
	await _expect_walking("a direction that is set during the pause counts")
	paused = false


func _a_direction_that_is_set_once_stays_until_a_pause() -> void:
	await _enter_and_acknowledge()
	# As a touch joystick reports a finger that moves and then rests.
	for frame in 5:
		_client.walk = Vector2.from_angle(frame * 0.1)
		await process_frame
	root.propagate_notification(Node.NOTIFICATION_APPLICATION_FOCUS_OUT)
	await _frames(10)
	await _expect_walking("it keeps walking")
	paused = true
	await _expect_standing("it stops in a pause")
	paused = false


func _a_key_that_is_down_is_forgotten_with_the_focus_or_the_scene() -> void:
	await _enter_and_acknowledge()
	Input.action_press("ui_right")
	_client.walk = Vector2.RIGHT
	await _expect_walking("it walks")
	root.propagate_notification(Node.NOTIFICATION_APPLICATION_FOCUS_OUT)
	await _expect_standing("it stops without the focus")
	_client.walk = Vector2.RIGHT
	change_scene_to_packed(_scene())
	await _expect_standing("it stops in another scene")
	Input.action_release("ui_right")
	unload_current_scene()


func _in_town(frame: MarchlandMessages.FrameMessage) -> void:
	frame.full = true
	frame.instance = MarchlandMessages.InstanceMessage.new()
	frame.instance.serial = 3
	frame.instance.template = "town"


func _a_trip_is_cancelled_but_not_by_an_idle_stick() -> void:
	var ends: Dictionary[String, Callable] = {
		"steering": func() -> void: _client.walk = Vector2.UP,
		"another target": func() -> void: await _client.walk_to(Vector2.ZERO),
		"a pause": func() -> void: paused = true,
		"another map": _edge.send_frame.bind(0, _in_town),
		"leaving": _client.leave,
		"freeing": _client.queue_free,
	}
	for how in ends:
		_client.leave()
		await _enter()
		var outcomes: Array[int] = []
		(func() -> void: outcomes.append(await _client.walk_to(Vector2(900, 20)))).call()
		_client.walk = Vector2.ZERO
		await _expect_walking("it walks before " + how)
		ends[how].call()
		await _until(5.0, how, outcomes.has.bind(MarchlandTrip.Outcome.CANCELLED))
		paused = false


func _a_sign_in_announces_its_map() -> void:
	var maps: Array[String] = []
	_client.map_changed.connect(func(map: String) -> void: maps.append(map))
	await _enter()
	_edge.send_frame(0, _in_town)
	await _client.instance_changed
	await _frames(1)
	_client.leave()
	_check(maps == ["", "town", ""], "the maps are %s" % [maps])


func _an_isometric_placement_turns_directions() -> void:
	_client.placement = MarchlandPlacement.new()
	_client.placement.x_axis = Vector2(1, 0.5)
	_client.placement.y_axis = Vector2(-1, 0.5)
	await _enter()
	_check(_client.position == Vector2(-10, 15), "it is at %v" % _client.position)
	_client.walk = Vector2.RIGHT
	await _expect_walking("it walks")
	var way := _client.position - Vector2(-10, 15)
	_check(absf(way.angle()) < 0.001, "it walks by %v on the screen" % way)


func _the_time_scale_has_no_effect() -> void:
	await _enter_and_acknowledge()
	var overlay := MarchlandDebugOverlay.new()
	overlay.client = _client
	_client.add_child(overlay)
	for scale: float in [0.0, 100.0]:
		Engine.time_scale = scale
		overlay.text = ""
		var x := 11.0 if scale == 0.0 else 10.0
		_edge.answer = func(_message: MarchlandMessages.ClientMessage) -> void: pass
		_edge.send_frame(
			0, func(frame: MarchlandMessages.FrameMessage) -> void: frame.self_value.x = x
		)
		await _until(
			2.0, "a correction fades", func() -> bool: return absf(_client.position.x - x) < 0.01
		)
		await _until(2.0, "the overlay is updated", func() -> bool: return overlay.text != "")
	Engine.time_scale = 1.0


func _turning_on_the_spot_keeps_to_the_tick_rate() -> void:
	await _enter_and_acknowledge()
	var began := Time.get_ticks_msec()
	for frame in 30:
		_client.facing = frame * 0.1
		await process_frame
	_client.facing = PI
	await _until(2.0, "the last direction is sent", func() -> bool: return _last_yaw() == 128)
	var ticks := (Time.get_ticks_msec() - began) / 50.0
	var sent := _edge.input_numbers().size()
	_check(sent <= ticks + 1, "%d inputs in %d ticks" % [sent, ticks])


func _last_yaw() -> int:
	var yaw := 0
	for message in _edge.received:
		if message.commands != null and not message.commands.inputs.is_empty():
			yaw = message.commands.inputs[-1].move.yaw
	return yaw


func _the_client_works_outside_the_tree() -> void:
	root.remove_child(_client)
	var early := await _client.act(1)
	_check(early.reason().contains("not in the world"), early.reason())
	await _enter_and_acknowledge()
	_client.walk = Vector2.RIGHT
	await _expect_walking("it walks outside the tree")
	root.add_child(_client)
	_client.reparent(_edge)
	await _expect_walking("it walks below another parent")
	_client.process_mode = Node.PROCESS_MODE_DISABLED
	await _expect_walking("it walks while its node is disabled")
	_check(_edge.connections == 1, "all on one connection")


func _a_subclass_can_have_its_own_process() -> void:
	_client.free()
	_client = SteeringClient.new()
	_client.edges = [_edge.address]
	root.add_child(_client)
	await _enter_and_acknowledge()
	await _expect_walking("it walks")


func _awaits_return_when_the_client_is_freed() -> void:
	await _enter()
	var entering := MarchlandClient.new()
	var results := []
	(func() -> void: results.append((await _client.act(1)).is_unknown)).call()
	(func() -> void: results.append(await entering.enter(_wait_forever, "Bea") != OK)).call()
	_client.queue_free()
	entering.free()
	await _until(2.0, "both return", func() -> bool: return results == [true, true])
	await _frames(2)
	_check(not is_instance_valid(_client) and not is_instance_valid(entering), "both are gone")


func _wait_forever() -> String:
	await never
	return ""


func _a_scene_that_is_freed_with_its_client_is_not_resumed() -> void:
	await _enter()
	var screen := Screen.new()
	var results := screen.results
	root.add_child(screen)
	_client.reparent(screen)
	screen.play(_client)
	screen.queue_free()
	await _until(2.0, "the client is gone", func() -> bool: return not is_instance_valid(_client))
	_check(results.is_empty(), "the freed scene's code does not run")


func _the_client_can_be_freed_from_its_own_callbacks() -> void:
	await _enter()
	_client.free()
	await _frames(3)
	_check(not is_instance_valid(_client), "after an await")
	for signal_name: String in ["entered", "session_ended"]:
		var parent := Node.new()
		_client = MarchlandClient.new()
		_client.edges = [_edge.address]
		parent.add_child(_client)
		root.add_child(parent)
		var free_parent := func(_code := 0, _reason := "") -> void: parent.free()
		_client.connect(signal_name, free_parent)
		var result := await _client.enter(_token, "Ada")
		if result == OK:
			_client.leave()
		await _frames(3)
		_check(not is_instance_valid(_client), "in " + signal_name)


func _the_owner_of_the_credentials_can_be_freed() -> void:
	var screen := Screen.new()
	screen.gate = never
	screen.queue_free()
	_check(await _client.enter(screen.token, "Ada") == ERR_UNAUTHORIZED, "while it is awaited")
	_check(_client.trouble.contains("freed"), "the reason is given: " + _client.trouble)

	screen = Screen.new()
	_check(await _client.enter(screen.token, "Ada") == OK, "it enters")
	screen.free()
	_edge.refuse(MarchlandCode.BAD_RESUME, "")
	await _until(5.0, "it connects again", func() -> bool: return _edge.connections == 2)
	await _until(5.0, "it plays", _client.is_connected_to_world)
	_check(_edge.received[0].hello.sign_in.token == "from the screen", "with the last token")


func _the_owner_of_the_movement_can_be_freed() -> void:
	var screen := Screen.new()
	_client.movement = screen.stand_still
	await _enter()
	screen.free()
	_client.walk = Vector2.RIGHT
	await _until(2.0, "it is predicted to walk", func() -> bool: return _client.position.x > 10.5)


func _scene() -> PackedScene:
	var template := Node2D.new()
	var scene := PackedScene.new()
	scene.pack(template)
	template.free()
	return scene


## A spawner without a client, alone below a new parent. The client sees one entity.
func _spawner() -> MarchlandSpawner:
	await _enter()
	_edge.send_frame(0, _with_entity)
	await _until(2.0, "it is in view", func() -> bool: return _client.world.entities.size() == 1)
	var spawner := MarchlandSpawner.new()
	spawner.scenes = {4: _scene()}
	_edge.add_child(Node.new())
	_edge.get_child(0).add_child(spawner)
	return spawner


func _expect_spawned(count: int, what: String) -> void:
	await _frames(3)
	var found := _edge.find_children("*", "Node2D", true, false).size()
	_check(found == count, "%s: %d nodes instead of %d" % [what, found, count])


func _a_spawner_follows_its_client_property() -> void:
	var spawner := await _spawner()
	await _expect_spawned(0, "without a client")
	spawner.client = _client
	await _expect_spawned(1, "set late")
	var other := MarchlandClient.new()
	spawner.client = other
	await _expect_spawned(0, "changed")
	other.free()
	spawner.client = _client
	await _expect_spawned(1, "changed back")
	spawner.client = null
	await _expect_spawned(0, "cleared")


func _a_spawner_can_leave_the_tree_and_return() -> void:
	var spawner := await _spawner()
	var level := spawner.get_parent()
	spawner.client = _client
	await _expect_spawned(1, "at first")
	_edge.remove_child(level)
	_client.world.clear()
	_edge.send_frame(0, _with_entity)
	await _frames(5)
	_edge.add_child(level)
	await _expect_spawned(1, "back in the tree")
	spawner.reparent(_edge)
	await _expect_spawned(1, "below another parent")
	_check(level.get_child_count() == 0, "the node has moved along")
	spawner.free()
	await _expect_spawned(0, "freed")


func _a_still_node_is_placed_only_when_something_changes() -> void:
	var spawner := await _spawner()
	spawner.client = _client
	await _expect_spawned(1, "at first")
	var crop := MarchlandMessages.EnterMessage.new()
	crop.entity = 10
	crop.kind = 4
	crop.x = 64
	_edge.send_frame(0, func(frame: MarchlandMessages.FrameMessage) -> void: frame.still = [crop])
	await _until(2.0, "it is in view", func() -> bool: return 10 in _client.world.entities)
	var node: Node2D = spawner.node_of(_client.world.entities[10])
	node.position.y = 7.0
	await _frames(3)
	_check(node.position == Vector2(_client.units_per_metre, 7.0), "it is left alone")
	_client.units_per_metre = 5.0
	await _frames(3)
	_check(node.position == Vector2(5.0, 0.0), "it follows the client's scale")


func _the_game_can_free_spawned_nodes_and_the_client() -> void:
	var spawner := await _spawner()
	spawner.client = _client
	await _expect_spawned(1, "at first")
	var entity := _client.world.entities[9]
	spawner.node_of(entity).free()
	await _expect_spawned(0, "the node was freed")
	_check(spawner.node_of(entity) == null, "the entity has no node")
	_client.world.clear()
	_edge.send_frame(0, _with_entity)
	await _until(2.0, "it is in view", func() -> bool: return _client.world.entities.size() == 1)
	await _expect_spawned(1, "in view again")
	_client.free()
	await _expect_spawned(0, "the client was freed")


func _a_second_sign_in_is_explained() -> void:
	await _enter()
	_check(await _client.enter(_token, "Bea") == ERR_ALREADY_IN_USE, "it is refused")
	_check(_client.trouble.contains("already signed in"), "with a reason: " + _client.trouble)
	_check(_client.is_connected_to_world(), "the first session continues")
	_edge.refuse(MarchlandCode.SUPERSEDED, "")
	await _until(2.0, "the session ends", func() -> bool: return not _reasons.is_empty())
	_check(_client.trouble.contains("signed in from somewhere else"), _client.trouble)


func _the_login_queue_does_not_time_out() -> void:
	await _enter()
	_check(_edge.received[0].hello.can_wait, "the client offers to wait")
	_client.leave()
	var positions: Array[int] = []
	_edge.answer = func(_message: MarchlandMessages.ClientMessage) -> void: _edge.report_queue(59)
	_client.queued.connect(
		func(ahead: int, _wait_seconds: float) -> void:
			positions.append(ahead)
			if ahead > 0:
				# Each takes at least a frame, so that all take longer than the timeout.
				_edge.report_queue(ahead - 1)
			else:
				_edge.welcome(_edge.received[0])
	)
	_client.sign_in_timeout = 0.7
	await _enter()
	_check(positions.size() == 60 and _edge.connections == 2, "it waited on one connection")
