extends SceneTree
## Prediction among the cells of layers, and against a region's recorded steps:
## [code]godot --headless --path . -s test/cell_steps.gd -- cell-steps.json[/code].

const BOAT := 4
## Land, water, a ford and rock. A solid tile is [code]T[/code], and counts as land.
const LETTERS := ".~=#"
const MASKS: Array[int] = [BOAT, 2, 0, 0xffff]

var _failures := 0
var _prediction: MarchlandPrediction


func _initialize() -> void:
	var text := FileAccess.get_file_as_string(OS.get_cmdline_user_args()[0])
	var courses: Array = JSON.parse_string(text)
	_check(not courses.is_empty(), "there are no courses")
	for course: Dictionary in courses:
		_repeat(course)
	_a_walker_stops_at_a_wall_and_passes_a_gap()
	_a_boat_stays_on_water_and_in_known_chunks()
	await _a_trip_waits_for_chunks_and_avoids_new_walls()
	print("cell steps: %s" % ("failed" if _failures > 0 else "ok"))
	quit(1 if _failures > 0 else 0)


func _check(condition: bool, what: String) -> void:
	if not condition:
		_failures += 1
		print("FAILED  ", what)


func _check_near(expected: Vector2) -> void:
	var at := _prediction.position
	_check(at.distance_to(expected) < 0.02, "%v is not %v" % [at, expected])


func _vector(pair: Variant) -> Vector2:
	var x: float = pair[0]
	var y: float = pair[1]
	return Vector2(x, y)


## Starts on a square of tiles. Open ground is one tile.
func _begin(first: Vector2i, side: int, tile_m: float, letter_at: Callable) -> void:
	_prediction = MarchlandPrediction.new()
	var bits := PackedByteArray()
	bits.resize((side * side + 7) >> 3)
	for row in side:
		for column in side:
			var index := row * side + column
			var is_solid: bool = side > 1 and letter_at.call(first + Vector2i(column, row)) == "T"
			bits[index >> 3] |= int(is_solid) << (index & 7)
	var sent := MarchlandMessages.WallsMessage.new()
	sent.solid = bits.compress(FileAccess.COMPRESSION_DEFLATE)
	sent.shifted_width = side
	sent.height = side
	sent.first_column = first.x
	sent.first_row = first.y
	sent.columns = 1
	sent.rows = 1
	sent.tile_m = tile_m
	_prediction.walls.take(sent)


func _place(at: Vector2, mover := 0, speed := 5.0, dash := Vector2.ZERO) -> void:
	var told := MarchlandMessages.SelfStateMessage.new()
	told.x = at.x
	told.z = at.y
	told.move_seq = 2
	told.gait = MarchlandMessages.GaitMessage.new()
	told.gait.speed = speed
	told.gait.mover = mover
	told.gait.dash_x = dash.x
	told.gait.dash_z = dash.y
	told.gait.dash_left_ms = 0 if dash == Vector2.ZERO else 50
	_prediction.correct(told)


func _walk(direction: Vector2, moves: int) -> void:
	for move in moves:
		_prediction.walk(1, direction, 50)


## Sends the plots that overlap a rectangle, as their next version.
func _load(cell_m: float, area: Rect2, letter_at: Callable) -> void:
	var side := 16 if cell_m > 1.0 else 32
	var layer := MarchlandMessages.LayerNameMessage.new()
	layer.code = 1
	layer.name = "ground"
	var sent := MarchlandMessages.LayersMessage.new()
	sent.layout = MarchlandMessages.LayerLayoutMessage.new()
	sent.layout.cell_m = cell_m
	sent.layout.side = side
	sent.layout.layers.append(layer)
	var first := Vector2i((area.position / cell_m / side).floor())
	var last := Vector2i((area.end / cell_m / side).floor())
	for z in range(first.y, last.y + 1):
		for x in range(first.x, last.x + 1):
			sent.chunks.append(_chunk(Vector2i(x, z), side, letter_at))
	_check(_prediction.walls.chunks.apply(sent), "the chunks are refused")


func _chunk(plot: Vector2i, side: int, letter_at: Callable) -> MarchlandMessages.ChunkMessage:
	var chunk := MarchlandMessages.ChunkMessage.new()
	chunk.x = plot.x
	chunk.z = plot.y
	chunk.layer = 1
	chunk.version = _prediction.walls.chunks.blocks_revision + 1
	for mask in MASKS:
		chunk.palette.append(MarchlandMessages.CellValueMessage.new())
		chunk.palette[-1].blocks = mask
	var indexes := PackedByteArray()
	indexes.resize(side * side >> 2)
	for row in side:
		for column in side:
			var letter: String = letter_at.call(plot * side + Vector2i(column, row))
			var index := row * side + column
			indexes[index >> 2] |= maxi(LETTERS.find(letter), 0) << 2 * (index & 3)
	chunk.indexes = indexes
	return chunk


func _repeat(course: Dictionary) -> void:
	var pattern: Array = course["pattern"]
	var letter_at := func(cell: Vector2i) -> String: return pattern[cell.y & 7][cell.x & 7]
	var low := _vector(course["bounds"][0])
	var high := _vector(course["bounds"][1])
	var cell_m: float = course["cell_m"]
	var mover: int = course["mover"]
	var speed: float = course["speed"]
	cell_m = MarchlandCellSweep.single(cell_m)
	speed = MarchlandCellSweep.single(speed)
	if "tiles" in course:
		var tiles: int = course["tiles"]
		_begin(Vector2i(_vector(course["first"])), tiles, cell_m, letter_at)
	else:
		_begin(Vector2i.ZERO, 1, high.x, letter_at)
	var at := _vector(course["start"])
	var map := Rect2(low, high - low).grow(-0.1)
	_load(cell_m, Rect2(at, Vector2.ZERO).grow(40.0).intersection(map), letter_at)
	for wall: Array in course["walls"]:
		var size := _vector(wall[1])
		_prediction.walls.obstacles.append(Rect2(_vector(wall[0]) - size / 2.0, size))
	for step: Array in course["steps"]:
		var ms: int = step[2]
		_place(at, mover, speed, _vector(step) if ms == 0 else Vector2.ZERO)
		_prediction.walk(1, _vector(step), ms)
		at = _vector(step.slice(3))
		var found := _prediction.position
		_check(found == at, "%s: %s ends at %.9f, %.9f" % [course["name"], step, found.x, found.y])


func _a_walker_stops_at_a_wall_and_passes_a_gap() -> void:
	for wall: int in [16, 63_984]:
		var corner := Vector2(wall, wall)
		var letter_at := func(cell: Vector2i) -> String:
			return "#" if cell.x == wall and cell.y != wall else "."
		_begin(Vector2i.ZERO, 1, 64_000.0, letter_at)
		_load(1.0, Rect2(corner, Vector2.ZERO), letter_at)
		_place(corner + Vector2(-2.0, 0.5))
		_walk(Vector2.RIGHT, 20)
		_check_near(corner + Vector2(3.0, 0.5))
		_place(corner + Vector2(-2.0, 1.5))
		_walk(Vector2.RIGHT, 20)
		_check_near(corner + Vector2(-0.3, 1.5))


func _a_boat_stays_on_water_and_in_known_chunks() -> void:
	var letter_at := func(cell: Vector2i) -> String: return "~" if cell.x >= 20 else "."
	_begin(Vector2i.ZERO, 1, 100.0, letter_at)
	_load(1.0, Rect2(), letter_at)
	_place(Vector2(25, 5), BOAT)
	_walk(Vector2.LEFT, 60)
	_check_near(Vector2(20.3, 5))
	_walk(Vector2.RIGHT, 60)
	_check_near(Vector2(31.7, 5))
	_place(Vector2(15, 5))
	_walk(Vector2.RIGHT, 60)
	_check_near(Vector2(19.7, 5))


func _follow(trip: MarchlandTrip, moves: int) -> void:
	for move in moves:
		var leg := trip.next_leg()
		if leg != Vector2.ZERO:
			_walk(leg / maxf(leg.length(), 0.25), 1)
		_place(_prediction.position)


func _a_trip_waits_for_chunks_and_avoids_new_walls() -> void:
	var grass := func(_cell: Vector2i) -> String: return "."
	var wall := func(cell: Vector2i, gap: int) -> String:
		return "#" if cell.x == 40 and cell.y != gap else "."
	_begin(Vector2i.ZERO, 1, 64.0, grass)
	_load(1.0, Rect2(), grass)
	_place(Vector2(31.5, 5.5))
	var trip := MarchlandTrip.new(_prediction, Vector2(50.5, 5.5), 0.0)
	_follow(trip, 200)
	_check(not trip.is_over, "the trip does not wait")
	_load(1.0, Rect2(0, 0, 63, 31), grass)
	_follow(trip, 10)
	_load(1.0, Rect2(0, 0, 63, 31), wall.bind(20))
	_follow(trip, 60)
	_load(1.0, Rect2(0, 0, 63, 31), wall.bind(1))
	_follow(trip, 2000)
	trip.end(MarchlandTrip.Outcome.CANCELLED)
	var outcome: MarchlandTrip.Outcome = await trip.ended
	_check(outcome == MarchlandTrip.Outcome.ARRIVED, "the trip ends with outcome %d" % outcome)
