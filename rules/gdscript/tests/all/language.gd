extends RefCounted


class Effect:
	extends Resource
	@export var power := 1


class Item:
	extends Resource
	@export_group("Looks")
	@export var icon: Texture2D
	@export var tags: Array[String] = ["new"]
	@export var effects: Dictionary[String, Effect] = {}
	@export var upgrade: Item
	@export_range(0, 99) var price := 1:
		set(value):
			print("price ", value)
			price = value
			emit_changed()
	var wear := 0

	func _init(start := 2) -> void:
		price = start

	func rename(names: Array[String]) -> void:
		print(names)

	func _validate_property(property: Dictionary) -> void:
		if Engine.is_editor_hint():
			property.usage |= PROPERTY_USAGE_READ_ONLY


class Sword:
	extends Item
	@export var edge := PackedInt32Array([3]):
		set(value):
			print("edge ", value)
			edge = value


class Prices:
	static var early: int = late + 1
	static var late := 5
	static var by_name := {}
	static var doubled: int:
		get:
			return 2 * late
	static var capped := 0:
		set(value):
			capped = mini(value, 9)

	static func _static_init() -> void:
		add("bread", 2)
		Prices.capped = 20

	static func add(ware: String, price: int) -> void:
		by_name[ware] = price * late


class Sales:
	extends Prices


func test() -> void:
	copies()
	prints(Prices.early, Prices.by_name, Prices.doubled, Sales.capped, Sales.new().late)
	prints(
		Sales.new().get("late"), TYPE_NODE_PATH, TYPE_PROJECTION, TYPE_RID, TYPE_SIGNAL, TYPE_MAX
	)


func copies() -> void:
	var own := Effect.new()
	var shared := Effect.new()
	shared.resource_path = "res://shared.tres"
	var sword := Sword.new(7)
	sword.effects = {"a": own, "b": own, "c": shared}
	sword.upgrade = sword
	sword.wear = 4
	sword.resource_name = "Sword"
	sword.resource_path = "res://sword.tres"
	sword.set_meta("notes", [1])
	for copy: Sword in [
		sword.duplicate(),
		sword.duplicate_deep(Resource.DEEP_DUPLICATE_NONE),
		sword.duplicate(true),
		sword.duplicate_deep(Resource.DEEP_DUPLICATE_ALL),
	]:
		prints(copy.price, copy.wear, copy.resource_name, copy.is_built_in(), copy.icon == null)
		prints(
			is_same(copy.tags, sword.tags), is_same(copy.get_meta("notes"), sword.get_meta("notes"))
		)
		prints(copy.effects.a == own, copy.effects.a == copy.effects.b, copy.effects.c == shared)
		prints(copy.upgrade == copy, copy.tags is Array[String], copy.get_meta("none", 0))
		copy.upgrade = null
	sword.upgrade = null
	var both := [own, {"s": shared}].duplicate_deep()
	prints(both[0] == own, both[1].s == shared, sword.effects.duplicate_deep(2).c == shared)
	var untyped = sword
	untyped.rename(["sharp"])
