class_name Hud
extends CanvasLayer
## The tools, the player's goods, and those of an open chest.

## The player wants to put an item into the open chest.
signal put(item: String)
## The player wants to take an item out of it.
signal taken(item: String)

const HELP := "WASD walks. Click to use a tool. Right-click to open a chest."
const MESSAGE_SECONDS := 3.0
const ICON_SCALE := 2

## The id of the chosen plan. Empty for the pickaxe.
var plan := ""

var _items := _load_all("res://shared/items")
var _tools := ButtonGroup.new()
var _fading: Tween

@onready var _status: Label = %Status
@onready var _chest: Control = %Chest


func _ready() -> void:
	_status.text = HELP
	_add_tool("", "Dig", preload("res://shared/icons/pickaxe.png")).button_pressed = true
	var plans := _load_all("res://shared/plans")
	for id in plans:
		var each: Plan = plans[id]
		var button := _add_tool(id, each.name, each.icon)
		for item in each.cost:
			button.tooltip_text += "%d %s " % [each.cost[item], item]


## Shows a message for a moment.
func say(text: String, stays := false) -> void:
	_status.text = text
	if _fading:
		_fading.kill()
	if not stays:
		_fading = create_tween()
		_fading.tween_callback(_status.set_text.bind(HELP)).set_delay(MESSAGE_SECONDS)


func show_bag(amounts: Dictionary[String, int]) -> void:
	_list(%Bag, "Bag", amounts, put)


func show_chest(amounts: Dictionary[String, int]) -> void:
	_list(_chest, "Chest: click an item to move it", amounts, taken)
	_chest.show()


func hide_chest() -> void:
	_chest.hide()


func _list(box: Node, title: String, amounts: Dictionary[String, int], clicked: Signal) -> void:
	for child in box.get_children():
		child.queue_free()
	var label := Label.new()
	label.text = title
	box.add_child(label)
	for id in amounts:
		var item: Item = _items.get(id, Item.new())
		var button := _add_button(box, "%d %s" % [amounts[id], item.name], item.icon)
		button.size_flags_horizontal = Control.SIZE_SHRINK_BEGIN
		button.custom_minimum_size.x = 140
		button.pressed.connect(func() -> void: clicked.emit(id))


func _add_tool(id: String, title: String, icon: Texture2D) -> Button:
	var number := _tools.get_buttons().size() + 1
	var button := _add_button(%Tools, "%d  %s" % [number, title], icon)
	button.toggle_mode = true
	button.button_group = _tools
	button.pressed.connect(func() -> void: plan = id)
	if number <= 9:
		var key := InputEventKey.new()
		key.physical_keycode = (KEY_0 + number) as Key
		button.shortcut = Shortcut.new()
		button.shortcut.events = [key]
		button.shortcut_in_tooltip = false
	return button


func _add_button(box: Node, text: String, icon: Texture2D) -> Button:
	var button := Button.new()
	button.text = text
	button.alignment = HORIZONTAL_ALIGNMENT_LEFT
	button.focus_mode = Control.FOCUS_NONE
	if icon:
		var large := ImageTexture.create_from_image(icon.get_image())
		large.set_size_override(icon.get_size() * ICON_SCALE)
		button.icon = large
	box.add_child(button)
	return button


## The resources in a folder, by their ids.
static func _load_all(folder: String) -> Dictionary[String, Resource]:
	var all: Dictionary[String, Resource] = {}
	for file in ResourceLoader.list_directory(folder):
		if file.get_extension() == "tres":
			all[file.get_basename()] = load(folder.path_join(file))
	return all
