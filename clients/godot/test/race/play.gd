extends SceneTree
## Two players on either side of a border try to build on the same 1,000 cells along it. Each cell
## must get one builder, who alone has paid. The argument is the world's ready file.

const CELLS := Rect2i(31990, 103, 20, 50)
const GOLD := 1000

var _failures := 0
# The players whose call for a cell has succeeded.
var _winners: Dictionary[Vector2i, Array] = {}
var _open_calls := 0


func _initialize() -> void:
	var cluster := TestCluster.new(OS.get_cmdline_user_args()[0])
	root.add_child(cluster)
	await process_frame
	var players: Array[Player] = [
		await _join(cluster, "Ada", Vector2(31980, 128), 0),
		await _join(cluster, "Bo", Vector2(32020, 128), 1),
	]
	await _until(func() -> bool: return players.all(_sees_all_cells))
	_check(players[0].client.world.region != players[1].client.world.region, "two regions")

	for y in range(CELLS.position.y, CELLS.end.y):
		# A player's own side is nearer. Head starts of up to 200 ms let each win on the other side too.
		for turn in 2:
			for x in range(CELLS.position.x, CELLS.end.x):
				_build(players[(y + turn) % 2], Vector2i(x, y))
			if turn == 0:
				await create_timer(y % 5 * 0.05).timeout
		await _until(func() -> bool: return _open_calls == 0)

	var single := _winners.values().filter(func(names: Array) -> bool: return names.size() == 1)
	_check(single.size() == CELLS.get_area(), "%d cells have one builder" % single.size())
	for player in players:
		await _check_player(player)
	print("race: %s" % ("failed" if _failures > 0 else "ok"))
	quit(int(_failures > 0))


func _join(cluster: TestCluster, player_name: String, at: Vector2, edge: int) -> Player:
	var player := Player.new()
	player.name = player_name
	player.client.edges = [cluster.edges()[edge]]
	root.add_child(player.client)
	var entered := await player.client.enter(cluster.token.bind(player_name), player_name)
	_check(entered == OK, "%s enters: %s" % [player_name, player.client.trouble])
	var started := await RaceGame.start(player.client, at)
	_check(started.is_ok(), "%s starts: %s" % [player_name, started.reason()])
	await _until(func() -> bool: return player.client.position.distance_to(at) < 0.1)
	return player


func _sees_all_cells(player: Player) -> bool:
	return _cells().all(func(cell: Vector2i) -> bool: return player.builder_of(cell) != null)


func _cells() -> Array[Vector2i]:
	var cells: Array[Vector2i] = []
	for y in range(CELLS.position.y, CELLS.end.y):
		for x in range(CELLS.position.x, CELLS.end.x):
			cells.append(Vector2i(x, y))
	return cells


func _build(player: Player, cell: Vector2i) -> void:
	_open_calls += 1
	var reply := await RaceGame.build(player.client, cell)
	_open_calls -= 1
	if reply.is_ok():
		_winners.get_or_add(cell, []).append(player.name)
		_check(player.builder_of(cell) == player.name, "%s is shown before its reply" % cell)
	else:
		var found := [player.name, cell, reply.reason()]
		_check(reply.reason() == "taken", "%s is refused %s as taken, not: %s" % found)


func _check_player(player: Player) -> void:
	var is_shown := func(cell: Vector2i) -> bool:
		return _winners.get(cell) == [player.builder_of(cell)]
	await _until(func() -> bool: return _cells().all(is_shown))
	var won := _cells().filter(func(cell: Vector2i) -> bool: return player.name in _winners[cell])
	var west := (
		won.filter(func(cell: Vector2i) -> bool: return cell.x < CELLS.get_center().x).size()
	)
	var paid: int = GOLD - player.game.own.wallet.amounts.get("gold", 0)
	print("%s won %d cells in the west and %d in the east" % [player.name, west, won.size() - west])
	_check(paid == won.size(), "%s paid %d for %d cells" % [player.name, paid, won.size()])
	_check(west > 0 and west < won.size(), "%s won cells on both sides" % player.name)


## The caller's timeout ends a wait that is never over.
func _until(condition: Callable) -> void:
	while not condition.call():
		await process_frame


func _check(condition: bool, what: String) -> void:
	if not condition:
		_failures += 1
		print("FAILED  ", what)


class Player:
	var name: String
	var client := MarchlandClient.new()
	var game := RaceGame.new(client)

	## Null if the cell is not loaded.
	func builder_of(cell: Vector2i) -> Variant:
		var wall := RaceGame.walls_at(client, cell)
		return wall.builder if wall != null else null
