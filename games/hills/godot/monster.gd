extends Node3D

## Set by the spawner.
var entity: MarchlandEntity

var _wobble := 0.0

@onready var body: Node3D = $Body
@onready var alarm: Label3D = $Alarm


func _process(delta: float) -> void:
	var monster := HillsGame.components_of(entity).monster
	alarm.visible = monster != null and monster.is_chasing
	_wobble += delta * (14.0 if alarm.visible else 3.0)
	body.rotation.z = 0.12 * sin(_wobble)
