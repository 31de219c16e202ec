extends Node2D
## The door of the inn, and its sign.

var entity: MarchlandEntity

@onready var _tag: Node2D = $Tag


func _ready() -> void:
	entity.look_changed.connect(queue_redraw)


func _process(_delta: float) -> void:
	# Text keeps the size of the interface, whatever the camera's zoom.
	_tag.scale = Vector2.ONE / get_canvas_transform().get_scale()


func _draw() -> void:
	var wall := FrontierGame.components_of(entity).wall
	DemoSprites.draw_standing(self, "door", int(wall != null and wall.is_open))
