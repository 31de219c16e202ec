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

## A connection that is silent for this long is replaced.
@export var stall_timeout_s := 20.0

## After an update: the program that starts the game.
var program := ""
## After an update: its arguments.
var arguments := PackedStringArray()
## How many files the last update has downloaded.
var downloads := 0

var _waiter := MarchlandWaiter.new()
var _download := MarchlandUpdateDownload.new(self, _waiter)
## Set during an update.
var _installation: MarchlandUpdateInstallation
var _done_bytes := 0
var _total_bytes := 0


func _init() -> void:
	_download.progressed.connect(_report)


func _notification(what: int) -> void:
	if what == NOTIFICATION_PREDELETE:
		_waiter.delay_free(self)


## Returns why the game cannot be updated, or an empty text. With a [param public_key], an RSA key
## as PEM, a manifest without its signature is refused.
func update(manifest_url: String, folder: String, public_key := "") -> String:
	if not is_inside_tree():
		return "MarchlandUpdater must be in the tree. Nothing was changed."
	if _installation != null:
		return "An update is already running."
	_download.stall_timeout_s = stall_timeout_s
	_installation = MarchlandUpdateInstallation.new(ProjectSettings.globalize_path(folder), _waiter)
	var problem := await _update(manifest_url, public_key)
	_installation = null
	return problem


func _update(url: String, public_key: String) -> String:
	var manifest := MarchlandUpdateManifest.new(await _download.manifest(url))
	if manifest.bytes.is_empty():
		return "Cannot fetch %s. Nothing was changed." % url
	if not manifest.is_valid:
		return "The game's manifest is not valid, or needs a newer launcher."
	if not manifest.is_trusted(public_key):
		return "The game's manifest is not signed with this launcher's key."
	var address := url.get_slice("?", 0)
	var current := _installation.current(address)
	# A cache may still serve an earlier manifest.
	if current != null and current.serial > manifest.serial and current.is_trusted(public_key):
		manifest = current
	return await _install(manifest, address)


func _install(manifest: MarchlandUpdateManifest, address: String) -> String:
	var version := _installation.at("versions/" + manifest.id)
	if not _installation.write("manifests/" + manifest.id, manifest.bytes):
		return "Cannot write to %s." % _installation.at("")
	var problem := await _fill(manifest, address.get_base_dir(), version)
	if problem:
		return problem
	if not _installation.make_current(manifest.id, address):
		return "Cannot write to %s." % _installation.at("")
	await _installation.clean_up(manifest)
	program = version.path_join(manifest.start)
	arguments = manifest.arguments
	return ""


## Replaces the missing and damaged files of a version.
func _fill(manifest: MarchlandUpdateManifest, site: String, version: String) -> String:
	var others := _installation.other_versions(manifest.id)
	var by_hash := {}
	downloads = 0
	_done_bytes = 0
	_total_bytes = 0
	for file in manifest.files:
		_total_bytes += file.size
	for file in manifest.files:
		var target := version.path_join(file.path)
		if not _installation.clear_path(version, file.path):
			return "Cannot write %s." % target
		if not await _installation.matches(target, file):
			var part := _installation.at("downloads/" + file.sha256 + _installation.EXTENSION)
			var local := others.map(func(old: String) -> String: return old.path_join(file.path))
			if not await _copy(file, local + [by_hash.get(file.sha256, "")], part):
				downloads += 1
				var problem := await _fetch(file, "%s/files/%s" % [site, file.sha256], part)
				if problem:
					return problem
			if not _installation.move(part, target):
				return "Cannot write %s." % target
		FileAccess.set_unix_permissions(target, 0x1ed if file.is_executable else 0x1a4)
		by_hash[file.sha256] = target
		_done_bytes += file.size
		_report(0)
	return ""


func _copy(file: MarchlandUpdateManifest._Entry, candidates: Array, part: String) -> bool:
	for path: String in candidates:
		if await _installation.matches(path, file) and await _installation.copy(path, part):
			return await _installation.matches(part, file)
	return false


func _fetch(file: MarchlandUpdateManifest._Entry, url: String, part: String) -> String:
	var is_resumed := FileAccess.file_exists(part)
	var output := FileAccess.open(
		part, FileAccess.READ_WRITE if is_resumed else FileAccess.WRITE_READ
	)
	if output == null:
		return "Cannot write %s." % part
	var is_whole := await _download.resume(url, output, file.size)
	output.close()
	if not is_whole:
		return "Cannot fetch %s. Nothing was changed." % url
	if await _installation.matches(part, file):
		return ""
	# A crash may have damaged the bytes of an earlier start, so they get one more attempt.
	if DirAccess.remove_absolute(part) == OK and is_resumed:
		return await _fetch(file, url, part)
	return "%s does not match the manifest. Nothing was changed." % file.path


func _report(further_bytes: int) -> void:
	if _total_bytes > 0:
		progressed.emit(float(_done_bytes + further_bytes) / _total_bytes)
