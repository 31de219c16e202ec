@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandEntrances
extends RefCounted
## Makes sure that players start inside the level, and reports portals that they cannot reach.

## Half the width of a character.
const RADIUS_M := 0.3
## How far a spawn point may be moved out of a wall, in tiles.
const MOVE_MAX := 2.0
## Without floor tiles, a closed room is preferred to open space of up to this many times its size.
const CLOSED_WEIGHT := 32

var _drawing: MarchlandDrawing
var _grid: MarchlandTileGrid
var _report: MarchlandMapReport


func _init(drawing: MarchlandDrawing, grid: MarchlandTileGrid) -> void:
	_drawing = drawing
	_grid = grid
	_report = drawing.report


## Adds or moves spawn points as needed.
func settle(scene_name: String, tile_m: float) -> void:
	if not _grid.solid.has(0):
		_report.refuse(scene_name, "every tile is a wall, so there is no room for a spawn point")
		return
	if _drawing.spawns().is_empty():
		var position := _choose()
		var node := Marker2D.new()
		node.name = "DefaultSpawn"
		node.add_to_group(MarchlandMarker.SPAWN_LAYER)
		_drawing.add(MarchlandMarker.new(node, position, "@spawn"))
		node.free()
		var warning := "no spawn point, so players start at %s; add a Marker2D named Spawn"
		_report.warn(scene_name, warning % position.round())
	else:
		for spawn in _drawing.spawns():
			if not _grid.around([spawn.position], RADIUS_M / tile_m).all(_grid.is_free):
				_move_out_of_wall(spawn)
			_check_inside(spawn)
	_check_portals()


func _move_out_of_wall(spawn: MarchlandMarker) -> void:
	var tiles := _prefer_floor(_grid.around([spawn.position], MOVE_MAX).filter(_grid.is_free))
	if tiles.is_empty():
		_report.refuse(spawn.path, "this spawn point is in a wall or outside the navigation")
		return
	var position := _nearest(tiles, spawn.position)
	spawn.outline = Transform2D(0.0, position - spawn.position) * spawn.outline
	spawn.position = position
	_report.warn(spawn.path, "spawn point moved out of a wall, to %s" % position.round())


func _check_inside(spawn: MarchlandMarker) -> void:
	var tile := _grid.tile_at(spawn.position)
	if _grid.drawn[tile] == 1 or _grid.cover(_drawing.backdrops)[tile] == 1:
		return
	if not _grid.is_free(tile) or not range(_grid.solid.size()).any(_grid.is_floor):
		return
	var room := _grid.flood(tile, _grid.solid.duplicate())
	if room.any(_grid.is_at_edge) and not room.any(_grid.is_floor):
		_report.refuse(spawn.path, "this spawn point is outside the level")
	else:
		_report.warn(spawn.path, "no tile is drawn under this spawn point")


## The middle of the room that is most likely the level.
func _choose() -> Vector2:
	var occupied: Dictionary[int, bool] = {}
	var exits: Dictionary[int, bool] = {}
	var avoided: Array[PackedVector2Array] = []
	for object in _drawing.objects():
		occupied[_grid.tile_at(object.position)] = true
		if object.is_portal() or object.type == MarchlandMarker.DOOR:
			avoided.append(object.points())
	for portal in _drawing.portals():
		for tile in _free_tiles(portal):
			exits[tile] = true
	var seen := _grid.solid.duplicate()
	var best: Array[int] = []
	var best_rank: Array[int] = []
	var start := seen.find(0)
	while start >= 0:
		var room := _grid.flood(start, seen)
		var floors := room.filter(_grid.is_floor).size()
		var objects := room.filter(func(tile: int) -> bool: return tile in occupied).size()
		var weight := 1 if room.any(_grid.is_at_edge) else CLOSED_WEIGHT
		var has_exit := room.any(func(tile: int) -> bool: return tile in exits)
		var score := (floors if floors > 0 else room.size() * weight) * (1 + objects)
		var rank: Array[int] = [signi(floors), int(has_exit), score]
		if rank > best_rank:
			best_rank = rank
			best = room
		start = seen.find(0, start)
	best = _prefer_floor(best)
	var middle := Vector2.ZERO
	for tile in best:
		middle += _grid.centre(tile) / best.size()
	var taken := _grid.cover(avoided, true)
	var clear: Array[int] = best.filter(func(tile: int) -> bool: return taken[tile] == 0)
	return _nearest(clear if clear else best, middle)


func _check_portals() -> void:
	var portals := _drawing.portals()
	if portals.is_empty():
		return
	var seen := _grid.solid.duplicate()
	var starts := _drawing.spawns()
	for portal in portals:
		if portal.to_map().is_empty():
			starts.append_array(_drawing.named(portal.to_point()))
	for start in starts:
		for tile in _free_tiles(start):
			_grid.flood(tile, seen)
	for portal in portals:
		var tiles := _free_tiles(portal)
		if tiles.is_empty():
			_report.warn(portal.path, "walls cover this portal; enlarge it, or halve tile_size")
		elif not tiles.any(func(tile: int) -> bool: return seen[tile] == 1):
			_report.warn(portal.path, "no path leads from a spawn point to this portal")


func _free_tiles(object: MarchlandMarker) -> Array[int]:
	return _grid.around(object.points(), MarchlandDrawing.TOLERANCE).filter(_grid.is_free)


func _prefer_floor(tiles: Array[int]) -> Array[int]:
	return tiles.filter(_grid.is_floor) if tiles.any(_grid.is_floor) else tiles


func _nearest(tiles: Array[int], position: Vector2) -> Vector2:
	var best := Vector2.INF
	for tile in tiles:
		if _grid.centre(tile).distance_to(position) < best.distance_to(position):
			best = _grid.centre(tile)
	return best
