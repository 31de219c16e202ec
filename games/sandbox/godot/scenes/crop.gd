extends Sprite2D

## Set by the spawner.
var entity: MarchlandEntity


func _ready() -> void:
	entity.look_changed.connect(_show_stage)
	_show_stage()


func _show_stage() -> void:
	var crop := SandboxGame.components_of(entity).crop
	if crop:
		frame = mini(crop.stage, hframes - 1)
