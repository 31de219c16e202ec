@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandQuestion
extends CenterContainer
## Asks before an action that cannot be undone. Add it last to a container that stacks its children.

## Prefer the result of [method ask].
signal answered(is_yes: bool)

const _WIDTH := 210.0
## A longer text scrolls, so that the buttons stay on a small screen.
const _TEXT_HEIGHT_MAX := 200.0
const _COVERED_ALPHA := 0.06

var _text := MarchlandUi.label("", &"Title")
var _scroll := ScrollContainer.new()
var _no := MarchlandUi.button("Cancel", answered.emit.bind(false), "question")
var _yes := MarchlandUi.button("Yes", answered.emit.bind(true), "question")


func _init() -> void:
	mouse_filter = MOUSE_FILTER_STOP
	_text.horizontal_alignment = HORIZONTAL_ALIGNMENT_CENTER
	_text.custom_minimum_size.x = _WIDTH
	_text.size.x = _WIDTH
	_text.resized.connect(_fit, CONNECT_DEFERRED)
	_scroll.horizontal_scroll_mode = ScrollContainer.SCROLL_MODE_DISABLED
	_scroll.add_child(_text)
	var buttons := MarchlandUi.fill(HBoxContainer.new(), [_no, _yes].map(MarchlandUi.wide))
	add_child(MarchlandUi.column([_scroll, buttons]))
	_keep_focus(_no, _yes)
	_keep_focus(_yes, _no)
	hide()


func _notification(what: int) -> void:
	var is_hidden := what == NOTIFICATION_VISIBILITY_CHANGED and not is_visible_in_tree()
	if is_hidden or what == NOTIFICATION_EXIT_TREE:
		cancel()


func _input(event: InputEvent) -> void:
	if is_visible_in_tree() and event.is_action_pressed(&"ui_cancel"):
		accept_event()
		cancel()


## Returns whether the player has pressed [param verb]. Hiding the container answers no.
func ask(text: String, verb: String) -> bool:
	cancel()
	var host := get_parent() as Control
	if not host.is_visible_in_tree():
		return false
	var restore_focus := MarchlandUi.remember_focus(host)
	_text.text = MarchlandUi.plain(text)
	_scroll.scroll_vertical = 0
	_fit()
	_yes.text = verb
	_yes.set_meta(&"key", verb + " question")
	_cover(true)
	_no.grab_focus()
	var is_yes: bool = await answered
	_cover(false)
	restore_focus.call()
	return is_yes


## Answers an open question with no.
func cancel() -> void:
	answered.emit(false)


# The others stay visible, so that they keep their layout and continue to follow the server.
func _cover(is_asking: bool) -> void:
	visible = is_asking
	for other in get_parent().get_children():
		if other is Control and other != self:
			(other as Control).modulate.a = _COVERED_ALPHA if is_asking else 1.0


func _fit() -> void:
	_scroll.custom_minimum_size.y = minf(_text.get_minimum_size().y, _TEXT_HEIGHT_MAX)


func _keep_focus(from: Control, to: Control) -> void:
	from.focus_next = from.get_path_to(to)
	from.focus_previous = from.focus_next
	for side: Side in [SIDE_LEFT, SIDE_TOP, SIDE_RIGHT, SIDE_BOTTOM]:
		from.set_focus_neighbor(side, from.focus_next)
