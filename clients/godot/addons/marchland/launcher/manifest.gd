@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends RefCounted
## One version of a game, as [code]marchland manifest[/code] describes it.

## A part of a path that is empty or only dots, or a character that could lead out of a folder.
const ODD_PATH_PATTERN := "(^|/)[. ]*(/|$)|[\\\\:\\x00-\\x1f]"
## The start of a signed manifest. The signature covers every byte after it.
const SIGNATURE_PATTERN := '^\\{"signature":"([A-Za-z0-9+/]+={0,2})",'

var bytes: PackedByteArray
var is_valid := false
var id := ""
## Grows with each published version.
var serial := 0
var start := ""
var arguments := PackedStringArray()
var files: Array[Entry] = []


class Entry:
	var path: String
	var size: int
	var sha256: String
	var is_executable: bool


func _init(json: PackedByteArray) -> void:
	bytes = json
	var parser := JSON.new()
	if parser.parse(bytes.get_string_from_utf8()) == OK and parser.data is Dictionary:
		var fields: Dictionary = parser.data
		id = _sha256(bytes).hex_encode().left(16)
		is_valid = _read(fields)


## [param public_key] is an RSA key as PEM. An empty key accepts every valid manifest.
func is_trusted(public_key: String) -> bool:
	if not is_valid or public_key.is_empty():
		return is_valid
	var key := CryptoKey.new()
	var found := RegEx.create_from_string(SIGNATURE_PATTERN).search(bytes.get_string_from_ascii())
	if found == null or key.load_from_string(public_key, true) != OK:
		return false
	var signature := Marshalls.base64_to_raw(found.get_string(1))
	var digest := _sha256(bytes.slice(found.get_end()))
	return Crypto.new().verify(HashingContext.HASH_SHA256, digest, signature, key)


func _read(fields: Dictionary) -> bool:
	var has_lists := fields.get("files") is Array and fields.get("arguments") is Array
	if not has_lists or not fields.get("format") is float or fields["format"] != 1:
		return false
	serial = fields["serial"] if fields.get("serial") is float else 0
	start = str(fields.get("start"))
	arguments = fields["arguments"]
	var odd := RegEx.create_from_string(ODD_PATH_PATTERN)
	for listed: Variant in fields["files"]:
		var entry: Dictionary = listed if listed is Dictionary else {}
		var file := Entry.new()
		file.path = str(entry.get("path", ""))
		file.size = entry["size"] if entry.get("size") is float else -1
		file.sha256 = str(entry.get("sha256"))
		file.is_executable = is_same(entry.get("executable"), true)
		if odd.search(file.path) != null or file.size < 0 or not file.sha256.is_valid_hex_number():
			return false
		files.append(file)
	return files.any(func(file: Entry) -> bool: return file.path == start)


static func _sha256(data: PackedByteArray) -> PackedByteArray:
	var context := HashingContext.new()
	context.start(HashingContext.HASH_SHA256)
	context.update(data)
	return context.finish()
