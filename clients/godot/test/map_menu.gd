@tool
extends SceneTree
## Exports town.tscn and the folder levels through the editor's menu: [code]godot --headless
## --editor --path . -s test/map_menu.gd -- town.tmx maps[/code].


func _initialize() -> void:
	await process_frame
	while EditorInterface.get_resource_filesystem().is_scanning():
		await process_frame
	EditorInterface.set_plugin_enabled("marchland", true)
	while EditorInterface.get_edited_scene_root() == null or not _is_town_open():
		EditorInterface.open_scene_from_path("res://town.tscn")
		await process_frame
	_choose("Export Marchland Map...")
	await _answer("file_selected", OS.get_cmdline_user_args()[0])
	_choose("Export Marchland Map Folder...")
	await _answer("dir_selected", ProjectSettings.globalize_path("res://levels"))
	await _answer("dir_selected", OS.get_cmdline_user_args()[1])
	quit()


func _choose(command: String) -> void:
	for menu: PopupMenu in root.find_children("*", "PopupMenu", true, false):
		for index in menu.item_count:
			if menu.get_item_text(index) == command:
				menu.index_pressed.emit(index)


func _answer(signal_name: String, path: String) -> void:
	for dialog: EditorFileDialog in root.find_children("*", "EditorFileDialog", true, false):
		if dialog.visible:
			dialog.emit_signal(signal_name, path)
	while EditorInterface.get_resource_filesystem().is_scanning():
		await process_frame


func _is_town_open() -> bool:
	return EditorInterface.get_edited_scene_root().scene_file_path == "res://town.tscn"
