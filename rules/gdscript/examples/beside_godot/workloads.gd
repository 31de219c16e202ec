extends RefCounted
## Typical uses of each engine class and value type. Each function without an underscore is a
## workload.

const TURNS := 5000
const SIDE := 48


class Hills:
	extends AStarGrid2D

	func _compute_cost(from_id: Vector2i, to_id: Vector2i) -> float:
		return 1.0 + absi(from_id.x % 5 - to_id.x % 5)


static func arithmetic() -> int:
	var total := 0
	for i in TURNS:
		total = (total * 31 + i) % 1000003
	return total


static func vectors() -> Vector2:
	var at := Vector2.ZERO
	for i in TURNS:
		at = at.move_toward(Vector2(i % 90, i % 70), 2.0) + at.normalized() * 0.5
	return at


static func random_numbers() -> float:
	var random := RandomNumberGenerator.new()
	random.seed = 7
	var total := 0.0
	for i in TURNS:
		total += random.randi_range(1, 6) + random.randf() + random.randf_range(-2.0, 2.0)
	return total


static func shuffles() -> int:
	seed(3)
	var deck := range(52)
	var total := 0
	for i in 200:
		deck.shuffle()
		total += deck.pick_random() + randi_range(1, 6)
	return total


static func time() -> int:
	var total := 0
	for i in 500:
		var date := Time.get_datetime_dict_from_unix_time(1700000000 + i * 90001)
		total += Time.get_unix_time_from_datetime_dict(date) % 1000
		total += Time.get_datetime_string_from_unix_time(i * 90001).length()
	return total


static func json() -> int:
	var total := 0
	for i in 200:
		var item := {"id": i, "name": "sword", "tags": ["sharp", "old"], "stats": {"weight": 2.5}}
		var parsed: Dictionary = JSON.parse_string(JSON.stringify(item))
		total += int(parsed["id"])
	return total


static func encodings() -> int:
	var total := 0
	for i in 200:
		var item := {"id": i, "at": Vector2(i, 0.5), "tags": ["sharp", "old"]}
		total += bytes_to_var(var_to_bytes(item)).size() + hash(item) % 7
		total += var_to_str(item).sha256_text().length()
	return total


static func packed_bytes() -> float:
	var bytes := PackedByteArray()
	bytes.resize(64)
	var total := 0.0
	for i in TURNS:
		bytes.encode_u16(i % 32, i)
		bytes.encode_float(40, i * 0.5)
		total += bytes.decode_u16(i % 30) + bytes.decode_float(40)
	return total


static func rect2() -> int:
	var area := Rect2(10, 10, 50, 40)
	var hits := 0
	for i in TURNS:
		var other := Rect2(i % 90, i % 70, 8, 8)
		if area.intersects(other) and area.grow(2.0).has_point(other.get_center()):
			hits += int(area.intersection(other).size.x)
	return hits


static func rect2i() -> int:
	var area := Rect2i(10, 10, 50, 40)
	var total := 0
	for i in TURNS:
		var other := Rect2i(i % 90, i % 70, 8, 8)
		if area.encloses(other) or area.has_point(other.end):
			total += area.merge(other).get_area()
	return total


static func color() -> String:
	var mixed := Color.BLACK
	for i in TURNS:
		mixed = mixed.lerp(Color.from_hsv(i / 5000.0, 0.8, 0.9), 0.1).lightened(0.01) * 0.99
	return mixed.to_html()


static func aabb() -> int:
	var box := AABB(Vector3.ZERO, Vector3(40, 30, 20))
	var hits := 0
	for i in TURNS:
		var other := AABB(Vector3(i % 60, i % 50, i % 30), Vector3.ONE)
		if box.intersects(other) and box.merge(other).has_point(other.end):
			hits += 1
	return hits


static func transform2d() -> Vector2:
	var total := Vector2.ZERO
	for i in TURNS:
		var place := Transform2D(i * 0.01, Vector2(i % 9, 2)).scaled(Vector2(2, 2))
		total += (place * place).affine_inverse() * Vector2.ONE
	return total.round()


static func transform3d() -> Vector3:
	var total := Vector3.ZERO
	for i in TURNS:
		var place := Transform3D(Basis.IDENTITY, Vector3(i % 9, 2, 1)).looking_at(Vector3.ZERO)
		total += (place * place).affine_inverse() * Vector3.ONE
	return total.round()


static func basis() -> Vector3:
	var total := Vector3.ZERO
	for i in TURNS:
		var turn := Basis.from_euler(Vector3(0.1, i * 0.001, 0.2))
		total += (turn * turn.transposed().rotated(Vector3.UP, 0.5)).z
	return total.round()


static func quaternion() -> Vector3:
	var total := Vector3.ZERO
	for i in TURNS:
		var turn := Quaternion(Vector3.UP, i * 0.001)
		total += (turn.slerp(Quaternion.IDENTITY, 0.3) * turn).normalized() * Vector3.RIGHT
	return total.round()


static func noise_2d() -> float:
	var noise := FastNoiseLite.new()
	var total := 0.0
	for i in TURNS:
		total += noise.get_noise_2d(i % 70, i / 70.0)
	return total


static func noise_3d_warped() -> float:
	var noise := FastNoiseLite.new()
	noise.noise_type = FastNoiseLite.TYPE_SIMPLEX
	noise.domain_warp_enabled = true
	var total := 0.0
	for i in TURNS:
		total += noise.get_noise_3d(i % 70, i / 70.0, 3.0)
	return total


static func geometry_queries() -> int:
	var polygon := _star(12, Vector2(40, 30))
	var hits := 0
	for i in TURNS:
		var point := Vector2(i % 90, i % 70)
		if Geometry2D.is_point_in_polygon(point, polygon):
			hits += int(Geometry2D.get_closest_point_to_segment(point, polygon[0], polygon[5]).x)
		if (
			Geometry2D.segment_intersects_segment(point, Vector2.ZERO, polygon[1], polygon[7])
			!= null
		):
			hits += 1
	return hits


static func geometry_triangles() -> int:
	var polygon := _star(40, Vector2.ZERO)
	var total := 0
	for i in 10:
		total += Geometry2D.triangulate_polygon(polygon).size()
		total += Geometry2D.triangulate_delaunay(polygon).size()
		total += Geometry2D.decompose_polygon_in_convex(polygon).size()
		total += Geometry2D.convex_hull(polygon).size()
	return total


static func geometry_clipping() -> int:
	var polygon := _star(24, Vector2.ZERO)
	var other := _star(16, Vector2(9, 4))
	var total := 0
	for i in 10:
		total += Geometry2D.merge_polygons(polygon, other)[0].size()
		total += Geometry2D.offset_polygon(polygon, 1.0 + i, Geometry2D.JOIN_ROUND)[0].size()
	return total


static func astar_2d() -> int:
	var graph := AStar2D.new()
	for y in SIDE:
		for x in SIDE:
			graph.add_point(y * SIDE + x, Vector2(x, y), 1.0 + x * y % 3)
			if x > 0:
				graph.connect_points(y * SIDE + x, y * SIDE + x - 1)
			if y > 0:
				graph.connect_points(y * SIDE + x, (y - 1) * SIDE + x)
	var total := 0
	for i in 10:
		total += graph.get_id_path(graph.get_closest_point(Vector2(i, 0)), SIDE * SIDE - 1).size()
	return total


static func astar_3d() -> int:
	var graph := AStar3D.new()
	for i in 1000:
		graph.add_point(i, Vector3(i % 10, i % 23, i % 37))
	for i in 1000:
		for step: int in [1, 10, 100]:
			graph.connect_points(i, (i + step) % 1000)
	var total := 0
	for i in 20:
		total += graph.get_point_path(i, 500 + 7 * i).size()
	return total


static func astar_grid() -> int:
	return _cross_maze(AStarGrid2D.new())


static func astar_grid_jumping() -> int:
	var grid := AStarGrid2D.new()
	grid.jumping_enabled = true
	return _cross_maze(grid)


static func astar_grid_overridden() -> int:
	return _cross_maze(Hills.new())


static func _cross_maze(grid: AStarGrid2D) -> int:
	grid.region = Rect2i(0, 0, SIDE, SIDE)
	grid.update()
	for x in range(4, SIDE - 4, 4):
		grid.fill_solid_region(Rect2i(x, x % 8, 1, SIDE - 4))
	var total := 0
	for i in 10:
		total += grid.get_id_path(Vector2i(0, i), Vector2i(SIDE - 1, SIDE - 1 - i)).size()
	return total


static func _star(corners: int, center: Vector2) -> PackedVector2Array:
	var points := PackedVector2Array()
	for i in corners:
		points.append(center + (Vector2.from_angle(i * TAU / corners) * (30 + i % 2 * 20)).round())
	return points
