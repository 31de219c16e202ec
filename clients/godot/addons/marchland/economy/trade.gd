@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends MarchlandGoodsPanel
## Trade with a nearby player.

var _form: Control
var _askers: Dictionary[int, bool] = {}


func build() -> void:
	_form = _picker("Offer", _change.bind("trade_offer"))
	Ui.fill(self, [_form, _list])
	goods.game.connect(&"trade_asked", _on_asked)
	goods.game.connect(&"trade_withdrawn", _on_withdrawn)
	goods.game.connect(&"trade_ended", _on_ended)


func nearby() -> Dictionary:
	return {} if goods.own("trading") else goods.players()


func redraw() -> void:
	var trade := goods.own("trading")
	_form.visible = trade != null
	if trade == null:
		Ui.fill(_list, _player_rows())
		return
	var mine: Object = trade["mine"] if trade["mine"] else goods.make("TradeSide")
	var theirs: Object = trade["theirs"] if trade["theirs"] else goods.make("TradeSide")
	# The button belongs to the revision that is drawn with it. A change of the offers also takes its
	# focus away.
	var confirm := _action("Confirm", "trade_confirm", [trade["revision"]], trade["revision"])
	confirm.theme_type_variation = &"Primary"
	confirm.disabled = mine["has_confirmed"] or not theirs["has_joined"]
	var buttons := Ui.line([confirm, _action("Cancel", "trade_cancel")])
	Ui.fill(_list, _side("You", mine, true) + _side(str(trade["name"]), theirs, false) + [buttons])
	_fill_picker()


func _player_rows() -> Array:
	var players := goods.players()
	var rows := [Ui.label("Players nearby" if players else "Nobody is nearby.", &"Hint")]
	for id in players:
		var asks := id in _askers
		var button := Ui.button("Accept" if asks else "Ask", _open.bind(id), id)
		var decline := _action("Decline", "trade_decline", [id], id) if asks else null
		var row := _row([], "asks to trade" if asks else "", [button, decline], players[id])
		rows.insert(1 if asks else rows.size(), row)
	return rows


func _side(title: String, side: Object, is_mine: bool) -> Array:
	var state := "confirmed" if side["has_confirmed"] else "not confirmed"
	state = state if side["has_joined"] else "not joined yet"
	var rows := [Ui.label("%s · %s" % [title, state], &"Title")]
	for lot: Object in side["lots"]:
		var retract := _change.bind(lot, "trade_retract")
		var button := Ui.button("Retract", retract, MarchlandGoods.key_of(lot)) if is_mine else null
		rows.append(_row([lot], "", [button]))
	return rows if side["lots"] else rows + [Ui.label("Nothing offered.", &"Hint")]


func _open(partner: int) -> void:
	if await goods.act("trade_open", [partner]):
		_askers.erase(partner)


func _change(lot: Object, route: String) -> void:
	goods.act.call(route, [goods.list_of([lot])])


func _on_asked(event: Object) -> void:
	_askers[event["partner"]] = true
	goods.announce("%s asks to trade." % event["name"])


func _on_withdrawn(event: Object) -> void:
	_askers.erase(event["partner"])
	_changed()


func _on_ended(event: Object) -> void:
	goods.announce("The trade is %s." % ("done" if event["is_done"] else "cancelled"))
