@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandOutlines
extends RefCounted
## Converts Godot's collision shapes to polygons. An outline with only two points is a line.

## The number of edges in half a circle.
const ARC_STEPS := 12


## Empty for shapes without a finite outline.
static func of_shape(shape: Shape2D) -> Array[PackedVector2Array]:
	var outlines: Array[PackedVector2Array] = []
	if shape is RectangleShape2D:
		outlines.append(_corners(shape.get_rect()))
	elif shape is CircleShape2D or shape is CapsuleShape2D:
		outlines.append(_capsule(shape.get_rect().size / 2.0))
	elif shape is ConvexPolygonShape2D:
		outlines.append((shape as ConvexPolygonShape2D).points)
	elif shape is SegmentShape2D:
		var segment := shape as SegmentShape2D
		outlines.append(PackedVector2Array([segment.a, segment.b]))
	elif shape is ConcavePolygonShape2D:
		var ends := (shape as ConcavePolygonShape2D).segments
		for at in range(0, ends.size() - 1, 2):
			outlines.append(ends.slice(at, at + 2))
	return outlines.filter(_is_drawn)


static func of_polygon(node: CollisionPolygon2D) -> Array[PackedVector2Array]:
	var points := node.polygon
	var outlines: Array[PackedVector2Array] = []
	if node.build_mode == CollisionPolygon2D.BUILD_SOLIDS:
		outlines.append(points)
	else:
		for at in points.size():
			outlines.append(PackedVector2Array([points[at - 1], points[at]]))
	return outlines.filter(_is_drawn)


## The walls in a cell, relative to its centre.
static func of_cell(
	layer: TileMapLayer, cell: Vector2i, is_wall: bool
) -> Array[PackedVector2Array]:
	var tiles := layer.tile_set
	var data := layer.get_cell_tile_data(cell)
	if is_wall or (data != null and _is_marked_solid(tiles, data)):
		return [_corners(Rect2(tiles.tile_size / -2.0, tiles.tile_size))]
	var outlines: Array[PackedVector2Array] = []
	if data == null or not layer.collision_enabled:
		return outlines
	# Godot transposes a cell first, and then flips it.
	var turn := Transform2D.IDENTITY
	if layer.is_cell_transposed(cell):
		turn = Transform2D(Vector2.DOWN, Vector2.RIGHT, Vector2.ZERO)
	turn = turn.scaled(
		Vector2(
			-1 if layer.is_cell_flipped_h(cell) else 1, -1 if layer.is_cell_flipped_v(cell) else 1
		)
	)
	for physics_layer in tiles.get_physics_layers_count():
		if tiles.get_physics_layer_collision_layer(physics_layer) != 0:
			for polygon in data.get_collision_polygons_count(physics_layer):
				outlines.append(turn * data.get_collision_polygon_points(physics_layer, polygon))
	return outlines.filter(_is_drawn)


## The part of [param area] on the negative side of the x axis of [param edge].
static func behind(edge: Transform2D, area: Rect2) -> Array[PackedVector2Array]:
	var reach := area.size.length() / minf(edge.x.length(), edge.y.length())
	var half_plane := edge * _corners(Rect2(-reach, -reach, reach, 2.0 * reach))
	return Geometry2D.intersect_polygons(half_plane, _corners(area))


static func bounds(outline: PackedVector2Array) -> Rect2:
	var rect := Rect2(outline[0], Vector2.ZERO)
	for point in outline:
		rect = rect.expand(point)
	return rect


static func _is_marked_solid(tiles: TileSet, data: TileData) -> bool:
	for index in tiles.get_custom_data_layers_count():
		if tiles.get_custom_data_layer_name(index).to_lower() in MarchlandDrawing.SOLID_NAMES:
			if is_true(data.get_custom_data_by_layer_id(index)):
				return true
	return false


## Whether custom data or metadata is checked, 1 or "true".
static func is_true(value: Variant) -> bool:
	return str(value).to_lower() in ["true", "1", "1.0"]


static func _is_drawn(outline: PackedVector2Array) -> bool:
	return outline.size() >= 2 and bounds(outline).size != Vector2.ZERO


static func _corners(rect: Rect2) -> PackedVector2Array:
	var east := Vector2(rect.size.x, 0.0)
	return [rect.position, rect.position + east, rect.end, rect.end - east]


static func _capsule(half_size: Vector2) -> PackedVector2Array:
	var points := PackedVector2Array()
	var centre := Vector2(0.0, half_size.y - half_size.x)
	for side: float in [1.0, -1.0]:
		for step in ARC_STEPS + 1:
			points.append(side * (centre + Vector2.from_angle(PI * step / ARC_STEPS) * half_size.x))
	return points
