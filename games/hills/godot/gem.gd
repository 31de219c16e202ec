extends Node3D

## Set by the spawner.
var entity: MarchlandEntity

@onready var stone: Node3D = $Stone


func _process(delta: float) -> void:
	var gem := HillsGame.components_of(entity).gem
	visible = gem != null and gem.is_there
	stone.rotate_y(2.0 * delta)
