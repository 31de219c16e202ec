extends SceneTree
## The base of the economy's tests. It uses a window as a player does, by keyboard and mouse.

const STEP_MAX_MS := 20000

var _exit_code := 0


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


func _press(window: Node, labels: Array[String]) -> void:
	for label in labels:
		(await _find(window, "Button", label)).grab_focus()
		_key(window.get_viewport(), KEY_ENTER)


func _fill(window: Node, values: Dictionary[String, String]) -> void:
	for label in values:
		if label in ["Goods", "Category"]:
			var list: OptionButton = await _find(window, "OptionButton", label)
			var index := range(list.item_count).map(list.get_item_text).find(values[label])
			assert(index > 0, "%s is not offered" % values[label])
			list.get_popup().index_pressed.emit(index)
		else:
			var field: LineEdit = await _find(window, "LineEdit", label)
			field.text = values[label]
			field.text_changed.emit(field.text)


func _key(screen: Viewport, key: Key) -> void:
	for is_down: bool in [true, false]:
		var event := InputEventKey.new()
		event.keycode = key
		event.physical_keycode = key
		event.pressed = is_down
		screen.push_input(event)


# The target is looked up during the drag, because a drop zone shows only then.
func _drag(window: Node, from: String, to: String) -> void:
	var screen := window.get_viewport()
	var start := await _centre_of(window, from)
	_point(screen, start)
	_click(screen, start, true)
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


func _click(screen: Viewport, at: Vector2, is_down: bool) -> void:
	var event := InputEventMouseButton.new()
	event.position = at
	event.button_index = MOUSE_BUTTON_LEFT
	event.pressed = is_down
	screen.push_input(event)
