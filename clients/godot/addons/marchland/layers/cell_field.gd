@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandCellField
extends RefCounted
## One field of a layer's values, as a game's generated script describes it.

const _TYPES: Array[int] = [TYPE_BOOL, TYPE_INT, TYPE_STRING]

## The script's constant [code]LAYERS[/code]. Empty if it has none.
var layers: Dictionary = {}
## The layer's entry in it.
var description: Dictionary = {}
## The types of the layer's fields that can choose a tile, by name.
var types: Dictionary[String, int] = {}
## The values of the field's enum, by name. Empty for any other field.
var members: Dictionary = {}

var _name: String


func _init(game: Script, layer: String, field: String) -> void:
	_name = field
	if game != null and game.get_script_constant_map().get("LAYERS") is Dictionary:
		layers = game.get_script_constant_map()["LAYERS"]
	if layer not in layers:
		return
	description = layers[layer]
	var type: Script = description["type"]
	var enums: Dictionary = description.get("enums", {})
	members = enums.get(field, {})
	for property in type.get_script_property_list():
		if property["type"] in _TYPES:
			types[property["name"]] = property["type"]


## The field of a cell's value as text. An enum's value is the name of its member.
func text_in(value: Object) -> String:
	var held: Variant = value.get(_name)
	var member: Variant = members.find_key(held)
	return str(member if member != null else held)


## Why [method text_in] never returns this text. Empty if it can.
func mistake_in(text: String) -> String:
	var expected := ""
	if not members.is_empty() and text not in members:
		expected = "one of " + ", ".join(members.keys())
	elif members.is_empty() and types[_name] == TYPE_INT and text != str(text.to_int()):
		expected = "a whole number"
	elif types[_name] == TYPE_BOOL and text not in ["true", "false"]:
		expected = "true or false"
	return '"%s" is no value of %s, which is %s.' % [text, _name, expected] if expected else ""
