@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandUpdater
extends Node
## Installs the version of a game that [code]marchland manifest[/code] has published.
##
## Each version has a folder below [code]versions[/code]. The file [code]current[/code] names the
## complete one, and is replaced last, so an update that fails or is killed changes nothing.

## From 0 to 1.
signal progressed(share: float)

const MANIFEST_MAX_BYTES := 64 << 20
const ID_PATTERN := "^[0-9a-f]{16}$"
## A part of a path that is empty or only dots, or a character that could lead out of a folder.
const ODD_PATH_PATTERN := "(^|/)[. ]*(/|$)|[\\\\:\\x00-\\x1f]"
## A download that is slower has stalled.
const SLOWEST_BYTES_PER_S := 20000.0

## After an update: the program that starts the game.
var program := ""
## After an update: its arguments.
var arguments := PackedStringArray()
## How many files the last update has downloaded.
var downloads := 0

var _request := HTTPRequest.new()
var _waiter := MarchlandWaiter.new()
var _done_bytes := 0
var _total_bytes := 0


func _init() -> void:
	# Godot reads at most one chunk in each frame.
	_request.download_chunk_size = 4 << 20
	_request.process_mode = Node.PROCESS_MODE_ALWAYS
	add_child(_request)


func _notification(what: int) -> void:
	if what == NOTIFICATION_PREDELETE:
		_waiter.delay_free(self)


func _process(_delta: float) -> void:
	if _request.download_file:
		_report(_request.get_downloaded_bytes())


## Returns why the game cannot be updated, or an empty text.
func update(manifest_url: String, folder: String) -> String:
	folder = ProjectSettings.globalize_path(folder)
	var part := folder.path_join("part-%d" % OS.get_process_id())
	DirAccess.make_dir_recursive_absolute(folder.path_join("versions"))
	_total_bytes = 0
	var problem := await _download(manifest_url, part, MANIFEST_MAX_BYTES)
	if problem.is_empty():
		problem = await _install(manifest_url.get_base_dir(), folder, part)
	for file in DirAccess.get_files_at(folder):
		if file.begins_with("part-"):
			DirAccess.remove_absolute(folder.path_join(file))
	return problem


func _install(site: String, folder: String, part: String) -> String:
	var parser := JSON.new()
	var is_json := parser.parse(FileAccess.get_file_as_string(part)) == OK
	var manifest: Dictionary = parser.data if is_json and parser.data is Dictionary else {}
	if not _is_valid(manifest):
		return "The game's manifest is not valid, or needs a newer launcher."
	var id := FileAccess.get_sha256(part).left(16)
	var version := folder.path_join("versions/" + id)
	var others := PackedStringArray()
	for other in DirAccess.get_directories_at(folder.path_join("versions")):
		if other != id and RegEx.create_from_string(ID_PATTERN).search(other) != null:
			others.append(folder.path_join("versions/" + other))
	downloads = 0
	_done_bytes = 0
	for file: Dictionary in manifest["files"]:
		_total_bytes += file["size"]
	for file: Dictionary in manifest["files"]:
		var problem := await _put(file, site, version, others, part)
		if problem:
			return problem
		_done_bytes += file["size"]
		_report(0)
	var current := FileAccess.open(part, FileAccess.WRITE)
	if current != null:
		current.store_string(id)
		current.close()
	if DirAccess.rename_absolute(part, folder.path_join("current")) != OK:
		return "Cannot write to %s." % folder
	for other in others:
		_remove(other)
	program = version.path_join(str(manifest["start"]))
	arguments = manifest["arguments"]
	return ""


func _is_valid(manifest: Dictionary) -> bool:
	var has_lists := manifest.get("files") is Array and manifest.get("arguments") is Array
	if not has_lists or not manifest.get("format") is float or manifest["format"] != 1:
		return false
	var odd := RegEx.create_from_string(ODD_PATH_PATTERN)
	var has_start := false
	for entry: Variant in manifest["files"]:
		var file: Dictionary = entry if entry is Dictionary else {}
		var path := str(file.get("path", ""))
		if odd.search(path) != null or not file.get("size") is float or "sha256" not in file:
			return false
		has_start = has_start or path == str(manifest.get("start"))
	return has_start


## Copies a file from an earlier version if it is unchanged, or else downloads it.
func _put(
	file: Dictionary, site: String, version: String, others: PackedStringArray, part: String
) -> String:
	var path := str(file["path"])
	var sha256 := str(file["sha256"])
	var target := version.path_join(path)
	if _is_linked(target, version):
		return "%s is behind a symbolic link." % path
	if await _has(target, sha256):
		return ""
	var is_copied := false
	for other in others:
		if not is_copied and await _has(other.path_join(path), sha256):
			is_copied = DirAccess.copy_absolute(other.path_join(path), part) == OK
	if not is_copied:
		downloads += 1
		var bytes: int = file["size"]
		var problem := await _download("%s/files/%s" % [site, sha256.uri_encode()], part, bytes)
		if problem:
			return problem
	if not await _has(part, sha256):
		return "%s does not match the manifest. Nothing was changed." % path
	FileAccess.set_unix_permissions(part, 0x1ed if file.get("executable") else 0x1a4)
	DirAccess.make_dir_recursive_absolute(target.get_base_dir())
	return "" if DirAccess.rename_absolute(part, target) == OK else "Cannot write %s." % target


func _has(path: String, sha256: String) -> bool:
	if not FileAccess.file_exists(path):
		return false
	# On a thread, so that a large file does not freeze the window.
	var thread := Thread.new()
	thread.start(func() -> String: return FileAccess.get_sha256(path))
	OS.delay_usec(500)
	while thread.is_alive() and not _waiter.is_over():
		await _waiter.frame()
	return thread.wait_to_finish() == sha256


func _download(url: String, to: String, max_bytes: int) -> String:
	if not is_inside_tree():
		return "MarchlandUpdater must be in the tree. Nothing was changed."
	# Godot creates no file for an empty body.
	FileAccess.open(to, FileAccess.WRITE)
	_request.download_file = to
	_request.body_size_limit = max_bytes
	var within_s := 120.0 + (max_bytes / SLOWEST_BYTES_PER_S if _total_bytes > 0 else 0.0)
	var response := await _response(url, within_s)
	if response[0] == HTTPRequest.RESULT_BODY_SIZE_LIMIT_EXCEEDED:
		return "%s does not match the manifest. Nothing was changed." % url
	var is_whole: bool = response[0] == HTTPRequest.RESULT_SUCCESS and response[1] == 200
	return "" if is_whole else "Cannot fetch %s. Nothing was changed." % url


## The result and the HTTP status.
func _response(url: String, within_s: float) -> Array[int]:
	var response: Array[int] = []
	var note := func(result: int, status: int) -> void: response.assign([result, status])
	var on_completed := note.unbind(2)
	# A request that leaves the tree is cancelled without a signal of its own.
	var on_exit := note.bind(HTTPRequest.RESULT_REQUEST_FAILED, 0)
	if _request.request(url) == OK:
		_request.request_completed.connect(on_completed)
		_request.tree_exiting.connect(on_exit)
		while response.is_empty() and within_s > 0.0:
			within_s -= await _waiter.frame()
		if _waiter.is_freed:
			return response
		_request.request_completed.disconnect(on_completed)
		_request.tree_exiting.disconnect(on_exit)
		_request.cancel_request()
	_request.download_file = ""
	if response.is_empty():
		on_exit.call()
	return response


func _report(further_bytes: int) -> void:
	if _total_bytes > 0:
		progressed.emit(float(_done_bytes + further_bytes) / _total_bytes)


static func _is_linked(path: String, top: String) -> bool:
	var is_link := DirAccess.open(top.get_base_dir()).is_link(path)
	return is_link or path.length() > top.length() and _is_linked(path.get_base_dir(), top)


static func _remove(path: String) -> void:
	var folder := DirAccess.open(path)
	if folder != null and not folder.is_link(path):
		folder.include_hidden = true
		for entry in folder.get_files() + folder.get_directories():
			_remove(path.path_join(entry))
	DirAccess.remove_absolute(path)
