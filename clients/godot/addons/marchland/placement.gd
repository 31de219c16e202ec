@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandPlacement
extends Resource
## Where the server's world lies in a scene. The map export saves one next to the scene, for
## [member MarchlandClient.placement].

## The scene position of the world's north-west corner, which the server calls 0, 0.
@export var origin := Vector2.ZERO
## Scene units per metre of the world.
@export var units_per_metre := 1.0
## One metre along the world's x axis, in the scene, divided by [member units_per_metre]. On an
## isometric map it follows an edge of the diamonds.
@export var x_axis := Vector2.RIGHT
## Like [member x_axis], for the world's y axis. The two must not be parallel.
@export var y_axis := Vector2.DOWN


## From metres of the world to the scene's coordinates.
func transform() -> Transform2D:
	return Transform2D(x_axis * units_per_metre, y_axis * units_per_metre, origin)


func to_scene(metres: Vector2) -> Vector2:
	return transform() * metres


## In metres.
func to_world(scene_position: Vector2) -> Vector2:
	return _basis().affine_inverse() * (scene_position - origin) / units_per_metre


## Keeps the length of [param direction], so a stick that is half tilted still means half speed.
func direction_to_world(direction: Vector2) -> Vector2:
	return _turn(_basis().affine_inverse(), direction)


## Keeps the length of [param direction].
func direction_to_scene(direction: Vector2) -> Vector2:
	return _turn(_basis(), direction)


func _basis() -> Transform2D:
	return Transform2D(x_axis, y_axis, Vector2.ZERO)


static func _turn(basis: Transform2D, direction: Vector2) -> Vector2:
	var turned := basis * direction
	return turned * (direction.length() / turned.length()) if turned.length() > 0.0 else turned
