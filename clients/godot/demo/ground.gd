class_name DemoGround
extends Node2D
## Shows the terrain around the camera. Its cost does not depend on the size of the world.

const CHUNK_PIXELS := DemoTerrain.CHUNK_CELLS * DemoTerrain.CELL_PIXELS
## A house reaches this far beyond the chunk that it belongs to.
const MARGIN_PIXELS := DemoTerrain.HOUSE_MAX_CELLS * DemoTerrain.CELL_PIXELS
## The remaining chunks wait for the next frame after this long.
const BUDGET_MS := 8

var terrain: DemoTerrain:
	set(value):
		terrain = value
		_keep(Rect2i())

var _chunks: Dictionary[Vector2i, Node2D] = {}


func _process(_delta: float) -> void:
	if terrain == null:
		return
	var view := get_canvas_transform().affine_inverse() * get_viewport_rect()
	var first := Vector2i((view.grow(MARGIN_PIXELS).position / CHUNK_PIXELS).floor())
	var last := Vector2i((view.grow(MARGIN_PIXELS).end / CHUNK_PIXELS).floor())
	_keep(Rect2i(first, (last - first).maxi(0)).grow(2))
	var until := Time.get_ticks_msec() + BUDGET_MS
	for y in range(first.y, last.y + 1):
		for x in range(first.x, last.x + 1):
			var place := Vector2i(x, y)
			if place not in _chunks and Time.get_ticks_msec() < until:
				_chunks[place] = terrain.chunk(place)
				add_child(_chunks[place])


func _keep(places: Rect2i) -> void:
	for place: Vector2i in _chunks.keys():
		if not places.has_point(place):
			_chunks[place].queue_free()
			_chunks.erase(place)
