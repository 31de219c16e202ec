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
		outlines.append(corners(shape.get_rect()))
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


## Empty unless [param node] is a [CollisionShape2D] or a [CollisionPolygon2D].
static func of_collider(node: Node) -> Array[PackedVector2Array]:
	if node is CollisionPolygon2D:
		return of_polygon(node as CollisionPolygon2D)
	return of_shape((node as CollisionShape2D).shape if node is CollisionShape2D else null)


## A whole cell, relative to its centre.
static func of_cell(tiles: TileSet) -> PackedVector2Array:
	var half := tiles.tile_size / 2.0
	if tiles.tile_shape == TileSet.TILE_SHAPE_SQUARE:
		return corners(Rect2(-half, tiles.tile_size))
	return [Vector2(0, -half.y), Vector2(half.x, 0), Vector2(0, half.y), Vector2(-half.x, 0)]


static func of_tile(data: TileData, physics_layer: int) -> Array[PackedVector2Array]:
	var outlines: Array[PackedVector2Array] = []
	for polygon in data.get_collision_polygons_count(physics_layer):
		outlines.append(data.get_collision_polygon_points(physics_layer, polygon))
	return outlines.filter(_is_drawn)


static func flips(layer: TileMapLayer, cell: Vector2i) -> Transform2D:
	# Godot transposes a cell first, and then flips it.
	var turn := Transform2D.IDENTITY
	if layer.is_cell_transposed(cell):
		turn = Transform2D(Vector2.DOWN, Vector2.RIGHT, Vector2.ZERO)
	return turn.scaled(
		Vector2(
			-1 if layer.is_cell_flipped_h(cell) else 1, -1 if layer.is_cell_flipped_v(cell) else 1
		)
	)


## Joins outlines that touch, unless they would enclose a hole. Lines become thin polygons.
static func merged(outlines: Array[PackedVector2Array]) -> Array[PackedVector2Array]:
	var parts: Array[PackedVector2Array] = []
	for outline in outlines:
		if outline.size() == 2:
			outline = Geometry2D.offset_polyline(outline, 0.5)[0]
		var place := parts.size()
		for at in range(parts.size() - 1, -1, -1):
			var union := Geometry2D.merge_polygons(parts[at], outline)
			if union.size() == 1:
				outline = union[0]
				parts.remove_at(at)
				place = at
		parts.insert(place, outline)
	return parts


## The parts of [param outline] that lie in any of [param limits].
static func within(
	outline: PackedVector2Array, limits: Array[PackedVector2Array]
) -> Array[PackedVector2Array]:
	var parts: Array[PackedVector2Array] = []
	for limit in limits:
		parts.append_array(Geometry2D.intersect_polygons(outline, limit))
	return parts


## The part of [param area] on the negative side of the x axis of [param edge].
static func behind(edge: Transform2D, area: Rect2) -> Array[PackedVector2Array]:
	var reach := area.size.length() / minf(edge.x.length(), edge.y.length())
	var half_plane := edge * corners(Rect2(-reach, -reach, reach, 2.0 * reach))
	return Geometry2D.intersect_polygons(half_plane, corners(area))


static func bounds(outline: PackedVector2Array) -> Rect2:
	var rect := Rect2(outline[0], Vector2.ZERO)
	for point in outline:
		rect = rect.expand(point)
	return rect


static func is_marked_solid(tiles: TileSet, data: TileData) -> bool:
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


static func corners(rect: Rect2) -> PackedVector2Array:
	var east := Vector2(rect.size.x, 0.0)
	return [rect.position, rect.position + east, rect.end, rect.end - east]


static func _capsule(half_size: Vector2) -> PackedVector2Array:
	var points := PackedVector2Array()
	var centre := Vector2(0.0, half_size.y - half_size.x)
	for side: float in [1.0, -1.0]:
		for step in ARC_STEPS + 1:
			points.append(side * (centre + Vector2.from_angle(PI * step / ARC_STEPS) * half_size.x))
	return points
