enum Rarity { COMMON, RARE }


class Stats:
	extends Resource
	signal depleted
	signal hurt(amount: int, by: Stats)

	static var shared := 1
	@export var rarity: Rarity
	@export var tier = Rarity.RARE
	@export var anything: Variant = 1
	@export_range(0, 9) var level = 1
	@export_storage var seen = false
	@export_custom(0, "", PROPERTY_USAGE_EDITOR) var note := ""
	@export var health := 10:
		set(value):
			hurt.emit(said(health - value), self)
			health = value
			if health == 0:
				self.depleted.emit()
			changed.emit()
	var untyped = 1
	var tags: Array[String]

	func said(amount: int) -> int:
		print("hurt by ", amount)
		return amount


class Boss:
	extends Stats
	var minion: Stats


class Plain:
	extends Object
	var hurt := Plain

	func describe() -> String:
		return get_class()


func emit_signals() -> void:
	var boss := Boss.new()
	boss.health = 0
	var untyped: Variant = boss
	untyped.hurt.emit(boss.said(1), null)
	(func() -> void: boss.changed.emit()).call()
	prints(boss.health, boss.emit_signal("hurt", boss.said(2), boss), boss.emit_signal(&"changed"))
	print(["depleted", "changed", "script_changed", "health", "absent"].map(boss.has_signal))
	print(Stats.new().duplicate().health)


func name_classes() -> void:
	var plain := Plain.new()
	var script: Script = Boss
	for it: Object in [self, plain, Boss.new(), script, RandomNumberGenerator.new(), Curve.new()]:
		prints(it.get_class(), ["Object", "RefCounted", "Resource", "Boss"].map(it.is_class))
		prints(it.get_script() == null, it.has_method("can_instantiate"))
		if it.has_method("absent"):
			it.absent()
	prints(plain.describe(), script.get_instance_base_type(), script.can_instantiate())
	prints([script.get_global_name()], script.get_base_script() == Stats)
	print(script.get_base_script().get_base_script() == null)
	var bosses: Array[Boss] = []
	var by_stats: Dictionary[Stats, Resource] = {}
	prints(bosses.get_typed_script() == Boss, by_stats.get_typed_key_script() == Stats)
	print(by_stats.get_typed_value_script() == null)


func list_variables() -> void:
	var properties: Array[Dictionary] = Boss.new().get_property_list()
	for it in properties:
		if it.usage & (PROPERTY_USAGE_DEFAULT | PROPERTY_USAGE_SCRIPT_VARIABLE):
			if it.name != "script":
				prints(it.name, it.type, it.usage)
	var script: Script = Plain
	for it in script.get_script_property_list():
		if not it.usage & PROPERTY_USAGE_CATEGORY:
			prints(it.name, it.type, it.usage)


func test() -> void:
	emit_signals()
	name_classes()
	list_variables()
