extends RefCounted
## The variables and functions of the cases in cases.txt.

var a: Variant
var b: Variant
var c: Variant


class Part:
	extends Resource

	@export var parts: Array = []


func copies(count: int, item: Variant) -> Array:
	var items := []
	items.resize(count)
	items.fill(item)
	return items


func shuffled_keys(count: int, key: Callable) -> Dictionary:
	var keys := {}
	for i in count:
		keys[key.call(i * 7919 % count)] = null
	return keys


func star(corners: int, inner: float, outer: float) -> PackedVector2Array:
	var points := PackedVector2Array()
	for i in corners:
		points.append(Vector2.from_angle(i * TAU / corners) * (inner if i % 2 else outer))
	return points


## Its edges cross each other many times.
func scribble(corners: int) -> PackedVector2Array:
	var points := PackedVector2Array()
	seed(1)
	for i in corners:
		points.append(Vector2(randf(), randf()) * 1000)
	return points


## Few of its edges overlap in height.
func stairs(count: int, width: float) -> PackedVector2Array:
	var points := PackedVector2Array([Vector2(-10, count), Vector2(-10, 0)])
	for i in count:
		points.append_array([Vector2(i % 2 * width, i), Vector2(i % 2 * width, i + 1)])
	return points


## A pair of horizontal edges for each tooth.
func comb(teeth: int) -> PackedVector2Array:
	var points := PackedVector2Array([Vector2(2 * teeth, -1), Vector2(0, -1)])
	for i in 2 * teeth:
		points.append_array([Vector2(i, i % 2), Vector2(i + 1, i % 2)])
	return points


## Its last cell cannot be reached.
func grid(size: Vector2i, jumps: bool) -> AStarGrid2D:
	var cells := AStarGrid2D.new()
	cells.region = Rect2i(Vector2i.ZERO, size)
	cells.jumping_enabled = jumps
	cells.update()
	cells.set_point_solid(size - Vector2i.ONE)
	return cells


## Its neighbours are far apart in memory, and its last point cannot be reached.
func graph(count: int) -> AStar3D:
	var points := AStar3D.new()
	seed(1)
	for i in count + 1:
		points.add_point(i, Vector3(randf(), randf(), randf()))
	for i in 2 * count:
		points.connect_points(i % count, (i + randi_range(1, count - 1)) % count)
	return points


func noise(type: FastNoiseLite.NoiseType, octaves: int) -> FastNoiseLite:
	var made := FastNoiseLite.new()
	made.noise_type = type
	made.fractal_octaves = octaves
	made.fractal_lacunarity = 1.0
	made.domain_warp_fractal_octaves = octaves
	made.domain_warp_fractal_lacunarity = 1.0
	return made


func parts(count: int) -> Array:
	return range(count).map(func(_at: int) -> Part: return Part.new())
