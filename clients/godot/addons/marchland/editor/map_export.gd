@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandMapExport
extends RefCounted
## Exports a 2D scene's tile layers, static bodies, areas and markers as a map for the server.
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
## One line on what was exported and one for each warning, or one line for each problem.
var message := ""
## What was left out or changed, with node paths.
var warnings := PackedStringArray()
## For [member MarchlandClient.placement]. It is also saved next to the scene, if that has a file.
var placement: MarchlandPlacement
var drawing: MarchlandDrawing
## Whether the scene has a spawn point, a portal or a map name of its own.
var is_level := false

var _scene_file := ""
var _tile_m := 1.0
var _outside := PackedInt32Array()


## Writes [param scene], which need not be in the tree, to the [code].tmx[/code] file at [param
## path].
static func save(scene: Node, path: String) -> MarchlandMapExport:
	var result := MarchlandMapExport.new()
	if scene == null:
		result._fail(ERR_INVALID_PARAMETER, "There is no scene to export.")
	elif path.get_extension() != "tmx":
		result._fail(ERR_FILE_BAD_PATH, "The name of the map must end in .tmx: %s" % path)
	else:
		result._read(scene)
		result.write(path)
	return result


## The first half of [method save], for checking several scenes before writing any.
static func read(scene: Node) -> MarchlandMapExport:
	var result := MarchlandMapExport.new()
	result._read(scene)
	return result


func _read(scene: Node) -> void:
	_scene_file = scene.scene_file_path
	drawing = MarchlandDrawing.new(scene)
	is_level = (
		drawing.spawns() or drawing.portals() or scene.has_meta(MarchlandMapProperties.MAP_NAME)
	)
	_tile_m = drawing.number_of(scene, "tile_m", 1.0)
	var report := drawing.report
	var size := drawing.size
	if _tile_m < TILE_MIN_M or _tile_m > TILE_MAX_M:
		report.refuse(scene.name, "the metadata tile_m is %s, but must be from 0.7 to 64" % _tile_m)
	elif maxi(size.x, size.y) > mini(TILES_MAX, floori(SIDE_MAX_M / _tile_m)):
		var why := "the scene spans %dx%d tiles, but a map has at most %d tiles or %d m on a side"
		report.refuse(scene.name, why % [size.x, size.y, TILES_MAX, SIDE_MAX_M])
	if not report.problems.is_empty():
		return
	var grid := MarchlandTileGrid.new(drawing)
	drawing.navigation.bound(grid, drawing.spawns())
	_outside = grid.outside
	MarchlandEntrances.new(drawing, grid).settle(scene.name, _tile_m)
	for portal in drawing.portals():
		if portal.to_map().is_empty() and drawing.arrival_problem(portal):
			report.warn(portal.path, drawing.arrival_problem(portal))


## The second half of [method save].
func write(path: String) -> void:
	if not drawing.problems.is_empty():
		_fail(ERR_INVALID_DATA, "\n".join(drawing.problems))
		return
	var tmx := MarchlandTmx.new(drawing, _tile_m, _outside)
	var file := FileAccess.open(path, FileAccess.WRITE)
	if file == null or not file.store_string(tmx.text):
		_fail_to_write(path, FileAccess.get_open_error() if file == null else ERR_FILE_CANT_WRITE)
		return
	file.close()
	var size := drawing.size
	var counts := [path, size.x, size.y, _tile_m, tmx.solid_tiles, tmx.shapes, _markers()]
	message = "Exported %s: %dx%d tiles of %s m, %d solid, %d wall shapes, %s." % counts
	if tmx.solid_tiles + tmx.shapes == 0:
		message += " The map has no walls."
	for note in drawing.report.notes:
		message += " " + note
	_save_placement()
	warnings = drawing.report.warnings()
	for warning in warnings:
		message += "\n  Warning: " + warning


func _save_placement() -> void:
	var path := _scene_file.get_basename() + "_placement.tres"
	# Scenes that are open in the editor keep the resource that they have loaded.
	placement = ResourceLoader.get_cached_ref(path) as MarchlandPlacement
	if placement == null:
		placement = MarchlandPlacement.new()
	var grid := drawing.grid()
	placement.origin = grid.origin
	placement.units_per_metre = grid.x.length() / _tile_m
	placement.x_axis = grid.x / grid.x.length()
	placement.y_axis = grid.y / grid.x.length()
	if _scene_file.is_empty():
		return
	var outcome := ResourceSaver.save(placement, path)
	if outcome == OK:
		message += " Set the client's placement to %s." % path
	else:
		_fail_to_write(path, outcome)


func _markers() -> String:
	var counts := PackedStringArray()
	for layer in drawing.markers:
		counts.append("%d on %s" % [drawing.markers[layer].size(), layer.c_escape()])
	return "markers: " + ", ".join(counts)


func _fail_to_write(path: String, code: Error) -> void:
	_fail(code, "Cannot write %s: %s." % [path, error_string(code)])


func _fail(code: Error, why: String) -> void:
	error = code
	message = why
