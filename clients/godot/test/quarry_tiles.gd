class_name QuarryTiles
extends RefCounted
## A tile set for [Quarry]: plain grass, and every transition from rock and from water to grass.
##
## The row of a tile is its terrain, and bit N of its column says whether it joins the cell in
## direction N of [constant MarchlandTerrainPicker.AROUND]. The flowers are at [constant FLOWERS].

const TILE_PX := 16
const FLOWERS := Vector3i(0, 3, 0)
const _NAMES: Array[String] = ["Grass", "Rock", "Deep water"]
const _COLORS: Array[Color] = [Color("79ad5c"), Color("85868c"), Color("3b6fa8"), Color("e8c547")]
## The values of [enum TileSet.CellNeighbor] in that order.
const SQUARE: Array[int] = [0, 3, 4, 7, 8, 11, 12, 15]
const _ISOMETRIC: Array[int] = [2, 5, 6, 9, 10, 13, 14, 1]


static func make(mode: TileSet.TerrainMode, is_isometric := false) -> TileSet:
	var tiles := TileSet.new()
	tiles.tile_shape = TileSet.TILE_SHAPE_ISOMETRIC if is_isometric else TileSet.TILE_SHAPE_SQUARE
	tiles.add_terrain_set()
	tiles.set_terrain_set_mode(0, mode)
	var image := Image.create_empty(256 * TILE_PX, 4 * TILE_PX, false, Image.FORMAT_RGB8)
	image.fill(_COLORS[0])
	image.fill_rect(Rect2i(6, 3 * TILE_PX + 6, 4, 4), _COLORS[3])
	var atlas := TileSetAtlasSource.new()
	atlas.texture = ImageTexture.create_from_image(image)
	tiles.add_source(atlas)
	atlas.create_tile(Vector2i(FLOWERS.x, FLOWERS.y))
	for terrain in _NAMES.size():
		tiles.add_terrain(0)
		tiles.set_terrain_name(0, terrain, _NAMES[terrain])
		for joins: int in range(256) if terrain > 0 else [0]:
			if joins == reduce(joins, mode):
				add_tile(atlas, Vector2i(joins, terrain), _ISOMETRIC if is_isometric else SQUARE)
				_draw_tile(image, Vector2i(joins, terrain))
	atlas.texture = ImageTexture.create_from_image(image)
	return tiles


## The column for a cell with equal neighbours in the directions of these bits.
static func column_for(equal: int, mode: TileSet.TerrainMode) -> int:
	var has_both_sides := (equal << 1) & (equal >> 1 | equal << 7)
	return reduce(equal & (0x55 | has_both_sides), mode)


## Without the bits that a mode ignores, or that no tile needs.
static func reduce(joins: int, mode: TileSet.TerrainMode) -> int:
	if mode == TileSet.TERRAIN_MODE_MATCH_CORNERS_AND_SIDES:
		return joins & (0x55 | (joins << 1) & (joins >> 1 | joins << 7))
	return joins & (0xAA if mode == TileSet.TERRAIN_MODE_MATCH_CORNERS else 0x55)


## Lakes and cliffs with ragged edges.
static func landscape() -> Callable:
	var noise := FastNoiseLite.new()
	noise.frequency = 0.06
	return func(cell: Vector2i) -> int:
		var height := noise.get_noise_2dv(cell)
		if absf(height) > 0.25:
			return Quarry.Kind.ROCK if height > 0.0 else Quarry.Kind.DEEP_WATER
		return Quarry.Kind.FLOWERS if absf(height) < 0.02 else Quarry.Kind.GRASS


static func add_tile(atlas: TileSetAtlasSource, at: Vector2i, bits: Array[int]) -> void:
	atlas.create_tile(at)
	var data := atlas.get_tile_data(at, 0)
	data.terrain_set = 0
	data.terrain = at.y
	for direction in bits.size():
		var bit := bits[direction] as TileSet.CellNeighbor
		if data.is_valid_terrain_peering_bit(bit):
			data.set_terrain_peering_bit(bit, at.y if at.x >> direction & 1 == 1 else 0)


static func _draw_tile(image: Image, at: Vector2i) -> void:
	var inside := Rect2i(at * TILE_PX + Vector2i(3, 3), Vector2i(10, 10))
	var whole := Rect2i(at * TILE_PX, Vector2i(TILE_PX, TILE_PX))
	image.fill_rect(inside, _COLORS[at.y])
	for direction in 8:
		if at.x >> direction & 1 == 1:
			var way := MarchlandTerrainPicker.AROUND[direction] * 10
			image.fill_rect(
				Rect2i(inside.position + way, inside.size).intersection(whole), _COLORS[at.y]
			)
