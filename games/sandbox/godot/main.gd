extends Node2D
## The game in Godot. Start a world with `marchland dev`, and press play.
##
## SandboxGame is generated from the rules, by `marchland generate` and by `marchland dev`.

## The pages of the world's first node.
const PAGES := "http://127.0.0.1:7201/play/"

@export var player_name := "Grace"

var _has_token := false
# Null while none is open.
var _chest: MarchlandEntity
# Where the held mouse button has last used the tool.
var _worked_cell := Vector2i.MAX

@onready var client: MarchlandClient = $MarchlandClient
@onready var game := SandboxGame.new(client)
@onready var spawner: MarchlandSpawner = $Standing/MarchlandSpawner
@onready var player: Person = $Standing/Player
@onready var water: Sprite2D = $Water
@onready var cursor: Control = $Cursor
@onready var camera: Camera2D = $Camera2D
@onready var http: HTTPRequest = $HTTPRequest
@onready var hud: Hud = $Hud


func _ready() -> void:
	spawner.scenes = {
		SandboxGame.EntityKind.CHARACTER: preload("res://scenes/person.tscn"),
		SandboxGame.EntityKind.CROP: preload("res://scenes/crop.tscn"),
		SandboxGame.EntityKind.CHEST: preload("res://scenes/chest.tscn"),
	}
	player.dress(player_name)
	client.session_ended.connect(func(_code: int, reason: String) -> void: hud.say(reason, true))
	game.wallet_changed.connect(_on_wallet_changed)
	hud.put.connect(_put)
	hud.taken.connect(_take)
	if await client.enter(_ask_for_token, player_name) != OK and not _has_token:
		hud.say("No development world answers at %s. Start one: marchland dev" % PAGES, true)
		print("For a deployed world, sign in to an account: see marchland/docs/accounts.md")


func _process(_delta: float) -> void:
	client.walk = Input.get_vector("left", "right", "up", "down")
	player.position = client.position
	player.facing = client.facing
	camera.position = client.position
	# The water lies under all land, and follows the camera by whole repeats of its texture.
	water.position = client.position.snapped(water.texture.get_size())
	var cell := _cell_under_mouse()
	cursor.position = client.world.layers.cell_center(cell) - cursor.size / 2
	cursor.visible = _is_in_reach(cell)
	if _chest and not _is_in_reach(_cell_of(_chest)):
		open(null)


func _unhandled_input(event: InputEvent) -> void:
	var mouse := event as InputEventMouse
	if mouse == null:
		return
	var cell := _cell_under_mouse()
	if mouse.button_mask & MOUSE_BUTTON_MASK_LEFT and (mouse.is_pressed() or cell != _worked_cell):
		_worked_cell = cell
		_work(cell)
	elif mouse.button_mask & MOUSE_BUTTON_MASK_RIGHT and mouse.is_pressed():
		open(chest_at(cell))


func _work(cell: Vector2i) -> void:
	if hud.plan.is_empty():
		_report(await SandboxGame.work_dig(client, cell))
	else:
		_report(await SandboxGame.work_build(client, cell, hud.plan))


func _put(item: String) -> void:
	if _chest:
		var count: int = game.own.wallet.amounts.get(item, 0)
		_report(await SandboxGame.chest_put(client, _cell_of(_chest), item, count))


func _take(item: String) -> void:
	var count: int = SandboxGame.components_of(_chest).chest.contents.get(item, 0)
	_report(await SandboxGame.chest_take(client, _cell_of(_chest), item, count))


func _report(reply: MarchlandReply) -> void:
	if not reply.is_ok():
		hud.say(reply.reason())


## Null closes the open chest.
func open(chest: MarchlandEntity) -> void:
	if _chest:
		_chest.look_changed.disconnect(_show_chest)
		_chest.left.disconnect(open)
	_chest = chest
	hud.hide_chest()
	if chest:
		chest.look_changed.connect(_show_chest)
		chest.left.connect(open.bind(null))
		_show_chest()


func _show_chest() -> void:
	hud.show_chest(SandboxGame.components_of(_chest).chest.contents)


func _on_wallet_changed(wallet: SandboxGame.Wallet) -> void:
	hud.show_bag((wallet if wallet else SandboxGame.Wallet.new()).amounts)


func chest_at(cell: Vector2i) -> MarchlandEntity:
	for entity: MarchlandEntity in client.world.entities.values():
		if _cell_of(entity) == cell and SandboxGame.components_of(entity).chest:
			return entity
	return null


func _cell_of(entity: MarchlandEntity) -> Vector2i:
	return client.world.layers.cell_at(
		client.to_scene(Vector2(entity.position.x, entity.position.z))
	)


func _cell_under_mouse() -> Vector2i:
	return client.world.layers.cell_at(get_global_mouse_position())


func _is_in_reach(cell: Vector2i) -> bool:
	var pixels := client.position.distance_to(client.world.layers.cell_center(cell))
	return pixels <= Limits.REACH * client.units_per_metre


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
