class_name DemoOre
extends Node2D
## Something to gather from, such as a vein or a bush, or an item on the ground.

## By item kind. The last name stands for any other kind.
const NAMES: Array[String] = [
	"Copper", "Silver", "Gold", "Crystal", "Berries", "Mushrooms", "Firewood", "Something else"
]

var entity: MarchlandEntity


func _ready() -> void:
	entity.look_changed.connect(queue_redraw)


func _draw() -> void:
	var look := Frontier.Look.decode(entity.look)
	if look == null:
		return
	if entity.kind == Frontier.Kind.ITEM:
		DemoSprites.draw_standing(self, "item", look.variant)
	else:
		var source := DemoSprites.variant_of("source", look.variant)
		DemoSprites.draw_standing(self, source, int(look.left == 0))


static func name_of(kind: int) -> String:
	return NAMES[mini(kind, NAMES.size() - 1)]
