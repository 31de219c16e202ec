extends EdgeSuite
## How the client obtains levels and changes between them, against a scripted edge.

const START := Vector3(10, 2, -3)

var _level := TestLevel.pack()
var _side := TestLevel.pack(TestLevel.payload(true))
var _mismatches: Array[String] = []


func _initialize() -> void:
	var tests: Array[Callable] = [
		_damaged_files_are_refused,
		_jumps_and_doors_are_predicted,
		_maps_change_between_all_kinds,
		_entities_and_events_have_heights,
		_a_vector_has_its_height_last,
		_another_version_is_reported,
		_a_large_level_is_downloaded,
		_each_patch_is_announced_once,
	]
	_run("level client", tests)


func _begin() -> void:
	await super()
	_mismatches.clear()
	_client.level_mismatch.connect(func(id: String) -> void: _mismatches.append(id))
	_client.placement = MarchlandPlacement.new()
	_client.placement.units_per_metre = 16.0
	_client.placement.origin = Vector2(100, 100)
	await _enter()


## Without a level, the map is open ground.
func _send_map(level: MarchlandLevel, has_file := true, serial := 0, content_hash := 0) -> void:
	var told := MarchlandMessages.ServerMessage.new()
	told.walls = MarchlandMessages.WallsMessage.new()
	told.walls.content_hash = content_hash
	if level != null:
		told.walls.level_id = level.id()
		told.walls.level = level.file if has_file else PackedByteArray()
	else:
		for field: String in ["width", "height", "columns", "rows"]:
			told.walls.set(field, 1)
		told.walls.tile_m = 100.0
		told.walls.solid = PackedByteArray([0]).compress(FileAccess.COMPRESSION_DEFLATE)
	_edge.send(told)
	var frame := _frame()
	frame.full = true
	frame.self_value = MarchlandMessages.SelfStateMessage.new()
	frame.self_value.x = START.x
	frame.self_value.y = START.y if level != null and level != _side else 0.0
	frame.self_value.z = START.z
	if serial > 0:
		frame.instance = MarchlandMessages.InstanceMessage.new()
		frame.instance.serial = serial
	await _send(frame)


func _frame() -> MarchlandMessages.FrameMessage:
	var frame := MarchlandMessages.FrameMessage.new()
	frame.server_ms = int(Time.get_unix_time_from_system() * 1000.0)
	return frame


func _send(frame: MarchlandMessages.FrameMessage) -> void:
	var told := MarchlandMessages.ServerMessage.new()
	var frames := _client.world.frames
	told.frame = frame
	_edge.send(told)
	await _until(5.0, "the frame arrives", func() -> bool: return _client.world.frames > frames)


func _is_predicted() -> bool:
	return _client._level_walker.in_level.step != null


func _check_refusal(file: PackedByteArray, words: String) -> void:
	var trouble := TestLevel.read(file).trouble
	_check(words in trouble, '"%s" is not about "%s"' % [trouble, words])


func _damaged_files_are_refused() -> void:
	var file := _level.file.duplicate()
	_check_refusal(file.slice(0, 4) + file.slice(5), "line ends")
	_check_refusal(file.slice(0, -20), "cut short")
	file[-1] ^= 1
	# Godot logs the wrong checksum.
	Engine.print_error_messages = false
	var trouble := TestLevel.read(file).trouble
	Engine.print_error_messages = true
	_check("cannot be decompressed" in trouble, "a wrong checksum: " + trouble)
	file[8] = 3
	_check_refusal(file, "newer addon")
	var size := TestLevel.payload().size()
	var damages: Dictionary[int, String] = {
		0: "a setting",
		TestLevel.VERTICES_AT: "a list",
		TestLevel.VERTICES_AT + 4: "a triangle",
		size - 14: "a triangle",
		size - 6: "a list",
	}
	for at in damages:
		var payload := TestLevel.payload()
		payload.encode_s32(at, -1)
		_check_refusal(TestLevel.pack(payload).file, damages[at])


func _jumps_and_doors_are_predicted() -> void:
	await _send_map(_level)
	var door := MarchlandMessages.ObstacleMessage.new()
	door.x = 12 * 64
	door.half_x = 64
	door.half_z = 640
	door.y = 2 * 64
	door.height = 4 * 64
	var frame := _frame()
	frame.obstacles = MarchlandMessages.ObstaclesMessage.new()
	frame.obstacles.boxes.append(door)
	await _send(frame)
	_client.walk = Vector2.RIGHT
	_client.jump()
	await _until(5.0, "it jumps", func() -> bool: return _client.is_airborne)
	await _client.landed
	_client.stop_walking()
	_check(absf(_client.position_3d.x - 10.6) < 0.01, "it lands at %v" % _client.position_3d)
	door.y = 9 * 64
	await _send(frame)
	await _until(5.0, "it passes below", func() -> bool: return _client.position_3d.x > 13.9)


func _maps_change_between_all_kinds() -> void:
	var serial := 0
	for level: MarchlandLevel in [_level, _side, null, _side, _level, null]:
		serial = (serial + 1) % 6
		await _send_map(level, true, serial)
		var at := START if level == _level else Vector3(260, 0, 52)
		_check(_client.position_3d == at, "map %d: it is at %v" % [serial, _client.position_3d])
		_check(_client.is_3d == (level == _level), "map %d: is_3d" % serial)
		_check(_client.is_side_view == (level == _side), "map %d: is_side_view" % serial)
		_check(_client.walls.size.x == int(level == null), "map %d: the tiles" % serial)
	_client._walker.prediction.walk(1, Vector2.RIGHT, 110)
	await _send_map(_level, true, 1)
	_check(is_equal_approx(_client.position.x, 10.55), "a pending move runs on the next map")
	_check(_mismatches.is_empty(), "a game needs no copy of a small level")


func _entities_and_events_have_heights() -> void:
	await _send_map(_level)
	var spawner := MarchlandSpawner.new()
	var model := Node3D.new()
	spawner.scenes[4] = PackedScene.new()
	spawner.scenes[4].pack(model)
	model.free()
	spawner.client = _client
	_client.add_child(spawner)
	var heard := []
	_client.area_event_3d.connect(func(_kind, where, _body) -> void: heard.append(where))
	var frame := _frame()
	_with_entity(frame)
	frame.area_events.append(MarchlandMessages.AreaEventMessage.new())
	frame.area_events[0].x = -64
	frame.area_events[0].y = 320
	await _send(frame)
	await _frames(2)
	_check(heard == [Vector3(-1, 5, 0)], "the event is at %s" % [heard])
	var entity := _client.world.entities[9]
	var node := spawner.node_of(entity) as Node3D
	_check(node.position == Vector3(2, 1, 3), "the node is at %v" % node.position)
	_check(node.basis.z.is_equal_approx(Vector3.FORWARD), "it faces south")
	var climber := MarchlandEntity.new()
	climber.move(Vector3i(0, 32, 0), 0, 100.0, 150.0)
	climber.advance(125.0)
	_check(climber.position_3d.y == 0.25, "a height is interpolated")


func _a_vector_has_its_height_last() -> void:
	var writer := MarchlandWriter.new()
	writer.write_vector3(START)
	writer.write_vector2(Vector2(4, 5))
	var reader := MarchlandReader.new(writer.bytes)
	_check(reader.read_vector3() == START, "a Vec3 is read back")
	_check(reader.read_vector3() == Vector3(4, 0, 5), "a Vec2 lies on the ground")


func _another_version_is_reported() -> void:
	var small := TestLevel.pack(TestLevel.payload() + " ".to_ascii_buffer())
	var large := TestLevel.pack(TestLevel.payload() + "  ".to_ascii_buffer())
	_client.levels = [_level]
	await _send_map(_side)
	await _send_map(_level, false)
	await _until(5.0, "the game's copy is used", _is_predicted)
	await _send_map(small)
	await _send_map(small)
	await _until(5.0, "the server's copy is used", _is_predicted)
	await _send_map(large, false)
	_check(not _is_predicted() and _client.is_3d, "it follows the server")
	_check(_mismatches == [small.id(), large.id()], "%s were reported" % [_mismatches])


func _a_large_level_is_downloaded() -> void:
	var server := TCPServer.new()
	server.listen(0, "127.0.0.1")
	_client.level_url = "http://127.0.0.1:%d/play/level" % server.get_local_port()
	# The second answer is the wrong file.
	for level: MarchlandLevel in [_side, _level]:
		await _send_map(level, false)
		await _until(5.0, "it connects", server.is_connection_available)
		var peer := server.take_connection()
		await _until(5.0, "it asks", func() -> bool: return peer.get_available_bytes() > 0)
		var request := peer.get_string(peer.get_available_bytes())
		_check(request.begins_with("GET /play/level/%s " % level.id()), request)
		var header := "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % _side.file.size()
		peer.put_data(header.to_ascii_buffer() + _side.file)
		await _until(5.0, "it loads", func() -> bool: return not _client._is_loading)
		_check(_is_predicted() == (level == _side), "only the right file is used")
	_check(_mismatches == [_level.id()], "%s were reported" % [_mismatches])


func _each_patch_is_announced_once() -> void:
	var seen: Array[int] = []
	_client.content_changed.connect(func() -> void: seen.append(_client.walls.content_hash))
	for content_hash: int in [7, 7, 8, 8, 7]:
		await _send_map(null, true, 0, content_hash)
	_check(seen == [8, 7], "the client announced the contents %s" % [seen])
