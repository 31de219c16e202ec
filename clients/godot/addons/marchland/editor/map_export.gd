@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandMapExport
extends RefCounted
## Exports a 2D or 3D scene's static colliders, areas and markers as a map for the server.
##
## [codeblock]
## var result := MarchlandMapExport.save(scene, "res://town.tmx")
## print(result.message)
## [/codeblock]

## For 2D and 3D scenes.
const EXTENSIONS: Array[String] = ["tmx", "level"]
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
## For [member MarchlandClient.levels]. A 3D scene has this instead of a placement.
var level: MarchlandLevel
## One of [constant EXTENSIONS].
var extension := ""
var contents: MarchlandMapContents
## The contents of a 2D scene, or null.
var drawing: MarchlandDrawing:
	get:
		return contents as MarchlandDrawing
## Whether the scene has a spawn point, a portal or a map name of its own.
var is_level := false

var _scene_file := ""
# From the scene's last export, or null.
var _earlier: MarchlandPlacement
var _tile_m := 1.0
var _outside := PackedInt32Array()


## Writes [param scene], which need not be in the tree, to [param path]: a [code].tmx[/code] file
## for its 2D nodes, or a [code].level[/code] file for its 3D nodes.
static func save(scene: Node, path: String) -> MarchlandMapExport:
	return _save(scene, path, false)


## Like [method save], for a scene that is running. It includes what scripts have given directly to
## the 3D physics server, and is checked against the running physics.
static func save_running(scene: Node, path: String) -> MarchlandMapExport:
	if scene != null and not scene.is_inside_tree():
		var result := MarchlandMapExport.new()
		result._fail(ERR_INVALID_PARAMETER, "Add the scene to the tree first.")
		return result
	# CSG and grids make their bodies late, and physics takes a frame to place them.
	for frame in 3:
		await (Engine.get_main_loop() as SceneTree).physics_frame
	var is_there := is_instance_valid(scene) and scene.is_inside_tree()
	return _save(scene if is_there else null, path, true)


static func _save(scene: Node, path: String, is_running: bool) -> MarchlandMapExport:
	var result := MarchlandMapExport.new()
	if scene == null:
		result._fail(ERR_INVALID_PARAMETER, "There is no scene to export.")
	elif path.get_extension() not in EXTENSIONS:
		result._fail(
			ERR_FILE_BAD_PATH,
			"The name of the map must end in .%s: %s" % [extension_of(scene), path]
		)
	else:
		result._read(scene, path.get_extension(), is_running)
		result.write(path)
	return result


## The first half of [method save], for checking several scenes before writing any.
static func read(scene: Node) -> MarchlandMapExport:
	var result := MarchlandMapExport.new()
	result._read(scene, extension_of(scene))
	return result


## A 3D scene that contains a 2D ground plan counts as 2D.
static func extension_of(scene: Node) -> String:
	var is_3d := _has(scene, ["CollisionObject3D", "CSGShape3D", "GridMap", "Marker3D"])
	is_3d = is_3d or (scene is Node3D and not _has(scene, ["Node2D"]))
	return (
		"level" if is_3d and not _has(scene, ["TileMapLayer", "TileMap", "StaticBody2D"]) else "tmx"
	)


static func _has(node: Node, classes: Array) -> bool:
	if node is Viewport or node is CanvasLayer:
		return false
	return classes.any(node.is_class) or node.get_children().any(_has.bind(classes))


func _read(scene: Node, file_extension: String, is_running := false) -> void:
	_scene_file = scene.scene_file_path
	extension = file_extension
	if extension == "level":
		contents = MarchlandStage.new(scene, is_running)
	else:
		contents = MarchlandDrawing.new(scene)
	is_level = (
		(contents.spawns() and not contents.has_adopted_spawns)
		or contents.portals()
		or scene.has_meta(MarchlandMapProperties.MAP_NAME)
	)
	if drawing != null:
		_settle_drawing(scene)
	elif contents.problems.is_empty():
		var stage := contents as MarchlandStage
		var probe := MarchlandStageProbe.new(stage)
		MarchlandStageSpawns.new(stage, probe).settle(scene.name)
		MarchlandStageCheck.new(stage, probe).run(scene.name)
		stage.physics = null
	if contents.problems and extension != extension_of(scene):
		contents.report.refuse(scene.name, "export this scene to a .%s file" % extension_of(scene))
	for portal in contents.portals():
		if portal.to_map().is_empty() and contents.arrival_problem(portal):
			contents.report.warn(portal.path, contents.arrival_problem(portal))


func _settle_drawing(scene: Node) -> void:
	_tile_m = drawing.tile_m
	var report := drawing.report
	var size := drawing.size
	if _tile_m < TILE_MIN_M or _tile_m > TILE_MAX_M:
		report.refuse(scene.name, "the metadata tile_m is %s, but must be from 0.7 to 64" % _tile_m)
	elif maxi(size.x, size.y) > mini(TILES_MAX, floori(SIDE_MAX_M / _tile_m)):
		var why := "the scene spans %dx%d tiles, but a map has at most %d tiles or %d m on a side"
		report.refuse(scene.name, why % [size.x, size.y, TILES_MAX, SIDE_MAX_M])
	if not report.problems.is_empty():
		return
	_keep_origin(scene.name)
	if drawing.side_view:
		report.notes.append("It is a side view with %d one-way shapes." % drawing.platforms.size())
		MarchlandSideSpawns.new(drawing).settle(scene.name)
		return
	var grid := MarchlandTileGrid.new(drawing)
	drawing.navigation.bound(grid, drawing.spawns())
	_outside = grid.outside
	MarchlandEntrances.new(drawing, grid).settle(scene.name, _tile_m)


## A world stores positions, so its origin must stay where the scene's first export put it. A scene
## has one placement, so this holds for every file that it is exported to.
func _keep_origin(scene_name: String) -> void:
	var path := _placement_path()
	if _scene_file.is_empty() or not FileAccess.file_exists(path):
		return
	_earlier = ResourceLoader.load(path, "", ResourceLoader.CACHE_MODE_IGNORE) as MarchlandPlacement
	if _earlier == null:
		drawing.report.refuse(scene_name, "%s is not a placement; restore or delete it" % path)
		return
	var in_tiles := drawing.grid().affine_inverse() * _earlier.transform()
	var corner := in_tiles.origin.round()
	if corner != corner.clampf(-TILES_MAX, TILES_MAX):
		var why := "the map begins over %d tiles from its origin; for a new world, delete %s"
		drawing.report.refuse(scene_name, why % [TILES_MAX, path])
		return
	drawing.grown = Vector2i(corner)
	var drift := in_tiles.origin.distance_to(corner)
	drift += (in_tiles.x * _tile_m).distance_to(Vector2.RIGHT)
	drift += (in_tiles.y * _tile_m).distance_to(Vector2.DOWN)
	if drift > MarchlandDrawing.TOLERANCE:
		drawing.report.warn(scene_name, "the grid has changed, so a world's stored positions shift")


func _placement_path() -> String:
	return _scene_file.get_basename() + "_placement.tres"


## The second half of [method save].
func write(path: String) -> void:
	if not contents.problems.is_empty():
		_fail(ERR_INVALID_DATA, "\n".join(contents.problems))
		return
	if drawing != null and _earlier == null and MarchlandTmx.is_exported(path):
		var why := "the scene has no saved placement, so a world's stored positions may shift"
		contents.report.warn(path, why)
	message = "Exported %s: " % path
	var bytes := _encode_drawing() if drawing != null else _encode_stage()
	var file := FileAccess.open(path, FileAccess.WRITE)
	if file == null or not file.store_buffer(bytes):
		_fail_to_write(path, FileAccess.get_open_error() if file == null else ERR_FILE_CANT_WRITE)
		return
	file.close()
	for note in contents.report.notes:
		message += " " + note
	if drawing != null:
		_save_placement()
	else:
		_save_level(bytes)
	warnings = contents.report.warnings()
	for warning in warnings:
		message += "\n  Warning: " + warning


func _encode_drawing() -> PackedByteArray:
	var tmx := MarchlandTmx.new(drawing, _tile_m, _outside)
	var counts := [drawing.size.x, drawing.size.y, _tile_m, tmx.solid_tiles, tmx.shapes, _markers()]
	message += "%dx%d tiles of %s m, %d solid, %d wall shapes, %s." % counts
	if tmx.solid_tiles + tmx.shapes + drawing.platforms.size() == 0:
		message += " The map has no walls."
	return tmx.text.to_utf8_buffer()


func _encode_stage() -> PackedByteArray:
	var stage := contents as MarchlandStage
	var size := stage.bounds.size
	var counts := [size.x, size.z, stage.triangle_count(), stage.samples, _markers()]
	message += "%dx%d m, %d triangles, %d height samples, %s." % counts
	return MarchlandLevelWriter.encode(stage)


func _save_level(bytes: PackedByteArray) -> void:
	var path := _scene_file.get_basename() + "_level.res"
	level = ResourceLoader.get_cached_ref(path) as MarchlandLevel
	if level == null:
		level = MarchlandLevel.new()
	level.file = bytes
	_save_resource(level, path, " Add %s to the client's levels.")


func _save_placement() -> void:
	var path := _placement_path()
	# Scenes that are open in the editor keep the resource that they have loaded.
	placement = ResourceLoader.get_cached_ref(path) as MarchlandPlacement
	if placement == null:
		placement = MarchlandPlacement.new()
	var grid := drawing.grid()
	placement.origin = grid * Vector2(drawing.grown)
	placement.units_per_metre = grid.x.length() / _tile_m
	placement.x_axis = grid.x / grid.x.length()
	placement.y_axis = grid.y / grid.x.length()
	_save_resource(placement, path, " Set the client's placement to %s.")


func _save_resource(resource: Resource, path: String, advice: String) -> void:
	if _scene_file.is_empty():
		return
	var outcome := ResourceSaver.save(resource, path)
	if outcome == OK:
		message += advice % path
	else:
		_fail_to_write(path, outcome)


func _markers() -> String:
	var counts := PackedStringArray()
	for layer in contents.markers:
		counts.append("%d on %s" % [contents.markers[layer].size(), layer.c_escape()])
	return "markers: " + ", ".join(counts)


func _fail_to_write(path: String, code: Error) -> void:
	_fail(code, "Cannot write %s: %s." % [path, error_string(code)])


func _fail(code: Error, why: String) -> void:
	error = code
	message = why
