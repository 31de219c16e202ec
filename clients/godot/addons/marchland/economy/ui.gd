@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandUi
extends RefCounted
## Creates the controls of the economy's panels. None of them reads BBCode.

## Large enough for a finger.
const TARGET := Vector2(44, 44)


## Replaces the children. Entries that are [code]null[/code] are left out.
static func fill(parent: Control, children: Array) -> Control:
	for child in parent.get_children():
		parent.remove_child(child)
		child.queue_free()
	for child: Control in children:
		if child != null:
			parent.add_child(child)
	return parent


static func column(children := []) -> Control:
	return wide(fill(VBoxContainer.new(), children))


## It wraps in a narrow window.
static func line(children := []) -> Control:
	return fill(HFlowContainer.new(), children)


static func wide(control: Control) -> Control:
	control.size_flags_horizontal = Control.SIZE_EXPAND_FILL
	return control


static func label(text: Variant, style := &"Small") -> Label:
	var made: Label = wide(Label.new())
	made.text = text
	made.theme_type_variation = style
	made.autowrap_mode = TextServer.AUTOWRAP_WORD_SMART
	return made


## After a redraw, the focus returns to the button with the same text and [param key].
static func button(text: String, action: Callable, key: Variant = "", style := &"") -> Button:
	var made := Button.new()
	made.text = text
	made.theme_type_variation = style
	made.custom_minimum_size = TARGET
	made.size_flags_vertical = Control.SIZE_SHRINK_END
	made.set_meta(&"key", "%s %s" % [text, key])
	made.pressed.connect(action)
	return made


## One button for each name. [param choose] gets the name, and the first starts pressed.
static func tabs(names: Array, choose: Callable) -> Control:
	var bar := line()
	var group := ButtonGroup.new()
	for name: String in names:
		var tab := button(name, choose.bind(name), "tab")
		tab.toggle_mode = true
		tab.button_group = group
		tab.button_pressed = name == names[0]
		bar.add_child(tab)
	return bar


static func labelled(text: String, field: Control) -> Control:
	field.name = text
	field.custom_minimum_size = Vector2(116, TARGET.y)
	var box := column([label(text, &"Hint"), field])
	box.add_theme_constant_override(&"separation", 0)
	box.size_flags_horizontal = field.size_flags_horizontal
	return box


## A field for digits only.
static func number(text := "1") -> LineEdit:
	var field := LineEdit.new()
	field.text = text
	field.max_length = 15
	field.select_all_on_focus = true
	field.virtual_keyboard_type = LineEdit.KEYBOARD_TYPE_NUMBER
	field.text_changed.connect(_keep_digits.bind(field))
	return field


static func _keep_digits(typed: String, field: LineEdit) -> void:
	var caret := field.caret_column
	field.text = RegEx.create_from_string("\\D").sub(typed, "", true)
	field.caret_column = caret
