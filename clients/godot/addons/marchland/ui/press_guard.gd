@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandPressGuard
extends Node
## Drops the presses of buttons that the player cannot have meant. Add it to any control.
##
## These are the second press of a double click or a double Enter, whichever button is there by
## then, and a click on a button that has just moved under the resting pointer.

## Buttons in this group can be pressed at any rate.
const REPEATS := &"marchland_repeats"
## The two taps of a finger can be this far apart.
const _SLOP := 16.0

## For how long presses are dropped. Each dropped press starts the time again.
static var hold_ms := 500

var _held_ms := 0
# Where clicks are held, and whether the accept key is.
var _spot := Vector2.INF
var _holds_key := false
var _pointer := Vector2.INF
var _under_pointer := []
var _has_scrolled := false


func _init() -> void:
	process_mode = PROCESS_MODE_ALWAYS


func _process(_delta: float) -> void:
	_watch_pointer()


func _input(event: InputEvent) -> void:
	var mouse := event as InputEventMouse
	var click := event as InputEventMouseButton
	if mouse != null and mouse.position != _pointer:
		_watch_pointer()
		_pointer = mouse.position
		_under_pointer = _buttons_at(_pointer)
	if event is InputEventPanGesture or (click and click.button_index >= MOUSE_BUTTON_WHEEL_UP):
		_has_scrolled = true
	elif event.is_pressed() and not event.is_echo():
		if click != null:
			_on_click(click)
		elif event is InputEventKey or event is InputEventJoypadButton:
			_on_key(event)


## Starts the time of the last press again. Call it when that press is answered.
func renew() -> void:
	_held_ms = Time.get_ticks_msec()


func _on_click(click: InputEventMouseButton) -> void:
	_watch_pointer()
	# The system's flag also covers a longer double-click time, and a frame that took long.
	var is_second := click.double_click or (_is_holding() and _pointer.distance_to(_spot) <= _SLOP)
	if is_second and _under_pointer:
		get_viewport().set_input_as_handled()
	_spot = _pointer
	_holds_key = false
	renew()


func _on_key(event: InputEvent) -> void:
	var is_accept := event.is_action(&"ui_accept")
	var focused := get_viewport().gui_get_focus_owner() as Button
	if is_accept and _holds_key and _is_holding() and focused != null and _guards(focused):
		get_viewport().set_input_as_handled()
	_holds_key = is_accept
	if is_accept:
		renew()


func _watch_pointer() -> void:
	var now := _buttons_at(_pointer)
	if now != _under_pointer and not _has_scrolled:
		_spot = _pointer
		renew()
	_under_pointer = now
	_has_scrolled = false


func _is_holding() -> bool:
	return Time.get_ticks_msec() - _held_ms < hold_ms


func _guards(button: Button) -> bool:
	return get_parent().is_ancestor_of(button) and not button.is_in_group(REPEATS)


# Lists are rebuilt after each change, so a button is known by its key and text.
func _buttons_at(point: Vector2) -> Array:
	var found := []
	var parent := get_parent() as Control
	if parent.is_visible_in_tree() and point.is_finite():
		_collect(parent, point, false, found)
	return found


# It runs for each frame, so it skips the rows of a list that do not have the point.
func _collect(node: Node, point: Vector2, is_in_list: bool, found: Array) -> void:
	var control := node as Control
	if control != null:
		var box := control.get_global_transform_with_canvas() * Rect2(Vector2.ZERO, control.size)
		is_in_list = is_in_list or control is ScrollContainer
		var is_elsewhere := is_in_list and control is Container and not box.has_point(point)
		if is_elsewhere or not control.is_visible_in_tree():
			return
		var button := control as Button
		if button != null and box.has_point(point) and _guards(button):
			found.append([button.get_meta(&"key", button.get_instance_id()), button.text])
	for child in node.get_children():
		_collect(child, point, is_in_list, found)
