extends SceneTree
## Uses the demo's chat and People panel together with a second player: [code]godot --path . -s
## test/social.gd -- ready.json [FOLDER][/code]. With a folder and a display, it takes pictures.
## [code]MARCHLAND_BIN[/code] names the server.

const STEP_MAX_MS := 20000
const MARKUP := "Dig [b]deep[/b] & <i>early</i>"

var _failures := 0
var _hud: DemoHud
var _other := MarchlandClient.new()
var _others_game := FrontierGame.new(_other)


func _initialize() -> void:
	RenderingServer.render_loop_enabled = false
	var cluster := TestCluster.new(OS.get_cmdline_user_args()[0])
	root.add_child(cluster)
	root.add_child(_other)
	_play(cluster)


func _play(cluster: TestCluster) -> void:
	root.size = Vector2i(1280, 720)
	var demo := (load("res://demo/main.tscn") as PackedScene).instantiate()
	root.add_child(demo)
	await process_frame
	_hud = demo.get("hud")
	var toggle: Button = _hud.get_node("%PeopleToggle")
	demo.call(&"enter", cluster.nodes()[0]["http"], "Maren")
	_other.edges = cluster.edges()
	await _other.enter(await cluster.token("tobin"), "Tobin")
	await _until("the People button", toggle.is_visible_in_tree)
	_hud.toggle_people()

	await FrontierGame.friends_add(_other, "Maren")
	await _press("Accept")
	await _sees("online in region")
	await FrontierGame.chat_say(_other, FrontierGame.ChatChannel.WHISPER, "Maren", "Found ore!")
	await _sees("[Whisper] Tobin: Found ore!")
	demo.call(&"say", "/world Anybody for the mines?")
	await _sees("[World] Maren: Anybody for the mines?")
	await _take("friends")
	await _report_and_remove()

	var on_invitation := func(invitation: FrontierGame.GroupInvitation) -> void:
		var is_party := invitation.kind == FrontierGame.GroupKind.PARTY
		var accept := FrontierGame.party_accept if is_party else FrontierGame.guild_accept
		accept.call(_other, invitation.key)
	_others_game.group_invitation.connect(on_invitation)
	await _press("Party")
	await _press("Invite", "Tobin")
	await _sees("Tobin joined the party.")
	await _press("Guild")
	await _press("Create", "Deep Miners")
	await _sees("Deep Miners")
	await _press("Invite", "Tobin")
	await _press("Promote")
	await _sees("officer")
	await _press("Set message", MARKUP)
	await _sees(MARKUP)
	await FrontierGame.chat_say(_other, FrontierGame.ChatChannel.GUILD, "", "Glad to be here")
	await _sees("[Guild] Tobin: Glad to be here")
	await _take("guild")
	root.size = Vector2i(390, 844)
	await _take("guild-phone")
	await _ask_to_join()
	await _press("Ranking")
	await _sees("The fullest bags")

	print("social: %s" % ("failed" if _failures > 0 else "ok"))
	_other.leave()
	demo.queue_free()
	await process_frame
	quit(1 if _failures > 0 else 0)


func _report_and_remove() -> void:
	await FrontierGame.chat_say(_other, FrontierGame.ChatChannel.WORLD, "", "Buy gold")
	await _sees("Buy gold")
	_hud.add_line("A later line")
	for frame in 4:
		await process_frame
	var lines: Label = _hud.get_node("%Lines")
	var letter := lines.get_character_bounds(lines.text.find("Buy gold"))
	var click := InputEventMouseButton.new()
	click.button_index = MOUSE_BUTTON_LEFT
	click.position = lines.get_global_transform_with_canvas() * letter.get_center()
	for is_down: bool in [true, false]:
		click.pressed = is_down
		root.push_input(click, true)
	var field: LineEdit = _hud.get_node("%Say")
	await _until("the start of a report", field.is_editing)
	field.text_submitted.emit(field.text + "spam")
	await _sees("You reported Tobin.")
	var report := _staff("report.show", str(int(_staff("report.list", "all").reports[-1].id)))
	_staff("chat.remove", report.channel, {"number": int(report.lines[report.reported].number)})
	await _until("the log without the line", func() -> bool: return "Buy gold" not in lines.text)
	await _sees("Anybody for the mines?")


func _staff(command: String, key: String, arguments := {}) -> Dictionary:
	var words := ["admin", "--ready-file", OS.get_cmdline_user_args()[0], "--json"]
	words += ["service", "call", command, "--on", key, JSON.stringify(arguments)]
	var started := OS.execute_with_pipe(OS.get_environment("MARCHLAND_BIN"), words)
	var output := ""
	while started.stdio.get_error() == OK:
		output += started.stdio.get_line()
	return JSON.parse_string(output).result


func _ask_to_join() -> void:
	await FrontierGame.guild_leave(_other)
	await _sees("Tobin left the guild.")
	await FrontierGame.guild_request(_other, "Deep Miners")
	await _press("Admit")
	await _sees("member")
	await _press("Leave")
	await _press("Leave question")
	await _press("Search", "deep")
	await _press("Ask to join")
	await _sees("You asked to join Deep Miners.")
	await _sees("has not answered your request")
	await _take("guild-search")


func _find(type: String, text: String) -> Control:
	for node: Control in _hud.find_children("*", type, true, false):
		var matches: bool = text in str(node.get("text")) or node.get_meta(&"key", "") == text
		if node.is_visible_in_tree() and matches:
			return node
	return null


func _sees(text: String) -> void:
	await _until(text, func() -> bool: return _find("Label", text) != null)


func _press(label: String, typed := "") -> void:
	if await _until(label, func() -> bool: return _find("Button", label) != null):
		(_hud.people.get_node("%Field") as LineEdit).text = typed
		var button: Button = _find("Button", label)
		button.button_pressed = button.toggle_mode
		button.pressed.emit()


func _until(what: String, is_so: Callable) -> bool:
	var end_ms := Time.get_ticks_msec() + STEP_MAX_MS
	while not is_so.call():
		if Time.get_ticks_msec() > end_ms:
			printerr("FAILED: the demo does not show ", what)
			_failures += 1
			return false
		await process_frame
	return true


func _take(name: String) -> void:
	if OS.get_cmdline_user_args().size() > 1:
		await create_timer(0.5).timeout
		RenderingServer.force_draw()
		var path := OS.get_cmdline_user_args()[1].path_join(name + ".png")
		root.get_texture().get_image().save_png(path)
