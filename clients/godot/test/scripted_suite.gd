extends "panel_suite.gd"
## The base of the tests of panels with scripted replies.

var _client: ScriptedClient
# It also makes the messages.
var _goods: MarchlandGoods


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
