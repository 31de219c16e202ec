extends SceneTree
## Two players use the bag, vendor, trade, mail and market: [code]godot --path . -s test/economy.gd
## -- ready.json [FOLDER][/code]. With a folder and a display, it takes pictures.
## [code]MARCHLAND_BIN[/code] names the server.
##
## One plays the demo. The other has the addon's window alone, as a studio's game would.

const STEP_MAX_MS := 20000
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
	var screen := SubViewport.new()
	screen.size = MarchlandEconomy.SIZE
	screen.render_target_update_mode = SubViewport.UPDATE_ALWAYS
	screen.add_child(_bo)
	for node: Node in [cluster, demo, other, screen]:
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
	var words := ["admin", "--ready-file", OS.get_cmdline_user_args()[0], "player", "move"]
	words += [_bos_name, "--x", str(place.x - 3), "--z", str(place.z)]
	OS.create_process(OS.get_environment("MARCHLAND_BIN"), words)
	await _find(demo, "Button", "Goods*")
	_key(root, KEY_I)
	_bo.open()
	for part: Callable in [_vendor_and_bag, _trade, _mail, _market]:
		await part.call()
	_key(root, KEY_ESCAPE)
	print("economy: %s" % ("Escape does not close the window" if _ada.visible else "ok"))
	other.leave()
	_ada.goods.client.leave()
	await process_frame
	quit()


func _vendor_and_bag() -> void:
	await _sees(_ada, "Coins ×500")
	await _press(_ada, ["Vendor", "Sell sell_crystal"])
	await _sees(_ada, "Not enough*")
	await _press(_ada, ["Buy buy_hat"])
	await _sees(_ada, "Coins ×485")
	await _take("vendor")
	await _press(_ada, ["Bag", "*Pickaxe", "Equip", "*Planks ×50"])
	await _fill(_ada, {"Count": "7"})
	await _press(_ada, ["Move", "Slot 12: empty", "Slot 12: Planks ×7", "Drop", "*Bread ×5"])
	await _sees(_ada, "Equipped: hand")
	await _sees(_ada, "On the ground")
	await _take("bag")
	await _fill(_ada, {"Count": "1"})
	await _press(_ada, ["Destroy", "Destroy", "Pick up"])


func _trade() -> void:
	await _press(_bo, ["Trade", "Ask %d" % _ada.goods.client.welcome.self_entity])
	await _press(_ada, ["Trade", "Accept"])
	await _fill(_ada, {"Goods": "Straw hat"})
	await _press(_ada, ["Offer"])
	await _sees(_bo, "Straw hat")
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
	await _press(_ada, ["Remove", "Inbox"])
	await _sees(_ada, MARKUP)
	await _take("mail")
	await _press(_ada, ["Pay and take", "Delete"])
	await _sees(_ada, "No letters.")
	await _sees(_bo, "Coins ×486")


func _market() -> void:
	await _press(_ada, ["Market", "My listings"])
	await _sees(_ada, "Fees: Coins ×0 to list, 5% of a sale.")
	await _fill(_ada, {"Goods": "Planks ×100", "Count": "30", "Price each": "2"})
	await _press(_ada, ["Sell"])
	await _sees(_ada, "You listed*")
	await _press(_bo, ["Market"])
	await _fill(_bo, {"Asset": "Planks", "Count": "10"})
	await _press(_bo, ["Buy 10 for 20"])
	await _sees(_ada, "Coins ×518")
	await _take("market")
	await _press(_ada, ["Cancel"])
	await _sees(_ada, "No listings.")


# Waits for a usable control whose text, tooltip, name or key matches.
func _find(within: Node, type: String, pattern: String) -> Control:
	var end_ms := Time.get_ticks_msec() + STEP_MAX_MS
	while true:
		await process_frame
		for node: Control in within.find_children("*", type, true, false):
			var names := [node.get("text"), node.tooltip_text, node.name, node.get_meta(&"key", "")]
			var matches := names.any(func(name: Variant) -> bool: return str(name).match(pattern))
			if matches and node.is_visible_in_tree() and not node.get("disabled"):
				return node
		if Time.get_ticks_msec() > end_ms:
			printerr("FAILED: the window does not show ", pattern)
			quit(1)
	return null


func _sees(window: Node, text: String) -> void:
	await _find(window, "Label", text)


func _press(window: Node, labels: Array[String]) -> void:
	for label in labels:
		(await _find(window, "Button", label)).grab_focus()
		_key(window.get_viewport(), KEY_ENTER)


func _fill(window: Node, values: Dictionary[String, String]) -> void:
	for label in values:
		if label in ["Goods", "Asset"]:
			var list: OptionButton = await _find(window, "OptionButton", label)
			var index := range(list.item_count).map(list.get_item_text).find(values[label])
			assert(index > 0, "%s is not offered" % values[label])
			list.get_popup().index_pressed.emit(index)
		else:
			var field: LineEdit = await _find(window, "LineEdit", label)
			field.text = values[label]
			field.text_changed.emit(field.text)


func _key(screen: Viewport, key: Key) -> void:
	for is_down: bool in [true, false]:
		var event := InputEventKey.new()
		event.keycode = key
		event.physical_keycode = key
		event.pressed = is_down
		screen.push_input(event)


func _take(name: String) -> void:
	if OS.get_cmdline_user_args().size() > 1:
		await create_timer(0.3).timeout
		RenderingServer.force_draw()
		var path := OS.get_cmdline_user_args()[1].path_join("godot-" + name)
		root.get_texture().get_image().save_png(path + ".png")
		_bo.get_viewport().get_texture().get_image().save_png(path + "-unthemed.png")
