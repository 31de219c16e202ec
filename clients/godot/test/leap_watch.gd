class_name LeapWatch
extends Node
## Looks at another player as a game shows them, in every picture, and finds the longest leap: what
## walking does not explain. A picture that took long shows more of the way.

const WALK_M_S := 5.0

## The longest leap since it was last taken, in metres.
var leap := 0.0
## Pictures in which the player was seen to move.
var moves := 0

var _spawner := MarchlandSpawner.new()
var _client: MarchlandClient
var _name := ""
var _seen := Vector3.INF
var _seen_at := 0


## Watches the character with this name, as [param client] sees it.
func _init(client: MarchlandClient, player: String) -> void:
	_client = client
	_name = player
	# After the spawner.
	process_priority = 2
	var template := Node3D.new()
	var scene := PackedScene.new()
	scene.pack(template)
	template.free()
	_spawner.client = client
	_spawner.scenes = {Frontier.Kind.CHARACTER: scene}
	add_child(_spawner)


## Begins anew, and returns what was found.
func take() -> float:
	var found := leap
	leap = 0.0
	moves = 0
	return found


func _process(_delta: float) -> void:
	var now := Time.get_ticks_usec()
	var place := _place()
	if _seen != Vector3.INF and place != Vector3.INF and place != _seen:
		moves += 1
		leap = maxf(leap, _seen.distance_to(place) - WALK_M_S * (now - _seen_at) / 1e6)
	_seen = place
	_seen_at = now


func _place() -> Vector3:
	for id in _client.world.entities:
		var entity := _client.world.entities[id]
		if entity.name == _name:
			var node: Node3D = _spawner.node_of(entity)
			return node.position if node != null else Vector3.INF
	return Vector3.INF
