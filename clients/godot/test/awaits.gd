extends EdgeSuite
## The calls for accounts and updates end, whatever happens to the scene or the saved files:
## [code]godot --path . -s test/awaits.gd -- EDGE[/code]. It overwrites the guest's secret.

signal never

const LOBBY := preload("res://addons/marchland/launcher/lobby.tscn")

var _silent := TCPServer.new()
var _results := []


class Site:
	extends Node
	var gate: Signal

	func token() -> String:
		await gate
		return "too late"


func _initialize() -> void:
	_silent.listen(0, "127.0.0.1")
	var tests: Array[Callable] = [
		_calls_work_outside_the_tree_and_while_time_stands_still,
		_a_long_frame_is_no_timeout_but_silence_is,
		_calls_end_when_their_node_or_scene_is_freed,
		_the_caller_can_free_the_node_at_once,
		_the_owner_of_the_token_source_can_be_freed,
		_a_refresh_does_not_undo_a_sign_out,
		_a_damaged_secret_is_replaced_and_an_unwritable_one_refused,
		_a_client_enters_through_the_edges_that_accounts_has_learned,
		_a_lobby_can_be_opened_early_and_freed,
		_an_update_ends_when_its_node_leaves_the_tree,
	]
	_run("awaits", tests)


func _accounts(parent: Node = _edge) -> MarchlandAccounts:
	var accounts := MarchlandAccounts.new()
	accounts.edges = [OS.get_cmdline_user_args()[0]]
	parent.add_child(accounts)
	return accounts


func _silent_edge() -> String:
	return "ws://127.0.0.1:%d" % _silent.get_local_port()


func _start(function: Callable) -> void:
	var result: Variant = await function.call()
	_results.append(result.code if result is MarchlandAnswer else result)


func _expect(results: Array) -> void:
	await _until(15.0, "the calls end", func(): return _results.size() >= results.size())
	_check(_results == results, "%s instead of %s" % [_results, results])
	_results.clear()


func _calls_work_outside_the_tree_and_while_time_stands_still() -> void:
	var accounts := _accounts()
	_start(accounts.guest)
	_edge.remove_child(accounts)
	_start(accounts.list_worlds)
	paused = true
	Engine.time_scale = 0.0
	await _expect(["", ""])
	paused = false
	Engine.time_scale = 1.0
	accounts.free()


func _a_long_frame_is_no_timeout_but_silence_is() -> void:
	var failover := MarchlandFailover.new([_silent_edge()], MarchlandWaiter.new())
	Engine.time_scale = 0.0
	_start(failover.send.bind(HTTPClient.METHOD_GET, "worlds", "", "", 1.1))
	OS.delay_msec(1200)
	await _frames(2)
	_check(_results.is_empty(), "the call outlasts the frame")
	await _expect(["unavailable"])
	Engine.time_scale = 1.0


func _calls_end_when_their_node_or_scene_is_freed() -> void:
	for way in 4:
		var scene := Node.new()
		root.add_child(scene)
		current_scene = scene
		var accounts := _accounts(scene)
		await accounts.guest()
		accounts.edges = [_silent_edge()]
		accounts.set("_refresh_at_s", 0.0)
		for function in [accounts.list_characters, accounts.sign_out, accounts.guest]:
			_start(function)
		await _frames(2)
		match way:
			0:
				accounts.free()
			1:
				accounts.queue_free()
			2:
				scene.queue_free()
			3:
				change_scene_to_packed(LOBBY)
		await _expect(["unavailable", "unavailable", "unavailable"])
		await _frames(2)
		_check(not is_instance_valid(accounts), "the node is freed in the end")


func _the_caller_can_free_the_node_at_once() -> void:
	var accounts := _accounts()
	await accounts.guest()
	accounts.free()
	_check(not is_instance_valid(accounts), "the node is freed")


func _the_owner_of_the_token_source_can_be_freed() -> void:
	var accounts := _accounts()
	var site := Site.new()
	site.gate = never
	accounts.token_source = site.token
	_start(accounts.list_characters)
	site.free()
	await _expect(["bad_token"])


func _a_refresh_does_not_undo_a_sign_out() -> void:
	var accounts := _accounts()
	await accounts.guest()
	accounts.set("_refresh_at_s", 0.0)
	_start(accounts.token)
	accounts.call("_keep", {})
	await _expect([""])


func _a_damaged_secret_is_replaced_and_an_unwritable_one_refused() -> void:
	var accounts := _accounts()
	var path := MarchlandAccounts.DEVICE_FILE
	for hex: String in ["", "6162", "00".repeat(64), "ff".repeat(64), "61".repeat(5000)]:
		FileAccess.open(path, FileAccess.WRITE).store_buffer(hex.hex_decode())
		var first := await accounts.guest()
		_check(first.is_ok(), first.error)
		_check((await accounts.guest()).data.account == first.data.account, "the account stays")
	DirAccess.remove_absolute(path)
	DirAccess.make_dir_absolute(path)
	_check((await accounts.guest()).code == "refused", "no account is made that would be lost")
	DirAccess.remove_absolute(path)


func _a_client_enters_through_the_edges_that_accounts_has_learned() -> void:
	var accounts := _accounts()
	await accounts.guest()
	var closed := TCPServer.new()
	closed.listen(0, "127.0.0.1")
	accounts.edges = ["ws://127.0.0.1:%d" % closed.get_local_port()]
	closed.stop()
	var failover: MarchlandFailover = accounts.get("_failover")
	failover.given = accounts.edges
	failover.advertised = [_edge.address]
	_client.edges = accounts.edges
	_check(await _client.enter(accounts.token, "Ada") == OK, "the client enters")


func _a_lobby_can_be_opened_early_and_freed() -> void:
	var lobby: MarchlandLobby = LOBBY.instantiate()
	await lobby.open("Early")
	root.add_child(lobby)
	_check(lobby.get_node("%Problem").text == "Early", "it opens once it is in the tree")
	lobby.accounts.edges = _accounts().edges
	await lobby.accounts.guest()
	lobby.accounts.edges = [_silent_edge()]
	_start(lobby.open)
	lobby.queue_free()
	await _expect([null])
	await _frames(2)
	_check(not is_instance_valid(lobby), "the lobby is freed in the end")


func _an_update_ends_when_its_node_leaves_the_tree() -> void:
	var updater := MarchlandUpdater.new()
	var url := _silent_edge().replace("ws", "http")
	for leave: Callable in [root.remove_child.bind(updater), updater.queue_free]:
		root.add_child(updater)
		_start(updater.update.bind(url, "user://game"))
		await _frames(2)
		leave.call()
		await _expect(["Cannot fetch %s. Nothing was changed." % url])
