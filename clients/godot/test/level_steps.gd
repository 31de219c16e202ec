extends SceneTree
## Repeats steps that the server has recorded: [code]godot --headless --path . -s
## test/level_steps.gd -- A.level A.steps [B.level B.steps ...][/code].


func _initialize() -> void:
	var paths := OS.get_cmdline_user_args()
	var is_ok := not paths.is_empty() and paths.size() % 2 == 0
	for i in range(0, paths.size() - 1, 2):
		var level := _load(paths[i])
		is_ok = not level.trouble and _repeat(MarchlandLevelStep.of(level), paths[i + 1]) and is_ok
	print("level steps: %s" % ("ok" if is_ok else "failed"))
	quit(0 if is_ok else 1)


func _load(path: String) -> MarchlandLevelFile:
	var level := MarchlandLevelFile.new(FileAccess.get_file_as_bytes(path))
	var began_ms := Time.get_ticks_msec()
	var longest_ms := 0
	var is_done := false
	while not is_done:
		var slice_ms := Time.get_ticks_msec()
		is_done = level.run(MarchlandLevelLoader.SLICE_US)
		longest_ms = maxi(longest_ms, Time.get_ticks_msec() - slice_ms)
	var figures := [level.index.corners.size() / 3.0, Time.get_ticks_msec() - began_ms, longest_ms]
	var summary := "%d triangles, loaded in %d ms, at most %d ms in a frame" % figures
	print("%s: %s" % [path.get_file(), level.trouble if level.trouble else summary])
	return level


func _repeat(step: MarchlandLevelStep, path: String) -> bool:
	var v := FileAccess.get_file_as_bytes(path).to_float32_array()
	var first := 1 + 6 * int(v[0])
	step.set_blocks(_blocks(v.slice(1, first)))
	var count := 0
	var wrong := 0
	var began_us := Time.get_ticks_usec()
	for i in range(first, v.size(), 15):
		var direction := Vector2(v[i + 5], v[i + 6])
		var buttons := int(v[i + 9]) * MarchlandInputs.JUMP
		var state := maxi(int(v[i + 4]) - 1, 0)
		var from := step.level.jumps.before(_pose(v, i), state, buttons)
		var pose := step.run(from, direction, v[i + 7], int(v[i + 8]), int(v[i + 9]) & 1)
		state = step.level.jumps.after(from, pose, state, buttons, int(v[i + 8]))
		count += 1
		if pose != _pose(v, i + 10) or state != maxi(int(v[i + 14]) - 1, 0):
			wrong += 1
			if wrong <= 5:
				print("FAILED  step %d, %s, gives %s" % [count, v.slice(i, i + 15), pose])
	var step_us := float(Time.get_ticks_usec() - began_us) / count
	print("%s: %d of %d steps differ, %.0f µs each" % [path.get_file(), wrong, count, step_us])
	return count > 0 and wrong == 0


func _blocks(values: PackedFloat32Array) -> Array[AABB]:
	var fields: Array[String] = ["x", "z", "half_x", "half_z", "y", "height"]
	var frame := MarchlandMessages.FrameMessage.new()
	frame.obstacles = MarchlandMessages.ObstaclesMessage.new()
	for i in values.size():
		if i % 6 == 0:
			frame.obstacles.boxes.append(MarchlandMessages.ObstacleMessage.new())
		frame.obstacles.boxes[-1].set(fields[i % 6], int(values[i]))
	var walls := MarchlandWalls.new()
	walls.take_obstacles(frame)
	return walls.blocks


func _pose(v: PackedFloat32Array, i: int) -> Vector4:
	return Vector4(v[i], v[i + 1], v[i + 2], v[i + 3] if v[i + 4] else MarchlandLevelStep.GROUNDED)
