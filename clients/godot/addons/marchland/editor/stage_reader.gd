@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandStageReader
extends RefCounted
## Reads the nodes of a 3D scene into a [MarchlandStage], and reports those that it leaves out.
##
## The scene need not be in the tree, so transforms are accumulated here.

const NO_SHAPE := "left out, because its shape is missing or has no surface"
const BUILDER_PATTERN := "body_create\\(|StaticBody3D\\.new\\(|create_\\w+_collisions?\\("
const UNSUPPORTED: Array[String] = [
	"NavigationLink3D", "NavigationObstacle3D", "InstancePlaceholder"
]

var _scene: Node
var _stage: MarchlandStage
var _report: MarchlandMapReport
var _mask: MarchlandWallMask
var _bodies: MarchlandBodies
# Areas with a world boundary wait for the bounds. Each has its transform and its path.
var _endless: Dictionary[Node, Array] = {}
# For each door among the current node and its ancestors, the corners of each of its shapes.
var _doors: Array[Array] = []


func _init(scene: Node, stage: MarchlandStage) -> void:
	_scene = scene
	_stage = stage
	_report = stage.report
	_mask = MarchlandWallMask.new(scene, _report, "CharacterBody3D")
	_bodies = MarchlandBodies.new(scene, _report)


func read() -> void:
	_read(_scene, Transform3D.IDENTITY, "", false)
	_stage.physics.mask = _mask.bits
	_stage.physics.read_bare_bodies(_stage.add_shape)
	_mask.finish()
	for file: String in _stage.instanced.keys() + [_scene.scene_file_path]:
		_report_missing_classes(file)


func add_endless_areas() -> void:
	for node in _endless:
		var transform: Transform3D = _endless[node][0]
		var path: String = _endless[node][1]
		_add_shaped(node, _parts_of_area(node, transform, path), transform, path)


## Outside the editor, Godot replaces a node of an unknown class with an empty one.
func _report_missing_classes(file: String) -> void:
	var packed := load(file) as PackedScene if file and ResourceLoader.exists(file) else null
	for index in packed.get_state().get_node_count() if packed else 0:
		var type := packed.get_state().get_node_type(index)
		var is_read := type == "Terrain3D" and Engine.is_editor_hint()
		if type and not ClassDB.class_exists(type) and not is_read:
			var why := "left out, because the plugin for %s is not loaded" % type
			_report.warn(packed.get_state().get_node_name(index), why)


## [param path] leads from the scene's root to [param node]. [param has_body] tells whether meshes
## here presumably belong to a collider.
func _read(node: Node, parent_transform: Transform3D, path: String, has_body: bool) -> void:
	var transform := _transform(node, parent_transform)
	var label := path if path else str(node.name)
	var is_door := MarchlandMarker.is_door(node)
	var is_instance := path != "" and node.scene_file_path != ""
	if is_instance:
		_stage.instanced[node.scene_file_path] = true
	if _is_left_out(node, transform, label):
		_stage.physics.left_out[node] = true
		return
	var is_mesh := node is MeshInstance3D or node is MultiMeshInstance3D
	has_body = has_body or node is CollisionObject3D
	if not has_body and (is_mesh or is_instance):
		has_body = node.get_children().any(is_instance_of.bind(StaticBody3D))
	if is_mesh and not has_body:
		_report.warn(label, "left out, because this mesh has no collider of its own")
	var triangles := _stage.triangle_count()
	if is_door:
		_doors.append([])
		_stage.physics.left_out[node] = true
		if absf(transform.basis.x.normalized().x * transform.basis.x.normalized().z) > 0.05:
			_report.warn(label, "this door is turned, so it blocks its whole bounding box")
	_read_own(node, transform, label)
	for child in node.get_children():
		_read(child, transform, path.path_join(child.name), has_body)
	if node is Area3D and not is_door and node.get_children().any(_is_boundary):
		_endless[node] = [transform, label]
	elif is_door or node is Area3D:
		var parts: Array = _doors.pop_back() if is_door else []
		_add_shaped(
			node, parts if parts else _parts_of_area(node, transform, label), transform, label
		)
	elif node is not Marker3D and (node.has_meta("to_map") or "to_map" in node):
		_report.warn(label, "not a portal; set to_map on an Area3D")
	elif _stage.triangle_count() > triangles:
		_stage.warn_if_named_door(node, label)


func _is_left_out(node: Node, transform: Transform3D, path: String) -> bool:
	if _doors.is_empty() and not MarchlandMarker.is_door(node) and _bodies.moves(node, path):
		if MarchlandWallMask.is_player(node):
			_stage.players.append(transform.origin)
		else:
			_report.warn(path, MarchlandBodies.MOVES)
	elif not transform.is_finite():
		_report.refuse(path, "its transform is not finite")
	elif transform.basis.determinant() == 0.0:
		_report.warn(path, "left out, because its scale is 0")
	elif node is Viewport and (node as Viewport).own_world_3d:
		_report.warn(path, "left out, because it has its own world")
	else:
		return false
	return true


func _read_own(node: Node, transform: Transform3D, path: String) -> void:
	if MarchlandTerrain.is_one(node):
		_read_terrain(node, transform, path)
	elif node is Marker3D or (node is Node3D and node != _scene and MarchlandMarker.is_point(node)):
		var at := transform.origin
		var marker := MarchlandMarker.new(node, Vector2(at.x, at.z), path)
		marker.elevation = at.y
		marker.set_facing(-Vector2(transform.basis.z.x, transform.basis.z.z), Vector2.UP)
		if _stage.is_in_range(AABB(at, Vector3.ZERO), path):
			_stage.add_point(marker, node)
	elif node is GridMap:
		_read_grid(node as GridMap, transform, path)
	elif node is CSGShape3D and node.get_parent() is not CSGShape3D:
		_read_csg(node as CSGShape3D, transform, path)
	elif node is CollisionShape3D or node is CollisionPolygon3D:
		if node.get_parent() is not Area3D:
			_read_collider(node, transform, path)
	elif UNSUPPORTED.any(node.is_class):
		_report.warn(path, "left out, because a level has no " + node.get_class())
	elif not _stage.physics.is_running and _makes_bodies(node):
		_report.warn(
			path, "its script may make colliders; to include them, use --run or save_running"
		)


static func _makes_bodies(node: Node) -> bool:
	var script: Script = node.get_script()
	return (
		script != null
		and RegEx.create_from_string(BUILDER_PATTERN).search(script.source_code) != null
	)


func _read_terrain(node: Node, transform: Transform3D, path: String) -> void:
	var box: AABB = _scene.get_meta("bounds") if _scene.get_meta("bounds", 0) is AABB else AABB()
	var terrain := MarchlandTerrain.new(
		node, transform, Rect2(box.position.x, box.position.z, box.size.x, box.size.z).abs()
	)
	_stage.physics.terrains[node] = true
	if not terrain.has_collision:
		_report.warn(path, "left out, because its collision is disabled")
	elif terrain.maps.is_empty():
		_report.warn(path, "left out, because its heights are missing or cannot be loaded")
	elif _blocks(terrain.layers, path):
		for shape in terrain.maps:
			_add(shape, terrain.maps[shape], path)


func _read_collider(node: Node, transform: Transform3D, path: String) -> void:
	var body := node.get_parent() as PhysicsBody3D
	var shapes := MarchlandTriangles.shapes_of(node)
	if body == null:
		_report.warn(path, "left out, because its parent is not a body")
	elif node.get("disabled") and _doors.is_empty():
		_report.warn(path, "left out, because it is disabled")
	elif _bodies.is_switched_off(body) and _doors.is_empty():
		_report.warn(path, MarchlandBodies.SWITCHED_OFF)
	elif shapes.is_empty():
		_report.warn(path, NO_SHAPE)
	elif _blocks(body.collision_layer, path):
		for shape in shapes:
			_add(shape, transform, path)


func _read_csg(csg: CSGShape3D, transform: Transform3D, path: String) -> void:
	if not csg.use_collision and _doors.is_empty():
		_report.warn(path, "left out, because use_collision is off")
	elif _blocks(csg.collision_layer, path):
		var before: Dictionary[Node3D, Transform3D] = {}
		for part: Node3D in csg.find_children("*", "CSGShape3D", true, false):
			var undo := _path_offset(part.get_parent()).affine_inverse()
			if undo != Transform3D.IDENTITY or _path_offset(part) != Transform3D.IDENTITY:
				before[part] = part.transform
				part.transform = undo * part.transform * _path_offset(part)
		# Godot would build the shape only in the tree, and a frame later.
		csg.call("_update_shape")
		_add(csg.bake_collision_shape(), transform * _path_offset(csg), path)
		for part in before:
			part.transform = before[part]


## Outside the tree, Godot extrudes a polygon as if its path were at the origin.
static func _path_offset(node: Node) -> Transform3D:
	var polygon := node as CSGPolygon3D
	if polygon and polygon.mode == CSGPolygon3D.MODE_PATH:
		if not polygon.path_local and not polygon.is_inside_tree():
			return _global_transform(polygon.get_node_or_null(polygon.path_node))
	return Transform3D.IDENTITY


func _read_grid(grid: GridMap, transform: Transform3D, path: String) -> void:
	if not _blocks(grid.collision_layer, path):
		return
	var library := grid.mesh_library if grid.mesh_library else MeshLibrary.new()
	var items := library.get_item_list()
	var cells := grid.get_used_cells()
	cells.sort()
	for cell in cells:
		var item := grid.get_cell_item(cell)
		var shapes := library.get_item_shapes(item) if item in items else []
		if shapes.is_empty():
			var name := library.get_item_name(item) if item in items else str(item)
			_report.warn("%s (item %s)" % [path, name], NO_SHAPE)
		var basis := grid.get_cell_item_basis(cell) * grid.cell_scale
		var centre := transform * Transform3D(basis, grid.map_to_local(cell))
		for at in range(0, shapes.size(), 2):
			var shape: Shape3D = shapes[at]
			var offset: Transform3D = shapes[at + 1]
			_add(shape, centre * offset, path)


func _blocks(layers: int, path: String) -> bool:
	if layers == 0 and _doors.is_empty():
		_report.warn(path, "left out, because it is on no collision layer")
	return not _doors.is_empty() or _mask.accepts(layers, path)


func _add(shape: Shape3D, transform: Transform3D, path: String) -> void:
	if _doors.is_empty():
		_stage.add_shape(shape, transform, path)
	else:
		_doors[-1].append(transform * _stage.triangles_of(shape).corners)


func _parts_of_area(node: Node, transform: Transform3D, path: String) -> Array:
	var parts := []
	for child in node.get_children():
		if _is_boundary(child) and node in _endless:
			var plane: Plane = child.get("shape").plane
			plane = _transform(child, transform) * plane.normalized()
			parts.append(_stage.behind(plane))
			if absf(plane.normal.y) > 0.001 and absf(plane.normal.y) < 0.999_999:
				_report.warn(
					path, "its world boundary is tilted, so it covers its whole bounding box"
				)
		elif not child.get("disabled"):
			for shape in MarchlandTriangles.shapes_of(child):
				parts.append(_transform(child, transform) * _stage.triangles_of(shape).corners)
	return parts


static func _is_boundary(node: Node) -> bool:
	return node.get("shape") is WorldBoundaryShape3D and not node.get("disabled")


## Adds upright prisms around [param parts], which are the corners of each shape.
func _add_shaped(node: Node, parts: Array, transform: Transform3D, path: String) -> void:
	var outlines: Array[PackedVector2Array] = []
	var boxes: Array[AABB] = []
	for corners: PackedVector3Array in parts:
		var box := MarchlandTriangles.bounds(corners)
		if corners.is_empty() or not _stage.is_in_range(box, path):
			continue
		var points := PackedVector2Array()
		for corner in corners:
			points.append(Vector2(corner.x, corner.z).snappedf(MarchlandStage.VERTEX_GRAIN_M))
		var hull := Geometry2D.convex_hull(points).slice(0, -1)
		if hull.size() > 2 or hull[0] != hull[-1]:
			outlines.append(hull)
			boxes.append(box)
	var origin := transform.origin
	for object in _stage.add_shaped(node, outlines, Vector2(origin.x, origin.z), path):
		var ends: Array[float] = []
		for at in outlines.size():
			var is_line := outlines[at].size() == 2
			if is_line or Geometry2D.intersect_polygons(outlines[at], object.outline):
				ends.append_array([boxes[at].position.y, boxes[at].end.y])
		object.elevation = ends.min() if ends else origin.y
		object.height = ends.max() - object.elevation if ends else 0.0


static func _global_transform(node: Node) -> Transform3D:
	return _transform(node, _global_transform(node.get_parent())) if node else Transform3D.IDENTITY


static func _transform(node: Node, parent_transform: Transform3D) -> Transform3D:
	var spatial := node as Node3D
	if spatial == null:
		return Transform3D.IDENTITY
	# Physics places a shape relative to its body in any case.
	var is_free := (
		spatial.top_level and node is not CollisionShape3D and node is not CollisionPolygon3D
	)
	return spatial.transform if is_free else parent_transform * spatial.transform
