@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandMarker
extends RefCounted
## A marker, an area or a door as an object of the map.

## Tiled stores the next free id in a signed 32-bit integer.
const ID_MAX := 1 << 30
const SPAWN_LAYER := "spawn"
const SPAWN_PATTERN := "^(player_?)?spawn(s|_?points?)?$"
## The server starts players at such objects if a map has no spawn layer.
const START_PATTERN := "^(spawn(point)?s?|player(spawn|start)?|start(point|position)?)$"
## Names that people and importers give to spawn points, without separators and numbers.
const LIKELY_SPAWN_PATTERN := (
	"^(player|hero|team[a-z]?|red|blue|default|level)?((re)?spawn|start)"
	+ "(point|pos|position|location|marker|spot)?s?[a-d]?$"
	+ "|infoplayer(start|deathmatch|coop)$|^spawnplayer$"
)
const DOOR := "door"
const PORTAL := "portal"

static var _likely_spawn := RegEx.create_from_string(LIKELY_SPAWN_PATTERN)
static var _not_letter := RegEx.create_from_string("[^a-z]")

## The metadata [code]id[/code], or else a hash of the node's path, so that it stays the same when
## other nodes change. 0 if the metadata is invalid.
var id := 0
var name := ""
## The node's group, or else its parent's name, or its own for a child of the root.
var layer := ""
## The metadata [code]class[/code], or else the node's name.
var type := ""
## From the scene's root to the node.
var path := ""
## The centre of the outline, if there is one.
var position := Vector2.ZERO
## In 3D, [member position] is x and z, and this is the y of a point or of a shape's underside.
var elevation := 0.0
## Of a 3D shape.
var height := 0.0
## Empty for a point.
var outline := PackedVector2Array()
## The remaining metadata, and the exported variables of the node's script.
var properties: Dictionary[String, Variant] = {}

var _is_marker := false


func _init(node: Node, scene_position: Vector2, node_path: String) -> void:
	name = node.name
	path = node_path
	_is_marker = node is Marker2D or node is Marker3D or is_point(node)
	position = scene_position
	var own_class := MarchlandMapProperties.class_of(node)
	type = str(
		node.get_meta("class", DOOR if is_door(node) else own_class if own_class else _word(name))
	)
	properties = MarchlandMapProperties.of(node)
	var wanted: Variant = node.get_meta("id", path.md5_buffer().decode_u32(0) % ID_MAX + 1)
	if wanted is int and wanted >= 1 and wanted <= ID_MAX:
		id = wanted
	# The editor's own groups start with an underscore.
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


## Whether a plain node marks a place, as an empty from Blender or an entity from TrenchBroom does.
static func is_point(node: Node) -> bool:
	if node.get_class() not in ["Node2D", "Node3D"] or is_door(node):
		return false
	for child in node.get_children():
		if child.get_class() in ["Node2D", "Node3D", "Marker2D", "Marker3D", "Area2D", "Area3D"]:
			return false
	return is_likely_spawn(node) or MarchlandMapProperties.class_of(node) != ""


static func is_likely_spawn(node: Node) -> bool:
	var names := (
		PackedStringArray(node.get_groups())
		+ PackedStringArray([MarchlandMapProperties.class_of(node)])
	)
	var parent := str(node.get_parent().name) if node.get_parent() else ""
	# "WolfSpawns/Spawn" is not for players.
	names.append(parent if SPAWN_LAYER in parent.to_lower() else str(node.name))
	for each in names:
		if _likely_spawn.search(_not_letter.sub(each.to_lower(), "", true)):
			return true
	return false


static func is_door(node: Node) -> bool:
	var is_marked := node.is_in_group(DOOR) or str(node.get_meta("class", "")).to_lower() == DOOR
	return is_marked and node is not Marker2D and node is not Marker3D


## A name in the form in which the server compares it.
static func folded(text: String) -> String:
	return text.to_lower().replace(" ", "").replace("_", "").replace("-", "")


static func is_start(text: String) -> bool:
	return RegEx.create_from_string(START_PATTERN).search(folded(_word(text))) != null


## A Tiled object has one shape, so each further [param part] of a node needs its own name and id.
func set_outline(part_outline: PackedVector2Array, part: int) -> void:
	outline = part_outline
	position = MarchlandOutlines.bounds(outline).get_center()
	if part > 0:
		name += "#%d" % (part + 1)
		id = ("%d#%d" % [id, part]).md5_buffer().decode_u32(0) % ID_MAX + 1


## A node that is not rotated gets no property.
func set_facing(direction: Vector2, unrotated: Vector2) -> void:
	if not direction.is_zero_approx() and not direction.normalized().is_equal_approx(unrotated):
		properties.get_or_add("facing", snappedf(direction.angle(), 0.0001))


## The point on the spawn layer. One that [param is_object] already stays as it is, and is copied.
func as_spawn(is_object: bool) -> MarchlandMarker:
	var spawn := self
	if is_object:
		var node := Marker2D.new()
		node.name = "Spawn"
		spawn = MarchlandMarker.new(node, position, path + "#spawn")
		spawn.name = name + "#spawn"
		spawn.elevation = elevation
		node.free()
	spawn.layer = SPAWN_LAYER
	return spawn


func position_3d() -> Vector3:
	return Vector3(position.x, elevation, position.y)


func points() -> PackedVector2Array:
	return outline if outline else PackedVector2Array([position])


## Whether the map must include its position. Other areas often reach far beyond the level.
func needs_room() -> bool:
	return _is_marker or layer == SPAWN_LAYER or has_target()


func is_portal() -> bool:
	return type == PORTAL or has_target()


func has_target() -> bool:
	return "to_map" in properties or "to_point" in properties


func to_map() -> String:
	return properties.get("to_map", "")


func to_point() -> String:
	return properties.get("to_point", "")


## "WolfDen2" becomes "wolf_den".
static func _word(node_name: String) -> String:
	var word := RegEx.create_from_string("(?<=[^\\d _-])[\\d _-]+$").sub(node_name, "")
	return RegEx.create_from_string("([a-z]) ?([A-Z])").sub(word, "${1}_$2", true).to_lower()


static func _is_spawn(text: String) -> bool:
	return RegEx.create_from_string(SPAWN_PATTERN).search(_word(text)) != null
