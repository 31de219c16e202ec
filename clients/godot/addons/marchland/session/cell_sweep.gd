@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandCellSweep
extends RefCounted
## The server's rule for walking among tiles and the cells of layers. See [MarchlandWalls].
##
## Such a world can be 100 km wide, where the server's 32-bit positions are 8 mm apart. Every
## operation is therefore rounded as on the server, and a step has the same result to the bit.

## The gap before a wall as a share of its coordinate, where that is more than the usual gap.
const GAP_SHARE := 1.0 / 4194304.0
const _RADIUS := Vector2(MarchlandWalls.WALKER_M, MarchlandWalls.WALKER_M)


## Rounds to 32 bits.
static func single(value: float) -> float:
	return Vector2(value, 0.0).x


## Like [method MarchlandWalls.walk], without the obstacles.
static func walk(walls: MarchlandWalls, from: Vector2, way: Vector2, movement: Callable) -> Vector2:
	# The protocol describes open ground as one tile.
	var is_open := walls.size == Vector2i.ONE and not movement.is_valid()
	var far := Vector2(walls.tile_m, walls.tile_m) - _RADIUS
	for axis in 2:
		var step := way * Vector2(1 - axis, axis)
		var stop := _sweep(walls, from, from + step, axis, not movement.is_valid())
		if is_open:
			stop = clampf(stop, _RADIUS[axis], far[axis])
		elif movement.is_valid():
			var limit: Vector2 = movement.call(from, step)
			stop = minf(stop, limit[axis]) if way[axis] > 0.0 else maxf(stop, limit[axis])
		from[axis] = stop
	return from


## Whether the character overlaps no cell that blocks it.
static func is_free(walls: MarchlandWalls, at: Vector2) -> bool:
	var first := cell_at(walls, at - _RADIUS)
	var last := cell_at(walls, at + _RADIUS)
	for cell: Vector2i in [first, last, Vector2i(first.x, last.y), Vector2i(last.x, first.y)]:
		if _stops(walls, cell, 0):
			return false
	return true


static func cell_at(walls: MarchlandWalls, at: Vector2) -> Vector2i:
	return Vector2i((at / walls.chunks.cell_m).floor())


## A cell that blocks nothing more than the one under the character does not stop it. An unknown one
## does.
static func _stops(walls: MarchlandWalls, cell: Vector2i, under: int) -> bool:
	var mask := walls.chunks.blocks_at(cell)
	return mask < 0 or (mask & walls.mover != 0 and mask & ~under != 0)


static func _sweep(
	walls: MarchlandWalls, from: Vector2, to: Vector2, axis: int, uses_tiles: bool
) -> float:
	if to[axis] == from[axis]:
		return from[axis]
	var step := 1 if to[axis] > from[axis] else -1
	var first := cell_at(walls, from + _RADIUS * step)[axis]
	var last := cell_at(walls, to + _RADIUS * step)[axis]
	var lanes := [
		cell_at(walls, from - _RADIUS)[1 - axis], cell_at(walls, from + _RADIUS)[1 - axis]
	]
	var under := maxi(walls.chunks.blocks_at(cell_at(walls, from)), 0)
	var has_tiles := uses_tiles and walls.size.x * walls.size.y > 1
	for along: int in range(first + step, last + step, step):
		for lane: int in lanes:
			var cell := Vector2i(along, lane) if axis == 0 else Vector2i(lane, along)
			if _stops(walls, cell, under) or (has_tiles and walls.is_solid(cell)):
				var wall := single((along if step > 0 else along + 1) * walls.chunks.cell_m)
				var gap := maxf(MarchlandWalls.GAP_M, absf(wall) * GAP_SHARE)
				var stop := single(single(wall - step * _RADIUS[axis]) - step * gap)
				return maxf(from[axis], stop) if step > 0 else minf(from[axis], stop)
	return to[axis]
