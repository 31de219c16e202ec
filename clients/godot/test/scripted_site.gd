extends Node
## A static web server with the faults of real ones.

enum Fault { NONE, BREAKS, STALLS, IGNORES_RANGES, CHUNKS }

const PIECE_BYTES := 4

var folder := ""
var fault := Fault.NONE
## Locations, by the path that is redirected.
var redirects := {}
## Error statuses for the next requests.
var refusals: Array[int] = []
## The heads of all requests.
var heard := ""
var url := ""

var _server := TCPServer.new()
var _heads := {}
var _stalled := []


func _init() -> void:
	_server.listen(0, "127.0.0.1")
	url = "http://127.0.0.1:%d" % _server.get_local_port()


func _process(_delta: float) -> void:
	if _server.is_connection_available():
		_heads[_server.take_connection()] = ""
	for peer: StreamPeerTCP in _heads.keys():
		_heads[peer] += peer.get_string(peer.get_available_bytes())
		if _heads[peer].ends_with("\r\n\r\n"):
			heard += _heads[peer]
			peer.put_data(("HTTP/1.1 " + _response(_heads[peer])).to_utf8_buffer())
			_heads.erase(peer)
			if fault == Fault.STALLS:
				_stalled.append(peer)


func _response(head: String) -> String:
	if refusals:
		return "%d No\r\nRetry-After: 0\r\nContent-Length: 0\r\n\r\n" % refusals.pop_front()
	var path := head.get_slice(" ", 1)
	if path in redirects:
		return "307 Moved\r\nlocation: %s\r\nContent-Length: 0\r\n\r\n" % redirects[path]
	var file := FileAccess.open(folder + path, FileAccess.READ)
	if file == null:
		return "404 Not Found\r\nContent-Length: 0\r\n\r\n"
	var is_range := "bytes=" in head and fault != Fault.IGNORES_RANGES
	file.seek(head.get_slice("bytes=", 1).get_slice("-", 0).to_int() if is_range else 0)
	var size := file.get_length() - file.get_position()
	var is_cut := fault in [Fault.BREAKS, Fault.STALLS] and "/files/" in path
	var body := file.get_buffer(PIECE_BYTES if is_cut else size).get_string_from_utf8()
	if fault == Fault.CHUNKS:
		return "200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n" % [size, body]
	return "%d OK\r\nContent-Length: %d\r\n\r\n%s" % [206 if is_range else 200, size, body]
