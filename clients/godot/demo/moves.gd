class_name DemoMoves
extends Node
## The demo's sprint, dash and door. The client predicts their effects by itself.

const DOOR_REACH_M := 3.5

var _client: MarchlandClient
var _hud: DemoHud
var _button: Button
var _is_sprinting := false


func _init(client: MarchlandClient, hud: DemoHud) -> void:
	_client = client
	_hud = hud
	_button = hud.get_node("%Door")
	_button.pressed.connect(toggle_door)


## Call this in every frame.
func update(wants_sprint: bool) -> void:
	_button.visible = _hud.get_tree().get_nodes_in_group(&"doors").any(_is_in_reach)
	if wants_sprint != _is_sprinting:
		_is_sprinting = wants_sprint
		_report(await FrontierGame.move_sprint(_client, wants_sprint))


func dash() -> void:
	_report(await FrontierGame.move_dash(_client))


func toggle_door() -> void:
	_report(await FrontierGame.door_toggle(_client))


func _is_in_reach(door: Node2D) -> bool:
	return door.position.distance_to(_client.position) <= DOOR_REACH_M * _client.units_per_metre


# A demo world without movement lacks these routes, and refuses them with another code.
func _report(reply: MarchlandReply) -> void:
	if reply.code == MarchlandCode.REFUSED:
		_hud.check(reply)
