@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends MarchlandGoodsPanel
## The mailbox, and the form for a new letter.

var _pages := MarchlandPages.new(_ask, "letters")
var _to := LineEdit.new()
var _message := LineEdit.new()
var _price := Ui.number("0")
var _attachments := Ui.column()
var _postage := Ui.label("", &"Hint")
var _form := Ui.column()
var _attached: Dictionary[String, Object] = {}


func build() -> void:
	var fields := [Ui.labelled("To", _to), Ui.labelled("Message", _message)]
	var last := [Ui.labelled("Cash on delivery", _price), Ui.button("Send", _send, "", &"Primary")]
	fields += [_picker("Attach", _attach), _attachments, Ui.line(last), _postage]
	Ui.fill(_form, fields).hide()
	Ui.fill(self, [Ui.tabs(["Inbox", "Write"], _show_view), _list, _form])
	_pages.changed.connect(_changed)
	goods.game.connect(&"mail_arrived", _on_arrived)
	goods.game.connect(&"mail_returned", _on_returned)


func fetch() -> void:
	_pages.turn.call([])


func redraw() -> void:
	Ui.fill(_list, _pages.rows(_letter_row, "No letters."))
	Ui.fill(_attachments, _attached.keys().map(_attachment_row))
	_fill_picker()


func _ask(from := 0) -> MarchlandReply:
	return await goods.ask("mail_list", [goods.make("MailBrowse", {"from": from} if from else {})])


func _show_view(view: String) -> void:
	_form.visible = view == "Write"
	_list.visible = not _form.visible
	fetch()
	var terms := await goods.ask("mail_terms")
	if terms != null:
		_postage.text = "Postage: " + goods.text([terms["postage"]])


func _letter_row(letter: Object) -> Control:
	var id: int = letter["id"]
	var lots: Array = letter["lots"]
	var sender := Ui.label(letter["from"] if letter["from"] else "Unknown sender", &"Title")
	if lots.is_empty():
		var delete := Ui.button("Delete", _act.bind("mail_delete", [id]), id)
		return Ui.column([sender, _row([], "", [delete], str(letter["text"]))])
	var price: int = letter["price"]
	var take := _act.bind("mail_take", [id, goods.list_of(lots), price])
	var buttons := [
		Ui.button("Pay and take" if price else "Take", take, id),
		Ui.button("Send back", _act.bind("mail_send_back", [id]), id),
	]
	var row := _row(lots, "Costs " + goods.money(price) if price else "", buttons)
	return Ui.column([sender, Ui.label(letter["text"]) if letter["text"] else null, row])


func _attachment_row(key: String) -> Control:
	var remove := func() -> void:
		_attached.erase(key)
		_changed()
	return _row([_attached[key]], "", [Ui.button("Remove", remove, key)])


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


func _on_arrived(event: Object) -> void:
	goods.announce("You have mail from %s." % event["from"])
	if is_visible_in_tree():
		_pages.turn.call()


func _on_returned(event: Object) -> void:
	var lots: Array = event["lots"]
	goods.announce("Your mail came back: %s." % goods.text(lots))
