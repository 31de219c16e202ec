@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandMapExport
extends RefCounted
## Exports a 2D scene's tile layers, static bodies and markers as a map for the server.
##
## [codeblock]
## var result := MarchlandMapExport.save(scene, "res://town.tmx")
## print(result.message)
## [/codeblock]

## The server's limits.
const TILES_MAX := 4096
const TILE_MIN_M := 0.7
const TILE_MAX_M := 64.0
const SIDE_MAX_M := 16384.0

## [constant OK] if the map was written.
var error := OK
## One line on what was exported, or one line for each problem.
var message := ""
## For [member MarchlandClient.placement]. It is also saved next to the scene, if that has a file.
var placement: MarchlandPlacement


## Writes [param scene], which need not be in the tree, to the [code].tmx[/code] file at [param
## path].
static func save(scene: Node, path: String) -> MarchlandMapExport:
	var result := MarchlandMapExport.new()
	if scene == null:
		result._fail(ERR_INVALID_PARAMETER, "There is no scene to export.")
	elif path.get_extension() != "tmx":
		result._fail(ERR_FILE_BAD_PATH, "The name of the map must end in .tmx: %s" % path)
	else:
		result._save(scene, path)
	return result


func _save(scene: Node, path: String) -> void:
	var drawing := MarchlandDrawing.new(scene)
	var tile_m := drawing.number_of(scene, "tile_m", 1.0)
	var problems := drawing.problems
	var size := drawing.size
	if tile_m < TILE_MIN_M or tile_m > TILE_MAX_M:
		problems.append("The metadata tile_m is %s, but must be from 0.7 to 64." % tile_m)
	elif maxi(size.x, size.y) > mini(TILES_MAX, floori(SIDE_MAX_M / tile_m)):
		var limits := "at most %d tiles or %d m on a side" % [TILES_MAX, SIDE_MAX_M]
		problems.append("The scene spans %dx%d tiles, but a map has %s." % [size.x, size.y, limits])
	if not problems.is_empty():
		_fail(ERR_INVALID_DATA, "\n".join(problems))
		return
	var tmx := MarchlandTmx.new(drawing, tile_m)
	var file := FileAccess.open(path, FileAccess.WRITE)
	if file == null or not file.store_string(tmx.text):
		_fail_to_write(path, FileAccess.get_open_error() if file == null else ERR_FILE_CANT_WRITE)
		return
	file.close()
	placement = MarchlandPlacement.new()
	placement.origin = drawing.origin
	placement.units_per_metre = drawing.tile_size / tile_m
	var counts := [path, size.x, size.y, tile_m, tmx.solid_tiles, tmx.shapes, _markers(drawing)]
	message = "Exported %s: %dx%d tiles of %s m, %d solid, %d wall shapes, %s." % counts
	if tmx.solid_tiles + tmx.shapes == 0:
		message += " The map has no walls."
	if not scene.scene_file_path.is_empty():
		_save_placement(scene.scene_file_path.get_basename() + "_placement.tres")


func _save_placement(path: String) -> void:
	# Scenes that are open in the editor keep the resource that they have loaded.
	var saved := ResourceLoader.get_cached_ref(path) as MarchlandPlacement
	if saved != null:
		saved.origin = placement.origin
		saved.units_per_metre = placement.units_per_metre
		placement = saved
	var outcome := ResourceSaver.save(placement, path)
	if outcome == OK:
		message += " Set the client's placement to %s." % path
	else:
		_fail_to_write(path, outcome)


static func _markers(drawing: MarchlandDrawing) -> String:
	var counts := PackedStringArray()
	for layer in drawing.markers:
		counts.append("%d on %s" % [drawing.markers[layer].size(), layer.c_escape()])
	return "markers: " + ", ".join(counts) if counts else "no markers"


func _fail_to_write(path: String, code: Error) -> void:
	_fail(code, "Cannot write %s: %s." % [path, error_string(code)])


func _fail(code: Error, why: String) -> void:
	error = code
	message = why
