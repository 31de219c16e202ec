class_name MarchlandOwnComponents
extends RefCounted
## The undecoded components of the player's character, kept up to date from the server's events.

## These components were added, changed or removed.
signal changed(codes: Array[int])

## The code of the event that carries the changes.
const EVENT := 1000000
## Protobuf keys in that event. Any other field number is the code of a component.
const KEY_REMOVED := 8
const KEY_RESET := 16

var _by_code: Dictionary[int, PackedByteArray] = {}


## All components, in the same encoding as [member MarchlandEntity.look].
func encode() -> PackedByteArray:
	var writer := MarchlandWriter.new()
	for code in _by_code:
		writer.write_uint64(code << 3 | 2)
		writer.write_bytes(_by_code[code])
	return writer.bytes


## Removes all components.
func clear() -> void:
	_replace({})


## Applies an event if it is an update of components, and ignores any other.
func take_event(code: int, body: PackedByteArray) -> void:
	if code != EVENT:
		return
	var next: Dictionary[int, PackedByteArray] = _by_code.duplicate()
	var reader := MarchlandReader.new(body)
	while reader.position < reader.limit:
		var key := reader.read_key()
		if key == KEY_REMOVED:
			next.erase(reader.read_uint32())
		elif key == KEY_RESET:
			if reader.read_bool():
				next.clear()
		elif key & 7 == 2:
			next[key >> 3] = reader.read_bytes()
		else:
			reader.skip(key, false)
	if not reader.failed:
		_replace(next)


func _replace(next: Dictionary[int, PackedByteArray]) -> void:
	var codes: Array[int] = []
	for code: int in _by_code.merged(next):
		if code not in _by_code or code not in next or _by_code[code] != next[code]:
			codes.append(code)
	_by_code = next
	if not codes.is_empty():
		changed.emit(codes)
