@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends RefCounted
## The updater's differences between operating systems.


## Whether a process uses a version's folder. This asks the system, because a game outlives its
## launcher.
static func is_in_use(folder: String) -> bool:
	match OS.get_name():
		"Windows":
			return _has_locked_file(folder)
		"Linux":
			# The kernel resolves links, so only the end of the path is comparable.
			var processes := Array(DirAccess.get_directories_at("/proc"))
			return processes.any(_uses.bind("/versions/" + folder.get_file()))
	var output := []
	var code := OS.execute("lsof", ["-t", "+D", folder], output)
	return code not in [0, 1] or not "".join(output).is_empty()


static func _uses(process_id: String, path: String) -> bool:
	var process := "/proc/" + process_id
	var open := DirAccess.open(process + "/fd") if process_id.is_valid_int() else null
	if open == null:
		return false
	for link in open.get_files() + PackedStringArray(["../exe", "../cwd"]):
		if path in open.read_link(link):
			return true
	var command := FileAccess.open(process + "/cmdline", FileAccess.READ)
	# In hex, because a string would end at the zero byte after the first argument.
	var words := command.get_buffer(4096).hex_encode() if command != null else ""
	return path.to_utf8_buffer().hex_encode() in words


## Windows does not open a running program for writing.
static func _has_locked_file(folder: String) -> bool:
	for file in DirAccess.get_files_at(folder):
		var path := folder.path_join(file)
		var is_read_only := FileAccess.get_read_only_attribute(path)
		if not is_read_only and FileAccess.open(path, FileAccess.READ_WRITE) == null:
			return true
	for inner in DirAccess.get_directories_at(folder):
		if _has_locked_file(folder.path_join(inner)):
			return true
	return false
