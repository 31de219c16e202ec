@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandWalls
extends RefCounted
## The server's walls, and its rule for walking along them.
##
## Positions are in metres: x is east and y is south. A world of several regions has one copy of the
## map for each. Where two copies meet, their outermost tiles are free.

## The walls arrived, or an upgrade or a change of map replaced them.
signal changed

## Half the side of the square that a character occupies.
const WALKER_M: float = 0.3
## The distance from a wall at which a character stops.
const GAP_M: float = 1.0 / 1024.0
const SIDE_MAX: int = 4096

## Tiles of the whole world. Zero while the walls are unknown: nothing blocks the character then.
var size: Vector2i = Vector2i.ZERO
## Side of a tile. A world without a map is one large tile.
var tile_m: float = 1.0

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


## Where a character at [param from] ends up when it moves by [param way]. Like the server, this
## moves along x and then along y, so that the character slides along walls.
func walk(from: Vector2, way: Vector2) -> Vector2:
	if size == Vector2i.ZERO:
		return from + way
	var east: float = _slide(from.x, way.x, from.y, false)
	return Vector2(east, _slide(from.y, way.y, east, true))


## Takes the walls that the server sent.
func take(sent: MarchlandMessages.WallsMessage) -> void:
	var copy: Vector2i = Vector2i(sent.width, sent.height)
	var bytes: int = (copy.x * copy.y + 7) >> 3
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


static func _is_on_rim(tile: Vector2i, tiles: Vector2i) -> bool:
	return tile.x == 0 or tile.y == 0 or tile.x == tiles.x - 1 or tile.y == tiles.y - 1
