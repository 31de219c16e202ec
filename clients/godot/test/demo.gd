extends SceneTree
## Plays the demo with keys, pointer and touch in a running cluster: [code]godot
## --headless --path . -s test/demo.gd -- ready.json[/code].

const STEP_MAX_S := 20.0
## Desktops, phones, and phones with three device pixels for each point.
const SCREENS: Dictionary[Vector2i, float] = {
	Vector2i(1920, 1080): 1.0,
	Vector2i(390, 844): 1.0,
	Vector2i(844, 390): 1.0,
	Vector2i(1170, 2532): 3.0,
	Vector2i(2532, 1170): 3.0,
	Vector2i(1280, 720): 1.0,
}

var _failures := 0
var _demo: Node
var _client: MarchlandClient
var _sign_in: DemoSignIn
var _hud: DemoHud


func _initialize() -> void:
	var cluster := TestCluster.new(OS.get_cmdline_user_args()[0])
	root.add_child(cluster)
	_play(cluster)


func _play(cluster: TestCluster) -> void:
	root.size = Vector2i(1280, 720)
	_demo = (load("res://demo/main.tscn") as PackedScene).instantiate()
	root.add_child(_demo)
	await process_frame
	_client = _demo.get("client")
	_sign_in = _demo.get("sign_in")
	_hud = _demo.get("hud")

	var problem: Label = _sign_in.get_node("%Problem")
	_sign_in.chosen.emit("no address", "Ada")
	await _until("a server that is not there is named", func() -> bool: return problem.text != "")
	var field: LineEdit = _sign_in.get_node("%Name")
	var second: Node = preload("res://demo/sign_in.tscn").instantiate()
	root.add_child(second)
	var other: LineEdit = second.get_node("%Name")
	_check("two windows offer two names", field.text != other.text and field.text != "Ada")
	second.free()
	_sign_in.chosen.emit(cluster.nodes()[0]["http"], "Xenia")
	await _until("a character enters", func() -> bool: return _hud.visible and not _sign_in.visible)

	await _walks("by a key", _key.bind(KEY_D, true), _key.bind(KEY_D, false))
	await _walks("to the pointer", _pointer.bind(true), _pointer.bind(false))
	await _walks("to a finger", _finger.bind(true), _finger.bind(false))

	var lines: Label = _hud.get_node("%Lines")
	_key(KEY_T, true)
	_key(KEY_T, false)
	var say: LineEdit = _hud.get_node("%Say")
	await _until("a key leads to the field for speech", say.has_focus)
	say.text_submitted.emit("Good morning")
	await _until("speech is heard", func() -> bool: return lines.text.contains(": Good morning"))

	await _shows_borders(cluster)
	await _await_survey(cluster)
	var owner := await cluster.owner_of(_client.world.region)
	await _names_failure(cluster, "the region's owner", owner)
	var edge := cluster.nodes()[cluster.edges().find(_client.figures()["edge"])]
	(_demo.get("servers") as DemoServers).watch(edge["http"])
	await _await_survey(cluster)
	await _names_failure(cluster, "the edge, which also served the pages", edge)
	await _fits_screens()

	var banner: Control = _hud.get_node("%Banner")
	var text: Label = _hud.get_node("%BannerText")
	for node in cluster.nodes():
		cluster.kill(node)
	await _until("a lost connection is told", func() -> bool: return text.text.contains("lost"))
	await _until("and that it is back", func() -> bool: return text.text.contains("Back"))
	await _until("for a moment", func() -> bool: return not banner.visible)
	_client.leave()
	await _until("leaving shows the sign-in form", func() -> bool: return _sign_in.visible)
	await _enters_through_another_node(cluster)
	var token := await cluster.token("xenia")
	_check("the account is the name in lower case", await _client.enter(token, "Xenia") == OK)
	_client.leave()

	print("demo: %s" % ("failed" if _failures > 0 else "ok"))
	_demo.queue_free()
	await process_frame
	quit(1 if _failures > 0 else 0)


func _enters_through_another_node(cluster: TestCluster) -> void:
	_check("all nodes are back", await cluster.recovered({"pid": 0}))
	var entered := cluster.nodes()[0]
	cluster.kill(entered)
	_sign_in.chosen.emit(entered["http"], "Xenia")
	await _until("another node serves the map", func() -> bool: return _demo.get("hud").visible)
	_client.leave()
	_check("the node returns", await cluster.recovered(entered))


func _shows_borders(cluster: TestCluster) -> void:
	var regions: Control = _hud.get_node("%Regions")
	var caption: Label = _hud.get_node("%Region")
	var button: Button = _hud.get_node("%Borders")
	_check("borders are hidden at first", not regions.visible)
	button.button_pressed = true
	var owner := await cluster.owner_of(_client.world.region)
	var wanted := "Region %d · server %d" % [_client.world.region, owner["id"]]
	await _until(
		"a button shows borders and the owner",
		func() -> bool: return regions.visible and caption.text == wanted
	)
	_key(KEY_B, true)
	_key(KEY_B, false)
	await _until("a key hides them", func() -> bool: return not regions.visible)


func _await_survey(cluster: TestCluster) -> void:
	var servers: DemoServers = _demo.get("servers")
	var now_ms := Time.get_ticks_msec()
	await _until(
		"every node answers",
		func() -> bool:
			var survey := servers.latest
			return survey.asked_ms > now_ms and survey.uptimes_ms.size() == cluster.nodes().size()
	)
	# A pause is compared with the survey that was known at the last frame before it.
	var frames := _client.world.frames
	await _until("a frame follows", func() -> bool: return _client.world.frames > frames)


func _names_failure(cluster: TestCluster, role: String, node: Dictionary) -> void:
	var text: Label = _hud.get_node("%BannerText")
	_hud.banner("")
	cluster.kill(node)
	var wanted := "Server %d failed, back after *.? s, nothing lost" % node["id"]
	await _until("a note names " + role, func() -> bool: return text.text.match(wanted))
	_check("the node returns", await cluster.recovered(node))


func _fits_screens() -> void:
	var items: Array[Frontier.Item] = []
	for i in 1000:
		items.append(Frontier.Item.new())
		items[i].kind = i % 20
	_hud.show_items(items)
	var stacks := _hud.get_node("%Items").get_children()
	var counts := stacks.map(
		func(stack: Node) -> String: return stack.get_node("Count").get("text")
	)
	_check("items are grouped by kind", " ".join(counts) == "50 50 50 50 50 50 50 550 50 50")
	_hud.toggle_borders()
	_hud.add_line("A long line. ".repeat(10))
	_hud.banner("Servers 1, 2 and 3 failed, back after 12.5 s, nothing lost")
	for screen in SCREENS:
		root.size = screen
		for i in 5:
			await process_frame
		var boxes: Array[Rect2] = []
		for part: String in [
			"Borders", "Legend", "Inventory", "Banner", "Clip", "Say", "Gather", "PickUp"
		]:
			var control: Control = _hud.get_node("%" + part)
			boxes.append(control.get_global_rect())
		var fits := func(box: Rect2) -> bool:
			return (
				root.get_visible_rect().encloses(box) and boxes.filter(box.intersects).size() == 1
			)
		_check("the panels fit %s" % screen, boxes.all(fits))
		if not boxes.all(fits):
			print("in %s: %s" % [root.get_visible_rect(), boxes])
		var points := boxes[-1].size.y * root.content_scale_factor / SCREENS[screen]
		_check("buttons are large enough for a finger", points >= 44.0)


func _until(what: String, is_so: Callable) -> void:
	var end := Time.get_ticks_msec() + STEP_MAX_S * 1000.0
	while not is_so.call() and Time.get_ticks_msec() < end:
		await process_frame
	var happened: bool = is_so.call()
	_check(what, happened)


func _check(what: String, happened: bool) -> void:
	print("ok      " if happened else "FAILED  ", what)
	_failures += int(not happened)


func _walks(how: String, press: Callable, release: Callable) -> void:
	var from := _client.position
	press.call()
	await _until(
		"one walks %s" % how, func() -> bool: return _client.position.distance_to(from) > 5
	)
	release.call()
	await process_frame
	await process_frame
	await _until("and stops", func() -> bool: return _client.walk == Vector2.ZERO)


func _key(code: Key, pressed: bool) -> void:
	var event := InputEventKey.new()
	event.keycode = code
	event.physical_keycode = code
	event.pressed = pressed
	Input.parse_input_event(event)


func _finger(pressed: bool) -> void:
	var event := InputEventScreenTouch.new()
	event.pressed = pressed
	event.position = Vector2(900, 360)
	Input.parse_input_event(event)


## To the left of the character, which is in the middle: where it came from.
func _pointer(pressed: bool) -> void:
	var event := InputEventMouseButton.new()
	event.button_index = MOUSE_BUTTON_LEFT
	event.button_mask = MOUSE_BUTTON_MASK_LEFT if pressed else 0
	event.pressed = pressed
	event.position = Vector2(300, 360)
	event.global_position = event.position
	Input.parse_input_event(event)
