@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLevelSettings
extends RefCounted
## Reads the size and abilities of characters from the metadata of a scene's root.

## The least value, the greatest, the default in 3D, and the default in a side view.
const RANGES: Dictionary[String, Array] = {
	"character_radius": [0.1, 2.0, 0.3, 0.3],
	"character_height": [0.2, 10.0, 1.75, 0.9],
	"step_height": [0.1, 5.0, 0.5, 0.3],
	"max_slope": [15.0, 75.0, 45.0, 45.0],
	"gravity": [1.0, 200.0, 20.0, 40.0],
	"jump_height": [0.0, 50.0, 1.2, 3.3],
}

## The settings that the scene has, by name.
var given: Dictionary[String, float] = {}
var radius: float
var height: float
var step: float
## Rise over run.
var slope: float
var gravity: float
var jump_height: float
var jump_speed: float


func _init(scene: Node, report: MarchlandMapReport, is_side_view := false) -> void:
	var values: Dictionary[String, float] = {}
	for key in RANGES:
		var limits := RANGES[key]
		values[key] = limits[3 if is_side_view else 2]
		if not scene.has_meta(key):
			for other: String in scene.get_meta_list():
				if other not in RANGES and other.to_snake_case().similarity(key) >= 0.75:
					report.warn(scene.name, "ignored the metadata %s; is it %s?" % [other, key])
			continue
		var value: Variant = scene.get_meta(key)
		if (value is float or value is int) and value >= limits[0] and value <= limits[1]:
			given[key] = value
		else:
			var why := "the metadata %s must be a number from %s to %s"
			report.refuse(scene.name, why % [key, limits[0], limits[1]])
	values.merge(given, true)
	radius = values["character_radius"]
	height = values["character_height"]
	step = values["step_height"]
	# A ramp of exactly the steepest angle must stay walkable after its corners are rounded.
	slope = tan(deg_to_rad(values["max_slope"] + 1.0))
	gravity = values["gravity"]
	jump_height = values["jump_height"]
	jump_speed = sqrt(2.0 * gravity * jump_height)
	if height < step + radius:
		report.refuse(
			scene.name, "character_height must be at least step_height + character_radius"
		)
