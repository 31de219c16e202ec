@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandDrawing
extends RefCounted
## The walls and objects of a scene, and a grid of squares or diamonds that covers them.
##
## All positions are in the scene's coordinates. [MarchlandSceneReader] fills it.

## The custom data and metadata that make a tile or a whole layer a wall.
const SOLID_NAMES: Array[String] = ["solid", "collides", "collision"]
## The tile size of a scene without tile layers.
const DEFAULT_TILE_SIZE := 32.0
## The fraction of a tile that counts as a rounding error.
const TOLERANCE := 0.001

var report := MarchlandMapReport.new()
## Why the scene cannot be exported.
var problems: PackedStringArray:
	get:
		return report.problems
## Outlines of walls. One with only two points is a line.
var walls: Array[PackedVector2Array] = []
## Each is solid on the negative side of its x axis.
var half_planes: Array[Transform2D] = []
## Outlines of the cells of all tile layers.
var cells: Array[PackedVector2Array] = []
## Sprites and navigation regions. The map covers them if the scene has no tiles.
var backdrops: Array[PackedVector2Array] = []
## Points that the map must cover.
var extent := PackedVector2Array()
## Arrays of [MarchlandMarker], by object layer.
var markers: Dictionary[String, Array] = {}
var navigation: MarchlandMapNavigation
## The files of the scenes that are part of this one.
var instanced: Dictionary[String, bool] = {}
## The grid's north-west corner.
var origin := Vector2.ZERO
## The side of a square, or the width of a diamond.
var tile_size := INF
var is_isometric := false
## In tiles.
var size := Vector2i.ZERO

# The edges of a tile whose size is 1.
var _axes := Transform2D.IDENTITY
var _paths_by_id: Dictionary[int, String] = {}


func _init(scene: Node) -> void:
	navigation = MarchlandMapNavigation.new(scene, report)
	MarchlandSceneReader.new(scene, self).read()
	if tile_size == INF:
		tile_size = DEFAULT_TILE_SIZE
		for backdrop in backdrops:
			extent.append_array(backdrop)
	tile_size = number_of(scene, "tile_size", tile_size)
	if extent.is_empty() and problems.is_empty():
		report.refuse(scene.name, "the scene has no tiles, 2D static bodies or Marker2D nodes")
	if problems.is_empty():
		_fit_grid()


## A node's metadata that must be a positive number.
func number_of(node: Node, key: String, default: float) -> float:
	var value: Variant = node.get_meta(key, default)
	if (value is float or value is int) and value > 0 and value < INF:
		return value
	report.refuse(node.name, "the metadata %s must be a positive number" % key)
	return default


## From tiles to the scene's coordinates.
func grid() -> Transform2D:
	return Transform2D(_axes.x * tile_size, _axes.y * tile_size, origin)


## The bounding box of the level after [param transform].
func bounds(transform: Transform2D) -> Rect2:
	return MarchlandOutlines.bounds(transform * extent)


## Aligns the grid with the layer that has the smallest tiles. Diamonds go before squares.
func align(layer: TileMapLayer, transform: Transform2D) -> void:
	var cell := Vector2(layer.tile_set.tile_size)
	var has_diamonds := layer.tile_set.tile_shape == TileSet.TILE_SHAPE_ISOMETRIC
	var width := cell.x * transform.x.length()
	var side := width if has_diamonds else minf(width, cell.y * transform.y.length())
	if not (side < tile_size * (1.0 - TOLERANCE) if has_diamonds == is_isometric else has_diamonds):
		return
	tile_size = side
	origin = transform.origin
	is_isometric = has_diamonds
	if has_diamonds:
		# Layouts and offset axes only number the same diamonds differently.
		var centre := transform.translated_local(layer.map_to_local(Vector2i.ZERO))
		var diamond := centre * MarchlandOutlines.of_cell(layer.tile_set)
		origin = diamond[0]
		_axes = Transform2D(
			(diamond[1] - origin) / side, (diamond[3] - origin) / side, Vector2.ZERO
		)


func add(object: MarchlandMarker) -> void:
	if object.id == 0:
		var why := "the metadata id must be an integer from 1 to %d" % MarchlandMarker.ID_MAX
		report.refuse(object.path, why)
	elif object.id in _paths_by_id:
		var why := "it has the same id as %s; change its metadata id" % _paths_by_id[object.id]
		report.refuse(object.path, why)
	_paths_by_id[object.id] = object.path
	if object.layer not in markers:
		markers[object.layer] = []
	markers[object.layer].append(object)
	if object.needs_room():
		extent.append(object.position)


func objects() -> Array[MarchlandMarker]:
	var all: Array[MarchlandMarker] = []
	for layer in markers:
		all.append_array(markers[layer])
	return all


## The objects at which the server starts players.
func spawns() -> Array[MarchlandMarker]:
	var found: Array[MarchlandMarker] = []
	if MarchlandMarker.SPAWN_LAYER in markers:
		found.assign(markers[MarchlandMarker.SPAWN_LAYER])
	for field: String in ["name", "layer", "type"]:
		if found.is_empty():
			for object in objects():
				if MarchlandMarker.is_start(str(object.get(field))):
					found.append(object)
	return found


func portals() -> Array[MarchlandMarker]:
	return objects().filter(func(object: MarchlandMarker) -> bool: return object.is_portal())


func named(name: String) -> Array[MarchlandMarker]:
	var key := MarchlandMarker.folded(name)
	return objects().filter(
		func(object: MarchlandMarker) -> bool: return MarchlandMarker.folded(object.name) == key
	)


## Why the server would refuse a portal that leads to this map, or an empty string.
func arrival_problem(portal: MarchlandMarker) -> String:
	if not portal.has_target():
		return "a portal needs to_map or to_point"
	var count := named(portal.to_point()).size()
	if portal.to_point().is_empty() or count == 1:
		return ""
	var map := portal.to_map() if portal.to_map() else "this map"
	return "to_point needs one object named %s, but %s has %d" % [portal.to_point(), map, count]


func _fit_grid() -> void:
	for object in objects():
		if object.needs_room():
			# The edge of the map is a wall, and a character needs room next to it.
			var around := grid().translated(object.position - origin)
			extent.append_array(around * MarchlandOutlines.corners(Rect2().grow(0.45)))
	var box := bounds(grid().affine_inverse()).grow(-TOLERANCE)
	origin = grid() * box.position.floor()
	size = Vector2i((box.end.ceil() - box.position.floor()).clampf(1.0, 1e9))
	for edge in half_planes:
		walls.append_array(MarchlandOutlines.behind(edge, grid() * Rect2(Vector2.ZERO, size)))
	for object in objects():
		var place := MarchlandOutlines.bounds(grid().affine_inverse() * object.points())
		if not place.intersects(Rect2(Vector2.ZERO, size)):
			report.warn(object.path, "this area is outside the map")
