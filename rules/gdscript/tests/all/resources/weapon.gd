class_name Weapon
extends Item

@export var damage := Vector2i(1, 2)
@export var tint := Color.WHITE
@export var reach: Rect2
@export var grip: Transform3D
@export var path: PackedVector2Array
@export var sounds: PackedStringArray
@export var pattern: PackedByteArray
@export var upgrade: Weapon
@export var effect_class: GDScript
