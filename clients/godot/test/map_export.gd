extends SceneTree
## Checks the map export without a server, and saves town.tscn for map_walk.gd.

const MAP := "res://checked.tmx"

var _failures := 0
var _scene: Node2D


func _initialize() -> void:
	for test: Callable in [
		_scenes_that_cannot_be_maps_are_refused,
		_a_scene_without_tiles_is_covered,
		_markers_become_objects,
		_markers_keep_their_ids,
	]:
		_scene = Node2D.new()
		_scene.name = "Level"
		test.call()
		_scene.free()
	var town := TestTown.build()
	var packed := PackedScene.new()
	packed.pack(town)
	town.free()
	_check(ResourceSaver.save(packed, "res://town.tscn") == OK, "the town is saved")
	print("map export: %s" % ("failed" if _failures > 0 else "ok"))
	quit(1 if _failures > 0 else 0)


func _check(condition: bool, what: String) -> void:
	if not condition:
		_failures += 1
		print("FAILED  ", what)


func _expect_refusal(cause: String, path := MAP) -> void:
	var result := MarchlandMapExport.save(_scene, path)
	_check(result.error != OK and cause in result.message, "%s: %s" % [cause, result.message])
	_check(not FileAccess.file_exists(path), "nothing is written despite: " + cause)


## The attributes of the exported objects by name, with their layer and their properties.
func _objects() -> Dictionary[String, Dictionary]:
	var result := MarchlandMapExport.save(_scene, MAP)
	_check(result.error == OK, result.message)
	var xml := XMLParser.new()
	xml.open(MAP)
	var objects: Dictionary[String, Dictionary] = {}
	var layer := ""
	var object := {}
	while xml.read() == OK:
		if xml.get_node_type() != XMLParser.NODE_ELEMENT:
			continue
		var name := xml.get_named_attribute_value_safe("name")
		match xml.get_node_name():
			"objectgroup":
				layer = name
			"object":
				object = {"layer": layer}
				for key: String in ["id", "type", "x", "y"]:
					object[key] = xml.get_named_attribute_value_safe(key)
				objects[name] = object
			"property":
				object[name] = xml.get_named_attribute_value("value")
	DirAccess.remove_absolute(MAP)
	return objects


func _scenes_that_cannot_be_maps_are_refused() -> void:
	_expect_refusal("no tiles")
	var layer := TestTown.add_layer(_scene, TestTown.tile_set(), 1.0)
	layer.set_cell(Vector2i.ZERO, 0, TestTown.GRASS)
	_expect_refusal(".tmx", "res://town.png")
	_expect_refusal("Cannot write", "res://no/such/folder.tmx")
	layer.tile_set.tile_shape = TileSet.TILE_SHAPE_ISOMETRIC
	_expect_refusal("TileMapLayer: its tile set is isometric")
	layer.tile_set.tile_shape = TileSet.TILE_SHAPE_HEXAGON
	_expect_refusal("hexagonal")
	layer.tile_set.tile_shape = TileSet.TILE_SHAPE_SQUARE
	_scene.set_meta("tile_m", 0.1)
	_expect_refusal("from 0.7 to 64")
	_scene.set_meta("tile_m", "two")
	_expect_refusal("positive number")
	_scene.remove_meta("tile_m")
	layer.set_cell(Vector2i(5000, 0), 0, TestTown.GRASS)
	_expect_refusal("5001x1 tiles")
	layer.set_cell(Vector2i(5000, 0), 9, TestTown.GRASS)
	_expect_refusal("no longer in the tile set")


func _a_scene_without_tiles_is_covered() -> void:
	_scene.set_meta("tile_size", 10)
	_scene.set_meta("tile_m", 2.0)
	TestTown.add_marker(_scene, "Spawn", Vector2(-25, -15))
	TestTown.add_marker(_scene, "Well", Vector2(25, 5))
	var result := MarchlandMapExport.save(_scene, MAP)
	_check("6x3 tiles" in result.message and "no walls" in result.message, result.message)
	_check(result.placement.origin == Vector2(-30, -20), "origin %s" % result.placement.origin)
	_check(result.placement.units_per_metre == 5.0, "5 pixels are a metre")
	var well := _objects()["Well"]
	_check(float(well.x) == 5.5 * 32 and float(well.y) == 2.5 * 32, "the well: %s" % well)


func _markers_become_objects() -> void:
	var dens := TestTown.add(_scene, Node.new(), "WolfSpawns")
	TestTown.add_marker(dens, "Spawn2", Vector2.ZERO)
	TestTown.add_marker(TestTown.add(_scene, Node.new(), "SpawnPoints"), "North", Vector2.ZERO)
	TestTown.add_marker(TestTown.add(_scene, Node.new(), "Markers"), "PlayerSpawn", Vector2.ZERO)
	TestTown.add_marker(TestTown.add(_scene, CharacterBody2D.new()), "Muzzle", Vector2.ZERO)
	var well := TestTown.add_marker(dens, "OldWell3", Vector2.ZERO)
	well.add_to_group("wells")
	well.set_meta("gold", 5)
	well.set_meta("sign", '"/><a> & ü\nmore')
	well.set_meta("_edit_lock_", true)
	var objects := _objects()
	var layers := objects.keys().map(func(name: String) -> String: return objects[name].layer)
	_check(layers == ["wolf_spawns", "wells", "spawn", "spawn"], "layers: %s" % objects)
	var found := objects["OldWell3"]
	_check(found.type == "old_well" and found.gold == "5", "class and property: %s" % found)
	_check(found.sign == well.get_meta("sign") and "_edit_lock_" not in found, "text: %s" % found)


func _markers_keep_their_ids() -> void:
	var well := TestTown.add_marker(_scene, "Well", Vector2.ZERO)
	var id: String = _objects()["Well"].id
	var other := TestTown.add_marker(_scene, "Another", Vector2(-500, 0))
	_scene.move_child(other, 0)
	_scene.name = "Renamed"
	well.position = Vector2(64, 64)
	_check(_objects()["Well"].id == id, "the id stays")
	other.set_meta("id", int(id))
	_expect_refusal("the same id as Another")
	other.set_meta("id", -1)
	_expect_refusal("must be an integer")
	other.set_meta("id", 7)
	_check(_objects()["Another"].id == "7", "metadata sets the id")
