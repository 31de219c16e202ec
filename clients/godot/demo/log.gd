class_name DemoLog
extends ScrollContainer
## The lines of chat and news. It follows the newest, unless the player has scrolled up.

signal line_pressed(line: FrontierGame.ChatLine)

const LINES_MAX := 100

## How many rows of text show at once.
var rows_max := 5:
	set(value):
		rows_max = value
		_fit()

# The texts, and for each the player's line that it shows, or null.
var _texts: Array[String] = []
var _sources: Array[FrontierGame.ChatLine] = []
var _follows := true

@onready var _lines: Label = %Lines
@onready var _bar := get_v_scroll_bar()


func _ready() -> void:
	_lines.resized.connect(_fit, CONNECT_DEFERRED)
	_lines.gui_input.connect(_on_lines_input)
	_bar.changed.connect(_follow)
	_bar.value_changed.connect(_on_scrolled)


## Adds a line at the end, or before all others if it [param is_earlier].
func add(text: String, source: FrontierGame.ChatLine = null, is_earlier := false) -> void:
	var at := 0 if is_earlier else _texts.size()
	_texts.insert(at, MarchlandUi.plain(text))
	_sources.insert(at, source)
	print(_texts[at])
	if _texts.size() > LINES_MAX:
		_texts.pop_front()
		_sources.pop_front()
	_lines.text = "\n".join(_texts)


func remove(removed: FrontierGame.SocialLineRemoved) -> void:
	var key := [removed.channel, removed.to, removed.number]
	for at in range(_sources.size() - 1, -1, -1):
		var line := _sources[at]
		if line != null and [line.channel, line.to, line.number] == key:
			_texts.remove_at(at)
			_sources.remove_at(at)
	_lines.text = "\n".join(_texts)


func turn_page(by: int) -> void:
	_bar.value += by * _bar.page


func _fit() -> void:
	custom_minimum_size.y = minf(_lines.size.y, rows_max * _lines.get_line_height())


func _follow() -> void:
	if _follows:
		_bar.value = _bar.max_value


func _on_scrolled(value: float) -> void:
	_follows = value + _bar.page >= _bar.max_value - 1.0


func _on_lines_input(event: InputEvent) -> void:
	var click := event as InputEventMouseButton
	if click == null or not click.pressed or click.button_index != MOUSE_BUTTON_LEFT:
		return
	var pressed: FrontierGame.ChatLine = null
	var first_character := 0
	for at in _texts.size():
		if _lines.get_character_bounds(first_character).position.y <= click.position.y:
			pressed = _sources[at]
		first_character += _texts[at].length() + 1
	if pressed != null:
		accept_event()
		line_pressed.emit(pressed)
