@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandStageCheck
extends RefCounted
## Compares an export with Godot's rays, and names each node at which they disagree.
##
## A surface that one of them has must be near a surface of the other. Comparing whole rays instead
## would report every ray that grazes an edge.

const TOLERANCE_M := 0.1
## Beyond this, the shapes are sampled evenly.
const SHAPES_MAX := 2000
const RAYS_PER_SHAPE := 6
## Vertical rays form a grid with this many on a side.
const COLUMNS := 32
const STOREYS_MAX := 8
## A short ray along an edge can miss both faces, so it is repeated with these offsets.
const NUDGES: Array[Vector3] = [
	Vector3.ZERO, Vector3(1, 1, 1), Vector3(1, -1, -1), Vector3(-1, 1, -1), Vector3(-1, -1, 1)
]
const NUDGE_M := 0.01

var _stage: MarchlandStage
var _physics: MarchlandStagePhysics
var _probe: MarchlandStageProbe
var _named: Dictionary[String, bool] = {}


func _init(stage: MarchlandStage, probe: MarchlandStageProbe) -> void:
	_stage = stage
	_physics = stage.physics
	_probe = probe


func run(scene_name: String) -> void:
	if not _physics.is_available():
		_stage.report.warn(scene_name, "not compared with threaded physics; use save_running")
		return
	var stride := ceili(_stage.parts.size() / float(SHAPES_MAX))
	for at in range(0, _stage.parts.size(), maxi(stride, 1)):
		var part := _stage.parts[at]
		_physics.add_shape(part.shape, part.transform, part.path)
		_check_part(part)
	var box := _stage.extent.grow(MarchlandStage.MARGIN_M).intersection(_stage.bounds)
	for x in COLUMNS:
		for z in COLUMNS:
			_check_column(box.position + box.size * Vector3(x + 0.47, COLUMNS, z + 0.53) / COLUMNS)


func _check_part(part: MarchlandStage.Part) -> void:
	var count := part.corners.size() / 3.0
	for ray in mini(RAYS_PER_SHAPE, int(count)):
		var first := 3 * int(count * ray / minf(RAYS_PER_SHAPE, count))
		var corners := part.transform * part.corners.slice(first, first + 3)
		var at := (corners[0] + corners[1] + corners[2]) / 3.0
		var normal := (corners[1] - corners[0]).cross(corners[2] - corners[0])
		# Godot's rays miss tiny triangles.
		if normal.length() > 0.01 and not _has_surface(_physics.cast, at, normal):
			_name(part.path, "the export has a surface at %.1v, but Godot's physics has none", at)


func _check_column(from: Vector3) -> void:
	for storey in STOREYS_MAX:
		var hit := _physics.cast(from, Vector3(from.x, _stage.bounds.position.y, from.z))
		if hit == null:
			return
		if not _has_surface(_probe.cast, hit.position, hit.normal):
			_name(
				hit.path,
				"Godot's physics has a surface at %.1v, but the export has none",
				hit.position
			)
		from = hit.position + Vector3.DOWN * TOLERANCE_M


func _has_surface(cast: Callable, at: Vector3, normal: Vector3) -> bool:
	for nudge in NUDGES:
		for side: float in [TOLERANCE_M, -TOLERANCE_M]:
			var middle := at + nudge * NUDGE_M
			if cast.call(middle + normal.normalized() * side, middle - normal.normalized() * side):
				return true
	return false


func _name(path: String, what: String, at: Vector3) -> void:
	if path not in _named:
		_named[path] = true
		_stage.report.warn(path, what % at)
