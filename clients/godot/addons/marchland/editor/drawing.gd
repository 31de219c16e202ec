@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandDrawing
extends MarchlandMapContents
## The walls and objects of a scene, and a grid of squares or diamonds that covers them.
##
## All positions are in the scene's coordinates. [MarchlandSceneReader] fills it.

## The custom data and metadata that make a tile or a whole layer a wall.
const SOLID_NAMES: Array[String] = ["solid", "collides", "collision"]
## The tile size of a scene without tile layers.
const DEFAULT_TILE_SIZE := 32.0
## The fraction of a tile that counts as a rounding error.
const TOLERANCE := 0.001
## The air around a side view, for jumps and falls. Only a higher jump changes the map's size.
const AIR_M := 8.0

## Outlines of walls. One with only two points is a line.
var walls: Array[PackedVector2Array] = []
## Outlines of one-way platforms. Only a side view has any.
var platforms: Array[PackedVector2Array] = []
## Null unless the scene is a side view.
var side_view: MarchlandLevelSettings
## The positions of the scene's player characters.
var players := PackedVector2Array()
var tile_m := 1.0
## Each is solid on the negative side of its x axis.
var half_planes: Array[Transform2D] = []
## Outlines of the cells of all tile layers.
var cells: Array[PackedVector2Array] = []
## Sprites and navigation regions. The map covers them if the scene has no tiles.
var backdrops: Array[PackedVector2Array] = []
## Points that the map must cover.
var extent := PackedVector2Array()
var navigation: MarchlandMapNavigation
## The grid's north-west corner.
var origin := Vector2.ZERO
## The side of a square, or the width of a diamond.
var tile_size := INF
var is_isometric := false
## In tiles.
var size := Vector2i.ZERO
## The tiles between [member origin] and the server's 0, 0. Negative if the map has shrunk.
var grown := Vector2i.ZERO

# The edges of a tile whose size is 1.
var _axes := Transform2D.IDENTITY


func _init(scene: Node) -> void:
	var movement := str(scene.get_meta("movement", "top_down"))
	if movement == "side_view":
		side_view = MarchlandLevelSettings.new(scene, report, true)
	elif movement != "top_down":
		report.warn(scene.name, "exported top-down, because the metadata movement is not side_view")
	tile_m = number_of(scene, "tile_m", tile_m)
	navigation = MarchlandMapNavigation.new(
		scene, MarchlandMapReport.new() if side_view else report
	)
	MarchlandSceneReader.new(scene, self).read()
	if tile_size == INF:
		tile_size = DEFAULT_TILE_SIZE
		for backdrop in backdrops:
			extent.append_array(backdrop)
	tile_size = number_of(scene, "tile_size", tile_size)
	if side_view and is_isometric:
		report.refuse(scene.name, "a side view cannot have isometric tiles")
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
	super(object)
	if object.needs_room():
		extent.append(object.position)


func _fit_grid() -> void:
	for object in objects():
		if object.needs_room():
			# The edge of the map is a wall, and a character needs room next to it.
			var around := grid().translated(object.position - origin)
			extent.append_array(around * MarchlandOutlines.corners(Rect2().grow(0.45)))
	var box := bounds(grid().affine_inverse()).grow(-TOLERANCE)
	if side_view:
		var more_m := maxf(side_view.jump_height + side_view.height - AIR_M, 0.0)
		box = box.grow(AIR_M / tile_m).grow_side(SIDE_TOP, more_m / tile_m)
	origin = grid() * box.position.floor()
	size = Vector2i((box.end.ceil() - box.position.floor()).clampf(1.0, 1e9))
	for edge in half_planes:
		walls.append_array(MarchlandOutlines.behind(edge, grid() * Rect2(Vector2.ZERO, size)))
	for object in objects():
		var place := MarchlandOutlines.bounds(grid().affine_inverse() * object.points())
		if not place.intersects(Rect2(Vector2.ZERO, size)):
			report.warn(object.path, "this area is outside the map")
