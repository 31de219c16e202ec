@warning_ignore_start("inferred_declaration")
extends SceneTree
## Loads every script of the addon and the demo. With `strict.cfg` as `override.cfg`, warnings are
## errors. An argument names another folder than the demo's.


func _initialize() -> void:
	var failed := _check("res://addons")
	var arguments := OS.get_cmdline_user_args()
	failed = _check(arguments[0] if arguments else "res://demo") or failed
	print("scripts: %s" % ("failed" if failed else "ok"))
	quit(1 if failed else 0)


func _check(folder: String) -> bool:
	var failed := false
	for file in DirAccess.get_files_at(folder):
		if file.ends_with(".gd"):
			var script: GDScript = load(folder.path_join(file))
			if script == null or not script.can_instantiate() and not script.is_abstract():
				printerr("%s does not load" % folder.path_join(file))
				failed = true
	for inner in DirAccess.get_directories_at(folder):
		failed = _check(folder.path_join(inner)) or failed
	return failed
