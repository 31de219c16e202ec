class_name DemoHud
extends Control
## What a player has, hears and can do.

signal gather_pressed
signal pick_up_pressed
signal drop_pressed(item: Frontier.Item)
signal said(text: String)

const LINES_MAX := 6
const NOTICE_S := 2.5

@onready var _items: VBoxContainer = %Items
@onready var _empty: Label = %Empty
@onready var _lines: Label = %Lines
@onready var _say: LineEdit = %Say
@onready var _notice: Label = %Notice
@onready var _banner: PanelContainer = %Banner
@onready var _banner_text: Label = %BannerText


func _ready() -> void:
	var gather: Button = %Gather
	gather.pressed.connect(gather_pressed.emit)
	var pick_up: Button = %PickUp
	pick_up.pressed.connect(pick_up_pressed.emit)
	_say.text_submitted.connect(_on_said)


## Shows the inventory. A press on an item lays it down.
func show_items(items: Array[Frontier.Item]) -> void:
	for child in _items.get_children():
		child.queue_free()
	_empty.visible = items.is_empty()
	for item in items:
		var button := Button.new()
		button.text = DemoOre.name_of(item.kind)
		button.tooltip_text = "Lay it down"
		button.focus_mode = Control.FOCUS_NONE
		button.add_theme_color_override(&"font_color", DemoOre.colour_of(item.kind).lightened(0.3))
		button.pressed.connect(drop_pressed.emit.bind(item))
		_items.add_child(button)


func add_line(line: String) -> void:
	print(line)
	var lines := _lines.text.split("\n", false)
	lines.append(line)
	_lines.text = "\n".join(lines.slice(-LINES_MAX))


## Says something for a moment.
func notice(text: String) -> void:
	_notice.text = text
	await get_tree().create_timer(NOTICE_S).timeout
	if _notice.text == text:
		_notice.text = ""


## Says something for as long as it holds; nothing ends it.
func banner(text: String) -> void:
	_banner_text.text = text
	_banner.visible = not text.is_empty()
	if _banner.visible:
		print(text)


func start_speaking() -> void:
	_say.grab_focus()


func _on_said(text: String) -> void:
	_say.clear()
	_say.release_focus()
	if not text.strip_edges().is_empty():
		said.emit(text.strip_edges())
