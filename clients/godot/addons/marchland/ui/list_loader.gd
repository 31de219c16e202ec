@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandListLoader
extends RefCounted
## Runs a function that asks the server, one run at a time.
##
## A call for each of many events would use up the rate limit, which also delays movement.

var _load: Callable
var _is_running := false
var _is_wanted := false


func _init(its_load: Callable) -> void:
	_load = its_load


## All requests during a run share the next one.
func request() -> void:
	_is_wanted = true
	if not _is_running:
		_run.call()


## Forgets the requests that wait for the next run.
func cancel() -> void:
	_is_wanted = false


func _run() -> void:
	_is_running = true
	while _is_wanted:
		_is_wanted = false
		await _load.call()
	_is_running = false
