@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandUpdateInstallation
extends RefCounted
## The folder that a game is installed in. The terminal launcher uses the same layout.
##
## Only files that a manifest lists are deleted: all others belong to the player.

## The player may have other files in the folder, so the launcher's have an extension of their own.
const EXTENSION := ".marchland"
const SITE := "site" + EXTENSION

var _folder: String
var _access: DirAccess
var _waiter: MarchlandWaiter


func _init(folder: String, waiter: MarchlandWaiter) -> void:
	_waiter = waiter
	for inner: String in ["versions", "manifests", "downloads"]:
		DirAccess.make_dir_recursive_absolute(folder.path_join(inner))
	_access = DirAccess.open(folder)
	_folder = _access.get_current_dir() if _access != null else folder


func at(path: String) -> String:
	return _folder.path_join(path)


## Replaces a small file, and never leaves half of it.
func write(path: String, bytes: PackedByteArray) -> bool:
	var part := at(path + ".part")
	var file := FileAccess.open(part, FileAccess.WRITE)
	if file != null:
		file.store_buffer(bytes)
		file.close()
	# `close` does not report a full disk.
	return _read(path + ".part") == bytes and move(part, at(path))


func move(from: String, to: String) -> bool:
	DirAccess.make_dir_recursive_absolute(to.get_base_dir())
	return DirAccess.rename_absolute(from, to) == OK


## The current version, or null. One from another address does not count, so that a player can
## return from a beta to an older release.
func current(address: String) -> MarchlandUpdateManifest:
	var id := _read("current").get_string_from_ascii()
	var manifest := MarchlandUpdateManifest.new(_read("manifests/" + id))
	return manifest if manifest.id == id and _read(SITE) == address.to_utf8_buffer() else null


func make_current(id: String, address: String) -> bool:
	var old := _read("current").get_string_from_ascii()
	var exists := _access.file_exists(at("current")) or _access.dir_exists(at("current"))
	var is_id := old.length() == id.length() and old.is_valid_hex_number()
	if exists and not is_id and not _set_aside(at("current")):
		return false
	return write("current", id.to_utf8_buffer()) and write(SITE, address.to_utf8_buffer())


func other_versions(id: String) -> Array[String]:
	var others: Array[String] = []
	for other in DirAccess.get_directories_at(at("versions")):
		var is_id := other.length() == id.length() and other.is_valid_hex_number()
		if is_id and other != id and not _access.is_link(at("versions/" + other)):
			others.append(at("versions/" + other))
	return others


func matches(path: String, file: MarchlandUpdateManifest._Entry) -> bool:
	if not FileAccess.file_exists(path):
		return false
	return await _on_thread(func() -> bool: return FileAccess.get_sha256(path) == file.sha256)


func copy(from: String, to: String) -> bool:
	return await _on_thread(func() -> bool: return DirAccess.copy_absolute(from, to) == OK)


## Moves anything that blocks a file's path to [code]kept[/code].
func clear_path(version: String, file: String) -> bool:
	var obstacle := _obstacle(version, file)
	return obstacle.is_empty() or _set_aside(obstacle)


## Removes downloads, and the other versions that are not running. The next start retries failures.
func clean_up(manifest: MarchlandUpdateManifest) -> void:
	for old in other_versions(manifest.id):
		if not await _on_thread(MarchlandUpdateSystem.is_in_use.bind(old)):
			await _retire(old, manifest)
	for part in DirAccess.get_files_at(at("downloads")):
		if part.ends_with(EXTENSION):
			DirAccess.remove_absolute(at("downloads/" + part))


func _retire(old: String, manifest: MarchlandUpdateManifest) -> void:
	var record := "manifests/" + old.get_file()
	var installed := MarchlandUpdateManifest.new(_read(record))
	# Earlier launchers saved no manifest. In their folders, only duplicates are safe to delete.
	for file: MarchlandUpdateManifest._Entry in (
		installed.files if installed.is_valid else manifest.files
	):
		var path := old.path_join(file.path)
		var is_plain := _obstacle(old, file.path).is_empty() and FileAccess.file_exists(path)
		if is_plain and (installed.is_valid or await matches(path, file)):
			if DirAccess.remove_absolute(path) != OK:
				return
	_drain(old, "", at("versions/" + manifest.id) if installed.is_valid else "")
	if not _access.dir_exists(old) or _set_aside(old):
		DirAccess.remove_absolute(at(record))


## Moves files to the version [param to], if their path is free there, and removes empty folders.
func _drain(old: String, path: String, to: String) -> void:
	var from := old.path_join(path)
	var folder := DirAccess.open(from)
	if folder != null and not _access.is_link(from):
		folder.include_hidden = true
		for entry in folder.get_files() + folder.get_directories():
			_drain(old, path.path_join(entry), to)
		DirAccess.remove_absolute(from)
	elif to and _obstacle(to, path).is_empty() and not _access.file_exists(to.path_join(path)):
		move(from, to.path_join(path))


## The first part of a file's path that has the wrong type. A link always counts, since it could
## leave the folder.
func _obstacle(version: String, file: String) -> String:
	var path := version
	for part in file.split("/"):
		if _access.is_link(path) or _access.file_exists(path):
			return path
		path = path.path_join(part)
	return path if _access.is_link(path) or _access.dir_exists(path) else ""


func _set_aside(path: String) -> bool:
	var number := 1
	while _access.dir_exists(at("kept/%d" % number)):
		number += 1
	return move(path, at("kept/%d/%s" % [number, path.get_file()]))


func _read(path: String) -> PackedByteArray:
	var file := FileAccess.open(at(path), FileAccess.READ)
	return file.get_buffer(file.get_length()) if file != null else PackedByteArray()


## Keeps slow work, such as hashing a large file, from freezing the window.
func _on_thread(work: Callable) -> bool:
	var thread := Thread.new()
	thread.start(work)
	OS.delay_usec(500)
	while thread.is_alive() and not _waiter.is_over():
		await _waiter.frame()
	return thread.wait_to_finish()
