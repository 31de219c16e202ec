class_name Item
extends Resource

enum Rarity { JUNK = -1, COMMON, RARE = 10 }

@export var title := "unnamed"
@export_multiline var story: String
@export var rarity := Rarity.COMMON
@export var price_max := 100
@export var price := 1:
	set(value):
		calls.append("price %d of '%s'" % [value, resource_path])
		price = mini(value, price_max)
@export var weight: float
@export var tags: Array[StringName] = [&"goods"]
@export var effects: Array[Effect]
@export var parts: Dictionary[Item, int]
@export var by_rarity: Dictionary[Rarity, Vector2i]
@export var anything: Dictionary
@export var icon: Texture2D
@export var scene: PackedScene
@export var falloff: Curve

var calls: Array[String] = []


func _init() -> void:
	calls.append("_init with price %d" % price)
