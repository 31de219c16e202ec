@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandStageProbe
extends RefCounted
## Casts rays through a [MarchlandStage], without Godot's physics, which needs a running scene.

## The side of the grid that indexes the triangles.
const CELLS := 64
## Keeps vertical rays off the edges of triangles, where they would count a surface twice.
const NUDGE := Vector3(0.0031, 0.0, 0.0013)

var _stage: MarchlandStage
var _corners: PackedVector3Array
# The index of the first corner of each triangle that may touch a cell.
var _cells: Array[PackedInt32Array] = []
var _cell_size: Vector3


class Hit:
	var y: float
	## It points to the front.
	var normal: Vector3
	var is_solid: bool


func _init(stage: MarchlandStage) -> void:
	_stage = stage
	_corners = stage.solids + stage.surfaces
	_cell_size = (stage.extent.size / CELLS).maxf(2.0)
	_cells.resize(CELLS * CELLS)
	for at in range(0, _corners.size(), 3):
		var low := _cell(_corners[at].min(_corners[at + 1]).min(_corners[at + 2]))
		var high := _cell(_corners[at].max(_corners[at + 1]).max(_corners[at + 2]))
		for z in range(low.z, high.z + 1):
			for x in range(low.x, high.x + 1):
				_cells[z * CELLS + x].append(at)


## All surfaces above and below [param point], from the top down.
func column(point: Vector3) -> Array[Hit]:
	var x := point.x + NUDGE.x
	var z := point.z + NUDGE.z
	var top := maxf(_stage.extent.end.y, point.y) + 1.0
	var hits := cast(Vector3(x, top, z), Vector3(x, _stage.bounds.position.y, z))
	hits.sort_custom(func(a: Hit, b: Hit) -> bool: return a.y > b.y)
	return hits


## A ray that is not vertical may report a triangle more than once.
func cast(from: Vector3, to: Vector3) -> Array[Hit]:
	var hits: Array[Hit] = []
	var low := _cell(from.min(to))
	var high := _cell(from.max(to))
	for z in range(low.z, high.z + 1):
		for x in range(low.x, high.x + 1):
			hits += _hits(from, to, _corners, _cells[z * CELLS + x], _stage.solids.size())
	for map in _stage.height_maps:
		var corners := map.triangles(Rect2(from.x, from.z, 0, 0).expand(Vector2(to.x, to.z)))
		hits += _hits(from, to, corners, range(0, corners.size(), 3), 0)
	return hits


func _cell(point: Vector3) -> Vector3i:
	return Vector3i((point - _stage.extent.position) / _cell_size).clampi(0, CELLS - 1)


static func _hits(
	from: Vector3, to: Vector3, corners: PackedVector3Array, starts: PackedInt32Array, solids: int
) -> Array[Hit]:
	var hits: Array[Hit] = []
	for at in starts:
		var point: Variant = Geometry3D.segment_intersects_triangle(
			from, to, corners[at], corners[at + 1], corners[at + 2]
		)
		if point != null:
			var hit := Hit.new()
			hit.y = point.y
			hit.normal = Plane(corners[at], corners[at + 1], corners[at + 2]).normal
			hit.is_solid = at < solids
			hits.append(hit)
	return hits
