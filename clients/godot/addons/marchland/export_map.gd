@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends SceneTree
## Exports a scene as a map from the command line:
## [code]godot --headless -s addons/marchland/export_map.gd -- town.tscn town.tmx[/code].
## A 3D scene becomes a [code].level[/code] file.
## Given two folders, it exports all levels of the first to the second.
## Relative paths start in the project's folder.


func _initialize() -> void:
	var arguments := OS.get_cmdline_user_args()
	if arguments.size() != 2:
		_fail("Expected two arguments after --: a scene and a .tmx or .level file, or two folders.")
		return
	if DirAccess.dir_exists_absolute(arguments[0]):
		var maps := MarchlandFolderExport.save(arguments[0], arguments[1])
		_finish(maps.error, maps.message)
		return
	var packed := load(arguments[0]) as PackedScene if ResourceLoader.exists(arguments[0]) else null
	var scene := packed.instantiate() if packed != null else null
	if scene == null:
		_fail("Cannot load the scene %s." % arguments[0])
		return
	var result := MarchlandMapExport.save(scene, arguments[1])
	scene.free()
	_finish(result.error, result.message)


func _finish(error: Error, message: String) -> void:
	if error != OK:
		_fail(message)
		return
	print(message)
	quit()


func _fail(message: String) -> void:
	printerr(message)
	quit(1)
