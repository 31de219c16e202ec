@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandEconomy
extends PanelContainer
## A window with a bag, a vendor, trade, mail, the market and the guild bank, for any game with
## these plugins.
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
	"Bank": [preload("bank.gd"), "guild_bank_show"],
}
const SIZE := Vector2(532, 520)
const _SURVEY_S := 0.5
## In a shorter window, the shelf would leave too little room for the panel.
const _SHELF_FROM_HEIGHT := 480
## A redraw closes the tooltip, so the game's other components must not cause one.
const _SHOWN_COMPONENTS: Array[String] = ["bag", "economy_bag_details", "trading", "wallet"]

var goods: MarchlandGoods

var _panels: Dictionary[String, MarchlandGoodsPanel] = {}
var _tab := ""
var _inset: Control
var _scroll: ScrollContainer
var _shelf: MarchlandBagShelf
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
	goods.item_data.arrived.connect(_invalidate)
	for component in _SHOWN_COMPONENTS:
		if goods.game.has_signal(component + "_changed"):
			goods.game.connect(component + "_changed", _invalidate.unbind(1))
	theme_changed.connect(_merge_themes, CONNECT_DEFERRED)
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
	if not visible:
		goods.clear_caches()
	if goods.assets.is_empty():
		goods.load_assets.call()
	_tab = tab if tab in _panels else _tab
	for each in _panels:
		_panels[each].visible = each == _tab
		if _panels[each].pinned != null:
			_panels[each].pinned.hide()
	_scroll.scroll_vertical = 0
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
	_shelf = MarchlandBagShelf.new()
	_shelf.chosen.connect(func(lot: Object) -> void: _panels[_tab].pick_lot(lot))
	var parts := [_make_tabs(), _make_body()]
	for tab in _panels:
		parts.append(_panels[tab].pinned)
	parts += [_shelf, HSeparator.new(), _make_footer()]
	var content := Ui.column(parts)
	content.size_flags_vertical = SIZE_EXPAND_FILL
	# A new wrapping label is very tall until its first layout, and the window would keep that size.
	var frame: ScrollContainer = Ui.fill(ScrollContainer.new(), [content])
	frame.horizontal_scroll_mode = ScrollContainer.SCROLL_MODE_DISABLED
	frame.vertical_scroll_mode = ScrollContainer.SCROLL_MODE_SHOW_NEVER
	_inset = Ui.fill(MarginContainer.new(), [frame])
	for side: String in ["left", "top", "right", "bottom"]:
		_inset.add_theme_constant_override("margin_" + side, 10)
	Ui.fill(self, [_inset])
	_merge_themes()


func _make_tabs() -> Control:
	var tabs := Ui.tabs(_panels.keys(), open)
	for tab: Button in tabs.get_children():
		Ui.wide(tab).theme_type_variation = &"Tile"
		MarchlandLotDrag.accept(tab, _drop_caption.bind(tab.text), _drop_on_panel.bind(tab.text))
	return tabs


func _make_body() -> Control:
	_scroll = Ui.fill(ScrollContainer.new(), [Ui.column(_panels.values())])
	_scroll.horizontal_scroll_mode = ScrollContainer.SCROLL_MODE_SHOW_NEVER
	_scroll.follow_focus = true
	var zone := MarchlandDropZone.new(_drop_caption, _drop_on_panel)
	var body := Ui.fill(MarginContainer.new(), [_scroll, zone])
	body.size_flags_vertical = SIZE_EXPAND_FILL
	return body


func _make_footer() -> Control:
	_wallet = Ui.label("", &"Title")
	_status = Ui.label("")
	_status.size_flags_stretch_ratio = 2.0
	_status.horizontal_alignment = HORIZONTAL_ALIGNMENT_RIGHT
	# A wrapping label without a width would make the window very tall.
	for label: Label in [_wallet, _status]:
		label.custom_minimum_size.x = 100
	return Ui.fill(HBoxContainer.new(), [_wallet, _status, Ui.button("Close", hide)])


func _merge_themes() -> void:
	if is_inside_tree():
		MarchlandTheming.apply(self, _inset)


func _drop_caption(drag: MarchlandLotDrag, tab := _tab) -> String:
	return _panels[tab].drop_caption() if drag.slot >= 0 else ""


func _drop_on_panel(drag: MarchlandLotDrag, tab := _tab) -> void:
	if tab != _tab:
		open(tab)
	_panels[tab].drop_lot(drag.lot)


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
	var has_room := size.y >= _SHELF_FROM_HEIGHT
	_shelf.visible = has_room and goods.own("bag") != null and _panels[_tab].is_picking()
	if _shelf.visible:
		_shelf.redraw(goods)
	if focused != null and not has_keyboard():
		var same := _button(str(focused.get_meta(&"key", "gone")))
		# The new button has no place yet, so following it would scroll to the top.
		_scroll.follow_focus = false
		(same if same else _button(_tab + " tab")).grab_focus()
		_scroll.follow_focus = true


func _is_currency(lot: Object) -> bool:
	return goods.has_form(str(lot["asset"]), "CURRENCY")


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
