class_name Effect
extends Resource

@export var stat: StringName
@export var amount := 1.0
@export var then: Effect
