@tool
extends SceneTree
## Exports town.tscn through the editor's menu: [code]godot --headless --editor --path . -s
## test/map_menu.gd -- town.tmx[/code].


func _initialize() -> void:
	await process_frame
	while EditorInterface.get_resource_filesystem().is_scanning():
		await process_frame
	EditorInterface.set_plugin_enabled("marchland", true)
	while EditorInterface.get_edited_scene_root() == null or not _is_town_open():
		EditorInterface.open_scene_from_path("res://town.tscn")
		await process_frame
	for menu: PopupMenu in root.find_children("*", "PopupMenu", true, false):
		for index in menu.item_count:
			if menu.get_item_text(index) == "Export Marchland Map...":
				menu.index_pressed.emit(index)
	for dialog: EditorFileDialog in root.find_children("*", "EditorFileDialog", true, false):
		if dialog.visible:
			dialog.hide()
			dialog.file_selected.emit(OS.get_cmdline_user_args()[0])
	while EditorInterface.get_resource_filesystem().is_scanning():
		await process_frame
	quit()


func _is_town_open() -> bool:
	return EditorInterface.get_edited_scene_root().scene_file_path == "res://town.tscn"
