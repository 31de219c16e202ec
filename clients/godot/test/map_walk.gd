extends SceneTree
## Walks in a world whose map was exported from [TestTown]: [code]godot --headless --path . -s
## test/map_walk.gd -- ready.json[/code].

const ERROR_MAX_M := 0.05
const STEP_MAX_MS := 30000
## Each leg is a direction, and the cell position at which walls stop it. A character is 0.6 wide.
const LEGS: Array[Array] = [
	[Vector2(0.8, -0.6), Vector2(3.7, -3.7)],
	[Vector2(0.6, 0.8), Vector2(3.7, 5.7)],
	[Vector2(-0.8, 0.6), Vector2(-0.7, 5.7)],
]


## Records how far the server moves the predicted position.
class WatchedPrediction:
	extends MarchlandPrediction
	var worst_m := 0.0

	func correct(told: MarchlandMessages.SelfStateMessage) -> void:
		var predicted := position if is_known else Vector2(told.x, told.z)
		super(told)
		worst_m = maxf(worst_m, predicted.distance_to(position))


var _failures := 0
var _cluster: TestCluster


func _initialize() -> void:
	_cluster = TestCluster.new(OS.get_cmdline_user_args()[0])
	root.add_child(_cluster)
	root.add_child((load("res://town.tscn") as PackedScene).instantiate())
	await process_frame
	var client := await _enter("Ada")
	_compare_with_physics(client)
	var worst_m := await _walk(client)
	_check(worst_m <= ERROR_MAX_M, "prediction is off by at most %.3f m" % worst_m)
	var blind := await _enter("Bea")
	blind.movement = func(from: Vector2, way: Vector2) -> Vector2: return from + way
	worst_m = await _walk(blind)
	_check(worst_m > ERROR_MAX_M, "without the walls, it is off by %.3f m" % worst_m)
	print("map walk: %s" % ("failed" if _failures > 0 else "ok"))
	quit(1 if _failures > 0 else 0)


func _check(condition: bool, what: String) -> void:
	print("ok      " if condition else "FAILED  ", what)
	_failures += int(not condition)


func _enter(name: String) -> MarchlandClient:
	var client := MarchlandClient.new()
	var prediction := WatchedPrediction.new()
	prediction.walls = client.walls
	client._walker.prediction = prediction
	client.edges = _cluster.edges()
	client.placement = load("res://town_placement.tres")
	root.add_child(client)
	_check(await client.enter(_cluster.token.bind(name), name) == OK, name + " enters")
	# The demo's rules scatter new characters around the marker.
	var off := client.position.distance_to(TestTown.at(0.5, 0.5)) / TestTown.CELL
	_check(off < 1.5, "%.1f cells from the spawn marker" % off)
	return client


## A tile whose centre is in a collider must be solid, and one that touches none must be free.
func _compare_with_physics(client: MarchlandClient) -> void:
	var walls := client.walls
	_check(walls.size == TestTown.AREA.size, "the world has %s tiles" % walls.size)
	var wrong: Array[Vector2i] = []
	var solid := 0
	var expected := MarchlandTileGrid.new(MarchlandDrawing.new(root.get_node("Town")))
	for y in walls.size.y:
		for x in walls.size.x:
			var tile := Vector2i(x, y)
			var centre := client.to_scene((Vector2(tile) + Vector2(0.5, 0.5)) * walls.tile_m)
			var cell := tile + TestTown.AREA.position
			var is_wall := TestTown.MARKED.has_point(cell) or _collides(centre, 1.0)
			solid += int(is_wall)
			if expected.is_free(expected.tile_at(centre)) == walls.is_solid(tile):
				_check(false, "the export and the server agree on %s" % cell)
			if walls.is_solid(tile) != is_wall and (is_wall or not _collides(centre, 31.0)):
				wrong.append(cell)
	_check(solid > 150 and wrong.is_empty(), "%d walls match, except at %s" % [solid, wrong])


func _collides(centre: Vector2, side: float) -> bool:
	var square := RectangleShape2D.new()
	square.size = Vector2(side, side)
	var query := PhysicsShapeQueryParameters2D.new()
	query.shape = square
	query.transform.origin = centre
	query.collision_mask = 1
	return not root.world_2d.direct_space_state.intersect_shape(query, 1).is_empty()


## Returns the largest error of the prediction, in metres.
func _walk(client: MarchlandClient) -> float:
	for leg in LEGS:
		var cell: Vector2 = leg[1]
		var stop := TestTown.at(cell.x, cell.y)
		var deadline := Time.get_ticks_msec() + STEP_MAX_MS
		var pushed_from := 0
		client.walk = leg[0]
		# Keeps pushing against the wall for ten moves.
		while Time.get_ticks_msec() < deadline:
			await process_frame
			var state := client.self_state
			var distance := client.to_world(stop).distance_to(Vector2(state.x, state.z))
			if distance > ERROR_MAX_M or pushed_from == 0:
				pushed_from = state.move_seq
			if state.move_seq > pushed_from + 10:
				break
		_check(Time.get_ticks_msec() < deadline, "the server stops the character at %s" % cell)
		if not client.movement.is_valid():
			var off_m := client.position.distance_to(stop) / client.units_per_metre
			_check(off_m <= ERROR_MAX_M, "and it is drawn %.3f m from there" % off_m)
	client.leave()
	return (client._walker.prediction as WatchedPrediction).worst_m
