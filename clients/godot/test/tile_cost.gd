extends SceneTree
## Times a [MarchlandTileLayer] as a whole view of chunks arrives, and Godot's own terrain painting.
## With a renderer, a path after [code]--[/code] gets a screenshot.

const SIDE := 32
const PLOTS := Rect2i(-2, -2, 5, 5)


func _initialize() -> void:
	var client := MarchlandClient.new()
	client.units_per_metre = QuarryTiles.TILE_PX
	var view := MarchlandTileLayer.new()
	view.tile_set = QuarryTiles.make(TileSet.TERRAIN_MODE_MATCH_CORNERS_AND_SIDES)
	view.client = client
	view.game = Quarry
	view.layer = "ground"
	view.field = "kind"
	view.tiles = {"FLOWERS": QuarryTiles.FLOWERS}
	view.process_mode = Node.PROCESS_MODE_DISABLED
	for node: Node in [client, view, Camera2D.new()]:
		root.add_child(node)
	await process_frame

	var landscape := QuarryTiles.landscape()
	var layers := Quarry.layout(SIDE)
	for y in range(PLOTS.position.y, PLOTS.end.y):
		for x in range(PLOTS.position.x, PLOTS.end.x):
			layers.chunks.append_array(Quarry.chunk(Vector2i(x, y), SIDE, landscape).chunks)
	print("25 chunks are stored in %.1f ms" % _time(client.world.layers.chunks.apply.bind(layers)))
	var frames: Array[float] = []
	var process := view.notification.bind(Node.NOTIFICATION_PROCESS)
	while not view.is_up_to_date():
		frames.append(_time(process))
		await process_frame
	var total: float = frames.reduce(func(sum: float, ms: float) -> float: return sum + ms)
	var figures := [total / PLOTS.get_area(), frames.size(), frames.max()]
	print("a chunk is drawn in %.1f ms; all take %d frames of at most %.1f ms" % figures)
	var kind: int = (landscape.call(Vector2i(5, 5)) + 1) % 3
	client.world.layers.chunks.apply(Quarry.change(Vector2i(5, 5), SIDE, kind, 2))
	print("an edit is drawn in %.2f ms" % _time(process))
	print(
		"set_cells_terrain_connect needs %.0f ms for a chunk" % _time(_connect.bind(view.tile_set))
	)
	for path in OS.get_cmdline_user_args():
		await RenderingServer.frame_post_draw
		root.get_texture().get_image().save_png(path)
	quit()


func _time(work: Callable) -> float:
	var began := Time.get_ticks_usec()
	work.call()
	return (Time.get_ticks_usec() - began) / 1000.0


func _connect(tiles: TileSet) -> void:
	var layer := TileMapLayer.new()
	layer.tile_set = tiles
	var landscape := QuarryTiles.landscape()
	var by_terrain: Array[Array] = [[], [], []]
	for y in SIDE:
		for x in SIDE:
			var kind: int = landscape.call(Vector2i(x, y))
			by_terrain[kind % 3].append(Vector2i(x, y))
	for terrain in by_terrain.size():
		layer.set_cells_terrain_connect(by_terrain[terrain], 0, terrain)
	layer.free()
