@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandDrawing
extends RefCounted
## The walls and markers of a scene, and a grid of square tiles that covers them.
##
## All positions are in the scene's coordinates. The scene need not be in the tree, so transforms
## are accumulated here.

## The custom data and metadata that make a tile or a whole layer a wall.
const SOLID_NAMES: Array[String] = ["solid", "collides", "collision"]
## The tile size of a scene without tile layers.
const DEFAULT_TILE_SIZE := 32.0
## The fraction of a tile that counts as a rounding error.
const TOLERANCE := 0.001
## Scene tiles can contain tile layers, and so themselves.
const NESTING_MAX := 8

## Why the scene cannot be exported.
var problems := PackedStringArray()
## Outlines of walls. One with only two points is a line.
var walls: Array[PackedVector2Array] = []
## Arrays of [MarchlandMarker], by object layer.
var markers: Dictionary[String, Array] = {}
## The grid's north-west corner.
var origin := Vector2.ZERO
var tile_size := INF
## In tiles.
var size := Vector2i.ZERO

# Rectangles that the map must cover.
var _areas: Array[Rect2] = []
var _sprites: Array[Rect2] = []
var _half_planes: Array[Transform2D] = []
var _paths_by_id: Dictionary[int, String] = {}
var _nesting := 0


func _init(scene: Node) -> void:
	_read(scene, Transform2D.IDENTITY, "")
	if tile_size == INF:
		tile_size = DEFAULT_TILE_SIZE
		_areas.append_array(_sprites)
	tile_size = number_of(scene, "tile_size", tile_size)
	if _areas.is_empty() and problems.is_empty():
		_refuse(scene.name, "the scene has no tiles, 2D static bodies or Marker2D nodes to export")
	if problems.is_empty():
		_fit_grid()


## A node's metadata that must be a positive number.
func number_of(node: Node, key: String, default: float) -> float:
	var value: Variant = node.get_meta(key, default)
	if (value is float or value is int) and value > 0 and value < INF:
		return value
	_refuse(node.name, "the metadata %s must be a positive number" % key)
	return default


## [param path] leads from the scene's root to [param node].
func _read(node: Node, parent_transform: Transform2D, path: String) -> void:
	# These move, or are not drawn in the world's coordinates.
	if node is CharacterBody2D or node is RigidBody2D or node is AnimatableBody2D:
		return
	if node is CanvasLayer or node is Parallax2D or node is Viewport:
		return
	var transform := Transform2D.IDENTITY
	var item := node as CanvasItem
	if item != null:
		transform = item.get_transform()
		if not item.top_level:
			transform = parent_transform * transform
	var label := path if path else str(node.name)
	var body := node.get_parent() as StaticBody2D
	if not transform.is_finite() or is_zero_approx(transform.determinant()):
		return
	if node is TileMapLayer:
		_read_layer(node as TileMapLayer, transform, label)
	elif node.is_class("TileMap"):
		_refuse(label, "convert this TileMap to TileMapLayer nodes first")
	elif node is Marker2D:
		_read_marker(node as Marker2D, transform.origin, label)
	elif node is Sprite2D:
		_sprites.append(transform * (node as Sprite2D).get_rect())
	elif body != null and body.collision_layer != 0:
		_read_collider(node, transform)
	for child in node.get_children():
		# A layer in the tree has instantiated its scene tiles, which are read with the layer.
		var is_tile := node is TileMapLayer and child.owner == null and child.scene_file_path != ""
		if not (is_tile and node.is_inside_tree()):
			_read(child, transform, path.path_join(child.name))


func _read_collider(node: Node, transform: Transform2D) -> void:
	var outlines: Array[PackedVector2Array] = []
	var holder := node as CollisionShape2D
	var polygon := node as CollisionPolygon2D
	if holder != null and not holder.disabled:
		var boundary := holder.shape as WorldBoundaryShape2D
		if boundary != null:
			var edge := Transform2D(boundary.normal.angle(), boundary.normal * boundary.distance)
			_half_planes.append(transform * edge)
			_areas.append(Rect2(_half_planes[-1].origin, Vector2.ZERO))
		outlines = MarchlandOutlines.of_shape(holder.shape)
	elif polygon != null and not polygon.disabled:
		outlines = MarchlandOutlines.of_polygon(polygon)
	for outline in outlines:
		walls.append(transform * outline)
		_areas.append(MarchlandOutlines.bounds(walls[-1]))


func _read_layer(layer: TileMapLayer, transform: Transform2D, path: String) -> void:
	var tiles := layer.tile_set
	if not layer.enabled or tiles == null or not layer.get_used_rect().has_area():
		return
	if tiles.tile_shape != TileSet.TILE_SHAPE_SQUARE:
		var shape: String = ["isometric", "half-offset", "hexagonal"][tiles.tile_shape - 1]
		_refuse(path, "its tile set is %s, but the server supports only square grids" % shape)
		return
	var cell_size := Vector2(tiles.tile_size)
	var used := Rect2(layer.get_used_rect())
	_areas.append(transform * Rect2(used.position * cell_size, used.size * cell_size))
	var side := minf(cell_size.x * transform.x.length(), cell_size.y * transform.y.length())
	if side < tile_size * (1.0 - TOLERANCE):
		tile_size = side
		origin = transform.origin
	var is_wall := SOLID_NAMES.map(layer.get_meta.bind(false)).any(MarchlandOutlines.is_true)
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
			_refuse(path, "the tile at %s is no longer in the tile set" % cell)
			return
		for outline in MarchlandOutlines.of_cell(layer, cell, is_wall):
			walls.append(centre * outline)


func _read_scene_tile(
	source: TileSetScenesCollectionSource, id: int, centre: Transform2D, path: String
) -> void:
	var packed := source.get_scene_tile_scene(id) if source.has_scene_tile_id(id) else null
	if packed == null or _nesting == NESTING_MAX:
		_refuse(path, "the scene of this tile is missing or contains itself")
		return
	var scene := packed.instantiate()
	_nesting += 1
	_read(scene, centre, path)
	_nesting -= 1
	scene.free()


func _read_marker(node: Marker2D, position: Vector2, path: String) -> void:
	var marker := MarchlandMarker.new(node, position, path)
	if marker.id == 0:
		_refuse(path, "the metadata id must be an integer from 1 to %d" % MarchlandMarker.ID_MAX)
	elif marker.id in _paths_by_id:
		_refuse(path, "it has the same id as %s; change its metadata id" % _paths_by_id[marker.id])
	_paths_by_id[marker.id] = path
	if marker.layer not in markers:
		markers[marker.layer] = []
	markers[marker.layer].append(marker)
	_areas.append(Rect2(position, Vector2.ZERO))


## Aligns the grid with the layer that has the smallest tiles.
func _fit_grid() -> void:
	var bounds := _areas[0]
	for area in _areas:
		bounds = bounds.merge(area)
	for layer in markers:
		for marker: MarchlandMarker in markers[layer]:
			# The edge of the map is a wall, and a character needs room next to it.
			var room := Rect2(marker.position, Vector2.ZERO).grow(tile_size * 0.45)
			bounds = bounds.merge(room)
	var margin := Vector2.ONE * TOLERANCE
	var first := ((bounds.position - origin) / tile_size + margin).floor()
	var last := ((bounds.end - origin) / tile_size - margin).ceil()
	origin += first * tile_size
	size = Vector2i((last - first).clampf(1.0, 1e9))
	for edge in _half_planes:
		walls.append_array(MarchlandOutlines.behind(edge, Rect2(origin, size * tile_size)))


func _refuse(path: String, why: String) -> void:
	problems.append("%s: %s." % [path, why])
