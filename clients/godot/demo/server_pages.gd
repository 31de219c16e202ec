class_name DemoServerPages
extends HTTPRequest
## Fetches what the demo needs from a node's HTTP port: the map, tokens and regions.
##
## Only development servers issue tokens to anyone. A real game signs tokens on its own server.

## Godot reads at most one chunk in each frame, and a map can have 70 MB.
const CHUNK_BYTES := 4 << 20

## Such as [code]http://127.0.0.1:7201[/code].
var address := ""
## The world's other nodes. The first that answers replaces an [member address] that does not.
var others := PackedStringArray()
## Why the last answer was empty.
var problem := ""

var _is_down := false


## Returns a JSON object, or an empty one with [member problem] set.
func fetch(path: String) -> Dictionary:
	var body := await _download(path, 65536)
	var parser := JSON.new()
	if parser.parse(body.get_string_from_utf8()) == OK and parser.data is Dictionary:
		return parser.data
	_reject(path)
	return {}


## Returns the map, or [code]null[/code] with [member problem] set.
func fetch_map() -> DemoMap:
	var map := DemoMap.parse(await _download("/play/map.json", CHUNK_BYTES))
	if map == null:
		_reject("/play/map.json")
	return map


func _download(path: String, chunk_bytes: int) -> PackedByteArray:
	download_chunk_size = chunk_bytes
	var body := await _download_from(address, path)
	if _is_down:
		var first_problem := problem
		for other in others:
			if other != address:
				body = await _download_from(other, path)
				if not _is_down:
					address = other
					return body
		problem = first_problem
	return body


func _download_from(node: String, path: String) -> PackedByteArray:
	problem = ""
	_is_down = false
	if request(node + path) != OK:
		problem = "%s is not a server address." % node
		return PackedByteArray()
	var answer: Array = await request_completed
	var body: PackedByteArray = answer[3]
	_is_down = answer[0] != RESULT_SUCCESS or answer[1] >= 500
	if answer[0] == RESULT_TLS_HANDSHAKE_ERROR:
		problem = "The certificate of %s is not trusted, or that port has no TLS." % node
	elif answer[0] != RESULT_SUCCESS:
		problem = "No server answers at %s." % node
	elif answer[1] != 200:
		problem = body.slice(0, 400).get_string_from_utf8().strip_edges()
	else:
		return body
	return PackedByteArray()


func _reject(path: String) -> void:
	if problem.is_empty():
		problem = "%s%s is not a page of a Marchland server." % [address, path]
