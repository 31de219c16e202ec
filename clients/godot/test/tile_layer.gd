extends EdgeSuite
## The tiles that a [MarchlandTileLayer] shows for the client's cells.

const SIDE := 8
const PLOTS := Rect2i(-2, -1, 3, 3)
const BLOB := TileSet.TERRAIN_MODE_MATCH_CORNERS_AND_SIDES

var _view: MarchlandTileLayer
# The server's cells, and the versions of its chunks.
var _kinds: Dictionary[Vector2i, int] = {}
var _versions: Dictionary[Vector2i, int] = {}


func _initialize() -> void:
	_run(
		"tile layer",
		[
			_terrains_join_across_chunks_and_after_edits_in_every_mode,
			_isometric_tiles_follow_the_placement,
			_only_one_of_two_terrains_draws_their_transition,
			_variants_follow_their_probability,
			_unloading_removes_tiles,
			_a_publish_with_other_layers_keeps_the_tiles,
			_tiles_end_at_the_edge_of_the_map,
			_the_nearest_tiles_come_first,
			_a_subclass_chooses_tiles,
			_mistakes_are_named,
		]
	)


func _begin() -> void:
	await super()
	_client.units_per_metre = QuarryTiles.TILE_PX
	_client.world.layers.chunks.apply(Quarry.layout(SIDE))
	_kinds.clear()
	_versions.clear()
	_use(MarchlandTileLayer.new())


func _use(view: MarchlandTileLayer) -> void:
	if is_instance_valid(_view):
		_view.free()
	_view = view
	_view.tile_set = QuarryTiles.make(BLOB)
	_view.client = _client
	_view.game = Quarry
	_view.layer = "ground"
	_view.field = "kind"
	_view.tiles = {"FLOWERS": QuarryTiles.FLOWERS}
	_client.add_child(_view)


func _settle() -> void:
	await _frames(2)
	while not _view.is_up_to_date():
		await process_frame


func _random_kind(cell: Vector2i) -> int:
	_kinds[cell] = [0, 1, 1, 1, 1, 2, 2, 3][hash(cell) % 8]
	return _kinds[cell]


## The chunks arrive one at a time, so most of their neighbours are drawn before them.
func _load_plots() -> void:
	for y in range(PLOTS.position.y, PLOTS.end.y):
		for x in range(PLOTS.position.x, PLOTS.end.x):
			_client.world.layers.chunks.apply(Quarry.chunk(Vector2i(x, y), SIDE, _random_kind))
			await _settle()


func _edit(cell: Vector2i, kind: int) -> void:
	var plot := Vector2i((Vector2(cell) / SIDE).floor())
	_versions[plot] = _versions.get(plot, 1) + 1
	_kinds[cell] = kind
	_client.world.layers.chunks.apply(Quarry.change(cell, SIDE, kind, _versions[plot]))


func _expected(cell: Vector2i) -> Vector2i:
	var kind := _kinds[cell]
	if kind == Quarry.Kind.GRASS or kind == Quarry.Kind.FLOWERS:
		return Vector2i(0, kind)
	var equal := 0
	for direction in 8:
		if _kinds.get(cell + MarchlandTerrainPicker.AROUND[direction], kind) == kind:
			equal |= 1 << direction
	return Vector2i(QuarryTiles.column_for(equal, _view.tile_set.get_terrain_set_mode(0)), kind)


func _check_all(when: String) -> void:
	await _settle()
	var wrong := 0
	for cell in _kinds:
		var at := _view.local_to_map(_view.to_local(_client.world.layers.cell_center(cell)))
		wrong += int(_view.get_cell_atlas_coords(at) != _expected(cell))
	_check(wrong == 0, "%s, %d tiles are wrong" % [when, wrong])
	_check(_view.get_used_cells().size() == _kinds.size(), "%s, each cell has one tile" % when)


func _terrains_join_across_chunks_and_after_edits_in_every_mode() -> void:
	await _load_plots()
	for mode: TileSet.TerrainMode in [BLOB, 1, 2]:
		_view.tile_set = QuarryTiles.make(mode)
		await _check_all("in mode %d" % mode)
		for cell: Vector2i in [Vector2i(0, 0), Vector2i(-1, 0), Vector2i(-1, -1), Vector2i(7, 15)]:
			_edit(cell, (_kinds[cell] + 1) % 3)
			await _check_all("after an edit of %s in mode %d" % [cell, mode])


func _isometric_tiles_follow_the_placement() -> void:
	_view.tile_set = QuarryTiles.make(BLOB, true)
	_view.position = Vector2(48, 0)
	_client.placement = MarchlandPlacement.new()
	_client.placement.origin = Vector2(8, -32)
	_client.placement.x_axis = Vector2(8, 8)
	_client.placement.y_axis = Vector2(-8, 8)
	await _load_plots()
	await _check_all("in a stacked layout")
	_check(_view.cell_to_map(Vector2i.ZERO) == Vector2i(-3, -4), "cell 0, 0 is at the origin")
	_client.placement.origin = Vector2(24, 0)
	await _check_all("after the placement has moved")


func _only_one_of_two_terrains_draws_their_transition() -> void:
	# Grass gets a tile with rock to its east, although rock has all transitions to grass.
	var atlas := _view.tile_set.get_source(0) as TileSetAtlasSource
	QuarryTiles.add_tile(atlas, Vector2i(1, 0), QuarryTiles.SQUARE)
	atlas.get_tile_data(Vector2i(1, 0), 0).set_terrain_peering_bit(
		TileSet.CELL_NEIGHBOR_RIGHT_SIDE, 1
	)
	await _load_plots()
	await _check_all("with transitions in both terrains")


func _variants_follow_their_probability() -> void:
	var atlas := _view.tile_set.get_source(0) as TileSetAtlasSource
	for column: int in [1, 2]:
		QuarryTiles.add_tile(atlas, Vector2i(column, 0), QuarryTiles.SQUARE)
		atlas.get_tile_data(Vector2i(column, 0), 0).probability = 0.25 * (2 - column)
	_client.world.layers.chunks.apply(Quarry.layout(32))
	_client.world.layers.chunks.apply(
		Quarry.chunk(Vector2i.ZERO, 32, func(_at: Vector2i) -> int: return 0)
	)
	await _settle()
	var rare := _view.get_used_cells_by_id(0, Vector2i(1, 0))
	_check(rare.size() > 150 and rare.size() < 260, "%d of 1,024 is about a fifth" % rare.size())
	_check(_view.get_used_cells_by_id(0, Vector2i(2, 0)).is_empty(), "one is never chosen")


func _unloading_removes_tiles() -> void:
	_view.set_cell(Vector2i(99, 99), 0, Vector2i.ZERO)
	await _load_plots()
	_client.world.layers.chunks.apply(Quarry.window(Rect2i(-1, 0, 5, 5)))
	_view.refresh()
	for cell: Vector2i in _kinds.keys():
		if cell.x < -SIDE or cell.y < 0:
			_kinds.erase(cell)
	await _check_all("in a smaller window")
	_client.world.layers.chunks.apply(Quarry.layout(SIDE, 2))
	_kinds.clear()
	await _check_all("on another map")
	await _load_plots()
	_view.client = null
	_kinds.clear()
	await _check_all("without a client")


func _a_publish_with_other_layers_keeps_the_tiles() -> void:
	await _load_plots()
	var chunks := _client.world.layers.chunks
	var with_fog := Quarry.layout(SIDE, 1, 2)
	with_fog.layout.layers.append(MarchlandMessages.LayerNameMessage.new())
	with_fog.layout.layers[-1].code = 99
	with_fog.layout.layers[-1].name = "fog"
	chunks.apply(with_fog)
	_check(_view.is_up_to_date(), "no tile is painted again")
	chunks.apply(Quarry.chunk(Vector2i.ZERO, SIDE, func(_cell: Vector2i) -> int: return 0, 1, 99))
	await _check_all("with a new layer")
	var fog := chunks.rectangles(99)
	chunks.apply(Quarry.layout(SIDE, 1, 3))
	_check(fog.size() == 1 and chunks.rectangles(99).is_empty(), "a removed layer is unloaded")
	await _check_all("without that layer")


func _tiles_end_at_the_edge_of_the_map() -> void:
	await _load_plots()
	var walls := _client.walls
	for tiles: Rect2i in [Rect2i(-3, -2, 8, 11), Rect2i(-9, -2, 15, 12), Rect2i(0, 0, 4, 4)]:
		walls.first = tiles.position
		walls.size = tiles.size
		await _settle()
		_check(_view.get_used_rect() == tiles, "%s is %s" % [_view.get_used_rect(), tiles])
	walls.size = Vector2i.ONE
	walls.tile_m = 5.5
	await _settle()
	_check(_view.get_used_rect() == Rect2i(0, 0, 6, 6), "open ground ends with its last cell")


func _the_nearest_tiles_come_first() -> void:
	_view.budget_ms = 0.0
	await _settle()
	for x in range(-8, 8):
		_client.world.layers.chunks.apply(Quarry.chunk(Vector2i(x, 0), SIDE, _random_kind))
	while _view.get_used_cells().is_empty():
		await process_frame
	var first := _view.get_used_rect()
	_check(Rect2i(-16, 0, 32, 8).encloses(first) and first.size.x == 16, "%s is one block" % first)
	await _check_all("in the end")


func _a_subclass_chooses_tiles() -> void:
	var view := WetView.new()
	_use(view)
	_view.field = ""
	await _load_plots()
	var dry := _kinds.size() - _kinds.values().count(Quarry.Kind.DEEP_WATER)
	_check(_view.get_used_cells_by_id(0, Vector2i(0, 3)).size() == dry, "dry cells have flowers")
	_check(view.calls == 4, "it is asked once for each value")


func _check_warning(part: String) -> void:
	var warnings := "\n".join(_view._get_configuration_warnings())
	_check(part in warnings if part else warnings.is_empty(), "%s, not: %s" % [part, warnings])


func _mistakes_are_named() -> void:
	_client.remove_child(_view)
	_check_warning("")
	_view.terrains = {"Rock": "Stone", "FLOWERS": "Grass"}
	_view.tiles = {"FLOWERS": Vector3i(9, 9, 0), "GRASS": Vector3i(0, 0, 4)}
	_check_warning('"Rock" is no value of kind, which is one of GRASS, ROCK, DEEP_WATER, FLOWERS.')
	_check_warning('no terrain "Stone" with tiles. It has these: Grass, Rock, Deep water.')
	_check_warning("Source 0 of the tile set has no tile at (9, 9).")
	_check_warning("no source with the ID 4.")
	_check_warning('"FLOWERS" is in both terrains and tiles.')
	_view.field = "is_wet"
	_check_warning("which is true or false.")
	_view.terrains = {}
	_view.tiles = {}
	_check_warning("No value of is_wet has a tile.")
	_view.field = "depth"
	_view.tile_set.tile_shape = TileSet.TILE_SHAPE_HEXAGON
	_check_warning("Set field to one of: kind, is_wet.")
	_check_warning("must be Square or Isometric.")
	_view.layer = "Ground"
	_view.tile_set = null
	_check_warning("Set layer to one of: ground.\nSet tile_set.")
	_view.game = QuarryTiles
	_check_warning("Set game to the script that marchland generate writes")
	_view.free()


class WetView:
	extends MarchlandTileLayer
	var calls := 0

	func _choose_tile(ground: Variant) -> Variant:
		calls += 1
		var value: Quarry.Ground = ground
		if value.is_wet:
			return "Deep water"
		return QuarryTiles.FLOWERS
