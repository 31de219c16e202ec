@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandWriter
extends RefCounted
## Writes protobuf, for the generated messages.
##
## A number that its field cannot hold is an error in the editor and in debug builds; a release
## writes as many of its bits as fit.

## What is written so far.
var bytes := PackedByteArray()


## All 64 bits: a negative number counts as one from 2^63 on.
func write_uint64(value: int) -> void:
	while value < 0 or value > 127:
		bytes.append(value & 127 | 128)
		value = (value >> 7) & 0x01FFFFFFFFFFFFFF
	bytes.append(value)


func write_uint32(value: int) -> void:
	assert(value >= 0 and value <= 0xFFFFFFFF, "%d is no uint32" % value)
	write_uint64(value & 0xFFFFFFFF)


func write_int64(value: int) -> void:
	write_uint64(value)


func write_int32(value: int) -> void:
	assert(value >= -0x80000000 and value <= 0x7FFFFFFF, "%d is no int32" % value)
	write_uint64(value)


func write_sint32(value: int) -> void:
	assert(value >= -0x80000000 and value <= 0x7FFFFFFF, "%d is no sint32" % value)
	write_uint64((value << 1 ^ value >> 63) & 0xFFFFFFFF)


func write_sint64(value: int) -> void:
	write_uint64(value << 1 ^ value >> 63)


func write_bool(value: bool) -> void:
	bytes.append(1 if value else 0)


func write_fixed32(value: int) -> void:
	assert(value >= 0 and value <= 0xFFFFFFFF, "%d is no fixed32" % value)
	bytes.encode_u32(_room(4), value & 0xFFFFFFFF)


func write_sfixed32(value: int) -> void:
	assert(value >= -0x80000000 and value <= 0x7FFFFFFF, "%d is no sfixed32" % value)
	bytes.encode_s32(_room(4), value)


func write_fixed64(value: int) -> void:
	bytes.encode_s64(_room(8), value)


func write_sfixed64(value: int) -> void:
	bytes.encode_s64(_room(8), value)


func write_float(value: float) -> void:
	bytes.encode_float(_room(4), value)


func write_double(value: float) -> void:
	bytes.encode_double(_room(8), value)


## Bytes, or a message that is written already.
func write_bytes(value: PackedByteArray) -> void:
	write_uint64(value.size())
	bytes.append_array(value)


func write_string(value: String) -> void:
	write_bytes(value.to_utf8_buffer())


## A message with the floats [code]x[/code] and [code]y[/code].
func write_vector2(value: Vector2) -> void:
	bytes.append_array([10, 13])
	write_float(value.x)
	bytes.append(21)
	write_float(value.y)


func _room(count: int) -> int:
	var start := bytes.size()
	bytes.resize(start + count)
	return start
