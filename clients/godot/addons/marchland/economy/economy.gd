@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandEconomy
extends PanelContainer
## A window with a bag, a vendor, trade, mail and the market, for any game with these plugins.
##
## [codeblock]
## var economy := MarchlandEconomy.new(MarchlandGoods.new(client, MyGame.new(client), "gold"))
## add_child(economy)
## economy.open()
## [/codeblock]

const Ui := preload("ui.gd")
## Each tab's script, and a route that the game must have for it.
const TABS: Dictionary[String, Array] = {
	"Bag": [preload("bag.gd"), "bag_move"],
	"Vendor": [preload("vendor.gd"), "vendor_deal"],
	"Trade": [preload("trade.gd"), "trade_open"],
	"Mail": [preload("mail.gd"), "mail_send"],
	"Market": [preload("market.gd"), "market_buy"],
}
const SIZE := Vector2(532, 520)
const _SURVEY_S := 0.5

var goods: MarchlandGoods

var _panels: Dictionary[String, MarchlandGoodsPanel] = {}
var _tab := ""
var _wallet: Label
var _status: Label
var _is_stale := false
var _nearby := {}
var _survey_in_s := 0.0


func _init(its_goods: MarchlandGoods) -> void:
	goods = its_goods
	theme_type_variation = &"Economy"
	size = SIZE
	_reset()
	goods.changed.connect(_invalidate)
	goods.reported.connect(_report)
	goods.announced.connect(_report.bind(false))
	goods.client.own.changed.connect(_invalidate.unbind(1))
	goods.client.resync.connect(_fetch)
	# The next character must not see this one's letters.
	goods.client.session_ended.connect(_reset.unbind(2))


func _process(delta: float) -> void:
	_survey_in_s -= delta
	if visible and (_is_stale or _survey_in_s < 0.0):
		_survey_in_s = _SURVEY_S
		var now := _panels[_tab].nearby()
		if _is_stale or now != _nearby:
			_nearby = now
			_redraw()


func _unhandled_key_input(event: InputEvent) -> void:
	if visible and event.is_action_pressed(&"ui_cancel"):
		hide()
		accept_event()


## Shows the window with one of [constant TABS], by default the last one used, and takes the focus.
func open(tab := _tab) -> void:
	if goods.assets.is_empty():
		goods.load_assets.call()
	_tab = tab if tab in _panels else _tab
	for each in _panels:
		_panels[each].visible = each == _tab
	show()
	_button(_tab + " tab").button_pressed = true
	_button(_tab + " tab").grab_focus()
	_report("", false)
	_invalidate()
	_fetch()


## Whether the keyboard is in use here. The game should then ignore its own keys.
func has_keyboard() -> bool:
	var focused := get_viewport().gui_get_focus_owner()
	return focused != null and is_ancestor_of(focused)


func _reset() -> void:
	hide()
	goods.assets.clear()
	for tab in TABS:
		var script: GDScript = TABS[tab][0]
		if goods.game.has_method(str(TABS[tab][1])):
			_panels[tab] = script.new()
			_panels[tab].goods = goods
			_panels[tab].build()
	assert(not _panels.is_empty(), "The game has no economy plugin. Run `marchland generate`.")
	_tab = _panels.keys()[0]
	var tabs := Ui.tabs(_panels.keys(), open)
	for tab: Control in tabs.get_children():
		Ui.wide(tab).theme_type_variation = &"Tile"
	var body: ScrollContainer = Ui.fill(ScrollContainer.new(), [Ui.column(_panels.values())])
	body.horizontal_scroll_mode = ScrollContainer.SCROLL_MODE_SHOW_NEVER
	body.size_flags_vertical = SIZE_EXPAND_FILL
	body.follow_focus = true
	_wallet = Ui.label("", &"Title")
	_status = Ui.label("")
	_status.size_flags_stretch_ratio = 2.0
	_status.horizontal_alignment = HORIZONTAL_ALIGNMENT_RIGHT
	# A wrapping label without a width would make the window very tall.
	for label: Label in [_wallet, _status]:
		label.custom_minimum_size.x = 100
	var footer := Ui.fill(HBoxContainer.new(), [_wallet, _status, Ui.button("Close", hide)])
	var inset := Ui.fill(MarginContainer.new(), [Ui.column([tabs, body, HSeparator.new(), footer])])
	for side: String in ["left", "top", "right", "bottom"]:
		inset.add_theme_constant_override("margin_" + side, 10)
	Ui.fill(self, [inset])


func _invalidate() -> void:
	_is_stale = true


func _fetch() -> void:
	if visible:
		_panels[_tab].fetch()


func _redraw() -> void:
	_is_stale = false
	var focused := get_viewport().gui_get_focus_owner() if has_keyboard() else null
	var money := goods.held().filter(_is_currency)
	_wallet.text = goods.text(money) if money else goods.money(0)
	_panels[_tab].redraw()
	if focused != null and not has_keyboard():
		var same := _button(str(focused.get_meta(&"key", "gone")))
		# The new button has no place yet, so following it would scroll to the top.
		propagate_call(&"set_follow_focus", [false])
		(same if same else _button(_tab + " tab")).grab_focus()
		propagate_call(&"set_follow_focus", [true])


func _is_currency(lot: Object) -> bool:
	var asset: Object = goods.assets.get(lot["asset"])
	return asset != null and asset["form"] == goods.game.get("AssetForm")["CURRENCY"]


func _button(key: String) -> Button:
	for button: Button in find_children("*", "Button", true, false):
		if (
			button.get_meta(&"key", "") == key
			and button.is_visible_in_tree()
			and not button.disabled
		):
			return button
	return null


func _report(text: String, is_refusal: bool) -> void:
	_status.text = text
	_status.theme_type_variation = &"Refusal" if is_refusal else &"Small"
