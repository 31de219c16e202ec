extends "panel_suite.gd"
## Two players use every tab of the economy's window: [code]godot --path . -s test/economy.gd
## -- ready.json [FOLDER][/code]. With a folder and a display, it takes pictures.
## [code]MARCHLAND_BIN[/code] names the server.
##
## One plays the demo. The other has the addon's window alone, as a studio's game would.

const MARKUP := "Fresh [b]bread[/b] & <i>more</i>"

var _ada: MarchlandEconomy
var _bo: MarchlandEconomy
var _adas_name := "Ada%d" % OS.get_process_id()
var _bos_name := "Bo%d" % OS.get_process_id()


func _initialize() -> void:
	RenderingServer.render_loop_enabled = false
	var cluster := TestCluster.new(OS.get_cmdline_user_args()[0])
	var demo := (load("res://demo/main.tscn") as PackedScene).instantiate()
	var other := MarchlandClient.new()
	_bo = MarchlandEconomy.new(MarchlandGoods.new(other, FrontierGame.new(other), "coin"))
	_bo.goods.trade_reach_m = 20.0
	for node: Node in [cluster, demo, other, _screen_with(_bo)]:
		root.add_child(node)
	await process_frame
	root.size = Vector2i(1280, 720)
	_ada = demo.get("economy")
	await demo.call(&"enter", cluster.nodes()[0]["http"], _adas_name)
	other.edges = cluster.edges()
	await other.enter(await cluster.token(_bos_name), _bos_name)
	await FrontierGame.kit_claim(other)
	# The players may have started in different regions.
	var place := _ada.goods.client.self_state
	await _admin(["player", "move", _bos_name, "--x", str(place.x - 3), "--z", str(place.z)])
	await _find(demo, "Button", "Goods*")
	_key(root, KEY_I)
	_bo.open()
	for part: Callable in [
		_vendor_and_bag, _trade, _mail, _market, _dragging, _bank, _selling_an_item
	]:
		await part.call()
	_key(root, KEY_ESCAPE)
	_expect(_ada.visible, false)
	await _returning(demo, cluster)
	print("economy: %s" % ("failed" if _exit_code else "ok"))
	other.leave()
	_ada.goods.client.leave()
	await process_frame
	quit(_exit_code)


func _vendor_and_bag() -> void:
	await _sees(_ada, "Coins ×500")
	await _press(_ada, ["Vendor", "Sell sell_crystal"])
	await _sees(_ada, "Not enough*")
	await _press(_ada, ["Buy buy_hat"])
	await _sees(_ada, "Coins ×485")
	await _take("vendor")
	await _press(_ada, ["Bag", "*Pickaxe", "Equip", "Hand: Pickaxe"])
	await _sees(_ada, "Equipped: hand")
	await _press(_ada, ["*Planks ×50"])
	await _fill(_ada, {"Count": "7"})
	await _press(_ada, ["Move", "Slot 12: empty", "Slot 12: Planks ×7", "Drop", "*Bread ×5"])
	await _sees(_ada, "On the ground")
	await _take("bag")
	await _fill(_ada, {"Count": "1"})
	await _press(_ada, ["Destroy", "Destroy question", "Pick up"])


func _trade() -> void:
	await _press(_bo, ["Trade", "Ask %d" % _ada.goods.client.welcome.self_entity])
	await _press(_ada, ["Trade", "Accept"])
	await _fill(_ada, {"Goods": "Straw hat"})
	await _press(_ada, ["Offer"])
	await _sees(_bo, "Straw hat")
	await _drag(_bo, "Slot *: Bread ×5", "Drop to offer")
	await _drag(_bo, "Bread ×5", "Drop to take")
	await _sees(_bo, "Nothing offered.")
	await _fill(_bo, {"Goods": "Coins ×500", "Count": "20"})
	await _press(_bo, ["Offer", "Retract"])
	await _sees(_bo, "Nothing offered.")
	await _press(_bo, ["Offer"])
	await _sees(_bo, "Coins ×20")
	await _press(_bo, ["Confirm"])
	await _sees(_ada, _bos_name + " · confirmed")
	await _take("trade")
	await _press(_ada, ["Confirm"])
	await _sees(_ada, "Coins ×505")


func _mail() -> void:
	await _press(_bo, ["Mail", "Write"])
	await _sees(_bo, "Postage: Coins ×0")
	await _fill(_bo, {"To": _adas_name, "Message": MARKUP})
	await _fill(_bo, {"Goods": "Bread ×5", "Cash on delivery": "6"})
	await _press(_bo, ["Attach", "Send"])
	await _press(_ada, ["Mail", "Write"])
	await _fill(_ada, {"Goods": "Bread ×4"})
	await _press(_ada, ["Attach"])
	await _take("mail-write")
	await _press(_ada, ["Remove *", "Inbox"])
	await _sees(_ada, MARKUP)
	await _take("mail")
	await _press(_ada, ["Pay and take", "Pay and take question", "Delete", "Delete question"])
	await _sees(_ada, "No letters.")
	await _sees(_bo, "Coins ×486")


func _market() -> void:
	await _press(_ada, ["Market", "My listings"])
	await _sees(_ada, "Fees: Coins ×0 to list, 5% of a sale.")
	await _fill(_ada, {"Goods": "Planks ×100", "Count": "30", "Price each": "2"})
	await _press(_ada, ["Sell"])
	await _sees(_ada, "You listed*")
	# The index of wares follows the listing, and the panel asks only once.
	while (await FrontierGame.market_browse(_bo.goods.client, "", "", "")).wares.is_empty():
		await process_frame
	await _press(_bo, ["Market"])
	await _sees(_bo, "from Coins ×2")
	await _fill(_bo, {"Name": "no such name"})
	await _press(_bo, ["Search"])
	await _sees(_bo, "Nothing found.")
	await _fill(_bo, {"Name": "LANK"})
	await _press(_bo, ["Search", "Show plank"])
	await _fill(_bo, {"Count": "10"})
	await _press(_bo, ["Buy 10 for 20"])
	await _sees(_ada, "Coins ×518")
	await _take("market")
	await _press(_ada, ["Cancel"])
	await _sees(_ada, "No listings.")


func _dragging() -> void:
	await _press(_bo, ["Bag"])
	await _drag(_bo, "Slot *: Straw hat", "Slot 11: empty")
	await _drag(_bo, "Slot 11: Straw hat", "Head: empty")
	await _drag(_bo, "Head: Straw hat", "Slot 12: empty")
	await _drag(_bo, "Slot 12: Straw hat", "Mail tab")
	await _find(_bo, "Button", "Remove *")
	await _press(_bo, ["Market", "My listings"])
	await _drag(_bo, "Slot *: Bread ×4", "Drop to set a price")
	await _fill(_bo, {"Price each": "9"})
	await _press(_bo, ["Sell"])
	await _drag(_bo, "Coins ×9 each", "Drop to take")
	await _sees(_bo, "No listings.")


func _bank() -> void:
	await _press(_ada, ["Bank"])
	await _sees(_ada, "*guild*")
	await FrontierGame.guild_create(_bo.goods.client, _bos_name)
	FrontierGame.guild_invite(_bo.goods.client, _adas_name)
	var invitation: Object = await _ada.goods.game.group_invitation
	await FrontierGame.guild_accept(_ada.goods.client, invitation.key)
	await _sees(_ada, "The bank is empty.")
	await _press(_bo, ["Bank"])
	await _sees(_bo, "The bank is empty.")
	await _drag(_bo, "Slot *: Bread ×4", "Drop to deposit")
	await _press(_ada, ["Withdraw 1"])
	await _sees(_ada, "Your rank does not allow this")
	await _press(_bo, ["Access", "All members", "Log"])
	await _sees(_bo, "Deposited by %s*" % _bos_name)
	await _press(_ada, ["Withdraw 1"])
	await _sees(_bo, "Withdrawn by %s*" % _adas_name)
	await _take("bank")
	await _press(_bo, ["Goods tab"])
	await _drag(_bo, "Bread ×3", "Drop to take")
	await _sees(_ada, "The bank is empty.")


func _selling_an_item() -> void:
	await _admin(["ledger", "grant", _bos_name, "crystal", "2", "--reason", "test"])
	await _press(_bo, ["Bag"])
	await _sees(_bo, "Crystal")
	var crystals := _crystals()
	# By count, the server would take the oldest.
	await _press(_bo, ["Vendor", "Sell sell_crystal", "Choose %d" % crystals.max()])
	await _sees(_bo, "Coins ×20 for Crystal*")
	await _press(_bo, ["Confirm"])
	await _sees(_bo, "Coins ×486")
	_expect(_crystals(), [crystals.min()])


func _returning(demo: Node, cluster: TestCluster) -> void:
	var client := _ada.goods.client
	var other := _bo.goods.client
	await FrontierGame.market_terms(client)
	var plank := _ada.goods.make("Lot", {"asset": "plank", "count": 1})
	var listing := await FrontierGame.market_sell(client, plank, 40)
	client.leave()
	await FrontierGame.market_buy(other, listing.id, 1)
	await FrontierGame.mail_send(other, _adas_name, "While you were out", [], 0)
	await FrontierGame.chat_say(other, FrontierGame.ChatChannel.GUILD, "", "Where is Ada?")
	await FrontierGame.party_invite(other, _adas_name)
	await demo.call(&"enter", cluster.nodes()[0]["http"], _adas_name)
	_ada = demo.get("economy")
	for news: String in [
		"You sold Planks ×1 for Coins ×38.", "1 unread letter", "Where is Ada?", "you to a party"
	]:
		await _sees(demo.get("hud"), "*%s*" % news)
	await _take("returning")


func _crystals() -> Array:
	var lots := _bo.goods.held().filter(func(lot: Object) -> bool: return lot.asset == "crystal")
	return lots.map(func(lot: Object) -> int: return lot.item)


func _admin(words: Array) -> void:
	var command := ["admin", "--ready-file", OS.get_cmdline_user_args()[0]]
	var process := OS.create_process(OS.get_environment("MARCHLAND_BIN"), command + words)
	while OS.is_process_running(process):
		await process_frame
	_expect(OS.get_process_exit_code(process), 0)


func _take(name: String) -> void:
	if OS.get_cmdline_user_args().size() > 1:
		await create_timer(0.3).timeout
		RenderingServer.force_draw()
		var path := OS.get_cmdline_user_args()[1].path_join("godot-" + name)
		root.get_texture().get_image().save_png(path + ".png")
		_bo.get_viewport().get_texture().get_image().save_png(path + "-unthemed.png")
