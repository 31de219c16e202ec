class_name DemoStamps
extends Node2D
## A part of the terrain: frames of the sprite sheet, drawn in the order in which they were added.

## The area of a house. Its roof is hidden while the camera is in there.
var room := Rect2()

var _sources: Array[Rect2] = []
var _corners := PackedVector2Array()


func _ready() -> void:
	set_process(room.has_area())


func _process(_delta: float) -> void:
	visible = not room.has_point(get_viewport().get_camera_2d().global_position)


func _draw() -> void:
	for i in _sources.size():
		var target := Rect2(_corners[i] - position, _sources[i].size)
		draw_texture_rect_region(DemoSprites.SHEET, target, _sources[i])


## [param corner] is the frame's upper left corner in the world.
func add(sprite: String, frame: int, corner: Vector2) -> void:
	_sources.append(DemoSprites.region(sprite, frame))
	_corners.append(corner)
