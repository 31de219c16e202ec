@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandTerrainPicker
extends RefCounted
## Chooses a terrain's tile from the terrains of a cell and its eight neighbours.
##
## [method TileMapLayer.set_cells_terrain_connect] is too slow for whole chunks, and its result
## depends on the order of the calls. Here, every player sees the same tiles.
##
## Terrains are numbered across all terrain sets. A tile is its atlas coordinates, its source and
## its alternative.

## The terrain of a cell without one.
const NONE := -1
## That of a cell that is not loaded. No border is drawn towards it.
const UNKNOWN := -2
## Clockwise from the east, so each corner is between its two sides.
const AROUND: Array[Vector2i] = [
	Vector2i(1, 0),
	Vector2i(1, 1),
	Vector2i(0, 1),
	Vector2i(-1, 1),
	Vector2i(-1, 0),
	Vector2i(-1, -1),
	Vector2i(0, -1),
	Vector2i(1, -1),
]

const _SQUARE_BITS: Array[TileSet.CellNeighbor] = [
	TileSet.CELL_NEIGHBOR_RIGHT_SIDE,
	TileSet.CELL_NEIGHBOR_BOTTOM_RIGHT_CORNER,
	TileSet.CELL_NEIGHBOR_BOTTOM_SIDE,
	TileSet.CELL_NEIGHBOR_BOTTOM_LEFT_CORNER,
	TileSet.CELL_NEIGHBOR_LEFT_SIDE,
	TileSet.CELL_NEIGHBOR_TOP_LEFT_CORNER,
	TileSet.CELL_NEIGHBOR_TOP_SIDE,
	TileSet.CELL_NEIGHBOR_TOP_RIGHT_CORNER,
]
const _ISOMETRIC_BITS: Array[TileSet.CellNeighbor] = [
	TileSet.CELL_NEIGHBOR_BOTTOM_RIGHT_SIDE,
	TileSet.CELL_NEIGHBOR_BOTTOM_CORNER,
	TileSet.CELL_NEIGHBOR_BOTTOM_LEFT_SIDE,
	TileSet.CELL_NEIGHBOR_LEFT_CORNER,
	TileSet.CELL_NEIGHBOR_TOP_LEFT_SIDE,
	TileSet.CELL_NEIGHBOR_TOP_CORNER,
	TileSet.CELL_NEIGHBOR_TOP_RIGHT_SIDE,
	TileSet.CELL_NEIGHBOR_RIGHT_CORNER,
]
## What a tile's flaws cost: it has a transition that the other terrain draws, it joins or ends
## wrongly at a side or at a corner, or it borders on another terrain than the neighbour's.
const _NEIGHBOURS_TRANSITION := 512
const _WRONG_SIDE := 64
const _WRONG_CORNER := 12
const _WRONG_BORDER := 1
const _MIDDLE := 4
const _SQUARES_KEPT := 4096

var _terrains: Array[_Terrain] = []
# The best tiles for the squares that have occurred.
var _by_square: Dictionary[PackedInt32Array, _Choice] = {}


## [param layer] has a square or isometric tile set. [param cells_to_local] leads from the server's
## cells to its coordinates.
func _init(layer: TileMapLayer, cells_to_local: Transform2D) -> void:
	var tile_set := layer.tile_set
	for terrain in first_terrain(tile_set, tile_set.get_terrain_sets_count()):
		_terrains.append(_Terrain.new())
	var bits := _bits_around(layer, cells_to_local)
	var tiles := terrain_tiles(tile_set)
	for tile in tiles:
		var data := tiles[tile]
		var first := first_terrain(tile_set, data.terrain_set)
		var terrain := _terrains[first + data.terrain]
		var candidate := _Candidate.new()
		candidate.tile = tile
		candidate.probability = data.probability
		for direction in AROUND.size():
			if data.is_valid_terrain_peering_bit(bits[direction]):
				var peer := data.get_terrain_peering_bit(bits[direction])
				candidate.peers[direction] = first + peer if peer != NONE else NONE
				terrain.borders[candidate.peers[direction]] = true
		terrain.candidates.append(candidate)


## The number of a terrain set's first terrain.
static func first_terrain(tile_set: TileSet, terrain_set: int) -> int:
	var first := 0
	for earlier in terrain_set:
		first += tile_set.get_terrains_count(earlier)
	return first


## The tiles that have a terrain in their centre.
static func terrain_tiles(tile_set: TileSet) -> Dictionary[Vector4i, TileData]:
	var tiles: Dictionary[Vector4i, TileData] = {}
	for source_index in tile_set.get_source_count():
		var source := tile_set.get_source_id(source_index)
		var atlas := tile_set.get_source(source) as TileSetAtlasSource
		if atlas == null:
			continue
		for tile_index in atlas.get_tiles_count():
			var at := atlas.get_tile_id(tile_index)
			for alternative_index in atlas.get_alternative_tiles_count(at):
				var alternative := atlas.get_alternative_tile_id(at, alternative_index)
				var data := atlas.get_tile_data(at, alternative)
				if data.terrain_set != NONE and data.terrain != NONE:
					tiles[Vector4i(at.x, at.y, source, alternative)] = data
	return tiles


## The tile for the middle of a square of nine terrains, row by row. That terrain must have tiles.
## The cell's coordinates decide between tiles that fit equally well.
func pick(square: PackedInt32Array, cell: Vector2i) -> Vector4i:
	var best: _Choice = _by_square.get(square)
	if best == null:
		if _by_square.size() >= _SQUARES_KEPT:
			_by_square.clear()
		best = _best(square[_MIDDLE], _wanted_peers(square))
		_by_square[square] = best
	if best.candidates.size() == 1:
		return best.candidates[0].tile
	var left := (hash(cell) & 0xFFFF) / 65536.0 * best.probability
	for candidate in best.candidates:
		left -= candidate.probability
		if left < 0.0:
			return candidate.tile
	return best.candidates[0].tile


func _best(terrain: int, wanted: PackedInt32Array) -> _Choice:
	var known := _terrains[terrain].by_peers
	if wanted in known:
		return known[wanted]
	var best := _Choice.new()
	var lowest := INF
	for candidate in _terrains[terrain].candidates:
		var cost := 0
		for direction in candidate.peers:
			var peer := candidate.peers[direction]
			if peer != terrain and _seam(terrain, peer) == terrain:
				cost += _NEIGHBOURS_TRANSITION
			elif (peer == terrain) != (wanted[direction] == terrain):
				cost += _WRONG_CORNER if direction % 2 == 1 else _WRONG_SIDE
			elif peer != wanted[direction]:
				cost += _WRONG_BORDER
		if cost < lowest:
			lowest = cost
			best = _Choice.new()
		if cost == lowest:
			best.candidates.append(candidate)
			best.probability += candidate.probability
	known[wanted] = best
	return best


## The peering bits of a perfect tile. A corner joins only if all three cells around it do.
func _wanted_peers(square: PackedInt32Array) -> PackedInt32Array:
	var terrain := square[_MIDDLE]
	var seams := PackedInt32Array()
	for way in AROUND:
		var neighbour := square[_MIDDLE + 3 * way.y + way.x]
		seams.append(_seam(terrain, neighbour) if neighbour != UNKNOWN else terrain)
	var wanted := seams.duplicate()
	for corner in range(1, AROUND.size(), 2):
		for side: int in [corner - 1, (corner + 1) % AROUND.size()]:
			if seams[side] != terrain:
				wanted[corner] = seams[side]
	return wanted


## What a terrain's tile shows where it meets a neighbour. Only one of the two draws a transition:
## the one that has tiles for it, or else the later one in the tile set.
func _seam(terrain: int, neighbour: int) -> int:
	if neighbour == terrain or neighbour == NONE:
		return neighbour
	var can_draw := neighbour in _terrains[terrain].borders
	var can_neighbour_draw := terrain in _terrains[neighbour].borders
	if can_draw and can_neighbour_draw:
		return mini(terrain, neighbour)
	if can_draw:
		return neighbour
	return terrain if can_neighbour_draw else NONE


## The peering bit for each of [constant AROUND]. The layer may be rotated or mirrored.
static func _bits_around(
	layer: TileMapLayer, cells_to_local: Transform2D
) -> Array[TileSet.CellNeighbor]:
	var is_square := layer.tile_set.tile_shape == TileSet.TILE_SHAPE_SQUARE
	var all := _SQUARE_BITS if is_square else _ISOMETRIC_BITS
	var bits: Array[TileSet.CellNeighbor] = all.duplicate()
	for bit in all:
		var neighbour := layer.get_neighbor_cell(Vector2i.ZERO, bit)
		var way := layer.map_to_local(neighbour) - layer.map_to_local(Vector2i.ZERO)
		bits[AROUND.find(Vector2i(cells_to_local.affine_inverse().basis_xform(way).round()))] = bit
	return bits


class _Candidate:
	var tile: Vector4i
	var probability: float
	## The terrain in each direction that the terrain set's mode matches.
	var peers: Dictionary[int, int] = {}


class _Choice:
	var candidates: Array[_Candidate] = []
	## The sum of theirs.
	var probability := 0.0


class _Terrain:
	var candidates: Array[_Candidate] = []
	## The terrains that its tiles border on.
	var borders: Dictionary[int, bool] = {}
	## The best tiles for the peering bits that were wanted.
	var by_peers: Dictionary[PackedInt32Array, _Choice] = {}
