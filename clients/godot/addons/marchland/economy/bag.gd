@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
extends MarchlandGoodsPanel
## The bag: slots, equipment, goods that wait for room, and piles within reach.

enum Step { NONE, MOVE, DESTROY }

const HELP: Array[String] = [
	"", "Choose a slot. A smaller count splits the stack.", "Press again to destroy it."
]

var _grid := Ui.line()
var _title := Ui.label("")
var _equip := Ui.button("Equip", func() -> void: goods.act.call("bag_equip", [_lot["item"]]))
var _actions := Ui.line()
var _slot := -1
var _lot: Object
var _step := Step.NONE


func build() -> void:
	var move := Ui.button("Move", func() -> void: _choose(_slot, _lot, Step.MOVE))
	var drop := Ui.button("Drop", _remove.bind("bag_drop"))
	var destroy := Ui.button("Destroy", _destroy)
	Ui.fill(_actions, [Ui.labelled("Count", _count), move, _equip, drop, destroy])
	Ui.fill(self, [_grid, _title, _actions, _list])


func nearby() -> Dictionary:
	return goods.piles()


func redraw() -> void:
	var bag := goods.own("bag")
	if bag == null:
		return
	var slots: Dictionary = bag["slots"]
	var now: Object = slots.get(_slot)
	if now == null or MarchlandGoods.key_of(now) != MarchlandGoods.key_of(_lot):
		_slot = -1
		_step = Step.NONE
	Ui.fill(_grid, range(bag["size"]).map(_slot_button.bind(slots)))
	_actions.visible = _slot >= 0
	_title.theme_type_variation = &"Title" if _slot >= 0 else &"Hint"
	_title.text = "Choose a slot to move, equip or drop its goods."
	if _slot >= 0:
		_title.text = goods.text([now])
		_equip.visible = goods.assets.get(now["asset"], {"has_equip": false})["has_equip"]
	Ui.fill(_list, _rows(bag))


func _rows(bag: Object) -> Array:
	var rows := [Ui.label(HELP[_step], &"Hint") if _step else null]
	if bag["overflow"]:
		rows.append(
			Ui.label("Without a slot: %d. Make room to see them." % bag["overflow"], &"Title")
		)
	for place: String in bag["worn"]:
		var unequip := _action("Unequip", "bag_unequip", [bag["worn"][place]["item"]], place)
		rows.append(_row([bag["worn"][place]], "Equipped: " + place, [unequip]))
	for lot: Object in goods.own("wallet")["waiting"] if goods.own("wallet") else []:
		rows.append(_row([lot], "Waiting for room"))
	var piles := goods.piles()
	for id in piles:
		var take := _action("Pick up", "bag_pick_up", [goods.make("BagPickUp", {"pile": id})], id)
		rows.append(_row(piles[id], "On the ground", [take]))
	return rows


func _slot_button(slot: int, slots: Dictionary) -> Button:
	var lot: Object = slots.get(slot)
	var button := Ui.button("", _on_slot.bind(slot, lot), slot, &"Tile")
	button.custom_minimum_size = Vector2(46, 46)
	button.tooltip_text = "Slot %d: %s" % [slot + 1, goods.text([lot]) if lot else "empty"]
	button.toggle_mode = true
	button.button_pressed = slot == _slot
	button.disabled = lot == null and _step != Step.MOVE
	button.focus_mode = FOCUS_NONE if button.disabled else FOCUS_ALL
	if lot != null:
		button.icon = goods.icon_of.call(lot["asset"])
		button.expand_icon = true
		button.icon_alignment = HORIZONTAL_ALIGNMENT_CENTER
		var short := "" if button.icon else goods.name_of(str(lot["asset"])).left(3) + "\n"
		var count := Ui.label(short + ("" if lot["has_item"] else str(lot["count"])), &"Outlined")
		count.autowrap_mode = TextServer.AUTOWRAP_OFF
		count.horizontal_alignment = HORIZONTAL_ALIGNMENT_RIGHT
		count.vertical_alignment = VERTICAL_ALIGNMENT_BOTTOM
		count.set_anchors_preset(PRESET_FULL_RECT)
		count.offset_right = -4
		button.add_child(count)
	return button


func _on_slot(slot: int, lot: Object) -> void:
	if slot == _slot:
		_choose(-1, _lot)
	elif _step == Step.MOVE:
		var move := {"from": _slot, "to": slot, "count": _count.text.to_int()}
		goods.act.call("bag_move", [goods.make("BagMove", move)])
		_choose(-1, _lot)
	elif lot != null:
		_count.text = str(lot["count"])
		_choose(slot, lot)


func _choose(slot: int, lot: Object, step := Step.NONE) -> void:
	_slot = slot
	_lot = lot
	_step = step
	_changed()


func _destroy() -> void:
	if _step == Step.DESTROY:
		_remove("bag_destroy")
	else:
		_choose(_slot, _lot, Step.DESTROY)


func _remove(route: String) -> void:
	var lot := goods.part_of(_lot, _count.text.to_int())
	goods.act.call(route, [goods.make("BagRemove", {"lot": lot, "slot": _slot})])
	_choose(-1, _lot)
