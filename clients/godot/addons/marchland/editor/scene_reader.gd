@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandSceneReader
extends RefCounted
## Reads the nodes of a scene into a [MarchlandDrawing], and reports those that it leaves out.
##
## The scene need not be in the tree, so transforms are accumulated here.

## Scene tiles can contain tile layers, and so themselves.
const NESTING_MAX := 8
const ONE_WAY := "one-way collision blocks both ways"

var _scene: Node
var _drawing: MarchlandDrawing
var _report: MarchlandMapReport
var _mask: MarchlandWallMask
var _nesting := 0
# The number of doors among the current node and its ancestors.
var _doors := 0


func _init(scene: Node, drawing: MarchlandDrawing) -> void:
	_scene = scene
	_drawing = drawing
	_report = drawing.report
	_mask = MarchlandWallMask.new(scene, _report)


func read() -> void:
	_read(_scene, Transform2D.IDENTITY, "")
	_mask.finish()


## [param path] leads from the scene's root to [param node].
func _read(node: Node, parent_transform: Transform2D, path: String) -> void:
	var transform := _transform(node, parent_transform)
	var label := path if path else str(node.name)
	var is_door := MarchlandMarker.is_door(node)
	if path and node.scene_file_path:
		_drawing.instanced[node.scene_file_path] = true
	if _is_left_out(node, transform, label):
		return
	var first_wall := _drawing.walls.size()
	_doors += int(is_door)
	_read_own(node, transform, label)
	for child in node.get_children():
		# A layer in the tree has instantiated its scene tiles, which are read with the layer.
		var is_tile := node is TileMapLayer and child.owner == null and child.scene_file_path != ""
		if not (is_tile and node.is_inside_tree()):
			_read(child, transform, path.path_join(child.name))
	_doors -= int(is_door)
	if is_door and _drawing.walls.size() > first_wall:
		var outlines: Array[PackedVector2Array] = _drawing.walls.slice(first_wall)
		_drawing.walls.resize(first_wall)
		_drawing.navigation.openings.append_array(outlines)
		_drawing.add_shaped(node, outlines, transform.origin, label)
	elif is_door or node is Area2D:
		_read_area(node, transform, label)
	elif node is not Marker2D and (node.has_meta("to_map") or "to_map" in node):
		_report.warn(label, "not a portal; set to_map on an Area2D")
	elif _doors == 0 and _drawing.walls.size() > first_wall:
		_drawing.warn_if_named_door(node, label)


func _is_left_out(node: Node, transform: Transform2D, path: String) -> bool:
	var moves := node is CharacterBody2D or node is RigidBody2D or node is AnimatableBody2D
	if moves and _doors == 0 and not MarchlandMarker.is_door(node):
		if MarchlandWallMask.is_player(node):
			_drawing.players.append(transform.origin)
		else:
			_report.warn(path, "left out, because this kind of body moves")
		return true
	var is_flat := not transform.is_finite() or is_zero_approx(transform.determinant())
	if not (is_flat or node is CanvasLayer or node is Parallax2D or node is Viewport):
		return false
	for type: String in ["CollisionObject2D", "TileMapLayer", "Marker2D"]:
		if node.is_class(type) or node.find_children("*", type, true, false):
			_report.warn(path, "left out, because it is not drawn in the world's coordinates")
	return true


func _read_own(node: Node, transform: Transform2D, path: String) -> void:
	if node is TileMapLayer:
		_read_layer(node as TileMapLayer, transform, path)
	elif node.is_class("TileMap"):
		_report.refuse(path, "convert this TileMap to TileMapLayer nodes first")
	elif node is Marker2D:
		_drawing.add(MarchlandMarker.new(node, transform.origin, path))
	elif node is Sprite2D:
		var rect := (node as Sprite2D).get_rect()
		_drawing.backdrops.append(transform * MarchlandOutlines.corners(rect))
	elif node is NavigationRegion2D:
		var region := node as NavigationRegion2D
		_drawing.backdrops.append_array(_drawing.navigation.add_region(region, transform, path))
	elif node is NavigationLink2D or node is InstancePlaceholder or node is Path2D:
		_report.warn(path, "left out, because a map has no " + node.get_class())
	elif node is NavigationObstacle2D:
		_report.warn(path, "an obstacle counts only if it is baked into a navigation region")
	elif node is CollisionShape2D or node is CollisionPolygon2D:
		# A door that is drawn open has a disabled shape.
		if node.get_parent() is PhysicsBody2D and (_doors > 0 or not node.get("disabled")):
			_read_collider(node, transform, path)


func _read_collider(node: Node, transform: Transform2D, path: String) -> void:
	var layers := (node.get_parent() as PhysicsBody2D).collision_layer
	var outlines := MarchlandOutlines.of_collider(node)
	# A change of the mask must not resize the map.
	if layers != 0:
		for outline in outlines:
			_drawing.extent.append_array(transform * outline)
	# A shape that is turned on its side or upside down is no platform.
	var is_upright := transform.y.y > absf(transform.y.x) / 2.0
	var is_one_way: bool = node.get("one_way_collision")
	if not _add_walls(outlines, transform, layers, path, is_one_way and is_upright):
		return
	if node.get("shape") is WorldBoundaryShape2D:
		var boundary: WorldBoundaryShape2D = node.get("shape")
		var edge := Transform2D(boundary.normal.angle(), boundary.normal * boundary.distance)
		_drawing.half_planes.append(transform * edge)
		_drawing.extent.append(transform * edge.origin)
	elif outlines.is_empty():
		_report.warn(path, "left out, because its shape is missing or has no outline")
	if is_one_way and not is_upright:
		_report.warn(path, ONE_WAY)


## Returns false if players pass through [param layers].
func _add_walls(
	outlines: Array[PackedVector2Array],
	transform: Transform2D,
	layers: int,
	path: String,
	is_one_way: bool
) -> bool:
	var blocks := _doors > 0 or _mask.accepts(layers, path)
	var into := _drawing.walls if blocks else _drawing.navigation.openings
	if blocks and is_one_way:
		if _drawing.side_view and _doors == 0:
			into = _drawing.platforms
		else:
			_report.warn(path, ONE_WAY)
	for outline in outlines:
		into.append(transform * outline)
	return blocks


func _read_area(node: Node, transform: Transform2D, path: String) -> void:
	var outlines: Array[PackedVector2Array] = []
	for child in node.get_children():
		if not child.get("disabled"):
			for outline in MarchlandOutlines.of_collider(child):
				outlines.append(_transform(child, transform) * outline)
	if _is_marked_solid(node) and not MarchlandMarker.is_door(node):
		_report.warn(path, "an area is never a wall; use a StaticBody2D")
	_drawing.add_shaped(node, outlines, transform.origin, path)


func _read_layer(layer: TileMapLayer, transform: Transform2D, path: String) -> void:
	var tiles := layer.tile_set
	if not layer.enabled or not layer.get_used_rect().has_area():
		return
	if tiles == null:
		_report.warn(path, "left out, because it has no tile set")
		return
	if tiles.tile_shape > TileSet.TILE_SHAPE_ISOMETRIC:
		var shape := (
			"hexagonal" if tiles.tile_shape == TileSet.TILE_SHAPE_HEXAGON else "half-offset"
		)
		_report.refuse(path, "its tile set is %s, but must be square or isometric" % shape)
		return
	_drawing.align(layer, transform)
	var is_square := tiles.tile_shape == TileSet.TILE_SHAPE_SQUARE
	if is_square:
		var used := MarchlandOutlines.corners(layer.get_used_rect())
		_drawing.extent.append_array(transform.scaled_local(tiles.tile_size) * used)
	var is_wall := _is_marked_solid(layer)
	var whole := MarchlandOutlines.of_cell(tiles)
	var cells := layer.get_used_cells()
	cells.sort()
	for cell in cells:
		var source_id := layer.get_cell_source_id(cell)
		var source := tiles.get_source(source_id) if tiles.has_source(source_id) else null
		var centre := transform.translated_local(layer.map_to_local(cell))
		if source is TileSetScenesCollectionSource:
			var id := layer.get_cell_alternative_tile(cell)
			var where := "%s/%d,%d" % [path, cell.x, cell.y]
			_read_scene_tile(source as TileSetScenesCollectionSource, id, centre, where)
		elif source == null or not source.has_tile(layer.get_cell_atlas_coords(cell)):
			_report.refuse(path, "the tile at %s is no longer in the tile set" % cell)
			return
		_drawing.cells.append(centre * whole)
		if not is_square:
			_drawing.extent.append_array(centre * whole)
		var data := layer.get_cell_tile_data(cell)
		if is_wall or (data != null and MarchlandOutlines.is_marked_solid(tiles, data)):
			_drawing.walls.append(centre * whole)
		elif data != null:
			_read_tile(layer, data, centre * MarchlandOutlines.flips(layer, cell), path)


func _read_tile(layer: TileMapLayer, data: TileData, transform: Transform2D, path: String) -> void:
	var tiles := layer.tile_set
	if layer.navigation_enabled:
		_drawing.navigation.add_tile(tiles, data, transform, path)
	for index in tiles.get_physics_layers_count() if layer.collision_enabled else 0:
		var layers := tiles.get_physics_layer_collision_layer(index)
		for polygon in data.get_collision_polygons_count(index):
			var outline := data.get_collision_polygon_points(index, polygon)
			if MarchlandOutlines.is_drawn(outline):
				var is_one_way := data.is_collision_polygon_one_way(index, polygon)
				_add_walls([outline], transform, layers, path, is_one_way)


func _read_scene_tile(
	source: TileSetScenesCollectionSource, id: int, centre: Transform2D, path: String
) -> void:
	var packed := source.get_scene_tile_scene(id) if source.has_scene_tile_id(id) else null
	if packed == null or _nesting == NESTING_MAX:
		_report.refuse(path, "the scene of this tile is missing or contains itself")
		return
	var scene := packed.instantiate()
	_nesting += 1
	_read(scene, centre, path)
	_nesting -= 1
	scene.free()


static func _is_marked_solid(node: Node) -> bool:
	var values := MarchlandDrawing.SOLID_NAMES.map(node.get_meta.bind(false))
	return values.any(MarchlandOutlines.is_true)


static func _transform(node: Node, parent_transform: Transform2D) -> Transform2D:
	var item := node as CanvasItem
	if item == null:
		return Transform2D.IDENTITY
	return item.get_transform() if item.top_level else parent_transform * item.get_transform()
