extends SceneTree
## A walker and a watcher on each link, as in [code]players.mjs[/code]. The arguments are the plan
## and the pairs, and the last line of output has the results, all as JSON.

var _plan: Dictionary = JSON.parse_string(OS.get_cmdline_user_args()[0])
var _pairs: Array = JSON.parse_string(OS.get_cmdline_user_args()[1])
var _results := []


func _initialize() -> void:
	await process_frame
	_results.resize(_pairs.size())
	for index in _pairs.size():
		_play(index)
	while null in _results:
		await process_frame
	print(JSON.stringify(_results))
	quit()


func _play(index: int) -> void:
	var walker := await _enter(_pairs[index][0])
	var watcher := await _enter(_pairs[index][1])
	await _walk(walker, _plan.warmUpMs)
	var pictures: Array[Array] = []
	var watch := func() -> void:
		var at := watcher.world.entities[walker.welcome.self_entity].position
		pictures.append([watcher.world.clock.moment_ms, at.x, at.z, watcher.world.clock.delay_ms])
	process_frame.connect(watch)
	var corrections: Array[int] = [await _walk(walker, _plan.watchMs)]
	process_frame.disconnect(watch)
	for action: Dictionary in _plan.actions:
		var reply := MarchlandReply.new()
		walker.act(action.code, action.body, reply)
		corrections.append(await _walk(walker, _plan.actionMs))
		_require(reply.is_ok(), reply.reason())
	_results[index] = {"pictures": pictures, "corrections": corrections}


func _enter(player: Dictionary) -> MarchlandClient:
	var client := MarchlandClient.new()
	client.edges = [player.edge]
	root.add_child(client)
	_require(await client.enter(player.token, player.name) == OK, client.trouble)
	return client


## Returns the number of corrections.
func _walk(walker: MarchlandClient, ms: float) -> int:
	var before := walker.figures()["corrections"].to_int()
	var end := Time.get_ticks_msec() + ms
	while Time.get_ticks_msec() < end:
		walker.walk = Vector2.from_angle(Time.get_ticks_msec() * _plan.radiansPerMs)
		await process_frame
	return walker.figures()["corrections"].to_int() - before


func _require(holds: bool, problem: String) -> void:
	if not holds:
		printerr(problem)
		quit(1)
