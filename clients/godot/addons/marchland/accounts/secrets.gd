@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandSecrets
extends RefCounted
## Secrets in the user's data, one in each file. A file may be missing, damaged or unwritable.

const PATTERN := "\\A[ -~\\r\\n]{16,256}\\z"


## Returns an empty text unless the file holds something that can be a secret.
static func read(path: String) -> String:
	var file := FileAccess.open(path, FileAccess.READ)
	var text := file.get_buffer(1024).get_string_from_ascii() if file != null else ""
	return text if RegEx.create_from_string(PATTERN).search(text) != null else ""


## Returns whether the secret is stored. A crash or a full disk leaves the old file as it was.
static func write(path: String, secret: String) -> bool:
	# A file that cannot be read at the moment may be the only key to an account.
	if FileAccess.file_exists(path) and FileAccess.open(path, FileAccess.READ) == null:
		return false
	var part := path + ".part"
	var file := FileAccess.open(part, FileAccess.WRITE)
	if file == null:
		return false
	file.store_string(secret)
	file.close()
	if read(part) == secret and DirAccess.rename_absolute(part, path) == OK:
		return true
	DirAccess.remove_absolute(part)
	return false
