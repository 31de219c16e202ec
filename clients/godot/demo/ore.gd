class_name DemoOre
extends Node2D
## Something to gather from, such as a vein or a bush, or an item or a pile on the ground.

## By item kind.
const NAMES: Array[String] = [
	"Copper",
	"Silver",
	"Gold",
	"Crystal",
	"Berries",
	"Mushrooms",
	"Firewood",
	"Something else",
	"Pickaxe",
	"Straw hat"
]
const OTHER_KIND := 7

var entity: MarchlandEntity


func _ready() -> void:
	entity.look_changed.connect(queue_redraw)


func _draw() -> void:
	var pile := FrontierGame.components_of(entity).pile
	if pile != null:
		var asset := pile.lots[0].asset if pile.lots.size() == 1 else ""
		DemoSprites.draw_standing(self, "goods", DemoEconomy.frame_of(asset))
		return
	var look := Frontier.Look.decode(entity.look)
	if look == null:
		return
	if entity.kind == Frontier.Kind.ITEM:
		DemoSprites.draw_standing(self, "item", look.variant)
	else:
		var source := DemoSprites.variant_of("source", look.variant)
		DemoSprites.draw_standing(self, source, int(look.left == 0))


static func name_of(kind: int) -> String:
	return NAMES[kind if kind < NAMES.size() else OTHER_KIND]
