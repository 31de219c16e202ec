class_name TestLevel
extends RefCounted
## A small level: flat ground at a height of 2 m, five stairs of 0.3 m from x = 20, and a wall at
## x = 0. A jump lasts 0.8 s and is 1.6 m high.

## Where the payload has the number of vertices.
const VERTICES_AT := 52


static func payload(is_side_view := false) -> PackedByteArray:
	var points := PackedVector3Array()
	points.append_array([Vector3(-4000, 2, -4000), Vector3(4000, 2, -4000), Vector3(0, 2, 4000)])
	points.append_array([Vector3(0, 0, -99), Vector3(0, 0, 99), Vector3(0, 99, 0)])
	for stair in 5:
		var edge := Vector3(20 + 0.5 * stair, 2.3 + 0.3 * stair, 0)
		for corner: Vector3 in [Vector3(0, 0, -99), Vector3(0, 0, 99), Vector3(99, 0, 0)]:
			points.append(edge + corner)
	var settings := PackedFloat32Array([0.4, 2, 0.4, 1, 20, 8, -4000, -9, -4000, 4000, 99, 4000])
	var bytes := settings.to_byte_array()
	bytes += PackedInt32Array([int(is_side_view), points.size()]).to_byte_array()
	bytes += points.to_byte_array()
	bytes += PackedInt32Array([0, 7] + range(points.size()) + [0, 0]).to_byte_array()
	return bytes + "[]".to_ascii_buffer()


static func pack(bytes := payload()) -> MarchlandLevel:
	var header := PackedInt32Array([1, hash(bytes), 0, bytes.size()])
	var level := MarchlandLevel.new()
	level.file = MarchlandLevel.MAGIC.to_ascii_buffer() + header.to_byte_array()
	level.file += bytes.compress(FileAccess.COMPRESSION_DEFLATE)
	return level


static func read(bytes := pack().file) -> MarchlandLevelFile:
	var file := MarchlandLevelFile.new(bytes)
	file.run(1 << 40)
	return file
