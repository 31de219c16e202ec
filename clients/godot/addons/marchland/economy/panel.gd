@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandGoodsPanel
extends VBoxContainer
## The base of the economy's panels. Lists are rebuilt after each change. Fields stay, so a change
## never interrupts typing.

const Ui := preload("ui.gd")

var goods: MarchlandGoods

var _list := Ui.column()
var _count := Ui.number()
var _choice: MarchlandChoice


## Creates the fields. [member goods] is set by then.
func build() -> void:
	Ui.fill(self, [Ui.line([Ui.labelled("Count", _count)]), _list])


## Shows the current state.
func redraw() -> void:
	pass


## Asks the server for what the panel lists.
func fetch() -> void:
	pass


## The entities that the panel lists. It is redrawn when they change.
func nearby() -> Dictionary:
	return {}


func _row(lots: Array, detail: String, buttons := [], title := goods.text(lots)) -> Control:
	var picture := TextureRect.new()
	picture.texture = goods.icon_of.call(lots[0]["asset"]) if lots else null
	picture.visible = picture.texture != null
	picture.custom_minimum_size = Vector2(36, Ui.TARGET.y)
	picture.expand_mode = TextureRect.EXPAND_IGNORE_SIZE
	picture.stretch_mode = TextureRect.STRETCH_KEEP_ASPECT_CENTERED
	var words := Ui.column([Ui.label(title), Ui.label(detail, &"Hint") if detail else null])
	words.size_flags_vertical = SIZE_SHRINK_CENTER
	words.custom_minimum_size.x = 120
	words.add_theme_constant_override(&"separation", 0)
	var card := Ui.fill(PanelContainer.new(), [Ui.line([picture, words] + buttons)])
	card.theme_type_variation = &"Card"
	card.mouse_filter = MOUSE_FILTER_PASS
	return card


func _action(text: String, route: String, arguments := [], key: Variant = "") -> Button:
	return Ui.button(text, goods.act.bind(route, arguments), key)


# Fields for choosing some of the character's goods, and a button that passes them to `use`.
func _picker(text: String, use: Callable, more: Control = null) -> Control:
	_choice = MarchlandChoice.new()
	var button := Ui.button(text, _pick.bind(use))
	return Ui.line([Ui.labelled("Goods", _choice), Ui.labelled("Count", _count), more, button])


func _fill_picker(lots: Array = goods.held()) -> void:
	_choice.offer(lots, func(lot: Object) -> String: return goods.text([lot]))


func _pick(use: Callable) -> void:
	if _choice.lot() == null:
		goods.reported.emit("Choose the goods first.", true)
	else:
		use.call(goods.part_of(_choice.lot(), _count.text.to_int()))


func _changed() -> void:
	goods.changed.emit()
