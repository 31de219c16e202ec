extends SceneTree
## Plays the demo through its screens, for [code]clients.py[/code]: [code]godot -s player.gd -- HOST
## PORT[/code]. A command and its answer are one line of JSON each.

var _demo: Node
var _client: MarchlandClient
var _lobby: MarchlandLobby
var _hud: DemoHud
var _connections := 0


func _initialize() -> void:
	# Without a graphics card, drawing every frame would slow down the cluster.
	RenderingServer.render_loop_enabled = false
	var scene: PackedScene = load("res://demo/main.tscn")
	_demo = scene.instantiate()
	root.add_child(_demo)
	await process_frame
	_client = _demo.get("client")
	_lobby = _demo.get("lobby")
	_hud = _demo.get("hud")
	for connected: Signal in [_client.entered, _client.connection_restored]:
		connected.connect(func() -> void: _connections += 1)
	_serve()


func _serve() -> void:
	var arguments := OS.get_cmdline_user_args()
	var peer := StreamPeerTCP.new()
	peer.connect_to_host(arguments[0], int(arguments[1]))
	var line := ""
	while peer.poll() == OK and peer.get_status() != StreamPeerTCP.STATUS_NONE:
		if peer.get_status() == StreamPeerTCP.STATUS_CONNECTED and peer.get_available_bytes() > 0:
			line += peer.get_utf8_string(peer.get_available_bytes())
		if line.ends_with("\n"):
			var words: Array = JSON.parse_string(line)
			var answer: Variant = await Callable(self, "_%s" % words[0]).callv(words.slice(1))
			peer.put_data((JSON.stringify(answer, "", true, true) + "\n").to_utf8_buffer())
			line = ""
		await process_frame
	_demo.queue_free()
	await process_frame
	quit()


## Goes to the account screen. Returns the problem that is shown instead, if any.
func _open(origin: String) -> String:
	var sign_in: DemoSignIn = _demo.get("sign_in")
	sign_in.get_node("%Server").set("text", origin)
	_press(sign_in.get_node("%UseAccount"))
	return await _until(sign_in, _is_lobby_ready)


## Returns the problem that is shown instead of the world, if any.
func _enter(player: String, password: String, is_new: bool) -> String:
	_lobby.get_node("%Username").set("text", player)
	_lobby.get_node("%Password").set("text", password)
	_press(_lobby.get_node("%SignUp" if is_new else "%SignIn"))
	var problem := await _until(_lobby, _is_lobby_ready)
	if is_new and not problem:
		_lobby.get_node("%NewName").set("text", player)
		_press(_lobby.get_node("%Create"))
		problem = await _until(_lobby, _is_lobby_ready)
	if problem:
		return problem
	for row in _lobby.get_node("%Characters").get_children():
		if row.get_node("Text/Name").get("text") == player:
			_press(row.get_node("Play"))
			return await _until(_lobby, _hud.is_visible)
	return "the character is not listed"


func _key(letter: String, is_down: bool) -> void:
	var event := InputEventKey.new()
	event.physical_keycode = OS.find_keycode_from_string(letter)
	event.pressed = is_down
	Input.parse_input_event(event)
	# The event reaches the demo in the next frame, and the client in the one after.
	for i in 3:
		await process_frame


func _state() -> Dictionary:
	if not _client.is_connected_to_world() or _client.self_state == null:
		return {"is_playing": false, "connections": _connections, "trouble": _client.trouble}
	var session: MarchlandSession = _client.get("_session")
	var unapplied: Array = session.inputs.get("_unapplied")
	return {
		"is_playing": true,
		"connections": _connections,
		"applied": _client.applied_seq,
		"place": [_client.self_state.x, _client.self_state.z],
		"is_settled": unapplied.is_empty(),
	}


func _picture(path: String) -> void:
	RenderingServer.force_draw()
	root.get_texture().get_image().save_png(path)


func _press(button: Node) -> void:
	button.emit_signal("pressed")


func _is_lobby_ready() -> bool:
	return _lobby.visible and not _lobby.get("_is_busy")


## Ends early if the screen shows a problem, and returns that.
func _until(screen: Control, is_so: Callable) -> String:
	var problem: Label = screen.get_node("%Problem")
	while not is_so.call() and not problem.text:
		await process_frame
	return problem.text
