class_name DemoChat
extends Node
## The demo's chat: its commands, its lines, and what was said while the player was away.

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
## More than a page of history.
const HEARD_MAX := 40

var _client: MarchlandClient
var _hud: DemoHud
var _game: FrontierGame
# The line that the player has clicked, for the next report.
var _picked: FrontierGame.ChatLine
# The numbers and times of each channel's latest lines, which its history repeats.
var _heard: Dictionary[FrontierGame.ChatChannel, Array] = {}
var _has_recalled := false


func _init(client: MarchlandClient, hud: DemoHud) -> void:
	_client = client
	_hud = hud
	_game = FrontierGame.new(client)
	_game.chat_line.connect(_show)
	_game.social_line_removed.connect(hud.lines.remove)
	client.resync.connect(_recall)
	hud.lines.line_pressed.connect(_on_line_pressed)


## Sends a line to those nearby, or runs a command. Returns false if it was refused.
func say(typed: String) -> bool:
	var command := typed.get_slice(" ", 0)
	var rest := typed.substr(command.length()).strip_edges()
	if not typed.begins_with("/"):
		var local := FrontierGame.ChatChannel.LOCAL
		return _hud.check(await FrontierGame.chat_say(_client, local, "", typed))
	if command == "/report" and rest:
		return await _report(rest)
	if command == "/join":
		return _hud.check(await FrontierGame.chat_join(_client, rest), "You joined #%s." % rest)
	if command == "/leave":
		return _hud.check(await FrontierGame.chat_leave(_client, rest), "You left #%s." % rest)
	if command in CHANNELS:
		var to := _first_word(rest)[0] if command in ["/w", "/c"] else ""
		var text := _first_word(rest)[1] if to else rest
		var echo := "[to %s]: %s" % [to, text] if command == "/w" else ""
		return _hud.check(await FrontierGame.chat_say(_client, CHANNELS[command], to, text), echo)
	_hud.add_line(HELP)
	return command == "/help"


func _report(typed: String) -> bool:
	var parts := _first_word(typed)
	var line: FrontierGame.ChatLine = null
	if _picked != null and (typed + " ").begins_with(_picked.name + " "):
		parts = [_picked.name, typed.trim_prefix(_picked.name).strip_edges()]
		# The server has the text, and the request would be too large with it.
		line = FrontierGame.ChatLine.decode(_picked.encode())
		line.text = ""
	var reply := await FrontierGame.chat_report(_client, parts[0], parts[1], line)
	if reply.is_ok():
		_picked = null
	return _hud.check(reply, "You reported %s." % parts[0])


# The first word and the rest. A name with spaces is written in double quotes.
static func _first_word(text: String) -> PackedStringArray:
	var found := RegEx.create_from_string('^(?|"([^"]* [^"]*)"|([^ ]*))').search(text)
	return [found.get_string(1), text.substr(found.get_end()).strip_edges()]


# At a sign-in, the history goes on top, so that it does not bury the whispers that have waited.
func _recall() -> void:
	var is_earlier := not _has_recalled
	_has_recalled = true
	var lines: Array[FrontierGame.ChatLine] = []
	for command: String in ["/guild", "/party"]:
		lines.append_array(
			(await FrontierGame.chat_history(_client, CHANNELS[command], "", 0)).lines
		)
	lines.sort_custom(_is_older)
	if is_earlier:
		lines.reverse()
	for line in lines:
		_show(line, is_earlier)


func _is_older(one: FrontierGame.ChatLine, other: FrontierGame.ChatLine) -> bool:
	return [one.time, one.number] < [other.time, other.number]


func _show(line: FrontierGame.ChatLine, is_earlier := false) -> void:
	if line.channel in [FrontierGame.ChatChannel.GUILD, FrontierGame.ChatChannel.PARTY]:
		var heard: Array = _heard.get(line.channel, [])
		if [line.number, line.time] in heard:
			return
		_heard[line.channel] = heard.slice(-HEARD_MAX) + [[line.number, line.time]]
	var prefix := "[%s] " % str(FrontierGame.ChatChannel.find_key(line.channel)).capitalize()
	if line.channel == FrontierGame.ChatChannel.NAMED:
		prefix = "[#%s] " % line.to
	elif line.channel == FrontierGame.ChatChannel.LOCAL:
		prefix = ""
		said_nearby.emit(line.name, line.text)
	_hud.lines.add("%s%s: %s" % [prefix, line.name, line.text], line, is_earlier)


func _on_line_pressed(line: FrontierGame.ChatLine) -> void:
	if line.from != _client.welcome.character_id:
		_picked = line
		_hud.start_speaking("/report %s " % line.name)
