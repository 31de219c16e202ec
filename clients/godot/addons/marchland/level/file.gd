@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLevelFile
extends RefCounted
## The content of a level's file. It is read in slices, because a web export may have no threads.

const PAYLOAD_MAX_BYTES := 512 << 20
const SETTINGS_BYTES := 52
const SLICE_BYTES := 1 << 16
const SLICE_TRIANGLES := 256

## Why the file was refused. Empty if it was not.
var trouble := ""

## The settings are known once the first slice is read.
var radius := 0.0
var height := 0.0
var step_height := 0.0
## The steepest floor, as rise over run.
var slope := 0.0
var gravity := 0.0
var jump_speed := 0.0
var low := Vector3.ZERO
var high := Vector3.ZERO
var is_side_view := false
var index := MarchlandLevelIndex.new()

var _file: PackedByteArray
var _file_at := MarchlandLevel.HEADER_BYTES
var _zlib := StreamPeerGZIP.new()
var _payload := PackedByteArray()
var _payload_at := SETTINGS_BYTES
# Reads the next slice. Empty when none is left.
var _next := _read_header


func _init(file: PackedByteArray) -> void:
	_file = file


## Reads for about [param budget_us]. Returns whether the file is complete or refused.
func run(budget_us: int) -> bool:
	var end_us := Time.get_ticks_usec() + budget_us
	while _next and not trouble:
		if Time.get_ticks_usec() > end_us and radius > 0.0:
			return false
		_next.call()
	_payload.clear()
	return true


func _read_header() -> void:
	if not MarchlandLevel.id_of(_file):
		trouble = "it is not a level, or its line ends were converted"
	elif _file.decode_u32(8) != MarchlandLevel.VERSION:
		trouble = "it has format %d, which needs a newer addon" % _file.decode_u32(8)
	else:
		var size := _file.decode_u32(20)
		_require(size > SETTINGS_BYTES and size <= PAYLOAD_MAX_BYTES, "its size is invalid")
		_zlib.start_decompression(true, 4 * SLICE_BYTES)
		_next = _inflate


func _inflate() -> void:
	var result := _zlib.put_partial_data(_file.slice(_file_at, _file_at + SLICE_BYTES))
	var error: int = result[0]
	var used: int = result[1]
	var part: PackedByteArray = _zlib.get_data(_zlib.get_available_bytes())[1]
	_file_at += used
	_payload.append_array(part)
	var missing := _file.decode_u32(20) - _payload.size()
	_require(error == OK and missing >= 0, "it cannot be decompressed")
	if radius == 0.0 and _payload.size() >= SETTINGS_BYTES:
		_read_settings()
	if used == 0 and part.is_empty():
		_require(missing == 0, "it is cut short")
		_next = _read_triangles


func _read_settings() -> void:
	var values := _payload.slice(0, 48).to_float32_array()
	radius = values[0]
	height = values[1]
	step_height = values[2]
	slope = values[3]
	gravity = values[4]
	jump_speed = values[5]
	low = Vector3(values[6], values[7], values[8])
	high = Vector3(values[9], values[10], values[11])
	is_side_view = _payload.decode_u32(48) == 1
	# These limits only bound the work of a step. The server's are stricter.
	var is_sane := minf(radius, slope) >= 0.01 and maxf(maxf(radius, height), step_height) <= 64.0
	is_sane = is_sane and step_height >= 0.0 and height > step_height and absf(jump_speed) < 1000.0
	_require(is_sane and gravity > 0.0 and Array(values).all(is_finite), "a setting is invalid")


func _read_triangles() -> void:
	index.vertices = _take(12 * _take_count()).to_float32_array()
	var total := 0
	# Solids, other triangles, and one-way triangles.
	for kind in 3:
		var count := _take_count()
		index.corners.append_array(_take(12 * count).to_int32_array())
		index.first_one_way = total
		total += count
	_next = _index_triangles


func _index_triangles() -> void:
	_require(index.add_triangles(SLICE_TRIANGLES), "a triangle is invalid")
	if index.has_all_triangles():
		_next = _read_height_map.bind(_take_count())


func _read_height_map(left: int) -> void:
	_next = _read_height_map.bind(left - 1) if left > 0 else Callable()
	if left == 0:
		return
	var start := _payload_at
	_take(16)
	var samples := mini(_take_count(), PAYLOAD_MAX_BYTES) * mini(_take_count(), PAYLOAD_MAX_BYTES)
	_payload_at = start
	var map := _take(24 + 4 * samples)
	if not trouble:
		_require(index.add_height_map(map, low.y, high.y), "a height map is invalid")


func _take_count() -> int:
	var bytes := _take(4)
	return 0 if trouble else bytes.decode_u32(0)


func _take(size: int) -> PackedByteArray:
	_payload_at += size
	_require(_payload_at <= _payload.size(), "a list is longer than the file")
	return PackedByteArray() if trouble else _payload.slice(_payload_at - size, _payload_at)


func _require(condition: bool, otherwise: String) -> void:
	if not condition and not trouble:
		trouble = "it is damaged: " + otherwise
