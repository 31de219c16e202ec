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
		_the_origin_stays_when_the_drawing_grows.bind("top_down"),
		_the_origin_stays_when_the_drawing_grows.bind("side_view"),
		_an_origin_that_cannot_stay_is_reported,
		_diamonds_become_tiles_in_every_layout,
		_the_players_mask_selects_walls,
		_navigation_bounds_the_level,
		_navigation_for_monsters_is_left_out,
		_players_start_inside,
		_areas_keep_their_shapes,
		_doors_are_not_walls,
		_tile_layers_keep_their_tiles_and_walls,
		_omissions_are_reported,
		_a_side_view_has_air_and_platforms,
		_players_start_on_a_floor_of_a_side_view,
		_an_older_platformer_is_read,
		_a_folder_is_exported_if_its_portals_match,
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
				for key: String in ["id", "type", "x", "y", "width"]:
					object[key] = xml.get_named_attribute_value_safe(key)
				objects[name] = object
			"point", "ellipse", "polygon":
				object["form"] = xml.get_node_name()
			"property":
				object[name] = xml.get_named_attribute_value("value")
	DirAccess.remove_absolute(MAP)
	return objects


func _expect_message(text: String) -> MarchlandMapExport:
	var result := MarchlandMapExport.save(_scene, MAP)
	_check(result.error == OK and text in result.message, "%s: %s" % [text, result.message])
	DirAccess.remove_absolute(MAP)
	return result


## 10 by 10 tiles of 32 pixels, from 0, 0.
func _add_field() -> TileMapLayer:
	var layer := TestTown.add_layer(_scene, TestTown.tile_set(), 2.0)
	layer.position = Vector2.ZERO
	TestTown.fill(layer, Rect2i(0, 0, 10, 10), TestTown.GRASS)
	return layer


## Gives [param node] a shape that covers one tile of the field.
func _add_at(node: CollisionObject2D, name: String, x: int, y: int) -> CollisionObject2D:
	TestTown.add(_scene, node, name)
	TestTown.add_shape(node, TestTown.box(1, 1), Vector2.ZERO)
	node.position = Vector2(x + 0.5, y + 0.5) * 32
	return node


func _mesh(rect: Rect2) -> NavigationPolygon:
	var mesh := NavigationPolygon.new()
	mesh.add_outline(MarchlandOutlines.corners(rect))
	return mesh


func _save_scene(path: String) -> void:
	var packed := PackedScene.new()
	packed.pack(_scene)
	DirAccess.make_dir_recursive_absolute(path.get_base_dir())
	ResourceSaver.save(packed, path)


func _scenes_that_cannot_be_maps_are_refused() -> void:
	_expect_refusal("no tiles")
	var layer := TestTown.add_layer(_scene, TestTown.tile_set(), 1.0)
	layer.set_cell(Vector2i.ZERO, 0, TestTown.GRASS)
	_expect_refusal(".tmx", "res://town.png")
	_expect_refusal("Cannot write", "res://no/such/folder.tmx")
	layer.tile_set.tile_shape = TileSet.TILE_SHAPE_HALF_OFFSET_SQUARE
	_expect_refusal("TileMapLayer: its tile set is half-offset")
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
	other.free()
	_check(_objects()["Well"].id == id, "the id stays after a deletion")


func _the_origin_stays_when_the_drawing_grows(movement: String) -> void:
	var folder := "user://grown_%d" % Time.get_ticks_usec()
	var export := func() -> String:
		_save_scene(folder + "/map.tscn")
		var result := MarchlandFolderExport.save(folder, folder)
		_check(result.error == OK and "shift" not in result.message, result.message)
		return FileAccess.get_file_as_string(folder + "/map.tmx")
	_scene.set_meta("movement", movement)
	_add_at(StaticBody2D.new(), "Floor", 5, 6)
	TestTown.add_marker(_scene, "Spawn", Vector2(5.5, 5.5) * 32)
	var rock := _add_at(StaticBody2D.new(), "Rock", 0, 0)
	var first: String = export.call()
	var placement := FileAccess.get_file_as_string(folder + "/map_placement.tres")
	for tile: Vector2i in [Vector2i(-3, -2), Vector2i(-7, 1)]:
		rock.position = tile * 32 + Vector2i(16, 16)
		var text: String = export.call()
		_check('"grown_west" type="int" value="%d"' % -tile.x in text, text)
		_check('"grown_north" type="int" value="%d"' % -tile.y in text, text)
		var saved := FileAccess.get_file_as_string(folder + "/map_placement.tres")
		_check(saved == placement, "the placement stays: " + saved)
	rock.position = Vector2(16, 16)
	_check(export.call() == first and "grown" not in first, "the first export has not grown")


func _an_origin_that_cannot_stay_is_reported() -> void:
	var layer := _add_field()
	MarchlandMapExport.save(_scene, MAP)
	_scene.scene_file_path = "user://moved_%d.tscn" % Time.get_ticks_usec()
	_expect_message("no saved placement")
	layer.position.x = 5
	_expect_message("the grid has changed")
	_scene.set_meta("tile_m", 2)
	_expect_message("the grid has changed")
	_check("shift" not in _expect_message("Exported").message, "the new grid is kept")
	layer.position.x = 5000 * 32
	_expect_refusal("over 4096 tiles from its origin")


func _diamonds_become_tiles_in_every_layout() -> void:
	var layer := _add_field()
	layer.position = Vector2(-70, 33)
	layer.set_cell(Vector2i(3, 4), 0, TestTown.WATER)
	layer.tile_set.tile_shape = TileSet.TILE_SHAPE_ISOMETRIC
	layer.tile_set.tile_size = Vector2i(32, 16)
	for variant in 12:
		layer.tile_set.tile_layout = (variant >> 1) as TileSet.TileLayout
		layer.tile_set.tile_offset_axis = (variant & 1) as TileSet.TileOffsetAxis
		var result := _expect_message(" 0 wall shapes")
		var placement := result.placement
		var grid := MarchlandTileGrid.new(result.drawing)
		for cell in layer.get_used_cells():
			var centre := layer.transform * layer.map_to_local(cell)
			var snapped_m := placement.to_world(centre).floor() + Vector2(0.5, 0.5)
			var what := "cell %s in variant %d" % [cell, variant]
			_check(placement.to_scene(snapped_m).distance_to(centre) < 0.01, what + " is a tile")
			_check(grid.is_free(grid.tile_at(centre)) == (cell != Vector2i(3, 4)), what)
		var down := placement.direction_to_world(Vector2.DOWN)
		_check(down.is_equal_approx(Vector2.ONE.normalized()), "down is %s" % down)
		_check(placement.direction_to_scene(down).is_equal_approx(Vector2.DOWN), "and back")


func _the_players_mask_selects_walls() -> void:
	TestTown.fill(_add_field(), Rect2i(0, 0, 2, 1), TestTown.STONE)
	_add_at(StaticBody2D.new(), "Net", 5, 5).collision_layer = 4
	_expect_message("different collision layers merged")
	_add_at(CharacterBody2D.new(), "Bat", 1, 1).collision_mask = 4
	_expect_message(" 1 solid")
	_expect_message("TileMapLayer: not a wall")
	var other := _add_at(CharacterBody2D.new(), "Wolf", 2, 2)
	_expect_message(" 3 solid")
	other.name = "Player"
	_expect_message("layer 1 (the mask of Player)")
	_expect_message(" 2 solid")
	_scene.set_meta("collision_mask", 5)
	_expect_message(" 3 solid")
	_scene.set_meta("collision_mask", "all")
	_expect_refusal("one bit for each layer")


func _navigation_bounds_the_level() -> void:
	_add_field()
	var region: NavigationRegion2D = TestTown.add(_scene, NavigationRegion2D.new())
	var mesh := _mesh(Rect2(0, 0, 320, 256))
	mesh.agent_radius = 20.0
	region.navigation_polygon = mesh
	_expect_message("not baked")
	_expect_message(" 20 solid")
	var hole := NavigationMeshSourceGeometryData2D.new()
	hole.add_obstruction_outline(MarchlandOutlines.corners(Rect2(128, 128, 32, 32)))
	NavigationServer2D.bake_from_source_geometry_data(mesh, hole)
	_expect_message(" 21 solid")
	_add_at(StaticBody2D.new(), "Gate", 4, 4).add_to_group("door")
	_expect_message(" 20 solid")


func _navigation_for_monsters_is_left_out() -> void:
	var layer := _add_field()
	TestTown.add_marker(_scene, "Spawn", Vector2(300, 300))
	var region: NavigationRegion2D = TestTown.add(_scene, NavigationRegion2D.new(), "Den")
	region.navigation_polygon = _mesh(Rect2(0, 0, 64, 64))
	_expect_message("Den: navigation covers under half the level and is left out")
	_expect_message(" 0 solid")
	_scene.set_meta("navigation_layers", 1)
	_expect_refusal("outside the navigation")
	layer.tile_set.add_navigation_layer()
	layer.get_cell_tile_data(Vector2i.ZERO).set_navigation_polygon(0, _mesh(Rect2(-8, -8, 16, 16)))
	layer.erase_cell(Vector2i(5, 5))
	_expect_message(" 1 solid")
	_scene.set_meta("navigation_layers", 0)
	_expect_message(" 0 solid")


func _players_start_inside() -> void:
	var layer := _add_field()
	TestTown.fill(layer, Rect2i(0, 0, 10, 10), TestTown.STONE)
	_expect_refusal("every tile is a wall")
	TestTown.fill(layer, Rect2i(1, 1, 3, 3), TestTown.GRASS)
	layer.set_cell(Vector2i(40, 40), 0, TestTown.STONE)
	_expect_message("players start at (80.0, 80.0)")
	_check(_objects()["DefaultSpawn"].layer == "spawn", "the server gets that point")
	TestTown.fill(layer, Rect2i(8, 1, 1, 2), TestTown.GRASS)
	_add_at(Area2D.new(), "Exit", 8, 1).set_meta("to_map", "inn")
	_expect_message("players start at (272.0, 80.0)")
	var spawn := TestTown.add_marker(_scene, "Start", Vector2(34, 80))
	_expect_message("Start: spawn point moved out of a wall, to (48.0, 80.0)")
	spawn.position = Vector2(220, 220)
	_expect_refusal("is in a wall")
	spawn.position = Vector2(600, 600)
	_expect_refusal("outside the level")


func _areas_keep_their_shapes() -> void:
	_add_field()
	var trap := _add_at(Area2D.new(), "CollisionTrap2", 1, 1)
	TestTown.add_shape(trap, TestTown.box(1, 1), Vector2(16, 0))
	TestTown.add_shape(trap, CircleShape2D.new(), Vector2(128, 0))
	var script := GDScript.new()
	script.source_code = 'extends Area2D\n@export var damage := 3\n@export var to_map := ""'
	script.reload()
	trap.set_script(script)
	trap.set_meta("solid", false)
	_add_at(Area2D.new(), "Portal", 5, 5).rotation = PI / 4
	var objects := _objects()
	var first := objects["CollisionTrap2"]
	var second := objects["CollisionTrap2#2"]
	_check(float(first.width) == 48 and "form" not in first, "one rectangle: %s" % first)
	_check(first.collides == "false" and "solid" not in first, "walls stay: %s" % first)
	_check(second.form == "ellipse" and second.type == "collision_trap", "a circle: %s" % second)
	_check(second.damage == "3" and "to_map" not in second, "variables: %s" % second)
	_check(objects["Portal"].form == "polygon" and objects["Portal"].type == "area", str(objects))


func _doors_are_not_walls() -> void:
	_add_field()
	var door := _add_at(StaticBody2D.new(), "CellarDoor", 1, 1)
	_expect_message("CellarDoor: a permanent wall")
	door.add_to_group("door")
	var gate := _add_at(AnimatableBody2D.new(), "Gate", 3, 3)
	gate.set_meta("class", "door")
	gate.get_child(0).set("disabled", true)
	_expect_message("no walls")
	for name: String in ["CellarDoor", "Gate"]:
		var object := _objects()[name]
		_check(object.type == "door" and float(object.width) == 32, str(object))


## The server's tests read the same scene from region-node/maps/tests/levels/quarry.tmx.
func _tile_layers_keep_their_tiles_and_walls() -> void:
	var field := _add_field()
	field.name = "Field"
	var tiles := field.tile_set
	tiles.add_terrain_set()
	tiles.add_terrain(0)
	tiles.set_terrain_name(0, 0, "Granite")
	tiles.add_custom_data_layer()
	tiles.set_custom_data_layer_name(1, "ore")
	tiles.set_custom_data_layer_type(1, TYPE_INT)
	var stone := (tiles.get_source(0) as TileSetAtlasSource).get_tile_data(TestTown.STONE, 0)
	stone.terrain_set = 0
	stone.terrain = 0
	stone.set_custom_data("ore", 7)
	var rocks := TestTown.add_layer(_scene, tiles, 2.0)
	rocks.name = "Rocks"
	rocks.position = Vector2(64, 0)
	TestTown.fill(rocks, Rect2i(0, 1, 2, 1), TestTown.STONE)
	rocks.set_cell(Vector2i(1, 2), 0, TestTown.GRASS)
	TestTown.add_layer(_scene, tiles, 2.0).name = "Empty"
	_add_at(StaticBody2D.new(), "Pillar", 3, 1)
	TestTown.add_marker(_scene, "Spawn", Vector2(200, 200))
	_check(MarchlandMapExport.save(_scene, MAP).error == OK, "the quarry is exported")
	var text := FileAccess.get_file_as_string(MAP)
	DirAccess.remove_absolute(MAP)
	for part: String in [
		'<tilemaplayer name="Rocks" x="2" y="1" width="2" height="2">',
		'<tile tileset="0" id="1" type="Granite">',
		'<property name="ore" type="int" value="7"/>',
		MarchlandTmx.data([3, 3, 0, 4]),
		'<tilemaplayer name="Empty" x="0" y="0" width="0" height="0">',
		'<tilemaplayer x="3" y="1" width="1" height="1">',
	]:
		_check(part in text, "%s is in %s" % [part, text])


func _omissions_are_reported() -> void:
	TestTown.fill(_add_field(), Rect2i(4, 0, 3, 10), TestTown.STONE)
	TestTown.add_marker(_scene, "Spawn", Vector2(16, 16))
	_check(_expect_message("Exported").warnings.is_empty(), "a plain level has no warnings")
	_add_at(RigidBody2D.new(), "Barrel", 1, 1)
	_add_at(StaticBody2D.new(), "Ledge", 2, 2).get_child(0).set("one_way_collision", true)
	_add_at(StaticBody2D.new(), "Stairs", 3, 3).set_meta("to_map", "inn")
	_add_at(Area2D.new(), "Buried", 5, 5).set_meta("to_map", "inn")
	_add_at(Area2D.new(), "Beyond", 8, 5).set_meta("to_map", "inn")
	for text: String in [
		"Barrel: left", "one-way", "Stairs: not", "Buried: walls", "Beyond: no path"
	]:
		_expect_message(text)


func _a_side_view_has_air_and_platforms() -> void:
	_scene.set_meta("movement", "side_view")
	_scene.set_meta("gravity", 30)
	var layer := TileMapLayer.new()
	_scene.add_child(layer)
	layer.tile_set = TileSet.new()
	layer.tile_set.add_physics_layer()
	var atlas := TileSetAtlasSource.new()
	atlas.texture = GradientTexture2D.new()
	atlas.create_tile(Vector2i.ZERO)
	layer.set_cell(Vector2i.ZERO, layer.tile_set.add_source(atlas), Vector2i.ZERO)
	var tile := atlas.get_tile_data(Vector2i.ZERO, 0)
	tile.add_collision_polygon(0)
	tile.set_collision_polygon_points(0, 0, MarchlandOutlines.of_cell(layer.tile_set))
	_expect_message("17x17 tiles of 1.0 m, 1 solid")
	tile.set_collision_polygon_one_way(0, 0, true)
	_expect_message("0 solid, 0 wall shapes")
	_check(_objects()[""].get("one_way") == "true", str(_objects()))
	var text := MarchlandTmx.new(MarchlandDrawing.new(_scene), 1.0).text
	_check('"side_view"' in text and '"gravity" type="float" value="30.0"' in text, text)
	_check("jump_height" not in text, "the server has the defaults")
	_scene.set_meta("jump_height", 10)
	_expect_message("17x20 tiles")
	var ledge := _add_at(StaticBody2D.new(), "Ledge", 2, 2)
	ledge.get_child(0).set("one_way_collision", true)
	_expect_message("2 one-way shapes")
	ledge.set("rotation", PI)
	_expect_message("one-way collision blocks both ways")


func _players_start_on_a_floor_of_a_side_view() -> void:
	_scene.set_meta("movement", "side_view")
	_add_at(StaticBody2D.new(), "Block", 0, 0)
	_expect_message("players start at (16.0, 0.0)")
	var spawn := TestTown.add_marker(_scene, "Spawn", Vector2(16, 0))
	var centre := _expect_message("side view").contents.spawns()[0].position
	_check(centre.is_equal_approx(Vector2(16, -14.4)), "lifted by half a body: %s" % centre)
	spawn.position = Vector2(16, 20)
	_expect_refusal("Spawn: this spawn point is in a wall")
	spawn.position = Vector2(50, 0)
	_expect_refusal("Spawn: this spawn point has no floor")


func _a_folder_is_exported_if_its_portals_match() -> void:
	var folder := "user://levels_%d" % Time.get_ticks_usec()
	var expect := func(text: String, is_written: bool) -> void:
		var result := MarchlandFolderExport.save(folder, folder + "/out")
		_check(text in result.message and (result.error == OK) == is_written, result.message)
		_check(FileAccess.file_exists(folder + "/out/room.tmx") == is_written, "files: " + text)
	_add_field()
	_save_scene(folder + "/lawn.tscn")
	var portal := _add_at(Area2D.new(), "FrontDoor2", 1, 1)
	portal.set_meta("to_map", folder + "/inn/room.tscn")
	_save_scene(folder + "/room.tscn")
	portal.set_meta("to_map", "cave")
	_save_scene(folder + "/inn/room.tscn")
	expect.call("has the same name", false)
	_scene.set_meta("map_name", "inn")
	_save_scene(folder + "/inn/room.tscn")
	expect.call("FrontDoor2: this portal leads to the unknown map cave", false)
	portal.set_meta("to_map", "Room")
	portal.set_meta("to_point", "front door")
	_save_scene(folder + "/inn/room.tscn")
	expect.call("but Room has 0", false)
	portal.set_meta("to_point", "front_door-2")
	_save_scene(folder + "/inn/room.tscn")
	expect.call("Exported 2 maps with 2 portals", true)
	expect.call("lawn.tscn: skipped", true)
	var text := FileAccess.get_file_as_string(folder + "/out/room.tmx")
	_check('value="inn"' in text, "a scene's path becomes its map's name")


func _an_older_platformer_is_read() -> void:
	var field := _add_field()
	var tiles := TileMap.new()
	tiles.tile_set = field.tile_set
	tiles.scale = field.scale
	tiles.set_pattern(0, Vector2i.ZERO, field.get_pattern(field.get_used_cells()))
	field.free()
	_scene.add_child(tiles)
	_expect_message("10x10 tiles")
	_add_at(AnimatableBody2D.new(), "Ledge", 3, 5).get_child(0).one_way_collision = true
	_add_at(StaticBody2D.new(), "Old", 1, 1).process_mode = Node.PROCESS_MODE_DISABLED
	_expect_message("looks like a side view")
	_scene.set_meta("movement", "side_view")
	_expect_message("0 solid, 0 wall shapes")
	_expect_message("1 one-way")
	_add_at(Area2D.new(), "Abyss", 0, 9).get_child(0).shape = WorldBoundaryShape2D.new()
	var start := Node2D.new()
	TestTown.add(_scene, start, "PlayerStart")
	start.position = Vector2(112, 100)
	var objects := _objects()
	_check(objects["PlayerStart"].layer == "spawn", str(objects))
	var abyss := _expect_message("1 on abyss").contents.named("Abyss")[0]
	_check(
		MarchlandOutlines.bounds(abyss.outline).is_equal_approx(Rect2(-256, 304, 832, 272)),
		str(abyss.outline)
	)
