@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends MarchlandGoodsPanel
## The mailbox, and the form for a new letter.

var _pages := MarchlandPages.new(_ask, "letters")
var _views := Ui.tabs(["Inbox", "Write"], _show_view)
var _to := LineEdit.new()
var _message := LineEdit.new()
var _price := Ui.number("0")
var _attachments := Ui.line()
var _postage := Ui.label("", &"Hint")
var _form := Ui.column()
var _terms: MarchlandReply
var _attached: Dictionary[String, Object] = {}


func build() -> void:
	var address := Ui.line([Ui.prefixed("To", _to), Ui.prefixed("Message", Ui.wide(_message))])
	Ui.fill(_form, [address, _picker("Attach", _attach), _attachments]).hide()
	_postage.custom_minimum_size = Vector2(100, Ui.TARGET.y)
	_postage.size_flags_vertical = SIZE_SHRINK_END
	_postage.horizontal_alignment = HORIZONTAL_ALIGNMENT_CENTER
	_postage.vertical_alignment = VERTICAL_ALIGNMENT_CENTER
	var send := Ui.button("Send", _send, "", &"Primary")
	pinned = Ui.line([Ui.prefixed("Cash on delivery", _price), _postage, send])
	Ui.fill(self, [_views, _list, _form])
	_pages.changed.connect(_changed)
	goods.game.connect(&"mail_arrived", _on_arrived)
	goods.game.connect(&"mail_returned", _on_returned)


func fetch() -> void:
	_pages.turn.call([])
	_load_terms.call()


func redraw() -> void:
	pinned.visible = _form.visible
	_postage.text = "Postage: " + goods.text([_terms["postage"]]) if _terms else ""
	if _attached:
		_postage.text += "\nPress goods to remove them."
	Ui.fill(_list, _pages.rows(_letter_row, "No letters."))
	Ui.fill(_attachments, _attached.keys().map(_attachment_slot))
	_fill_picker()


func drop_caption() -> String:
	return "Drop to attach"


func drop_lot(lot: Object) -> void:
	Ui.press_tab(_views, "Write")
	# A second stack of an asset adds to the first.
	var key := MarchlandGoods.key_of(lot)
	var total: int = lot["count"] + (_attached[key]["count"] if key in _attached else 0)
	for held in goods.held():
		if MarchlandGoods.key_of(held) == key:
			var count: int = min(total, held["count"])
			_attach(goods.part_of(lot, count))


func _ask(from := 0) -> MarchlandReply:
	return await goods.ask("mail_list", [goods.make("MailBrowse", {"from": from} if from else {})])


func _show_view(view: String) -> void:
	_form.visible = view == "Write"
	_list.visible = not _form.visible
	_changed()
	fetch()


# The server refuses a letter if the postage is not the one that it last showed.
func _load_terms() -> void:
	var terms := await goods.ask("mail_terms")
	if terms != null:
		_terms = terms
		_changed()


func _letter_row(letter: Object) -> Control:
	var id: int = letter["id"]
	var lots: Array = letter["lots"]
	var sender := Ui.label(letter["from"] if letter["from"] else "Unknown sender", &"Title")
	if lots.is_empty():
		var delete := Ui.button("Delete", _act.bind("mail_delete", [id]), id)
		return Ui.column([sender, _row([], "", [delete], str(letter["text"]))])
	var price: int = letter["price"]
	var take := _act.bind("mail_take", [id, goods.list_of(lots), price])
	var buttons := [Ui.button("Pay and take" if price else "Take", take, id)]
	if not lots.any(_is_from_game):
		buttons.append(Ui.button("Send back", _act.bind("mail_send_back", [id]), id))
	var row := _row(lots, "Costs " + goods.money(price) if price else "", buttons)
	return Ui.column([sender, Ui.label(letter["text"]) if letter["text"] else null, row])


# An item in a letter from the game has no id until it is taken.
func _is_from_game(lot: Object) -> bool:
	return goods.has_form(str(lot["asset"]), "UNIQUE") and not lot["has_item"]


func _attachment_slot(key: String) -> Control:
	var remove := func() -> void:
		_attached.erase(key)
		_changed()
	var slot := MarchlandLotSlot.new(goods, "Remove", _attached[key], true)
	slot.drag.take_back = remove
	slot.pressed.connect(remove)
	return slot


func _act(route: String, arguments: Array) -> void:
	await goods.act(route, arguments)
	_pages.turn.call()


func _attach(lot: Object) -> void:
	_attached[MarchlandGoods.key_of(lot)] = lot
	_changed()


func _send() -> void:
	var to := _to.text.strip_edges()
	var letter := [to, _message.text, goods.list_of(_attached.values()), _price.text.to_int()]
	if await goods.act("mail_send", letter, "Sent to %s." % to):
		_message.clear()
		_price.text = "0"
		_attached.clear()
		_changed()
	else:
		await _load_terms()


func _on_arrived(event: Object) -> void:
	goods.announce("You have mail from %s." % event["from"])
	if is_visible_in_tree():
		_pages.turn.call()


func _on_returned(event: Object) -> void:
	var lots: Array = event["lots"]
	goods.announce("Your mail came back: %s." % goods.text(lots))
