@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLevelWriter
extends RefCounted
## A [MarchlandStage] as a [code].level[/code] file. docs/design/levels.md describes the format.


static func encode(stage: MarchlandStage) -> PackedByteArray:
	var payload := _payload(stage)
	var digest := HashingContext.new()
	digest.start(HashingContext.HASH_SHA256)
	digest.update(payload)
	var file := MarchlandLevel.MAGIC.to_ascii_buffer() + _integers([MarchlandLevel.VERSION])
	file += digest.finish().slice(0, 8) + _integers([payload.size()])
	return file + payload.compress(FileAccess.COMPRESSION_DEFLATE)


static func _payload(stage: MarchlandStage) -> PackedByteArray:
	var body := stage.settings
	var bytes := _floats(
		[body.radius, body.height, body.step, body.slope, body.gravity, body.jump_speed]
	)
	bytes += _points([stage.bounds.position, stage.bounds.end])
	var ids: Dictionary[Vector3, int] = {}
	var lists := PackedInt32Array()
	# A 3D scene has no one-way triangles.
	for corners: PackedVector3Array in [stage.solids, stage.surfaces, PackedVector3Array()]:
		@warning_ignore("integer_division")
		lists.append(corners.size() / 3)
		for corner in corners:
			var id: int = ids.get_or_add(corner, ids.size())
			lists.append(id)
	bytes += _integers([0, ids.size()]) + _points(ids.keys()) + _integers(lists)
	bytes += _integers([stage.height_maps.size()])
	for map in stage.height_maps:
		bytes.append_array(_floats([map.origin.x, map.origin.y, map.spacing.x, map.spacing.y]))
		bytes.append_array(_integers([map.size.x, map.size.y]) + _floats(map.values))
	return bytes + JSON.stringify(stage.objects().map(_object)).to_utf8_buffer()


static func _object(marker: MarchlandMarker) -> Dictionary:
	var properties := {}
	for key in marker.properties:
		properties[_text(key)] = _text(str(marker.properties[key]))
	var object := {
		"id": marker.id,
		"name": _text(marker.name),
		"class": _text(marker.type),
		"layer": _text(marker.layer),
		"properties": properties,
		"at": [marker.position.x, marker.elevation, marker.position.y].map(_rounded),
	}
	if marker.outline:
		var outline := []
		for point in marker.outline:
			outline.append([point.x - marker.position.x, point.y - marker.position.y].map(_rounded))
		object.merge({"outline": outline, "height": _rounded(marker.height)})
	return object


## Godot writes invalid JSON for these control characters.
static func _text(raw: String) -> String:
	for code in range(1, 32):
		if code not in [9, 10, 13]:
			raw = raw.replace(char(code), "\uFFFD")
	return raw


static func _rounded(metres: float) -> float:
	return snappedf(metres, MarchlandStage.VERTEX_GRAIN_M)


## A Vector3 has 64-bit fields in some builds of Godot.
static func _points(points: PackedVector3Array) -> PackedByteArray:
	var values := PackedFloat32Array()
	for point in points:
		values.append_array([point.x, point.y, point.z])
	return _floats(values)


static func _floats(values: PackedFloat32Array) -> PackedByteArray:
	return values.to_byte_array()


static func _integers(values: PackedInt32Array) -> PackedByteArray:
	return values.to_byte_array()
