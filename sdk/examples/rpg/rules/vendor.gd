extends MarchlandRules
## A vendor who sells the goods of a table. The plugin app.vendors is a ready-made one.


## A row of wares.csv.
class Ware:
	extends Message
	const FIELDS := {id = {type = "u32"}, price = {type = "u64"}}
	var id: int
	var asset: String
	var price: int


class Shop:
	extends Component


class Buy:
	extends Message
	const FIELDS := {ware = {type = "u32"}}
	var ware: int


func plugin(app: App) -> void:
	app.table(Ware, "content/wares.csv")
	app.map_object("vendor", Shop).route("shop.buy", buy)


func buy(ctx: Ctx, who: Entity, request: Buy) -> void:
	require(ctx.nearest_with(who, 3.0, Shop) != null, "no vendor is near")
	var ware: Ware = ctx.table_row(Ware, request.ware)
	require(ware != null, "that is not for sale")
	ctx.burn(who, {"gold": ware.price}, "vendor")
	# If the ware does not fit, the payment is rolled back.
	ctx.mint(who, {ware.asset: 1}, "vendor")


func test_an_item_costs_its_price(world: TestWorld) -> void:
	var ada := world.join("Ada")
	world.mint(ada, {"gold": 50})
	world.act(ada, "shop.buy", {"ware": 1})
	expect_equal(world.refusal(ada, "shop.buy", {"ware": 1}), "not enough gold: 10 more needed")
	expect_equal([world.balance(ada, "gold"), world.balance(ada, "sword")], [20, 1])
	expect_equal(world.burned("gold")["vendor"], 30)
