extends "panel_suite.gd"
## The base of the tests of panels with scripted replies.

var _client: ScriptedClient
# It also makes the messages.
var _goods: MarchlandGoods


# Runs each part in a new session, and prints the result.
func _run(suite: String, parts: Array[Callable]) -> void:
	for part in parts:
		await _begin()
		await part.call()
	print("%s: %s" % [suite, "failed" if _exit_code else "ok"])


func _begin() -> void:
	MarchlandPressGuard.hold_ms = 0
	_client.session_ended.emit(MarchlandCode.GOODBYE, "")
	await process_frame
	_client.answers.clear()
	_client.calls.clear()
	_prepare()


# Sets up what all parts of a suite need in their session.
func _prepare() -> void:
	pass


func _answer(route: String, type := "Empty", fields := {}) -> Object:
	_client.answers[route] = _make(type, fields)
	return _client.answers[route]


# Unlike `MarchlandGoods.make`, it takes untyped arrays.
func _make(type: String, fields := {}) -> Object:
	var message := _goods.make(type)
	for field: String in fields:
		if fields[field] is Array:
			message[field].assign(fields[field])
		else:
			message[field] = fields[field]
			message.set("has_" + field, true)
	return message


func _expect_request(route: String, type: String, fields: Dictionary) -> void:
	_expect(_client.requests.get(route), _make(type, fields).encode())


func _expect_calls(route: String, count: int) -> void:
	_expect([route, _client.calls.count(route)], [route, count])


# The button asks. Enter and Escape refuse and return the focus, and only the verb calls the route.
func _asks(window: Node, button: String, question: String, route: String) -> void:
	for keys: Array in [[KEY_ENTER], [KEY_ESCAPE], [KEY_TAB, KEY_ENTER]]:
		_expect_calls(route, 0)
		await _frames()
		await _press(window, [button])
		await _sees(window, question)
		for key: Key in keys:
			_key(window.get_viewport(), key)
		if keys.size() == 1:
			_expect(_focused(window), button)
	_expect_calls(route, 1)


# Holds a button down with the mouse or with Space, while `redraw` rebuilds its panel.
func _press_across(window: Node, button: String, redraw: Callable, key := KEY_NONE) -> void:
	var screen := window.get_viewport()
	await _frames()
	var at := await _centre_of(window, button)
	_point(screen, at)
	(await _find(window, "Button", button)).grab_focus()
	for is_down: bool in [true, false]:
		if key == KEY_NONE:
			_click(screen, at, is_down)
		else:
			_move_key(screen, key, is_down)
		if is_down:
			redraw.call()
		await _frames()


# Delivers a hundred events while `route` has no reply.
func _flood(type: String, event: Object, route: String) -> void:
	await _frames()
	_client.calls.clear()
	_client.delayed.append(route)
	for each in 100:
		_client.push(type, event)
	_client.delayed.clear()
	await _frames()


func _take(window: Node, name: String) -> void:
	if OS.get_cmdline_user_args():
		await _frames()
		RenderingServer.force_draw()
		var path := OS.get_cmdline_user_args()[0].path_join(name + ".png")
		window.get_viewport().get_texture().get_image().save_png(path)


func _item(asset: String, id: int) -> FrontierGame.Lot:
	return _make("Lot", {"asset": asset, "count": 1, "item": id})


func _lots(asset: String, count: int) -> Array:
	return _goods.list_of([_make("Lot", {"asset": asset, "count": count})])


func _trade(takes: String, cost: int, gives: String, gain: int, more: Dictionary) -> Dictionary:
	return more.merged({"takes": _lots(takes, cost), "gives": _lots(gives, gain)})
