extends SceneTree
## The base of the panels' tests. It uses a window as a player does, by keyboard and mouse.

const STEP_MAX_MS := 20000
## As the guard's time, it makes any two presses a double press, however slow the machine is.
const FOREVER_MS := 1 << 40

var _exit_code := 0


func _init() -> void:
	# A test presses faster than any player.
	MarchlandPressGuard.hold_ms = 0


# A screen of its own gives the window its own focus and pointer, and no theme.
func _screen_with(window: Control) -> SubViewport:
	var screen := SubViewport.new()
	screen.size = MarchlandEconomy.SIZE
	screen.render_target_update_mode = SubViewport.UPDATE_ALWAYS
	screen.gui_embed_subwindows = true
	screen.add_child(window)
	screen.ready.connect(screen.notify_mouse_entered)
	return screen


func _expect(found: Variant, expected: Variant) -> void:
	if found != expected:
		printerr("FAILED: found %s, expected %s" % [found, expected])
		_exit_code = 1


# Waits for a usable control whose text, tooltip, name or key matches. The type "Control" also
# finds disabled ones, such as an empty slot.
func _find(within: Node, type: String, pattern: String) -> Control:
	var end_ms := Time.get_ticks_msec() + STEP_MAX_MS
	while true:
		await process_frame
		for node: Control in within.find_children("*", type, true, false):
			var names := [node.get("text"), node.tooltip_text, node.name, node.get_meta(&"key", "")]
			var matches := names.any(func(name: Variant) -> bool: return str(name).match(pattern))
			var is_usable: bool = type == "Control" or not node.get("disabled")
			if matches and node.is_visible_in_tree() and is_usable:
				return node
		if Time.get_ticks_msec() > end_ms:
			printerr("FAILED: the window does not show ", pattern)
			quit(1)
	return null


func _sees(window: Node, text: String) -> void:
	await _find(window, "Label", text)


func _shown(window: Node, pattern: String) -> bool:
	var labels := window.find_children("*", "Label", true, false)
	return labels.any(
		func(it: Label) -> bool: return it.is_visible_in_tree() and it.text.match(pattern)
	)


# Of hidden controls too.
func _texts(window: Node) -> Array:
	var controls := window.find_children("*", "Control", true, false)
	return controls.map(func(control: Control) -> String: return str(control.get("text")))


func _focused(window: Node) -> String:
	var control := window.get_viewport().gui_get_focus_owner()
	return control.get_meta(&"key", control.name) if control else ""


# Enough for a redraw and its layout.
func _frames() -> void:
	for frame in 4:
		await process_frame


func _press(window: Node, labels: Array[String]) -> void:
	for label in labels:
		(await _find(window, "Button", label)).grab_focus()
		_key(window.get_viewport(), KEY_ENTER)


func _fill(window: Node, values: Dictionary[String, String]) -> void:
	for label in values:
		if label in ["Goods", "Category"]:
			var list: OptionButton = await _find(window, "OptionButton", label)
			var matches := func(text: String) -> bool: return text.match(values[label])
			var index := range(list.item_count).map(list.get_item_text).find_custom(matches)
			assert(index > 0, "%s is not offered" % values[label])
			list.get_popup().index_pressed.emit(index)
		else:
			var field: LineEdit = await _find(window, "LineEdit", label)
			field.text = values[label]
			field.text_changed.emit(field.text)


# Replaces a field's text key by key.
func _type(window: Node, name: String, text: String) -> LineEdit:
	var field: LineEdit = await _find(window, "LineEdit", name)
	field.grab_focus()
	field.edit()
	field.select_all()
	_key(window.get_viewport(), KEY_BACKSPACE)
	for letter in text:
		_key(window.get_viewport(), KEY_NONE, letter.unicode_at(0))
	return field


func _key(screen: Viewport, key: Key, unicode := 0) -> void:
	for is_down: bool in [true, false]:
		_move_key(screen, key, is_down, unicode)


func _move_key(screen: Viewport, key: Key, is_down: bool, unicode := 0) -> void:
	var event := InputEventKey.new()
	event.keycode = key
	event.physical_keycode = key
	event.unicode = unicode
	event.pressed = is_down
	screen.push_input(event)


# The target is looked up during the drag, because a drop zone shows only then.
func _drag(window: Node, from: String, to: String, after_press := Callable()) -> void:
	var screen := window.get_viewport()
	var start := await _centre_of(window, from)
	_point(screen, start)
	_click(screen, start, true)
	if after_press:
		await after_press.call()
	_point(screen, start + Vector2(12, 0), Vector2(12, 0))
	_expect(screen.gui_is_dragging(), true)
	var end := await _centre_of(window, to)
	_point(screen, end, end - start)
	_click(screen, end, false)


func _centre_of(window: Node, pattern: String) -> Vector2:
	return (await _find(window, "Control", pattern)).get_global_rect().get_center()


func _point(screen: Viewport, at: Vector2, dragged := Vector2.ZERO) -> void:
	var event := InputEventMouseMotion.new()
	event.position = at
	event.relative = dragged
	event.button_mask = MOUSE_BUTTON_MASK_LEFT if dragged else 0
	screen.push_input(event)


# The first click of a double click. Returns its place.
func _click_once(window: Node, pattern: String) -> Vector2:
	await _find(window, "Button", pattern)
	await _frames()
	var at := await _centre_of(window, pattern)
	_tap(window.get_viewport(), at)
	MarchlandPressGuard.hold_ms = FOREVER_MS
	return at


func _tap(screen: Viewport, at: Vector2, is_double := false) -> void:
	_point(screen, at)
	_click(screen, at, true, is_double)
	_click(screen, at, false)


func _click(screen: Viewport, at: Vector2, is_down: bool, is_double := false) -> void:
	var event := InputEventMouseButton.new()
	event.double_click = is_double
	event.position = at
	event.button_index = MOUSE_BUTTON_LEFT
	event.pressed = is_down
	screen.push_input(event)
