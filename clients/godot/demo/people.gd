class_name DemoPeople
extends PanelContainer
## The panel with tabs for friends, the party, the guild and the leaderboard. It knows nothing of
## the game. Its labels show plain text, so players cannot inject markup.

## The panel needs the content of its [member tab].
signal stale
## The player has pressed Escape.
signal dismissed

enum Tab { FRIENDS, PARTY, GUILD, RANKING }

## Buttons that leave less room for the text go below it.
const TEXT_WIDTH_MIN := 110.0

var tab := Tab.FRIENDS
var question: MarchlandQuestion

# During a redraw: the former rows by their texts, and the number of rows so far.
var _spare_rows: Dictionary[Array, Control] = {}
var _row_count := 0

@onready var _tabs: HBoxContainer = %Tabs
@onready var _rows: VBoxContainer = %Rows
@onready var _form: HBoxContainer = %Form
@onready var _field: LineEdit = %Field
@onready var _buttons: HBoxContainer = %Buttons


func _ready() -> void:
	var group := ButtonGroup.new()
	for key: String in Tab:
		var button := MarchlandUi.button(key.capitalize(), _open_tab.bind(Tab[key]), "tab")
		button.toggle_mode = true
		button.button_group = group
		button.button_pressed = Tab[key] == tab
		_tabs.add_child(MarchlandUi.wide(button))
	question = MarchlandQuestion.new()
	add_child(question)
	visibility_changed.connect(_on_visibility_changed)
	_field.text_submitted.connect(_on_submitted)


func _unhandled_key_input(event: InputEvent) -> void:
	if visible and event.is_action_pressed(&"ui_cancel"):
		accept_event()
		dismissed.emit()


## Shows only the rows that a function adds. It must call [method begin] first.
func redraw(draw_rows: Callable) -> void:
	MarchlandUi.redraw(self, _replace_rows.bind(draw_rows))


## Offers a field with these buttons. Each gets the field's text, and returns whether to clear it.
func begin(hint := "", buttons: Dictionary[String, Callable] = {}) -> void:
	MarchlandUi.fill(_buttons, [])
	_form.visible = not buttons.is_empty()
	_field.placeholder_text = hint
	for label in buttons:
		_buttons.add_child(MarchlandUi.button(label, _submit.bind(buttons[label])))


func add_row(text: String, note := "", buttons: Dictionary[String, Callable] = {}) -> void:
	var look := [text, note, buttons.keys()]
	var row: Control = _spare_rows.get(look)
	if not _spare_rows.erase(look):
		row = _make_row(text, note, buttons.keys())
		row.set_meta(&"look", look)
		_rows.add_child(row)
	row.set_meta(&"buttons", buttons)
	_rows.move_child(row, _row_count)
	_row_count += 1


# Equal rows are kept, because building a hundred of them would stall the game.
func _replace_rows(draw_rows: Callable) -> void:
	for row in _rows.get_children():
		_spare_rows[row.get_meta(&"look")] = row
	_row_count = 0
	draw_rows.call()
	_spare_rows.clear()
	for row: Node in _rows.get_children().slice(_row_count):
		_rows.remove_child(row)
		row.queue_free()


func _make_row(text: String, note: String, labels: Array) -> Control:
	var lines := MarchlandUi.column()
	lines.custom_minimum_size.x = TEXT_WIDTH_MIN
	lines.add_theme_constant_override(&"separation", 0)
	if text:
		lines.add_child(MarchlandUi.label(MarchlandUi.plain(text), &""))
	if note:
		lines.add_child(MarchlandUi.label(MarchlandUi.plain(note)))
	var actions := HBoxContainer.new()
	var row := MarchlandUi.line([lines, actions])
	for label: String in labels:
		var button := MarchlandUi.button(label, _press.bind(row, label), text)
		button.size_flags_vertical = SIZE_SHRINK_CENTER
		actions.add_child(button)
	return row


func _press(row: Control, label: String) -> void:
	var action: Callable = row.get_meta(&"buttons")[label]
	await action.call()


func _open_tab(opened: Tab) -> void:
	tab = opened
	# Until the reply, the other tab's buttons would pass for this one's.
	redraw(begin)
	stale.emit()


func _submit(press: Callable) -> void:
	var typed := _field.text
	if await press.call(typed.strip_edges()) and _field.text == typed:
		_field.clear()


func _on_visibility_changed() -> void:
	if is_visible_in_tree():
		var button: Button = _tabs.get_child(tab)
		button.grab_focus()
		stale.emit()


func _on_submitted(_text: String) -> void:
	var first: Button = _buttons.get_child(0)
	first.pressed.emit()
