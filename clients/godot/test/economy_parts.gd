extends "scripted_suite.gd"
## The economy's window with scripted replies, for what the demo's world does not have: item data,
## alternative places, changing prices, and a game's own theme.

const INSCRIBED := '{"max_wear": 40, "note": "[b]Hi[/b]\\nBound to you", "gem": null}'
const LINES := ["Max wear: 40", "Note: [b]Hi[/b] Bound to you"]

var _game: FrontierGame
var _window: MarchlandEconomy


func _initialize() -> void:
	ProjectSettings.set_setting("gui/timers/tooltip_delay_sec", 0.0)
	_client = ScriptedClient.new()
	_game = FrontierGame.new(_client)
	_goods = MarchlandGoods.new(_client, _game, "coin")
	_window = MarchlandEconomy.new(_goods)
	var interface := Control.new()
	interface.add_child(_window)
	root.add_child(_client)
	root.add_child(_screen_with(interface))
	await process_frame
	_fill_bag()
	_window.open()
	for part: Callable in [
		_tooltips, _places, _chosen_item, _new_price, _buy_back, _categories, _letters, _themes
	]:
		await part.call()
	print("economy parts: %s" % ("failed" if _exit_code else "ok"))
	quit(_exit_code)


func _fill_bag() -> void:
	var places := {"ring": "ring_left|ring_right", "axe": "main_hand+off_hand"}
	for id: String in places:
		var fields := {"id": id, "form": FrontierGame.AssetForm.UNIQUE, "equip": places[id]}
		_goods.assets[id] = _goods.make("Asset", fields)
	_goods.assets["coin"] = _goods.make("Asset", {"id": "coin"})
	_game.own.bag = _goods.make("Bag", {"size": 6})
	_game.own.bag.slots.assign({0: _item("ring", 1), 1: _item("ring", 2)})
	_game.own.bag.worn["main_hand"] = _item("axe", 3)
	_game.own.economy_bag_details = _goods.make("EconomyBagDetails")
	for fields: Dictionary in [{"item": 1, "json": INSCRIBED}, {"item": 2, "is_bound": true}]:
		_game.own.economy_bag_details.items.append(_goods.make("EconomyItemDetails", fields))
	_answer("assets_describe", "ItemData", {"json": '{"power": 1}'})


func _tooltips() -> void:
	await _sees(_window, "2 of 6 slots*")
	_point(_window.get_viewport(), await _centre_of(_window, "Slot 1"))
	var tooltip := (await _find(_window, "Label", LINES[0])).get_parent()
	var lines := tooltip.get_children().map(func(label: Label) -> String: return label.text)
	_expect(lines, ["ring", "Ring left or ring right"] + LINES)
	await _press(_window, ["Slot 2"])
	await _sees(_window, "Power: 1 · Bound to you")
	_answer("assets_describe", "ItemData", {"json": '{"power": 2}'})
	_game.own.economy_bag_details.items[1].revision += 1
	_game.economy_bag_details_changed.emit(_game.own.economy_bag_details)
	await _sees(_window, "Power: 2 · Bound to you")


func _places() -> void:
	_answer("bag_wear")
	await _drag(_window, "Slot 1", "Off hand: used by axe")
	_expect("bag_wear" in _client.requests, false)
	await _drag(_window, "Slot 1", "Ring right: empty")
	_expect_request("bag_wear", "EconomyBagWear", {"item": 1, "place": "ring_right"})
	await _press(_window, ["Ring left"])
	_expect_request("bag_wear", "EconomyBagWear", {"item": 2, "place": "ring_left"})


func _chosen_item() -> void:
	var offers := _answer("vendor_offers", "VendorOffers")
	offers.offers.append(_goods.make("VendorOffer", _trade("ring", 1, "coin", 5, {"id": "sell"})))
	offers.offers.append(_goods.make("VendorOffer", _trade("coin", 7, "axe", 1, {"id": "buy"})))
	var quote := _trade("ring", 1, "coin", 5, {"offer": "sell", "times": 1})
	_answer("vendor_quote", "EconomyVendorQuote", quote)
	_answer("vendor_accept")
	_answer("vendor_sold", "EconomyVendorSales")
	await _press(_window, ["Vendor", "Sell", "Choose 1", "Choose 2", "Confirm"])
	await _sees(_window, "You got coin ×5.")
	_expect(FrontierGame.VendorDeal.decode(_client.requests["vendor_quote"]).items, [2])


func _new_price() -> void:
	var order := {"offer": "buy", "times": 1}
	_client.requests.clear()
	_client.answers["vendor_accept"] = "the price differs"
	_answer("vendor_quote", "EconomyVendorQuote", _trade("coin", 9, "axe", 1, order))
	_window.hide()
	_window.open("Vendor")
	await _press(_window, ["Buy buy"])
	await _sees(_window, "axe ×1 for coin ×9")
	_expect_request("vendor_accept", "EconomyVendorQuote", _trade("coin", 7, "axe", 1, order))
	_answer("vendor_accept")
	await _press(_window, ["Confirm"])
	_expect_request("vendor_accept", "EconomyVendorQuote", _trade("coin", 9, "axe", 1, order))
	_expect("vendor_deal" in _client.requests, false)


func _buy_back() -> void:
	var fields := {"id": 5, "lots": _goods.list_of([_item("axe", 8)]), "price": _lots("coin", 4)}
	_answer("vendor_sold", "EconomyVendorSales").sales.append(
		_goods.make("EconomyVendorSale", fields)
	)
	_window.hide()
	_window.open("Vendor")
	await _press(_window, ["Buy back", "Buy 5"])
	_expect_request("vendor_buy_back", "EconomyVendorSale", fields)


func _categories() -> void:
	_answer("assets_categories", "EconomyCategories").names.append("weapons")
	_answer("market_browse", "EconomyMarketWares")
	await _press(_window, ["Market"])
	await _fill(_window, {"Name": "ax", "Category": "Weapons"})
	_expect_request("market_browse", "EconomyMarketBrowse", {"text": "ax", "category": "weapons"})


func _letters() -> void:
	var letter := _goods.make("MailLetter", {"id": 4, "lots": _goods.list_of([_item("axe", 8)])})
	letter.lots[0].data = PackedByteArray([8, 2])
	_answer("mail_list", "MailPage").letters.append(letter)
	await _press(_window, ["Mail"])
	await _sees(_window, "Power:\u00a02")
	_expect(_client.requests["assets_describe"], letter.lots[0].encode())
	await _press(_window, ["Take", "Write"])
	_expect(FrontierGame.MailTake.decode(_client.requests["mail_take"]).lots[0].data.size(), 0)
	_client.answers["mail_send"] = "the postage has changed"
	_answer("mail_terms", "MailTerms", {"postage": _lots("coin", 3)[0]})
	await _fill(_window, {"To": "Bo"})
	await _press(_window, ["Send"])
	await _sees(_window, "Postage: coin ×3")


func _themes() -> void:
	var fallback := MarchlandEconomyTheme.create()
	var background: StyleBoxFlat = fallback.get_stylebox(&"panel", &"Economy")
	_expect(_window.get_theme_stylebox(&"panel").bg_color, background.bg_color)
	var own := Theme.new()
	var box := StyleBoxFlat.new()
	own.set_type_variation(&"Economy", &"PanelContainer")
	own.set_stylebox(&"panel", &"Economy", box)
	own.set_color(&"font_color", &"Title", Color.RED)
	own.set_stylebox(&"normal", &"Button", box)
	_window.get_parent().theme = own
	_expect((await _find(_window, "Label", "coin ×0")).get_theme_color(&"font_color"), Color.RED)
	_expect(_window.get_theme_stylebox(&"panel"), box)
	_expect((await _find(_window, "Button", "Bag")).get_theme_stylebox(&"normal"), box)
	var hint := await _find(_window, "Label", "Postage*")
	_expect(hint.get_theme_color(&"font_color"), fallback.get_color(&"font_color", &"Hint"))
