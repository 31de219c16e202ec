class_name DemoSocial
extends RefCounted
## The demo's chat, friends, party, guild and leaderboard: an example of a client for the social
## plugins. [FrontierGame] has the generated calls.

signal said_nearby(speaker: String, text: String)

const HELP := (
	"Chat: /world, /party or /guild TEXT · /w NAME TEXT · /join or /leave CHANNEL"
	+ " · /c CHANNEL TEXT · /report NAME REASON, or click a line"
)
const CHANNELS: Dictionary[String, FrontierGame.ChatChannel] = {
	"/world": FrontierGame.ChatChannel.WORLD,
	"/party": FrontierGame.ChatChannel.PARTY,
	"/guild": FrontierGame.ChatChannel.GUILD,
	"/w": FrontierGame.ChatChannel.WHISPER,
	"/c": FrontierGame.ChatChannel.NAMED,
}
const CHANGES: Dictionary[FrontierGame.GroupChange, String] = {
	FrontierGame.GroupChange.JOINED: "joined",
	FrontierGame.GroupChange.LEFT: "left",
	FrontierGame.GroupChange.KICKED: "was removed from",
	FrontierGame.GroupChange.RANKED: "has a new rank in",
	FrontierGame.GroupChange.MOTD: "set the message of",
}
const INVITATIONS_MAX := 5

## Whether the world has these features. A demo world can have them turned off.
var is_available := false:
	set(value):
		is_available = value
		_hud.offer_people(value)
		_refresh()

var _client: MarchlandClient
var _hud: DemoHud
var _game: FrontierGame
var _invitations: Array[FrontierGame.GroupInvitation] = []
# Counts the loads, so that a slow one cannot replace a later one.
var _loads := 0
# The line that the player has clicked, for the next report.
var _picked: FrontierGame.ChatLine
# The text and the cursor of the search for guilds. Empty before the first one.
var _search := PackedStringArray()


func _init(client: MarchlandClient, hud: DemoHud) -> void:
	_client = client
	_hud = hud
	_game = FrontierGame.new(client)
	_game.chat_line.connect(_on_line)
	_game.social_line_removed.connect(hud.remove_line)
	_game.social_guild_request.connect(_on_guild_request)
	_game.social_guild_renamed.connect(_on_guild_renamed)
	_game.contact.connect(_on_contact)
	_game.group_changed.connect(_on_group_changed)
	_game.group_invitation.connect(_on_invitation)
	client.resync.connect(func() -> void: is_available = true)
	client.session_ended.connect(_on_session_ended.unbind(2))
	hud.line_pressed.connect(_on_line_pressed)
	hud.people.stale.connect(_refresh)


## Sends a line to those nearby, or runs a command.
func say(typed: String) -> void:
	var command := typed.get_slice(" ", 0)
	var rest := typed.substr(command.length()).strip_edges()
	var picked := _picked
	_picked = null
	if not typed.begins_with("/"):
		_check(await FrontierGame.chat_say(_client, FrontierGame.ChatChannel.LOCAL, "", typed))
	elif command == "/report" and rest:
		await _report(rest, picked)
	elif command == "/join":
		_check(await FrontierGame.chat_join(_client, rest), "You joined #%s." % rest)
	elif command == "/leave":
		_check(await FrontierGame.chat_leave(_client, rest), "You left #%s." % rest)
	elif command in CHANNELS:
		var to := _first_word(rest)[0] if command in ["/w", "/c"] else ""
		var text := _first_word(rest)[1] if to else rest
		var echo := "[to %s]: %s" % [to, text] if command == "/w" else ""
		_check(await FrontierGame.chat_say(_client, CHANNELS[command], to, text), echo)
	else:
		_hud.add_line(HELP)


func _report(typed: String, line: FrontierGame.ChatLine) -> void:
	var parts := _first_word(typed)
	if line != null and (typed + " ").begins_with(line.name + " "):
		parts = [line.name, typed.trim_prefix(line.name).strip_edges()]
	else:
		line = null
	var reply := await FrontierGame.chat_report(_client, parts[0], parts[1], line)
	_check(reply, "You reported %s." % parts[0])


# The first word and the rest. A name with spaces is written in double quotes.
static func _first_word(text: String) -> PackedStringArray:
	var found := RegEx.create_from_string('^(?|"([^"]* [^"]*)"|([^ ]*))').search(text)
	return [found.get_string(1), text.substr(found.get_end()).strip_edges()]


static func _word(names: Dictionary, value: int) -> String:
	return str(names.find_key(value)).to_lower()


func _check(reply: MarchlandReply, success := "") -> void:
	if not reply.is_ok():
		_hud.notice(reply.reason())
	elif not success.is_empty():
		_hud.add_line(success)


# A button that calls a route with these arguments, or with the field's text.
func _button(route: Callable, arguments := [], success := "") -> Callable:
	return func(typed: Variant = null) -> void:
		var reply: MarchlandReply = await route.callv(
			[_client] + (arguments if typed == null else [typed])
		)
		_check(reply, success)
		_refresh()


func _refresh() -> void:
	_loads += 1
	if not is_available or not _hud.people.visible:
		return
	var this_load := _loads
	match _hud.people.tab:
		DemoPeople.Tab.FRIENDS:
			var list := await FrontierGame.friends_list(_client)
			if this_load == _loads:
				_show_friends(list.contacts)
		DemoPeople.Tab.PARTY:
			var party := await FrontierGame.party_info(_client)
			if this_load == _loads:
				_show_group(FrontierGame.GroupKind.PARTY, party.message)
		DemoPeople.Tab.GUILD:
			var guild := await FrontierGame.guild_info(_client)
			var rows: Array = await (_requests if guild.members else _guilds_found).call()
			if this_load == _loads:
				_show_group(FrontierGame.GroupKind.GUILD, guild.message, rows)
		DemoPeople.Tab.RANKING:
			var top := await FrontierGame.leaderboard_top(_client, "ore", 5, 0, false)
			var around := await FrontierGame.leaderboard_around(_client, "ore", 5, 0, false)
			if this_load == _loads:
				_show_ranking(top.entries + around.entries)


func _show_friends(contacts: Array[FrontierGame.Contact]) -> void:
	var people := _hud.people
	people.begin(
		"Name",
		{"Add": _button(FrontierGame.friends_add), "Block": _button(FrontierGame.friends_block)}
	)
	for contact in contacts:
		var remove := _button(FrontierGame.friends_remove, [contact.name])
		match contact.relation:
			FrontierGame.Relation.INCOMING:
				var accept := _button(FrontierGame.friends_add, [contact.name])
				people.add_row(contact.name, "asks you", {"Accept": accept, "Decline": remove})
			FrontierGame.Relation.OUTGOING:
				people.add_row(contact.name, "has not answered", {"Cancel": remove})
			FrontierGame.Relation.BLOCKED:
				var unblock := _button(FrontierGame.friends_unblock, [contact.name])
				people.add_row(contact.name, "blocked", {"Unblock": unblock})
			_:
				var where := "online in region %d" % contact.region if contact.region else "offline"
				people.add_row(contact.name, where, {"Remove": remove})
	people.add_row("", HELP)


# Like `_requests`, it returns rows as the arguments of `DemoPeople.add_row`.
func _guilds_found() -> Array:
	if _search.is_empty():
		return []
	var text := _search[0]
	var found := await FrontierGame.guild_search(_client, text, _search[1])
	var rows := []
	for guild in found.guilds:
		var asked := "You asked to join %s." % guild.name
		var buttons: Dictionary[String, Callable] = {
			"Ask to join": _button(FrontierGame.guild_request, [guild.name], asked)
		}
		rows.append([guild.name, "", buttons])
	if found.next:
		var buttons: Dictionary[String, Callable] = {"More": _find_guilds.bind(text, found.next)}
		rows.append(["", "", buttons])
	return rows if rows else [["No guild was found." if found.is_ok() else found.reason()]]


func _find_guilds(text: String, after := "") -> void:
	_search = [text, after]
	_refresh()


# The call is refused for a plain member.
func _requests() -> Array:
	var rows := []
	for request in (await FrontierGame.guild_requests(_client)).requests:
		var buttons: Dictionary[String, Callable] = {
			"Admit": _button(FrontierGame.guild_invite, [request.name]),
			"Decline": _button(FrontierGame.guild_decline, [request.name]),
		}
		rows.append([request.name, "asks to join", buttons])
	return rows


func _show_group(kind: FrontierGame.GroupKind, group: FrontierGame.GroupInfo, rows := []) -> void:
	var people := _hud.people
	var is_party := kind == FrontierGame.GroupKind.PARTY
	if is_party:
		people.begin("Name", {"Invite": _button(FrontierGame.party_invite)})
	elif group.members.is_empty():
		var create := _button(FrontierGame.guild_create)
		people.begin("Name of a guild", {"Search": _find_guilds, "Create": create})
	else:
		var invite := _button(FrontierGame.guild_invite)
		var set_motd := _button(FrontierGame.guild_set_motd)
		people.begin("Name or text", {"Invite": invite, "Set message": set_motd})
		people.add_row(group.name, group.motd)
	if group.members.is_empty():
		_show_invitations(kind)
	for row: Array in rows:
		people.add_row.callv(row)
	var is_leader := false
	for member in group.members:
		if member.id == _client.welcome.character_id:
			is_leader = member.rank == FrontierGame.GroupRank.LEADER
	var leave := FrontierGame.party_leave if is_party else FrontierGame.guild_leave
	var promote := FrontierGame.party_promote if is_party else FrontierGame.guild_promote
	var kick := FrontierGame.party_kick if is_party else FrontierGame.guild_kick
	for member in group.members:
		var buttons: Dictionary[String, Callable] = {}
		if member.id == _client.welcome.character_id:
			buttons["Leave"] = _button(leave)
		elif is_leader:
			buttons["Promote"] = _button(promote, [member.name, member.rank + 1])
			buttons["Kick"] = _button(kick, [member.name])
		people.add_row(member.name, _word(FrontierGame.GroupRank, member.rank), buttons)


func _show_invitations(kind: FrontierGame.GroupKind) -> void:
	_hud.people.add_row("You are not in a %s." % _word(FrontierGame.GroupKind, kind))
	for one in _invitations:
		if one.kind == kind:
			var title := one.name if one.name else "%s's party" % one.by
			_hud.people.add_row(title, "%s invites you" % one.by, {"Accept": _accept.bind(one)})


func _accept(invitation: FrontierGame.GroupInvitation) -> void:
	_invitations.erase(invitation)
	var is_party := invitation.kind == FrontierGame.GroupKind.PARTY
	var route := FrontierGame.party_accept if is_party else FrontierGame.guild_accept
	_button(route, [invitation.key]).call()


func _show_ranking(entries: Array) -> void:
	_hud.people.begin()
	_hud.people.add_row("The fullest bags this week")
	var shown := 0
	for entry: FrontierGame.LeaderboardEntry in entries:
		if entry.rank > shown:
			shown = entry.rank
			_hud.people.add_row("%d. %s: %d" % [entry.rank, entry.name, entry.score])


func _on_line(line: FrontierGame.ChatLine) -> void:
	var channel := _word(FrontierGame.ChatChannel, line.channel).capitalize()
	match line.channel:
		FrontierGame.ChatChannel.LOCAL:
			_hud.add_line("%s: %s" % [line.name, line.text], line)
			said_nearby.emit(line.name, line.text)
		FrontierGame.ChatChannel.NAMED:
			_hud.add_line("[#%s] %s: %s" % [line.to, line.name, line.text], line)
		_:
			_hud.add_line("[%s] %s: %s" % [channel, line.name, line.text], line)


func _on_line_pressed(line: FrontierGame.ChatLine) -> void:
	if line.from != _client.welcome.character_id:
		_picked = line
		_hud.start_speaking("/report %s " % line.name)


func _on_guild_request(request: FrontierGame.SocialGuildRequest) -> void:
	_hud.add_line("%s asks to join the guild." % request.name)
	_refresh()


func _on_guild_renamed(event: FrontierGame.SocialGuildRenamed) -> void:
	_hud.add_line("Your guild is now called %s." % event.name)
	_refresh()


func _on_contact(contact: FrontierGame.Contact) -> void:
	if contact.relation == FrontierGame.Relation.INCOMING:
		_hud.add_line("%s asks to be your friend." % contact.name)
	_refresh()


func _on_group_changed(event: FrontierGame.GroupChanged) -> void:
	var group := _word(FrontierGame.GroupKind, event.kind)
	_hud.add_line("%s %s the %s." % [event.name, CHANGES[event.change], group])
	_refresh()


func _on_invitation(invitation: FrontierGame.GroupInvitation) -> void:
	var is_other := func(other: FrontierGame.GroupInvitation) -> bool:
		return other.key != invitation.key
	_invitations.assign(_invitations.filter(is_other).slice(1 - INVITATIONS_MAX) + [invitation])
	var group := _word(FrontierGame.GroupKind, invitation.kind)
	_hud.add_line("%s invites you to a %s. Open People to accept." % [invitation.by, group])
	_refresh()


func _on_session_ended() -> void:
	_invitations.clear()
	_search.clear()
	is_available = false
