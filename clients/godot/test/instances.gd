extends SceneTree
## Visits the demo's cave, house and arena, and kills the cave's node during the fight: [code]godot
## --path . -s test/instances.gd -- ready.json [FOLDER][/code]. With a folder and a display, it
## takes pictures.

const STEP_MAX_MS := 30000
const CAVE_TILES := Vector2i(36, 22)

var _cluster: TestCluster
var _demo: Node
var _client: MarchlandClient
var _hud: DemoHud
var _player: DemoCharacter
var _other := MarchlandClient.new()
var _door: Vector2
var _world_tiles: Vector2i
var _visited: Array[String] = []
var _losses := 0


func _initialize() -> void:
	RenderingServer.render_loop_enabled = false
	_cluster = TestCluster.new(OS.get_cmdline_user_args()[0])
	root.add_child(_cluster)
	root.add_child(_other)
	_play()


func _play() -> void:
	root.size = Vector2i(1280, 720)
	_demo = (load("res://demo/main.tscn") as PackedScene).instantiate()
	root.add_child(_demo)
	await process_frame
	_client = _demo.get("client")
	_hud = _demo.get("hud")
	_player = _demo.get("player")
	_client.connection_lost.connect(func() -> void: _losses += 1)
	_client.instance_changed.connect(_on_instance_changed)
	await _demo.call(&"enter", _cluster.nodes()[0]["http"], "Ida")
	_other.edges = _cluster.edges()
	await _other.enter(await _cluster.token("olaf"), "Olaf")
	_door = _client.to_world(_client.position)
	_world_tiles = _client.walls.size

	await _visits_the_house()
	await _duels()
	await _is_refused()
	await _fights_through_a_failure()
	var wanted := "house world arena world cave world"
	await _check("each change of map is reported once", " ".join(_visited) == wanted)

	print("instances: ok")
	_other.leave()
	_demo.queue_free()
	await process_frame
	quit()


func _visits_the_house() -> void:
	await _press("House")
	await _is_in("house")
	await _check("there is nothing to strike", not _button("Strike").visible)
	await _take("godot-house")
	await _press("Leave")
	await _is_at_the_door()


func _duels() -> void:
	await _press("Duel")
	await _until("it waits", func() -> bool: return "Cancel duel" in _button("Duel").text)
	await _press("Duel")
	await _reads("The duel is cancelled.")
	await _press("Duel")
	await FrontierGame.match_join(_other, "duel")
	await _is_in("arena")
	await _until("the opponent has a health bar", func() -> bool: return _health("Olaf") == 1.0)
	await _until("and is inside", func() -> bool: return _other.instance != null)
	root.size = Vector2i(390, 844)
	await _take("godot-arena-phone")
	root.size = Vector2i(1280, 720)
	await FrontierGame.instance_leave(_other)
	await _reads("Ida wins the duel.")
	# The arena closes by itself.
	await _is_at_the_door()


func _is_refused() -> void:
	var game := FrontierGame.new(_client)
	var keys: Array[String] = []
	game.group_invitation.connect(
		func(it: FrontierGame.GroupInvitation) -> void: keys.append(it.key)
	)
	await FrontierGame.party_invite(_other, "Ida")
	await _until("an invitation arrives", func() -> bool: return not keys.is_empty())
	await FrontierGame.party_accept(_client, keys[0])
	await FrontierGame.cave_enter(_other, 99)
	await _reads("You cannot enter: `level` must be between 1 and 10.")


func _fights_through_a_failure() -> void:
	await _press("Cave")
	await _is_in("cave")
	await _until("the boss has a health bar", func() -> bool: return _health("Cave beast") == 1.0)
	await _check("and is large", _figure("Cave beast").scale.x > 1.0)
	await _resume_at(_edge())
	await _check("a resume keeps the cave's walls", _client.walls.size == CAVE_TILES)
	# Before the fight, which the player would lose after 15 s.
	await _owner_that_is_not_the_edge()

	Input.action_press("right")
	await _until("it nears the boss", _is_near_the_boss)
	Input.action_release("right")
	await _until(
		"the boss attacks a player who is ready", func() -> bool: return _player.health < 1.0
	)
	var health := await _strike()
	await _check("a blow hurts the boss", health == 190)
	await _take("godot-cave")

	var owner := await _owner_that_is_not_the_edge()
	var losses := _losses
	var serial := _client.instance.serial
	_cluster.kill(owner)
	# Only a new owner can answer.
	await _check("the boss's health survives its node", await _boss_health() == health)
	await _until("the bar agrees", func() -> bool: return _health("Cave beast") == health / 200.0)
	await _check("the fight continues", await _strike() == health - 10)
	await _check("in the same instance", _client.instance.serial == serial)
	await _press("Leave")
	await _is_at_the_door()
	await _check("the socket has stayed open", _losses == losses)
	await _check("the node returns", await _cluster.recovered(owner))


func _is_near_the_boss() -> bool:
	# After a resume, entities can take a few frames to come into view again.
	var boss := _figure("Cave beast")
	return boss != null and boss.position.x < _player.position.x + 6.0 * _client.units_per_metre


## Lands one blow, and returns the boss's health.
func _strike() -> int:
	var end_ms := Time.get_ticks_msec() + STEP_MAX_MS
	while not (await FrontierGame.fight_strike(_client)).is_ok() and Time.get_ticks_msec() < end_ms:
		await process_frame
	return await _boss_health()


func _boss_health() -> int:
	for fighter in (await FrontierGame.fight_show(_client)).fighters:
		if fighter.name == "Cave beast":
			return fighter.health
	return -1


## Moves the client to another edge if its own is on the owner's node.
func _owner_that_is_not_the_edge() -> Dictionary:
	var end_ms := Time.get_ticks_msec() + STEP_MAX_MS
	while Time.get_ticks_msec() < end_ms:
		var owner := await _cluster.owner_of(_client.world.region)
		if owner.is_empty():
			continue
		if owner["ws"] != _edge():
			return owner
		var edges := _cluster.edges()
		await _resume_at(edges[(edges.find(_edge()) + 1) % edges.size()])
	await _check("the instance has an owner", false)
	return {}


func _edge() -> String:
	return _client.figures()["edge"]


func _resume_at(edge: String) -> void:
	var session: MarchlandSession = _client.get("_session")
	var frames := _client.world.frames
	session.set("_other_edge", edge)
	session.drop()
	await _until("the session resumes", func() -> bool: return _client.world.frames > frames)


func _on_instance_changed(instance: MarchlandMessages.InstanceMessage) -> void:
	_visited.append(instance.template if instance else "world")


func _is_in(template: String) -> void:
	await _until("it enters the " + template, func() -> bool: return _client.instance != null)
	await _check("which has that template", _client.instance.template == template)
	var side := Vector2(_client.walls.size) * _client.walls.tile_m * _client.units_per_metre
	var drawn := (_demo.get("ground") as DemoGround).terrain.size * DemoTerrain.CELL_PIXELS
	await _check(
		"and its own ground", _client.walls.size != _world_tiles and Vector2(drawn) == side
	)


func _is_at_the_door() -> void:
	await _until("it returns to the world", func() -> bool: return _client.instance == null)
	await _check("at the door", _client.to_world(_client.position).distance_to(_door) < 0.01)
	await _check("with its walls", _client.walls.size == _world_tiles)
	await _check("and without a health bar", _player.health < 0.0)


func _figure(name: String) -> DemoFigure:
	for entity: MarchlandEntity in _client.world.entities.values():
		if entity.name == name:
			return (_demo.get("spawner") as MarchlandSpawner).node_of(entity)
	return null


func _health(name: String) -> float:
	return _figure(name).health if _figure(name) != null else -1.0


func _button(name: String) -> Button:
	return _hud.get_node("%" + name)


func _press(name: String) -> void:
	await _until("the button %s is shown" % name, _button(name).is_visible_in_tree)
	_button(name).pressed.emit()


func _reads(text: String) -> void:
	var lines: Label = _hud.get_node("%Lines")
	await _until("the log has the line", func() -> bool: return lines.text.contains(text))


func _until(what: String, is_so: Callable) -> void:
	var end_ms := Time.get_ticks_msec() + STEP_MAX_MS
	while not is_so.call() and Time.get_ticks_msec() < end_ms:
		await process_frame
	await _check(what, is_so.call())


## Each step builds on the previous one, so the first failure ends the test.
func _check(what: String, is_so: bool) -> void:
	print("ok      " if is_so else "FAILED  ", what)
	if not is_so:
		quit(1)
	while not is_so:
		await process_frame


func _take(name: String) -> void:
	if OS.get_cmdline_user_args().size() > 1:
		await create_timer(0.5).timeout
		RenderingServer.force_draw()
		var path := OS.get_cmdline_user_args()[1].path_join(name + ".png")
		root.get_texture().get_image().save_png(path)
