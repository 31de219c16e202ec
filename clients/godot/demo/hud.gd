class_name DemoHud
extends Control
## The bag, the chat, the buttons and the messages, arranged for the size of the window.

signal gather_pressed
signal pick_up_pressed
signal drop_pressed(item: Frontier.Item)
signal said(text: String)
signal line_pressed(line: FrontierGame.ChatLine)

const LINES_MAX := 5
const LINES_ON_PHONES := 2
const NOTICE_S := 2.5
## A window that is narrower or lower than this gets a phone's layout.
const ROOMY := Vector2(640, 480)
## The room that the panels in the upper corners need.
const CORNER := Vector2(245, 300)
const PEOPLE_SIZE := Vector2(380, 340)

var _servers: DemoServers
# The log's texts, and for each the player's line that it shows, or null.
var _texts: Array[String] = []
var _sources: Array[FrontierGame.ChatLine] = []

@onready var people: DemoPeople = %People
@onready var _people_toggle: Button = %PeopleToggle
@onready var _items: GridContainer = %Items
@onready var _lines: Label = %Lines
@onready var _say: LineEdit = %Say
@onready var _notice: Label = %Notice
@onready var _banner: PanelContainer = %Banner
@onready var _banner_text: Label = %BannerText
@onready var _borders: Button = %Borders
@onready var _region: Label = %Region
@onready var _notice_timer: Timer = $NoticeTimer
@onready var _banner_timer: Timer = $BannerTimer


func _ready() -> void:
	var gather: Button = %Gather
	gather.pressed.connect(gather_pressed.emit)
	var pick_up: Button = %PickUp
	pick_up.pressed.connect(pick_up_pressed.emit)
	for layer: Control in [%Regions, %Legend]:
		_borders.toggled.connect(layer.set_visible)
	_people_toggle.toggled.connect(_on_people_toggled)
	_say.text_submitted.connect(_on_said)
	_notice_timer.timeout.connect(_notice.hide)
	_banner_timer.timeout.connect(_banner.hide)
	_lines.resized.connect(_arrange, CONNECT_DEFERRED)
	_lines.gui_input.connect(_on_lines_input)
	resized.connect(_arrange)
	_arrange()


func _process(_delta: float) -> void:
	if _servers != null and _borders.button_pressed:
		var own := _servers.client.world.region
		var region: DemoSurvey.Region = _servers.latest.regions.get(own)
		_region.text = "Region %d" % own if region == null else region.caption()


## Gives a wrapping label its text, and only as much width as that needs.
static func fit(label: Label, text: String, width_max: float) -> void:
	var height := label.get_theme_font_size(&"font_size")
	var line := label.get_theme_font(&"font").get_string_size(
		text, HORIZONTAL_ALIGNMENT_LEFT, -1, height
	)
	label.text = text
	label.custom_minimum_size.x = minf(line.x + 4.0, width_max)


func show_regions_of(servers: DemoServers) -> void:
	_servers = servers
	for layer: DemoRegions in [%Regions, %Overview]:
		layer.servers = servers


func toggle_borders() -> void:
	_borders.button_pressed = not _borders.disabled and not _borders.button_pressed


## An instance is not on the map of regions, so it has no borders to show.
func offer_borders(is_offered: bool) -> void:
	_borders.disabled = not is_offered
	_borders.button_pressed = _borders.button_pressed and is_offered


## Shows or hides the button that opens [member people].
func offer_people(is_offered: bool) -> void:
	_people_toggle.visible = is_offered
	_people_toggle.button_pressed = _people_toggle.button_pressed and is_offered


func toggle_people() -> void:
	_people_toggle.button_pressed = _people_toggle.visible and not _people_toggle.button_pressed


## Shows one button for each kind of item. A press drops one item.
func show_items(items: Array[Frontier.Item]) -> void:
	for child in _items.get_children():
		_items.remove_child(child)
		child.queue_free()
	for kind in DemoOre.NAMES.size():
		var stack := items.filter(
			func(item: Frontier.Item) -> bool:
				return DemoOre.name_of(item.kind) == DemoOre.NAMES[kind]
		)
		if not stack.is_empty():
			_items.add_child(_stack_button(kind, stack))
	var total: Label = %Total
	total.text = str(items.size())
	var empty: Label = %Empty
	empty.visible = items.is_empty()
	_items.visible = not items.is_empty()


func add_line(line: String, source: FrontierGame.ChatLine = null) -> void:
	print(line)
	_texts.append(line)
	_sources.append(source)
	if _texts.size() > LINES_MAX:
		_texts.pop_front()
		_sources.pop_front()
	_lines.text = "\n".join(_texts)


func remove_line(removed: FrontierGame.SocialLineRemoved) -> void:
	var key := [removed.channel, removed.to, removed.number]
	for at in range(_sources.size() - 1, -1, -1):
		var line := _sources[at]
		if line != null and [line.channel, line.to, line.number] == key:
			_texts.remove_at(at)
			_sources.remove_at(at)
	_lines.text = "\n".join(_texts)


## Shows the result of an action for a moment.
func notice(text: String) -> void:
	_notice.text = text.left(1).to_upper() + text.substr(1)
	_notice.show()
	_notice_timer.start(NOTICE_S)


## Shows the state of the connection: for some seconds, or else until the next call.
func banner(text: String, seconds := 0.0) -> void:
	fit(_banner_text, text, _banner_width())
	_banner.visible = not text.is_empty()
	_banner_timer.stop()
	if seconds > 0.0:
		_banner_timer.start(seconds)
	if _banner.visible:
		print(text)


## [param start] is the start of a line, for the player to complete.
func start_speaking(start := "") -> void:
	_say.grab_focus()
	if start:
		_say.text = start
		_say.caret_column = start.length()


func _stack_button(kind: int, stack: Array) -> Button:
	var button: Button = preload("stack.tscn").instantiate()
	button.icon = DemoSprites.texture("item", kind)
	button.tooltip_text = "%s: drop one" % DemoOre.NAMES[kind]
	var count: Label = button.get_node("Count")
	count.text = str(stack.size())
	button.pressed.connect(_drop_from.bind(stack))
	return button


# Each of several quick presses drops another item.
func _drop_from(stack: Array) -> void:
	if not stack.is_empty():
		drop_pressed.emit(stack.pop_back())


func _arrange() -> void:
	var is_narrow := size.x < ROOMY.x
	var is_phone := is_narrow or size.y < ROOMY.y
	var bottom: BoxContainer = %Bottom
	bottom.vertical = is_narrow
	var chat: Control = %Chat
	chat.custom_minimum_size.x = 0.0 if is_narrow else 340.0
	var buttons: Control = %Buttons
	buttons.size_flags_horizontal = SIZE_FILL if is_narrow else SIZE_EXPAND | SIZE_SHRINK_END
	var messages: Control = %Messages
	messages.offset_top = CORNER.y if is_narrow else 10.0
	_items.columns = 3 if is_narrow else 4
	var clip: Control = %Clip
	var lines_max := LINES_ON_PHONES if is_phone else LINES_MAX
	clip.custom_minimum_size.y = minf(_lines.size.y, lines_max * _lines.get_line_height())
	fit(_banner_text, _banner_text.text, _banner_width())
	var top := 120.0 if is_narrow else 10.0
	people.size = PEOPLE_SIZE.min(size - Vector2(20.0, top + 64.0))
	people.position = Vector2(size.x - people.size.x - 10.0, top)
	var keyed := [%Gather, %PickUp, %Strike, %Door, %Borders, _people_toggle, %EconomyToggle]
	for button: Button in keyed:
		var key := "" if is_phone else "  [%s]" % button.get_meta(&"key")
		button.text = button.text.get_slice("  ", 0) + key


func _banner_width() -> float:
	return size.x - (44.0 if size.x < ROOMY.x else 2.0 * CORNER.x)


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


func _on_said(text: String) -> void:
	_say.clear()
	_say.release_focus()
	if not text.strip_edges().is_empty():
		said.emit(text.strip_edges())


func _on_people_toggled(is_open: bool) -> void:
	var bag: Control = %Inventory
	bag.visible = not is_open
	people.visible = is_open
