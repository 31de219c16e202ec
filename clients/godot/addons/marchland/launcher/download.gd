@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandUpdateDownload
extends RefCounted
## Downloads over a link that can break or stall. A slow download has no time limit.
##
## [HTTPRequest] cannot do this: it counts bytes in 32 bits, and cannot append to a file.

signal progressed(bytes: int)

enum Outcome { COMPLETE, BROKEN, FAILED }

## Consecutive attempts without progress.
const ATTEMPTS_MAX := 3
const RETRY_PAUSE_S := 0.5
const REDIRECTS_MAX := 10
const MANIFEST_MAX_BYTES := 64 << 20
## How long one frame may read, so that the window stays responsive.
const FRAME_BUDGET_MS := 8
## Scheme, host, port and path.
const URL_PATTERN := "^(https?://)(\\[[^\\]]+\\]|[^/:?#]+)(:\\d+)?([^#]*)"

var stall_timeout_s: float

var _client := HTTPClient.new()
var _node: Node
var _waiter: MarchlandWaiter
var _silent_s := 0.0


## A download fails when [param node] leaves the tree.
func _init(node: Node, waiter: MarchlandWaiter) -> void:
	_node = node
	_waiter = waiter


## Returns no bytes after a failure.
func manifest(url: String) -> PackedByteArray:
	var body := StreamPeerBuffer.new()
	var is_whole := await _retry(_try_manifest.bind(url, body), func() -> int: return 0)
	return body.data_array if is_whole else PackedByteArray()


## Extends a file to [param size] bytes. The caller checks the hash, which also catches a response
## with the wrong range.
func resume(url: String, part: FileAccess, size: int) -> bool:
	return await _retry(_try_file.bind(url, part, size), part.get_length)


func _retry(attempt: Callable, progress: Callable) -> bool:
	var failures := 0
	while failures < ATTEMPTS_MAX and not _is_cancelled():
		var pause_s := RETRY_PAUSE_S * failures
		while pause_s > 0.0:
			pause_s -= await _waiter.frame()
		var before: int = progress.call()
		var outcome: MarchlandUpdateDownload.Outcome = await attempt.call()
		_client.close()
		if outcome != Outcome.BROKEN:
			return outcome == Outcome.COMPLETE
		failures = 0 if progress.call() > before else failures + 1
	return false


func _try_manifest(url: String, body: StreamPeerBuffer) -> MarchlandUpdateDownload.Outcome:
	body.clear()
	var outcome := await _open(url, ["Cache-Control: no-cache"])
	if outcome != Outcome.COMPLETE:
		return outcome
	var size := _client.get_response_body_length()
	var is_chunked := _client.is_response_chunked()
	var store := func(chunk: PackedByteArray) -> bool:
		return body.put_data(chunk) == OK and body.get_size() < MANIFEST_MAX_BYTES
	outcome = await _read(store)
	var lacks_chunks := is_chunked and _client.get_status() != HTTPClient.STATUS_CONNECTED
	if outcome == Outcome.COMPLETE and (lacks_chunks or body.get_size() < size):
		return Outcome.BROKEN
	return outcome


func _try_file(url: String, part: FileAccess, size: int) -> MarchlandUpdateDownload.Outcome:
	var from := part.get_length()
	if from >= size:
		return Outcome.COMPLETE
	var outcome := await _open(url, ["Range: bytes=%d-" % from] if from > 0 else [])
	if outcome != Outcome.COMPLETE:
		return outcome
	# A server may ignore the range and send the whole file.
	part.seek(from if _client.get_response_code() == HTTPClient.RESPONSE_PARTIAL_CONTENT else 0)
	var store := func(chunk: PackedByteArray) -> bool:
		progressed.emit(part.get_position())
		return part.store_buffer(chunk) and part.get_position() < size
	outcome = await _read(store)
	if part.get_length() >= size:
		return Outcome.COMPLETE
	return Outcome.FAILED if outcome == Outcome.FAILED else Outcome.BROKEN


## Sends a request and follows redirects, up to the start of the body.
func _open(url: String, headers: Array) -> MarchlandUpdateDownload.Outcome:
	for redirect in REDIRECTS_MAX:
		var parts := RegEx.create_from_string(URL_PATTERN).search(url)
		if parts == null:
			break
		var status := await _request(parts, headers + ["Accept-Encoding: identity"])
		if status in [200, 206]:
			return Outcome.COMPLETE
		if status not in [301, 302, 303, 307, 308]:
			return Outcome.BROKEN if status == 0 or status >= 500 else Outcome.FAILED
		url = _location(parts)
	return Outcome.FAILED


## Returns the HTTP status, or 0 without a response.
func _request(url: RegExMatch, headers: PackedStringArray) -> int:
	var host := url.get_string(2).trim_prefix("[").trim_suffix("]")
	var port := url.get_string(3).substr(1).to_int() if url.get_string(3) else -1
	_client.close()
	_client.connect_to_host(url.get_string(1) + host, port)
	await _poll_while([HTTPClient.STATUS_RESOLVING, HTTPClient.STATUS_CONNECTING])
	if _client.get_status() == HTTPClient.STATUS_CONNECTED:
		_client.request(HTTPClient.METHOD_GET, "/" + url.get_string(4).trim_prefix("/"), headers)
		await _poll_while([HTTPClient.STATUS_REQUESTING])
	return _client.get_response_code()


func _location(from: RegExMatch) -> String:
	var origin := "".join(from.strings.slice(1, 4))
	for header in _client.get_response_headers():
		if header.to_lower().begins_with("location:"):
			var to := header.substr("location:".length()).strip_edges()
			if to.begins_with("//"):
				return from.get_string(1) + to.substr(2)
			if to.begins_with("/"):
				return origin + to
			if "://" in to.get_slice("?", 0):
				return to
			return (origin + from.get_string(4).get_slice("?", 0).get_base_dir()).path_join(to)
	return ""


## Passes the body to [param store] until the response ends, or fails when that returns false.
func _read(store: Callable) -> MarchlandUpdateDownload.Outcome:
	var until_ms := Time.get_ticks_msec() + FRAME_BUDGET_MS
	while _client.get_status() == HTTPClient.STATUS_BODY:
		var chunk := _client.read_response_body_chunk()
		if chunk:
			_silent_s = 0.0
			if not store.call(chunk):
				return Outcome.FAILED
		if chunk.is_empty() or Time.get_ticks_msec() > until_ms:
			if not await _wait():
				return Outcome.BROKEN
			until_ms = Time.get_ticks_msec() + FRAME_BUDGET_MS
	return Outcome.COMPLETE


func _poll_while(statuses: Array[HTTPClient.Status]) -> void:
	_silent_s = 0.0
	while _client.get_status() in statuses and await _wait():
		_client.poll()


## Waits for a frame, and returns whether to continue.
func _wait() -> bool:
	_silent_s += await _waiter.frame()
	return _silent_s < stall_timeout_s and not _is_cancelled()


func _is_cancelled() -> bool:
	return _waiter.is_over() or not _node.is_inside_tree()
