@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandHeights
extends RefCounted
## A [HeightMapShape3D] whose rows run along the x axis.

## The x and z of the first sample.
var origin: Vector2
var spacing: Vector2
## The numbers of columns and rows.
var size: Vector2i
## Row by row. NaN is a hole.
var values: PackedFloat32Array
var bounds: AABB


## Heights are rounded to multiples of [param grain], unless it is 0.
func _init(shape: HeightMapShape3D, transform: Transform3D, grain := 0.0) -> void:
	size = Vector2i(shape.map_width, shape.map_depth)
	spacing = Vector2(transform.basis.x.x, transform.basis.z.z)
	var span := Vector2(size - Vector2i.ONE) * spacing
	origin = Vector2(transform.origin.x, transform.origin.z) - span / 2.0
	values = shape.map_data.duplicate()
	var scale := transform.basis.y.y
	var base := transform.origin.y
	var low := INF
	var high := -INF
	for at in values.size():
		var y := snappedf(values[at] * scale + base, grain)
		values[at] = y
		if y < low:
			low = y
		if y > high:
			high = y
	if low > high:
		low = base
		high = base
	bounds = AABB(Vector3(origin.x, low, origin.y), Vector3(span.x, high - low, span.y))


## Mirroring would change the direction of each cell's diagonal.
static func is_aligned(basis: Basis) -> bool:
	return basis.is_equal_approx(Basis.from_scale(basis.get_scale().abs()))


## The corners of the triangles of all cells that touch [param area].
func triangles(area := Rect2().grow(1e7)) -> PackedVector3Array:
	var first := Vector2i(((area.position - origin) / spacing).floor()).maxi(0)
	var last := Vector2i(((area.end - origin) / spacing).floor()).min(size - Vector2i(2, 2))
	var corners := PackedVector3Array()
	for z in range(first.y, last.y + 1):
		for x in range(first.x, last.x + 1):
			var east := _corner(x + 1, z)
			var south := _corner(x, z + 1)
			for half: PackedVector3Array in [
				[_corner(x, z), east, south], [east, _corner(x + 1, z + 1), south]
			]:
				if not is_nan(half[0].y + half[1].y + half[2].y):
					corners.append_array(half)
	return corners


func _corner(x: int, z: int) -> Vector3:
	return Vector3(origin.x + x * spacing.x, values[z * size.x + x], origin.y + z * spacing.y)
