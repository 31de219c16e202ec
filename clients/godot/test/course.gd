extends Node3D
## A random obstacle around the origin, for comparing the step with Godot's physics.

enum Kind { STAIRWELL, RAMP, ROOF, GULLY, DOORWAY, HILLS, RUBBLE }

## Walks begin on the floor below a point in this box.
var starts := AABB(Vector3(-4, 8, -4), Vector3(8, 0, 8))
## Walks lead in the direction of x, give or take this angle.
var spread := PI


func _init(kind: Kind) -> void:
	rotation.y = 0.0 if kind in [Kind.GULLY, Kind.HILLS] or randf() < 0.3 else randf() * TAU
	_box(Vector3(-30, -1, -30), Vector3(30, 0, 30))
	var spawn := Marker3D.new()
	spawn.name = "Spawn"
	spawn.position = Vector3(28, 0, 28)
	add_child(spawn)
	[_stairwell, _ramp, _roof, _gully, _doorway, _hills, _rubble][kind].call()


## It leads down, because Godot's body climbs no stairs.
func _stairwell() -> void:
	var rise := randf_range(0.14, 0.22)
	var run := randf_range(0.24, 0.35)
	var half := randf_range(0.45, 1.5)
	var headroom := randf_range(1.9, 2.4)
	for stair in 12:
		_box(Vector3(-4, 0, -half), Vector3(run * stair, rise * (12 - stair), half))
	_walls(half)
	if randf() < 0.5:
		_box(Vector3(7.5 * run, 4 * rise + headroom, -half), Vector3(9, 6, half))
	else:
		_slab(Vector3(0, 12 * rise + headroom, 0), -atan(rise / run), 12 * run, 0.2)
	starts = AABB(Vector3(-1, 12 * rise + 0.1, 0.35 - half), Vector3(0.6, 0, 2 * half - 0.7))
	spread = 0.7


func _ramp() -> void:
	var angle := deg_to_rad(randf_range(5, 70))
	var run := randf_range(2, 5) * cos(angle)
	_slab(Vector3.ZERO, angle, run, -1.0)
	_box(Vector3(run, 0, -12), Vector3(20, run * tan(angle), 12))
	_walls(randf_range(4.4, 8))


## Walks begin in its attic, or on top of it.
func _roof() -> void:
	var angle := deg_to_rad(randf_range(15, 65))
	var ridge := randf_range(2.8, 4)
	var run := ridge / tan(angle)
	_slab(Vector3(-run, 0, 0), angle, run, -0.1)
	_slab(Vector3(0, ridge, 0), -angle, run, -0.1)
	if randf() < 0.7:
		starts = AABB(Vector3(-run / 2, 0.1, -4), Vector3(run, 0, 8))


func _gully() -> void:
	var banks := [randf_range(1.1, 3), randf_range(1.1, 3)]
	var bed := randf_range(0, 0.5)
	_land(func(x, z): return minf(absf(z) * banks[int(z > 0)], 4) + (x + 12) * bed + 1)
	starts = AABB(Vector3(-4, 14, -1), Vector3(8, 0, 2))


func _doorway() -> void:
	var half := randf_range(0.25, 0.7)
	var depth := randf_range(0.05, 1)
	_box(Vector3(0, 0, -12), Vector3(depth, 4, -half))
	_box(Vector3(0, 0, half), Vector3(depth, 4, 12))
	_box(Vector3(0, randf_range(1.7, 2.4), -half), Vector3(depth, 4, half))
	starts = AABB(Vector3(-2.5, 1, -1), Vector3(2, 0, 2))
	spread = 0.8


func _hills() -> void:
	var noise := FastNoiseLite.new()
	noise.seed = randi()
	noise.frequency = 0.05
	var height := randf_range(1, 4)
	_land(func(x, z): return 4 + height * noise.get_noise_2d(x, z))


func _rubble() -> void:
	# That is about as much as Godot's body climbs.
	set_meta("step_height", 0.1)
	for rock in 12:
		var half := Vector3(randf_range(0.2, 1.5), randf_range(0.2, 1), randf_range(0.2, 1.5))
		var body := _box(-half, half)
		body.position = Vector3(randf_range(-5, 5), randf(), randf_range(-5, 5))
		body.rotation = Vector3(randf(), randf(), randf()) * TAU


func _walls(half: float) -> void:
	_box(Vector3(-12, 0, half), Vector3(12, 9, half + 0.2))
	_box(Vector3(-12, 0, -half - 0.2), Vector3(12, 9, -half))


## A negative thickness is below its face.
func _slab(from: Vector3, angle: float, run: float, thickness: float) -> void:
	var body := _box(Vector3(0, 0, -12), Vector3(run / cos(angle), thickness, 12))
	body.transform = Transform3D(Basis(Vector3.BACK, angle), from) * body.transform


func _land(height: Callable) -> void:
	var shape := HeightMapShape3D.new()
	shape.map_width = 25
	shape.map_depth = 25
	var heights := PackedFloat32Array()
	for z in range(-12, 13):
		for x in range(-12, 13):
			heights.append(height.call(x, z))
	shape.map_data = heights
	_solid(shape)


func _box(from: Vector3, to: Vector3) -> StaticBody3D:
	var shape := BoxShape3D.new()
	shape.size = (to - from).abs()
	var body := _solid(shape)
	body.position = (from + to) / 2
	return body


func _solid(shape: Shape3D) -> StaticBody3D:
	var body := StaticBody3D.new()
	var collider := CollisionShape3D.new()
	collider.shape = shape
	body.add_child(collider)
	add_child(body)
	return body
