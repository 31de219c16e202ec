# gdlint: disable=max-public-methods
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandReader
extends RefCounted
## Reads protobuf, for the generated messages.
##
## What cannot be read sets [member failed], and everything after it reads as empty: nothing here
## stops a script, whatever the bytes are. It refuses what the server's own codec refuses.

## How deep messages and groups may lie in each other.
const DEPTH_MAX := 100

## Whether something could not be read.
var failed := false
## Next byte to be read.
var position := 0
## Where the message that is being read ends.
var limit := 0

var _bytes: PackedByteArray
var _depth := 0


func _init(bytes: PackedByteArray) -> void:
	_bytes = bytes
	limit = bytes.size()


## Gives up: there is nothing left to read.
func fail() -> void:
	failed = true
	position = 0
	limit = 0


## Field number and wire type of the next field.
func read_key() -> int:
	# Most keys are one byte, and a call costs more than reading it.
	if position < limit:
		var byte := _bytes[position]
		if byte >= 8 and byte < 128:
			position += 1
			return byte
	var value := read_uint64()
	if value < 8 or value > 0xFFFFFFFF:
		fail()
		return 0
	return value


## All 64 bits: numbers from 2^63 on are negative.
func read_uint64() -> int:
	var value := 0
	var shift := 0
	while position < limit:
		var byte := _bytes[position]
		position += 1
		if byte < 128:
			if shift == 63 and byte > 1:
				break
			return value | byte << shift
		value |= (byte & 127) << shift
		shift += 7
		if shift > 63:
			break
	fail()
	return 0


func read_uint32() -> int:
	return read_uint64() & 0xFFFFFFFF


func read_int64() -> int:
	return read_uint64()


func read_int32() -> int:
	var value := read_uint64() & 0xFFFFFFFF
	return value if value < 0x80000000 else value - 0x100000000


func read_sint32() -> int:
	var value := read_uint64() & 0xFFFFFFFF
	return (value >> 1) ^ -(value & 1)


func read_sint64() -> int:
	var value := read_uint64()
	return ((value >> 1) & 0x7FFFFFFFFFFFFFFF) ^ -(value & 1)


func read_bool() -> bool:
	return read_uint64() != 0


func read_fixed32() -> int:
	var start := _take(4)
	return 0 if failed else _bytes.decode_u32(start)


func read_sfixed32() -> int:
	var start := _take(4)
	return 0 if failed else _bytes.decode_s32(start)


func read_fixed64() -> int:
	return read_sfixed64()


func read_sfixed64() -> int:
	var start := _take(8)
	return 0 if failed else _bytes.decode_s64(start)


func read_float() -> float:
	var start := _take(4)
	return 0.0 if failed else _bytes.decode_float(start)


func read_double() -> float:
	var start := _take(8)
	return 0.0 if failed else _bytes.decode_double(start)


func read_bytes() -> PackedByteArray:
	var length := read_uint64()
	var start := _take(length)
	return PackedByteArray() if failed else _bytes.slice(start, start + length)


## U+0000, which Godot's strings cannot hold, becomes U+FFFD.
func read_string() -> String:
	var text := read_bytes()
	if _is_plain(text):
		return text.get_string_from_ascii()
	if not _is_utf8(text):
		fail()
		return ""
	var out := ""
	var start := 0
	while true:
		var end := text.find(0, start)
		var part := text.slice(start, end if end >= 0 else text.size())
		# Godot takes a mark of byte order away from the beginning.
		if part.size() >= 3 and part[0] == 0xEF and part[1] == 0xBB and part[2] == 0xBF:
			out += char(0xFEFF)
		out += part.get_string_from_utf8()
		if end < 0:
			break
		out += char(0xFFFD)
		start = end + 1
	return out


## A message with the floats [code]x[/code] and [code]y[/code].
func read_vector2() -> Vector2:
	var value := Vector2.ZERO
	var outer := enter()
	while position < limit:
		var key := read_key()
		if key == 13:
			value.x = read_float()
		elif key == 21:
			value.y = read_float()
		else:
			skip(key, key >> 3 <= 2)
	leave(outer)
	return value


## Narrows [member limit] to the message that begins here. [method leave] takes what this returns.
func enter() -> int:
	var outer := limit
	var length := read_uint64()
	_depth += 1
	if length < 0 or length > outer - position or _depth > DEPTH_MAX:
		fail()
		return 0
	limit = position + length
	return outer


## Goes on after the message that [method enter] began.
func leave(outer: int) -> void:
	_depth -= 1
	if not failed:
		limit = outer


## Passes over a field that the schema does not know. A field that it [param knows] has the wrong
## wire type.
func skip(field_key: int, knows: bool) -> void:
	if knows:
		fail()
		return
	match field_key & 7:
		0:
			read_uint64()
		1:
			_take(8)
		2:
			_take(read_uint64())
		3:
			_skip_group(field_key >> 3)
		5:
			_take(4)
		_:
			fail()


func _skip_group(field: int) -> void:
	_depth += 1
	if _depth > DEPTH_MAX:
		fail()
	while not failed:
		var inner := read_key()
		if inner & 7 == 4:
			if inner >> 3 != field:
				fail()
			break
		skip(inner, false)
	_depth -= 1


## Moves on by so many bytes, and returns where they begin.
func _take(count: int) -> int:
	var start := position
	if failed or count < 0 or count > limit - start:
		fail()
		return 0
	position = start + count
	return start


## ASCII without U+0000, eight bytes at a time.
static func _is_plain(text: PackedByteArray) -> bool:
	var size := text.size()
	var at := 0
	while at + 8 <= size:
		var eight := text.decode_s64(at)
		# The second is not 0 when a byte is (and for some others, which is no harm).
		if eight & -0x7F7F7F7F7F7F7F80 or (eight - 0x0101010101010101) & -0x7F7F7F7F7F7F7F80:
			return false
		at += 8
	while at < size:
		if text[at] == 0 or text[at] > 127:
			return false
		at += 1
	return true


static func _is_utf8(text: PackedByteArray) -> bool:
	var size := text.size()
	var at := 0
	while at < size:
		var first := text[at]
		var more := 0
		# What the second byte may be: no longer form than needed, no surrogates, nothing above
		# U+10FFFF.
		var low := 0x80
		var high := 0xBF
		if first >= 0xF5 or (first >= 0x80 and first < 0xC2):
			return false
		if first >= 0xF0:
			more = 3
			if first == 0xF0:
				low = 0x90
			elif first == 0xF4:
				high = 0x8F
		elif first >= 0xE0:
			more = 2
			if first == 0xE0:
				low = 0xA0
			elif first == 0xED:
				high = 0x9F
		elif first >= 0xC2:
			more = 1
		if at + more >= size:
			return false
		for i in range(1, more + 1):
			var byte := text[at + i]
			if byte < low or byte > high:
				return false
			low = 0x80
			high = 0xBF
		at += more + 1
	return true
