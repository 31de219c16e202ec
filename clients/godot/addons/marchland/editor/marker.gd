@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandMarker
extends RefCounted
## A [Marker2D] as an object of the map.

## Tiled stores the next free id in a signed 32-bit integer.
const ID_MAX := 1 << 30
const SPAWN_LAYER := "spawn"
const SPAWN_PATTERN := "^(player_?)?spawn(s|_?points?)?$"

## The metadata [code]id[/code], or else a hash of the node's path, so that it stays the same when
## other nodes change. 0 if the metadata is invalid.
var id := 0
var name := ""
## The node's group, or else its parent's name, or its own for a child of the root.
var layer := ""
## The metadata [code]class[/code], or else the node's name.
var type := ""
var position := Vector2.ZERO
## The remaining metadata.
var properties: Dictionary[String, Variant] = {}


## [param path] leads from the scene's root to [param node].
func _init(node: Marker2D, scene_position: Vector2, path: String) -> void:
	name = node.name
	position = scene_position
	type = str(node.get_meta("class", _word(name)))
	var wanted: Variant = node.get_meta("id", path.md5_buffer().decode_u32(0) % ID_MAX + 1)
	if wanted is int and wanted >= 1 and wanted <= ID_MAX:
		id = wanted
	# The editor's own groups and metadata start with an underscore.
	for key: String in node.get_meta_list():
		if not key.begins_with("_") and key not in ["id", "class"]:
			properties[key] = node.get_meta(key)
	var groups := PackedStringArray()
	for group: String in node.get_groups():
		if not group.begins_with("_"):
			groups.append(group)
	groups.sort()
	if not groups.is_empty():
		layer = SPAWN_LAYER if Array(groups).any(_is_spawn) else groups[0]
		return
	var has_parent := "/" in path and node.get_parent() != null
	layer = _word(node.get_parent().name if has_parent else node.name)
	# "Markers/Spawn" is a spawn point, but "WolfSpawns/Spawn" is not.
	if _is_spawn(layer) or (_is_spawn(name) and SPAWN_LAYER not in layer):
		layer = SPAWN_LAYER


## "WolfDen2" becomes "wolf_den".
static func _word(node_name: String) -> String:
	var word := RegEx.create_from_string("(?<=[^\\d _-])[\\d _-]+$").sub(node_name, "")
	return RegEx.create_from_string("([a-z]) ?([A-Z])").sub(word, "${1}_$2", true).to_lower()


static func _is_spawn(text: String) -> bool:
	return RegEx.create_from_string(SPAWN_PATTERN).search(_word(text)) != null
