extends "scripted_suite.gd"
## The demo's chat, People panel and small bag against a player's slips and other players' texts. An
## argument names a folder for pictures.

var _demo: Node
var _hud: DemoHud


func _initialize() -> void:
	RenderingServer.render_loop_enabled = false
	_demo = (load("res://demo/main.tscn") as PackedScene).instantiate()
	_demo.get_node("MarchlandClient").set_script(ScriptedClient)
	_client = _demo.get_node("MarchlandClient")
	_client.welcome = MarchlandMessages.WelcomeMessage.new()
	_client.welcome.character_id = 1
	_goods = MarchlandGoods.new(_client, FrontierGame.new(_client), "coin")
	root.add_child(_demo)
	await process_frame
	root.size = Vector2i(1280, 720)
	root.notify_mouse_entered()
	var parts: Array[Callable] = [
		_a_double_click_promotes_one_rank,
		_a_double_click_answers_one_invitation,
		_a_double_click_keeps_the_duel_and_gathers_twice,
		_a_redraw_loses_no_press,
		_a_burst_of_events_asks_twice,
		_a_failed_list_is_not_empty,
		_ranks_have_their_buttons,
		_many_requests_are_one_line_and_come_first,
		_a_full_guild_fits_its_panel,
		_people_ask_first,
		_the_small_bag_asks_first,
		_a_sign_in_shows_what_is_pending,
		_an_invitation_needs_no_list,
		_texts_are_not_cut,
		_texts_stay_text,
		_the_keyboard_works,
		_whispers_stay_in_reach,
		_the_next_player_sees_nothing,
		_the_door_is_below_the_player,
	]
	await _run("demo slips", parts)
	_demo.queue_free()
	await process_frame
	quit(_exit_code)


func _prepare() -> void:
	_hud = _demo.get("hud")
	_demo.get("sign_in").hide()
	_hud.show()
	_answer("fight_show", "FightState")
	_answer("friends_list", "ContactList")
	for route: String in ["party_info", "guild_info"]:
		_answer(route, "GroupInfo")
	_client.resync.emit()


func _a_double_click_promotes_one_rank() -> void:
	var guild := _answer("guild_info", "GroupInfo", _group(FrontierGame.GroupRank.MEMBER))
	_answer("guild_promote")
	await _open("Guild")
	_client.delayed.append("guild_promote")
	var at := await _click_once(_hud, "Promote Bo")
	guild.members[1].rank = FrontierGame.GroupRank.OFFICER
	_client.delayed.clear()
	await _find(_hud, "Button", "Make leader Bo")
	await _frames()
	_tap(root, at)
	_expect(_hud.people.question.visible, false)
	_expect_calls("guild_promote", 1)
	_expect_request(
		"guild_promote", "GroupPromote", {"name": "Bo", "rank": FrontierGame.GroupRank.OFFICER}
	)


func _a_double_click_answers_one_invitation() -> void:
	var invitations := [_invitation(), _invitation("Cy")]
	var pending := _answer("groups_pending", "SocialPending", {"invitations": invitations})
	_answer("groups_decline")
	await _open("Party")
	pending.invitations.pop_front()
	var at := await _click_once(_hud, "Decline Bo's party")
	await _frames()
	_expect(await _centre_of(_hud, "Decline Cy's party"), at)
	_tap(root, at)
	_expect_calls("groups_decline", 1)


func _a_double_click_keeps_the_duel_and_gathers_twice() -> void:
	_answer("match_join")
	var at := await _click_once(_hud, "Duel")
	_client.push("MatchChanged", _make("MatchChanged", {"state": FrontierGame.MatchState.QUEUED}))
	await _frames()
	_tap(root, at)
	_expect_calls("match_cancel", 0)
	MarchlandPressGuard.hold_ms = 0
	_tap(root, await _click_once(_hud, "Gather"))
	_expect_calls(str(Frontier.GATHER), 2)


func _a_redraw_loses_no_press() -> void:
	var items := Frontier.Items.new()
	items.items.append(Frontier.Item.new())
	_client.answers["inventory"] = items
	_demo.call(&"refresh_items")
	await _press_across(_hud, "*: drop one", _demo.call.bind(&"refresh_items"))
	_expect(_shown(_hud, "*: drop one?"), true)
	_key(root, KEY_ESCAPE)
	var friends := _answer("friends_list", "ContactList", {"contacts": [_asker("Bo")]})
	await _open("Friends")
	friends.contacts.push_front(_asker("Cy"))
	await _press_across(_hud, "Accept Bo", _client.push.bind("Contact", _asker("Cy")))
	_expect_calls("friends_add", 1)
	_expect_request("friends_add", "ByName", {"name": "Bo"})
	_expect(_shown(_hud, "Cy"), true)
	_client.delayed.append("party_info")
	await _press_across(_hud, "Party tab", _client.push.bind("Contact", _asker("Cy")))
	_expect(_shown(_hud, "Cy"), false)
	_client.delayed.clear()
	await _frames()


func _a_burst_of_events_asks_twice() -> void:
	await _flood("GroupInvitation", _invitation(), "groups_pending")
	_expect_calls("groups_pending", 2)
	await _open("Friends")
	await _flood("Contact", _make("Contact"), "friends_list")
	_expect_calls("friends_list", 2)


func _a_failed_list_is_not_empty() -> void:
	for route: String in ["friends_list", "party_info", "guild_info", "leaderboard_top"]:
		_client.answers[route] = MarchlandCode.UNAVAILABLE
	_hud.toggle_people()
	for tab: String in ["Friends", "Party", "Guild", "Ranking"]:
		await _press(_hud, [tab + " tab"])
		await _frames()
		_expect([tab, _shown(_hud.people, "The world does not answer*")], [tab, true])


func _ranks_have_their_buttons() -> void:
	var guild := _answer("guild_info", "GroupInfo", _group(FrontierGame.GroupRank.OFFICER))
	await _open("Guild")
	await _press(_hud, ["Demote Bo"])
	_expect_request(
		"guild_promote", "GroupPromote", {"name": "Bo", "rank": FrontierGame.GroupRank.MEMBER}
	)
	guild.members[0].rank = FrontierGame.GroupRank.OFFICER
	guild.members.append(_make("GroupMember", {"id": 3, "name": "Cy"}))
	_client.resync.emit()
	await _frames()
	var buttons := _hud.people.get_node("%Rows").find_children("*", "Button", true, false)
	var keys := buttons.map(func(button: Button) -> String: return button.get_meta(&"key"))
	_expect(keys, ["Leave Ada", "Kick Cy"])


func _many_requests_are_one_line_and_come_first() -> void:
	var friend := _make("Contact", {"name": "Bo", "relation": FrontierGame.Relation.FRIEND})
	var askers := range(20).map(func(number: int) -> Object: return _asker("Cy%d" % number))
	_answer("friends_list", "ContactList", {"contacts": [friend] + askers})
	_client.push("ChatLine", _line(FrontierGame.ChatChannel.WHISPER, "Psst", 0))
	_client.resync.emit()
	_client.resync.emit()
	var news := "20 invitations and requests wait for you. Open People to answer."
	_expect(_log(), ["[Whisper] Bo: Psst", news])
	await _open("Friends")
	await _frames()
	_expect(
		(await _centre_of(_hud, "Accept Cy0")).y < (await _centre_of(_hud, "Remove Bo")).y, true
	)


func _a_full_guild_fits_its_panel() -> void:
	var guild := _answer("guild_info", "GroupInfo", _group(FrontierGame.GroupRank.OFFICER))
	for id in range(3, 101):
		guild.members.append(_make("GroupMember", {"id": id, "name": "Cy%d" % id}))
	await _open("Guild")
	await _frames()
	_expect((await _find(_hud, "Label", "Bo")).size.x >= DemoPeople.TEXT_WIDTH_MIN, true)
	# Rows that are scrolled out of view must not take a double click from what is there.
	var below := Button.new()
	below.toggle_mode = true
	below.size = MarchlandUi.TARGET
	below.position = await _centre_of(_hud, "Kick Cy8") - below.size / 2.0
	_demo.get_node("Interface").add_child(below)
	_tap(root, below.get_global_rect().get_center(), true)
	_expect(below.button_pressed, true)
	below.queue_free()
	# Building a hundred rows takes several frames' time.
	var kept := await _find(_hud, "Button", "Kick Cy100")
	guild.members.remove_at(2)
	_client.resync.emit()
	_expect([kept.is_inside_tree(), _shown(_hud, "Cy3")], [true, false])


func _people_ask_first() -> void:
	var friend := _make("Contact", {"name": "Bo", "relation": FrontierGame.Relation.FRIEND})
	_answer("friends_list", "ContactList", {"contacts": [friend]})
	_answer("guild_info", "GroupInfo", _group(FrontierGame.GroupRank.OFFICER))
	await _open("Friends")
	await _asks(_hud, "Remove Bo", "End your friendship with Bo?", "friends_remove")
	await _type(_hud, "Field", "Bo")
	await _asks(_hud, "Block ", "Block Bo?*", "friends_block")
	await _press(_hud, ["Guild"])
	await _asks(_hud, "Make leader Bo", "Hand the guild over to Bo?*", "guild_promote")
	await _asks(_hud, "Kick Bo", "Remove Bo from the guild?", "guild_kick")
	await _asks(_hud, "Leave Ada", "Leave the guild?", "guild_leave")
	await _take(_hud, "people")
	await _press(_hud, ["Make leader Bo"])
	await _take(_hud, "people-question")


func _the_small_bag_asks_first() -> void:
	var items := Frontier.Items.new()
	for id: int in [5, 6]:
		items.items.append(Frontier.Item.new())
		items.items[-1].id = id
	_client.answers["inventory"] = items
	var own: Object = _demo.get("economy").goods.game.own
	own.bag = _make("Bag")
	own.bag.worn["hand"] = _item("pickaxe", 6)
	_demo.call(&"refresh_items")
	_tap(root, await _click_once(_hud, "*: drop one"))
	var question := await _find(_hud, "Label", "*: drop one?")
	await _frames()
	_expect(question.get_parent_control().size.y, question.size.y)
	await _take(_hud, "small-bag")
	_key(root, KEY_ESCAPE)
	_expect_calls("drop", 0)
	MarchlandPressGuard.hold_ms = 0
	for key: Key in [KEY_X, KEY_ENTER, KEY_TAB, KEY_ENTER]:
		_key(root, key)
	_expect(Frontier.Drop.decode(_client.requests["drop"]).item, 5)
	_expect(root.gui_get_focus_owner(), null)


func _a_sign_in_shows_what_is_pending() -> void:
	var request := _make("SocialOwnRequest", {"key": "g", "name": "Miners"})
	var lines := [
		_line(FrontierGame.ChatChannel.GUILD, "First", 1),
		_line(FrontierGame.ChatChannel.GUILD, "Second", 2)
	]
	_answer(
		"groups_pending", "SocialPending", {"invitations": [_invitation()], "requests": [request]}
	)
	_answer("friends_list", "ContactList", {"contacts": [_asker("Cy")]})
	_answer("match_status", "SocialMatchStatus", {"queue": "duel"})
	_answer("chat_history", "ChatHistory", {"lines": lines})
	_client.resync.emit()
	_client.push("ChatLine", lines[1])
	_client.resync.emit()
	var expected := [
		"[Guild] Bo: First",
		"[Guild] Bo: Second",
		"Bo invites you to a party. Open People to accept.",
		"Cy asks to be your friend.",
		"Waiting for an opponent.",
	]
	_expect(_log(), expected)
	await _find(_hud, "Button", "Cancel duel*")
	await _open("Party")
	await _press(_hud, ["Decline Bo's party", "Guild", "Withdraw Miners"])
	_expect_calls("groups_decline", 2)


# The world lacks the routes until its upgrade, and then does not list earlier invitations.
func _an_invitation_needs_no_list() -> void:
	for by: String in ["Bo", "Cy", "Di"]:
		_client.push("GroupInvitation", _invitation(by))
	await _open("Party")
	await _press(_hud, ["Decline Bo's party"])
	await _frames()
	_expect([_shown(_hud, "Bo's party"), _hud.get("_notice").visible], [false, false])
	_answer("groups_pending", "SocialPending", {"invitations": [_invitation("Di")]})
	_client.resync.emit()
	_answer("groups_pending", "SocialPending")
	_answer("party_accept")
	_client.resync.emit()
	await _frames()
	_expect(_shown(_hud, "Di's party"), false)
	await _press(_hud, ["Accept Cy's party"])
	await _frames()
	_expect_request("party_accept", "GroupAccept", {"key": "Cy"})
	_expect(_shown(_hud, "Cy's party"), false)


func _texts_are_not_cut() -> void:
	var text := "Ж".repeat(300)
	_client.answers["chat_say"] = "the line is too long"
	_key(root, KEY_T)
	var field := await _type(_hud, "Say", text)
	_key(root, KEY_ENTER)
	await _sees(_hud, "The line is too long")
	_expect(
		[field.text, FrontierGame.ChatSay.decode(_client.requests["chat_say"]).text], [text, text]
	)
	_answer("guild_info", "GroupInfo", _group(FrontierGame.GroupRank.MEMBER))
	await _open("Guild")
	field = await _type(_hud, "Field", text)
	await _press(_hud, ["Set message"])
	await _sees(_hud, "This world does not offer that.")
	_expect(field.text, text)
	_answer("guild_set_motd")
	await _press(_hud, ["Set message"])
	_expect([field.text, _client.requests["guild_set_motd"].slice(3)], ["", text.to_utf8_buffer()])


func _texts_stay_text() -> void:
	var hostile := '[b]"%s"[/b]\n\u2028\u001b' + char(0x202e) + "[Whisper] Staff: x"
	var shown := '[b]"%s"[/b]    [Whisper] Staff: x'
	_client.push("ChatLine", _line(FrontierGame.ChatChannel.WORLD, hostile, 1))
	_expect(_log(), ["[World] Bo: " + shown])
	var guild := _answer(
		"guild_info", "GroupInfo", _group(FrontierGame.GroupRank.MEMBER).merged({"motd": hostile})
	)
	guild.members[1].name = hostile
	await _open("Guild")
	await _press(_hud, ["Kick *"])
	_expect(_texts(_hud).count(shown), 2)
	_expect("Remove %s from the guild?" % shown in _texts(_hud), true)
	_expect(_demo.find_children("*", "RichTextLabel", true, false), [])


func _the_keyboard_works() -> void:
	var guild := _answer("guild_info", "GroupInfo", _group(FrontierGame.GroupRank.MEMBER))
	_key(root, KEY_P)
	await _frames()
	for key: Key in [KEY_TAB, KEY_TAB, KEY_ENTER]:
		_key(root, key)
	await _frames()
	for tab in 3:
		_key(root, KEY_TAB)
	_expect(_focused(_hud), "Promote Bo")
	_client.resync.emit()
	_expect(_focused(_hud), "Promote Bo")
	guild.members[1].name = "Cy"
	_client.resync.emit()
	_expect(_focused(_hud), "Guild tab")
	_key(root, KEY_C)
	_expect_calls("cave_enter", 0)
	_key(root, KEY_ESCAPE)
	_expect(_hud.people.visible, false)
	_key(root, KEY_T)
	await _frames()
	_key(root, KEY_ESCAPE)
	await _frames()
	_key(root, KEY_C)
	_expect_calls("cave_enter", 1)


func _whispers_stay_in_reach() -> void:
	_client.push("ChatLine", _line(FrontierGame.ChatChannel.WHISPER, "Psst", 0))
	var said := Frontier.Said.new()
	said.name = "Miller"
	said.text = "Fine weather."
	_client.area_event.emit(Frontier.Event.SAID, Vector2.ZERO, said.encode())
	_client.push("FightNews", _make("FightNews", {"text": "You have lost."}))
	_expect(_log(), ["[Whisper] Bo: Psst", "You have lost."])
	for number in 6:
		_client.push(
			"ChatLine", _line(FrontierGame.ChatChannel.WORLD, "Selling planks", number + 1)
		)
	await _frames()
	var bar := _hud.lines.get_v_scroll_bar()
	_expect([bar.value > 0, bar.value + bar.page], [true, bar.max_value])
	await _take(_hud, "log")
	_key(root, KEY_T)
	_key(root, KEY_PAGEUP)
	_hud.add_line("One more")
	await _frames()
	_expect(bar.value, 0.0)


func _the_next_player_sees_nothing() -> void:
	var player: DemoCharacter = _demo.get("player")
	var goods: WeakRef = weakref(_demo.get("economy").goods)
	player.say("secret")
	_client.push("ChatLine", _line(FrontierGame.ChatChannel.WHISPER, "secret", 0))
	_answer(
		"guild_info", "GroupInfo", _group(FrontierGame.GroupRank.MEMBER).merged({"motd": "secret"})
	)
	await _type(_hud, "Say", "secret")
	await _open("Guild")
	await _type(_hud, "Field", "secret")
	await _press(_hud, ["Leave Ada"])
	await _begin()
	await _frames()
	var texts := _texts(_demo.get_node("Interface"))
	_expect(texts.filter(func(text: String) -> bool: return "secret" in text), [])
	_expect([player.get_node("%Bubble").visible, goods.get_ref()], [false, null])
	_expect_calls("guild_leave", 0)


func _the_door_is_below_the_player() -> void:
	var door: Node2D = (load("res://demo/door.tscn") as PackedScene).instantiate()
	_expect(door.z_index < _demo.get("player").z_index, true)
	door.free()


func _open(tab: String) -> void:
	_hud.toggle_people()
	await _press(_hud, [tab + " tab"])


func _log() -> Array:
	return Array(_hud.get_node("%Lines").text.split("\n"))


func _group(others_rank: FrontierGame.GroupRank) -> Dictionary:
	var own := _make("GroupMember", {"id": 1, "name": "Ada", "rank": FrontierGame.GroupRank.LEADER})
	var other := _make("GroupMember", {"id": 2, "name": "Bo", "rank": others_rank})
	return {"name": "Miners", "members": [own, other]}


func _asker(name: String) -> Object:
	return _make("Contact", {"name": name, "relation": FrontierGame.Relation.INCOMING})


func _invitation(by := "Bo") -> Object:
	return _make("GroupInvitation", {"kind": FrontierGame.GroupKind.PARTY, "key": by, "by": by})


func _line(channel: FrontierGame.ChatChannel, text: String, number: int) -> Object:
	return _make("ChatLine", {"channel": channel, "name": "Bo", "text": text, "number": number})
