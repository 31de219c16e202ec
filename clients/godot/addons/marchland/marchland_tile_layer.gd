@tool
@icon("icon.svg")
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandTileLayer
extends TileMapLayer
## Draws one of the game's layers with a tile set.
##
## A [member field] of each cell chooses one of [member tiles] or [member terrains]. A value that is
## in neither gets the terrain with its own name, so ROCK gets "Rock", or else no tile.
##
## Tiles appear as the server's cells arrive, and vanish as they go out of range. Tiles that were
## painted in the editor are removed when the game runs.

## The share of a tile by which it may differ from a cell.
const _FIT_TOLERANCE := 0.001
## More cells than any map has.
const _EVERYWHERE := Rect2i(-1_000_000, -1_000_000, 2_000_000, 2_000_000)

## The client whose cells are drawn. It can be set at any time, for example to an autoload.
@export var client: MarchlandClient:
	set(value):
		if not is_same(value, client):
			client = value
			refresh()
## The script that [code]marchland generate[/code] has written for the game.
@export var game: Script:
	set(value):
		game = value
		notify_property_list_changed()
		refresh()
## The layer's name in the rules.
@export var layer := "":
	set(value):
		layer = value
		notify_property_list_changed()
		refresh()
## The field that chooses a cell's tile: an enum, an integer, a boolean or a string.
@export var field := "":
	set(value):
		field = value
		refresh()
## The name of a terrain for values of [member field], such as [code]ROCK[/code], [code]3[/code] or
## [code]true[/code].
@export var terrains: Dictionary[String, String] = {}:
	set(value):
		terrains = value
		refresh()
## A tile for such values: x and y are its atlas coordinates, and z is the ID of its source.
@export var tiles: Dictionary[String, Vector3i] = {}:
	set(value):
		tiles = value
		refresh()
## The time for placing tiles in each frame, which all these nodes share. The tiles near the
## character come first.
@export_range(0.5, 16.0, 0.5, "or_greater", "suffix:ms") var budget_ms := 4.0

var _field: MarchlandCellField
var _choices: MarchlandTileChoices
# Null without a client, on a map without layers, and after a mistake.
var _painter: MarchlandTilePainter
# What the painter was made for.
var _watched: MarchlandChunks
var _tile_set: TileSet
var _cells_to_scene := Transform2D.IDENTITY
var _cell_m := 0.0
var _code := -1
var _bounds := _EVERYWHERE
var _is_stale := true


# Unlike `_ready` and `_process`, this still runs if a subclass has its own.
func _notification(what: int) -> void:
	if what == NOTIFICATION_READY:
		set_process(not Engine.is_editor_hint())
		if Engine.is_editor_hint():
			changed.connect(update_configuration_warnings, CONNECT_REFERENCE_COUNTED)
	elif what == NOTIFICATION_PROCESS and not Engine.is_editor_hint():
		_update()


func _validate_property(property: Dictionary) -> void:
	if property["name"] in ["layer", "field"] and Engine.is_editor_hint():
		var described := MarchlandCellField.new(game, layer, field)
		var names := (
			described.layers.keys() if property["name"] == "layer" else described.types.keys()
		)
		property["hint"] = PROPERTY_HINT_ENUM_SUGGESTION
		property["hint_string"] = ",".join(names)


func _get_configuration_warnings() -> PackedStringArray:
	var warnings := _obstacles()
	if warnings.is_empty():
		warnings = _mistakes_in_tables()
	# A scene without a client gets one from an autoload.
	if client == null and owner != null and owner.find_children("*", "MarchlandClient"):
		warnings.append("Set client to the scene's MarchlandClient.")
	return warnings


## Chooses all tiles again. Call it after moving this node, after editing [member terrains] or
## [member tiles] in place, and when [method _choose_tile] would have other results.
func refresh() -> void:
	_is_stale = true
	update_configuration_warnings()


## Whether every loaded cell has its tile.
func is_up_to_date() -> bool:
	return not _is_stale and (_painter == null or _painter.is_done())


## The coordinates of a cell's tile. They differ from the cell's on a map from a scene.
func cell_to_map(cell: Vector2i) -> Vector2i:
	return _painter.coords_of(cell) if _painter != null else cell


## Override this to choose by more than one field. It is called once for each distinct
## [param value], an object of the layer's generated class. Return the name of a terrain, a tile as
## in [member tiles], a [Vector4i] whose w is an alternative tile, or [code]null[/code] for none.
func _choose_tile(value: Variant) -> Variant:
	if field.is_empty():
		return null
	var object: Object = value
	var text := _field.text_in(object)
	if text in tiles:
		return tiles[text]
	if text in terrains:
		return terrains[text]
	return _choices.terrain_like(text)


func _update() -> void:
	var layers := client.world.layers if is_instance_valid(client) else null
	if layers == null:
		_is_stale = _is_stale or _watched != null
	elif layers.cell_m != _cell_m or layers.cells_to_scene() != _cells_to_scene:
		_is_stale = true
	elif _map_cells() != _bounds or layers.chunks.code_of(layer) != _code:
		_is_stale = true
	if _is_stale or tile_set != _tile_set:
		_restart(layers)
	if _painter != null and not _painter.is_done():
		_painter.paint(layers.cell_at(client.position), budget_ms)


func _restart(layers: MarchlandLayers) -> void:
	# A refresh keeps the old tiles until it reaches them, unless they are now in the wrong place.
	var before := _painter
	_painter = null
	_tile_set = tile_set
	if _watched != null:
		_watched.cleared.disconnect(_on_cleared)
	_watched = layers.chunks if layers != null else null
	if layers != null:
		_watched.cleared.connect(_on_cleared)
		_cell_m = layers.cell_m
		_code = _watched.code_of(layer)
		_cells_to_scene = layers.cells_to_scene()
		_bounds = _map_cells()
		if _cell_m > 0.0:
			_start_painter()
	if _painter == null or not _painter.take_over(before):
		clear()
	_is_stale = false


## A chunk at the edge of a map also has cells beyond it, where no character can go.
func _map_cells() -> Rect2i:
	var walls := client.walls
	if walls.size == Vector2i.ZERO or _cell_m == 0.0:
		return _EVERYWHERE
	# Open ground is one large tile.
	var cells_per_tile := walls.tile_m / _cell_m
	return Rect2i(walls.first * cells_per_tile, (walls.size * cells_per_tile).ceil())


func _on_cleared() -> void:
	_painter = null
	_is_stale = true


func _start_painter() -> void:
	var obstacles := _obstacles()
	var cells_to_local := global_transform.affine_inverse() * _cells_to_scene
	if obstacles.is_empty() and not _fits(cells_to_local):
		# The parent is scaled, together with the nodes that the spawner adds to it.
		cells_to_local = transform.affine_inverse() * _cells_to_scene
		if not _fits(cells_to_local):
			obstacles.append(_misfit())
	if obstacles.is_empty() and _watched.code_of(layer) < 0:
		obstacles.append('The server has no layer "%s". Run marchland generate.' % layer)
	for mistake in obstacles if obstacles else _mistakes_in_tables():
		push_error("MarchlandTileLayer %s: %s" % [name, mistake])
	if obstacles.is_empty():
		_field = MarchlandCellField.new(game, layer, field)
		_choices = MarchlandTileChoices.new(tile_set)
		_painter = MarchlandTilePainter.new(
			self, _watched, layer, cells_to_local, _bounds, _choose_for
		)


func _choose_for(shown: PackedByteArray) -> Variant:
	var value: Variant = client.world.layers.decode(shown, _field.description)
	return _choose_tile(value) if value != null else null


## Whether the two sides of a cell are two sides of a tile.
func _fits(cells_to_local: Transform2D) -> bool:
	var size := Vector2(tile_set.tile_size)
	var sides := Transform2D(Vector2(size.x, 0.0), Vector2(0.0, size.y), Vector2.ZERO)
	if tile_set.tile_shape == TileSet.TILE_SHAPE_ISOMETRIC:
		sides = Transform2D(size / 2.0, Vector2(-size.x, size.y) / 2.0, Vector2.ZERO)
	var in_tiles := sides.affine_inverse() * cells_to_local
	var east := in_tiles.x.abs()
	var south := in_tiles.y.abs()
	var straight := east.distance_to(Vector2.RIGHT) + south.distance_to(Vector2.DOWN)
	var turned := east.distance_to(Vector2.DOWN) + south.distance_to(Vector2.RIGHT)
	return minf(straight, turned) < _FIT_TOLERANCE


func _misfit() -> String:
	var text := "The tiles do not line up with the server's cells of %s m. " % _cell_m
	if client.placement != null or tile_set.tile_shape == TileSet.TILE_SHAPE_ISOMETRIC:
		return text + "The client's placement must be that of a scene with tiles of this size."
	var units := tile_set.tile_size.x * global_scale.x / _cell_m
	return text + "Use square tiles, and set the client's units_per_metre to %s." % units


## The mistakes with which nothing can be drawn.
func _obstacles() -> PackedStringArray:
	var found := PackedStringArray()
	var described := MarchlandCellField.new(game, layer, field)
	var script: Script = get_script()
	var is_subclass := script.get_base_script() != null
	if described.layers.is_empty():
		found.append(
			"Set game to the script that marchland generate writes for a game with layers."
		)
	elif layer not in described.layers:
		found.append("Set layer to one of: %s." % ", ".join(described.layers.keys()))
	elif field not in described.types and not (is_subclass and field.is_empty()):
		var names := ", ".join(described.types.keys())
		found.append("Set field to one of: %s. Or override _choose_tile." % names)
	if tile_set == null:
		found.append("Set tile_set.")
	elif tile_set.tile_shape not in [TileSet.TILE_SHAPE_SQUARE, TileSet.TILE_SHAPE_ISOMETRIC]:
		found.append("The tile set's tile_shape must be Square or Isometric.")
	return found


func _mistakes_in_tables() -> PackedStringArray:
	var found := PackedStringArray()
	if field.is_empty():
		return found
	var described := MarchlandCellField.new(game, layer, field)
	var choices := MarchlandTileChoices.new(tile_set)
	for table: Dictionary in [terrains, tiles]:
		for text: String in table:
			for mistake: String in [described.mistake_in(text), choices.mistake_in(table[text])]:
				if not mistake.is_empty():
					found.append(mistake)
	for text in tiles:
		if text in terrains:
			found.append('"%s" is in both terrains and tiles.' % text)
	var has_namesake := described.members.keys().any(choices.terrain_like)
	var script: Script = get_script()
	var can_choose := has_namesake or described.types[field] == TYPE_STRING
	if not (can_choose or terrains or tiles or script.get_base_script()):
		found.append("No value of %s has a tile. Fill in terrains or tiles." % field)
	return found
