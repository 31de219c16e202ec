extends SceneTree
## Compiles every script of a project.


func _initialize() -> void:
	var folders: Array[String] = ["res://"]
	var failed := false
	while not folders.is_empty():
		var folder: String = folders.pop_back()
		for name in DirAccess.get_directories_at(folder):
			folders.append(folder.path_join(name))
		for name in DirAccess.get_files_at(folder):
			if name.get_extension() == "gd":
				var script: Script = load(folder.path_join(name))
				failed = failed or not script.can_instantiate()
	if not failed:
		print("loaded: ok")
	quit(1 if failed else 0)
