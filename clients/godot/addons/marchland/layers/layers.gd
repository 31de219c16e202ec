@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLayers
extends RefCounted
## The cells of the game's layers around the character.
##
## The game's generated script reads their values, and [MarchlandTileLayer] draws them. Cells arrive
## in square chunks, the nearest first. The signals for a route's edits precede its reply.

## These cells can now be read.
signal chunk_loaded(layer: String, cells: Rect2i)
## These cells are out of range, or the character has left their map.
signal chunk_unloaded(layer: String, cells: Rect2i)
## A loaded cell has another value. That includes changes during a lost connection.
signal cell_changed(layer: String, cell: Vector2i)

## The side of a cell in metres, or 0 on a map without layers.
var cell_m: float:
	get:
		return chunks.cell_m
## For the addon.
var chunks := MarchlandChunks.new()
## For the addon: returns the transform from metres to the space of the scene.
var metres_to_scene: Callable
## For the addon: see [member MarchlandEntity.on_outdated].
var on_outdated: Callable

# Bound signals that wait for the end of the frame, the oldest at `_announced`.
var _news: Array[Callable] = []
var _announced := 0


func _init() -> void:
	chunks.loaded.connect(_note.bind(chunk_loaded))
	chunks.unloaded.connect(_note.bind(chunk_unloaded))
	chunks.changed.connect(_note.bind(cell_changed))


## The cell at a position in the space of [member MarchlandClient.position].
func cell_at(scene_position: Vector2) -> Vector2i:
	return Vector2i((cells_to_scene().affine_inverse() * scene_position).floor())


## The centre of a cell, in the space of [member MarchlandClient.position].
func cell_center(cell: Vector2i) -> Vector2:
	return cells_to_scene() * (Vector2(cell) + Vector2(0.5, 0.5))


## From cells to the space of [member MarchlandClient.position]. Without layers, a cell is 1 m wide.
func cells_to_scene() -> Transform2D:
	var metres := Transform2D.IDENTITY
	if metres_to_scene.is_valid():
		metres = metres_to_scene.call()
	return metres.scaled_local(Vector2.ONE * cell_m) if cell_m > 0.0 else metres


## Whether a cell can be read.
func has_cell(layer: String, cell: Vector2i) -> bool:
	return chunks.value_at(chunks.code_of(layer), cell) != null


## The cells of each loaded chunk of a layer.
func loaded_chunks(layer: String) -> Array[Rect2i]:
	return chunks.rectangles(chunks.code_of(layer))


## For generated code, which passes its constant [code]LAYERS[/code]. Returns a copy of a cell's
## value, or [code]null[/code] if the cell is not loaded or a patch has made it unreadable.
func read(layer: String, cell: Vector2i, described: Dictionary[String, Dictionary]) -> Variant:
	var value := chunks.value_at(chunks.code_of(layer), cell)
	return decode(value.shown, described[layer]) if value != null else null


## For the addon: the same for the bytes of a value, and its layer's entry in that constant.
func decode(shown: PackedByteArray, description: Dictionary) -> Variant:
	var type: Script = description["type"]
	var shapes: Dictionary[int, int] = {1: description.get("shape", 0)}
	if MarchlandShapes.code_to_read(shapes, 1, shown, on_outdated) == 0:
		return null
	return type.call("decode", shown)


## For the addon: emits the signals for the changes of [member chunks] so far. A handler may end the
## session, which calls this again.
func announce() -> void:
	while _announced < _news.size():
		_announced += 1
		_news[_announced - 1].call()
	_news.clear()
	_announced = 0


func _note(layer: String, place: Variant, news: Signal) -> void:
	_news.append(news.emit.bind(layer, place))
