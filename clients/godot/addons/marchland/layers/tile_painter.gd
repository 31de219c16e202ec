@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandTilePainter
extends RefCounted
## Copies one layer's cells to a [TileMapLayer], a block at a time and the nearest first.

## A block is 16 by 16 cells, like a rendering quadrant of the default size.
const _BLOCK_SHIFT := 4
const _BLOCK_SIZE := Vector2i.ONE * (1 << _BLOCK_SHIFT)
const _BRUSHES_KEPT := 4096
const _NO_TILE := Vector4i(-1, -1, -1, -1)

# The time that all painters together have used in one frame.
static var _used_us := 0
static var _used_in_frame := -1

var _target: TileMapLayer
var _chunks: MarchlandChunks
var _layer: String
var _cells_to_local: Transform2D
var _bounds: Rect2i
var _choose: Callable
var _picker: MarchlandTerrainPicker
var _choices: MarchlandTileChoices
# By the bytes of a value.
var _brushes: Dictionary[PackedByteArray, _Brush] = {}
var _unloaded := _Brush.new()
# For each block, the cells that are out of date.
var _stale: Dictionary[Vector2i, Rect2i] = {}


## [param choose] takes the bytes of a value, and returns what
## [method MarchlandTileLayer._choose_tile] does. Cells outside [param bounds] get no tile.
func _init(
	target: TileMapLayer,
	chunks: MarchlandChunks,
	layer: String,
	cells_to_local: Transform2D,
	bounds: Rect2i,
	choose: Callable
) -> void:
	_target = target
	_chunks = chunks
	_layer = layer
	_cells_to_local = cells_to_local
	_bounds = bounds
	_choose = choose
	_picker = MarchlandTerrainPicker.new(target, cells_to_local)
	_choices = MarchlandTileChoices.new(target.tile_set)
	_unloaded.terrain = MarchlandTerrainPicker.UNKNOWN
	chunks.loaded.connect(_on_chunk)
	chunks.unloaded.connect(_on_chunk)
	chunks.changed.connect(_on_cell)
	for cells in chunks.rectangles(chunks.code_of(layer)):
		_on_chunk(layer, cells)


## Continues the work of an earlier painter of the same target. Returns [code]false[/code] if its
## tiles are of other cells, or in other places.
func take_over(other: MarchlandTilePainter) -> bool:
	if other == null or other._chunks != _chunks or other._cells_to_local != _cells_to_local:
		return false
	for cells: Rect2i in other._stale.values():
		_on_chunk(_layer, cells)
	var has_same_cells := other._layer == _layer and _bounds.encloses(other._bounds)
	return has_same_cells and other._choices.tile_set == _choices.tile_set


func is_done() -> bool:
	return _stale.is_empty()


## Paints blocks around [param centre] until all painters have used about [param budget_ms] of
## this frame. Each paints at least one block.
func paint(centre: Vector2i, budget_ms: float) -> void:
	if _used_in_frame != Engine.get_process_frames():
		_used_in_frame = Engine.get_process_frames()
		_used_us = 0
	# Arrays of vectors are sorted natively, by their first part.
	var order: Array[Vector3i] = []
	for block in _stale:
		order.append(
			Vector3i(int(_stale[block].get_center().distance_to(centre)), block.x, block.y)
		)
	order.sort()
	for entry in order:
		var began := Time.get_ticks_usec()
		var block := Vector2i(entry.y, entry.z)
		_paint_cells(_stale[block])
		_stale.erase(block)
		# Godot would otherwise rebuild the quadrants at the end of the frame, outside the budget.
		_target.update_internals()
		var block_us := Time.get_ticks_usec() - began
		_used_us += block_us
		if _used_us + block_us >= budget_ms * 1000.0:
			return


## The coordinates of a cell's tile.
func coords_of(cell: Vector2i) -> Vector2i:
	return _target.local_to_map(_cells_to_local * (Vector2(cell) + Vector2(0.5, 0.5)))


func _on_cell(layer: String, cell: Vector2i) -> void:
	_on_chunk(layer, Rect2i(cell, Vector2i.ONE))


func _on_chunk(layer: String, cells: Rect2i) -> void:
	if layer != _layer:
		return
	if not _choices.terrains.is_empty():
		cells = cells.grow(1)
	cells = cells.intersection(_bounds)
	if not cells.has_area():
		return
	var last := cells.end - Vector2i.ONE
	for y in range(cells.position.y >> _BLOCK_SHIFT, (last.y >> _BLOCK_SHIFT) + 1):
		for x in range(cells.position.x >> _BLOCK_SHIFT, (last.x >> _BLOCK_SHIFT) + 1):
			var block := Vector2i(x, y)
			var part := cells.intersection(Rect2i(block * _BLOCK_SIZE, _BLOCK_SIZE))
			_stale[block] = _stale[block].merge(part) if block in _stale else part


func _paint_cells(cells: Rect2i) -> void:
	var outer := cells.grow(1)
	var width := outer.size.x
	var brushes := _brushes_in(outer)
	var terrains := PackedInt32Array()
	for brush in brushes:
		terrains.append(brush.terrain)
	for y in range(cells.position.y, cells.end.y):
		var at := (y - outer.position.y) * width
		for x in range(cells.position.x, cells.end.x):
			at += 1
			var tile := brushes[at].tile
			if terrains[at] >= 0:
				var square := terrains.slice(at - width - 1, at - width + 2)
				square.append_array(terrains.slice(at - 1, at + 2))
				square.append_array(terrains.slice(at + width - 1, at + width + 2))
				tile = _picker.pick(square, Vector2i(x, y))
			_target.set_cell(coords_of(Vector2i(x, y)), tile.z, Vector2i(tile.x, tile.y), tile.w)


## Row by row.
func _brushes_in(cells: Rect2i) -> Array[_Brush]:
	var brushes: Array[_Brush] = []
	var previous: MarchlandMessages.CellValueMessage = null
	var brush := _unloaded
	for value in _chunks.values_in(_chunks.code_of(_layer), cells):
		if value != previous:
			previous = value
			brush = _brush_for(value.shown) if value != null else _unloaded
		brushes.append(brush)
	return brushes


func _brush_for(shown: PackedByteArray) -> _Brush:
	if shown not in _brushes:
		if _brushes.size() >= _BRUSHES_KEPT:
			_brushes.clear()
		_brushes[shown] = _brush_of(_choose.call(shown))
	return _brushes[shown]


func _brush_of(choice: Variant) -> _Brush:
	var brush := _Brush.new()
	var mistake := _choices.mistake_in(choice)
	if not mistake.is_empty():
		push_error("MarchlandTileLayer %s: %s" % [_target.name, mistake])
	elif choice is String or choice is StringName:
		brush.terrain = _choices.terrains[str(choice)]
	elif choice != null:
		brush.tile = MarchlandTileChoices.tile_of(choice)
	return brush


class _Brush:
	var terrain := MarchlandTerrainPicker.NONE
	## Only for a value without a terrain.
	var tile := _NO_TILE
