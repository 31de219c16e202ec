@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandStage
extends MarchlandMapContents
## The geometry and objects of a 3D scene, within the server's limits.
##
## All positions are in the scene's coordinates. [MarchlandStageReader] fills it.

const TRIANGLES_MAX := 1_000_000
const SAMPLES_MAX := 17_000_000
const OBJECTS_MAX := 100_000
const SPACING_MIN_M := 0.1
const BOUNDS_MAX_M := 8192.0
const Y_MAX_M := 511.0
const COORDINATE_MAX_M := 100_000.0
const VERTEX_GRAIN_M := 1.0 / 1024.0
const HEIGHT_GRAIN_M := 1.0 / 256.0
## A world's size is fixed, so small edits must not change the bounds.
const BOUNDS_GRAIN_M := 64.0
const MARGIN_M := 16.0
## How far below the lowest geometry a character has fallen out.
const FALL_M := 20.0

var settings: MarchlandLevelSettings
var bounds: AABB
## The bounding box of the geometry.
var extent: AABB
## The corners of the triangles of closed solids, clockwise from outside.
var solids := PackedVector3Array()
## The corners of all other triangles.
var surfaces := PackedVector3Array()
var height_maps: Array[MarchlandHeights] = []
## The number of samples in all height maps.
var samples := 0
## The positions of the scene's player characters.
var players := PackedVector3Array()
## The shapes, for [MarchlandStageCheck].
var parts: Array[_Part] = []
var physics: MarchlandStagePhysics

# By shape and number of segments.
var _triangles: Dictionary[Array, MarchlandTriangles] = {}
# By node path.
var _boxes: Dictionary[String, AABB] = {}
var _planes: Dictionary[Plane, String] = {}
var _is_full := false


class _Part:
	var shape: Shape3D
	var transform: Transform3D
	var path: String
	## In the shape's coordinates. Empty for a height map.
	var corners: PackedVector3Array

	func _init(
		of: Shape3D, at: Transform3D, node_path: String, all := PackedVector3Array()
	) -> void:
		shape = of
		transform = at
		path = node_path
		corners = all


func _init(scene: Node, is_running := false) -> void:
	physics = MarchlandStagePhysics.new(scene, is_running)
	settings = MarchlandLevelSettings.new(scene, report)
	var reader := MarchlandStageReader.new(scene, self)
	reader.read()
	if _boxes.is_empty() and problems.is_empty():
		report.refuse(scene.name, "the scene has no StaticBody3D, GridMap or CSG with collision")
		if not is_running:
			report.refuse(scene.name, "if scripts build it, export it with --run or save_running")
		report.problems.append_array(report.warnings())
	if problems.is_empty():
		_fit_bounds(scene)
	if problems.is_empty():
		for plane in _planes:
			_add_plane(plane)
		reader.add_endless_areas()


func triangle_count() -> int:
	@warning_ignore("integer_division")
	return (solids.size() + surfaces.size()) / 3


func add(object: MarchlandMarker) -> void:
	if _fits(_paths_by_id.size() + 1, OBJECTS_MAX, "objects", object.path):
		super(object)


func triangles_of(shape: Shape3D, segments := MarchlandTriangles.SEGMENTS) -> MarchlandTriangles:
	if [shape, segments] not in _triangles:
		_triangles[[shape, segments]] = MarchlandTriangles.new(shape, segments)
	return _triangles[[shape, segments]]


func add_shape(shape: Shape3D, transform: Transform3D, path: String) -> void:
	if _is_full:
		return
	if shape is WorldBoundaryShape3D:
		var plane := (shape as WorldBoundaryShape3D).plane.normalized()
		_planes[transform * plane] = path
		_cover(AABB(transform * plane.get_center(), Vector3.ZERO), path)
		return
	var map := shape as HeightMapShape3D
	if map != null and mini(map.map_width, map.map_depth) > 1:
		if MarchlandHeights.is_aligned(transform.basis):
			_add_height_map(map, transform, path)
			return
		var count := 2 * (map.map_width - 1) * (map.map_depth - 1)
		if not _fits(count, TRIANGLES_MAX, "triangles; do not rotate or mirror it", path):
			return
	var triangles := triangles_of(shape, MarchlandTriangles.segments_for(shape, transform.basis))
	var corners := transform * triangles.corners
	if transform.basis.determinant() < 0.0:
		corners.reverse()
	if corners.is_empty():
		report.warn(path, MarchlandStageReader.NO_SHAPE)
	elif _cover(MarchlandTriangles.bounds(corners), path):
		_weld(corners, solids if triangles.is_solid else surfaces, path)
		parts.append(_Part.new(shape, transform, path, triangles.corners))


## The corners of the part of the level that is behind [param plane].
func behind(plane: Plane) -> PackedVector3Array:
	if plane.normal.is_equal_approx(Vector3.UP):
		# A character must reach a kill plane before it has fallen out.
		bounds = bounds.expand(
			Vector3(bounds.end.x, clampf(plane.d - FALL_M, -Y_MAX_M, Y_MAX_M), bounds.end.z)
		)
	var planes := Geometry3D.build_box_planes(bounds.size / 2.0)
	var centre := Transform3D(Basis.IDENTITY, bounds.get_center())
	planes.append(centre.inverse() * plane)
	return centre * Geometry3D.compute_convex_mesh_points(planes)


## Refuses the node at [param path] unless the server can store [param box].
func is_in_range(box: AABB, path: String) -> bool:
	if box.is_finite() and AABB().grow(COORDINATE_MAX_M).encloses(box):
		return true
	report.refuse(path, "its coordinates must be finite and within %d m" % COORDINATE_MAX_M)
	return false


func _fits(count: int, limit: int, what: String, path: String) -> bool:
	if count > limit and not _is_full:
		_is_full = true
		report.refuse(path, "with this node, the level has more than %d %s" % [limit, what])
	return not _is_full


func _cover(box: AABB, path: String) -> bool:
	if not is_in_range(box, path):
		return false
	extent = extent.merge(box) if _boxes else box
	_boxes[path] = _boxes[path].merge(box) if path in _boxes else box
	return true


## Duplicates stay, because the server counts faces to tell whether a point is inside a solid.
func _weld(corners: PackedVector3Array, into: PackedVector3Array, path: String) -> void:
	for at in range(0, corners.size(), 3):
		var a := corners[at].snappedf(VERTEX_GRAIN_M)
		var b := corners[at + 1].snappedf(VERTEX_GRAIN_M)
		var c := corners[at + 2].snappedf(VERTEX_GRAIN_M)
		if a != b and b != c and c != a:
			into.append(a)
			into.append(b)
			into.append(c)
	_fits(triangle_count(), TRIANGLES_MAX, "triangles", path)


func _add_height_map(shape: HeightMapShape3D, transform: Transform3D, path: String) -> void:
	samples += shape.map_width * shape.map_depth
	if minf(transform.basis.x.x, transform.basis.z.z) < SPACING_MIN_M:
		report.refuse(path, "its samples must be at least %s m apart" % SPACING_MIN_M)
	elif _fits(samples, SAMPLES_MAX, "height samples", path):
		height_maps.append(MarchlandHeights.new(shape, transform, HEIGHT_GRAIN_M))
		_cover(height_maps[-1].bounds, path)
		parts.append(_Part.new(shape, transform, path))


## Adds a rectangle that spans the bounds along the two axes that are closest to the plane.
func _add_plane(plane: Plane) -> void:
	var axis := plane.normal.abs().max_axis_index()
	var corners := PackedVector3Array()
	for corner: int in [0, 2, 1, 1, 2, 3]:
		var point := bounds.position
		point[(axis + 1) % 3] += bounds.size[(axis + 1) % 3] * (corner & 1)
		point[(axis + 2) % 3] += bounds.size[(axis + 2) % 3] * (corner >> 1)
		point[axis] -= plane.distance_to(point) / plane.normal[axis]
		corners.append(point)
	if plane.normal[axis] < 0.0:
		corners.reverse()
	_weld(corners, surfaces, _planes[plane])


func _fit_bounds(scene: Node) -> void:
	var all := extent
	for object in objects():
		_boxes.get_or_add(object.path, AABB(object.position_3d(), Vector3.ZERO))
		all = all.expand(object.position_3d())
	all = all.grow(MARGIN_M)
	var low := ((all.position / BOUNDS_GRAIN_M).floor() * BOUNDS_GRAIN_M).maxf(-BOUNDS_MAX_M)
	var high := ((all.end / BOUNDS_GRAIN_M).ceil() * BOUNDS_GRAIN_M).minf(BOUNDS_MAX_M)
	if scene.has_meta("bounds"):
		var box: AABB = scene.get_meta("bounds") if scene.get_meta("bounds") is AABB else AABB()
		if not _is_near(box) or minf(box.size.x, box.size.z) <= 2.0 * settings.radius:
			var why := "the metadata bounds must be an AABB with an area, within %d m of the origin"
			report.refuse(scene.name, why % BOUNDS_MAX_M)
			return
		low = box.position
		high = box.end
	else:
		for path in _boxes:
			if not _is_near(_boxes[path]):
				var why := "it is over %d m from the origin; move it, or set the metadata bounds"
				report.refuse(path, why % BOUNDS_MAX_M)
				return
	low.y = clampf(snappedf(extent.position.y, VERTEX_GRAIN_M) - FALL_M, -Y_MAX_M, Y_MAX_M)
	high.y = Y_MAX_M
	bounds = AABB(low, high - low)
	for path in _boxes:
		if not bounds.encloses(_boxes[path]):
			report.warn(path, "reaches outside the bounds, where characters cannot go")


static func _is_near(box: AABB) -> bool:
	var reach := box.position.abs().max(box.end.abs())
	return box.is_finite() and maxf(reach.x, reach.z) <= BOUNDS_MAX_M
