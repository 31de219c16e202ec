@icon("icon.svg")
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandWallView
extends Node2D
## Draws the server's ground and walls in plain colours, for prototypes and for checking a map.

## The client whose [member MarchlandClient.walls] are drawn. It can be set at any time.
@export var client: MarchlandClient
@export var ground_color := Color("7fae6b")
@export var wall_color := Color("3d4f45")
## For closed doors and other walls that rules have placed.
@export var obstacle_color := Color("8a5a36")

var _walls: MarchlandWalls
# Only the tiles on screen are drawn, because a world can have millions.
var _tiles := Rect2i()


func _process(_delta: float) -> void:
	var walls := client.walls if is_instance_valid(client) else null
	var tiles := Rect2i()
	if walls != null:
		var screen := get_global_transform_with_canvas().affine_inverse() * get_viewport_rect()
		var area := _tiles_to_scene().affine_inverse() * screen
		var first := Vector2i(area.position.floor())
		var last := Vector2i(area.end.ceil())
		tiles = Rect2i(first, last - first).grow(2).intersection(Rect2i(Vector2i.ZERO, walls.size))
	if walls != _walls or tiles != _tiles:
		_watch(walls)
		_tiles = tiles
		queue_redraw()


func _watch(walls: MarchlandWalls) -> void:
	if _walls != null:
		_walls.changed.disconnect(queue_redraw)
		_walls.obstacles_changed.disconnect(queue_redraw)
	_walls = walls
	if _walls != null:
		_walls.changed.connect(queue_redraw)
		_walls.obstacles_changed.connect(queue_redraw)


func _tiles_to_scene() -> Transform2D:
	var plain := Transform2D.IDENTITY.scaled(Vector2.ONE * client.units_per_metre)
	var metres := client.placement.transform() if client.placement != null else plain
	return metres.scaled_local(Vector2.ONE * client.walls.tile_m)


func _draw() -> void:
	if _walls == null or not is_instance_valid(client):
		return
	draw_set_transform_matrix(_tiles_to_scene())
	draw_rect(_tiles, ground_color)
	for y in range(_tiles.position.y, _tiles.end.y):
		for x in range(_tiles.position.x, _tiles.end.x):
			if _walls.is_solid(Vector2i(x, y)):
				draw_rect(Rect2(x, y, 1, 1), wall_color)
			elif (x + y) % 2 == 0:
				# A pattern makes movement visible on open ground.
				draw_rect(Rect2(x, y, 1, 1), ground_color.darkened(0.04))
	for box in _walls.obstacles:
		draw_rect(Rect2(box.position / _walls.tile_m, box.size / _walls.tile_m), obstacle_color)
