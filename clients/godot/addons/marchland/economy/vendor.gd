@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends MarchlandGoodsPanel
## The deals that are open where the character stands.

var _pages := MarchlandPages.new(_ask, "offers")


func build() -> void:
	super()
	_pages.changed.connect(_changed)
	_count.text_changed.connect(_changed.unbind(1))


func fetch() -> void:
	_pages.turn.call([])


func redraw() -> void:
	Ui.fill(_list, _pages.rows(_offer_row, "No vendor is nearby."))


func _ask(from := "") -> MarchlandReply:
	return await goods.ask("vendor_offers", [from])


func _offer_row(offer: Object) -> Control:
	var times := _count.text.to_int()
	var takes: Array = offer["takes"]
	var gives: Array = offer["gives"]
	var cost := goods.text(takes, times)
	var gain := goods.text(gives, times)
	var items: Array[int] = []
	var deal := goods.act.bind("vendor_deal", [offer["id"], times, items], "You got %s." % gain)
	if gives[0]["asset"] == goods.currency:
		return _row(takes, "for " + gain, [Ui.button("Sell", deal, offer["id"])], cost)
	var verb := "Buy" if takes[0]["asset"] == goods.currency else "Craft"
	return _row(gives, "for " + cost, [Ui.button(verb, deal, offer["id"])], gain)
