@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandWallMask
extends RefCounted
## Decides which collision layers of a scene are walls.

const KEY := "collision_mask"
const ALL := 0xFFFFFFFF

var bits := ALL

var _source := ""
var _report: MarchlandMapReport
# The first accepted node with each combination of layers.
var _examples: Dictionary[int, String] = {}


func _init(scene: Node, report: MarchlandMapReport) -> void:
	_report = report
	var bodies := scene.find_children("*", "CharacterBody2D", true, false)
	if bodies.any(is_player):
		bodies = bodies.filter(is_player)
	var masks: Dictionary[int, Node] = {}
	for body: CharacterBody2D in bodies:
		# A body that only the server moves often has no mask.
		if body.collision_mask != 0:
			masks.get_or_add(body.collision_mask, body)
	if scene.has_meta(KEY):
		bits = report.mask_of(scene, KEY, ALL)
		_source = "the metadata " + KEY
	elif masks.size() == 1:
		bits = masks.keys()[0]
		_source = "the mask of %s" % scene.get_path_to(masks[bits])


## Whether a collider on [param layers] is a wall.
func accepts(layers: int, path: String) -> bool:
	if layers & bits != 0:
		_examples.get_or_add(layers, path)
	elif layers != 0:
		_report.warn(path, "not a wall, because players pass collision layer " + _numbers(layers))
	return layers & bits != 0


## Reports the layers that were used. Call it after reading the scene.
func finish() -> void:
	var used := 0
	var shared := ALL
	for layers in _examples:
		used |= layers & bits
		shared &= layers
	if used != 0:
		var source := _source if _source else "all that the scene uses"
		_report.notes.append("Walls are on collision layer %s (%s)." % [_numbers(used), source])
	if shared == 0 and _source.is_empty():
		for path: String in _examples.values():
			_report.warn(path, "different collision layers merged; set the root's metadata " + KEY)


static func is_player(body: Node) -> bool:
	return body.name.to_lower().begins_with("player") or body.is_in_group("player")


static func _numbers(layers: int) -> String:
	var numbers := PackedStringArray()
	for bit in 32:
		if layers & (1 << bit) != 0:
			numbers.append(str(bit + 1))
	return ", ".join(numbers)
