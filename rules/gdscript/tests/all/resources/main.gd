const SWORD := preload("items/weapons/sword.tres")
const STOCK: Array[Item] = [preload("res://items/ore.tres"), SWORD]


func show(item: Item) -> void:
	prints(
		item.resource_path,
		item.resource_name,
		item is Weapon,
		item.calls,
		item.get_meta_list().has(&"shop")
	)
	print(
		[
			item.title,
			item.story,
			item.rarity,
			item.price,
			item.weight,
			item.tags,
			item.by_rarity,
			item.anything
		]
	)
	for effect in item.effects:
		print([effect.resource_path, effect.stat, effect.amount, effect.then == item.effects[0]])
	for part in item.parts:
		prints(part.title, item.parts[part], part == STOCK[0])
	if item is Weapon:
		print([item.damage, item.tint, item.reach, item.grip, item.path, item.sounds, item.pattern])


func test() -> void:
	for name in ResourceLoader.list_directory("res://items"):
		prints(name, ResourceLoader.exists("res://items/" + name))
	for name: String in ["ore", "weapons/sword", "weapons/axe", "edited"]:
		show(load("res://items/%s.tres" % name))
	var price := SWORD.price
	prints(price, SWORD.get_meta(&"shop"), SWORD.effect_class == Effect, SWORD.upgrade.title)
	prints(
		SWORD.icon.resource_path, SWORD.scene.resource_path, SWORD.scene == load("res://hit.tscn")
	)
	# gdlint: ignore=duplicated-load
	prints(SWORD == load("items/weapons/sword.tres"), SWORD.upgrade == load("uid://bdvsh0hq45wev"))
	for step in range(-2, 45):
		prints(SWORD.falloff.sample(step / 4.0), SWORD.falloff.sample_baked(step / 4.0))
	var copy: Weapon = SWORD.duplicate(true)
	copy.effects[0].amount = 9
	prints(copy.effects[0].amount, SWORD.effects[0].amount, copy.upgrade == SWORD.upgrade)
	for text in [
		'[1, 2.5e1, &"a", {3: Vector2(1, -inf)}] rest',
		"Array[int]([1.5])",
		"Color(1, 0)",
		"[1 2]",
		"x"
	]:
		print([str_to_var(text)])
