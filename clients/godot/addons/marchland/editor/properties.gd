@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandMapProperties
extends RefCounted
## Turns a node's metadata and exported script variables into the properties of an object.

## The root's metadata that names a map differently from its scene file.
const MAP_NAME := "map_name"
## The server takes these for markings of walls.
const WALL_KEYS: Array[String] = [
	"solid", "collides", "collision", "collide", "collidable", "collider", "ge_collide"
]


static func of(node: Node) -> Dictionary[String, Variant]:
	var properties: Dictionary[String, Variant] = {}
	var script: Script = node.get_script()
	if script != null:
		for variable in script.get_script_property_list():
			var key: String = variable.name
			if variable.usage & PROPERTY_USAGE_EDITOR and key.to_lower() not in WALL_KEYS:
				var value: Variant = _plain(node.get(key))
				if value != null and str(value) != "" and not key.begins_with("_"):
					properties[key] = value
	# The editor's own metadata starts with an underscore.
	for key: String in node.get_meta_list():
		if not key.begins_with("_") and key not in ["id", "class"]:
			if node is Marker2D or key.to_lower() not in WALL_KEYS:
				properties[key] = _plain(node.get_meta(key))
	if "to_point" in properties:
		properties["to_point"] = str(properties["to_point"]).get_file()
	if "to_map" in properties:
		properties["to_map"] = map_name(str(properties["to_map"]))
	for key: String in ["to_map", "to_point"]:
		if properties.get(key) == "":
			properties.erase(key)
	return properties


## [param target] is the path or UID of a scene, or already a name.
static func map_name(target: String) -> String:
	var id := ResourceUID.text_to_id(target)
	var path := ResourceUID.get_id_path(id) if ResourceUID.has_id(id) else target
	var packed := load(path) as PackedScene if ResourceLoader.exists(path) else null
	if packed != null:
		var state := packed.get_state()
		for index in state.get_node_property_count(0):
			if state.get_node_property_name(0, index) == "metadata/" + MAP_NAME:
				return str(state.get_node_property_value(0, index))
	return path.get_file().get_basename()


## An object's default text contains its address, which would differ in every export.
static func _plain(value: Variant) -> Variant:
	if value is Array:
		var items: Array = value
		return items.map(_plain)
	if value is Dictionary:
		var entries := {}
		for key: Variant in value:
			entries[_plain(key)] = _plain(value[key])
		return entries
	if value is Resource:
		return value.resource_path
	if value is Node:
		return str(value.name)
	return null if value is Object or value is Callable else value
