@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLevelLoader
extends RefCounted
## Obtains one level: from the game's copies, from the server's message, or by a download.

## The time for reading in each frame.
const SLICE_US := 8000
## Longer, so that a small level is predicted from its first frame.
const FIRST_SLICE_US := 50000
const DOWNLOAD_TIMEOUT_S := 120.0

var id: String
## The file that is being read or is complete, or [code]null[/code].
var file: MarchlandLevelFile
## Set once [member file] is complete.
var step: MarchlandLevelStep

var _copies: Array[PackedByteArray] = []
# Whether the game has levels, and this is none of them.
var _is_foreign := false
var _url := ""
var _tls_options: TLSOptions
var _request: HTTPRequest


func _init(
	sent: MarchlandMessages.WallsMessage,
	levels: Array[MarchlandLevel],
	url: String,
	tls_options: TLSOptions
) -> void:
	id = sent.level_id
	for level in levels:
		if level != null and level.id() == id:
			_copies.append(level.file)
	_is_foreign = _copies.is_empty() and not levels.is_empty()
	if not sent.level.is_empty():
		_copies.append(sent.level)
	_url = url.path_join(id.uri_encode()) if url else ""
	_tls_options = tls_options
	poll(FIRST_SLICE_US)


func _notification(what: int) -> void:
	if what == NOTIFICATION_PREDELETE and is_instance_valid(_request):
		_request.queue_free()


## Returns whether loading is over, with or without a [member step].
func poll(budget_us := SLICE_US) -> bool:
	while step == null and (file != null or not _copies.is_empty()):
		if file == null:
			file = MarchlandLevelFile.new(_copies[0])
			_copies.remove_at(0)
		if not file.run(budget_us):
			return false
		if file.trouble:
			push_warning("MarchlandClient: level %s was refused, because %s." % [id, file.trouble])
			file = null
		else:
			step = MarchlandLevelStep.new(file)
	if step == null and _url:
		_download()
	return not is_instance_valid(_request)


## What the developer must know once loading is over. Empty if all is well.
func mismatch() -> String:
	if step == null:
		var advice := "Add its export to `levels`, or set `level_url`."
		return "the server's level %s is not available, so movement will lag. %s" % [id, advice]
	if _is_foreign and not file.is_side_view:
		var advice := "Export the scene again, and update both the game and the server."
		return "the server's level %s is not in `levels`. %s" % [id, advice]
	return ""


func _download() -> void:
	_request = HTTPRequest.new()
	_request.process_mode = Node.PROCESS_MODE_ALWAYS
	_request.timeout = DOWNLOAD_TIMEOUT_S
	_request.body_size_limit = MarchlandLevelFile.PAYLOAD_MAX_BYTES
	# Godot reads one chunk in each frame.
	_request.download_chunk_size = 1 << 20
	if _tls_options != null:
		_request.set_tls_options(_tls_options)
	_request.request_completed.connect(_on_downloaded.bind(_url))
	# The client may be outside the tree.
	(Engine.get_main_loop() as SceneTree).root.add_child(_request, false, Node.INTERNAL_MODE_BACK)
	if _request.request(_url) != OK:
		_request.queue_free()
	_url = ""


func _on_downloaded(
	_result: int, status: int, _headers: PackedStringArray, body: PackedByteArray, url: String
) -> void:
	_request.queue_free()
	if MarchlandLevel.id_of(body) == id:
		_copies.append(body)
	else:
		var answer := "HTTP status %d" % status if status > 0 else "no answer"
		push_warning("MarchlandClient: %s did not return the level (%s)." % [url, answer])
