extends "level_export.gd"
## Checks the export of what plugins, importers and scripts put into 3D scenes.


func _tests() -> Array[Callable]:
	return [
		_bodies_count_if_they_are_on_and_never_move,
		_large_spheres_and_top_level_shapes_match_godot,
		_a_kill_plane_spans_the_level,
		_imported_points_keep_what_they_say,
		_a_spawn_point_says_where_players_look,
		_every_kind_of_start_ends_up_on_the_spawn_layer,
		_a_running_scene_reports_tweened_bodies_and_generated_names,
		_a_running_scene_has_the_bodies_of_scripts,
		_differences_from_the_running_physics_are_named,
		_regions_of_a_terrain_are_joined,
		_every_way_to_mark_a_hole_gives_one,
		_a_detailed_collider_gets_a_warning,
	]


func _bodies_count_if_they_are_on_and_never_move() -> void:
	var lift := _body("Lift", _box(), Vector3.UP, AnimatableBody3D.new())
	_export("24 triangles")
	var animation := Animation.new()
	animation.track_set_path(animation.add_track(Animation.TYPE_VALUE), "Lift:position:y")
	var player := AnimationPlayer.new()
	player.add_animation_library("", AnimationLibrary.new())
	player.get_animation_library("").add_animation("ride", animation)
	_scene.add_child(player)
	_export("Lift: left out")
	lift.set_meta("static", true)
	_export("24 triangles")
	lift.process_mode = Node.PROCESS_MODE_DISABLED
	_export("Lift/Shape: left out, because its process mode")
	lift.disable_mode = CollisionObject3D.DISABLE_MODE_MAKE_STATIC
	_export("24 triangles")


func _large_spheres_and_top_level_shapes_match_godot() -> void:
	_body("Dome", SphereShape3D.new(), Vector3(50, 0, 0)).scale *= 60
	_body("Crate", _box(), Vector3(3, 2, 3)).get_child(0).top_level = true
	_check(_export().report.warnings().is_empty(), _export().report.warnings())
	root.add_child(_scene)
	await process_frame
	var result := await MarchlandMapExport.save_running(_scene, FILE)
	_check(result.error == OK and result.warnings.is_empty(), result.message)


func _every_way_to_mark_a_hole_gives_one() -> void:
	var shape := HeightMapShape3D.new()
	shape.map_width = 3
	shape.map_depth = 3
	shape.map_data = [NAN, 3.4028235e38, -INF, -1e6, 1, 1, 1, 1, 1]
	var heights := MarchlandHeights.new(shape, Transform3D.IDENTITY)
	_check(Array(heights.values).filter(is_nan).size() == 4, heights.values)
	_check(heights.bounds == AABB(Vector3(-1, 1, -1), Vector3(2, 0, 2)), heights.bounds)


func _a_detailed_collider_gets_a_warning() -> void:
	var rock := _body("Rock", SphereMesh.new().create_trimesh_shape(), Vector3(50, 0, 0))
	_export("Rock/Shape: its collider is so detailed")
	rock.scale *= 20
	_check("so detailed" not in str(_export().report.warnings()), "a large mesh is fine")


func _a_kill_plane_spans_the_level() -> void:
	_body("Abyss", WorldBoundaryShape3D.new(), Vector3(0, -50, 0), Area3D.new())
	var stage := _export()
	var abyss := stage.named("Abyss")[0]
	var found := [stage.bounds.position.y, abyss.elevation, abyss.height]
	_check(found == [-70.0, -70.0, 20.0], found)
	_check(MarchlandOutlines.bounds(abyss.outline) == Rect2().grow(64), abyss.outline)
	_scene.get_node("Abyss").position.y = -1000
	_export("Abyss: its world boundary is beyond the level")


func _a_spawn_point_says_where_players_look() -> void:
	_check(_export().spawns()[0].properties.facing == snappedf(-PI / 2, 0.0001), "north")
	_spawn.rotation.y = PI
	_check(_export().spawns()[0].properties.facing == snappedf(PI / 2, 0.0001), "south")


func _imported_points_keep_what_they_say() -> void:
	var chest := _add(Node3D.new(), "Empty_001")
	chest.set_meta("extras", {"class": "chest", "gold": 7})
	chest.rotation.y = -PI / 2
	var start := _add(Node3D.new(), "Spawn_001", Vector3(3, 0, 4))
	var object := _export("Spawn_001: not a spawn point").named("Empty_001")[0]
	_check(
		[object.type, object.properties.gold, object.properties.facing] == ["chest", 7, 0.0],
		object.properties
	)
	_spawn.name = "BulletSpawn"
	for name: String in [
		"Spawn_001", "entity_3_info_player_start", "Respawn Point 2", "PlayerStart"
	]:
		start.name = name
		_check(_export().spawns().map(func(it): return it.position) == [Vector2(3, 4)], name)
	start.position.x = 30
	_spawn.name = "TeamASpawn"
	var spawns := _export("PlayerStart: not a spawn point, because it has no floor").spawns()
	_check(spawns.size() == 1 and spawns[0].position == Vector2(8, 8), "a marker is adopted")


func _every_kind_of_start_ends_up_on_the_spawn_layer() -> void:
	for name: String in ["PlayerStart", "Start", "Player", "Empty"]:
		_spawn.name = name
		_spawn.set_meta("extras", {"class": "spawn"} if name == "Empty" else {})
		_check(_export("1 on spawn").markers.spawn[0].position == Vector2(8, 8), name)


func _a_running_scene_reports_tweened_bodies_and_generated_names() -> void:
	var lift := _body("Lift", _box(), Vector3.UP, AnimatableBody3D.new())
	_body("Still", _box(), Vector3.UP * 4, AnimatableBody3D.new())
	_scene.add_child(Marker3D.new())
	root.add_child(_scene)
	await process_frame
	var tween := lift.create_tween().set_process_mode(Tween.TWEEN_PROCESS_PHYSICS)
	tween.tween_property(lift, "position:x", 1000, 1000)
	var result := await MarchlandMapExport.save_running(_scene, FILE)
	for text: String in ["Lift: left out", "Still: exported", "add_child(node, true)"]:
		_check(text in result.message, result.message)


func _a_running_scene_has_the_bodies_of_scripts() -> void:
	root.add_child(_scene)
	await process_frame
	var shapes := [
		_heights(5, 5),
		_box(),
		_wedge(),
		CylinderShape3D.new(),
		CapsuleShape3D.new(),
		SphereShape3D.new(),
		_mesh([Vector3.ZERO, Vector3.RIGHT, Vector3.BACK])
	]
	var body := PhysicsServer3D.body_create()
	PhysicsServer3D.body_set_mode(body, PhysicsServer3D.BODY_MODE_STATIC)
	for at in shapes.size():
		PhysicsServer3D.body_add_shape(
			body, shapes[at].get_rid(), Transform3D(Basis(), Vector3(4 * at, 2, 0))
		)
	PhysicsServer3D.body_set_space(body, root.world_3d.space)
	var result := await MarchlandMapExport.save_running(_scene, FILE)
	PhysicsServer3D.free_rid(body)
	for at in shapes.size():
		_body("Node", shapes[at], Vector3(4 * at, 2, 0))
	_check(result.message == MarchlandMapExport.save(_scene, FILE).message, result.message)
	_check(result.warnings.is_empty(), result.warnings)


func _differences_from_the_running_physics_are_named() -> void:
	var ghost := _body("Ghost", _box(), Vector3(0, 3, 0))
	var hidden := _add(StaticBody3D.new(), "Hidden", Vector3(-5, 3, -5))
	hidden.shape_owner_add_shape(hidden.create_shape_owner(hidden), _box(Vector3.ONE * 3))
	_body("Gate", _box(Vector3.ONE * 3), Vector3(5, 3, -5)).add_to_group("door")
	root.add_child(_scene)
	await process_frame
	PhysicsServer3D.body_set_shape_disabled(ghost.get_rid(), 0, true)
	var result := await MarchlandMapExport.save_running(_scene, FILE)
	for text: String in ["Ghost/Shape: the export has a surface", "Hidden: Godot's physics has a"]:
		_check(text in result.message and result.warnings.size() == 2, result.message)


## The node and its regions are as the editor loads them without the plugin's library.
func _regions_of_a_terrain_are_joined() -> void:
	DirAccess.make_dir_absolute("user://terrain")
	var regions := []
	for place: String in ["-01_02", "_00_02"]:
		var region := MissingResource.new()
		region.recording_properties = true
		for key: String in ["height_map", "control_map"]:
			region.set(key, Image.create_empty(4, 4, false, Image.FORMAT_RF))
		region.height_map.fill(Color(regions.size() + 1, 0, 0))
		var control := PackedInt32Array([0, MarchlandTerrain.HOLE])
		control.resize(16)
		region.control_map.set_data(4, 4, false, Image.FORMAT_RF, control.to_byte_array())
		region.take_over_path("user://terrain/terrain3d%s.res" % place)
		FileAccess.open(region.resource_path, FileAccess.WRITE)
		regions.append(region)
	var terrain := MissingNode.new()
	terrain.original_class = "Terrain3D"
	terrain.recording_properties = true
	terrain.set("data_directory", "user://terrain")
	terrain.set("vertex_spacing", 2.0)
	_scene.add_child(terrain)
	var map := _export("50 height samples").height_maps[0]
	_check(map.origin == Vector2(-8, 16) and map.spacing == Vector2(2, 2), map.origin)
	_check(is_nan(map.values[1]) and Array(map.values.slice(2, 5)) == [1.0, 1.0, 2.0], map.values)
	# Terrain3D 1.0 repeats the last row.
	_check(Array(map.values.slice(20)) == [1.0, 1.0, 1.0, 1.0, 1.0], map.values)
	var material := MissingResource.new()
	material.recording_properties = true
	material.set("_shader_parameters", {"ground_level": -7.0, "region_blend": 1.0})
	terrain.set("material", material)
	map = _export().height_maps[0]
	# Terrain3D 1.1 has no such row, and fades to the ground level.
	_check(is_nan(map.values[20]) and map.values[2] == -7.0 and map.values[12] == 1.0, map.values)
	_check(absf(map.values[17] - 0.18) < 0.01, map.values)
	material.set("world_background", 0)
	_check(_export().height_maps[0].values[2] == 1.0, "without a background, nothing fades")
	_scene.set_meta("bounds", AABB(Vector3.ZERO, Vector3.ONE * 40))
	_export("25 height samples")
