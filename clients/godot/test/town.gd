class_name TestTown
extends RefCounted
## Builds a scene with every kind of wall that the map export reads. Writes crate.tscn.
##
## Positions are in cells of 32 pixels from [constant ORIGIN]. The scene starts north-west of 0, 0.

const ORIGIN := Vector2(-200, -136)
const CELL := 32.0
const AREA := Rect2i(-6, -4, 42, 28)
## Walls that only custom data marks, so that Godot's physics does not know them.
const MARKED := Rect2i(-2, 6, 6, 1)
## Columns of the atlas.
const GRASS := Vector2i(0, 0)
const STONE := Vector2i(1, 0)
const WATER := Vector2i(2, 0)
const LEDGE := Vector2i(3, 0)


static func at(x: float, y: float) -> Vector2:
	return ORIGIN + Vector2(x, y) * CELL


static func build() -> Node2D:
	var town := Node2D.new()
	town.name = "Town"
	var tiles := tile_set()
	var ground := add_layer(town, tiles, 2.0)
	fill(ground, AREA, GRASS)
	fill(ground, MARKED, WATER)
	var walls := add_layer(ground, tiles, 1.0)
	walls.position = Vector2.ZERO
	fill(walls, Rect2i(4, -4, 1, 11), STONE)
	# Only the alternative of the grass tile has a polygon.
	walls.set_cell(Vector2i(-5, -3), 0, GRASS, 1)
	walls.set_cell(Vector2i(-4, 9), 1, Vector2i.ZERO, 1)
	var ledges := add_layer(town, tiles, 8.0)
	for flips in 8:
		ledges.set_cell(Vector2i(flips, 4), 0, LEDGE, flips * TileSetAtlasSource.TRANSFORM_FLIP_H)
	_add_bodies(town)
	add_marker(town, "Spawn", at(0.5, 0.5))
	add_marker(add(town, Node2D.new(), "Ore"), "Copper", at(-3.5, 0.5))
	return town


static func add(parent: Node, child: Node, name := "") -> Node:
	if name:
		child.name = name
	parent.add_child(child, true)
	child.owner = parent.owner if parent.owner else parent
	return child


static func add_marker(parent: Node, name: String, position: Vector2) -> Marker2D:
	var marker: Marker2D = add(parent, Marker2D.new(), name)
	marker.position = position
	return marker


static func add_layer(parent: Node, tiles: TileSet, scale: float) -> TileMapLayer:
	var layer: TileMapLayer = add(parent, TileMapLayer.new())
	layer.tile_set = tiles
	layer.position = ORIGIN
	layer.scale = Vector2.ONE * scale
	return layer


static func tile_set() -> TileSet:
	var tiles := TileSet.new()
	tiles.add_physics_layer()
	tiles.add_custom_data_layer()
	tiles.set_custom_data_layer_name(0, "solid")
	tiles.set_custom_data_layer_type(0, TYPE_BOOL)
	var atlas := TileSetAtlasSource.new()
	var texture := PlaceholderTexture2D.new()
	texture.size = Vector2(64, 16)
	atlas.texture = texture
	tiles.add_source(atlas, 0)
	for tile: Vector2i in [GRASS, STONE, WATER, LEDGE]:
		atlas.create_tile(tile)
	atlas.get_tile_data(WATER, 0).set_custom_data("solid", true)
	_block(atlas.get_tile_data(STONE, 0), Rect2(-8, -8, 16, 16))
	_block(atlas.get_tile_data(GRASS, atlas.create_alternative_tile(GRASS)), Rect2(-8, -8, 16, 16))
	_block(atlas.get_tile_data(LEDGE, 0), Rect2(0, -8, 8, 4))
	var scenes := TileSetScenesCollectionSource.new()
	scenes.create_scene_tile(_crate(), 1)
	tiles.add_source(scenes, 1)
	return tiles


static func _block(data: TileData, rect: Rect2) -> void:
	var east := Vector2(rect.size.x, 0)
	data.add_collision_polygon(0)
	data.set_collision_polygon_points(
		0, 0, [rect.position, rect.position + east, rect.end, rect.end - east]
	)


static func fill(layer: TileMapLayer, area: Rect2i, tile: Vector2i) -> void:
	for y in range(area.position.y, area.end.y):
		for x in range(area.position.x, area.end.x):
			layer.set_cell(Vector2i(x, y), 0, tile)


static func _crate() -> PackedScene:
	var crate := StaticBody2D.new()
	crate.name = "Crate"
	add_shape(crate, box(0.5, 1.5), Vector2.ZERO)
	var packed := PackedScene.new()
	packed.pack(crate)
	crate.free()
	ResourceSaver.save(packed, "res://crate.tscn")
	return load("res://crate.tscn")


static func box(width: float, height: float) -> RectangleShape2D:
	var shape := RectangleShape2D.new()
	shape.size = Vector2(width, height) * CELL
	return shape


static func add_shape(body: Node, shape: Shape2D, position: Vector2) -> CollisionShape2D:
	var holder: CollisionShape2D = add(body, CollisionShape2D.new())
	holder.shape = shape
	holder.position = position
	return holder


static func _add_bodies(town: Node2D) -> void:
	var body := add(town, StaticBody2D.new())
	add_shape(body, box(1, 4), at(-1.5, 4))
	var circle := CircleShape2D.new()
	circle.radius = 2 * CELL
	add_shape(body, circle, at(9, 0))
	var capsule := CapsuleShape2D.new()
	capsule.radius = CELL
	capsule.height = 6 * CELL
	add_shape(body, capsule, at(16, 0)).rotation = PI / 2
	var triangle := ConvexPolygonShape2D.new()
	triangle.points = [Vector2(0, 0), Vector2(140, 0), Vector2(0, 140)]
	add_shape(body, triangle, at(21, -2))
	var segment := SegmentShape2D.new()
	segment.b = Vector2(0, 4 * CELL)
	add_shape(body, segment, at(28.5, -2))
	var fence := ConcavePolygonShape2D.new()
	fence.segments = [Vector2(0, 0), Vector2(96, 0), Vector2(0, 64), Vector2(96, 64)]
	add_shape(body, fence, at(8, 5.5))
	add_shape(body, WorldBoundaryShape2D.new(), at(0, 22))
	for mode: CollisionPolygon2D.BuildMode in [0, 1]:
		var polygon: CollisionPolygon2D = add(body, CollisionPolygon2D.new())
		polygon.polygon = [Vector2(0, 0), Vector2(138, 0), Vector2(138, 138), Vector2(0, 138)]
		polygon.position = at(14, 5) if mode == 0 else at(20.5, 5.5)
		polygon.build_mode = mode
	var yard: Node2D = add(town, Node2D.new())
	yard.transform = Transform2D(PI / 2, Vector2(2, 2), 0.0, at(30, 7))
	(add(yard, _crate().instantiate()) as Node2D).position = Vector2(8, 8)

	add_shape(body, box(2, 2), at(8, 12)).disabled = true
	add_shape(add(town, Area2D.new()), box(2, 2), at(12, 12))
	var character: CharacterBody2D = add(town, CharacterBody2D.new())
	character.collision_layer = 2
	add_shape(character, box(2, 2), at(16, 12))
