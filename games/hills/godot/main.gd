extends Node3D
## The game in Godot. Start a world with `cargo run`, and press play.
##
## HillsGame is generated from the rules, by `marchland generate` and by `marchland dev`. After you
## edit level.tscn, export it to ../content/map.level with Project > Tools > Export Marchland Map.

const Character := preload("character.gd")
## The pages of the world's first node.
const PAGES := "http://127.0.0.1:7201/play/"
## Less than the rules allow, because the server sees the player a little later.
const REACH_M := 1.2
const EYES := Vector3(0.0, 1.5, 0.0)

## If this is empty, each window plays as a new guest.
@export var player_name := ""

var _has_token := false
var _is_taking := false

@onready var client: MarchlandClient = $MarchlandClient
@onready var game := HillsGame.new(client)
@onready var spawner: MarchlandSpawner = $MarchlandSpawner
@onready var player: Character = $Player
@onready var camera_arm: SpringArm3D = $CameraArm
@onready var http: HTTPRequest = $HTTPRequest
@onready var status: Label = $Hud/Status


func _ready() -> void:
	if player_name.is_empty():
		player_name = "Guest%d" % randi_range(1, 999999)
	player.dress(player_name)
	spawner.scenes = {
		HillsGame.EntityKind.CHARACTER: preload("character.tscn"),
		HillsGame.EntityKind.GEM: preload("gem.tscn"),
		HillsGame.EntityKind.MONSTER: preload("monster.tscn"),
	}
	client.session_ended.connect(func(_code: int, reason: String) -> void: _say(reason))
	game.score_changed.connect(_on_score_changed)
	if await client.enter(_ask_for_token, player_name) != OK and not _has_token:
		_say("No development world answers at %s. Start one: cargo run" % PAGES)
		print("For a deployed world, sign in to an account: see marchland/docs/accounts.md")


func _unhandled_input(event: InputEvent) -> void:
	if event.is_action_pressed("jump"):
		client.jump()
	elif event.is_action_released("jump"):
		client.release_jump()
	elif event.is_action_pressed("use"):
		HillsGame.door_toggle(client)


func _process(delta: float) -> void:
	var keys := Input.get_vector("left", "right", "forward", "back")
	client.walk = keys.rotated(-camera_arm.rotation.y)
	if client.is_3d:
		player.position = client.position_3d
	if keys:
		# Models face -Z.
		var heading := -client.walk.angle() - PI / 2.0
		player.rotation.y = rotate_toward(player.rotation.y, heading, 12.0 * delta)
	camera_arm.position = player.position + EYES
	for entity: MarchlandEntity in client.world.entities.values():
		var components := HillsGame.components_of(entity)
		if components.wall:
			_show_door(entity.position_3d, components.wall.is_open, delta)
		elif components.gem and components.gem.is_there:
			if entity.position_3d.distance_to(player.position) < REACH_M:
				_take_gem()


## The level already has the door's node. An open door sinks into the ground.
func _show_door(underside: Vector3, is_open: bool, delta: float) -> void:
	for door: Node3D in get_tree().get_nodes_in_group("door"):
		if door.global_position.distance_to(underside) < 1.5:
			var y := underside.y + (-1.3 if is_open else 1.3)
			door.global_position.y = move_toward(door.global_position.y, y, 12.0 * delta)


func _take_gem() -> void:
	if not _is_taking:
		_is_taking = true
		await HillsGame.gem_take(client)
		_is_taking = false


func _on_score_changed(score: HillsGame.Score) -> void:
	if score:
		_say("Gems: %d" % score.gems)


func _say(text: String) -> void:
	print(text)
	status.text = text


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
