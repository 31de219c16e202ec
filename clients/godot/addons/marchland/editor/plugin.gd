@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends EditorPlugin
## Adds the command that exports the edited scene as a map to Project > Tools.

const COMMAND := "Export Marchland Map..."
const METADATA_SECTION := "marchland_maps"

var _file_dialog: EditorFileDialog


func _enter_tree() -> void:
	_file_dialog = EditorFileDialog.new()
	_file_dialog.title = "Export Marchland Map"
	_file_dialog.access = EditorFileDialog.ACCESS_FILESYSTEM
	_file_dialog.file_mode = EditorFileDialog.FILE_MODE_SAVE_FILE
	_file_dialog.add_filter("*.tmx", "Tiled map")
	_file_dialog.file_selected.connect(_export)
	EditorInterface.get_base_control().add_child(_file_dialog)
	add_tool_menu_item(COMMAND, _ask_for_path)


func _exit_tree() -> void:
	remove_tool_menu_item(COMMAND)
	_file_dialog.queue_free()


func _ask_for_path() -> void:
	var scene := EditorInterface.get_edited_scene_root()
	if scene == null or scene.scene_file_path.is_empty():
		_show_error("Open and save the scene that you want to export.")
		return
	var beside := ProjectSettings.globalize_path(scene.scene_file_path.get_basename() + ".tmx")
	var settings := EditorInterface.get_editor_settings()
	var path: String = settings.get_project_metadata(
		METADATA_SECTION, scene.scene_file_path, beside
	)
	_file_dialog.current_path = path
	_file_dialog.popup_file_dialog()


func _export(path: String) -> void:
	var scene := EditorInterface.get_edited_scene_root()
	var result := MarchlandMapExport.save(scene, path)
	if result.error != OK:
		_show_error(result.message)
		return
	var settings := EditorInterface.get_editor_settings()
	settings.set_project_metadata(METADATA_SECTION, scene.scene_file_path, path)
	EditorInterface.get_resource_filesystem().scan()
	print(result.message)


func _show_error(message: String) -> void:
	var dialog := AcceptDialog.new()
	dialog.title = "The map was not exported"
	dialog.dialog_text = message
	dialog.confirmed.connect(dialog.queue_free)
	dialog.canceled.connect(dialog.queue_free)
	EditorInterface.popup_dialog_centered(dialog)
