extends SceneTree
## Plays against a running cluster and checks each step: [code]godot --headless --path . -s
## test/play.gd -- ready.json[/code].
##
## Two players sign in; one of them gathers, drops, speaks, walks over a border, and goes on when
## the region's owner and the client's own edge are killed. The other is watched all the time.

## Nobody may be seen to leap further than this.
const LEAP_MAX_M := 1.0
const REACH_M := 1.5
const STEP_MAX_S := 90.0
const REFUSALS := 12

var _cluster: TestCluster
var _links: Array[SlowLink] = []
var _ground: MarchlandWalls
var _ways := AStarGrid2D.new()
var _ada: MarchlandClient
var _bea: MarchlandClient
var _bea_name := ""
var _endings: Array[String] = []
var _heard: Array[String] = []
var _losses := 0
var _restorations := 0
# How Ada sees Bea.
var _watch: LeapWatch
var _bea_paces := false
var _bea_is_pacing := false
var _is_over := false
var _began_ms := Time.get_ticks_msec()


func _initialize() -> void:
	_cluster = TestCluster.new(OS.get_cmdline_user_args()[0])
	root.add_child(_cluster)
	_play()


func _play() -> void:
	await process_frame
	for edge in _cluster.edges():
		_links.append(SlowLink.new(edge))
		root.add_child(_links[-1])
	_ada = _client()
	_ada.session_ended.connect(func(_code: int, why: String) -> void: _endings.append(why))
	_ada.connection_lost.connect(func() -> void: _losses += 1)
	_ada.connection_restored.connect(func() -> void: _restorations += 1)
	_bea = _client()
	_bea.area_event.connect(_on_bea_hears)

	await _refusals_arrive()
	await _is_refused()
	await _signs_in()
	_ground = _ada.walls
	_ways.region = Rect2i(Vector2i.ZERO, _ground.size)
	_ways.diagonal_mode = AStarGrid2D.DIAGONAL_MODE_NEVER
	_ways.update()
	for y in _ground.size.y:
		for x in _ground.size.x:
			_ways.set_point_solid(Vector2i(x, y), _ground.is_solid(Vector2i(x, y)))
	await _speaks()
	await _gathers_and_drops()
	await _walks_over_a_border()
	await _survives_its_owner()
	await _survives_its_edge()
	await _leaves_and_comes_back()
	_never_leapt("at any other time")
	if not _is_over:
		print("play: ok")
		_done(0)


func _client() -> MarchlandClient:
	var client := MarchlandClient.new()
	for link in _links:
		client.edges.append(link.address)
	root.add_child(client)
	return client


func _check(condition: bool, what: String) -> void:
	if _is_over:
		return
	var seconds := (Time.get_ticks_msec() - _began_ms) / 1000.0
	print("%6.1f s  %s  %s" % [seconds, "ok    " if condition else "FAILED", what])
	if not condition:
		print("play: failed")
		_done(1)


func _done(code: int) -> void:
	_is_over = true
	quit(code)


## Waits until something is so. Fails after a while.
func _until(what: String, is_so: Callable) -> void:
	var since := Time.get_ticks_msec()
	while _is_over or not is_so.call():
		if Time.get_ticks_msec() - since > STEP_MAX_S * 1000.0:
			_check(false, what)
			return
		await process_frame


## As messages, before the connection closes.
func _refusals_arrive() -> void:
	var hello := MarchlandMessages.ClientMessage.new()
	hello.hello = MarchlandMessages.HelloMessage.new()
	hello.hello.protocol_version = 99
	var arrived := 0
	for attempt in REFUSALS:
		var connection := MarchlandConnection.new()
		connection.open(_cluster.edges()[0], null)
		var greeted := false
		while not connection.is_closed():
			connection.poll(0.0)
			if connection.is_open() and not greeted:
				greeted = true
				connection.send(hello)
			var message := connection.next()
			if message != null and connection.is_open():
				arrived += int(message.refused.code == MarchlandCode.VERSION)
				connection.close()
			await process_frame
	_check(arrived == REFUSALS, "%d of %d refusals arrive" % [arrived, REFUSALS])


func _is_refused() -> void:
	var result := await _ada.enter("rubbish", "Ada")
	_check(result == ERR_UNAUTHORIZED, "a bad token is refused: %s" % error_string(result))
	_check(
		_endings.size() == 1 and _endings[-1].contains("token"), "with a reason: %s" % _endings[-1]
	)


func _signs_in() -> void:
	var entered := await _ada.enter(_cluster.token.bind("ada"), "Ada")
	_check(entered == OK, "Ada signs in, at %v in region %d" % [_ada.position, _ada.world.region])
	# New characters begin in any region: the first who begins near is taken.
	for attempt in 30:
		_bea_name = "Bea %d" % attempt
		entered = await _bea.enter(_cluster.token.bind("bea%d" % attempt), _bea_name)
		if entered != OK or _bea.position.distance_to(_ada.position) < 40.0:
			break
		_bea.leave()
	_check(entered == OK, "%s signs in, at %v" % [_bea_name, _bea.position])
	await _until("Ada sees Bea", func() -> bool: return _bea_as_seen() != null)
	_check(_bea_as_seen().kind == Frontier.Kind.CHARACTER, "Ada sees Bea")
	_watch = LeapWatch.new(_ada, _bea_name)
	root.add_child(_watch)


func _speaks() -> void:
	var reply := await Frontier.say(_ada, "Good morning 🙂")
	_check(reply.is_ok(), "Ada speaks")
	await _until("Bea hears it", func() -> bool: return not _heard.is_empty())
	_check(_heard == ["Ada: Good morning 🙂"], "Bea hears it: %s" % _heard[0])


func _gathers_and_drops() -> void:
	var dropped := await Frontier.drop(_ada, 0)
	_check(dropped.reason() == "you do not have it", "what is impossible is refused with a reason")
	await _follow(_ada, _way_to_ore(), "an ore vein")
	var reply := await Frontier.gather(_ada)
	_check(reply.is_ok(), "Ada gathers: %s" % reply.reason())
	var item := reply.gathered.item
	_check(await _items() == [item], "and has item %d" % item)
	dropped = await Frontier.drop(_ada, item)
	_check(dropped.is_ok() and await _items() == [], "Ada drops it")
	var lies := func() -> bool: return _nearest(Frontier.Kind.ITEM) != null
	await _until("it lies on the ground", lies)
	var taken := await _ada.act(Frontier.PICK_UP)
	_check(taken.is_ok() and await _items() == [item], "and picks it up again")


func _walks_over_a_border() -> void:
	var region := _ada.world.region
	_check(_bea.world.region == region, "both are in region %d" % region)
	var way := _way_over_border(_ada.position)
	_never_leapt("on this side")
	# Bea goes along, so that Ada sees her cross it too.
	_follow(_bea, _way_between(_bea.position, way[-1]), "the other region")
	await _follow(_ada, way, "the other region")
	await _until("the region changes", func() -> bool: return _ada.world.region != region)
	await _until("Bea comes along", func() -> bool: return _bea.world.region != region)
	var error := _ada.position.distance_to(Vector2(_ada.self_state.x, _ada.self_state.z))
	_check(error < 1.0, "both are in region %d now" % _ada.world.region)
	_check(_watch.moves > 0, "Ada saw Bea walk")
	_never_leapt("across a border")


func _survives_its_owner() -> void:
	var before := await _items()
	var owner := await _cluster.owner_of(_ada.world.region)
	_check(not owner.is_empty(), "node %d owns the region" % owner.get("id", 0))
	_pace_bea()
	await _until("Bea walks", func() -> bool: return _watch.moves > 30)
	_cluster.kill(owner)
	await _drops_and_picks_up("while it is killed", before)
	_watch.moves = 0
	await _until("Bea walks on", func() -> bool: return _watch.moves > 60)
	_bea_paces = false
	_never_leapt("while a region changes its owner")
	_check(await _cluster.recovered(owner), "it is back")


## Bea goes to and fro until she is told to stop.
func _pace_bea() -> void:
	_bea_paces = true
	_bea_is_pacing = true
	var from := _bea.position
	var to := _free_place_near(from)
	while _bea_paces and not _is_over:
		await _follow(_bea, _way_between(_bea.position, to), "the other end")
		await _follow(_bea, _way_between(_bea.position, from), "where she was")
	_bea_is_pacing = false


func _never_leapt(when: String) -> void:
	var leap := _watch.take()
	_check(leap < LEAP_MAX_M, "another player leaps %.2f m at most %s" % [leap, when])


func _survives_its_edge() -> void:
	# If Bea walked while Ada has no connection, Ada would rightly see her jump afterwards.
	await _until("Bea finishes her round", func() -> bool: return not _bea_is_pacing)
	var before := await _items()
	var edge := _edge_of_ada()
	var own: Dictionary = {}
	for node in _cluster.nodes():
		if node["ws"] == edge:
			own = node
	_check(not own.is_empty(), "Ada's edge is node %d" % own.get("id", 0))
	var losses := _losses
	_cluster.kill(own)
	await _drops_and_picks_up("while it is killed", before)
	await _until("the loss is noticed", func() -> bool: return _losses > losses)
	_check(_restorations == _losses, "the connection was lost, and restored")
	_check(_edge_of_ada() != edge, "over %s" % _edge_of_ada())
	_check(await _cluster.recovered(own), "it is back")
	var from := _ada.position
	var way := _way_between(from, _free_place_near(from))
	await _follow(_ada, way, "another place")
	_check(_ada.position.distance_to(from) > 1.0, "and Ada walks on")


func _leaves_and_comes_back() -> void:
	var before := await _items()
	await create_timer(0.5).timeout
	var from := _ada.position
	_ada.leave()
	_check(_endings.size() == 2, "Ada leaves: %s" % _endings[-1])
	await _until("Bea sees her go", func() -> bool: return not _sees(_bea, "Ada"))
	var entered := await _ada.enter(_cluster.token.bind("ada"), "Ada")
	_check(entered == OK and _ada.position.distance_to(from) < 0.1, "and comes back where she was")
	_check(await _items() == before, "with all that she had")


func _edge_of_ada() -> String:
	for link in _links:
		if link.address == _ada.figures()["edge"]:
			return link.edge
	return ""


## Two actions that only work once each, sent while a server dies.
func _drops_and_picks_up(when: String, items: Array[int]) -> void:
	var since := Time.get_ticks_msec()
	var dropped := await Frontier.drop(_ada, items[0])
	_check(dropped.is_ok(), "Ada drops an item %s: %s" % [when, dropped.reason()])
	var took := Time.get_ticks_msec() - since
	var taken := await Frontier.pick_up(_ada)
	_check(taken.is_ok(), "and picks it up: %s; the first took %d ms" % [taken.reason(), took])
	_check(await _items() == items, "she has what she had")


func _items() -> Array[int]:
	var reply := await Frontier.inventory(_ada)
	var ids: Array[int] = []
	for item in reply.items.items:
		ids.append(item.id)
	return ids


func _on_bea_hears(kind: int, _where: Vector2, body: PackedByteArray) -> void:
	if kind == Frontier.Event.SAID:
		var said := Frontier.Said.decode(body)
		# The villagers talk too.
		if said.name == "Ada":
			_heard.append("%s: %s" % [said.name, said.text])


func _sees(client: MarchlandClient, name: String) -> MarchlandEntity:
	for id in client.world.entities:
		if client.world.entities[id].name == name:
			return client.world.entities[id]
	return null


func _bea_as_seen() -> MarchlandEntity:
	return _sees(_ada, _bea_name) if _ada != null else null


func _nearest(kind: Frontier.Kind) -> MarchlandEntity:
	var nearest: MarchlandEntity = null
	for id in _ada.world.entities:
		var entity := _ada.world.entities[id]
		if entity.kind == kind and (nearest == null or _distance(entity) < _distance(nearest)):
			nearest = entity
	return nearest


func _distance(entity: MarchlandEntity) -> float:
	return _ada.position.distance_to(Vector2(entity.position.x, entity.position.z))


## Walks along the middles of tiles.
func _follow(client: MarchlandClient, way: PackedVector2Array, where: String) -> void:
	for place in way:
		var is_there := func() -> bool:
			client.walk = ((place - client.position) * 4.0).limit_length()
			return client.position.distance_to(place) < 0.2
		await _until("the way to %s" % where, is_there)
	client.walk = Vector2.ZERO


func _tile(place: Vector2) -> Vector2i:
	return Vector2i((place / _ground.tile_m).floor())


func _way_between(from: Vector2, to: Vector2) -> PackedVector2Array:
	var way := PackedVector2Array()
	for tile in _ways.get_id_path(_tile(from), _tile(to)):
		way.append((Vector2(tile) + Vector2(0.5, 0.5)) * _ground.tile_m)
	return way


## The shortest way to a vein that is in view.
func _way_to_ore() -> PackedVector2Array:
	var best := PackedVector2Array()
	for id in _ada.world.entities:
		var entity := _ada.world.entities[id]
		if entity.kind != Frontier.Kind.ORE:
			continue
		var way := _way_between(_ada.position, Vector2(entity.position.x, entity.position.z))
		if not way.is_empty() and (best.is_empty() or way.size() < best.size()):
			best = way
	_check(not best.is_empty(), "ore is in view, %d tiles away" % best.size())
	return best


## The shortest way to a place well behind a border between regions.
func _way_over_border(from: Vector2) -> PackedVector2Array:
	var side := _ground.size / 2
	var home := _tile(from) / side
	var best := PackedVector2Array()
	for along in side.x:
		for target: Vector2i in [
			Vector2i(side.x + 4 if home.x == 0 else side.x - 5, home.y * side.y + along),
			Vector2i(home.x * side.x + along, side.y + 4 if home.y == 0 else side.y - 5),
		]:
			if _ground.is_solid(target):
				continue
			var way := _way_between(from, (Vector2(target) + Vector2(0.5, 0.5)) * _ground.tile_m)
			if not way.is_empty() and (best.is_empty() or way.size() < best.size()):
				best = way
	_check(not best.is_empty(), "the border is %d tiles away" % best.size())
	return best


func _free_place_near(from: Vector2) -> Vector2:
	for offset: Vector2i in [Vector2i(3, 0), Vector2i(-3, 0), Vector2i(0, 3), Vector2i(0, -3)]:
		var tile := _tile(from) + offset
		if not _ground.is_solid(tile) and _ways.get_id_path(_tile(from), tile).size() in [4, 5, 6]:
			return (Vector2(tile) + Vector2(0.5, 0.5)) * _ground.tile_m
	return from
