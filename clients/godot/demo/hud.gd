class_name DemoHud
extends Control
## The bag, the chat, the buttons and the messages, arranged for the size of the window.
##
## It lasts for one session, as do its children, so the next player sees nothing of this one.

signal gather_pressed
signal pick_up_pressed
signal drop_pressed(item: Frontier.Item)
signal said(text: String)

const ROWS := 5
const ROWS_ON_PHONES := 2
const NOTICE_S := 2.5
## A window that is narrower or lower than this gets a phone's layout.
const ROOMY := Vector2(640, 480)
## The room that the panels in the upper corners need.
const CORNER := Vector2(245, 300)
const PEOPLE_SIZE := Vector2(380, 340)

var _servers: DemoServers
var _drop_question: MarchlandQuestion

@onready var people: DemoPeople = %People
@onready var lines: DemoLog = %Clip
@onready var _people_toggle: Button = %PeopleToggle
@onready var _items: GridContainer = %Items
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
	people.dismissed.connect(toggle_people)
	_say.text_submitted.connect(_on_said)
	_say.editing_toggled.connect(_on_editing_toggled)
	_say.gui_input.connect(_on_say_input)
	_notice_timer.timeout.connect(_notice.hide)
	_banner_timer.timeout.connect(_banner.hide)
	_drop_question = MarchlandQuestion.new()
	%Inventory.add_child(_drop_question)
	add_child(MarchlandPressGuard.new())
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


## Shows the button that opens [member people].
func offer_people() -> void:
	_people_toggle.show()


func toggle_people() -> void:
	_people_toggle.button_pressed = _people_toggle.visible and not _people_toggle.button_pressed


## Shows one button for each kind of item. A press offers to drop one item.
func show_items(items: Array[Frontier.Item]) -> void:
	MarchlandUi.redraw(_items, _draw_items.bind(items))


func focus_items() -> void:
	if _items.is_visible_in_tree():
		var first: Button = _items.get_child(0)
		first.grab_focus()


func add_line(line: String) -> void:
	lines.add(line)


## Shows a refusal, or else logs [param success]. Returns whether the action was applied.
func check(reply: MarchlandReply, success := "") -> bool:
	if not reply.is_ok():
		notice(MarchlandUi.refusal(reply))
	elif success:
		add_line(success)
	return reply.is_ok()


## Shows the result of an action for a moment.
func notice(text: String) -> void:
	_notice.text = MarchlandUi.sentence(text)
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


## Returns a refused line to its field, unless the player has begun another.
func keep_draft(text: String) -> void:
	if _say.text.is_empty():
		_say.text = text
		_say.caret_column = text.length()


## Gives a control a text that names its key, if the window is large enough for a keyboard.
func caption(control: Control, text: String) -> void:
	var key := "" if _is_phone() else "  [%s]" % control.get_meta(&"key")
	control.set(&"text", text + key)


func _draw_items(items: Array[Frontier.Item]) -> void:
	MarchlandUi.fill(_items, [])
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


func _stack_button(kind: int, stack: Array) -> Button:
	var button: Button = preload("stack.tscn").instantiate()
	button.icon = DemoSprites.texture("item", kind)
	button.tooltip_text = "%s: drop one" % DemoOre.NAMES[kind]
	var count: Label = button.get_node("Count")
	count.text = str(stack.size())
	button.set_meta(&"key", DemoOre.NAMES[kind])
	button.pressed.connect(_offer_to_drop.bind(stack.back()))
	return button


func _offer_to_drop(item: Frontier.Item) -> void:
	# The keys return to the game afterwards.
	get_viewport().gui_release_focus()
	if await _drop_question.ask("%s: drop one?" % DemoOre.name_of(item.kind), "Drop"):
		drop_pressed.emit(item)


func _is_phone() -> bool:
	return size.x < ROOMY.x or size.y < ROOMY.y


func _arrange() -> void:
	var is_narrow := size.x < ROOMY.x
	var bottom: BoxContainer = %Bottom
	bottom.vertical = is_narrow
	var chat: Control = %Chat
	chat.custom_minimum_size.x = 0.0 if is_narrow else 340.0
	var buttons: Control = %Buttons
	buttons.size_flags_horizontal = SIZE_FILL if is_narrow else SIZE_EXPAND | SIZE_SHRINK_END
	var messages: Control = %Messages
	messages.offset_top = CORNER.y if is_narrow else 10.0
	_items.columns = 3 if is_narrow else 4
	lines.rows_max = ROWS_ON_PHONES if _is_phone() else ROWS
	fit(_banner_text, _banner_text.text, _banner_width())
	var top := 120.0 if is_narrow else 10.0
	people.size = PEOPLE_SIZE.min(size - Vector2(20.0, top + 64.0))
	people.position = Vector2(size.x - people.size.x - 10.0, top)
	var keyed := [%Gather, %PickUp, %BagTitle, %Borders, _people_toggle, %EconomyToggle]
	for control: Control in keyed + %Instances.get_children():
		caption(control, str(control.get(&"text")).get_slice("  ", 0))


func _banner_width() -> float:
	return size.x - (44.0 if size.x < ROOMY.x else 2.0 * CORNER.x)


# Escape only ends the editing, and a field with the focus would keep the game's keys.
func _on_editing_toggled(is_editing: bool) -> void:
	if not is_editing:
		_say.release_focus.call_deferred()


func _on_say_input(event: InputEvent) -> void:
	if event.is_action_pressed(&"ui_page_up", true):
		lines.turn_page(-1)
	elif event.is_action_pressed(&"ui_page_down", true):
		lines.turn_page(1)


func _on_said(text: String) -> void:
	_say.clear()
	_say.release_focus()
	if not text.strip_edges().is_empty():
		said.emit(text.strip_edges())


func _on_people_toggled(is_open: bool) -> void:
	var bag: Control = %Inventory
	bag.visible = not is_open
	people.visible = is_open
