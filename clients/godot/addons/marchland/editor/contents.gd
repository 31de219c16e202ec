@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandMapContents
extends RefCounted
## The part of an export that 2D and 3D scenes share: the objects and the report.

var report := MarchlandMapReport.new()
## Why the scene cannot be exported.
var problems: PackedStringArray:
	get:
		return report.problems
## Arrays of [MarchlandMarker], by object layer.
var markers: Dictionary[String, Array] = {}
## The files of the scenes that are part of this one.
var instanced: Dictionary[String, bool] = {}
## Whether its spawn points are guesses. They do not make a prop in a folder a level.
var has_adopted_spawns := false

var _paths_by_id: Dictionary[int, String] = {}
# Points whose names suggest that players start there.
var _likely_spawns: Array[MarchlandMarker] = []


func add(object: MarchlandMarker) -> void:
	if object.id == 0:
		var why := "the metadata id must be an integer from 1 to %d" % MarchlandMarker.ID_MAX
		report.refuse(object.path, why)
	elif object.id in _paths_by_id:
		var why := "it has the same id as %s; change its metadata id" % _paths_by_id[object.id]
		report.refuse(object.path, why)
	_paths_by_id[object.id] = object.path
	if object.layer not in markers:
		markers[object.layer] = []
	markers[object.layer].append(object)


## A plain node that only its name sets apart counts only if it is needed as a spawn point.
func add_point(point: MarchlandMarker, node: Node) -> void:
	if node is Marker2D or node is Marker3D or MarchlandMapProperties.class_of(node):
		add(point)
	if MarchlandMarker.is_likely_spawn(node):
		_likely_spawns.append(point)


## Uses the likely spawn points if the scene has no certain one. [param problem] returns why players
## cannot start at a point, or an empty string.
func adopt_spawns(problem := Callable()) -> void:
	var is_needed := spawns().is_empty()
	for point in _likely_spawns:
		var is_object := point.id in _paths_by_id
		var why: String = problem.call(point) if problem and is_needed else ""
		if why:
			report.warn(point.path, "not a spawn point, because it " + why)
		elif is_needed:
			has_adopted_spawns = true
			add(point.as_spawn(is_object))
		elif not is_object:
			report.warn(point.path, "not a spawn point, because the scene has markers for that")


## Adds an area or a door, and returns one object for each of its separate parts.
func add_shaped(
	node: Node, outlines: Array[PackedVector2Array], position: Vector2, path: String
) -> Array[MarchlandMarker]:
	var script: Script = node.get_script()
	if script != null and not script.can_instantiate():
		if not Engine.is_editor_hint():
			report.warn(path, "its script has errors, so its variables are left out")
		elif "to_map" in node and not (node.get("to_map") or node.get("to_point")):
			report.warn(path, "to_map is empty; the editor runs a getter only in a @tool script")
	var added: Array[MarchlandMarker] = []
	var parts := MarchlandOutlines.merged(outlines)
	for part in maxi(parts.size(), 1):
		var object := MarchlandMarker.new(node, position, path)
		# Otherwise the server would take a class or layer like "collision_zone" for a wall.
		object.properties["collides"] = false
		if parts:
			object.set_outline(parts[part], part)
		elif object.layer != MarchlandMarker.SPAWN_LAYER:
			report.warn(path, "exported as a point, because it has no enabled shape")
		if object.is_portal() and not object.has_target() and not node.has_meta("class"):
			# Its name alone must not keep the server from starting.
			object.type = "area"
			report.warn(path, "not a portal, because it has neither to_map nor to_point")
		add(object)
		added.append(object)
	return added


func add_default_spawn(position: Vector2) -> MarchlandMarker:
	var node := Marker2D.new()
	node.name = "DefaultSpawn"
	node.add_to_group(MarchlandMarker.SPAWN_LAYER)
	var spawn := MarchlandMarker.new(node, position, "@spawn")
	node.free()
	add(spawn)
	return spawn


func warn_if_named_door(wall: Node, path: String) -> void:
	if MarchlandMarker.DOOR in wall.name.to_snake_case().split("_") or wall.is_in_group("doors"):
		report.warn(path, "a permanent wall; add it to the group door if it opens")


func objects() -> Array[MarchlandMarker]:
	var all: Array[MarchlandMarker] = []
	for layer in markers:
		all.append_array(markers[layer])
	return all


## The objects at which the server starts players.
func spawns() -> Array[MarchlandMarker]:
	var found: Array[MarchlandMarker] = []
	if MarchlandMarker.SPAWN_LAYER in markers:
		found.assign(markers[MarchlandMarker.SPAWN_LAYER])
	for field: String in ["name", "layer", "type"]:
		if found.is_empty():
			for object in objects():
				if MarchlandMarker.is_start(str(object.get(field))):
					found.append(object)
	return found


func portals() -> Array[MarchlandMarker]:
	return objects().filter(func(object: MarchlandMarker) -> bool: return object.is_portal())


func named(name: String) -> Array[MarchlandMarker]:
	var key := MarchlandMarker.folded(name)
	return objects().filter(
		func(object: MarchlandMarker) -> bool: return MarchlandMarker.folded(object.name) == key
	)


## Why the server would refuse a portal that leads to this map, or an empty string.
func arrival_problem(portal: MarchlandMarker) -> String:
	if not portal.has_target():
		return "a portal needs to_map or to_point"
	var count := named(portal.to_point()).size()
	if portal.to_point().is_empty() or count == 1:
		return ""
	var map := portal.to_map() if portal.to_map() else "this map"
	return "to_point needs one object named %s, but %s has %d" % [portal.to_point(), map, count]
