extends SceneTree
## Compares the server with Godot's own navigation and physics. Run it in the scene's project:
## [code]godot --headless -s level_trial.gd -- SCENE FILE[/code]. It shares no code with the export.
##
## A FILE that ends in .paths is written. Each line has the two ends and the length of a path that
## Godot finds. A FILE that ends in .steps is checked: no step may pass through a collider.

const PATHS := 500
const TRIES_MAX := 200_000
## Only this much around the origin is baked.
const SIDE_M := 300.0
const STEP_FLOATS := 15

var _scene: Node
var _height: float
var _step: float


func _initialize() -> void:
	var arguments := OS.get_cmdline_user_args()
	_scene = (load(arguments[0]) as PackedScene).instantiate()
	_height = _scene.get_meta("character_height", 1.75)
	_step = _scene.get_meta("step_height", 0.5)
	_keep_static(_scene)
	root.add_child(_scene)
	for frame in 3:
		await physics_frame
	var file := arguments[1]
	var is_ok := await _write_paths(file) if file.ends_with(".paths") else _check_steps(file)
	print("level trial: %s" % ("ok" if is_ok else "failed"))
	quit(0 if is_ok else 1)


func _keep_static(node: Node) -> void:
	var moves := node is AnimatableBody3D or (node is PhysicsBody3D and node is not StaticBody3D)
	if moves or node is AnimationMixer or node is Area3D or node.is_in_group("door"):
		node.free()
		return
	node.set_script(null)
	for child in node.get_children():
		_keep_static(child)


func _bake() -> NavigationMesh:
	var mesh := NavigationMesh.new()
	mesh.geometry_parsed_geometry_type = NavigationMesh.PARSED_GEOMETRY_STATIC_COLLIDERS
	mesh.agent_radius = _scene.get_meta("character_radius", 0.3)
	mesh.agent_max_slope = _scene.get_meta("max_slope", 45.0)
	mesh.agent_height = _height
	mesh.agent_max_climb = _step
	mesh.cell_size = mesh.agent_radius / 2.0
	mesh.cell_height = 0.0625
	mesh.filter_walkable_low_height_spans = true
	var source := NavigationMeshSourceGeometryData3D.new()
	NavigationServer3D.parse_source_geometry_data(mesh, source, _scene)
	mesh.filter_baking_aabb = source.get_bounds().grow(1.0).intersection(AABB().grow(SIDE_M / 2.0))
	NavigationServer3D.bake_from_source_geometry_data(mesh, source)
	return mesh


func _write_paths(path: String) -> bool:
	var region := NavigationRegion3D.new()
	region.navigation_mesh = _bake()
	if region.navigation_mesh.get_polygon_count() == 0:
		return false
	var query := NavigationPathQueryParameters3D.new()
	query.map = root.world_3d.navigation_map
	query.set("path_search_max_polygons", 0)
	NavigationServer3D.map_set_cell_size(query.map, region.navigation_mesh.cell_size)
	NavigationServer3D.map_set_cell_height(query.map, region.navigation_mesh.cell_height)
	root.add_child(region)
	while NavigationServer3D.map_get_iteration_id(query.map) == 0:
		await physics_frame
	while not NavigationServer3D.map_get_closest_point_owner(query.map, Vector3.ZERO).is_valid():
		await physics_frame
	seed(1)
	var lines := PackedStringArray()
	var result := NavigationPathQueryResult3D.new()
	for attempt in TRIES_MAX:
		var from := NavigationServer3D.map_get_random_point(query.map, 1, true)
		var to := NavigationServer3D.map_get_random_point(query.map, 1, true)
		query.start_position = from
		query.target_position = to
		NavigationServer3D.query_path(query, result)
		if result.path.is_empty() or result.path[-1].distance_to(to) > 0.01:
			continue
		var length := 0.0
		for at in range(1, result.path.size()):
			length += result.path[at].distance_to(result.path[at - 1])
		var numbers := [from.x, from.y, from.z, to.x, to.y, to.z, length]
		lines.append(" ".join(numbers.map(func(value: float) -> String: return "%.3f" % value)))
		if lines.size() == PATHS:
			print("%d of %d random pairs have a path" % [PATHS, attempt + 1])
			return FileAccess.open(path, FileAccess.WRITE).store_line("\n".join(lines))
	return false


func _check_steps(path: String) -> bool:
	var numbers := FileAccess.get_file_as_bytes(path).to_float32_array()
	var starts := range(1 + 6 * int(numbers[0]), numbers.size(), STEP_FLOATS) if numbers else []
	var chest := Vector3.UP * (_step + _height) / 2.0
	var crossed := 0
	var standing := 0
	var caught := 0
	for at: int in starts:
		var from := Vector3(numbers[at], numbers[at + 1], numbers[at + 2])
		var to := Vector3(numbers[at + 10], numbers[at + 11], numbers[at + 12])
		if _crosses(from + chest, to + chest):
			crossed += 1
			print("from %s to %s" % [from, to])
		# The control: the same step, falsified to end under the floor. On a ledge it hits nothing.
		if numbers[at + 14] == 0.0:
			standing += 1
			caught += int(_crosses(from + chest, to - chest))
	print("%d of %d steps pass through a surface" % [crossed, starts.size()])
	print("%d of %d falsified steps do" % [caught, standing])
	return crossed == 0 and caught > 0


func _crosses(from: Vector3, to: Vector3) -> bool:
	var space := root.world_3d.direct_space_state
	return (
		space.intersect_ray(PhysicsRayQueryParameters3D.create(from, to))
		or space.intersect_ray(PhysicsRayQueryParameters3D.create(to, from))
	)
