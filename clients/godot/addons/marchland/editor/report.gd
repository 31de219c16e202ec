@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandMapReport
extends RefCounted
## The problems and warnings of one scene's export.

## A warning lists this many nodes, and counts the others.
const PATHS_MAX := 5

## Why the scene cannot be exported.
var problems := PackedStringArray()
## Sentences on the settings that the export used.
var notes := PackedStringArray()

# Sets of node paths, by warning.
var _paths: Dictionary[String, Dictionary] = {}


func refuse(path: String, why: String) -> void:
	problems.append("%s: %s." % [path, why])


func warn(path: String, what: String) -> void:
	_paths.get_or_add(what, {})[path] = true


## One line for each kind of warning.
func warnings() -> PackedStringArray:
	var lines := PackedStringArray()
	for what in _paths:
		var paths := PackedStringArray(_paths[what].keys())
		var more := " and %d more" % (paths.size() - PATHS_MAX) if paths.size() > PATHS_MAX else ""
		lines.append("%s%s: %s." % [", ".join(paths.slice(0, PATHS_MAX)), more, what])
	return lines


## A node's metadata that must be a bit mask of layers.
func mask_of(node: Node, key: String, default: int) -> int:
	var value: Variant = node.get_meta(key, default)
	if value is int and value >= 0:
		return value
	refuse(node.name, "the metadata %s must be an integer with one bit for each layer" % key)
	return default
