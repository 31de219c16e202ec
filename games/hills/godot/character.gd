extends Node3D
## A player, in a colour that depends on the name.

## Set by the spawner. Null for the local character.
var entity: MarchlandEntity


func _ready() -> void:
	if entity:
		dress(entity.name)
		($Name as Label3D).text = entity.name


func dress(player_name: String) -> void:
	var cloth := StandardMaterial3D.new()
	# Any hue but the green of the grass.
	var hue := fmod(0.52 + player_name.md5_buffer()[0] / 400.0, 1.0)
	cloth.albedo_color = Color.from_hsv(hue, 0.7, 0.8)
	for part: MeshInstance3D in [$Body, $Hat]:
		part.material_override = cloth
