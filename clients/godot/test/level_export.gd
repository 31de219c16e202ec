extends SceneTree
## Checks the export of 3D scenes without a server.

const FILE := "user://checked.level"

var _failures := 0
var _scene: Node3D
var _ground: Node3D
var _spawn: Node3D


func _tests() -> Array[Callable]:
	return [
		_the_file_has_the_documented_layout,
		_solids_keep_their_volume_when_mirrored,
		_only_closed_meshes_are_solids,
		_surfaces_are_where_godots_physics_has_them,
		_height_maps_stay_grids_unless_rotated,
		_areas_and_doors_become_prisms,
		_markers_keep_their_ids,
		_omissions_are_reported,
		_likely_mistakes_are_reported,
		_players_start_on_a_floor,
		_bad_settings_are_refused,
		_limits_name_the_node,
		_a_folder_mixes_2d_and_3d,
	]


func _initialize() -> void:
	for test in _tests():
		_scene = Node3D.new()
		_scene.name = "Level"
		_ground = _body("Ground", _box(Vector3(20, 1, 20)), Vector3(0, -0.5, 0))
		_spawn = _add(Marker3D.new(), "Spawn", Vector3(8, 1, 8))
		await test.call()
		_scene.free()
	print("level export: %s" % ("failed" if _failures > 0 else "ok"))
	quit(1 if _failures > 0 else 0)


func _check(condition: bool, what: Variant) -> void:
	if not condition:
		_failures += 1
		print("FAILED  ", what)


func _add(node: Node3D, name: String, at := Vector3.ZERO, parent: Node = _scene) -> Node3D:
	node.name = name
	node.position = at
	parent.add_child(node)
	node.owner = _scene
	return node


func _body(name: String, shape: Shape3D, at := Vector3.ZERO, body: Node3D = null) -> Node3D:
	body = _add(body if body else StaticBody3D.new(), name, at)
	_add(CollisionShape3D.new(), "Shape", Vector3.ZERO, body).set("shape", shape)
	return body


func _box(size := Vector3.ONE) -> BoxShape3D:
	var box := BoxShape3D.new()
	box.size = size
	return box


func _wedge() -> ConvexPolygonShape3D:
	var wedge := ConvexPolygonShape3D.new()
	wedge.points = [Vector3.ZERO, Vector3.ONE / 9, Vector3(3, 0, 0), Vector3.UP, Vector3(0, 0, 2)]
	return wedge


func _mesh(corners: PackedVector3Array) -> ConcavePolygonShape3D:
	var mesh := ConcavePolygonShape3D.new()
	mesh.set_faces(corners)
	return mesh


func _heights(columns: int, rows: int, values := PackedFloat32Array()) -> HeightMapShape3D:
	var map := HeightMapShape3D.new()
	map.map_width = columns
	map.map_depth = rows
	if values:
		map.map_data = values
	return map


func _export(text := "Exported") -> MarchlandStage:
	var result := MarchlandMapExport.save(_scene, FILE)
	_check(result.error == OK and text in result.message, [text, result.message])
	return result.contents


func _expect_refusal(cause: String, path := "user://refused.level") -> void:
	DirAccess.remove_absolute(path)
	var result := MarchlandMapExport.save(_scene, path)
	_check(result.error != OK and cause in result.message, [cause, result.message])
	_check(not FileAccess.file_exists(path), "nothing is written despite: " + cause)


func _payload() -> PackedByteArray:
	_export()
	var file := FileAccess.get_file_as_bytes(FILE)
	return file.slice(24).decompress(file.decode_u32(20), FileAccess.COMPRESSION_DEFLATE)


## Only for a scene whose geometry is one box.
func _objects() -> Array:
	return JSON.parse_string(_payload().slice(336).get_string_from_utf8())


## Of all solids but the ground. It is negative if they are inside out.
func _volume() -> float:
	var corners := _export().solids
	var volume := 0.0
	for at in range(36, corners.size(), 3):
		volume += corners[at].dot(corners[at + 2].cross(corners[at + 1])) / 6.0
	return volume


func _the_file_has_the_documented_layout() -> void:
	_scene.set_meta("jump_height", 2.5)
	_scene.set_meta("max_slope", 45 - rad_to_deg(0.01))
	_scene.set_meta("min_jump_height", 0.1)
	_scene.set_meta("air_jumps", 1)
	_scene.set_meta("coyote_time", 0.12)
	var payload := _payload()
	var numbers := payload.slice(0, 48).to_float32_array()
	var expected := [0.3, 1.75, 0.5, 1, 20, 10, -64, -21, -64, 64, 511, 64]
	_check(numbers == PackedFloat32Array(expected), numbers)
	var jumps := (
		Array(payload.slice(52, 60).to_float32_array())
		+ Array(payload.slice(60, 76).to_int32_array())
	)
	_check(jumps == [2.0, 10.0, 1, 120, 100, 1], jumps)
	_check(payload.decode_u32(76) == 8 and payload.decode_u32(176) == 12, "a welded box")
	var first := MarchlandMapExport.save(_scene, FILE).level
	_check(first.file == MarchlandMapExport.save(_scene, FILE).level.file, "the same bytes")
	_spawn.position.x = 7
	_check(first.id() != MarchlandMapExport.save(_scene, FILE).level.id(), "an edit changes the id")


func _solids_keep_their_volume_when_mirrored() -> void:
	var volumes := {
		_box(Vector3(1, 2, 3)): 6.0,
		SphereShape3D.new(): PI / 6.0,
		CapsuleShape3D.new(): PI / 6.0 + PI / 4.0,
		CylinderShape3D.new(): PI / 2.0,
		_wedge(): 1.0,
		_mesh(BoxMesh.new().get_faces()): 1.0,
	}
	for shape: Shape3D in volumes:
		var body := _body("Solid", shape, Vector3(1, 2, 3))
		for x: float in [1.0, -2.0]:
			body.scale.x = x
			var share: float = _volume() / volumes[shape] / absf(x)
			_check(share > 0.93 and share < 1.001, [shape, x, share])
			_check(MarchlandTriangles.new(_mesh(_export().solids)).is_solid, [shape, "is closed"])
		body.free()
	var block := _add(CSGBox3D.new(), "Block")
	block.set("use_collision", true)
	_add(CSGBox3D.new(), "Notch", Vector3.ONE / 2, block).set("operation", 2)
	_check(is_equal_approx(_volume(), 0.875), ["CSG", _volume()])


func _only_closed_meshes_are_solids() -> void:
	var cube := BoxMesh.new().get_faces()
	var inverted := cube.duplicate()
	inverted.reverse()
	var two_sided := _mesh(cube)
	two_sided.backface_collision = true
	for shape: Shape3D in [_mesh(cube.slice(3)), _mesh(inverted), two_sided, _mesh(cube + cube)]:
		_body("Mesh", shape)
	_check(_export().surfaces.size() == 33 + 36 + 36, "three are surfaces")
	_check(is_equal_approx(_volume(), 2.0), "duplicates stay")


func _surfaces_are_where_godots_physics_has_them() -> void:
	var grid: GridMap = _add(GridMap.new(), "Grid", Vector3(-8, 1, -8))
	grid.mesh_library = MeshLibrary.new()
	grid.mesh_library.create_item(0)
	grid.mesh_library.set_item_shapes(0, [_wedge(), Transform3D(Basis(), Vector3(0.2, 0.4, 0))])
	grid.cell_scale = 0.75
	for x in 8:
		grid.set_cell_item(Vector3i(x, 0, 0), 0, 3 * x)
	var bumps := _heights(3, 2, [0, 1, 0.2, 0.7, 0, 1])
	_body("Hill", bumps, Vector3(-6, 1, 0)).scale *= 3
	_body("Turned", bumps, Vector3(0, 1, 0)).rotation.y = 1.0
	_body("Plane", WorldBoundaryShape3D.new(), Vector3(0, -3, 0)).rotation.z = 0.1
	var prism := _add(CollisionPolygon3D.new(), "Prism", Vector3(4, 1, 0), _ground)
	prism.set("polygon", [Vector2.ZERO, Vector2(4, 0), Vector2(1, 1), Vector2(0, 3)])
	var route: Path3D = _add(Path3D.new(), "Route", Vector3(-4, 2, 5), _ground)
	route.curve = Curve3D.new()
	route.curve.add_point(Vector3.ZERO)
	route.curve.add_point(Vector3(6, 1, 0))
	var road: CSGPolygon3D = _add(CSGPolygon3D.new(), "Road")
	road.use_collision = true
	road.mode = CSGPolygon3D.MODE_PATH
	road.path_node = road.get_path_to(route)
	_add(CSGBox3D.new(), "Kiosk", Vector3(6, 1, 5), road)
	var probe := MarchlandStageProbe.new(_export())
	var volume := _volume()
	root.add_child(_scene)
	for frame in 3:
		await physics_frame
	_check(absf(volume - _volume()) < 0.01, "the export is the same in the tree")
	var wrong := []
	for x in range(-24, 24):
		for z in range(-24, 24):
			var at := Vector3(x * 0.47 + 0.11, 20, z * 0.47 + 0.07)
			var ray := PhysicsRayQueryParameters3D.create(at, at + Vector3.DOWN * 40)
			var hit: Vector3 = root.world_3d.direct_space_state.intersect_ray(ray).position
			var ours := probe.column(at - MarchlandStageProbe.NUDGE)[0]
			if absf(ours.y - hit.y) > 0.01 or ours.normal.y < 0.0:
				wrong.append([hit, ours.y])
	_check(wrong.is_empty(), wrong)


func _height_maps_stay_grids_unless_rotated() -> void:
	var hill := _body("Hill", _heights(3, 2, [0, 1, 0.1, 0, 0, NAN]), Vector3(1, 2, 3))
	hill.scale = Vector3(2, 3, 4)
	var map := _payload().slice(336, 384)
	_check(map.slice(0, 16) == PackedFloat32Array([-1, 1, 2, 4]).to_byte_array(), "its place")
	_check(map.decode_u32(16) == 3 and map.decode_u32(20) == 2, "its size")
	_check(map.decode_float(32) == 589 / 256.0 and is_nan(map.decode_float(44)), "its heights")
	hill.rotation.y = PI
	_export("15 triangles, 0 height samples")


func _areas_and_doors_become_prisms() -> void:
	var gate := _body("Gate", _box(Vector3(2, 3, 0.5)), Vector3(1, 2, 3), AnimatableBody3D.new())
	gate.add_to_group("door")
	gate.set_meta("open", true)
	gate.get_child(0).set("disabled", true)
	var exit := _body("Exit", _box(), Vector3(0, 1, 0), Area3D.new())
	exit.set_meta("to_map", "cave")
	_add(CollisionShape3D.new(), "Upper", Vector3(4, 5, 0), exit).set("shape", _box())
	var objects := _objects()
	var door: Dictionary = objects[1]
	_check(door["class"] == "door" and door.properties.open == "true", door)
	_check(door.at == [1.0, 0.5, 3.0] and door.height == 3 and [-1.0, 0.25] in door.outline, door)
	_check(objects[2].properties.to_map == "cave" and objects[2].height == 1, objects[2])
	_check(objects[3].name == "Exit#2" and objects[3].at == [4.0, 5.5, 0.0], objects[3])


func _likely_mistakes_are_reported() -> void:
	_scene.set_meta("jump_hight", 2)
	var gate := _body("Gate", _box(), Vector3(3, 1, 0))
	gate.add_to_group("door")
	gate.rotation.y = PI / 4
	_body("Rock", _box(Vector3(3, 3, 3)), Vector3(-4, 1, 0))
	_body("Lost", _box(), Vector3(-4, 1, 0), Area3D.new()).set_meta("to_map", "cave")
	_body("Cave", _box(), Vector3(-4, 1, 1.2), Area3D.new()).set_meta("to_map", "cave")
	var text := "\n".join(_export().report.warnings())
	for part: String in ["is it jump_height?", "Gate: this door is turned", "Lost: this portal"]:
		_check(part in text and "Cave" not in text, text)


func _markers_keep_their_ids() -> void:
	var id := MarchlandStage.new(_scene).spawns()[0].id
	var other := _add(Marker3D.new(), "Well", Vector3(-30, 0, 0))
	_scene.move_child(other, 0)
	_spawn.position.x = 2
	_check(MarchlandStage.new(_scene).spawns()[0].id == id, "the id stays")
	other.free()
	_check(MarchlandStage.new(_scene).spawns()[0].id == id, "the id stays after a deletion")


func _omissions_are_reported() -> void:
	_add(MeshInstance3D.new(), "Lawn", Vector3.ZERO, _ground)
	_check(_export().report.warnings().is_empty(), "a plain level has no warnings")
	_body("Barrel", _box(), Vector3.ZERO, RigidBody3D.new())
	_body("Off", _box()).get_child(0).set("disabled", true)
	_body("Empty", null)
	_add(CSGBox3D.new(), "Sketch")
	_add(MeshInstance3D.new(), "Cloud")
	for name: String in ["Barrel", "Off/Shape", "Empty/Shape", "Sketch", "Cloud"]:
		_export(name + ": left out")
	_add(CharacterBody3D.new(), "Player")
	_body("Water", _box()).set("collision_layer", 2)
	_check(_export("Water/Shape: not a wall").triangle_count() == 12, "only the ground is left")


func _players_start_on_a_floor() -> void:
	_body("Rock", _box(Vector3(6, 6, 6)), Vector3(0, 2, 0))
	_spawn.position = Vector3(0, 1, 0)
	_expect_refusal("Spawn: this spawn point is inside a solid")
	_spawn.position = Vector3(11, 1, 0)
	_expect_refusal("Spawn: this spawn point has no floor")
	_spawn.position = Vector3(8, -0.5, 0)
	_check(absf(_export().spawns()[0].elevation) < 0.001, "a marker is lifted out of the floor")
	_spawn.free()
	var at := _export("no spawn point").spawns()[0].position_3d()
	_check(at.y > 4.99 or maxf(absf(at.x), absf(at.z)) > 4, at)
	_add(CharacterBody3D.new(), "Player", Vector3(-7, 1, 2))
	_export("players start at (-7.0, 1.0, 2.0)")


func _bad_settings_are_refused() -> void:
	var bad := {"gravity": 0, "max_slope": "9", "character_height": 0.7, "bounds": AABB()}
	for key: String in bad:
		_scene.set_meta(key, bad[key])
		_expect_refusal(key + " must be")
		_scene.remove_meta(key)
	_expect_refusal("export this scene to a .level file", "user://refused.tmx")
	_ground.get_child(0).set("disabled", true)
	_expect_refusal("Ground/Shape: left out")


func _limits_name_the_node() -> void:
	var far := _body("Far", _box(), Vector3(9000, 0, 0))
	_expect_refusal("Far/Shape: it is over 8192 m")
	_scene.set_meta("bounds", AABB(Vector3(-10, 0, -10), Vector3(30, 0, 20)))
	_check(_export("Far/Shape: reaches outside").bounds.end == Vector3(20, 511, 10), "given bounds")
	far.position.x = 200_000
	_expect_refusal("Far/Shape: its coordinates must be finite")
	far.free()
	var hill := _body("Hill", _heights(800, 800))
	hill.scale *= 0.05
	_expect_refusal("Hill/Shape: its samples must be at least 0.1 m apart")
	hill.rotation.y = 1.0
	_expect_refusal("Hill/Shape: with this node, the level has more than 1000000 triangles")


func _a_folder_mixes_2d_and_3d() -> void:
	var folder := "user://mixed_%d" % Time.get_ticks_usec()
	DirAccess.make_dir_absolute(folder)
	_body("Exit", _box(), Vector3.ZERO, Area3D.new()).set_meta("to_map", "town")
	var town := TestTown.build()
	for scene: Node in [_scene, town]:
		var packed := PackedScene.new()
		packed.pack(scene)
		ResourceSaver.save(packed, folder.path_join(scene.name.to_lower() + ".tscn"))
	town.free()
	var result := MarchlandFolderExport.save(folder, folder)
	_check("Exported 2 maps with 1 portals" in result.message, result.message)
	var level: MarchlandLevel = load(folder + "/level_level.res")
	_check(level.file == FileAccess.get_file_as_bytes(folder + "/level.level"), "the client's copy")
	_check(FileAccess.file_exists(folder + "/town.tmx"), "the 2D map")
