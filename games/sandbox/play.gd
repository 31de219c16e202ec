extends SceneTree
## Plays the template's client in a new world. clients/godot/test/gdscript_game.sh runs it.

const Main := preload("res://main.gd")

var _main: Main
var _has_failed := false


func _initialize() -> void:
	_main = preload("res://main.tscn").instantiate()
	root.add_child(_main)
	await process_frame
	var client := _main.client
	await _main.game.wallet_changed
	var cell := client.world.layers.cell_at(client.position) + Vector2i(0, 2)
	var blocks: MarchlandTileLayer = _main.get_node("Standing/Blocks")
	await _until(func() -> bool: return SandboxGame.blocks_at(client, cell) != null)

	var changes: Array[int] = []
	_main.game.blocks_cell_changed.connect(
		func(_at: Vector2i, block: SandboxGame.Block) -> void: changes.append(block.matter)
	)
	_expect(await SandboxGame.work_build(client, cell, "wall"))
	await _until(func() -> bool: return blocks.get_cell_tile_data(cell) != null)
	var terrain := blocks.tile_set.get_terrain_name(0, blocks.get_cell_tile_data(cell).terrain)
	_check(terrain == "Wall", "a wall is drawn as " + terrain)
	_expect(await SandboxGame.work_dig(client, cell))
	_check(changes == [SandboxGame.Matter.WALL, SandboxGame.Matter.AIR], str(changes))

	_expect(await SandboxGame.work_build(client, cell + Vector2i.RIGHT, "crop"))
	_expect(await SandboxGame.work_build(client, cell, "chest"))
	await _until(func() -> bool: return _main.chest_at(cell) != null)
	_main.open(_main.chest_at(cell))
	_main.hud.put.emit("stone")
	var listed := _main.hud.get_node("%Chest")
	await _until(func() -> bool: return listed.get_child(-1).get("text") == "20 Stone")
	_main.open(null)
	await _until(func() -> bool: return _main.has_node("Standing/Crop"))

	print("sandbox: %s" % ("failed" if _has_failed else "ok"))
	quit(int(_has_failed))


## The caller's timeout ends a wait that is never over.
func _until(condition: Callable) -> void:
	while not condition.call():
		await process_frame


func _expect(reply: MarchlandReply) -> void:
	_check(reply.is_ok(), reply.reason())


func _check(condition: bool, problem: String) -> void:
	if not condition:
		_has_failed = true
		print("FAILED  ", problem)
