class_name Equipment
extends MarchlandRules
## Equipment that wears out and is repaired. assets.csv gives a ring two places, and a greatsword both hands.


## A row of gear.csv.
class Model:
	extends Message
	const FIELDS := {durability = {type = "u64"}, armour = {type = "u32"}}
	var id: String
	var durability: int
	var armour: int


## The data of an item. Its owner's client sees it.
class Gear:
	extends Message
	const FIELDS := {durability = {type = "u64"}, armour = {type = "u32"}}
	var durability: int
	var armour: int


func plugin(app: App) -> void:
	app.item_table("content/gear.csv", new_gear).route("gear.repair", repair)
	app.vendors("content/deals.csv").adjust_deals(price_by_condition)


func new_gear(model: Model) -> Gear:
	var gear := Gear.new()
	gear.durability = model.durability
	gear.armour = model.armour
	return gear


func full_durability(ctx: Ctx, asset: String) -> int:
	var model: Model = ctx.table_row(Model, asset)
	require(model != null, "that is not gear")
	return model.durability


## Wears down all that a character has equipped, and returns the armour of what was not broken.
static func absorb(ctx: Ctx, who: Entity) -> int:
	if not ctx.has(who, Marchland.Bag):
		return 0
	var bag: Marchland.Bag = ctx.component(who, Marchland.Bag)
	var armour := 0
	for lot: Lot in bag.worn.values():
		if lot.item == null:
			continue
		var gear: Gear = ctx.item_data(who, lot.item, Gear)
		if gear.durability > 0:
			armour += gear.armour
			gear.durability -= 1
			ctx.change_item(who, lot.item, gear, "wear")
	return armour


func repair(ctx: Ctx, who: Entity, request: Marchland.BagItem) -> void:
	var full := full_durability(ctx, ctx.goods(who).select(request.item).lots[0].asset)
	var gear: Gear = ctx.item_data(who, request.item, Gear)
	require(gear.durability < full, "it is as good as new")
	ctx.burn(who, {"gold": full - gear.durability}, "repair")
	gear.durability = full
	ctx.change_item(who, request.item, gear, "repair")


## Vendors pay less for worn gear, and sell it back for what they paid.
func price_by_condition(ctx: Ctx, _who: Entity, terms: Marchland.DealTerms) -> void:
	var left := 0
	var full := 0
	for lot in terms.takes.lots:
		if lot.item != null:
			var gear: Gear = ctx.data_of(lot, Gear)
			left += gear.durability
			full += full_durability(ctx, lot.asset)
	if full > 0:
		@warning_ignore("integer_division")
		terms.gives = Goods.new().plus({"gold": terms.gives.count("gold") * left / full})
		terms.buy_back = terms.gives


func test_two_rings_protect_wear_out_and_are_repaired(world: TestWorld) -> void:
	var ada := world.join("Ada")
	world.mint(ada, {"ring": 2})
	var rings := world.goods(ada).lots
	for ring in rings:
		world.act(ada, "bag.equip", {"item": ring.item})
	for blow in 3:
		world.run(ada, func(ctx: Ctx) -> void: ctx.send(ada, Rpg.Hit.new(10)))
	expect_equal(Rpg.health_of(world, ada), 76)

	world.mint(ada, {"gold": 5})
	world.act(ada, "gear.repair", {"item": rings[0].item})
	expect_equal(world.balance(ada, "gold"), 2)
	var seen: Marchland.BagDetails = world.seen_by(ada, ada, Marchland.BagDetails)
	assert('"durability":100' in seen.items[0].json and '"durability":97' in seen.items[1].json)
