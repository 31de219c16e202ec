@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLevel
extends Resource
## The client's copy of a level. The map export saves one next to a 3D scene, for
## [member MarchlandClient.levels].

const MAGIC := "MLVL\r\n\u001a\n"
const VERSION := 1
const HEADER_BYTES := 24

## The content of the server's [code].level[/code] file.
@export var file := PackedByteArray()


## The id by which the server names this version of the level. Empty if [member file] is no level.
func id() -> String:
	return id_of(file)


static func id_of(bytes: PackedByteArray) -> String:
	var is_level := bytes.size() > HEADER_BYTES and bytes.slice(0, 8) == MAGIC.to_ascii_buffer()
	return bytes.slice(12, 20).hex_encode() if is_level else ""
