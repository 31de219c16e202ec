@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandSteering
extends RefCounted
## Holds [member MarchlandClient.walk], and resets it when the game can no longer do so.
##
## The client runs all the time, but the script that steers may be paused, disabled or freed while a
## key is down. A direction that a node assigns in every frame therefore expires when the
## assignments stop. Any other direction stays until the tree is paused or, if it was assigned with
## a key down, until the release of that key may have been missed.

## The part of the main loop in which a direction was assigned.
enum Phase { OTHER, PROCESS, PHYSICS }

## How many frames a steering node may skip.
const GRACE_FRAMES := 2

var direction := Vector2.ZERO

var _phase := Phase.OTHER
var _frame := 0
var _is_repeated := false
var _was_paused := false
var _was_key_down := false
var _scene_id := 0
var _processing_frame := -1


## Call this just before the nodes of a frame are processed. Input events and coroutines run
## earlier. They assign a direction when it changes, which can also be in consecutive frames.
func begin_processing() -> void:
	_processing_frame = Engine.get_process_frames()


func assign(wanted: Vector2) -> void:
	var phase := Phase.OTHER
	if Engine.is_in_physics_frame():
		phase = Phase.PHYSICS
	elif _processing_frame == Engine.get_process_frames():
		phase = Phase.PROCESS
	var age := _age()
	var continues := age == 1 or (age == 0 and _is_repeated)
	_is_repeated = continues and phase == _phase and phase != Phase.OTHER
	_phase = phase
	_frame = _frames()
	_was_paused = _is_paused()
	_was_key_down = Input.is_anything_pressed()
	_scene_id = _current_scene_id()
	direction = wanted


## Call this once per frame.
func expire() -> void:
	if _is_repeated:
		if _age() > GRACE_FRAMES:
			direction = Vector2.ZERO
	elif _is_paused() and not _was_paused:
		direction = Vector2.ZERO
	elif _scene_id != _current_scene_id():
		forget_keys()
	_was_paused = _is_paused()


## The game will not get an event for the release of the keys that are down.
func forget_keys() -> void:
	if _was_key_down and not _is_repeated:
		direction = Vector2.ZERO


func _age() -> int:
	return _frames() - _frame


func _frames() -> int:
	return Engine.get_physics_frames() if _phase == Phase.PHYSICS else Engine.get_process_frames()


static func _is_paused() -> bool:
	var tree := Engine.get_main_loop() as SceneTree
	return tree != null and tree.paused


static func _current_scene_id() -> int:
	var tree := Engine.get_main_loop() as SceneTree
	return tree.current_scene.get_instance_id() if tree and tree.current_scene else 0
