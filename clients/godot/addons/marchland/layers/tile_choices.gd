@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandTileChoices
extends RefCounted
## What a tile set offers for a cell: terrains by name, and tiles by their coordinates.

## The numbers that [MarchlandTerrainPicker] gives the terrains that have tiles, by name.
var terrains: Dictionary[String, int] = {}
var tile_set: TileSet


func _init(tiles: TileSet) -> void:
	tile_set = tiles
	for data: TileData in MarchlandTerrainPicker.terrain_tiles(tile_set).values():
		var first := MarchlandTerrainPicker.first_terrain(tile_set, data.terrain_set)
		var name := tile_set.get_terrain_name(data.terrain_set, data.terrain)
		terrains.get_or_add(name, first + data.terrain)


## A [Vector3i] or a [Vector4i] as atlas coordinates, source and alternative.
static func tile_of(choice: Variant) -> Vector4i:
	if choice is Vector4i:
		return choice
	var tile: Vector3i = choice
	return Vector4i(tile.x, tile.y, tile.z, 0)


## The terrain that is named like a value, as "Deep water" is like DEEP_WATER, or else null.
func terrain_like(value: String) -> Variant:
	for name in terrains:
		if _letters_of(name) == _letters_of(value):
			return name
	return null


## Why a result of [method MarchlandTileLayer._choose_tile] cannot be drawn. Empty if it can.
func mistake_in(choice: Variant) -> String:
	if choice is String or choice is StringName:
		if str(choice) in terrains:
			return ""
		var text := 'The tile set has no terrain "%s" with tiles. It has these: %s.'
		return text % [choice, ", ".join(terrains.keys()) if terrains else "none"]
	if choice is Vector3i or choice is Vector4i:
		return _mistake_in_tile(tile_of(choice))
	if choice == null:
		return ""
	return "%s is neither a terrain's name, a Vector3i, a Vector4i nor null." % var_to_str(choice)


func _mistake_in_tile(tile: Vector4i) -> String:
	if not tile_set.has_source(tile.z):
		return "The tile set has no source with the ID %d." % tile.z
	var source := tile_set.get_source(tile.z)
	var at := Vector2i(tile.x, tile.y)
	if not source.has_tile(at):
		return "Source %d of the tile set has no tile at %s." % [tile.z, at]
	if not source.has_alternative_tile(at, tile.w):
		return "The tile at %s in source %d has no alternative %d." % [at, tile.z, tile.w]
	return ""


static func _letters_of(name: String) -> String:
	return name.to_lower().replace("_", "").replace(" ", "")
