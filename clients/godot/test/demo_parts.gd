extends SceneTree
## Tests the parts of the demo that need no server: the note after a pause, maps and names.

var _failures := 0


func _initialize() -> void:
	_notes()
	_maps()
	_largest_map()
	_beyond_the_map()
	await process_frame
	_crowd()
	print("demo parts: %s" % ("failed" if _failures > 0 else "ok"))
	quit(1 if _failures > 0 else 0)


func _notes() -> void:
	var failed := "Server 2 failed, back after 0.8 s"
	var plain := "Reconnected after 0.8 s, nothing lost"
	_expect("a silent owner", _note(3, [1, 3]), failed + ", nothing lost")
	_expect("a restarted owner", _note(2, [1, 3], {}, [2]), failed + ", nothing lost")
	_expect("an edge", _note(2, [2, 3], {"reconnects": 1}).left(15), "Server 1 failed")
	_expect("both", _note(3, [3], {"reconnects": 1}).left(22), "Servers 1 and 2 failed")
	_expect("a handover", _note(3, [1, 2, 3]), "")
	_expect("a border crossing", _note(2, [1, 2, 3], {"region": 2, "tick": 1}), "")
	_expect("an uninvolved node", _note(2, [1, 2]), "")
	_expect("the network", _note(2, [1, 2, 3], {"reconnects": 1}), plain)
	_expect("a planned stop", _note(2, [2, 3], {"reconnects": 1, "handovers": 1}), plain)
	_expect("no answers", _note(2, [], {"reconnects": 1}), plain)
	_expect("a new session", _note(3, [1, 3], {"session_epoch": 1}), failed + ", signed in again")
	_expect("a lost input", _note(3, [1, 3], {"applied_seq": 8}), failed)
	_expect("a lost tick", _note(3, [1, 3], {"tick": 49}), failed)
	var balanced := _moment(800, 2, [], [])
	var members := [{"node": 1, "http": "https://play"}, {"node": 2, "http": "https://play"}]
	balanced.survey.take({"node": 1, "uptime_ms": 60800, "regions": [], "members": members})
	_expect("nodes behind one name", balanced.explain(_moment(0, 2, [2], [])), "")


# Before the pause, nodes 1 to 3 run and node 2 owns the region.
func _note(owner: int, running: Array, changes := {}, restarted := []) -> String:
	var after := _moment(800, owner, running, restarted)
	for field: String in changes:
		after.set(field, changes[field])
	return after.explain(_moment(0, 2, [1, 2, 3], []))


func _moment(at_ms: int, owner: int, running: Array, restarted: Array) -> DemoMoment:
	var moment := DemoMoment.new()
	moment.at_ms = at_ms
	moment.region = 1
	moment.tick = 50
	moment.applied_seq = 9
	var region := {"region": 1, "owner": owner, "min_x": 0, "min_z": 0, "max_x": 9, "max_z": 9}
	for node: int in running + restarted:
		var uptime_ms := 60000 + at_ms if node in running else 300
		moment.survey.take({"node": node, "uptime_ms": uptime_ms, "regions": [region]})
	moment.survey.asked_ms = at_ms
	moment.survey.answered_ms = at_ms
	return moment


func _maps() -> void:
	var page := {"width": 5, "height": 1, "tile_m": 2, "solid": [0, 0, 1, 1, 1]}
	_expect("no classes", _materials(page), "paving paving wall wall wall")
	page["kinds"] = [0, 1, 2, 3, 4]
	page["kind_names"] = ["Path", '"solid":[', "lava", "grass", "tree"]
	_expect("other classes", _materials(page), "path paving wall wall tree")
	page.merge({"first_column": -20, "first_row": -1, "tile_m": 4}, true)
	var grown := DemoMap.parse(JSON.stringify(page).to_utf8_buffer())
	_expect("a grown map", grown.material_at(Vector2i(-19, -1)), "paving")
	for column: int in [-3, -2]:
		var chunk := DemoTerrain.new(grown).chunk(Vector2i(column, -1))
		_expect("trees in chunk %d" % column, chunk.get_child_count() - 2, 4 if column == -2 else 0)
		chunk.free()
	_expect("open ground", _materials({"open": true, "side_m": 4}), "grass grass")
	for text: String in ["", "<html>", "[]", "{}", '{"width":2,"tile_m":2,"solid":[0]}']:
		_expect("not a map: " + text, DemoMap.parse(text.to_utf8_buffer()), null)


func _materials(page: Dictionary) -> String:
	var map := DemoMap.parse(JSON.stringify(page).to_utf8_buffer())
	return " ".join(
		range(map.size.x).map(func(x: int) -> String: return map.material_at(Vector2i(x, 0)))
	)


func _largest_map() -> void:
	var json := (
		'{"width":4096,"height":4096,"tile_m":2,"kind_names":["grass","tree"]'.to_ascii_buffer()
	)
	var row := ("0,".repeat(4000) + "1," + "0,".repeat(95)).to_ascii_buffer()
	for key: String in ["solid", "kinds"]:
		json.append_array((',"%s":[' % key).to_ascii_buffer())
		for y in 4096:
			json.append_array(row)
		json[-1] = DemoMap.CLOSING_BRACKET
	json.append_array("}".to_ascii_buffer())
	var began := Time.get_ticks_msec()
	var map := DemoMap.parse(json)
	var chunk := DemoTerrain.new(map).chunk(Vector2i(250, 255))
	print("4096x4096 tiles: first chunk after %d ms" % (Time.get_ticks_msec() - began))
	_expect("a far tile", map.material_at(Vector2i(4000, 4095)), "tree")
	_expect("its neighbour", map.material_at(Vector2i(4001, 4095)), "grass")
	_expect("two layers and a column of trees", chunk.get_child_count(), 2 + 16)
	chunk.free()


func _beyond_the_map() -> void:
	var map := DemoMap.village()
	for is_interior: bool in [false, true]:
		map.is_interior = is_interior
		var chunk := DemoTerrain.new(map).chunk(Vector2i(-1, 0))
		_expect("ground west of the map", chunk.get_child(0).get("_sources") != [], is_interior)
		chunk.free()


func _crowd() -> void:
	var crowd: Array[Node] = []
	for x: int in [5, 0, 305, 300]:
		crowd.append(load("res://demo/character.tscn").instantiate())
		crowd[-1].title = "Somebody"
		crowd[-1].position.x = x
		root.add_child(crowd[-1])
	DemoCharacter.thin_out_names(crowd, crowd[1])
	var shown := crowd.map(func(one: Node) -> bool: return one.get_node("%Name").visible)
	_expect("the nearer of two names", shown, [false, true, false, true])


func _expect(what: String, found: Variant, expected: Variant) -> void:
	if found != expected:
		print("FAILED  %s: %s instead of %s" % [what, found, expected])
		_failures += 1
