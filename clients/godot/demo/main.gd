extends Node
## The demo world: an example of a game that uses [MarchlandClient].

const RESTORED_S := 3.0
const OUTAGE_S := 10.0
## Longer than a failover.
const STALL_MS := 2000
## A pointer that is this far from the character makes it walk at full speed.
const FULL_SPEED_PIXELS := 32.0
## A shorter press of the pointer is a click, which walks to its place.
const CLICK_MS := 250

var hud: DemoHud
var economy: DemoEconomy

# Whether the pointer or a finger is held on the ground, and where on the screen.
var _follows_pointer := false
var _pointer := Vector2.ZERO
var _pressed_ms := 0
var _pressed_at := Vector2.ZERO
var _is_stalled := false
# The address that the player has entered.
var _server := ""
var _chat: DemoChat
var _social: DemoSocial
var _instances: DemoInstances
var _moves: DemoMoves
var _world_terrain: DemoTerrain
# The content that `_world_terrain` belongs to.
var _terrain_hash := 0

@onready var client: MarchlandClient = $MarchlandClient
@onready var spawner: MarchlandSpawner = $MarchlandSpawner
@onready var pages: DemoServerPages = $ServerPages
@onready var servers: DemoServers = $Servers
@onready var ground: DemoGround = $World/Ground
@onready var player: DemoCharacter = $World/Player
@onready var sign_in: DemoSignIn = $Interface/SignIn
@onready var lobby: DemoLobby = $Interface/Lobby
@onready var overlay: MarchlandDebugOverlay = $Interface/Overlay


func _ready() -> void:
	_make_hud()
	client.session_ended.connect(_on_session_ended)
	client.area_event.connect(_on_area_event)
	spawner.scenes[FrontierGame.EntityKind.PILE] = preload("ore.tscn")
	spawner.scenes[FrontierGame.EntityKind.WALL] = preload("door.tscn")
	spawner.spawned.connect(_show_health_of)
	client.instance_changed.connect(_on_instance_changed)
	client.walls.changed.connect(_on_walls_changed)
	client.notice_received.connect(_announce)
	sign_in.chosen.connect(enter)
	sign_in.account_wanted.connect(_open_lobby)
	lobby.chosen.connect(_enter_as)
	lobby.cancelled.connect(_ask.bind(""))
	servers.asked.connect(_on_servers_asked)
	servers.explained.connect(_announce)
	_show_backdrop()
	if MarchlandAccounts.is_launched():
		_enter_as_launched()


func _process(_delta: float) -> void:
	if not hud.visible:
		return
	client.walk = _direction()
	_moves.update(Input.is_action_pressed("sprint") and not _is_typing())
	player.position = client.position
	player.facing = client.facing
	DemoCharacter.thin_out_names($World.get_children(), player)
	if _is_stalled != (client.stalled_ms >= STALL_MS):
		_is_stalled = not _is_stalled
		hud.banner("This region has stopped. Your actions are kept." if _is_stalled else "")


func _unhandled_input(event: InputEvent) -> void:
	if not hud.visible:
		return
	if event is InputEventMouse:
		var mouse: InputEventMouse = event
		_pointer = mouse.position
		if event.is_pressed():
			get_viewport().gui_release_focus()
			_follows_pointer = mouse.button_mask & MOUSE_BUTTON_MASK_LEFT != 0
			_pressed_ms = Time.get_ticks_msec()
			_pressed_at = ground.get_canvas_transform().affine_inverse() * _pointer
		elif event is InputEventMouseButton and _follows_pointer:
			if Time.get_ticks_msec() - _pressed_ms < CLICK_MS:
				client.walk_to(_pressed_at)
	elif event.is_action_pressed("economy"):
		economy.toggle()
	elif event.is_action_pressed("people"):
		hud.toggle_people()
	elif event.is_action_pressed("ui_cancel"):
		get_viewport().gui_release_focus()
	elif not _is_typing():
		_on_game_key(event)


## Enters with the lobby's account if it is signed in, and otherwise with a development token.
func enter(address: String, character_name: String, sprite := "") -> void:
	_use_server(address)
	var map := await pages.fetch_map()
	if map == null:
		_ask(pages.problem)
		return
	_world_terrain = DemoTerrain.new(map)
	client.units_per_metre = _world_terrain.pixels_per_metre
	var credentials := _ask_for_token.bind(character_name.to_lower())
	if lobby.accounts.is_signed_in():
		client.edges = lobby.accounts.edges
		credentials = lobby.accounts.token
	var result := await client.enter(credentials, character_name)
	if result == ERR_ALREADY_EXISTS and character_name != character_name.to_lower():
		# The page /play keeps the capitals in the account's name.
		result = await client.enter(_ask_for_token.bind(character_name), character_name)
	if result != OK:
		return
	_terrain_hash = client.walls.content_hash
	_show_map()
	servers.watch(pages.address)
	player.title = character_name
	# A client is not sent its own look. By default, the rules derive it from the character's id.
	var by_id := DemoSprites.variant_of("player", client.welcome.character_id)
	player.sprite = sprite if sprite else by_id
	sign_in.hide()
	hud.show()
	player.show()
	hud.add_line("Welcome to %s, %s." % [client.welcome.world, character_name])
	print("Entered as %s." % character_name)
	refresh_items()


func gather() -> void:
	var reply := await Frontier.gather(client)
	_tell("You gathered", reply, reply.gathered)


func pick_up() -> void:
	if economy.goods.piles():
		_tell("", await FrontierGame.bag_pick_up(client, FrontierGame.BagPickUp.new()), null)
		return
	var reply := await Frontier.pick_up(client)
	_tell("You picked up", reply, reply.gathered)


func drop(item: Frontier.Item) -> void:
	_tell("", await Frontier.drop(client, item.id), null)


func say(text: String) -> void:
	var is_said: bool
	if _social.is_available:
		is_said = await _chat.say(text)
	else:
		is_said = hud.check(await Frontier.say(client, text))
	if not is_said:
		hud.keep_draft(text)


func refresh_items() -> void:
	var reply := await Frontier.inventory(client)
	var bag: FrontierGame.Bag = economy.goods.own("bag")
	var worn := bag.worn.values() if bag else []
	worn = worn.map(func(lot: FrontierGame.Lot) -> int: return lot.item)
	if reply.items != null:
		hud.show_items(
			reply.items.items.filter(func(item: Frontier.Item) -> bool: return item.id not in worn)
		)


## Everything that shows or remembers a player's affairs belongs to the HUD, and goes with it.
func _make_hud() -> void:
	hud = preload("hud.tscn").instantiate()
	$Interface.add_child(hud)
	$Interface.move_child(hud, 0)
	hud.gather_pressed.connect(gather)
	hud.pick_up_pressed.connect(pick_up)
	hud.drop_pressed.connect(drop)
	hud.said.connect(say)
	hud.show_regions_of(servers)
	client.connection_lost.connect(hud.banner.bind("Connection lost. Trying again …"))
	client.connection_restored.connect(hud.banner.bind("Back in the world", RESTORED_S))
	_chat = DemoChat.new(client, hud)
	_chat.said_nearby.connect(_on_said_nearby)
	_social = DemoSocial.new(client, hud)
	_instances = DemoInstances.new(client, hud)
	_instances.fight_changed.connect(_show_health)
	_instances.fight_ended.connect(_on_fight_ended)
	_moves = DemoMoves.new(client, hud)
	var game := FrontierGame.new(client)
	game.bag_changed.connect(refresh_items.unbind(1))
	economy = DemoEconomy.new(client, game, hud)
	for part: Node in [_chat, _social, _instances, _moves, economy]:
		hud.add_child(part)


func _on_game_key(event: InputEvent) -> void:
	var actions: Dictionary[String, Callable] = {
		"gather": gather,
		"pick_up": pick_up,
		"strike": _instances.strike,
		"dash": _moves.dash,
		"door": _moves.toggle_door,
		"cave": _instances.press.bind("Cave"),
		"duel": _instances.press.bind("Duel"),
		"house": _instances.press.bind("House"),
		"leave": _instances.press.bind("Leave"),
		"small_bag": hud.focus_items,
		"speak": hud.start_speaking,
		"borders": hud.toggle_borders,
		"overlay": overlay.set_visible.bind(not overlay.visible),
	}
	for action in actions:
		if event.is_action_pressed(action):
			actions[action].call()


## Shows the result of an action.
func _tell(how: String, reply: MarchlandReply, came: Frontier.Gathered) -> void:
	if hud.check(reply) and came != null:
		hud.notice("%s %s" % [how, DemoOre.name_of(came.kind).to_lower()])
	refresh_items()


## Whether a field or a panel has the keyboard.
func _is_typing() -> bool:
	return get_viewport().gui_get_focus_owner() != null


## Where the player wants to go: by keys, or to where the pointer or a finger is held.
func _direction() -> Vector2:
	if _is_typing():
		return Vector2.ZERO
	_follows_pointer = _follows_pointer and Input.is_mouse_button_pressed(MOUSE_BUTTON_LEFT)
	if _follows_pointer:
		var way := _pointer - player.get_global_transform_with_canvas().origin
		return (way / FULL_SPEED_PIXELS).limit_length()
	return Input.get_vector("left", "right", "up", "down")


# The same server keeps its other nodes, in case the one that was entered has failed since.
func _use_server(address: String) -> void:
	if address != _server:
		_server = address
		pages.address = address
		pages.others = []


func _on_servers_asked() -> void:
	if hud.visible and servers.addresses():
		pages.others = servers.addresses()


func _ask_for_token(account: String) -> String:
	var page := await pages.fetch("/play/token?name=%s" % account.uri_encode())
	if page.is_empty():
		return ""
	var edges := PackedStringArray([page["ws"]])
	for edge: String in page.get("edges", []):
		if edge not in edges:
			edges.append(edge)
	client.edges = edges
	return page["token"]


func _open_lobby() -> void:
	_use_server(sign_in.address())
	var page := await pages.fetch("/play/regions.json")
	if page.is_empty():
		_ask(pages.problem)
		return
	lobby.accounts.edges = page.get("edges", [])
	sign_in.hide()
	lobby.open()


func _enter_as(character: MarchlandAnswer.Character) -> void:
	lobby.hide()
	enter(sign_in.address(), character.name, DemoLobby.sprite_of(character))


func _enter_as_launched() -> void:
	sign_in.hide()
	var answer := await lobby.accounts.sign_in_from_launcher()
	for character in (await lobby.accounts.list_characters()).characters():
		if character.name == lobby.accounts.launched_character:
			_enter_as(character)
			return
	lobby.open(answer.error)


## Returns to the screen that the player came from.
func _ask(problem: String) -> void:
	if lobby.accounts.is_signed_in():
		lobby.open(problem)
	else:
		lobby.hide()
		sign_in.ask(problem)


func _show_backdrop() -> void:
	ground.terrain = DemoTerrain.new(DemoMap.village())
	player.position = ground.terrain.size * DemoTerrain.CELL_PIXELS / 2.0


func _show_map() -> void:
	var terrain := _world_terrain
	if client.instance != null:
		var map := DemoMap.interior(client.walls, client.instance.template)
		var is_known := map != null and client.walls.size != Vector2i.ZERO
		terrain = DemoTerrain.new(map) if is_known else null
	ground.terrain = terrain
	if terrain != null:
		client.units_per_metre = terrain.pixels_per_metre


func _show_health() -> void:
	player.health = _instances.health_of(client.welcome.self_entity)
	for entity: MarchlandEntity in client.world.entities.values():
		_show_health_of(spawner.node_of(entity))


func _show_health_of(node: Node) -> void:
	var figure := node as DemoFigure
	if figure != null:
		figure.health = _instances.health_of(figure.entity.id)


func _on_instance_changed(instance: MarchlandMessages.InstanceMessage) -> void:
	_show_map()
	hud.offer_borders(instance == null)
	if instance != null:
		FrontierGame.instance_ready(client, instance.serial)


func _on_walls_changed() -> void:
	if client.instance != null:
		_show_map()
	elif hud.visible and client.walls.size and client.walls.content_hash != _terrain_hash:
		_reload_map()


## An upgrade may have changed the world's map.
func _reload_map() -> void:
	var content_hash := client.walls.content_hash
	# A new sign-in may need `pages` meanwhile.
	var request := DemoServerPages.new()
	request.address = pages.address
	request.others = pages.others
	add_child(request)
	var map := await request.fetch_map()
	request.queue_free()
	if map != null and hud.visible:
		_terrain_hash = content_hash
		_world_terrain = DemoTerrain.new(map)
		_show_map()


func _on_fight_ended(outcome: String) -> void:
	_announce(outcome)
	# The boss leaves ore in the bag.
	refresh_items()


func _announce(note: String) -> void:
	hud.add_line(note)
	if client.is_connected_to_world():
		hud.banner(note, OUTAGE_S)


func _on_session_ended(_code: int, reason: String) -> void:
	hud.hide()
	hud.queue_free()
	_make_hud()
	player.hide()
	player.hide_bubble()
	_show_backdrop()
	_ask(reason if pages.problem.is_empty() else pages.problem)


func _on_area_event(kind: int, _where: Vector2, body: PackedByteArray) -> void:
	var said := Frontier.Said.decode(body) if kind == Frontier.Event.SAID else null
	if said == null:
		return
	_on_said_nearby(said.name, said.text)
	# Small talk would push whispers out of view. Where there is a chat, players use that.
	var is_villager := func(one: DemoCharacter) -> bool: return one.sprite.begins_with("villager")
	if not _social.is_available and not _characters_named(said.name).any(is_villager):
		hud.add_line("%s: %s" % [said.name, said.text])


func _on_said_nearby(speaker: String, text: String) -> void:
	for character: DemoCharacter in _characters_named(speaker):
		character.say(text)


func _characters_named(title: String) -> Array:
	return $World.get_children().filter(
		func(child: Node) -> bool: return child is DemoCharacter and child.get("title") == title
	)
