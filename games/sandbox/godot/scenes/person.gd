class_name Person
extends Sprite2D
## A player. The sheet has a row for each outfit, and three frames for each direction.

const STEP_PIXELS := 10.0

## Set by the spawner. Null for the local character.
var entity: MarchlandEntity
## In radians from east to south.
var facing := PI / 2

var _walked := 0.0
var _last_position := Vector2.ZERO


func _ready() -> void:
	if entity:
		dress(entity.name)
		($Name as Label).text = entity.name


func _process(_delta: float) -> void:
	if entity:
		facing = entity.facing
	var moved := position.distance_to(_last_position)
	_last_position = position
	_walked = fmod(_walked + moved, 2 * STEP_PIXELS)
	var step := 1 + int(_walked / STEP_PIXELS) if moved > 0.01 else 0
	frame_coords.x = 3 * posmod(roundi(facing / (PI / 2)), 4) + step


func dress(player_name: String) -> void:
	frame_coords.y = player_name.md5_buffer()[0] % vframes
