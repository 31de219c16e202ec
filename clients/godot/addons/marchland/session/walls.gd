@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandWalls
extends RefCounted
## The server's walls, and its rule for walking along them.
##
## Positions are in metres: x is east and y is south. A world of several regions has one copy of the
## map for each. Where two copies meet, their outermost tiles are free.

## The walls arrived, or an upgrade or a change of map replaced them.
signal changed
## A door opened or closed, or [member obstacles] changed in another way.
signal obstacles_changed

## Half the side of the square that a character occupies.
const WALKER_M: float = 0.3
## The distance from a wall at which a character stops.
const GAP_M: float = 1.0 / 1024.0
const SIDE_MAX: int = 4096

## Tiles of the whole world. Zero while the walls are unknown: nothing blocks the character then.
var size: Vector2i = Vector2i.ZERO
## Side of a tile. A world without a map is one large tile.
var tile_m: float = 1.0
## The closed doors and other walls that rules have placed near the character.
var obstacles: Array[Rect2] = []:
	set(value):
		if value != obstacles:
			obstacles = value
			obstacles_changed.emit()
## The same with their heights, which only a 3D level has.
var blocks: Array[AABB] = []

var _content_hash: int = 0
var _copy: Vector2i = Vector2i.ONE
var _bits: PackedByteArray = PackedByteArray()


## Whether a tile blocks movement. Everything outside the world does.
func is_solid(tile: Vector2i) -> bool:
	if tile.x < 0 or tile.y < 0 or tile.x >= size.x or tile.y >= size.y:
		return true
	var inside: Vector2i = tile % _copy
	if _is_on_rim(inside, _copy) and not _is_on_rim(tile, size):
		return false
	var index: int = inside.y * _copy.x + inside.x
	return (_bits[index >> 3] >> (index & 7)) & 1 == 1


## Whether a character fits at a position.
func is_free(at: Vector2) -> bool:
	for box: Rect2 in obstacles:
		if box.grow(WALKER_M).has_point(at):
			return false
	for y: int in range(_tile(at.y - WALKER_M), _tile(at.y + WALKER_M) + 1):
		for x: int in range(_tile(at.x - WALKER_M), _tile(at.x + WALKER_M) + 1):
			if size != Vector2i.ZERO and is_solid(Vector2i(x, y)):
				return false
	return true


## Where a character at [param from] ends up when it moves by [param way]. Like the server, this
## moves along x and then along y, so that the character slides along walls. [param movement]
## replaces the tiles, but not the obstacles.
func walk(from: Vector2, way: Vector2, movement: Callable = Callable()) -> Vector2:
	var ground: Callable = movement if movement.is_valid() else _walk_on_tiles
	var swept: Rect2 = Rect2(from, way).abs().grow(WALKER_M + GAP_M)
	var near: Array[Rect2] = []
	for box: Rect2 in obstacles:
		if swept.intersects(box):
			near.append(box)
	if near.is_empty():
		return ground.call(from, way)
	for axis: int in 2:
		var to: Vector2 = ground.call(from, way * Vector2(1 - axis, axis))
		for box: Rect2 in near:
			to[axis] = _stop_at(box.grow(WALKER_M), from, to[axis], axis)
		from = to
	return from


## Takes the obstacles of a frame, and returns whether they have changed.
func take_obstacles(frame: MarchlandMessages.FrameMessage) -> bool:
	if frame.obstacles == null and not frame.full:
		return false
	var boxes: Array[Rect2] = []
	var before: Array[AABB] = blocks
	blocks = []
	if frame.obstacles != null:
		for box: MarchlandMessages.ObstacleMessage in frame.obstacles.boxes:
			var half: Vector2 = Vector2(box.half_x, box.half_z) * MarchlandEntity.QUANTUM_M
			boxes.append(Rect2(Vector2(box.x, box.z) * MarchlandEntity.QUANTUM_M - half, 2 * half))
			var low: Vector3 = Vector3(box.x - box.half_x, box.y, box.z - box.half_z)
			var sides: Vector3 = Vector3(2 * box.half_x, box.height, 2 * box.half_z)
			blocks.append(AABB(low * MarchlandEntity.QUANTUM_M, sides * MarchlandEntity.QUANTUM_M))
	var have_changed: bool = boxes != obstacles or blocks != before
	obstacles = boxes
	return have_changed


## Takes the walls that the server sent.
func take(sent: MarchlandMessages.WallsMessage) -> void:
	var copy: Vector2i = Vector2i(sent.width, sent.height)
	var bytes: int = (copy.x * copy.y + 7) >> 3
	if not sent.level_id.is_empty():
		forget()
		return
	if copy != copy.clampi(1, SIDE_MAX) or not sent.tile_m > 0.0:
		forget_unless_of(sent.content_hash)
		return
	_bits = sent.solid.decompress(bytes, FileAccess.COMPRESSION_DEFLATE)
	_content_hash = sent.content_hash
	_copy = copy
	size = copy * Vector2i(sent.columns, sent.rows) if _bits.size() == bytes else Vector2i.ZERO
	tile_m = sent.tile_m
	changed.emit()


## Drops the walls if they belong to other content than the world has now.
func forget_unless_of(content_hash: int) -> void:
	if content_hash != _content_hash:
		forget()


## Drops the walls, so that nothing blocks the character.
func forget() -> void:
	if size != Vector2i.ZERO:
		size = Vector2i.ZERO
		changed.emit()


func _walk_on_tiles(from: Vector2, way: Vector2) -> Vector2:
	if size == Vector2i.ZERO:
		return from + way
	var east: float = _slide(from.x, way.x, from.y, false)
	return Vector2(east, _slide(from.y, way.y, east, true))


func _slide(from: float, by: float, across: float, is_south: bool) -> float:
	if by == 0.0:
		return from
	var step: int = 1 if by > 0.0 else -1
	var front: float = WALKER_M * step
	for along: int in range(_tile(from + front) + step, _tile(from + by + front) + step, step):
		for lane: int in range(_tile(across - WALKER_M), _tile(across + WALKER_M) + 1):
			if is_solid(Vector2i(lane, along) if is_south else Vector2i(along, lane)):
				if step > 0:
					return maxf(from, along * tile_m - WALKER_M - GAP_M)
				return minf(from, (along + 1) * tile_m + WALKER_M + GAP_M)
	return from + by


func _tile(metres: float) -> int:
	return floori(metres / tile_m)


## A box does not hold a character that is inside it.
static func _stop_at(box: Rect2, from: Vector2, to: float, axis: int) -> float:
	if box.position[1 - axis] < from[1 - axis] and from[1 - axis] < box.end[1 - axis]:
		if from[axis] <= box.position[axis] and to > box.position[axis]:
			return maxf(from[axis], box.position[axis] - GAP_M)
		if from[axis] >= box.end[axis] and to < box.end[axis]:
			return minf(from[axis], box.end[axis] + GAP_M)
	return to


static func _is_on_rim(tile: Vector2i, tiles: Vector2i) -> bool:
	return tile.x == 0 or tile.y == 0 or tile.x == tiles.x - 1 or tile.y == tiles.y - 1
