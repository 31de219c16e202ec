@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends MarchlandGoodsPanel
## The market: other players' listings, and the character's own.

var _found := MarchlandPages.new(_ask, "listings")
var _mine: MarchlandPages
var _asset := MarchlandChoice.new()
var _wanted := Ui.number()
var _price := Ui.number("")
var _buying := Ui.line([Ui.labelled("Asset", _asset), Ui.labelled("Count", _wanted)])
var _selling: Control
var _fees := Ui.label("", &"Hint")


func build() -> void:
	_mine = MarchlandPages.new(goods.ask.bind("market_mine"), "listings")
	_buying.add_child(Ui.button("Search", _found.turn.bind([])))
	_selling = Ui.column([_picker("Sell", _sell, Ui.labelled("Price each", _price)), _fees])
	_selling.hide()
	Ui.fill(self, [Ui.tabs(["Browse", "My listings"], _show_view), _buying, _selling, _list])
	_found.changed.connect(_changed)
	_mine.changed.connect(_changed)
	_asset.item_selected.connect(_found.turn.bind([]).unbind(1))
	_wanted.text_changed.connect(_changed.unbind(1))
	goods.game.connect(&"market_sold", _on_sold)


func fetch() -> void:
	(_mine if _selling.visible else _found).turn.call()


func redraw() -> void:
	var is_sold := func(lot: Object) -> bool: return lot["asset"] != goods.currency
	var lot_of := func(asset: String) -> Object: return goods.make("Lot", {"asset": asset})
	var name_of := func(lot: Object) -> String: return goods.name_of(str(lot["asset"]))
	_asset.offer(goods.assets.keys().map(lot_of).filter(is_sold), name_of)
	_fill_picker(goods.held().filter(is_sold))
	if _buying.visible and _asset.lot() == null:
		Ui.fill(_list, [Ui.label("Choose an asset to see its listings.", &"Hint")])
	else:
		Ui.fill(_list, (_mine if _selling.visible else _found).rows(_listing_row, "No listings."))


func _ask(from := "") -> MarchlandReply:
	if _asset.lot() == null:
		_changed()
		return null
	var search := goods.make("MarketSearch", {"asset": _asset.lot()["asset"], "from": from})
	return await goods.ask("market_search", [search])


func _show_view(view: String) -> void:
	_buying.visible = view == "Browse"
	_selling.visible = not _buying.visible
	_changed()
	fetch()
	var terms := await goods.ask("market_terms")
	if terms != null:
		var fees := [goods.text([terms["listing_fee"]]), terms["fee_percent"]]
		_fees.text = "Fees: %s to list, %d%% of a sale." % fees


func _listing_row(listing: Object) -> Control:
	var id: String = listing["id"]
	var lot: Object = listing["lot"]
	var detail := goods.money(listing["price"]) + " each"
	if _selling.visible:
		return _row([lot], detail, [Ui.button("Cancel", _cancel.bind(id), id)])
	var count: int = 1 if lot["has_item"] else min(_wanted.text.to_int(), lot["count"])
	var text := "Buy %d for %d" % [count, count * listing["price"]]
	return _row([lot], detail, [Ui.button(text, _buy.bind(id, goods.part_of(lot, count)), id)])


func _buy(id: String, lot: Object) -> void:
	await goods.act("market_buy", [id, lot["count"]], "You bought %s." % goods.text([lot]))
	fetch()


func _sell(lot: Object) -> void:
	var done := "You listed %s." % goods.text([lot])
	await goods.act("market_sell", [lot, _price.text.to_int()], done)
	fetch()


func _cancel(id: String) -> void:
	await goods.act("market_cancel", [id])
	fetch()


func _on_sold(event: Object) -> void:
	var sold := [goods.text([event["lot"]]), goods.money(event["proceeds"])]
	goods.announce("You sold %s for %s." % sold)
	if is_visible_in_tree():
		fetch()
