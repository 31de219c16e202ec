@tool
extends CollisionShape3D
## Builds the ground's height map and its mesh. Export the level again after any change.

const SAMPLES := 65
## A height map has one sample for each unit, so this is also the node's scale.
const SPACING_M := 2.0
const GRASS := Color(0.36, 0.58, 0.27)
const HILLTOP := Color(0.56, 0.66, 0.33)
const SAND := Color(0.7, 0.62, 0.44)

## The top of each hill in x, y and z, and its radius in w.
@export var peaks: Array[Vector4] = []:
	set(value):
		peaks = value
		# The export runs setters, but not _ready.
		_build_shape()
		if is_node_ready():
			_build_mesh()

var _view: MeshInstance3D


func _ready() -> void:
	var material := StandardMaterial3D.new()
	material.vertex_color_use_as_albedo = true
	material.vertex_color_is_srgb = true
	_view = MeshInstance3D.new()
	_view.material_override = material
	add_child(_view)
	_build_mesh()


func _height_at(x: float, z: float) -> float:
	var rim := 7.0 * smoothstep(42.0, 58.0, maxf(absf(x), absf(z)))
	var gully := 3.2 * (1.0 - smoothstep(1.0, 7.0, absf(z - 3.0 * sin(x / 10.0))))
	var height := rim - gully
	for hill in peaks:
		height += hill.y * (1.0 - smoothstep(0.0, hill.w, Vector2(x - hill.x, z - hill.z).length()))
	return height


func _build_shape() -> void:
	var heights := PackedFloat32Array()
	for row in SAMPLES:
		for column in SAMPLES:
			heights.append(_sample(column, row).y)
	var map := HeightMapShape3D.new()
	map.map_width = SAMPLES
	map.map_depth = SAMPLES
	map.map_data = heights
	shape = map


func _build_mesh() -> void:
	var surface := SurfaceTool.new()
	surface.begin(Mesh.PRIMITIVE_TRIANGLES)
	surface.set_smooth_group(-1)
	for row in SAMPLES - 1:
		for column in SAMPLES - 1:
			var east := _sample(column + 1, row)
			var south := _sample(column, row + 1)
			_add_triangle(surface, [_sample(column, row), east, south])
			_add_triangle(surface, [east, _sample(column + 1, row + 1), south])
	surface.generate_normals()
	_view.mesh = surface.commit()


func _add_triangle(surface: SurfaceTool, corners: Array[Vector3]) -> void:
	var shade := randf() * 0.05
	for corner in corners:
		var y := corner.y * SPACING_M
		var grass := GRASS.lerp(HILLTOP, smoothstep(0.0, 14.0, y))
		surface.set_color(SAND.lerp(grass, smoothstep(-2.4, -0.4, y)).darkened(shade))
		surface.add_vertex(corner)


## In the node's own coordinates.
func _sample(column: int, row: int) -> Vector3:
	var x := column - (SAMPLES - 1) / 2.0
	var z := row - (SAMPLES - 1) / 2.0
	return Vector3(x, _height_at(x * SPACING_M, z * SPACING_M) / SPACING_M, z)
