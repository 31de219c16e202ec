extends "scripted_suite.gd"
## The economy's window against a player's slips: double clicks, wrong numbers, forgotten steps and
## a restart. An argument names a folder for pictures.

var _window: MarchlandEconomy
var _news: Array[String] = []


func _initialize() -> void:
	_client = ScriptedClient.new()
	_goods = MarchlandGoods.new(_client, FrontierGame.new(_client), "coin")
	_goods.announced.connect(_news.append)
	_window = MarchlandEconomy.new(_goods)
	root.add_child(_client)
	root.add_child(_screen_with(_window))
	await process_frame
	var parts: Array[Callable] = [
		_a_double_click_buys_one_row,
		_a_slow_reply_and_a_double_enter_pay_once,
		_a_row_that_moves_under_the_pointer_is_not_pressed,
		_a_redraw_loses_no_press,
		_an_open_list_keeps_its_entries,
		_a_burst_of_events_asks_twice,
		_an_emptied_page_turns_back,
		_each_plugin_has_its_currency,
		_destroying_and_binding_ask_first,
		_letters_ask_first,
		_a_long_question_keeps_its_buttons,
		_a_letter_takes_all_chosen_goods,
		_wrong_numbers_are_not_sent,
		_refusals_are_for_players,
		_a_sign_in_shows_what_is_pending,
		_the_next_player_sees_nothing,
		_a_late_window_shows_what_is_pending,
	]
	await _run("economy slips", parts)
	quit(_exit_code)


func _prepare() -> void:
	_news.clear()
	var axe := {"id": "axe", "equip": "hand", "binds": FrontierGame.Binding.EQUIP}
	var coin := {"id": "coin", "form": FrontierGame.AssetForm.CURRENCY}
	var assets := [axe, coin, {"id": "plank", "name": "Planks"}]
	var asset_of := func(fields: Dictionary) -> Object: return _make("Asset", fields)
	_answer("assets_list", "AssetPage", {"assets": assets.map(asset_of)})
	for empty: Array in [
		["vendor_sold", "EconomyVendorSales"],
		["assets_categories", "EconomyCategories"],
		["market_mine", "MarketPage"],
		["mail_list", "MailPage"],
	]:
		_answer.callv(empty)
	_answer("mail_terms", "MailTerms", {"postage": _lots("coin", 0)[0]})
	_answer("market_terms", "MarketTerms", {"listing_fee": _lots("coin", 0)[0]})
	var ware := _make("EconomyMarketWare", {"asset": "plank", "price": 2})
	_answer("market_browse", "EconomyMarketWares", {"wares": [ware]})
	var offer := _make("VendorOffer", _trade("coin", 7, "plank", 1, {"id": "buy"}))
	_answer("vendor_offers", "VendorOffers", {"offers": [offer]})
	var own: Object = _goods.game.own
	own.bag = _make("Bag", {"size": 6})
	own.bag.slots.assign({0: _lots("plank", 10)[0], 1: _item("axe", 1)})
	own.wallet = _make("Wallet")
	own.wallet.amounts["plank"] = 10


func _a_double_click_buys_one_row() -> void:
	var page := _answer("market_search", "MarketPage", {"listings": [_listing(2), _listing(300)]})
	_answer("market_buy")
	_window.open("Market")
	await _press(_window, ["Show plank"])
	var at := await _click_once(_window, "Buy 1 for 2")
	page.listings.pop_front()
	await _press(_window, ["Refresh"])
	await _frames()
	_expect((await _find(_window, "Button", "Buy 1 for 300")).get_global_rect().has_point(at), true)
	_tap(_window.get_viewport(), at + Vector2(3, 2))
	_expect_calls("market_buy", 1)
	MarchlandPressGuard.hold_ms = 0
	_tap(_window.get_viewport(), at, true)
	_expect_calls("market_buy", 1)
	_tap(_window.get_viewport(), at)
	_expect_calls("market_buy", 2)


func _a_slow_reply_and_a_double_enter_pay_once() -> void:
	_answer("vendor_accept")
	_client.delayed.append("vendor_accept")
	_window.open("Vendor")
	await _press(_window, ["Buy buy", "Buy buy"])
	_client.delayed.clear()
	await _sees(_window, "You got*")
	await _frames()
	_expect(_focused(_window), "Buy buy")
	MarchlandPressGuard.hold_ms = FOREVER_MS
	_key(_window.get_viewport(), KEY_ENTER)
	_expect_calls("vendor_accept", 1)
	_key(_window.get_viewport(), KEY_SHIFT)
	_key(_window.get_viewport(), KEY_ENTER)
	_expect_calls("vendor_accept", 2)


func _a_row_that_moves_under_the_pointer_is_not_pressed() -> void:
	var page := _answer("mail_list", "MailPage", {"letters": [_letter(1, 0)]})
	_answer("mail_take")
	_window.open("Mail")
	await _find(_window, "Button", "Take 1")
	await _frames()
	var at := await _centre_of(_window, "Take 1")
	_tap(_window.get_viewport(), Vector2.ONE)
	_point(_window.get_viewport(), at)
	MarchlandPressGuard.hold_ms = FOREVER_MS
	page.letters.push_front(_letter(2, 0))
	_client.push("MailArrived", _make("MailArrived", {"from": "Bo"}))
	await _frames()
	_expect(await _centre_of(_window, "Take 2"), at)
	_tap(_window.get_viewport(), at)
	_expect_calls("mail_take", 0)
	# A pointer that has moved to a button means it.
	_tap(_window.get_viewport(), await _centre_of(_window, "Take 1"))
	_expect_calls("mail_take", 1)


func _a_redraw_loses_no_press() -> void:
	var page := _answer("mail_list", "MailPage", {"letters": [_letter(1, 0)]})
	var arrive := _client.push.bind("MailArrived", _make("MailArrived", {"from": "Bo"}))
	_window.open("Mail")
	for key: Key in [KEY_NONE, KEY_SPACE]:
		page.letters.assign([_letter(1, 0)])
		arrive.call()
		page.letters.push_front(_letter(2, 0))
		_client.calls.clear()
		await _press_across(_window, "Take 1", arrive, key)
		_expect_calls("mail_take", 1)
		_expect_request("mail_take", "MailTake", {"id": 1, "lots": _lots("plank", 1)})
	await _find(_window, "Button", "Take 2")
	var redraw := func() -> void:
		_goods.changed.emit()
		await _frames()
	_window.open("Bag")
	await _press_across(_window, "Slot 2", _goods.changed.emit)
	_expect(MarchlandUi.find_button(_window, "Equip ") != null, true)
	await _drag(_window, "Slot 1", "Slot 3", redraw)
	_expect_calls("bag_move", 1)
	_answer("market_mine", "MarketPage", {"listings": [_listing(2)]})
	await _press(_window, ["Market", "My listings"])
	await _drag(_window, "coin ×2 each", "Drop to take", redraw)
	_expect_calls("market_cancel", 1)


func _an_open_list_keeps_its_entries() -> void:
	_window.open("Mail")
	await _press(_window, ["Write"])
	var list: OptionButton = await _find(_window, "OptionButton", "Goods")
	await _frames()
	list.show_popup()
	_goods.game.own.wallet.amounts["coin"] = 900
	_goods.changed.emit()
	await _frames()
	_expect(list.get_item_text(2).left(3), "axe")
	list.get_popup().index_pressed.emit(2)
	list.get_popup().hide()
	await _frames()
	_expect([list.selected, list.text.left(3)], [3, "axe"])


# Each call counts against the rate limit, and those beyond it delay the player's movement.
func _a_burst_of_events_asks_twice() -> void:
	var sale := _make("MarketSold", {"lot": _lots("plank", 1)[0], "proceeds": 2})
	await _flood("MarketSold", sale, "market_sales")
	_expect_calls("market_sales", 2)
	_expect(_news.size(), 100)
	_window.open("Mail")
	await _flood("MailArrived", _make("MailArrived"), "mail_list")
	_expect_calls("mail_list", 2)
	_window.open("Bank")
	await _flood("BankChanged", _make("BankChanged"), "guild_bank_show")
	_expect_calls("guild_bank_show", 2)


func _an_emptied_page_turns_back() -> void:
	var first := _answer("mail_list", "MailPage", {"letters": [_letter(2, 0)], "next": 1})
	var second := _make("MailPage", {"letters": [_letter(1, 0)]})
	_window.open("Mail")
	_client.answers["mail_list"] = func(request: PackedByteArray) -> Object:
		return second if request else first
	_client.delayed.append("mail_list")
	await _press(_window, ["Next page"])
	# The reload for an event must not undo the turn.
	_client.push("MailArrived", _make("MailArrived"))
	_client.delayed.clear()
	await _frames()
	_expect(MarchlandUi.find_button(_window, "Take 1") != null, true)
	second.letters.clear()
	_client.push("MailArrived", _make("MailArrived"))
	await _frames()
	_expect([_shown(_window, "No letters."), _shown(_window, "Bo")], [false, true])


func _each_plugin_has_its_currency() -> void:
	_answer("mail_terms", "MailTerms", {"postage": _lots("shell", 0)[0]})
	_answer("market_terms", "MarketTerms", {"listing_fee": _lots("gem", 0)[0]})
	_answer("mail_list", "MailPage", {"letters": [_letter(1, 300)]})
	_answer("market_search", "MarketPage", {"listings": [_listing(2)]})
	var sale := _make("MarketSold", {"lot": _lots("plank", 3)[0], "proceeds": 6})
	_client.push("MarketSold", sale)
	_expect(_news, ["You sold Planks ×3 for gem ×6."])
	for step: Array in [
		["Mail", "Costs shell ×300"], ["Market", "from gem ×2"], ["Show plank", "gem ×2 each"]
	]:
		_window.open()
		await _press(_window, [step[0]])
		await _frames()
		_expect([step, _shown(_window, step[1])], [step, true])


func _destroying_and_binding_ask_first() -> void:
	_window.open("Bag")
	await _press(_window, ["Slot 1"])
	await _asks(_window, "Destroy ", "Destroy Planks ×10 for good?", "bag_destroy")
	_expect_request("bag_destroy", "BagRemove", {"lot": _lots("plank", 10)[0], "slot": 0})
	await _press(_window, ["Slot 2"])
	await _asks(_window, "Equip ", "axe will be bound to you*", "bag_equip")


func _letters_ask_first() -> void:
	var note := _make("MailLetter", {"id": 2, "from": "[b]Cy"})
	_answer("mail_list", "MailPage", {"letters": [_letter(1, 300), note]})
	_window.open("Mail")
	await _asks(_window, "Pay and take 1", "Pay coin ×300 to Bo for Planks ×1?", "mail_take")
	await _asks(_window, "Send back 1", "Send Planks ×1 back to Bo?", "mail_send_back")
	await _asks(_window, "Delete 2", "Delete the letter from [b]Cy?", "mail_delete")
	await _press(_window, ["Delete 2"])
	await _take(_window, "question")
	_window.hide()
	_window.open()
	await _frames()
	_expect(_shown(_window, "Delete the letter*"), false)
	_expect_calls("mail_delete", 1)


func _a_long_question_keeps_its_buttons() -> void:
	_window.open()
	_goods.confirm.call("Planks ×1, ".repeat(200), "Pay")
	await _frames()
	_expect(_window.size, MarchlandEconomy.SIZE)
	_expect(_window.get_global_rect().has_point(await _centre_of(_window, "Pay question")), true)


func _a_letter_takes_all_chosen_goods() -> void:
	_answer("mail_send")
	_window.open("Mail")
	await _press(_window, ["Write"])
	await _fill(_window, {"To": "Bo", "Goods": "Planks ×10", "Count": "5"})
	await _press(_window, ["Attach"])
	await _fill(_window, {"Goods": "Planks ×10", "Count": "6"})
	await _press(_window, ["Send"])
	await _sees(_window, "You have only Planks ×10.")
	await _fill(_window, {"Count": "3"})
	await _press(_window, ["Attach"])
	await _fill(_window, {"Goods": "axe*"})
	await _press(_window, ["Send"])
	var lots := _lots("plank", 8) + [_item("axe", 1)]
	_expect_request("mail_send", "MailSend", {"to": "Bo", "lots": lots})
	_expect_calls("mail_send", 1)


func _wrong_numbers_are_not_sent() -> void:
	_window.open("Vendor")
	for typed: String in ["", "0", "-5", "1.5", "2 x"]:
		await _type(_window, "Count", typed)
		await _refuses("Buy buy", "Enter a count of 1 or more.")
	for digits: int in [15, 40]:
		await _type(_window, "Count", "9".repeat(digits))
		await _refuses("Buy buy", "That count is too large.")
	await _press(_window, ["Bag", "Slot 1"])
	await _type(_window, "Count", "11")
	await _refuses("Drop", "Enter a count from 1 to 10.")
	await _press(_window, ["Market", "My listings"])
	await _fill(_window, {"Goods": "Planks ×10"})
	await _refuses("Sell", "Enter a price of 1 or more.")
	await _press(_window, ["Mail", "Write"])
	await _refuses("Send", "Enter the receiver's name.")


func _refusals_are_for_players() -> void:
	var text := "Ж".repeat(600)
	_client.answers["mail_send"] = MarchlandCode.TOO_LARGE
	_window.open("Mail")
	await _press(_window, ["Write"])
	await _type(_window, "To", "Bo")
	var field := await _type(_window, "Message", text)
	await _press(_window, ["Send"])
	await _sees(_window, "The text is too long.")
	_expect(
		[field.text, FrontierGame.MailSend.decode(_client.requests["mail_send"]).text], [text, text]
	)
	_client.answers["mail_send"] = MarchlandCode.INTERNAL
	await _press(_window, ["Send"])
	await _sees(_window, "That did not work, and nothing has changed.")


func _a_sign_in_shows_what_is_pending() -> void:
	var asker := _make("EconomyTradeAsker", {"partner": 9, "name": "Bo"})
	var sale := _make("MarketSold", {"lot": _lots("plank", 3)[0], "proceeds": 6})
	_answer("trade_requests", "EconomyTradeRequests", {"requests": [asker]})
	_answer("mail_unread", "EconomyMailUnread", {"count": 2})
	_answer("market_sales", "EconomyMarketSales", {"sales": [sale]})
	_client.resync.emit()
	_answer("market_sales", "EconomyMarketSales")
	_client.resync.emit()
	_client.push("MarketSold", sale)
	var expected := [
		"Bo asks to trade.", "You have 2 unread letters.", "You sold Planks ×3 for coin ×6."
	]
	_expect(_news, expected)
	_expect_calls("mail_list", 0)
	_window.open("Trade")
	await _find(_window, "Button", "Accept 9")
	_answer("trade_requests", "EconomyTradeRequests")
	_client.resync.emit()
	await _sees(_window, "Nobody is nearby.")
	# A world of an earlier release has only the event.
	_client.answers.erase("market_sales")
	_client.push("MarketSold", sale)
	_expect(_news, expected + [expected[-1]])


func _the_next_player_sees_nothing() -> void:
	_answer("mail_list", "MailPage", {"letters": [_letter(1, 300)]})
	_window.open("Mail")
	await _press(_window, ["Write"])
	await _type(_window, "Message", "A secret")
	await _press(_window, ["Inbox", "Pay and take 1"])
	await _begin()
	_window.open("Mail")
	await _sees(_window, "No letters.")
	_expect(_texts(_window).filter(func(text: String) -> bool: return "Bo" in text), [])
	_expect("A secret" in _texts(_window), false)
	_expect_calls("mail_take", 0)


func _a_late_window_shows_what_is_pending() -> void:
	var asker := _make("EconomyTradeAsker", {"partner": 9, "name": "Bo"})
	_answer("trade_requests", "EconomyTradeRequests", {"requests": [asker]})
	_client.get("_session").state = MarchlandSession.State.PLAYING
	var late := MarchlandEconomy.new(_goods)
	root.add_child(late)
	await _frames()
	_expect(_news, ["Bo asks to trade."])


func _refuses(button: String, advice: String) -> void:
	await _frames()
	_goods.reported.emit("", false)
	_client.calls.clear()
	await _press(_window, [button])
	await _sees(_window, advice)
	_expect(_client.calls, [])


func _listing(price: int) -> Object:
	return _make("MarketListing", {"id": str(price), "lot": _lots("plank", 1)[0], "price": price})


func _letter(id: int, price: int) -> Object:
	return _make("MailLetter", {"id": id, "from": "Bo", "lots": _lots("plank", 1), "price": price})
