@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandFolderExport
extends RefCounted
## Exports the levels in a folder and its subfolders, and checks the portals between them.
##
## [codeblock]
## var result := MarchlandFolderExport.save("res://maps", "../content")
## print(result.message)
## [/codeblock]

## The server's other name for its main map.
const MAIN := "world"

## [constant OK] if all maps were written. A problem in one scene keeps all from being written.
var error := OK
## The message of each map and a summary, or one line for each problem.
var message := ""

# By scene file.
var _scenes: Dictionary[String, MarchlandMapExport] = {}
var _names: Dictionary[String, String] = {}
# The scene file of each map, by its name in lower case.
var _maps: Dictionary[String, String] = {}
var _problems := PackedStringArray()
var _lines := PackedStringArray()


## Writes one [code].tmx[/code] file for each level in [param folder] to [param destination].
static func save(folder: String, destination: String) -> MarchlandFolderExport:
	var result := MarchlandFolderExport.new()
	if not destination.is_absolute_path():
		destination = "res://" + destination
	result._save(ProjectSettings.localize_path(folder), ProjectSettings.globalize_path(destination))
	result.error = ERR_INVALID_DATA if result._problems else OK
	result.message = "\n".join(result._problems if result._problems else result._lines)
	return result


func _save(folder: String, destination: String) -> void:
	if DirAccess.dir_exists_absolute(folder):
		_read(folder)
	_choose_maps()
	if _maps.is_empty():
		_problems.append("%s has no scene with a spawn point or a portal." % folder)
	var portals := 0
	for file: String in _maps.values():
		var drawing := _scenes[file].drawing
		for portal in drawing.portals():
			portals += 1
			_check(portal, drawing, destination)
		for problem in drawing.problems:
			_problems.append("%s: %s" % [file, problem])
	if not _problems.is_empty():
		return
	DirAccess.make_dir_recursive_absolute(destination)
	for file: String in _maps.values():
		var map := _scenes[file]
		map.write(destination.path_join(_names[file] + ".tmx"))
		(_lines if map.error == OK else _problems).append(map.message)
	_lines.append("Exported %d maps with %d portals." % [_maps.size(), portals])


func _read(folder: String) -> void:
	for name in DirAccess.get_files_at(folder):
		if name.get_extension() not in ["tscn", "scn"]:
			continue
		var file := folder.path_join(name)
		var packed := load(file) as PackedScene
		var scene := packed.instantiate() if packed != null else null
		if scene == null:
			_problems.append("Cannot load the scene %s." % file)
			continue
		_names[file] = MarchlandMapProperties.map_name(file)
		_scenes[file] = MarchlandMapExport.read(scene)
		scene.free()
	for name in DirAccess.get_directories_at(folder):
		if not name.begins_with("."):
			_read(folder.path_join(name))


## A folder of levels usually also holds their houses and props.
func _choose_maps() -> void:
	var parts := {}
	var targets := {}
	for file in _scenes:
		parts.merge(_scenes[file].drawing.instanced)
		for portal in _scenes[file].drawing.portals():
			targets[portal.to_map().to_lower()] = true
	var skipped := MarchlandMapReport.new()
	for file in _scenes:
		var key := _names[file].to_lower()
		if key not in targets and file in parts:
			skipped.warn(file, "skipped as part of another scene")
		elif key not in targets and not _scenes[file].is_level:
			_lines.append("%s: skipped, because it has no spawn point or portal." % file)
		elif not key.is_valid_filename() or "." in key:
			_problems.append("%s: a map's name must be a file name without a dot." % file)
		elif key in _maps:
			var problem := "%s: %s has the same name; set the root's metadata map_name."
			_problems.append(problem % [file, _maps[key]])
		else:
			_maps[key] = file
	_lines.append_array(skipped.warnings())


func _check(portal: MarchlandMarker, drawing: MarchlandDrawing, destination: String) -> void:
	var name := portal.to_map()
	var key := name.to_lower()
	if key.is_empty() or key in _maps:
		var problem := (_scenes[_maps[key]].drawing if key else drawing).arrival_problem(portal)
		if problem:
			drawing.report.refuse(portal.path, problem)
	elif key == MAIN or FileAccess.file_exists(destination.path_join(name + ".tmx")):
		drawing.report.warn(portal.path, "not checked, because no scene here is named " + name)
	else:
		drawing.report.refuse(portal.path, "this portal leads to the unknown map " + name)
