extends EdgeSuite
## What frames make of the client's layers.

const SIDE := 4

var _news: Array[String] = []


func _initialize() -> void:
	_run(
		"chunks",
		[
			_indexes_of_every_width_are_unpacked,
			_an_older_version_never_replaces_a_newer_one,
			_a_publish_keeps_the_cells_and_another_map_does_not,
			_a_mask_is_known_once_all_layers_have_arrived,
			_malformed_layers_are_refused,
			_a_cell_that_a_patch_has_moved_is_not_read,
			_a_change_precedes_its_reply_and_survives_a_resume,
			_a_handler_may_end_the_session,
			_cells_follow_the_placement,
		]
	)


func _begin() -> void:
	await super()
	_news.clear()
	_client.world.layers.chunk_loaded.connect(_note.bind("loaded"))
	_client.world.layers.chunk_unloaded.connect(_note.bind("unloaded"))
	_client.world.layers.cell_changed.connect(_note.bind("changed"))


func _note(layer: String, place: Variant, what: String) -> void:
	if place is Rect2i:
		var cells: Rect2i = place
		place = cells.position
	_news.append("%s %s %s" % [what, layer, place])


func _check_news(expected: Array[String]) -> void:
	_check(_news == expected, "the signals are %s, not %s" % [expected, _news])
	_news.clear()


func _apply(layers: MarchlandMessages.LayersMessage, is_full := false) -> bool:
	var is_valid := _client.world.layers.chunks.apply(layers, is_full)
	_client.world.layers.announce()
	return is_valid


## -1 if the cell cannot be read.
func _kind_at(cell: Vector2i) -> int:
	var ground: Quarry.Ground = _client.world.layers.read("ground", cell, Quarry.LAYERS)
	if ground == null:
		return -1
	return ground.kind


func _uniform(
	plot: Vector2i, kind: int, version := 1, layer := Quarry.GROUND
) -> MarchlandMessages.LayersMessage:
	return Quarry.chunk(plot, SIDE, func(_cell: Vector2i) -> int: return kind, version, layer)


func _indexes_of_every_width_are_unpacked() -> void:
	_apply(Quarry.layout(32))
	for count: int in [1, 2, 3, 5, 17, 257]:
		var kind_at := func(cell: Vector2i) -> int: return posmod(cell.x + 32 * cell.y, count)
		_check(_apply(Quarry.chunk(Vector2i(-1, 2), 32, kind_at, count)), "%d values fit" % count)
		for cell: Vector2i in [Vector2i(-32, 64), Vector2i(-7, 70), Vector2i(-1, 95)]:
			var expected: int = kind_at.call(cell)
			_check(_kind_at(cell) == expected, "%s is right among %d values" % [cell, count])
	var by_hand := Quarry.chunk(Vector2i.ZERO, 32, func(cell: Vector2i) -> int: return cell.x % 3)
	_check(by_hand.chunks[0].indexes[0] == 0b00_10_01_00, "the first cell has the lowest bits")


func _an_older_version_never_replaces_a_newer_one() -> void:
	var cell := Vector2i(-1, 2)
	_apply(Quarry.layout(SIDE))
	_apply(_uniform(Vector2i.LEFT, Quarry.Kind.GRASS, 5))
	_apply(Quarry.change(cell, SIDE, Quarry.Kind.ROCK, 6))
	_check_news(["loaded ground (-4, 0)", "changed ground (-1, 2)"])
	_check(_apply(_uniform(Vector2i.LEFT, Quarry.Kind.GRASS, 5)), "an old chunk is no fault")
	_check(_apply(Quarry.change(cell, SIDE, Quarry.Kind.FLOWERS, 6)), "nor is an old change")
	_check(not _apply(Quarry.change(cell, SIDE, Quarry.Kind.FLOWERS, 8)), "a missed change is")
	_check(_kind_at(cell) == Quarry.Kind.ROCK, "none of them has an effect")
	_apply(_uniform(Vector2i.LEFT, Quarry.Kind.GRASS, 9))
	_check_news(["changed ground (-1, 2)"])
	_apply(Quarry.window(Rect2i(-1, 0, 1, 1)))
	_check(
		_client.world.layers.loaded_chunks("ground") == [Rect2i(-4, 0, 4, 4)], "it is in the window"
	)
	_apply(Quarry.window(Rect2i(-3, 0, 2, 1)))
	_check_news(["unloaded ground (-4, 0)"])
	_check(not _client.world.layers.has_cell("ground", cell), "its cells are gone")


func _a_publish_keeps_the_cells_and_another_map_does_not() -> void:
	_apply(Quarry.layout(SIDE))
	_apply(_uniform(Vector2i.ZERO, Quarry.Kind.ROCK, 9))
	_apply(Quarry.layout(SIDE, 1, 2), true)
	_check(_kind_at(Vector2i.ZERO) == Quarry.Kind.ROCK, "a publish keeps the cells")
	_apply(_uniform(Vector2i.ZERO, Quarry.Kind.GRASS, 1))
	_check(_kind_at(Vector2i.ZERO) == Quarry.Kind.GRASS, "and any version replaces them")
	_apply(Quarry.layout(SIDE, 2, 2))
	_check(
		_kind_at(Vector2i.ZERO) == -1 and _client.world.layers.cell_m == 1.0, "another map has none"
	)
	_apply(null, true)
	_check(_client.world.layers.cell_m == 0.0, "a full frame without layers leaves no grid")


func _a_mask_is_known_once_all_layers_have_arrived() -> void:
	var chunks := _client.walls.chunks
	_apply(Quarry.layout(SIDE))
	_apply(_uniform(Vector2i.UP, Quarry.Kind.GRASS))
	_check(chunks.blocks_at(Vector2i.UP) == -1, "the occupants are missing")
	_apply(_uniform(Vector2i.UP, Quarry.Kind.DEEP_WATER, 1, 0))
	var revision := chunks.blocks_revision
	_apply(Quarry.change(Vector2i.UP, SIDE, Quarry.Kind.FLOWERS, 2))
	_check(chunks.blocks_at(Vector2i.UP) == 2 and chunks.blocks_revision == revision, "no new mask")
	_apply(Quarry.change(Vector2i.UP, SIDE, Quarry.Kind.ROCK, 3))
	_check(chunks.blocks_at(Vector2i.UP) == 3 and chunks.blocks_revision > revision, "a new mask")
	_check(_news.size() == 3, "the occupants have no signals")


func _malformed_layers_are_refused() -> void:
	_check(not _apply(_uniform(Vector2i.ZERO, 0)), "a chunk before the layout")
	for side: int in [0, 3, 64]:
		_check(not _apply(Quarry.layout(side)), "plots of %d cells" % side)
	_apply(Quarry.layout(SIDE))
	var stripes := Quarry.chunk(Vector2i.ZERO, SIDE, func(cell: Vector2i) -> int: return cell.x)
	stripes.chunks[0].palette.pop_back()
	_check(not _apply(stripes), "an index beyond the palette")
	stripes.chunks[0].palette.pop_back()
	_check(not _apply(stripes), "too many indexes")
	stripes.chunks[0].palette.clear()
	_check(not _apply(stripes), "no palette")
	_apply(_uniform(Vector2i.ZERO, 0))
	var change := Quarry.change(Vector2i.ZERO, SIDE, 1, 2)
	change.changes[0].cells[0].index = SIDE * SIDE
	_check(not _apply(change), "a cell outside its chunk")


func _a_cell_that_a_patch_has_moved_is_not_read() -> void:
	_client.update_required.connect(func() -> void: _news.append("outdated"))
	_apply(Quarry.layout(SIDE))
	var moved := _uniform(Vector2i.ZERO, 0)
	moved.chunks[0].palette[0].shown = "c2a309040600000008".hex_decode()
	_apply(moved)
	_check(_kind_at(Vector2i.ZERO) == -1, "only shape 6 may read it")
	await _frames(1)
	_check_news(["loaded ground (0, 0)", "outdated"])


func _send(layers: MarchlandMessages.LayersMessage, is_full := false, replies_to := 0) -> void:
	var change := func(frame: MarchlandMessages.FrameMessage) -> void:
		frame.layers = layers
		frame.full = is_full
		if replies_to > 0:
			frame.replies.append(MarchlandMessages.ReplyMessage.new())
			frame.replies[0].reply_seq = 1
			frame.replies[0].command_seq = replies_to
	_edge.send_frame(replies_to, change)


func _a_change_precedes_its_reply_and_survives_a_resume() -> void:
	await _enter()
	_check(_edge.received[0].hello.wants_layers, "the client asks for layers")
	_send(Quarry.layout(SIDE), true)
	_send(_uniform(Vector2i.ZERO, Quarry.Kind.GRASS))
	_edge.answer = func(message: MarchlandMessages.ClientMessage) -> void:
		_edge.welcome(message)
		if message.commands != null:
			for input in message.commands.inputs:
				if input.action != null:
					_send(Quarry.change(Vector2i.ONE, SIDE, Quarry.Kind.ROCK, 2), false, input.seq)
	await _client.act(1)
	_check_news(["loaded ground (0, 0)", "changed ground (1, 1)"])

	_edge.answer = _edge.welcome
	_send(Quarry.change(Vector2i.ONE, SIDE, Quarry.Kind.FLOWERS, 4))
	await _client.connection_restored
	_send(Quarry.layout(SIDE), true)
	_check(_kind_at(Vector2i.ONE) == Quarry.Kind.ROCK, "a missed change leads to a resume")
	_send(_uniform(Vector2i.ZERO, Quarry.Kind.GRASS, 4))
	await _client.world.layers.cell_changed
	_client.leave()
	_check_news(["changed ground (1, 1)", "unloaded ground (0, 0)"])


func _a_handler_may_end_the_session() -> void:
	await _enter()
	var layers := Quarry.layout(SIDE)
	layers.chunks = _uniform(Vector2i.ZERO, 0).chunks + _uniform(Vector2i.DOWN, 0).chunks
	_client.world.layers.chunk_loaded.connect(_client.leave.unbind(2), CONNECT_ONE_SHOT)
	_send(layers, true)
	await _client.session_ended
	var loaded: Array[String] = ["loaded ground (0, 0)", "loaded ground (0, 4)"]
	loaded.append_array(["unloaded ground (0, 0)", "unloaded ground (0, 4)"])
	_check_news(loaded)


func _cells_follow_the_placement() -> void:
	var layers := Quarry.layout(SIDE)
	layers.layout.cell_m = 0.5
	_apply(layers)
	_client.units_per_metre = 32.0
	_check(
		_client.world.layers.cell_at(Vector2(-1, 33)) == Vector2i(-1, 2), "a cell is 16 pixels wide"
	)
	_client.placement = MarchlandPlacement.new()
	_client.placement.origin = Vector2(100, 0)
	_client.placement.units_per_metre = 8.0
	_check(
		_client.world.layers.cell_center(Vector2i(1, -1)) == Vector2(106, -2), "and then 4 pixels"
	)
