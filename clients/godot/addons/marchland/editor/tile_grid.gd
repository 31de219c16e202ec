@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandTileGrid
extends RefCounted
## The server's tiles for a drawing, so that the export can check where characters can walk.
##
## Arguments and results are in the scene's coordinates. A tile is an index, row by row.

var size: Vector2i
## 1 for each tile that the server will block.
var solid: PackedByteArray
## 1 for each tile on which a tile layer draws something.
var drawn: PackedByteArray
## The tiles that are solid although no wall covers them.
var outside := PackedInt32Array()

var _to_scene: Transform2D
var _to_tiles: Transform2D


func _init(drawing: MarchlandDrawing) -> void:
	size = drawing.size
	_to_scene = drawing.grid()
	_to_tiles = _to_scene.affine_inverse()
	solid = cover(drawing.walls, true)
	drawn = cover(drawing.cells)
	for marker in drawing.objects():
		if MarchlandOutlines.is_true(marker.properties.get("solid")):
			solid[tile_at(marker.position)] = 1
	if drawing.is_isometric:
		# A grid of diamonds reaches far beyond a level that is drawn as a rectangle.
		keep(cover([MarchlandOutlines.corners(drawing.bounds(Transform2D.IDENTITY).grow(-0.1))]))


## Blocks each tile that is 0 in [param walkable].
func keep(walkable: PackedByteArray) -> void:
	for tile in solid.size():
		if walkable[tile] == 0 and solid[tile] == 0:
			solid[tile] = 1
			outside.append(tile)


## 1 for each tile whose centre is in an outline. [param as_walls] adds the tiles that thin and
## small shapes block, as the server's maps/src/shapes.rs does.
func cover(outlines: Array[PackedVector2Array], as_walls := false) -> PackedByteArray:
	var tiles := PackedByteArray()
	tiles.resize(size.x * size.y)
	for outline in outlines:
		var points := _to_tiles * outline
		var mean := Vector2.ZERO
		for at in points.size():
			# Edges often run exactly through centres, where a rounding error would decide.
			points[at] = points[at].snappedf(1.0 / 16384)
			mean += points[at] / points.size()
		var lines := _scan(tiles, points, Vector2.AXIS_X, as_walls)
		if as_walls and lines + _scan(tiles, points, Vector2.AXIS_Y, true) == 0:
			_mark(tiles, Vector2i(mean.floor()))
	return tiles


## The nearest tile for a position outside the map.
func tile_at(position: Vector2) -> int:
	var cell := Vector2i((_to_tiles * position).floor()).clamp(Vector2i.ZERO, size - Vector2i.ONE)
	return cell.y * size.x + cell.x


func centre(tile: int) -> Vector2:
	@warning_ignore("integer_division")
	return _to_scene * Vector2(tile % size.x + 0.5, tile / size.x + 0.5)


## The tiles within [param margin] tiles of the bounding box of [param points].
func around(points: PackedVector2Array, margin: float) -> Array[int]:
	var box := MarchlandOutlines.bounds(_to_tiles * points).grow(margin)
	var tiles: Array[int] = []
	for y in range(maxi(floori(box.position.y), 0), mini(ceili(box.end.y), size.y)):
		for x in range(maxi(floori(box.position.x), 0), mini(ceili(box.end.x), size.x)):
			tiles.append(y * size.x + x)
	return tiles


func is_free(tile: int) -> bool:
	return solid[tile] == 0


## Whether a tile is free and has ground under it.
func is_floor(tile: int) -> bool:
	return solid[tile] == 0 and drawn[tile] == 1


func is_at_edge(tile: int) -> bool:
	return tile < size.x or tile >= solid.size() - size.x or (tile + 1) % size.x <= 1


## The tiles that are connected to [param start] and 0 in [param seen], where they become 1.
func flood(start: int, seen: PackedByteArray) -> Array[int]:
	var room: Array[int] = []
	var pending: Array[int] = [start]
	while not pending.is_empty():
		var tile: int = pending.pop_back()
		if tile >= 0 and tile < seen.size() and seen[tile] == 0:
			seen[tile] = 1
			room.append(tile)
			pending.append(tile - size.x)
			pending.append(tile + size.x)
			pending.append(tile - 1 if tile % size.x > 0 else -1)
			pending.append(tile + 1 if (tile + 1) % size.x > 0 else -1)
	return room


## Follows each line of centres that crosses the outline, and returns their number.
func _scan(tiles: PackedByteArray, points: PackedVector2Array, along: int, as_wall: bool) -> int:
	var across := 1 - along
	var box := MarchlandOutlines.bounds(points)
	var lines := _centres(box.position[across], box.end[across], across)
	for line: int in lines:
		var crossings := PackedFloat64Array()
		for at in points.size():
			var from := points[at - 1]
			var to := points[at]
			if (from[across] <= line + 0.5) != (to[across] <= line + 0.5):
				crossings.append(
					remap(line + 0.5, from[across], to[across], from[along], to[along])
				)
		crossings.sort()
		for at in range(0, crossings.size(), 2):
			var span := _centres(crossings[at], crossings[at + 1], along)
			if span.is_empty() and as_wall:
				span = [floori((crossings[at] + crossings[at + 1]) / 2.0)]
			elif along == Vector2.AXIS_Y:
				continue
			for step: int in span:
				_mark(tiles, Vector2i(step, line) if along == 0 else Vector2i(line, step))
	return lines.size()


func _centres(low: float, high: float, axis: int) -> Array:
	return range(maxi(ceili(low - 0.5), 0), mini(ceili(high - 0.5), size[axis]))


func _mark(tiles: PackedByteArray, cell: Vector2i) -> void:
	if Rect2i(Vector2i.ZERO, size).has_point(cell):
		tiles[cell.y * size.x + cell.x] = 1
