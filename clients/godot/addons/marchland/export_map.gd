@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends SceneTree
## Exports a scene as a map from the command line:
## [code]godot --headless -s addons/marchland/export_map.gd -- town.tscn town.tmx[/code].
## A 3D scene becomes a [code].level[/code] file.
## With [code]--run[/code] or [code]--run=SECONDS[/code] at the end, the scene runs first.
## Given two folders, it exports all levels of the first to the second.
## Relative paths start in the project's folder.


func _initialize() -> void:
	var arguments := OS.get_cmdline_user_args()
	var run_s := -1.0
	if arguments.size() == 3 and arguments[2].get_slice("=", 0) == "--run":
		run_s = maxf(arguments[2].get_slice("=", 1).to_float(), 0.0) if "=" in arguments[2] else 1.0
		arguments.resize(2)
	if arguments.size() != 2:
		_fail("Expected two arguments after --: a scene and a .tmx or .level file, or two folders.")
		return
	if DirAccess.dir_exists_absolute(arguments[0]):
		if run_s >= 0.0:
			_fail("--run needs a scene, not a folder.")
			return
		var maps := MarchlandFolderExport.save(arguments[0], arguments[1])
		_finish(maps.error, maps.message)
		return
	var packed := load(arguments[0]) as PackedScene if ResourceLoader.exists(arguments[0]) else null
	var scene := packed.instantiate() if packed != null else null
	if scene == null:
		_fail("Cannot load the scene %s." % arguments[0])
		return
	if run_s >= 0.0:
		await _run(scene, run_s, arguments[1])
		return
	var result := MarchlandMapExport.save(scene, arguments[1])
	scene.free()
	_finish(result.error, result.message)


func _run(scene: Node, seconds: float, path: String) -> void:
	root.add_child(scene)
	current_scene = scene
	await create_timer(seconds).timeout
	var running := scene if is_instance_valid(scene) else null
	var result := await MarchlandMapExport.save_running(running, path)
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
