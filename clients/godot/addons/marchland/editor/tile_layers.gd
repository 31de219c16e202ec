@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandTileLayers
extends RefCounted
## The tiles of a scene's [TileMapLayer]s, from which a game's rules can fill layers of cells.
##
## Each also has its walls, so that the server can leave them out when players dig them. The
## server's region-node/maps/src/godot.rs describes the format.

const WALL := 1


## The tiles of all layers with one name.
class _Part:
	## The [code]<tile>[/code] elements, and the position of each from 1.
	var tiles: Dictionary[String, int] = {}
	## The outline of each cell that has a tile, and the position of its element.
	var outlines: Array[PackedVector2Array] = []
	var positions := PackedInt32Array()
	var walls: Array[PackedVector2Array] = []


var _parts: Dictionary[String, _Part] = {}
# The indexes of the drawing's walls that belong to a layer.
var _claimed: Dictionary[int, bool] = {}


## Adds a layer whose walls are those in [param walls] from the index [param first_wall] on.
func add(
	layer: TileMapLayer, transform: Transform2D, walls: Array[PackedVector2Array], first_wall: int
) -> void:
	var part: _Part = _parts.get_or_add(str(layer.name), _Part.new())
	for index in range(first_wall, walls.size()):
		part.walls.append(walls[index])
		_claimed[index] = true
	var whole := MarchlandOutlines.of_cell(layer.tile_set)
	var known: Dictionary[Vector4i, int] = {}
	var cells := layer.get_used_cells()
	cells.sort()
	for cell in cells:
		var atlas := layer.get_cell_atlas_coords(cell)
		var source := layer.get_cell_source_id(cell)
		var key := Vector4i(source, atlas.x, atlas.y, layer.get_cell_alternative_tile(cell))
		if key not in known:
			known[key] = part.tiles.get_or_add(_element(layer, cell), part.tiles.size() + 1)
		part.outlines.append(transform.translated_local(layer.map_to_local(cell)) * whole)
		part.positions.append(known[key])


## The elements for a map file. A scene without layers has none.
func lines(drawing: MarchlandDrawing, grid: MarchlandTileGrid) -> PackedStringArray:
	var all := PackedStringArray()
	if _parts.is_empty():
		return all
	for name in _parts:
		var part := _parts[name]
		var cells: Dictionary[int, int] = {}
		for index in part.outlines.size():
			for tile in grid.under(part.outlines[index]):
				cells[tile] = 2 * part.positions[index]
		_add_walls(cells, grid.cover(part.walls, true))
		_write(all, ' name="%s"' % MarchlandTmx.escape(name), part.tiles.keys(), cells, grid.size.x)
	var others: Array[PackedVector2Array] = []
	for index in drawing.walls.size():
		if index not in _claimed:
			others.append(drawing.walls[index])
	var other_cells: Dictionary[int, int] = {}
	_add_walls(other_cells, grid.cover(others, true))
	for tile in grid.outside + grid.marked:
		other_cells[tile] = WALL
	_write(all, "", [], other_cells, grid.size.x)
	return all


static func _add_walls(cells: Dictionary[int, int], solid: PackedByteArray) -> void:
	var tile := solid.find(1)
	while tile >= 0:
		cells[tile] = cells.get(tile, 0) | WALL
		tile = solid.find(1, tile + 1)


## Writes the smallest rectangle that has all [param cells], which are keyed by the map's tiles.
static func _write(
	into: PackedStringArray, name: String, tiles: Array, cells: Dictionary[int, int], width: int
) -> void:
	var box := Rect2i()
	for tile in cells:
		var one := Rect2i(_cell_of(tile, width), Vector2i.ONE)
		box = box.merge(one) if box.has_area() else one
	var values := [name, box.position.x, box.position.y, box.size.x, box.size.y]
	into.append(' <tilemaplayer%s x="%d" y="%d" width="%d" height="%d">' % values)
	into.append_array(PackedStringArray(tiles))
	if box.has_area():
		var numbers := PackedInt32Array()
		numbers.resize(box.get_area())
		for tile in cells:
			var at := _cell_of(tile, width) - box.position
			numbers[at.y * box.size.x + at.x] = cells[tile]
		into.append("  " + MarchlandTmx.data(numbers))
	into.append(" </tilemaplayer>")


static func _cell_of(tile: int, width: int) -> Vector2i:
	@warning_ignore("integer_division")
	return Vector2i(tile % width, tile / width)


static func _element(layer: TileMapLayer, cell: Vector2i) -> String:
	var tiles := layer.tile_set
	var source_id := layer.get_cell_source_id(cell)
	var source := tiles.get_source(source_id)
	var id := layer.get_cell_alternative_tile(cell)
	var terrain := ""
	var properties := ""
	var data := layer.get_cell_tile_data(cell)
	if data != null:
		var atlas := layer.get_cell_atlas_coords(cell)
		id = atlas.y * (source as TileSetAtlasSource).get_atlas_grid_size().x + atlas.x
		if data.terrain_set >= 0 and data.terrain >= 0:
			terrain = tiles.get_terrain_name(data.terrain_set, data.terrain)
		for index in tiles.get_custom_data_layers_count():
			var key := tiles.get_custom_data_layer_name(index)
			var value: Variant = MarchlandMapProperties.plain(
				data.get_custom_data_by_layer_id(index)
			)
			if key and value != null:
				properties += MarchlandTmx.property(key, value)
	var tileset := source.resource_name if source.resource_name else str(source_id)
	var values := [MarchlandTmx.escape(tileset), id, MarchlandTmx.escape(terrain), properties]
	return '  <tile tileset="%s" id="%d" type="%s"><properties>%s</properties></tile>' % values
