class_name DemoTerrain
extends RefCounted
## Chooses the sprites for a map, by the rules in [code]clients/art/README.md[/code].
##
## The map is drawn in cells. A cell is one tile, or a part of a tile that is much wider than 2 m.

const CELL_PIXELS := 16
const CELL_M := 2.0
const CHUNK_CELLS := 16
const HOUSE_MAX_CELLS := 12
## Frames of the sprite [code]detail[/code], each as likely as 1 in 32.
const DETAILS: Dictionary[String, Array] = {
	"grass": [0, 0, 0, 0, 1],
	"meadow": [0, 0, 1, 1, 2, 3],
	"forest": [0, 0],
	"path": [4],
	"water": [5, 5, 5, 5],
}
const AROUND_CORNER: Array[Vector2i] = [Vector2i(-1, -1), Vector2i.UP, Vector2i.LEFT, Vector2i.ZERO]

var pixels_per_metre: float
## Cells of the whole world.
var size: Vector2i

var _map: DemoMap
var _cells_per_tile: int
var _first_cell: Vector2i
# The cells that were looked up for the current chunk.
var _cells: Dictionary[Vector2i, String] = {}


func _init(map: DemoMap) -> void:
	_map = map
	_cells_per_tile = maxi(1, roundi(map.tile_m / CELL_M))
	pixels_per_metre = CELL_PIXELS * _cells_per_tile / map.tile_m
	size = map.size * _cells_per_tile
	_first_cell = map.first * _cells_per_tile


## A square of cells, with the trees and buildings whose upper left cell is in it.
func chunk(place: Vector2i) -> Node2D:
	_cells.clear()
	var node := Node2D.new()
	node.y_sort_enabled = true
	var flat := _stamps(node, 0)
	flat.z_index = -3
	var details := _stamps(node, 0)
	details.z_index = -2
	var first := place * CHUNK_CELLS
	var area := Rect2i(first, Vector2i.ONE * CHUNK_CELLS)
	if not _map.is_interior:
		area = area.intersection(Rect2i(_first_cell, size + Vector2i.ONE))
	for y in range(area.position.y, area.end.y):
		for x in range(area.position.x, area.end.x):
			_add_corner(flat, Vector2i(x, y))
			if Rect2i(_first_cell, size).has_point(Vector2i(x, y)):
				_add_cell(node, details, Vector2i(x, y))
	return node


func _at(cell: Vector2i) -> String:
	if cell not in _cells:
		_cells[cell] = _map.material_at(Vector2i((Vector2(cell) / _cells_per_tile).floor()))
	return _cells[cell]


func _is_built(cell: Vector2i) -> bool:
	return _at(cell) == "wall" or _at(cell) == "floor"


# The ground around a cell's upper left corner.
func _add_corner(flat: DemoStamps, cell: Vector2i) -> void:
	var levels := PackedInt32Array()
	for offset in AROUND_CORNER:
		var material := _at(cell + offset)
		if material == "wall" and _is_fountain(cell + offset):
			material = "path"
		levels.append(DemoAtlas.MATERIALS.find("grass" if material == "tree" else material))
	for level in DemoAtlas.MATERIALS.size():
		if level not in levels:
			continue
		var frame := 0
		for i in levels.size():
			frame |= int(levels[i] >= level) << i
		if frame == 15:
			frame += _scatter(cell) % 4
		flat.add(
			DemoAtlas.MATERIALS[level], frame, (Vector2(cell) - Vector2(0.5, 0.5)) * CELL_PIXELS
		)


func _add_cell(node: Node2D, details: DemoStamps, cell: Vector2i) -> void:
	var corner := cell * CELL_PIXELS
	var frames: Array = DETAILS.get(_at(cell), [])
	if _scatter(cell) % 32 < frames.size():
		var frame: int = frames[_scatter(cell) % 32]
		details.add("detail", frame, corner)
	if _at(cell) == "tree":
		_stamps(node, corner.y + 13).add("tree", _scatter(cell) % 4, corner - Vector2i(4, 16))
	if _at(cell) != "wall" or _is_built(cell + Vector2i.LEFT) or _is_built(cell + Vector2i.UP):
		return
	if _is_fountain(cell):
		_stamps(node, corner.y + 24).add("fountain", 0, corner - Vector2i(2, 2))
		return
	var house := Rect2i(cell, Vector2i.ONE)
	while house.size.x < HOUSE_MAX_CELLS and _is_built(Vector2i(house.end.x, cell.y)):
		house.size.x += 1
	while house.size.y < HOUSE_MAX_CELLS and _is_built(Vector2i(cell.x, house.end.y)):
		house.size.y += 1
	if house.size.x >= 3 and house.size.y >= 3 and _is_alone(house):
		_add_house(_stamps(node, house.end.y * CELL_PIXELS - 1), house)


func _is_fountain(cell: Vector2i) -> bool:
	var first := (
		cell - Vector2i(_at(cell + Vector2i.LEFT) == "wall", _at(cell + Vector2i.UP) == "wall")
	)
	return _at(first + Vector2i.LEFT) == "path" and _is_alone(Rect2i(first, Vector2i(2, 2)))


# Whether a rectangle is filled with floor inside wall and doors, and touches no other building.
func _is_alone(area: Rect2i) -> bool:
	for y in range(area.position.y - 1, area.end.y + 1):
		for x in range(area.position.x - 1, area.end.x + 1):
			var cell := Vector2i(x, y)
			if _is_built(cell) != area.has_point(cell):
				return false
			if area.grow(-1).has_point(cell) and _at(cell) != "floor":
				return false
	return true


func _add_house(stamps: DemoStamps, house: Rect2i) -> void:
	stamps.room = Rect2(house.position * CELL_PIXELS, house.size * CELL_PIXELS)
	var roof := DemoSprites.variant_of("house", _scatter(house.position))
	var last := house.size - Vector2i.ONE
	var ridge := (last.y - 1) >> 1
	for y in house.size.y:
		for x in house.size.x:
			var cell := house.position + Vector2i(x, y)
			var corner := cell * CELL_PIXELS
			var column := 0 if x == 0 else 2 if x == last.x else 1
			var is_door := _at(cell) == "floor" and not house.grow(-1).has_point(cell)
			if y == last.y:
				stamps.add("facade", 2 if is_door else int(column == 1), corner)
				continue
			var row := 0 if y == 0 else 4 if y == last.y - 1 else 2 + signi(y - ridge)
			stamps.add(roof, 3 * row + column, corner)
			if is_door:
				stamps.add("facade", 3, corner)
			elif y == 0 and x == last.x - 1:
				stamps.add(roof, 15, corner)
			elif y == ridge + 1 and column == 1 and x % 2 == 1:
				stamps.add(roof, 16, corner)


# A new child, which is sorted with the entities as if it stood at `y`.
static func _stamps(parent: Node2D, y: int) -> DemoStamps:
	var stamps := DemoStamps.new()
	stamps.position.y = y
	parent.add_child(stamps)
	return stamps


# A number that looks random, and is the same in every client.
static func _scatter(cell: Vector2i) -> int:
	var mixed := (cell.x * 7919 + cell.y * 104729 + 12345) % 65521
	return (mixed * mixed % 65521) >> 2
