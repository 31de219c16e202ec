extends SceneTree
## Runs the main scene of docs/three-d.md twice. Both players jump onto the terrace with the page's
## keys, and must see each other there.


func _initialize() -> void:
	var games: Array[Node] = []
	for player in 2:
		var game := (load("res://main.tscn") as PackedScene).instantiate()
		var client: MarchlandClient = game.get_node("MarchlandClient")
		client.level_mismatch.connect(func(_id: String) -> void: quit(1))
		root.add_child(game)
		games.append(game)
		Input.action_press("ui_up")
		Input.action_press("ui_accept")
		while client.position_3d.z > -4.0:
			await process_frame
		# The keys are shared, so this player must stop reading them.
		game.set_process(false)
		client.walk = Vector2.ZERO
	while not games.all(_sees_other_on_terrace):
		await process_frame
	print("two players: ok")
	quit()


func _sees_other_on_terrace(game: Node) -> bool:
	var spawner: MarchlandSpawner = game.get_node("MarchlandSpawner")
	for entity: MarchlandEntity in spawner.client.world.entities.values():
		var other := spawner.node_of(entity) as Node3D
		if other and other.position.z < -3.0 and absf(other.position.y - 1.0) < 0.02:
			return spawner.client.levels.size() == 1
	return false
