@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandTriangles
extends RefCounted
## One of Godot's 3D collision shapes as triangles, in the shape's own coordinates.

## The number of edges in a circle.
const SEGMENTS := 16

## Three for each triangle, clockwise from the front. Empty for a shape without a finite surface.
var corners := PackedVector3Array()
## Whether the triangles enclose a volume and face away from it.
var is_solid := true


func _init(shape: Shape3D) -> void:
	if shape is BoxShape3D:
		var box := BoxMesh.new()
		box.size = (shape as BoxShape3D).size
		_add_surface(box, 0)
	elif shape is SphereShape3D:
		var radius := (shape as SphereShape3D).radius
		_add_capsule(radius, 2.0 * radius)
	elif shape is CapsuleShape3D:
		_add_capsule((shape as CapsuleShape3D).radius, (shape as CapsuleShape3D).height)
	elif shape is CylinderShape3D:
		var radius := (shape as CylinderShape3D).radius
		var top := (shape as CylinderShape3D).height / 2.0
		_revolve([Vector2(0, top), Vector2(radius, top), Vector2(radius, -top), Vector2(0, -top)])
	elif shape is ConvexPolygonShape3D:
		_add_hull((shape as ConvexPolygonShape3D).points)
	elif shape is ConcavePolygonShape3D:
		var mesh := shape as ConcavePolygonShape3D
		corners = mesh.get_faces()
		corners = corners.slice(0, corners.size() - corners.size() % 3)
		is_solid = not mesh.backface_collision and _is_closed()
	elif shape is HeightMapShape3D:
		corners = MarchlandHeights.new(shape as HeightMapShape3D, Transform3D.IDENTITY).triangles()
		is_solid = false


## Empty unless [param node] is a [CollisionShape3D] or a [CollisionPolygon3D].
static func shapes_of(node: Node) -> Array[Shape3D]:
	var shapes: Array[Shape3D] = []
	if node is CollisionShape3D and node.get("shape") != null:
		shapes.append((node as CollisionShape3D).shape)
	var prism := node as CollisionPolygon3D
	if prism != null and prism.polygon.size() >= 3:
		for part in Geometry2D.decompose_polygon_in_convex(prism.polygon):
			var points := PackedVector3Array()
			for point in part:
				points.append(Vector3(point.x, point.y, prism.depth / 2.0))
				points.append(Vector3(point.x, point.y, -prism.depth / 2.0))
			shapes.append(ConvexPolygonShape3D.new())
			shapes[-1].set("points", points)
	return shapes


## Not finite if any point is not.
static func bounds(points: PackedVector3Array) -> AABB:
	var low := Vector3.INF
	var high := -Vector3.INF
	for point in points:
		if not point.is_finite():
			return AABB(point, Vector3.ZERO)
		low = low.min(point)
		high = high.max(point)
	return AABB(low, high - low)


func _add_surface(mesh: Mesh, surface: int) -> void:
	var arrays := mesh.surface_get_arrays(surface)
	var vertices: PackedVector3Array = arrays[Mesh.ARRAY_VERTEX]
	for index: int in arrays[Mesh.ARRAY_INDEX]:
		corners.append(vertices[index])


## Godot exposes its convex hulls only as debug meshes, whose second surface has the faces.
func _add_hull(points: PackedVector3Array) -> void:
	if points.size() < 3 or not bounds(points).is_finite():
		return
	var hull := ConvexPolygonShape3D.new()
	hull.points = points
	if hull.get_debug_mesh().get_surface_count() > 1:
		_add_surface(hull.get_debug_mesh(), 1)


func _add_capsule(radius: float, height: float) -> void:
	var profile := PackedVector2Array()
	for half in 2:
		var centre := Vector2(0.0, (height / 2.0 - radius) * (1 - 2 * half))
		for step in (SEGMENTS >> 2) + 1:
			var angle := half * PI / 2.0 + step * TAU / SEGMENTS
			profile.append(centre + Vector2(sin(angle), cos(angle)) * radius)
	_revolve(profile)


## [param profile] has a radius and a height for each ring, from the top down.
func _revolve(profile: PackedVector2Array) -> void:
	for ring in profile.size() - 1:
		for segment in SEGMENTS:
			for corner: int in [0, 2, 1, 1, 2, 3]:
				var point := profile[ring + (corner >> 1)]
				var angle := (segment + (corner & 1)) % SEGMENTS * TAU / SEGMENTS
				corners.append(Vector3(cos(angle) * point.x, point.y, sin(angle) * point.x))


## In a closed mesh, each edge is used equally often in both directions.
func _is_closed() -> bool:
	if corners.size() > 3 * MarchlandStage.TRIANGLES_MAX:
		return false
	var ids: Dictionary[Vector3, int] = {}
	var forward := PackedInt64Array()
	var backward := PackedInt64Array()
	var volume := 0.0
	for at in range(0, corners.size(), 3):
		var from: int = ids.get_or_add(corners[at + 2], ids.size())
		for corner in 3:
			var to: int = ids.get_or_add(corners[at + corner], ids.size())
			forward.append(from << 32 | to)
			backward.append(to << 32 | from)
			from = to
		var front := (corners[at + 2] - corners[at]).cross(corners[at + 1] - corners[at])
		volume += front.dot(corners[at] - corners[0])
	forward.sort()
	backward.sort()
	return volume > 0.0 and forward == backward
