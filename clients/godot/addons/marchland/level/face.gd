@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLevelFace
extends RefCounted
## One triangle of a level. It repeats the server's [code]level/face.rs[/code] bit for bit.
##
## Vectors have only 32 bits, so all arithmetic is on scalars, and results are left in members.

## Only for finding faces, because it is rounded.
var box: AABB
var low: float
var high: float
## Rise over run. It is infinite for a vertical face, and NaN for one without an area.
var slope: float
var is_one_way: bool

## The horizontal offset to the nearest point, as last measured.
var dx := 0.0
var dz := 0.0
## The height of its plane at the place that was last measured.
var plane := 0.0
## The height of the nearest point.
var nearest := 0.0

var _corners: PackedFloat64Array
var _nx: float
var _ny: float
var _nz: float


## [param c] has x, y and z of each corner.
func _init(c: PackedFloat64Array, one_way := false) -> void:
	_corners = c
	is_one_way = one_way
	_nx = (c[4] - c[1]) * (c[8] - c[2]) - (c[5] - c[2]) * (c[7] - c[1])
	_ny = (c[5] - c[2]) * (c[6] - c[0]) - (c[3] - c[0]) * (c[8] - c[2])
	_nz = (c[3] - c[0]) * (c[7] - c[1]) - (c[4] - c[1]) * (c[6] - c[0])
	slope = sqrt(_nx * _nx + _nz * _nz) / absf(_ny)
	low = minf(minf(c[1], c[4]), c[7])
	high = maxf(maxf(c[1], c[4]), c[7])
	box = AABB(Vector3(c[0], c[1], c[2]), Vector3.ZERO)
	box = box.expand(Vector3(c[3], c[4], c[5])).expand(Vector3(c[6], c[7], c[8]))


## Sets all four results, and returns the squared horizontal distance.
func measure(x: float, z: float) -> float:
	_measure_outline(_corners, x, z)
	plane = _corners[1] - (_nx * (x - _corners[0]) + _nz * (z - _corners[2])) / _ny
	nearest = plane - (_nx * dx + _nz * dz) / _ny
	return dx * dx + dz * dz


## Sets [member dx] and [member dz] for its part between two heights, which it must overlap.
func measure_between(x: float, z: float, bottom: float, top: float) -> void:
	var c := _corners
	var outline := PackedFloat64Array()
	for a in range(0, 9, 3):
		var b := (a + 3) % 9
		if maxf(c[a + 1], c[b + 1]) < bottom or minf(c[a + 1], c[b + 1]) > top:
			continue
		for side in 2:
			var end := b if side else a
			var y := minf(maxf(c[end + 1], bottom), top)
			var share := 0.0 if y == c[end + 1] else (y - c[end + 1]) / (c[b + 1] - c[a + 1])
			outline.append(c[end] + (c[b] - c[a]) * share)
			outline.append(y)
			outline.append(c[end + 2] + (c[b + 2] - c[a + 2]) * share)
	_measure_outline(outline, x, z)


func _measure_outline(outline: PackedFloat64Array, x: float, z: float) -> void:
	var nearest_sq := INF
	var left := 0.0
	var right := 0.0
	var ax := outline[-3] - x
	var az := outline[-1] - z
	for corner in range(0, outline.size(), 3):
		var bx := outline[corner] - x
		var bz := outline[corner + 2] - z
		var ex := bx - ax
		var ez := bz - az
		var turn := ax * bz - az * bx
		if turn > 0.0:
			left += turn
		else:
			right -= turn
		var along := -(ax * ex + az * ez)
		var share := minf(along / (ex * ex + ez * ez), 1.0) if along > 0.0 else 0.0
		var px := ax + ex * share
		var pz := az + ez * share
		if px * px + pz * pz < nearest_sq:
			nearest_sq = px * px + pz * pz
			dx = px
			dz = pz
		ax = bx
		az = bz
	if (left == 0.0 or right == 0.0) and left + right > 1e-7:
		dx = 0.0
		dz = 0.0
