@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends EditorPlugin
## Adds the commands that export the edited scene, or a folder of scenes, to Project > Tools.

const COMMAND := "Export Marchland Map..."
const FOLDER_COMMAND := "Export Marchland Map Folder..."
const METADATA_SECTION := "marchland_maps"


func _enter_tree() -> void:
	add_tool_menu_item(COMMAND, _ask_for_path)
	add_tool_menu_item(FOLDER_COMMAND, _ask_for_folder)


func _exit_tree() -> void:
	remove_tool_menu_item(COMMAND)
	remove_tool_menu_item(FOLDER_COMMAND)


func _ask_for_path() -> void:
	var scene := EditorInterface.get_edited_scene_root()
	if scene == null or scene.scene_file_path.is_empty():
		_show_error("Open and save the scene that you want to export.")
		return
	var file := scene.scene_file_path.get_basename() + "." + MarchlandMapExport.extension_of(scene)
	var beside := ProjectSettings.globalize_path(file)
	_ask("Export Marchland Map", scene.scene_file_path, beside, _export)


func _ask_for_folder() -> void:
	var project := ProjectSettings.globalize_path("res://")
	_ask("Choose the Folder of Scenes", "scenes", project, _ask_for_destination)


func _ask_for_destination(folder: String) -> void:
	_ask("Choose the Folder for the Maps", folder, folder, _export_folder.bind(folder))


## Asks for a map's file if [param default] is one, or else for a folder. The dialog starts at the
## last answer for [param key].
func _ask(title: String, key: String, default: String, then: Callable) -> void:
	var settings := EditorInterface.get_editor_settings()
	var last: String = settings.get_project_metadata(METADATA_SECTION, key, default)
	var dialog := EditorFileDialog.new()
	EditorInterface.get_base_control().add_child(dialog)
	dialog.access = EditorFileDialog.ACCESS_FILESYSTEM
	if default.get_extension() in MarchlandMapExport.EXTENSIONS:
		dialog.file_mode = EditorFileDialog.FILE_MODE_SAVE_FILE
		dialog.add_filter("*." + default.get_extension(), "Marchland map")
		dialog.current_path = last
	else:
		dialog.file_mode = EditorFileDialog.FILE_MODE_OPEN_DIR
		dialog.current_dir = last
	dialog.title = title
	var answer := func(path: String) -> void:
		# Only one modal dialog can be open.
		dialog.hide()
		dialog.queue_free()
		settings.set_project_metadata(METADATA_SECTION, key, path)
		then.call(path)
	dialog.file_selected.connect(answer)
	dialog.dir_selected.connect(answer)
	dialog.canceled.connect(dialog.queue_free)
	dialog.popup_file_dialog()


func _export(path: String) -> void:
	var result := MarchlandMapExport.save(EditorInterface.get_edited_scene_root(), path)
	_finish(result.error, result.message)


func _export_folder(destination: String, folder: String) -> void:
	var result := MarchlandFolderExport.save(folder, destination)
	_finish(result.error, result.message)


func _finish(error: Error, message: String) -> void:
	if error != OK:
		_show_error(message)
		return
	EditorInterface.get_resource_filesystem().scan()
	print(message)


func _show_error(message: String) -> void:
	var dialog := AcceptDialog.new()
	dialog.title = "The map was not exported"
	dialog.dialog_text = message
	dialog.confirmed.connect(dialog.queue_free)
	dialog.canceled.connect(dialog.queue_free)
	EditorInterface.popup_dialog_centered(dialog)
