extends RefCounted

const ARENA := Rect2(Vector2(-8, -4), Vector2(16, 8))
const TEAMS: Dictionary[Color, String] = {Color.RED: "red", Color("#00f"): "blue"}


class Body:
	var bounds: Rect2i
	var tint: Color
	var turn: Quaternion
	var place: Transform3D:
		set(value):
			place = value
			print("moved to ", value.origin)


func describe(value: Variant) -> String:
	match value:
		Color.RED:
			return "red"
		ARENA:
			return "arena"
		Basis.IDENTITY, Transform2D.FLIP_X:
			return "matrix"
	return type_string(typeof(value))


func test() -> void:
	var body := Body.new()
	print(body.bounds, body.tint, body.turn, body.place)
	body.place.origin.y += 2
	body.place.basis.x = Vector3(2, 0, 1)
	body.bounds.end = Vector2i(4, 3)
	body.bounds.position.x -= 1
	body.tint = "orange"
	body.tint.h += 0.5
	print(body.place, body.bounds, body.tint, body.tint.to_html(false), body.tint.g8)

	var copy := ARENA
	copy.size.x = 1
	print(copy, ARENA.grow_side(SIDE_TOP, 1.5), ARENA.has_point(ARENA.end), Rect2i(ARENA.grow(0.5)))
	print(
		TEAMS[Color8(255, 0, 0)],
		TEAMS[Color.BLUE],
		not Color.BLACK,
		not Color.WHITE,
		not Basis(),
		not AABB()
	)
	for value: Variant in [
		Color(1, 0, 0), Rect2(-8, -4, 16, 8), Rect2i(ARENA), Basis(), Transform3D(), Plane()
	]:
		print(describe(value))

	var order: EulerOrder = EULER_ORDER_ZXY
	var basis := Basis.from_euler(Vector3(0.1, 0.2, 0.3), order)
	print(
		basis.get_euler(order),
		Quaternion(basis),
		Transform3D(basis, Vector3.UP) * Vector3.MODEL_FRONT
	)
	print(basis.looking_at(Vector3.LEFT))
	print(Transform2D(PI / 2, Vector2.ONE) * PackedVector2Array([Vector2.RIGHT, Vector2.DOWN]))
	print(
		AABB(Vector3.ZERO, Vector3.ONE).intersects_ray(Vector3(0.5, 3, 0.5), Vector3.DOWN),
		-Plane.PLANE_XZ
	)

	var colors := PackedColorArray([Color.WEB_GREEN, Color.GREEN, Color.AQUA])
	colors[0].a = 0.25
	colors.resize(4)
	colors.sort()
	var axis: Vector3.Axis = Vector3.Axis.AXIS_Z
	print(
		colors,
		Vector4i(1, 2, 3, 4)[Vector4i.AXIS_W],
		axis == Vector3(1, 2, 3).max_axis_index(),
		Vector2i.MAX
	)
	print(
		nearest_po2(33),
		step_decimals(0.025),
		bezier_interpolate(0, 1, 3, 4, 0.25),
		roundi(linear_to_db(0.5))
	)
