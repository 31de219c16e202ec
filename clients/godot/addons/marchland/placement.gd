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
