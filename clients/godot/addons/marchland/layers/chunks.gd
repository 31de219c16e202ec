@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandChunks
extends RefCounted
## The chunks around the character, kept up to date from the server's frames.
##
## A chunk is one layer's cells in one plot, a square of [member side] by [member side] cells. It is
## never replaced by an older version. Games use [MarchlandLayers] instead.

## These signals are emitted in the middle of a frame, so their handlers must only take notes.
signal loaded(layer: String, cells: Rect2i)
signal unloaded(layer: String, cells: Rect2i)
## A cell of a loaded chunk shows another value.
signal changed(layer: String, cell: Vector2i)
## All chunks were unloaded, and the grid may have changed.
signal cleared

const SIDE_MAX := 32
## The layer of occupied cells has only masks.
const OCCUPANCY := 0
const _INDEX_BITS: Array[int] = [0, 1, 2, 4, 8, 16]

## The side of a cell in metres, or 0 on a map without layers.
var cell_m := 0.0
var side := 1
## Rises whenever [method blocks_at] may have another result.
var blocks_revision := 0

var _layout := MarchlandMessages.LayerLayoutMessage.new()
var _names: Dictionary[int, String] = {}
var _codes: Dictionary[String, int] = {}
var _plots: Dictionary[Vector2i, _Plot] = {}
# The logarithm of `side`.
var _shift := 0


## Applies a frame's layers, which may be [code]null[/code]. Returns [code]false[/code] if they are
## malformed: the client then needs a full frame.
func apply(layers: MarchlandMessages.LayersMessage, is_full := false) -> bool:
	if is_full and (layers == null or layers.layout == null):
		clear()
	if layers == null:
		return true
	if layers.layout != null and not _take_layout(layers.layout):
		return false
	if layers.window != null:
		var window := layers.window
		_keep(Rect2i(window.x, window.z, window.width, window.height))
	return layers.chunks.all(_take_chunk) and layers.changes.all(_take_change)


## Forgets the grid and all chunks.
func clear() -> void:
	if cell_m == 0.0:
		return
	_keep(Rect2i())
	_layout = MarchlandMessages.LayerLayoutMessage.new()
	_names.clear()
	_codes.clear()
	cell_m = 0.0
	blocks_revision += 1
	cleared.emit()


## The code of one of the game's layers, or -1.
func code_of(layer: String) -> int:
	return _codes.get(layer, -1)


## The union of all layers' masks, or -1 if a chunk of the cell's plot is missing.
func blocks_at(cell: Vector2i) -> int:
	var plot: _Plot = _plots.get(Vector2i(cell.x >> _shift, cell.y >> _shift))
	if plot == null or plot.chunks.size() < _names.size():
		return -1
	var index := _index_of(cell)
	var mask := 0
	for code in plot.chunks:
		mask |= plot.chunks[code].values[index].blocks
	return mask


## A cell's value, which must not be modified, or [code]null[/code] if its chunk is missing.
func value_at(code: int, cell: Vector2i) -> MarchlandMessages.CellValueMessage:
	var chunk := _chunk(Vector2i(cell.x >> _shift, cell.y >> _shift), code)
	return chunk.values[_index_of(cell)] if chunk != null else null


## The same for a rectangle, row by row. It is much faster than a call for each cell.
func values_in(code: int, cells: Rect2i) -> Array[MarchlandMessages.CellValueMessage]:
	var values: Array[MarchlandMessages.CellValueMessage] = []
	for y in range(cells.position.y, cells.end.y):
		var x := cells.position.x
		while x < cells.end.x:
			var count := mini(side - (x & (side - 1)), cells.end.x - x)
			var chunk := _chunk(Vector2i(x >> _shift, y >> _shift), code)
			if chunk != null:
				var first := _index_of(Vector2i(x, y))
				values.append_array(chunk.values.slice(first, first + count))
			else:
				values.resize(values.size() + count)
			x += count
	return values


## The cells of each of a layer's chunks.
func rectangles(code: int) -> Array[Rect2i]:
	var found: Array[Rect2i] = []
	for at in _plots:
		if code in _plots[at].chunks:
			found.append(_cells_of(at))
	return found


func _index_of(cell: Vector2i) -> int:
	return (cell.y & (side - 1)) << _shift | cell.x & (side - 1)


func _cells_of(plot: Vector2i) -> Rect2i:
	return Rect2i(plot * side, Vector2i(side, side))


func _chunk(at: Vector2i, code: int) -> _Chunk:
	var plot: _Plot = _plots.get(at)
	return plot.chunks.get(code) if plot != null else null


func _take_layout(layout: MarchlandMessages.LayerLayoutMessage) -> bool:
	if layout.layers.is_empty():
		clear()
		return true
	var is_side_valid := layout.side > 0 and SIDE_MAX % layout.side == 0
	if not is_side_valid or not is_finite(layout.cell_m) or layout.cell_m <= 0.0:
		return false
	var names: Dictionary[int, String] = {}
	for layer in layout.layers:
		names[layer.code] = layer.name
	if layout.id != _layout.id or layout.side != side or layout.cell_m != cell_m:
		clear()
	elif layout.revision != _layout.revision:
		_revise(names)
	if names != _names:
		blocks_revision += 1
	_layout = layout
	_names = names
	_codes.clear()
	for code in names:
		if code != OCCUPANCY:
			_codes[names[code]] = code
	cell_m = layout.cell_m
	side = layout.side
	_shift = 0
	while 1 << _shift < side:
		_shift += 1
	return true


## Unloads the layers that a patch has removed or renamed. Any version replaces the other chunks.
func _revise(names: Dictionary[int, String]) -> void:
	for at in _plots:
		var chunks := _plots[at].chunks
		for code: int in chunks.keys():
			if code in names and names[code] == _names[code]:
				chunks[code].version = 0
			else:
				chunks.erase(code)
				unloaded.emit(_names[code], _cells_of(at))


func _keep(window: Rect2i) -> void:
	for at: Vector2i in _plots.keys():
		if window.has_point(at):
			continue
		var plot := _plots[at]
		_plots.erase(at)
		blocks_revision += 1
		for code in plot.chunks:
			if code != OCCUPANCY:
				unloaded.emit(_names[code], _cells_of(at))


func _take_chunk(sent: MarchlandMessages.ChunkMessage) -> bool:
	var values := _unpack(sent)
	if values.is_empty() or sent.layer not in _names:
		return false
	var at := Vector2i(sent.x, sent.z)
	var chunk := _chunk(at, sent.layer)
	if chunk == null:
		if at not in _plots:
			_plots[at] = _Plot.new()
		_plots[at].chunks[sent.layer] = _Chunk.new(sent.version, values)
		blocks_revision += 1
		if sent.layer != OCCUPANCY:
			loaded.emit(_names[sent.layer], _cells_of(at))
	elif sent.version >= chunk.version:
		chunk.version = sent.version
		for index in values.size():
			var before := chunk.values[index]
			if before.shown != values[index].shown or before.blocks != values[index].blocks:
				_set_value(at, sent.layer, index, values[index])
	return true


func _take_change(sent: MarchlandMessages.ChunkChangeMessage) -> bool:
	var at := Vector2i(sent.x, sent.z)
	var chunk := _chunk(at, sent.layer)
	if chunk == null or chunk.version < sent.version - 1:
		return false
	if chunk.version >= sent.version:
		# An earlier connection has shown it.
		return true
	for cell in sent.cells:
		if cell.index >= side * side:
			return false
	chunk.version = sent.version
	for cell in sent.cells:
		var value := MarchlandMessages.CellValueMessage.new()
		value.shown = cell.shown
		value.blocks = cell.blocks
		_set_value(at, sent.layer, cell.index, value)
	return true


func _set_value(
	at: Vector2i, code: int, index: int, value: MarchlandMessages.CellValueMessage
) -> void:
	var values := _chunk(at, code).values
	var before := values[index]
	values[index] = value
	if before.blocks != value.blocks:
		blocks_revision += 1
	if before.shown != value.shown and code != OCCUPANCY:
		changed.emit(_names[code], at * side + Vector2i(index & (side - 1), index >> _shift))


## A value for each cell. Empty if the chunk is malformed.
func _unpack(sent: MarchlandMessages.ChunkMessage) -> Array[MarchlandMessages.CellValueMessage]:
	var palette := sent.palette
	var indexes := sent.indexes
	var count := side * side
	var width := _INDEX_BITS.find_custom(func(it: int) -> bool: return palette.size() <= 1 << it)
	var bits := _INDEX_BITS[width]
	if palette.is_empty() or width < 0 or indexes.size() != (count * bits + 7) >> 3:
		return []
	var values: Array[MarchlandMessages.CellValueMessage] = []
	values.resize(count)
	values.fill(palette[0])
	if bits == 0:
		return values
	var mask := (1 << bits) - 1
	for cell in count:
		var at := cell * bits
		var index := (
			indexes.decode_u16(at >> 3) if bits == 16 else indexes[at >> 3] >> (at & 7) & mask
		)
		if index >= palette.size():
			return []
		values[cell] = palette[index]
	return values


class _Plot:
	## By the code of their layer.
	var chunks: Dictionary[int, _Chunk] = {}


class _Chunk:
	var version: int
	## Row by row. Equal cells usually share one object.
	var values: Array[MarchlandMessages.CellValueMessage]

	func _init(first_version: int, cells: Array[MarchlandMessages.CellValueMessage]) -> void:
		version = first_version
		values = cells
