class_name EdgeSuite
extends SceneTree
## Runs tests that each get a new client and a [ScriptedEdge].

var _edge: ScriptedEdge
var _client: MarchlandClient
var _tokens := 0
var _endings: Array[int] = []
var _reasons: Array[String] = []
var _losses := 0
var _failures := 0


func _run(suite: String, tests: Array[Callable]) -> void:
	for test in tests:
		await _begin()
		var failures := _failures
		await test.call()
		if is_instance_valid(_client):
			_client.queue_free()
		_edge.queue_free()
		if _failures == failures:
			print("ok      ", test.get_method().trim_prefix("_").replace("_", " "))
	await process_frame
	print("%s: %s" % [suite, "failed" if _failures > 0 else "ok"])
	quit(1 if _failures > 0 else 0)


func _begin() -> void:
	await process_frame
	_edge = ScriptedEdge.new()
	root.add_child(_edge)
	_client = MarchlandClient.new()
	_client.edges = [_edge.address]
	_client.session_ended.connect(_on_session_ended)
	_client.connection_lost.connect(func() -> void: _losses += 1)
	root.add_child(_client)
	_tokens = 0
	_losses = 0
	_endings.clear()
	_reasons.clear()


func _on_session_ended(code: int, reason: String) -> void:
	_endings.append(code)
	_reasons.append(reason)


func _check(condition: bool, what: String) -> void:
	if not condition:
		_failures += 1
		print("FAILED  ", what)


func _token() -> String:
	_tokens += 1
	return "token %d" % _tokens


func _enter() -> void:
	_check(await _client.enter(_token, "Ada") == OK, "the client enters")


## Waits for something that must happen within so many seconds.
func _until(seconds: float, what: String, is_so: Callable) -> void:
	var end := Time.get_ticks_msec() + seconds * 1000.0
	while not is_so.call():
		if Time.get_ticks_msec() > end:
			_check(false, "%s, within %.1f s" % [what, seconds])
			return
		await process_frame


func _frames(count: int) -> void:
	for frame in count:
		await process_frame


func _with_entity(frame: MarchlandMessages.FrameMessage) -> void:
	var enter := MarchlandMessages.EnterMessage.new()
	enter.entity = 9
	enter.kind = 4
	enter.x = 128
	enter.y = 64
	enter.z = 192
	enter.yaw = 64
	frame.full = true
	frame.enters.append(enter)
