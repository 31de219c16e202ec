class_name DemoPeople
extends PanelContainer
## The panel with tabs for friends, the party, the guild and the leaderboard. It knows nothing of
## the game. Its labels show plain text, so players cannot inject markup.

## The panel needs the content of its [member tab].
signal stale

enum Tab { FRIENDS, PARTY, GUILD, RANKING }

const BUTTON_SIZE := Vector2(0, 44)

var tab := Tab.FRIENDS:
	set(value):
		tab = value
		stale.emit()

@onready var _rows: VBoxContainer = %Rows
@onready var _form: HBoxContainer = %Form
@onready var _field: LineEdit = %Field
@onready var _buttons: HBoxContainer = %Buttons


func _ready() -> void:
	var tabs: HBoxContainer = %Tabs
	var group := ButtonGroup.new()
	for key: String in Tab:
		var button := _add_button(tabs, key.capitalize(), func() -> void: tab = Tab[key])
		button.size_flags_horizontal = SIZE_EXPAND_FILL
		button.toggle_mode = true
		button.button_group = group
		button.button_pressed = Tab[key] == tab
	visibility_changed.connect(stale.emit)
	_field.text_submitted.connect(_on_submitted)


## Removes all rows, and offers a field with these buttons. Each gets the field's text.
func begin(hint := "", buttons: Dictionary[String, Callable] = {}) -> void:
	for child: Node in _rows.get_children() + _buttons.get_children():
		child.get_parent().remove_child(child)
		child.queue_free()
	_form.visible = not buttons.is_empty()
	_field.placeholder_text = hint
	for label in buttons:
		_add_button(_buttons, label, _submit.bind(buttons[label]))


func add_row(text: String, note := "", buttons: Dictionary[String, Callable] = {}) -> void:
	var row := HBoxContainer.new()
	var lines := VBoxContainer.new()
	lines.size_flags_horizontal = SIZE_EXPAND_FILL
	lines.add_theme_constant_override(&"separation", 0)
	row.add_child(lines)
	for line: Array in [[text, &""], [note, &"Small"]]:
		var label := Label.new()
		label.text = line[0]
		label.theme_type_variation = line[1]
		label.autowrap_mode = TextServer.AUTOWRAP_WORD_SMART
		label.visible = not label.text.is_empty()
		lines.add_child(label)
	for label in buttons:
		_add_button(row, label, buttons[label])
	_rows.add_child(row)


func _add_button(parent: Control, label: String, press: Callable) -> Button:
	var button := Button.new()
	button.text = label
	button.custom_minimum_size = BUTTON_SIZE
	button.size_flags_vertical = SIZE_SHRINK_CENTER
	button.focus_mode = FOCUS_NONE
	button.pressed.connect(press)
	parent.add_child(button)
	return button


func _submit(press: Callable) -> void:
	var typed := _field.text.strip_edges()
	_field.clear()
	_field.release_focus()
	press.call(typed)


func _on_submitted(_text: String) -> void:
	var first: Button = _buttons.get_child(0)
	first.pressed.emit()
