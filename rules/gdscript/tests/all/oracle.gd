extends SceneTree
## Runs the function [code]test[/code] of each script in programs.json, and writes outputs.json.


class Recorder:
	extends Logger
	var lines := PackedStringArray()

	func _log_message(message: String, _error: bool) -> void:
		lines.append("FAILED" if message.begins_with("Unicode parsing error") else message)

	func _log_error(_function, _file, _line, code, rationale, _notify, type, _traces) -> void:
		if type != ERROR_TYPE_WARNING:
			lines.append("FAILED %s %s\n" % [code, rationale])


func _initialize() -> void:
	var recorder := Recorder.new()
	OS.add_logger(recorder)
	var outputs := []
	for source: String in JSON.parse_string(FileAccess.get_file_as_string("programs.json")):
		_run(source)
		outputs.append(Array("".join(recorder.lines).to_utf8_buffer()))
		recorder.lines.clear()
	FileAccess.open("outputs.json", FileAccess.WRITE).store_string(JSON.stringify(outputs))
	quit()


func _run(source: String) -> void:
	var script := GDScript.new()
	script.source_code = source
	if script.reload() == OK:
		script.new().test()
