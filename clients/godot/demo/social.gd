class_name DemoSocial
extends Node
## The demo's friends, party, guild and leaderboard: an example of a client for the social plugins.
## [FrontierGame] has the generated calls, and [DemoChat] the chat.

const CHANGES: Dictionary[FrontierGame.GroupChange, String] = {
	FrontierGame.GroupChange.JOINED: "joined",
	FrontierGame.GroupChange.LEFT: "left",
	FrontierGame.GroupChange.KICKED: "was removed from",
	FrontierGame.GroupChange.RANKED: "has a new rank in",
	FrontierGame.GroupChange.MOTD: "set the message of",
}
const FRIEND_NEWS := "%s asks to be your friend."
const REQUEST_NEWS := "%s asks to join the guild."
const SUMMARY := "%d invitations and requests wait for you. Open People to answer."
## More would push the whispers that have waited out of the log.
const REMINDERS_MAX := 3
const TOLD_MAX := 200
const INVITED_MAX := 100

## Whether the world has these features. A demo world can have them turned off.
var is_available := false

var _client: MarchlandClient
var _hud: DemoHud
var _game: FrontierGame
# One for each tab, so that a service that does not answer blocks only its own.
var _tab_loaders: Array[MarchlandListLoader] = []
var _invitation_loader := MarchlandListLoader.new(_reload_invitations)
# The text and the cursor of the search for guilds. Empty before the first one.
var _search := PackedStringArray()
# The routes whose replies are awaited.
var _pending: Array[Callable] = []
# The log's lines about what waits for an answer, so that a resync does not repeat them.
var _told: Array[String] = []
# By key, from events and from the server's list. A world has no list before `world upgrade`, and
# afterwards the list lacks earlier invitations.
var _invited: Dictionary[String, FrontierGame.GroupInvitation] = {}
var _listed := FrontierGame.SocialPending.new()


func _init(client: MarchlandClient, hud: DemoHud) -> void:
	_client = client
	_hud = hud
	_game = FrontierGame.new(client)
	for tab: DemoPeople.Tab in DemoPeople.Tab.values():
		_tab_loaders.append(MarchlandListLoader.new(_load_tab.bind(tab)))
	_game.social_guild_request.connect(_on_guild_request)
	_game.social_guild_renamed.connect(_on_guild_renamed)
	_game.contact.connect(_on_contact)
	_game.group_changed.connect(_on_group_changed)
	_game.group_invitation.connect(_on_invitation)
	client.resync.connect(_catch_up)
	hud.people.stale.connect(_refresh)


static func _word(names: Dictionary, value: int) -> String:
	return str(names.find_key(value)).to_lower()


# A route is ignored until its reply. Returns whether it was applied.
func _act(route: Callable, arguments := [], success := "") -> bool:
	if route in _pending:
		return false
	_pending.append(route)
	var reply: MarchlandReply = await route.callv([_client] + arguments)
	_pending.erase(route)
	_refresh()
	return _hud.check(reply, success)


func _act_on_name(typed: String, route: Callable) -> bool:
	if typed.is_empty():
		_hud.notice("Enter a name.")
		return false
	return await _act(route, [typed])


func _ask_first(text: String, verb: String, route: Callable, arguments := []) -> bool:
	return await _hud.people.question.ask(text, verb) and await _act(route, arguments)


# Logs what has waited since an earlier session, or has arrived during a gap in the events.
func _catch_up() -> void:
	is_available = true
	_hud.offer_people()
	_refresh()
	var news: Array[String] = []
	await _load_invitations()
	for invitation: FrontierGame.GroupInvitation in _invited.values():
		news.append(_invitation_news(invitation))
	for contact in (await FrontierGame.friends_list(_client)).contacts:
		if contact.relation == FrontierGame.Relation.INCOMING:
			news.append(FRIEND_NEWS % contact.name)
	for request in (await FrontierGame.guild_requests(_client)).requests:
		news.append(REQUEST_NEWS % request.name)
	var untold := news.filter(func(line: String) -> bool: return line not in _told)
	for line: String in untold if untold.size() <= REMINDERS_MAX else [SUMMARY % news.size()]:
		_hud.add_line(line)
	_told = news


func _refresh() -> void:
	if is_available and _hud.people.visible:
		_tab_loaders[_hud.people.tab].request()


func _load_tab(tab: DemoPeople.Tab) -> void:
	var reply: MarchlandReply
	var draw_rows: Callable
	match tab:
		DemoPeople.Tab.FRIENDS:
			var friends := await FrontierGame.friends_list(_client)
			reply = friends
			draw_rows = _show_friends.bind(friends.contacts)
		DemoPeople.Tab.PARTY:
			var party := await FrontierGame.party_info(_client)
			var rows := await _invitations(FrontierGame.GroupKind.PARTY)
			reply = party
			draw_rows = _show_group.bind(FrontierGame.GroupKind.PARTY, party.message, rows)
		DemoPeople.Tab.GUILD:
			var guild := await FrontierGame.guild_info(_client)
			var rows := await _invitations(FrontierGame.GroupKind.GUILD)
			rows += await (_requests if guild.members else _guilds_found).call()
			reply = guild
			draw_rows = _show_group.bind(FrontierGame.GroupKind.GUILD, guild.message, rows)
		DemoPeople.Tab.RANKING:
			var top := await FrontierGame.leaderboard_top(_client, "ore", 5, 0, false)
			var around := await FrontierGame.leaderboard_around(_client, "ore", 5, 0, false)
			reply = top
			draw_rows = _show_ranking.bind(top.entries + around.entries)
	if tab == _hud.people.tab:
		_hud.people.redraw(draw_rows if reply.is_ok() else _show_refusal.bind(reply))


func _show_refusal(reply: MarchlandReply) -> void:
	_hud.people.begin()
	_hud.people.add_row(MarchlandUi.refusal(reply))


func _show_friends(contacts: Array[FrontierGame.Contact]) -> void:
	var people := _hud.people
	people.begin("Name", {"Add": _act_on_name.bind(FrontierGame.friends_add), "Block": _block})
	var asks := func(one: FrontierGame.Contact) -> bool:
		return one.relation == FrontierGame.Relation.INCOMING
	var others := contacts.filter(
		func(one: FrontierGame.Contact) -> bool: return not asks.call(one)
	)
	for contact: FrontierGame.Contact in contacts.filter(asks) + others:
		var who := [contact.name]
		var remove := _act.bind(FrontierGame.friends_remove, who)
		match contact.relation:
			FrontierGame.Relation.INCOMING:
				var accept := _act.bind(FrontierGame.friends_add, who)
				people.add_row(contact.name, "asks you", {"Accept": accept, "Decline": remove})
			FrontierGame.Relation.OUTGOING:
				people.add_row(contact.name, "has not answered", {"Cancel": remove})
			FrontierGame.Relation.BLOCKED:
				var unblock := _act.bind(FrontierGame.friends_unblock, who)
				people.add_row(contact.name, "blocked", {"Unblock": unblock})
			_:
				var where := "online in region %d" % contact.region if contact.region else "offline"
				var text := "End your friendship with %s?" % who
				remove = _ask_first.bind(text, "Remove", FrontierGame.friends_remove, who)
				people.add_row(contact.name, where, {"Remove": remove})
	people.add_row("", DemoChat.HELP)


func _block(typed: String) -> bool:
	var text := "Block %s? That also ends a friendship." % typed
	if typed and not await _hud.people.question.ask(text, "Block"):
		return false
	return await _act_on_name(typed, FrontierGame.friends_block)


# What is known stays if the world lacks the route, or its rate limit is reached.
func _load_invitations() -> void:
	var reply := await FrontierGame.groups_pending(_client)
	if not reply.is_ok():
		return
	for one in _listed.invitations:
		_invited.erase(one.key)
	_listed = reply.message
	for one in _listed.invitations:
		_invited.erase(one.key)
		_invited[one.key] = one


# Once an invitation is listed, a later list shows whether it has ended.
func _reload_invitations() -> void:
	await _load_invitations()
	_refresh()


func _accept(route: Callable, key: String) -> void:
	if await _act(route, [key]):
		_invited.erase(key)
		_refresh()


func _decline(key: String) -> void:
	_invited.erase(key)
	var reply := await FrontierGame.groups_decline(_client, key)
	if reply.code != MarchlandCode.UNKNOWN_ACTION:
		_hud.check(reply)
	_refresh()


# Returns rows as the arguments of `DemoPeople.add_row`.
func _invitations(kind: FrontierGame.GroupKind) -> Array:
	var is_party := kind == FrontierGame.GroupKind.PARTY
	var accept := FrontierGame.party_accept if is_party else FrontierGame.guild_accept
	await _load_invitations()
	var rows := []
	for one: FrontierGame.GroupInvitation in _invited.values():
		if one.kind == kind:
			var buttons: Dictionary[String, Callable] = {
				"Accept": _accept.bind(accept, one.key),
				"Decline": _decline.bind(one.key),
			}
			var title := one.name if one.name else "%s's party" % one.by
			rows.append([title, "%s invites you" % one.by, buttons])
	if not is_party:
		for request in _listed.requests:
			var buttons: Dictionary[String, Callable] = {"Withdraw": _decline.bind(request.key)}
			rows.append([request.name, "has not answered your request", buttons])
	return rows


func _guilds_found() -> Array:
	if _search.is_empty():
		return []
	var text := _search[0]
	var found := await FrontierGame.guild_search(_client, text, _search[1])
	var rows := []
	for guild in found.guilds:
		var asked := "You asked to join %s." % guild.name
		var buttons: Dictionary[String, Callable] = {
			"Ask to join": _act.bind(FrontierGame.guild_request, [guild.name], asked)
		}
		rows.append([guild.name, "", buttons])
	if found.next:
		var buttons: Dictionary[String, Callable] = {"More": _find_guilds.bind(text, found.next)}
		rows.append(["", "", buttons])
	return (
		rows if rows else [["No guild was found." if found.is_ok() else MarchlandUi.refusal(found)]]
	)


func _find_guilds(text: String, after := "") -> bool:
	_search = [text, after]
	_refresh()
	return false


# The call is refused for a plain member.
func _requests() -> Array:
	var rows := []
	for request in (await FrontierGame.guild_requests(_client)).requests:
		var buttons: Dictionary[String, Callable] = {
			"Admit": _act.bind(FrontierGame.guild_invite, [request.name]),
			"Decline": _act.bind(FrontierGame.guild_decline, [request.name]),
		}
		rows.append([request.name, "asks to join", buttons])
	return rows


func _show_group(kind: FrontierGame.GroupKind, group: FrontierGame.GroupInfo, rows: Array) -> void:
	var people := _hud.people
	if kind == FrontierGame.GroupKind.PARTY:
		people.begin("Name", {"Invite": _act_on_name.bind(FrontierGame.party_invite)})
	elif group.members.is_empty():
		var create := _act_on_name.bind(FrontierGame.guild_create)
		people.begin("Name of a guild", {"Search": _find_guilds, "Create": create})
	else:
		var invite := _act_on_name.bind(FrontierGame.guild_invite)
		people.begin("Name or text", {"Invite": invite, "Set message": _set_message})
		people.add_row(group.name, group.motd)
	if group.members.is_empty():
		people.add_row("You are not in a %s." % _word(FrontierGame.GroupKind, kind))
	for row: Array in rows:
		people.add_row.callv(row)
	var own_rank := FrontierGame.GroupRank.MEMBER
	for member in group.members:
		if member.id == _client.welcome.character_id:
			own_rank = member.rank
	for member in group.members:
		var rank := _word(FrontierGame.GroupRank, member.rank)
		people.add_row(member.name, rank, _buttons_for(member, kind, own_rank))


func _set_message(typed: String) -> bool:
	if typed:
		return await _act(FrontierGame.guild_set_motd, [typed])
	return await _ask_first(
		"Clear the guild's message?", "Clear", FrontierGame.guild_set_motd, [""]
	)


func _buttons_for(
	member: FrontierGame.GroupMember, kind: FrontierGame.GroupKind, own_rank: FrontierGame.GroupRank
) -> Dictionary[String, Callable]:
	var is_party := kind == FrontierGame.GroupKind.PARTY
	var leave := FrontierGame.party_leave if is_party else FrontierGame.guild_leave
	var promote := FrontierGame.party_promote if is_party else FrontierGame.guild_promote
	var kick := FrontierGame.party_kick if is_party else FrontierGame.guild_kick
	var group := _word(FrontierGame.GroupKind, kind)
	if member.id == _client.welcome.character_id:
		return {"Leave": _ask_first.bind("Leave the %s?" % group, "Leave", leave)}
	var buttons: Dictionary[String, Callable] = {}
	if own_rank <= member.rank:
		return buttons
	var is_leader := own_rank == FrontierGame.GroupRank.LEADER
	if is_leader and member.rank == FrontierGame.GroupRank.MEMBER:
		buttons["Promote"] = _act.bind(promote, [member.name, FrontierGame.GroupRank.OFFICER])
	elif is_leader:
		buttons["Demote"] = _act.bind(promote, [member.name, FrontierGame.GroupRank.MEMBER])
		var warning := "Hand the %s over to %s? You cannot take it back." % [group, member.name]
		var request := [member.name, FrontierGame.GroupRank.LEADER]
		buttons["Make leader"] = _ask_first.bind(warning, "Make leader", promote, request)
	var text := "Remove %s from the %s?" % [member.name, group]
	buttons["Kick"] = _ask_first.bind(text, "Kick", kick, [member.name])
	return buttons


func _show_ranking(entries: Array) -> void:
	_hud.people.begin()
	_hud.people.add_row("The fullest bags this week")
	var shown := 0
	for entry: FrontierGame.LeaderboardEntry in entries:
		if entry.rank > shown:
			shown = entry.rank
			_hud.people.add_row("%d. %s: %d" % [entry.rank, entry.name, entry.score])


func _invitation_news(invitation: FrontierGame.GroupInvitation) -> String:
	var group := _word(FrontierGame.GroupKind, invitation.kind)
	return "%s invites you to a %s. Open People to accept." % [invitation.by, group]


func _tell(news: String) -> void:
	_told.assign(_told.slice(-TOLD_MAX) + [news])
	_hud.add_line(news)


func _on_guild_request(request: FrontierGame.SocialGuildRequest) -> void:
	_tell(REQUEST_NEWS % request.name)
	_refresh()


func _on_guild_renamed(event: FrontierGame.SocialGuildRenamed) -> void:
	_hud.add_line("Your guild is now called %s." % event.name)
	_refresh()


func _on_contact(contact: FrontierGame.Contact) -> void:
	if contact.relation == FrontierGame.Relation.INCOMING:
		_tell(FRIEND_NEWS % contact.name)
	_refresh()


func _on_group_changed(event: FrontierGame.GroupChanged) -> void:
	var group := _word(FrontierGame.GroupKind, event.kind)
	_hud.add_line("%s %s the %s." % [event.name, CHANGES[event.change], group])
	_refresh()


func _on_invitation(invitation: FrontierGame.GroupInvitation) -> void:
	_invited[invitation.key] = invitation
	if _invited.size() > INVITED_MAX:
		_invited.erase(_invited.keys()[0])
	_tell(_invitation_news(invitation))
	_invitation_loader.request()
