extends EdgeSuite
## How the client handles edges that fail, refuse it or send malformed messages.


func _initialize() -> void:
	var tests: Array[Callable] = [
		_a_refusal_arrives,
		_an_outdated_call_asks_for_an_update,
		_a_refused_token_comes_with_what_is_wrong_with_it,
		_a_refusal_that_is_lost_is_read_from_the_close,
		_a_lost_connection_is_resumed_with_what_was_not_applied,
		_rubbish_ends_the_connection_and_not_the_session,
		_a_lost_frame_ends_the_connection_and_not_the_session,
		_an_edge_that_the_world_named_takes_over,
		_an_edge_on_the_servers_machine_is_not_looked_for_here,
		_an_unknown_session_is_signed_in_anew,
		_a_game_that_loads_stays_connected,
		_a_silent_edge_is_left,
		_a_stopped_region_is_reported_until_its_next_frame,
		_a_change_of_map_replaces_the_view_and_the_walls,
		_nothing_happens_to_a_player_who_left,
		_entities_are_shown_where_they_are_and_look,
		_a_client_that_is_behind_walks_slower_until_the_world_has_caught_up,
		_many_actions_keep_to_the_servers_limits,
		_without_edges_it_says_so,
		_an_edge_that_nobody_serves_is_given_up,
	]
	_run("session", tests)


func _a_stopped_region_is_reported_until_its_next_frame() -> void:
	await _enter()
	var told := MarchlandMessages.ServerMessage.new()
	told.pong = MarchlandMessages.PongMessage.new()
	told.pong.stands_still_ms = 3000
	_edge.send(told)
	await _until(1.0, "the stall is reported", func() -> bool: return _client.stalled_ms == 3000)
	_edge.send_frame(0)
	await _until(1.0, "the stall has ended", func() -> bool: return _client.stalled_ms == 0)


func _a_change_of_map_replaces_the_view_and_the_walls() -> void:
	await _enter()
	await _move_to(1, "crypt", 4)
	var companion := _client.world.entities[9]
	_check(_client.walls.size.x == 4, "an instance has its walls")
	await _move_to(2, "crypt", -1)
	_check(_client.walls.size.x == 4, "which stay for another of its template")
	_check(_client.world.entities[9] != companion, "an entity that comes along enters again")
	await _move_to(3, "tower", 0)
	_check(_client.walls.size.x == 0, "walls of another map are not kept")
	var changes: Array = []
	_client.instance_changed.connect(changes.append)
	_client.leave()
	_check(changes == [null] and _client.instance == null, "the session's end leaves the instance")


## A negative [param width] sends no walls.
func _move_to(serial: int, template: String, width: int) -> void:
	var told := MarchlandMessages.ServerMessage.new()
	told.walls = MarchlandMessages.WallsMessage.new()
	told.walls.width = width
	told.walls.height = 1
	told.walls.tile_m = 50.0
	told.walls.columns = 1
	told.walls.rows = 1
	told.walls.solid = PackedByteArray([0]).compress(FileAccess.COMPRESSION_DEFLATE)
	if width >= 0:
		_edge.send(told)
	var inside := func(frame: MarchlandMessages.FrameMessage) -> void:
		_with_entity(frame)
		frame.instance = MarchlandMessages.InstanceMessage.new()
		frame.instance.serial = serial
		frame.instance.template = template
	_edge.send_frame(0, inside)
	await _client.instance_changed


func _a_refusal_arrives() -> void:
	_edge.answer = func(_message: MarchlandMessages.ClientMessage) -> void:
		_edge.refuse(MarchlandCode.NAME_TAKEN, "this name is taken")
	_check(await _client.enter(_token, "Ada") == ERR_ALREADY_EXISTS, "the name is taken")
	_check(_endings == [MarchlandCode.NAME_TAKEN], "the code is told: %s" % [_endings])
	_check(_reasons == ["this name is taken"], "the reason is told: %s" % [_reasons])


func _an_outdated_call_asks_for_an_update() -> void:
	await _enter()
	var updates: Array[bool] = []
	_client.update_required.connect(updates.append.bind(true))
	var last := MarchlandReply.new()
	_client.act(1)
	_client.act(2, PackedByteArray(), last)
	await _until(1.0, "both arrive", func() -> bool: return _edge.input_numbers() == [1, 2])
	_edge.send_frame(2, _with_an_outdated_reply)
	await _until(1.0, "the other call succeeds", func() -> bool: return last.is_ok())
	_check(updates.size() == 1 and _endings.is_empty(), "it asks once, and the session goes on")


func _with_an_outdated_reply(frame: MarchlandMessages.FrameMessage) -> void:
	_with_replies(frame, [[1, 1], [2, 2]])
	frame.replies[0].code = MarchlandCode.OUTDATED


func _a_refused_token_comes_with_what_is_wrong_with_it() -> void:
	_edge.answer = func(_message: MarchlandMessages.ClientMessage) -> void:
		_edge.refuse(MarchlandCode.BAD_TOKEN, "it expired", MarchlandCode.TOKEN_EXPIRED)
	_check(await _client.enter(_token, "Ada") == ERR_UNAUTHORIZED, "the token is refused")
	_check(_endings == [MarchlandCode.BAD_TOKEN], "the code is told: %s" % [_endings])
	var trouble := _client.token_trouble
	_check(trouble == MarchlandCode.TOKEN_EXPIRED, "what is wrong is told: %d" % trouble)


func _a_refusal_that_is_lost_is_read_from_the_close() -> void:
	_edge.answer = func(_message: MarchlandMessages.ClientMessage) -> void:
		_edge.close(4000 + MarchlandCode.BAD_NAME)
	_check(await _client.enter(_token, "Ada") == ERR_INVALID_PARAMETER, "the name is bad")
	_check(_reasons == [MarchlandCode.meaning(MarchlandCode.BAD_NAME)], "%s" % [_reasons])


func _a_lost_connection_is_resumed_with_what_was_not_applied() -> void:
	await _enter()
	var replies: Array[MarchlandReply] = []
	for i in 3:
		var reply := MarchlandReply.new()
		replies.append(reply)
		_client.act(i + 1, PackedByteArray(), reply)
	await _until(
		1.0, "three actions arrive", func() -> bool: return _edge.input_numbers() == [1, 2, 3]
	)
	_edge.send_frame(1, _with_replies.bind([[1, 1]]))
	await _until(1.0, "the first is answered", func() -> bool: return replies[0].is_ok())
	_edge.close(1001)
	await _until(2.0, "the client resumes", func() -> bool: return _edge.connections == 2)
	await _until(
		1.0, "the others come again", func() -> bool: return _edge.input_numbers() == [2, 3]
	)
	var resume := _edge.received[0].hello.resume
	_check(resume.attach_number == 2 and resume.last_reply_seq == 1, "it says what it has")
	# The first answer comes again, and counts once.
	_edge.send_frame(3, _with_replies.bind([[1, 1], [2, 2], [3, 3]]))
	await _until(1.0, "the others are answered", func() -> bool: return replies[2].is_ok())
	_check(_losses == 1 and _tokens == 1 and _endings.is_empty(), "nobody signed in anew")


func _with_replies(frame: MarchlandMessages.FrameMessage, numbers: Array) -> void:
	for pair: Array in numbers:
		var reply := MarchlandMessages.ReplyMessage.new()
		reply.reply_seq = pair[0]
		reply.command_seq = pair[1]
		frame.replies.append(reply)


func _rubbish_ends_the_connection_and_not_the_session() -> void:
	await _enter()
	_edge.send_bytes(PackedByteArray([0xFF, 0xFF, 0xFF]))
	await _until(2.0, "the client resumes", func() -> bool: return _edge.connections == 2)
	await _until(1.0, "it plays", _client.is_connected_to_world)
	_edge.send_frame(0, _with_motion.bind(PackedByteArray([9, 1, 0])))
	await _until(2.0, "it resumes again", func() -> bool: return _edge.connections == 3)
	_check(_tokens == 1 and _endings.is_empty(), "nobody signed in anew")


func _a_lost_frame_ends_the_connection_and_not_the_session() -> void:
	await _enter()
	for number: int in [1, 2, 4]:
		_edge.send_frame(0, _with_number.bind(number))
	await _until(2.0, "the client resumes", func() -> bool: return _edge.connections == 2)
	await _until(1.0, "it plays", _client.is_connected_to_world)
	_edge.send_frame(0, _with_number.bind(1))
	await create_timer(0.2).timeout
	_check(_edge.connections == 2 and _tokens == 1, "each connection counts from 1")


func _with_number(frame: MarchlandMessages.FrameMessage, number: int) -> void:
	frame.frame_seq = number


func _an_edge_that_the_world_named_takes_over() -> void:
	var other := ScriptedEdge.new()
	root.add_child(other)
	_edge.told_edges = [_edge.address, other.address]
	await _enter()
	_edge.stop()
	_edge.close(1001)
	await _until(5.0, "the client finds it", func() -> bool: return other.connections == 1)
	await _until(1.0, "it plays there", _client.is_connected_to_world)
	_check(_tokens == 1 and _client.edges.size() == 1, "what the game gave is as it was")
	other.queue_free()


func _an_edge_on_the_servers_machine_is_not_looked_for_here() -> void:
	var told: Array[String] = [
		"ws://127.0.0.1:7302", "wss://localhost:7303/x", "ws://[::1]:1", "ws://play.example:7304"
	]
	var read: Array[String] = []
	for address in told:
		read.append(MarchlandEdges.from_here(address, "wss://10.0.0.9:7301"))
	var expected: Array[String] = [
		"ws://10.0.0.9:7302", "wss://10.0.0.9:7303/x", "ws://10.0.0.9:1", "ws://play.example:7304"
	]
	_check(read == expected, "%s" % [read])


func _with_motion(frame: MarchlandMessages.FrameMessage, motion: PackedByteArray) -> void:
	frame.motion = motion


func _an_unknown_session_is_signed_in_anew() -> void:
	await _enter()
	var reply := MarchlandReply.new()
	_client.act(1, PackedByteArray(), reply)
	_edge.answer = func(message: MarchlandMessages.ClientMessage) -> void:
		if message.hello != null and message.hello.resume != null:
			_edge.refuse(MarchlandCode.BAD_RESUME, "")
		else:
			_edge.welcome(message)
	_edge.close(1001)
	await _until(3.0, "another token is asked for", func() -> bool: return _tokens == 2)
	await _until(2.0, "it plays", _client.is_connected_to_world)
	_check(reply.is_complete and reply.is_unknown, "nobody knows what became of the action")
	_check(_edge.received[0].hello.sign_in.token == "token 2", "it signs in with the new token")


func _a_game_that_loads_stays_connected() -> void:
	await _enter()
	for i in 3:
		OS.delay_msec(3000)
		await process_frame
		await process_frame
	await create_timer(0.2).timeout
	_check(_losses == 0 and _edge.connections == 1, "the connection is still there")


func _a_silent_edge_is_left() -> void:
	var other := ScriptedEdge.new()
	root.add_child(other)
	await _enter()
	_client.edges.append(other.address)
	_edge.answer = func(_message: MarchlandMessages.ClientMessage) -> void: pass
	await _until(
		4.0, "the client goes to the other edge", func() -> bool: return other.connections == 1
	)
	await _until(1.0, "it plays there", _client.is_connected_to_world)
	other.queue_free()


func _nothing_happens_to_a_player_who_left() -> void:
	await _enter()
	_check(_edge.received[0].hello.client_name != "", "the server is told which client this is")
	var events: Array[int] = []
	_client.event.connect(
		func(code: int, _body: PackedByteArray) -> void:
			events.append(code)
			_client.leave()
	)
	_edge.send_frame(0, _with_replies.bind([[1, 0], [2, 0]]))
	await _until(1.0, "the player leaves", func() -> bool: return not _endings.is_empty())
	_check(events.size() == 1, "one event is told, and not %d" % events.size())


func _entities_are_shown_where_they_are_and_look() -> void:
	for template: Node in [Node2D.new(), Node3D.new()]:
		var scene := PackedScene.new()
		scene.pack(template)
		var spawner := MarchlandSpawner.new()
		spawner.client = _client
		spawner.scenes = {4: scene}
		root.add_child(spawner)
		if not _client.is_in_session():
			await _enter()
		_edge.send_frame(0, _with_entity)
		await _until(
			1.0, "it is in view", func() -> bool: return _client.world.entities.size() == 1
		)
		await process_frame
		await process_frame
		var node := spawner.node_of(_client.world.entities[9])
		if node is Node2D:
			var flat: Node2D = node
			_check(flat.position == Vector2(2, 3), "in 2D it is at %v" % flat.position)
			_check(flat.transform.x.is_equal_approx(Vector2.DOWN), "and looks south")
		else:
			var solid: Node3D = node
			_check(solid.position == Vector3(2, 1, 3), "in 3D it is at %v" % solid.position)
			# Godot's models look to -Z; south is +Z.
			var ahead := -solid.basis.z
			_check(ahead.is_equal_approx(Vector3.BACK), "and looks south, not to %v" % ahead)
		await _a_spawner_that_comes_later_shows_it_too(scene)
		_client.world.clear()
		await _until(1.0, "its node goes", func() -> bool: return not is_instance_valid(node))
		spawner.queue_free()
		template.free()


func _a_spawner_that_comes_later_shows_it_too(scene: PackedScene) -> void:
	var late := MarchlandSpawner.new()
	late.client = _client
	late.scenes = {4: scene}
	var parent := Node.new()
	parent.add_child(late)
	root.add_child(parent)
	await process_frame
	await process_frame
	var node := late.node_of(_client.world.entities[9])
	_check(node != null and node.is_inside_tree(), "a spawner that comes later shows it too")
	parent.queue_free()


func _a_client_that_is_behind_walks_slower_until_the_world_has_caught_up() -> void:
	await _enter()
	_client.walk = Vector2.RIGHT
	var normal := await _walked_in_a_second(0)
	var behind := await _walked_in_a_second(10)
	_check(absi(normal - 1000) < 80, "a second of walking takes a second: %d ms" % normal)
	_check(behind < normal * 0.92, "less with ten moves that wait: %d ms" % behind)
	_check(behind > normal * 0.75, "but not much less: %d ms" % behind)


## Movement that arrives within a second, in a world that is so many moves behind.
func _walked_in_a_second(moves_behind: int) -> int:
	var walked: Array[int] = [0]
	_edge.answer = func(message: MarchlandMessages.ClientMessage) -> void:
		if message.commands == null or message.commands.inputs.is_empty():
			return
		for input in message.commands.inputs:
			walked[0] += input.duration_ms
		var newest := message.commands.inputs[-1].seq
		_edge.send_frame(newest, _with_moves_used.bind(newest - moves_behind))
	# Until the client knows how things are.
	await create_timer(0.7).timeout
	walked[0] = 0
	var began := Time.get_ticks_msec()
	await create_timer(2.0).timeout
	return walked[0] * 1000 / (Time.get_ticks_msec() - began)


func _with_moves_used(frame: MarchlandMessages.FrameMessage, move_seq: int) -> void:
	frame.self_value.move_seq = maxi(move_seq, 0)


func _many_actions_keep_to_the_servers_limits() -> void:
	await _enter()
	var refused := 0
	for i in 200:
		var reply := MarchlandReply.new()
		_client.act(1, PackedByteArray(), reply)
		refused += int(reply.is_complete and reply.code == MarchlandCode.TOO_MANY)
		await process_frame
	_check(refused == 72, "128 are on their way, and 72 refused: %d" % refused)
	await create_timer(1.0).timeout
	_check(_edge.input_numbers().size() == 128, "128 arrive: %d" % _edge.input_numbers().size())
	var large := PackedByteArray()
	large.resize(1025)
	_edge.send_frame(128)
	await create_timer(0.2).timeout
	var reply := await _client.act(1, large)
	_check(reply.code == MarchlandCode.TOO_LARGE, "a body that is too large is refused")


func _without_edges_it_says_so() -> void:
	_client.edges.clear()
	_check(await _client.enter("token", "Ada") == ERR_CANT_CONNECT, "there is no edge")
	_check(
		_reasons.size() == 1 and _reasons[0].contains("edges"), "and it says so: %s" % [_reasons]
	)
	_check(await _client.enter("", "Ada") == ERR_UNAUTHORIZED, "there is no token")


func _an_edge_that_nobody_serves_is_given_up() -> void:
	_edge.stop()
	_client.edges = [_edge.address, "ws://127.0.0.1:99999999"]
	_client.sign_in_timeout = 1.0
	_check(await _client.enter("token", "Ada") == ERR_CANT_CONNECT, "there is no edge")
	_check(_endings == [MarchlandCode.UNAVAILABLE], "%s" % [_endings])
