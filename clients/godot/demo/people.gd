class_name DemoPeople
extends PanelContainer
## The panel with tabs for friends, the party, the guild and the leaderboard. It knows nothing of
## the game. Its labels show plain text, so players cannot inject markup.

## The panel needs the content of its [member tab].
signal stale
## The player has pressed Escape.
signal dismissed

enum Tab { FRIENDS, PARTY, GUILD, RANKING }

var tab := Tab.FRIENDS
var question: MarchlandQuestion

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


## Runs a function that calls [method begin] and [method add_row], and keeps the keyboard's focus.
func redraw(draw_rows: Callable) -> void:
	var restore_focus := MarchlandUi.remember_focus(self)
	draw_rows.call()
	restore_focus.call()


## Removes all rows, and offers a field with these buttons. Each gets the field's text, and returns
## whether to clear it.
func begin(hint := "", buttons: Dictionary[String, Callable] = {}) -> void:
	MarchlandUi.fill(_rows, [])
	MarchlandUi.fill(_buttons, [])
	_form.visible = not buttons.is_empty()
	_field.placeholder_text = hint
	for label in buttons:
		_buttons.add_child(MarchlandUi.button(label, _submit.bind(buttons[label])))


func add_row(text: String, note := "", buttons: Dictionary[String, Callable] = {}) -> void:
	var lines := MarchlandUi.column()
	lines.add_theme_constant_override(&"separation", 0)
	if text:
		lines.add_child(MarchlandUi.label(MarchlandUi.plain(text), &""))
	if note:
		lines.add_child(MarchlandUi.label(MarchlandUi.plain(note)))
	var row := MarchlandUi.fill(HBoxContainer.new(), [lines])
	for label in buttons:
		var button := MarchlandUi.button(label, buttons[label], text)
		button.size_flags_vertical = SIZE_SHRINK_CENTER
		row.add_child(button)
	_rows.add_child(row)


func _open_tab(opened: Tab) -> void:
	tab = opened
	# Until the reply, the other tab's buttons would pass for this one's.
	begin()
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
