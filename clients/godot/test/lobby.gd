extends SceneTree
## Uses the demo's account screens and the launcher scene in a running cluster: [code]godot --path .
## -s test/lobby.gd -- ready.json MARCHLAND SITE_URL FOLDER [PICTURES][/code].
## [code]launcher.sh[/code] sets them up.

const STEP_MAX_MS := 30000

var _arguments := OS.get_cmdline_user_args()
var _failures := 0
var _lobby: MarchlandLobby


func _initialize() -> void:
	var cluster := TestCluster.new(_arguments[0])
	root.add_child(cluster)
	await process_frame
	root.size = Vector2i(1000, 680)
	await _play_the_demo(cluster)
	await _launch(cluster)
	print("lobby: %s" % ("ok" if _failures == 0 else "failed"))
	quit(_failures)


func _play_the_demo(cluster: TestCluster) -> void:
	var demo := (load("res://demo/main.tscn") as PackedScene).instantiate()
	root.add_child(demo)
	_lobby = demo.get("lobby")
	demo.get("sign_in").get_node("%Server").text = cluster.nodes()[0]["http"]
	demo.get("sign_in").get_node("%UseAccount").pressed.emit()
	await _until("the sign-in screen opens", func(): return _lobby.visible)
	await _submit("SignUp", {"Username": "Gödel", "Password": "short"})
	await _shows("at least 8 characters", "sign-in")
	await _submit("SignUp", {"Password": "a long password"})
	for character in ["Ilse", "Jona"]:
		await _submit("Create", {"NewName": character})
	await _press(0, "Play")
	await _until("a character enters", func(): return demo.hud.visible)
	_game_master(["announce", "The gates close at dusk"])
	await _until("a notice is shown", func(): return "at dusk" in demo.hud.get_node("%Lines").text)
	demo.get("client").leave()
	await _shows("place: ")
	await _press(1, "Delete")
	await _shows("Delete Jona?", "question")
	MarchlandUi.find_button(_lobby, "Delete question").pressed.emit()
	await _shows("Deleted, kept until", "characters")
	await _press(1, "Undelete")
	await _press(1, "Play")
	await _until("an undeleted character enters", func(): return demo.hud.visible)
	_game_master(["ban", "Ilse", "--for", "1h", "--reason", "selling gold"])
	await _shows("UTC: selling gold", "banned")
	_game_master(["unban", "Ilse"])
	await _submit("DeleteAccount", {})
	await _shows("after a grace period", "deletion")
	await _submit("ConfirmDeletion", {"DeletionPassword": "a long password"})
	await _shows("will be erased on", "deleted")
	await _submit("ExportAccount", {})
	await _shows("account.json")
	_check("the export is saved", "Jona" in FileAccess.get_file_as_string("user://account.json"))
	await _submit("UndeleteAccount", {})
	await _shows("2 of 32")
	await _submit("SignOut", {"NewName": "Kira"})
	await _settle()
	var left := ["%Username", "%NewName", "%Account"].map(func(at): return _lobby.get_node(at).text)
	var rows := _lobby.get_node("%Characters").get_children()
	_check("the next player finds nothing", left == ["", "", ""] and rows.is_empty())
	demo.free()


func _launch(cluster: TestCluster) -> void:
	var launcher: MarchlandLauncher = (
		load("res://addons/marchland/launcher/launcher.tscn").instantiate()
	)
	launcher.edges = PackedStringArray(["ws://127.0.0.1:1"]) + cluster.edges()
	launcher.folder = _arguments[3]
	launcher.stays_open = true
	root.add_child(launcher)
	_lobby = launcher.lobby
	await _submit("SignIn", {"Username": "GÖDEL", "Password": "a long password"})
	for refusal in [
		["tampered", "does not match"], ["escaping", "is not valid"], ["absent", "fetch"]
	]:
		launcher.manifest_url = "%s/%s/manifest.json" % [_arguments[2], refusal[0]]
		await _press(0, "Play")
		await _shows(refusal[1], "launcher")
	_check("no version is current", not FileAccess.file_exists(launcher.folder + "/current"))
	for site in ["first", "second"]:
		launcher.manifest_url = "%s/%s/manifest.json" % [_arguments[2], site]
		await _press(0, "Play")
		var game: int = await launcher.started
		await _until("the game is signed in", func(): return not OS.is_process_running(game))
		_check("and has entered", OS.get_process_exit_code(game) == 0)
	_check("one file is downloaded again", launcher.updater.downloads == 1)
	_check(
		"one version is left",
		DirAccess.get_directories_at(launcher.folder + "/versions").size() == 1
	)


func _game_master(words: Array) -> void:
	var command := ["admin", "--ready-file", _arguments[0], "player"] + words
	_check("a game master can %s" % words[0], OS.execute(_arguments[1], command) == 0)


func _settle() -> void:
	await _until("", func(): return _lobby.visible and not _lobby.get("_is_busy"))


func _submit(button: String, fields: Dictionary) -> void:
	await _settle()
	for field: String in fields:
		_lobby.get_node("%" + field).text = fields[field]
	_lobby.get_node("%" + button).pressed.emit()


func _press(row: int, text: String) -> void:
	await _settle()
	var button: Button = _lobby.get_node("%Characters").get_child(row).get_node(text)
	_check("%s is offered" % text, button.is_visible_in_tree())
	button.pressed.emit()


func _shows(text: String, picture := "") -> void:
	var has_it := func(label: Label): return label.is_visible_in_tree() and text in label.text
	await _until(text, func(): return _lobby.find_children("", "Label", true, false).any(has_it))
	if picture and _arguments.size() > 4:
		await create_timer(0.3).timeout
		root.get_texture().get_image().save_png("%s/godot-%s.png" % [_arguments[4], picture])


func _until(what: String, is_so: Callable) -> void:
	var end := Time.get_ticks_msec() + STEP_MAX_MS
	while not is_so.call() and Time.get_ticks_msec() < end:
		await process_frame
	_check(what, is_so.call())


func _check(what: String, happened: bool) -> void:
	if what or not happened:
		print("ok      " if happened else "FAILED  ", what)
	_failures += int(not happened)
