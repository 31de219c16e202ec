extends Node2D
## The game in Godot. Start a world with `cargo run`, and press play.
##
## MeadowGame is generated from the rules, by `marchland generate` and by `marchland dev`.

## The pages of the world's first node.
const PAGES := "http://127.0.0.1:7201/play/"
const COLOURS: Dictionary[int, Color] = {
	MeadowGame.EntityKind.CHARACTER: Color.STEEL_BLUE,
	MeadowGame.EntityKind.WELL: Color.GOLD,
}

@export var player_name := "Grace"

var _has_token := false

@onready var client: MarchlandClient = $MarchlandClient
@onready var game := MeadowGame.new(client)
@onready var camera: Camera2D = $Camera2D
@onready var http: HTTPRequest = $HTTPRequest
@onready var status: Label = $Hud/Status


func _ready() -> void:
	client.session_ended.connect(func(_code: int, reason: String) -> void: _say(reason))
	game.purse_changed.connect(_on_purse_changed)
	game.chat_line.connect(_on_chat_line)
	if await client.enter(_ask_for_token, player_name) == OK:
		MeadowGame.chat_say(client, MeadowGame.ChatChannel.LOCAL, "", "Hello!")
	elif not _has_token:
		_say("No development world answers at %s. Start one: cargo run" % PAGES)
		print("For a deployed world, sign in to an account: see marchland/docs/accounts.md")


func _process(_delta: float) -> void:
	client.walk = Input.get_vector("ui_left", "ui_right", "ui_up", "ui_down")
	camera.position = client.position
	if Input.is_action_just_pressed("ui_accept"):
		_draw_gold()
	queue_redraw()


func _draw() -> void:
	for entity: MarchlandEntity in client.world.entities.values():
		var place := client.to_scene(Vector2(entity.position.x, entity.position.z))
		var colour: Color = COLOURS.get(entity.kind, Color.TOMATO)
		draw_circle(place, 8.0, colour)
		var well := MeadowGame.components_of(entity).well
		var label := "%d gold" % well.gold if well else entity.name
		draw_string(ThemeDB.fallback_font, place + Vector2(-16, -12), label)
	draw_circle(client.position, 8.0, Color.WHITE)


func _draw_gold() -> void:
	var drawn := await MeadowGame.well_draw(client)
	if not drawn.is_ok():
		_say(drawn.reason())


func _on_purse_changed(purse: MeadowGame.Purse) -> void:
	if purse:
		_say("Gold: %d" % purse.gold)


func _on_chat_line(line: MeadowGame.ChatLine) -> void:
	_say("%s: %s" % [line.name, line.text])


func _say(text: String) -> void:
	print(text)
	status.text = text + "\nArrow keys walk. Space draws gold from a well."


## A deployed world has no such page. Its players sign in with MarchlandAccounts, or at your site.
func _ask_for_token() -> String:
	var page := await _fetch("token?name=" + player_name.uri_encode())
	_has_token = "token" in page
	return page.get("token", "")


## Empty if the node does not answer.
func _fetch(page: String, retries := 3) -> Dictionary:
	if http.request(PAGES + page) != OK:
		return {}
	var answer: Array = await http.request_completed
	# One long frame, as when shaders are compiled, uses up the whole timeout.
	if answer[0] == HTTPRequest.RESULT_TIMEOUT and retries > 0:
		return await _fetch(page, retries - 1)
	var body: PackedByteArray = answer[3]
	return JSON.parse_string(body.get_string_from_utf8()) if answer[1] == 200 else {}
